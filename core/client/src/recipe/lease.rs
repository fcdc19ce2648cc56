//! Decides how long a client may work under a lock, so that its work has ended before the next holder can start.
//!
//! The answer to a ping proves little: a follower that is cut off from its leader answers for `syncLimit` longer. So the
//! holder sends a `sync` as its heartbeat, which only a leader with a quorum answers. Times count from when it was sent.

use core::time::Duration;
use zebu_protocol::time::Instant;

/// The longest time between two heartbeats.
const MAX_INTERVAL: Duration = Duration::from_secs(2);

/// The longest time that work gets to end.
pub const MAX_GRACE: Duration = Duration::from_secs(5);

/// The longest margin. It is enough for ticks of up to 8 s.
const MAX_MARGIN: Duration = Duration::from_secs(4);

/// The time for which a session is sure to last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lease {
    sent: Instant,
    timeout: Duration,
}

impl Lease {
    /// The lease after the answer to a heartbeat. `timeout` is the shortest one that the session was granted.
    pub fn new(sent: Instant, timeout: Duration) -> Lease {
        Lease { sent, timeout }
    }

    /// When to send the next heartbeat.
    pub fn renew_at(self) -> Instant {
        self.sent + (self.timeout / 10).min(MAX_INTERVAL)
    }

    /// When to ask the work to end, unless the lease is renewed before.
    pub fn stop_at(self) -> Instant {
        self.sent + (self.length() - (self.timeout / 4).min(MAX_GRACE))
    }

    /// When to end the work by force.
    pub fn kill_at(self) -> Instant {
        self.sent + self.length()
    }

    /// How long a server may leave a heartbeat unanswered before the client tries another one. The client's own
    /// patience, two thirds of the timeout, would use up the lease.
    pub fn patience(timeout: Duration) -> Duration {
        timeout / 4
    }

    /// A follower tells its leader every half tick which sessions it has heard from. So the leader may count from half a
    /// tick before the heartbeat, or from the heartbeat before. A timeout has at least two ticks.
    fn length(self) -> Duration {
        self.timeout - (self.timeout / 4).min(MAX_MARGIN)
    }
}
