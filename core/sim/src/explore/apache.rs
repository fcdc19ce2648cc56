//! What is known about Apache ZooKeeper in the situation of a line. `docs/explore.md` has the measurements.

use super::line::Line;
use super::role::{AnyServer, Mention, Role};
use super::situation::Situation;
use crate::sim::deployment::{Deployment, Location};
use crate::sim::timed_fault::FailureSpec;
use core::fmt;

/// Whether this kind of failure had the same effect on real servers of Apache ZooKeeper 3.8 and 3.9.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Apache {
    /// It had.
    Same,
    /// It had another one.
    Differs(Difference),
    /// It wasn't measured.
    NotCompared,
}

/// How Apache's servers differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Difference {
    /// The leader crashes after another server was cut off.
    LateElection,
    /// The leader pauses.
    PausedLeader,
    /// The leader's disk is slow.
    SlowLeader,
    /// The leader's disk is full.
    FullLeader,
    /// The leader receives nothing.
    DeafLeader,
    /// A link of the leader is cut.
    CutLink,
    /// Servers in read-only mode have no leader.
    ReadOnly,
}

impl Line {
    /// What was measured with Apache's servers.
    pub fn apache(&self, deployment: &Deployment) -> Apache {
        let mut mentions = self.mentions();
        let mut marks = self.situation().faults().iter().map(|fault| {
            let own = mentions.split_off(..fault.what.locations().len()).unwrap_or_default();
            // Without a quorum it doesn't matter how the leader would be replaced.
            let is_of_leader = self.outcomes().stop().is_none() && own.iter().any(|one| may_lead(deployment, one));
            of_failure(&fault.what, is_of_leader, deployment.read_only)
        });

        match self.situation() {
            Situation::Healthy => Apache::Same,
            Situation::Single(_) => marks.next().unwrap_or(Apache::NotCompared),
            Situation::Given(faults) if faults.len() == 1 => marks.next().unwrap_or(Apache::NotCompared),
            Situation::Maintenance(_) => match (&self.situation().faults()[1].what, marks.last()) {
                (_, Some(differs @ Apache::Differs(_))) => differs,
                (FailureSpec::Crash(_) | FailureSpec::PowerOff(_), _) => Apache::Same,
                _ => Apache::NotCompared,
            },
            Situation::RollingRestart(_) | Situation::Pair(_) | Situation::Given(_) => {
                marks.find(|mark| matches!(mark, Apache::Differs(_))).unwrap_or(Apache::NotCompared)
            }
        }
    }
}

fn may_lead(deployment: &Deployment, mention: &Mention) -> bool {
    match mention {
        Mention::Any(AnyServer { role, .. }) => *role == Role::Leader,
        Mention::Named(Location::Server(id)) => deployment.leader.is_none_or(|leader| leader == *id),
        Mention::Named(Location::Site(_)) => false,
    }
}

fn of_failure(failure: &FailureSpec, is_of_leader: bool, is_read_only: bool) -> Apache {
    Apache::Differs(match failure {
        FailureSpec::CutOff(_) | FailureSpec::CutLink(_) if is_read_only => Difference::ReadOnly,
        FailureSpec::Crash(_) if is_of_leader => Difference::LateElection,
        FailureSpec::Pause(_) if is_of_leader => Difference::PausedLeader,
        FailureSpec::SlowDisk { .. } if is_of_leader => Difference::SlowLeader,
        FailureSpec::FullDisk(_) if is_of_leader => Difference::FullLeader,
        FailureSpec::CutIncoming(_) if is_of_leader => Difference::DeafLeader,
        FailureSpec::CutLink([end, _]) if is_of_leader || matches!(end, Location::Site(_)) => Difference::CutLink,
        FailureSpec::Crash(_)
        | FailureSpec::PowerOff(_)
        | FailureSpec::CutOff(_)
        | FailureSpec::CutIncoming(_)
        | FailureSpec::SlowDisk { .. }
        | FailureSpec::FullDisk(_)
        | FailureSpec::LostDisk(_)
        | FailureSpec::SlowNetwork { .. }
        | FailureSpec::LossyNetwork { .. }
        | FailureSpec::CutLink(_)
        | FailureSpec::SlowLink { .. }
        | FailureSpec::FlappingLink { .. } => return Apache::Same,
        _ => return Apache::NotCompared,
    })
}

impl Apache {
    /// A stable name.
    pub const fn name(self) -> &'static str {
        match self {
            Apache::Same => "same",
            Apache::Differs(_) => "differs",
            Apache::NotCompared => "not-compared",
        }
    }
}

impl Difference {
    /// A stable name.
    pub const fn name(self) -> &'static str {
        match self {
            Difference::LateElection => "late-election",
            Difference::PausedLeader => "paused-leader",
            Difference::SlowLeader => "slow-leader",
            Difference::FullLeader => "full-leader",
            Difference::DeafLeader => "deaf-leader",
            Difference::CutLink => "cut-link",
            Difference::ReadOnly => "read-only",
        }
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Difference::LateElection => {
                "If a follower was cut off shortly before, a new leader took 17 to 60 s. Otherwise it was the same."
            }
            Difference::PausedLeader => {
                "After a pause longer than the session timeout, the leader expired sessions: all 6, \
                 with a pause of 8 s and sessions of 6 s."
            }
            Difference::SlowLeader => "A leader whose syncs took 60 s stayed the leader. Zebu's steps down.",
            Difference::FullLeader => "With 3.8, there were no writes for 31 s. With 3.9, it was the same.",
            Difference::DeafLeader => "The time without writes was up to three times as long.",
            Difference::CutLink => "Sessions expired at followers that were cut off from the leader.",
            Difference::ReadOnly => "Clients with an ephemeral znode could not read at an observer that was cut off.",
        })
    }
}
