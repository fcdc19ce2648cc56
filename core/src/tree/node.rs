//! One znode, and the rules for its Stat.
//!
//! Both the tree and the leader's preparation use these rules, so that the leader knows what applying a transaction
//! will do.

use super::digest;
use crate::collections::Names;
pub use crate::config::OwnerKinds;
use crate::id::{SessionId, Zxid};
use crate::wire::record::Stat;
use crate::wire::snapshot_body::StatPersisted;
use alloc::sync::Arc;
use bytes::Bytes;

/// The stored owner of a container.
const CONTAINER: i64 = i64::MIN;
/// The top byte of a TTL node's stored owner, and the bits after it that must be 0.
const TTL_MASK: u64 = 0xff00_0000_0000_0000;
const TTL_FEATURE: u64 = 0x00ff_ff00_0000_0000;
/// The longest possible TTL, in milliseconds.
pub const MAX_TTL_MS: i64 = 0xff_ffff_ffff;

/// How long a znode exists. This is encoded in its stored owner. (Apache: `EphemeralType`.)
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub enum NodeKind {
    /// Until it is deleted.
    Persistent,
    /// As long as the session.
    Ephemeral(SessionId),
    /// Until the leader deletes it, some time after its last child was deleted.
    Container,
    /// As long as it has children, or its data has changed within this number of milliseconds.
    Ttl(i64),
}

impl NodeKind {
    /// Decodes a stored owner. `kinds` tells which encodings are in use.
    pub const fn from_owner(owner: i64, kinds: OwnerKinds) -> NodeKind {
        let bits = owner as u64;
        let is_ttl = match kinds {
            OwnerKinds::Plain => false,
            OwnerKinds::Extended => bits & TTL_MASK == TTL_MASK && bits & TTL_FEATURE == 0,
            OwnerKinds::Emulate353 => owner < 0,
        };
        match owner {
            0 => NodeKind::Persistent,
            CONTAINER => NodeKind::Container,
            _ if is_ttl => NodeKind::Ttl(owner & MAX_TTL_MS),
            _ => NodeKind::Ephemeral(SessionId(owner)),
        }
    }

    /// Whether the leader deletes the znode when it is no longer used.
    pub const fn is_container_or_ttl(self) -> bool {
        matches!(self, NodeKind::Container | NodeKind::Ttl(_))
    }

    #[deprecated(note = "renamed to `is_container_or_ttl`")]
    pub const fn is_unattended(self) -> bool {
        self.is_container_or_ttl()
    }

    /// The stored owner.
    pub const fn owner(self) -> i64 {
        match self {
            NodeKind::Persistent => 0,
            NodeKind::Ephemeral(session) => session.0,
            NodeKind::Container => CONTAINER,
            NodeKind::Ttl(ms) => (TTL_MASK | (ms as u64 & MAX_TTL_MS as u64)) as i64,
        }
    }
}

/// The Stat of a new znode.
pub(crate) const fn stat_of_new(zxid: Zxid, time_ms: i64, kind: NodeKind) -> StatPersisted {
    StatPersisted {
        czxid: zxid,
        mzxid: zxid,
        ctime: time_ms,
        mtime: time_ms,
        version: 0,
        cversion: 0,
        aversion: 0,
        ephemeral_owner: kind.owner(),
        pzxid: zxid,
    }
}

/// A child was created. The parent takes over the transaction's `cversion` if that is higher (in a replay it may not
/// be), and the zxid with it. Old records contain -1, which means one more than the current value.
pub(crate) fn child_created(parent: &mut StatPersisted, cversion: i32, zxid: Zxid) {
    let cversion = if cversion == -1 { parent.cversion.wrapping_add(1) } else { cversion };
    if cversion > parent.cversion {
        parent.cversion = cversion;
        parent.pzxid = parent.pzxid.max(zxid);
    }
}

