//! Searches for a run in which a client loses a write, and removes every fault that this doesn't need.
//!
//! ```text
//! random rounds, or a failed seed ─► plan ─► smaller plans with the same harm ─► Finding ─► Scenario
//! ```
//!
//! A plan waits for states, such as "these servers have a leader". So it keeps its meaning when a part is removed.

mod finding;
mod plan;
mod reduction;
mod rounds;
mod search;
#[cfg(test)]
mod tests;
mod trial;
mod words;

pub use finding::{Finding, Harm};
pub use search::Search;
