//! Runs a scenario, one event or one step at a time.

use crate::compare::AnyWorld;
use crate::scenario::facts::Facts;
use crate::scenario::{Action, Condition, Extras, Run, RunAction, Scenario, Selector};
use crate::sim::command::Command;
use crate::sim::trace::{TraceEvent, TraceRecord};
use crate::sim::view::Place;
use crate::sim::{Stepped, WorldSpec};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;
use zebu_protocol::edition::Edition;
use zebu_protocol::id::ServerId;
use zebu_protocol::protocol_event::ProtocolEvent;
use zebu_protocol::state_hash::StateHash;
use zebu_protocol::time::Instant;

/// Why a scenario has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ScenarioError {
    /// The scenario's name.
    pub scenario: String,
    /// The number of the step, counted from 1.
    pub step: usize,
    /// A short description of the step.
    pub what: String,
    /// What is wrong.
    pub why: String,
}

impl fmt::Display for ScenarioError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "scenario {}, step {} ({}): {}", self.scenario, self.step, self.what, self.why)
    }
}
impl core::error::Error for ScenarioError {}

/// What [`Player::advance`] has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    /// The world executed one event.
    Event(Stepped),
    /// The step with this number (from 0) is done, without an event.
    StepDone(usize),
    /// The scenario has ended.
    Finished,
}

/// A running scenario. A clone is a checkpoint.
#[derive(Clone)]
pub struct Player {
    run: Arc<Run>,
    /// The same run, for [`Player::scenario`] and [`Player::extras`].
    parts: Arc<(Scenario, Extras)>,
    world: AnyWorld,
    position: usize,
    /// When the current step began, if it has.
    began: Option<Instant>,
    /// The number of events in the current step.
    events: u32,
    facts: Facts,
    records: Vec<TraceRecord>,
    digest: StateHash,
    /// Nothing names an edition, and nothing has happened yet.
    may_change_edition: bool,
}

impl Player {
    /// Starts at the beginning of the scenario.
    pub fn new(scenario: Scenario) -> Player {
        Player { may_change_edition: true, ..Player::with_extras(scenario, Extras::default()) }
    }

    /// Like [`Player::new`], for a scenario with a deployment or timed faults.
    pub fn with_extras(scenario: Scenario, extras: Extras) -> Player {
        let player = Player::of(Run::from_parts(scenario.clone(), &extras));
        Player { parts: Arc::new((scenario, extras)), ..player }
    }

    /// Starts at the beginning of a run.
    pub fn of(run: Run) -> Player {
        let mut world = run.setup().clone().with_spec(WorldSpec { trace: true, ..run.setup().spec().clone() }).world();
        if let AnyWorld::ZooKeeper(world) = &mut world
            && run.has_operator()
        {
            world.expect_operator();
        }

        Player {
            world,
            parts: Arc::new(run.to_parts()),
            run: Arc::new(run),
            position: 0,
            began: None,
            events: 0,
            facts: Facts::default(),
            records: Vec::new(),
            digest: StateHash::new(),
            may_change_edition: false,
        }
    }

    /// What it plays.
    pub fn run(&self) -> &Run {
        &self.run
    }

    pub(super) fn run_and_world(&mut self) -> (&mut Run, &AnyWorld) {
        (Arc::make_mut(&mut self.run), &self.world)
    }

    /// The run as a scenario.
    pub fn scenario(&self) -> &Scenario {
        &self.parts.0
    }

    /// What the scenario has besides.
    pub fn extras(&self) -> &Extras {
        &self.parts.1
    }

    /// The world.
    pub fn world(&self) -> &AnyWorld {
        &self.world
    }

    /// The world, to give it other commands. After that the scenario may take another course.
    pub fn world_mut(&mut self) -> &mut AnyWorld {
        self.may_change_edition = false;
        &mut self.world
    }

    /// The current or next step, counted from 0.
    pub fn position(&self) -> usize {
        self.position
    }

    /// The hash of all records so far. Equal runs have equal hashes on every target.
    pub fn trace_digest(&self) -> u64 {
        self.digest.finish()
    }

    /// The records since the last call.
    pub fn trace(&mut self) -> Vec<TraceRecord> {
        self.collect();
        core::mem::take(&mut self.records)
    }

    /// Executes one event of the world, or one step of the scenario that needs no event.
    ///
    /// # Errors
    /// A step can't be carried out, or its condition doesn't hold (in time).
    pub fn advance(&mut self) -> Result<Progress, ScenarioError> {
        let run = self.run.clone();
        let Some(step) = run.steps().get(self.position) else { return Ok(Progress::Finished) };
        let progress = self.carry_out(&step.what)?;
        self.collect();

        Ok(progress.unwrap_or_else(|| {
            (self.began, self.events) = (None, 0);
            self.position += 1;
            Progress::StepDone(self.position - 1)
        }))
    }

