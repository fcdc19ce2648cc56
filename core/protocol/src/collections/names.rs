//! The names of a znode's children: a sorted set that is cheap to copy.
//!
//! The names are stored in blocks of at most a few hundred. A copy shares its blocks with the original, and a change
//! only copies the affected block. So a server can take all children of a znode under a lock in constant time, and
//! encode the reply after releasing the lock.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::fmt;

/// A block with more names is split.
const MAX_BLOCK_NAMES: usize = 256;

/// A block with more bytes of names is split too.
const MAX_BLOCK_BYTES: usize = 8 << 10;

/// A sorted set of names.
#[derive(Clone, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct Names {
    /// In order, without empty blocks.
    blocks: Vec<Arc<NameBlock>>,
    len: usize,
    bytes: usize,
}

/// Consecutive names.
#[derive(Clone, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
struct NameBlock {
    /// All names, without separators.
    text: String,
    /// The end of each name.
    ends: Vec<u32>,
}

impl NameBlock {
    fn len(&self) -> usize {
        self.ends.len()
    }

    fn start(&self, at: usize) -> usize {
        at.checked_sub(1).and_then(|before| self.ends.get(before)).map_or(0, |end| *end as usize)
    }

    fn get(&self, at: usize) -> Option<&str> {
        self.text.get(self.start(at)..*self.ends.get(at)? as usize)
    }

    fn iter(&self) -> impl Iterator<Item = &str> + Clone {
        (0..self.len()).filter_map(|at| self.get(at))
    }

    /// The index of a name, or the index where it would be inserted.
    fn find(&self, name: &str) -> Result<usize, usize> {
        let mut from = 0;
        let mut to = self.len();
        while from < to {
            let middle = from.midpoint(to);
            match self.get(middle).unwrap_or_default().cmp(name) {
                Ordering::Less => from = middle + 1,
                Ordering::Greater => to = middle,
                Ordering::Equal => return Ok(middle),
            }
        }
        Err(from)
    }

    fn insert(&mut self, at: usize, name: &str) {
        let start = self.start(at);
        // Grows by an eighth. Doubling would leave a third of the memory unused on average.
        if self.text.capacity() - self.text.len() < name.len() {
            self.text.reserve_exact(name.len().max(self.text.len() / 8));
        }
        if self.ends.capacity() == self.len() {
            self.ends.reserve_exact(1 + self.len() / 8);
        }

        self.text.insert_str(start, name);
        self.ends.insert(at, start as u32);
        self.ends.iter_mut().skip(at).for_each(|end| *end += name.len() as u32);
    }

    /// Whether it has to be split. A single name may have any length.
    fn is_too_large(&self) -> bool {
        self.len() > MAX_BLOCK_NAMES || (self.len() > 1 && self.text.len() > MAX_BLOCK_BYTES)
    }

    fn remove(&mut self, at: usize) {
        let start = self.start(at);
        let end = self.ends.remove(at) as usize;
        self.text.replace_range(start..end, "");
        self.ends.iter_mut().skip(at).for_each(|later| *later -= (end - start) as u32);
    }

    /// Removes and returns the names from `at` on.
    fn split_off(&mut self, at: usize) -> NameBlock {
        let start = self.start(at);
        let text = self.text.split_off(start);
        let ends = self.ends.split_off(at).into_iter().map(|end| end - start as u32).collect();
        // Free the spare capacity by making a copy, which has none. After `shrink_to_fit`, an allocator may still keep
        // up to twice the size.
        *self = self.clone();
        NameBlock { text, ends }
    }

    fn append(&mut self, next: &NameBlock) {
        let start = self.text.len() as u32;
        self.text.push_str(&next.text);
        self.ends.extend(next.ends.iter().map(|end| end + start));
    }
}

impl Names {
    /// No names.
    pub const fn new() -> Names {
        Names { blocks: Vec::new(), len: 0, bytes: 0 }
    }

    /// The number of names.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether it has no names.
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The total length of all names.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The memory that this copy uses, in bytes. A block that several copies share is divided equally among them: a
    /// block of 8 kB in two copies counts 4 kB in each.
    pub fn held(&self) -> usize {
        let size = |block: &NameBlock| block.text.capacity() + size_of::<u32>() * block.ends.capacity();
        self.blocks.iter().map(|block| size(block) / Arc::strong_count(block)).sum()
    }

