//! A map from a path to the connections that watch it. `WatchRegistry` has one for each kind of watch.
//!
//! A hash table moves all its entries when it grows or shrinks, and every request would wait for that. So a large table
//! is split into *shards*: small hash tables that grow and shrink separately. The order of the entries never becomes
//! visible.

use crate::collections::BTreeSet;
use crate::id::ClientConnId;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::hash::BuildHasher as _;
use foldhash::fast::FixedState;
use hashbrown::HashTable;

/// The number of shards of a large table. A power of two.
const SHARDS: usize = 256;

/// A table is split into shards when it has this many paths. The simulator's tables are smaller, so they stay in one
/// piece and are cheap to copy.
const SPLIT_AT_PATHS: usize = 4096;

/// A shard with no more capacity than this doesn't shrink.
const KEPT_CAPACITY: usize = 16;

/// A path and the connections that watch it.
pub(super) type WatchedPath = (Arc<str>, BTreeSet<ClientConnId>);

#[derive(Clone)]
pub(super) struct Table {
    /// One, or [`SHARDS`].
    shards: Vec<HashTable<WatchedPath>>,
    len: usize,
}

impl Default for Table {
    fn default() -> Table {
        Table { shards: vec![HashTable::new()], len: 0 }
    }
}

impl Table {
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn get(&self, path: &str) -> Option<&BTreeSet<ClientConnId>> {
        let (shard, hash) = self.search_at(path)?;
        self.shards[shard].find(hash, |(key, _)| **key == *path).map(|(_, conns)| conns)
    }

    pub fn get_mut(&mut self, path: &str) -> Option<&mut WatchedPath> {
        let (shard, hash) = self.search_at(path)?;
        self.shards[shard].find_mut(hash, |(key, _)| **key == *path)
    }

    /// Adds a path that is not in the table.
    pub fn insert(&mut self, entry: WatchedPath) {
        if self.len == SPLIT_AT_PATHS && self.shards.len() == 1 {
            let whole = core::mem::replace(&mut self.shards, vec![HashTable::new(); SHARDS]);
            for entry in whole.into_iter().flatten() {
                self.place(entry);
            }
        }

        self.place(entry);
        self.len += 1;
    }

    pub fn remove(&mut self, path: &str) -> Option<BTreeSet<ClientConnId>> {
        let (shard, hash) = self.search_at(path)?;
        let shard = &mut self.shards[shard];
        let entry = shard.find_entry(hash, |(key, _)| **key == *path).ok()?;
        let ((_, conns), _) = entry.remove();
        self.len -= 1;

        if shard.capacity() > KEPT_CAPACITY.max(8 * shard.len()) {
            shard.shrink_to(2 * shard.len(), |(key, _)| hash_of(key));
        }
        Some(conns)
    }

    fn place(&mut self, entry: WatchedPath) {
        let (shard, hash) = self.position(&entry.0);
        self.shards[shard].insert_unique(hash, entry, |(key, _)| hash_of(key));
    }

    /// The shard and the hash of a path, or `None` if the table is empty. Most tables are empty, so this saves the
    /// hashing.
    fn search_at(&self, path: &str) -> Option<(usize, u64)> {
        if self.is_empty() { None } else { Some(self.position(path)) }
    }

    /// The shard and the hash of a path. The middle bits of the hash choose the shard, because the hash table inside a
    /// shard uses the lowest and the highest bits.
    fn position(&self, path: &str) -> (usize, u64) {
        let hash = hash_of(path);
        let shard = (hash >> 32) as usize & (self.shards.len() - 1);
        (shard, hash)
    }
}

fn hash_of(path: &str) -> u64 {
    FixedState::with_seed(0).hash_one(path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::format;

    #[test]
    fn a_large_table_grows_in_small_parts_and_shrinks_again() {
        let entries = || (0..5 * SPLIT_AT_PATHS as u64).map(|n| (format!("/{n}"), BTreeSet::from([ClientConnId(n)])));
        let mut table = Table::default();
        entries().for_each(|(path, conns)| table.insert((path.into(), conns)));
        assert!(table.shards.iter().all(|shard| shard.len() < table.len / 50));

        for (path, conns) in entries() {
            assert_eq!(table.get(&path), Some(&conns));
            assert_eq!((table.remove(&path), table.remove(&path)), (Some(conns), None));
        }
        assert!(table.is_empty() && table.shards.iter().all(|shard| shard.capacity() <= KEPT_CAPACITY));
    }
}
