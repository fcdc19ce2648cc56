use super::plan::{Plan, PlannedMove, is_fault};
use super::trial::{Goal, ShrinkTrial};
use super::{HarmfulRun, Search};
use crate::scenario::Player;
use crate::sim::PublishedBug;
use crate::sim::check::Rule;
use crate::sim::fault::FailureModes;
use crate::sim::sweep::{Sweep, SweepOptions};
use zebu_protocol::config::BrokenRule;

/// The seed of a new run in the lab.
const SEED: u64 = 22;

fn assert_repeats(finding: &HarmfulRun) {
    Player::of(finding.run()).run_to_end().unwrap();
}

fn assert_is_reduced(broken: Option<BrokenRule>, bug: Option<PublishedBug>) {
    let mut search = Search::new(SEED, broken, bug);
    while search.advance() {}
    let finding = search.best().unwrap();
    assert!(finding.harm().is_some() && finding.faults() <= 5, "{broken:?} {bug:?}: {:?}", finding.commands());
    assert_repeats(finding);

    for index in 0..finding.plan.moves.len() {
        let mut plan = finding.plan.clone();
        if matches!(plan.moves.remove(index), PlannedMove::Give(command) if is_fault(&command)) {
            assert!(ShrinkTrial::of(plan, Goal::LostWrite).finding().is_none(), "{broken:?} {bug:?}: move {index}");
        }
    }

    let mut correct = Plan { bug: None, ..finding.plan.clone() };
    correct.spec.broken = None;
    let trial = ShrinkTrial::of(correct, Goal::LostWrite);
    assert!(trial.finding().is_none());
    assert_eq!(trial.world.checks().first(), None);
}

#[test]
fn each_published_bug_loses_a_write_with_few_faults_that_are_all_needed() {
    PublishedBug::ALL.iter().for_each(|bug| assert_is_reduced(None, Some(*bug)));
}

#[test]
fn each_broken_rule_loses_a_write_with_few_faults_that_are_all_needed() {
    use BrokenRule::{AckBeforeSync, CommitWithoutQuorum, IgnoreEpoch, OldQuorumOnly};
    for rule in [CommitWithoutQuorum, AckBeforeSync, IgnoreEpoch, OldQuorumOnly] {
        assert_is_reduced(Some(rule), None);
    }
}

#[test]
fn correct_servers_lose_no_write() {
    let mut search = Search::new(SEED, None, None);
    while search.tried() < 100 && search.advance() {}
    assert!(search.best().is_none());
}

#[test]
fn a_failed_seed_is_reduced_to_its_violation_and_then_leads_to_harm() {
    let options = SweepOptions { broken: Some(BrokenRule::CommitWithoutQuorum), ..SweepOptions::default() };
    let mut search = Search::after_seed(&Sweep { options, failures: FailureModes::NONE }, 1);

    while search.best().is_none() && search.advance() {}
    let violation = search.best().unwrap();
    assert_eq!((violation.rule, violation.harm()), (Some(Rule::QuorumBeforeCommit), None));
    assert_repeats(violation);

    while search.advance() {}
    assert!(search.best().unwrap().harm().is_some());
    assert_repeats(search.best().unwrap());
}
