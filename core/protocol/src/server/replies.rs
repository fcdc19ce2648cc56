//! Answers clients when their transactions are applied or their syncs are complete, and requests snapshots.
//!
//! A session gets its replies in the order of its requests. Each request waits in the session's queue in
//! `Service::waiting` until its reply is known and all earlier requests are answered. A *sync* here is the client's
//! request of that name, not a write to the disk.

use super::read_store::ReadStore;
use super::service::{OwnSync, PendingSync, Service, SyncFor, Waiting, close};
use super::{create2, moves};
use crate::config::BrokenRule;
use crate::effect::{CloseReason, Effect, Effects, ToClient};
use crate::id::{SessionId, Zxid};
use crate::protocol_event::ProtocolEvent;
use crate::time::Now;
use crate::tree::replay::Volume;
use crate::wire::client::{ConnectRequest, Outcome, Response};
use crate::wire::peer::PeerMsg;
use crate::wire::txn::{Txn, TxnBody, TxnHeader};
use crate::zab::Peer;
use alloc::collections::VecDeque;

impl Service {
    /// `txn`, whose encoded size is `bytes`, was applied. Answers its client, if that is a client of this server.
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

        match txn.body {
            TxnBody::CreateSession { timeout_ms } => self.on_session_opened(session, timeout_ms, now, fx),
            TxnBody::CloseSession { .. } => self.on_session_closed(store, txn, now, fx),
            TxnBody::Error { .. } if moves::is_move(&txn.header) => self.on_move_applied(&txn.header),
            // The write stays in its queue, and is forwarded again.
            _ if self.is_holding() && self.config.broken == Some(BrokenRule::RepeatWrites) => {}
            _ => {
                self.answer(store, txn, outcome, fx);
            }
        }
    }

    fn on_session_opened(&mut self, session: SessionId, timeout_ms: i32, now: Now, fx: &mut Effects) {
        fx.report(|| ProtocolEvent::SessionOpened { session, timeout_ms });
        if let Some(lead) = &mut self.lead {
            // A session proposed by this leader is already registered. Its timeout restarts now.
            if !lead.tracker.knows(session) {
                lead.tracker.add(session, timeout_ms, None, now.mono);
            }
            lead.tracker.restart_timeout(session, now.mono);
        }

        if let Some((conn, request)) = self.opening.remove(&session) {
            self.attach_session(conn, &ConnectRequest { session, ..request }, timeout_ms, fx);
        }
    }

    fn on_session_closed(&mut self, store: &impl ReadStore, txn: &Txn, now: Now, fx: &mut Effects) {
        let session = txn.header.session;
        fx.report(|| ProtocolEvent::SessionClosed { session });
        if let Some(lead) = &mut self.lead {
            lead.tracker.remove(session);
        }
        self.remember_closed(session, now);

        // When the leader expires a session, the closeSession has request number 0. A waiting write may have that
        // number too, so the number alone doesn't show that the client has asked for the close.
        let oldest = self.waiting.get(&session).and_then(VecDeque::front);
        let client_has_asked = oldest.is_some_and(|waiting| waiting.closes);
        let is_answered = if client_has_asked { self.answer(store, txn, Ok(Response::Empty), fx) } else { false };

        let Some(conn) = self.forget_session(session) else { return };
        // After the reply to a closeSession, the connection closes by itself.
        if !is_answered {
            close(fx, conn, CloseReason::SessionEnded(session));
        }
    }

    /// Answers the oldest waiting request of the transaction's session, if `txn` was made from that request. Returns
    /// whether it has answered.
    fn answer(&mut self, store: &impl ReadStore, txn: &Txn, mut outcome: Outcome, fx: &mut Effects) -> bool {
        let TxnHeader { session, cxid, zxid, .. } = txn.header;
        let Some(queue) = self.waiting.get_mut(&session) else { return false };
        let Some(oldest) = queue.pop_front_if(|waiting| waiting.awaits_txn(cxid)) else { return false };

        create2::add_stats(&oldest.create2_at, txn, &mut outcome);
        fx.push(Effect::ToClient { conn: oldest.conn, msg: ToClient::Reply { xid: oldest.xid, zxid, outcome } });
        self.send_ready_replies(store, session, fx);
        true
    }

    /// Adds a request to the unanswered ones of its session, and sends all replies that are ready.
    pub(super) fn wait(&mut self, store: &impl ReadStore, session: SessionId, waiting: Waiting, fx: &mut Effects) {
        self.waiting.entry(session).or_default().push_back(waiting);
        self.send_ready_replies(store, session, fx);
    }

    /// Sends the oldest replies of a session that no longer wait for anything.
    pub(super) fn send_ready_replies(&mut self, store: &impl ReadStore, session: SessionId, fx: &mut Effects) {
        while let Some(queue) = self.waiting.get_mut(&session) {
            let Some(ready) = queue.pop_front_if(|waiting| waiting.is_ready()) else {
                if queue.is_empty() {
                    self.waiting.remove(&session);
                }
                return;
            };

            let Waiting { conn, xid, closes, ready_reply, read, .. } = ready;
            let read_reply = read.map(|read| store.read(|state| state.answer_submitted(conn, session, *read)));
            if let Some(outcome) = ready_reply.or(read_reply) {
                fx.push(Effect::ToClient { conn, msg: ToClient::Reply { xid, zxid: self.applied, outcome } });
            }
            if closes {
                self.end_local(session, fx);
            }
        }
    }

    // ---- syncs ----

    /// The leader has confirmed a sync of this server's client. The reply still waits for the earlier requests of the
    /// session, because a connection expects replies in order.
    pub(super) fn on_sync_done(&mut self, store: &impl ReadStore, asked: OwnSync, fx: &mut Effects) {
        let OwnSync { session, conn, xid, path } = asked;
        let queue = self.waiting.get_mut(&session);
        let place = queue.and_then(|queue| queue.iter_mut().find(|waiting| waiting.is_open_sync(conn, xid)));
        // If the request is no longer in the queue, its session and connection have ended.
        if let Some(waiting) = place {
            waiting.ready_reply = Some(Ok(Response::Path(path)));
            self.send_ready_replies(store, session, fx);
        }
    }

    /// Leader: accepts a sync. The client's next read must show everything that was committed before the sync. So all
    /// current proposals have to be committed first, and it must be certain that no other leader has committed
    /// anything.
    pub(super) fn on_sync(&mut self, peer: &mut Peer, now: Now, by: SyncFor, fx: &mut Effects) {
        let Some(lead) = &mut self.lead else { return };
        let after = peer.sync_point().unwrap_or(Zxid::ZERO);
        let round = peer.ask_quorum(now.mono, fx);
        lead.syncs.push_back(PendingSync { by, after, round });
    }

    /// Leader: answers the syncs that no longer have to wait.
    pub(super) fn answer_syncs(&mut self, store: &impl ReadStore, peer: &Peer, fx: &mut Effects) {
        if self.pending_syncs() == 0 {
            return;
        }
        let committed = peer.state().history.committed();
        let confirmed = peer.confirmed_round();
        self.answer_oldest_syncs(store, |sync| sync.after <= committed && sync.round <= confirmed, fx);
    }

    /// Leader: `zxid` is about to be committed. Answers the syncs that arrived before `zxid` was proposed: the quorum
    /// for `zxid` proves that this server still led then. They are answered before the COMMIT is sent, because learners
    /// expect the replies to a session in the order of its requests.
    pub(super) fn answer_syncs_before(&mut self, store: &impl ReadStore, zxid: Zxid, fx: &mut Effects) {
        self.answer_oldest_syncs(store, |sync| sync.after < zxid, fx);
    }

    fn answer_oldest_syncs(&mut self, store: &impl ReadStore, is_due: impl Fn(&PendingSync) -> bool, fx: &mut Effects) {
        while let Some(lead) = &mut self.lead
            && let Some(sync) = lead.syncs.pop_front_if(|sync| is_due(sync))
        {
            match sync.by {
                SyncFor::Own(asked) => self.on_sync_done(store, asked, fx),
                SyncFor::Learner(conn) => fx.push(Effect::Send { conn, msg: PeerMsg::Sync }),
            }
        }
    }

    // ---- snapshots ----

    /// Asks for a snapshot if one is due, or if a learner waits for one.
    pub(super) fn maybe_compact(&mut self, peer: &Peer, fx: &mut Effects) {
        // A tentative tree has the whole log applied for read-only service, perhaps with uncommitted transactions. The
        // next leader may have those truncated, which is impossible once they are in a snapshot.
        if self.compacting || self.serving.is_none() || peer.is_tree_tentative() {
            return;
        }

        // A driver that streams snapshots uses the higher thresholds of `is_late`. Other drivers have those of
        // `is_due`, as Apache's server does.
        let is_due =
            if peer.state().history.streams_snapshots { self.trigger.is_late() } else { self.trigger.is_due() };
        let wanted = peer.wanted_snapshot();
        if !is_due && wanted.is_none() {
            return;
        }

        let state = peer.state();
        let upto = state.history.committed().min(state.durable());
        if self.compacted.is_some_and(|compacted| upto <= compacted) {
            // Nothing has become both committed and durable since the last snapshot, for example because the disk
            // hangs. Wait until there is something new to put into a snapshot.
            return;
        }
        if !is_due && wanted.is_some_and(|wanted| wanted > upto) {
            // This snapshot would end before the transaction that the learner needs.
            return;
        }

        self.compacting = true;
        self.compacted = Some(upto);
        self.trigger.reset(&mut self.rng);
        fx.push(Effect::Compact { upto });
    }

    /// Counts the part of the log on disk that is not in a snapshot yet.
    pub(super) fn count_replayed(&mut self, replayed: Volume) {
        self.trigger.count(replayed);
    }

    pub(super) fn on_compacted(&mut self) {
        self.compacting = false;
    }
}
