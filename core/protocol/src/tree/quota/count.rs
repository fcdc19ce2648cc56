//! Counts the subtree of a new quota in steps, between which transactions are applied.
//!
//! A change of a znode that the count has passed is added at once. The others are counted as they are when their turn
//! comes. The quota applies when the count is complete.

use super::Usage;
use crate::tree::Tree;
use crate::tree::walk::{Walk, has_passed};
use alloc::string::String;

/// The most znodes in a step.
pub(in crate::tree) const STEP: usize = 8192;

/// A count that is not complete.
#[derive(Clone, Debug, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub(in crate::tree) struct QuotaCount {
    /// The last znode that was counted. Empty at first.
    last: String,
    used: Usage,
}

impl QuotaCount {
    /// Znodes and bytes were added or removed at `path`.
    pub fn on_change(&mut self, path: &str, count: i64, bytes: i64) {
        if has_passed(&self.last, path) {
            self.used.add(count, bytes);
        }
    }

    /// Counts the next znodes below `top`. Returns the result if these were the last ones.
    pub fn step(&mut self, tree: &Tree, top: &str) -> Option<Usage> {
        let mut walk = if self.last.is_empty() { Walk::below(tree, top) } else { Walk::after(tree, top, &self.last) };
        let mut last = "";
        for _ in 0..STEP {
            let Some((path, node)) = walk.next() else { return Some(self.used) };
            self.used.add(1, i64::try_from(node.data_len()).unwrap_or(i64::MAX));
            last = path;
        }

        self.last = last.into();
        None
    }
}
