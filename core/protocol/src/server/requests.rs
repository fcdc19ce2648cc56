//! Processes client requests and the events of the consensus part.

use super::create2_in_multi;
use super::local::WriteRoute;
use super::proposal_buffer::ProposalBuffer;
use super::read_store::ReadStore;
use super::service::{LeaderService, OwnSync, Service, SyncFor, Waiting, close, refuse};
use crate::collections::BTreeMap;
use crate::effect::{CloseReason, Effect, Effects, Serving, ToClient};
use crate::error::ZkError;
use crate::id::{ClientConnId, ServerId, SessionId};
use crate::input::Submission;
use crate::processor::{ContainerScan, Owner, Prep, PrepRequest, SessionTracker, eager_acl, negotiate, password};
use crate::protocol_event::ProtocolEvent;
use crate::server::state_machine::ServiceStateMachine;
use crate::space::admission::{Source, Verdict, Write};
use crate::time::Now;
use crate::wire::client::{ConnectRequest, ConnectResponse, Request};
use crate::wire::notification::ServerState;
use crate::wire::op::OpCode;
use crate::wire::peer::{Forwarded, PeerMsg};
use crate::wire::record::Id;
use crate::wire::txn::TxnHeader;
use crate::zab::{Peer, PeerEvent};
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use bytes::{BufMut, Bytes, BytesMut};

/// Why a connection is closed. `CloseReason` can't grow.
const NO_RESERVE: &str = "the ensemble is short of disk or memory, and the reserve for small writes is used up";

impl Service {
    pub(super) fn on_submission<R: ReadStore>(
        &mut self,
        peer: &mut Peer,
        store: &mut R,
        now: Now,
        conn: ClientConnId,
        request: Submission,
        fx: &mut Effects,
    ) {
        if let Submission::Gone = request {
            self.forget_conn(conn);
            store.apply(|state, _| state.watches.remove_conn(conn));
            return;
        }
        if self.serving.is_none() {
            close(fx, conn, CloseReason::NotServing);
            return;
        }

        match request {
            Submission::Connect(request) => self.on_connect(peer, store, now, conn, request, fx),
            // See `Submission::filler`.
            Submission::Write { session: SessionId(0), op: OpCode::Ping, .. } => {
                self.pass_to_leader(peer, store, now, Forwarded::refused(SessionId(0), 0), fx);
            }
            Submission::Write { session, xid, op, body, auth } => {
                if self.connections.get(&session) != Some(&conn) {
                    close(fx, conn, CloseReason::SessionMoved);
                    return;
                }
                // See `Submission::refused`.
                if op == OpCode::Ping {
                    self.wait(store, session, Waiting::with_reply(conn, xid, Err(ZkError::BadArguments)), fx);
                    return;
                }

                // Only if nothing waits before this request: replies leave in order, and an earlier write of this
                // client may change the ACL.
                if self.config.access.eager
                    && !self.waiting.contains_key(&session)
                    && let Some(refusal) = store.read(|state| eager_acl::refusal(&state.tree, &auth, op, &body))
                {
                    let outcome = Err(refusal);
                    fx.push(Effect::ToClient { conn, msg: ToClient::Reply { xid, zxid: self.applied, outcome } });
                    return;
                }

                match self.refusals.admit(peer, store, &Write { session, op, body: &body, source: Source::OwnClient }) {
                    Verdict::Admit => {}
                    Verdict::DoesNotFit => {
                        self.wait(store, session, Waiting::with_reply(conn, xid, Err(ZkError::BadArguments)), fx);
                        return;
                    }
                    Verdict::TryLater => {
                        // Its later requests must not overtake this one.
                        self.forget_conn(conn);
                        close(fx, conn, CloseReason::BadRequest(NO_RESERVE.into()));
                        return;
                    }
                }

                match self.route_write(store, conn, session, (xid, op, &body), fx) {
                    WriteRoute::Done => return,
                    WriteRoute::Upgrade { timeout_ms } => {
                        self.create_session(peer, store, now, session, timeout_ms, fx)
                    }
                    WriteRoute::Forward => {}
                }

                let waiting = Waiting {
                    closes: op == OpCode::CloseSession,
                    create2_at: create2_in_multi::positions(op, &body),
                    ..Waiting::write(conn, xid)
                };
                self.waiting.entry(session).or_default().push_back(waiting);
                let request = Forwarded { session, cxid: xid, op: op.code(), body, auth };
                self.pass_to_leader(peer, store, now, request, fx);
            }
            Submission::Sync { xid, .. } if self.is_read_only() => {
                let outcome = Err(ZkError::NotReadOnly);
                fx.push(Effect::ToClient { conn, msg: ToClient::Reply { xid, zxid: self.applied, outcome } });
            }
            Submission::Sync { session, xid, path } => {
                self.submit_sync(peer, now, OwnSync { session, conn, xid, path }, fx)
            }
            Submission::Read { session, .. } if self.connections.get(&session) != Some(&conn) => {
                close(fx, conn, CloseReason::SessionMoved);
            }
            Submission::Read { session, xid, read } => {
                self.wait(store, session, Waiting { read: Some(read), ..Waiting::write(conn, xid) }, fx);
            }
            Submission::Gone => {}
        }
    }

