//! Simulated time as playback needs it: with fractions, because the playhead is mostly between two events.

use std::ops::{Add, Div, Mul, Sub};
use std::time::Duration;
use zebu_core::time::Instant;

/// A length of simulated time, or the moment that lies so long after the start of the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, PartialOrd)]
pub struct SimTime(f64);

impl SimTime {
    pub const ZERO: SimTime = SimTime(0.0);

    pub const fn from_micros(micros: f64) -> SimTime {
        SimTime(micros)
    }

    pub const fn from_millis(millis: f64) -> SimTime {
        SimTime(millis * 1e3)
    }

    pub fn micros(self) -> f64 {
        self.0
    }

    /// The seconds on the screen that it takes in real time.
    pub(super) fn real_seconds(self) -> f64 {
        self.0 / 1e6
    }

    pub(super) fn min(self, other: SimTime) -> SimTime {
        SimTime(self.0.min(other.0))
    }

    pub(super) fn max(self, other: SimTime) -> SimTime {
        SimTime(self.0.max(other.0))
    }

    /// The moment at this share of the way to `end`.
    pub(super) fn towards(self, end: SimTime, share: f64) -> SimTime {
        self + (end - self) * share
    }
}

impl From<Instant> for SimTime {
    fn from(at: Instant) -> SimTime {
        SimTime(at.0 as f64)
    }
}

impl From<Duration> for SimTime {
    fn from(length: Duration) -> SimTime {
        SimTime(length.as_micros() as f64)
    }
}

impl Add for SimTime {
    type Output = SimTime;

    fn add(self, other: SimTime) -> SimTime {
        SimTime(self.0 + other.0)
    }
}

impl Sub for SimTime {
    type Output = SimTime;

    fn sub(self, other: SimTime) -> SimTime {
        SimTime(self.0 - other.0)
    }
}

impl Mul<f64> for SimTime {
    type Output = SimTime;

    fn mul(self, factor: f64) -> SimTime {
        SimTime(self.0 * factor)
    }
}

impl Div for SimTime {
    type Output = f64;

    fn div(self, other: SimTime) -> f64 {
        self.0 / other.0
    }
}
