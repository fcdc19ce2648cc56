//! Logs refused connections without filling the log, since refused clients often retry at once.

use parking_lot::Mutex;
use std::fmt;
use std::time::{Duration, Instant};
use tracing::warn;

/// How long refusals are only counted after one was logged.
const LOG_INTERVAL: Duration = Duration::from_secs(60);

/// Refusals for one reason.
#[derive(Debug, Default)]
pub struct Refusals {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    logged: Option<Instant>,
    unlogged: u64,
}

impl Refusals {
    /// Logs a refusal, at most once a minute.
    pub fn log(&self, message: impl fmt::Display) {
        match self.count(Instant::now()) {
            Some(0) => warn!("{message}"),
            Some(others) => warn!("{message} (other connections refused since the last such message: {others})"),
            None => {}
        }
    }

    /// Counts a refusal. If it has to be logged, returns how many were not logged before it.
    fn count(&self, now: Instant) -> Option<u64> {
        let mut state = self.state.lock();
        if state.logged.is_some_and(|logged| now.saturating_duration_since(logged) < LOG_INTERVAL) {
            state.unlogged += 1;
            return None;
        }
        state.logged = Some(now);
        Some(std::mem::take(&mut state.unlogged))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_refusal_a_minute_is_logged_with_the_number_of_others() {
        let (refusals, start) = (Refusals::default(), Instant::now());
        let logged: Vec<_> = [0, 1, 59, 60, 61, 200].map(|s| refusals.count(start + Duration::from_secs(s))).into();
        assert_eq!(logged, [Some(0), None, None, Some(2), None, Some(1)]);
    }
}
