//! Tracks what each client of a deployment's load has experienced: waits, lost connections, expired sessions and lost
//! locks. `load.rs` reports the events, and `SiteOutcome` sums up a site.
//!
//! These clients take no locks. The code computes when an application with Apache Curator would give up its locks,
//! which is when Curator reports the connection state `LOST`.

use core::time::Duration;
use serde::{Deserialize, Serialize};
use zebu_protocol::time::Instant;

/// What the clients of one site have experienced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SiteOutcome {
    /// The longest wait of a client for a confirmed write, microseconds. It is `None` if one still waits in the end.
    pub write_wait_us: Option<u64>,
    /// The same for a read.
    pub read_wait_us: Option<u64>,
    /// The clients that have lost a connection.
    pub disconnected: u32,
    /// Their sessions that the ensemble has expired.
    pub sessions_lost: u32,
    /// The clients that would have given up their locks with Curator: their session has expired, or they had no
    /// connection for a session timeout.
    pub locks_lost: u32,
    /// The other sessions that Apache's Java client ends by itself since 3.9.3: no server has accepted a connection for
    /// 4/3 of the session timeout.
    #[serde(default)]
    pub sessions_abandoned: u32,
    /// The longest time from the expiry of a session until Curator reports `LOST`. Another client may have its locks
    /// meanwhile.
    #[serde(default)]
    pub overlap_us: u64,
}

/// What one client has experienced.
#[derive(Clone, Debug, Default)]
pub(in crate::sim) struct Experience {
    pub site: usize,
    pub writes: WaitMeter,
    pub reads: WaitMeter,
    sessions_lost: u32,
    was_disconnected: bool,
    /// Since when the client has no connection. `None` while it is connected, and after it has given up its locks.
    in_doubt_since: Option<Instant>,
    has_lost_locks: bool,
    /// Whether it has not connected since it gave up its locks.
    is_lost: bool,
    /// When a server has last accepted its connection or sent it something.
    heard: Option<Instant>,
    has_abandoned_session: bool,
    /// The time from the expiry of the client's session until it gives up its locks. Another client may have them too
    /// then.
    overlap: WaitMeter,
}

/// Measures waits, and keeps the longest. For writes and reads, a wait lasts from when a request was due until any
/// request of that kind was answered.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::sim) struct WaitMeter {
    since: Option<Instant>,
    longest: Duration,
}

impl WaitMeter {
    pub fn begin(&mut self, now: Instant) {
        self.since.get_or_insert(now);
    }

    /// Ends the current wait and returns its length; zero if there is none.
    pub fn end(&mut self, now: Instant) -> Duration {
        let length = self.since.take().map_or(Duration::ZERO, |since| now.since(since));
        self.longest = self.longest.max(length);
        length
    }

    pub fn is_open(&self) -> bool {
        self.since.is_some()
    }

    /// The longest wait that has ended. `None` if a wait that began before `hopeless_before` still goes on.
    fn longest_us(&self, hopeless_before: Instant) -> Option<u64> {
        match self.since {
            Some(since) if since < hopeless_before => None,
            _ => Some(self.longest.as_micros() as u64),
        }
    }
}

impl Experience {
    pub fn in_site(site: usize) -> Experience {
        Experience { site, ..Experience::default() }
    }

    pub fn on_disconnected(&mut self, now: Instant) {
        self.was_disconnected = true;
        // A server without a quorum turns it away again and again, but it has no more locks to lose.
        if !self.is_lost {
            self.in_doubt_since.get_or_insert(now);
        }
    }

    pub fn on_heard(&mut self, now: Instant) {
        self.heard = Some(now);
    }

    /// Returns whether a Java client ends its session now, before the ensemble has.
    pub fn abandons_session(&mut self, now: Instant, session_timeout: Duration) -> bool {
        let Some(heard) = self.heard else { return false };
        if now.since(heard) <= session_timeout * 4 / 3 {
            return false;
        }

        self.heard = None;
        self.has_abandoned_session = true;
        self.sessions_lost == 0
    }

    /// Returns whether Curator reports `LOST` now.
    pub fn on_time(&mut self, now: Instant, session_timeout: Duration) -> bool {
        match self.in_doubt_since {
            Some(since) if now.since(since) > session_timeout => self.on_expired(now),
            _ => false,
        }
    }

    /// The ensemble has expired its session. The client may not know that yet.
    pub fn on_session_lost(&mut self, now: Instant) {
        self.sessions_lost += 1;
        if self.in_doubt_since.is_some() {
            self.overlap.begin(now);
        }
    }

    /// The ensemble has expired a session that the client had given up before.
    pub fn on_orphan_expired(&mut self) {
        self.sessions_lost += 1;
    }

    /// Returns whether Curator reports `LOST` now.
    pub fn on_expired(&mut self, now: Instant) -> bool {
        self.has_lost_locks = true;
        self.is_lost = true;
        self.overlap.end(now);
        self.in_doubt_since.take().is_some()
    }

    /// The longest time in which it held on to its locks after its session had expired.
    pub fn longest_overlap(&self) -> Duration {
        self.overlap.longest
    }

    pub fn on_connected(&mut self) {
        self.in_doubt_since = None;
        self.is_lost = false;
    }
}

impl SiteOutcome {
    /// The outcome of a site without clients, to which `add` adds each client.
    pub(crate) const UNHARMED: SiteOutcome = SiteOutcome {
        write_wait_us: Some(0),
        read_wait_us: Some(0),
        disconnected: 0,
        sessions_lost: 0,
        locks_lost: 0,
        sessions_abandoned: 0,
        overlap_us: 0,
    };

    /// Adds a client to the outcome of its site. A wait that began before `hopeless_before` and still goes on counts as
    /// endless.
    pub(in crate::sim) fn add(&mut self, client: &Experience, hopeless_before: Instant) {
        let longer = |known: Option<u64>, wait: WaitMeter| Some(known?.max(wait.longest_us(hopeless_before)?));
        self.write_wait_us = longer(self.write_wait_us, client.writes);
        self.read_wait_us = longer(self.read_wait_us, client.reads);
        self.overlap_us = self.overlap_us.max(client.overlap.longest.as_micros() as u64);

        self.sessions_lost += client.sessions_lost;
        if client.was_disconnected {
            self.disconnected += 1;
        }
        if client.has_lost_locks {
            self.locks_lost += 1;
        }
        if client.has_abandoned_session && client.sessions_lost == 0 {
            self.sessions_abandoned += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_gets_lost_once_in_each_outage() {
        let timeout = Duration::from_secs(6);
        let mut client = Experience::default();
        for outage in [0..30, 40..70] {
            let times = outage.map(|second| Instant(0) + Duration::from_secs(second));
            let lost = times.filter(|now| {
                client.on_disconnected(*now);
                client.on_time(*now, timeout)
            });
            assert_eq!(lost.count(), 1);
            client.on_connected();
        }
    }
}
