//! Commands that consist of named stages, such as `cargo xtask test`.

use std::process::ExitCode;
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
    /// The result of a stage that counts as one test, and returns an error if it fails.
    pub fn passed() -> Self {
        Self { count: Count::check(true), output: String::new() }
    }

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
    /// Whether some stages were named.
    pub fn names_stages(&self) -> bool {
        !self.only.is_empty()
    }

    fn selects(&self, stage: &Stage) -> bool {
        self.only.is_empty() || self.only.iter().any(|name| name == stage.name)
    }
}

/// Stages that share the machine. The next group begins when all of them have ended.
#[derive(Clone, Copy)]
pub struct Group<'a> {
    /// They run one after the other. A failure doesn't stop the later ones.
    pub stages: &'a [Stage],
    /// So do these, at the same time as the others.
    pub beside: &'a [Stage],
    /// The priority of the stages in `beside`.
    pub priority: Priority,
}

/// How much of the processor a stage gets while others need it too.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Priority {
    /// Only what the others leave idle.
    Low,
    Normal,
}

impl<'a> Group<'a> {
    /// Stages that have the machine to themselves.
    pub const fn alone(stages: &'a [Stage]) -> Self {
        Group { stages, beside: &[], priority: Priority::Normal }
    }
}

/// The stages of a command.
pub struct Plan<'a> {
    /// The words after `cargo xtask`.
    pub command: &'a str,
    pub groups: &'a [Group<'a>],
    /// A stage that needs something [`Unavailable`] is listed as skipped and doesn't fail.
    pub may_skip: bool,
}

/// The name of a stage with its numbers, or with the reason why it was skipped.
type StageResult = (&'static str, Result<Count>);

/// Runs the selected stages of `command` in order.
///
/// # Errors
/// As [`Plan::run`].
pub fn run(command: &str, stages: &[Stage], args: &Args) -> Result<ExitCode> {
    Plan { command, groups: &[Group::alone(stages)], may_skip: false }.run(args)
}

impl Plan<'_> {
    /// Runs the selected stages, and prints a line with the time of each. The last line is `N passed, N failed`.
    ///
    /// # Errors
    /// `--only` names an unknown stage.
    pub fn run(&self, args: &Args) -> Result<ExitCode> {
        let all = || self.groups.iter().flat_map(|group| group.beside.iter().chain(group.stages));
        if args.list {
            all().for_each(|stage| say!("{:<18} {}", stage.name, stage.about));
            return Ok(ExitCode::SUCCESS);
        }
        if let Some(unknown) = args.only.iter().find(|name| all().all(|stage| stage.name != name.as_str())) {
            bail!(
                "unknown stage {unknown:?}; with this command and these options, choose from {}",
                all().map(|stage| stage.name).collect::<Vec<_>>().join(", ")
            );
        }

        let began = Instant::now();
        let results = self.groups.iter().flat_map(|group| self.run_group(group, args)).collect();

        say_error!("{:<14} {:>6.1} s", "all stages", began.elapsed().as_secs_f64());
        Ok(self.sum_up(results))
    }

    fn run_group(&self, group: &Group<'_>, args: &Args) -> Vec<StageResult> {
        let [stages, beside] = [group.stages, group.beside].map(|list| list.iter().filter(|stage| args.selects(stage)));
        let is_only_line = stages.clone().next().is_none();

        thread::scope(|scope| {
            let others = scope.spawn(move || {
                if !is_only_line && group.priority == Priority::Low {
                    lower_priority();
                }
                beside.map(|stage| self.run_stage(stage, is_only_line)).collect::<Vec<_>>()
            });

            let own: Vec<_> = stages.map(|stage| self.run_stage(stage, true)).collect();
            others.join().unwrap_or_else(|cause| panic::resume_unwind(cause)).into_iter().chain(own).collect()
        })
    }

    fn run_stage(&self, stage: &Stage, shows_activity: bool) -> StageResult {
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

    fn sum_up(&self, results: Vec<StageResult>) -> ExitCode {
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
    if let Err(error) = rustix::process::nice(19) {
        say_error!("can't lower the priority of some stages, so they may slow the tests down: {error}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stage_is_skipped_only_if_that_is_allowed_and_something_is_unavailable() {
        let args = Args { only: Vec::new(), list: false };
        let exit_code = |run, may_skip| {
            let stages = &[Stage { name: "meant to fail", about: "", run }];
            let run = |group| Plan { command: "test", groups: &[group], may_skip }.run(&args).unwrap();
            let as_main = run(Group::alone(stages));
            assert_eq!(run(Group { stages: &[], beside: stages, priority: Priority::Low }), as_main);
            as_main
        };
        let unavailable: fn(&ProgressLine) -> Result<Outcome> = |_| Err(Unavailable("no browser".into()).into());

        assert_eq!(exit_code(unavailable, true), ExitCode::SUCCESS);
        assert_eq!(exit_code(unavailable, false), ExitCode::FAILURE);
        assert_eq!(exit_code(|_| bail!("the build failed"), true), ExitCode::FAILURE);
    }
}
