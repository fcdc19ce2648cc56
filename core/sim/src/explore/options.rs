//! What a report tries.

use core::ops::RangeInclusive;

/// What a report tries. The lab and the command line have the same defaults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Options {
    /// The least number of runs of each failure. It is rounded up, so that each possible leader has as many.
    pub seeds: u32,
    /// Whether each pair of failures is tried too.
    pub pairs: bool,
    /// How much longer a slow disk takes for a sync.
    pub slow_disk_ms: u32,
    /// How much longer a slow message takes, in each direction.
    pub slow_network_ms: u32,
}

impl Options {
    /// The allowed numbers of seeds.
    pub const SEEDS: RangeInclusive<u32> = 1..=100;

    /// The allowed delays.
    pub const DELAYS_MS: RangeInclusive<u32> = 1..=60_000;
}

impl Default for Options {
    fn default() -> Options {
        Options { seeds: 3, pairs: false, slow_disk_ms: 1000, slow_network_ms: 200 }
    }
}
