//! Plays a [`Run`], one event or one step at a time.

mod roles;

use crate::compare::AnyWorld;
use crate::scenario::facts::Facts;
use crate::scenario::{Action, Condition, Run, RunAction, Selector};
use crate::sim::command::Command;
use crate::sim::timed_fault::FaultChange;
use crate::sim::trace::{TraceEvent, TraceRecord};
use crate::sim::view::Place;
use crate::sim::{Stepped, WorldSpec};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;
use roles::Roles;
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
    world: AnyWorld,
    position: usize,
    /// When the current step began, if it has.
    began: Option<Instant>,
    /// The number of events in the current step.
    events: u32,
    facts: Facts,
    records: Vec<TraceRecord>,
    digest: StateHash,
}

impl Player {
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
            run: Arc::new(run),
            position: 0,
            began: None,
            events: 0,
            facts: Facts::default(),
            records: Vec::new(),
            digest: StateHash::new(),
        }
    }

    /// What it plays.
    pub fn run(&self) -> &Run {
        &self.run
    }

    pub(super) fn run_and_world(&mut self) -> (&mut Run, &AnyWorld) {
        (Arc::make_mut(&mut self.run), &self.world)
    }

    /// The world.
    pub fn world(&self) -> &AnyWorld {
        &self.world
    }

    /// The world, to give it other commands. After that the scenario may take another course.
    pub fn world_mut(&mut self) -> &mut AnyWorld {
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
        let stepped = self.carry_out(&step.what)?;
        self.collect();

        Ok(match stepped {
            Some(stepped) => Progress::Event(stepped),
            None => self.finish_step(),
        })
    }

    fn finish_step(&mut self) -> Progress {
        let done = self.position;
        self.position += 1;
        self.began = None;
        self.events = 0;
        Progress::StepDone(done)
    }

    /// Goes on with an action. Returns the event that this took, or `None` if the action is complete.
    fn carry_out(&mut self, action: &RunAction) -> Result<Option<Stepped>, ScenarioError> {
        let began = *self.began.get_or_insert(self.world.now());

        match action {
            RunAction::Run { ms } => return Ok(self.event_within(began, *ms)),
            RunAction::Events(count) => return self.count_event(*count),
            RunAction::Until { condition, within_ms } => return self.wait_for(condition, began, *within_ms),

            RunAction::Expect(condition) => self.expect(condition)?,
            RunAction::Remember { name, server } => self.remember(name, server)?,
            RunAction::Give(command) => self.give(command)?,
            RunAction::Press(action) => self.give_by_role(action)?,
            RunAction::Inject(fault) => self.change_faults(&FaultChange::Inject(fault.clone()))?,
            RunAction::EndFault(index) => self.change_faults(&FaultChange::EndFault(*index))?,
        }
        Ok(None)
    }

    fn count_event(&mut self, count: u32) -> Result<Option<Stepped>, ScenarioError> {
        if self.events >= count {
            return Ok(None);
        }

        let stepped = self.world.step().ok_or_else(|| self.error("the simulation has no more events".into()))?;
        self.events += 1;
        Ok(Some(stepped))
    }

    fn wait_for(&mut self, condition: &Condition, began: Instant, ms: u32) -> Result<Option<Stepped>, ScenarioError> {
        // An error doesn't end the wait: a selector may match nothing yet.
        if self.holds(condition) == Ok(true) {
            self.note(condition, true);
            return Ok(None);
        }

        match self.event_within(began, ms) {
            Some(stepped) => Ok(Some(stepped)),
            None => Err(self.unmet(condition, format!("not reached within {ms} ms"))),
        }
    }

    fn expect(&mut self, condition: &Condition) -> Result<(), ScenarioError> {
        if !self.holds(condition)? {
            return Err(self.unmet(condition, "does not hold".into()));
        }

        self.note(condition, true);
        Ok(())
    }

    fn change_faults(&mut self, change: &FaultChange) -> Result<(), ScenarioError> {
        self.world.change_faults(change).map_err(|error| self.error(error.to_string()))
    }

    fn give_by_role(&mut self, action: &Action) -> Result<(), ScenarioError> {
        // All servers are chosen first, because a command may change their roles.
        let roles = Roles { world: &self.world, facts: &self.facts };
        let commands = roles.commands(action).map_err(|why| self.error(why))?;

        for command in &commands {
            self.give(command)?;
        }
        Ok(())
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
    /// # Errors
    /// Like [`Player::advance`].
    pub fn run_to_end(&mut self) -> Result<(), ScenarioError> {
        while self.advance()? != Progress::Finished {}
        Ok(())
    }

    /// Executes an event that is due within `ms` of `began`. If there is none, the rest of that time passes.
    fn event_within(&mut self, began: Instant, ms: u32) -> Option<Stepped> {
        let end = began + Duration::from_millis(ms.into());
        let stepped = self.world.step_within(Some(end));
        if stepped.is_none() {
            self.world.run_until(end);
        }
        stepped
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
            what: self.run.steps().get(self.position).map_or_default(|s| s.what.to_string()),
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
            TraceEvent::Delivered { to: Place::Server(id), message, .. } => {
                let kind = message.kind.name();
                let kinds = self.facts.handled.entry(*id).or_default();
                match kinds.get_mut(kind) {
                    Some(count) => *count += 1,
                    None => {
                        kinds.insert(kind.into(), 1);
                    }
                }
            }
            TraceEvent::Started { server } => {
                self.facts.synced_by.remove(server);
            }
            _ => {}
        }
        self.digest.value(&(record.event_number, record.to_string()));
        self.records.push(record);
    }
}
