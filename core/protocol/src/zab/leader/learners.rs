//! The learners of a leader: how far each one is, and how it is brought up to date.

use super::{Leader, LeaderStep};
use crate::effect::{DropReason, Effect};
use crate::error::Violation;
use crate::id::{ConnId, Epoch, ServerId, Zxid};
use crate::protocol_event::{ProtocolEvent, SyncKind};
use crate::time::Instant;
use crate::wire::peer::PeerMsg;
use crate::zab::state::{PeerState, StepContext};
use crate::zab::sync::{HistoryFault, HistoryRequest, Plan, from_disk, plan};
use alloc::vec::Vec;

#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) struct LearnerConn {
    pub(super) server: ServerId,
    /// Whether it joined as a follower, which gets proposals and acknowledges them. The configuration decides whether
    /// its acknowledgements count.
    pub(super) votes: bool,
    pub(super) step: LearnerStep,
    pub(super) heard: Instant,
    /// The oldest proposal that it has not acknowledged, and since when.
    pub(super) oldest_unacked: Option<(Zxid, Instant)>,
    /// It was sent history from the disk. It applies that after UPTODATE, and may be silent for long meanwhile.
    pub(super) is_applying_history: bool,
    /// When the disk began to send it history.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    transfer_began: Option<Instant>,
    /// What it was sent takes a while to load.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    has_much_data: bool,
}

/// A state of fewer bytes is loaded too quickly to explain a silence.
const LARGE_STATE: usize = 1 << 20;

/// How a voter stands to a leader that is not established yet.
#[derive(Clone, Copy, Debug)]
pub(in crate::zab) enum Presence {
    Absent,
    /// Its last packet came at this time.
    Connected {
        heard: Instant,
    },
    /// It has promised the epoch before, so it doesn't count for it.
    PromisedElsewhere,
    /// It has to load a snapshot or a long history.
    Loading,
}

impl LearnerConn {
    pub(super) fn new(server: ServerId, votes: bool, step: LearnerStep, heard: Instant) -> LearnerConn {
        LearnerConn {
            server,
            votes,
            step,
            heard,
            oldest_unacked: None,
            is_applying_history: false,
            transfer_began: None,
            has_much_data: false,
        }
    }

