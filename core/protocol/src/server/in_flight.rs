//! The writes and syncs that a server had forwarded when it lost its leader. `hold.rs` keeps their clients.
//!
//! A leader proposes the requests of a session in their order. When the next epoch begins, its history has the first
//! few of them, and the others can never be committed. So a server applies that history, which answers the first ones,
//! and forwards what is left. Each write is then carried out exactly once.

use super::context::Context;
use super::hold_state::RequestCopy;
use super::read_store::ReadStore;
use super::service::{OwnSync, Service, Waiting};
use crate::effect::Effects;
use crate::id::SessionId;
use crate::wire::client::Response;
use crate::wire::peer::Forwarded;
use crate::wire::txn::TxnHeader;
use alloc::vec::Vec;

impl Service {
    /// Whether a client that is still connected waits for an answer.
    pub(super) fn has_requests_in_flight(&self) -> bool {
        !self.opening.is_empty() || self.waiting.keys().any(|session| self.connections.contains_key(session))
    }

    /// During a hold: a transaction is about to be applied. If it is a waiting write, answers the syncs before it.
    ///
    /// The old leader's answers to them are lost. But it had them before it proposed this write, which is committed. So
    /// the tree has everything that they wait for.
    pub(super) fn confirm_syncs_before(&mut self, store: &impl ReadStore, header: &TxnHeader, fx: &mut Effects) {
        let Some(queue) = self.waiting.get_mut(&header.session) else { return };
        let Some(first_write) = queue.iter().position(|waiting| !waiting.sync && !waiting.is_ready()) else { return };
        if !queue[first_write].awaits_txn(header.cxid) {
            return;
        }

        for waiting in queue.range_mut(..first_write) {
            if let Some(RequestCopy::Sync { path }) = waiting.copy.take() {
                waiting.ready_reply = Some(Ok(Response::Path(path)));
            }
        }
        self.send_ready_replies(store, header.session, fx);
    }

    /// Forwards the unanswered requests to the new leader. Those of connections that have ended are never carried out.
    pub(super) fn forward_again<R: ReadStore>(&mut self, cx: &mut Context<'_, R>) {
        let sessions: Vec<_> = self.waiting.keys().copied().collect();
        for session in sessions {
            let conn = self.connections.get(&session).copied();
            let Some(queue) = self.waiting.get_mut(&session) else { continue };
            queue.retain(|waiting| Some(waiting.conn) == conn);

            let unanswered: Vec<_> = queue.iter().filter(|waiting| !waiting.is_ready()).cloned().collect();
            self.send_ready_replies(cx.store, session, cx.fx);
            for waiting in unanswered {
                self.forward_copy(cx, session, waiting);
            }
        }
    }

    fn forward_copy<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, session: SessionId, waiting: Waiting) {
        let Waiting { conn, xid, copy, .. } = waiting;
        match copy {
            Some(RequestCopy::Write { op, body, auth }) => {
                self.pass_to_leader(cx, Forwarded { session, cxid: xid, op, body, auth: auth.to_vec() });
            }
            Some(RequestCopy::Sync { path }) => self.pass_sync_to_leader(cx, OwnSync { session, conn, xid, path }),
            None => {}
        }
    }
}
