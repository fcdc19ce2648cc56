//! Rule 25: a voter that is behind what another server has seen of it doesn't count.
//!
//! A directory that was *rolled back*, as with an old snapshot of a virtual machine, looks intact to its server. Yet that
//! server has forgotten what it has acknowledged since. Suppose that server 3 stops, servers 1 and 2 commit more, and server 1
//! is rolled back. Servers 1 and 3 could elect a leader without those commits.
//!
//! So voters tell each other their positions (`position_reports.rs`), and each remembers those of the others in its
//! lineage. A disk never goes back behind a position that it has reported: epochs only grow, and within an epoch no leader
//! removes a commit. So a server that shows less with the same disk id was rolled back. If it went back only to a time after
//! the last report that a running server has heard, nobody can tell.
//!
//! Such a server still votes and follows. Its vote only counts if all voters agree, since the candidate then has all that
//! any disk has. That is how an ensemble starts from copies of its members that were made one after the other. The server
//! is no longer behind once it is in sync with a leader, or once an operator has given its disk a new id.

use crate::collections::BTreeSet;
use crate::id::ServerId;
use crate::lineage::{DiskId, Position};
use crate::zab::PeerState;

impl PeerState {
    /// Those of `supporters` whose votes count.
    pub(in crate::zab) fn without_rolled_back(&self, supporters: &BTreeSet<ServerId>) -> BTreeSet<ServerId> {
        let mut counted = supporters.clone();
        counted.retain(|voter| !self.is_rolled_back(*voter));

        // Each voter supports only a history that is at least as good as its own.
        if counted.len() < supporters.len() && self.members.voters().iter().all(|voter| supporters.contains(voter)) {
            return supporters.clone();
        }
        counted
    }

    pub(in crate::zab) fn is_rolled_back(&self, server: ServerId) -> bool {
        self.witness_against(server).is_some()
    }

    /// A server that has seen `server` further on than it is now. Either of the two may be this one.
    pub(in crate::zab) fn witness_against(&self, server: ServerId) -> Option<ServerId> {
        let (disk, present) = self.disk_and_position_of(server)?;

        if self.lineage.identity.has_seen_beyond(server, disk, present) {
            return Some(self.config.id);
        }
        for (witness, info) in &self.peers {
            if info.conflict().is_none() && info.lineage.identity.has_seen_beyond(server, disk, present) {
                return Some(*witness);
            }
        }
        None
    }

    /// The disk of `server`, and the end of its history. `None` if it knows of a loss, for which `mod.rs` has the rules.
    fn disk_and_position_of(&self, server: ServerId) -> Option<(DiskId, Position)> {
        if server != self.config.id {
            let theirs = &self.peers.get(&server)?.lineage;
            let (_, disk) = theirs.identity.own?;
            return Some((disk, Position { epoch: theirs.current?, zxid: theirs.last }));
        }

        if !self.has_complete_history() {
            return None;
        }
        let (_, disk) = self.lineage.identity.own?;
        Some((disk, Position { epoch: self.current, zxid: self.history.last() }))
    }
}
