use super::*;
use crate::sim::World;
use crate::sim::check::Rule;
use crate::sim::deployment::{Deployment, Location, Preset, Site};
use crate::sim::timed_fault::{FailureSpec, FaultSpec};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::config::BrokenRule;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;

fn report(deployment: &Deployment) -> Report {
    Exploration::new(deployment, ReportOptions { seeds: 1, ..ReportOptions::default() }).unwrap().finish().unwrap()
}

fn line_of<'a>(report: &'a Report, situation: &Situation) -> &'a Line {
    report.lines().iter().find(|line| line.situation() == situation).unwrap()
}

fn worst_experiment(report: &Report, line: &Line) -> ExperimentSpec {
    line.experiment(&report.deployment, line.outcomes().worst_run())
}

fn conclusions(report: &Report) -> Vec<Conclusion> {
    let survival = |finding| if let Finding::Survival(conclusion) = finding { Some(conclusion) } else { None };
    report.findings().into_iter().filter_map(survival).collect()
}

fn sentences(report: &Report) -> Vec<String> {
    conclusions(report).iter().map(ToString::to_string).collect()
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
        let line = line_of(&report, &Situation::Single(FailureSpec::PowerOff(server(id)).into()));
        let outage = line.outcomes().figure(Measure::Outage);
        assert!(outage.median < 1_000_000 && (9_000_000..13_000_000).contains(&outage.worst), "{outage:?}");
        assert_eq!(worst_experiment(&report, line).deployment.leader, Some(ServerId(id)));
    }

    let elections = |order| line_of(&report, &Situation::RollingRestart(order)).outcomes().figure(Measure::Elections);
    assert!(elections(RestartOrder::LeaderFirst).median >= 2);
    assert_eq!(elections(RestartOrder::LeaderLast).worst, 1);
    assert!(!conclusions(&report).iter().any(Conclusion::is_bad));
}

#[test]
fn two_sites_depend_on_the_larger_one_and_whole_runs_confirm_each_row() {
    let report = report(&Deployment { leader: Some(ServerId(5)), ..Preset::TwoSites.deployment() });
    assert_eq!(sentences(&report)[..2], ["Survives any one server.", "Does not survive the loss of site A."]);
    let us = line(&report, "nothing fails").figure(Measure::Latency).worst;
    assert!(report.findings().contains(&Finding::UsualLatency { us }));
    assert!(report.findings().contains(&Finding::TwoLeaders { us: 12_000_000 }));

    // The cut leaves site B without writes, but the wait in site A ends.
    let wait_in_a = line(&report, "site B is cut off").figure_in(Measure::WriteWait, 0).worst;
    assert!(report.findings().iter().any(
        |finding| matches!(finding, Finding::Worst { measure: Measure::WriteWait, value, .. } if *value >= wait_in_a)
    ));

    let figures = |run: TrialOutcome| {
        let clients = Vec::from_iter(run.sites().iter().map(|site| (site.disconnected, site.locks_lost)));
        (run.stop, run.outage_us, run.sessions_lost, run.elections, clients)
    };
    for line in report.lines() {
        let whole = worst_experiment(&report, line).outcome().unwrap();
        assert_eq!(figures(whole), figures(line.runs()[0]), "{line}");
    }
}

#[test]
fn a_run_lasts_until_the_sessions_of_a_silent_site_have_expired() {
    let mut deployment = Preset::TieBreaker.deployment();
    deployment.timeouts.sync_limit = 30;
    deployment.load.session_ms = 40_000;
    deployment.load.writes_per_second = 1;
    let situation = Situation::Single(FailureSpec::CutOff(Location::Site("A".into())).into());
    for leader in [1, 5].map(ServerId) {
        let outcome = situation.experiment(&deployment, leader, 1).outcome().unwrap();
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
        let pause = FaultSpec::new(FailureSpec::Pause(server(id)), 0, Some(8000));
        Exploration::of_given(&with_servers(2), ReportOptions::default(), alloc::vec![alloc::vec![pause]])
    };
    let report = explore(1).unwrap().finish().unwrap();
    assert_eq!(conclusions(&report), [Conclusion::Survives(Scope::Given)]);
    assert!(report.lines()[1].outcomes().figure(Measure::Outage).worst.abs_diff(8_000_000) < 200_000);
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
    deployment.load.writes_per_second = 1;
    deployment.sites[0].clients = 1;
    let options = ReportOptions { seeds: 1, pairs: true, ..ReportOptions::default() };
    let report = Exploration::new(&deployment, options).unwrap().finish().unwrap();

    let both = Situation::Pair([FailureSpec::Crash(server(1)).into(), FailureSpec::PowerOff(server(2)).into()]);
    assert_eq!(line_of(&report, &both).outcomes().stop(), Some(Stop::NoQuorum));
    assert!(sentences(&report).iter().any(|sentence| sentence.ends_with("of 122 pairs of failures.")));
    assert!(!conclusions(&report).contains(&Conclusion::SurvivesTwoServers));
}

