//! The simulated operator of `zebu sim --operator`. While clients write, it carries out a plan (`plan.rs`) of
//! procedures, such as a rolling restart, and of mistakes, such as a deleted file.
//!
//! A *list* is the list of members in a server's configuration. Some orders of actions are unsafe, or allow no leader.
//! So a seed has these restrictions:
//!
//! * Two empty servers that serve clients before the one with data starts are a new ensemble. That data is then foreign.
//! * In a rolling restart, servers that leave are stopped first. Otherwise both member lists could have a quorum.
//! * While a machine is replaced by rolling restart, the new list needs no leader if a quorum of the old list is stopped.
//! * While lists differ and an old voter is stopped, no leader is needed if only new voters have the longest log.
//! * A server loses writes that other members lack only if that can be noticed: it ends up behind its floor, or behind
//!   what the others have seen of it, or with an empty or a foreign directory.
//! * Any other log is deleted only if it has changed znodes, because digests don't cover sessions.

mod plan;

pub(super) use plan::MACHINES;

use crate::sim::command::{ClientId, Command, MemberList, OPERATOR, Operation};
use crate::sim::disk::Media;
use crate::sim::fault::{RandomFaults, bound};
use crate::sim::process::Process;
use crate::sim::rule::Rule;
use crate::sim::sweep_streams;
use crate::sim::{CommandError, World, WorldSpec};
use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;
use plan::PlanStep;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::txn::{Txn, TxnBody};

/// The client whose writes show that the ensemble works.
const PROBE: ClientId = ClientId(1_000_000);

/// The beginning of the paths that `PROBE` creates.
const PROBE_PATH: &str = "/probe-";

/// The time between two looks at a step that isn't done.
const POLL: Duration = Duration::from_millis(25);

/// The operator of one seed.
#[derive(Clone)]
pub(super) struct Operator {
    rng: Rng,
    /// The current step and those after it.
    steps: VecDeque<PlanStep>,
    /// When the current step began.
    began: Instant,
    /// The last committed zxid when the current step began.
    committed: Zxid,
    /// Whether the client `PROBE` has sent a write in the current step.
    has_asked: bool,
    /// The random faults, during a step `PlanStep::Faults`.
    faults: Option<RandomFaults>,
    next: Instant,
}

impl Operator {
    pub fn draw(spec: &WorldSpec) -> Operator {
        Operator {
            rng: Rng::new(spec.seed).fork(sweep_streams::OPERATOR),
            steps: plan::draw(spec.seed, spec.reconfig).into(),
            began: Instant::ZERO,
            committed: Zxid::ZERO,
            has_asked: false,
            faults: None,
            next: Instant::ZERO,
        }
    }

    /// When it acts next; `None` after the last step.
    pub fn next_at(&self) -> Option<Instant> {
        if self.steps.is_empty() { None } else { Some(self.next) }
    }

    /// Works on the current step.
    pub fn act(&mut self, world: &mut World) {
        let Some(step) = self.steps.pop_front() else { return };
        let now = world.now();
        let limit = bound(world.spec());

        match self.advance(&step, world) {
            Ok(true) => {
                self.committed = world.checks().last_committed();
                self.begin_step(now);
            }
            Ok(false) if now < self.began + limit => {
                self.steps.push_front(step);
                self.next = now + POLL;
            }
            // No leader is possible in this state, so the failed write is no violation. The next step starts a server
            // or changes a member list, and a write must succeed after that.
            Ok(false) if matches!(step, PlanStep::Write) && is_longest_log_unlisted(world) => {
                self.begin_step(now);
            }
            Ok(false) => {
                let within = limit.as_millis();
                let goal = goal(&step);
                let state = world.summary();
                world.violate(Rule::Progress, format!("the operator has waited {within} ms for {goal}: {state}"));
            }
            Err(error) => world.violate(Rule::Progress, format!("the operator can't continue: {error}")),
        }
    }

