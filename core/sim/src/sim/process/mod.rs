//! A server's process: the real server with its connections, its disk and its clock.
//!
//! `Process` only holds the state of one machine. The code in `servers` passes inputs to it and carries out its
//! effects.

pub(super) mod apache_election;
pub(super) mod client_lag;
mod disk_work;
mod ensemble;
mod processes;
mod snapshots;
pub(super) mod space;

pub(crate) use processes::Processes;

use crate::sim::clock::Clock;
use crate::sim::command::fault::FaultyServer;
use crate::sim::disk::{Disk, Media};
use crate::sim::process::apache_election::ApacheElection;
use crate::sim::process::client_lag::{ClientLag, HeldConn};
use crate::sim::process::space::{Monitor, Sizes};
use crate::sim::running_snapshot::RunningSnapshot;
use crate::sim::spec::Span;
use crate::sim::view::ReadView;
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::fmt::{self, Write};
use core::time::Duration;
use serde::Serialize;
use zebu_protocol::client_conn::ClientConn;
use zebu_protocol::collections::{BTreeMap, BTreeSet};
use zebu_protocol::config::{BrokenRule, Ensemble};
use zebu_protocol::effect::Record;
use zebu_protocol::id::{ClientConnId, Lsn, ServerId, SessionId, Zxid};
use zebu_protocol::input::Input;
use zebu_protocol::rng::Rng;
use zebu_protocol::server::{Server, Unshared};
use zebu_protocol::state_hash::StateHash;
use zebu_protocol::status::Deadline;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::Request;
use zebu_protocol::wire::notification::Notification;

/// How often a real server stores its lineage if only the last commit has changed.
const LINEAGE_INTERVAL: Duration = Duration::from_secs(5);

/// A clock that is off by less than this is not shown as a fault.
const MIN_CLOCK_FAULT_US: i64 = 1000;

/// A machine, with the process of its server if that runs.
#[derive(Clone)]
pub(crate) struct Process {
    pub id: ServerId,
    pub clock: Clock,
    pub rng: Rng,
    pub disk: Disk,
    /// `None` if its disk and memory have no end, and its server doesn't measure them.
    pub sizes: Option<Sizes>,
    pub monitor: Monitor,
    /// How often the operating system has killed the process for a lack of memory.
    pub memory_kills: u32,
    /// Records that a planted bug keeps from the disk.
    pub held_records: Vec<(Lsn, Record)>,
    /// How long a sync takes, if that differs from the other servers.
    pub sync_time: Option<Span>,
    /// Whether writing the waiting records takes as many syncs in a row as on a real server, where each epoch file
    /// needs its own. Otherwise all waiting records share one sync.
    pub counts_syncs: bool,
    /// The server, while the process runs.
    pub server: Option<Server<Unshared>>,
    /// Paused: nothing reaches the server, and its timers wait.
    pub paused: bool,
    /// When it was last resumed after a pause.
    pub resumed_at: Instant,
    /// The end of its work, if it is paused because it is busy.
    pub busy_until: Option<Instant>,
    /// How long the server will be busy after its current step (see `servers/stall.rs`).
    pub work: Duration,
    /// The server has stopped by its own decision (`Effect::Halt`), and has not been started since.
    pub halted: bool,
    /// Counts starts, to recognise queued events of an earlier run.
    pub run: u32,
    /// Inputs that came while the process was paused.
    pub deferred: Vec<Input>,
    pub election_conns: BTreeMap<ServerId, ElectionConn>,
    pub client_conns: BTreeMap<ClientConnId, ClientConn>,
    pub client_lag: ClientLag,
    /// The client connections that are paused, because the server keeps them through an election.
    pub held_conns: BTreeMap<ClientConnId, HeldConn>,
    /// When the server began to serve, or has last got a packet while it served, by its own clock.
    pub served_packet_at: Instant,
    /// Whether it was asked to stop.
    pub is_stopping: bool,
    pub snapshots: Vec<RunningSnapshot>,
    /// Pending reads. They are answered at the end of the step.
    pub reads: VecDeque<PendingRead>,
    /// Sessions whose clients were heard from since the last report.
    pub touched: BTreeSet<SessionId>,
    /// The server's next deadline, in the world's time.
    deadline: Option<Instant>,
    /// What the last start read from the disk, for the view.
    pub read: Option<ReadView>,
    /// The last transaction that it knew to be committed when it stopped, for the view.
    pub committed: Zxid,
    /// The configuration that it starts with, if it differs from the world's.
    pub own_config: Option<Ensemble>,
    pub setup: ServerSetup,
    /// Whether its configuration is a mistake, which the operator hasn't noticed.
    pub is_misconfigured: bool,
    /// Whether it elects as Apache's server does, from its next start on.
    pub runs_apache: bool,
    /// That election, while the process runs. It takes the place of the server's own.
    pub apache_election: Option<ApacheElection>,
    /// The position reports of the current step, with their receivers (see `servers/election_port/reports.rs`).
    pub position_reports: Vec<(ServerId, Notification)>,
    /// From this time on, new commits are a reason to store the lineage again.
    pub lineage_due: Instant,
    /// The last committed zxid when `store_changed_lineage` last stored the lineage.
    lineage_commit: Zxid,
    /// For a stepwise server (see `net/stepwise.rs`): the scenario has asked for the running sync to end.
    pub may_sync: bool,
    /// The version of the lineage that this run has last stored.
    stored_lineage: u64,
    /// An operator's copy of its data directory.
    pub copy: Option<Box<Media>>,
    /// A deadline (in the server's own time) that is noticed late, and how late.
    stretched: Option<(Instant, Duration)>,
}

