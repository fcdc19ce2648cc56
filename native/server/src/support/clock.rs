//! The only place that reads the clocks.

use std::time::{Duration, Instant as Std, SystemTime, UNIX_EPOCH};
use zebu_protocol::time::{Instant, Now};

/// The clocks of the process. The monotonic clock starts at the wall clock's time and is never adjusted.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    origin: Std,
    at_origin: Duration,
}

impl Default for Clock {
    fn default() -> Clock {
        Clock::new()
    }
}

impl Clock {
    /// Starts the monotonic clock.
    pub fn new() -> Clock {
        let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        Clock { origin: Std::now(), at_origin: wall }
    }

    /// The current time, for the core.
    pub fn now(&self) -> Now {
        let mono = self.at_origin + self.origin.elapsed();
        Now { mono: Instant(u64::try_from(mono.as_micros()).unwrap_or(u64::MAX)), wall_ms: wall_millis() }
    }

    /// Converts the core's `Instant` to the standard library's.
    pub fn std_instant(&self, at: Instant) -> Std {
        self.origin + Duration::from_micros(at.0).saturating_sub(self.at_origin)
    }
}

/// The wall clock's time in milliseconds since 1970.
pub fn wall_millis() -> i64 {
    let wall = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(wall.as_millis()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_never_goes_back_and_can_be_converted() {
        let clock = Clock::new();
        let first = clock.now();
        let second = clock.now();
        assert!(second.mono >= first.mono && first.wall_ms > 0);
        assert!(clock.std_instant(first.mono) <= Std::now());
        assert_eq!(clock.std_instant(Instant::ZERO), clock.origin, "before the start is the start");
    }
}
