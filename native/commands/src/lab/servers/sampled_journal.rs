//! The incidents of a server as the lab sees them from outside. It claims only what lies between two samples.

use super::seen::{Asked, Seen, seen};
use std::collections::BTreeMap;
use zebu_live::incidents::{Entry, Event, Journal, Stall};
use zebu_protocol::id::{Epoch, ServerId, Zxid};

/// After so many samples in a row with new commits, writes flow.
const FLOWING: u32 = 3;

/// After a longer time without commits, the clients have probably stopped by themselves.
const LONGEST_SILENCE_MS: i64 = 60_000;

/// A server that goes on after a pause may note something this long before the last sample times out, by its own clock.
const WAKING_MS: i64 = 1500;

pub(super) struct SampledJournal {
    journal: Journal,
    /// The last sample that was answered. A refusal doesn't count, because it may come from a tunnel that has ended.
    heard_ms: Option<i64>,
    /// The last sample without an answer, by the time of the entry with which that silence began.
    silent_until: BTreeMap<i64, i64>,
    /// What the last sample found, and when.
    last: Option<(Seen, i64)>,
    /// The epoch in which it led then.
    led: Option<Epoch>,
    progress: Option<ZxidProgress>,
    /// The fewest uncommitted proposals in this epoch, which are left from earlier ones.
    least_uncommitted: Option<i64>,
    waiting_since_ms: Option<i64>,
}

/// The zxid of a server that serves.
#[derive(Clone, Copy)]
struct ZxidProgress {
    zxid: Zxid,
    /// The first sample that had it.
    since_ms: i64,
    /// The samples in a row before that in which it had grown.
    steps: u32,
}

impl SampledJournal {
    pub fn new(server: ServerId, now_ms: i64) -> SampledJournal {
        let journal = Journal::new(server, now_ms, true);
        SampledJournal {
            journal,
            heard_ms: None,
            silent_until: BTreeMap::new(),
            last: None,
            led: None,
            progress: None,
            least_uncommitted: None,
            waiting_since_ms: None,
        }
    }

    /// What was seen, without the silences in which the server ran on by its `own` journals. Only the lab had lost it then.
    pub fn beside(&self, own: &[Journal]) -> Journal {
        let is_refuted = |entry: &Entry| {
            let Some(until_ms) = self.silent_until.get(&entry.at_ms) else { return false };
            let silence = entry.at_ms..until_ms.saturating_sub(WAKING_MS);
            let running = own.iter().filter(|process| process.witness.from_ms < entry.at_ms);
            running.flat_map(|process| &process.entries).any(|noted| silence.contains(&noted.at_ms))
        };

        let mut journal = self.journal.clone();
        journal.entries.retain(|entry| !is_refuted(entry));
        journal
    }

    /// For how long writes have been waiting at this leader.
    pub fn stalled_ms(&self) -> Option<u64> {
        let stall = self.journal.stalls.last().filter(|_| self.journal.is_stalled)?;
        Some(stall.to_ms.abs_diff(stall.from_ms))
    }

    /// `uncommitted` is that of a leader's counters. A server's own journal tells everything, except that it has died.
    pub fn add(&mut self, asked: &Asked, uncommitted: Option<i64>, at_ms: i64, has_own: bool) {
        let status = asked.as_ref().and_then(|asked| asked.as_ref().ok()).filter(|_| seen(asked) == Seen::Serving);
        let leads = status.filter(|status| status.role.leads()).map(|status| status.zxid.epoch());

        self.add_events(seen(asked), leads, at_ms, has_own);
        self.add_answer(seen(asked), at_ms);
        if seen(asked) == Seen::NoQuorum && !has_own {
            self.journal.witness.to_ms = at_ms;
        }
        let has_advanced = self.add_progress(status.map(|status| status.zxid).filter(|_| !has_own), at_ms);
        self.add_stall(uncommitted.filter(|_| leads.is_some() && !has_own), leads != self.led, has_advanced, at_ms);
        (self.last, self.led) = (Some((seen(asked), at_ms)), leads);
    }

