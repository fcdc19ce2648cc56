//! A part of rule 18: voters have no data, and there is no quorum without them, as with one of two or two of four.
//!
//! They can't wait for a leader that the others elect. But if they are no quorum themselves, each earlier commit is on
//! another disk too. So such a voter asks the others, and votes for no less than the best of their histories. A silent
//! voter counts like one without data. During an open change, they must be a quorum of neither the old nor the new voters.
//!
//! That only holds if no other voters have written these histories. With a longer list, a server that is no longer
//! listed may have the only copy of a commit. So the lineage records the voters. A new voter has lost nothing, and
//! only needs to know that no earlier member is left out.

use super::EMPTY_WITH_VOTE;
use crate::collections::BTreeSet;
use crate::config::Ensemble;
use crate::disk_integrity::DiskIntegrity;
use crate::id::{Epoch, ServerId, Zxid};
use crate::lineage::{Lineage, VotersDigest};
use crate::time::Instant;
use crate::wire::notification::ServerState;
use crate::zab::{Peer, PeerState};

/// Whether the voters may split into two parts of which neither is a quorum.
fn can_tie(ensemble: &Ensemble) -> bool {
    ensemble.voters().count().is_multiple_of(2) || ensemble.voters().any(|voter| ensemble.weight(voter).is_some())
}

impl Peer {
    /// The driver knows that the disk is there.
    pub(crate) fn rule_out_missing_disk(&mut self) {
        self.state.misses_its_disk = false;
    }

    /// Returns whether this server has just got its vote back. Running members get the time to show their data first.
    pub(in crate::zab) fn review_lost_vote(&mut self, now: Instant) -> bool {
        let state = &mut self.state;
        if !state.integrity.is_lost() || state.may_have_only_copy() {
            return false;
        }

        let is_unheard = |id: ServerId| id != state.config.id && !state.peers.contains_key(&id);
        if state.members.committed.members().any(|(id, _)| is_unheard(id)) {
            let since = *self.doubts.awaits_members_since.get_or_insert(now);
            if now.since(since) < state.config.silence_limit() {
                return false;
            }
        }
        state.regain_needed_vote(now)
    }
}

impl PeerState {
    /// The history continues under the present members.
    pub(in crate::zab) fn record_voters(&mut self) {
        // With an odd number of equal voters, those with data are a quorum whenever those without are none.
        let is_useful = self.members.in_force().any(can_tie);
        let is_certain = self.voters_with_other_lists().next().is_none();

        if is_useful && is_certain {
            self.set_voters(Some((self.current, VotersDigest::in_force(&self.members))));
        } else {
            self.forget_voters();
        }
    }

    /// The leader of `epoch` has proposed a change. That says nothing about who has written another epoch.
    pub(in crate::zab) fn record_proposed_voters(&mut self, epoch: Epoch) {
        let is_from_files = self.members.committed.version() == 0;
        if epoch == self.current && self.has_complete_history() && !is_from_files {
            self.record_voters();
        } else {
            self.forget_voters();
        }
    }

    /// Other voters may continue the history without this server.
    pub(in crate::zab) fn forget_voters(&mut self) {
        self.set_voters(None);
    }

    fn set_voters(&mut self, voters: Option<(Epoch, VotersDigest)>) {
        if self.lineage.identity.voters != voters {
            self.change_lineage(|lineage| lineage.identity.voters = voters);
        }
    }

    /// At the start: the lineage is stored late, so it may have missed a reconfiguration.
    pub(in crate::zab) fn recover_voters(&mut self) {
        let recorded = self.lineage.identity.voters;
        let is_outdated =
            self.has_open_change() && recorded != Some((self.current, VotersDigest::in_force(&self.members)));
        if is_outdated || self.overruled_members.is_some() {
            self.forget_voters();
        }
    }

    /// Whether this server's missing files may come back with commits that no other voter has.
    fn may_have_only_copy(&self) -> bool {
        if !self.recovering {
            return self.misses_its_disk;
        }

        // If a repair is interrupted, the lineage may be ahead of the epoch file.
        let recorded = self.lineage.identity.voters;
        recorded.is_none_or(|(epoch, voters)| epoch < self.current || !self.are_in_force(voters))
    }

    /// Whether these are the present voters, with or without the open change.
    fn are_in_force(&self, voters: VotersDigest) -> bool {
        voters == VotersDigest::of(&self.members.committed) || voters == VotersDigest::in_force(&self.members)
    }

