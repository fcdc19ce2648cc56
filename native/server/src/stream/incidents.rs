//! Writes a server's journal of incidents. It has no I/O, so it works for a running server and for the replay of a
//! recording.

use std::time::Duration;
use zebu_live::incidents::{Event, HeldClients, Journal, Stall};
use zebu_live::standing::{Lack, Standing};
use zebu_protocol::effect::{Effect, Serving};
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::protocol_event::{NotKept, ProtocolEvent, StandDown};
use zebu_protocol::server::{ReadStore, Server};
use zebu_protocol::space::Room;
use zebu_protocol::status::TimerKind;
use zebu_protocol::time::{Instant, Now};
use zebu_protocol::wire::notification::ServerState;
use zebu_protocol::zab::Role;

/// The time between two looks at a leader's timers.
const TIMER_INTERVAL: Duration = Duration::from_millis(100);

const LEAST_STALL: Duration = Duration::from_millis(Stall::LEAST_MS.unsigned_abs());

/// Watches the steps of one server, and adds what happens to its journal.
#[derive(Debug)]
pub struct IncidentLog {
    journal: Journal,
    /// Grows with each change of the journal, apart from its load and times.
    revision: u64,
    slow_sync: Duration,
    serving: Option<Serving>,
    learners: Vec<ServerId>,
    /// The last known shortage of disk or memory, with its effects: whether the server has stepped aside, and whether
    /// the ensemble refuses writes.
    standing: Standing,
    committed: Zxid,
    last_commit: Option<Instant>,
    /// Since when proposals have waited without any commit.
    waiting_since: Option<Instant>,
    /// `None` unless the server leads.
    quorum_due: Option<QuorumDue>,
}

/// By when a leader should hear from a quorum again.
#[derive(Clone, Copy, Debug)]
struct QuorumDue {
    at: Instant,
    looked_up_at: Instant,
}

impl IncidentLog {
    /// Starts a journal. `has_started` is true if the server has just started, and false if it was running before. A
    /// sync is an incident if it takes longer than `slow_sync`.
    pub fn new(server: ServerId, now_ms: i64, has_started: bool, slow_sync: Duration) -> IncidentLog {
        let mut journal = Journal::new(server, now_ms);
        if has_started {
            journal.add(now_ms, Event::Started);
        }

        IncidentLog {
            journal,
            revision: 0,
            slow_sync,
            serving: None,
            learners: Vec::new(),
            standing: Standing::default(),
            committed: Zxid::ZERO,
            last_commit: None,
            waiting_since: None,
            quorum_due: None,
        }
    }

    /// Takes over the state of a server that was running before, so that its present role and learners don't appear as
    /// events.
    pub fn adopt<R: ReadStore>(&mut self, server: &Server<R>) {
        self.serving = with_leader(server);
        self.learners = learners(server).collect();
        self.committed = server.peer().state().history.committed();
    }

    /// What has happened so far.
    pub fn journal(&self) -> &Journal {
        &self.journal
    }

    /// Changes whenever something has happened that is worth storing at once.
    pub(crate) fn revision(&self) -> u64 {
        self.revision
    }

    /// For how long this leader has been unable to commit. `None` if that is less than `LEAST_STALL`, or if it doesn't
    /// lead.
    ///
    /// The time counts from the earlier of two moments: since when proposals have waited without a commit, and since
    /// when a message from a quorum has been overdue.
    pub(crate) fn stalled_for(&self, now: Instant) -> Option<Duration> {
        let due = self.quorum_due?.at;
        let silent_since = due.max(self.last_commit.unwrap_or(due));
        let since = self.waiting_since.map_or(silent_since, |since| since.min(silent_since));
        let stalled = now.since(since);
        (stalled >= LEAST_STALL).then_some(stalled)
    }

    /// The time since the last commit.
    pub(crate) fn idle_for(&self, now: Instant) -> Option<Duration> {
        self.last_commit.map(|at| now.since(at))
    }

