//! What a server records about the origin of its data, because the data itself can't show it.
//!
//! * An empty disk looks the same whether it is new or was wiped. So each disk has a random id, and servers remember
//!   those of the other members.
//! * An old copy of a disk has the same id. So servers also remember how far each of these disks has come.
//! * A restored backup has the znodes of the history that it comes from. So a restore records that it happened.

use super::{Lineage, OldestZnodes, Position};
use crate::collections::BTreeMap;
use crate::config::{Ensemble, Membership};
use crate::id::{Epoch, ServerId, Zxid};
use crate::rng::Rng;
use crate::state_hash::StateHash;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// The most members whose disks are remembered.
const MAX_KNOWN_DISKS: usize = 256;

/// The facts of a lineage that can't be derived from the data, so that the server has to record them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Identity {
    /// This server and its disk. `None` for Apache's server and older versions.
    pub(crate) own: Option<(ServerId, DiskId)>,
    /// For each other member, the id of the disk with which it has taken part in this history.
    pub(super) known: BTreeMap<ServerId, DiskId>,
    /// For each other voter, the furthest position that it has reported. `zab/extras/lost_data/rollback.rs` uses it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) seen: Vec<Seen>,
    /// The restore with which this history began. `None` if it didn't begin with a restored backup.
    pub(crate) restore: Option<Restore>,
    /// Whether this history has ever had several voters.
    pub(crate) was_replicated: bool,
    /// The current epoch, and a digest of its voters. Only recorded if the voters have weights or their number is even.
    /// `zab/extras/lost_data/needed_voter.rs` uses it to decide whether a server that lost data may vote again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) voters: Option<(Epoch, VotersDigest)>,
    /// Set if this server was one of several voters, and was then started as the only voter.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) departure: Option<Departure>,
}

/// A position that another server has reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Seen {
    pub(super) server: ServerId,
    /// The disk that it had then.
    pub(super) disk: DiskId,
    pub(super) position: Position,
}

/// The epochs and the last known commit that a former member of an ensemble had when it was started as the only voter.
/// `Lineage::undo_time_alone` goes back to them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Departure {
    pub(crate) accepted: Epoch,
    pub(crate) current: Epoch,
    pub(crate) committed: Zxid,
}

/// A hash of the voters with their groups and weights.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct VotersDigest(pub(super) u64);

/// The random id of a data directory. A server gets a new one if its directory is wiped or replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct DiskId(pub(super) u64);

/// The beginning of a history that comes from a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Restore {
    /// The zxid of the restored state.
    pub(super) base: Zxid,
    /// The history has no transaction after `base` with this epoch or an earlier one.
    pub(super) skipped: Epoch,
    /// The disk onto which the backup was restored. Servers that have copied the data from there record this id too.
    pub(super) disk: DiskId,
}

impl DiskId {
    /// Recorded for a member that tells no disk id: Apache's server, or an older version of Zebu. If that member later
    /// appears with an empty disk, the entry shows that it is not a new member.
    pub(crate) const UNKNOWN: DiskId = DiskId(0);

    pub(crate) fn draw(seed: u64) -> DiskId {
        DiskId(Rng::new(seed).next_u64())
    }
}

impl VotersDigest {
    pub(crate) fn of(ensemble: &Ensemble) -> VotersDigest {
        VotersDigest::of_voters(ensemble.voters().map(|voter| (voter, ensemble.group(voter), ensemble.weight(voter))))
    }

    /// The digest of the voters that decide now. While an uncommitted reconfiguration changes the voters, it combines
    /// the old and the new ones. Otherwise it is the digest of the committed configuration.
    pub(crate) fn in_force(members: &Membership) -> VotersDigest {
        let old = VotersDigest::of(&members.committed);
        let new = VotersDigest::of(members.last_seen());
        if old == new {
            return old;
        }

        let mut digest = StateHash::new();
        digest.word(old.0);
        digest.word(new.0);
        VotersDigest(digest.finish())
    }

    fn of_pair(one: ServerId, other: ServerId) -> VotersDigest {
        VotersDigest::of_voters([one.min(other), one.max(other)].map(|voter| (voter, None, None)))
    }