    /// The index of the block in which a name is or would be inserted, and its index in that block: `Ok` if the name
    /// exists, and `Err` if not.
    fn place(&self, name: &str) -> (usize, Result<usize, usize>) {
        // Try both ends first, since queues and locks add children at the end and remove them at the start. A binary
        // search would wait for memory at each step.
        if let Some(last) = self.blocks.last()
            && last.get(last.len().saturating_sub(1)).is_some_and(|highest| highest < name)
        {
            return (self.blocks.len() - 1, Err(last.len()));
        }
        if self.iter().next() == Some(name) {
            return (0, Ok(0));
        }

        let later = self.blocks.partition_point(|block| block.get(0).is_some_and(|first| first <= name));
        let number = later.saturating_sub(1);
        match self.blocks.get(number) {
            Some(block) => (number, block.find(name)),
            None => (number, Err(0)),
        }
    }

    /// Whether a name is there.
    pub fn contains(&self, name: &str) -> bool {
        let (_, found) = self.place(name);
        found.is_ok()
    }

    /// Adds a name. Returns false if it already exists.
    pub fn insert(&mut self, name: &str) -> bool {
        let (number, Err(at)) = self.place(name) else { return false };
        if self.is_empty() {
            self.blocks.push(Arc::default());
        }

        let is_last = number + 1 == self.blocks.len();
        let Some(block) = self.blocks.get_mut(number).map(Arc::make_mut) else { return false };
        block.insert(at, name);
        if block.is_too_large() {
            // Names are often added in order. So a name at the very end begins a new block, which leaves the earlier
            // blocks full. Otherwise the block is split in the middle.
            let is_appended = is_last && at + 1 == block.len();
            let later = block.split_off(if is_appended { at } else { block.len() / 2 });
            self.blocks.insert(number + 1, Arc::new(later));
        }

        self.len += 1;
        self.bytes += name.len();
        true
    }

    /// Removes a name. Returns false if it doesn't exist.
    pub fn remove(&mut self, name: &str) -> bool {
        let (number, Ok(at)) = self.place(name) else { return false };
        let Some(block) = self.blocks.get_mut(number).map(Arc::make_mut) else { return false };
        block.remove(at);
        if block.len() == 0 {
            self.blocks.remove(number);
        } else if block.len() < MAX_BLOCK_NAMES / 4 {
            self.join(number);
            self.join(number.saturating_sub(1));
        }

        self.len -= 1;
        self.bytes -= name.len();
        true
    }

    /// Merges the block `number` with the next one if both are small.
    fn join(&mut self, number: usize) {
        let Some([block, next]) = self.blocks.get_mut(number..).and_then(|rest| rest.first_chunk_mut()) else { return };
        let names = block.len() + next.len();
        let bytes = block.text.len() + next.text.len();
        if names <= MAX_BLOCK_NAMES / 2 && bytes <= MAX_BLOCK_BYTES / 2 {
            Arc::make_mut(block).append(next);
            self.blocks.remove(number + 1);
        }
    }

    /// All names in order.
    pub fn iter(&self) -> Iter<'_> {
        self.iter_from(Cursor::START)
    }

    /// Continues at an [`Iter::cursor`].
    pub(crate) fn iter_from(&self, next: Cursor) -> Iter<'_> {
        Iter { names: self, next }
    }

    /// The names that sort after `name`, which need not exist.
    pub(crate) fn iter_after(&self, name: &str) -> Iter<'_> {
        let (block, found) = self.place(name);
        let at = match found {
            Ok(own) => own + 1,
            Err(following) => following,
        };
        self.iter_from(Cursor { block, at })
    }

    /// The names of one block. `None` after the last block.
    pub fn block(&self, number: usize) -> Option<impl Iterator<Item = &str> + Clone> {
        self.blocks.get(number).map(|block| block.iter())
    }
}

/// The position of a name among [`Names`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct Cursor {
    block: usize,
    /// The index in the block.
    pub(crate) at: usize,
}

impl Cursor {
    pub(crate) const START: Cursor = Cursor { block: 0, at: 0 };
}

/// Iterates over names in order.
#[derive(Clone)]
pub struct Iter<'a> {
    names: &'a Names,
    next: Cursor,
}

impl Iter<'_> {
    /// The position of the next name.
    pub(crate) fn cursor(&self) -> Cursor {
        self.next
    }
}

impl<'a> Iterator for Iter<'a> {
    type Item = &'a str;

    fn next(&mut self) -> Option<&'a str> {
        loop {
            if let Some(name) = self.names.blocks.get(self.next.block)?.get(self.next.at) {
                self.next.at += 1;
                return Some(name);
            }
            self.next = Cursor { block: self.next.block + 1, at: 0 };
        }
    }
}

