//! Broadcast, the paper's phase 3: the leader proposes transactions, counts acknowledgements, and commits in order.

use super::Leader;
use super::learners::LearnerProgress;
use crate::collections::BTreeSet;
use crate::config::BrokenRule;
use crate::id::{ConnId, ServerId, Zxid};
use crate::protocol_event::ProtocolEvent;
use crate::wire::peer::PeerMsg;
use crate::zab::state::{PeerState, StepContext};
use alloc::vec::Vec;
use bytes::Bytes;
use core::ops::Bound;

impl Leader {
    /// Whether a new proposal could be committed.
    pub(in crate::zab) fn may_propose(&self) -> bool {
        self.established().is_some() && self.designated_leader.is_none()
    }

    /// The zxid of the next proposal. `None` if the counter is used up. Its last value is never proposed.
    pub(in crate::zab) fn next_zxid(&self) -> Option<Zxid> {
        self.last_proposed.next().filter(|zxid| zxid.counter() != u32::MAX)
    }

    /// Step l.3.1: sends a transaction to the followers and logs it.
    pub(in crate::zab) fn propose(&mut self, state: &mut PeerState, zxid: Zxid, txn: Bytes, cx: &mut StepContext<'_>) {
        debug_assert_eq!(self.established(), Some(zxid.epoch()), "a leader proposes only in its established epoch");

        self.last_proposed = zxid;
        self.outstanding.insert(zxid, BTreeSet::new());
        cx.fx.report(|| ProtocolEvent::Proposed { zxid });

        // A reconfiguration waits for this disk, as in Apache's server. Once the followers have it, they may need this
        // server for every quorum, so its disk must work. (The leader has written the text, so that is valid.)
        let change = state.change_in(zxid, &txn, cx.state_machine).unwrap_or(None);
        if change.is_some() {
            self.first_unsent.get_or_insert(zxid);
        }

        // Other proposals don't wait. Suppose that this server crashes, and has lost a proposal that its followers have.
        // It then leads only in a new epoch, so it never gives that zxid to another transaction.
        if self.first_unsent.is_none() {
            self.send_proposal(zxid, &txn, cx);
        }

        state.append(zxid, txn, change, cx);
        if state.breaks(BrokenRule::AckBeforeSync) {
            self.acknowledge(state, state.config.id, zxid, cx);
        }
    }

    fn send_proposal(&mut self, zxid: Zxid, txn: &Bytes, cx: &mut StepContext<'_>) {
        for (conn, learner) in &mut self.learners {
            if learner.is_follower && learner.step.gets_proposals() {
                cx.send(*conn, PeerMsg::Proposal { zxid, txn: txn.clone() });
                learner.oldest_unacked.get_or_insert((zxid, cx.now.mono));
            }
        }
    }

    /// Sends a reconfiguration that is now on the disk, and the proposals that have waited behind it.
    pub(super) fn send_stored_change(&mut self, state: &PeerState, cx: &mut StepContext<'_>) {
        let Some(change) = self.first_unsent else { return };
        if state.durable() < change {
            return;
        }
        self.first_unsent = None;

        for entry in state.history.after(state.history.committed()).filter(|entry| entry.zxid >= change) {
            self.send_proposal(entry.zxid, &entry.txn, cx);
        }
    }

    /// ACK: a follower has the proposal on its disk.
    pub(super) fn on_ack(&mut self, state: &mut PeerState, conn: ConnId, zxid: Zxid, cx: &mut StepContext<'_>) {
        let Some(learner) = self.learners.get_mut(&conn) else { return };
        debug_assert!(learner.step.gets_proposals(), "only a learner with this leader's history counts");

        // Apache's leader also ignores an ACK of something that it has not proposed.
        if zxid > self.last_proposed.max(state.history.last()) {
            return;
        }

        // No transaction has the counter 0. This ACK answers UPTODATE.
        if zxid.counter() == 0 {
            if learner.step == LearnerProgress::Serving {
                self.pings.joined(conn);
                learner.is_applying_history = false;
            }
            return;
        }
        if !learner.is_follower {
            return;
        }

        // It has kept up so far. Its timeout starts again for the next proposal.
        if learner.oldest_unacked.is_some_and(|(owed, _)| owed <= zxid) {
            let next = self.outstanding.range((Bound::Excluded(zxid), Bound::Unbounded)).next();
            learner.oldest_unacked = next.map(|(next, _)| (*next, cx.now.mono));
        }

        let server = learner.server;
        self.acknowledge(state, server, zxid, cx);
    }

    /// The leader's own ACKs, for the proposals that have reached its disk.
    pub(super) fn acknowledge_own_log(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) {
        let me = state.config.id;
        let durable = self.outstanding.range(..=state.durable());
        let unacknowledged: Vec<_> = durable.filter(|(_, acks)| !acks.contains(&me)).map(|(zxid, _)| *zxid).collect();
        for zxid in unacknowledged {
            self.acknowledge(state, me, zxid, cx);
        }
    }

