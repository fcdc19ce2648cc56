//! Faults with a size and a duration, of servers, links and whole sites.
//!
//! [`World::inject`](crate::sim::World::inject) schedules one. The world begins and ends it with ordinary commands.

mod description;
mod impairment;
mod parts;
mod schedule;

pub use description::{Failure, FaultCommand, TimedFault, TimedFaultError};
pub(super) use schedule::Schedule;
pub use schedule::ScheduledFault;
