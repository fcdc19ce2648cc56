//! With `keepClients`, the history says when a session moves from one server to another.
//!
//! Suppose that a client leaves server 1, which doesn't notice, and goes on at server 2. The leader then refuses what
//! server 1 still has of its writes. But the next leader would not know of the move. It would grant the claim of server
//! 1, and carry out those writes after newer ones. So a leader logs each move, before any request at the new server. The
//! old server applies that before it can claim the session.
//!
//! A move has the form of a write that is refused with `SessionMoved`, which every server can apply.

use super::context::Context;
use super::read_store::ReadStore;
use super::service::Service;
use crate::error::ZkError;
use crate::id::{ServerId, SessionId};
use crate::processor::{Owner, PrepRequest};
use crate::wire::txn::TxnHeader;

/// The request number of a move to server 0. The id of the new server is added to it. No client uses such a number.
const FIRST_MOVE_CXID: i32 = i32::MIN;

/// Whether a failed transaction with this header is the move of a session.
pub fn is_move(header: &TxnHeader) -> bool {
    (FIRST_MOVE_CXID..=FIRST_MOVE_CXID + i32::from(u8::MAX)).contains(&header.cxid)
}

/// Like the id of a session, a move names a server by its lowest byte.
fn cxid_of_move(to: ServerId) -> i32 {
    FIRST_MOVE_CXID + i32::from(to.0 as u8)
}

impl Service {
    /// Leader: a client continues its session at `owner`. Returns false if the session doesn't exist.
    pub(super) fn move_session<R: ReadStore>(
        &mut self,
        cx: &mut Context<'_, R>,
        session: SessionId,
        timeout_ms: i32,
        owner: Owner,
    ) -> bool {
        let Some(lead) = &mut self.lead else { return false };
        // A session without a server needs no entry: this leader refuses all later claims of it.
        let leaves_a_server = lead.tracker.belongs_to_other(session, owner);
        let is_alive = lead.tracker.resume(session, timeout_ms, owner, cx.now.mono);

        if leaves_a_server && self.rules().keep_clients {
            let to = match owner {
                Owner::Local => Some(self.config.id),
                Owner::Conn(conn) => cx.peer.learner_on(conn),
            };
            let cxid = cxid_of_move(to.unwrap_or(self.config.id));
            self.prepare_and_propose(cx, session, cxid, &[], PrepRequest::Refused(ZkError::SessionMoved));
        }
        is_alive
    }

    /// A move was applied. The session's connection to this server is abandoned, unless the move leads here.
    pub(super) fn on_move_applied(&mut self, header: &TxnHeader) {
        let Some(conn) = self.connections.get(&header.session) else { return };
        if header.cxid == cxid_of_move(self.config.id) {
            self.abandoned.remove(conn);
        } else {
            self.abandoned.insert(*conn);
        }
    }
}
