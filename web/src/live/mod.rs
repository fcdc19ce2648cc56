//! Real servers in the lab: the steps that `zebu lab` has collected, as a world that can be played like a simulated one.

pub mod assumptions;
pub mod capture;
pub mod world;

/// The address of the live mode.
pub const ADDRESS: &str = "#/live";