    /// Gives this server its vote back if it is needed, and enough voters have answered. Returns whether it does.
    fn regain_needed_vote(&mut self, now: Instant) -> bool {
        let DiskIntegrity::Lost { known } = self.integrity else { return false };
        if !self.is_voter() {
            return false;
        }

        let (without_data, with_data) = self
            .members
            .voters()
            .into_iter()
            .partition(|voter| self.has_no_data(*voter) || self.is_absent(*voter, now));
        // A quorum of them may have committed something that no other disk has.
        if self.members.in_force().any(|list| list.has_quorum(&without_data)) {
            return false;
        }
        // The others can elect a leader by themselves.
        if self.members.has_quorum(&with_data) {
            return false;
        }

        // If they have less than this server or an observer remembers, their disks may be old copies.
        let Some((epoch, last)) = self.best_history(&with_data) else { return false };
        let remembered = known.max(self.history.last()).max(self.latest_known_commit());
        if epoch < self.current || last <= Zxid::ZERO || last < remembered {
            return false;
        }

        self.lost_history = Some((epoch, last));
        self.integrity = EMPTY_WITH_VOTE;
        true
    }

    /// The latest transaction that another server of this ensemble knows to be committed.
    fn latest_known_commit(&self) -> Zxid {
        let mut latest = Zxid::ZERO;
        for (server, info) in &self.peers {
            let is_related = self.members.is_voter(*server) || !self.is_unrelated_to_voters(&info.lineage);
            if is_related && let Some(committed) = info.last_commit() {
                latest = latest.max(committed);
            }
        }
        latest
    }

    /// Whether `voter` has shown an empty disk. This server counts too, since it only asks when it has lost its data.
    pub(in crate::zab) fn has_no_data(&self, voter: ServerId) -> bool {
        let is_without = |lineage: &Lineage| lineage.has_disk_id() && lineage.is_blank() && lineage.epochs.is_empty();
        voter == self.config.id || self.peers.get(&voter).is_some_and(|info| is_without(&info.lineage))
    }

    /// Whether `voter` is silent, and may count like one without data.
    fn is_absent(&self, voter: ServerId, now: Instant) -> bool {
        let is_heard = self.peers.get(&voter).is_some_and(|info| info.is_recent(&self.config, now));
        if is_heard || self.history_of(voter).is_some() {
            return false;
        }
        // With weights, two quorums may share only this server. An absent leader could still count its lost ACK.
        self.members.in_force().all(|list| list.weight(voter).is_none())
    }

    /// `None` until each of these voters that has a weight has shown its history.
    fn best_history(&self, voters: &BTreeSet<ServerId>) -> Option<(Epoch, Zxid)> {
        let mut best = None;
        for &voter in voters {
            if self.members.may_lead(voter) {
                let history = self.history_of(voter)?;
                best = best.max(Some(history));
            }
        }
        best
    }

    /// The epoch and the end of the history of `voter`, if that is complete and the voter has no leader.
    fn history_of(&self, voter: ServerId) -> Option<(Epoch, Zxid)> {
        let info = self.peers.get(&voter)?;
        if !info.is_fresh || info.state != ServerState::Looking || info.list.is_some() || info.conflict().is_some() {
            return None;
        }

        // Apache's server records no voters, and has no more than it votes for.
        if !info.lineage.has_disk_id() {
            if self.has_open_change() {
                return None;
            }
            let vote = info.vote.filter(|vote| vote.leader != ServerId::NONE)?;
            return Some((vote.epoch, vote.zxid));
        }

        let epoch = info.lineage.current?;
        let is_recorded =
            info.lineage.identity.voters.is_some_and(|(of, voters)| of == epoch && self.are_in_force(voters));
        let is_proven = is_recorded || (self.is_new_to(&info.lineage) && !self.has_open_change());
        if !is_proven {
            return None;
        }
        Some((epoch, info.lineage.last))
    }

    /// Whether this server has never had data of that history, and takes the place of nobody who may have more of it.
    fn is_new_to(&self, theirs: &Lineage) -> bool {
        let is_new = !self.recovering && !theirs.identity.knew_earlier_disk_of(&self.lineage.identity);

        let keeps_members = theirs.identity.members().all(|member| self.members.member(member).is_some());
        let has_all_commits = theirs.identity.members().any(|member| theirs.was_paired_with(member));
        is_new && theirs.identity.was_replicated && (keeps_members || has_all_commits)
    }
}
