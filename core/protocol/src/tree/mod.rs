//! The data tree: the state that results from the committed transactions. Knows nothing about consensus or clients.
//!
//! A server has one [`Tree`]. Only [`Tree::apply`] changes it, apart from reading a snapshot and
//! [`Tree::install_config`]. Both live transactions and the replay at startup use it.
//!
//! Terms in this folder:
//!
//! * A *node* is a znode.
//! * The *stored owner* is the field `ephemeral_owner` of a stored Stat. It is 0, a session id, or the encoding of a
//!   container or a TTL (see `OwnerKinds`).
//! * A *checkpoint* is the whole state of a server at the start of a recording's file, written with serde. It is not a
//!   snapshot.

#[doc(hidden)]
pub mod acl;
mod acl_lists;
mod apply;
mod containers_ttl;
mod counters;
#[cfg(any(test, target_arch = "wasm32"))]
mod crc32;
mod defragmentation;
#[doc(hidden)]
pub mod digest;
mod digest_check;
mod digest_log;
mod former_acls;
mod loader;
pub mod node;
mod node_table;
mod nodes;
pub mod path;
#[doc(hidden)]
pub mod preload;
pub mod quota;
pub mod replay;
mod snapshot;
mod snapshot_error;
mod snapshot_stream;
mod touched;
mod walk;

#[doc(hidden)]
pub use acl_lists::AclLists;
pub use apply::Applied;
pub use counters::{Counter, HighCounter};
#[doc(hidden)]
pub use defragmentation::Defragmentation;
pub use digest_check::{DigestCheck, DigestMismatch};
pub use digest_log::DigestLog;
pub use loader::TreeLoader;
pub use node::{Node, NodeKind, OwnerKinds};
pub use quota::Quota;
pub use snapshot_error::SnapshotError;
pub use snapshot_stream::{SnapshotStream, SnapshotStreamError};
pub use touched::Touched;
pub use walk::Walk;

use crate::auth;
use crate::collections::{BTreeMap, BTreeSet};
use crate::config::AccessRules;
use crate::id::{SessionId, Zxid};
use crate::wire::client::EventKind;
use crate::wire::record::{Acl, Id, Stat, perms};
use crate::wire::snapshot_body::StatPersisted;
use acl::AclTable;
use alloc::boxed::Box;
use alloc::sync::Arc;
use bytes::Bytes;
pub use containers_ttl::TtlCounts;
use core::fmt;
use nodes::Nodes;
use quota::Quotas;
use quota::count::QuotaCount;

/// A change that may fire watches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// What happened.
    pub kind: EventKind,
    /// The changed znode.
    pub path: Arc<str>,
    /// Its ACL (for a deleted znode, its last one). Only clients that may read the znode get the event.
    pub acl: Arc<[Acl]>,
}

/// The data tree of a server, with its sessions.
#[derive(Clone)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Tree {
    nodes: Nodes,
    rules: Arc<AccessRules>,
    acls: AclTable,
    sessions: BTreeMap<SessionId, i32>,
    /// The paths of each session's ephemeral znodes. Never contains an empty set.
    ephemerals: BTreeMap<SessionId, BTreeSet<Arc<str>>>,
    /// The containers and TTL nodes.
    containers_ttl: BTreeSet<Arc<str>>,
    /// How stored owners are decoded.
    kinds: OwnerKinds,
    quotas: Quotas,
    applied: Zxid,
    digest: i64,
    /// What to add to the digest for a server that encodes paths in ASCII.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    ascii_offset: i64,
    digests: DigestLog,
    /// The size of all paths and data in bytes.
    data_bytes: u64,
    /// The size of the paths alone. It is only for planning disk space, so a checkpoint leaves it out.
    #[cfg_attr(feature = "checkpoint", serde(skip))]
    path_bytes: u64,
    ttl_counts: TtlCounts,
    /// The znodes that may have a counter of one billion or more. They are only for warnings and metrics, so a
    /// checkpoint leaves them out.
    #[cfg_attr(feature = "checkpoint", serde(skip))]
    high_counters: BTreeSet<Arc<str>>,
    /// The quotas whose subtrees are still being counted.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    quota_counts: BTreeMap<Box<str>, QuotaCount>,
    /// Whether a multi with a create2 was applied since the last call of `take_create2_in_multi`.
    #[cfg_attr(feature = "checkpoint", serde(default))]
    has_create2_in_multi: bool,
}

impl Default for Tree {
    fn default() -> Tree {
        Tree::new()
    }
}

impl fmt::Debug for Tree {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tree")
            .field("applied", &self.applied)
            .field("digest", &self.digest)
            .field("nodes", &self.nodes.len())
            .field("sessions", &self.sessions.len())
            .finish_non_exhaustive()
    }
}

