//! Faults with a size and a duration, of servers, links and whole sites.
//!
//! [`World::add_fault`](crate::sim::World::add_fault) schedules one. The world begins and ends it with ordinary commands.

mod description;
mod impairment;
mod parts;
mod schedule;

pub use crate::sim::command::fault::MAX_LOSS_PERCENT;
pub use description::{FailureSpec, FaultChange, FaultSpec, TimedFaultError};
pub(super) use schedule::Schedule;
pub use schedule::ScheduledFault;
