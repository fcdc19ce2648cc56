//! Writes a server's journal of incidents. It has no I/O, so it works for a running server and for the replay of a
//! recording.

use std::time::Duration;
use zebu_live::incidents::{Event, Journal};
use zebu_protocol::effect::{Effect, Record, Serving};
use zebu_protocol::id::{Lsn, ServerId, Zxid};
use zebu_protocol::protocol_event::{ProtocolEvent, StandDown};
use zebu_protocol::server::{ReadStore, Server};
use zebu_protocol::time::{Instant, Now};
use zebu_protocol::wire::notification::ServerState;
use zebu_protocol::zab::Role;

/// Follows one server.
#[derive(Debug)]
pub struct IncidentLog {
    journal: Journal,
    slow_sync: Duration,
    serving: Option<Serving>,
    learners: Vec<ServerId>,
    committed: Zxid,
    /// Since when proposals have waited without any commit.
    stalled_since: Option<Instant>,
    sync_timer: SyncTimer,
}

impl IncidentLog {
    /// Begins with a server that has just started, or else with one that has been running. A sync is an incident if it
    /// takes longer than `slow_sync`.
    pub fn new(server: ServerId, now_ms: i64, has_started: bool, slow_sync: Duration) -> IncidentLog {
        let mut journal = Journal::new(server, now_ms, false);
        if has_started {
            journal.add(now_ms, Event::Started);
        }

        let learners = Vec::new();
        let (serving, stalled_since, sync_timer) = (None, None, SyncTimer::default());
        IncidentLog { journal, slow_sync, serving, learners, committed: Zxid::ZERO, stalled_since, sync_timer }
    }

    /// Takes the state of a server that has been running. What it is doing already is no event.
    pub fn adopt<R: ReadStore>(&mut self, server: &Server<R>) {
        self.serving = with_leader(server);
        self.learners = learners(server).collect();
        self.committed = server.peer().state().history.committed();
    }

    /// What has happened so far.
    pub fn journal(&self) -> &Journal {
        &self.journal
    }

    /// To be called after one step of the server or several, with their effects.
    pub fn stepped<R: ReadStore>(&mut self, server: &Server<R>, now: Now, effects: &[Effect]) {
        self.journal.witness.to_ms = now.wall_ms;
        self.check_disk(server, now);

        let mut why = None;
        for effect in effects {
            match effect {
                Effect::Store { lsn, record: Record::Txn { .. } } => self.sync_timer.stored(*lsn, now.mono),
                Effect::Report(ProtocolEvent::StoodDown { why: reason }) => why = why.or(Some(*reason)),
                Effect::Report(event) => self.reported(event, now),
                _ => {}
            }
        }

        self.count_commits(server, now);
        self.check_role(server, now, why);
        self.check_learners(server, now);
    }

    fn reported(&mut self, event: &ProtocolEvent, now: Now) {
        let event = match event {
            ProtocolEvent::SessionExpired { session } => Event::SessionsExpired { sessions: vec![*session], count: 1 },
            ProtocolEvent::ConfigActivated { version, voters, observers } => {
                Event::Reconfigured { version: *version, voters: voters.clone(), observers: observers.clone() }
            }
            _ => return,
        };
        self.journal.add(now.wall_ms, event);
    }

    fn check_disk<R: ReadStore>(&mut self, server: &Server<R>, now: Now) {
        let Some(took) = self.sync_timer.synced(server.peer().state().synced, now.mono) else { return };

        self.journal.load.add_sync(now.wall_ms, u32::try_from(took.as_micros()).unwrap_or(u32::MAX));
        if took > self.slow_sync {
            self.journal.add(now.wall_ms, Event::SlowSync { took_ms: millis(took) });
        }
    }

    fn count_commits<R: ReadStore>(&mut self, server: &Server<R>, now: Now) {
        let history = &server.peer().state().history;
        let (before, committed) = (self.committed, history.committed());
        self.committed = committed;

        // What a server copies when it joins was written earlier.
        let Some(serving) = self.serving.filter(|serving| with_leader(server) == Some(*serving)) else { return };
        let counter = |zxid: Zxid| if zxid.epoch() == serving.epoch { zxid.counter() } else { 0 };
        self.journal.load.add_writes(now.wall_ms, counter(committed).saturating_sub(counter(before)));

        let since = self.stalled_since.filter(|_| committed == before).unwrap_or(now.mono);
        self.stalled_since = history.next_uncommitted().map(|_| since);
    }

    fn check_role<R: ReadStore>(&mut self, server: &Server<R>, now: Now, why: Option<StandDown>) {
        let (before, serving) = (self.serving, with_leader(server));
        self.serving = serving;
        let is_new = before.map(|before| before.epoch) != serving.map(|serving| serving.epoch);
        if serving.is_some_and(|serving| serving.role == ServerState::Leading) {
            self.journal.leads(now.wall_ms, is_new);
        }
        if !is_new {
            return;
        }

        if let Some(before) = before {
            let waited = self.stalled_since.take().map_or(Duration::ZERO, |since| now.mono.since(since));
            let stalled =
                if why == Some(StandDown::LeaderSilent) { server.peer().state().config.sync_time() } else { waited };
            let stalled_ms = millis(stalled);
            self.journal.add(now.wall_ms, Event::StoppedServing { leader: Some(before.leader), why, stalled_ms });
        }
        if let Some(serving) = serving {
            self.journal.add(now.wall_ms, Event::Serving { leader: Some((serving.leader, serving.epoch)) });
        }
    }

    fn check_learners<R: ReadStore>(&mut self, server: &Server<R>, now: Now) {
        if learners(server).eq(self.learners.iter().copied()) {
            return;
        }

        let before = std::mem::replace(&mut self.learners, learners(server).collect());
        // A leader that gives up its role has not lost anybody.
        for lost in before.iter().filter(|id| self.serving.is_some() && !self.learners.contains(id)) {
            self.journal.add(now.wall_ms, Event::LearnerLost(*lost));
        }
        for joined in self.learners.iter().filter(|id| !before.contains(id)) {
            self.journal.add(now.wall_ms, Event::LearnerJoined(*joined));
        }
    }
}

/// Measures how long the disk takes, one write at a time.
#[derive(Debug, Default)]
struct SyncTimer {
    measured: Option<(Lsn, Instant)>,
    last_stored: Lsn,
}

impl SyncTimer {
    fn stored(&mut self, lsn: Lsn, now: Instant) {
        self.last_stored = lsn;
        self.measured.get_or_insert((lsn, now));
    }

    /// The time of the measured write, once it is synced.
    fn synced(&mut self, synced: Lsn, now: Instant) -> Option<Duration> {
        let (_, since) = self.measured.take_if(|(lsn, _)| *lsn <= synced)?;

        // The disk goes on with the writes that have come meanwhile. It may hang in those.
        self.measured = (self.last_stored > synced).then_some((self.last_stored, now));
        Some(now.since(since))
    }
}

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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_that_begins_during_another_one_is_measured_too() {
        let at = |ms| Instant::default() + Duration::from_millis(ms);
        let mut timer = SyncTimer::default();

        timer.stored(Lsn(1), at(0));
        timer.stored(Lsn(2), at(1));
        assert_eq!(timer.synced(Lsn(1), at(2)), Some(Duration::from_millis(2)));
        assert_eq!(timer.synced(Lsn(1), at(500)), None);
        assert_eq!(timer.synced(Lsn(2), at(1002)), Some(Duration::from_secs(1)));
        assert_eq!(timer.synced(Lsn(2), at(2000)), None);
    }
}
