//! Takes the requests of this server's clients, and passes their writes and syncs to the leader. `Server::step` calls
//! `on_submission` for each `Input::Submit`. `replies.rs` sends the replies.

use super::client_write::ClientWrite;
use super::context::Context;
use super::create2;
use super::hold_state::RequestCopy;
use super::local::WriteRoute;
use super::read_store::ReadStore;
use super::service::{OwnSync, Service, SyncFor, Waiting, close};
use crate::effect::{CloseReason, Effect, Effects, ToClient};
use crate::error::ZkError;
use crate::id::{ClientConnId, SessionId};
use crate::input::Submission;
use crate::processor::{Owner, eager_acl};
use crate::space::admission::{Source, Write, WriteVerdict};
use crate::wire::client::Request;
use crate::wire::op::OpCode;
use crate::wire::peer::{Forwarded, PeerMsg};
use alloc::vec::Vec;
use bytes::BytesMut;

impl Service {
    pub(super) fn on_submission<R: ReadStore>(
        &mut self,
        cx: &mut Context<'_, R>,
        conn: ClientConnId,
        request: Submission,
    ) {
        match request {
            Submission::Gone => {
                self.forget_conn(conn);
                cx.store.apply(|state, _| state.watches.remove_conn(conn));
            }
            Submission::Connect(_) if cx.peer.stop_by().is_some() => close(cx.fx, conn, CloseReason::NotServing),
            // The request is not carried out. Its connection ends when the earlier ones are answered.
            _ if cx.peer.stop_by().is_some() => {}
            _ if self.is_holding() => self.defer(cx, conn, request),
            _ if self.serving.is_none() => close(cx.fx, conn, CloseReason::NotServing),
            Submission::Connect(request) => self.on_connect(cx, conn, request),
            Submission::Filler => self.request_filler(cx),
            Submission::Write { session, .. }
            | Submission::Read { session, .. }
            | Submission::Refused { session, .. }
                if self.connections.get(&session) != Some(&conn) =>
            {
                close(cx.fx, conn, CloseReason::SessionMoved);
            }
            Submission::Write { session, xid, op, body, auth } => {
                self.on_write(cx, ClientWrite { conn, session, xid, op, body, auth });
            }
            Submission::Read { session, xid, read } => {
                self.wait(cx.store, session, Waiting { read: Some(read), ..Waiting::write(conn, xid) }, cx.fx);
            }
            Submission::Refused { session, xid } => {
                self.wait(cx.store, session, Waiting::with_reply(conn, xid, Err(ZkError::BadArguments)), cx.fx);
            }
            Submission::Sync { xid, .. } if self.is_read_only() => {
                self.reject_at_once(conn, xid, ZkError::NotReadOnly, cx.fx);
            }
            Submission::Sync { session, xid, path } => self.submit_sync(cx, OwnSync { session, conn, xid, path }),
        }
    }

