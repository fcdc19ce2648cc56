//! Tolerates three known bugs of Apache's leader in its digests.
//!
//! With each transaction, the leader sends the digest that it expects the data tree to have afterwards. If a follower's
//! tree has another digest, the trees differ, and the follower must stop. But Apache's leader can be wrong: for some
//! creates its digest assumes a container where a plain znode is made, or the reverse. Any client can cause this.
//!
//! The error carries over to later digests. While transactions are in the pipeline, the leader computes each digest
//! from the one before. Once the pipeline is empty, it starts from its tree again. It does the same for each znode, and
//! the pipeline may drain during the computation. So the total, the znode's old digest and its new digest can each come
//! from either source.
//!
//! Apache's servers only count digest mismatches. Here, a mismatch is tolerated only if this bug explains it exactly.
//!
//! The second bug shows once a znode has had 2^31 children. The leader lets that counter wrap in its digests and its
//! transactions, but no tree does. After such a transaction, digests can't be compared until one matches again.
//!
//! The third bug concerns the root. The leader keeps its pending changes under two names: "/" for its data and ACL, and ""
//! as a parent. If both kinds are in the pipeline, it computes the root's digest from an outdated state.

use crate::collections::BTreeMap;
use crate::tree::{Tree, digest, path};
use crate::wire::snapshot_body::StatPersisted;
use crate::wire::txn::{Txn, TxnBody};
use alloc::string::String;
use alloc::vec::Vec;
use core::{iter, mem};

/// The stored owner of a plain znode and of a container.
const OWNERS: (i64, i64) = (0, i64::MIN);

/// The most znodes to remember whose type the leader has wrong. The oldest is dropped.
const MAX_MISTYPED: usize = 32;

/// The most possible errors to compute. If a transaction allows for more, its digest is accepted, provided that an
/// earlier digest was right and the trees were therefore equal.
const MAX_CANDIDATES: usize = 4096;

/// The current error in the leader's digests, as far as the bug explains it.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct DigestTolerance {
    /// Whether a digest has matched since this tree was installed.
    had_match: bool,
    /// The leader's last digest, less the tree's in UTF-8.
    offset: i64,
    /// The part of that which a leader with ASCII paths has anyway.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    ascii_offset: i64,
    mistyped: Vec<MistypedNode>,
    /// Whether the leader has let a parent's counter wrap since the last match.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    has_wrapped: bool,
}

/// A znode that the leader assumes to have this owner.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
struct MistypedNode {
    path: String,
    owner: i64,
    /// Whether the leader encodes the path in ASCII.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    in_ascii: bool,
    /// The resulting difference to the znode's real digest.
    offset: i64,
}

impl MistypedNode {
    fn new(path: &str, owner: i64, in_ascii: bool, tree: &Tree) -> MistypedNode {
        let mut node = MistypedNode { path: path.into(), owner, in_ascii, offset: 0 };
        node.offset = node.compute_offset(tree);
        node
    }

    /// The znode once for each charset that makes a difference.
    fn in_each_charset(path: &str, owner: i64, tree: &Tree) -> impl Iterator<Item = MistypedNode> {
        let in_ascii = (!path.is_ascii()).then(|| MistypedNode::new(path, owner, true, tree));
        iter::once(MistypedNode::new(path, owner, false, tree)).chain(in_ascii)
    }

    fn compute_offset(&self, tree: &Tree) -> i64 {
        let Some(node) = tree.get(&self.path).filter(|_| digest::is_counted(&self.path)) else { return 0 };
        let stat = StatPersisted { ephemeral_owner: self.owner, ..node.stored_stat() };
        if self.in_ascii {
            (digest::Sum::of_node(&self.path, node.data_slice(), &stat) - node.sum()).ascii()
        } else {
            i64::from(digest::of_node(node.content(), &stat)) - i64::from(node.digest())
        }
    }
}

impl DigestTolerance {
    /// A digest matched, so the leader has started from its tree again.
    pub(crate) fn on_match(&mut self) {
        (self.had_match, self.has_wrapped) = (true, false);
        if self.offset != 0 {
            self.offset = 0;
            self.mistyped.clear();
        }
    }

    /// Whether all wrong digests are accepted now, because of a counter that has wrapped.
    pub(crate) fn has_wrapped(&self) -> bool {
        self.has_wrapped
    }