    /// Queues a client's sync behind its earlier requests, and passes it to the leader.
    fn submit_sync(&mut self, peer: &mut Peer, now: Now, sync: OwnSync, fx: &mut Effects) {
        let OwnSync { session, conn, xid, .. } = sync;
        let waiting = Waiting { sync: true, ..Waiting::write(conn, xid) };
        self.waiting.entry(session).or_default().push_back(waiting);
        if self.lead.is_some() {
            self.on_sync(peer, now, SyncFor::Own(sync), fx);
            return;
        }

        let mut body = BytesMut::new();
        Request::Sync { path: sync.path.clone() }.encode(&mut body);
        let body = body.freeze();
        let request = Forwarded { session, cxid: xid, op: OpCode::Sync.code(), body, auth: Vec::new() };
        self.forwarded_syncs.push_back(sync);
        peer.send_to_leader(fx, PeerMsg::Request(request));
    }

    pub(super) fn on_connect<R: ReadStore>(
        &mut self,
        peer: &mut Peer,
        store: &mut R,
        now: Now,
        conn: ClientConnId,
        request: ConnectRequest,
        fx: &mut Effects,
    ) {
        if self.is_read_only() && self.admit_read_only(conn, &request, fx) {
            return;
        }
        if request.last_zxid_seen > store.read(|s| s.tree.applied()) {
            // The client has seen a later state than this server has. Serving it would show it an older state again.
            close(fx, conn, CloseReason::ClientIsAhead(request.last_zxid_seen));
            return;
        }
        let timeout_ms = negotiate(request.timeout_ms, self.config.min_session_ms, self.config.max_session_ms);
        if request.session.0 == 0 {
            if !self.connect_local(now, conn, &request, timeout_ms, fx) {
                let session = self.ids.make();
                self.opening.insert(session, (conn, request));
                self.create_session(peer, store, now, session, timeout_ms, fx);
            }
            return;
        }
        // Check the password first. A wrong one must not disturb the rightful connection.
        if request.passwd[..] != password(request.session)[..] {
            refuse(fx, conn, &request);
            return;
        }
        if self.connect_local(now, conn, &request, timeout_ms, fx) {
            return;
        }
        let session = request.session;
        if let Some(lead) = &mut self.lead {
            if lead.tracker.resume(session, timeout_ms, Owner::Local, now.mono) {
                self.attach_session(conn, &request, timeout_ms, fx);
            } else {
                refuse(fx, conn, &request);
            }
        } else {
            // End the session's old connection here now, not when the leader has answered. Otherwise its last requests
            // would reach the leader after the REVALIDATE, as if they came from the new connection.
            if let Some(old) = self.connections.remove(&session) {
                self.sessions.remove(&old);
                close(fx, old, CloseReason::SessionMoved);
            }
            self.revalidating.entry(session).or_default().push_back((Some(conn), request, timeout_ms));
            self.granted_timeouts.insert(session, timeout_ms);
            peer.set_session_timeout(session, timeout_ms);
            peer.send_to_leader(fx, PeerMsg::Revalidate { session, timeout_ms });
        }
    }

