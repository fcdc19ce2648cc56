//! Tolerates three known bugs of Apache's leader in its digests.
//!
//! With each transaction, the leader sends the digest that it expects the data tree to have afterwards. If a follower's
//! tree has another digest, the trees differ, and the follower must stop. But Apache's leader can be wrong, and any client
//! can cause that:
//!
//! * For some creates, its digest assumes a container where a plain znode is made, or the reverse.
//! * Once a znode has had 2^31 children, it lets that counter wrap in its digests and its transactions. No tree does.
//! * It keeps the pending changes of the root under two names: "/" for its data and ACL, and "" as a parent. If both kinds
//!   are in the pipeline, it computes the root's digest from an outdated state.
//!
//! Apache's servers only count digest mismatches. Here, one of these bugs must explain the first wrong digest. The later
//! ones can't be predicted: the leader computes each from the one before, until its pipeline happens to be empty and it
//! starts from its tree again. So they are all tolerated, until one matches or another leader takes over.

use crate::collections::BTreeSet;
use crate::id::{Epoch, Zxid};
use crate::tree::digest::{self, Sum};
use crate::tree::{Tree, path};
use crate::wire::snapshot_body::StatPersisted;
use crate::wire::txn::{Txn, TxnBody};
use alloc::string::String;
use alloc::vec::Vec;

/// The stored owner of a plain znode and of a container.
const OWNERS: (i64, i64) = (0, i64::MIN);

/// The most possible errors to compute. If a transaction allows for more, its digest is accepted, provided that an
/// earlier digest was right and the trees were therefore equal.
const MAX_CANDIDATES: usize = 4096;

/// What the digests of the current leader have shown so far.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(crate) struct DigestTolerance {
    /// The epoch of the last digest.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    epoch: Option<Epoch>,
    /// Whether a digest has matched since this tree was installed.
    had_match: bool,
    /// The error in the first wrong digest since the last match, or 0.
    offset: i64,
    /// Whether the leader has let a parent's counter wrap since the last match.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    has_wrapped: bool,
}

impl DigestTolerance {
    /// The digest of this transaction matched, so the leader has started from its tree again.
    pub(crate) fn on_match(&mut self, zxid: Zxid) {
        *self = DigestTolerance { epoch: Some(zxid.epoch()), had_match: true, ..DigestTolerance::default() };
    }

    /// Whether all wrong digests are accepted now, because of a counter that has wrapped.
    pub(crate) fn has_wrapped(&self) -> bool {
        self.has_wrapped
    }

    /// Whether a bug explains the wrong digest of `txn`. `tree` is the tree after `txn`.
    pub(crate) fn explains(&mut self, txn: &Txn, tree: &Tree) -> bool {
        let Some(expected) = txn.digest else { return false };
        self.enter(txn.header.zxid.epoch());
        self.has_wrapped |= wraps_counter(&txn.body);
        if self.has_wrapped || self.offset != 0 {
            return true;
        }

        let is_explained = match possible_errors(txn, tree) {
            Some(errors) if errors.iter().any(|error| (tree.sum() + *error).matches(expected.tree)) => true,
            Some(_) => self.had_match && changes_written_root(txn, tree),
            None => self.had_match,
        };
        if is_explained {
            self.offset = expected.tree.wrapping_sub(tree.digest());
        }
        is_explained
    }

    /// A new leader starts from its own tree, which may be another one.
    fn enter(&mut self, epoch: Epoch) {
        if self.epoch.is_some_and(|last| last != epoch) {
            *self = DigestTolerance::default();
        }
        self.epoch = Some(epoch);
    }
}

/// The errors that the leader makes if it has the type of any of the created znodes wrong. `None` if they are too many.
fn possible_errors(txn: &Txn, tree: &Tree) -> Option<BTreeSet<Sum>> {
    let mut created = Vec::new();
    collect_created(&txn.body, txn.header.session.0, &mut created);

    let mut errors = BTreeSet::from([Sum::default()]);
    for (path, owner) in created.iter().filter(|(path, _)| digest::is_counted(path)) {
        let Some(node) = tree.get(path) else { continue };
        let assumed = StatPersisted { ephemeral_owner: *owner, ..node.stored_stat() };
        let error = Sum::of_node(path, node.data_slice(), &assumed) - node.sum();

        let more: Vec<_> = errors.iter().map(|others| *others + error).collect();
        errors.extend(more);
        if errors.len() > MAX_CANDIDATES {
            return None;
        }
    }
    Some(errors)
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
    use crate::id::SessionId;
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
        charset: fn(Sum) -> i64,
    }

    impl Leader {
        fn new() -> Leader {
            Leader {
                predicted: Tree::new(),
                tree: Tree::new(),
                tolerance: DigestTolerance::default(),
                zxid: 0,
                charset: Sum::utf8,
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
            self.tolerance.on_match(txn.header.zxid);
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
        for charset in [Sum::utf8, Sum::ascii] {
            for (before, mistyped) in [("/a", "/é"), ("/配置", "/c"), ("/配置", "/é")] {
                let mut leader = Leader { charset, ..Leader::new() };
                assert!(leader.tolerates_as_is(create(before)));
                assert!(leader.tolerates(create(mistyped), container(mistyped)), "{before} {mistyped}");

                for next in [create("/später"), set(before, 1), set(mistyped, 1), set(mistyped, 2)] {
                    assert!(leader.tolerates_as_is(next.clone()), "{before} {mistyped} {next:?}");
                }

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

        leader.predicted = leader.tree.clone();
        assert!(leader.tolerates_as_is(set("/a", 2)));
        assert!(!leader.clone().tolerates(set("/a", 3), set("/a", 4)));

        let second = TxnBody::CreateContainer { path: "/b".into(), data: None, acl: Vec::new(), parent_cversion: 2 };
        assert!(leader.tolerates(second.clone(), multi([second, set("/", 3)].into())));
    }

    #[test]
    fn a_new_leader_inherits_no_tolerance() {
        let mut leader = Leader::new();
        assert!(leader.tolerates_as_is(set("/", 1)));
        assert!(leader.tolerates(create("/c"), container("/c")));
        assert!(leader.clone().tolerates_as_is(set("/", 2)));

        leader.zxid = Zxid::new(Epoch(1), 0).0;
        assert!(!leader.tolerates_as_is(set("/", 2)));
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
            // Nor after a tolerated error, once digests have matched again.
            let mut leader = Leader::new();
            assert!(leader.tolerates_as_is(create("/before")));
            assert!(leader.tolerates(create("/x"), container("/x")));
            leader.predicted = leader.tree.clone();
            assert!(leader.tolerates_as_is(create("/y")));
            assert!(!leader.tolerates(is, predicted_as));
        }
    }
}
