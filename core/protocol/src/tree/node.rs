//! One znode, and the rules for its Stat.
//!
//! Both the tree and the leader's preparation use these rules, so that the leader knows what applying a transaction
//! will do.
//!
//! The *stored owner* is the field `ephemeral_owner` of the stored Stat. It encodes the kind of the znode, as
//! `OwnerKinds` describes.

use super::defragmentation::FilledPages;
use super::digest::{self, Sum};
use crate::collections::Names;
pub use crate::config::OwnerKinds;
use crate::id::{SessionId, Zxid};
use crate::wire::record::Stat;
use crate::wire::snapshot_body::StatPersisted;
use alloc::boxed::Box;
use alloc::sync::Arc;
use bytes::Bytes;
use core::mem;

/// The stored owner of a container.
const CONTAINER: i64 = i64::MIN;
/// A TTL node's stored owner has these bits set. Its lowest 40 bits are the TTL in milliseconds.
const TTL_MASK: u64 = 0xff00_0000_0000_0000;
/// The bits that are 0 in a TTL node's stored owner.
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

    /// Encodes the kind as a stored owner.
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

/// Encoded transactions of fewer bytes may share one buffer with others: the leader's buffer of proposals, or a
/// learner's receive buffer. The tree copies their data, so it doesn't keep such a buffer in memory.
#[doc(hidden)]
pub const COPY_BELOW: usize = 8 << 10;

/// A defragmentation doesn't move longer data. Allocators give such data its own pages, so it leaves no gaps.
const MAX_REALLOCATED_BYTES: usize = 512 << 10;

/// A znode. There may be millions, so the most common kind is the smallest: persistent, with short data and without
/// children.
#[derive(Clone, Debug)]
pub struct Node {
    /// The path, followed by the data if that is [`DataPlace::AfterPath`].
    bytes: Box<[u8]>,
    data: DataPlace,
    czxid: Zxid,
    mzxid: Zxid,
    ctime: i64,
    mtime: i64,
    version: i32,
    acl: i64,
    /// How the stored owner is decoded. Copied from the tree, so that a node can compute its own Stat.
    kinds: OwnerKinds,
    extra: Option<Box<Extra>>,
}

/// Where the data of a node is.
#[derive(Clone, Copy, Debug)]
enum DataPlace {
    /// The data is null.
    Nowhere,
    /// This many bytes follow the path. Each read copies them.
    AfterPath(u8),
    /// In [`Extra`]. Reads share it.
    Extra,
}

/// The fields that most nodes don't need. Without them, `pzxid` is `czxid`, and all others are empty or 0.
#[derive(Clone, Debug, Default)]
struct Extra {
    children: Option<Arc<Names>>,
    data: Bytes,
    /// [`digest::of_content`] of the path and this data.
    content: u32,
    /// [`digest::of_ascii_content`] of the path and this data. 0 if the path is ASCII.
    ascii_content: u32,
    /// [`Node::digest`]. Only valid if the node's data is in this struct.
    digest: u32,
    pzxid: Zxid,
    cversion: i32,
    aversion: i32,
    owner: i64,
}

impl Node {
    /// A node without children. `acl` is a key in the tree's [`super::acl::AclTable`].
    pub(crate) fn new(path: &str, data: Option<&Bytes>, acl: i64, stat: StatPersisted, kinds: OwnerKinds) -> Node {
        let mut node = Node {
            bytes: [path.as_bytes(), short_data(data)].concat().into(),
            data: DataPlace::Nowhere,
            czxid: stat.czxid,
            mzxid: stat.mzxid,
            ctime: stat.ctime,
            mtime: stat.mtime,
            version: stat.version,
            acl,
            kinds,
            extra: None,
        };
        node.place_data(path, data);
        node.put_stat(&stat);
        if let (DataPlace::Extra, Some(extra)) = (node.data, &mut node.extra) {
            extra.digest = digest::of_node(extra.content, &stat);
        }
        node
    }

    /// A copy without children and with the open ACL. It shares long data, so it needs little memory.
    pub(super) fn bare_copy(&self) -> Node {
        let mut copy = Node { acl: super::acl::OPEN, ..self.clone() };
        if let Some(extra) = &mut copy.extra {
            extra.children = None;
        }
        copy
    }

    pub(super) fn path_bytes(&self) -> &[u8] {
        let (path, _) = self.split();
        path
    }

