//! A run as data: its setup, what is done, and what is said about it. Scenarios, lessons, puzzles, experiments and
//! recordings all become one, and a [`Player`](super::Player) plays it.

use crate::scenario::anchor::Anchor;
use crate::scenario::setup::Setup;
use crate::scenario::{Action, Challenge, Condition, Question, Selector, Text, Textbook};
use crate::sim::command::Command;
use crate::sim::timed_fault::{FaultChange, FaultSpec};
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use serde::{Deserialize, Serialize};

/// A setup and the steps that follow it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Run {
    name: String,
    title: Text,
    about: Text,
    setup: Setup,
    challenge: Option<Challenge>,
    steps: Vec<RunStep>,
}

/// An action, with the words of the passage that it begins.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct RunStep {
    /// Begins a passage. The lab shows this text after the passage, to say what has happened.
    pub note: Option<Text>,
    /// A question that is shown before the step.
    pub predict: Option<Question>,
    /// A note on a difference between textbooks and the code.
    pub textbook: Option<Textbook>,
    /// The picture of the passage, as JSON. It doesn't change the run.
    pub show: Option<String>,
    /// Where a step that counts events has ended.
    pub anchor: Option<Anchor>,
    /// What the step does.
    pub what: RunAction,
}

/// What a step does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
#[non_exhaustive]
pub enum RunAction {
    /// Let simulated time pass.
    Run { ms: u32 },
    /// Run until a condition holds. The step fails after this simulated time.
    Until { condition: Condition, within_ms: u32 },
    /// A condition must hold now.
    Expect(Condition),
    /// Give a server a name, so that later steps can refer to it as `$name`, whatever its role is then.
    Remember { name: String, server: Selector },
    /// Give commands to servers that are chosen by their role, such as "kill the leader". Files call this `press`, like
    /// a button of the lab.
    Press(Action),
    /// Run this number of events.
    Events(u32),
    /// Give exactly this command, which names servers by their ids. Recorded and reduced runs use it.
    Give(Command),
    /// Schedule a fault with a duration.
    Inject(FaultSpec),
    /// End or cancel the fault with this index in [`World::timed_faults`](crate::sim::World::timed_faults).
    EndFault(usize),
}

impl Run {
    /// A run without a name and without steps.
    pub fn new(setup: Setup) -> Run {
        Run { setup, ..Run::default() }
    }

    /// The same with a stable name, a title and a short description.
    #[must_use]
    pub fn named(self, name: String, title: Text, about: Text) -> Run {
        Run { name, title, about, ..self }
    }

    /// The same with another setup.
    #[must_use]
    pub fn with_setup(self, change: impl FnOnce(Setup) -> Setup) -> Run {
        Run { setup: change(self.setup), ..self }
    }

    /// The same with a goal that the user can try to reach after the last step.
    #[must_use]
    pub fn with_challenge(self, challenge: Option<Challenge>) -> Run {
        Run { challenge, ..self }
    }

    /// The same with other steps.
    #[must_use]
    pub fn with_steps(self, steps: Vec<RunStep>) -> Run {
        Run { steps, ..self }
    }

    /// Its stable name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Its title.
    pub fn title(&self) -> &Text {
        &self.title
    }

    /// Its short description.
    pub fn about(&self) -> &Text {
        &self.about
    }

    /// What it begins with.
    pub fn setup(&self) -> &Setup {
        &self.setup
    }

    /// The goal of a puzzle.
    pub fn challenge(&self) -> Option<&Challenge> {
        self.challenge.as_ref()
    }

    /// Its steps.
    pub fn steps(&self) -> &[RunStep] {
        &self.steps
    }

    /// Its steps, to change them.
    pub fn steps_mut(&mut self) -> &mut [RunStep] {
        &mut self.steps
    }

    pub(super) fn insert_step(&mut self, index: usize, step: RunStep) {
        self.steps.insert(index, step);
    }

    /// Whether it expects an invariant to be violated.
    pub fn breaks_a_rule(&self) -> bool {
        fn breaks(condition: &Condition) -> bool {
            match condition {
                Condition::All(all) => all.iter().any(breaks),
                Condition::Broken(_) => true,
                _ => false,
            }
        }
        self.steps.iter().any(|step| match &step.what {
            RunAction::Expect(condition) | RunAction::Until { condition, .. } => breaks(condition),
            _ => false,
        })
    }

    pub(super) fn has_operator(&self) -> bool {
        let mut actions = self.steps.iter().map(|step| &step.what);
        actions.any(|action| match action {
            RunAction::Press(Action::Operate { what, .. }) | RunAction::Give(Command::Operate { what, .. }) => {
                what.needs_operator()
            }
            _ => false,
        })
    }
}

impl From<RunAction> for RunStep {
    /// A step without words.
    fn from(what: RunAction) -> RunStep {
        RunStep { note: None, predict: None, textbook: None, show: None, anchor: None, what }
    }
}

impl From<Command> for RunAction {
    fn from(command: Command) -> RunAction {
        RunAction::Give(command)
    }
}

impl From<FaultChange> for RunAction {
    fn from(command: FaultChange) -> RunAction {
        match command {
            FaultChange::Inject(fault) => RunAction::Inject(fault),
            FaultChange::EndFault(index) => RunAction::EndFault(index),
        }
    }
}

impl RunAction {
    /// The command for [`AnyWorld::change_faults`](crate::compare::AnyWorld::change_faults), if it is one.
    pub fn fault_change(&self) -> Option<FaultChange> {
        match self {
            RunAction::Inject(fault) => Some(FaultChange::Inject(fault.clone())),
            RunAction::EndFault(index) => Some(FaultChange::EndFault(*index)),
            _ => None,
        }
    }
}

impl fmt::Display for RunAction {
    /// A short description, for errors and lists.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RunAction::Run { ms } => write!(f, "run {ms} ms"),
            RunAction::Until { condition, within_ms } => write!(f, "until {condition}, within {within_ms} ms"),
            RunAction::Expect(condition) => write!(f, "expect {condition}"),
            RunAction::Remember { name, server } => write!(f, "remember {server} as ${name}"),
            RunAction::Press(action) => action.fmt(f),
            RunAction::Events(count) => write!(f, "{count} events"),
            RunAction::Give(command) => command.fmt(f),
            RunAction::Inject(fault) => fault.fmt(f),
            RunAction::EndFault(index) => FaultChange::EndFault(*index).fmt(f),
        }
    }
}