fn len_of(data: Option<&Bytes>) -> u64 {
    data.map_or(0, |data| data.len() as u64)
}

/// A number of bytes in the type that quotas use.
fn signed(bytes: u64) -> i64 {
    i64::try_from(bytes).unwrap_or(i64::MAX)
}

impl Tree {
    /// A new data tree: `/`, `/zookeeper`, `/zookeeper/quota` and `/zookeeper/config`, without sessions or
    /// transactions.
    pub fn new() -> Tree {
        let mut tree = Tree::empty();
        tree.add_built_in();
        tree
    }

    fn empty() -> Tree {
        Tree {
            nodes: Nodes::default(),
            rules: Arc::default(),
            acls: AclTable::default(),
            sessions: BTreeMap::new(),
            ephemerals: BTreeMap::new(),
            containers_ttl: BTreeSet::new(),
            kinds: OwnerKinds::default(),
            quotas: Quotas::default(),
            applied: Zxid::ZERO,
            digest: 0,
            ascii_offset: 0,
            digests: DigestLog::default(),
            data_bytes: 0,
            path_bytes: 0,
            ttl_counts: TtlCounts::default(),
            high_counters: BTreeSet::new(),
            quota_counts: BTreeMap::new(),
            has_create2_in_multi: false,
        }
    }

    /// Adds missing built-in nodes. Older snapshots have no configuration node.
    fn add_built_in(&mut self) {
        for path in [path::ROOT, path::ZOOKEEPER, path::QUOTA, path::CONFIG] {
            if self.nodes.contains(path) {
                continue;
            }

            let mut stat = StatPersisted::default();
            let mut acl = acl::OPEN;
            if path == path::CONFIG {
                // Apache's server creates it and then restricts its ACL, which counts as one change from -2.
                stat.aversion = -1;
                acl = self.acls.acquire(&[Acl { perms: perms::READ, ..Acl::open().remove(0) }]);
            }

            if let Some((parent, name)) = path::split(path)
                && !name.is_empty()
                && let Some(parent) = self.nodes.get_mut(parent)
            {
                parent.children_mut().insert(name);
            }
            self.insert(path, Node::new(path, Some(&Bytes::new()), acl, stat, self.kinds));
        }
    }

    /// The last transaction applied.
    pub fn applied(&self) -> Zxid {
        self.applied
    }

    /// The digest, Apache's version 2. Equal trees at equal zxids have equal digests.
    pub fn digest(&self) -> i64 {
        self.digest
    }

    /// Like [`Tree::digest`], but computed both with UTF-8 paths and with ASCII paths. Use it to check a digest that
    /// Apache's server may have written.
    pub fn sum(&self) -> digest::Sum {
        digest::Sum { utf8: self.digest, ascii_offset: self.ascii_offset }
    }

    /// The digests after some of the transactions applied since this tree was read, to compare servers.
    pub fn digests(&self) -> &DigestLog {
        &self.digests
    }

    /// The number of znodes. (Apache's `Node count` is one higher, because it counts the root twice.)
    pub fn len(&self) -> usize {
        self.nodes.len()
    }

    /// Always false, because there is always a root.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The size of all paths and data in bytes.
    pub fn approximate_size(&self) -> u64 {
        self.data_bytes
    }

    /// The size of all paths in bytes. It is too low in a tree from a checkpoint.
    #[doc(hidden)]
    pub fn size_of_paths(&self) -> u64 {
        self.path_bytes
    }

    /// The node at a path. The empty path is the root.
    pub fn get(&self, path: &str) -> Option<&Node> {
        self.nodes.get(path::key(path))
    }

    /// Whether the node exists.
    pub fn exists(&self, path: &str) -> bool {
        self.get(path).is_some()
    }

