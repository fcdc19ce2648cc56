//! Commands from a pipe or a file.

use super::failure::Failure;
use super::print;
use super::shell::{LineResult, Shell};
use std::io::{self, BufRead as _};
use tokio::runtime::Runtime;

/// Runs the commands on standard input, one per line. Skips empty lines and those that begin with `#`. Returns whether
/// the last command succeeded.
pub fn run(shell: &mut Shell, runtime: &Runtime, stops_on_error: bool) -> Result<bool, Failure> {
    let mut good = true;
    for (number, line) in (1..).zip(io::stdin().lock().split(b'\n')) {
        let line = line.map_err(|error| Failure::Rule(format!("can't read the script: {error}")))?;
        if line.trim_ascii_start().starts_with(b"#") {
            continue;
        }

        let line = str::from_utf8(&line).map_err(|_| {
            Failure::Rule(format!(
                "line {number} of the script is not UTF-8; save it as UTF-8, or use -f for such data"
            ))
        })?;
        // Some editors begin a file with a byte order mark.
        let line = line.trim_start_matches('\u{feff}').trim_start();
        if line.starts_with('#') {
            continue;
        }

        match runtime.block_on(shell.line(line)) {
            LineResult::Done => good = true,
            LineResult::Failed | LineResult::Unconfirmed(_) => good = false,
            LineResult::Nothing => {}
            LineResult::Quit => break,
        }
        if stops_on_error && (!good || print::has_failed()) {
            // The line itself may have a password.
            return Err(Failure::Rule(format!("line {number} of the script has failed; no later line was run")));
        }
    }
    Ok(good)
}
