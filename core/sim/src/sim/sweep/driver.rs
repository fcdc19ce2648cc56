//! Drives the world of one seed of a sweep: faults and clients first, then repairs and the final checks. The driver is
//! stored in the world, so the lab can step through a seed and clone it like any other run.
//!
//! Most seeds go through these phases:
//!
//! * `Faults`, for 2 to 15 seconds.
//! * In some seeds, progress while much is still broken: `PartialLinks`, `SlowDisks` or `PartialRecovery`.
//! * `Recovery`, after everything was repaired. The *probe*, a new client, must get a write through.
//! * The final checks: `LastAnswers`, `LastReads`, and in some seeds `Expiry` or `LastWrite`.
//!
//! With `--operator` or `--shortages`, the driver hands the whole seed to `Operator` or `Shortages`.

use crate::sim::World;
use crate::sim::command::{ClientId, Command};
use crate::sim::context::SweepState;
use crate::sim::fault::disk_wipe::DiskWipes;
use crate::sim::fault::schedule::{self, FaultSchedule};
use crate::sim::fault::{FailureMode, FailureModes, RandomFaults, bound};
use crate::sim::rule::Rule;
use crate::sim::spec::{SweepSpec, WorldSpec};
use crate::sim::sweep::operator::{MACHINES, Operator};
use crate::sim::sweep::reconfig::RandomReconfig;
use crate::sim::sweep::shortages::Shortages;
use crate::sim::sweep::variation::draw_lasting_disk_delay;
use crate::sim::sweep_streams;
use crate::sim::workload::model::ModelWorkload;
use crate::sim::workload::plain::PlainWorkload;
use crate::sim::workload::{ClientPool, objects};
use alloc::boxed::Box;
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::id::{ServerId, SessionId};
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::Request;

/// With this many bytes, a value fills several sectors of a disk.
const LONG_VALUE_BYTES: u64 = 1500;

/// The client that checks whether the world has recovered.
const PROBE: ClientId = ClientId(1_000_000);

/// The time between two looks at a world that recovers.
const POLL: Duration = Duration::from_millis(50);

/// With slow disks, an election gets extra time for this many syncs. That covers the first attempt, and one more
/// attempt with a longer time limit.
const ELECTION_SYNCS: u32 = 16;

/// What the driver waits for.
#[derive(Clone)]
enum Phase {
    /// Only if the ensemble grows by one server: the start of the new server. The driver stops it at once.
    NewServer,
    /// Only if the ensemble grows: that all old servers have been in an epoch. Then the new server starts again.
    OldServers,
    /// The operator's next step, or the next request.
    Operator(Box<Operator>),
    /// The next shortage, fault, request or check of a seed with shortages.
    Shortages(Box<Shortages>),
    /// The next fault or request.
    Faults,
    /// A leader, if one is possible with the links that are left. The number is the version of the configuration when
    /// the wait began.
    PartialLinks(i64),
    /// A leader, although all disks stay slow.
    SlowDisks,
    /// A successful write of the probe, after only this quorum was repaired.
    PartialRecovery(BTreeSet<ServerId>),
    /// A successful write of the probe after everything was repaired, and the same state on all servers.
    Recovery,
    /// The responses to these requests, which clients had sent on their present connections.
    LastAnswers(Vec<(ClientId, i32)>),
    /// The response to one last read of each of these clients.
    LastReads(Vec<ClientId>),
    /// The expiry of these sessions, whose clients are gone. The server is the leader when the wait began.
    Expiry(BTreeSet<SessionId>, Option<ServerId>),
    /// One more write, which makes the servers drop old transactions from memory. Then the logs' sizes are checked.
    LastWrite,
    /// Nothing: the seed has ended.
    Done,
}

/// The driver of one seed.
#[derive(Clone)]
pub(in crate::sim) struct SweepDriver {
    seed: u64,
    faults: RandomFaults,
    load: ClientPool,
    changes: Option<RandomReconfig>,
    wipes: Option<DiskWipes>,
    schedule: Option<FaultSchedule>,
    modes: FailureModes,
    has_model: bool,
    /// Whether the clients use a queue, a set and a counter, which `check/ledger.rs` checks.
    has_ledger: bool,
    checks_limits: bool,
    phase: Phase,
    /// When the driver acts next, after all events that are due by then. With `None`, it acts after every event.
    next: Option<Instant>,
    /// When the phase ends at the latest.
    end: Instant,
    /// The number in the path of the probe's current write. Each new attempt has the next one.
    probe: u32,
    /// The steps of the world so far.
    steps: u64,
}

