//! A part of rule 18: a voter has lost its data, and there is no quorum without it. Each of two voters is such a one.
//!
//! It can't wait for a leader that the others elect. But they can commit nothing while it waits, and each earlier commit
//! is on one of their disks too. So it asks all of them, and votes for no less than the best of their histories.
//!
//! That only holds if these histories were written by the same voters. With a longer list, a server that is no longer
//! listed may have the only copy of a commit. So the lineage records the voters.

use crate::config::Ensemble;
use crate::disk_integrity::DiskIntegrity;
use crate::id::{Epoch, ServerId, Zxid};
use crate::lineage::VotersDigest;
use crate::wire::notification::ServerState;
use crate::zab::PeerState;

/// Whether `voter` is in every quorum, and is none by itself.
fn is_needed(ensemble: &Ensemble, voter: ServerId) -> bool {
    let others = ensemble.voters().filter(|other| *other != voter).collect();
    !ensemble.has_quorum(&others) && !ensemble.has_quorum(&[voter].into())
}

impl PeerState {
    /// The history continues under the present members.
    pub(super) fn record_voters(&mut self) {
        let members = &self.members.committed;
        let is_useful = self.edition.records_identity() && members.voters().any(|voter| is_needed(members, voter));
        let voters = (self.current, VotersDigest::of(members));

        let is_certain = !self.has_open_change() && !self.has_voter_with_other_list();
        self.set_voters((is_useful && is_certain).then_some(voters));
    }

    /// Other voters may continue the history without this server.
    pub(super) fn forget_voters(&mut self) {
        self.set_voters(None);
    }

    fn set_voters(&mut self, voters: Option<(Epoch, VotersDigest)>) {
        if self.lineage.as_ref().is_some_and(|lineage| lineage.identity.voters != voters) {
            self.change_lineage(|lineage| lineage.identity.voters = voters);
        }
    }

    /// At the start: the lineage is stored late, so it may have missed a reconfiguration.
    pub(super) fn recover_voters(&mut self) {
        if self.has_open_change() || self.overruled_members.is_some() {
            self.forget_voters();
        }
    }

    /// Gives this server its vote back if it is needed, and all other voters have answered. Returns whether it does.
    pub(super) fn regain_needed_vote(&mut self) -> bool {
        let DiskIntegrity::Lost { known } = self.integrity else { return false };
        if !self.edition.records_identity() || self.has_open_change() {
            return false;
        }
        if !is_needed(&self.members.committed, self.config.id) {
            return false;
        }

        // If they have less than this server remembers, their disks may be old copies.
        let remembered = known.max(self.history.last());
        let has_all = |(_, last): &(Epoch, Zxid)| *last > Zxid::ZERO && *last >= remembered;
        let Some(best) = self.best_other_history().filter(has_all) else { return false };

        self.lost_history = Some(best);
        self.integrity = DiskIntegrity::Damaged { last: Zxid::ZERO };
        true
    }

    /// `None` until each other voter with a weight has shown its history.
    fn best_other_history(&self) -> Option<(Epoch, Zxid)> {
        let members = &self.members.committed;
        let mut best = None;
        for voter in members.voters().filter(|voter| *voter != self.config.id && members.may_lead(*voter)) {
            best = best.max(Some(self.history_of(voter)?));
        }
        best
    }

    /// The epoch and the end of the history of `voter`, if that is complete and can't grow without this server.
    fn history_of(&self, voter: ServerId) -> Option<(Epoch, Zxid)> {
        let info = self.peers.get(&voter)?;
        if !info.is_fresh || info.state != ServerState::Looking || info.list.is_some() || info.conflict().is_some() {
            return None;
        }

        // Apache's server records no voters, and has no more than it votes for.
        if !info.lineage.has_disk_id() {
            let vote = info.vote.filter(|vote| vote.leader != ServerId::NONE)?;
            return Some((vote.epoch, vote.zxid));
        }

        let epoch = info.lineage.current?;
        let has_same_voters = info.lineage.identity.voters == Some((epoch, VotersDigest::of(&self.members.committed)));
        has_same_voters.then_some((epoch, info.lineage.last))
    }
}
