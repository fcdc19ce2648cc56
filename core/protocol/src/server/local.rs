//! What a server answers without a leader: local sessions, which only it knows, and read-only service while there is no
//! leader.
//!
//! A local session is opened without a transaction and ends when its server stops serving. Its writes go to the leader
//! like all others, and the leader does not check the session. Only ephemeral znodes need a session that all servers
//! know. So before such a write, a createSession makes the session global. From then on the leader manages it.

use super::read_store::ReadStore;
use super::service::{OwnSync, Service, Waiting, close, refuse};
use super::state_machine::ServiceStateMachine;
use crate::config::LocalSessions;
use crate::effect::{CloseReason, Effect, Effects, Serving, ToClient};
use crate::error::ZkError;
use crate::id::{ClientConnId, ServerId, SessionId};
use crate::processor::{Owner, SessionTracker};
use crate::protocol_event::ProtocolEvent;
use crate::time::{Instant, Now};
use crate::wire::client::{ConnectRequest, Outcome, Request, Response};
use crate::wire::notification::ServerState;
use crate::wire::op::{CreateMode, OpCode};
use crate::zab::Peer;
use bytes::Bytes;
use core::time::Duration;

/// How long a server at least looks for a leader before it serves read-only.
const READ_ONLY_DELAY: Duration = Duration::from_secs(2);

/// What to do with a write.
pub(super) enum WriteRoute {
    /// Send it to the leader.
    Forward,
    /// Make the session global first, with this timeout.
    Upgrade { timeout_ms: i32 },
    /// Nothing. It is already answered, or will be in its turn.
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

    fn has_local_sessions(&self) -> bool {
        self.rules().local_sessions != LocalSessions::Off
    }

    // ---- read-only service ----

    /// When read-only service starts, unless a leader is found first.
    pub(super) fn read_only_at(&self) -> Option<Instant> {
        let may = self.rules().read_only && self.serving().is_none() && !self.local.is_state_unconfirmed;
        let since = self.local.looking_since.filter(|_| may)?;
        Some(since + self.config.tick.max(READ_ONLY_DELAY))
    }

    /// Starts read-only service after the server has looked for a leader long enough, and ends it when a leader is
    /// found.
    pub(super) fn update_read_only<R: ReadStore>(
        &mut self,
        peer: &mut Peer,
        store: &mut R,
        now: Now,
        fx: &mut Effects,
    ) {
        if !self.rules().read_only {
            return;
        }
        if peer.server_state() != ServerState::Looking || peer.has_foreign_data() || peer.lacks_data() {
            self.local.looking_since = None;
            if self.is_read_only() {
                self.stop_serving(store, fx);
            }
            return;
        }
        self.local.looking_since.get_or_insert(now.mono);
        if self.read_only_at().is_some_and(|at| at <= now.mono) {
            if !self.has_had_leader() {
                // Nobody can say how much of the log is committed. Apache's server shows all of it too.
                peer.apply_recovered_log(fx, &mut ServiceStateMachine { service: self, store, now });
            }
            let serving = Serving { role: ServerState::Looking, epoch: peer.epoch(), leader: ServerId::NONE };
            self.start_serving(serving, fx);
        }
    }

    /// Handles a connect request in read-only mode. Returns false if the request is to be handled as usual.
    pub(super) fn admit_read_only(&self, conn: ClientConnId, request: &ConnectRequest, fx: &mut Effects) -> bool {
        let local = self.has_local_sessions();
        if request.read_only != Some(true) {
            close(fx, conn, CloseReason::NotServing);
        } else if request.session.0 == 0 && !local {
            fx.push(Effect::ToClient { conn, msg: ToClient::NoSession(ZkError::NotReadOnly) });
        } else if request.session.0 == 0 || self.local.sessions.is_live(request.session) {
            return false;
        } else if local {
            // Only a leader knows whether a global session is still alive.
            refuse(fx, conn, request);
        } else {
            close(fx, conn, CloseReason::NotServing);
        }
        true
    }

    // ---- local sessions ----

    /// Opens or continues a local session. Returns false if the request is not for a local session.
    pub(super) fn connect_local(
        &mut self,
        now: Now,
        conn: ClientConnId,
        request: &ConnectRequest,
        timeout_ms: i32,
        fx: &mut Effects,
    ) -> bool {
        if request.session.0 == 0 && self.has_local_sessions() {
            let session = self.ids.make();
            self.local.sessions.add(session, timeout_ms, None, now.mono);
            fx.report(|| ProtocolEvent::SessionOpened { session, timeout_ms });
            let request = ConnectRequest { session, ..request.clone() };
            self.attach_session(conn, &request, timeout_ms, fx);
            return true;
        }
        let known = self.local.sessions.touch(request.session, timeout_ms, Owner::Local, now.mono);
        if known {
            self.attach_session(conn, request, timeout_ms, fx);
        }
        known
    }

