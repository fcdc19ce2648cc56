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

mod actor;
mod build_view;
pub mod check;
mod client_events;
mod client_port;
mod clock;
pub mod command;
pub mod deployment;
mod describe;
pub(crate) mod disk;
mod edition;
mod effects;
mod election_port;
mod events;
mod execute;
pub mod fault;
pub mod initial_state;
mod inspect;
pub mod load;
mod messages;
#[doc(hidden)]
pub mod model;
mod net;
pub mod origin;
mod process;
mod progress;
mod published_bug;
mod queue;
mod released_view;
mod renamed;
pub(crate) mod rule;
mod running_snapshot;
mod snapshots;
pub mod spec;
mod steady;
pub mod sweep;
mod sync_from_disk;
pub mod timed_fault;
mod topology;
pub mod trace;
mod transfer;
#[doc(hidden)]
pub mod typed;
pub mod view;
mod workload;

pub use command::CommandError;
pub use published_bug::PublishedBug;
#[doc(hidden)]
pub use renamed::*;
pub use spec::WorldSpec;

use crate::sim::actor::Actor;
use crate::sim::check::Checks;
use crate::sim::command::ClientId;
use crate::sim::deployment::Deployed;
use crate::sim::disk::Media;
use crate::sim::fault::pending::PendingFaults;
use crate::sim::load::LoadClients;
use crate::sim::model::Model;
use crate::sim::net::Net;
use crate::sim::process::{Process, Processes};
use crate::sim::queue::{Due, Queue};
use crate::sim::spec::StartMode;
use crate::sim::sweep::driver::SweepDriver;
use crate::sim::timed_fault::Schedule;
use crate::sim::typed::released;
use crate::sim::typed::trace::{TraceEvent, TraceRecord};
use crate::sim::view::Place;
use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::edition::Edition;
use zebu_protocol::effect::Effects;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;
use zebu_protocol::state_hash::StateHash;
use zebu_protocol::time::Instant;
use zebu_protocol::tree::Tree;

/// A simulated ensemble with its clients.
#[derive(Clone)]
pub struct World {
    spec: WorldSpec,
    edition: Edition,
    now: Instant,
    executed: u64,
    queue: Queue,
    net: Net,
    processes: Processes,
    clients: BTreeMap<ClientId, Actor>,
    rng: Rng,
    checks: Checks,
    bug: Option<PublishedBug>,
    faults: PendingFaults,
    schedule: Schedule,
    /// The reference model that checks all answers to clients, if wanted.
    model: Option<Box<Model>>,
    /// The faults and clients of a sweep, until the seed ends.
    sweep: Option<Box<SweepDriver>>,
    /// The snapshot of the real ensemble that the world started from, and its tree.
    origin: Option<Arc<(Bytes, Tree)>>,
    /// Whether clients stay on their side of a partition.
    pub(crate) clients_stay: bool,
    /// Whether an operator has acted, or will.
    has_operator: bool,
    /// The data directory that a restore of the operator's backup makes.
    backup: Option<Box<Media>>,
    deployed: Option<Arc<Deployed>>,
    load: Option<Box<LoadClients>>,
    records: Vec<TraceRecord>,
    fx: Effects,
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
    ServerTimer(usize),
    ClientTimer(ClientId),
    RandomFault,
    Sweep,
}

impl World {
    /// A world at time 0, before its first event.
    pub fn new(spec: WorldSpec) -> World {
        let is_bare = spec.sweep.as_ref().is_some_and(|sweep| sweep.bare);
        World::in_edition(spec, if is_bare { Edition::First } else { Edition::CURRENT })
    }

    /// Like [`World::new`], to repeat a run that was made with these rules.
    pub fn in_edition(spec: WorldSpec, edition: Edition) -> World {
        let count = i64::from(spec.servers) + i64::from(spec.observers);
        World::with_servers(spec, edition, &(1..=count).map(ServerId).collect::<Vec<_>>())
    }

    fn with_servers(spec: WorldSpec, edition: Edition, ids: &[ServerId]) -> World {
        let root = Rng::new(spec.seed);
        let mut clocks = root.fork(1);
        let processes: Vec<Process> =
            ids.iter().map(|id| Process::new(*id, spec.drift(&mut clocks), root.fork(1000 + id.0 as u64))).collect();
        let mut queue = Queue::default();
        for (position, process) in (0..).zip(&processes) {
            let gap = match spec.start {
                StartMode::All => Some(0),
                StartMode::None => None,
                StartMode::Staggered { gap_ms } => Some(u64::from(gap_ms) * position),
            };
            if let Some(gap) = gap {
                queue.push(Instant::ZERO + Duration::from_millis(gap), Due::Start { server: process.id });
            }
        }
        let mut world = World {
            edition,
            now: Instant::ZERO,
            executed: 0,
            queue,
            net: Net::new(&spec, edition, root.fork(2)),
            checks: Checks::new(&spec, ids),
            bug: None,
            faults: PendingFaults::default(),
            schedule: Schedule::default(),
            model: None,
            sweep: None,
            origin: None,
            clients_stay: false,
            has_operator: false,
            backup: None,
            deployed: None,
            load: None,
            processes: Processes::new(processes),
            clients: BTreeMap::new(),
            rng: root.fork(3),
            records: Vec::new(),
            fx: if spec.trace { Effects::new() } else { Effects::quiet() },
            spec,
        };
        world.begin_sweep();
        world
    }

