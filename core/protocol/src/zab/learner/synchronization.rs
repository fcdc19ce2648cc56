//! Synchronisation, the paper's phase 2: the learner makes its history equal to the leader's.
//!
//! The leader sends DIFF, TRUNC or SNAP, then the missing transactions, then NEWLEADER, and finally UPTODATE.

use super::broadcast::append;
use super::{Learner, LearnerStep, PacketRefusal, Promise, check_epoch};
use crate::effect::{DropReason, Record};
use crate::error::Violation;
use crate::id::{ConnId, Epoch, Zxid};
use crate::protocol_event::{ProtocolEvent, StandDown, SyncKind};
use crate::wire::peer::PeerMsg;
use crate::zab::state::{PeerEvent, PeerState, StepContext};
use alloc::format;
use bytes::Bytes;

#[derive(PartialEq, Eq)]
enum DiffVerdict {
    Accept,
    AskForSnapshot,
}

impl Learner {
    /// DIFF: keeps the log, since the leader's history begins with it. The transactions up to `target` will follow.
    pub(super) fn on_diff(
        &mut self,
        state: &mut PeerState,
        Promise { conn, epoch }: Promise,
        target: Zxid,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        if self.prepare_for_diff(state, epoch, target, cx)? == DiffVerdict::AskForSnapshot {
            return self.request_snapshot(conn, cx);
        }

        cx.fx.report(|| ProtocolEvent::Syncing { kind: SyncKind::Diff, zxid: target });
        self.step = LearnerStep::Receiving { conn, epoch, commit_point: state.history.last() };
        Ok(())
    }

    /// TRUNC: removes the transactions after `to`. The leader has every committed transaction, so these are not committed.
    pub(super) fn on_trunc(
        &mut self,
        state: &mut PeerState,
        Promise { conn, epoch }: Promise,
        to: Zxid,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        debug_assert!(epoch <= state.accepted, "only a leader with a promise may change the history");
        self.keep_commits(state, to)?;

        // Suppose that this server has restarted, and has replayed one of these transactions into its tree. Nothing can be
        // undone there, so it needs the whole state. So does a server with a damaged log.
        if state.recovering || !state.history.can_end_at(to) {
            return self.request_snapshot(conn, cx);
        }

        cx.fx.report(|| ProtocolEvent::Syncing { kind: SyncKind::Trunc, zxid: to });
        state.record_shared_history(self.leader, to);
        let dropped = state.history.truncate(to);
        state.change_lineage(|lineage| lineage.truncate(to));
        state.store(Record::Truncate { to }, cx.fx);
        state.on_history_changed(cx);
        cx.fx.report(|| ProtocolEvent::Truncated { to, dropped });

        self.step = LearnerStep::Receiving { conn, epoch, commit_point: to };
        Ok(())
    }

    /// SNAP: replaces the history by the leader's state. Storage does that atomically, so a crash leaves one of them.
    pub(super) fn on_snap(
        &mut self,
        state: &mut PeerState,
        Promise { conn, epoch }: Promise,
        zxid: Zxid,
        body: Bytes,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        debug_assert!(epoch <= state.accepted, "only a leader with a promise may change the history");
        check_epoch(zxid, epoch)?;

        // Suppose that this server only asked for a copy, and Apache's leader has committed with its ACK a moment ago. That
        // leader applies later, so this state would replace the commit by nothing. Ask again.
        if self.is_copying && zxid < state.history.last() {
            return self.request_snapshot(conn, cx);
        }

        cx.fx.report(|| ProtocolEvent::Syncing { kind: SyncKind::Snap, zxid });
        self.install(state, zxid, body, cx)?;
        state.leader_copy.installed = self.is_copying.then_some(zxid);
        self.needs_snapshot = false;
        self.step = LearnerStep::Receiving { conn, epoch, commit_point: zxid };
        Ok(())
    }

