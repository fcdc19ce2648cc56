//! Brings a learner up to date that lacks more than the leader has in memory.
//!
//! The driver sends it a snapshot or the older part of the log. `synchronization.rs` then sends the rest from memory.

use super::Leader;
use super::learners::{LOAD_TIME_FACTOR, LearnerProgress};
use super::synchronization::InitialHistory;
use crate::effect::{DropReason, Effect};
use crate::id::{ConnId, Zxid};
use crate::protocol_event::{ProtocolEvent, SyncKind};
use crate::zab::state::{PeerState, StepContext};
use crate::zab::sync::{HistoryFault, HistoryRequest, plan};
use alloc::vec::Vec;

impl Leader {
    /// Asks the driver to send a learner history.
    pub(super) fn send_from_disk(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        request: HistoryRequest,
        cx: &mut StepContext<'_>,
    ) {
        let Some(learner) = self.learners.get_mut(&conn) else { return };
        let Some(last) = learner.step.end_of_log() else { return };
        let (HistoryRequest::Begin { upto, .. } | HistoryRequest::Continue { upto, .. }) = request;

        learner.step = LearnerProgress::FromDisk { last, upto };
        learner.heard = cx.now.mono;
        learner.is_applying_history = true;
        learner.transfer_began.get_or_insert(cx.now.mono);

        cx.fx.push(Effect::SendHistory { conn, request });
        self.update_history_hold(state);
    }

    /// The driver has found history on the disk for a learner.
    pub(in crate::zab) fn on_history_begun(
        &self,
        state: &PeerState,
        conn: ConnId,
        kind: SyncKind,
        cx: &mut StepContext<'_>,
    ) {
        let Some(learner) = self.learners.get(&conn) else { return };
        let LearnerProgress::FromDisk { last, .. } = learner.step else { return };

        let oldest = state.history.first().unwrap_or(state.history.base());
        cx.fx.report(|| ProtocolEvent::SyncsFromDisk { learner: learner.server, kind, learner_last: last, oldest });
    }

    /// A learner has been sent history from the disk, up to `upto`.
    pub(in crate::zab) fn on_history_sent(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        upto: Zxid,
        cx: &mut StepContext<'_>,
    ) {
        let Some(learner) = self.learners.get_mut(&conn) else { return };
        let LearnerProgress::FromDisk { .. } = learner.step else { return };

        // Only the driver knows the size, so the time of the transfer stands for it.
        learner.transfer_time = learner.transfer_began.map(|began| cx.now.mono.since(began));
        if learner.transfer_time.is_some_and(|time| time > state.config.sync_time() / LOAD_TIME_FACTOR) {
            learner.has_much_data = true;
        }

        // Suppose that clients have written much during the transfer. Memory then no longer reaches back to its end.
        if upto < state.history.base() {
            let request = HistoryRequest::Continue { after: upto, upto: state.history.handover(state.synced) };
            self.send_from_disk(state, conn, request, cx);
        } else {
            self.send_rest_of_history(state, conn, upto, cx);
            self.update_history_hold(state);
        }
    }

    /// The disk doesn't have what a learner needs.
    pub(in crate::zab) fn on_history_failed(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        why: HistoryFault,
        cx: &mut StepContext<'_>,
    ) {
        let is_established = self.established().is_some();
        let Some(learner) = self.learners.get_mut(&conn) else { return };
        let LearnerProgress::FromDisk { last, .. } = learner.step else { return };
        if why != HistoryFault::NotThere {
            // The next learner gets the state from memory.
            state.history.disk_failed();
        }

        match why {
            // The learner has got a part, and nothing can continue that.
            HistoryFault::Interrupted => self.drop_learner(conn, DropReason::HistoryUnreadable, cx),
            // The next snapshot will do. Writing a large state from memory would block all clients.
            HistoryFault::NotThere if is_established => {
                learner.step =
                    LearnerProgress::AwaitsSnapshot { last, needed: state.history.committed(), since: cx.now.mono };
            }
            HistoryFault::NotThere | HistoryFault::Unreadable => self.send_state_from_memory(state, conn, last, cx),
        }
        self.update_history_hold(state);
    }

    /// The last transaction that the next snapshot must cover, if a learner waits for one.
    pub(in crate::zab) fn wanted_snapshot(&self) -> Option<Zxid> {
        let needed = self.learners.values().filter_map(|learner| match learner.step {
            LearnerProgress::AwaitsSnapshot { needed, .. } => Some(needed),
            _ => None,
        });
        needed.max()
    }

    /// Sends the state to learners that wait for a snapshot: from the disk if the snapshot is finished, or from memory
    /// if the learner might otherwise give up.
    pub(in crate::zab) fn send_awaited_snapshots(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) {
        let patience = state.config.init_time() / 2;
        let waiting: Vec<_> = self.learners.iter().map(|(conn, learner)| (*conn, learner.step)).collect();
        for (conn, step) in waiting {
            let LearnerProgress::AwaitsSnapshot { last, needed, since } = step else { continue };
            if state.history.on_disk().is_some_and(|on_disk| on_disk.snapshot >= needed) {
                let upto = state.history.base();
                let request = HistoryRequest::Begin { last: None, snapshot: Some(needed), upto };
                self.send_from_disk(state, conn, request, cx);
            } else if since + patience < cx.now.mono {
                self.send_state_from_memory(state, conn, last, cx);
            }
        }
    }

    /// Keeps in memory the transactions that follow what learners are being sent from the disk.
    pub(super) fn update_history_hold(&self, state: &mut PeerState) {
        let needed = self.learners.values().filter_map(|learner| match learner.step {
            LearnerProgress::FromDisk { upto, .. } => Some(upto),
            _ => None,
        });
        state.history.hold(needed.min());
    }

    fn send_state_from_memory(&mut self, state: &PeerState, conn: ConnId, last: Zxid, cx: &mut StepContext<'_>) {
        let Some(InitialHistory { committed, .. }) = self.initial_history(state) else { return };
        let plan = plan(last, &state.history, committed);
        self.send_from_memory(state, conn, &plan, last, cx);
    }
}