impl World {
    /// Starts the driver if the world is a seed of a sweep.
    pub(in crate::sim) fn begin_sweep(&mut self) {
        let Some(sweep) = &self.spec().sweep else { return };
        let mut driver = Box::new(SweepDriver::new(self.spec(), sweep));
        let failures = FailureModes::from_bits(sweep.failures);
        let spec = self.spec();
        let grows = driver.modes.has(FailureMode::MixedLists) && !spec.reconfig && spec.servers.is_multiple_of(2);

        if failures == FailureModes::OPERATOR && spec.servers == MACHINES {
            driver.load = PlainWorkload::draw(spec.seed, 0);
            driver.phase = Phase::Operator(Box::new(Operator::draw(spec)));
            driver.next = Some(Instant::ZERO);
        } else if failures == FailureModes::SHORTAGES {
            driver.phase = Phase::Shortages(Box::new(Shortages::begin(self)));
            driver.next = Some(Instant::ZERO);
        } else if grows {
            self.cluster.servers.begin_to_grow(&mut self.cluster.cx);
        } else {
            driver.begin_faults(self);
        }
        self.keep_driver(driver);
    }

    /// Lets the driver act, because the time of its `next_at` has come.
    pub(in crate::sim) fn on_sweep_timer(&mut self) {
        let Some(mut driver) = self.take_driver() else { return };
        driver.act(self);
        self.keep_driver(driver);
    }

    /// To be called after every step.
    pub(in crate::sim) fn after_sweep_step(&mut self) {
        let Some(mut driver) = self.take_driver() else { return };
        driver.steps += 1;
        // The lab has no reference model. So a link to a seed carries the violation that the model found, and the
        // violation is reported again here, at the same step.
        if let Some(sweep) = &self.spec().sweep
            && sweep.found_at == driver.steps
            && let Some(rule) = Rule::named(&sweep.found_rule)
        {
            self.cluster.cx.checks.violate(rule, sweep.found_why.clone());
        }

        if driver.next.is_none() && !self.cluster.cx.is_broken() {
            driver.act(self);
        }
        if self.cluster.cx.is_broken() || matches!(driver.phase, Phase::Done) {
            self.cluster.cx.report_violations();
            self.cluster.cx.checks.end_sweep();
        } else {
            self.keep_driver(driver);
        }
    }

    /// Takes the driver out of the world, so that it can act on it. `None` if the sweep has ended.
    fn take_driver(&mut self) -> Option<Box<SweepDriver>> {
        let driver = self.sweep.take()?;
        let state = core::mem::replace(&mut self.cluster.cx.sweep, SweepState::Off);
        match state {
            SweepState::Off => None,
            SweepState::Faults | SweepState::Calm => Some(driver),
        }
    }

    /// Puts the driver back into the world after `take_driver`.
    fn keep_driver(&mut self, driver: Box<SweepDriver>) {
        self.cluster.cx.sweep = if driver.makes_faults() { SweepState::Faults } else { SweepState::Calm };
        self.sweep = Some(driver);
    }
}

impl SweepDriver {
    fn new(spec: &WorldSpec, sweep: &SweepSpec) -> SweepDriver {
        let seed = spec.seed;
        let failures = FailureModes::from_bits(sweep.failures);
        let modes = schedule::draw(seed, failures);
        let checks_limits = failures != FailureModes::NONE;
        let has_ledger = !sweep.model && checks_limits && seed.is_multiple_of(4);
        let load = if sweep.model {
            ModelWorkload::draw(seed)
        } else if has_ledger {
            objects::draw(seed)
        } else {
            PlainWorkload::draw(seed, if modes.has(FailureMode::PowerCut) { LONG_VALUE_BYTES } else { 0 })
        };
        let servers = (spec.servers + spec.observers) as usize;

        SweepDriver {
            seed,
            faults: RandomFaults::draw(seed),
            load: load.starting_at(schedule::first_client(seed, modes)),
            changes: if spec.reconfig { Some(RandomReconfig::draw(seed, servers)) } else { None },
            wipes: DiskWipes::draw(seed),
            schedule: FaultSchedule::draw(seed, modes),
            modes,
            has_model: sweep.model,
            has_ledger,
            checks_limits,
            phase: Phase::NewServer,
            next: None,
            end: Instant::ZERO,
            probe: 0,
            steps: 0,
        }
    }

    /// Whether the time of faults has begun and not ended.
    fn makes_faults(&self) -> bool {
        matches!(self.phase, Phase::Faults)
    }

    /// When it acts next; `None` while it acts after every event.
    pub fn next_at(&self) -> Option<Instant> {
        self.next
    }

