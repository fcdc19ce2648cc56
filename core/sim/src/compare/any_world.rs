//! A world of any protocol.

use crate::compare;
use crate::sim::command::Command;
use crate::sim::fault::ActiveFaults;
use crate::sim::timed_fault::{FaultChange, TimedFaultError};
use crate::sim::trace::TraceRecord;
use crate::sim::view::{Flight, TransactionCache, Upcoming, WorldView};
use crate::sim::{self, CommandError, Stepped, WorldSpec};
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;

/// ZooKeeper's world, or that of a compared protocol, depending on the options. A clone is a checkpoint.
#[derive(Clone)]
pub enum AnyWorld {
    /// ZooKeeper's world.
    ZooKeeper(Box<sim::World>),
    /// A compared protocol.
    Compared(Box<compare::ComparedWorld>),
}

/// Calls a method of either world.
macro_rules! either {
    ($self:expr, $world:ident => $call:expr) => {
        match $self {
            AnyWorld::ZooKeeper($world) => $call,
            AnyWorld::Compared($world) => $call,
        }
    };
}

impl AnyWorld {
    /// A world at time 0, before its first event.
    pub fn new(spec: WorldSpec) -> AnyWorld {
        match compare::ComparedWorld::new(spec.clone()) {
            Some(world) => AnyWorld::Compared(Box::new(world)),
            None => AnyWorld::ZooKeeper(Box::new(sim::World::new(spec))),
        }
    }

    /// Schedules or ends a timed fault.
    ///
    /// # Errors
    /// Why it was refused; the world is then as it was.
    pub fn change_faults(&mut self, change: &FaultChange) -> Result<(), TimedFaultError> {
        let AnyWorld::ZooKeeper(world) = self else { return Err(TimedFaultError::OtherProtocol) };
        match change {
            FaultChange::Inject(fault) => world.add_fault(fault),
            FaultChange::EndFault(index) => world.end_timed_fault(*index),
        }
    }

    /// ZooKeeper's world, if it is one.
    pub fn zookeeper(&self) -> Option<&sim::World> {
        match self {
            AnyWorld::ZooKeeper(world) => Some(world),
            AnyWorld::Compared(_) => None,
        }
    }

    /// Draws all later latencies, syncs and timeouts from another seed. For tests of what else can follow from a moment.
    #[doc(hidden)]
    pub fn reseed(&mut self, seed: u64) {
        either!(self, w => w.reseed(&Rng::new(seed)));
    }

    /// The options of this world.
    pub fn spec(&self) -> &WorldSpec {
        either!(self, w => w.spec())
    }

    /// Simulated time.
    pub fn now(&self) -> Instant {
        either!(self, w => w.now())
    }

    /// Events executed so far.
    pub fn events(&self) -> u64 {
        either!(self, w => w.events())
    }

    /// When the next event is due; `None` if nothing will happen without a command.
    pub fn next_event_time(&self) -> Option<Instant> {
        either!(self, w => w.next_event_time())
    }

    /// The servers' ids in order.
    pub fn server_ids(&self) -> Vec<ServerId> {
        match self {
            AnyWorld::ZooKeeper(world) => world.server_ids().collect(),
            AnyWorld::Compared(world) => world.processes.iter().map(|process| process.id).collect(),
        }
    }

    /// The events since the last call.
    pub fn trace(&mut self) -> Vec<TraceRecord> {
        either!(self, w => w.trace())
    }

    /// A hash of the complete state: equal for equal runs on every target.
    pub fn digest(&self) -> u64 {
        either!(self, w => w.digest())
    }

    /// Like [`AnyWorld::digest`], but without the internal state of the protocol: see
    /// [`sim::World::observable_digest`].
    pub fn observable_digest(&self) -> u64 {
        match self {
            AnyWorld::ZooKeeper(world) => world.observable_digest(),
            AnyWorld::Compared(world) => world.digest(),
        }
    }

    /// The first violated invariant in words, and how it was violated.
    pub fn violated(&self) -> Option<(&'static str, &str)> {
        match self {
            AnyWorld::ZooKeeper(world) => world.checks().first().map(|(rule, why)| (rule.text(), why)),
            AnyWorld::Compared(world) => world.violated(),
        }
    }

    /// The established leader of the highest epoch that serves.
    pub fn leader(&self) -> Option<ServerId> {
        either!(self, w => w.leader())
    }

    /// Executes exactly one event. `None` if no event is scheduled.
    pub fn step(&mut self) -> Option<Stepped> {
        self.step_within(None)
    }

    /// Executes the next event if it is due at `limit` or before.
    pub fn step_within(&mut self, limit: Option<Instant>) -> Option<Stepped> {
        either!(self, w => w.step_within(limit))
    }

    /// Executes every event that is due up to `at` and sets the time to `at`.
    pub fn run_until(&mut self, at: Instant) {
        either!(self, w => w.run_until(at));
    }

    /// Carries out a command now, between two events.
    ///
    /// # Errors
    /// Why it was refused; the world is then as it was.
    pub fn command(&mut self, command: &Command) -> Result<(), CommandError> {
        either!(self, w => w.command(command))
    }

    /// The view at this moment.
    pub fn view(&self) -> WorldView {
        either!(self, w => w.view())
    }

    /// The view at this moment, with `flights` that are known already; `cache` is kept between calls.
    pub fn view_with(&self, flights: Vec<Flight>, cache: &mut TransactionCache) -> WorldView {
        match self {
            AnyWorld::ZooKeeper(world) => world.view_with(flights, cache),
            AnyWorld::Compared(world) => world.view_with(flights),
        }
    }

    /// Like [`AnyWorld::flights`]. The messages in `known`, an earlier result of the same run, are not decoded again.
    pub fn flights_from(&self, known: &[Flight]) -> Vec<Flight> {
        match self {
            AnyWorld::ZooKeeper(world) => world.flights_from(known),
            AnyWorld::Compared(world) => world.flights(),
        }
    }

    /// The messages in flight, in order of sending.
    pub fn flights(&self) -> Vec<Flight> {
        either!(self, w => w.flights())
    }

    /// The next events, at most `most`, as things stand now.
    pub fn upcoming(&self, most: usize) -> Vec<Upcoming> {
        either!(self, w => w.upcoming(most))
    }

    /// All faults that are in effect.
    pub fn active_faults(&self) -> ActiveFaults {
        match self {
            AnyWorld::ZooKeeper(world) => world.active_faults(),
            // Its faults have no lasting effect.
            AnyWorld::Compared(_) => ActiveFaults::default(),
        }
    }

    /// The state of all servers in one line.
    pub fn summary(&self) -> String {
        either!(self, w => w.summary())
    }
}