    fn begin_step(&mut self, now: Instant) {
        self.began = now;
        self.next = now;
        self.has_asked = false;
    }

    /// Does what can be done of `step` now. Returns whether the step is done.
    fn advance(&mut self, step: &PlanStep, world: &mut World) -> Result<bool, CommandError> {
        match step {
            PlanStep::Wait(time) => return Ok(world.now() >= self.began + *time),
            PlanStep::Faults(time) => return Ok(self.inject_faults(world, *time)),
            PlanStep::Write => return self.write(world),
            PlanStep::InSync(servers) => return Ok(servers.iter().all(|id| self.is_in_sync(process(world, *id)))),
            PlanStep::Reconfig(list) => return reconfigure(world, list),
            PlanStep::Give(Command::Operate { server, what: Operation::Backup })
                if !process(world, *server).serves() =>
            {
                return Ok(false);
            }
            PlanStep::Give(command) => world.command(command)?,
            PlanStep::RestartLeader => {
                let Some(server) = world.leader() else { return Ok(false) };
                world.command(&Command::Kill { server })?;
                self.steps.push_front(PlanStep::Give(Command::Restart { server }));
                self.steps.push_front(PlanStep::Wait(Duration::from_millis(self.rng.below(1_000))));
            }
            &PlanStep::Foreign(server, ahead) => {
                let epoch = u16::try_from((self.committed.epoch().0 + ahead).max(1)).unwrap_or(u16::MAX);
                let what = Operation::ForeignDirectory { epoch, writes: self.rng.below(100) as u8 };
                world.command(&Command::Operate { server, what })?;
            }
            &PlanStep::DeleteFile(server) => {
                let possible = deletions(&process(world, server).disk.media);
                if let Some(what) = self.rng.pick(&possible).cloned() {
                    world.command(&Command::Operate { server, what })?;
                }
            }
            &PlanStep::ShortenLog(server) => {
                if let Some(what) = noticeable_loss(&process(world, server).disk.media, &mut self.rng) {
                    world.command(&Command::Operate { server, what })?;
                }
            }
        }
        Ok(true)
    }

    fn inject_faults(&mut self, world: &mut World, time: Duration) -> bool {
        let now = world.now();
        let mut faults = match self.faults.take() {
            Some(faults) => faults,
            None => RandomFaults::draw_at(self.rng.next_u64(), now).without_failing_disks(),
        };
        if now >= self.began + time {
            faults.end(world);
            return true;
        }

        faults.act(world);
        self.faults = Some(faults);
        false
    }

    fn write(&mut self, world: &mut World) -> Result<bool, CommandError> {
        if self.has_asked && world.last_answer(PROBE) == Some(true) {
            return Ok(true);
        }

        let serving = serving(world);
        let Some(&server) = serving.first() else { return Ok(false) };
        if world.client_is_over(PROBE) {
            world.command(&Command::Connect { client: PROBE, server })?;
        }
        world.keep_client_at(PROBE, &serving);

        if world.open_requests(PROBE) == 0 {
            world.command(&Command::Ask { client: PROBE, line: format!("create -s {PROBE_PATH} x"), via: None })?;
            self.has_asked = true;
        }
        Ok(false)
    }

    fn is_in_sync(&self, process: &Process) -> bool {
        let media = &process.disk.media;
        let has_applied = process.server.as_ref().is_some_and(|s| s.store().0.tree.applied() >= self.committed);
        process.serves() && has_applied && media.last() >= self.committed && !media.lost_data
    }
}

/// Requests these members until they are in force. Returns whether they are.
fn reconfigure(world: &mut World, list: &MemberList) -> Result<bool, CommandError> {
    let Some(server) = world.leader() else { return Ok(false) };
    if world.members().committed.is_like(&list.ensemble(world.spec())) {
        // The operator's client may still have a repeated request pending, which could undo a later change.
        world.kill_client(OPERATOR);
        return Ok(true);
    }

    if world.client_is_over(OPERATOR) || world.open_requests(OPERATOR) == 0 {
        world.command(&Command::Operate { server, what: Operation::Reconfig(list.clone()) })?;
    }
    Ok(false)
}

