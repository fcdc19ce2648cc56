//! What a scenario has for a class besides its explanations: questions, challenges, and notes on where textbooks are
//! less exact than the code.

use crate::scenario::facts::Facts;
use crate::scenario::{Condition, Text};
use crate::sim::command::{Command, Operation};
use crate::sim::fault::Fault;
use crate::sim::view::WorldView;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// A question before a step. It can be skipped.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Question {
    /// The question.
    pub question: Text,
    /// The possible answers.
    pub choices: Vec<Text>,
    /// The index in `choices` of the right answer.
    pub answer: usize,
    /// The explanation.
    pub because: Text,
}

impl Question {
    /// The right answer; `None` if it is not among the choices.
    pub fn right_choice(&self) -> Option<&Text> {
        self.choices.get(self.answer)
    }
}

/// A difference between textbooks and the code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Textbook {
    /// What textbooks say.
    pub says: Text,
    /// What the code does.
    pub does: Text,
}

/// A goal that the user can try to reach.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Challenge {
    /// The goal in words.
    pub goal: Text,
    /// The condition of the goal.
    pub reached: Condition,
    /// Why the goal can't be reached, or how it is reached, for users who have given up.
    pub proof: Text,
    /// The faults that users may cause; without them, all. Requests of clients and repairs are always allowed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allowed: Vec<AllowedFault>,
}

/// A group of faults that an exercise allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AllowedFault {
    /// Killing servers.
    Kill,
    /// Pausing servers.
    Pause,
    /// Cutting links.
    Cut,
    /// Making links slow or unsteady.
    Delay,
    /// Holding, delaying or dropping single messages.
    Message,
    /// Slow, full, failing or damaged disks.
    Disk,
    /// Clocks and timers.
    Clock,
    /// Killing or pausing clients, and cutting them off.
    Client,
    /// Random faults.
    Random,
    /// Breaking a rule of the protocol.
    Rule,
}

impl AllowedFault {
    /// The group of a command; `None` if the command is no fault.
    fn of(command: &Command) -> Option<AllowedFault> {
        match command {
            Command::Kill { .. } => Some(AllowedFault::Kill),
            Command::Pause { .. } => Some(AllowedFault::Pause),
            Command::Cut { .. } | Command::Partition { .. } | Command::Reset { .. } => Some(AllowedFault::Cut),
            Command::Delay { .. } => Some(AllowedFault::Delay),
            Command::Operate { what: Operation::TakeClient(_), .. } => Some(AllowedFault::Client),
            Command::DiskDelay { .. } | Command::DiskFail { .. } | Command::Damage { .. } | Command::Operate { .. } => {
                Some(AllowedFault::Disk)
            }
            Command::KillClient { .. } | Command::CutClient { .. } | Command::PauseClient { .. } => {
                Some(AllowedFault::Client)
            }
            Command::Break { .. } => Some(AllowedFault::Rule),
            Command::Fault(fault) => match fault {
                Fault::Unsteady { .. } => Some(AllowedFault::Delay),
                Fault::Message { .. } | Fault::NextMessage(_) => Some(AllowedFault::Message),
                Fault::Timer { .. } | Fault::ClockJump { .. } | Fault::ClockRate { .. } => Some(AllowedFault::Clock),
                Fault::LoseTail { .. } | Fault::DiskFull { full: true, .. } => Some(AllowedFault::Disk),
                Fault::Random { .. } => Some(AllowedFault::Random),
                Fault::DiskFull { full: false, .. } | Fault::ForgetRules | Fault::StopRandom => None,
            },
            Command::Restart { .. }
            | Command::Resume { .. }
            | Command::Heal { .. }
            | Command::HealAll
            | Command::HealClient { .. }
            | Command::ResumeClient { .. }
            | Command::Connect { .. }
            | Command::CloseSession { .. }
            | Command::Ask { .. }
            | Command::RunRecipe { .. }
            | Command::ControlRecipe { .. }
            | Command::NewServer
            | Command::Reconfig { .. }
            | Command::ReplaceMembers { .. } => None,
        }
    }
}

impl Challenge {
    /// Whether the goal is reached. It isn't if its condition names a server or client that doesn't exist.
    pub fn is_reached(&self, view: &WorldView) -> bool {
        self.reached.holds(view, &Facts::default()).unwrap_or(false)
    }

    /// Whether users may give this command.
    pub fn allows(&self, command: &Command) -> bool {
        self.allowed.is_empty() || AllowedFault::of(command).is_none_or(|fault| self.allowed.contains(&fault))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_protocol::id::ServerId;

    #[test]
    fn an_exercise_allows_its_faults_and_every_repair() {
        let server = ServerId(1);
        let challenge = |allowed: &[AllowedFault]| Challenge {
            goal: Text::default(),
            reached: Condition::Safe,
            proof: Text::default(),
            allowed: allowed.to_vec(),
        };
        let (any, cuts) = (challenge(&[]), challenge(&[AllowedFault::Cut]));
        let partition = Command::Partition { groups: Vec::new() };
        for (command, allowed) in [
            (Command::Kill { server }, false),
            (Command::Restart { server }, true),
            (partition, true),
            (Command::Fault(Fault::DiskFull { server, full: true }), false),
            (Command::Fault(Fault::DiskFull { server, full: false }), true),
            (Command::Break { rule: None }, false),
        ] {
            assert!(any.allows(&command));
            assert_eq!(cuts.allows(&command), allowed, "{command}");
        }
    }
}