/// How a server was configured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ServerSetup {
    /// By the options of the world.
    World,
    /// By an operator, with a member list and `standaloneEnabled=false`.
    Listed,
    /// By an operator, without quorum and election ports.
    Standalone,
}

/// A client's read that its server has not answered yet.
#[derive(Clone, Debug)]
pub(crate) struct PendingRead {
    pub link: ClientConnId,
    pub xid: i32,
    pub request: Request,
}

/// The election connection to another server, with the newest notification that waits for it.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct ElectionConn {
    pub conn: Option<u64>,
    pub dialling: bool,
    pub waiting: Option<Notification>,
    /// The last notification, to be repeated on a new connection if none waits.
    pub last: Option<Notification>,
    /// Whether another attempt was asked for during the current one.
    #[serde(skip)]
    pub dials_again: bool,
    /// When the latest attempt began.
    #[serde(skip)]
    pub dialled: Instant,
    /// When the connection was opened.
    #[serde(skip)]
    pub opened: Instant,
    /// When the connection was opened, or last delivered a notification.
    #[serde(skip)]
    pub heard: Instant,
}

impl Process {
    pub fn new(id: ServerId, ppm: i32, rng: Rng) -> Process {
        Process {
            id,
            clock: Clock::new(ppm),
            rng,
            disk: Disk::new(),
            sizes: None,
            monitor: Monitor::default(),
            memory_kills: 0,
            held_records: Vec::new(),
            sync_time: None,
            counts_syncs: false,
            server: None,
            paused: false,
            resumed_at: Instant::ZERO,
            busy_until: None,
            work: Duration::ZERO,
            halted: false,
            run: 0,
            deferred: Vec::new(),
            election_conns: BTreeMap::new(),
            client_conns: BTreeMap::new(),
            client_lag: ClientLag::default(),
            held_conns: BTreeMap::new(),
            served_packet_at: Instant::ZERO,
            is_stopping: false,
            snapshots: Vec::new(),
            reads: VecDeque::new(),
            touched: BTreeSet::new(),
            deadline: None,
            read: None,
            committed: Zxid::ZERO,
            own_config: None,
            setup: ServerSetup::World,
            is_misconfigured: false,
            runs_apache: false,
            apache_election: None,
            position_reports: Vec::new(),
            lineage_due: Instant::ZERO,
            lineage_commit: Zxid::ZERO,
            may_sync: false,
            stored_lineage: 0,
            copy: None,
            stretched: None,
        }
    }