    pub(super) fn path(&self) -> &str {
        // It was copied from a `str`.
        core::str::from_utf8(self.path_bytes()).unwrap_or_default()
    }

    /// The path, and the data that follows it.
    fn split(&self) -> (&[u8], &[u8]) {
        let after = if let DataPlace::AfterPath(len) = self.data { usize::from(len) } else { 0 };
        self.bytes.split_at(self.bytes.len() - after)
    }

    fn extra_mut(&mut self) -> &mut Extra {
        self.extra.get_or_insert_with(|| Box::new(Extra { pzxid: self.czxid, ..Extra::default() }))
    }

    /// The data. `None` is null, which clients can distinguish from empty data.
    pub fn data_slice(&self) -> Option<&[u8]> {
        match self.data {
            DataPlace::Nowhere => None,
            DataPlace::AfterPath(_) => {
                let (_, data) = self.split();
                Some(data)
            }
            DataPlace::Extra => self.extra.as_ref().map(|extra| &extra.data[..]),
        }
    }

    /// The data as it is now, which the caller can keep while the tree changes. Data of more than 255 bytes is shared,
    /// not copied. `None` is null.
    pub fn data_now(&self) -> Option<Bytes> {
        match self.data {
            DataPlace::Nowhere | DataPlace::AfterPath(_) => self.data_slice().map(Bytes::copy_from_slice),
            DataPlace::Extra => self.extra.as_ref().map(|extra| extra.data.clone()),
        }
    }

    /// Loads the data's reference count, which [`Node::data_now`] raises, into the CPU's cache.
    pub(super) fn preload_counter(&self) {
        core::hint::black_box(self.extra.as_ref().map(|extra| extra.data.is_unique()));
    }

    /// The length of the data; 0 for null.
    pub fn data_len(&self) -> usize {
        self.data_slice().map_or(0, <[u8]>::len)
    }

    /// The key of its ACL.
    pub fn acl_key(&self) -> i64 {
        self.acl
    }

    /// The Stat as it is stored. `cversion` only counts creations, and the owner is encoded.
    pub fn stored_stat(&self) -> StatPersisted {
        let Node { czxid, mzxid, ctime, mtime, version, .. } = *self;
        let mut stat = StatPersisted { czxid, mzxid, ctime, mtime, version, pzxid: czxid, ..StatPersisted::default() };
        if let Some(extra) = &self.extra {
            stat.pzxid = extra.pzxid;
            stat.cversion = extra.cversion;
            stat.aversion = extra.aversion;
            stat.ephemeral_owner = extra.owner;
        }
        stat
    }

    /// The Stat as clients see it.
    pub fn stat(&self) -> Stat {
        let stored = self.stored_stat();
        let children = i32::try_from(self.children().len()).unwrap_or(i32::MAX);
        Stat {
            czxid: stored.czxid,
            mzxid: stored.mzxid,
            ctime: stored.ctime,
            mtime: stored.mtime,
            version: stored.version,
            // Clients see creations plus deletions, but only creations are stored. The deletions are the creations
            // minus the children that are left. So 5 creations with 3 children left give 2 * 5 - 3 = 7.
            cversion: stored.cversion.wrapping_mul(2).wrapping_sub(children),
            aversion: stored.aversion,
            ephemeral_owner: match self.kind() {
                NodeKind::Ephemeral(session) => session.0,
                // Clients don't see the encodings of the other kinds.
                _ => 0,
            },
            data_length: i32::try_from(self.data_len()).unwrap_or(i32::MAX),
            num_children: children,
            pzxid: stored.pzxid,
        }
    }

    /// Its kind.
    pub fn kind(&self) -> NodeKind {
        NodeKind::from_owner(self.extra.as_ref().map_or(0, |extra| extra.owner), self.kinds)
    }

    /// Sets how the stored owner is decoded. That may change the result of `kind`.
    pub(crate) fn read_owner(&mut self, kinds: OwnerKinds) {
        self.kinds = kinds;
    }

    /// The names of its children, in order.
    pub fn children(&self) -> &Names {
        static NONE: Names = Names::new();
        self.extra.as_ref().and_then(|extra| extra.children.as_deref()).unwrap_or(&NONE)
    }

