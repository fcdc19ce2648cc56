//! Runs of free mode with random actions: their outcomes are those that a second reader finds, they stay true, and the
//! narrator tells them.

mod person;
mod reading;
mod requests;
mod run;
mod telling;
mod truth;
mod viewer;

use crate::history::driver::Driver;
use crate::history::outcomes::Outcome;
use crate::history::timeline::Timeline;
use reading::Fact;
use run::Run;
use std::ops::RangeInclusive;
use zebu_core::collections::BTreeSet;
use zebu_core::rng::Rng;
use zebu_core::scenario::RunAction;

/// The number of variants of `OutcomeKind`.
const KINDS: usize = 12;

#[test]
fn a_second_reader_finds_the_same_outcomes_in_a_few_runs() {
    check_runs(1..=12);
}

#[test]
fn a_second_reader_finds_the_same_outcomes_in_two_hundred_runs() {
    check_runs(1..=200);
}

fn check_runs(seeds: RangeInclusive<u64>) {
    let mut faults = Vec::new();
    let mut kinds = BTreeSet::new();
    for seed in seeds {
        let run = Run::play(seed);
        let found = differences(&run).into_iter().chain(truth::faults(&run)).chain(requests::miscounted(&run.timeline));
        faults.extend(found.map(|fault| format!("seed {seed}: {fault}")));
        kinds.extend(run.outcomes().iter().map(|outcome| outcome.kind.weight()));
    }

    assert!(faults.is_empty(), "{}", faults.join("\n"));
    assert_eq!(kinds.len(), KINDS, "the runs have only outcomes with the weights {kinds:?}");
}

/// What only the history has, and what only the reader has.
fn differences(run: &Run) -> Vec<String> {
    let mut unmatched = run.reader.facts.clone();
    let mut differences = Vec::new();
    for outcome in run.outcomes() {
        let Some(fact) = Fact::of(&outcome.kind) else { continue };
        let fact = (outcome.moment, fact);
        match unmatched.iter().position(|read| *read == fact) {
            Some(index) => drop(unmatched.remove(index)),
            None => differences.push(format!("only the history has {fact:?}")),
        }
    }

    differences.extend(unmatched.iter().map(|fact| format!("only the reader has {fact:?}")));
    differences
}

fn outcomes(timeline: &Timeline) -> Vec<Outcome> {
    timeline.history().outcomes().all().to_vec()
}

fn step_to(timeline: &mut Timeline, moment: u64) {
    while timeline.moment() < moment {
        timeline.step().unwrap();
    }
}

#[test]
fn a_saved_run_a_look_ahead_and_a_replay_have_the_same_outcomes() {
    for seed in 1..=4 {
        let mut timeline = Run::play(seed).timeline;
        let (end, expected) = (timeline.moment(), outcomes(&timeline));

        let (logs, current) = timeline.logs();
        let mut saved = Timeline::with_branches(Driver::of(&run::setup(seed)), logs, current);
        step_to(&mut saved, end);
        assert_eq!(outcomes(&saved), expected, "seed {seed}");

        let past = Rng::new(seed).below(end / 2);
        timeline.seek(past);
        let mut ahead = timeline.ahead();
        while ahead.moment() < end {
            ahead.step().unwrap();
        }
        assert_eq!([timeline.history().outcomes().upto(past), ahead.outcomes()].concat(), expected, "seed {seed}");

        step_to(&mut timeline, end);
        assert_eq!(outcomes(&timeline), expected, "seed {seed}");
    }
}

#[test]
fn a_branch_with_the_same_commands_has_the_same_outcomes() {
    for seed in 5..=8 {
        let mut timeline = Run::play(seed).timeline;
        let (end, expected) = (timeline.moment(), outcomes(&timeline));
        let commands = timeline.commands().to_vec();

        let first = Rng::new(seed).between(1, commands.len() as u64 - 1) as usize;
        timeline.undo_from(first).unwrap();
        assert!(expected.starts_with(&outcomes(&timeline)), "seed {seed}");

        for (moment, action) in &commands[first..] {
            let RunAction::Give(command) = action else { panic!("{action:?}") };
            step_to(&mut timeline, *moment);
            timeline.command(command.clone()).unwrap();
        }
        step_to(&mut timeline, end);
        assert_eq!(outcomes(&timeline), expected, "seed {seed}");

        assert!(timeline.switch(1));
        assert_eq!(outcomes(&timeline), expected, "seed {seed}");
    }
}
