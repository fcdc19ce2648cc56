//! Broadcast, the paper's phase 3: the learner logs, acknowledges and commits transactions, in the leader's order.

use super::{Learner, LearnerStep, PacketRefusal, check_epoch};
use crate::config::BrokenRule;
use crate::error::Violation;
use crate::id::{Epoch, ServerId, Zxid};
use crate::wire::peer::PeerMsg;
use crate::zab::state::{PeerEvent, PeerState, StepContext};
use alloc::string::ToString;
use bytes::Bytes;

impl Learner {
    /// A follower gets PROPOSAL and later COMMIT. An observer gets both at once, as INFORM.
    pub(super) fn on_broadcast_packet(
        &mut self,
        state: &mut PeerState,
        epoch: Epoch,
        msg: PeerMsg,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        debug_assert_eq!(self.established(), Some(epoch), "the broadcast begins with UPTODATE");

        match msg {
            PeerMsg::Proposal { zxid, txn } => self.on_proposal(state, epoch, zxid, txn, cx),
            PeerMsg::Commit { zxid } => self.commit(state, zxid, None, cx),
            PeerMsg::CommitAndActivate { zxid, designated } => self.commit(state, zxid, Some(designated), cx),
            PeerMsg::Inform { zxid, txn } => {
                append(state, epoch, zxid, txn, cx)?;
                self.commit(state, zxid, None, cx)
            }
            PeerMsg::InformAndActivate { zxid, designated, txn } => {
                append(state, epoch, zxid, txn, cx)?;
                self.commit(state, zxid, Some(designated), cx)
            }
            PeerMsg::Revalidated { session, valid } => {
                cx.events.push(PeerEvent::Revalidated { session, valid });
                Ok(())
            }
            PeerMsg::Claimed { refused } => {
                cx.events.push(PeerEvent::Claimed { refused });
                Ok(())
            }
            PeerMsg::Sync => {
                cx.events.push(PeerEvent::Synced);
                Ok(())
            }
            msg => Err(self.step.unexpected(&msg)),
        }
    }

    /// Step f.3.2, PROPOSAL: logs the transaction. The acknowledgement waits for the disk.
    pub(super) fn on_proposal(
        &mut self,
        state: &mut PeerState,
        epoch: Epoch,
        zxid: Zxid,
        txn: Bytes,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        append(state, epoch, zxid, txn, cx)?;
        if state.breaks(BrokenRule::AckBeforeSync) {
            self.acknowledge_proposals(state, cx);
        }
        Ok(())
    }

    /// The rest of step f.3.2: acknowledges the transactions that are durable now, one by one and in order.
    pub(super) fn acknowledge_proposals(&mut self, state: &PeerState, cx: &mut StepContext<'_>) {
        if !self.is_follower {
            return;
        }
        // Until NEWLEADER is acknowledged, the leader takes no other ACK.
        let (LearnerStep::AwaitUpToDate { conn, acked, .. } | LearnerStep::Serving { conn, acked, .. }) =
            &mut self.step
        else {
            return;
        };

        // Suppose that servers acknowledged what they only have in memory, and all lost power after the commit. A client
        // would have its answer, and no disk the transaction.
        let upto = if state.breaks(BrokenRule::AckBeforeSync) { state.history.last() } else { state.durable() };
        for entry in state.history.after(*acked).take_while(|entry| entry.zxid <= upto) {
            cx.send(*conn, PeerMsg::Ack { zxid: entry.zxid });
            *acked = entry.zxid;
        }
    }

    /// Step f.3.3, COMMIT: applies `zxid`. It need not be durable here, since it is on a quorum.
    ///
    /// The commit of a reconfiguration names the leader from now on, as `designated`.
    fn commit(
        &mut self,
        state: &mut PeerState,
        zxid: Zxid,
        designated: Option<ServerId>,
        cx: &mut StepContext<'_>,
    ) -> Result<(), PacketRefusal> {
        // The sync has already included it.
        if zxid <= state.history.committed() {
            return Ok(());
        }
        // All servers must pass through the same states, so no commit may be skipped.
        if state.history.next_uncommitted().is_none_or(|next| next.zxid != zxid) {
            return Err(PacketRefusal::Violation(Violation::UnknownCommit(zxid)));
        }

        let before = state.members.committed.version();
        state.commit_upto(zxid, cx);
        self.members_changed(state, before, designated)
    }
}

/// Appends a transaction that continues the history.
pub(super) fn append(
    state: &mut PeerState,
    epoch: Epoch,
    zxid: Zxid,
    txn: Bytes,
    cx: &mut StepContext<'_>,
) -> Result<(), PacketRefusal> {
    check_epoch(zxid, epoch)?;

    // A learner that joins may get the same transaction as history and as a proposal.
    let last = state.history.last();
    if zxid <= last && state.history.contains(zxid) {
        return Ok(());
    }
    // Votes and synchronisation only compare the ends of logs. So a log must have everything before its end.
    if !zxid.follows(last) {
        return Err(PacketRefusal::Violation(Violation::Gap { got: zxid, after: last }));
    }

    let malformed = |why| PacketRefusal::Violation(Violation::Malformed(why));
    cx.state_machine.check(zxid, &txn).map_err(malformed)?;
    let change = state.change_in(zxid, &txn, cx.state_machine).map_err(|why| malformed(why.to_string()))?;
    state.append(zxid, txn, change, cx);
    Ok(())
}
