//! Synchronisation, the paper's phase 2: a quorum takes over the leader's history, which commits it.
//!
//! The paper's NEWLEADER carries that history. Here each learner first gets what it lacks ([`crate::zab::sync`]), and
//! NEWLEADER marks the end. UPTODATE is the paper's COMMIT-LD.

use super::learners::LearnerProgress;
use super::{Leader, LeaderStep};
use crate::collections::BTreeSet;
use crate::id::{ConnId, Epoch, ServerId, Zxid};
use crate::protocol_event::{ProtocolEvent, SyncKind};
use crate::wire::peer::PeerMsg;
use crate::zab::state::{PeerEvent, PeerState, StepContext};
use crate::zab::sync::{SyncPlan, from_disk, plan};
use alloc::vec::Vec;

/// A smaller state is loaded too quickly to explain a silence.
const LARGE_STATE_BYTES: usize = 1 << 20;

/// What a learner takes over when it joins.
#[derive(Clone, Copy)]
pub(super) struct InitialHistory {
    epoch: Epoch,
    /// Everything up to here is committed once the learner gets UPTODATE.
    pub(super) committed: Zxid,
}

impl Leader {
    /// Step l.2.1: when a quorum has promised, makes this leader's history that of the new epoch, and sends it.
    pub(super) fn try_begin_synchronization(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) {
        let LeaderStep::Agreeing { epoch, promised } = &self.step else { return };
        let epoch = *epoch;

        // Suppose that the old leader is still running. Until a quorum refuses it, it can commit transactions that this
        // history lacks. So no history may change before that. (`covers_shorter_lists` asks the same of other member lists,
        // during a rolling restart: see `extras/members/member_lists.rs`.)
        if !state.members.has_quorum(promised) || !state.covers_shorter_lists(promised) {
            return;
        }
        cx.fx.report(|| ProtocolEvent::EpochAgreed { epoch, by: promised.iter().copied().collect() });

        // For the extras: note that this history has several voters, and settle which members the new epoch begins with.
        if state.members.voters().len() > 1 {
            state.record_other_voters();
        }
        state.discard_unconfirmed_config(cx);
        state.propose_initial_config(epoch, cx);

        let lsn = state.begin_epoch(epoch, cx.fx);
        self.deadline = cx.now.mono + state.config.init_time();
        self.step = LeaderStep::Synchronization { epoch, lsn, synced_voters: BTreeSet::new() };
        self.synchronize_all(state, cx);
    }

    /// Sends the history to the learners that have promised and still wait for it.
    fn synchronize_all(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) {
        let connections: Vec<_> = self.connections().collect();
        for conn in connections {
            self.synchronize(state, conn, cx);
        }
    }

    /// Sends a learner what its log lacks, if it waits for that.
    pub(super) fn synchronize(&mut self, state: &mut PeerState, conn: ConnId, cx: &mut StepContext<'_>) {
        let is_established = self.established().is_some();
        let Some(InitialHistory { committed, .. }) = self.initial_history(state) else { return };
        let Some(learner) = self.learners.get_mut(&conn) else { return };
        let LearnerProgress::EpochAcked { last, promised_before } = learner.step else { return };

        // Suppose that this leader's disk is slow. Apache's server waits `initLimit` for the history, but after that only
        // `syncLimit` for UPTODATE. So it gets the history when this disk has the epoch.
        let is_storing_epoch = matches!(self.step, LeaderStep::Synchronization { lsn, .. } if state.synced < lsn);
        if is_storing_epoch && state.runs_apache(learner.server) {
            return;
        }

        let plan = plan(last, &state.history, committed);
        if plan.kind != SyncKind::Snap {
            self.send_from_memory(state, conn, &plan, last, cx);
        } else if let Some(request) = from_disk(last, promised_before, &state.history, committed) {
            self.send_from_disk(state, conn, request, cx);
        } else if is_established && state.history.on_disk().is_some() {
            // Writing a large state from memory would block all clients.
            learner.step = LearnerProgress::AwaitsSnapshot { last, needed: committed, since: cx.now.mono };
        } else {
            self.send_from_memory(state, conn, &plan, last, cx);
        }
    }

    /// `None` during the discovery.
    pub(super) fn initial_history(&self, state: &PeerState) -> Option<InitialHistory> {
        match self.step {
            LeaderStep::Discovery { .. } | LeaderStep::Promising { .. } | LeaderStep::Agreeing { .. } => None,
            // Suppose that the old leader committed its last proposal, answered the client, and failed before it sent
            // COMMIT. No other server can tell whether it did. So the new leader commits its whole log.
            LeaderStep::Synchronization { epoch, .. } => {
                Some(InitialHistory { epoch, committed: state.history.last() })
            }
            LeaderStep::Broadcast { epoch } => Some(InitialHistory { epoch, committed: state.history.committed() }),
        }
    }

