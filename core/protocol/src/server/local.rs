//! What a server answers without a leader: local sessions, which only it knows, and read-only service while there is no
//! leader.
//!
//! A local session is opened without a transaction and ends when its server closes all connections. Its writes go to the leader
//! like all others, and the leader does not check the session. Only ephemeral znodes need a session that all servers
//! know. So before such a write, a createSession makes the session global. From then on the leader manages it.

use super::client_write::ClientWrite;
use super::connect::expired_response;
use super::context::Context;
use super::read_store::ReadStore;
use super::service::{Service, Waiting, close};
use super::state_machine::ServiceStateMachine;
use crate::config::LocalSessions;
use crate::effect::{CloseReason, Effects, Serving, ToClient};
use crate::error::ZkError;
use crate::id::{ClientConnId, ServerId, SessionId};
use crate::processor::{Owner, SessionTracker};
use crate::protocol_event::{NotKept, ProtocolEvent};
use crate::time::{Instant, Now};
use crate::wire::client::{ConnectRequest, Request};
use crate::wire::notification::ServerState;
use crate::wire::op::{CreateMode, OpCode};
use bytes::Bytes;
use core::time::Duration;

/// A server looks for a leader for this time or for one tick, whichever is longer, before it serves read-only.
const READ_ONLY_DELAY: Duration = Duration::from_secs(2);

/// What to do with a write.
pub(super) enum WriteRoute {
    /// Send it to the leader.
    Forward,
    /// Make the session global first, with this timeout.
    Upgrade { timeout_ms: i32 },
    /// Nothing. The write is already answered, or will be after the earlier requests of its session.
    Done,
}

impl Service {
    /// Sessions that only this server knows.
    pub fn local_sessions(&self) -> &SessionTracker {
        &self.local.sessions
    }

    /// Whether the server only serves reads.
    pub fn is_read_only(&self) -> bool {
        self.serving().is_some_and(|serving| serving.is_read_only())
    }

    pub(super) fn has_local_sessions(&self) -> bool {
        self.rules().local_sessions != LocalSessions::Off
    }

    // ---- read-only service ----

    /// When read-only service starts, unless a leader is found first. `None` if the server is not waiting to start it.
    pub(super) fn read_only_at(&self) -> Option<Instant> {
        if !self.rules().read_only || self.serving().is_some() || self.local.is_state_unconfirmed {
            return None;
        }
        let since = self.local.looking_since?;
        Some(since + self.config.tick.max(READ_ONLY_DELAY))
    }

    /// Starts read-only service after the server has looked for a leader long enough, and ends it when a leader is
    /// found.
    pub(super) fn update_read_only<R: ReadStore>(&mut self, cx: &mut Context<'_, R>) {
        if !self.rules().read_only {
            return;
        }

        let has_leader = cx.peer.server_state() != ServerState::Looking;
        // Clients would take a foreign or incomplete tree for the ensemble's data.
        if has_leader || cx.peer.has_foreign_data() || cx.peer.lacks_data() {
            self.local.looking_since = None;
            if self.is_read_only() {
                self.stop_serving(cx.store, cx.fx);
            }
            return;
        }

        self.local.looking_since.get_or_insert(cx.now.mono);
        if self.read_only_at().is_some_and(|at| at <= cx.now.mono) {
            self.start_read_only(cx);
        }
    }

    fn start_read_only<R: ReadStore>(&mut self, cx: &mut Context<'_, R>) {
        self.end_hold(cx, NotKept::NoNewLeader);
        if !self.has_had_leader() {
            // Nobody can say how much of the log is committed. Apache's server shows all of it too.
            let mut state_machine = ServiceStateMachine { service: self, store: cx.store, now: cx.now };
            cx.peer.apply_recovered_log(cx.fx, &mut state_machine);
        }
        let serving = Serving { role: ServerState::Looking, epoch: cx.peer.epoch(), leader: ServerId::NONE };
        self.start_serving(serving, cx.fx);
    }

    /// The response to a handshake that read-only service can't accept. `None` if it is to be handled as usual.
    pub(super) fn read_only_refusal(&self, request: &ConnectRequest) -> Option<ToClient> {
        if !self.is_read_only() {
            return None;
        }
        if request.read_only != Some(true) {
            return Some(ToClient::Close(CloseReason::NotServing));
        }

        if request.session == SessionId::NONE {
            // A global session would need a transaction.
            return if self.has_local_sessions() { None } else { Some(ToClient::NoSession(ZkError::NotReadOnly)) };
        }
        if self.local.sessions.is_live(request.session) {
            return None;
        }

        // Only a leader knows whether a global session is still alive.
        if self.has_local_sessions() {
            Some(expired_response(request))
        } else {
            Some(ToClient::Close(CloseReason::NotServing))
        }
    }