    /// Goes on with an action. `None` if that has completed it.
    fn carry_out(&mut self, action: &RunAction) -> Result<Option<Progress>, ScenarioError> {
        let began = *self.began.get_or_insert(self.world.now());
        let after = |ms: &u32| began + Duration::from_millis((*ms).into());

        match action {
            RunAction::Run { ms } => return Ok(self.event_until(after(ms))),
            RunAction::Events(count) if self.events < *count => {
                let stepped =
                    self.world.step().ok_or_else(|| self.error("the simulation has no more events".into()))?;
                self.events += 1;
                return Ok(Some(Progress::Event(stepped)));
            }
            // While it waits, a selector may match nothing yet.
            RunAction::Until { condition, within_ms } if self.holds(condition) != Ok(true) => {
                let late = |player: &mut Player| player.unmet(condition, format!("not reached within {within_ms} ms"));
                return self.event_until(after(within_ms)).map(Some).ok_or_else(|| late(self));
            }
            RunAction::Expect(condition) if !self.holds(condition)? => {
                return Err(self.unmet(condition, "does not hold".into()));
            }

            RunAction::Events(_) => {}
            RunAction::Until { condition, .. } | RunAction::Expect(condition) => self.note(condition, true),
            RunAction::Remember { name, server } => self.remember(name, server)?,
            RunAction::Give(command) => self.give(command)?,
            RunAction::Press(action) => self.commands(action)?.iter().try_for_each(|command| self.give(command))?,
            RunAction::Inject(_) | RunAction::EndFault(_) => {
                let result = action.fault_change().map_or(Ok(()), |change| self.world.change_faults(&change));
                result.map_err(|error| self.error(error.to_string()))?;
            }
        }
        Ok(None)
    }

    fn give(&mut self, command: &Command) -> Result<(), ScenarioError> {
        self.world.command(command).map_err(|error| self.error(error.to_string()))
    }

    fn remember(&mut self, name: &str, server: &Selector) -> Result<(), ScenarioError> {
        let found = self.resolve(server)?;
        let [one] = found.as_slice() else {
            return Err(self.error(format!("\"{server}\" matches {} servers instead of one", found.len())));
        };
        self.facts.remembered.insert(name.into(), *one);
        Ok(())
    }

    /// Runs to the end.
    ///
    /// A scenario in [`Player::new`] may have been written for an earlier release. If it fails with the present rules
    /// but breaks no invariant, and passes with earlier ones, then that run counts. [`Player::extras`] has its edition.
    ///
    /// # Errors
    /// Like [`Player::advance`].
    pub fn run_to_end(&mut self) -> Result<(), ScenarioError> {
        let may_repeat = self.may_change_edition && self.position == 0 && self.began.is_none();
        let result = self.run_remaining_steps();
        if result.is_ok() || !may_repeat || self.world.violated().is_some() {
            return result;
        }

        for edition in Edition::candidates_for_unnamed() {
            let mut earlier = Player::with_extras(self.scenario().clone(), Extras::default().in_edition(edition));
            if earlier.run_remaining_steps().is_ok() {
                *self = earlier;
                return Ok(());
            }
        }
        result
    }

    fn run_remaining_steps(&mut self) -> Result<(), ScenarioError> {
        while self.advance()? != Progress::Finished {}
        Ok(())
    }

    /// Executes an event that is due up to `end`; `None` if no event is due.
    fn event_until(&mut self, end: Instant) -> Option<Progress> {
        let stepped = self.world.step_within(Some(end));
        if stepped.is_none() {
            self.world.run_until(end);
        }
        stepped.map(Progress::Event)
    }

    fn holds(&mut self, condition: &Condition) -> Result<bool, ScenarioError> {
        self.collect();
        condition.holds(&self.world.view(), &self.facts).map_err(|why| self.error(why))
    }

    fn unmet(&mut self, condition: &Condition, why: String) -> ScenarioError {
        self.note(condition, false);
        self.error(why)
    }

    fn error(&self, why: String) -> ScenarioError {
        ScenarioError {
            scenario: self.run.name().into(),
            step: self.position + 1,
            what: self.run.steps().get(self.position).map(|s| s.what.to_string()).unwrap_or_default(),
            why,
        }
    }

