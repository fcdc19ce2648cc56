//! Answers clients when their transactions are applied or their syncs are complete, and requests snapshots.

use super::create2_in_multi;
use super::read_store::ReadStore;
use super::service::{PendingSync, Service, SyncFor, Waiting, close};
use crate::effect::{CloseReason, Effect, Effects, ToClient};
use crate::id::Zxid;
use crate::protocol_event::ProtocolEvent;
use crate::time::Now;
use crate::tree::replay::Volume;
use crate::wire::client::{Outcome, Response};
use crate::wire::peer::PeerMsg;
use crate::wire::txn::{Txn, TxnBody, TxnHeader};
use crate::zab::Peer;
use alloc::collections::VecDeque;

impl Service {
    /// A transaction of this size was applied. Answers the client here that asked for it, if any.
    pub(super) fn on_applied(
        &mut self,
        store: &impl ReadStore,
        txn: &Txn,
        bytes: usize,
        outcome: Outcome,
        now: Now,
        fx: &mut Effects,
    ) {
        let TxnHeader { session, zxid, .. } = txn.header;
        self.applied = zxid;
        self.trigger.count(Volume { count: 1, bytes });
        if let Some(lead) = &mut self.lead {
            lead.prep.committed(zxid);
        }
        match &txn.body {
            TxnBody::CreateSession { timeout_ms } => {
                fx.report(|| ProtocolEvent::SessionOpened { session, timeout_ms: *timeout_ms });
                let ours = self.opening.remove(&session);
                if let Some(lead) = &mut self.lead {
                    // A session proposed by this leader is already registered. Its timeout restarts now.
                    if !lead.tracker.knows(session) {
                        lead.tracker.add(session, *timeout_ms, None, now.mono);
                    }
                    lead.tracker.restart_timeout(session, now.mono);
                }
                if let Some((conn, mut request)) = ours {
                    request.session = session;
                    self.attach_session(conn, &request, *timeout_ms, fx);
                }
            }
            TxnBody::CloseSession { .. } => {
                fx.report(|| ProtocolEvent::SessionClosed { session });
                if let Some(lead) = &mut self.lead {
                    lead.tracker.remove(session);
                }
                self.remember_closed(session, now);
                // The closeSession of an expired session has number 0, which a client may also use for a write.
                let asked = self.waiting.get(&session).and_then(VecDeque::front).is_some_and(|w| w.closes);
                let answered = asked && self.answer(store, txn, Ok(Response::Empty), fx);
                self.waiting.remove(&session);
                self.granted_timeouts.remove(&session);
                if let Some(conn) = self.connections.remove(&session) {
                    self.sessions.remove(&conn);
                    if !answered {
                        close(fx, conn, CloseReason::SessionEnded(session));
                    }
                }
            }
            _ => {
                self.answer(store, txn, outcome, fx);
            }
        }
    }

    /// Answers the oldest write of a session, if the transaction belongs to it.
    fn answer(&mut self, store: &impl ReadStore, txn: &Txn, mut outcome: Outcome, fx: &mut Effects) -> bool {
        let TxnHeader { session, cxid, zxid, .. } = txn.header;
        let Some(queue) = self.waiting.get_mut(&session) else { return false };
        if queue.front().is_none_or(|w| w.xid != cxid || w.sync || w.is_ready()) {
            return false;
        }
        let Some(Waiting { conn, xid, create2_at, .. }) = queue.pop_front() else { return false };
        create2_in_multi::add_stats(&create2_at, txn, &mut outcome);
        fx.push(Effect::ToClient { conn, msg: ToClient::Reply { xid, zxid, outcome } });
        self.send_ready_replies(store, session, fx);
        true
    }

    /// Leader: accepts a sync. The client's next read must show everything that was committed before the sync. So all
    /// current proposals have to be committed first, and it must be certain that no other leader has committed
    /// anything.
    pub(super) fn on_sync(&mut self, peer: &mut Peer, now: Now, by: SyncFor, fx: &mut Effects) {
        let Some(lead) = &mut self.lead else { return };
        let (after, round) = (peer.sync_point().unwrap_or(Zxid::ZERO), peer.ask_quorum(now.mono, fx));
        lead.syncs.push_back(PendingSync { by, after, round });
    }

    /// Leader: answers the syncs that no longer have to wait.
    pub(super) fn answer_syncs(&mut self, store: &impl ReadStore, peer: &Peer, fx: &mut Effects) {
        if self.pending_syncs() == 0 {
            return;
        }
        let (committed, confirmed) = (peer.state().history.committed(), peer.confirmed_round());
        self.answer_oldest_syncs(store, |sync| sync.after <= committed && sync.round <= confirmed, fx);
    }

    /// Leader: `zxid` is about to be committed. Its quorum also confirms that this server led when the syncs before it
    /// arrived. They are answered first, because learners expect the replies to a session in the order of its requests.
    pub(super) fn answer_syncs_before(&mut self, store: &impl ReadStore, zxid: Zxid, fx: &mut Effects) {
        self.answer_oldest_syncs(store, |sync| sync.after < zxid, fx);
    }

    pub(super) fn answer_oldest_syncs(
        &mut self,
        store: &impl ReadStore,
        is_due: impl Fn(&PendingSync) -> bool,
        fx: &mut Effects,
    ) {
        while let Some(sync) = self.lead.as_mut().and_then(|lead| lead.syncs.pop_front_if(|sync| is_due(sync))) {
            match sync.by {
                SyncFor::Own(asked) => self.on_sync_done(store, asked, fx),
                SyncFor::Learner(conn) => fx.push(Effect::Send { conn, msg: PeerMsg::Sync }),
            }
        }
    }

    // ---- snapshots ----

    pub(super) fn maybe_compact(&mut self, peer: &Peer, fx: &mut Effects) {
        // The next leader may have the end of a tentative tree removed, which a snapshot doesn't allow.
        if self.compacting || self.serving.is_none() || peer.is_tree_tentative() {
            return;
        }
        // Recordings and saved runs of other drivers have the earlier thresholds.
        let is_due =
            if peer.state().history.streams_snapshots { self.trigger.is_late() } else { self.trigger.is_due() };
        let wanted = peer.wanted_snapshot();
        if !is_due && wanted.is_none() {
            return;
        }
        let state = peer.state();
        let upto = state.history.committed().min(state.durable());
        if self.compacted.is_some_and(|compacted| upto <= compacted) {
            // The disk hangs. The next snapshot is due when there is something new to put into it.
            return;
        }
        if !is_due && wanted.is_some_and(|wanted| wanted > upto) {
            return;
        }
        (self.compacting, self.compacted) = (true, Some(upto));
        self.trigger.reset(&mut self.rng);
        fx.push(Effect::Compact { upto });
    }

    /// Counts the part of the log on disk that is not in a snapshot yet.
    pub(super) fn count_replayed(&mut self, replayed: Volume) {
        self.trigger.count(replayed);
    }

    pub(super) fn on_compacted(&mut self, _upto: Zxid) {
        self.compacting = false;
    }
}
