//! Keeps the clients of a server through a short election (`keepClients`). That time is the *hold*.
//!
//! 1. The server loses its leader. The driver pauses the connections, so their clients see a silent server.
//! 2. A client's connection is closed a third of its session timeout after the last sign of the leader. No leader lets a
//!    session expire sooner than a whole timeout after it has lost the session's server, or after its own election. So a
//!    client hears of the trouble long before another one can get its lock.
//! 3. The server joins the next epoch, and applies what it has missed. That fires watches and answers writes as usual.
//! 4. It *claims* the sessions at the new leader, which refuses those that have ended or moved.
//! 5. It forwards the requests again that are still unanswered (`in_flight.rs`), and the driver resumes the connections.
//!
//! In any doubt, the server closes the connection. [`NotKept`] lists the cases.

use super::context::Context;
use super::hold_state::{Hold, OpenClaim};
use super::read_store::ReadStore;
use super::service::{Service, close};
use crate::collections::BTreeMap;
use crate::config::BrokenRule;
use crate::effect::{CloseReason, Effect, Effects, Serving};
use crate::id::{ClientConnId, ConnId, Epoch, SessionId};
use crate::input::Submission;
use crate::processor::Owner;
use crate::protocol_event::{NotKept, ProtocolEvent};
use crate::time::Instant;
use crate::wire::peer::PeerMsg;
use alloc::vec::Vec;
use core::time::Duration;

/// A client waits for its session timeout divided by this.
const TIMEOUT_DIVISOR: u32 = 3;

/// The most sessions in one CLAIM. They take 120 KB, which is far below the limit of a packet.
const MAX_CLAIMED_SESSIONS: usize = 10_000;

impl Service {
    /// Whether the server has no leader, but keeps its clients.
    pub fn is_holding(&self) -> bool {
        self.hold.is_some()
    }

    pub(super) fn hold_deadline(&self) -> Option<Instant> {
        self.hold.as_ref().map(|hold| hold.review_at)
    }

    // ---- without a leader ----