    /// Logs the transactions that arrive before UPTODATE.
    pub(super) fn on_history_packet(
        &mut self,
        state: &mut PeerState,
        msg: PeerMsg,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        let (LearnerStep::Receiving { epoch, commit_point, .. }
        | LearnerStep::PersistingSync { epoch, commit_point, .. }
        | LearnerStep::AwaitUpToDate { epoch, commit_point, .. }) = &mut self.step
        else {
            return Err(self.step.unexpected(&msg));
        };
        let epoch = *epoch;

        match msg {
            PeerMsg::Proposal { zxid, txn } => self.on_proposal(state, epoch, zxid, txn, cx),
            // This COMMIT is not applied yet. Suppose that the leader is not established, and fails before it is. The next
            // one may remove the transaction, and the tree could not undo it.
            PeerMsg::Commit { zxid } | PeerMsg::CommitAndActivate { zxid, .. } => {
                advance_commit_point(state, commit_point, zxid)
            }
            PeerMsg::Inform { zxid, txn } | PeerMsg::InformAndActivate { zxid, txn, .. } => {
                append(state, epoch, zxid, txn, cx)?;
                advance_commit_point(state, commit_point, zxid)
            }
            msg => Err(self.step.unexpected(&msg)),
        }?;

        self.apply_long_history(state, cx);
        Ok(())
    }

    /// Applies what has arrived if it takes much memory. Clients may go on writing for as long as a sync lasts.
    fn apply_long_history(&self, state: &mut PeerState, cx: &mut StepContext<'_>) {
        let LearnerStep::Receiving { epoch, commit_point, .. } = self.step else { return };

        // A leader commits in its own epoch only when it is established. So such a COMMIT proves as much as UPTODATE.
        let is_final = commit_point.epoch() == epoch;
        if is_final && commit_point > state.history.committed() && state.history.is_large() {
            state.commit_upto(commit_point, cx);
        }
    }

    /// Step f.2.1, NEWLEADER: the history is complete. Takes over the leader's configuration and epoch.
    pub(super) fn on_new_leader(
        &mut self,
        state: &mut PeerState,
        leader_epoch: Epoch,
        config: &str,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        debug_assert!(matches!(self.step, LearnerStep::Receiving { .. }), "NEWLEADER comes after the history");
        let LearnerStep::Receiving { conn, epoch, commit_point } = self.step else { return Ok(()) };

        self.announced_config = state.learn_config(config, cx);
        if self.has_wrong_role(state) {
            // An open reconfiguration may need this server in its other role. Rejoin the same leader at once.
            self.next = Some(self.leader);
            return Err(PacketRefusal::StandDown(StandDown::Reconfigured));
        }
        if leader_epoch != epoch {
            return Err(PacketRefusal::Violation(Violation::Unexpected {
                got: format!("NEWLEADER of epoch {leader_epoch}"),
                expected: format!("NEWLEADER of epoch {epoch}"),
            }));
        }

        // The paper stores history and epoch at once. Here the epoch comes last. Suppose that it came first, and this
        // server crashed in between. Its vote would beat servers that have commits which it lacks (ZOOKEEPER-4643).
        state.begin_epoch(epoch, cx.fx);
        state.store_recovery(cx.fx);

        // A COMMIT that arrives from now on advances `commit_point`, but not `acked`: the leader has sent that proposal
        // here too, and expects an acknowledgement.
        self.step = LearnerStep::PersistingSync { conn, epoch, commit_point, acked: commit_point, lsn: state.last_lsn };
        Ok(())
    }

    /// The rest of step f.2.1: when history and epoch are durable, acknowledges NEWLEADER.
    pub(super) fn try_acknowledge_new_leader(&mut self, state: &PeerState, cx: &mut StepContext<'_>) {
        let LearnerStep::PersistingSync { conn, epoch, commit_point, acked, lsn } = self.step else { return };

        // The leader commits its history with this ACK. Suppose that this server sent it at once, and then lost power. The
        // history would be on too few disks, and the next leader could lack it (ZOOKEEPER-4646).
        if state.synced < lsn {
            return;
        }

        cx.send(conn, PeerMsg::Ack { zxid: epoch.start() });
        self.step = LearnerStep::AwaitUpToDate { conn, epoch, commit_point, acked };
        // The leader may still be waiting for other servers. It doesn't ping before it is established.
        self.deadline = cx.now.mono + state.config.init_time();
    }

    /// Step f.2.2, UPTODATE: applies the history and begins to serve. A quorum has it on disk now, so every later leader has it.
    pub(super) fn on_up_to_date(
        &mut self,
        state: &mut PeerState,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        let LearnerStep::AwaitUpToDate { conn, epoch, commit_point, acked } = self.step else {
            return Err(self.step.unexpected(&PeerMsg::UpToDate));
        };
        debug_assert_eq!(state.current, epoch, "the epoch is stored before clients are served");

        state.commit_upto(commit_point, cx);
        state.commit_config(commit_point, self.announced_config, cx);
        self.members_changed(state, self.joined_under, None)?;

        // This second ACK is not in the paper. It tells the leader that the history is applied, which may have taken long.
        cx.send(conn, PeerMsg::Ack { zxid: epoch.start() });
        self.step = LearnerStep::Serving { conn, epoch, acked };
        self.deadline = cx.now.mono + state.config.sync_time();
        cx.events.push(PeerEvent::Joined);
        Ok(())
    }

