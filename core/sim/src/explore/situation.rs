//! What fails in the runs of one line of a report.

use super::experiment::ExperimentSpec;
use super::timing::Timing;
use crate::sim::deployment::{Deployment, Location};
use crate::sim::timed_fault::{FailureSpec, FaultSpec};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::cmp::Reverse;
use zebu_protocol::collections::order;
use zebu_protocol::id::ServerId;

/// How long each server is down in a rolling restart.
pub const RESTART_MS: u32 = 2000;

/// The least time between the start of one server and the stop of the next.
const REJOIN_MS: u32 = 2000;

/// What fails. The times of its faults count from when the load runs steadily.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Situation {
    /// Nothing fails.
    Healthy,
    /// One failure.
    Single(FaultSpec),
    /// All servers restart, one after another.
    RollingRestart(RestartOrder),
    /// A server is stopped for maintenance. When the others have recovered, the second fault begins.
    Maintenance([FaultSpec; 2]),
    /// Two failures that begin together.
    Pair([FaultSpec; 2]),
    /// The user's own faults.
    Given(Vec<FaultSpec>),
}

/// When the leader restarts. The others restart from the highest id to the lowest.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestartOrder {
    /// Before the others.
    LeaderFirst,
    /// After the others.
    LeaderLast,
}

/// The groups of a report's rows, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// Nothing fails.
    Healthy,
    /// One server fails.
    Server,
    /// One site fails.
    Site,
    /// One link between two servers or two sites fails.
    Link,
    /// A rolling restart.
    Restart,
    /// Two failures.
    Pair,
    /// The user's own faults.
    Given,
}

impl Situation {
    /// The faults that it names.
    pub fn faults(&self) -> &[FaultSpec] {
        match self {
            Situation::Healthy | Situation::RollingRestart(_) => &[],
            Situation::Single(fault) => core::slice::from_ref(fault),
            Situation::Maintenance(faults) | Situation::Pair(faults) => faults,
            Situation::Given(faults) => faults,
        }
    }

    /// The servers and sites that its faults name, in their order.
    pub fn locations(&self) -> impl Iterator<Item = &Location> {
        self.faults().iter().flat_map(|fault| fault.what.locations())
    }

    /// Its group.
    pub fn scope(&self) -> Scope {
        match self {
            Situation::Healthy => Scope::Healthy,
            Situation::Single(fault) => Scope::of(&fault.what),
            Situation::RollingRestart(_) => Scope::Restart,
            Situation::Maintenance(_) | Situation::Pair(_) => Scope::Pair,
            Situation::Given(_) => Scope::Given,
        }
    }

    /// One run of a valid deployment. The seed also decides when within a tick the faults begin.
    pub fn experiment(&self, deployment: &Deployment, leader: ServerId, seed: u64) -> ExperimentSpec {
        // Multiples of the golden ratio are spread evenly, however many seeds there are.
        let phase = (seed % 1000 * 618 % 1000) * u64::from(deployment.timeouts.tick_ms) / 1000;
        let timing = Timing::new(deployment, &[]);
        let after_ms = (timing.first_change() + phase) as u32;

        let mut faults = match self {
            Situation::RollingRestart(order) => order.faults(deployment, leader, timing),
            _ => self.faults().to_vec(),
        };
        if let Situation::Maintenance(_) = self {
            faults[1].after_ms += REJOIN_MS + timing.recovery() as u32;
        }
        for fault in &mut faults {
            fault.after_ms = fault.after_ms.saturating_add(after_ms);
        }
        ExperimentSpec::new(Deployment { leader: Some(leader), ..deployment.clone() }, seed, faults)
    }

    /// Whether the duration of one of its failures belongs to its name. That of a lost disk is only the restart.
    pub fn shows_duration(&self, failure: &FailureSpec) -> bool {
        matches!(self, Situation::Given(_)) || !matches!(failure, FailureSpec::LostDisk(_))
    }

    /// Whether a run that looks steady stays so. Given faults and lost packets may disturb it again.
    pub(super) fn may_end_early(&self) -> bool {
        let is_random = |fault: &FaultSpec| matches!(fault.what, FailureSpec::LossyNetwork { .. });
        !matches!(self, Situation::Given(_)) && !self.faults().iter().any(is_random)
    }

    /// Its description in English, with these names for its [locations](Situation::locations).
    pub(super) fn describe(&self, mut names: &[String]) -> String {
        let stopped = names.first().cloned().unwrap_or_default();
        let mut parts = Vec::new();
        for FaultSpec { what, after_ms, for_ms } in self.faults() {
            let own = names.split_off(..what.locations().len()).unwrap_or_default();
            let after = if *after_ms > 0 { format!("after {after_ms} ms, ") } else { String::new() };
            let lasts = match for_ms {
                Some(ms) if self.shows_duration(what) => format!(" for {ms} ms"),
                Some(_) | None => String::new(),
            };
            parts.push(after + &what.words(own) + &lasts);
        }

        match self {
            Situation::Healthy => "nothing fails".to_string(),
            Situation::RollingRestart(RestartOrder::LeaderFirst) => "rolling restart, leader first".to_string(),
            Situation::RollingRestart(RestartOrder::LeaderLast) => "rolling restart, leader last".to_string(),
            Situation::Maintenance(_) => format!("{stopped} is in maintenance, and {}", parts[1]),
            Situation::Single(_) | Situation::Pair(_) | Situation::Given(_) => parts.join(", and "),
        }
    }
}

impl RestartOrder {
    fn faults(self, deployment: &Deployment, leader: ServerId, timing: Timing) -> Vec<FaultSpec> {
        let mut ids: Vec<ServerId> = deployment.servers.iter().map(|server| server.id).collect();
        order::sort_by_key(&mut ids, |id| ((*id == leader) == (self == RestartOrder::LeaderLast), Reverse(*id)));

        let period = RESTART_MS + REJOIN_MS + timing.recovery() as u32;
        let restart = |(turn, id): (u32, ServerId)| FaultSpec {
            what: FailureSpec::Crash(Location::Server(id)),
            after_ms: turn * period,
            for_ms: Some(RESTART_MS),
        };
        (0..).zip(ids).map(restart).collect()
    }
}

impl Scope {
    /// All groups.
    pub const ALL: &[Scope] =
        &[Scope::Healthy, Scope::Server, Scope::Site, Scope::Link, Scope::Restart, Scope::Pair, Scope::Given];

    /// A stable name.
    pub const fn name(self) -> &'static str {
        match self {
            Scope::Healthy => "healthy",
            Scope::Server => "server",
            Scope::Site => "site",
            Scope::Link => "link",
            Scope::Restart => "restart",
            Scope::Pair => "pair",
            Scope::Given => "given",
        }
    }

    pub(super) fn of(failure: &FailureSpec) -> Scope {
        match failure.locations() {
            [Location::Server(_)] => Scope::Server,
            [Location::Site(_)] => Scope::Site,
            _ => Scope::Link,
        }
    }
}
