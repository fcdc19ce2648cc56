//! Runs the large exhaustive searches. The small ones are among the Rust tests of `zebu-sim`.

use std::process::Command;

use anyhow::Result;

use super::{COMMAND_TIMEOUT, zebu};
use crate::count::Count;
use crate::output::say;
use crate::progress::ProgressLine;
use crate::run;
use crate::task::Outcome;

/// Runs them and prints the number of states of each.
///
/// # Errors
/// The program can't be built or started.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    let mut command = Command::new(zebu(progress)?);
    let finished = run::capture(command.args(["sim", "--exhaustive", "large"]), progress, COMMAND_TIMEOUT)?;

    let count = |output: &str| Count { passed: output.matches("no rule broken").count() as u64, ..Count::default() };
    let outcome = Outcome::counted(finished, count);
    if outcome.count.failed == 0 {
        say!("{}", outcome.output.trim_end());
    }
    Ok(outcome)
}
