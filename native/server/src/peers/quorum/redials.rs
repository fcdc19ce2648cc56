//! Slows down a learner that loses its leader as fast as it can connect.
//!
//! A leader keeps only the newest connection of each id. So two servers with one id, such as a machine and its clone,
//! displace each other hundreds of times a second.

use std::collections::VecDeque;
use std::time::{Duration, Instant};
use zebu_protocol::id::ServerId;

/// It is a loop if one leader admits this server so many times within `WINDOW`.
const LOOP_ADMISSIONS: usize = 10;
const WINDOW: Duration = Duration::from_secs(10);

/// A loop has ended when a connection has lasted this long. The two servers take turns, so it must exceed the pause.
const STABLE_AGE: Duration = Duration::from_secs(3);

/// The pause before each connection of a loop.
pub(super) const PAUSE: Duration = Duration::from_secs(1);

/// The latest connections to one leader.
#[derive(Debug, Default)]
pub(super) struct Redials {
    leader: Option<ServerId>,
    /// Oldest first, and at most `LOOP_ADMISSIONS`.
    admissions: VecDeque<Instant>,
    is_looping: bool,
}

impl Redials {
    /// Whether a new connection to `leader` has to wait.
    pub fn must_pause(&mut self, leader: ServerId, now: Instant) -> bool {
        let has_lasted = self.admissions.back().is_some_and(|last| now - *last >= STABLE_AGE);
        if has_lasted || self.leader != Some(leader) {
            *self = Redials { leader: Some(leader), ..Redials::default() };
        }
        self.is_looping
    }

    /// Records that the leader has answered a new connection.
    pub fn admitted(&mut self, now: Instant) {
        if self.admissions.len() == LOOP_ADMISSIONS {
            self.admissions.pop_front();
        }
        self.admissions.push_back(now);

        if self.admissions.len() == LOOP_ADMISSIONS && now - self.admissions[0] < WINDOW {
            self.is_looping = true;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Is admitted by each of these leaders after so many milliseconds. Returns how often it had to pause.
    fn pauses(joins: impl IntoIterator<Item = (i64, u64)>) -> usize {
        let (mut redials, mut now) = (Redials::default(), Instant::now());
        let paused = joins.into_iter().filter(|(leader, gap_ms)| {
            now += Duration::from_millis(*gap_ms);
            let must_pause = redials.must_pause(ServerId(*leader), now);
            redials.admitted(now);
            must_pause
        });
        paused.count()
    }

    #[test]
    fn elections_and_occasional_losses_never_pause() {
        assert_eq!(pauses((0..100).map(|round| (round % 2, 50))), 0);
        assert_eq!(pauses([(1, 2000); 100]), 0);
    }

    #[test]
    fn a_loop_pauses_until_a_connection_lasts_or_the_leader_changes() {
        for end in [(1, 60_000), (2, 4)] {
            let joins = [(1, 4); LOOP_ADMISSIONS].into_iter().chain([(1, 2000), (1, 2000), end, (end.0, 4)]);
            assert_eq!(pauses(joins), 2, "{end:?}");
        }
    }
}