impl<'a> FromIterator<&'a str> for Names {
    fn from_iter<I: IntoIterator<Item = &'a str>>(names: I) -> Names {
        let mut all = Names::new();
        for name in names {
            all.insert(name);
        }
        all
    }
}

impl fmt::Debug for Names {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::collections::BTreeSet;
    use alloc::format;
    use alloc::string::ToString;
    use proptest::prelude::*;

    /// Compares a set with a standard one of the same names.
    fn check(names: &Names, plain: &BTreeSet<String>) {
        assert!(names.iter().eq(plain.iter().map(String::as_str)));
        assert_eq!((names.len(), names.bytes()), (plain.len(), plain.iter().map(String::len).sum()));
        let by_block = (0..).map_while(|number| names.block(number));
        assert!(by_block.flatten().eq(names.iter()), "blocks are all of them");
        assert!(names.blocks.iter().all(|block| (1..=MAX_BLOCK_NAMES).contains(&block.len())));
    }

    proptest! {
        #[test]
        fn it_behaves_like_a_plain_set(steps in prop::collection::vec((0u32..3000, 0usize..4, 0usize..5), 0..3000)) {
            let (mut names, mut plain) = (Names::new(), BTreeSet::new());
            let mut copies = Vec::new();
            for (number, repeats, kind) in steps {
                let name = format!("é{number}").repeat(repeats);
                match kind {
                    0 => prop_assert_eq!(names.remove(&name), plain.remove(&name)),
                    1 if copies.len() < 5 => copies.push((names.clone(), plain.clone())),
                    _ => prop_assert_eq!(names.insert(&name), plain.insert(name.clone())),
                }
                prop_assert_eq!(names.contains(&name), plain.contains(&name));
            }
            check(&names, &plain);
            copies.iter().for_each(|(names, plain)| check(names, plain));
        }
    }

    #[test]
    fn blocks_are_split_and_merged() {
        let name = |n: usize| format!("{n:08}");
        let (mut names, mut plain) = (Names::new(), BTreeSet::new());
        for n in 0..100 * MAX_BLOCK_NAMES {
            names.insert(&name(n));
            plain.insert(name(n));
        }
        check(&names, &plain);
        assert_eq!(names.blocks.len(), 100);
        for n in (0..100 * MAX_BLOCK_NAMES).filter(|n| n % 100 != 0) {
            names.remove(&name(n));
            plain.remove(&name(n));
        }
        check(&names, &plain);
        assert!(names.blocks.len() <= 10, "{} blocks", names.blocks.len());
        for n in 0..100 * MAX_BLOCK_NAMES {
            names.remove(&name(n));
        }
        assert!(names.is_empty() && names.blocks.is_empty());
    }

    #[test]
    fn copies_share_what_has_not_changed() {
        let list: Vec<String> = (0..1000).map(|n| format!("{n:04}")).collect();
        let mut names: Names = list.iter().map(String::as_str).collect();
        let alone = names.held();
        assert!(alone >= names.bytes());
        let copy = names.clone();
        assert!((alone / 2 - 10..=alone / 2).contains(&copy.held()), "{} of {alone}", copy.held());
        names.insert("0000a");
        assert!(copy.held() < alone * 3 / 4, "only one block is a copy: {} of {alone}", copy.held());
        list.iter().for_each(|name| assert!(names.remove(name)));
        assert!(names.iter().eq(["0000a"]));
        assert!(copy.held() >= copy.bytes() && copy.iter().eq(list.iter().map(String::as_str)));
    }

    #[test]
    fn little_memory_is_unused_whatever_the_order() {
        for step in [1, 7, 7919] {
            let list: Vec<String> = (0..20_000).map(|n| format!("{:010}", n * step % 20_000)).collect();
            let names: Names = list.iter().map(String::as_str).collect();
            let used = names.bytes() + size_of::<u32>() * names.len();
            assert!(names.held() <= used + used / 8, "step {step}: {} for {used}", names.held());
        }
    }

    #[test]
    fn long_names_are_in_smaller_blocks() {
        let names: Vec<String> = (0..50).map(|n| n.to_string().repeat(MAX_BLOCK_BYTES / 2)).collect();
        let set: Names = names.iter().map(String::as_str).collect();
        check(&set, &names.iter().cloned().collect());
        assert!(set.blocks.iter().all(|block| block.len() <= 2));
    }
}
