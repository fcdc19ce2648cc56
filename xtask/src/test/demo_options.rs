//! `cargo xtask demo` checks its options before `zebu` is built, so it has its own list of them.

use std::collections::BTreeSet;
use std::process::Command;

use anyhow::Result;

use super::COMMAND_TIMEOUT;
use crate::count::Count;
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::{demo, program, run};

/// Compares that list with the options and defaults in `zebu demo --help`.
pub(super) fn compare(progress: &ProgressLine) -> Result<Outcome> {
    let mut command = Command::new(program::for_tests(progress)?);
    let help = run::require_success(command.args(["demo", "--help"]), progress, COMMAND_TIMEOUT)?;

    let (in_program, in_xtask) = (defaults(&help), BTreeSet::from(demo::DEFAULTS));
    let output = format!("`zebu demo` has {in_program:?}, but xtask/lab/src/demo/options.rs has {in_xtask:?}");
    Ok(Outcome { count: Count::check(in_program == in_xtask), output })
}

/// Each option that has a default, with that value.
fn defaults(help: &str) -> BTreeSet<(&str, &str)> {
    let (mut found, mut option) = (BTreeSet::new(), "");
    let mut previous = "";
    for line in help.lines() {
        // The text of an option continues on lines that are indented further, even between `[default:` and the value.
        if line.starts_with("      --") {
            option = line.split_whitespace().next().unwrap_or(line);
        }
        for word in line.split_whitespace() {
            if previous == "[default:" {
                found.insert((option, word.trim_end_matches(']')));
            }
            previous = word;
        }
    }
    found
}
