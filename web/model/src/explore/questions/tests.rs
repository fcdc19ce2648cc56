//! The answers to the questions. `--nocapture` prints the figures.

use super::*;
use zebu_core::explore::{Exploration, Line, Measure, ReportOptions, Situation, TrialOutcome};
use zebu_core::time::Instant;

fn setups(name: &str) -> Vec<Setup> {
    (QUESTIONS.iter().find(|question| question.name == name).unwrap().setups)()
}

fn runs(name: &str) -> impl Iterator<Item = Box<ExperimentSpec>> {
    setups(name).into_iter().filter_map(|setup| if let Setup::Run(run) = setup { Some(run) } else { None })
}

fn outcomes<const N: usize>(name: &str) -> [TrialOutcome; N] {
    let outcomes: Vec<TrialOutcome> = runs(name).map(|run| run.outcome().unwrap()).collect();
    println!("{name}: {outcomes:?}");
    assert!(outcomes.iter().all(|outcome| outcome.violation.is_none() && outcome.keeps_taking_writes()));
    outcomes.try_into().unwrap()
}

/// For each deployment of a comparison, the lines in which one of its sites loses power.
fn site_losses(name: &str) -> [Vec<Line>; 2] {
    let Setup::Comparison(both, _) = setups(name).remove(0) else { panic!("{name} compares nothing") };
    [&both[0], &both[1]].map(|deployment| {
        let losses = deployment.sites.iter().map(|site| FailureSpec::PowerOff(Location::Site(site.name.clone())));
        let faults = losses.map(|loss| vec![loss.into()]).collect();
        let report = Exploration::of_given(deployment, ReportOptions::default(), faults).unwrap().finish().unwrap();
        report.lines().iter().filter(|line| matches!(line.situation(), Situation::Given(_))).cloned().collect()
    })
}

fn survivals(lines: &[Line]) -> Vec<bool> {
    lines.iter().map(|line| line.outcomes().stop().is_none()).collect()
}

fn worst_outage_us(lines: &[Line]) -> u64 {
    lines.iter().map(|line| line.outcomes().figure(Measure::Outage).worst).max().unwrap()
}

#[track_caller]
fn assert_about(us: u64, seconds: f64) {
    assert!((us as f64 / 1e6 - seconds).abs() <= 0.1 + seconds / 10.0, "{us} us instead of {seconds} s");
}

#[test]
fn only_three_sites_survive_the_loss_of_any_one() {
    let [two, three] = site_losses("placement");
    assert_eq!(survivals(&two), [false, true]);
    assert_about(worst_outage_us(&three), 14.1);
}

#[test]
fn a_leader_that_receives_nothing_is_replaced_once() {
    let [leader, follower] = outcomes("one-way");
    assert_eq!((leader.elections, follower.elections, follower.outage_us), (1, 0, 0));
    assert_about(leader.outage_us, 10.9);
}

#[test]
fn a_higher_sync_limit_does_not_make_up_for_slow_disks() {
    let [all, patient, leader] = outcomes("slow-sync");
    assert_eq!((all.elections, patient.elections, leader.outage_us), (0, 0, 0));
    assert_about(all.outage_us, 3.9);
    assert_about(patient.outage_us, 3.9);
}

#[test]
fn a_shorter_tick_shortens_the_outage_of_distant_sites() {
    let [long, short] = site_losses("timeouts");
    assert_about(worst_outage_us(&long), 14.4);
    assert_about(worst_outage_us(&short), 5.6);
}

#[test]
fn restarting_the_leader_last_saves_an_election() {
    let [last, first] = outcomes("restart");
    assert_eq!((last.elections, first.elections, last.sessions_lost + first.sessions_lost), (1, 2, 0));
    assert!(last.outage_us.max(first.outage_us) < 1_000_000);
}

#[test]
fn a_weight_saves_one_site_and_groups_need_only_four_of_nine() {
    let [grouped, plain] = outcomes("weights");
    assert_eq!(site_losses("weights").map(|lines| survivals(&lines)), [[false, false], [false, true]]);
    // A client that connects during the election waits for up to a second before it tries again.
    assert!(grouped.outage_us < 1_300_000);
    assert_about(plain.outage_us, 30.0);
}

#[test]
fn five_hundred_clients_reconnect_and_keep_their_sessions() {
    let mut world = runs("reconnects").next().unwrap().world().unwrap();
    world.run_until(Instant((u64::from(HEALTHY_MS) + 1000) * 1000));
    let last_second = world.measurements().unwrap().samples().iter().rev().take(3);
    assert_eq!(last_second.map(|sample| sample.connects).sum::<u32>(), 500);

    let [storm] = outcomes("reconnects");
    assert_eq!((storm.sessions_lost, storm.elections, storm.outage_us), (0, 0, 0));
}

#[test]
fn full_disks_stop_writes_and_a_dark_site_still_reads() {
    let [full] = outcomes("full-disks");
    assert_about(full.outage_us, 30.0);
    assert_eq!((full.sessions_lost, full.sites()[0].locks_lost), (6, 6));

    let [dark] = outcomes("read-only");
    let site = dark.sites()[2];
    assert!(site.read_wait_us.unwrap() < 25_000_000 && site.write_wait_us.unwrap() > 29_000_000, "{site:?}");
}

#[test]
fn much_data_takes_longer_than_init_limit_and_arrives() {
    let Setup::Comparison(one, _) = setups("much-data").remove(0) else { panic!("no deployment") };
    let lost = FaultSpec::new(FailureSpec::LostDisk(server(1)), HEALTHY_MS, Some(2000));
    let outcome = ExperimentSpec::new(one[0].clone(), 1, vec![lost]).outcome().unwrap();
    assert_about(outcome.catch_up_us.unwrap(), 40.0);
}

/// A lesson checks its own answer when it runs.
#[test]
fn every_link_has_a_text_and_a_target() {
    for ExploreQuestion { name, titles, setups, .. } in &QUESTIONS {
        assert_eq!(titles.len(), setups().len(), "{name}");
        for setup in setups() {
            if let Setup::Lesson(lesson) = setup {
                assert!(crate::lessons::scenarios::lesson(lesson).is_some(), "{lesson}");
            }
        }
    }
}

#[test]
fn the_words_of_engineers_find_their_question() {
    for (name, queries) in [
        ("placement", "data cent,datacent,data centres,跨机房,zoo.cfg"),
        ("weights", "weight,权重"),
        ("timeouts", "tickTime,session timeout"),
        ("paused-holder", "garbage,GC pause"),
        ("lost-write", "4643,ZOOKEEPER-4646"),
    ] {
        for query in queries.split(',') {
            assert_eq!(find(query).first().map(|question| question.name), Some(name), "{query}");
        }
    }
}
