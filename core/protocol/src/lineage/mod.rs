//! The lineage of a server's data: a few facts that show which history it belongs to.
//!
//! Servers send their lineages with their votes. `zab/extras/foreign_data/mod.rs` compares them, so that a server with
//! the data of another ensemble is noticed before its data replaces any other, or is replaced.
//!
//! Zxids don't show which history they belong to, for two reasons. Every ensemble begins with 1:1. And a member that
//! was started alone uses the next epoch, which the other members use too. An id for the ensemble would only reveal the
//! first case, and Apache's leader would never assign one. So most facts come from the data itself, and `identity.rs`
//! has the others. The comparison relies on these rules:
//!
//! * An epoch has one leader, and so one first transaction. Servers that know the same one share everything before it.
//! * A leader proposes only after its initial history is committed. So the transaction before the first one of an epoch
//!   is committed, and no transaction between these two will ever be.
//! * A znode exists at every zxid between its creation and a state that contains it.
//!
//! Facts about one history never contradict each other, however old they are. So a lineage may be incomplete, and it
//! may be stored late. A [`Conflict`] proves that there are two histories.

mod identity;
#[cfg(test)]
mod tests;
mod text;

use crate::collections::{BTreeMap, order};
use crate::id::{Epoch, Zxid};
use crate::tree::Tree;
use alloc::format;
use alloc::vec::Vec;
use core::fmt;
pub(crate) use identity::{Departure, DiskId, Identity, VotersDigest};
use serde::{Deserialize, Serialize};
pub use text::InvalidLineage;

/// The most epochs in a lineage.
const MAX_EPOCHS: usize = 256;

/// If a lineage has too many epochs, it still keeps this many of the oldest. Even a young ensemble has these epoch
/// numbers, so they are the ones that can be compared with an unrelated ensemble.
const FIRST_EPOCHS: usize = 16;

/// The most znodes in a lineage.
const MAX_ZNODES: usize = 4;

/// If the root has more children than this, no znodes are recorded: finding the oldest would delay elections.
const MAX_CHILDREN: usize = 10_000;

/// A leader that restores a backup gives the restored state a zxid with this counter. Such a zxid shows that the state
/// is not the result of the transactions before it.
pub const RESTORED_COUNTER: u32 = 0xffff_0000;

/// The most entries in `Lineage::disproved`.
const MAX_DISPROVED: usize = 8;

/// What a server knows about its history. The default is to know nothing. A driver stores it as text, with `Display` and
/// `FromStr`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage {
    /// The server's current epoch. `None` if the server has lost a part of its history.
    pub(crate) current: Option<Epoch>,
    /// The end of the history.
    pub(crate) last: Zxid,
    /// The last transaction that is known to be committed.
    pub(crate) committed: Zxid,
    /// Only if the server has lost a part of its history: its current epoch before that, and the last transaction that it
    /// knew to be committed. They take the place of `current` and `committed`, which describe the data that it can use.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) before_loss: Option<Position>,
    /// Only in a notification of a server that reports its position: how far it has both committed and synced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) position: Option<Position>,
    /// The last epoch that the server has promised, if it led that epoch as the only voter. Otherwise `None`.
    pub(crate) led_alone: Option<Epoch>,
    /// The first transaction of each epoch, as far as it is known.
    pub(crate) epochs: BTreeMap<Epoch, EpochStart>,
    /// The oldest znodes. They identify the history if `epochs` can't, because the first transactions of the epochs are
    /// older than the snapshot and were never recorded.
    pub(crate) oldest: OldestZnodes,
    /// The *claims* that a leader has disproved. A claim is the current epoch and the last zxid that another server
    /// reports. It is disproved if its epoch is later than the leader's, and a quorum still follows the leader
    /// afterwards. No quorum of this ensemble can then have promised that epoch.
    disproved: Vec<(Epoch, Zxid)>,
    #[serde(default)]
    pub(crate) identity: Identity,
}

/// How far a server has come. As with votes, the epoch counts first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Position {
    /// Its current epoch.
    pub(crate) epoch: Epoch,
    /// A transaction of its history.
    pub(crate) zxid: Zxid,
}

/// The first transaction of an epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct EpochStart {
    /// A number made from the transaction's session and time. It tells apart transactions of two histories that have
    /// the same zxid.
    pub(crate) stamp: u64,
    /// The last transaction before this epoch.
    pub(crate) previous: Zxid,
    /// Whether the epoch's leader was the only voter. Such a leader has not asked any other server what was committed.
    pub(crate) alone: bool,
}

