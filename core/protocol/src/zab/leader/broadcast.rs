//! Broadcast: the leader proposes transactions, counts acknowledgements, and commits in order.

use super::Leader;
use super::learners::LearnerStep;
use crate::collections::BTreeSet;
use crate::config::BrokenRule;
use crate::id::{ConnId, ServerId, Zxid};
use crate::protocol_event::ProtocolEvent;
use crate::wire::peer::PeerMsg;
use crate::zab::state::{PeerState, RoleOutcome, StepContext, change_in};
use bytes::Bytes;
use core::ops::Bound;

impl Leader {
    /// Sends a transaction to the followers and logs it.
    ///
    /// Sending need not wait for the disk. After a crash this server gets a new epoch, so it never reuses the zxid.
    /// Only a reconfiguration waits, as in Apache's server: once the followers have it, they may need this server for a
    /// quorum, so its disk must work.
    pub(in crate::zab) fn propose(
        &mut self,
        state: &mut PeerState,
        zxid: Zxid,
        txn: Bytes,
        cx: &mut StepContext<'_>,
    ) -> RoleOutcome {
        debug_assert_eq!(self.established(), Some(zxid.epoch()), "a leader proposes only in its established epoch");

        self.last_proposed = zxid;
        self.outstanding.insert(zxid, BTreeSet::new());
        cx.fx.report(|| ProtocolEvent::Proposed { zxid });

        let change = change_in(state, cx.state_machine, zxid, &txn).ok().flatten();
        if change.is_some() && state.edition.has_contacts() {
            self.first_unsent.get_or_insert(zxid);
        }
        if self.first_unsent.is_none() {
            self.send_proposal(zxid, &txn, cx);
        }

        state.append(zxid, txn, change, cx);
        if state.breaks(BrokenRule::AckBeforeSync) {
            self.acknowledge(state, state.config.id, zxid, cx);
        }
        Ok(())
    }

    fn send_proposal(&mut self, zxid: Zxid, txn: &Bytes, cx: &mut StepContext<'_>) {
        for (conn, learner) in &mut self.learners {
            if learner.votes && learner.step.gets_proposals() {
                cx.send(*conn, PeerMsg::Proposal { zxid, txn: txn.clone() });
                learner.oldest_unacked.get_or_insert((zxid, cx.now.mono));
            }
        }
    }

    /// Sends a reconfiguration that is now on the disk, and the proposals that have waited behind it.
    pub(super) fn send_stored_change(&mut self, state: &PeerState, cx: &mut StepContext<'_>) {
        let Some(change) = self.first_unsent.take_if(|change| *change <= state.durable()) else { return };

        for entry in state.history.after(state.history.committed()).filter(|entry| entry.zxid >= change) {
            self.send_proposal(entry.zxid, &entry.txn, cx);
        }
    }

    /// ACK: a follower has the proposal on its disk. An ACK with the counter 0 answers UPTODATE instead.
    pub(super) fn on_ack(&mut self, state: &mut PeerState, conn: ConnId, zxid: Zxid, cx: &mut StepContext<'_>) {
        let Some(learner) = self.learners.get_mut(&conn) else { return };
        debug_assert!(learner.step.gets_proposals(), "only a learner with this leader's history counts");
        let (server, votes) = (learner.server, learner.votes);

        // Apache's leader also ignores an ACK of something that it has not proposed.
        if zxid > self.last_proposed.max(state.history.last()) {
            return;
        }

        if learner.step == LearnerStep::Serving && zxid.counter() == 0 {
            self.pings.joined(conn);
            learner.is_applying_history = false;
        }

        if votes && zxid.counter() != 0 {
            if learner.oldest_unacked.is_some_and(|(owed, _)| owed <= zxid) {
                let next = self.outstanding.range((Bound::Excluded(zxid), Bound::Unbounded)).next();
                learner.oldest_unacked = next.map(|(z, _)| (*z, cx.now.mono));
            }
            self.acknowledge(state, server, zxid, cx);
        }
    }

