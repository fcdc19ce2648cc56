//! Searches for a run in which a client loses a write, and removes every fault that this doesn't need.
//!
//! ```text
//! random rounds, or a failed seed ─► plan ─► smaller plans with the same harm ─► Finding ─► Run
//! ```
//!
//! A plan waits for states, such as "these servers have a leader". So it keeps its meaning when a part is removed.
//!
//! * The commands of the failed seed are reduced first. Half of the random runs continue from there. The others start with
//!   three new servers, or with five for `old-quorum-only`.
//! * In a random run, changing majorities work in turn. Servers crash or are cut off, and disks are slow or fail.
//! * The search tries at least 300 runs. It ends when it has a lost write with at most five faults, or after 5,000 runs.
//!   Each crashed server is one fault, and so is a partition. Restarts, repairs and requests don't count.

mod finding;
mod plan;
mod reduction;
mod rounds;
mod search;
#[cfg(test)]
mod tests;
mod texts;
mod trial;

pub use finding::{Harm, HarmfulRun};
pub use search::Search;
