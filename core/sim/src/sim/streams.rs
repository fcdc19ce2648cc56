//! The numbers with which the parts of a world fork their random numbers from its seed.

pub(super) const CLOCKS: u64 = 1;
pub(super) const NETWORK: u64 = 2;
pub(super) const CONTEXT: u64 = 3;
/// Each server adds its id.
pub(super) const SERVERS: u64 = 1000;
