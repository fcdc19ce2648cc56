//! Plays a plan, and judges it by what its clients are told.

use super::finding::{Harm, HarmfulRun};
use super::plan::{Plan, PlannedMove, Wait};
use crate::sim::check::Rule;
use crate::sim::command::{ClientId, Command};
use crate::sim::{World, WorldSpec};
use alloc::format;
use alloc::vec::Vec;
use zebu_protocol::config::BrokenRule;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::ServerState;
use zebu_stream::message::Operation;

/// The ticks that an election may take after a server has noticed that it needs one.
const ELECTION_TICKS: u32 = 8;

/// The ticks that a request may take.
const REQUEST_TICKS: u32 = 3;

/// Scenario files name clients by letters.
const NAMED_CLIENTS: u32 = 26;

/// What a run must show.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Goal {
    LostWrite,
    Violation(Rule),
}

/// A run under way. Commands are given at whole milliseconds, so that a scenario file can repeat it.
#[derive(Clone)]
pub(super) struct ShrinkTrial {
    pub world: World,
    /// The moves that had an effect.
    pub played: Plan,
    commands: Vec<(u32, Command)>,
    goal: Goal,
}

impl ShrinkTrial {
    pub fn of(mut plan: Plan, goal: Goal) -> ShrinkTrial {
        let world = World::new(WorldSpec { trace: false, ..plan.spec.clone() }).with_bug(plan.bug);
        let moves = core::mem::take(&mut plan.moves);

        let mut trial = ShrinkTrial { world, played: plan, commands: Vec::new(), goal };
        for next in moves {
            match next {
                PlannedMove::Give(command) => trial.give(command),
                PlannedMove::Wait(wait) => trial.wait(wait),
            }
        }
        trial
    }

    /// Leaves out a command that is refused, such as the restart after a crash that was removed.
    pub fn give(&mut self, command: Command) {
        if !self.has_wanted_violation() && self.world.command(&command).is_ok() {
            self.commands.push((self.now_ms(), command.clone()));
            self.played.moves.push(PlannedMove::Give(command));
        }
    }

    pub fn wait(&mut self, wait: Wait) {
        let began = self.world.now();
        let WorldSpec { tick_ms, sync_limit, .. } = self.played.spec;
        let (election_ms, request_ms) = (tick_ms * (sync_limit + ELECTION_TICKS), tick_ms * REQUEST_TICKS);

        match &wait {
            Wait::Millis(millis) => self.run(*millis, &|_| false),
            Wait::Serving(group) => self.run(election_ms, &|world| {
                world.leader().is_some_and(|leader| group.contains(&leader))
                    && group.iter().all(|id| serves_with_leader(world, *id))
            }),
            Wait::Epoch(id) => {
                let before = self.world.processes().stored_epoch(*id);
                self.run(election_ms, &|world| world.processes().stored_epoch(*id) > before);
            }
            Wait::Proposal(id) => {
                let last = |world: &World| {
                    world.processes().running_server(*id).map(|server| server.peer().state().history.last())
                };
                let before = last(&self.world);
                self.run(request_ms, &|world| last(world) != before);
            }
            Wait::Answer(client) => self.run(request_ms, &|world| world.open_requests(*client) == 0),
        }

        if self.world.now() > began {
            self.played.moves.push(PlannedMove::Wait(wait));
        }
    }

    fn run(&mut self, limit_ms: u32, is_done: &dyn Fn(&World) -> bool) {
        // A scenario can't wait for less than a millisecond.
        let earliest_ms = self.now_ms() + 1;
        let limit = instant(self.now_ms() + limit_ms);
        while self.world.now() < limit
            && !is_done(&self.world)
            && !self.has_wanted_violation()
            && !self.may_reuse_zxid()
        {
            if self.world.step_within(Some(limit)).is_none() {
                return self.world.run_until(limit);
            }
            self.world.run_until(instant(self.now_ms().max(earliest_ms)));
        }
    }

    fn now_ms(&self) -> u32 {
        self.world.now().0.div_ceil(1000) as u32
    }

    fn has_wanted_violation(&self) -> bool {
        self.world.checks().first().is_some_and(|(rule, _)| self.goal == Goal::Violation(rule))
    }

    /// A leader that ignores epochs may begin one that its log has already. An assertion of the log would then end the
    /// program, so the run stops before.
    fn may_reuse_zxid(&self) -> bool {
        let mut peers =
            self.world.server_ids().filter_map(|id| Some(self.world.processes().running_server(id)?.peer()));
        self.goal == Goal::LostWrite
            && self.played.spec.broken == Some(BrokenRule::IgnoreEpoch)
            && peers.any(|peer| {
                peer.server_state() != ServerState::Following
                    && peer.state().history.last().epoch() > peer.state().current
            })
    }

    /// The run so far, if it has reached its goal.
    pub fn finding(&self) -> Option<HarmfulRun> {
        match self.goal {
            Goal::Violation(_) => self.has_wanted_violation().then(|| self.conclude(self.played.clone(), None)),
            Goal::LostWrite => self.lost_write(),
        }
    }

    /// Lets a new client read a znode that the writer has seen. Opening a session is a write, so it isn't stale.
    fn lost_write(&self) -> Option<HarmfulRun> {
        let (server, writer) = (self.world.leader()?, self.played.writer);
        let tree = &self.world.processes().running_server(server)?.store().0.tree;
        let successes = self.world.transcript(writer).filter_map(|entry| entry.confirmed());
        let (operation, path) =
            successes.filter_map(|request| request.operation().zip(request.path())).find(|(operation, path)| {
                matches!(operation, Operation::Create | Operation::Get) && tree.get(path).is_none()
            })?;
        let reader = (0..NAMED_CLIENTS).map(ClientId).find(|id| *id != writer && self.world.client_is_over(*id))?;

        let mut trial = self.clone();
        trial.give(Command::Connect { client: reader, server });
        trial.give(Command::Ask { client: reader, line: format!("get {path}"), via: None });
        trial.wait(Wait::Answer(reader));

        let error = trial.world.transcript(reader).last()?.response()?.error()?;
        let harm = Harm { path: path.into(), writer, reader, was_confirmed: operation == Operation::Create };
        (error == ZkError::NoNode).then(|| trial.conclude(self.played.clone(), Some(harm)))
    }

    fn conclude(&self, plan: Plan, harm: Option<Harm>) -> HarmfulRun {
        let rule = self.world.checks().first().map(|(rule, _)| rule);
        HarmfulRun { plan, commands: self.commands.clone(), end_ms: self.now_ms(), rule, harm, removed_faults: 0 }
    }
}

fn instant(millis: u32) -> Instant {
    Instant(u64::from(millis) * 1000)
}

fn serves_with_leader(world: &World, id: ServerId) -> bool {
    let epoch = |id| Some(world.processes().running_server(id)?.service().serving()?.epoch);
    epoch(id) == world.leader().and_then(epoch)
}