    /// The path itself if its znode exists, or else its nearest ancestor that does. The search begins at the root, so
    /// the part of a long path that doesn't exist costs nothing.
    pub fn nearest<'a>(&self, path: &'a str) -> &'a str {
        let ends = path.match_indices('/').skip(1).map(|(at, _)| at).chain([path.len()]);
        let from_the_top = ends.map(|end| &path[..end]);
        from_the_top.take_while(|prefix| self.exists(prefix)).last().unwrap_or(path::ROOT)
    }

    /// The Stat of a node as clients see it.
    pub fn stat(&self, path: &str) -> Option<Stat> {
        self.get(path).map(Node::stat)
    }

    /// The names of a node's children, in order.
    pub fn children(&self, path: &str) -> Option<impl Iterator<Item = &str>> {
        self.get(path).map(|node| node.children().iter())
    }

    /// All nodes with their paths, parents before children, siblings in order.
    pub fn walk(&self) -> Walk<'_> {
        Walk::new(self)
    }

    /// The ACL of a node. `None` if its key is unknown, which can't happen after the log was replayed.
    pub fn acl_of(&self, node: &Node) -> Option<&Arc<[Acl]>> {
        self.acls.get(node.acl_key())
    }

    /// Whether a client with the identities `ids` has one of the permissions `perms` on `node`. An unknown ACL permits
    /// nothing.
    pub fn permits(&self, node: &Node, perms: i32, ids: &[Id]) -> bool {
        self.acl_of(node).is_some_and(|list| auth::permits(&self.rules, list, perms, ids))
    }

    /// The rules of access of this server. They come from its configuration and are not replicated.
    pub fn rules(&self) -> &AccessRules {
        &self.rules
    }

    /// Sets the rules of access.
    pub fn set_rules(&mut self, rules: Arc<AccessRules>) {
        self.rules = rules;
    }

    /// The table of ACLs.
    pub fn acls(&self) -> &AclTable {
        &self.acls
    }

    /// The last transaction that a reader must not see because of ACLs that no znode has any more. `may_read` says
    /// whether an ACL lets that reader read. The caller has to check the present ACLs itself.
    ///
    /// The result is never below the zxid at which the tree was read from a snapshot, since earlier ACLs are unknown.
    pub fn last_former_denial(&self, may_read: impl Fn(&[Acl]) -> bool) -> Zxid {
        self.acls.former.last_denial(self.applied, may_read)
    }

    /// The sessions that exist, with their timeouts in milliseconds.
    pub fn sessions(&self) -> &BTreeMap<SessionId, i32> {
        &self.sessions
    }

    /// The ephemerals that a session owns, in order.
    pub fn ephemerals_of(&self, session: SessionId) -> impl Iterator<Item = &Arc<str>> {
        self.ephemerals.get(&session).into_iter().flatten()
    }

    /// All sessions with ephemeral znodes, and these znodes.
    pub fn ephemerals(&self) -> &BTreeMap<SessionId, BTreeSet<Arc<str>>> {
        &self.ephemerals
    }

    /// Sessions that own ephemeral znodes but don't exist. A new leader closes them by transactions, so that all
    /// servers delete the same znodes at the same zxid.
    pub fn orphaned_sessions(&self) -> impl Iterator<Item = SessionId> {
        self.owners_without_session().filter(|owner| !is_ttl(*owner))
    }

    /// Whether the tree has TTL nodes although they are switched off. They look like ephemeral znodes then, and never
    /// expire.
    pub fn has_disabled_ttl_nodes(&self) -> bool {
        self.owners_without_session().any(is_ttl)
    }

    /// The stored owners that are decoded as session ids, but whose sessions don't exist.
    fn owners_without_session(&self) -> impl Iterator<Item = SessionId> {
        self.ephemerals.keys().copied().filter(|session| !self.sessions.contains_key(session))
    }

    /// Whether a transaction has ever changed a znode. A znode that was deleted again counts, sessions don't.
    pub fn has_stored_znodes(&self) -> bool {
        let new = Tree::new();
        if self.len() != new.len() {
            return true;
        }
        if [path::ROOT, path::ZOOKEEPER, path::QUOTA].into_iter().any(|path| self.stat(path) != new.stat(path)) {
            return true;
        }

        // Each member writes the data of `/zookeeper/config` without a transaction. So only changes of its children
        // (`pzxid`) and of its ACL (`aversion`) count.
        let config = |tree: &Tree| tree.stat(path::CONFIG).map(|stat| (stat.pzxid, stat.aversion));
        config(self) != config(&new)
    }

    /// Sets the content of `/zookeeper/config`, as each server of an ensemble does when it starts to serve. There is no
    /// transaction for it, and it doesn't count in the digest. `version` is the version of the configuration, `time_ms`
    /// the server's own wall clock.
    pub fn install_config(&mut self, text: Bytes, version: i64, time_ms: i64) {
        if let Some(node) = self.nodes.get_mut(path::CONFIG) {
            let old_len = node.data_len() as u64;
            node.set_data(path::CONFIG, Some(&text), |stat| node::data_set(stat, -1, Zxid(version), time_ms));
            self.data_bytes = (self.data_bytes + text.len() as u64).saturating_sub(old_len);
        }
    }
}

/// Whether this stored owner would be decoded as a TTL if TTL nodes were switched on.
fn is_ttl(owner: SessionId) -> bool {
    matches!(NodeKind::from_owner(owner.0, OwnerKinds::Extended), NodeKind::Ttl(_))
}

#[cfg(test)]
mod step_tests;
#[cfg(test)]
mod tests;
