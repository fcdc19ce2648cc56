//! The list of runs that a report needs.

use super::options::ReportOptions;
use super::role::{self, Mention};
use super::situation::{RESTART_MS, RestartOrder, Situation};
use crate::sim::deployment::{Deployment, Location};
use crate::sim::load::seed_towards;
use crate::sim::timed_fault::{FailureSpec, FaultSpec};
use alloc::sync::Arc;
use alloc::vec::Vec;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;

/// The number of seeds among which a bad order of servers is sought.
const SEARCHED_SEEDS: u64 = 200;

/// One run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct PlannedRun {
    pub situation: Arc<Situation>,
    pub leader: ServerId,
    pub seed: u64,
}

/// A server that leads at the beginning of a run, and the seed of its first run.
pub(super) type FirstLeader = (ServerId, u64);

/// Gives the first run of each leader the worst order of servers that it finds: the clients try that leader next.
/// If it is silent, each of them waits there for a part of its session timeout.
pub(super) fn starts(deployment: &Deployment, leaders: &[ServerId]) -> Vec<FirstLeader> {
    let start = |(number, leader): (u64, &ServerId)| {
        // The last three digits decide when the faults begin.
        let seeds = (0..SEARCHED_SEEDS).map(|thousands| thousands * 1000 + number);
        (*leader, seed_towards(deployment, *leader, seeds).unwrap_or(number))
    };
    (1..).zip(leaders).map(start).collect()
}

/// The leader and the seed of a situation's run with this index.
pub(super) fn start_of(starts: &[FirstLeader], run: usize) -> FirstLeader {
    starts.get(run).copied().unwrap_or((starts[run % starts.len()].0, run as u64 + 1))
}

/// The runs of one situation, with each leader equally often.
pub(super) fn runs(situation: Situation, leaders: &[FirstLeader], options: ReportOptions) -> Vec<PlannedRun> {
    let (situation, count) = (Arc::new(situation), (options.seeds as usize).next_multiple_of(leaders.len()));
    let run = |(leader, seed)| PlannedRun { situation: situation.clone(), leader, seed };
    (0..count).map(|index| start_of(leaders, index)).map(run).collect()
}

/// The runs of all situations. The healthy ones come first.
pub(super) fn all(
    deployment: &Deployment,
    ensemble: &Ensemble,
    leaders: &[FirstLeader],
    options: ReportOptions,
) -> Vec<PlannedRun> {
    let lasting = [of_servers, of_sites, of_links].map(|list| list(deployment, options)).concat();
    let lasting = Vec::from_iter(lasting.into_iter().map(FaultSpec::from));
    let singles = [lasting.clone(), other_faults_of_servers(ensemble, options)].concat();

    let mut situations = Vec::from([Situation::Healthy]);
    situations.extend(singles.iter().cloned().map(Situation::Single));
    situations.extend([RestartOrder::LeaderFirst, RestartOrder::LeaderLast].map(Situation::RollingRestart));
    if options.pairs {
        let distinct = pairs(&lasting).filter(|[a, b]| a.what.locations() != b.what.locations());
        situations.extend(distinct.map(|[a, b]| Situation::Pair([a.clone(), b.clone()])));
    }

    let mut all = Vec::from_iter(situations.into_iter().flat_map(|situation| runs(situation, leaders, options)));
    if options.maintenance {
        all.extend(in_maintenance(deployment, leaders, &singles, options));
    }
    all
}

/// Of the pairs that differ only in equal servers, the first one stands for all.
fn in_maintenance(
    deployment: &Deployment,
    leaders: &[FirstLeader],
    singles: &[FaultSpec],
    options: ReportOptions,
) -> Vec<PlannedRun> {
    let mut seen: BTreeSet<(&str, Vec<Mention>)> = BTreeSet::new();
    let mut all = Vec::new();
    for start @ (leader, _) in leaders {
        // A stopped leader is a stopped follower under the next leader, unless the first leader is given.
        let ids = deployment.servers.iter().map(|server| server.id).filter(|id| id != leader || leaders.len() == 1);
        for stopped in ids.map(Location::Server) {
            let is_of_another = |fault: &&FaultSpec| matches!(fault.what.locations(), [other @ Location::Server(_)] if *other != stopped);
            for fault in singles.iter().filter(is_of_another) {
                let situation = Situation::Maintenance([FailureSpec::Crash(stopped.clone()).into(), fault.clone()]);
                let mut mentions = role::mentions(deployment, *leader, situation.locations());
                mentions.extend(role::mentions(deployment, *leader, [&Location::Server(*leader)].into_iter()));

                if seen.insert((fault.what.name_and_numbers().0, mentions)) {
                    all.extend(runs(situation, &[*start], options));
                }
            }
        }
    }
    all
}

/// They are left out of the list of all pairs, which is long enough.
fn other_faults_of_servers(ensemble: &Ensemble, options: ReportOptions) -> Vec<FaultSpec> {
    let mut faults = Vec::new();
    for (id, _) in ensemble.members() {
        let of = Location::Server(id);
        faults.push(FaultSpec::new(FailureSpec::Pause(of.clone()), 0, Some(options.pause_ms)));
        faults.push(FailureSpec::FullDisk(of.clone()).into());
        // A server that is a quorum by itself would take writes again, but without the old data.
        if !ensemble.has_quorum(&BTreeSet::from_iter([id])) {
            faults.push(FaultSpec::new(FailureSpec::LostDisk(of.clone()), 0, Some(RESTART_MS)));
        }
        if ensemble.members().count() > 1 {
            faults.push(FailureSpec::LossyNetwork { of, percent: options.loss_percent }.into());
        }
    }
    faults
}

fn of_servers(deployment: &Deployment, options: ReportOptions) -> Vec<FailureSpec> {
    let mut failures = Vec::new();
    for of in deployment.servers.iter().map(|server| Location::Server(server.id)) {
        failures.push(FailureSpec::Crash(of.clone()));
        failures.push(FailureSpec::PowerOff(of.clone()));
        failures.push(FailureSpec::SlowDisk { of: of.clone(), delay_ms: options.slow_disk_ms });
        failures.push(FailureSpec::SlowNetwork { of, delay_ms: options.slow_network_ms });
    }
    failures
}

fn of_sites(deployment: &Deployment, options: ReportOptions) -> Vec<FailureSpec> {
    let mut failures = Vec::new();
    for (of, has_servers) in separate_sites(deployment) {
        if has_servers {
            failures.push(FailureSpec::Crash(of.clone()));
        }
        failures.push(FailureSpec::CutOff(of.clone()));
        failures.push(FailureSpec::SlowNetwork { of, delay_ms: options.slow_network_ms });
    }
    failures
}

/// Two observers don't talk to each other, nor do two sites that only have clients.
fn of_links(deployment: &Deployment, options: ReportOptions) -> Vec<FailureSpec> {
    let sites = separate_sites(deployment);
    let servers: Vec<_> = deployment.servers.iter().map(|one| (Location::Server(one.id), !one.observer)).collect();

    let mut failures = Vec::new();
    for [(a, is_a_called), (b, is_b_called)] in pairs(&sites).chain(pairs(&servers)) {
        if *is_a_called || *is_b_called {
            let between = [a.clone(), b.clone()];
            failures.push(FailureSpec::ResetLink(between.clone()));
            failures.push(FailureSpec::CutLink(between.clone()));
            failures.push(FailureSpec::SlowLink { between, delay_ms: options.slow_network_ms });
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