    /// The names of the children as they are now, which the caller can keep while the tree changes. They are shared,
    /// not copied.
    pub fn children_now(&self) -> Arc<Names> {
        self.extra.as_ref().and_then(|extra| extra.children.clone()).unwrap_or_default()
    }

    /// Its part of the tree's digest.
    pub fn digest(&self) -> u32 {
        let (_, digest) = self.digests();
        digest
    }

    /// Like [`Node::digest`], but computed both with the path in UTF-8 and with the path in ASCII.
    pub(super) fn sum(&self) -> Sum {
        Sum { utf8: self.digest().into(), ascii_offset: self.ascii_offset() }
    }

    /// The node's digest with the path in ASCII, minus its digest with the path in UTF-8.
    fn ascii_offset(&self) -> i64 {
        if self.path_bytes().is_ascii() {
            return 0;
        }

        let stat = self.stored_stat();
        match (self.data, &self.extra) {
            (DataPlace::Extra, Some(extra)) => {
                i64::from(digest::of_node(extra.ascii_content, &stat)) - i64::from(extra.digest)
            }
            _ => Sum::of_node(self.path(), self.data_slice(), &stat).ascii_offset,
        }
    }

    /// [`Node::content`] and [`Node::digest`].
    pub(crate) fn digests(&self) -> (u32, u32) {
        if let (DataPlace::Extra, Some(extra)) = (self.data, &self.extra) {
            return (extra.content, extra.digest);
        }
        let content = self.content();
        (content, digest::of_node(content, &self.stored_stat()))
    }

    /// The part of the digest that covers path and data. For short data it is computed again, to save memory.
    pub(crate) fn content(&self) -> u32 {
        match (self.data, &self.extra) {
            (DataPlace::Extra, Some(extra)) => extra.content,
            _ => digest::of_content(self.path(), self.data_slice()),
        }
    }

    /// The children, for adding and removing names. They don't count in the digest.
    pub(crate) fn children_mut(&mut self) -> &mut Names {
        Arc::make_mut(self.extra_mut().children.get_or_insert_default())
    }

    /// Changes the Stat. Returns the change of the digest.
    pub(crate) fn update_stat(&mut self, change: impl FnOnce(&mut StatPersisted)) -> Sum {
        let (content, digest) = self.digests();
        let before = Sum { utf8: digest.into(), ascii_offset: self.ascii_offset() };
        self.change_stat(before, content, change)
    }

    /// Changes the Stat. Returns the change of the digest, given the digest before and [`Node::content`] now.
    fn change_stat(&mut self, before: Sum, content: u32, change: impl FnOnce(&mut StatPersisted)) -> Sum {
        let mut stat = self.stored_stat();
        change(&mut stat);
        self.put_stat(&stat);

        let digest = digest::of_node(content, &stat);
        if let Some(extra) = &mut self.extra {
            extra.digest = digest;
        }
        Sum { utf8: digest.into(), ascii_offset: self.ascii_offset() } - before
    }

    fn put_stat(&mut self, stat: &StatPersisted) {
        let StatPersisted { czxid, mzxid, ctime, mtime, version, cversion, aversion, ephemeral_owner, pzxid } = *stat;
        self.czxid = czxid;
        self.mzxid = mzxid;
        self.ctime = ctime;
        self.mtime = mtime;
        self.version = version;

        let needs_extra = pzxid != czxid || cversion != 0 || aversion != 0 || ephemeral_owner != 0;
        if self.extra.is_some() || needs_extra {
            let extra = self.extra_mut();
            extra.pzxid = pzxid;
            extra.cversion = cversion;
            extra.aversion = aversion;
            extra.owner = ephemeral_owner;
        }
    }

    /// Replaces the data of this node, which is at `path`, and changes its Stat. Returns the change of the digest.
    pub(crate) fn set_data(
        &mut self,
        path: &str,
        data: Option<&Bytes>,
        change: impl FnOnce(&mut StatPersisted),
    ) -> Sum {
        let before = self.sum();

        let short = short_data(data);
        match self.bytes.get_mut(path.len()..) {
            Some(old) if old.len() == short.len() => old.copy_from_slice(short),
            _ => self.bytes = [path.as_bytes(), short].concat().into(),
        }
        self.place_data(path, data);

        self.change_stat(before, self.content(), change)
    }

