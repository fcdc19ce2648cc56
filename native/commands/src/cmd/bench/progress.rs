//! A progress line on standard error, shown only in a terminal.

use indicatif::{ProgressBar, ProgressStyle};
use std::cell::Cell;
use std::time::{Duration, Instant};

/// How often the line is updated.
const REDRAW_INTERVAL: Duration = Duration::from_millis(200);

/// Shows the current step and the operations per second.
#[derive(Debug)]
pub struct BenchProgress {
    bar: ProgressBar,
    shown: Cell<Instant>,
    what: String,
}

impl BenchProgress {
    /// For this many measurements.
    pub fn new(turns: usize) -> BenchProgress {
        let bar = ProgressBar::new(turns as u64);
        if let Ok(style) = ProgressStyle::with_template("{spinner} measurement {pos}/{len} {msg}") {
            bar.set_style(style);
        }
        BenchProgress { bar, shown: Cell::new(Instant::now()), what: String::new() }
    }

    /// Shows the current step.
    pub fn say(&mut self, what: impl Into<String>) {
        self.what = what.into();
        self.bar.set_message(self.what.clone());
        self.bar.tick();
    }

    /// A measurement is complete.
    pub fn turn(&self) {
        self.bar.inc(1);
    }

    /// Shows how many operations were done since `begun`.
    pub fn tick(&self, now: Instant, done: u64, begun: Instant) {
        if now.saturating_duration_since(self.shown.get()) < REDRAW_INTERVAL {
            return;
        }
        self.shown.set(now);
        let seconds = now.saturating_duration_since(begun).as_secs_f64().max(1e-9);
        self.bar.set_message(format!("{}: {done} operations done, {:.0} per second", self.what, done as f64 / seconds));
        self.bar.tick();
    }

    /// Removes the line.
    pub fn end(&self) {
        self.bar.finish_and_clear();
    }
}