#[test]
fn every_case_can_run_with_observers_and_sites_without_servers() {
    let mut deployment = Preset::ThreeRegions.deployment();
    deployment.sites.extend([("D", 1), ("E", 1), ("F", 0)].map(|(name, clients)| Site { name: name.into(), clients }));
    let longest = *ReportOptions::DELAYS_MS.end();
    let options = ReportOptions { slow_disk_ms: longest, maintenance: true, seeds: 1, ..ReportOptions::default() };
    for run in plan::all(&deployment, &deployment.validate().unwrap(), &[(ServerId(1), 1)], options) {
        assert!(run.situation.experiment(&deployment, run.leader, 1).world().is_ok(), "{run:?}");
    }
}

#[test]
fn a_deployment_that_fails_by_itself_blames_no_failure() {
    let mut deployment = Deployment { sync_us: 3_000_000, ..with_servers(3) };
    deployment.timeouts.tick_ms = 100;
    let report = report(&deployment);
    assert_eq!(report.lines().len(), 1);
    assert_eq!(conclusions(&report), [Conclusion::FailsWithoutFault(Stop::NoLeader)]);
}

#[test]
fn a_violated_invariant_comes_first_and_its_run_is_the_worst() {
    let Report { deployment, options, leaders, mut lines, .. } = report(&with_servers(2));
    let experiment = lines[0].experiment(&deployment, 0);
    let mut spec = experiment.deployment.world_spec(1);
    spec.broken = Some(BrokenRule::AckBeforeSync);
    let world = crate::sim::World::deployed(&experiment.deployment, spec).unwrap();
    let mut outcomes = lines[0].runs().to_vec();
    outcomes[0] = trial::Trial::new(world.clone(), world, timing::Timing::new(&deployment, &[])).run_to_end();
    lines[0] = Line::new(lines[0].plans().to_vec(), outcomes);
    let report = Report::new(deployment, options, leaders, lines);

    assert_eq!(
        report.findings()[0],
        Finding::Violates { rule: Rule::DurableBeforeAck, line: &report.lines_by_role()[0] }
    );
    assert_eq!(worst_experiment(&report, &report.lines()[0]), experiment);
}

#[test]
fn endless_timeouts_and_wrong_options_are_refused() {
    let mut deployment = with_servers(3);
    let refusal = Exploration::new(&deployment, ReportOptions { seeds: 0, ..ReportOptions::default() });
    assert!(matches!(refusal, Err(ExploreError::OutOfRange { option: "seeds", .. })));

    deployment.timeouts.sync_limit = 10_000;
    let refusal = Exploration::new(&deployment, ReportOptions::default());
    assert!(matches!(refusal, Err(ExploreError::TooLong { limit: 1800, .. })));
}

fn line<'a>(report: &'a Report, name: &str) -> Outcomes<'a> {
    report.lines_by_role().iter().find(|line| line.to_string() == name).expect(name).outcomes()
}

fn outcome_of(deployment: &Deployment, faults: &[FaultSpec]) -> TrialOutcome {
    let outcome = Situation::Given(faults.to_vec()).experiment(deployment, ServerId(3), 1).outcome().unwrap();
    assert_eq!(outcome.violation, None);
    outcome
}

#[test]
fn equal_servers_share_a_line_and_the_worst_comes_first() {
    let report = report(&with_servers(3));
    let lines = report.lines_by_role();
    assert_eq!(lines[0].to_string(), "the leader loses power");
    assert_eq!(lines.iter().map(|line| line.runs().len()).sum::<usize>(), report.lines().len() * 3);
    assert_eq!(lines.len(), 1 + 2 * 8 + 2 * 3 + 2);

    assert!(line(&report, "the leader loses power").figure(Measure::Outage).median > 9_000_000);
    assert_eq!(line(&report, "a follower loses power").figure(Measure::Outage).worst, 0);
    assert!(line(&report, "a follower loses power").figure(Measure::WriteWait).worst > 6_000_000);
    assert_eq!(line(&report, "the leader crashes").figure(Measure::Disconnected).median, 6);
    assert!(lines.iter().all(|line| line.outcomes().stop().is_none() && line.outcomes().violation().is_none()));
}

