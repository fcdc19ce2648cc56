//! Tries every failure of one or two deployments, and shows the results.

mod component;
mod jobs;
mod lines;
mod table;
#[cfg(test)]
mod tests;
mod wording;

pub use component::Reports;
