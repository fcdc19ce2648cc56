//! Replays the log when a server starts. The real server's recovery and the simulator pass each transaction after the
//! snapshot to `Replay::push`.
//!
//! Transactions are applied to the tree as they are read, so a start needs memory for the tree but not for the whole
//! log. Only the newest transactions, up to [`MAX_TAIL`], are not applied. They are called the *tail*. There are two
//! reasons for a tail:
//!
//! * The log doesn't say which transactions are committed. The next leader may tell this server to remove the last ones
//!   (TRUNC), but a transaction that is applied to the tree can't be undone.
//! * If this server becomes the leader, it can send the tail to learners that lack only those transactions.
//!
//! A leader may have had more uncommitted proposals than fit into the tail when it stopped. Then the tree contains
//! transactions that are not committed. If the next leader doesn't have them, this server can't truncate its log and
//! asks for a snapshot instead. A reconfiguration in the tree counts as proposed until a leader says that it is
//! committed.

use super::{DigestCheck, DigestMismatch, Tree};
use crate::collections::BTreeSet;
use crate::id::Zxid;
use crate::wire::txn::{Txn, TxnBody};
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use bytes::Bytes;

/// A number of transactions and their size.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Volume {
    /// The number of transactions. In the volume of the tail, one transaction can count several times: see `MAX_TAIL`.
    pub count: usize,
    /// The encoded size of all these transactions together, in bytes.
    pub bytes: usize,
}

/// The limits of the tail. A single transaction with more bytes may still be the whole tail.
///
/// `count` limits memory. To check the digests of the tail, `Replay::mismatch` applies the tail to a copy of the znodes
/// that it changes. So a transaction counts once for each znode that it changes: a multi with 4 creates counts 4.
pub const MAX_TAIL: Volume = Volume { count: 10_000, bytes: 16 << 20 };

/// A copy of a long path counts as one znode for each full `LONG_PATH_BYTES` of its length.
const LONG_PATH_BYTES: usize = 1 << 10;

impl Volume {
    /// How much `txn` counts towards the limits of the tail. `entry` is its encoded form, and `tree` is the state
    /// before the tail.
    fn in_tail(txn: &Txn, entry: &Bytes, tree: &Tree) -> Volume {
        let changes = match &txn.body {
            TxnBody::Multi { txns } => txns.iter().map(copies_for).sum(),
            // A closeSession deletes all ephemeral znodes of its session. If their paths don't fit into one
            // transaction, it lists only some of them. So count them in the tree instead.
            TxnBody::CloseSession { .. } => tree.ephemerals().get(&txn.header.session).map_or(0, BTreeSet::len),
            body => copies_for(body),
        };
        // A transaction that changes no znode counts as one too.
        Volume { count: changes.max(1), bytes: entry.len() }
    }

    /// Whether a tail of this volume would exceed the limits `most` if `next` were added. An empty tail is never full.
    const fn is_full_for(self, next: Volume, most: Volume) -> bool {
        if self.count == 0 {
            return false;
        }
        self.count + next.count > most.count || self.bytes.saturating_add(next.bytes) > most.bytes
    }

    const fn add(&mut self, more: Volume) {
        self.count += more.count;
        self.bytes = self.bytes.saturating_add(more.bytes);
    }

    const fn remove(&mut self, less: Volume) {
        self.count = self.count.saturating_sub(less.count);
        self.bytes = self.bytes.saturating_sub(less.bytes);
    }
}

/// How much an operation on one znode counts towards the tail's `count`. That is 1, unless the path is very long.
///
/// The check of the digests copies the znode and all its ancestors, each with its whole path. Example: a path of 3000
/// bytes has slashes at 0, 1500 and 2500. The paths of its ancestors count 0 + 1 + 2, its own counts 2, so the result
/// is 5.
fn copies_for(body: &TxnBody) -> usize {
    match body {
        TxnBody::Create { path, .. }
        | TxnBody::CreateContainer { path, .. }
        | TxnBody::CreateTtl { path, .. }
        | TxnBody::SetData { path, .. }
        | TxnBody::SetAcl { path, .. }
        | TxnBody::Delete { path, .. }
            if path.len() > LONG_PATH_BYTES =>
        {
            // The position of each slash is the length of an ancestor's path.
            let ancestors: usize = path.match_indices('/').map(|(at, _)| at / LONG_PATH_BYTES).sum();
            ancestors + path.len() / LONG_PATH_BYTES
        }
        _ => 1,
    }
}