/// A child was deleted. Only the zxid changes.
pub(crate) fn child_deleted(parent: &mut StatPersisted, zxid: Zxid) {
    parent.pzxid = parent.pzxid.max(zxid);
}

/// The data was set.
pub(crate) fn data_set(stat: &mut StatPersisted, version: i32, zxid: Zxid, time_ms: i64) {
    stat.version = version;
    stat.mzxid = zxid;
    stat.mtime = time_ms;
}

/// A znode.
#[derive(Clone, Debug)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Node {
    data: Option<Bytes>,
    acl: i64,
    stat: StatPersisted,
    /// Most nodes have no children, so memory for them is only allocated when needed.
    children: Option<Arc<Names>>,
    /// [`digest::of_content`] of the path and the data.
    content: u32,
    /// Cached, so that the old value can be subtracted from the digest of the tree.
    digest: u32,
    /// Which encodings of the owner are in use. Copied from the tree, so that a node can compute its own Stat.
    kinds: OwnerKinds,
}

impl Node {
    /// A node without children. `acl` is a key in the tree's [`super::acl::AclTable`].
    pub(crate) fn new(path: &str, data: Option<Bytes>, acl: i64, stat: StatPersisted, kinds: OwnerKinds) -> Node {
        let content = digest::of_content(path, data.as_deref());
        Node { data, acl, stat, children: None, content, digest: digest::of_node(content, &stat), kinds }
    }

    /// The data. `None` is null, which clients can distinguish from empty data.
    pub fn data(&self) -> Option<&Bytes> {
        self.data.as_ref()
    }

    /// The key of its ACL.
    pub fn acl_key(&self) -> i64 {
        self.acl
    }

    /// The Stat as it is stored. `cversion` only counts creations, and the owner is encoded.
    pub fn persisted(&self) -> &StatPersisted {
        &self.stat
    }

    /// The Stat as clients see it.
    pub fn stat(&self) -> Stat {
        let children = i32::try_from(self.children().len()).unwrap_or(i32::MAX);
        Stat {
            czxid: self.stat.czxid,
            mzxid: self.stat.mzxid,
            ctime: self.stat.ctime,
            mtime: self.stat.mtime,
            version: self.stat.version,
            cversion: self.stat.cversion.wrapping_mul(2).wrapping_sub(children),
            aversion: self.stat.aversion,
            ephemeral_owner: match self.kind() {
                NodeKind::Ephemeral(session) => session.0,
                // Clients don't see the encodings of the other kinds.
                _ => 0,
            },
            data_length: self.data.as_ref().map_or(0, |data| i32::try_from(data.len()).unwrap_or(i32::MAX)),
            num_children: children,
            pzxid: self.stat.pzxid,
        }
    }

    /// Its kind.
    pub fn kind(&self) -> NodeKind {
        NodeKind::from_owner(self.stat.ephemeral_owner, self.kinds)
    }

    #[deprecated(note = "renamed to `kind`")]
    pub fn keeper(&self) -> NodeKind {
        self.kind()
    }

    /// Changes which encodings of the owner are in use.
    pub(crate) fn read_owner(&mut self, kinds: OwnerKinds) {
        self.kinds = kinds;
    }

    /// The names of its children, in order.
    pub fn children(&self) -> &Names {
        static NONE: Names = Names::new();
        self.children.as_deref().unwrap_or(&NONE)
    }

    /// The names of its children, which can be read while the tree changes. Fast, however many there are.
    pub fn children_now(&self) -> Arc<Names> {
        self.children.clone().unwrap_or_default()
    }

    /// Its part of the tree's digest.
    pub fn digest(&self) -> u32 {
        self.digest
    }

    /// The part of the digest that covers path and data.
    pub(crate) fn content(&self) -> u32 {
        self.content
    }

    /// The children, for adding and removing names. They don't count in the digest.
    pub(crate) fn children_mut(&mut self) -> &mut Names {
        Arc::make_mut(self.children.get_or_insert_default())
    }