    /// Counts an acknowledgement and commits what now has a quorum.
    pub(super) fn acknowledge(&mut self, state: &mut PeerState, by: ServerId, zxid: Zxid, cx: &mut StepContext<'_>) {
        let Some(acks) = self.outstanding.get_mut(&zxid) else { return };
        if !acks.insert(by) {
            return;
        }

        let have = acks.iter().filter(|s| state.members.is_voter(**s)).count();
        let need = state.members.quorum_size();
        cx.fx.report(|| ProtocolEvent::Acked { zxid, by, have, need });
        self.commit_acknowledged(state, cx);
    }

    /// Commits, strictly in order, every proposal that has a quorum.
    ///
    /// Any later leader's quorum shares a server with this one, so the transaction can't be lost. The order matters
    /// because each transaction was prepared against the state after those before it.
    pub(in crate::zab) fn commit_acknowledged(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) {
        match self.storing_members {
            Some(lsn) if state.synced < lsn => return,
            Some(_) => self.commit_first(state, cx),
            None => {}
        }

        while let Some((next, acks)) = self.outstanding.first_key_value() {
            let enough = (state.members.commits(*next, acks) && state.excludes_other_leaders(acks))
                || (state.breaks(BrokenRule::OldQuorumOnly) && state.members.committed.has_quorum(acks))
                || (state.breaks(BrokenRule::CommitWithoutQuorum) && !acks.is_empty());
            let is_sent = self.first_unsent != Some(*next);
            if !enough || !is_sent || self.designated_leader.is_some() || state.is_disk_lagging() {
                break;
            }
            if !state.commits_without_short_voters(*next, acks) {
                break;
            }

            if state.removes_follower(*next) {
                self.storing_members = Some(state.store_open_change_as_committed(cx.fx));
                break;
            }
            self.commit_first(state, cx);
        }
    }

    /// Sends the first proposal's COMMIT to the followers and its INFORM to the observers, then applies it.
    pub(super) fn commit_first(&mut self, state: &mut PeerState, cx: &mut StepContext<'_>) {
        let Some((zxid, acks)) = self.outstanding.pop_first() else { return };
        self.storing_members = None;

        debug_assert_eq!(state.history.next_uncommitted().map(|entry| entry.zxid), Some(zxid), "commits are in order");
        debug_assert!(self.designated_leader.is_none(), "a leader that has named its successor commits nothing");

        cx.state_machine.confirm_before(zxid, cx.fx);
        let designated = state
            .is_open_change(zxid)
            .then(|| state.designated_leader(acks.iter().copied(), self.outstanding.values()));

        let txn = state.history.get(zxid).map(|e| &e.txn);
        for (conn, learner) in &self.learners {
            if !learner.step.gets_proposals() {
                continue;
            }
            match (designated, txn) {
                (None, _) if learner.votes => cx.send(*conn, PeerMsg::Commit { zxid }),
                (None, Some(txn)) => cx.send(*conn, PeerMsg::Inform { zxid, txn: txn.clone() }),
                (Some(designated), _) if learner.votes => {
                    cx.send(*conn, PeerMsg::CommitAndActivate { zxid, designated });
                }
                (Some(designated), Some(txn)) => {
                    cx.send(*conn, PeerMsg::InformAndActivate { zxid, designated, txn: txn.clone() });
                }
                (_, None) => {}
            }
        }

        state.commit_upto(zxid, cx);
        if let Some(to) = designated.filter(|to| *to != state.config.id) {
            self.transfer_leadership(to, cx);
        }
    }

    /// Stops leading, but keeps the connections until the learners know the next leader and clients have their answers.
    pub(super) fn transfer_leadership(&mut self, to: ServerId, cx: &mut StepContext<'_>) {
        cx.fx.report(|| ProtocolEvent::LeadershipTransferred { to });
        self.designated_leader = Some(to);
    }
}