    /// Sends DIFF, TRUNC or SNAP to a learner whose log ends at `last`, and then the rest of the history.
    pub(super) fn send_from_memory(
        &mut self,
        state: &PeerState,
        conn: ConnId,
        plan: &SyncPlan,
        last: Zxid,
        cx: &mut StepContext<'_>,
    ) {
        let Some(InitialHistory { committed, .. }) = self.initial_history(state) else { return };
        let Some(learner) = self.learners.get_mut(&conn) else { return };
        let server = learner.server;

        match plan.kind {
            SyncKind::Diff => cx.send(conn, PeerMsg::Diff { target: plan.zxid }),
            SyncKind::Trunc => cx.send(conn, PeerMsg::Trunc { to: plan.zxid }),
            SyncKind::Snap => {
                // A leader that is not established has not applied the end of its history.
                let unapplied = state.history.after(state.history.committed());
                let unapplied: Vec<_> = unapplied.take_while(|entry| entry.zxid <= committed).cloned().collect();
                let body = cx.state_machine.snapshot(&unapplied);
                learner.has_much_data = body.len() >= LARGE_STATE_BYTES;
                cx.send(conn, PeerMsg::Snap { zxid: plan.zxid, body });
            }
        }

        let sent = self.send_rest_of_history(state, conn, plan.from, cx);
        cx.fx.report(|| ProtocolEvent::SyncPlanned {
            learner: server,
            kind: plan.kind,
            learner_last: last,
            oldest: plan.oldest,
            committed,
            sent,
        });
    }

    /// Sends a learner the history after `from`, and NEWLEADER. Returns the number of proposals sent.
    ///
    /// The learner gets every new proposal from this same step on, so it misses no transaction in between.
    pub(super) fn send_rest_of_history(
        &mut self,
        state: &PeerState,
        conn: ConnId,
        from: Zxid,
        cx: &mut StepContext<'_>,
    ) -> usize {
        let Some(InitialHistory { epoch, committed }) = self.initial_history(state) else { return 0 };
        let Some(learner) = self.learners.get_mut(&conn) else { return 0 };
        debug_assert!(!learner.step.gets_proposals(), "the history comes before all proposals");
        learner.step = LearnerProgress::Syncing;

        let mut sent = 0;
        for entry in state.history.after(from).take_while(|entry| entry.zxid <= committed) {
            cx.send(conn, PeerMsg::Proposal { zxid: entry.zxid, txn: entry.txn.clone() });
            cx.send(conn, PeerMsg::Commit { zxid: entry.zxid });
            sent += 1;
        }

        // A follower of Apache 3.8 fails if NEWLEADER comes between a proposal and its COMMIT (ZOOKEEPER-4394), and may
        // then log transactions twice. So it gets the open proposals afterwards.
        let is_known_as_zebu = state.peers.get(&learner.server).is_some_and(|info| info.contact.is_some());
        let open_after = from.max(committed);
        if is_known_as_zebu {
            sent += self.send_open_proposals(state, conn, open_after, cx);
            self.send_new_leader(state, conn, epoch, cx);
        } else {
            self.send_new_leader(state, conn, epoch, cx);
            sent += self.send_open_proposals(state, conn, open_after, cx);
        }
        sent
    }

    /// Sends a late follower the proposals that still wait for a quorum, which may need it. Returns their number.
    fn send_open_proposals(&mut self, state: &PeerState, conn: ConnId, after: Zxid, cx: &mut StepContext<'_>) -> usize {
        let Some(learner) = self.learners.get_mut(&conn) else { return 0 };
        if !learner.is_follower {
            return 0;
        }

        let mut sent = 0;
        for entry in state.history.after(after).take_while(|entry| Some(entry.zxid) != self.first_unsent) {
            cx.send(conn, PeerMsg::Proposal { zxid: entry.zxid, txn: entry.txn.clone() });
            learner.oldest_unacked.get_or_insert((entry.zxid, cx.now.mono));
            sent += 1;
        }
        sent
    }

    fn send_new_leader(&self, state: &PeerState, conn: ConnId, epoch: Epoch, cx: &mut StepContext<'_>) {
        // No learner may hear of a reconfiguration before it is on this leader's disk.
        let members = if self.first_unsent.is_some() { &state.members.committed } else { state.members.last_seen() };
        cx.send(conn, PeerMsg::NewLeader { epoch, config: members.text() });
    }

    /// A learner is still receiving data, which may take long. Its timeout restarts.
    pub(in crate::zab) fn on_progress(&mut self, state: &PeerState, conn: ConnId, cx: &StepContext<'_>) {
        let Some(learner) = self.learners.get_mut(&conn) else { return };
        if !matches!(learner.step, LearnerProgress::FromDisk { .. } | LearnerProgress::Syncing) {
            return;
        }

        learner.heard = cx.now.mono;
        // The quorum may need this follower, so the leader's own timeout restarts too.
        if learner.is_follower && matches!(self.step, LeaderStep::Synchronization { .. }) {
            self.deadline = self.deadline.max(cx.now.mono + state.config.init_time());
        }
    }