    /// Whether the process runs (paused or not).
    pub fn is_running(&self) -> bool {
        self.server.is_some()
    }

    /// Whether its server serves clients.
    pub fn serves(&self) -> bool {
        self.server.as_ref().is_some_and(|server| server.service().serving().is_some())
    }

    /// The leader that its server has. That may be the server itself.
    pub fn leader(&self) -> Option<ServerId> {
        self.server.as_ref()?.peer().leader()
    }

    /// Replaces its configuration files, including those that the server has written.
    pub fn configure(&mut self, setup: ServerSetup, members: Ensemble) {
        self.setup = setup;
        self.is_misconfigured = false;
        self.own_config = Some(members);
        self.disk.media.members = None;
    }

    /// Whether an operator has given it a configuration without other voters.
    fn is_configured_alone(&self) -> bool {
        self.own_config.as_ref().is_some_and(|members| members.voters().eq([self.id]))
    }

    pub fn is_meant_to_be_alone(&self) -> bool {
        self.is_configured_alone() && !self.is_misconfigured
    }

    /// Accepts its data as it is, as `zebu data accept` does.
    pub fn accept_data(&mut self) {
        let is_alone = self.is_configured_alone();
        self.disk.media.accept(self.rng.next_u64(), is_alone);
    }

    /// When its server wants a tick.
    pub fn timer(&self) -> Option<Instant> {
        if self.paused { None } else { self.deadline }
    }

    /// Updates the timer. To be called after every step.
    pub fn set_timer(&mut self) {
        let deadline = self.own_deadline();
        if self.stretched.is_some_and(|(of, _)| Some(of) != deadline) {
            self.stretched = None;
        }
        self.deadline = deadline.map(|at| self.clock.world(at) + self.stretched());
    }

    fn own_deadline(&self) -> Option<Instant> {
        let of_server = self.server.as_ref().and_then(Server::next_deadline).map(|(at, _)| at);
        let of_election = self.apache_election.as_ref().and_then(ApacheElection::next_deadline);
        of_server.into_iter().chain(of_election).min()
    }

    /// What its server wants the next tick for.
    pub fn deadline_reason(&self) -> Option<Deadline> {
        self.server.as_ref().and_then(Server::next_deadline).map(|(_, reason)| reason)
    }

    /// How late its next deadline is noticed.
    pub fn stretched(&self) -> Duration {
        self.stretched.map_or(Duration::ZERO, |(_, by)| by)
    }

    /// Makes the next deadline be noticed later.
    pub fn stretch(&mut self, by: Duration) {
        self.stretched = self.own_deadline().map(|at| (at, self.stretched() + by));
        self.set_timer();
    }

    /// Sets the clock ahead, so that the next deadline passes at `due`.
    pub fn bring_forward(&mut self, now: Instant, due: Instant) {
        let Some(deadline) = self.own_deadline() else { return };
        self.stretched = None;
        let shown = self.clock.local(now);
        // The clock still has to run until `due`.
        let remaining = self.clock.local(due).since(shown);
        self.clock.show(now, shown.max(deadline - remaining));
        self.set_timer();
    }

    /// Stores the lineage if its version has changed, or if there are new commits and `lineage_due` has passed. A real
    /// server stores it in the background, with some delay. To be late too, this is only called after a sync or a
    /// timer, and at the start.
    pub fn store_changed_lineage(&mut self, now: Instant) {
        let Some(peer) = self.server.as_ref().map(Server::peer) else { return };
        let committed = peer.state().history.committed();
        let has_new_version = peer.lineage_version() != self.stored_lineage;
        let are_commits_due = self.lineage_due <= now && committed != self.lineage_commit;
        if !has_new_version && !are_commits_due {
            return;
        }

        self.lineage_commit = committed;
        self.lineage_due = now + LINEAGE_INTERVAL;
        self.store_lineage();
    }