#[test]
fn servers_that_differ_have_their_own_lines() {
    let mut deployment = Deployment { leader: Some(ServerId(3)), ..with_servers(3) };
    deployment.servers[0].weight = Some(3);
    let report = report(&deployment);
    assert_eq!(line(&report, "a follower (server 1) crashes").stop(), Some(Stop::NoQuorum));
    assert_eq!(line(&report, "a follower (server 2 or 3) crashes").stop(), None);
}

#[test]
fn only_five_servers_survive_a_failure_during_maintenance() {
    let findings = |mut deployment: Deployment| {
        deployment.servers.iter_mut().for_each(|server| server.site = "A".into());
        deployment.load.writes_per_second = 2;
        let options = ReportOptions { seeds: 1, maintenance: true, ..ReportOptions::default() };
        let report = Exploration::new(&deployment, options).unwrap().finish().unwrap();

        let pairs = report.lines().iter().filter(|line| matches!(line.situation(), Situation::Maintenance(_)));
        assert_eq!(pairs.count(), 2 * 8, "each failure of the leader and of a follower");
        report.findings()[0].to_string()
    };
    assert!(findings(with_servers(3)).starts_with("With one server in maintenance, does not survive"));
    assert_eq!(findings(Preset::TwoSites.deployment()), "With one server in maintenance, survives any other.");
}

#[test]
fn the_load_of_a_dark_site_stays_there() {
    let dark = FailureSpec::CutOff(Location::Site("B".into()));
    let outcome = outcome_of(&Preset::TwoSites.deployment(), &[dark.into()]);
    let [near, far] = outcome.sites() else { panic!("two sites") };
    assert!(near.write_wait_us.unwrap() < 1_000_000 && near.locks_lost == 0, "{near:?}");
    assert_eq!((far.write_wait_us, far.disconnected, far.sessions_lost, far.locks_lost), (None, 4, 4, 4));
}

#[test]
fn curator_gives_up_its_session_with_its_locks() {
    let down_for = |ms| {
        let crash = FaultSpec::new(FailureSpec::Crash(Location::Site("A".into())), 0, Some(ms));
        let outcome = outcome_of(&with_servers(3), &[crash]);
        (outcome.sessions_lost, outcome.sites()[0].locks_lost)
    };
    assert_eq!([down_for(10_000), down_for(30_000)], [(0, 0), (6, 6)]);
}

/// Nine clients with sessions of 6 s lose the leader's machine.
fn short_sessions(seed: u64) -> ExperimentSpec {
    let mut deployment = with_servers(3);
    deployment.sites[0].clients = 9;
    deployment.load.session_ms = 6000;
    let power_loss = Situation::Given(Vec::from([FailureSpec::PowerOff(server(3)).into()]));
    power_loss.experiment(&deployment, ServerId(3), seed)
}

#[test]
fn clients_with_short_sessions_stay_at_followers_that_answer_their_pings() {
    for seed in 1..=5 {
        let outcome = short_sessions(seed).outcome().unwrap();
        // Only the three clients of the leader are without a connection for long.
        assert_eq!((outcome.violation, outcome.sessions_lost, outcome.sites()[0].locks_lost), (None, 3, 3), "{seed}");
    }
}

#[test]
fn the_clients_of_a_saved_experiment_stay_as_they_were() {
    let outcome = ExperimentSpec { has_curator_clients: false, ..short_sessions(1) }.outcome().unwrap();
    assert_eq!((outcome.sessions_lost, outcome.sites()[0].locks_lost), (0, 9));
}

#[test]
fn a_server_with_an_empty_disk_waits_for_the_data_even_beyond_init_limit() {
    let lost = [FaultSpec::new(FailureSpec::LostDisk(server(1)), 0, Some(2000))];
    let seconds = |data_mb| {
        let deployment = Deployment { data_mb, bandwidth_mbit: 100, ..with_servers(3) };
        outcome_of(&deployment, &lost).catch_up_us.unwrap() / 1_000_000
    };
    assert_eq!([0, 100, 2000].map(seconds), [0, 8, 160]);

    let restart = [
        FaultSpec::new(FailureSpec::Crash(server(1)), 0, Some(2000)),
        FaultSpec::new(FailureSpec::Crash(server(2)), 5000, None),
    ];
    let outcome = outcome_of(&Deployment { data_mb: 5000, ..with_servers(3) }, &restart);
    assert!(outcome.outage_us < 2_000_000, "a restart needs no snapshot: {outcome:?}");
}

#[test]
fn full_disks_stop_writes_until_they_have_room() {
    let full = |for_ms| [1, 2].map(|id| FaultSpec::new(FailureSpec::FullDisk(server(id)), 0, for_ms));
    assert_eq!(outcome_of(&with_servers(3), &full(None)).stop, Some(Stop::NoQuorum));
    assert_eq!(outcome_of(&with_servers(3), &full(Some(5000))).stop, None);
}