    /// Changes the Stat. Returns the change of the digest.
    pub(crate) fn update_stat(&mut self, change: impl FnOnce(&mut StatPersisted)) -> i64 {
        change(&mut self.stat);
        let before = core::mem::replace(&mut self.digest, digest::of_node(self.content, &self.stat));
        i64::from(self.digest) - i64::from(before)
    }

    /// Replaces the data and returns the old data. The caller has to change the Stat next, which updates the digest.
    pub(crate) fn put_data(&mut self, path: &str, data: Option<Bytes>) -> Option<Bytes> {
        self.content = digest::of_content(path, data.as_deref());
        core::mem::replace(&mut self.data, data)
    }

    /// Sets another ACL. Returns the old key.
    pub(crate) fn put_acl(&mut self, key: i64) -> i64 {
        core::mem::replace(&mut self.acl, key)
    }
}

#[deprecated(note = "renamed to `NodeKind`")]
pub type Keeper = NodeKind;

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(target_pointer_width = "64")]
    #[test]
    fn a_node_fits_into_two_cache_lines() {
        assert!(size_of::<Node>() <= 128, "{}", size_of::<Node>());
    }

    #[test]
    fn kinds_are_encoded_as_owners() {
        use OwnerKinds::{Emulate353, Extended, Plain};
        let (all, modern) = (&[Plain, Extended, Emulate353][..], &[Extended, Emulate353][..]);
        let session = |owner: u64| NodeKind::Ephemeral(SessionId(owner as i64));
        for (kind, owner, kinds) in [
            (NodeKind::Persistent, 0, all),
            (session(0x0100_0000_0000_0001), 0x0100_0000_0000_0001, all),
            (session(0xfe00_0000_0000_0000), 0xfe00_0000_0000_0000, &[Plain, Extended]),
            (NodeKind::Container, 0x8000_0000_0000_0000, all),
            (NodeKind::Ttl(60_000), 0xff00_0000_0000_ea60, modern),
            (session(0xff00_0000_0000_ea60), 0xff00_0000_0000_ea60, &[Plain]),
            (NodeKind::Ttl(MAX_TTL_MS), 0xff00_00ff_ffff_ffff, modern),
            // An unknown feature.
            (session(0xff00_0100_0000_0001), 0xff00_0100_0000_0001, &[Plain, Extended]),
        ] {
            assert_eq!(kind.owner() as u64, owner, "{kind:?}");
            for kinds in kinds {
                assert_eq!(NodeKind::from_owner(owner as i64, *kinds), kind, "{owner:x} {kinds:?}");
            }
        }
        let old_ttl = (CONTAINER as u64 | 60_000) as i64;
        assert_eq!(NodeKind::from_owner(old_ttl, Emulate353), NodeKind::Ttl(60_000));
        assert_eq!(NodeKind::from_owner(old_ttl, Extended), NodeKind::Ephemeral(SessionId(old_ttl)));
    }

    #[test]
    fn a_parents_counters_only_rise() {
        let start = StatPersisted { cversion: 5, pzxid: Zxid(10), ..StatPersisted::default() };
        for (cversion, zxid, expected) in [
            (6, 11, (6, 11)),
            (5, 11, (5, 10)),
            (4, 9, (5, 10)),
            (6, 9, (6, 10)),
            (-1, 11, (6, 11)),
            (i32::MIN, 11, (5, 10)),
        ] {
            let mut stat = start;
            child_created(&mut stat, cversion, Zxid(zxid));
            assert_eq!((stat.cversion, stat.pzxid.0), expected, "create with {cversion} at {zxid}");
        }
        for (zxid, expected) in [(9, 10), (12, 12)] {
            let mut stat = start;
            child_deleted(&mut stat, Zxid(zxid));
            assert_eq!(stat.pzxid.0, expected);
        }
    }
}
