//! Tries every failure of one or two deployments, and shows the results.

pub mod cells;
pub mod folding;
pub mod jobs;
#[cfg(test)]
mod tests;
pub mod wording;