    /// Sets everything that depends on the data, except `bytes`.
    fn place_data(&mut self, path: &str, data: Option<&Bytes>) {
        let old = match &mut self.extra {
            Some(extra) => mem::take(&mut extra.data),
            None => Bytes::new(),
        };

        let Some(data) = data else {
            self.data = DataPlace::Nowhere;
            return;
        };
        if let Ok(len) = u8::try_from(data.len()) {
            self.data = DataPlace::AfterPath(len);
            return;
        }

        let extra = self.extra_mut();
        extra.content = digest::of_content(path, Some(data));
        extra.ascii_content = digest::of_ascii_content(path, Some(data)).unwrap_or_default();
        // Copy the data. It is a slice of a transaction or a snapshot, and would keep all of that in memory.
        extra.data = overwrite(old, data);
        self.data = DataPlace::Extra;
    }

    /// For a defragmentation: moves the node's allocations to new memory, except data that a read or a snapshot shares.
    /// Returns how many bytes of long data and of children's names were moved.
    pub(super) fn reallocate(&mut self, filled: &mut FilledPages) -> usize {
        filled.relocate(&mut self.bytes, |bytes| bytes.clone());
        let Some(extra) = &mut self.extra else { return 0 };
        filled.relocate(extra, |extra| Box::new(mem::take(&mut **extra)));

        let data_bytes = extra.reallocate_data(filled);
        let name_bytes = extra.reallocate_children(filled);
        data_bytes + name_bytes
    }

    /// Sets another ACL. Returns the old key.
    pub(crate) fn put_acl(&mut self, key: i64) -> i64 {
        mem::replace(&mut self.acl, key)
    }
}

impl Extra {
    /// Returns how many bytes it has moved.
    fn reallocate_data(&mut self, filled: &mut FilledPages) -> usize {
        if self.data.len() > MAX_REALLOCATED_BYTES || !self.data.is_unique() {
            return 0;
        }
        let has_moved = filled.relocate(&mut self.data, |data| Bytes::copy_from_slice(data));
        if has_moved { self.data.len() } else { 0 }
    }

    /// Returns how many bytes of names it has moved.
    fn reallocate_children(&mut self, filled: &mut FilledPages) -> usize {
        let Some(names) = &mut self.children else { return 0 };
        // Don't move names that fill several blocks. That would take long, and they lie close together anyway.
        if names.block(1).is_some() {
            return 0;
        }
        let has_moved = filled.relocate(names, |names| Arc::new(names.iter().collect()));
        if has_moved { names.bytes() } else { 0 }
    }
}

/// Copies `data`. Reuses the memory of `old` if no read refers to it, and if little of it would be wasted.
fn overwrite(old: Bytes, data: &[u8]) -> Bytes {
    let max_capacity = data.len() + data.len() / 8;
    if !(data.len()..=max_capacity).contains(&old.len()) {
        drop(old);
        return Bytes::copy_from_slice(data);
    }

    match old.try_into_mut() {
        Ok(mut memory) if memory.capacity() <= max_capacity => {
            memory.clear();
            memory.extend_from_slice(data);
            memory.freeze()
        }
        _ => Bytes::copy_from_slice(data),
    }
}

/// The data if it is short enough to follow the path. Otherwise nothing.
fn short_data(data: Option<&Bytes>) -> &[u8] {
    match data {
        Some(data) if u8::try_from(data.len()).is_ok() => data,
        _ => &[],
    }
}

/// A node in a checkpoint. Existing recordings have these fields, in this order.
#[cfg(feature = "checkpoint")]
#[derive(serde::Serialize, serde::Deserialize)]
pub(super) struct SavedNode {
    data: Option<Bytes>,
    acl: i64,
    stat: StatPersisted,
    children: Option<Arc<Names>>,
    content: u32,
    digest: u32,
    kinds: OwnerKinds,
}

#[cfg(feature = "checkpoint")]
impl Node {
    pub(super) fn save(&self) -> SavedNode {
        SavedNode {
            data: self.data_now(),
            acl: self.acl,
            stat: self.stored_stat(),
            children: self.extra.as_ref().and_then(|extra| extra.children.clone()),
            content: self.content(),
            digest: self.digest(),
            kinds: self.kinds,
        }
    }