/// The oldest znodes directly below the root, in one state of the tree.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct OldestZnodes {
    /// The zxid of the state.
    pub(crate) at: Zxid,
    /// The `czxid` and `ctime` of each znode, in ascending order. If there are fewer than [`MAX_ZNODES`], the root had
    /// no other children, apart from the built-in ones.
    pub(crate) created: Vec<(Zxid, i64)>,
}

/// The proof that two servers have different histories.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Conflict {
    /// They have different transactions with this zxid.
    Different(Zxid),
    /// One history has gone on to a later epoch without this transaction, which the other history has and must keep.
    Skipped(Zxid),
    /// One server has this epoch, which the quorum of the other server's ensemble has never promised.
    UnknownEpoch(Epoch),
    /// One history began with the restore of a backup, and the other server's data doesn't come from that restore.
    Restored,
}

/// What two lineages show about each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Relation {
    /// They have a fact in common, and none that conflict.
    Shared,
    /// They have no fact in common and none that conflict, so they may or may not be of the same history.
    Unknown,
    /// They conflict.
    Foreign(Conflict),
}

impl Lineage {
    /// A lineage with only an epoch and a last zxid. That is all that is known of a server that sends a vote without a
    /// lineage.
    pub(crate) fn of_vote(current: Option<Epoch>, last: Zxid) -> Lineage {
        Lineage { current, last: last.max(Zxid::ZERO), ..Lineage::default() }
    }

    /// Compares two lineages. Both servers come to the same kind of result.
    pub(crate) fn relation_to(&self, other: &Lineage) -> Relation {
        let shared = self.last_shared_epoch(other);
        if let Some(conflict) = self.conflict_after(other, shared) {
            return Relation::Foreign(conflict);
        }

        if shared.is_some() || self.oldest.shares_znode_with(&other.oldest) {
            return Relation::Shared;
        }
        match self.conflict_without_common_fact(other) {
            Some(conflict) => Relation::Foreign(conflict),
            None => Relation::Unknown,
        }
    }

    /// Looks for a conflict after `shared`, the last epoch that both lineages have in common. With `None` they have no
    /// epoch in common, and all epochs are compared.
    fn conflict_after(&self, other: &Lineage, shared: Option<Epoch>) -> Option<Conflict> {
        if shared.is_none() && (self.was_restored_without(other) || other.was_restored_without(self)) {
            return Some(Conflict::Restored);
        }
        if let Some(conflict) = self.different_epoch(other, shared) {
            return Some(conflict);
        }
        let skipped = self.skipped_by(other, shared).or_else(|| other.skipped_by(self, shared))?;
        Some(Conflict::Skipped(skipped))
    }

    /// A conflict of two lineages that have neither an epoch nor a znode in common.
    fn conflict_without_common_fact(&self, other: &Lineage) -> Option<Conflict> {
        let missing_znode = self.oldest.lacks(&other.oldest).or_else(|| other.oldest.lacks(&self.oldest));
        if missing_znode.is_some() {
            return missing_znode;
        }
        self.disproves(other).or_else(|| other.disproves(self))
    }

    /// Whether both have begun as one history, whatever has become of them since.
    pub(crate) fn has_common_past(&self, other: &Lineage) -> bool {
        self.last_shared_epoch(other).is_some() || other.identity.knows_disk(&self.identity)
    }

    /// The latest epoch for which both lineages know the same first transaction.
    fn last_shared_epoch(&self, other: &Lineage) -> Option<Epoch> {
        let is_shared = |(epoch, start): &(&Epoch, &EpochStart)| {
            other.epochs.get(*epoch).is_some_and(|theirs| theirs.stamp == start.stamp)
        };
        self.epochs.iter().rfind(is_shared).map(|(epoch, _)| *epoch)
    }

    fn epochs_after(&self, shared: Option<Epoch>) -> impl Iterator<Item = (&Epoch, &EpochStart)> + Clone {
        self.epochs.iter().filter(move |(epoch, _)| Some(**epoch) > shared)
    }

    /// Finds an epoch after `shared` that both lineages know. Its first transactions differ, or it would be shared too.
    fn different_epoch(&self, other: &Lineage, shared: Option<Epoch>) -> Option<Conflict> {
        let (epoch, _) = self.epochs_after(shared).find(|(epoch, _)| other.epochs.contains_key(*epoch))?;
        Some(Conflict::Different(Zxid::new(*epoch, 1)))
    }