    /// Whether it has to load a snapshot or a long history, so that it may be too busy to answer.
    pub(super) fn is_loading(&self) -> bool {
        self.has_much_data && (self.is_applying_history || self.step == LearnerStep::Syncing)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(super) enum LearnerStep {
    /// FOLLOWERINFO or OBSERVERINFO was received.
    InfoReceived,
    /// LEADERINFO is sent.
    EpochSent,
    /// ACKEPOCH was received. The learner's log ends at `last`. `promised_before`: it had already promised this epoch.
    EpochAcked { last: Zxid, promised_before: bool },
    /// It needs a snapshot that covers everything up to `needed`. The server has been making one since `since`.
    AwaitsSnapshot { last: Zxid, needed: Zxid, since: Instant },
    /// It is being sent history up to `upto` from the disk. The rest follows from memory. Until then it gets no
    /// proposals, so none pile up in memory.
    FromDisk { last: Zxid, upto: Zxid },
    /// History and NEWLEADER are sent. From now on it gets every proposal.
    Syncing,
    /// It has acknowledged NEWLEADER.
    NewLeaderAcked,
    /// UPTODATE is sent.
    Serving,
}

impl Leader {
    pub(in crate::zab) fn presence(&self, server: ServerId) -> Presence {
        let Some(learner) = self.learners.values().find(|learner| learner.server == server) else {
            return Presence::Absent;
        };
        match (learner.step, &self.stage) {
            (LearnerStep::EpochAcked { .. }, LeaderStep::Agreeing { promised, .. }) if !promised.contains(&server) => {
                Presence::PromisedElsewhere
            }
            (LearnerStep::Syncing, _) if learner.is_loading() => Presence::Loading,
            _ => Presence::Connected { heard: learner.heard },
        }
    }

    /// Whether `server` is connected, and has to wait for the other voters or for data.
    pub(in crate::zab) fn keeps_waiting(&self, server: ServerId) -> bool {
        let awaits_data = |l: &LearnerConn| {
            l.is_loading() || matches!(l.step, LearnerStep::AwaitsSnapshot { .. } | LearnerStep::FromDisk { .. })
        };
        // If it owes an answer, it must not wait as well. The connection may have lost that answer.
        let awaits_others = |l: &LearnerConn| {
            self.established().is_none() && !matches!(l.step, LearnerStep::EpochSent | LearnerStep::Syncing)
        };
        self.learners.values().any(|l| l.server == server && (awaits_others(l) || awaits_data(l)))
    }

    /// The epoch that learners join, and the end of the history that is committed once they have joined. Before the
    /// leader is established this is the whole history, because a quorum's acknowledgements of NEWLEADER commit it.
    fn initial_history(&self, state: &PeerState) -> Option<(Epoch, Zxid)> {
        match self.stage {
            LeaderStep::Synchronization { epoch, .. } => Some((epoch, state.history.last())),
            LeaderStep::Broadcast { epoch } => Some((epoch, state.history.committed())),
            _ => None,
        }
    }

    /// Sends a learner what its log lacks, from memory if possible. If memory doesn't reach back far enough, the disk
    /// comes first.
    pub(super) fn synchronize(&mut self, state: &mut PeerState, conn: ConnId, cx: &mut StepContext<'_>) {
        let serves = self.established().is_some();
        let Some((_, committed)) = self.initial_history(state) else { return };
        let Some(learner) = self.learners.get_mut(&conn) else { return };
        let LearnerStep::EpochAcked { last, promised_before } = learner.step else { return };

        // Apache's server waits `initLimit` for the history, but then only `syncLimit` for this leader's disk.
        let writes_epoch = matches!(self.stage, LeaderStep::Synchronization { lsn, .. } if state.synced < lsn);
        if writes_epoch && state.shows_no_identity(learner.server) {
            return;
        }

        let plan = plan(last, &state.history, committed);
        if plan.kind != SyncKind::Snap {
            self.send_from_memory(state, conn, &plan, last, cx);
        } else if let Some(request) = from_disk(last, promised_before, &state.history, committed) {
            self.send_from_disk(state, conn, request, cx);
        } else if serves && state.history.on_disk().is_some() {
            // Writing a large state from memory would block all clients.
            learner.step = LearnerStep::AwaitsSnapshot { last, needed: committed, since: cx.now.mono };
        } else {
            self.send_from_memory(state, conn, &plan, last, cx);
        }
    }

    /// The last transaction that the next snapshot must cover, if a learner waits for one.
    pub(in crate::zab) fn wanted_snapshot(&self) -> Option<Zxid> {
        let needed = self.learners.values().filter_map(|learner| match learner.step {
            LearnerStep::AwaitsSnapshot { needed, .. } => Some(needed),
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
            let LearnerStep::AwaitsSnapshot { last, needed, since } = step else { continue };
            if state.history.on_disk().is_some_and(|on_disk| on_disk.snapshot >= needed) {
                let upto = state.history.base();
                let request = HistoryRequest::Begin { last: None, snapshot: Some(needed), upto };
                self.send_from_disk(state, conn, request, cx);
            } else if since + patience < cx.now.mono {
                self.send_state_from_memory(state, conn, last, cx);
            }
        }
    }

    fn send_state_from_memory(&mut self, state: &PeerState, conn: ConnId, last: Zxid, cx: &mut StepContext<'_>) {
        if let Some((_, committed)) = self.initial_history(state) {
            let plan = plan(last, &state.history, committed);
            self.send_from_memory(state, conn, &plan, last, cx);
        }
    }

    fn send_from_memory(&mut self, state: &PeerState, conn: ConnId, plan: &Plan, last: Zxid, cx: &mut StepContext<'_>) {
        let Some((_, committed)) = self.initial_history(state) else { return };
        match plan.kind {
            SyncKind::Diff => cx.send(conn, PeerMsg::Diff { target: plan.zxid }),
            SyncKind::Trunc => cx.send(conn, PeerMsg::Trunc { to: plan.zxid }),
            SyncKind::Snap => {
                let applied = state.history.committed();
                let ahead: Vec<_> = state.history.after(applied).take_while(|e| e.zxid <= committed).cloned().collect();
                let body = cx.state_machine.snapshot(&ahead);
                self.learners.entry(conn).and_modify(|learner| learner.has_much_data = body.len() >= LARGE_STATE);
                cx.send(conn, PeerMsg::Snap { zxid: plan.zxid, body });
            }
        }

        let Some((server, sent)) = self.complete(state, conn, plan.from, cx) else { return };
        cx.fx.report(|| ProtocolEvent::SyncPlanned {
            learner: server,
            kind: plan.kind,
            learner_last: last,
            oldest: plan.oldest,
            committed,
            sent,
        });
    }

    /// Sends a learner the history after `from`, then NEWLEADER. From here on it gets every proposal, so no transaction
    /// can be missed in between. Returns the server and the number of proposals sent.
    fn complete(
        &mut self,
        state: &PeerState,
        conn: ConnId,
        from: Zxid,
        cx: &mut StepContext<'_>,
    ) -> Option<(ServerId, usize)> {
        let (epoch, committed) = self.initial_history(state)?;
        let learner = self.learners.get_mut(&conn)?;
        debug_assert!(!learner.step.gets_proposals(), "the history comes before all proposals");

        // A follower of Apache 3.8 fails if NEWLEADER comes between a proposal and its COMMIT (ZOOKEEPER-4394), and may
        // then log transactions twice. So it gets the open proposals afterwards.
        let is_zebu = state.peers.get(&learner.server).is_some_and(|info| info.contact.is_some());
        let defers_open_proposals = !is_zebu && state.edition.has_contacts();
        let members = if self.first_unsent.is_some() { &state.members.committed } else { state.members.last_seen() };
        let mut new_leader = Some(PeerMsg::NewLeader { epoch, config: members.text() });

        let mut sent = 0;
        for entry in state.history.after(from).take_while(|entry| Some(entry.zxid) != self.first_unsent) {
            let is_committed = entry.zxid <= committed;
            if !is_committed
                && defers_open_proposals
                && let Some(packet) = new_leader.take()
            {
                cx.send(conn, packet);
            }
            if is_committed || learner.votes {
                cx.send(conn, PeerMsg::Proposal { zxid: entry.zxid, txn: entry.txn.clone() });
                sent += 1;
            }
            if is_committed {
                cx.send(conn, PeerMsg::Commit { zxid: entry.zxid });
            } else if learner.votes {
                learner.oldest_unacked.get_or_insert((entry.zxid, cx.now.mono));
            }
        }

        if let Some(packet) = new_leader {
            cx.send(conn, packet);
        }
        learner.step = LearnerStep::Syncing;
        Some((learner.server, sent))
    }

    fn send_from_disk(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        request: HistoryRequest,
        cx: &mut StepContext<'_>,
    ) {
        let Some(learner) = self.learners.get_mut(&conn) else { return };
        let (HistoryRequest::Begin { upto, .. } | HistoryRequest::Continue { upto, .. }) = request;
        if let LearnerStep::EpochAcked { last, .. }
        | LearnerStep::AwaitsSnapshot { last, .. }
        | LearnerStep::FromDisk { last, .. } = learner.step
        {
            learner.step = LearnerStep::FromDisk { last, upto };
            learner.heard = cx.now.mono;
            learner.is_applying_history = true;
            learner.transfer_began.get_or_insert(cx.now.mono);
            cx.fx.push(Effect::SendHistory { conn, request });
            self.update_history_hold(state);
        }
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
        if let LearnerStep::FromDisk { last, .. } = learner.step {
            let (learner, oldest) = (learner.server, state.history.first().unwrap_or(state.history.base()));
            cx.fx.report(|| ProtocolEvent::SyncsFromDisk { learner, kind, learner_last: last, oldest });
        }
    }

    /// A learner has been sent history from the disk. If memory no longer reaches back to its end, because many
    /// transactions were written meanwhile, the disk continues.
    pub(in crate::zab) fn on_history_sent(
        &mut self,
        state: &mut PeerState,
        conn: ConnId,
        upto: Zxid,
        cx: &mut StepContext<'_>,
    ) {
        let Some(learner) = self.learners.get_mut(&conn) else { return };
        let LearnerStep::FromDisk { .. } = learner.step else { return };

        // Only the driver knows the size. What is sent in a twentieth of `syncLimit` is loaded well within it.
        let took = learner.transfer_began.map(|began| cx.now.mono.since(began));
        learner.has_much_data |= took > Some(state.config.sync_time() / 20);

        if upto < state.history.base() {
            let request = HistoryRequest::Continue { after: upto, upto: state.history.handover(state.synced) };
            self.send_from_disk(state, conn, request, cx);
        } else {
            self.complete(state, conn, upto, cx);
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
        let Some(learner) = self.learners.get(&conn) else { return };
        let LearnerStep::FromDisk { last, .. } = learner.step else { return };
        if why != HistoryFault::NotThere {
            // The next learner gets the state from memory.
            state.history.disk_failed();
        }

        match (why, self.initial_history(state)) {
            (HistoryFault::Interrupted, _) => {
                cx.drop_conn(conn, DropReason::HistoryUnreadable);
                self.remove_learner(conn, cx);
            }
            (HistoryFault::NotThere, Some((_, needed))) if self.established().is_some() => {
                if let Some(learner) = self.learners.get_mut(&conn) {
                    learner.step = LearnerStep::AwaitsSnapshot { last, needed, since: cx.now.mono };
                }
            }
            (HistoryFault::NotThere | HistoryFault::Unreadable, _) => {
                self.send_state_from_memory(state, conn, last, cx)
            }
        }
        self.update_history_hold(state);
    }

    /// A learner is still receiving data, which may take long. Its timeout restarts.
    pub(in crate::zab) fn on_progress(&mut self, state: &PeerState, conn: ConnId, cx: &StepContext<'_>) {
        let is_long = |step| matches!(step, LearnerStep::FromDisk { .. } | LearnerStep::Syncing);
        let Some(learner) = self.learners.get_mut(&conn).filter(|learner| is_long(learner.step)) else { return };
        learner.heard = cx.now.mono;
        if let LeaderStep::Synchronization { .. } = self.stage
            && learner.votes
        {
            self.deadline = self.deadline.max(cx.now.mono + state.config.init_time());
        }
    }

    /// Keeps in memory the transactions that follow what learners are being sent from the disk.
    pub(super) fn update_history_hold(&self, state: &mut PeerState) {
        let needed = self.learners.values().filter_map(|learner| match learner.step {
            LearnerStep::FromDisk { upto, .. } => Some(upto),
            _ => None,
        });
        state.history.hold(needed.min());
    }
}

impl LearnerStep {
    pub(super) fn gets_proposals(self) -> bool {
        matches!(self, LearnerStep::Syncing | LearnerStep::NewLeaderAcked | LearnerStep::Serving)
    }

    /// Like Apache's leader, this one insists on the order of packets only while a learner joins.
    pub(super) fn on_stray_packet(self, got: &str) -> Result<(), DropReason> {
        if self == LearnerStep::Serving {
            return Ok(());
        }
        Err(DropReason::Violation(Violation::Unexpected { got: got.into(), expected: self.expects().into() }))
    }

    fn expects(self) -> &'static str {
        match self {
            LearnerStep::InfoReceived => "no packet before LEADERINFO",
            LearnerStep::EpochSent => "ACKEPOCH",
            LearnerStep::EpochAcked { .. } | LearnerStep::AwaitsSnapshot { .. } | LearnerStep::FromDisk { .. } => {
                "no packet before it is synchronised"
            }
            LearnerStep::Syncing => "ACK of NEWLEADER or PING",
            LearnerStep::NewLeaderAcked => "ACK or PING",
            LearnerStep::Serving => "ACK, PING, REQUEST or REVALIDATE",
        }
    }
}
