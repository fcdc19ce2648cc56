//! Everything that can be broken in a world.
//!
//! | File | What |
//! |---|---|
//! | `random` | the faults of every seed of a sweep: killed and paused servers, cut links, slow disks |
//! | `failure_mode`, `schedule` | rarer failures, each with a name for `zebu sim --failures`, and when they happen |
//! | `disk_wipe` | disks that lose their data |
//! | `repair` | ends the faults of a quorum only |
//!
//! These files choose faults. A fault that has happened is state of what it hit: of a link, a disk or a clock.
//! `cluster/faults.rs` checks a [`Fault`] and passes it to that part.

pub(crate) mod disk_wipe;
mod failure_mode;
mod random;
mod repair;
pub(crate) mod schedule;

#[cfg(test)]
mod damage_matrix;

pub use crate::sim::command::fault::{
    ActiveFaults, Fault, FaultyServer, MAX_DURATION_MS, MAX_RULES, MessageAct, MessageRule, TimerAct, UnsteadyLink,
};
pub use failure_mode::{FailureMode, FailureModes};
pub use random::{RandomFaults, bound, draw_spec};