    /// To be called after one step of the server or several, with their effects.
    pub fn stepped<R: ReadStore>(&mut self, server: &Server<R>, now: Now, effects: &[Effect]) {
        self.journal.witness.to_ms = now.wall_ms;
        let stalled = self.stalled_for(now.mono);
        if let Some(time) = stalled {
            self.journal.add_stall(Stall { from_ms: now.wall_ms - i64::from(millis(time)), to_ms: now.wall_ms });
            self.revision += 1;
        }

        let mut why = None;
        for effect in effects {
            match effect {
                Effect::Report(ProtocolEvent::StoodDown { why: reason }) => why = why.or(Some(*reason)),
                Effect::Report(event) => self.reported(event, now),
                _ => {}
            }
        }

        // `check_standing` makes an entry of its own for that.
        if why == Some(StandDown::NoRoom) {
            why = None;
        }

        self.check_standing(server, now);
        self.count_commits(server, now);
        self.check_role(server, now, why);
        self.check_learners(server, now);
        self.check_quorum(server, now.mono, stalled.is_some());
        self.journal.is_stalled = stalled.is_some() && self.stalled_for(now.mono).is_some();
    }

    /// Records that the disk took `took` for a write. That must not include time in which the server itself was busy.
    pub fn synced(&mut self, now: Now, took: Duration) {
        self.journal.load.add_sync(now.wall_ms, u32::try_from(took.as_micros()).unwrap_or(u32::MAX));
        if took > self.slow_sync {
            self.add(now, Event::SlowSync { took_ms: millis(took) });
        }
    }

    /// The process ends.
    pub(crate) fn ended(&mut self, now: Now) {
        self.journal.witness.to_ms = now.wall_ms;
        self.journal.is_stalled = false;
        if let Some(Serving { leader, .. }) = self.serving.take() {
            self.add(now, Event::StoppedServing { leader: Some(leader), why: None, stalled_ms: 0 });
        }
    }

    fn leads(&self) -> bool {
        self.serving.is_some_and(|serving| serving.role == ServerState::Leading)
    }

    fn add(&mut self, now: Now, event: Event) {
        self.journal.add(now.wall_ms, event);
        self.revision += 1;
    }

    fn reported(&mut self, event: &ProtocolEvent, now: Now) {
        let event = match event {
            ProtocolEvent::SessionExpired { session } => Event::SessionsExpired { sessions: vec![*session], count: 1 },
            ProtocolEvent::ConfigActivated { version, voters, observers } => {
                Event::Reconfigured { version: *version, voters: voters.clone(), observers: observers.clone() }
            }
            ProtocolEvent::ClientsKept { count } => return self.add_held_clients(now, *count, None),
            ProtocolEvent::ClientsNotKept { count, why } => return self.add_held_clients(now, *count, Some(*why)),
            _ => return,
        };
        self.add(now, event);
    }

    fn add_held_clients(&mut self, now: Now, count: usize, not_kept: Option<NotKept>) {
        self.journal.add_held_clients(HeldClients { at_ms: now.wall_ms, count, not_kept });
        self.revision += 1;
    }

    fn check_standing<R: ReadStore>(&mut self, server: &Server<R>, now: Now) {
        let peer = server.peer();
        let aside = peer.stepped_aside();
        let found = peer.room().and_then(Room::shortage).map(|(_, resource)| resource);
        let standing = Standing { short_of: found.or(aside), aside, refusal: peer.refusal().map(Lack::from) };
        if standing != self.standing {
            self.standing = standing;
            self.journal.set_standing(now.wall_ms, standing);
            self.revision += 1;
        }
    }

    fn count_commits<R: ReadStore>(&mut self, server: &Server<R>, now: Now) {
        let history = &server.peer().state().history;
        let before = self.committed;
        let committed = history.committed();
        self.committed = committed;

        // Only commits while the server serves count as load. The transactions that it copies when it joins are older
        // writes.
        let Some(serving) = self.serving else { return };
        if with_leader(server) != Some(serving) {
            return;
        }

        let counter = |zxid: Zxid| if zxid.epoch() == serving.epoch { zxid.counter() } else { 0 };
        let writes = counter(committed).saturating_sub(counter(before));
        self.journal.load.add_writes(now.wall_ms, writes);
        if writes > 0 {
            self.last_commit = Some(now.mono);
        }

        if history.next_uncommitted().is_none() {
            self.waiting_since = None;
        } else if committed != before || self.waiting_since.is_none() {
            self.waiting_since = Some(now.mono);
        }
    }

