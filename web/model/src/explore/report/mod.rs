//! Tries every failure of one or two deployments, and shows the results.

pub mod jobs;
pub mod lines;
#[cfg(test)]
mod tests;
pub mod wording;