    fn act(&mut self, world: &mut World) {
        let new_server = ServerId(world.spec().servers.into());
        match &mut self.phase {
            Phase::Operator(operator) => {
                let now = world.now();
                if self.load.next_at() <= now {
                    self.load.act(world);
                }
                if operator.next_at() <= Some(now) {
                    operator.act(world);
                }
                match operator.next_at() {
                    Some(at) => self.next = Some(at.min(self.load.next_at()).max(now)),
                    None => self.phase = Phase::Done,
                }
            }
            Phase::Shortages(shortages) => {
                shortages.act(world);
                match shortages.next_at() {
                    Some(at) => self.next = Some(at),
                    None => self.phase = Phase::Done,
                }
            }
            Phase::NewServer => {
                let killed = world.command(&Command::Kill { server: new_server });
                if killed.is_ok() {
                    self.phase = Phase::OldServers;
                }
            }
            Phase::OldServers => {
                if world.may_grow() {
                    let _ = world.command(&Command::Restart { server: new_server });
                    self.begin_faults(world);
                }
            }
            Phase::Faults => self.inject_faults(world),
            &mut Phase::PartialLinks(version) => self.end_partial_links(world, version),
            Phase::SlowDisks => self.await_slow_leader(world),
            Phase::PartialRecovery(_) => {
                if self.has_recovered(world) {
                    self.repair(world);
                }
            }
            Phase::Recovery => {
                if self.has_recovered(world) {
                    world.check_ledger();
                    self.await_last_answers(world);
                }
            }
            Phase::LastAnswers(requests) => {
                let open = world.cluster.clients.unanswered_requests();
                match requests.iter().find(|request| open.contains(request)) {
                    None => self.begin_last_reads(world),
                    Some(_) if world.now() < self.end => self.next = Some(world.now() + POLL),
                    Some((client, xid)) => {
                        let why = format!("client {client} is still connected, but its request {xid} gets no answer");
                        world.violate(Rule::WriteOnce, why);
                    }
                }
            }
            Phase::LastReads(clients) => {
                if world.now() < self.end && clients.iter().any(|client| world.open_requests(*client) > 0) {
                    self.next = Some(world.now() + POLL);
                } else {
                    self.end_last_reads(world);
                }
            }
            Phase::Expiry(abandoned, leader) => {
                check_expiry(world, abandoned, *leader);
                self.phase = Phase::Done;
            }
            Phase::LastWrite => {
                if self.has_recovered(world) {
                    world.check_log_sizes();
                    self.phase = Phase::Done;
                }
            }
            Phase::Done => {}
        }
    }

    fn begin_faults(&mut self, world: &mut World) {
        if self.has_model {
            world.enable_model();
        }
        if self.has_ledger {
            world.cluster.cx.enable_ledger();
        }
        if self.checks_limits {
            world.cluster.cx.enable_limit_checks();
        }

        let duration_ms = Rng::new(self.seed).fork(sweep_streams::FAULT_TIME).between(2_000, 15_000);
        self.phase = Phase::Faults;
        self.end = world.now() + Duration::from_millis(duration_ms);
        self.wait_for_fault(world);
    }

    fn wait_for_fault(&mut self, world: &World) {
        let change_at = self.changes.as_ref().map_or(self.end, RandomReconfig::next_at);
        let wipe_at = self.wipes.as_ref().map_or(self.end, DiskWipes::next_at);
        let scheduled_at = self.schedule.as_ref().map_or(self.end, FaultSchedule::next_at);
        let next = self.faults.next_at().min(self.load.next_at()).min(change_at).min(wipe_at).min(scheduled_at);
        self.next = Some(next.min(self.end).max(world.now()));
    }

    fn inject_faults(&mut self, world: &mut World) {
        let now = world.now();
        if self.faults.next_at() <= now {
            self.faults.act(world);
        }
        if self.load.next_at() <= now {
            self.load.act(world);
        }
        if let Some(changes) = &mut self.changes
            && changes.next_at() <= now
        {
            changes.act(world, self.wipes.as_ref().is_some_and(DiskWipes::is_recovering));
        }
        if let Some(wipes) = &mut self.wipes
            && wipes.next_at() <= now
        {
            wipes.act(world);
        }
        if let Some(schedule) = &mut self.schedule
            && schedule.next_at() <= now
        {
            schedule.act(world);
        }

        if now < self.end || world.cluster.cx.is_broken() {
            self.wait_for_fault(world);
        } else {
            self.end_faults(world);
        }
    }

