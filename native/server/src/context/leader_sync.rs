//! Brings this server's tree up to date with the leader's, as a client does with `sync`.

use super::ServerContext;
use std::sync::atomic::{AtomicI32, Ordering::Relaxed};
use tokio::sync::watch;
use tokio::time::timeout;
use zebu_protocol::effect::ToClient;
use zebu_protocol::id::ClientConnId;
use zebu_protocol::input::{Input, Submission};

/// The server's own syncs come from this connection. No client's connection has its number.
pub const OWN_CONN: ClientConnId = ClientConnId(0);

/// The syncs that this server has asked for itself.
#[derive(Debug, Default)]
pub struct LeaderSyncs {
    /// The number of the last one.
    asked: AtomicI32,
    /// The highest number that the leader has answered.
    answered: watch::Sender<i32>,
}

impl LeaderSyncs {
    /// Takes a message of the core for [`OWN_CONN`].
    pub fn on_message(&self, message: &ToClient) {
        if let ToClient::Reply { xid, outcome: Ok(_), .. } = message {
            self.answered.send_modify(|answered| *answered = (*answered).max(*xid));
        }
    }
}

impl ServerContext {
    /// Waits until the tree has every write that was acknowledged before this call. Returns false if no leader
    /// confirms that within `syncLimit`.
    pub async fn sync_with_leader(&self) -> bool {
        if self.serving().is_none_or(|serving| serving.is_read_only()) {
            return false;
        }
        // Nobody else can have acknowledged a write. A sync would only wait for this server's disk, which may hang.
        if self.members.lock().voters().into_iter().eq([self.cfg.id]) {
            return true;
        }

        let xid = self.leader_syncs.asked.fetch_add(1, Relaxed) + 1;
        self.owner.push(Input::Submit { conn: OWN_CONN, request: Submission::own_sync(xid) });

        // A sync with a higher number began later, so its answer will do too.
        let mut answered = self.leader_syncs.answered.subscribe();
        timeout(self.cfg.core().sync_time(), answered.wait_for(|answered| *answered >= xid)).await.is_ok()
    }
}