    /// Decides what to do with a write from a client of this server. Only decodes the request if its session is local.
    pub(super) fn route_write(
        &mut self,
        store: &impl ReadStore,
        conn: ClientConnId,
        session: SessionId,
        (xid, op, body): (i32, OpCode, &Bytes),
        fx: &mut Effects,
    ) -> WriteRoute {
        let is_local = self.local.sessions.is_live(session);
        if is_local && op == OpCode::CloseSession {
            self.local.sessions.set_closing(session);
            self.wait(store, session, Waiting::closing_local(conn, xid), fx);
            return WriteRoute::Done;
        }
        if self.is_read_only() {
            self.wait(store, session, Waiting::with_reply(conn, xid, Err(ZkError::NotReadOnly)), fx);
            return WriteRoute::Done;
        }
        if !is_local || !asks_for_ephemeral(op, body) {
            return WriteRoute::Forward;
        }
        match self.rules().local_sessions {
            LocalSessions::Upgrading => {
                let timeout_ms = self.local.sessions.timeout_ms(session).unwrap_or(self.config.min_session_ms);
                // The session is global from now on, even if a closeSession follows immediately.
                self.local.sessions.remove(session);
                WriteRoute::Upgrade { timeout_ms }
            }
            // In a multi, this error belongs to the single operation, so the leader reports it.
            _ if op == OpCode::Multi => WriteRoute::Forward,
            _ => {
                self.wait(store, session, Waiting::with_reply(conn, xid, Err(ZkError::EphemeralOnLocalSession)), fx);
                WriteRoute::Done
            }
        }
    }

    /// Ends the local sessions whose timeout has passed.
    pub(super) fn expire_local(&mut self, now: Now, fx: &mut Effects) {
        for session in self.local.sessions.expired(now.mono) {
            fx.report(|| ProtocolEvent::SessionExpired { session });
            self.end_local(session, true, fx);
        }
    }

    /// Ends a local session.
    pub(super) fn end_local(&mut self, session: SessionId, cut: bool, fx: &mut Effects) {
        fx.report(|| ProtocolEvent::SessionClosed { session });
        self.local.sessions.remove(session);
        self.waiting.remove(&session);
        self.granted_timeouts.remove(&session);
        if let Some(conn) = self.connections.remove(&session) {
            self.sessions.remove(&conn);
            if cut {
                close(fx, conn, CloseReason::SessionEnded(session));
            }
        }
    }

    /// Leader: whether a session that it does not know may be a local one of the server that sent the write. The leader
    /// can't check which local sessions another server has, as in Apache's server. But sessions that it has seen closed
    /// are not local.
    pub(super) fn may_be_local(&self, session: SessionId, from: Owner) -> bool {
        let Some(lead) = self.lead.as_ref().filter(|_| self.has_local_sessions()) else { return false };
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

    /// Adds a request to the unanswered ones of its session, and sends all replies that are ready.
    pub(super) fn wait(&mut self, store: &impl ReadStore, session: SessionId, waiting: Waiting, fx: &mut Effects) {
        self.waiting.entry(session).or_default().push_back(waiting);
        self.send_ready_replies(store, session, fx);
    }

    /// A sync is complete, and is answered in its turn. Other requests in the queue may be answered without the leader,
    /// but a connection expects replies in order.
    pub(super) fn on_sync_done(&mut self, store: &impl ReadStore, asked: OwnSync, fx: &mut Effects) {
        let OwnSync { session, conn, xid, path } = asked;
        let queue = self.waiting.get_mut(&session);
        let place = queue.and_then(|queue| queue.iter_mut().find(|w| w.is_open_sync(conn, xid)));
        // If the request is no longer in the queue, its session and connection have ended.
        if let Some(waiting) = place {
            waiting.ready_reply = Some(Ok(Response::Path(path)));
            self.send_ready_replies(store, session, fx);
        }
    }

    /// Sends the oldest replies of a session that no longer wait for anything.
    pub(super) fn send_ready_replies(&mut self, store: &impl ReadStore, session: SessionId, fx: &mut Effects) {
        while let Some(queue) = self.waiting.get_mut(&session) {
            let Some(Waiting { conn, xid, closes, ready_reply, read, .. }) = queue.pop_front_if(|w| w.is_ready())
            else {
                if queue.is_empty() {
                    self.waiting.remove(&session);
                }
                return;
            };
            let read = read.map(|read| store.read(|state| state.answer_submitted(conn, session, *read)));
            if let Some(outcome) = ready_reply.or(read) {
                fx.push(Effect::ToClient { conn, msg: ToClient::Reply { xid, zxid: self.applied, outcome } });
            }
            if closes {
                self.end_local(session, false, fx);
            }
        }
    }
}

impl Waiting {
    /// A request with a known reply that has to wait its turn.
    pub(super) fn with_reply(conn: ClientConnId, xid: i32, outcome: Outcome) -> Waiting {
        Waiting { ready_reply: Some(outcome), ..Waiting::write(conn, xid) }
    }

    /// The closeSession of a local session.
    fn closing_local(conn: ClientConnId, xid: i32) -> Waiting {
        Waiting { closes: true, ..Waiting::with_reply(conn, xid, Ok(Response::Empty)) }
    }

    fn is_open_sync(&self, conn: ClientConnId, xid: i32) -> bool {
        self.sync && self.ready_reply.is_none() && (self.conn, self.xid) == (conn, xid)
    }

    /// Whether it only waits for the requests before it.
    pub(super) fn is_ready(&self) -> bool {
        self.ready_reply.is_some() || self.read.is_some()
    }
}

/// Whether a write creates an ephemeral znode: a create, a create2, or a multi with one. An invalid request doesn't,
/// and is rejected later.
fn asks_for_ephemeral(op: OpCode, body: &Bytes) -> bool {
    let creates = |request: &Request| match request {
        Request::Create { op: OpCode::Create | OpCode::Create2, flags, .. } => {
            CreateMode::from_flags(*flags).is_some_and(CreateMode::is_ephemeral)
        }
        _ => false,
    };
    if !matches!(op, OpCode::Create | OpCode::Create2 | OpCode::Multi) {
        return false;
    }
    match Request::decode(op, body.clone()) {
        Ok(Request::Multi { ops }) => ops.iter().any(creates),
        Ok(request) => creates(&request),
        Err(_) => false,
    }
}