    /// Ends the time of faults. Many seeds are repaired only in part at first, and must get a leader in that state.
    fn end_faults(&mut self, world: &mut World) {
        if let Some(millis) = draw_lasting_disk_delay(world.spec()) {
            return self.elect_with_slow_disks(world, millis);
        }

        let mut rng = Rng::new(self.seed).fork(sweep_streams::REPAIR);
        match self.repair_quorum(world, &mut rng) {
            // A pending reconfiguration may still remove these servers or their votes. So no write is required of them,
            // but only a leader, if one is possible.
            Some(_) if world.spec().reconfig => self.wait_for_leader(world),
            Some(quorum) => self.begin_recovery(world, Phase::PartialRecovery(quorum)),
            None if rng.below(2) == 0 => {
                RandomFaults::mend(world);
                world.cut_at_random(&mut rng);
                self.wait_for_leader(world);
            }
            None => self.repair(world),
        }
    }

    fn elect_with_slow_disks(&mut self, world: &mut World, millis: u32) {
        if let Some(server) = world.leader() {
            world.cluster.command_if_needed(&Command::Kill { server });
        }
        RandomFaults::mend(world);
        for server in world.server_ids().collect::<Vec<_>>() {
            world.cluster.command_if_needed(&Command::DiskDelay { server, millis });
        }

        self.phase = Phase::SlowDisks;
        self.end = world.now() + world.spec().election_bound() + Duration::from_millis(millis.into()) * ELECTION_SYNCS;
        self.next = Some(world.now() + POLL);
    }

    fn await_slow_leader(&mut self, world: &mut World) {
        if world.committing_leader().is_some() {
            self.repair(world);
        } else if world.now() < self.end {
            self.next = Some(world.now() + POLL);
        } else {
            let why = format!("nobody leads, though the only fault is that all disks are slow: {}", world.summary());
            world.violate(Rule::Progress, why);
        }
    }

    fn wait_for_leader(&mut self, world: &World) {
        self.phase = Phase::PartialLinks(world.members().committed.version());
        self.next = Some(world.now() + world.spec().election_bound() + world.hung_disk_time());
    }

    /// The time for an election with cut links is over. `first_version` is the configuration's version when it began.
    fn end_partial_links(&mut self, world: &mut World, first_version: i64) {
        // A leader has committed a change meanwhile. The new members get the same time for their election.
        if world.committing_leader().is_none() && first_version != world.members().committed.version() {
            self.wait_for_leader(world);
            return;
        }
        self.check_leader(world);
        self.repair(world);
    }

    fn check_leader(&self, world: &mut World) {
        if let Some(server) = world.possible_leader()
            && world.committing_leader().is_none()
        {
            let within = (world.spec().election_bound() + world.hung_disk_time()).as_millis();
            let state = world.summary();
            let why = format!("{within} ms after the last cut, nobody leads, though server {server} could: {state}");
            world.violate(Rule::Progress, why);
        }
    }

    /// Repairs only a random quorum, and returns it. `None` if the seed doesn't have the failure mode `partial-repair`,
    /// or if the voters with complete disks are no quorum.
    fn repair_quorum(&self, world: &mut World, rng: &mut Rng) -> Option<BTreeSet<ServerId>> {
        if !self.modes.has(FailureMode::PartialRepair) {
            return None;
        }

        let members = world.final_members();
        let mut left: Vec<ServerId> =
            members.voters().into_iter().filter(|id| world.processes().is_complete(*id)).collect();
        let mut quorum = BTreeSet::new();
        while !members.has_quorum(&quorum) {
            if left.is_empty() {
                return None;
            }
            let chosen = rng.below(left.len() as u64) as usize;
            quorum.insert(left.swap_remove(chosen));
        }

        world.mend_only(&quorum, rng);
        Some(quorum)
    }

    fn repair(&mut self, world: &mut World) {
        RandomFaults::mend(world);
        self.begin_recovery(world, Phase::Recovery);
    }

    /// The repaired quorum in the phase `PartialRecovery`. `None` in all other phases.
    fn repaired(&self) -> Option<&BTreeSet<ServerId>> {
        if let Phase::PartialRecovery(quorum) = &self.phase { Some(quorum) } else { None }
    }

    fn begin_recovery(&mut self, world: &mut World, phase: Phase) {
        self.phase = phase;
        self.end = world.now() + bound(world.spec()) + world.hung_disk_time();
        self.next = Some(world.now() + POLL);

        let any = ServerId(1 + (self.seed % u64::from(world.spec().servers.max(1))) as i64);
        let server = self.repaired().and_then(|quorum| quorum.first().copied()).unwrap_or(any);
        let _ = world.command(&Command::Connect { client: PROBE, server });
        self.probe = 0;
        self.ask_probe(world);
    }