#[test]
fn a_server_with_a_full_disk_steps_aside_and_returns_by_itself() {
    let deployment = with_servers(3);
    for id in [1, 3].map(ServerId) {
        let mut world = World::deployed(&deployment, deployment.world_spec(1)).unwrap();
        world.run_until(Instant::ZERO + Duration::from_secs(3));
        assert_eq!(world.leader(), Some(ServerId(3)));

        world.add_fault(&FaultSpec::new(FailureSpec::FullDisk(Location::Server(id)), 0, Some(20_000))).unwrap();
        world.run_until(world.now() + Duration::from_secs(5));
        assert!(world.processes().running_server(id).unwrap().peer().stepped_aside().is_some());
        assert_eq!(world.obstacle(), None);

        world.run_until(world.now() + Duration::from_secs(17));
        assert!(world.processes().iter().all(|process| process.serves() && process.run == 1), "{}", world.summary());
        assert_eq!(world.leader() == Some(ServerId(3)), id != ServerId(3), "only a full leader hands over");
    }
}

#[test]
fn only_in_read_only_mode_does_a_dark_site_read() {
    let reads = |read_only| {
        let mut deployment = Preset::TwoSites.deployment();
        deployment.load.reads_per_second = 10;
        deployment.set_read_only(read_only);
        let dark = outcome_of(&deployment, &[FailureSpec::CutOff(Location::Site("B".into())).into()]).sites()[1];
        assert_eq!(dark.write_wait_us, None);
        dark.read_wait_us.is_some()
    };
    assert_eq!([false, true].map(reads), [false, true]);
}

#[test]
fn clients_leave_a_read_only_server_for_one_that_takes_writes() {
    let mut deployment = with_servers(3);
    deployment.set_read_only(true);
    let report = report(&deployment);
    for line in report.lines_by_role() {
        assert_eq!(line.outcomes().violation(), None, "{line}");
        assert_ne!(line.outcomes().figure(Measure::WriteWait).worst, Figure::ENDLESS, "{line}");
    }
}

#[test]
fn the_first_run_of_each_leader_has_clients_that_try_it_next() {
    let mut deployment = with_servers(3);
    (deployment.load.session_ms, deployment.timeouts.max_session_ms) = (120_000, Some(120_000));
    for (leader, seed) in plan::starts(&deployment, &[1, 2, 3].map(ServerId)) {
        let dark = Situation::Single(FailureSpec::PowerOff(Location::Server(leader)).into());
        let outcome = dark.experiment(&deployment, leader, seed).outcome().unwrap();
        assert_eq!(outcome.outage_us / 10_000_000, 5, "syncLimit, and a third of the session timeout");
    }
}

#[test]
fn a_java_client_ends_its_session_only_if_no_server_accepts_it() {
    let abandoned = |ids: &[i64]| {
        let crashes = ids.iter().map(|id| FailureSpec::Crash(server(*id)).into());
        let outcome = [outcome_of(&with_servers(3), &Vec::from_iter(crashes))];
        Outcomes(&outcome).figure(Measure::SessionsLost).worst
    };
    assert_eq!([abandoned(&[1, 2, 3]), abandoned(&[1, 2])], [6, 0]);
}

#[test]
fn curator_reports_the_loss_long_after_the_expiry() {
    let mut deployment = with_servers(3);
    deployment.sites.push(Site { name: "B".into(), clients: 2 });
    let outcome = outcome_of(&deployment, &[FailureSpec::CutOff(Location::Site("B".into())).into()]);
    let [near, far] = outcome.sites() else { panic!("two sites") };
    assert!(near.overlap_us == 0 && (3_000_000..13_000_000).contains(&far.overlap_us), "{far:?}");
}

#[test]
fn kept_clients_are_spared_a_crash_of_the_leader_but_not_its_power_failure() {
    let deployment = with_servers(3);
    let disconnected = |what| {
        let situation = Situation::Single(FaultSpec { what, after_ms: 0, for_ms: None });
        let runs = [situation.experiment(&deployment, ServerId(3), 1).outcome().unwrap()];
        [Measure::Disconnected, Measure::DisconnectedIfKept].map(|measure| Outcomes(&runs).figure(measure).worst)
    };

    let all = u64::from(deployment.sites[0].clients);
    assert_eq!(disconnected(FailureSpec::Crash(server(3))), [all, all / 3]);
    assert_eq!(disconnected(FailureSpec::PowerOff(server(3))), [all, all]);
}
