//! The tests that Cargo builds: unit, scenario and property tests, and examples.

use std::process::Command;
use std::time::Duration;

use anyhow::Result;

use crate::count::{self, Count};
use crate::program::{self, cargo_for_tests};
use crate::progress::ProgressLine;
use crate::run;
use crate::task::Outcome;
use crate::workspace::{NATIVE_CRATES, cargo, quick_cargo};

/// The time limit of a command. Only a command that hangs takes so long.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(2400);

/// The examples that need no running server.
const EXAMPLES: [&str; 3] = ["embedded", "leader_failure", "three_servers"];

/// Parts of the names of the tests that belong to the second tier, because they take about five seconds or more.
const SLOW: &[&str] = &[
    "article::tests::hints::",
    "article::tests::pictures::",
    "article::tests::sequences::",
    "bench::",
    "damage_matrix::",
    "elections::",
    "exhaustive::",
    "small_states::",
    "a_few_states_of_each_protocol",
    "a_leader_whose_disk_fails_stops_at_once",
    "a_server_whose_log_folder_is_not_mounted",
    "a_violation_names_the_rule_and_the_command_it_prints",
    "every_answer_holds_with_other_seeds",
    "every_lesson_is_short_and_can_be_read",
    "every_lesson_is_silent_after_a_kill",
    "every_lesson_keeps_its_run_when_captions_are_added",
    "every_lesson_speaks_its_language",
    "every_lesson_speaks_while_it_plays",
    "every_line_and_finding_has_its_words",
    "exclusive_locks_have_one_holder_at_a_time",
    "headline_counts_and_picture_agree",
    "in_all_lessons_each_look_has_one_meaning",
    "in_two_hundred_runs",
    "loses_a_write_with_few_faults",
    "only_five_servers_survive_a_failure",
    "servers_that_have_started_without_their_log_disks",
    "strip_and_meter_agree_with_the_headline",
    "ten_minutes_of_random_faults",
    "the_counts_and_remarks_are_about_what_is_followed",
    "the_end_of_every_passage_can_be_read",
    "the_question_decides_in_free_runs",
    "two_damaged_servers_recover_from_the_third",
    "two_sites_depend_on_the_larger_one",
];

/// The same for the tests of `compat`. They search many runs, and take about a minute or more.
const SEARCHES: [&str; 8] = [
    "a_failure_at_any_event_of_an_election_of_five",
    "a_thousand_states_of_each_protocol",
    "five_restarted_servers_elect_in_every_two_way_graph",
    "five_servers_elect_in_one_way_graphs",
    "mixed_ensembles_stall_less_often",
    "no_lesson_stalls_with_other_seeds",
    "the_published_bugs_of_recovery_lose_a_write",
    "the_real_rules_have_no_counterexample_within_the_small_bounds",
];

/// Other tasks would build the same. This way its time is shown.
pub fn build(progress: &ProgressLine) -> Result<Outcome> {
    program::for_tests(progress)?;
    Ok(Outcome::passed())
}

pub fn unit(progress: &ProgressLine) -> Result<Outcome> {
    program::for_tests(progress)?;
    without_slow(quick_cargo(), &NATIVE_CRATES, progress)
}

pub fn slow(progress: &ProgressLine) -> Result<Outcome> {
    program::for_tests(progress)?;
    run_tests(quick_cargo(), &NATIVE_CRATES, &[SLOW, &skipping(&SEARCHES)].concat(), progress)
}

pub fn searches(progress: &ProgressLine) -> Result<Outcome> {
    program::for_tests(progress)?;
    run_tests(quick_cargo(), &NATIVE_CRATES, &SEARCHES, progress)
}

/// Runs the first tier's tests of some packages.
pub fn without_slow(cargo: Command, packages: &[&str], progress: &ProgressLine) -> Result<Outcome> {
    run_tests(cargo, packages, &[skipping(SLOW), skipping(&SEARCHES)].concat(), progress)
}

fn skipping<'a>(names: &[&'a str]) -> Vec<&'a str> {
    names.iter().flat_map(|name| ["--skip", name]).collect()
}

fn run_tests(mut command: Command, packages: &[&str], filter: &[&str], progress: &ProgressLine) -> Result<Outcome> {
    let has_nextest = cargo().args(["nextest", "--version"]).output().is_ok_and(|output| output.status.success());
    let (runner, read): (&[&str], fn(&str) -> Count) = if has_nextest {
        (&["nextest", "run", "--status-level", "fail"], count::nextest)
    } else {
        (&["test", "--tests"], count::cargo_test)
    };

    command.args(runner).args(packages).args(["--no-fail-fast", "--"]).args(filter);
    Ok(Outcome::counted(run::capture(&mut command, progress, COMMAND_TIMEOUT)?, read))
}

/// Checks the stable items of the libraries, and the programs that use them. CI does both as a part of `unit` and `doc`.
pub fn api(progress: &ProgressLine) -> Result<Outcome> {
    let mut outcome = run_tests(quick_cargo(), &NATIVE_CRATES, &["stable_items"], progress)?;
    outcome.add(doc(progress)?);
    Ok(outcome)
}

/// Runs the examples in the documentation, and the example programs.
pub fn doc(progress: &ProgressLine) -> Result<Outcome> {
    program::for_tests(progress)?;
    let finished = run::capture(&mut cargo_for_tests(&["test", "--doc", "--no-fail-fast"]), progress, COMMAND_TIMEOUT)?;
    let mut outcome = Outcome::counted(finished, count::cargo_test);

    for example in EXAMPLES {
        let mut command = Command::new(program::path(&format!("examples/{example}")));
        outcome.add(Outcome::check(run::capture(&mut command, progress, COMMAND_TIMEOUT)?));
    }
    Ok(outcome)
}
