//! Applies transactions to the tree.
//!
//! The leader has made all checks when it prepared the transaction, so applying can't fail. But a transaction may be
//! applied a second time: Apache's server writes a snapshot while its tree changes, so the snapshot may already contain
//! effects of the log that is replayed over it. "In a replay" below means this case. A missing node is ignored then,
//! because the transaction that deleted it follows in the log.

use super::acl::AclTable;
use super::digest::{self, Sum};
use super::node::{self, Node, NodeKind};
use super::preload::PRELOAD_COUNT;
use super::quota::Usage;
use super::{Change, Tree, len_of, path, signed};
use crate::error::ZkError;
use crate::id::Zxid;
use crate::wire::client::{EventKind, OpResult, Outcome, Response};
use crate::wire::record::Acl;
use crate::wire::txn::{Txn, TxnBody, TxnHeader};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;

/// The result of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    /// The reply to the client that sent the request.
    pub outcome: Outcome,
    /// Changes that may fire watches, in Apache's order: first that of the node, then that of its parent.
    pub changes: Vec<Change>,
    /// The transaction contains another digest than the tree has now, so this server and the leader differ. Has no
    /// meaning while the log is replayed over a snapshot that was taken while the tree was changing.
    pub diverged: bool,
}

/// Collects the changes of a transaction.
struct Changes<'a> {
    /// Whether the caller wants the changes of a path. Other changes are not collected.
    is_wanted: &'a dyn Fn(&str) -> bool,
    list: Vec<Change>,
}

impl Changes<'_> {
    /// Makes a `Change`. `None` if the caller doesn't want those of `path`. `acl` is a key of `acls`.
    fn of(&self, kind: EventKind, path: &str, acls: &AclTable, acl: i64) -> Option<Change> {
        (self.is_wanted)(path).then(|| Change { kind, path: path.into(), acl: acls.list(acl) })
    }

    fn add(&mut self, change: Option<Change>) {
        if let Some(change) = change {
            self.list.push(change);
        }
    }
}

/// The znode that a create of any kind makes.
struct CreatedNode<'a> {
    path: &'a str,
    data: Option<&'a Bytes>,
    acl: &'a [Acl],
    kind: NodeKind,
}

impl Tree {
    /// Applies a committed transaction. Transactions must be applied in order, each once. A replay may also contain
    /// transactions whose effects are already in the tree.
    ///
    /// [`Tree::applied`] changes last, so that a reader who sees the zxid also sees all effects.
    pub fn apply(&mut self, txn: &Txn) -> Applied {
        let applied = self.apply_for(txn, &|_| true);
        self.finish_quota_counts();
        applied
    }

    /// Like [`Tree::apply`], but lists only the changes of paths for which `is_wanted` is true. If the transaction sets
    /// a quota on a large subtree, only the first znodes of that subtree are counted here. The caller must count the
    /// others with [`Tree::continue_quota_count`].
    pub(crate) fn apply_for(&mut self, txn: &Txn, is_wanted: &dyn Fn(&str) -> bool) -> Applied {
        self.acls.former.begin(self.applied, txn.header.zxid);
        let mut changes = Changes { is_wanted, list: Vec::new() };
        let outcome = match &txn.body {
            TxnBody::Multi { txns } => self.apply_multi(&txn.header, txns, &mut changes),
            body => self.apply_one(&txn.header, body, &mut changes),
        };

        let diverged = txn
            .digest
            .is_some_and(|expected| expected.version == digest::VERSION && !self.sum().matches(expected.tree));
        self.applied = self.applied.max(txn.header.zxid);
        self.digests.note(txn.header.zxid, self.digest);
        Applied { outcome, changes: changes.list, diverged }
    }

    /// Whether a multi that contains a create2 was applied since the last call. Zebu 0.3.0 and Apache 3.9 log such
    /// multis. An older Apache server would replay them only in part, so the caller makes a snapshot.
    pub(crate) fn take_create2_in_multi(&mut self) -> bool {
        core::mem::take(&mut self.has_create2_in_multi)
    }

