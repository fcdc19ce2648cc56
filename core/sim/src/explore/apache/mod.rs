//! What real servers of Apache ZooKeeper did in the situation of a line.
//!
//! A mark holds only for the deployment and the values that were measured.

#[rustfmt::skip]
mod measured;

use super::line::{self, Line};
use super::outcomes::{Figure, Measure};
use super::role;
use super::situation::Situation;
use crate::sim::deployment::{Deployment, Location};
use crate::sim::timed_fault::FaultSpec;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use zebu_protocol::id::ServerId;

const FNV_BASIS: u64 = 0xcbf2_9ce4_8422_2325;
const FNV_PRIME: u64 = 0x100_0000_01b3;

/// Whether this failure of this deployment had the same effect on real servers of Apache ZooKeeper 3.8 and 3.9.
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

/// How Apache's servers differ. Reports have only [`Difference::Measured`]; the others remain for older programs.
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
    /// Real runs differ from the prediction. [`Line::apache_runs`] has them.
    Measured,
}

/// One run on real servers.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct ApacheRun {
    /// The version of Apache ZooKeeper.
    pub version: &'static str,
    /// The figures that are far from those of all simulated runs.
    pub differs: &'static [(Measure, u64)],
}

impl Line {
    /// What was measured with Apache's servers. "Same" needs a measurement for each of its runs.
    pub fn apache(&self, deployment: &Deployment) -> Apache {
        match self.measured(deployment) {
            Some([]) => Apache::Same,
            Some(_) => Apache::Differs(Difference::Measured),
            None => Apache::NotCompared,
        }
    }

    /// The runs with Apache's servers that differ from this line.
    pub fn apache_runs(&self, deployment: &Deployment) -> &'static [ApacheRun] {
        self.measured(deployment).unwrap_or_default()
    }

    fn measured(&self, deployment: &Deployment) -> Option<&'static [ApacheRun]> {
        if !matches!(self.situation(), Situation::Single(_) | Situation::Pair(_) | Situation::Given(_)) {
            return None;
        }

        let (values, mut is_complete) = (hash_of_values(deployment), true);
        for run in self.plans() {
            let key = hash(values, &by_role(deployment, run.leader, run.situation.faults()));
            match measured::PAIRS.iter().find(|(known, _)| *known == key) {
                Some((_, [])) => {}
                Some((_, runs)) => return Some(runs),
                None => is_complete = false,
            }
        }
        is_complete.then_some(&[])
    }
}

/// The key of a measurement. It is the same for equal servers and for other names, and changes with any value.
#[doc(hidden)]
pub fn apache_key(deployment: &Deployment, leader: ServerId, faults: &[FaultSpec]) -> u64 {
    hash(hash_of_values(deployment), &by_role(deployment, leader, faults))
}

fn hash_of_values(deployment: &Deployment) -> u64 {
    let mut values = Deployment { name: String::new(), leader: None, assumed: Vec::new(), ..deployment.clone() };
    values.servers.iter_mut().for_each(|server| server.host.clear());
    hash(FNV_BASIS, &format!("{values:?}"))
}

fn by_role(deployment: &Deployment, leader: ServerId, faults: &[FaultSpec]) -> String {
    let situation = Situation::Given(faults.to_vec());
    let mut mentions = line::mentions_by_role(deployment, leader, &situation);
    mentions.extend(role::mentions(deployment, leader, [&Location::Server(leader)].into_iter()));

    let names = Vec::from_iter(mentions.iter().map(ToString::to_string));
    situation.describe(&names) + &names.concat()
}

/// FNV-1a, which is the same on every platform.
fn hash(start: u64, text: &str) -> u64 {
    text.bytes().fold(start, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(FNV_PRIME))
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
            Difference::Measured => "measured",
        }
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Real servers of Apache ZooKeeper gave other figures.")
    }
}

impl fmt::Display for ApacheRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let figures = Vec::from_iter(self.differs.iter().copied().map(words));
        write!(f, "One run of {}: {}.", self.version, figures.join(", "))
    }
}

fn words((measure, value): (Measure, u64)) -> String {
    let name = match measure {
        Measure::Outage => "without writes",
        Measure::WriteWait => "longest wait",
        Measure::ReadWait => "wait for a read",
        Measure::Disconnected => "latches step down",
        Measure::SessionsLost => "sessions lost",
        Measure::LocksLost => "Curator LOST",
        Measure::CatchUp => "server back after",
        Measure::Latency
        | Measure::Elections
        | Measure::SessionsAbandoned
        | Measure::Overlap
        | Measure::DisconnectedIfKept
        | Measure::WriteWaitIfKept => measure.name(),
    };
    match value {
        Figure::ENDLESS => format!("{name}: no end"),
        _ if measure.is_time() => format!("{name} {:.1} s", value as f64 / 1e6),
        _ => format!("{name} {value}"),
    }
}