    fn check_role<R: ReadStore>(&mut self, server: &Server<R>, now: Now, why: Option<StandDown>) {
        let before = self.serving;
        let serving = with_leader(server);
        self.serving = serving;
        let is_new_epoch = before.map(|before| before.epoch) != serving.map(|serving| serving.epoch);
        if self.leads() {
            self.journal.leads(now.wall_ms, is_new_epoch);
        }
        if !is_new_epoch {
            return;
        }

        self.quorum_due = None;
        if let Some(before) = before {
            let waited = self.waiting_since.take().map_or(Duration::ZERO, |since| now.mono.since(since));
            // Writes have stalled for as long as the leader was silent, less one ping interval (half a tick). In that
            // interval the leader may just have been idle.
            let config = &server.peer().state().config;
            let silence = config.sync_time().saturating_sub(config.tick / 2);
            let stalled_ms = millis(if why == Some(StandDown::LeaderSilent) { waited.max(silence) } else { waited });
            self.add(now, Event::StoppedServing { leader: Some(before.leader), why, stalled_ms });
        }
        if let Some(serving) = serving {
            self.add(now, Event::Serving { leader: Some((serving.leader, serving.epoch)) });
        }
    }

    fn check_learners<R: ReadStore>(&mut self, server: &Server<R>, now: Now) {
        if learners(server).eq(self.learners.iter().copied()) {
            return;
        }

        let before = std::mem::replace(&mut self.learners, learners(server).collect());
        let mut events = Vec::new();
        // A leader that gives up its role has not lost anybody.
        if self.serving.is_some() {
            let lost = before.iter().filter(|id| !self.learners.contains(id));
            events.extend(lost.copied().map(Event::LearnerLost));
        }
        let joined = self.learners.iter().filter(|id| !before.contains(id));
        events.extend(joined.copied().map(Event::LearnerJoined));

        for event in events {
            self.add(now, event);
        }
    }

    /// Updates `quorum_due`. Waiting proposals don't reveal every stall: writes also wait at followers that are cut
    /// off, and while the leader's process is paused. So it also counts as a stall if the leader hears from no quorum
    /// in time.
    fn check_quorum<R: ReadStore>(&mut self, server: &Server<R>, now: Instant, is_stalled: bool) {
        if !self.leads() {
            return;
        }
        let is_fresh = self.quorum_due.is_some_and(|due| now.since(due.looked_up_at) < TIMER_INTERVAL);
        if is_fresh && !is_stalled {
            return;
        }

        let timers = server.peer().timers();
        let heard_at = match timers.iter().find(|timer| timer.what == TimerKind::QuorumSilent) {
            // The timer began when the leader last heard from a quorum.
            Some(timer) => Instant::ZERO + timer.at.since(Instant::ZERO + timer.whole),
            None => now,
        };
        let ping_interval = server.peer().state().config.tick / 2;
        // The next ping should bring a response. `heard_at` is looked up only every `TIMER_INTERVAL`, so that is added.
        let at = heard_at + ping_interval + TIMER_INTERVAL;
        let earliest = self.quorum_due.map_or(now, |before| before.at);
        self.quorum_due = Some(QuorumDue { at: at.max(earliest), looked_up_at: now });
    }
}

/// The server's role and epoch while it serves with a leader. `None` in read-only mode, and while it doesn't serve.
fn with_leader<R: ReadStore>(server: &Server<R>) -> Option<Serving> {
    server.service().serving().filter(|serving| !serving.is_read_only())
}

fn learners<R: ReadStore>(server: &Server<R>) -> impl Iterator<Item = ServerId> {
    let leader = match server.peer().role() {
        Role::Leading(leader) => Some(leader),
        Role::Learning(_) | Role::Looking(_) => None,
    };
    leader.into_iter().flat_map(|leader| leader.synced_learners())
}

fn millis(time: Duration) -> u32 {
    u32::try_from(time.as_millis()).unwrap_or(u32::MAX)
}