/// Replays transactions one by one.
#[derive(Clone, Debug)]
pub struct Replay {
    tree: Tree,
    check: DigestCheck,
    /// The transactions that this replay has applied to `tree`. Each counts once.
    applied: Volume,
    /// The transactions that are not applied, oldest first.
    tail: VecDeque<TailTxn>,
    /// The sum of their volumes.
    tail_volume: Volume,
    /// The limits of the tail. Only tests use others than `MAX_TAIL`.
    tail_max: Volume,
}

/// A transaction that is not applied yet.
#[derive(Clone, Debug)]
struct TailTxn {
    txn: Txn,
    /// Its bytes in the log.
    entry: Bytes,
    /// How much it counts towards the limits of the tail.
    volume: Volume,
}

/// The result of a replay.
#[derive(Clone, Debug)]
pub struct Replayed {
    /// The state at [`Tree::applied`].
    pub tree: Tree,
    /// The transactions that the replay has applied to `tree`. Each counts once.
    pub applied: Volume,
    /// The encoded transactions that follow in the log and are not applied, oldest first.
    pub tail: Vec<(Zxid, Bytes)>,
}

impl Replay {
    /// Starts with the tree of a snapshot.
    pub fn new(tree: Tree) -> Replay {
        Replay::with_tail(tree, MAX_TAIL)
    }

    /// Like [`Replay::new`], with a check that knows the digest in the snapshot's file.
    pub fn with_check(tree: Tree, check: DigestCheck) -> Replay {
        Replay { check, ..Replay::new(tree) }
    }

    /// Like [`Replay::new`], with other limits for the tail.
    fn with_tail(tree: Tree, tail_max: Volume) -> Replay {
        Replay {
            check: DigestCheck::new(&tree, None),
            tree,
            applied: Volume::default(),
            tail: VecDeque::new(),
            tail_volume: Volume::default(),
            tail_max,
        }
    }

    /// Adds the next transaction of the log. `entry` contains its bytes.
    pub fn push(&mut self, txn: Txn, entry: Bytes) {
        let volume = Volume::in_tail(&txn, &entry, &self.tree);
        while self.tail_volume.is_full_for(volume, self.tail_max) {
            self.apply_oldest();
        }

        self.tail_volume.add(volume);
        self.tail.push_back(TailTxn { txn, entry, volume });

        // If this transaction alone changes too many znodes, apply it at once. The loop above has emptied the tail, so
        // it is the oldest one. A transaction that only has too many bytes stays in the tail.
        if volume.count > self.tail_max.count.max(1) {
            self.apply_oldest();
        }
    }

    fn apply_oldest(&mut self) {
        let Some(TailTxn { txn, entry, volume }) = self.tail.pop_front() else { return };
        self.tail_volume.remove(volume);
        self.applied.add(Volume { count: 1, bytes: entry.len() });
        self.check.apply(&mut self.tree, &txn);
    }

    /// The tree so far, for a [`super::Defragmentation`].
    #[doc(hidden)]
    pub fn tree_mut(&mut self) -> &mut Tree {
        &mut self.tree
    }

    /// Checks the digests as if the log ended here, including those of the tail. `None` if they show no damage.
    pub fn mismatch(&self) -> Option<DigestMismatch> {
        self.check.clone().finish(&self.tree, self.tail.iter().map(|kept| &kept.txn))
    }

    /// Ends the replay with the tail applied. Returns the tree, and the check of all digests.
    #[doc(hidden)]
    pub fn apply_all(mut self) -> (Tree, DigestCheck) {
        while !self.tail.is_empty() {
            self.apply_oldest();
        }
        (self.tree, self.check)
    }

    /// The number of transactions so far.
    #[doc(hidden)]
    pub fn count(&self) -> usize {
        self.applied.count + self.tail.len()
    }

