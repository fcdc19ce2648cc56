//! Passes the core's lineage to the manifest.
//!
//! An old lineage only proves less. So it is written in the background, and no write of a client waits.

use super::keeper::ManifestKeeper;
use std::sync::Arc;
use std::time::Duration;
use zebu_protocol::id::Zxid;
use zebu_protocol::time::Instant;
use zebu_protocol::zab::Peer;

/// How often the lineage is stored if only the last committed transaction has changed.
const INTERVAL: Duration = Duration::from_secs(5);

/// Decides when the lineage is stored.
pub(crate) struct LineageWriter {
    manifest: Arc<ManifestKeeper>,
    /// The version and the last committed transaction of the lineage in the manifest.
    sent: (u64, Zxid),
    due: Instant,
}

impl LineageWriter {
    pub fn new(manifest: Arc<ManifestKeeper>) -> LineageWriter {
        LineageWriter { manifest, sent: (0, Zxid::ZERO), due: Instant::ZERO }
    }

    /// Stores the lineage if it is time for that. To be called whenever the server has done something.
    pub fn check(&mut self, peer: &Peer, now: Instant) {
        if (peer.lineage_version() != self.sent.0 || self.due <= now) && self.store(peer) {
            self.due = now + INTERVAL;
        }
    }

    /// Stores the lineage if it has changed, and returns whether it has.
    pub fn store(&mut self, peer: &Peer) -> bool {
        let present = (peer.lineage_version(), peer.state().history.committed());
        let has_changed = peer.lineage_version() != 0 && std::mem::replace(&mut self.sent, present) != present;
        if has_changed {
            self.manifest.set_lineage(peer.lineage());
        }
        has_changed
    }
}