    fn of_voters(voters: impl IntoIterator<Item = (ServerId, Option<i64>, Option<u32>)>) -> VotersDigest {
        let mut digest = StateHash::new();
        for (voter, group, weight) in voters {
            digest.word(voter.0.cast_unsigned());
            digest.word(group.unwrap_or(0).cast_unsigned());
            digest.word(weight.unwrap_or(1).into());
        }
        VotersDigest(digest.finish())
    }
}

impl Restore {
    /// Whether a log of this history can end at `last`.
    pub(crate) fn allows(&self, last: Zxid) -> bool {
        last == self.base || last.epoch() > self.skipped
    }
}

impl Identity {
    /// The other servers that have ever taken part in this history.
    pub(crate) fn members(&self) -> impl Iterator<Item = ServerId> {
        self.known.keys().copied()
    }

    pub(crate) fn knows(&self, server: ServerId) -> bool {
        self.known.contains_key(&server)
    }

    /// Whether this server remembers the server of `other` with another disk id than `other` has now. That server's
    /// disk was then wiped or replaced.
    pub(crate) fn knew_earlier_disk_of(&self, other: &Identity) -> bool {
        let Some((server, disk)) = other.own else { return false };
        self.known.get(&server).is_some_and(|known| *known != disk)
    }

    /// Remembers the disk of a member. Returns whether that has changed the record.
    pub(crate) fn remember(&mut self, server: ServerId, disk: DiskId) -> bool {
        let has_room = self.knows(server) || self.known.len() < MAX_KNOWN_DISKS;
        if !has_room {
            return false;
        }
        let before = self.known.insert(server, disk);
        before != Some(disk)
    }

    /// Remembers that the disk of a member has reached `position`. Returns whether that has changed the record.
    pub(crate) fn see(&mut self, server: ServerId, disk: DiskId, position: Position) -> bool {
        let new = Seen { server, disk, position };
        let has_room = self.seen.len() < MAX_KNOWN_DISKS;
        match self.seen.iter_mut().find(|seen| seen.server == server) {
            Some(seen) if seen.disk == disk && seen.position >= position => return false,
            Some(seen) => *seen = new,
            None if has_room => self.seen.push(new),
            None => return false,
        }
        true
    }

    /// Whether `other` is an old copy of a disk from before it had other voters. It remembers none, although that disk
    /// has reported a position, which a server only does beside other voters.
    pub(crate) fn has_outgrown(&self, other: &Identity) -> bool {
        !other.was_replicated && self.seen.iter().any(|seen| other.own == Some((seen.server, seen.disk)))
    }

    /// Whether this history has had a member with the disk of `other`.
    pub(crate) fn knows_disk(&self, other: &Identity) -> bool {
        other.own.is_some_and(|(server, disk)| self.known.get(&server) == Some(&disk))
    }

    /// Whether this disk of `server` has reported a later position than `position`.
    pub(crate) fn has_seen_beyond(&self, server: ServerId, disk: DiskId, position: Position) -> bool {
        self.seen.iter().any(|seen| seen.server == server && seen.disk == disk && seen.position > position)
    }
}

impl Lineage {
    /// The lineage of a data directory into which a backup was just restored, as the state at `base`. The ensemble must
    /// continue with an epoch above `skipped`. `seed` must differ between any two restores, also of the same backup.
    pub fn of_restore(server: ServerId, base: Zxid, skipped: Epoch, seed: u64) -> Lineage {
        let disk = DiskId::draw(seed);
        let restore = Some(Restore { base, skipped, disk });
        let identity = Identity { own: Some((server, disk)), restore, ..Identity::default() };
        Lineage { identity, ..Lineage::of_vote(Some(base.epoch()), base) }
    }

    /// Whether this history began with a restore, and so can't have logged a transaction of this epoch.
    pub fn is_restored_after(&self, epoch: Epoch) -> bool {
        self.identity.restore.is_some_and(|restore| epoch <= restore.skipped)
    }

    /// Whether both lineages belong to the same data directory. False if they have no disk id, as with Apache's server
    /// and older versions of Zebu.
    pub fn is_of_same_disk(&self, other: &Lineage) -> bool {
        self.has_disk_id() && self.identity.own == other.identity.own
    }

