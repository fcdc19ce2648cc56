//! The most that a scenario file may ask for. The lab has lower limits for the world: see `setup.rs`.

use crate::problem::{Mistake, Problem};
use zebu_core::scenario::{Run, RunAction};

/// The most voters, and the most observers. The messages of an election grow with the cube of that.
const MAX_SERVERS: u64 = 32;

/// A day of simulated time, which takes about half a minute with five servers.
const MAX_TIME_MS: u64 = 86_400_000;

/// More than such a day has.
const MAX_EVENTS: u64 = 10_000_000;

/// Refuses a run that would not end in reasonable time or memory. `text` is its file.
pub(crate) fn check(run: &Run, text: &str) -> Result<(), Problem> {
    let require = |path: &str, value: u32, low: u64, high: u64| {
        if (low..=high).contains(&value.into()) {
            Ok(())
        } else {
            Err(Problem::at(text, path, Mistake::Range(low, high)))
        }
    };
    let spec = run.setup().spec();
    require("/world/servers", spec.servers, 1, MAX_SERVERS)?;
    require("/world/observers", spec.observers, 0, MAX_SERVERS)?;

    let (mut time_left, mut events_left) = (MAX_TIME_MS, MAX_EVENTS);
    for (index, step) in run.steps().iter().enumerate() {
        let path = |field: &str| format!("/steps/{index}/do/{field}");
        match step.what {
            RunAction::Run { ms } => {
                require(&path("run/ms"), ms, 0, time_left)?;
                time_left -= u64::from(ms);
            }
            RunAction::Events(count) => {
                require(&path("events"), count, 0, events_left)?;
                events_left -= u64::from(count);
            }
            // Only one of these can take all of its time, since the run fails then.
            RunAction::Until { within_ms, .. } => require(&path("until/within_ms"), within_ms, 0, MAX_TIME_MS)?,
            _ => {}
        }
    }
    Ok(())
}
