//! The stored ACLs at one moment. A server takes them under the tree's lock in constant time, and reads them afterwards.
//!
//! `SnapshotStream` writes them, and the AdminServer checks with them whether a caller may read every znode.

use crate::collections::BTreeMap;
use crate::wire::record::Acl;
use alloc::sync::Arc;
use alloc::vec::Vec;

/// The number of consecutive keys in a block: keys 0 to 255 are in block 0, and so on. Copies of `AclLists` share their
/// blocks, and a change copies only the block of its key.
const BLOCK_KEYS: i64 = 256;

/// ACLs with their keys, in ascending order.
type AclBlock = Vec<(i64, Arc<[Acl]>)>;

/// ACLs by key.
#[derive(Clone, Debug, Default)]
pub struct AclLists {
    /// Never contains an empty block.
    blocks: BTreeMap<i64, Arc<AclBlock>>,
    bytes: usize,
}

impl AclLists {
    /// All ACLs, in the order of their keys.
    pub fn iter(&self) -> impl Iterator<Item = (i64, &[Acl])> {
        self.iter_from(i64::MIN)
    }

    /// The ACLs whose key is `first` or higher.
    pub fn iter_from(&self, first: i64) -> impl Iterator<Item = (i64, &[Acl])> {
        let entries = self.blocks.range(first.div_euclid(BLOCK_KEYS)..).flat_map(|(_, block)| block.iter());
        entries.map(|(key, list)| (*key, &**list)).skip_while(move |(key, _)| *key < first)
    }

    /// The size of all ACLs in a snapshot, in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Adds an ACL whose key is not in use.
    pub(super) fn insert(&mut self, key: i64, list: Arc<[Acl]>) {
        self.bytes += encoded_size(&list);
        let block = Arc::make_mut(self.blocks.entry(key.div_euclid(BLOCK_KEYS)).or_default());
        let at = block.partition_point(|(other, _)| *other < key);
        block.insert(at, (key, list));
    }

    pub(super) fn remove(&mut self, key: i64) {
        let number = key.div_euclid(BLOCK_KEYS);
        let Some(block) = self.blocks.get_mut(&number).map(Arc::make_mut) else { return };
        let Ok(at) = block.binary_search_by_key(&key, |(other, _)| *other) else { return };

        let (_, list) = block.remove(at);
        self.bytes -= encoded_size(&list);
        if block.is_empty() {
            self.blocks.remove(&number);
        } else if block.len() < block.capacity() / 4 {
            block.shrink_to_fit();
        }
    }
}

/// The size of an ACL and its key in a snapshot.
pub(super) fn encoded_size(list: &[Acl]) -> usize {
    let key_and_count = size_of::<i64>() + size_of::<i32>();
    let entries: usize = list.iter().map(|acl| Acl::MIN_SIZE + acl.id.scheme.len() + acl.id.id.len()).sum();
    key_and_count + entries
}
