//! The result of a search, and its scenario.

use super::plan::{Plan, is_fault};
use super::words;
use crate::scenario::{ClientName, Condition, Extras, Scenario, Step, StepAction, Text};
use crate::sim::check::Rule;
use crate::sim::command::{ClientId, Command};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use zebu_protocol::error::ZkError;

/// One client has seen a znode. Nobody has deleted it, but a later client is told that it doesn't exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Harm {
    pub(super) path: String,
    pub(super) writer: ClientId,
    pub(super) reader: ClientId,
    /// The writer got the response to its write. Otherwise it has read the znode.
    pub(super) was_confirmed: bool,
}

impl Harm {
    /// What the clients were told.
    pub fn text(&self) -> Text {
        words::lost_write(&self.path, self.writer, self.reader, self.was_confirmed)
    }
}

/// A run that harms a client, or at least violates an invariant.
#[derive(Clone)]
pub struct Finding {
    pub(super) plan: Plan,
    pub(super) commands: Vec<(u32, Command)>,
    pub(super) end_ms: u32,
    /// The first violated invariant.
    pub(super) rule: Option<Rule>,
    pub(super) harm: Option<Harm>,
    pub(super) removed_faults: usize,
}

impl Finding {
    /// What a client sees in the end.
    pub fn harm(&self) -> Option<&Harm> {
        self.harm.as_ref()
    }

    /// What [`Finding::scenario`] must be played with.
    pub fn extras(&self) -> Extras {
        Extras::with_bug(self.plan.bug)
    }

    /// The commands, each with its time in milliseconds.
    pub fn commands(&self) -> &[(u32, Command)] {
        &self.commands
    }

    /// The number of faults. Each crashed server is one, and so is a partition. Repairs and requests don't count.
    pub fn faults(&self) -> usize {
        self.commands.iter().filter(|(_, command)| is_fault(command)).count()
    }

    /// The number of faults that the run had when it was found, and didn't need.
    pub fn removed_faults(&self) -> usize {
        self.removed_faults
    }

    /// A scenario that repeats the run and expects its result. Commands at the same time are one passage.
    pub fn scenario(&self) -> Scenario {
        let step = |what, note| Step { note, predict: None, textbook: None, what };
        let wait = |ms| (ms > 0).then(|| step(StepAction::Run { ms }, None));

        let (mut steps, mut now_ms) = (Vec::new(), 0);
        for passage in self.commands.chunk_by(|first, second| first.0 == second.0) {
            steps.extend(wait(passage[0].0 - now_ms));
            now_ms = passage[0].0;

            let mut note = Some(words::passage(passage));
            for (_, command) in passage {
                steps.push(step(StepAction::ExactCommand(command.clone()), note.take()));
            }
        }
        steps.extend(wait(self.end_ms - now_ms));
        steps.push(step(StepAction::Expect(self.result()), None));

        if let Some(harm) = &self.harm
            && let Some(last) = steps.iter_mut().rfind(|step| step.note.is_some())
        {
            last.note = Some(harm.text());
        }

        let (title, about) = (words::title(self.harm.is_some()), words::about(self.faults()));
        Scenario { name: "reduced-run".into(), title, about, world: self.plan.spec.clone(), challenge: None, steps }
    }

    fn result(&self) -> Condition {
        let with = Some(ZkError::NoNode.to_string());
        let missing = self.harm.as_ref().map(|harm| Condition::Refused { client: ClientName(harm.reader), with });
        let violation = self.rule.map(|rule| Condition::Broken(rule.name().into()));
        Condition::All(violation.into_iter().chain(missing).collect())
    }
}