    /// Passes a write to the leader, unless this server can answer it.
    fn on_write<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, write: ClientWrite) {
        let ClientWrite { conn, session, xid, op, .. } = write;
        if let Some(error) = self.eager_refusal(cx.store, &write) {
            self.reject_at_once(conn, xid, error, cx.fx);
            return;
        }

        let source = Source::OwnClient;
        match self.refusals.admit(cx.peer, cx.store, &Write { session, op, body: &write.body, source }) {
            WriteVerdict::Admit => {}
            WriteVerdict::DoesNotFit => {
                self.reject_in_turn(cx, &write, ZkError::BadArguments);
                return;
            }
            WriteVerdict::TryLater => {
                // Forget the connection now, so that its later requests are not carried out without this one.
                self.forget_conn(conn);
                close(cx.fx, conn, CloseReason::NoReserve);
                return;
            }
        }

        match self.route_write(cx, &write) {
            WriteRoute::Done => return,
            WriteRoute::Upgrade { timeout_ms } => self.create_session(cx, session, timeout_ms),
            WriteRoute::Forward => {}
        }
        self.submit_write(cx, write);
    }

    /// The error for a write that the ACLs at this server don't permit, with `enableEagerACLCheck`.
    fn eager_refusal(&self, store: &impl ReadStore, write: &ClientWrite) -> Option<ZkError> {
        if !self.config.access.eager {
            return None;
        }
        // Suppose that an earlier request of this client is unanswered. It may change the ACL, and its reply has to
        // leave first.
        if self.waiting.contains_key(&write.session) {
            return None;
        }
        store.read(|state| eager_acl::refusal(&state.tree, &write.auth, write.op, &write.body))
    }

    fn reject_at_once(&self, conn: ClientConnId, xid: i32, error: ZkError, fx: &mut Effects) {
        fx.push(Effect::ToClient { conn, msg: ToClient::Reply { xid, zxid: self.applied, outcome: Err(error) } });
    }

    /// Answers a write with an error, after the earlier requests of its session.
    pub(super) fn reject_in_turn<R: ReadStore>(
        &mut self,
        cx: &mut Context<'_, R>,
        write: &ClientWrite,
        error: ZkError,
    ) {
        self.wait(cx.store, write.session, Waiting::with_reply(write.conn, write.xid, Err(error)), cx.fx);
    }

    /// Queues a client's write behind its earlier requests, and passes it to the leader.
    fn submit_write<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, write: ClientWrite) {
        let ClientWrite { conn, session, xid, op, body, auth } = write;
        let create2_at = create2::positions(op, &body);
        let request = Forwarded { session, cxid: xid, op: create2::op_for_leader(op).code(), body, auth };

        let queue = self.waiting.entry(session).or_default();
        let before = queue.back().and_then(|waiting| waiting.copy.as_ref());
        let copy = self.config.service.keep_clients.then(|| RequestCopy::of_write(&request, before));
        queue.push_back(Waiting { closes: op == OpCode::CloseSession, create2_at, copy, ..Waiting::write(conn, xid) });
        self.pass_to_leader(cx, request);
    }

    /// Queues a client's sync behind its earlier requests, and passes it to the leader.
    fn submit_sync<R>(&mut self, cx: &mut Context<'_, R>, sync: OwnSync) {
        let OwnSync { session, conn, xid, .. } = sync;
        let copy = self.rules().keep_clients.then(|| RequestCopy::Sync { path: sync.path.clone() });
        self.waiting.entry(session).or_default().push_back(Waiting { sync: true, copy, ..Waiting::write(conn, xid) });
        self.pass_sync_to_leader(cx, sync);
    }

    /// Lets the leader confirm a sync of this server's client.
    pub(super) fn pass_sync_to_leader<R>(&mut self, cx: &mut Context<'_, R>, sync: OwnSync) {
        let OwnSync { session, xid, .. } = sync;
        if cx.peer.drops_requests() {
            return;
        }
        if self.lead.is_some() {
            self.on_sync(cx.peer, cx.now, SyncFor::Own(sync), cx.fx);
            return;
        }

        let mut body = BytesMut::new();
        Request::Sync { path: sync.path.clone() }.encode(&mut body);
        let request = Forwarded { session, cxid: xid, op: OpCode::Sync.code(), body: body.freeze(), auth: Vec::new() };
        self.forwarded_syncs.push_back(sync);
        cx.peer.send_to_leader(cx.fx, PeerMsg::Request(request));
    }

    /// Asks the leader for a transaction that changes nothing. The request is one that every leader refuses, and a
    /// refused request is logged as an error transaction with a new zxid.
    pub(super) fn request_filler<R: ReadStore>(&mut self, cx: &mut Context<'_, R>) {
        self.pass_to_leader(cx, Forwarded::refused(SessionId::NONE, 0));
    }

    /// Proposes a request of this server if it leads, and otherwise forwards it.
    pub(super) fn pass_to_leader<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, request: Forwarded) {
        if self.lead.is_some() {
            self.propose(cx, Owner::Local, request);
        } else {
            cx.peer.send_to_leader(cx.fx, PeerMsg::Request(request));
        }
    }
}
