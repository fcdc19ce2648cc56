//! Shows what a command is doing, as one line on standard error.

use std::cell::Cell;
use std::io::{IsTerminal, Write};
use std::time::{Duration, Instant};

use crate::output::{say_error, write_error};

/// The time between two lines of progress where the output is not a terminal.
const LOG_INTERVAL: Duration = Duration::from_secs(5);

/// A line with a name, the elapsed time and the current activity. At the end it shows the result.
pub struct ProgressLine {
    name: String,
    started: Instant,
    is_terminal: bool,
    /// When the last line was written, if progress is also shown without a terminal.
    logged: Cell<Option<Instant>>,
}

impl ProgressLine {
    /// Prints the name.
    pub fn start(name: &str) -> Self {
        let is_terminal = std::io::stderr().is_terminal();
        let progress = Self { name: name.to_owned(), started: Instant::now(), is_terminal, logged: Cell::new(None) };
        if is_terminal {
            progress.show("");
        } else {
            write_error!("{name:<14} ");
        }
        progress
    }

    /// As [`ProgressLine::start`], but without a terminal it writes a new line every few seconds.
    pub fn start_logged(name: &str) -> Self {
        Self { logged: Cell::new(Some(Instant::now())), ..Self::start(name) }
    }

    /// A line that shows nothing, for work in the background.
    pub fn hidden() -> Self {
        Self { name: String::new(), started: Instant::now(), is_terminal: false, logged: Cell::new(None) }
    }

    /// Shows the current activity. Without a terminal, only after [`ProgressLine::start_logged`].
    pub fn show(&self, activity: &str) {
        if self.is_terminal {
            let activity: String = activity.chars().take(50).collect();
            write_error!("\r\x1b[2K{:<14} {:>4} s  {activity}", self.name, self.started.elapsed().as_secs());
            let _ = std::io::stderr().flush();
        } else if self.logged.get().is_some_and(|at| at.elapsed() >= LOG_INTERVAL) {
            self.logged.set(Some(Instant::now()));
            write_error!("{:>6} s  {activity}\n{:<14} ", self.started.elapsed().as_secs(), self.name);
        }
    }

    /// Prints the result and ends the line.
    pub fn finish(self, result: &str) {
        let start = if self.is_terminal { format!("\r\x1b[2K{:<14} ", self.name) } else { String::new() };
        say_error!("{start}{:>6.1} s  {result}", self.started.elapsed().as_secs_f64());
    }
}