    fn resolve(&self, selector: &Selector) -> Result<Vec<ServerId>, ScenarioError> {
        self.facts.resolve(selector, &self.world.view()).map_err(|why| self.error(why))
    }

    fn note(&mut self, condition: &Condition, met: bool) {
        self.collect();
        let event = TraceEvent::Expected { what: condition.to_string(), met };
        let record = TraceRecord { at: self.world.now(), event_number: self.world.events(), event };
        self.take_record(record);
    }

    fn collect(&mut self) {
        for record in self.world.trace() {
            self.take_record(record);
        }
    }

    fn take_record(&mut self, record: TraceRecord) {
        match &record.event {
            TraceEvent::Note { server, what: ProtocolEvent::Syncing { kind, .. } } => {
                self.facts.synced_by.entry(*server).or_default().push(*kind);
            }
            TraceEvent::WatchFired { path, .. } => self.facts.fired.push(path.clone()),
            TraceEvent::Delivered { to: Place::Server(id), kind, .. } => {
                let kinds = self.facts.handled.entry(*id).or_default();
                match kinds.get_mut(kind) {
                    Some(count) => *count += 1,
                    None => {
                        kinds.insert(kind.clone(), 1);
                    }
                }
            }
            TraceEvent::Started { server } => {
                self.facts.synced_by.remove(server);
            }
            _ => {}
        }
        self.digest.value(&record);
        self.records.push(record);
    }

    fn commands(&self, action: &Action) -> Result<Vec<Command>, ScenarioError> {
        let each = |selector: &Selector, f: &dyn Fn(ServerId) -> Command| -> Result<Vec<Command>, ScenarioError> {
            Ok(self.resolve(selector)?.into_iter().map(f).collect())
        };
        let pairs = |from: &Selector, to: &Selector, f: &dyn Fn(ServerId, ServerId) -> Command| {
            let (from, to) = (self.resolve(from)?, self.resolve(to)?);
            let mut commands = Vec::new();
            for a in &from {
                commands.extend(to.iter().filter(|b| *b != a).map(|b| f(*a, *b)));
            }
            Ok::<_, ScenarioError>(commands)
        };
        let one = |selector: &Selector| {
            let found = self.resolve(selector)?;
            found.first().copied().ok_or_else(|| self.error(format!("\"{selector}\" matches no server")))
        };
        Ok(match action {
            Action::Kill(s) => each(s, &|server| Command::Kill { server })?,
            Action::Restart(s) => each(s, &|server| Command::Restart { server })?,
            Action::Pause(s) => each(s, &|server| Command::Pause { server })?,
            Action::Resume(s) => each(s, &|server| Command::Resume { server })?,
            Action::Cut { from, to, both } => pairs(from, to, &|from, to| Command::Cut { from, to, both: *both })?,
            Action::Heal { from, to, both } => pairs(from, to, &|from, to| Command::Heal { from, to, both: *both })?,
            Action::Partition(groups) => {
                let groups = groups.iter().map(|g| self.resolve(g)).collect::<Result<Vec<_>, _>>()?;
                alloc::vec![Command::Partition { groups }]
            }
            Action::HealAll => alloc::vec![Command::HealAll],
            Action::Delay { from, to, ms } => pairs(from, to, &|from, to| Command::Delay { from, to, millis: *ms })?,
            Action::DiskDelay { server, ms } => each(server, &|server| Command::DiskDelay { server, millis: *ms })?,
            Action::DiskFail(s) => each(s, &|server| Command::DiskFail { server })?,
            Action::Damage { server, what } => each(server, &|server| Command::Damage { server, what: *what })?,
            Action::Connect { client, server } => {
                alloc::vec![Command::Connect { client: client.0, server: one(server)? }]
            }
            Action::Ask { client, line, via } => {
                let via = via.as_ref().map(one).transpose()?;
                alloc::vec![Command::Ask { client: client.0, line: line.clone(), via }]
            }
            Action::CloseSession(client) => alloc::vec![Command::CloseSession { client: client.0 }],
            Action::KillClient(client) => alloc::vec![Command::KillClient { client: client.0 }],
            Action::Break(rule) => alloc::vec![Command::Break { rule: *rule }],
            Action::Operate { server, what } => {
                each(server, &|server| Command::Operate { server, what: what.clone() })?
            }
            Action::Client(action) => action.commands(),
            Action::Fault(fault) => fault
                .faults(&self.world, &|selector| self.facts.resolve(selector, &self.world.view()))
                .map_err(|why| self.error(why))?
                .into_iter()
                .map(Command::Fault)
                .collect(),
        })
    }
}