    /// An established role has ended. `heard_at` is the last sign of a working leader.
    pub(super) fn on_leader_lost<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, heard_at: Result<Instant, NotKept>) {
        match (heard_at, self.serving) {
            (Ok(heard_at), Some(serving)) => self.begin_hold(cx, serving.epoch, heard_at),
            // The new leader has gone before it has answered the claim. The clients' time is still that of the old one.
            (Ok(_), None) => {
                if let Some(hold) = &mut self.hold {
                    hold.claim = None;
                }
            }
            (Err(why), _) => {
                self.report_not_kept(self.connections.len(), why, cx.fx);
                self.stop_serving(cx.store, cx.fx);
            }
        }
    }

    fn begin_hold<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, epoch: Epoch, heard_at: Instant) {
        self.serving = None;
        self.lead = None;
        self.forwarded_syncs.clear();
        self.hold = Some(Hold {
            epoch,
            heard_at,
            handshakes_end: cx.now.mono + self.hold_time(self.config.min_session_ms),
            review_at: cx.now.mono,
            deferred: self.take_open_handshakes(),
            is_tree_replaced: false,
            claim: None,
        });

        cx.fx.push(Effect::Hold);
        if !self.connections.is_empty() {
            cx.fx.report(|| ProtocolEvent::ClientsHeld { count: self.connections.len() });
        }
        self.review_hold(cx);
    }

    /// The handshakes that the old leader has not answered. They begin again under the next one.
    fn take_open_handshakes(&mut self) -> BTreeMap<ClientConnId, Vec<Submission>> {
        let opening = core::mem::take(&mut self.opening).into_values();
        let revalidating = core::mem::take(&mut self.revalidating).into_values().flatten();
        let revalidating = revalidating.filter_map(|(conn, request, _)| Some((conn?, request)));
        opening.chain(revalidating).map(|(conn, request)| (conn, Vec::from([Submission::Connect(request)]))).collect()
    }

    /// How long a client with this session timeout waits for a leader.
    fn hold_time(&self, timeout_ms: i32) -> Duration {
        if self.config.broken == Some(BrokenRule::EndlessHold) {
            return Duration::from_millis(u32::MAX.into());
        }

        // A server that is cut off silently closes its connections after `syncLimit`. A hold must not end later.
        let timeout = Duration::from_millis(timeout_ms.unsigned_abs().into());
        (timeout / TIMEOUT_DIVISOR).min(self.config.sync_time())
    }

    /// The timeout of each connected session. A new leader starts with the one with which a session was opened, so that
    /// counts if it is shorter than the one of the connection.
    fn shortest_timeouts(&self, store: &impl ReadStore) -> Vec<(SessionId, i32)> {
        store.read(|state| {
            let shortest = |(session, granted_ms): (SessionId, i32)| {
                (session, granted_ms.min(state.tree.session_timeout(session).unwrap_or(granted_ms)))
            };
            self.connected_timeouts().map(shortest).collect()
        })
    }

    fn connected_timeouts(&self) -> impl Iterator<Item = (SessionId, i32)> + '_ {
        let granted = self.granted_timeouts.iter().map(|(session, timeout_ms)| (*session, *timeout_ms));
        granted.filter(|(session, _)| self.connections.contains_key(session))
    }

    /// Keeps a handshake or a request until there is a leader.
    pub(super) fn defer<R>(&mut self, cx: &mut Context<'_, R>, conn: ClientConnId, request: Submission) {
        let Some(hold) = &mut self.hold else { return };
        if cx.now.mono < hold.handshakes_end || self.sessions.contains_key(&conn) {
            hold.deferred.entry(conn).or_default().push(request);
        } else {
            close(cx.fx, conn, CloseReason::NotServing);
        }
    }

    /// Closes the connections whose time is over, and ends the hold with the last one.
    pub(super) fn review_hold<R: ReadStore>(&mut self, cx: &mut Context<'_, R>) {
        let now = cx.now.mono;
        let Some(&Hold { heard_at, handshakes_end, review_at, is_tree_replaced, claim, .. }) = self.hold.as_ref()
        else {
            return;
        };
        if is_tree_replaced {
            self.end_hold(cx, NotKept::Snapshot);
            return;
        }
        if now < review_at {
            return;
        }

        let ends = self.shortest_timeouts(cx.store).into_iter();
        let ends = ends.map(|(session, timeout_ms)| (session, heard_at + self.hold_time(timeout_ms)));
        let (over, waiting): (Vec<_>, Vec<_>) = ends.partition(|(_, end)| *end <= now);
        self.let_go(over.into_iter().map(|(session, _)| session).collect(), NotKept::NoNewLeader, cx.fx);
        if handshakes_end <= now {
            self.refuse_handshakes(cx.fx);
        }

        let next = waiting.iter().map(|(_, end)| *end).chain([handshakes_end]).filter(|end| *end > now).min();
        match (next, &mut self.hold, claim) {
            (Some(next), Some(hold), _) => hold.review_at = next,
            // There is a leader, and nobody is left to wait for its answer.
            (_, _, Some(claim)) => self.resume(cx, claim.serving),
            (_, _, None) => self.stop_serving(cx.store, cx.fx),
        }
    }

    fn refuse_handshakes(&mut self, fx: &mut Effects) {
        let Some(hold) = &mut self.hold else { return };
        let new: Vec<_> = hold.deferred.keys().copied().filter(|conn| !self.sessions.contains_key(conn)).collect();
        for conn in new {
            hold.forget(conn);
            close(fx, conn, CloseReason::NotServing);
        }
    }

    /// Closes all connections, if the server holds them.
    pub(super) fn end_hold<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, why: NotKept) {
        if self.is_holding() {
            self.report_not_kept(self.connections.len(), why, cx.fx);
            self.stop_serving(cx.store, cx.fx);
        }
    }

    /// Closes the connections of these sessions.
    fn let_go(&mut self, sessions: Vec<SessionId>, why: NotKept, fx: &mut Effects) {
        let conns: Vec<_> = sessions.iter().filter_map(|session| self.connections.get(session).copied()).collect();
        self.report_not_kept(conns.len(), why, fx);
        for conn in conns {
            self.forget_conn(conn);
            close(fx, conn, CloseReason::NotServing);
        }
    }

    fn report_not_kept(&self, count: usize, why: NotKept, fx: &mut Effects) {
        if count > 0 {
            fx.report(|| ProtocolEvent::ClientsNotKept { count, why });
        }
    }

    // ---- with the next leader ----

    /// This server leads or has joined a leader. It serves at once, unless it has to claim sessions first.
    pub(super) fn on_leader_found<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, serving: Serving) {
        let Some(hold) = &self.hold else {
            self.start_serving(serving, cx.fx);
            return;
        };

        if let Some(why) = self.obstacle_to_claim(cx, hold.epoch, serving) {
            self.let_go(self.connections.keys().copied().collect(), why, cx.fx);
        }
        let moved = self.abandoned.iter().filter_map(|conn| self.sessions.get(conn).copied());
        self.let_go(moved.collect(), NotKept::SessionGone, cx.fx);

        // Only this server knows its local sessions.
        let global = self.connected_timeouts().filter(|(session, _)| !self.local.sessions.knows(*session));
        let sessions: Vec<_> = global.collect();
        if self.lead.is_some() || sessions.is_empty() {
            let refused = self.grant_claim(sessions, Owner::Local, cx.now.mono);
            self.let_go(refused.iter().map(|(session, _)| *session).collect(), NotKept::SessionGone, cx.fx);
            self.resume(cx, serving);
        } else {
            self.send_claim(cx, &sessions, serving);
        }
    }

    /// Why no client of the epoch `before` can go on under this leader. `None` if they may.
    fn obstacle_to_claim<R>(&self, cx: &Context<'_, R>, before: Epoch, serving: Serving) -> Option<NotKept> {
        // In the same epoch, a forwarded write may still be committed. And in an epoch in between, a client may have
        // moved to another server without a trace in the history.
        if serving.epoch.0 != before.0 + 1 {
            return Some(NotKept::OtherEpoch);
        }
        if self.lead.is_some() {
            return self.config.leader_refuses_clients.then_some(NotKept::LeaderDoesNotServe);
        }
        if cx.peer.state().takes_claims(serving.leader) { None } else { Some(NotKept::UnsupportedLeader) }
    }

    fn send_claim<R>(&mut self, cx: &mut Context<'_, R>, sessions: &[(SessionId, i32)], serving: Serving) {
        let Some(hold) = &mut self.hold else { return };
        let packets = sessions.chunks(MAX_CLAIMED_SESSIONS);
        hold.claim = Some(OpenClaim { serving, unanswered_packets: packets.len() });
        for sessions in packets {
            cx.peer.send_to_leader(cx.fx, PeerMsg::Claim { sessions: sessions.to_vec() });
        }
    }

    /// Leader: a learner claims sessions.
    pub(super) fn on_claim<R>(&mut self, cx: &mut Context<'_, R>, learner: ConnId, sessions: Vec<(SessionId, i32)>) {
        let refused = self.grant_claim(sessions, Owner::Conn(learner), cx.now.mono);
        cx.peer.send_to_learner(cx.fx, learner, PeerMsg::Claimed { refused });
    }

    /// Leader: gives `owner` the sessions that are alive and have no other server. Returns the rest.
    fn grant_claim(
        &mut self,
        mut sessions: Vec<(SessionId, i32)>,
        owner: Owner,
        now: Instant,
    ) -> Vec<(SessionId, i32)> {
        if let Some(lead) = &mut self.lead {
            sessions.retain(|(session, timeout_ms)| !lead.tracker.claim(*session, *timeout_ms, owner, now));
        }
        sessions
    }

    /// Learner: the leader has answered a packet of the claim.
    pub(super) fn on_claimed<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, refused: &[(SessionId, i32)]) {
        let Some(Hold { claim: Some(claim), .. }) = &mut self.hold else { return };
        claim.unanswered_packets -= 1;
        let OpenClaim { serving, unanswered_packets } = *claim;

        self.let_go(refused.iter().map(|(session, _)| *session).collect(), NotKept::SessionGone, cx.fx);
        if unanswered_packets == 0 {
            self.resume(cx, serving);
        }
    }

    /// Ends the hold, and goes on with the clients that are left.
    fn resume<R: ReadStore>(&mut self, cx: &mut Context<'_, R>, serving: Serving) {
        let Some(hold) = self.hold.take() else { return };
        self.granted_timeouts.retain(|session, _| self.connections.contains_key(session));
        if !self.connections.is_empty() {
            cx.fx.report(|| ProtocolEvent::ClientsKept { count: self.connections.len() });
        }

        self.start_serving(serving, cx.fx);
        self.forward_again(cx);
        for (conn, requests) in hold.deferred {
            for request in requests {
                self.on_submission(cx, conn, request);
            }
        }
    }
}
