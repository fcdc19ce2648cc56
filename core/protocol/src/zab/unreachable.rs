//! Servers that were elected although we can't connect to them.
//!
//! A server can be cut off from a quorum and still be elected by it: its notifications may pass where connections to its
//! quorum port don't, or another server passes its vote on. Without this list, the same servers would elect it again and
//! again. A server that could not connect to a leader therefore does not vote for it for a while. If a quorum can connect
//! to that leader, they elect it all the same, and the others join it.
//!
//! The list must not delay an election without need. It is cleared when an ensemble has worked since. A server is removed
//! when a new election connection to it is up, because it may have restarted, and when it followed another server: its
//! quorum port was closed because it did not lead. And if no quorum is possible without that server, avoiding it can't
//! help.

use crate::collections::BTreeMap;
use crate::id::ServerId;
use crate::time::Instant;
use core::time::Duration;

/// The leaders that this server could not connect to, and until when it does not vote for them.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct Unreachable {
    until: BTreeMap<ServerId, Instant>,
}

impl Unreachable {
    /// All attempts to connect to `leader` have failed.
    pub(super) fn add(&mut self, leader: ServerId, now: Instant, wait: Duration) {
        self.until.retain(|_, until| *until > now);
        self.until.insert(leader, now + wait);
    }

    /// A failed connection to `server` has another explanation, for example that it was not the leader.
    pub(super) fn remove(&mut self, server: ServerId) {
        self.until.remove(&server);
    }

    /// Whether this server does not vote for `leader` now.
    pub(super) fn contains(&self, leader: ServerId, now: Instant) -> bool {
        self.until.get(&leader).is_some_and(|until| *until > now)
    }
}
