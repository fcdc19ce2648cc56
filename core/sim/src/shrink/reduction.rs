//! Removes moves from a plan while it still reaches its goal: long stretches first, in the end single moves.

use super::finding::HarmfulRun;
use super::trial::{Goal, ShrinkTrial};

/// Shorter stretches are tried at every position.
const SHORT: usize = 4;

const LONG_WAIT_MS: u32 = 1000;

pub(super) struct Reduction {
    pub smallest: HarmfulRun,
    goal: Goal,
    /// The stretch that is removed next.
    start: usize,
    length: usize,
    /// A move that was needed may not be needed any more, so the short stretches are tried again.
    has_changed: bool,
}

impl Reduction {
    pub fn new(finding: HarmfulRun, goal: Goal) -> Reduction {
        let length = (finding.plan.moves.len() / 2).max(1);
        Reduction { smallest: finding, goal, start: 0, length, has_changed: false }
    }

    /// Tries one smaller plan. Returns false, without a run, when no command can be removed.
    pub fn advance(&mut self) -> bool {
        while self.start >= self.smallest.plan.moves.len() {
            if !self.begin_pass() {
                return false;
            }
        }

        let mut plan = self.smallest.plan.clone();
        plan.moves.drain(self.start..plan.moves.len().min(self.start + self.length));
        match ShrinkTrial::of(plan, self.goal).finding().filter(|other| self.is_simpler(other)) {
            Some(smaller) => {
                let removed_faults = self.smallest.removed_faults + self.smallest.faults() - smaller.faults();
                self.smallest = HarmfulRun { removed_faults, ..smaller };
                self.has_changed = true;
            }
            None => self.start += if self.length > SHORT { self.length } else { 1 },
        }
        true
    }

    /// Without a short wait, a run has the same faults and is only harder to follow.
    fn is_simpler(&self, other: &HarmfulRun) -> bool {
        other.commands.len() < self.smallest.commands.len() || other.end_ms + LONG_WAIT_MS < self.smallest.end_ms
    }

    fn begin_pass(&mut self) -> bool {
        self.start = 0;
        self.length = match self.length {
            1 if core::mem::take(&mut self.has_changed) => 2,
            1 => return false,
            length => length.div_ceil(2),
        };
        true
    }
}
