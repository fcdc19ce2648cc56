//! What the rest of the server asks of Zab: to propose transactions, and to pass packets between leader and learners.

use crate::config::BrokenRule;
use crate::effect::{Effect, Effects, HaltReason};
use crate::id::{ConnId, ServerId, SessionId, Zxid};
use crate::protocol_event::StandDown;
use crate::time::Now;
use crate::wire::peer::PeerMsg;
use crate::zab::{Peer, PeerEvent, Role, StateMachine};
use alloc::format;
use alloc::vec::Vec;
use bytes::Bytes;

impl Peer {
    /// The zxid of the next proposal, or `None` unless this server leads and is in broadcast. If the counter is used
    /// up, the leader stands down.
    pub fn next_zxid(&mut self, now: Now, fx: &mut Effects, state_machine: &mut dyn StateMachine) -> Option<Zxid> {
        let Role::Leading(leader) = &self.role else { return None };
        if self.halted || !leader.may_propose() || self.drops_requests() {
            return None;
        }

        let Some(zxid) = leader.next_zxid() else {
            // The next epoch counts from 1 again.
            self.with_context(now, fx, state_machine, |peer, cx| peer.stand_down(StandDown::CounterUsedUp, cx));
            return None;
        };
        if zxid <= self.state.history.last() {
            // Only a broken rule gives a leader an epoch that is older than its log.
            let what = format!("the leader's next zxid {zxid} is not after {}", self.state.history.last());
            self.with_context(now, fx, state_machine, |peer, cx| peer.halt(HaltReason::Invariant(what), cx));
            return None;
        }
        Some(zxid)
    }

    /// Proposes a transaction with the zxid that [`Peer::next_zxid`] has just returned.
    ///
    /// # Panics
    /// If that is not the next zxid.
    pub fn propose(
        &mut self,
        now: Now,
        fx: &mut Effects,
        state_machine: &mut dyn StateMachine,
        zxid: Zxid,
        txn: Bytes,
    ) {
        self.with_context(now, fx, state_machine, |peer, cx| {
            let Role::Leading(leader) = &mut peer.role else { return };
            assert!(leader.may_propose(), "a proposal outside the broadcast");
            assert_eq!(leader.next_zxid(), Some(zxid), "a proposal out of order");
            leader.propose(&mut peer.state, zxid, txn, cx);
        });
    }

    /// While leading: the last proposal that is not committed yet. A sync has to wait for it.
    pub fn sync_point(&self) -> Option<Zxid> {
        match &self.role {
            Role::Leading(leader) => leader.outstanding().next_back().map(|(zxid, _)| zxid),
            Role::Looking(_) | Role::Learning(_) => None,
        }
    }

    /// Sends a packet to the leader. Returns `false` if there is no leader.
    pub fn send_to_leader(&mut self, fx: &mut Effects, msg: PeerMsg) -> bool {
        let Role::Learning(learner) = &self.role else { return false };
        if learner.established().is_none() {
            return false;
        }
        let Some(conn) = learner.connection() else { return false };
        fx.push(Effect::Send { conn, msg });
        true
    }

    /// Sends a packet to a learner, if it is still connected.
    pub fn send_to_learner(&mut self, fx: &mut Effects, conn: ConnId, msg: PeerMsg) {
        if let Role::Leading(leader) = &self.role
            && leader.has_learner_on(conn)
        {
            fx.push(Effect::Send { conn, msg });
        }
    }

    /// While leading: the learner at the other end of a connection.
    pub(crate) fn learner_on(&self, conn: ConnId) -> Option<ServerId> {
        let Role::Leading(leader) = &self.role else { return None };
        leader.learner_connections().find(|(other, _)| *other == conn).map(|(_, server)| server)
    }

    /// Records that a session was heard from here. The next answer to a ping reports it to the leader.
    pub fn touch(&mut self, session: SessionId, timeout_ms: i32) {
        self.state.touched.insert(session, timeout_ms);
    }

    /// A session continues on a new connection with another timeout. The next report to the leader must not contain the
    /// old one.
    pub fn set_session_timeout(&mut self, session: SessionId, timeout_ms: i32) {
        if let Some(told) = self.state.touched.get_mut(&session) {
            *told = timeout_ms;
        }
    }

    /// Takes the events for the service since the last call.
    pub fn take_events(&mut self) -> Vec<PeerEvent> {
        core::mem::take(&mut self.events)
    }

    /// Takes the oldest event. There is rarely more than one, and the list keeps its memory.
    pub(crate) fn next_event(&mut self) -> Option<PeerEvent> {
        if self.events.is_empty() {
            return None;
        }
        Some(self.events.remove(0))
    }

    /// The driver can send learners history from the disk, where `snapshot` is the newest snapshot.
    pub(crate) fn offer_disk(&mut self, snapshot: Zxid) {
        self.state.history.offer_disk(snapshot);
    }

    /// The driver sends learners snapshots from memory.
    pub(crate) fn offer_snapshot_streams(&mut self) {
        self.state.history.streams_snapshots = true;
    }

    /// While leading: the last transaction that a new snapshot has to cover, if a learner waits for one.
    pub(crate) fn wanted_snapshot(&self) -> Option<Zxid> {
        if let Role::Leading(leader) = &self.role { leader.wanted_snapshot() } else { None }
    }

    /// Disables or restores a protocol rule, for the simulator.
    pub fn break_rule(&mut self, rule: Option<BrokenRule>) {
        self.state.config.broken = rule;
    }
}
