//! How much log a leader has sent that its followers have not stored yet.

use super::Batch;
use super::in_flight::InFlight;
use crate::support::mailbox::OwnerMessage;
use std::collections::{BTreeMap, BTreeSet};
use zebu_protocol::id::{ConnId, Zxid};
use zebu_protocol::input::Input;
use zebu_protocol::wire::peer::PeerMsg;

/// Counts the unacknowledged writes of each follower that has reported a log limit. Usually no follower has.
#[derive(Debug, Default)]
pub(super) struct Unacknowledged {
    followers: BTreeMap<ConnId, Follower>,
}

#[derive(Debug)]
struct Follower {
    acknowledged: Zxid,
    writes: InFlight,
}

impl Unacknowledged {
    pub fn bytes(&self, conn: ConnId) -> u64 {
        self.followers.get(&conn).map_or(0, |follower| follower.writes.bytes())
    }

    /// Counts only for these connections. For a new one, it begins after the transaction `last`.
    pub fn follow(&mut self, conns: &BTreeSet<ConnId>, last: Zxid) {
        self.followers.retain(|conn, _| conns.contains(conn));
        for conn in conns {
            self.followers.entry(*conn).or_insert_with(|| Follower { acknowledged: last, writes: InFlight::default() });
        }
    }

    /// Counts the acknowledgements in the next batch, and the `bytes` of its writes.
    pub fn add(&mut self, batch: &Batch, bytes: u64) {
        for (own, follower) in &mut self.followers {
            follower.writes.add(bytes);
            for message in batch {
                if let OwnerMessage::Input(Input::Packet { conn, msg: PeerMsg::Ack { zxid } }) = message
                    && conn == own
                {
                    follower.acknowledged = follower.acknowledged.max(*zxid);
                }
            }
        }
    }

    /// The core has made transactions of that batch, up to `last`.
    pub fn end_batch(&mut self, last: Zxid) {
        for follower in self.followers.values_mut() {
            follower.writes.end_batch(last, follower.acknowledged);
        }
    }
}