    fn apply_multi(&mut self, header: &TxnHeader, txns: &[TxnBody], changes: &mut Changes<'_>) -> Outcome {
        if txns.iter().any(|body| matches!(body, TxnBody::Error { .. })) {
            // The operations before the failed one are logged with their own types, but they were not carried out
            // either.
            let results = txns.iter().map(|body| match body {
                TxnBody::Error { code } => OpResult::Error(*code),
                _ => OpResult::Error(0),
            });
            return Ok(Response::Multi(results.collect()));
        }

        if txns.iter().any(|body| matches!(body, TxnBody::Create { v2: true, .. })) {
            self.has_create2_in_multi = true;
        }
        self.preload_with_parents(txns.iter().filter_map(|body| match body {
            TxnBody::Create { path, .. } | TxnBody::Delete { path, .. } | TxnBody::SetData { path, .. } => {
                Some(&**path)
            }
            _ => None,
        }));

        let results = txns.iter().map(|body| match self.apply_one(header, body, changes) {
            Ok(Response::Path(path)) => OpResult::Create(path),
            Ok(Response::PathStat(path, stat)) => OpResult::Create2(path, stat),
            Ok(Response::Stat(stat) | Response::Data(_, stat)) => OpResult::SetData(stat),
            Ok(_) if matches!(body, TxnBody::Check { .. }) => OpResult::Check,
            Ok(_) => OpResult::Delete,
            Err(error) => OpResult::Error(error.code()),
        });
        Ok(Response::Multi(results.collect()))
    }

    fn apply_one(&mut self, header: &TxnHeader, body: &TxnBody, changes: &mut Changes<'_>) -> Outcome {
        match body {
            TxnBody::Create { v2, path, data, acl, ephemeral, parent_cversion } => {
                let kind = if *ephemeral { NodeKind::Ephemeral(header.session) } else { NodeKind::Persistent };
                let new = CreatedNode { path, data: data.as_ref(), acl, kind };
                let created = self.create(header, new, *parent_cversion, changes);
                if *v2 { created } else { created.map(|_| Response::Path(path.clone())) }
            }
            TxnBody::CreateContainer { path, data, acl, parent_cversion } => {
                let new = CreatedNode { path, data: data.as_ref(), acl, kind: NodeKind::Container };
                self.create(header, new, *parent_cversion, changes)
            }
            TxnBody::CreateTtl { path, data, acl, parent_cversion, ttl_ms } => {
                let new = CreatedNode { path, data: data.as_ref(), acl, kind: NodeKind::Ttl(*ttl_ms) };
                self.create(header, new, *parent_cversion, changes)
            }
            TxnBody::Delete { path, .. } => self.delete(header, path, changes),
            TxnBody::SetData { reconfig, path, data, version } => {
                self.set_data(header, path, data.as_ref(), *version, *reconfig, changes)
            }
            TxnBody::SetAcl { path, acl, version } => self.set_acl(path, acl, *version),
            TxnBody::Check { .. } => Ok(Response::Empty),
            TxnBody::CreateSession { timeout_ms } => {
                self.sessions.insert(header.session, *timeout_ms);
                Ok(Response::Empty)
            }
            TxnBody::CloseSession { paths } => {
                self.close_session(header, paths.as_deref().unwrap_or_default(), changes);
                Ok(Response::Empty)
            }
            TxnBody::Error { code } => Err(ZkError::from_code(*code).unwrap_or(ZkError::MarshallingError)),
            // A multi inside a multi. No leader creates one, and recursion would let one packet exhaust the stack.
            TxnBody::Multi { .. } => Err(ZkError::MarshallingError),
        }
    }