    // ---- local sessions ----

    /// Opens a local session.
    pub(super) fn open_local(
        &mut self,
        now: Now,
        conn: ClientConnId,
        request: ConnectRequest,
        timeout_ms: i32,
        fx: &mut Effects,
    ) {
        let session = self.ids.make();
        self.local.sessions.add(session, timeout_ms, None, now.mono);
        fx.report(|| ProtocolEvent::SessionOpened { session, timeout_ms });
        self.attach_session(conn, &ConnectRequest { session, ..request }, timeout_ms, fx);
    }

    /// Decides what to do with a write from a client of this server. Only decodes the request if its session is local.
    pub(super) fn route_write<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, write: &ClientWrite) -> WriteRoute {
        let ClientWrite { conn, session, xid, op, .. } = *write;
        let is_local = self.local.sessions.is_live(session);
        if is_local && op == OpCode::CloseSession {
            self.local.sessions.set_closing(session);
            self.wait(cx.store, session, Waiting::closing_local(conn, xid), cx.fx);
            return WriteRoute::Done;
        }
        if self.is_read_only() {
            self.reject_in_turn(cx, write, ZkError::NotReadOnly);
            return WriteRoute::Done;
        }
        if !is_local || !asks_for_ephemeral(op, &write.body) {
            return WriteRoute::Forward;
        }

        if self.rules().local_sessions == LocalSessions::Upgrading {
            let timeout_ms = self.local.sessions.timeout_ms(session).unwrap_or(self.config.min_session_ms);
            // The session is global from now on, even if a closeSession follows immediately.
            self.local.sessions.remove(session);
            return WriteRoute::Upgrade { timeout_ms };
        }
        if op == OpCode::Multi {
            // In a multi, the error belongs to the one operation that creates the ephemeral znode. The leader makes the
            // results of the operations, so it also reports that error.
            return WriteRoute::Forward;
        }
        self.reject_in_turn(cx, write, ZkError::EphemeralOnLocalSession);
        WriteRoute::Done
    }

    /// Ends the local sessions whose timeout has passed.
    pub(super) fn expire_local(&mut self, now: Now, fx: &mut Effects) {
        for session in self.local.sessions.expired(now.mono) {
            fx.report(|| ProtocolEvent::SessionExpired { session });
            if let Some(conn) = self.end_local(session, fx) {
                close(fx, conn, CloseReason::SessionEnded(session));
            }
        }
    }

    /// Ends a local session. Returns its connection, which is still open.
    pub(super) fn end_local(&mut self, session: SessionId, fx: &mut Effects) -> Option<ClientConnId> {
        fx.report(|| ProtocolEvent::SessionClosed { session });
        self.local.sessions.remove(session);
        self.forget_session(session)
    }

    /// Leader: whether `session` may be a local session of the server `from`, which has sent a write. As in Apache's
    /// server, the leader can't check which local sessions a learner has. For a learner, it only rules out global
    /// sessions, recently closed ones, and ids that the leader has made itself.
    pub(super) fn may_be_local(&self, session: SessionId, from: Owner) -> bool {
        let Some(lead) = &self.lead else { return false };
        if !self.has_local_sessions() {
            return false;
        }
        if lead.tracker.timeout_ms(session).is_some() || self.local.closed.contains(session) {
            return false;
        }
        match from {
            Owner::Local => self.local.sessions.is_live(session),
            Owner::Conn(_) => !self.ids.are_from_here(session),
        }
    }

    /// Leader: remembers a closed global session for as long as its requests may still arrive from a server that has
    /// not heard of the close. After that time the leader would have dropped the server.
    pub(super) fn remember_closed(&mut self, session: SessionId, now: Now) {
        if self.has_local_sessions() && self.lead.is_some() {
            let while_under_way = self.config.sync_time() * 2;
            self.local.closed.remember(session, now.mono, while_under_way);
        }
    }
}

/// Whether a write creates an ephemeral znode: a create, a create2, or a multi with one. An invalid request doesn't,
/// and is rejected later.
fn asks_for_ephemeral(op: OpCode, body: &Bytes) -> bool {
    if !matches!(op, OpCode::Create | OpCode::Create2 | OpCode::Multi) {
        return false;
    }
    match Request::decode(op, body.clone()) {
        Ok(Request::Multi { ops }) => ops.iter().any(creates_ephemeral),
        Ok(request) => creates_ephemeral(&request),
        Err(_) => false,
    }
}

fn creates_ephemeral(request: &Request) -> bool {
    let Request::Create { op: OpCode::Create | OpCode::Create2, flags, .. } = request else { return false };
    CreateMode::from_flags(*flags).is_some_and(CreateMode::is_ephemeral)
}
