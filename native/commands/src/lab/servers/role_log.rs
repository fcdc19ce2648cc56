//! Compares the successive samples of one server. It notes the changes of role, and counts writes by the zxid.

use crate::client::server_status::{Role, ServerStatus, StatusError};
use std::collections::VecDeque;
use std::ops::RangeInclusive;
use zebu_client::client::ConnectError;
use zebu_live::incidents::{Chronicle, Load, RoleChange, SampledRole, Stall, Standstill, Witness};
use zebu_protocol::id::{ServerId, Zxid};

/// The most changes that are kept of one server.
const MAX_CHANGES: usize = 200;

pub(super) struct RoleLog {
    server: ServerId,
    /// When the server first answered.
    from_ms: Option<i64>,
    last: Option<Sample>,
    changes: VecDeque<RoleChange>,
    load: Load,
}

/// The server had this role at some point between `asked_ms` and `ended_ms`.
#[derive(Clone, Copy)]
struct Sample {
    role: SampledRole,
    zxid: Option<Zxid>,
    asked_ms: i64,
    ended_ms: i64,
    /// The end of the first sample in a row with this zxid.
    zxid_since_ms: i64,
}

impl RoleLog {
    pub fn new(server: ServerId) -> RoleLog {
        RoleLog { server, from_ms: None, last: None, changes: VecDeque::new(), load: Load::default() }
    }

    /// Takes a sample that was made in the time `asked_ms`. `status` is `None` if the server could not be asked.
    pub fn add(
        &mut self,
        status: Option<&Result<ServerStatus, StatusError>>,
        asked_ms: RangeInclusive<i64>,
        has_journal: bool,
    ) {
        let Some(mut sample) = status.and_then(|status| Sample::of(status, asked_ms)) else { return };
        // A journal tells of writes and stalls more exactly.
        if has_journal {
            sample.zxid = None;
        }
        if sample.role.is_answer() {
            self.from_ms.get_or_insert(sample.asked_ms);
        }

        if let Some(last) = self.last {
            if sample.zxid == last.zxid {
                sample.zxid_since_ms = last.zxid_since_ms;
            }
            if sample.role != last.role {
                self.add_change(last, sample);
            }
            self.count_writes(last, sample);
        }
        self.last = Some(sample);
    }

    /// Adds what was seen to `chronicle`.
    pub fn tell(&self, chronicle: &mut Chronicle) {
        if let (Some(from_ms), Some(last)) = (self.from_ms, self.last) {
            chronicle.witnesses.push(Witness { server: self.server, from_ms, to_ms: last.ended_ms, is_sampled: true });
        }
        chronicle.load.merge(&self.load);
        chronicle.role_changes.extend(self.changes.iter().rev());
        chronicle.role_changes.sort_by_key(|change| std::cmp::Reverse(change.at_ms));
    }

    fn add_change(&mut self, before: Sample, after: Sample) {
        if self.changes.len() == MAX_CHANGES {
            self.changes.pop_front();
        }
        self.changes.push_back(RoleChange {
            server: self.server,
            from: before.role,
            to: after.role,
            since_ms: before.asked_ms,
            at_ms: after.ended_ms,
            standstill: before.standstill(),
        });
    }

    fn count_writes(&mut self, before: Sample, after: Sample) {
        let (Some(old), Some(new)) = (before.zxid, after.zxid) else { return };
        let counted = if old.epoch() == new.epoch() { old.counter() } else { 0 };
        self.load.add_writes(after.asked_ms, new.counter().saturating_sub(counted));
    }
}

impl Sample {
    /// `None` if the server runs, but may not tell its role.
    fn of(status: &Result<ServerStatus, StatusError>, asked_ms: RangeInclusive<i64>) -> Option<Sample> {
        let (role, zxid) = match status {
            Ok(ServerStatus { role, zxid, .. }) => match role {
                Role::Leader => (SampledRole::Leader(zxid.epoch()), Some(*zxid)),
                Role::Follower => (SampledRole::Follower, Some(*zxid)),
                Role::Observer => (SampledRole::Observer, Some(*zxid)),
                Role::Standalone => (SampledRole::Standalone, Some(*zxid)),
                // Its zxid says nothing about the ensemble's writes.
                Role::ReadOnly => (SampledRole::ReadOnly, None),
            },
            Err(StatusError::NotAllowed) => return None,
            Err(StatusError::NotServing(_) | StatusError::SteppedAside(_)) => (SampledRole::NotServing, None),
            Err(StatusError::Connect(ConnectError::Refused)) => (SampledRole::Down, None),
            Err(_) => (SampledRole::Silent, None),
        };
        let (asked_ms, ended_ms) = asked_ms.into_inner();
        Some(Sample { role, zxid, asked_ms, ended_ms, zxid_since_ms: ended_ms })
    }

