//! Apache's leader can't be told that a follower has no room. If it proposes more data, the follower leaves it and ignores
//! its votes for a while. To the protocol that is a short partition. Zebu servers that are a quorum then elect one of
//! themselves, which refuses the growth.

use super::{Batch, growth};
use crate::owner::Outputs;
use crate::space::Restriction;
use crate::store::shared_tree::SharedTree;
use crate::support::mailbox::OwnerMessage;
use std::time::{Duration, Instant};
use tracing::warn;
use zebu_protocol::effect::DropReason;
use zebu_protocol::id::{ConnId, ServerId};
use zebu_protocol::input::Input;
use zebu_protocol::server::{ReadStore as _, Server};
use zebu_protocol::wire::peer::PeerMsg;
use zebu_protocol::zab::Role;

/// How long the votes are ignored at most. Without another quorum, the old leader is better than none.
const ABSENCE: Duration = Duration::from_secs(20);

/// The leader that this server has left last.
#[derive(Debug, Default)]
pub(super) struct ApacheLeader {
    left: Option<Left>,
}

#[derive(Debug)]
struct Left {
    leader: ServerId,
    conn: ConnId,
    at: Instant,
}

impl ApacheLeader {
    /// Whether this server keeps away from a leader now.
    pub fn is_left(&self) -> bool {
        self.left.is_some()
    }

    /// Takes out of a batch what comes from a leader that this server leaves. `own` is what its own space forbids.
    pub fn apply(
        &mut self,
        batch: &mut Batch,
        own: Option<Restriction>,
        server: &Server<SharedTree>,
        outputs: &Outputs,
    ) {
        let leader = server.service().serving().filter(|serving| !serving.is_read_only()).map(|serving| serving.leader);
        self.left.take_if(|left| left.at.elapsed() > ABSENCE || leader.is_some_and(|leader| leader != left.leader));
        let followed = own.zip(followed(server));
        if self.left.is_none() && followed.is_none() {
            return;
        }

        batch.retain(|message| {
            let OwnerMessage::Input(input) = message else { return true };
            if let Some((restriction, (leader, conn))) = followed
                && self.left.as_ref().is_none_or(|left| left.conn != conn)
                && proposes_growth(input, conn, restriction, server)
            {
                self.leave(leader, conn, outputs);
            }
            !self.left.as_ref().is_some_and(|left| left.has_sent(input))
        });
    }

    fn leave(&mut self, leader: ServerId, conn: ConnId, outputs: &Outputs) {
        warn!(
            "leaving leader {leader}: it runs Apache ZooKeeper, and proposes data for which this server has no room. If \
             the Zebu servers are a quorum, one of them leads next and refuses such writes. Otherwise this server tries \
             again in {} s",
            ABSENCE.as_secs()
        );
        self.left = Some(Left { leader, conn, at: Instant::now() });
        // The core learns of it like of any other closed connection.
        outputs.quorum.iter().for_each(|quorum| quorum.drop_conn(conn, &DropReason::Replaced));
    }
}

impl Left {
    fn has_sent(&self, input: &Input) -> bool {
        match input {
            Input::Packet { conn, .. } => *conn == self.conn,
            Input::Notification { from, .. } => *from == self.leader,
            _ => false,
        }
    }
}

/// The leader and its connection, if this server is in sync with one that isn't Zebu.
fn followed(server: &Server<SharedTree>) -> Option<(ServerId, ConnId)> {
    let Role::Learning(learner) = server.peer().role() else { return None };
    let is_apache = learner.established().is_some() && !server.peer().is_known_as_zebu(learner.leader());
    learner.connection().filter(|_| is_apache).map(|conn| (learner.leader(), conn))
}

fn proposes_growth(input: &Input, from: ConnId, restriction: Restriction, server: &Server<SharedTree>) -> bool {
    let Input::Packet { conn, msg: PeerMsg::Proposal { txn, .. } | PeerMsg::Inform { txn, .. } } = input else {
        return false;
    };
    *conn == from && server.store().read(|state| growth::forbids_proposal(restriction, &state.tree, txn))
}