    /// Finds a transaction of this history that must not be lost, and that `other` has continued without. For example,
    /// this server knows that 1:7 is committed, but in `other`, epoch 2 directly follows 1:5.
    fn skipped_by(&self, other: &Lineage, shared: Option<Epoch>) -> Option<Zxid> {
        let committed = self.known_commit();
        let needed_if_alone = self.needed_by_only_voter(other, shared);

        for (epoch, start) in other.epochs_after(shared) {
            let needed = if start.alone { needed_if_alone } else { committed };
            // Besides `committed`, the last transaction before each of this server's epochs is known to be committed.
            let mut kept = self.epochs_after(shared).map(|(_, own)| own.previous).chain([committed, needed]);
            let skipped = kept.find(|zxid| is_transaction(*zxid) && start.previous < *zxid && *zxid < epoch.start());
            if skipped.is_some() {
                return skipped;
            }
        }

        // A server gets its current epoch only together with everything that was committed before that epoch. So if
        // `other` has a later epoch, its log must reach this server's commits.
        if let Some(Position { epoch, zxid }) = self.before_loss
            && other.current > Some(epoch)
            && other.last < zxid
        {
            return Some(zxid);
        }
        if !self.has_earlier_epoch_than(other) {
            return None;
        }
        let needed = if other.led_alone.is_some() { needed_if_alone } else { self.committed };
        if is_transaction(needed) && other.last < needed { Some(needed) } else { None }
    }

    /// The last transaction that is known to be committed, even if the server can no longer read it.
    pub(crate) fn known_commit(&self) -> Zxid {
        self.before_loss.map_or(self.committed, |before| before.zxid.max(self.committed))
    }

    /// What remains of `current` and `committed` if the server loses its data. `None` if it knows of no commit.
    pub(crate) fn position_before_loss(&self) -> Option<Position> {
        // It had lost its data before, and the repair is not complete.
        let Some(current) = self.current else { return self.before_loss };

        let (epoch, zxid) = match self.identity.departure {
            // It has run alone without a transaction. What it has committed there doesn't bind its ensemble.
            Some(departure) if self.last.epoch() <= departure.accepted => (departure.current, departure.committed),
            Some(_) | None => (current, self.committed),
        };
        // During a long sync, a learner applies commits of an epoch that is not its current one yet.
        if is_transaction(zxid) { Some(Position { epoch: epoch.max(zxid.epoch()), zxid }) } else { None }
    }

    /// The last transaction of this history that `other` must have if `other` has continued as the only voter. That is
    /// usually `last`, because any logged transaction may have been committed. It is `committed` if the transactions
    /// after that may be dropped, or if the end of this history is unknown.
    fn needed_by_only_voter(&self, other: &Lineage, shared: Option<Epoch>) -> Zxid {
        let knows_its_end = self.current.is_some() || self.has_disk_id();
        if !knows_its_end {
            return self.committed;
        }

        // Only a quorum can decide that a transaction was not committed. `other` was such a quorum by itself if the
        // last shared epoch already had only one voter.
        let was_quorum = shared.and_then(|epoch| other.epochs.get(&epoch)).is_some_and(|start| start.alone);
        // Suppose that these two servers were the only voters, and then `other` ran alone. Nothing was committed
        // without `other`, so a proposal that `other` lacks can be dropped.
        let was_partner =
            shared.is_some() && other.identity.own.is_some_and(|(server, _)| self.was_paired_with(server));
        if was_quorum || was_partner { self.committed } else { self.last }
    }

    /// Whether both know their epoch, and that of `other` is later.
    fn has_earlier_epoch_than(&self, other: &Lineage) -> bool {
        self.current.is_some() && other.current > self.current
    }

    /// Whether this history certainly has all transactions of `earlier`, and no restore has replaced them since.
    pub(crate) fn continues(&self, earlier: &Lineage) -> bool {
        let epoch = earlier.last.epoch();
        if earlier.current.is_none() || self.last_shared_epoch(earlier) != Some(epoch) {
            return false;
        }

        // The last transactions of `epoch` and of each later epoch, in this history.
        let mut ends = self.epochs_after(Some(epoch)).map(|(_, start)| start.previous).chain([self.last]);
        let has_restored_state = ends.clone().any(|end| end.counter() >= RESTORED_COUNTER);
        if has_restored_state || self.restore_base() != earlier.restore_base() {
            return false;
        }
        ends.any(|end| end.epoch() == epoch && end >= earlier.last)
    }

