//! Commands that consist of named stages, such as `cargo xtask test`.

use std::process::ExitCode;
use std::sync::RwLock;
use std::time::Instant;
use std::{panic, thread};

use anyhow::{Result, bail};

use crate::count::Count;
use crate::output::{say, say_error};
use crate::progress::ProgressLine;
use crate::run::Finished;
use crate::setup::Unavailable;

/// One stage: the name for `--only`, a description, and the function that runs it.
pub struct Stage {
    pub name: &'static str,
    pub about: &'static str,
    pub run: fn(&ProgressLine) -> Result<Outcome>,
}

/// The result of a stage.
#[derive(Default)]
pub struct Outcome {
    pub count: Count,
    /// Printed if something failed.
    pub output: String,
}

impl Outcome {
    /// The result of a tool that counts as one test, such as a linter.
    pub fn check(finished: Finished) -> Self {
        Self { count: Count::check(finished.status.success()), output: finished.output }
    }

    /// The result of a test runner. `read` finds the numbers of tests in its output.
    pub fn counted(finished: Finished, read: fn(&str) -> Count) -> Self {
        let count = Count::of_run(read(&finished.output), finished.status.success());
        Self { count, output: finished.output }
    }

    /// The lines of the output that name a skipped test.
    pub fn skipped(&self) -> impl Iterator<Item = &str> {
        self.output.lines().filter(|line| line.contains("... skipped '") || line.starts_with("skipped '"))
    }

    /// Adds the result of another part of the same stage.
    pub fn add(&mut self, other: Self) {
        self.count = self.count + other.count;
        self.output.push_str(&other.output);
    }
}

/// Selects the stages to run.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Run only this stage. Can be repeated.
    #[arg(long, value_name = "STAGE")]
    only: Vec<String>,
    /// List the stages and exit.
    #[arg(long)]
    list: bool,
}

impl Args {
    fn selects(&self, stage: &Stage) -> bool {
        self.only.is_empty() || self.only.iter().any(|name| name == stage.name)
    }
}

/// The stages of a command.
pub struct Plan<'a> {
    /// The words after `cargo xtask`.
    pub command: &'a str,
    /// They run one after the other. A failure doesn't stop the later ones.
    pub stages: &'a [Stage],
    /// So do these, at the same time as the others. They use the cores that those leave idle.
    pub beside: &'a [Stage],
    /// A stage that needs something [`Unavailable`] is listed as skipped and doesn't fail.
    pub may_skip: bool,
}

/// Each stage that runs beside the others reads it.
static MACHINE: RwLock<()> = RwLock::new(());

/// Waits until no stage runs beside this one, and lets none begin until the result is dropped.
pub fn alone() -> impl Sized {
    MACHINE.write()
}

/// Runs the selected stages of `command` in order.
///
/// # Errors
/// As [`Plan::run`].
pub fn run(command: &str, stages: &[Stage], args: &Args) -> Result<ExitCode> {
    Plan { command, stages, beside: &[], may_skip: false }.run(args)
}

impl Plan<'_> {
    /// Runs the selected stages, and prints a line with the time of each. The last line is `N passed, N failed`.
    ///
    /// # Errors
    /// `--only` names an unknown stage.
    pub fn run(&self, args: &Args) -> Result<ExitCode> {
        let all = || self.beside.iter().chain(self.stages);
        if args.list {
            all().for_each(|stage| say!("{:<16} {}", stage.name, stage.about));
            return Ok(ExitCode::SUCCESS);
        }
        if let Some(unknown) = args.only.iter().find(|name| all().all(|stage| stage.name != name.as_str())) {
            bail!(
                "unknown stage {unknown:?}; choose from {}",
                all().map(|stage| stage.name).collect::<Vec<_>>().join(", ")
            );
        }

        let began = Instant::now();
        let [stages, beside] = [self.stages, self.beside].map(|list| list.iter().filter(|stage| args.selects(stage)));
        let results = thread::scope(|scope| {
            let is_only_line = stages.clone().next().is_none();
            let others = scope.spawn(move || {
                if !is_only_line {
                    lower_priority();
                }
                let run = |stage: &Stage| {
                    let _turn = MACHINE.read();
                    self.run_stage(stage, is_only_line)
                };
                beside.map(run).collect::<Vec<_>>()
            });

            let own: Vec<_> = stages.map(|stage| self.run_stage(stage, true)).collect();
            others.join().unwrap_or_else(|cause| panic::resume_unwind(cause)).into_iter().chain(own).collect::<Vec<_>>()
        });

        say_error!("{:<14} {:>6.1} s", "all stages", began.elapsed().as_secs_f64());
        Ok(self.sum_up(results))
    }

    /// The error is the reason why it was skipped.
    fn run_stage(&self, stage: &Stage, shows_activity: bool) -> (&'static str, Result<Count>) {
        let progress = if shows_activity { ProgressLine::start(stage.name) } else { ProgressLine::silent(stage.name) };
        let outcome = match (stage.run)(&progress) {
            Ok(outcome) => outcome,
            Err(error) if self.may_skip && error.is::<Unavailable>() => {
                progress.finish("skipped");
                return (stage.name, Err(error));
            }
            Err(error) => Outcome { count: Count::check(false), output: format!("{error:#}") },
        };

        // The lines of two stages must not mix.
        let _terminal = std::io::stderr().lock();
        progress.finish(&outcome.count.to_string());
        outcome.skipped().for_each(|line| say_error!("  {line}"));
        if outcome.count.failed > 0 {
            say_error!("{}", outcome.output.trim_end());
        }
        (stage.name, Ok(outcome.count))
    }

    fn sum_up(&self, results: Vec<(&str, Result<Count>)>) -> ExitCode {
        let (mut total, mut failed) = (Count::default(), Vec::new());
        for (name, result) in results {
            match result {
                Ok(count) => {
                    total = total + count;
                    failed.extend((count.failed > 0).then_some(name));
                }
                Err(reason) => say!("skipped {name}: {reason:#}"),
            }
        }

        if let Some(first) = failed.first() {
            say!("failed stages: {} (to run one: cargo xtask {} --only {first})", failed.join(", "), self.command);
        }
        say!("{} passed, {} failed", total.passed, total.failed);
        if total.failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
    }
}

/// On Linux a priority belongs to a thread, and the processes that it starts inherit it. Elsewhere it would be that of
/// all stages.
fn lower_priority() {
    #[cfg(target_os = "linux")]
    if let Err(error) = rustix::process::nice(15) {
        say_error!("can't lower the priority of the lints, so they may slow the tests down: {error}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stage_is_skipped_only_if_that_is_allowed_and_something_is_unavailable() {
        let args = Args { only: Vec::new(), list: false };
        let exit_code = |run, may_skip| {
            let stages = &[Stage { name: "a", about: "", run }];
            let as_main = Plan { command: "test", stages, beside: &[], may_skip }.run(&args).unwrap();
            assert_eq!(Plan { command: "test", stages: &[], beside: stages, may_skip }.run(&args).unwrap(), as_main);
            as_main
        };
        let unavailable: fn(&ProgressLine) -> Result<Outcome> = |_| Err(Unavailable("no browser".into()).into());

        assert_eq!(exit_code(unavailable, true), ExitCode::SUCCESS);
        assert_eq!(exit_code(unavailable, false), ExitCode::FAILURE);
        assert_eq!(exit_code(|_| bail!("the build failed"), true), ExitCode::FAILURE);
    }
}
