//! Counts the instructions of the core's operations with Valgrind. Unlike times, these numbers don't depend on what else
//! the machine is doing.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result};

use crate::compat::COMMAND_TIMEOUT;
use crate::count::Count;
use crate::output::say;
use crate::progress::ProgressLine;
use crate::task::Outcome;
use crate::workspace::{read_text, root};
use crate::{run, setup};

/// The operations, each with its expected number of instructions.
const EXPECTED: &str = "core/benches/instructions.txt";

/// The architecture that these numbers are for.
const ARCHITECTURE: &str = "x86_64";

/// An operation misses its floor if it needs this many percent more instructions than expected.
const TOLERANCE_PERCENT: f64 = 2.0;

const REPETITIONS: u64 = 1000;

/// Prints the instructions of each operation. Each counts as a test.
///
/// # Errors
/// Valgrind can't be installed, or the benchmark can't be built or run.
pub fn run(progress: &ProgressLine) -> Result<Outcome> {
    setup::program("valgrind", "valgrind", progress)?;
    let program = super::build(&["--package", "zebu-core", "--bench", "instructions"], progress)?;
    let is_comparable = std::env::consts::ARCH == ARCHITECTURE;
    let mut count = Count::default();
    let mut table = format!("{:<10} {:>12} {:>12} {:>8}\n", "operation", "instructions", "expected", "change");
    for (name, expected) in operations(&read_text(&root().join(EXPECTED))?)? {
        progress.show(name);
        // The run without repetitions measures the start of the servers.
        let [start, all] = [0, REPETITIONS].map(|times| instructions(&program, name, times, progress));
        let each = all?.saturating_sub(start?) / REPETITIONS;
        let change = 100.0 * (each as f64 / expected as f64 - 1.0);
        count = count + super::floors::count(1, u64::from(is_comparable && change > TOLERANCE_PERCENT));
        table.push_str(&format!("{name:<10} {each:>12} {expected:>12} {change:>+6.1} %\n"));
    }
    say!("\n{table}");
    if !is_comparable {
        say!("The expected numbers are for {ARCHITECTURE}, so they were not checked.");
    }
    let output = format!(
        "An operation needs over {TOLERANCE_PERCENT} % more instructions. If that is intended, update {EXPECTED}."
    );
    Ok(Outcome { count, output })
}

fn operations(text: &str) -> Result<Vec<(&str, u64)>> {
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines
        .map(|line| {
            let parsed = line.split_once(' ').and_then(|(name, number)| Some((name, number.trim().parse().ok()?)));
            parsed.with_context(|| format!("{EXPECTED}: expected a name and a number, found {line:?}"))
        })
        .collect()
}

fn instructions(program: &Path, name: &str, times: u64, progress: &ProgressLine) -> Result<u64> {
    let mut command = Command::new("valgrind");
    // With its fast bins, the work of glibc's allocator for one operation would depend much on the earlier ones.
    command.env("GLIBC_TUNABLES", "glibc.malloc.mxfast=0");
    command.args(["--tool=callgrind", "--callgrind-out-file=/dev/null"]).arg(program).arg(name).arg(times.to_string());
    let output = run::require_success(&mut command, progress, COMMAND_TIMEOUT)?;
    let total = output.lines().find_map(|line| line.split_once("Collected :")?.1.trim().parse().ok());
    total.with_context(|| format!("Valgrind printed no number of instructions:\n{output}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_line_has_an_operation_and_a_number() {
        assert_eq!(operations("# Comment\r\nwrite  12\r\n\r\nread 3\r\n").unwrap(), [("write", 12), ("read", 3)]);
        assert!(operations("write twelve").unwrap_err().to_string().contains("write twelve"));
    }
}