    /// Ends the replay.
    pub fn finish(self) -> Replayed {
        let tail = self.tail.into_iter().map(|kept| (kept.txn.header.zxid, kept.entry)).collect();
        Replayed { tree: self.tree, applied: self.applied, tail }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::SessionId;
    use crate::wire::record::Acl;
    use crate::wire::txn::TxnHeader;

    fn create(n: i64, size: usize) -> (Txn, Bytes) {
        let header = TxnHeader { session: SessionId(1), cxid: 1, zxid: Zxid(n), time_ms: 1 };
        let body = TxnBody::Create {
            v2: false,
            path: alloc::format!("/n{n}"),
            data: Some(alloc::vec![7; size].into()),
            acl: Acl::open(),
            ephemeral: false,
            parent_cversion: -1,
        };
        let txn = Txn { header, body, digest: None };
        let entry = txn.encode();
        (txn, entry)
    }

    #[test]
    fn each_member_of_a_multi_counts() {
        let mut replay = Replay::with_tail(Tree::new(), Volume { count: 10, bytes: 1 << 20 });
        for n in 1..=6 {
            let txns = (0..4).map(|member| create(10 * n + member, 1).0.body).collect();
            let txn = Txn { body: TxnBody::Multi { txns }, ..create(n, 1).0 };
            replay.push(txn.clone(), txn.encode());
        }

        let Replayed { applied, tail, .. } = replay.finish();
        assert_eq!((applied.count, tail.len()), (4, 2));
    }

    #[test]
    fn the_end_of_a_session_with_many_ephemerals_does_not_stay_outside_the_tree() {
        let mut replay = Replay::with_tail(Tree::new(), Volume { count: 10, bytes: 1 << 20 });
        for n in 1..=30 {
            let mut txn = create(n, 1).0;
            if let TxnBody::Create { ephemeral, .. } = &mut txn.body {
                *ephemeral = true;
            }
            replay.push(txn.clone(), txn.encode());
        }

        let close = Txn { body: TxnBody::CloseSession { paths: Some(Vec::new()) }, ..create(31, 1).0 };
        replay.push(close.clone(), close.encode());

        let Replayed { tree, tail, .. } = replay.finish();
        assert_eq!((tree.applied(), tree.len(), tail.len()), (Zxid(31), Tree::new().len(), 0));
    }

    #[test]
    fn the_ancestors_of_a_very_deep_znode_count() {
        let delete = |path| TxnBody::Delete { container: false, path };
        assert_eq!(copies_for(&delete("/name".repeat(200))), 1);
        assert!(copies_for(&delete("/name".repeat(4000))) > MAX_TAIL.count);
    }

    /// The result is the same wherever the log is split between tree and tail.
    #[test]
    fn only_the_newest_transactions_stay_outside_the_tree() {
        let log: Vec<_> = (1..=100).map(|n| create(n, if n == 50 { 5000 } else { 100 })).collect();
        let mut whole = Tree::new();
        log.iter().for_each(|(txn, _)| drop(whole.apply(txn)));
        let record = log[0].1.len();
        for (most, outside) in [
            (Volume { count: 1000, bytes: 1 << 20 }, 100),
            (Volume { count: 10, bytes: 1 << 20 }, 10),
            (Volume { count: 1000, bytes: 3 * record + 4 }, 3),
            (Volume { count: 0, bytes: 0 }, 1),
        ] {
            let mut replay = Replay::with_tail(Tree::new(), most);
            for (txn, entry) in &log {
                replay.push(txn.clone(), entry.clone());
                let Volume { count, bytes } = replay.tail_volume;
                assert!(count == 1 || count <= most.count && bytes <= most.bytes, "{count} of {bytes} bytes, {most:?}");
            }
            let Replayed { mut tree, applied, tail } = replay.finish();
            assert_eq!((tree.applied(), tail.len()), (Zxid(100 - outside as i64), outside));
            let inside = &log[..100 - outside];
            assert_eq!(applied, Volume { count: inside.len(), bytes: inside.iter().map(|(_, e)| e.len()).sum() });
            for (_, entry) in tail {
                tree.apply(&Txn::decode(entry).expect("a transaction"));
            }
            assert_eq!((tree.digest(), tree.len()), (whole.digest(), whole.len()));
        }
    }
}
