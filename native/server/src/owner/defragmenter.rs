//! Gives memory back that deleted znodes have left, while the resident memory is high.
//!
//! The allocator can only return a page when all its blocks are free. So the znodes that are left are moved together, in
//! short steps between the batches. The owner thread does it, since the allocator keeps pages for each thread.

use crate::metrics::process::resident_bytes;
use crate::space::Findings;
use crate::store::shared_tree::SharedTree;
use crate::support::memory_limit::{RETURN_DELAY, collect_freed_blocks, usable_memory};
use std::time::{Duration, Instant};
use zebu_protocol::tree::Defragmentation;

/// The time between two steps.
const STEP_INTERVAL: Duration = Duration::from_millis(1);

/// How often the blocks that other threads have freed are collected.
const COLLECT_INTERVAL: Duration = Duration::from_millis(250);

/// A pass waits for freed memory when the resident memory is above this share of the limit, and has grown by the other
/// one. Both are in percent.
const PAUSE_FROM: usize = 75;
const PAUSE_AFTER: usize = 2;

/// Runs the passes over the tree.
#[derive(Debug)]
pub struct Defragmenter {
    /// [`Findings::defragmentations`] when the last pass began.
    begun_for: u64,
    pass: Option<Defragmentation>,
    /// The resident memory at the first step after a pause.
    resident: Option<usize>,
    step_at: Instant,
    collect_at: Instant,
}

impl Defragmenter {
    pub fn new(now: Instant) -> Defragmenter {
        Defragmenter { begun_for: 0, pass: None, resident: None, step_at: now, collect_at: now }
    }

    /// When the running pass takes its next step.
    pub fn deadline(&self) -> Option<Instant> {
        self.pass.is_some().then_some(self.step_at)
    }

    /// Does what is due.
    pub fn end_batch(&mut self, findings: &Findings, tree: &SharedTree) {
        if !findings.is_memory_high && self.pass.is_none() {
            return;
        }

        if self.pass.is_none() && findings.defragmentations != self.begun_for {
            (self.begun_for, self.pass) = (findings.defragmentations, Some(Defragmentation::default()));
        }

        let now = Instant::now();
        if now >= self.step_at {
            self.step(tree);
        }

        if now >= self.collect_at {
            self.collect_at = now + COLLECT_INTERVAL;
            collect_freed_blocks();
        }
    }

    fn step(&mut self, tree: &SharedTree) {
        let Some(pass) = &mut self.pass else { return };
        let (resident, percent) = (resident_bytes().unwrap_or(0), usable_memory() / 100);
        let ceiling = (*self.resident.get_or_insert(resident) + PAUSE_AFTER * percent).max(PAUSE_FROM * percent);

        if !tree.change(|tree| pass.step(tree)) {
            self.pass = None;
        }

        let pauses = self.pass.is_none() || resident > ceiling;
        self.resident.take_if(|_| pauses);
        self.step_at = Instant::now() + if pauses { RETURN_DELAY } else { STEP_INTERVAL };
    }
}
