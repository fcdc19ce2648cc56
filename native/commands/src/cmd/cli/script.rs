//! Commands from a pipe or a file.

use super::failure::Failure;
use super::print;
use super::shell::{LineResult, Shell};
use std::io::{self, BufRead};
use tokio::runtime::Runtime;

/// The longest line. Larger values come from files, with `-f`.
const MAX_LINE_BYTES: usize = 16 << 20;

/// What a script does after a line has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AfterFailure {
    Stop,
    KeepGoing,
}

/// Runs the commands on standard input, one per line. Skips empty lines and those that begin with `#`. A line that
/// begins with `-` may fail.
pub fn run(shell: &mut Shell, runtime: &Runtime, after_failure: AfterFailure) -> Result<(), Failure> {
    let mut lines = Lines { input: io::stdin().lock(), number: 0, is_after_return: false };
    let mut first_failure = None;
    while let Some(line) = lines.next_command()? {
        let (may_fail, command) = line.strip_prefix('-').map_or((false, line.as_str()), |command| (true, command));
        let result = runtime.block_on(shell.line(command));
        let is_excusable = matches!(&result, LineResult::Failed(failure) if failure.is_result());
        let has_failed = match result {
            LineResult::Done | LineResult::Nothing => false,
            LineResult::Failed(_) => !(may_fail && is_excusable),
            LineResult::Unconfirmed(_) => true,
            LineResult::Quit => break,
        };
        if !has_failed && !print::has_failed() {
            continue;
        }

        // The messages name only the number, since the line may have a password.
        let number = *first_failure.get_or_insert(lines.number);
        if after_failure == AfterFailure::Stop {
            let advice = if is_excusable && !may_fail { ". If it may fail, put - before its command" } else { "" };
            return Err(Failure::Rule(format!(
                "line {number} of the script has failed; no later line was run{advice}"
            )));
        }
    }

    let Some(number) = first_failure else { return Ok(()) };
    Err(Failure::Rule(format!("line {number} of the script has failed, and perhaps later ones")))
}

/// The lines of a script, which may end with LF, CRLF or CR. Each is returned as soon as it has arrived.
struct Lines<R> {
    input: R,
    /// The number of the last line that was read.
    number: usize,
    /// Whether that line has ended with CR, so that a LF may still belong to it.
    is_after_return: bool,
}

impl<R: BufRead> Lines<R> {
    /// The next line that is no comment.
    fn next_command(&mut self) -> Result<Option<String>, Failure> {
        let unreadable = |error| Failure::Rule(format!("can't read the script: {error}"));
        while let Some(line) = self.next_line().map_err(unreadable)? {
            // Some editors begin a file with a byte order mark.
            let line = line.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&line);
            if line.trim_ascii_start().starts_with(b"#") {
                continue;
            }

            let Ok(line) = str::from_utf8(line).map(str::trim_start) else {
                return Err(Failure::Rule(format!(
                    "line {} of the script is not UTF-8; save it as UTF-8, or use -f for such data",
                    self.number
                )));
            };
            if !line.starts_with('#') {
                return Ok(Some(line.into()));
            }
        }
        Ok(None)
    }

    fn next_line(&mut self) -> io::Result<Option<Vec<u8>>> {
        if std::mem::take(&mut self.is_after_return) && self.input.fill_buf()?.starts_with(b"\n") {
            self.input.consume(1);
        }
        self.number += 1;

        let mut line = Vec::new();
        while line.len() <= MAX_LINE_BYTES {
            let arrived = self.input.fill_buf()?;
            if arrived.is_empty() {
                return Ok(Some(line).filter(|line| !line.is_empty()));
            }

            let end = arrived.iter().position(|byte| matches!(byte, b'\n' | b'\r'));
            let length = end.unwrap_or(arrived.len());
            line.extend(&arrived[..length]);
            self.is_after_return = arrived.get(length) == Some(&b'\r');
            self.input.consume(length + usize::from(end.is_some()));
            if end.is_some() {
                return Ok(Some(line));
            }
        }
        let (number, mib) = (self.number, MAX_LINE_BYTES >> 20);
        Err(io::Error::other(format!("line {number} is larger than {mib} MiB; use -f for such data")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_end_as_any_editor_saves_them() {
        for end in ["\n", "\r\n", "\r"] {
            let text = ["\u{feff}# first", "ls /", "", " get /a"].join(end);
            // With one byte at a time, CR and LF arrive apart.
            let input = io::BufReader::with_capacity(1, text.as_bytes());
            let mut lines = Lines { input, number: 0, is_after_return: false };
            let found: Vec<_> = std::iter::from_fn(|| Some((lines.next_command().unwrap()?, lines.number))).collect();
            assert_eq!(found, [("ls /".into(), 2), (String::new(), 3), ("get /a".into(), 4)], "{end:?}");
        }
    }

    #[test]
    fn a_line_without_an_end_is_refused() {
        let mut lines = Lines { input: io::BufReader::new(io::repeat(0)), number: 0, is_after_return: false };
        assert!(lines.next_command().unwrap_err().to_string().contains("line 1 is larger than 16 MiB"));
    }
}
