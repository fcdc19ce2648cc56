use super::*;
use crate::sim::check::Rule;
use crate::sim::deployment::{Deployment, Location, Preset, Site};
use crate::sim::timed_fault::{Failure, TimedFault};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use zebu_protocol::config::BrokenRule;
use zebu_protocol::id::ServerId;

fn report(deployment: &Deployment) -> Report {
    Exploration::new(deployment, Options { seeds: 1, ..Options::default() }).unwrap().finish().unwrap()
}

fn row(report: &Report, case: Case) -> &Row {
    report.rows.iter().find(|row| row.case == case).unwrap()
}

fn sentences(report: &Report) -> Vec<String> {
    report.conclusions().iter().map(ToString::to_string).collect()
}

fn server(id: i64) -> Location {
    Location::Server(ServerId(id))
}

fn with_servers(count: usize) -> Deployment {
    let mut deployment = Preset::OneSite.deployment();
    deployment.servers.truncate(count);
    deployment
}

#[test]
fn the_worst_run_of_a_server_is_the_one_in_which_it_leads() {
    let report = report(&with_servers(3));
    for id in 1..=3 {
        let row = row(&report, Case::Single(Failure::PowerOff(server(id))));
        let outage = row.outage_us().unwrap();
        assert!(outage.median < 1_000_000 && (9_000_000..13_000_000).contains(&outage.worst), "{outage:?}");
        assert_eq!(report.worst_experiment(row).deployment.leader, Some(ServerId(id)));
    }

    let elections = |order| row(&report, Case::RollingRestart(order)).elections();
    assert!(elections(RestartOrder::LeaderFirst).median >= 2);
    assert_eq!(elections(RestartOrder::LeaderLast).worst, 1);
    assert!(!report.conclusions().iter().any(Conclusion::is_bad));
}

#[test]
fn two_sites_depend_on_the_larger_one_and_whole_runs_confirm_each_row() {
    let report = report(&Deployment { leader: Some(ServerId(5)), ..Preset::TwoSites.deployment() });
    assert_eq!(sentences(&report)[..2], ["Survives any one server.", "Does not survive the loss of site A."]);

    let figures = |outcome: TrialOutcome| TrialOutcome { latency_us: None, ..outcome };
    for row in &report.rows {
        let whole = report.worst_experiment(row).outcome().unwrap();
        assert_eq!(figures(whole), figures(row.outcomes[0]), "{}", row.case);
    }
}

#[test]
fn a_run_lasts_until_the_sessions_of_a_silent_site_have_expired() {
    let mut deployment = Preset::TieBreaker.deployment();
    (deployment.timeouts.sync_limit, deployment.load.session_ms, deployment.load.writes_per_second) = (30, 40_000, 1);
    let case = Case::Single(Failure::CutOff(Location::Site("A".into())));
    for leader in [1, 5].map(ServerId) {
        let outcome = case.experiment(&deployment, leader, 1).outcome().unwrap();
        assert_eq!((outcome.stop, outcome.sessions_lost), (None, 4));
    }
}

#[test]
fn one_or_two_voters_need_each_server() {
    assert_eq!(sentences(&report(&with_servers(1)))[0], "Does not survive the loss of server 1.");
    assert_eq!(sentences(&report(&with_servers(2)))[0], "Does not survive the loss of server 1 or server 2.");
}

#[test]
fn given_faults_replace_the_list() {
    let explore = |id| {
        let pause = TimedFault { what: Failure::Pause(server(id)), after_ms: 0, for_ms: Some(8000) };
        Exploration::of_faults(&with_servers(2), Options::default(), alloc::vec![alloc::vec![pause]])
    };
    let report = explore(1).unwrap().finish().unwrap();
    assert_eq!(report.conclusions(), [Conclusion::Survives(Scope::Given)]);
    assert!(report.rows[1].outage_us().unwrap().worst.abs_diff(8_000_000) < 200_000);
    assert!(explore(3).is_err());
}

#[test]
fn the_budget_changes_nothing() {
    let whole = report(&with_servers(1));
    let mut exploration = Exploration::new(&whole.deployment, whole.options).unwrap();
    while exploration.report().is_none() {
        let before = exploration.progress().done;
        exploration.advance(7).unwrap();
        assert!(exploration.progress().done <= before + 1);
    }
    assert_eq!(exploration.report(), Some(&whole));
}

#[test]
fn three_servers_do_not_survive_every_pair() {
    let mut deployment = Deployment { leader: Some(ServerId(3)), ..with_servers(3) };
    (deployment.load.writes_per_second, deployment.sites[0].clients) = (1, 1);
    let options = Options { seeds: 1, pairs: true, ..Options::default() };
    let report = Exploration::new(&deployment, options).unwrap().finish().unwrap();

    let both = Case::Pair([Failure::Crash(server(1)), Failure::PowerOff(server(2))]);
    assert_eq!(row(&report, both).stop(), Some(Stop::NoQuorum));
    assert!(sentences(&report).iter().any(|sentence| sentence.ends_with("of 183 pairs of failures.")));
    assert!(!report.conclusions().contains(&Conclusion::SurvivesTwoServers));
}

#[test]
fn every_case_can_run_with_observers_and_sites_without_servers() {
    let mut deployment = Preset::ThreeRegions.deployment();
    deployment.sites.extend([("D", 1), ("E", 1), ("F", 0)].map(|(name, clients)| Site { name: name.into(), clients }));
    let longest = *Options::DELAYS_MS.end();
    for case in Case::all(&deployment, Options { slow_disk_ms: longest, ..Options::default() }) {
        assert!(case.experiment(&deployment, ServerId(1), 1).world().is_ok(), "{case}");
    }
}

#[test]
fn a_deployment_that_fails_by_itself_blames_no_failure() {
    let mut deployment = Deployment { sync_us: 3_000_000, ..with_servers(3) };
    deployment.timeouts.tick_ms = 100;
    let report = report(&deployment);
    assert_eq!(report.rows.len(), 1);
    assert_eq!(report.conclusions(), [Conclusion::FailsWithoutFault(Stop::NoLeader)]);
}

#[test]
fn a_violated_invariant_comes_first_and_its_run_is_the_worst() {
    let mut report = report(&with_servers(2));
    let experiment = report.experiment(&Case::Healthy, 0);
    let mut spec = experiment.deployment.world_spec(1);
    spec.broken = Some(BrokenRule::AckBeforeSync);
    let world = crate::sim::World::deployed(&experiment.deployment, spec).unwrap();
    report.rows[0].outcomes[0] = trial::Trial::new(world, timing::Timing::new(&report.deployment, &[])).run_to_end();

    assert_eq!(report.conclusions()[0], Conclusion::Violates { rule: Rule::DurableBeforeAck, case: Case::Healthy });
    assert_eq!(report.worst_experiment(&report.rows[0]), experiment);
}

#[test]
fn endless_timeouts_and_wrong_options_are_refused() {
    let mut deployment = with_servers(3);
    let refusal = Exploration::new(&deployment, Options { seeds: 0, ..Options::default() });
    assert!(matches!(refusal, Err(ExploreError::OutOfRange { option: "seeds", .. })));

    deployment.timeouts.sync_limit = 10_000;
    let refusal = Exploration::new(&deployment, Options::default());
    assert!(matches!(refusal, Err(ExploreError::TooLong { limit: 1800, .. })));
}
