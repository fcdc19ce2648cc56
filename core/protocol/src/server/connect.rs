//! Answers the handshake of a client, and keeps track of which connection has which session.
//!
//! `requests.rs` passes the handshakes here. A *global* session is opened by a transaction, so all servers know it. A
//! *local* session is known only to its server: see `local.rs`. If a client wants to continue a global session at a
//! learner, the learner asks the leader with a REVALIDATE packet whether the session is still alive.

use super::context::Context;
use super::read_store::ReadStore;
use super::service::{Service, close};
use crate::effect::{CloseReason, Effect, Effects, ToClient};
use crate::id::{ClientConnId, ConnId, SessionId};
use crate::processor::{Owner, negotiate, password};
use crate::wire::client::{ConnectRequest, ConnectResponse};
use crate::wire::op::OpCode;
use crate::wire::peer::{Forwarded, PeerMsg};
use alloc::vec::Vec;
use bytes::{BufMut, Bytes, BytesMut};

impl Service {
    pub(super) fn on_connect<R: ReadStore>(
        &mut self,
        cx: &mut Context<'_, R>,
        conn: ClientConnId,
        request: ConnectRequest,
    ) {
        if let Some(msg) = self.read_only_refusal(&request) {
            cx.fx.push(Effect::ToClient { conn, msg });
            return;
        }
        if request.last_zxid_seen > cx.store.read(|state| state.tree.applied()) {
            // The client has seen a later state than this server has. Serving it would show it an older state again.
            close(cx.fx, conn, CloseReason::ClientIsAhead(request.last_zxid_seen));
            return;
        }

        let timeout_ms = negotiate(request.timeout_ms, self.config.min_session_ms, self.config.max_session_ms);
        if request.session != SessionId::NONE {
            self.resume_session(cx, conn, request, timeout_ms);
        } else if self.has_local_sessions() {
            self.open_local(cx.now, conn, request, timeout_ms, cx.fx);
        } else {
            let session = self.ids.make();
            self.opening.insert(session, (conn, request));
            self.create_session(cx, session, timeout_ms);
        }
    }

    /// Requests a global session, which all servers know.
    pub(super) fn create_session<R: ReadStore>(
        &mut self,
        cx: &mut Context<'_, R>,
        session: SessionId,
        timeout_ms: i32,
    ) {
        let mut body = BytesMut::new();
        body.put_i32(timeout_ms);
        let op = OpCode::CreateSession.code();
        self.pass_to_leader(cx, Forwarded { session, cxid: 0, op, body: body.freeze(), auth: Vec::new() });
    }

    /// Continues an existing session on a new connection. A learner has to ask the leader whether a global session is
    /// alive.
    fn resume_session<R: ReadStore>(
        &mut self,
        cx: &mut Context<'_, R>,
        conn: ClientConnId,
        request: ConnectRequest,
        timeout_ms: i32,
    ) {
        let session = request.session;
        // Check the password first. A wrong one must not disturb the rightful connection.
        if request.passwd[..] != password(session)[..] {
            report_expired(cx.fx, conn, &request);
            return;
        }

        let is_local = self.local.sessions.touch(session, timeout_ms, Owner::Local, cx.now.mono);
        if is_local {
            self.attach_session(conn, &request, timeout_ms, cx.fx);
            return;
        }

        if self.lead.is_some() {
            if self.move_session(cx, session, timeout_ms, Owner::Local) {
                self.attach_session(conn, &request, timeout_ms, cx.fx);
            } else {
                report_expired(cx.fx, conn, &request);
            }
            return;
        }

        // End the session's old connection here now, not when the leader has answered. Otherwise its last requests
        // would reach the leader after the REVALIDATE, as if they came from the new connection.
        self.close_old_connection(session, cx.fx);
        self.revalidating.entry(session).or_default().push_back((Some(conn), request, timeout_ms));
        self.granted_timeouts.insert(session, timeout_ms);
        cx.peer.set_session_timeout(session, timeout_ms);
        cx.peer.send_to_leader(cx.fx, PeerMsg::Revalidate { session, timeout_ms });
    }