    /// The ACK of NEWLEADER: the learner has history and epoch on its disk.
    pub(super) fn on_new_leader_ack(&mut self, state: &PeerState, conn: ConnId, zxid: Zxid, cx: &mut StepContext<'_>) {
        // Apache's followers may first acknowledge transactions of their history (ZOOKEEPER-4685). Those need no ACK.
        if zxid != self.epoch(state).start() {
            return;
        }
        let Some(learner) = self.learners.get_mut(&conn) else { return };
        debug_assert_eq!(learner.step, LearnerProgress::Syncing, "NEWLEADER was not sent");
        let server = learner.server;

        match &mut self.step {
            // It doesn't get UPTODATE yet. Suppose that it did, and this leader failed before a quorum had the history.
            // Its clients would have read transactions that the next leader may remove.
            LeaderStep::Synchronization { synced_voters, .. } => {
                learner.step = LearnerProgress::NewLeaderAcked;

                // An open change may make an observer a voter. Zebu's server then rejoins as a follower. Apache's does
                // so only after UPTODATE, so it has to count as it is.
                let is_promoted = state.has_open_change() && state.members.is_voter(server);
                if learner.is_follower || (is_promoted && state.runs_apache(server)) {
                    synced_voters.insert(server);
                }
            }
            // Step l.3.4: the history is committed already, so a late learner may serve at once.
            LeaderStep::Broadcast { .. } => {
                learner.step = LearnerProgress::Serving;
                // From now on the shorter timeout applies, so it starts now.
                if let Some((_, since)) = &mut learner.oldest_unacked {
                    *since = cx.now.mono;
                }
                cx.send(conn, PeerMsg::UpToDate);
                self.pings.join(conn, server, learner.is_follower, cx.now.mono);
            }
            LeaderStep::Discovery { .. } | LeaderStep::Promising { .. } | LeaderStep::Agreeing { .. } => {}
        }
    }

    /// The leader's own ACK of NEWLEADER: when its disk has the epoch, it counts for the quorum.
    pub(super) fn try_count_own_history(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) {
        let LeaderStep::Synchronization { lsn, synced_voters, .. } = &mut self.step else { return };
        if state.synced < *lsn || synced_voters.contains(&state.config.id) {
            return;
        }
        synced_voters.insert(state.config.id);

        // Apache's servers have waited for this moment, so their time for the history only begins now.
        if state.is_mixed() {
            self.deadline = cx.now.mono + state.config.init_time();
        }
        self.synchronize_all(state, cx);
    }

    /// Step l.2.2: when a quorum has the history on disk, commits it and begins the broadcast.
    pub(super) fn try_establish(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) {
        let LeaderStep::Synchronization { epoch, synced_voters, .. } = &self.step else { return };
        let epoch = *epoch;

        // Once a quorum has this epoch, each later election includes one of its servers, whose vote beats those of all
        // older epochs. Until then, a server with another history can still win. (`excludes_other_leaders` is for
        // other member lists again.)
        if !state.members.has_quorum(synced_voters) || !state.excludes_other_leaders(synced_voters) {
            return;
        }
        debug_assert!(self.outstanding.is_empty(), "nothing is proposed before the history is committed");

        let quorum: Vec<ServerId> = synced_voters.iter().copied().collect();
        self.step = LeaderStep::Broadcast { epoch };
        self.last_proposed = epoch.start();
        self.ping_at = cx.now.mono + state.config.tick / 2;
        cx.fx.report(|| ProtocolEvent::Established { epoch, by: quorum.clone() });

        state.mark_intact(cx.fx);
        state.record_leadership(epoch);
        state.commit_upto(state.history.last(), cx);
        state.commit_config(state.history.last(), Some(epoch.start().0), cx);

        self.send_up_to_date(cx);
        cx.events.push(PeerEvent::Established);

        // The history may have ended with a reconfiguration that removes this server.
        let next_leader = state.designated_leader(quorum, []);
        if next_leader != state.config.id {
            self.transfer_leadership(state, next_leader, cx);
        }

        // Followers can be a quorum before this disk has the epoch. Apache's servers have then not had the history yet.
        self.synchronize_all(state, cx);
    }

    /// Lets the learners serve that have waited for the quorum.
    fn send_up_to_date(&mut self, cx: &mut StepContext<'_>) {
        for (conn, learner) in &mut self.learners {
            // Nobody was pinged so far, so silence only counts from now on.
            learner.heard = cx.now.mono;
            if learner.step == LearnerProgress::NewLeaderAcked {
                learner.step = LearnerProgress::Serving;
                cx.send(*conn, PeerMsg::UpToDate);
                self.pings.join(*conn, learner.server, learner.is_follower, cx.now.mono);
            }
        }
    }
}