    /// Whether the lineage has the id of its disk. Apache's server and older versions of Zebu record none.
    pub fn has_disk_id(&self) -> bool {
        self.identity.own.is_some()
    }

    /// Gives the disk a new id, so that what the other members remember of it no longer applies. Does nothing if the
    /// disk has no id. `seed` must differ from all earlier ones.
    #[doc(hidden)]
    pub fn renew_disk_id(&mut self, seed: u64) {
        let Some((server, old)) = self.identity.own else { return };
        let new = DiskId::draw(seed);
        self.identity.own = Some((server, new));

        // It is still the disk onto which the backup was restored.
        if let Some(restore) = &mut self.identity.restore
            && restore.disk == old
        {
            restore.disk = new;
        }
    }

    /// Whether this history remembers a disk of `server`, so that it would notice an empty one in its place.
    pub fn knows_disk_of(&self, server: ServerId) -> bool {
        self.identity.knows(server)
    }

    /// Whether this server has had other voters, and has not gone on alone since.
    pub fn is_of_member(&self) -> bool {
        self.identity.was_replicated && self.identity.departure.is_none() && self.led_alone.is_none()
    }

    /// Whether its last epoch had only one other voter.
    pub fn was_one_of_two(&self) -> bool {
        self.identity.members().any(|other| self.was_paired_with(other))
    }

    /// Records that the operator wants a former member to go on alone. The epochs are those on its disk.
    pub fn depart(&mut self, accepted: Epoch, current: Epoch) {
        self.identity.departure = Some(Departure { accepted, current, committed: self.committed });
    }

    /// Suppose that a member of an ensemble was started as the only voter, and has led new epochs without writing a
    /// transaction. This forgets those epochs, so that the server can rejoin its ensemble. `accepted` is the accepted
    /// epoch on its disk, and `last` is the end of its log.
    ///
    /// Returns the accepted and the current epoch to go back to, or `None` if this is not such a case. Going back is
    /// safe, because the server has promised the later epochs only to itself.
    pub fn undo_time_alone(&mut self, accepted: Epoch, last: Zxid) -> Option<(Epoch, Epoch)> {
        let departure = self.identity.departure?;
        if self.led_alone != Some(accepted) || last.epoch() > departure.accepted {
            return None;
        }

        // Keep `identity.departure`: the operator may have started the server alone to make its data the only copy.
        self.led_alone = None;
        self.committed = departure.committed;
        self.oldest = OldestZnodes::default();
        Some((departure.accepted, departure.current))
    }

    /// Whether this server and `other` were the only two voters of its last epoch, so that each commit needed both.
    pub(crate) fn was_paired_with(&self, other: ServerId) -> bool {
        let Some((own, _)) = self.identity.own else { return false };
        let Some(epoch) = self.current else { return false };
        self.identity.voters == Some((epoch, VotersDigest::of_pair(own, other)))
    }

    /// The zxid of the restored state with which this history began.
    pub(super) fn restore_base(&self) -> Option<Zxid> {
        self.identity.restore.map(|restore| restore.base)
    }

    /// Whether the data is a restored backup, without any later transaction.
    pub(super) fn is_just_restored(&self) -> bool {
        self.restore_base() == Some(self.last)
    }

    /// Whether this history began with a restore, and `other` has data that doesn't come from that restore.
    pub(super) fn was_restored_without(&self, other: &Lineage) -> bool {
        let Some(restore) = self.identity.restore else { return false };
        // An operator may restore each server from its own backup, and these may differ a little. That is no conflict
        // as long as `other` has no transaction after its backup: the election then chooses among the backups.
        let has_own_history = other.current.is_some() && other.last > Zxid::ZERO && !other.is_just_restored();
        if !has_own_history || other.last == restore.base {
            return false;
        }

        let is_other_backup = other.restore_base().is_some_and(|base| base != restore.base);
        // Suppose that the backup was just restored onto this disk, and `other` knew this server with another one. Then
        // the history of `other` is from before the restore.
        let is_own = self.is_just_restored() && self.identity.own.is_some_and(|(_, disk)| disk == restore.disk);
        let is_later_restore = is_own && other.identity.knew_earlier_disk_of(&self.identity);
        !restore.allows(other.last) || is_other_backup || is_later_restore
    }
}
