//! The nodes of a tree, by path.
//!
//! The nodes lie side by side, and a hash table has their numbers. So a node needs no allocation of its own, and an empty
//! place in the table costs only five bytes. A hash table is 2 to 3 times as fast as a B-tree here, since paths share
//! long prefixes. The order of the nodes never becomes visible.

use super::Node;
use alloc::vec::Vec;
use core::hash::BuildHasher as _;
use foldhash::fast::FixedState;
use hashbrown::HashTable;

/// The number of nodes in a chunk. Allocators round sizes up, so a chunk is just below a power of two.
const CHUNK: usize = (128 << 10) / size_of::<Node>();

/// All nodes of a tree.
#[derive(Clone, Default)]
pub(super) struct Nodes {
    /// All but the last one are full. A single list would be copied whenever it grows.
    chunks: Vec<Vec<Node>>,
    numbers: HashTable<u32>,
}

/// The seed is fixed, so that equal runs take equal time.
fn hash(path: &[u8]) -> u64 {
    FixedState::with_seed(0).hash_one(path)
}

fn at(chunks: &[Vec<Node>], number: u32) -> &Node {
    &chunks[number as usize / CHUNK][number as usize % CHUNK]
}

impl Nodes {
    pub(super) fn len(&self) -> usize {
        self.numbers.len()
    }

    fn number(&self, path: &[u8]) -> Option<u32> {
        self.numbers.find(hash(path), |number| at(&self.chunks, *number).path_bytes() == path).copied()
    }

    /// For each path, a node that most likely has it. It may be another one, since only the hash table is read.
    pub(super) fn guess<const N: usize>(&self, paths: [Option<&[u8]>; N]) -> [Option<&Node>; N] {
        // In separate loops, so that the CPU starts all loads of one kind before it has to wait.
        let hashes = paths.map(|path| path.map(hash));
        let numbers = hashes.map(|hash| self.numbers.find(hash?, |_| true));
        numbers.map(|number| Some(at(&self.chunks, *number?)))
    }

    fn at_mut(&mut self, number: u32) -> &mut Node {
        &mut self.chunks[number as usize / CHUNK][number as usize % CHUNK]
    }

    pub(super) fn contains(&self, path: &str) -> bool {
        self.number(path.as_bytes()).is_some()
    }

    pub(super) fn get(&self, path: &str) -> Option<&Node> {
        self.number(path.as_bytes()).map(|number| at(&self.chunks, number))
    }

    pub(super) fn get_mut(&mut self, path: &str) -> Option<&mut Node> {
        self.number(path.as_bytes()).map(|number| self.at_mut(number))
    }

    /// Adds a node, or replaces the one with the same path.
    ///
    /// # Panics
    /// If there are already 2³² nodes, which need more than 400 GB.
    pub(super) fn insert(&mut self, node: Node) {
        if let Some(number) = self.number(node.path_bytes()) {
            *self.at_mut(number) = node;
            return;
        }
        let number = u32::try_from(self.len()).expect("fewer than 2^32 znodes");
        if self.len() == self.numbers.capacity() {
            self.enlarge_table();
        }
        self.add_number(number, hash(node.path_bytes()));
        match self.chunks.last_mut().filter(|chunk| chunk.len() < CHUNK) {
            Some(chunk) => chunk.push(node),
            None => {
                // The first chunk grows step by step, since most trees of the simulator are tiny.
                let mut chunk = Vec::with_capacity(if number == 0 { 1 } else { CHUNK });
                chunk.push(node);
                self.chunks.push(chunk);
            }
        }
    }

    fn add_number(&mut self, number: u32, path_hash: u64) {
        self.numbers.insert_unique(path_hash, number, |other| hash(at(&self.chunks, *other).path_bytes()));
    }

    /// Builds a larger table from the nodes in their order. If the table grew by itself, it would read them in random
    /// order, and the server would have to wait longer.
    fn enlarge_table(&mut self) {
        let len = self.len();
        self.numbers = HashTable::with_capacity(len + len / 2 + 1);
        let (mut hashes, mut number) = ([0; CHUNK], 0);
        for chunk in 0..self.chunks.len() {
            // In separate loops, so that the CPU waits for several loads from memory at once.
            for (path_hash, node) in hashes.iter_mut().zip(&self.chunks[chunk]) {
                *path_hash = hash(node.path_bytes());
            }
            for path_hash in hashes.iter().take(self.chunks[chunk].len()) {
                self.add_number(number, *path_hash);
                number += 1;
            }
        }
    }

    /// Removes a node. The last node takes its place.
    pub(super) fn remove(&mut self, path: &str) -> Option<Node> {
        let is_it = |number: &u32| at(&self.chunks, *number).path_bytes() == path.as_bytes();
        let (number, _) = self.numbers.find_entry(hash(path.as_bytes()), is_it).ok()?.remove();
        let last = self.chunks.last_mut()?.pop()?;
        self.chunks.pop_if(|chunk| chunk.is_empty());
        let last_number = self.len();
        match self.numbers.find_mut(hash(last.path_bytes()), |other| *other as usize == last_number) {
            Some(entry) => {
                *entry = number;
                Some(core::mem::replace(self.at_mut(number), last))
            }
            None => Some(last),
        }
    }
}

/// In a checkpoint, the nodes are a map from paths to their fields.
#[cfg(feature = "checkpoint")]
mod checkpoint {
    use super::{Node, Nodes};
    use crate::tree::node::SavedNode;
    use alloc::string::String;
    use core::fmt;
    use serde::de::{MapAccess, Visitor};
    use serde::ser::SerializeMap as _;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    impl Serialize for Nodes {
        fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            let mut map = serializer.serialize_map(Some(self.len()))?;
            self.chunks.iter().flatten().try_for_each(|node| map.serialize_entry(node.path(), &node.save()))?;
            map.end()
        }
    }

    impl<'de> Deserialize<'de> for Nodes {
        fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Nodes, D::Error> {
            deserializer.deserialize_map(Nodes::default())
        }
    }

    impl<'de> Visitor<'de> for Nodes {
        type Value = Nodes;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("znodes by path")
        }

        fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Nodes, A::Error> {
            while let Some((path, saved)) = map.next_entry::<String, SavedNode>()? {
                self.insert(Node::restore(&path, saved));
            }
            Ok(self)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rng::Rng;
    use crate::tree::OwnerKinds;
    use crate::wire::snapshot_body::StatPersisted;
    use alloc::collections::BTreeMap;
    use alloc::format;

    #[test]
    fn nodes_behave_like_a_map_while_chunks_come_and_go() {
        let (mut nodes, mut plain, mut rng) = (Nodes::default(), BTreeMap::new(), Rng::new(1));
        let paths = 4 * CHUNK as u64;
        for inserts_of_ten in [9, 5, 0] {
            for step in 0..8 * paths as i64 {
                let path = format!("/{}", rng.below(paths));
                if rng.below(10) < inserts_of_ten {
                    nodes.insert(Node::new(&path, None, step, StatPersisted::default(), OwnerKinds::Plain));
                    plain.insert(path, step);
                } else {
                    assert_eq!(nodes.remove(&path).map(|node| node.acl_key()), plain.remove(&path));
                }
            }
            assert_eq!((nodes.len(), nodes.chunks.len()), (plain.len(), plain.len().div_ceil(CHUNK)));
            for path in (0..paths).map(|n| format!("/{n}")) {
                assert_eq!(nodes.get(&path).map(Node::acl_key), plain.get(&path).copied(), "{path}");
            }
        }
    }
}
