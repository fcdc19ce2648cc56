//! Gives memory back that deleted znodes have left, while the resident memory is high.
//!
//! The allocator can only return a page when all its blocks are free. So the znodes that are left are moved together, in
//! short steps between the batches. The owner thread does it, since the allocator keeps pages for each thread.

use crate::space::Findings;
use crate::store::shared_tree::SharedTree;
use crate::support::memory_limit::{RETURN_DELAY, collect_freed_blocks};
use std::time::{Duration, Instant};

/// The time between two steps.
const STEP_INTERVAL: Duration = Duration::from_millis(1);

/// How often the blocks that other threads have freed are collected.
const COLLECT_INTERVAL: Duration = Duration::from_millis(250);

/// The progress of the passes over the tree.
#[derive(Debug)]
pub struct Defragmentation {
    /// [`Findings::defragmentations`] when the last pass began.
    begun_for: u64,
    /// The znodes that this pass has not reached yet.
    left: usize,
    step_at: Instant,
    collect_at: Instant,
}

impl Defragmentation {
    pub fn new(now: Instant) -> Defragmentation {
        Defragmentation { begun_for: 0, left: 0, step_at: now, collect_at: now }
    }

    /// When the running pass takes its next step.
    pub fn deadline(&self) -> Option<Instant> {
        (self.left > 0).then_some(self.step_at)
    }

    /// Does what is due.
    pub fn end_batch(&mut self, findings: &Findings, tree: &SharedTree) {
        if !findings.is_memory_high && self.left == 0 {
            return;
        }

        let now = Instant::now();
        if now >= self.step_at && (self.left > 0 || findings.defragmentations != self.begun_for) {
            self.step(findings, tree);
        }

        if now >= self.collect_at {
            self.collect_at = now + COLLECT_INTERVAL;
            collect_freed_blocks();
        }
    }

    fn step(&mut self, findings: &Findings, tree: &SharedTree) {
        if self.left == 0 {
            (self.begun_for, self.left) = (findings.defragmentations, usize::MAX);
        }

        self.left = tree.change(|tree| tree.defragment(self.left));
        self.step_at = Instant::now() + if self.left > 0 { STEP_INTERVAL } else { RETURN_DELAY };
    }
}
