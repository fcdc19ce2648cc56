//! The leader turns requests into transactions, and proposes them. The requests of its own clients come from
//! `requests.rs`, and those that learners have forwarded from `events.rs`. `processor/prep.rs` makes the transaction.

use super::context::Context;
use super::read_store::ReadStore;
use super::service::{LeaderService, Service};
use super::state_machine::ServiceStateMachine;
use crate::error::ZkError;
use crate::id::SessionId;
use crate::processor::{Owner, PrepRequest};
use crate::protocol_event::ProtocolEvent;
use crate::space::admission::{Source, Write, WriteVerdict};
use crate::time::Instant;
use crate::wire::client::Request;
use crate::wire::op::OpCode;
use crate::wire::peer::Forwarded;
use crate::wire::record::Id;
use crate::wire::txn::TxnHeader;
use crate::zab::Peer;
use alloc::boxed::Box;
use bytes::Bytes;

/// Where a request comes from.
#[derive(Clone, Copy)]
struct Origin {
    session: SessionId,
    /// The server that has the client's connection.
    server: Owner,
    /// Whether the session may be local to that server.
    is_local: bool,
}

impl Service {
    /// Turns a request into a transaction and proposes it. Every request gets a zxid, even if it is rejected.
    pub(super) fn propose<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, from: Owner, request: Forwarded) {
        let Forwarded { session, cxid, op, body, auth } = request;
        let op = OpCode::from_code(op);
        let origin = Origin { session, server: from, is_local: self.may_be_local(session, from) };
        let verdict = match (op, from) {
            (Some(op), Owner::Conn(_)) => {
                self.refusals.admit(cx.peer, cx.store, &Write { session, op, body: &body, source: Source::Learner })
            }
            // `on_write` has already checked that there is room for a write of this server's own clients. An unknown
            // operation is refused below.
            (None, _) | (_, Owner::Local) => WriteVerdict::Admit,
        };

        let Some(lead) = &mut self.lead else { return };
        let allowed = lead.check_origin(origin, op).and(check_room(verdict));
        let wanted = match (op, allowed) {
            (Some(OpCode::CreateSession), _) => lead.begin_session(origin, &body, cx.now.mono),
            (_, Err(error)) => PrepRequest::Refused(error),
            (Some(OpCode::CloseSession), Ok(())) if origin.is_local => PrepRequest::Refused(ZkError::SessionExpired),
            (Some(OpCode::CloseSession), Ok(())) => {
                lead.tracker.set_closing(session);
                PrepRequest::CloseSession
            }
            (Some(op), Ok(())) => decode_write(cx.peer, origin, op, body),
            (None, Ok(())) => PrepRequest::Refused(ZkError::Unimplemented),
        };
        self.prepare_and_propose(cx, session, cxid, &auth, wanted);
    }

    /// Proposes a transaction that no client has asked for.
    pub(super) fn propose_own<R: ReadStore>(
        &mut self,
        cx: &mut Context<'_, R>,
        session: SessionId,
        wanted: PrepRequest,
    ) {
        self.prepare_and_propose(cx, session, 0, &[], wanted);
    }

    /// Proposes to delete the next container or TTL znode, if one is due.
    pub(super) fn remove_due_container<R: ReadStore>(&mut self, cx: &mut Context<'_, R>) {
        let Some(lead) = &mut self.lead else { return };
        let due = cx.store.read(|state| lead.containers.next_due(&state.tree, &lead.prep, cx.now));
        let Some(path) = due else { return };

        cx.fx.report(|| ProtocolEvent::ContainerRemoved { path: (*path).into() });
        self.propose_own(cx, SessionId::NONE, PrepRequest::DeleteContainer { path: (*path).into() });
    }

    pub(super) fn prepare_and_propose<R: ReadStore>(
        &mut self,
        cx: &mut Context<'_, R>,
        session: SessionId,
        cxid: i32,
        auth: &[Id],
        wanted: PrepRequest,
    ) {
        let now = cx.now;
        let mut state_machine = ServiceStateMachine { service: self, store: cx.store, now };
        let Some(zxid) = cx.peer.next_zxid(now, cx.fx, &mut state_machine) else { return };
        let Some(lead) = &mut self.lead else { return };

        let header = TxnHeader { session, cxid, zxid, time_ms: now.wall_ms };
        let txn = cx.store.read(|state| lead.prep.prepare(&state.tree, header, auth, wanted));
        lead.report_quota(now, cx.fx);
        let encoded = lead.proposals.encode(&txn, lead.prep.in_flight());

        let mut state_machine = ServiceStateMachine { service: self, store: cx.store, now };
        cx.peer.propose(now, cx.fx, &mut state_machine, zxid, encoded);
    }
}

impl LeaderService {
    /// Checks that the session exists, and that its client has not moved to another server.
    fn check_origin(&mut self, origin: Origin, op: Option<OpCode>) -> Result<(), ZkError> {
        match self.tracker.check_owner(origin.session, origin.server) {
            Err(ZkError::SessionExpired) if origin.is_local => Ok(()),
            // For a session that is over, a multi reports the error for each operation, as it does for other errors.
            Err(ZkError::SessionExpired) if op == Some(OpCode::Multi) => Ok(()),
            // As in Apache's server, an older connection of a session may still close it.
            Err(ZkError::SessionMoved) if op == Some(OpCode::CloseSession) => Ok(()),
            checked => checked,
        }
    }

    /// Takes a createSession, whose body is the timeout.
    fn begin_session(&mut self, origin: Origin, body: &[u8], now: Instant) -> PrepRequest {
        let Some(timeout) = body.first_chunk() else { return PrepRequest::Refused(ZkError::MarshallingError) };
        let timeout_ms = i32::from_be_bytes(*timeout);
        // Register the session before its transaction is applied. Suppose that a local session becomes global. Then
        // its first write follows immediately.
        self.tracker.add(origin.session, timeout_ms, Some(origin.server), now);
        PrepRequest::CreateSession { timeout_ms }
    }
}

/// The error for a forwarded write that the ensemble has no room for.
fn check_room(verdict: WriteVerdict) -> Result<(), ZkError> {
    match verdict {
        WriteVerdict::Admit => Ok(()),
        WriteVerdict::DoesNotFit => Err(ZkError::BadArguments),
        // The client's connection should be closed, but it is at a learner. Clients treat this error as if their
        // connection had ended.
        WriteVerdict::TryLater => Err(ZkError::ConnectionLoss),
    }
}

fn decode_write(peer: &Peer, origin: Origin, op: OpCode, body: Bytes) -> PrepRequest {
    match Request::decode(op, body) {
        Ok(request @ Request::Reconfig { .. }) => {
            PrepRequest::Reconfig { members: peer.plan_reconfig(&request).map(Box::new), local: origin.is_local }
        }
        Ok(request) if origin.is_local => PrepRequest::LocalClient(request),
        Ok(request) => PrepRequest::Client(request),
        Err(_) => PrepRequest::Refused(ZkError::MarshallingError),
    }
}