    /// The rare cases in which a learner can't simply keep its log for a DIFF up to `target`.
    fn prepare_for_diff(
        &mut self,
        state: &mut PeerState,
        epoch: Epoch,
        target: Zxid,
        cx: &mut StepContext<'_>,
    ) -> Result<DiffVerdict, PacketRefusal> {
        // Suppose that this server has refused this leader before, because the leader lacked a commit. The leader may have
        // given that zxid to another transaction since. The logs then only seem to match.
        if state.refused_in(self.leader, epoch).is_some() {
            self.keep_commits(state, target)?;
        }

        // A damaged log can't be continued. The learner asks for a snapshot, unless it has just done so.
        if state.recovering && !self.needs_snapshot {
            return Ok(DiffVerdict::AskForSnapshot);
        }

        // This server may have no room for the missed transactions. The leader has committed more than this log has, so
        // its state contains everything that this server has acknowledged.
        if self.prefers_snapshot && target > state.history.last() {
            self.prefers_snapshot = false;
            if !self.needs_snapshot {
                return Ok(DiffVerdict::AskForSnapshot);
            }
        }

        // This server has claimed an empty log, and the leader still has nothing to send. So the leader's state is empty.
        if self.needs_snapshot {
            self.needs_snapshot = false;
            let empty = cx.state_machine.empty();
            self.install(state, Zxid::ZERO, empty, cx)?;
        }

        Ok(DiffVerdict::Accept)
    }

    /// Refuses to set the history back to `to` if that would remove a committed transaction.
    ///
    /// No leader asks for that while Zab's assumptions hold. One with the data of another ensemble may.
    fn keep_commits(&self, state: &mut PeerState, to: Zxid) -> Result<(), PacketRefusal> {
        let Some(kept) = state.protected_after(to, self.leader, self.epoch(state)) else { return Ok(()) };
        state.refused_server = Some((self.leader, kept));
        Err(PacketRefusal::Violation(Violation::Unexpected {
            got: format!("a history that ends at {to}"),
            expected: format!("one with transaction {kept}"),
        }))
    }

    /// Replaces the history by the leader's state.
    fn install(
        &self,
        state: &mut PeerState,
        zxid: Zxid,
        body: Bytes,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        self.keep_commits(state, zxid)?;
        cx.state_machine.install(zxid, &body).map_err(|why| PacketRefusal::Violation(Violation::Malformed(why)))?;

        // The driver keeps the old files, unless the new state certainly has all that is in them.
        let is_contained = state.is_only_behind(self.leader, zxid) || state.repeats_sync(self.epoch(state), zxid);
        state.contained_in = is_contained.then_some(zxid);
        state.record_shared_history(self.leader, zxid);

        state.history.reset(zxid);
        state.record_snapshot(self.leader);

        // The configuration files come first. Suppose that the state did, and this server crashed in between. Files that
        // don't know the members in the data look like an operator's, and would count.
        state.on_history_changed(cx);
        state.store(Record::Install { zxid, body }, cx.fx);
        Ok(())
    }

    /// Reconnects to the same leader to get its whole state. No packet asks for that, so it will claim an empty log.
    fn request_snapshot(&mut self, conn: ConnId, cx: &mut StepContext<'_>) -> Result<(), PacketRefusal> {
        self.needs_snapshot = true;
        cx.drop_conn(conn, DropReason::RoleChanged);
        self.try_again(cx).map_err(|_| PacketRefusal::StandDown(StandDown::CannotTruncate))
    }
}

/// Records that the leader has committed `zxid`. It is applied at the latest when UPTODATE arrives.
fn advance_commit_point(state: &PeerState, commit_point: &mut Zxid, zxid: Zxid) -> Result<(), PacketRefusal> {
    // The log or the snapshot with which the sync began already covers it. The commit point never moves back.
    if zxid <= *commit_point {
        return Ok(());
    }
    if state.history.get(zxid).is_none() {
        return Err(PacketRefusal::Violation(Violation::UnknownCommit(zxid)));
    }
    *commit_point = zxid;
    Ok(())
}