    /// Whether a bug explains the wrong digest of `txn`. `tree` is the tree after `txn`.
    pub(crate) fn explains(&mut self, txn: &Txn, tree: &Tree) -> bool {
        let Some(expected) = txn.digest else { return false };
        self.has_wrapped |= wraps_counter(&txn.body);
        if self.has_wrapped {
            return true;
        }

        let offset = expected.tree.wrapping_sub(tree.digest());
        // All possible errors, each with the mistyped znodes that it implies.
        let mut candidates: BTreeMap<_, _> =
            self.starts(tree).map(|offset| (offset, self.mistyped.clone())).into_iter().collect();
        for (at, node) in self.mistyped.iter().enumerate() {
            let now = node.compute_offset(tree);
            if now != node.offset {
                // The znode has changed. For its old digest, the leader may have used its wrong assumption or its tree.
                let with_change = |(sum, mistyped): (&i64, &Vec<MistypedNode>)| {
                    let mut mistyped = mistyped.clone();
                    mistyped[at].offset = now;
                    let sum = sum.wrapping_add(now);
                    [(sum, mistyped.clone()), (sum.wrapping_sub(node.offset), mistyped)]
                };
                let more: Vec<_> = candidates.iter().flat_map(with_change).collect();
                candidates.extend(more);
            }
        }
        let mut created = Vec::new();
        collect_created(&txn.body, txn.header.session.0, &mut created);
        let created = created.iter().flat_map(|(path, owner)| MistypedNode::in_each_charset(path, *owner, tree));
        for node in created.filter(|node| node.offset != 0) {
            if candidates.len() > MAX_CANDIDATES {
                break;
            }
            let more: Vec<_> = candidates
                .iter()
                .map(|(sum, mistyped)| {
                    let mistyped = mistyped.iter().chain([&node]).cloned().collect();
                    (sum.wrapping_add(node.offset), mistyped)
                })
                .collect();
            candidates.extend(more);
        }
        let too_many = candidates.len() > MAX_CANDIDATES;
        match candidates.remove(&offset) {
            Some(mut mistyped) => {
                mistyped.drain(..mistyped.len().saturating_sub(MAX_MISTYPED));
                (self.offset, self.mistyped) = (offset, mistyped);
                true
            }
            None if self.had_match && (too_many || changes_written_root(txn, tree)) => {
                (self.offset, self.mistyped) = (offset, Vec::new());
                true
            }
            None => false,
        }
    }

    /// The offsets from which the leader may have started: that of its tree or of its last digest, in either charset.
    fn starts(&mut self, tree: &Tree) -> [i64; 4] {
        let now = tree.sum().ascii_offset;
        let before = mem::replace(&mut self.ascii_offset, now);
        let last_in_ascii = if self.offset == 0 { now } else { self.offset.wrapping_sub(before).wrapping_add(now) };
        [0, self.offset, now, last_in_ascii]
    }
}

/// Whether a transaction changes the root or its children, in a tree whose root has had its data or ACL set.
fn changes_written_root(txn: &Txn, tree: &Tree) -> bool {
    let Some(root) = tree.stat(path::ROOT).filter(|root| root.version != 0 || root.aversion != 0) else { return false };
    let sets_acl = matches!(&txn.body, TxnBody::SetAcl { path, .. } if path == path::ROOT);
    sets_acl || [root.mzxid, root.pzxid].contains(&txn.header.zxid)
}

/// Whether a create gives its parent a negative counter. In old records, -1 means "one more".
fn wraps_counter(body: &TxnBody) -> bool {
    match body {
        TxnBody::Create { parent_cversion, .. }
        | TxnBody::CreateContainer { parent_cversion, .. }
        | TxnBody::CreateTtl { parent_cversion, .. } => *parent_cversion < -1,
        TxnBody::Multi { txns } => txns.iter().any(wraps_counter),
        _ => false,
    }
}

