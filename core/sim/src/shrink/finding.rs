//! The result of a search, and the run that repeats it.

use super::plan::{Plan, is_fault};
use super::texts;
use crate::scenario::{ClientName, Condition, Run, RunAction, RunStep, Setup, Text};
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
        texts::lost_write(&self.path, self.writer, self.reader, self.was_confirmed)
    }
}

/// A run that harms a client, or at least violates an invariant.
#[derive(Clone)]
pub struct HarmfulRun {
    pub(super) plan: Plan,
    pub(super) commands: Vec<(u32, Command)>,
    pub(super) end_ms: u32,
    /// The first violated invariant.
    pub(super) rule: Option<Rule>,
    pub(super) harm: Option<Harm>,
    pub(super) removed_faults: usize,
}

impl HarmfulRun {
    /// What a client sees in the end.
    pub fn harm(&self) -> Option<&Harm> {
        self.harm.as_ref()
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

    /// A run that repeats the commands and expects their result. Commands at the same time are one passage.
    pub fn run(&self) -> Run {
        let mut steps = self.passages();
        steps.push(RunAction::Expect(self.result()).into());

        // The last passage is the read that shows the harm.
        if let Some(harm) = &self.harm
            && let Some(last) = steps.iter_mut().rfind(|step| step.note.is_some())
        {
            last.note = Some(harm.text());
        }

        let setup = Setup::new(self.plan.spec.clone()).with_bug(self.plan.bug);
        let title = texts::title(self.harm.is_some());
        Run::new(setup).named("reduced-run".into(), title, texts::about(self.faults())).with_steps(steps)
    }

    fn passages(&self) -> Vec<RunStep> {
        let mut steps = Vec::new();
        let mut now_ms = 0;

        for passage in self.commands.chunk_by(|first, second| first.0 == second.0) {
            let (at_ms, _) = passage[0];
            if at_ms > now_ms {
                steps.push(RunAction::Run { ms: at_ms - now_ms }.into());
            }
            now_ms = at_ms;

            let mut note = Some(texts::passage(passage));
            for (_, command) in passage {
                steps.push(RunStep { note: note.take(), ..RunAction::Give(command.clone()).into() });
            }
        }

        if self.end_ms > now_ms {
            steps.push(RunAction::Run { ms: self.end_ms - now_ms }.into());
        }
        steps
    }

    fn result(&self) -> Condition {
        let with = Some(ZkError::NoNode.to_string());
        let missing = self.harm.as_ref().map(|harm| Condition::Refused { client: ClientName(harm.reader), with });
        let violation = self.rule.map(|rule| Condition::Broken(rule.name().into()));
        Condition::All(violation.into_iter().chain(missing).collect())
    }
}