    /// Counts an acknowledgement and commits what now has a quorum.
    fn acknowledge(&mut self, state: &mut PeerState, by: ServerId, zxid: Zxid, cx: &mut StepContext<'_>) {
        // A quorum of faster servers may have committed it already.
        let Some(acks) = self.outstanding.get_mut(&zxid) else { return };
        let is_new = acks.insert(by);
        if !is_new {
            return;
        }

        let have = acks.iter().filter(|server| state.members.is_voter(**server)).count();
        let need = state.members.quorum_size();
        cx.fx.report(|| ProtocolEvent::Acked { zxid, by, have, need });
        self.commit_acknowledged(state, cx);
    }

    /// Step l.3.2: commits every proposal that has a quorum.
    pub(in crate::zab) fn commit_acknowledged(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) {
        if let Some(lsn) = self.storing_members {
            if state.synced < lsn {
                return;
            }
            self.commit_first(state, cx);
        }

        // Only the oldest proposal is ever looked at. Each transaction was prepared against the state after those before
        // it, so it must not be applied without them.
        while let Some((&zxid, acks)) = self.outstanding.first_key_value() {
            if !has_quorum(state, zxid, acks) || self.holds_back(state, zxid, acks) {
                return;
            }

            // Suppose that a removed voter hears of this commit and ends, and this leader crashes with the change still
            // open in its files. It could need that voter to be elected again. So it stores the new members first.
            if state.removes_follower(zxid) {
                self.storing_members = Some(state.store_open_change_as_committed(cx.fx));
                return;
            }
            self.commit_first(state, cx);
        }
    }

    /// Whether a proposal must wait although it has a quorum. None of these reasons is in the paper.
    fn holds_back(&self, state: &PeerState, zxid: Zxid, acks: &BTreeSet<ServerId>) -> bool {
        // It is a reconfiguration that the learners don't have yet.
        if self.first_unsent == Some(zxid) {
            return true;
        }
        // A committed reconfiguration has named another leader, which decides about the rest.
        if self.designated_leader.is_some() {
            return true;
        }
        // Suppose that the followers' disks are much faster than this one. Clients would go on writing, and all that this
        // disk has not written would pile up in memory.
        if state.is_disk_lagging() {
            return true;
        }
        // Servers that are nearly full must not set the pace for those that have room.
        !state.commits_without_short_voters(zxid, acks)
    }

    /// Commits the oldest proposal: tells the learners, then applies it.
    pub(super) fn commit_first(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) {
        let Some((zxid, acks)) = self.outstanding.pop_first() else { return };
        self.storing_members = None;

        debug_assert_eq!(state.history.next_uncommitted().map(|entry| entry.zxid), Some(zxid), "commits are in order");
        debug_assert!(self.designated_leader.is_none(), "a leader that has named its successor commits nothing");

        cx.state_machine.confirm_before(zxid, cx.fx);

        // The commit of a reconfiguration also says who leads after it.
        let mut designated = None;
        if state.is_open_change(zxid) {
            designated = Some(state.designated_leader(acks.iter().copied(), self.outstanding.values()));
        }

        self.send_commit(state, zxid, designated, cx);
        state.commit_upto(zxid, cx);

        if let Some(next_leader) = designated
            && next_leader != state.config.id
        {
            self.transfer_leadership(state, next_leader, cx);
        }
    }

    /// Sends COMMIT to the followers. Observers have not had the proposal, so they get it now, as INFORM.
    fn send_commit(&self, state: &PeerState, zxid: Zxid, designated: Option<ServerId>, cx: &mut StepContext<'_>) {
        for (conn, learner) in &self.learners {
            if !learner.step.gets_proposals() {
                continue;
            }

            if learner.is_follower {
                match designated {
                    None => cx.send(*conn, PeerMsg::Commit { zxid }),
                    Some(designated) => cx.send(*conn, PeerMsg::CommitAndActivate { zxid, designated }),
                }
            } else if let Some(entry) = state.history.get(zxid) {
                let txn = entry.txn.clone();
                match designated {
                    None => cx.send(*conn, PeerMsg::Inform { zxid, txn }),
                    Some(designated) => cx.send(*conn, PeerMsg::InformAndActivate { zxid, designated, txn }),
                }
            }
        }
    }

    /// Stops leading, but keeps the connections until the learners know the next leader and clients have their answers.
    pub(super) fn transfer_leadership(&mut self, state: &PeerState, to: ServerId, cx: &mut StepContext<'_>) {
        cx.fx.report(|| ProtocolEvent::LeadershipTransferred { to });
        self.designated_leader = Some(to);
        self.followed_before_transfer = self.followed_at(state, cx.now.mono);
    }
}

/// Whether the servers in `acks` are enough to commit `zxid`.
///
/// Any later leader needs a quorum too. That shares a server with this one, so the transaction can't be lost.
fn has_quorum(state: &PeerState, zxid: Zxid, acks: &BTreeSet<ServerId>) -> bool {
    if state.members.commits(zxid, acks) && state.excludes_other_leaders(acks) {
        return true;
    }

    match state.config.broken {
        Some(BrokenRule::OldQuorumOnly) => state.members.committed.has_quorum(acks),
        Some(BrokenRule::CommitWithoutQuorum) => !acks.is_empty(),
        _ => false,
    }
}