/// Whether a rolling restart is in a state in which no leader is required. An old voter is stopped, and the longest log
/// is only on new voters, which some running server doesn't list as voters. A server with the old list can't follow a
/// new voter, and the new voters don't vote for a shorter log.
fn is_longest_log_unlisted(world: &World) -> bool {
    if world.spec().reconfig {
        return false;
    }
    let running = || world.processes().iter().filter_map(|process| Some(process.server.as_ref()?.peer().state()));
    let is_in_all_lists = |id| running().all(|state| state.members.is_voter(id));
    let is_one_stopped = world.processes().iter().any(|process| !process.is_running() && is_in_all_lists(process.id));

    let mut longest_listed = None;
    let mut longest_unlisted = None;
    for voter in running().filter(|state| state.members.is_voter(state.config.id)) {
        let last = Some(voter.history.last());
        if is_in_all_lists(voter.config.id) {
            longest_listed = longest_listed.max(last);
        } else {
            longest_unlisted = longest_unlisted.max(last);
        }
    }
    is_one_stopped && longest_unlisted > longest_listed
}

/// The deletions of one file that the operator may choose from. A server notices a missing log by its digest, which
/// covers only znodes. So a log may be deleted only if it has a write of `PROBE`, whose znodes stay for good.
fn deletions(media: &Media) -> Vec<Operation> {
    let is_probe = |txn: &Bytes| {
        Txn::decode(txn.clone())
            .is_ok_and(|txn| matches!(txn.body, TxnBody::Create { path, .. } if path.starts_with(PROBE_PATH)))
    };
    let logs: BTreeSet<Epoch> = media.entries.iter().filter(|(_, txn)| is_probe(txn)).map(|(z, _)| z.epoch()).collect();

    let mut operations: Vec<Operation> = logs.into_iter().map(Operation::DeleteLog).collect();
    if media.snapshot.is_some() {
        operations.push(Operation::DeleteSnapshot);
    }
    operations.push(Operation::DeleteLineage);
    operations
}

/// Draws a transaction up to the floor. The log loses all from there on, or the file that has it. `None` if the snapshot
/// has all such transactions.
fn noticeable_loss(media: &Media, rng: &mut Rng) -> Option<Operation> {
    let required = media.entries.partition_point(|(zxid, _)| *zxid <= media.floor());
    if required == 0 {
        return None;
    }

    let first_lost = rng.below(required as u64) as usize;
    if rng.below(2) == 0 {
        return Some(Operation::DeleteLog(media.entries[first_lost].0.epoch()));
    }
    Some(Operation::CutLog((media.entries.len() - first_lost) as u32))
}

/// What a step waits for.
fn goal(step: &PlanStep) -> String {
    match step {
        PlanStep::Write => "a write".into(),
        PlanStep::InSync(ids) => {
            format!("servers {} to be in sync", ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(","))
        }
        PlanStep::Reconfig(list) => format!("a reconfig to {list}"),
        PlanStep::RestartLeader => "a leader".into(),
        PlanStep::Give(_)
        | PlanStep::Wait(_)
        | PlanStep::Faults(_)
        | PlanStep::Foreign(..)
        | PlanStep::DeleteFile(_)
        | PlanStep::ShortenLog(_) => "a server".into(),
    }
}

fn serving(world: &World) -> BTreeSet<ServerId> {
    world.processes().iter().filter(|process| process.serves()).map(|process| process.id).collect()
}

/// A plan names only servers up to [`MACHINES`], and its world has them all.
fn process(world: &World, server: ServerId) -> &Process {
    &world.processes()[server.0 as usize - 1]
}
