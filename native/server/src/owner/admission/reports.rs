//! Servers tell each other about shortages. A follower reports its own, and the leader tells all learners the worst one.
//!
//! The packet has a type that Apache's server doesn't use, and only Zebu servers get it. Its zxid is the encoded shortage.
//! It is sent when that changes, so never while all servers have room.

use super::Batch;
use crate::context::OwnerRequest;
use crate::peers::quorum::Quorum;
use crate::space::Shortage;
use crate::support::mailbox::OwnerMessage;
use std::collections::BTreeMap;
use zebu_protocol::id::{ConnId, ServerId, Zxid};
use zebu_protocol::input::Input;
use zebu_protocol::wire::peer::PeerMsg;
use zebu_protocol::zab::{Peer, Role};

/// "ZBS" and a version.
const PACKET_TYPE: i32 = 0x5a42_5301;

/// The last shortage that was received and sent on each quorum connection.
#[derive(Debug, Default)]
pub(super) struct Reports {
    received: BTreeMap<ConnId, Shortage>,
    sent: BTreeMap<ConnId, Shortage>,
}

impl Reports {
    /// Takes the reports out of a batch.
    pub fn receive(&mut self, batch: &mut Batch) {
        batch.retain(|message| match message {
            OwnerMessage::Input(Input::Packet { conn, msg: PeerMsg::Unknown { kind: PACKET_TYPE, zxid } }) => {
                set(&mut self.received, *conn, Shortage::decode(zxid.0));
                false
            }
            OwnerMessage::Input(_) | OwnerMessage::Request(_) => true,
        });
    }

    /// Sends what has changed. Returns the worst shortage that this server knows of.
    pub fn exchange(
        &mut self,
        own: Option<Shortage>,
        peer: &Peer,
        quorum: Option<&Quorum<OwnerRequest>>,
    ) -> Option<Shortage> {
        let is_quiet = own.is_none() && self.received.is_empty() && self.sent.is_empty();
        let Some(quorum) = quorum.filter(|_| !is_quiet) else { return own };

        let open = connections(peer);
        self.received.retain(|conn, _| open.contains_key(conn));
        self.sent.retain(|conn, _| open.contains_key(conn));

        // An observer never keeps the ensemble from writing.
        let me = peer.state().config.id;
        let counts = |shortage: &Shortage| shortage.server != me && peer.members().is_voter(shortage.server);
        let worst = self.received.values().copied().filter(counts).max().max(own);

        let news = if matches!(peer.role(), Role::Leading(_)) { worst } else { own };
        for (conn, server) in open {
            if is_ready(peer, server) && self.sent.get(&conn) != news.as_ref() {
                set(&mut self.sent, conn, news);
                quorum.send(conn, PeerMsg::Unknown { kind: PACKET_TYPE, zxid: Zxid(Shortage::encode(news)) }, || {
                    usize::MAX
                });
                quorum.flush();
            }
        }
        worst
    }
}

fn set(reports: &mut BTreeMap<ConnId, Shortage>, conn: ConnId, shortage: Option<Shortage>) {
    match shortage {
        Some(shortage) => reports.insert(conn, shortage),
        None => reports.remove(&conn),
    };
}

fn connections(peer: &Peer) -> BTreeMap<ConnId, ServerId> {
    match peer.role() {
        Role::Leading(leader) => leader.learner_connections().collect(),
        Role::Learning(learner) => learner.connection().map(|conn| (conn, learner.leader())).into_iter().collect(),
        Role::Looking(_) => BTreeMap::new(),
    }
}

/// Whether `server` understands the packet, and has finished its handshake with this one.
fn is_ready(peer: &Peer, server: ServerId) -> bool {
    let is_synced = match peer.role() {
        Role::Leading(leader) => leader.synced_learners().any(|learner| learner == server),
        Role::Learning(learner) => learner.established().is_some(),
        Role::Looking(_) => false,
    };
    is_synced && peer.is_known_as_zebu(server)
}
