//! Other protocols to compare ZooKeeper with: two-phase and three-phase commit, Paxos for one value, and Zab and Raft as
//! in their papers.
//!
//! ```text
//!   commands ─► World ── step() ── one event ──► Machine (input) ─► messages, timers, answers, steps
//!                 │                                                   │
//!                 └──── view: the same as of ZooKeeper's world ◄──────┘
//! ```
//!
//! Each protocol is a small state machine. [`AnyWorld`] is a world of any protocol, ZooKeeper's included, so scenarios,
//! time travel and the lab need not know which one it is.

mod any_machine;
mod any_world;
mod execute;
mod invariants;
mod locks;
mod machine;
mod message_parts;
mod messages;
mod outcome;
mod paper_zab;
mod participant;
mod paxos;
mod raft;
mod raft_invariants;
mod raft_messages;
mod three_phase;
mod two_phase;
mod view;
mod world;
mod write_cost;

#[cfg(test)]
mod commit_tests;
#[cfg(test)]
mod raft_tests;
#[cfg(test)]
mod tests;

pub use any_world::AnyWorld;
pub use outcome::RequestOutcome;
pub use world::ComparedWorld;
pub use write_cost::WriteCost;

/// The scenarios that show the same crash with six protocols, in the order in which the lab shows them.
pub const SAME_CRASH: [&str; 6] =
    ["crash-zookeeper", "crash-paper-zab", "crash-raft", "crash-paxos", "crash-2pc", "crash-3pc"];