    pub(crate) fn reseed(&mut self, root: &Rng) {
        (self.net.rng, self.rng) = (root.fork(2), root.fork(3));
        self.processes.iter_mut().for_each(|process| process.rng = root.fork(1000 + process.id.0.unsigned_abs()));
    }

    /// Whether it is a seed of a sweep that hasn't ended.
    pub fn is_sweeping(&self) -> bool {
        self.sweep.is_some()
    }

    /// The options of this world.
    pub fn spec(&self) -> &WorldSpec {
        &self.spec
    }

    /// Simulated time.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// Events executed so far.
    pub fn events(&self) -> u64 {
        self.executed
    }

    /// When the next event is due; `None` if nothing will happen without a command.
    pub fn next_event_time(&self) -> Option<Instant> {
        self.next_real().map(|(at, _)| at)
    }

    /// The servers' ids in order.
    pub fn server_ids(&self) -> impl Iterator<Item = ServerId> + '_ {
        self.processes.iter().map(|p| p.id)
    }

    /// The events since the last call, if [`WorldSpec::trace`] is set.
    pub fn trace(&mut self) -> Vec<crate::sim::trace::TraceRecord> {
        released(self.typed_trace())
    }

    #[doc(hidden)]
    pub fn typed_trace(&mut self) -> Vec<TraceRecord> {
        core::mem::take(&mut self.records)
    }

    /// The invariants, and whether they hold.
    pub fn checks(&self) -> &Checks {
        &self.checks
    }

    /// A hash of the complete state. It is equal for equal runs on every target. Trace records that have not been taken
    /// yet don't count.
    pub fn digest(&self) -> u64 {
        let mut d = self.observable();
        for process in self.processes.iter() {
            process.digest_machines_into(&mut d);
        }
        d.finish()
    }

    /// Like [`World::digest`], but without the internal state of the protocol. It is faster, and it keeps the debug
    /// texts of that state out of the program.
    pub fn observable_digest(&self) -> u64 {
        self.observable().finish()
    }

    fn observable(&self) -> StateHash {
        let mut d = StateHash::new();
        d.value(&self.spec);
        d.word(self.now.0);
        d.word(self.executed);
        d.value(&self.queue.in_order());
        d.value(&self.net);
        for process in self.processes.iter() {
            process.digest_into(&mut d);
        }
        d.value(&self.clients);
        self.faults.digest_into(&mut d);
        d.value(&self.rng);
        self.checks.digest_into(&mut d);
        d
    }

    /// Executes exactly one event. `None` if no event is scheduled.
    pub fn step(&mut self) -> Option<Stepped> {
        self.step_within(None)
    }

    /// Executes every event that is due up to `at` and sets the time to `at`.
    pub fn run_until(&mut self, at: Instant) {
        while self.step_within(Some(at)).is_some() {}
        self.now = self.now.max(at);
    }

    /// Executes the next event if it is due at `limit` or before. Messages that arrive at a cut link or a paused server
    /// are no events; they keep waiting.
    pub fn step_within(&mut self, limit: Option<Instant>) -> Option<Stepped> {
        loop {
            let (at, next) = self.next()?;
            if limit.is_some_and(|limit| at > limit) {
                return None;
            }
            self.now = self.now.max(at);
            if matches!(next, Next::Queued(_)) {
                self.queue.pop();
            }
            if let Some(stepped) = self.execute(next) {
                self.after_sweep_step();
                return Some(stepped);
            }
        }
    }

    /// The next candidate. It may turn out to be no event (see [`World::step_within`]).
    fn next(&self) -> Option<(Instant, Next)> {
        self.earlier(self.queue.peek().map(|(at, due)| (at, Next::Queued(due))))
    }

    /// The next event that will really happen, as things stand now.
    fn next_real(&self) -> Option<(Instant, Next)> {
        let first = self.queue.first(|due| self.is_real(due));
        self.earlier(first.map(|(at, due)| (at, Next::Queued(due))))
    }

    /// `queued`, or a timer that expires earlier.
    fn earlier(&self, queued: Option<(Instant, Next)>) -> Option<(Instant, Next)> {
        let mut best = queued;
        let mut offer = |at: Option<Instant>, next: Next| {
            if let Some(at) = at
                && best.as_ref().is_none_or(|(first, _)| at < *first)
            {
                best = Some((at, next));
            }
        };
        for (index, process) in self.processes.iter().enumerate() {
            offer(process.timer(), Next::ServerTimer(index));
        }
        for (id, actor) in &self.clients {
            offer(actor.timer(), Next::ClientTimer(*id));
        }
        offer(self.faults.next_random_at().map(|at| at.max(self.now)), Next::RandomFault);
        offer(self.sweep.as_ref().and_then(|driver| driver.next_at()), Next::Sweep);
        best
    }

    fn record(&mut self, event: impl FnOnce() -> TraceEvent) {
        if self.spec.trace {
            self.records.push(TraceRecord { at: self.now, event_number: self.executed, event: event() });
        }
    }

    /// The place of events that belong to the whole world.
    fn first_place(&self) -> Place {
        Place::Server(self.server_ids().next().unwrap_or(ServerId(1)))
    }
}