    pub(super) fn restore(path: &str, saved: SavedNode) -> Node {
        let SavedNode { data, acl, stat, children, kinds, .. } = saved;
        let mut node = Node::new(path, data.as_ref(), acl, stat, kinds);
        if children.is_some() {
            node.extra_mut().children = children;
        }
        node
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(target_pointer_width = "64")]
    #[test]
    fn a_small_znode_needs_72_bytes_and_one_allocation() {
        let stat = stat_of_new(Zxid(5), 7, NodeKind::Persistent);
        let mut node = Node::new("/a", Some(&alloc::vec![1; 100].into()), 1, stat, OwnerKinds::Plain);
        node.set_data("/a", Some(&alloc::vec![2; 255].into()), |stat| data_set(stat, 1, Zxid(6), 8));
        assert_eq!((size_of::<Node>(), node.bytes.len(), node.extra.is_none()), (72, 257, true));
    }

    #[test]
    fn data_of_any_length_replaces_data_of_any_length() {
        let lengths = [None, Some(0), Some(1), Some(255), Some(256), Some(COPY_BELOW)];
        let data = |length: Option<usize>, byte: u8| length.map(|length| Bytes::from(alloc::vec![byte; length]));
        for (first, second) in lengths.iter().flat_map(|first| lengths.map(|second| (data(*first, 1), data(second, 2))))
        {
            let mut stat = stat_of_new(Zxid(5), 7, NodeKind::Persistent);
            let mut node = Node::new("/é", first.as_ref(), 1, stat, OwnerKinds::Plain);
            assert_eq!((node.data_now(), node.stored_stat()), (first.clone(), stat));
            let before = Sum::of_node("/é", first.as_deref(), &stat);
            data_set(&mut stat, 1, Zxid(6), 8);
            let moved = node.set_data("/é", second.as_ref(), |own| *own = stat);
            assert_eq!([before + moved, node.sum()], [Sum::of_node("/é", second.as_deref(), &stat); 2]);
            assert_eq!((node.path(), node.data_slice(), node.data_now()), ("/é", second.as_deref(), second.clone()));
            assert_eq!(node.stored_stat(), stat);
            assert_eq!(node.digest(), digest::of_node(digest::of_content("/é", second.as_deref()), &stat));

            let before = node.sum();
            child_created(&mut stat, 1, Zxid(7));
            assert_eq!(before + node.update_stat(|own| *own = stat), Sum::of_node("/é", second.as_deref(), &stat));
        }
    }

    #[test]
    fn a_znode_never_keeps_the_buffer_of_its_transaction() {
        let multi = Bytes::from(alloc::vec![1; 1 << 20]);
        for size in [10, 1000, 10_000, 500_000] {
            let mut node = Node::new("/a", Some(&multi.slice(..size)), 1, StatPersisted::default(), OwnerKinds::Plain);
            assert!(multi.is_unique());
            node.set_data("/a", Some(&multi.slice(1..size)), |_| {});
            assert!(multi.is_unique());
        }
    }

    #[test]
    fn each_rare_field_of_the_stat_is_kept() {
        let usual = stat_of_new(Zxid(5), 7, NodeKind::Persistent);
        for stat in [
            StatPersisted { pzxid: Zxid::ZERO, ..usual },
            StatPersisted { cversion: 1, ..usual },
            StatPersisted { aversion: -1, ..usual },
            StatPersisted { ephemeral_owner: 9, ..usual },
        ] {
            assert_eq!(Node::new("/a", None, 1, stat, OwnerKinds::Plain).stored_stat(), stat);
        }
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

    #[test]
    fn data_that_a_read_refers_to_is_not_overwritten() {
        let data = |byte, len| Bytes::from(alloc::vec![byte; len]);
        let mut node = Node::new("/a", Some(&data(1, 1000)), 1, StatPersisted::default(), OwnerKinds::Plain);
        let read = node.data_now();
        node.set_data("/a", Some(&data(2, 1000)), |_| {});
        assert_eq!((read, node.data_now()), (Some(data(1, 1000)), Some(data(2, 1000))));
        let place = |node: &Node| node.data_slice().map(<[u8]>::as_ptr);
        let before = place(&node);
        node.set_data("/a", Some(&data(3, 900)), |_| {});
        assert_eq!((place(&node), node.data_now()), (before, Some(data(3, 900))));
        // Small steps must not add up to much wasted memory.
        node.set_data("/a", Some(&data(4, 810)), |_| {});
        assert_ne!(place(&node), before);
    }
}
