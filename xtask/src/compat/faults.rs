//! Injects faults into real servers and checks what their clients observed. The scripts are in `native/compat/faults/`.

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result};

use super::{COMMAND_TIMEOUT, clear, test_dir, zebu};
use crate::output::say;
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::{cargo, root, target};
use crate::{count, run, setup};

/// The duration in seconds, unless `ZEBU_FAULTS_SECONDS` is set.
const SECONDS: u64 = 240;

/// Runs rounds until the time is over, each with a new seed.
///
/// # Errors
/// A tool can't be installed or started.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    let seconds = match std::env::var("ZEBU_FAULTS_SECONDS") {
        Ok(text) => text.parse().context("ZEBU_FAULTS_SECONDS must be a number")?,
        Err(_) => SECONDS,
    };
    setup::isolated_hosts(progress)?;
    let outcome = rounds(zebu(progress)?, seconds, progress)?;
    if outcome.count.failed == 0 {
        // After a failure, the caller prints it.
        say!("{}", outcome.output.trim_end());
    }
    Ok(outcome)
}

fn rounds(zebu: PathBuf, seconds: u64, progress: &ProgressLine) -> Result<Outcome> {
    let python = setup::python(progress)?;
    let script = |arguments: &[&str]| {
        let mut command = Command::new(&python);
        command.current_dir(root().join("native/compat/faults")).arg("-B").args(arguments);
        command
    };
    // The checks have tests of their own, which show that they find wrong histories.
    let (checker, checker_tests) = checker(progress)?;
    let script_tests = run::capture(&mut script(&["-m", "unittest", "test_checks"]), progress, COMMAND_TIMEOUT)?;
    let tests = [checker_tests, Outcome::counted(script_tests, count::unittest)];

    let dir = test_dir("faults")?;
    let mut command = script(&["faults.py"]);
    command.env("ZEBU", zebu).env("ZEBU_HISTORY_CHECKER", checker);
    command.env("ZEBU_TEST_DIR", &dir).env("PYTHONUNBUFFERED", "1");
    command.env("ZEBU_FAULTS_SECONDS", seconds.to_string());
    // The last round can exceed the time, and its histories are checked afterwards.
    let limit = COMMAND_TIMEOUT + Duration::from_secs(2 * seconds);
    let mut outcome = Outcome::counted(run::capture(&mut command, progress, limit)?, count::summary_line);
    for test in tests {
        outcome.count = outcome.count + test.count;
        if test.count.failed > 0 {
            outcome.output = test.output + &outcome.output;
        }
    }
    clear(&dir, &mut outcome)?;
    Ok(outcome)
}

/// Tests and builds the program that checks histories.
fn checker(progress: &ProgressLine) -> Result<(PathBuf, Outcome)> {
    let built = target().join("test-tools/history-checker");
    let checker_cargo = |subcommand: &str| {
        let mut command = cargo();
        command.current_dir(root().join("native/compat/faults/checker"));
        command.args([subcommand, "--locked", "--target-dir"]).arg(&built);
        command
    };
    let tests =
        Outcome::counted(run::capture(&mut checker_cargo("test"), progress, COMMAND_TIMEOUT)?, count::cargo_test);
    run::require_success(&mut checker_cargo("build"), progress, COMMAND_TIMEOUT)?;
    Ok((built.join("debug/zebu-history-checker"), tests))
}