    fn create(
        &mut self,
        header: &TxnHeader,
        new: CreatedNode<'_>,
        parent_cversion: i32,
        changes: &mut Changes<'_>,
    ) -> Outcome {
        let CreatedNode { path, data, acl, kind } = new;
        let (parent_path, name) = path::split(path).ok_or(ZkError::BadArguments)?;
        if name.is_empty() {
            return Err(ZkError::BadArguments);
        }

        // In a replay, the snapshot may have the child but an older version of its parent. So the parent's counters are
        // raised even if the child exists.
        let parent = self.nodes.get_mut(parent_path).ok_or(ZkError::NoNode)?;
        let parent_change = changes.of(EventKind::ChildrenChanged, parent_path, &self.acls, parent.acl_key());
        let is_new = parent.children_mut().insert(name);
        let moved = parent.update_stat(|stat| node::child_created(stat, parent_cversion, header.zxid));
        let creates = parent.stored_stat().cversion;
        self.index_counter(parent_path, creates);
        self.move_digest(parent_path, moved);

        let acl_key = self.acls.acquire(acl);
        if !is_new {
            // Only happens in a replay. The node's current ACL may be missing in the snapshot.
            match self.nodes.get_mut(path) {
                Some(node) => {
                    let old = node.put_acl(acl_key);
                    self.acls.release(old);
                }
                None => self.acls.release(acl_key),
            }
            return Err(ZkError::NodeExists);
        }

        let stored_stat = node::stat_of_new(header.zxid, header.time_ms, kind);
        let node = Node::new(path, data, acl_key, stored_stat, self.kinds);
        let stat = node.stat();
        if matches!(node.kind(), NodeKind::Ttl(_)) {
            self.ttl_counts.created += 1;
        }

        changes.add(changes.of(EventKind::Created, path, &self.acls, acl_key));
        changes.add(parent_change);
        self.insert(path, node);
        self.look_at_quota(path);
        Ok(Response::PathStat(path.into(), stat))
    }

    fn delete(&mut self, header: &TxnHeader, path: &str, changes: &mut Changes<'_>) -> Outcome {
        let (parent_path, name) = path::split(path).ok_or(ZkError::BadArguments)?;
        let parent = self.nodes.get_mut(parent_path).ok_or(ZkError::NoNode)?;
        if name.is_empty() {
            return Err(ZkError::BadArguments);
        }

        // As in a create, the parent changes even if the child is already gone.
        let parent_change = changes.of(EventKind::ChildrenChanged, parent_path, &self.acls, parent.acl_key());
        let was_there = parent.children_mut().remove(name);
        let moved = parent.update_stat(|stat| node::child_deleted(stat, header.zxid));
        self.move_digest(parent_path, moved);
        if !was_there {
            return Err(ZkError::NoNode);
        }

        self.delete_unlisted(path, changes);
        changes.add(parent_change);
        Ok(Response::Empty)
    }

    /// Like [`Tree::delete`] for each of these existing znodes, but finds and changes their parent only once.
    fn delete_siblings(&mut self, zxid: Zxid, parent_path: &str, paths: &[Arc<str>], changes: &mut Changes<'_>) {
        let Some(parent) = self.nodes.get_mut(parent_path) else { return };
        let parent_change = changes.of(EventKind::ChildrenChanged, parent_path, &self.acls, parent.acl_key());
        let names = parent.children_mut();
        for path in paths {
            names.remove(path[parent_path.len()..].trim_start_matches('/'));
        }
        let moved = parent.update_stat(|stat| node::child_deleted(stat, zxid));
        self.move_digest(parent_path, moved);

        for some in paths.chunks(PRELOAD_COUNT) {
            self.preload_paths(some);
            for path in some {
                self.delete_unlisted(path, changes);
                changes.add(parent_change.clone());
            }
        }
    }

    /// Deletes a znode. The caller has already removed its name from the parent's children.
    fn delete_unlisted(&mut self, path: &str, changes: &mut Changes<'_>) {
        let Some(node) = self.remove(path) else { return };
        changes.add(changes.of(EventKind::Deleted, path, &self.acls, node.acl_key()));
        self.acls.release(node.acl_key());
        if matches!(node.kind(), NodeKind::Ttl(_)) {
            self.ttl_counts.deleted += 1;
        }
        if !node.children().is_empty() {
            self.remove_below(path, &node);
        }
    }

    /// Removes the nodes below a deleted node. Only necessary in a replay: the children were created later, after the
    /// node had been created again, and the following transactions will create them again.
    fn remove_below(&mut self, path: &str, node: &Node) {
        let mut left = child_paths(path, node);
        while let Some(path) = left.pop() {
            if let Some(node) = self.remove(&path) {
                self.acls.release(node.acl_key());
                left.extend(child_paths(&path, &node));
            }
        }
    }