    /// Requests a global session, which all servers know.
    pub(super) fn create_session<R: ReadStore>(
        &mut self,
        peer: &mut Peer,
        store: &mut R,
        now: Now,
        session: SessionId,
        timeout_ms: i32,
        fx: &mut Effects,
    ) {
        let mut body = BytesMut::new();
        body.put_i32(timeout_ms);
        let op = OpCode::CreateSession.code();
        let forwarded = Forwarded { session, cxid: 0, op, body: body.freeze(), auth: Vec::new() };
        self.pass_to_leader(peer, store, now, forwarded, fx);
    }

    /// Proposes a request of this server if it leads, and otherwise forwards it.
    fn pass_to_leader<R: ReadStore>(
        &mut self,
        peer: &mut Peer,
        store: &mut R,
        now: Now,
        request: Forwarded,
        fx: &mut Effects,
    ) {
        if self.lead.is_some() {
            self.propose(peer, store, now, Owner::Local, request, fx);
        } else {
            peer.send_to_leader(fx, PeerMsg::Request(request));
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
        if let Some(old) = self.connections.insert(session, conn).filter(|old| *old != conn) {
            self.sessions.remove(&old);
            close(fx, old, CloseReason::SessionMoved);
        }
        self.sessions.insert(conn, session);
        self.granted_timeouts.insert(session, timeout_ms);
        let passwd = Bytes::copy_from_slice(&password(session));
        let read_only = request.read_only.map(|_| self.is_read_only());
        let response = ConnectResponse { timeout_ms, session, passwd, read_only };
        fx.push(Effect::ToClient { conn, msg: ToClient::Connected(response) });
    }

    pub(super) fn forget_conn(&mut self, conn: ClientConnId) {
        if let Some(session) = self.sessions.remove(&conn)
            && self.connections.get(&session) == Some(&conn)
        {
            self.connections.remove(&session);
        }
        self.opening.retain(|_, (l, _)| *l != conn);
        for (asked, _, _) in self.revalidating.values_mut().flatten() {
            if *asked == Some(conn) {
                *asked = None;
            }
        }
        // Unanswered requests stay in their queues, because replies are sent in order. These replies go nowhere.
    }

    /// Leader: turns a request into a transaction and proposes it. Every request gets a zxid, even if it is rejected.
    pub(super) fn propose<R: ReadStore>(
        &mut self,
        peer: &mut Peer,
        store: &mut R,
        now: Now,
        from: Owner,
        request: Forwarded,
        fx: &mut Effects,
    ) {
        let (session, cxid) = (request.session, request.cxid);
        let local = self.may_be_local(session, from);
        let op = OpCode::from_code(request.op);
        let verdict = match (op, from) {
            (Some(op), Owner::Conn(_)) => {
                self.refusals.admit(peer, store, &Write { session, op, body: &request.body, source: Source::Learner })
            }
            // The writes of this server's clients were admitted when they came.
            (None, _) | (_, Owner::Local) => Verdict::Admit,
        };
        let Some(lead) = &mut self.lead else { return };
        let owned = match lead.tracker.check_owner(session, from) {
            Err(ZkError::SessionExpired) if local => Ok(()),
            // For a session that is over, a multi reports the error for each operation, as it does for other errors.
            Err(ZkError::SessionExpired) if op == Some(OpCode::Multi) => Ok(()),
            // As in Apache's server, an older connection of a session may still close it.
            Err(ZkError::SessionMoved) if op == Some(OpCode::CloseSession) => Ok(()),
            owned => owned,
        };
        let wanted = match (op, owned) {
            (Some(OpCode::CreateSession), _) => match request.body.first_chunk::<4>() {
                Some(timeout) => {
                    let timeout_ms = i32::from_be_bytes(*timeout);
                    // Register the session now. The first write of a session that has just become global follows
                    // immediately.
                    lead.tracker.add(session, timeout_ms, Some(from), now.mono);
                    PrepRequest::CreateSession { timeout_ms }
                }
                None => PrepRequest::Refused(ZkError::MarshallingError),
            },
            (_, Err(refusal)) => PrepRequest::Refused(refusal),
            (_, Ok(())) if verdict == Verdict::DoesNotFit => PrepRequest::Refused(ZkError::BadArguments),
            // The connection is another server's. Clients treat this error as if it had ended.
            (_, Ok(())) if verdict == Verdict::TryLater => PrepRequest::Refused(ZkError::ConnectionLoss),
            (Some(OpCode::CloseSession), Ok(())) if local => PrepRequest::Refused(ZkError::SessionExpired),
            (Some(OpCode::CloseSession), Ok(())) => {
                lead.tracker.set_closing(session);
                PrepRequest::CloseSession
            }
            (Some(op), Ok(())) => match Request::decode(op, request.body) {
                Ok(request @ Request::Reconfig { .. }) => {
                    PrepRequest::Reconfig { members: peer.plan_reconfig(&request).map(Box::new), local }
                }
                Ok(request) if local => PrepRequest::LocalClient(request),
                Ok(request) => PrepRequest::Client(request),
                Err(_) => PrepRequest::Refused(ZkError::MarshallingError),
            },
            (None, Ok(())) => PrepRequest::Refused(ZkError::Unimplemented),
        };
        self.propose_prepared(peer, store, now, session, cxid, &request.auth, wanted, fx);
    }

    #[expect(clippy::too_many_arguments, reason = "a request's parts and a step's")]
    pub(super) fn propose_prepared<R: ReadStore>(
        &mut self,
        peer: &mut Peer,
        store: &mut R,
        now: Now,
        session: SessionId,
        cxid: i32,
        auth: &[Id],
        wanted: PrepRequest,
        fx: &mut Effects,
    ) {
        let zxid = peer.next_zxid(now, fx, &mut ServiceStateMachine { service: self, store, now });
        let (Some(zxid), Some(lead)) = (zxid, &mut self.lead) else { return };
        let header = TxnHeader { session, cxid, zxid, time_ms: now.wall_ms };
        let txn = store.read(|state| lead.prep.prepare(&state.tree, header, auth, wanted));
        lead.report_quota(now, fx);
        let encoded = lead.proposals.encode(&txn, lead.prep.in_flight());
        peer.propose(now, fx, &mut ServiceStateMachine { service: self, store, now }, zxid, encoded);
    }

    pub(super) fn on_tick<R: ReadStore>(&mut self, peer: &mut Peer, store: &mut R, now: Now, fx: &mut Effects) {
        self.expire_local(now, fx);
        if peer.take_wish_for_transaction() && self.serving.is_some() {
            self.pass_to_leader(peer, store, now, Forwarded::refused(SessionId(0), 0), fx);
        }
        let Some(lead) = &mut self.lead else { return };
        if let Some(path) = store.read(|state| lead.containers.next_due(&state.tree, &lead.prep, now)) {
            fx.report(|| ProtocolEvent::ContainerRemoved { path: (*path).into() });
            let wanted = PrepRequest::DeleteContainer { path: (*path).into() };
            self.propose_prepared(peer, store, now, SessionId(0), 0, &[], wanted, fx);
        }
    }

    // ---- events of the consensus part ----

    pub(super) fn on_event<R: ReadStore>(
        &mut self,
        peer: &mut Peer,
        store: &mut R,
        now: Now,
        event: PeerEvent,
        fx: &mut Effects,
    ) {
        if matches!(event, PeerEvent::Established | PeerEvent::Joined) {
            self.fuzzy_upto.get_or_insert(peer.state().history.last());
            self.local.is_state_unconfirmed = false;
            // An older Apache server would lose half of such a multi when it replays this log. After a snapshot, it
            // has no need to.
            let (has_create2_in_multi, _) = store.apply(|state, _| state.tree.take_create2_in_multi());
            if has_create2_in_multi {
                self.trigger.make_due();
            }
        }
        match event {
            PeerEvent::Established => self.start_leading(peer, store, now, fx),
            PeerEvent::Joined => {
                let leader = peer.leader().unwrap_or(ServerId::NONE);
                self.start_serving(Serving { role: peer.server_state(), epoch: peer.epoch(), leader }, fx);
            }
            PeerEvent::Stopped => self.stop_serving(store, fx),
            PeerEvent::Request { conn, request } => {
                if self.lead.is_none() {
                    return;
                }
                if request.op == OpCode::Sync.code() {
                    self.on_sync(peer, now, SyncFor::Learner(conn), fx);
                } else {
                    self.propose(peer, store, now, Owner::Conn(conn), request, fx);
                }
            }
            PeerEvent::Revalidate { conn, session, timeout_ms } => {
                let Some(lead) = &mut self.lead else { return };
                let valid = lead.tracker.resume(session, timeout_ms, Owner::Conn(conn), now.mono);
                if valid {
                    // This server's connection of the session is an old one. The client has moved.
                    if let Some(old) = self.connections.remove(&session) {
                        self.sessions.remove(&old);
                        close(fx, old, CloseReason::SessionMoved);
                    }
                }
                peer.send_to_learner(fx, conn, PeerMsg::Revalidated { session, valid });
            }
            PeerEvent::Revalidated { session, valid } => self.on_revalidated(session, valid, fx),
            PeerEvent::Synced => {
                if let Some(asked) = self.forwarded_syncs.pop_front() {
                    self.on_sync_done(store, asked, fx);
                }
            }
            PeerEvent::Touched { conn, sessions } => {
                if let Some(lead) = &mut self.lead {
                    for (session, timeout_ms) in sessions {
                        lead.tracker.touch(session, timeout_ms, Owner::Conn(conn), now.mono);
                    }
                }
            }
            PeerEvent::LearnerGone { conn } => {
                if let Some(lead) = &mut self.lead {
                    lead.syncs.retain(|sync| sync.by != SyncFor::Learner(conn));
                }
                self.on_learner_gone(conn, now);
            }
        }
    }

    pub(super) fn start_leading<R: ReadStore>(&mut self, peer: &mut Peer, store: &mut R, now: Now, fx: &mut Effects) {
        // All sessions get their full timeout, because nobody knows how long they have been silent.
        let (tracker, orphans): (_, Vec<_>) = store.read(|state| {
            let sessions = state.tree.sessions().iter().map(|(session, timeout_ms)| (*session, *timeout_ms));
            let tracker = SessionTracker::start(self.config.tick, now.mono, sessions);
            (tracker, state.tree.orphaned_sessions().collect())
        });
        let rules = &self.config.service;
        self.lead = Some(LeaderService {
            prep: Prep::new(rules.owner_kinds.has_ttl()).enforce_quota(rules.enforce_quota).max_txn(rules.max_txn),
            tracker,
            containers: ContainerScan::new(rules.containers, now.mono),
            quota_reported: BTreeMap::new(),
            quota_refusals: BTreeMap::new(),
            syncs: VecDeque::new(),
            proposals: ProposalBuffer::default(),
        });
        let epoch = peer.epoch();
        self.start_serving(Serving { role: ServerState::Leading, epoch, leader: self.config.id }, fx);
        for session in orphans {
            self.propose_prepared(peer, store, now, session, 0, &[], PrepRequest::CloseSession, fx);
        }
    }

    pub(super) fn start_serving(&mut self, serving: Serving, fx: &mut Effects) {
        self.serving = Some(serving);
        fx.push(Effect::Serving(Some(serving)));
    }

    pub(super) fn stop_serving<R: ReadStore>(&mut self, store: &mut R, fx: &mut Effects) {
        self.lead = None;
        self.sessions.clear();
        self.connections.clear();
        self.granted_timeouts.clear();
        self.opening.clear();
        self.revalidating.clear();
        self.waiting.clear();
        self.forwarded_syncs.clear();
        self.local.clear(self.config.tick);
        if self.serving.take().is_some() {
            store.apply(|state, _| state.watches = Default::default());
            fx.push(Effect::Serving(None));
        }
    }

    pub(super) fn on_revalidated(&mut self, session: SessionId, valid: bool, fx: &mut Effects) {
        if !valid {
            self.granted_timeouts.remove(&session);
        }
        let Some(queue) = self.revalidating.get_mut(&session) else { return };
        let next = queue.pop_front();
        if queue.is_empty() {
            self.revalidating.remove(&session);
        }
        let Some((Some(conn), request, timeout_ms)) = next else { return };
        if valid { self.attach_session(conn, &request, timeout_ms, fx) } else { refuse(fx, conn, &request) }
    }
}