    /// Whether the probe's write has succeeded, and all servers agree. If only a quorum was repaired, the write is
    /// enough. Reports a violation if the time of the phase is over.
    fn has_recovered(&mut self, world: &mut World) -> bool {
        if let Some(quorum) = self.repaired() {
            world.keep_client_at(PROBE, quorum);
        }
        match world.last_answer(PROBE) {
            Some(true) if self.repaired().is_some() || world.is_agreed() => return true,
            // The server may have lost its leader: repeat a write that failed.
            Some(false) => {
                self.probe += 1;
                self.ask_probe(world);
            }
            Some(true) | None => {}
        }

        self.next = Some(world.now() + POLL);
        if world.now() < self.end {
            return false;
        }
        // Suppose that the quorum includes a new, empty server, and the first transaction ever comes after the repair.
        // That server then looks like a wiped one and loses its vote. So the missing write is no violation.
        if let Some(quorum) = self.repaired()
            && !quorum.iter().all(|server| world.processes().is_complete(*server))
        {
            return true;
        }
        self.report_failed_recovery(world);
        false
    }

    fn report_failed_recovery(&self, world: &mut World) {
        let answered = match world.last_answer(PROBE) {
            Some(true) => "a write was answered, but the servers do not agree",
            Some(false) | None => "no write was answered",
        };
        let what = match self.repaired() {
            Some(quorum) => format!("a quorum ({quorum:?})"),
            None => "everything".into(),
        };
        let within = (bound(world.spec()) + world.hung_disk_time()).as_millis();
        let state = world.summary();
        world.violate(Rule::Progress, format!("{within} ms after {what} was repaired, {answered}: {state}"));
    }

    /// A connection that has lived through an election must not wait for ever for one of its responses.
    fn await_last_answers(&mut self, world: &mut World) {
        let keeps_clients = world.spec().service.keep_clients;
        let requests = if keeps_clients { world.cluster.clients.unanswered_requests() } else { Vec::new() };
        self.end = world.now() + bound(world.spec());
        self.phase = Phase::LastAnswers(requests);
        self.act(world);
    }

    /// Every client of the model makes one more read, before which it must get all pending events. Then all trees are
    /// compared.
    fn begin_last_reads(&mut self, world: &mut World) {
        let mut clients = Vec::new();
        if self.has_model {
            clients.extend(self.load.clients().filter(|id| !world.client_is_over(*id)));
        }
        for client in &clients {
            world.request(*client, Request::Exists { path: "/".into(), watch: false }, None);
        }

        self.end = world.now() + bound(world.spec());
        self.phase = Phase::LastReads(clients);
        self.act(world);
    }

    fn end_last_reads(&mut self, world: &mut World) {
        if world.cluster.cx.has_model() {
            world.compare_with_model();
        }
        self.begin_limit_checks(world);
    }

    fn begin_limit_checks(&mut self, world: &mut World) {
        self.phase = Phase::Done;
        if !self.checks_limits || world.cluster.cx.is_broken() {
            return;
        }

        // A quarter of the seeds check that sessions expire, and another quarter the sizes of the logs.
        match self.seed % 4 {
            1 => {
                let (abandoned, end) = world.abandoned_sessions();
                if !abandoned.is_empty() {
                    self.phase = Phase::Expiry(abandoned, world.leader());
                    self.next = Some(end);
                }
            }
            2 => self.begin_recovery(world, Phase::LastWrite),
            _ => {}
        }
    }

    /// Makes the probe send its write.
    fn ask_probe(&self, world: &mut World) {
        let ask = Command::Ask { client: PROBE, line: format!("create /recovered-{} yes", self.probe), via: None };
        let asked = world.command(&ask);
        if asked.is_err() {
            // Its session has expired, or was a local one of another server: connect a new client.
            let _ = world.command(&Command::Connect { client: PROBE, server: ServerId(1) });
            let _ = world.command(&ask);
        }
    }
}

/// The `abandoned` sessions must have expired, if `leader` still leads. A new leader starts their timeouts again.
fn check_expiry(world: &mut World, abandoned: &BTreeSet<SessionId>, leader: Option<ServerId>) {
    let (left, _) = world.abandoned_sessions();
    if let Some(session) = left.intersection(abandoned).next()
        && world.leader() == leader
    {
        let why = format!("session {session} has not expired, though its client is gone");
        world.violate(Rule::SessionsEnd, why);
    }
}
