//! Commands that consist of named stages, such as `cargo xtask test`.

use std::process::ExitCode;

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
    /// Whether every stage is going to run.
    pub fn runs_all(&self) -> bool {
        self.only.is_empty() && !self.list
    }
}

/// Runs the selected stages of `command` in order. A failure doesn't stop the later ones. The last line of output is
/// `N passed, N failed`.
///
/// # Errors
/// `--only` names an unknown stage.
pub fn run(command: &str, stages: &[Stage], args: &Args) -> Result<ExitCode> {
    run_or_skip(command, stages, args, false)
}

/// As [`run`]. With `may_skip`, a stage that needs something [`Unavailable`] is listed as skipped and doesn't fail.
///
/// # Errors
/// As [`run`].
pub fn run_or_skip(command: &str, stages: &[Stage], args: &Args, may_skip: bool) -> Result<ExitCode> {
    if args.list {
        for stage in stages {
            say!("{:<16} {}", stage.name, stage.about);
        }
        return Ok(ExitCode::SUCCESS);
    }
    if let Some(unknown) = args.only.iter().find(|name| stages.iter().all(|stage| stage.name != name.as_str())) {
        let names: Vec<_> = stages.iter().map(|stage| stage.name).collect();
        bail!("unknown stage {unknown:?}; choose from {}", names.join(", "));
    }

    let mut total = Count::default();
    let (mut failed, mut skipped) = (Vec::new(), Vec::new());
    for stage in stages {
        if !args.only.is_empty() && args.only.iter().all(|name| name != stage.name) {
            continue;
        }
        let progress = ProgressLine::start(stage.name);
        let outcome = match (stage.run)(&progress) {
            Ok(outcome) => outcome,
            Err(error) if may_skip && error.is::<Unavailable>() => {
                progress.finish("skipped");
                skipped.push((stage.name, error));
                continue;
            }
            Err(error) => Outcome { count: Count::check(false), output: format!("{error:#}") },
        };

        progress.finish(&outcome.count.to_string());
        for line in outcome.skipped() {
            say_error!("  {line}");
        }
        if outcome.count.failed > 0 {
            say_error!("{}", outcome.output.trim_end());
            failed.push(stage.name);
        }
        total = total + outcome.count;
    }

    for (name, reason) in skipped {
        say!("skipped {name}: {reason:#}");
    }
    if !failed.is_empty() {
        say!("failed stages: {} (to run one: cargo xtask {command} --only {})", failed.join(", "), failed[0]);
    }
    say!("{} passed, {} failed", total.passed, total.failed);
    Ok(if total.failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stage_is_skipped_only_if_that_is_allowed_and_something_is_unavailable() {
        let args = Args { only: Vec::new(), list: false };
        let exit_code =
            |run, may_skip| run_or_skip("test", &[Stage { name: "a", about: "", run }], &args, may_skip).unwrap();
        let unavailable: fn(&ProgressLine) -> Result<Outcome> = |_| Err(Unavailable("no browser".into()).into());

        assert_eq!(exit_code(unavailable, true), ExitCode::SUCCESS);
        assert_eq!(exit_code(unavailable, false), ExitCode::FAILURE);
        assert_eq!(exit_code(|_| bail!("the build failed"), true), ExitCode::FAILURE);
    }
}
