//! A floor is the worst acceptable value of a figure. Missing it is only a failure on request.

use std::sync::atomic::{AtomicBool, Ordering};

use crate::count::Count;

static ARE_REQUIRED: AtomicBool = AtomicBool::new(false);

/// Lets each missed floor fail from now on.
pub fn require() {
    ARE_REQUIRED.store(true, Ordering::Relaxed);
}

/// Counts each figure as a test.
pub fn count(measured: u64, missed: u64) -> Count {
    let failed = if ARE_REQUIRED.load(Ordering::Relaxed) { missed } else { 0 };
    Count { passed: measured.saturating_sub(failed), failed }
}

/// Reads the output of a benchmark's script, with the line `12 measured, 1 missed`.
pub fn read(output: &str) -> Count {
    let summary = |line: &str| {
        let (measured, missed) = line.strip_suffix(" missed")?.split_once(" measured, ")?;
        Some(count(measured.parse().ok()?, missed.parse().ok()?))
    };
    output.lines().rev().find_map(summary).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missed_floor_fails_only_on_request_and_a_missing_measurement_always() {
        let output = "| Writes | 2 | ≥ 3, missed |\n12 measured, 1 missed\n";
        assert_eq!(read(output), Count { passed: 12, failed: 0 });
        assert_eq!(Count::of_run(read("Traceback"), true).failed, 1);

        require();
        assert_eq!(read(output), Count { passed: 11, failed: 1 });
    }
}
