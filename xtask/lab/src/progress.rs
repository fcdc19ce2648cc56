//! Shows what a command is doing, as one line on standard error.

use std::cell::Cell;
use std::io::{IsTerminal, Write};
use std::time::{Duration, Instant};

use crate::output::{say_error, write_error};

/// The time between two lines of logged progress.
const LOG_INTERVAL: Duration = Duration::from_secs(15);

/// A line with a name, the elapsed time and the current activity. At the end it shows the result.
pub struct ProgressLine {
    name: String,
    started: Instant,
    shows_activity: bool,
    /// When the last line was written, if progress is logged.
    logged: Cell<Option<Instant>>,
}

impl ProgressLine {
    /// In a terminal, it shows the name at once.
    pub fn start(name: &str) -> Self {
        let progress = Self { shows_activity: std::io::stderr().is_terminal(), ..Self::silent(name) };
        progress.show("");
        progress
    }

    /// Like [`ProgressLine::start`]. Without a terminal, it writes a new line every few seconds.
    pub fn start_logged(name: &str) -> Self {
        Self { logged: Cell::new(Some(Instant::now())), ..Self::start(name) }
    }

    /// A line that shows only its result, because another one is in use.
    pub fn silent(name: &str) -> Self {
        Self { name: name.to_owned(), started: Instant::now(), shows_activity: false, logged: Cell::new(None) }
    }

    /// A line that shows nothing, for work in the background.
    pub fn hidden() -> Self {
        Self::silent("")
    }

    /// Shows the current activity. Without a terminal, only after [`ProgressLine::start_logged`].
    pub fn show(&self, activity: &str) {
        if self.shows_activity {
            let activity: String = activity.chars().take(50).collect();
            write_error!("\r\x1b[2K{:<14} {:>4} s  {activity}", self.name, self.started.elapsed().as_secs());
            let _ = std::io::stderr().flush();
        } else if self.logged.get().is_some_and(|at| at.elapsed() >= LOG_INTERVAL) {
            self.logged.set(Some(Instant::now()));
            say_error!("{:<14} {:>6} s  {activity}", self.name, self.started.elapsed().as_secs());
        }
    }

    /// Prints the result and ends the line.
    pub fn finish(self, result: &str) {
        let erase = if std::io::stderr().is_terminal() { "\r\x1b[2K" } else { "" };
        say_error!("{erase}{:<14} {:>6.1} s  {result}", self.name, self.started.elapsed().as_secs_f64());
    }
}