    fn lineage_version(&self) -> u64 {
        self.server.as_ref().map_or(0, |server| server.peer().lineage_version())
    }

    /// Stores the lineage, and with it the floor of the manifest.
    pub fn store_lineage(&mut self) {
        if let Some(lineage) = self.server.as_ref().map(|server| server.peer().lineage()) {
            self.stored_lineage = self.lineage_version();
            self.disk.media.lineage = lineage;
            self.disk.media.raise_floor();
        }
    }

    /// A real server stores its lineage when it is stopped, but not when it crashes. This lets chance decide.
    pub fn store_lineage_by_chance(&mut self) {
        if self.lineage_version() != 0 && self.rng.below(2) == 0 {
            self.store_lineage();
        }
    }

    /// The process ends and loses its memory.
    pub fn forget(&mut self) {
        self.stored_lineage = 0;

        if let Some(server) = self.server.take() {
            self.committed = server.peer().state().history.committed();
        }
        self.apache_election = None;
        self.paused = false;
        self.busy_until = None;
        self.work = Duration::ZERO;
        self.deadline = None;
        self.stretched = None;
        self.deferred.clear();
        self.held_records.clear();
        self.election_conns.clear();
        self.client_conns.clear();
        self.client_lag = ClientLag::default();
        self.held_conns.clear();
        self.is_stopping = false;
        self.snapshots.clear();
        self.monitor = Monitor::default();
        self.reads.clear();
        self.touched.clear();
    }

    pub fn break_rule(&mut self, rule: Option<BrokenRule>) {
        if let Some(server) = &mut self.server {
            server.break_rule(rule);
        }
    }

    /// The faults of its disk, clock and timer, if it has any.
    pub fn faults(&self, now: Instant) -> Option<FaultyServer> {
        let millis = |time: Duration| u32::try_from(time.as_millis()).unwrap_or(u32::MAX);
        let faults = FaultyServer {
            server: self.id,
            disk_ms: millis(self.disk.extra),
            full: self.disk.full || self.is_disk_filled(),
            fails: self.disk.fail_next,
            loses_tail: self.disk.lose_tail,
            ahead_us: self.clock.ahead_us(now),
            clock_percent: self.clock.percent(),
            stretched_ms: millis(self.stretched()),
        };

        let has_bad_disk = faults.disk_ms > 0 || faults.full || faults.fails || faults.loses_tail;
        let has_bad_clock =
            faults.ahead_us.abs() >= MIN_CLOCK_FAULT_US || faults.clock_percent != 100 || faults.stretched_ms > 0;
        (has_bad_disk || has_bad_clock).then_some(faults)
    }

    /// Adds the process to the digest of its world, without the internal state of the protocol.
    pub fn digest_into(&self, hash: &mut StateHash) {
        hash.value(&(self.id, self.clock, &self.rng, &self.disk, self.paused, self.halted, self.run, self.deadline));
        hash.value(&self.stretched);
        if let Some(sizes) = &self.sizes {
            hash.value(sizes);
        }
        hash.value(&(&self.election_conns, &self.touched, &self.deferred));
        if let Some(server) = &self.server {
            hash.value(&server.store().0.tree.digest());
            hash.value(server.store().0.tree.sessions());
        }
    }

    /// Adds the internal state of the protocol's state machines to the digest of the world.
    pub fn digest_machines_into(&self, hash: &mut StateHash) {
        let mut out = HashWriter(hash);
        for link in self.client_conns.values() {
            // Writing into a digest never fails.
            let _ = write!(out, "{link:?}");
        }
        if let Some(server) = &self.server {
            let _ = write!(out, "{:?}{:?}{:?}", server.peer(), server.service(), server.store());
        }
    }
}

/// Hashes text: the debug output is the only complete form of the protocol's state.
struct HashWriter<'a>(&'a mut StateHash);

impl fmt::Write for HashWriter<'_> {
    fn write_str(&mut self, s: &str) -> fmt::Result {
        self.0.bytes(s.as_bytes());
        Ok(())
    }
}
