//! With a raised `jute.maxbuffer`, the copies of one write can exceed the memory that the limits on growth leave.

use crate::metrics::process::resident_bytes;
use crate::net::refusals::Refusals;
use crate::support::memory_limit::usable_memory;

/// Smaller writes always fit. The default of `jute.maxbuffer` allows no others.
const HUGE: usize = 2 << 20;

/// How often a write is copied on its way to the tree, the log and the learners, and room for two that arrive meanwhile.
const COPIES: usize = 6;

/// Checks single writes against the memory that is free now.
#[derive(Debug, Default)]
pub(super) struct HugeWrites {
    refusals: Refusals,
}

impl HugeWrites {
    /// Whether a write of so many bytes fits. If not, this logs why.
    pub fn admits(&self, bytes: usize) -> bool {
        if bytes < HUGE {
            return true;
        }

        let free = usable_memory().saturating_sub(resident_bytes().unwrap_or(0));
        let fits = bytes.saturating_mul(COPIES) <= free;
        if !fits {
            self.refusals.log(format_args!(
                "refusing a write of {} MiB with the error BadArguments: it needs {COPIES} times that much memory, and \
                 {} MiB are free. Delete znodes, or raise the limit of the container or memoryLimitInKb",
                bytes >> 20,
                free >> 20
            ));
        }
        fits
    }
}