    /// The last transaction of `other` that this history certainly has too. `None` if there is none, or if `other`
    /// knows of a later commit, which this history may lack.
    pub(crate) fn has_commits_of(&self, mut other: Lineage) -> Option<Zxid> {
        let epoch = self.last_shared_epoch(&other)?;
        let shared = self.end_of(epoch).min(other.end_of(epoch));
        if shared < other.committed {
            return None;
        }

        other.truncate(shared);
        other.last = shared;
        self.continues(&other).then_some(shared)
    }

    /// The last transaction before the next known epoch after `epoch`, or the end of the history if there is no such
    /// epoch. If the lineage lacks epochs in between, `epoch` has really ended earlier.
    pub(crate) fn end_of(&self, epoch: Epoch) -> Zxid {
        self.epochs_after(Some(epoch)).next().map_or(self.last, |(_, start)| start.previous)
    }

    /// A conflict if `other` still reports an epoch and a last zxid that are in `disproved`.
    fn disproves(&self, other: &Lineage) -> Option<Conflict> {
        // Once this history has itself reached the epoch of `other`, one of its own servers may report the same epoch
        // and zxid.
        if !self.has_earlier_epoch_than(other) {
            return None;
        }
        let epoch = other.current?;
        self.disproved.contains(&(epoch, other.last)).then_some(Conflict::UnknownEpoch(epoch))
    }

    /// Records that no server of this history has this epoch and last zxid.
    pub(crate) fn disprove(&mut self, claim: (Epoch, Zxid)) {
        if !self.disproved.contains(&claim) {
            self.disproved.push(claim);
        }
        if self.disproved.len() > MAX_DISPROVED {
            self.disproved.remove(0);
        }
    }

    /// Records the first transaction of an epoch.
    pub(crate) fn add_epoch(&mut self, epoch: Epoch, mut start: EpochStart) {
        if let Some(known) = self.epochs.get(&epoch)
            && known.stamp == start.stamp
        {
            start.previous = start.previous.max(known.previous);
            start.alone |= known.alone;
        }
        self.epochs.insert(epoch, start);

        if self.epochs.len() > MAX_EPOCHS {
            let dropped = self.epochs.keys().nth(FIRST_EPOCHS).copied();
            self.epochs.retain(|epoch, _| Some(*epoch) != dropped);
        }
    }

    /// Takes over what another lineage of the same history knows.
    pub(crate) fn learn_from(&mut self, other: &Lineage) {
        for (epoch, start) in &other.epochs {
            self.add_epoch(*epoch, *start);
        }
        for claim in &other.disproved {
            self.disprove(*claim);
        }
        self.learn_restore_from(other);
    }

    /// The data is now that of `other`, so it comes from the same restore.
    pub(crate) fn learn_restore_from(&mut self, other: &Lineage) {
        if other.restore_base().is_some() && other.restore_base() != self.restore_base() {
            self.identity.restore = other.identity.restore;
        }
    }

    /// Forgets all facts that came from the data. Keeps `identity`, with the ids of this disk and of the members'
    /// disks.
    pub(crate) fn forget_history(&mut self) {
        *self = Lineage { identity: core::mem::take(&mut self.identity), ..Lineage::default() };
    }

    /// Whether this history has gone on to `epoch` without the earlier transaction `zxid`.
    pub fn has_skipped(&self, zxid: Zxid, epoch: Epoch) -> bool {
        self.epochs.get(&epoch).is_some_and(|start| start.previous < zxid && zxid.epoch() < epoch)
    }

    /// Whether the server shows neither a transaction nor an epoch.
    pub fn is_blank(&self) -> bool {
        self.last == Zxid::ZERO && self.current.is_none_or(|epoch| epoch == Epoch(0))
    }

    /// Whether this server has written the end of its history alone, and has never shared it with another voter.
    pub fn is_only_copy(&self) -> bool {
        self.epochs.get(&self.last.epoch()).is_some_and(|start| start.alone) && !self.identity.was_replicated
    }

    /// Whether this server has never promised an epoch to another server. `accepted` is the epoch in its
    /// `acceptedEpoch` file, or 0 if there is no such file.
    pub fn was_always_alone(&self, accepted: Epoch) -> bool {
        // The lineage is stored in the background, so it may not know of the last promise. The epoch file does.
        let is_own_epoch = accepted == Epoch(0) || self.led_alone == Some(accepted);
        is_own_epoch && !self.identity.was_replicated
    }

