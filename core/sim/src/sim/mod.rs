//! The simulator: servers, links, disks, clocks and clients in one world, all driven by one seed.
//!
//! ```text
//!   seed ─► World ── step() ── one event, in the total order of (time, number)
//!             │                   arrival of a message, a finished sync, a timer
//! commands ─►─┘                   └► Server::step, the same code as in the native server ─► effects ─► new events
//! ```
//!
//! Seed and commands determine a run completely. So a clone of a world is a checkpoint, and the same commands at the
//! same events give the same [`World::digest`], natively and in the browser.
//!
//! A world consists of parts. Each calls only those in the rows before it, and gets them as arguments or owns them.
//!
//! | Part | Owns |
//! |---|---|
//! | `options` | what kind of world it is |
//! | `process` | the state of each server and its disk |
//! | `context` | the time, the queue of events, the trace and the checks |
//! | `net` | links, connections and the messages on them |
//! | `clients` | sessions, recipes and the load |
//! | `servers` | the processes, whose effects it carries out |
//! | `cluster` | all of these, to which it passes events and commands |
//! | `timed_fault` | the schedule of faults, which it turns into commands |
//!
//! `cluster` lends the parts to a `ServerDriver` or a `ClientDriver`, which acts for one server or one client.
//!
//! A sweep runs many seeds, each in a world with random faults and clients, and checks the invariants. Random faults
//! and sweeps are not among the parts above: they act on a whole world, mostly with commands. `step.rs` calls them when
//! they are due.

mod actor;
mod build_view;
pub mod check;
mod clients;
mod clock;
mod cluster;
pub mod command;
mod context;
mod control;
pub mod deployment;
pub(crate) mod disk;
pub mod fault;
pub mod initial_state;
mod inspect;
#[doc(hidden)]
pub mod islands;
pub mod load;
#[doc(hidden)]
pub mod model;
mod net;
pub(crate) mod options;
pub mod origin;
mod process;
mod published_bug;
mod queue;
pub(crate) mod rule;
mod running_snapshot;
mod servers;
pub mod spec;
mod step;
mod streams;
pub mod sweep;
mod sweep_streams;
pub mod timed_fault;
mod topology;
pub mod trace;
pub mod view;
mod workload;

pub use command::CommandError;
pub use published_bug::PublishedBug;
pub use spec::WorldSpec;

use crate::sim::cluster::Cluster;
use crate::sim::command::ClientId;
use crate::sim::fault::RandomFaults;
use crate::sim::queue::Due;
use crate::sim::sweep::driver::SweepDriver;
use crate::sim::timed_fault::Schedule;
use crate::sim::view::Place;
use alloc::boxed::Box;
use alloc::vec::Vec;
use zebu_protocol::id::ServerId;
use zebu_protocol::state_hash::StateHash;
use zebu_protocol::time::Instant;

/// A simulated ensemble with its clients.
#[derive(Clone)]
pub struct World {
    cluster: Cluster,
    schedule: Schedule,
    /// The random faults, while there are any, with their seed.
    random_faults: Option<Box<(u64, RandomFaults)>>,
    /// Makes the faults and requests of a sweep. It is ignored unless [`World::is_sweeping`].
    sweep: Option<Box<SweepDriver>>,
}

/// One executed event.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stepped {
    /// When it happened.
    pub at: Instant,
    /// Where it happened.
    pub place: Place,
    /// A heartbeat or another event of little interest.
    pub quiet: bool,
}

/// The next event: from the queue, or a timer.
#[derive(Clone, Copy, Debug)]
enum Next {
    Queued(Due),
    /// The timer of the server with this index in `Processes`.
    ServerTimer(usize),
    ClientTimer(ClientId),
    RandomFault,
    Sweep,
}

impl Next {
    /// Replaces `best` by this event if it is due earlier. `at` is when it is due, or `None` for never. Of two events
    /// at the same time, the one that was offered first stays.
    fn offer(self, at: Option<Instant>, best: &mut Option<(Instant, Next)>) {
        if let Some(at) = at
            && best.as_ref().is_none_or(|(first, _)| at < *first)
        {
            *best = Some((at, self));
        }
    }
}

impl World {
    /// A world at time 0, before its first event.
    pub fn new(spec: WorldSpec) -> World {
        let count = i64::from(spec.servers) + i64::from(spec.observers);
        World::with_servers(spec, &(1..=count).map(ServerId).collect::<Vec<_>>())
    }

    fn with_servers(spec: WorldSpec, ids: &[ServerId]) -> World {
        let cluster = Cluster::new(spec, ids);
        let mut world = World { cluster, schedule: Schedule::default(), random_faults: None, sweep: None };
        world.begin_sweep();
        world
    }

    /// A hash of the complete state. It is equal for equal runs on every target. Trace records that have not been taken
    /// yet don't count.
    pub fn digest(&self) -> u64 {
        let mut hash = self.observable();
        for process in self.cluster.servers.processes.iter() {
            process.digest_machines_into(&mut hash);
        }
        hash.finish()
    }

    /// Like [`World::digest`], but without the internal state of the protocol. That state is hashed by way of its
    /// `Debug` output. So this method is faster, and a program that calls only this one doesn't contain that `Debug`
    /// code.
    pub fn observable_digest(&self) -> u64 {
        self.observable().finish()
    }

    fn observable(&self) -> StateHash {
        let mut hash = StateHash::new();
        hash.value(&self.cluster.cx.options.spec);
        hash.word(self.cluster.cx.now.0);
        hash.word(self.cluster.cx.executed);
        hash.value(&self.cluster.cx.queue.in_order());
        hash.value(&self.cluster.net);
        for process in self.cluster.servers.processes.iter() {
            process.digest_into(&mut hash);
        }
        hash.value(&self.cluster.clients.actors);
        hash.value(&self.cluster.net.rules);
        hash.value(&self.random_faults);
        hash.value(&self.cluster.cx.rng);
        self.cluster.cx.checks.digest_into(&mut hash);
        hash
    }
}