    /// Leader: a client wants to continue its session at a learner.
    pub(super) fn on_revalidate<R: ReadStore>(
        &mut self,
        cx: &mut Context<'_, R>,
        learner: ConnId,
        session: SessionId,
        timeout_ms: i32,
    ) {
        if self.lead.is_none() {
            return;
        }
        let valid = self.move_session(cx, session, timeout_ms, Owner::Conn(learner));
        if valid {
            self.close_old_connection(session, cx.fx);
        }
        cx.peer.send_to_learner(cx.fx, learner, PeerMsg::Revalidated { session, valid });
    }

    /// Learner: the leader has answered the oldest REVALIDATE of a session.
    pub(super) fn on_revalidated(&mut self, session: SessionId, valid: bool, fx: &mut Effects) {
        if !valid {
            self.granted_timeouts.remove(&session);
        }

        let Some(queue) = self.revalidating.get_mut(&session) else { return };
        let oldest = queue.pop_front();
        if queue.is_empty() {
            self.revalidating.remove(&session);
        }

        // The connection may have ended while the leader was asked.
        let Some((Some(conn), request, timeout_ms)) = oldest else { return };
        if valid {
            self.attach_session(conn, &request, timeout_ms, fx);
        } else {
            report_expired(fx, conn, &request);
        }
    }

    /// Attaches a session to this connection, and closes its older connection.
    pub(super) fn attach_session(
        &mut self,
        conn: ClientConnId,
        request: &ConnectRequest,
        timeout_ms: i32,
        fx: &mut Effects,
    ) {
        let session = request.session;
        let old = self.connections.insert(session, conn);
        if let Some(old) = old
            && old != conn
        {
            self.sessions.remove(&old);
            close(fx, old, CloseReason::SessionMoved);
        }
        self.sessions.insert(conn, session);
        self.granted_timeouts.insert(session, timeout_ms);

        let passwd = Bytes::copy_from_slice(&password(session));
        // Only a client that has sent this flag gets it back.
        let read_only = request.read_only.map(|_| self.is_read_only());
        let response = ConnectResponse { timeout_ms, session, passwd, read_only };
        fx.push(Effect::ToClient { conn, msg: ToClient::Connected(response) });
    }

    /// Closes this server's connection of a session whose client has moved, if it has one.
    fn close_old_connection(&mut self, session: SessionId, fx: &mut Effects) {
        if let Some(old) = self.detach_session(session) {
            close(fx, old, CloseReason::SessionMoved);
        }
    }

    /// Separates a session from its connection, and returns the connection. `None` if the session has none at this
    /// server.
    fn detach_session(&mut self, session: SessionId) -> Option<ClientConnId> {
        let conn = self.connections.remove(&session)?;
        self.sessions.remove(&conn);
        Some(conn)
    }

    /// Forgets a session that has ended. Returns its connection, which is still open.
    pub(super) fn forget_session(&mut self, session: SessionId) -> Option<ClientConnId> {
        self.waiting.remove(&session);
        self.granted_timeouts.remove(&session);
        self.detach_session(session)
    }

    /// Forgets a connection that has ended. Its session continues.
    pub(super) fn forget_conn(&mut self, conn: ClientConnId) {
        if let Some(session) = self.sessions.remove(&conn)
            && self.connections.get(&session) == Some(&conn)
        {
            self.connections.remove(&session);
        }
        self.abandoned.remove(&conn);
        if let Some(hold) = &mut self.hold {
            hold.forget(conn);
        }
        self.opening.retain(|_, (asker, _)| *asker != conn);
        for (asker, _, _) in self.revalidating.values_mut().flatten() {
            if *asker == Some(conn) {
                *asker = None;
            }
        }
        // The connection's unanswered requests stay in `waiting`, because the replies of a session are sent in order.
        // Their replies are addressed to the ended connection, so no client gets them.
    }
}

/// Tells a client that its session has expired.
fn report_expired(fx: &mut Effects, conn: ClientConnId, request: &ConnectRequest) {
    fx.push(Effect::ToClient { conn, msg: expired_response(request) });
}

/// The response to a handshake whose session has expired.
pub(super) fn expired_response(request: &ConnectRequest) -> ToClient {
    ToClient::Connected(ConnectResponse {
        timeout_ms: 0,
        session: SessionId::NONE,
        passwd: Bytes::from_static(&[0; 16]),
        read_only: request.read_only.map(|_| false),
    })
}
