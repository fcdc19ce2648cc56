//! What a report tries.

use core::ops::RangeInclusive;

/// What a report tries. The lab and the command line have the same defaults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReportOptions {
    /// The least number of runs of each failure. It is rounded up, so that each possible leader has as many.
    pub seeds: u32,
    /// Whether each pair of failures is tried too.
    pub pairs: bool,
    /// Whether each failure of a server is also tried while another server is in maintenance.
    pub maintenance: bool,
    /// How long a server pauses.
    pub pause_ms: u32,
    /// The share of packets that a lossy link loses.
    pub loss_percent: u32,
    /// How much longer a slow disk takes for a sync.
    pub slow_disk_ms: u32,
    /// How much longer a slow message takes, in each direction.
    pub slow_network_ms: u32,
}

impl ReportOptions {
    /// The allowed numbers of seeds.
    pub const SEEDS: RangeInclusive<u32> = 1..=100;

    /// The allowed delays.
    pub const DELAYS_MS: RangeInclusive<u32> = 1..=60_000;
}

impl Default for ReportOptions {
    fn default() -> ReportOptions {
        ReportOptions {
            seeds: 3,
            pairs: false,
            maintenance: false,
            pause_ms: 8000,
            loss_percent: 5,
            slow_disk_ms: 1000,
            slow_network_ms: 200,
        }
    }
}