    fn set_data(
        &mut self,
        header: &TxnHeader,
        path: &str,
        data: Option<&Bytes>,
        version: i32,
        reconfig: bool,
        changes: &mut Changes<'_>,
    ) -> Outcome {
        let key = path::key(path);
        let node = self.nodes.get_mut(key).ok_or(ZkError::NoNode)?;
        changes.add(changes.of(EventKind::DataChanged, key, &self.acls, node.acl_key()));

        let new_len = len_of(data);
        let old_len = node.data_len() as u64;
        let moved = node.set_data(key, data, |stat| node::data_set(stat, version, header.zxid, header.time_ms));
        let stat = node.stat();
        // The reply to a reconfig is the configuration.
        let response = if reconfig { Response::Data(node.data_now(), stat) } else { Response::Stat(stat) };

        self.data_bytes = (self.data_bytes + new_len).saturating_sub(old_len);
        self.move_digest(key, moved);
        self.index_counter(key, version);
        let grown = signed(new_len).saturating_sub(signed(old_len));
        self.count_in_quotas(path, Usage { count: 0, bytes: grown });
        self.look_at_quota(path);
        Ok(response)
    }

    fn set_acl(&mut self, path: &str, acl: &[Acl], version: i32) -> Outcome {
        let path = path::key(path);
        let node = self.nodes.get_mut(path).ok_or(ZkError::NoNode)?;
        let acl_key = self.acls.acquire(acl);
        let old = node.put_acl(acl_key);
        self.acls.release(old);

        let moved = node.update_stat(|stat| stat.aversion = version);
        let stat = node.stat();
        self.move_digest(path, moved);
        self.index_counter(path, version);
        Ok(Response::Stat(stat))
    }

    fn close_session(&mut self, header: &TxnHeader, paths: &[String], changes: &mut Changes<'_>) {
        for path in paths {
            // In a replay, the node may already be gone.
            let _ = self.delete(header, path, changes);
        }

        // Delete the session's ephemeral znodes that `paths` doesn't list. The list is incomplete if it would have been
        // too long for a transaction, and old records have no list at all.
        let owned = self.ephemerals.remove(&header.session).unwrap_or_default();
        // Never delete the root, even if a snapshot that Zebu didn't write marks it as ephemeral.
        let left: Vec<Arc<str>> = owned.into_iter().filter(|path| &**path != path::ROOT).collect();
        for (parent_path, siblings) in path::by_parent(&left) {
            self.delete_siblings(header.zxid, parent_path, siblings, changes);
        }
        self.sessions.remove(&header.session);
    }

    /// Inserts a node, and updates indexes, sizes, digest and quotas. The caller adds its name to the parent's
    /// children.
    pub(super) fn insert(&mut self, path: &str, node: Node) {
        self.index_kind(node.kind(), path);
        let stat = node.stored_stat();
        for value in [stat.version, stat.cversion, stat.aversion] {
            self.index_counter(path, value);
        }

        let bytes = node.data_len();
        self.data_bytes += (path.len() + bytes) as u64;
        self.path_bytes += path.len() as u64;
        self.move_digest(path, node.sum());
        self.nodes.insert(node);
        self.count_in_quotas(path, Usage { count: 1, bytes: signed(bytes as u64) });
    }

    /// The reverse of `insert`. The caller removes the name from the parent's children, and releases the ACL.
    fn remove(&mut self, path: &str) -> Option<Node> {
        let node = self.nodes.remove(path)?;
        self.unindex_kind(node.kind(), path);
        self.high_counters.remove(path);

        let bytes = node.data_len();
        self.data_bytes = self.data_bytes.saturating_sub((path.len() + bytes) as u64);
        self.path_bytes = self.path_bytes.saturating_sub(path.len() as u64);
        self.move_digest(path, -node.sum());
        self.count_in_quotas(path, Usage { count: -1, bytes: -signed(bytes as u64) });
        self.look_at_quota(path);
        Some(node)
    }

    /// Adds `by`, the change of the digest of the znode `path`, to the tree's digest. Znodes below `/zookeeper` don't
    /// count.
    pub(super) fn move_digest(&mut self, path: &str, by: Sum) {
        if digest::is_counted(path) {
            let sum = self.sum() + by;
            self.digest = sum.utf8;
            self.ascii_offset = sum.ascii_offset;
        }
    }
}

/// The paths of the children of `node`, which is at `path`.
fn child_paths(path: &str, node: &Node) -> Vec<String> {
    node.children().iter().map(|name| alloc::format!("{path}/{name}")).collect()
}
