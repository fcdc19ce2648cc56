//! Containers and TTL nodes: the znodes that the leader deletes when they are no longer used.
//!
//! The tree has an index of their paths, which the leader scans in `processor/containers.rs`. This file keeps that
//! index and the index of ephemeral znodes up to date.
//!
//! The kind of a znode is encoded in its *stored owner*, the field `ephemeral_owner` of its stored Stat. `OwnerKinds`
//! describes the encodings.

use super::node::OwnerKinds;
use super::{Node, NodeKind, Tree};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Bound;

/// How many TTL nodes were created and deleted. As in Apache's server, the log that is read at startup counts too.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct TtlCounts {
    /// Created.
    pub created: u64,
    /// Deleted.
    pub deleted: u64,
}

impl Tree {
    /// How many TTL nodes were created and deleted.
    pub fn ttl_counts(&self) -> TtlCounts {
        self.ttl_counts
    }

    /// Makes this tree the successor of `before`: copies the numbers of created and deleted TTL nodes. A server calls
    /// this when it replaces its tree, for example after a SNAP, so that these metrics don't start again at 0.
    pub fn succeed(&mut self, before: &Tree) {
        self.ttl_counts = before.ttl_counts;
    }

    /// The containers and TTL nodes after the path `after` (`None`: all), in the order of their paths.
    pub fn containers_ttl(&self, after: Option<&str>) -> impl Iterator<Item = (&Arc<str>, &Node)> {
        let from = after.map_or(Bound::Unbounded, Bound::Excluded);
        let paths = self.containers_ttl.range::<str, _>((from, Bound::Unbounded));
        paths.filter_map(|path| Some((path, self.get(path)?)))
    }

    /// The number of containers and TTL nodes.
    pub(crate) fn count_containers_ttl(&self) -> usize {
        self.containers_ttl.len()
    }

    /// How this tree decodes the stored owners of its znodes.
    pub fn owner_kinds(&self) -> OwnerKinds {
        self.kinds
    }

    /// Sets how stored owners are decoded, and decodes those of the existing znodes again. The default is
    /// [`OwnerKinds::Plain`].
    ///
    /// A snapshot doesn't say which encoding its server used. So a server calls this with its own setting on each tree
    /// that it has loaded. Example: the stored owner `0xff00_0000_0000_03e8` is a session id with `Plain`, and a TTL of
    /// 1000 ms with `Extended`. That znode moves from the index of ephemeral znodes to that of containers and TTL
    /// nodes.
    pub fn read_owners(&mut self, kinds: OwnerKinds) {
        if self.kinds == kinds {
            return;
        }
        self.kinds = kinds;

        // All other znodes have the stored owner 0, which means persistent in every encoding.
        let owned = self.ephemerals.values().flatten();
        let paths: Vec<Arc<str>> = owned.chain(&self.containers_ttl).cloned().collect();
        for path in paths {
            let Some(node) = self.nodes.get_mut(&path) else { continue };
            let before = node.kind();
            node.read_owner(kinds);
            let after = node.kind();
            self.unindex_kind(before, &path);
            self.index_kind(after, &path);
        }
    }

    /// Adds a node to the index for its kind.
    pub(super) fn index_kind(&mut self, kind: NodeKind, path: &str) {
        match kind {
            NodeKind::Ephemeral(session) => {
                self.ephemerals.entry(session).or_default().insert(path.into());
            }
            NodeKind::Container | NodeKind::Ttl(_) => {
                self.containers_ttl.insert(path.into());
            }
            NodeKind::Persistent => {}
        }
    }

    /// Removes a node from the index for its kind.
    pub(super) fn unindex_kind(&mut self, kind: NodeKind, path: &str) {
        match kind {
            NodeKind::Ephemeral(session) => {
                if let Some(paths) = self.ephemerals.get_mut(&session) {
                    paths.remove(path);
                    if paths.is_empty() {
                        self.ephemerals.remove(&session);
                    }
                }
            }
            NodeKind::Container | NodeKind::Ttl(_) => {
                self.containers_ttl.remove(path);
            }
            NodeKind::Persistent => {}
        }
    }
}
