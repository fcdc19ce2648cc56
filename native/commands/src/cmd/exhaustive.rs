//! `zebu sim --exhaustive`: tries every order of events of three servers, within bounds.

use crate::cmd::reduced_run;
use crate::output::{say, say_error};
use indicatif::{HumanCount, ProgressBar};
use std::path::Path;
use std::process::ExitCode;
use std::time::Instant;
use zebu_core::config::BrokenRule;
use zebu_core::exhaustive::{self, Bounds, Counterexample, SearchReport};
use zebu_core::sim::PublishedBug;

/// How far the searches go.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Size {
    /// Less than a minute, and 1 GB of memory.
    Small,
    /// Some minutes, and 5 GB of memory.
    Large,
}

/// Runs the searches, up to the first counterexample. That gives exit code 1, and is saved as a scenario.
pub fn run(size: Size, broken: Option<BrokenRule>, file: Option<&Path>) -> ExitCode {
    let all = match size {
        Size::Small => Bounds::SMALL,
        Size::Large => Bounds::LARGE,
    };

    for bounds in all {
        let began = Instant::now();
        let SearchReport { states, depth, counterexample, .. } = search(*bounds, broken);
        if let Some(found) = counterexample {
            say!("{bounds}: a rule is broken after {} events", found.moves.len());
            show(&found, file);
            return ExitCode::FAILURE;
        }
        say!(
            "{bounds}: no rule broken in {} states, {depth} events deep ({} s)",
            HumanCount(states),
            began.elapsed().as_secs()
        );
    }
    ExitCode::SUCCESS
}

/// Searches the recoveries for a write that a bug loses. That gives exit code 1.
pub fn run_with_bug(bug: PublishedBug, wants_file: bool) -> ExitCode {
    if bug == PublishedBug::RejoinAfterDiskError {
        say_error!(
            "error: {} needs a disk error, which the exhaustive search lacks; leave out --exhaustive",
            bug.name()
        );
        return ExitCode::from(2);
    }
    if wants_file {
        say_error!("error: only the random search saves a run with a bug; leave out --exhaustive or --save");
        return ExitCode::from(2);
    }

    let SearchReport { states, counterexample, .. } = exhaustive::search_for_loss(bug, &mut |_| {});
    let Some(found) = counterexample else {
        say!("{} loses no write in {} states", bug.name(), HumanCount(states));
        return ExitCode::SUCCESS;
    };
    say!("{} loses a write after {} events", bug.name(), found.moves.len());
    list_events(&found);
    ExitCode::FAILURE
}

fn search(bounds: Bounds, broken: Option<BrokenRule>) -> SearchReport {
    let spinner = ProgressBar::new_spinner();
    let report =
        exhaustive::search(bounds, broken, &mut |states| spinner.set_message(format!("{} states", HumanCount(states))));
    spinner.finish_and_clear();
    report
}

fn list_events(found: &Counterexample) {
    say!("  {}: {}", found.rule.name(), found.why);
    for (number, step) in (1..).zip(&found.moves) {
        say!("  {number:2}. {step}");
    }
}

fn show(found: &Counterexample, file: Option<&Path>) {
    list_events(found);

    let Some(run) = &found.run else {
        return say_error!(
            "the simulator's own checks don't find this violation, so the lab can't show it; please report that"
        );
    };
    if let Err(error) = reduced_run::share(run, "this run", file) {
        say_error!("can't save the run: {error}");
    }
}