    /// Whether a log that begins with an empty tree and ends at `last` contains all that this server has ever stored.
    pub fn has_nothing_beyond(&self, last: Zxid) -> bool {
        // A restore has replaced an earlier history.
        self.last <= last && self.identity.restore.is_none()
    }

    /// The last epoch that the server has led, if it has always been the only voter and has never had a transaction.
    /// Otherwise `None`.
    pub fn unused_until(&self) -> Option<Epoch> {
        let is_unused = self.last == Zxid::ZERO && !self.identity.was_replicated;
        if is_unused { self.led_alone } else { None }
    }

    /// Forgets the transactions after `last`.
    pub(crate) fn truncate(&mut self, last: Zxid) {
        self.epochs.retain(|epoch, _| epoch.start() < last);
        if self.identity.restore.is_some_and(|restore| !restore.allows(last)) {
            self.identity.restore = None;
        }
        if self.committed > last {
            self.committed = if self.committed.epoch() == last.epoch() { last } else { Zxid::ZERO };
        }
        if self.oldest.at > last {
            self.oldest = OldestZnodes::default();
        }
    }

    /// Whether the history is complete, and its end doesn't come from an ensemble of several voters: the last
    /// transaction was written by a single voter, the server has since been started alone, or the data is a backup that
    /// was just restored.
    pub(crate) fn ends_alone(&self) -> bool {
        if self.current.is_none() || self.last <= Zxid::ZERO {
            return false;
        }

        let epoch = self.last.epoch();
        // Only a standalone server of Apache writes in epoch 0. Older versions of Zebu also restored backups into epoch
        // 0.
        let has_written_alone = epoch == Epoch(0) || self.epochs.get(&epoch).is_some_and(|start| start.alone);
        let was_started_alone = self.led_alone.is_some() || self.identity.departure.is_some();
        has_written_alone || was_started_alone || self.is_just_restored()
    }
}

impl OldestZnodes {
    pub(crate) fn of(tree: &Tree) -> OldestZnodes {
        let at = tree.applied();
        let Some(root) = tree.get("/") else { return OldestZnodes::default() };
        if root.children().len() > MAX_CHILDREN || at.counter() == RESTORED_COUNTER {
            return OldestZnodes::default();
        }

        let stats = root.children().iter().filter_map(|name| tree.stat(&format!("/{name}")));
        let mut created: Vec<_> = stats.map(|stat| (stat.czxid, stat.ctime)).collect();
        // Every ensemble has the built-in znodes.
        created.retain(|(zxid, _)| *zxid > Zxid::ZERO);
        order::sort(&mut created);
        created.truncate(MAX_ZNODES);
        OldestZnodes { at, created }
    }

    /// A conflict if the oldest znode of the state `later` is missing from this list, although it must have existed in
    /// this state. For example, `later` has a znode that was created at 1:3, but this list is from 1:9 and is empty.
    /// The caller has checked that the lists have no znode in common.
    fn lacks(&self, later: &OldestZnodes) -> Option<Conflict> {
        let (created, _) = *later.created.first()?;
        let existed_then = created <= self.at && self.at <= later.at;
        // A full list says nothing about znodes that are newer than its last one.
        let would_be_listed = self.created.get(MAX_ZNODES - 1).is_none_or(|(newest, _)| created < *newest);
        if existed_then && would_be_listed { Some(Conflict::Different(created)) } else { None }
    }

    fn shares_znode_with(&self, other: &OldestZnodes) -> bool {
        self.created.iter().any(|znode| other.created.contains(znode))
    }
}

/// Whether a transaction can have this zxid. Counter 0 marks the start of an epoch and is no transaction, but a
/// snapshot of Apache's server may have such a zxid.
fn is_transaction(zxid: Zxid) -> bool {
    zxid.counter() != 0
}

impl fmt::Display for Conflict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Conflict::Different(zxid) => write!(f, "the two histories differ at transaction {zxid}"),
            Conflict::Skipped(zxid) => write!(f, "one history has continued without transaction {zxid} of the other"),
            Conflict::UnknownEpoch(epoch) => write!(f, "the quorum has never agreed on epoch {epoch}"),
            Conflict::Restored => f.write_str("one of them was left out when the other was restored from a backup"),
        }
    }
}