    fn standstill(&self) -> Option<Standstill> {
        let least_ms = self.asked_ms.saturating_sub(self.zxid_since_ms);
        if least_ms < Stall::LEAST_MS {
            return None;
        }
        Some(Standstill { zxid: self.zxid?, least_ms })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use SampledRole::{Down, Follower, Leader, NotServing, Silent};
    use zebu_protocol::id::Epoch;

    type Status = Result<ServerStatus, StatusError>;

    fn serves(mode: &str, zxid: u64) -> Status {
        let figures = "Zookeeper version: 3.9.5\nLatency min/avg/max: 0/0/0\nConnections: 1\nNode count: 5";
        format!("{figures}\nMode: {mode}\nZxid: {zxid:#x}\n").parse()
    }

    fn refuses() -> Status {
        Err(StatusError::Connect(ConnectError::Refused))
    }

    /// Of one sample each second, which takes 10 ms.
    fn chronicle(samples: impl IntoIterator<Item = Status>) -> Chronicle {
        let (mut log, mut chronicle) = (RoleLog::new(ServerId(3)), Chronicle::default());
        for (asked_ms, status) in (0..).step_by(1000).zip(samples) {
            log.add(Some(&status), asked_ms..=asked_ms + 10, false);
        }
        log.tell(&mut chronicle);
        chronicle
    }

    #[test]
    fn a_leader_that_is_killed_and_returns_has_changes_of_role_and_no_incident() {
        let told = chronicle([
            serves("leader", 0x1_0000_0005),
            refuses(),
            refuses(),
            Err(StatusError::Timeout),
            Err(StatusError::NotServing(None)),
            serves("follower", 0x2_0000_0000),
        ]);

        let changes = told.role_changes.iter().rev().map(|one| (one.from, one.to, one.since_ms, one.at_ms));
        let expected = [
            (Leader(Epoch(1)), Down, 0, 1010),
            (Down, Silent, 2000, 3010),
            (Silent, NotServing, 3000, 4010),
            (NotServing, Follower, 4000, 5010),
        ];
        assert_eq!(Vec::from_iter(changes), expected);
        assert_eq!(told.incidents, []);
    }

    #[test]
    fn a_leader_in_a_new_epoch_is_a_change() {
        let told = chronicle([serves("leader", 0x1_0000_0005), serves("leader", 0x2_0000_0003)]);
        assert_eq!((told.role_changes[0].from, told.role_changes[0].to), (Leader(Epoch(1)), Leader(Epoch(2))));
        assert_eq!(told.load.periods, [(Some(3), None)]);
    }

    #[test]
    fn a_standstill_lasts_from_the_first_sample_with_a_zxid_to_the_last() {
        let standstill = |zxids: [u64; 5]| {
            let samples = zxids.map(|zxid| serves("follower", zxid)).into_iter();
            chronicle(samples.chain([Err(StatusError::NotServing(None))])).role_changes[0].standstill
        };
        assert_eq!(standstill([1, 2, 2, 2, 2]), Some(Standstill { zxid: Zxid(2), least_ms: 2990 }));
        assert_eq!(standstill([1, 1, 1, 1, 2]), None);
    }

    #[test]
    fn a_server_that_has_never_told_its_role_is_no_witness() {
        for status in [refuses(), Err(StatusError::Timeout), Err(StatusError::NotAllowed)] {
            assert_eq!(chronicle([status.clone(), status]), Chronicle::default());
        }
    }

    #[test]
    fn only_the_newest_changes_are_kept() {
        let told = chronicle([serves("follower", 1), refuses()].into_iter().cycle().take(1000));
        assert_eq!((told.role_changes.len(), told.role_changes[0].since_ms), (MAX_CHANGES, 998_000));
    }
}
