//! Broadcast: the learner logs, acknowledges and commits transactions, in the leader's order.

use super::{Learner, LearnerPhase, Refusal, check_epoch};
use crate::config::BrokenRule;
use crate::error::Violation;
use crate::id::{Epoch, ServerId, Zxid};
use crate::wire::peer::PeerMsg;
use crate::zab::state::{PeerEvent, PeerState, StepContext, change_in};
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
    ) -> Result<(), Refusal> {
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
            PeerMsg::Sync => {
                cx.events.push(PeerEvent::Synced);
                Ok(())
            }
            msg => Err(self.step.unexpected(&msg)),
        }
    }

    /// PROPOSAL: logs the transaction. The acknowledgement waits for the disk.
    pub(super) fn on_proposal(
        &mut self,
        state: &mut PeerState,
        epoch: Epoch,
        zxid: Zxid,
        txn: Bytes,
        cx: &mut StepContext<'_>,
    ) -> Result<(), Refusal> {
        append(state, epoch, zxid, txn, cx)?;
        if state.breaks(BrokenRule::AckBeforeSync) {
            self.acknowledge(state, cx);
        }
        Ok(())
    }

    /// Acknowledges all transactions that are durable now, one by one and in order.
    ///
    /// So a transaction that a quorum has acknowledged survives even if all servers lose power.
    pub(super) fn acknowledge(&mut self, state: &PeerState, cx: &mut StepContext<'_>) {
        if !self.votes {
            return;
        }

        let early = state.breaks(BrokenRule::AckBeforeSync);
        let durable = if early { state.history.last() } else { state.durable() };
        if let LearnerPhase::AwaitUpToDate { conn, acked, .. } | LearnerPhase::Serving { conn, acked, .. } =
            &mut self.step
        {
            let conn = *conn;
            for entry in state.history.after(*acked).take_while(|e| e.zxid <= durable) {
                cx.send(conn, PeerMsg::Ack { zxid: entry.zxid });
                *acked = entry.zxid;
            }
        }
    }

    /// COMMIT: applies `zxid`. It must be the next transaction, so that all servers pass through the same states.
    ///
    /// It need not be durable here, since it is on a quorum. `designated` is the leader from now on, if given.
    fn commit(
        &mut self,
        state: &mut PeerState,
        zxid: Zxid,
        designated: Option<ServerId>,
        cx: &mut StepContext<'_>,
    ) -> Result<(), Refusal> {
        if zxid <= state.history.committed() {
            return Ok(());
        }
        if state.history.next_uncommitted().is_none_or(|next| next.zxid != zxid) {
            return Err(Refusal::Violation(Violation::UnknownCommit(zxid)));
        }

        let before = state.members.committed.version();
        state.commit_upto(zxid, cx);
        self.members_changed(state, before, designated)
    }
}

/// Appends a transaction that continues the history. Ignores one that is already there: a learner may get the same
/// transaction as history and as a proposal.
///
/// A gap is refused. Votes and synchronisation rely on a log having everything before its last zxid.
pub(super) fn append(
    state: &mut PeerState,
    epoch: Epoch,
    zxid: Zxid,
    txn: Bytes,
    cx: &mut StepContext<'_>,
) -> Result<(), Refusal> {
    check_epoch(zxid, epoch)?;
    let last = state.history.last();
    if zxid <= last {
        return if zxid <= state.history.committed() || state.history.get(zxid).is_some() {
            Ok(())
        } else {
            Err(Refusal::Violation(Violation::Gap { got: zxid, after: last }))
        };
    }

    // After a snapshot that ends in the middle of an epoch, the first transaction of any later epoch may follow.
    if !zxid.follows(last) {
        return Err(Refusal::Violation(Violation::Gap { got: zxid, after: last }));
    }

    cx.state_machine.check(zxid, &txn).map_err(|why| Refusal::Violation(Violation::Malformed(why)))?;
    let change = change_in(state, cx.state_machine, zxid, &txn);
    let change = change.map_err(|why| Refusal::Violation(Violation::Malformed(why.to_string())))?;
    state.append(zxid, txn, change, cx);
    Ok(())
}
