//! What somebody does to a run.

use serde::de::{DeserializeOwned, Error};
use serde::{Deserialize, Deserializer, Serialize};
use zebu_core::scenario::{Extras, Step, StepAction};
use zebu_core::sim::command::Command;
use zebu_core::sim::timed_fault::FaultCommand;
use zebu_scenario_file::extras::is_fault_command;

/// A command of the core or the action of a step, or else one about timed faults, for which they have no variant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum Intervention<T = Command> {
    Plain(T),
    Timed(FaultCommand),
}

impl Intervention {
    /// The action of the step that repeats it.
    pub fn recorded(&self) -> Intervention<StepAction> {
        match self.clone() {
            Intervention::Plain(command) => Intervention::Plain(StepAction::ExactCommand(command)),
            Intervention::Timed(command) => Intervention::Timed(command),
        }
    }
}

impl Intervention<StepAction> {
    /// What the step with this index does.
    pub fn of_step(index: usize, step: &Step, extras: &Extras) -> Self {
        extras.fault_step(index).cloned().map_or_else(|| Intervention::Plain(step.what.clone()), Intervention::Timed)
    }

    /// Adds it to a scenario, as a step without words.
    pub fn append_to(self, steps: &mut Vec<Step>, extras: &mut Extras) {
        let what = match self {
            Intervention::Plain(action) => action,
            Intervention::Timed(command) => {
                extras.fault_steps.push((steps.len(), command));
                StepAction::Events(0)
            }
        };
        steps.push(Step { note: None, predict: None, textbook: None, what });
    }
}

impl From<Command> for Intervention {
    fn from(command: Command) -> Intervention {
        Intervention::Plain(command)
    }
}

/// By way of text: a derived reader would add a second reader of each command to the lab.
impl<'de, T: DeserializeOwned> Deserialize<'de> for Intervention<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = serde_json::Value::deserialize(deserializer)?;
        let read = match is_fault_command(&json) {
            true => serde_json::from_str(&json.to_string()).map(Intervention::Timed),
            false => serde_json::from_str(&json.to_string()).map(Intervention::Plain),
        };
        read.map_err(D::Error::custom)
    }
}