    fn add_events(&mut self, now: Seen, leads: Option<Epoch>, at_ms: i64, has_own: bool) {
        let (server, stalled_ms) = (self.journal.witness.server, self.silence_ms(at_ms));
        let stopped = Event::StoppedServing { leader: None, why: None, stalled_ms };
        let serving = Event::Serving { leader: leads.map(|epoch| (server, epoch)) };

        let events = match (self.last.map_or(Seen::Nothing, |(seen, _)| seen), now) {
            (Seen::Serving | Seen::NoQuorum, Seen::Down | Seen::Silent) => vec![Event::Unreachable { stalled_ms }],
            (Seen::Down | Seen::Silent, Seen::Serving) if has_own => vec![Event::Serving { leader: None }],
            _ if has_own => vec![],
            (Seen::Serving, Seen::NoQuorum) => vec![stopped],
            // Its silence no longer explains an outage.
            (Seen::Down | Seen::Silent, Seen::NoQuorum) if !self.journal.entries.is_empty() => vec![stopped],
            // The whole election was between two samples.
            (Seen::Serving, Seen::Serving) if leads.is_some() && leads != self.led => vec![stopped, serving],
            (before, Seen::Serving) if before != Seen::Serving => vec![serving],
            _ => vec![],
        };
        for event in events {
            self.journal.add(at_ms, event);
            if let Some(entry) = self.journal.entries.last_mut() {
                entry.since_ms = self.heard_ms;
            }
        }
    }

    fn add_answer(&mut self, seen: Seen, at_ms: i64) {
        if !matches!(seen, Seen::Down | Seen::Silent) {
            self.heard_ms = Some(at_ms);
            return;
        }

        let is_new =
            |entry: &&Entry| entry.since_ms == self.heard_ms && matches!(entry.event, Event::Unreachable { .. });
        if let Some(began) = self.journal.entries.last().filter(is_new) {
            self.silent_until.insert(began.at_ms, at_ms);
            self.silent_until.retain(|began_ms, _| self.journal.entries.iter().any(|entry| entry.at_ms == *began_ms));
        }
    }

    /// A server without a leader keeps its role until `syncLimit`. Its zxid shows when writes have ceased.
    fn silence_ms(&self, at_ms: i64) -> u32 {
        // If the last sample had a new zxid, commits may have gone on until now.
        let has_stood = |progress: &ZxidProgress| self.last.is_some_and(|(_, last_ms)| last_ms > progress.since_ms);
        let ceased = self.progress.filter(|progress| progress.steps >= FLOWING && has_stood(progress));
        let silence = ceased.map(|progress| at_ms - progress.since_ms);
        silence.filter(|ms| *ms <= LONGEST_SILENCE_MS).and_then(|ms| ms.try_into().ok()).unwrap_or(0)
    }

    /// Returns whether the zxid has changed.
    fn add_progress(&mut self, zxid: Option<Zxid>, at_ms: i64) -> bool {
        let before = self.progress.take();
        let Some(zxid) = zxid else { return true };
        self.progress = Some(ZxidProgress { zxid, since_ms: at_ms, steps: 0 });
        let Some(before) = before else { return true };

        let known = if before.zxid.epoch() == zxid.epoch() { before.zxid.counter() } else { 0 };
        self.journal.load.add_writes(at_ms, zxid.counter().saturating_sub(known));
        self.journal.witness.to_ms = at_ms;

        let is_in_a_row = self.last.is_some_and(|(_, last_ms)| last_ms == before.since_ms);
        let steps = if is_in_a_row { before.steps.saturating_add(1) } else { 1 };
        self.progress = Some(if zxid == before.zxid { before } else { ZxidProgress { zxid, since_ms: at_ms, steps } });
        zxid != before.zxid
    }

