//! Everything that can be broken in a world.
//!
//! | File | What |
//! |---|---|
//! | `apply` | carries out a [`Fault`] of the lab or a scenario |
//! | `pending` | the rules and random faults that wait for their time |
//! | `random` | the faults of every seed of a sweep: killed and paused servers, cut links, slow disks |
//! | `failure_mode`, `schedule` | rarer failures, each with a name for `zebu sim --failures`, and when they happen |
//! | `network`, `member_lists`, `stall` | dead connections; configurations that differ between servers; servers and disks that hang |
//! | `disk_damage`, `disk_wipe` | disks that lose data |
//! | `client` | clients that are cut off, paused or killed |
//! | `repair` | ends faults, everywhere or for a quorum only |

mod apply;
mod client;
mod disk_damage;
pub(crate) mod disk_wipe;
mod failure_mode;
mod member_lists;
mod network;
pub(super) mod pending;
mod random;
mod repair;
pub(crate) mod schedule;
mod stall;

#[cfg(test)]
mod damage_matrix;

pub use crate::sim::command::fault::{
    ActiveFaults, Fault, FaultyServer, MAX_DURATION_MS, MAX_RULES, MessageAct, MessageRule, TimerAct, UnsteadyLink,
    Upcoming,
};
pub use failure_mode::{FailureMode, FailureModes};
pub use random::{RandomFaults, bound, draw_spec};

// The old names.
#[doc(hidden)]
pub use self::{MAX_DURATION_MS as LONGEST_MS, MAX_RULES as MOST_RULES};