/// Collects the znodes that were created as a plain znode or a container, with the owner that the leader may have
/// assumed. (For a createContainer with the flag of an ephemeral znode, it assumes the session.)
fn collect_created(body: &TxnBody, session: i64, created: &mut Vec<(String, i64)>) {
    let (plain, container) = OWNERS;
    match body {
        TxnBody::Create { path, ephemeral: false, .. } => created.push((path.clone(), container)),
        TxnBody::CreateContainer { path, .. } => created.extend([plain, session].map(|owner| (path.clone(), owner))),
        TxnBody::Multi { txns } if txns.iter().all(|txn| !matches!(txn, TxnBody::Error { .. })) => {
            txns.iter().for_each(|txn| collect_created(txn, session, created));
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::{SessionId, Zxid};
    use crate::wire::txn::{TxnDigest, TxnHeader};

    fn create(path: &str) -> TxnBody {
        let (path, data, acl) = (path.into(), None, Vec::new());
        TxnBody::Create { v2: false, path, data, acl, ephemeral: false, parent_cversion: 1 }
    }

    fn container(path: &str) -> TxnBody {
        TxnBody::CreateContainer { path: path.into(), data: None, acl: Vec::new(), parent_cversion: 1 }
    }

    fn set(path: &str, version: i32) -> TxnBody {
        TxnBody::SetData { reconfig: false, path: path.into(), data: Some("x".into()), version }
    }

    fn multi(txns: Vec<TxnBody>) -> TxnBody {
        TxnBody::Multi { txns }
    }

    fn txn(zxid: i64, body: TxnBody, digest: Option<TxnDigest>) -> Txn {
        let header = TxnHeader { session: SessionId(5), cxid: 1, zxid: Zxid(zxid), time_ms: 7 };
        Txn { header, body, digest }
    }

    /// A simulated leader. In its predicted tree, some znodes have the wrong type.
    #[derive(Clone)]
    struct Leader {
        predicted: Tree,
        tree: Tree,
        tolerance: DigestTolerance,
        zxid: i64,
        charset: fn(digest::Sum) -> i64,
    }

    impl Leader {
        fn new() -> Leader {
            Leader {
                predicted: Tree::new(),
                tree: Tree::new(),
                tolerance: DigestTolerance::default(),
                zxid: 0,
                charset: digest::Sum::utf8,
            }
        }

        /// Whether a transaction is tolerated if the leader predicts its digest from `predicted_as`.
        fn tolerates(&mut self, body: TxnBody, predicted_as: TxnBody) -> bool {
            self.zxid += 1;
            self.predicted.apply(&txn(self.zxid, predicted_as, None));
            let txn = txn(self.zxid, body, Some(TxnDigest { version: 2, tree: (self.charset)(self.predicted.sum()) }));
            if self.tree.apply(&txn).diverged {
                return self.tolerance.explains(&txn, &self.tree);
            }
            self.tolerance.on_match();
            true
        }

        fn tolerates_as_is(&mut self, body: TxnBody) -> bool {
            self.tolerates(body.clone(), body)
        }
    }

    #[test]
    fn mismatches_after_a_wrapped_counter_are_tolerated_until_a_digest_matches() {
        let (path, data, acl) = ("/a".into(), None, Vec::new());
        let wrapped = TxnBody::Create { v2: false, path, data, acl, ephemeral: false, parent_cversion: i32::MIN };
        let mut leader = Leader::new();
        assert!(leader.tolerates(wrapped, create("/a")) && leader.tolerates_as_is(set("/a", 1)));

        leader.predicted = leader.tree.clone();
        assert!(leader.tolerates_as_is(set("/a", 2)));
        assert!(!leader.tolerates(set("/a", 3), set("/a", 4)));
    }

    #[test]
    fn mismatches_from_mistyped_znodes_are_tolerated() {
        let as_ephemeral = TxnBody::Create {
            v2: false,
            path: "/c".into(),
            data: None,
            acl: Vec::new(),
            ephemeral: true,
            parent_cversion: 1,
        };
        for (is, predicted_as) in [
            (create("/c"), container("/c")),
            (container("/c"), create("/c")),
            (container("/c"), as_ephemeral),
            (multi([create("/a"), create("/c")].into()), multi([create("/a"), container("/c")].into())),
        ] {
            let mut leader = Leader::new();
            assert!(leader.tolerates_as_is(create("/before")));
            assert!(leader.tolerates(is.clone(), predicted_as), "{is:?}");
            // Later digests contain the same error, or the changed error of that znode.
            for next in [create("/after"), set("/before", 1), set("/c", 1), set("/c", 2)] {
                assert!(leader.tolerates_as_is(next.clone()), "{is:?}, then {next:?}");
            }
            assert!(leader.tolerates(create("/another"), container("/another")), "{is:?}");
            // The leader starts from its tree again.
            leader.predicted = leader.tree.clone();
            assert!(leader.tolerates_as_is(set("/c", 3)));
            assert_eq!(leader.tolerance.offset, 0);
        }
    }

    #[test]
    fn the_same_mismatches_are_tolerated_in_both_charsets() {
        for charset in [digest::Sum::utf8, digest::Sum::ascii] {
            for (before, mistyped) in [("/a", "/é"), ("/配置", "/c"), ("/配置", "/é")] {
                let mut leader = Leader { charset, ..Leader::new() };
                assert!(leader.tolerates_as_is(create(before)));
                assert!(leader.tolerates(create(mistyped), container(mistyped)), "{before} {mistyped}");

                for next in [create("/später"), set(before, 1), set(mistyped, 1), set(mistyped, 2)] {
                    assert!(leader.tolerates_as_is(next.clone()), "{before} {mistyped} {next:?}");
                }
                assert!(!leader.clone().tolerates(set(before, 2), set(before, 3)));

                leader.predicted = leader.tree.clone();
                assert!(leader.tolerates_as_is(set(mistyped, 3)));
                assert!(!leader.tolerates(create("/ü"), create("/üü")));
            }
        }
    }

    #[test]
    fn a_wrong_digest_of_the_root_is_tolerated_only_if_clients_write_to_it() {
        let mut leader = Leader::new();
        assert!(leader.tolerates_as_is(create("/a")));
        assert!(!leader.clone().tolerates(create("/b"), create("/c")));

        assert!(leader.tolerates(set("/", 1), set("/", 2)) && leader.tolerates_as_is(set("/a", 1)));
        assert!(!leader.clone().tolerates(set("/a", 2), set("/a", 3)));

        let second = TxnBody::CreateContainer { path: "/b".into(), data: None, acl: Vec::new(), parent_cversion: 2 };
        assert!(leader.tolerates(second.clone(), multi([second, set("/", 3)].into())));
    }

    #[test]
    fn the_pipeline_may_drain_at_any_time() {
        // Both are errors, and the pipeline was empty before each.
        let mut leader = Leader::new();
        assert!(leader.tolerates(create("/one"), container("/one")));
        leader.predicted = leader.tree.clone();
        assert!(leader.tolerates(create("/two"), container("/two")));
        leader.predicted = leader.tree.clone();
        assert!(leader.tolerates_as_is(set("/one", 1)));
        assert_eq!(leader.tolerance.offset, 0);

        // The pipeline drains before the leader uses the total, the old digest or the new digest.
        for (has_offset, takes, adds) in
            [(true, true, true), (true, false, false), (false, true, true), (true, false, true), (false, false, true)]
        {
            let mut leader = Leader::new();
            assert!(leader.tolerates(create("/c"), container("/c")));
            let before = leader.tolerance.offset;
            leader.tree.apply(&txn(2, set("/c", 1), None));
            let after = MistypedNode::new("/c", i64::MIN, false, &leader.tree).offset;
            assert!(before != 0 && after != 0 && before != after);
            let share = |taken: bool, offset: i64| if taken { offset } else { 0 };
            let offset = share(has_offset, before) - share(takes, before) + share(adds, after);
            let digest = TxnDigest { version: 2, tree: leader.tree.digest() + offset };
            let txn_with_digest = txn(2, set("/c", 1), Some(digest));
            assert!(leader.tolerance.explains(&txn_with_digest, &leader.tree), "{has_offset} {takes} {adds}");
            // Any other offset is a real difference.
            for wrong in [-1, 1] {
                let digest = TxnDigest { version: 2, tree: leader.tree.digest() + offset + wrong };
                let txn_with_digest = txn(2, set("/c", 1), Some(digest));
                assert!(!leader.tolerance.clone().explains(&txn_with_digest, &leader.tree));
            }
        }
    }

    #[test]
    fn too_many_candidates_are_tolerated_only_after_a_match() {
        let many = || multi((0..20).map(|n| create(&alloc::format!("/n{n}"))).collect());
        let half = (0..20).map(|n| {
            let path = alloc::format!("/n{n}");
            if n % 2 == 0 { create(&path) } else { container(&path) }
        });
        for had_match in [true, false] {
            let mut leader = Leader::new();
            if had_match {
                assert!(leader.tolerates_as_is(create("/before")));
            }
            assert_eq!(leader.tolerates(many(), multi(half.clone().collect())), had_match);
        }
        // The tree lacks an earlier znode, and no digest has ever matched.
        let mut leader = Leader::new();
        leader.predicted.apply(&txn(1, create("/lost"), None));
        leader.zxid = 1;
        assert!(!leader.tolerates_as_is(many()));
        assert!(!leader.tolerates_as_is(create("/after")));
    }

    #[test]
    fn other_digest_mismatches_are_not_tolerated() {
        for (is, predicted_as) in [
            (create("/c"), create("/d")),
            (set("/before", 1), set("/before", 2)),
            (create("/c"), multi([create("/c"), set("/before", 1)].into())),
        ] {
            let mut leader = Leader::new();
            assert!(leader.tolerates_as_is(create("/before")));
            assert!(!leader.tolerates(is.clone(), predicted_as.clone()), "{is:?}");
            // Nor after a tolerated error, or after digests have matched again.
            let mut leader = Leader::new();
            assert!(leader.tolerates_as_is(create("/before")));
            assert!(leader.tolerates(create("/x"), container("/x")));
            assert!(!leader.clone().tolerates(is.clone(), predicted_as.clone()), "{is:?}");
            leader.predicted = leader.tree.clone();
            assert!(leader.tolerates_as_is(create("/y")));
            assert!(!leader.tolerates(is, predicted_as));
        }
    }
}
