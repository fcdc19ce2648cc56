//! The list of failures that a report tries.

use super::experiment::Experiment;
use super::options::Options;
use super::timing::Timing;
use crate::sim::deployment::{Deployment, Location};
use crate::sim::timed_fault::{Failure, TimedFault};
use alloc::string::ToString;
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::fmt;
use zebu_protocol::collections::order;
use zebu_protocol::id::ServerId;

/// How long each server is down in a rolling restart.
pub const RESTART_MS: u32 = 2000;

/// The least time between the start of one server and the stop of the next.
const REJOIN_MS: u32 = 2000;

/// What one row of a report tries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Case {
    /// Nothing fails.
    Healthy,
    /// One failure that is not repaired.
    Single(Failure),
    /// All servers restart, one after another.
    RollingRestart(RestartOrder),
    /// Two failures that begin together.
    Pair([Failure; 2]),
    /// The user's own faults. Their times count from when the load runs steadily.
    Given(Vec<TimedFault>),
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

impl Case {
    pub(super) fn all(deployment: &Deployment, options: Options) -> Vec<Case> {
        let failures = [of_servers, of_sites, of_links].map(|list| list(deployment, options)).concat();

        let mut cases = Vec::from([Case::Healthy]);
        cases.extend(failures.iter().cloned().map(Case::Single));
        cases.extend([RestartOrder::LeaderFirst, RestartOrder::LeaderLast].map(Case::RollingRestart));
        if options.pairs {
            let distinct = pairs(&failures).filter(|[a, b]| a.locations() != b.locations());
            cases.extend(distinct.map(|[a, b]| Case::Pair([a.clone(), b.clone()])));
        }
        cases
    }

    /// The single failure, or those of the pair.
    pub fn failures(&self) -> &[Failure] {
        match self {
            Case::Healthy | Case::RollingRestart(_) | Case::Given(_) => &[],
            Case::Single(failure) => core::slice::from_ref(failure),
            Case::Pair(failures) => failures,
        }
    }

    /// Its group.
    pub fn scope(&self) -> Scope {
        match self {
            Case::Healthy => Scope::Healthy,
            Case::Single(failure) => Scope::of(failure),
            Case::RollingRestart(_) => Scope::Restart,
            Case::Pair(_) => Scope::Pair,
            Case::Given(_) => Scope::Given,
        }
    }

    /// One run of a valid deployment. The seed also decides when within a tick the faults begin.
    pub fn experiment(&self, deployment: &Deployment, leader: ServerId, seed: u64) -> Experiment {
        // Multiples of the golden ratio are spread evenly, however many seeds there are.
        let phase = (seed % 1000 * 618 % 1000) * u64::from(deployment.timeouts.tick_ms) / 1000;
        let timing = Timing::new(deployment, &[]);
        let after_ms = (timing.first_change() + phase) as u32;

        let mut faults = match self {
            Case::RollingRestart(order) => order.faults(deployment, leader, timing),
            Case::Given(faults) => faults.clone(),
            _ => self.failures().iter().cloned().map(TimedFault::from).collect(),
        };
        for fault in &mut faults {
            fault.after_ms = fault.after_ms.saturating_add(after_ms);
        }
        Experiment { deployment: Deployment { leader: Some(leader), ..deployment.clone() }, seed, faults }
    }
}

impl RestartOrder {
    fn faults(self, deployment: &Deployment, leader: ServerId, timing: Timing) -> Vec<TimedFault> {
        let mut ids: Vec<ServerId> = deployment.servers.iter().map(|server| server.id).collect();
        order::sort_by_key(&mut ids, |id| ((*id == leader) == (self == RestartOrder::LeaderLast), Reverse(*id)));

        let period = RESTART_MS + REJOIN_MS + timing.recovery() as u32;
        let restart = |(turn, id): (u32, ServerId)| TimedFault {
            what: Failure::Crash(Location::Server(id)),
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

    pub(super) fn of(failure: &Failure) -> Scope {
        match failure.locations() {
            [Location::Server(_)] => Scope::Server,
            [Location::Site(_)] => Scope::Site,
            _ => Scope::Link,
        }
    }
}

fn of_servers(deployment: &Deployment, options: Options) -> Vec<Failure> {
    let mut failures = Vec::new();
    for of in deployment.servers.iter().map(|server| Location::Server(server.id)) {
        failures.push(Failure::Crash(of.clone()));
        failures.push(Failure::PowerOff(of.clone()));
        failures.push(Failure::SlowDisk { of: of.clone(), delay_ms: options.slow_disk_ms });
        failures.push(Failure::SlowNetwork { of, delay_ms: options.slow_network_ms });
    }
    failures
}

fn of_sites(deployment: &Deployment, options: Options) -> Vec<Failure> {
    let mut failures = Vec::new();
    for (of, has_servers) in separate_sites(deployment) {
        if has_servers {
            failures.push(Failure::Crash(of.clone()));
        }
        failures.push(Failure::CutOff(of.clone()));
        failures.push(Failure::SlowNetwork { of, delay_ms: options.slow_network_ms });
    }
    failures
}

/// Two observers don't talk to each other, nor do two sites that only have clients.
fn of_links(deployment: &Deployment, options: Options) -> Vec<Failure> {
    let sites = separate_sites(deployment);
    let servers: Vec<_> = deployment.servers.iter().map(|one| (Location::Server(one.id), !one.observer)).collect();

    let mut failures = Vec::new();
    for [(a, is_a_called), (b, is_b_called)] in pairs(&sites).chain(pairs(&servers)) {
        if *is_a_called || *is_b_called {
            let between = [a.clone(), b.clone()];
            failures.push(Failure::ResetLink(between.clone()));
            failures.push(Failure::CutLink(between.clone()));
            failures.push(Failure::SlowLink { between, delay_ms: options.slow_network_ms });
        }
    }
    failures
}

/// The sites that aren't empty, and whether each has servers. The loss of the only site needs no simulation.
fn separate_sites(deployment: &Deployment) -> Vec<(Location, bool)> {
    let mut sites = Vec::new();
    for site in &deployment.sites {
        let has_servers = deployment.servers_in(&site.name).next().is_some();
        if has_servers || site.clients > 0 {
            sites.push((Location::Site(site.name.clone()), has_servers));
        }
    }
    if sites.len() > 1 { sites } else { Vec::new() }
}

fn pairs<T>(items: &[T]) -> impl Iterator<Item = [&T; 2]> {
    items.iter().enumerate().flat_map(|(index, a)| items[index + 1..].iter().map(move |b| [a, b]))
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Case::Healthy => f.write_str("nothing fails"),
            Case::Single(failure) => failure.fmt(f),
            Case::RollingRestart(RestartOrder::LeaderFirst) => f.write_str("rolling restart, leader first"),
            Case::RollingRestart(RestartOrder::LeaderLast) => f.write_str("rolling restart, leader last"),
            Case::Pair([a, b]) => write!(f, "{a}, and {b}"),
            Case::Given(faults) => f.write_str(&Vec::from_iter(faults.iter().map(ToString::to_string)).join(", and ")),
        }
    }
}