    fn add_stall(&mut self, uncommitted: Option<i64>, is_new_leader: bool, has_advanced: bool, at_ms: i64) {
        let earlier = self.least_uncommitted.filter(|_| !is_new_leader);
        self.least_uncommitted = earlier.into_iter().chain(uncommitted).min();

        let since_ms = self.waiting_since_ms.filter(|_| !has_advanced);
        self.waiting_since_ms = (uncommitted > self.least_uncommitted).then(|| since_ms.unwrap_or(at_ms));
        match self.waiting_since_ms.filter(|from_ms| at_ms - from_ms >= Stall::LEAST_MS) {
            Some(from_ms) => self.journal.add_stall(Stall { from_ms, to_ms: at_ms }),
            None => self.journal.is_stalled = false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::server_status::{Latency, Role, ServerStatus, StatusError};
    use zebu_client::client::ConnectError;
    use zebu_live::incidents::{Chronicle, Incident, Kind, Writes};
    use zebu_live::standing::Standing;

    /// One sample each second: the role, the epoch, the counter and the uncommitted proposals.
    fn incidents(samples: impl IntoIterator<Item = (Role, i64, u32, i64)>) -> Vec<Incident> {
        let mut sampled = SampledJournal::new(ServerId(1), 0);
        for (second, (role, epoch, counter, uncommitted)) in (0..).zip(samples) {
            let (zxid, latency) = (Zxid::new(Epoch(epoch), counter), Latency { min: 0, average: 0.0, max: 0 });
            let version = String::new();
            let status = ServerStatus {
                role,
                zxid,
                connections: 0,
                sessions: None,
                latency,
                znodes: 0,
                version,
                is_disk_hung: false,
                standing: Standing::default(),
            };
            sampled.add(&Some(Ok(status)), Some(uncommitted), second * 1000, false);
        }
        Chronicle::of([sampled.journal].iter(), None).incidents
    }

    /// A network that drops packets, and a tunnel that has ended.
    const NO_ANSWERS: [fn() -> StatusError; 2] = [|| StatusError::Timeout, refusal];

    fn refusal() -> StatusError {
        let error = ConnectError::Unreachable("connection refused; is the server running?".into());
        assert!(crate::client::is_refusal(&error));
        StatusError::Connect(error)
    }

    /// A server that follows at first, is silent from second 2 to second 40, and then leads.
    fn silent_for_a_while(error: fn() -> StatusError, has_own: bool) -> SampledJournal {
        let status = |role, epoch| {
            let (zxid, latency) = (Zxid::new(Epoch(epoch), 0), Latency { min: 0, average: 0.0, max: 0 });
            let version = String::new();
            Some(Ok(ServerStatus {
                role,
                zxid,
                connections: 0,
                sessions: None,
                latency,
                znodes: 0,
                version,
                is_disk_hung: false,
                standing: Standing::default(),
            }))
        };

        let mut sampled = SampledJournal::new(ServerId(1), 0);
        sampled.add(&status(Role::Follower, 1), None, 1000, has_own);
        for second in 2..=40 {
            sampled.add(&Some(Err(error())), None, second * 1000, has_own);
        }
        sampled.add(&status(Role::Leader, 2), None, 41_000, has_own);
        sampled
    }

    #[test]
    fn the_time_in_which_the_lab_saw_nothing_is_no_outage() {
        for error in NO_ANSWERS {
            let incidents = Chronicle::of([silent_for_a_while(error, false).journal].iter(), None).incidents;
            let election = incidents.into_iter().find(Incident::is_outage).unwrap();
            assert_eq!((election.least_ms, election.cause), (Some(0), None));
        }
    }

    #[test]
    fn a_silence_does_not_count_if_the_same_process_ran_on_in_it() {
        for error in NO_ANSWERS {
            let is_silent = |started_ms, noted_ms| {
                let mut own = Journal::new(ServerId(1), started_ms, false);
                own.add(noted_ms, Event::Serving { leader: None });
                let seen = silent_for_a_while(error, true).beside(&[own]);
                seen.entries.iter().any(|entry| matches!(entry.event, Event::Unreachable { .. }))
            };
            assert!(!is_silent(0, 12_000));
            assert!(is_silent(0, 500) && is_silent(0, 39_900), "it may have been paused");
            assert!(is_silent(30_000, 31_000), "its machine may have been restarted");
        }
    }

    #[test]
    fn an_outage_begins_when_commits_cease_and_not_when_the_role_changes() {
        let outage = |counters: [u32; 5]| {
            let samples = counters.into_iter().chain([counters[4]; 10]).map(|counter| (Role::Follower, 1, counter, 0));
            let [election] = &incidents(samples.chain([(Role::Leader, 2, 0, 0)]))[..] else { panic!("one incident") };
            (election.writes, election.least_ms)
        };
        assert_eq!(outage([10, 20, 30, 40, 50]), (Writes::NoneCommitted, Some(10_000)));
        assert_eq!(outage([10, 10, 10, 10, 11]), (Writes::NoneCommitted, Some(0)), "nobody was writing");
    }

    #[test]
    fn the_time_since_the_last_sample_is_no_outage_if_commits_flowed_until_then() {
        let flowing = [10, 20, 30, 40, 50].map(|counter| (Role::Follower, 1, counter, 0));
        let [election] = &incidents(flowing.into_iter().chain([(Role::Leader, 2, 0, 0)]))[..] else { panic!("one") };
        assert_eq!(election.from_ms, 5000);
    }

    #[test]
    fn open_proposals_are_a_stall_only_if_nothing_is_committed_and_they_are_of_this_epoch() {
        let stalls = |samples: &[(u32, i64)]| {
            let found = incidents(samples.iter().map(|(counter, open)| (Role::Leader, 1, *counter, *open)));
            found.into_iter().map(|incident| (incident.kind, incident.least_ms)).collect::<Vec<_>>()
        };
        assert_eq!(stalls(&[(1, 7), (2, 8), (2, 8), (2, 9), (5, 7)]), [(Kind::Stall, Some(2000))]);
        assert_eq!(stalls(&[(1, 7), (1, 7), (1, 7), (2, 9), (3, 9), (4, 9)]), []);
    }
}
