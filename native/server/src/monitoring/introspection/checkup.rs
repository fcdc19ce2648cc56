//! A checkup: the server tests whether a quorum can rely on it. It tests its disks, its files, its links to the other
//! voters, and whether its leader still sends pings.
//!
//! The four-letter word `hlth` and the AdminServer's command `health` return the result as JSON. Scripts that restart
//! servers need it.

use crate::config_file::reachable_lines;
use crate::context::ServerContext;
use crate::peers::link_check::Link;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use tokio::time::timeout;
use zebu_live::checkup::{Checkup, Voters};
use zebu_live::standing::{Lack, Standing};
use zebu_protocol::id::ServerId;
use zebu_protocol::status::TimerKind;
use zebu_protocol::zab::Role;

/// The least time from the end of one checkup to the start of the next.
const PAUSE: Duration = Duration::from_millis(50);

/// A leader pings twice per tick, so it counts as silent after one tick without a message. A busy machine can miss a
/// short tick, so the limit is never less than this. With a tick of 200 ms the limit is 1 s, and with 2 s it is 2 s.
const LEAST_SILENCE: Duration = Duration::from_secs(1);

/// How long a checkup waits for the owner thread once the links are tried. Its caller has little time left then.
const OWNER_PATIENCE: Duration = Duration::from_millis(100);

impl ServerContext {
    /// Runs a checkup, or shares the result of one that is running. Takes at most a little more than two seconds.
    pub async fn checkup(self: &Arc<Self>) -> Checkup {
        let asked = Instant::now();
        let mut last = self.checkup.lock().await;
        match last.as_ref() {
            // A checkup has ended while this request waited for the lock. The request shares it, so that many requests
            // cause little work.
            Some((ended, checkup)) if *ended > asked => return checkup.clone(),
            Some((ended, _)) => tokio::time::sleep(PAUSE.saturating_sub(ended.elapsed())).await,
            None => {}
        }

        let checkup = self.check().await;
        *last = Some((Instant::now(), checkup.clone()));
        checkup
    }

    /// The server's *standing*: how a shortage of disk or memory affects the server now. All fields are `None` without
    /// one.
    ///
    /// * `short_of`: the resource of which this server has too little for more data.
    /// * `aside`: the resource for which this server has stepped aside. It then serves no clients until it has room.
    /// * `refusal`: why the ensemble refuses writes that add data. A `Lack` names a server and the resource that it
    ///   lacks.
    ///
    /// This only reads the last known values. It waits neither for a disk nor for the owner thread, which runs the
    /// protocol.
    pub fn standing(&self) -> Standing {
        let core = self.space.standing();
        Standing { short_of: self.space.short_of(), aside: core.aside, refusal: core.refusal.map(Lack::from) }
    }

    async fn check(self: &Arc<Self>) -> Checkup {
        let snapshot = self.last_snapshot.on_disk();
        let (disk, links, is_leader_silent, learners) =
            tokio::join!(self.disk_check.run(snapshot), self.try_links(), self.is_leader_silent(), self.learners());
        let is_leader_silent = match is_leader_silent {
            Some(false) => Some(self.has_lost_leader(&links).await),
            known => known,
        };

        let (stalled, idle) = {
            let incidents = self.incidents.lock();
            let now = self.clock.now().mono;
            (incidents.stalled_for(now), incidents.idle_for(now))
        };

        let standing = self.standing();
        Checkup {
            server: self.cfg.id,
            voters: self.members.lock().in_force().map(Voters::of).collect(),
            disk,
            sync_us: self.disk_check.last_sync().map(|took| u64::try_from(took.as_micros()).unwrap_or(u64::MAX)),
            reached: servers_with(&links, &[Link::Works]),
            unreached: servers_with(&links, &[Link::Silent, Link::Refused]),
            refused: Some(servers_with(&links, &[Link::Refused])),
            // `None` means that the owner thread did not answer in time. The checkup reports that as "busy".
            is_busy: is_leader_silent.is_none(),
            is_leader_silent: is_leader_silent == Some(true),
            learners,
            stalled_ms: stalled.map(millis),
            idle_ms: idle.map(millis),
            short_of: standing.short_of,
            standing: Some(standing),
            refuses_clients_as_leader: !self.cfg.leader_serves,
        }
    }

    /// Opens new connections to the election port and the quorum port of each other voter. An election needs both
    /// ports, since any voter may become the leader.
    ///
    /// A voter's result is `None` if it can't be tested, because it runs Apache's server or an older Zebu.
    async fn try_links(&self) -> Vec<(ServerId, Option<Link>)> {
        let Some(check) = self.link_check.get() else { return Vec::new() };
        let members = self.members.lock().clone();

        let mut attempts = JoinSet::new();
        for (id, line) in reachable_lines(&members, &self.cfg.servers) {
            if id != self.cfg.id && members.is_voter(id) {
                // `zebu demo` cuts a link by holding back messages inside the server. A new connection would still
                // work.
                let is_cut = self.cut_links.lock().contains(&id);
                let attempt = check.clone().reaches(id, line.quorum_port);
                attempts.spawn(async move { (id, if is_cut { Some(Link::Silent) } else { attempt.await }) });
            }
        }

        let mut links = attempts.join_all().await;
        links.sort_by_key(|(id, _)| *id);
        links
    }

    /// Whether the open connection to the leader has failed like the new one. A failed attempt has taken longer than a
    /// usual tick, so the silence may only show now.
    async fn has_lost_leader(&self, links: &[(ServerId, Option<Link>)]) -> bool {
        let Some(serving) = self.serving() else { return false };
        if !servers_with(links, &[Link::Silent]).contains(&serving.leader) {
            return false;
        }
        // The demo's attempt fails at once, but its cut also holds back the pings.
        if self.cut_links.lock().contains(&serving.leader) {
            return true;
        }
        timeout(OWNER_PATIENCE, self.is_leader_silent()).await == Ok(Some(true))
    }

    /// The learners that are synchronised with this server. `None` unless it leads, or if the owner thread doesn't
    /// answer.
    async fn learners(&self) -> Option<Vec<ServerId>> {
        let learners = self.inspect(|server| match server.peer().role() {
            Role::Leading(leader) => Some(leader.synced_learners().collect()),
            Role::Looking(_) | Role::Learning(_) => None,
        });
        learners.await.flatten()
    }

    /// Whether this server follows a leader that has sent nothing for too long (see `LEAST_SILENCE`). `None` if the
    /// owner thread doesn't answer in time.
    pub(super) async fn is_leader_silent(&self) -> Option<bool> {
        let timers = self.inspect(|server| server.peer().timers()).await?;
        let now = self.clock.now().mono;
        let allowed = self.allowed_silence();

        let mut waiting = timers.iter().filter(|timer| timer.what == TimerKind::LeaderSilent);
        Some(waiting.any(|timer| {
            // The timer runs for `whole` and ends at `at`. The part that has passed is the time of the silence.
            let silence = timer.whole.saturating_sub(timer.at.since(now));
            silence > allowed
        }))
    }

    /// How long a leader and a learner may hear nothing from each other, before that counts as a fault.
    pub(super) fn allowed_silence(&self) -> Duration {
        self.cfg.core().tick.max(LEAST_SILENCE)
    }
}

/// The servers whose link was found in one of the `wanted` states.
fn servers_with(links: &[(ServerId, Option<Link>)], wanted: &[Link]) -> Vec<ServerId> {
    let matching = links.iter().filter(|(_, found)| found.is_some_and(|link| wanted.contains(&link)));
    matching.map(|(id, _)| *id).collect()
}

fn millis(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}
