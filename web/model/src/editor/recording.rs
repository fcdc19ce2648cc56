//! The run of a draft, and how it is divided at any moment without changing what happens. A moment counts events and
//! finished steps, as on the timeline.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use zebu_core::scenario::{Condition, Player, Progress, Run, RunAction, RunStep, Setup};
use zebu_core::time::Instant;
use zebu_scenario_file::{edition, setup};

/// A world and what is done to it. After the last action, time goes on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "Stored", into = "Stored")]
pub struct Recording {
    pub setup: Setup,
    pub actions: Vec<RunAction>,
    /// The moment up to which the timeline is filled.
    pub end: u64,
    /// Whether it counts the events of the rules of 0.1.0, and has yet to be refitted.
    pub has_earlier_rules: bool,
}

/// A recording as the browser keeps it.
#[derive(Serialize, Deserialize)]
struct Stored {
    world: Value,
    #[serde(default)]
    extras: Value,
    actions: Vec<RunAction>,
    end: u64,
}

impl From<Recording> for Stored {
    fn from(recording: Recording) -> Stored {
        let mut extras = json!({});
        setup::write(&recording.setup, &mut extras);
        Stored { world: setup::own_settings(&recording.setup), extras, actions: recording.actions, end: recording.end }
    }
}

impl TryFrom<Stored> for Recording {
    type Error = String;

    fn try_from(Stored { world, extras, actions, end }: Stored) -> Result<Recording, String> {
        // By way of text, so that the lab has only one reader for this type.
        let spec = serde_json::from_str(&world.to_string()).map_err(|error| error.to_string())?;
        let setup = setup::read(spec, &extras, "").map_err(|problem| problem.path().to_owned())?;

        let has_earlier_rules = setup.spec().protocol.is_zookeeper() && edition::is_earlier_recording(&extras, &world);
        Ok(Recording { setup, actions, end, has_earlier_rules })
    }
}

impl Recording {
    pub fn new(setup: Setup, actions: Vec<RunAction>, end: u64) -> Recording {
        Recording { setup, actions, end, has_earlier_rules: false }
    }

    /// A run without words and without an end.
    pub fn script(&self) -> Player {
        let actions = self.actions.iter().cloned().chain([RunAction::Events(u32::MAX)]);
        Player::of(Run::new(self.setup.clone()).with_steps(actions.map(RunStep::from).collect()))
    }

    /// Replaces all that follows `moment` by commands. Returns whether other commands were removed.
    pub fn continue_with(&mut self, moment: u64, commands: &[(u64, RunAction)]) -> bool {
        let mut cutter = Cutter::new(self);
        let kept = cutter.part_up_to(moment, true);
        let finished = cutter.player.position();
        let is_command = |action: &RunAction| {
            matches!(action, RunAction::Press(_) | RunAction::Give(_)) || action.fault_change().is_some()
        };
        let removes = self.actions.iter().skip(finished).any(is_command);

        self.actions = kept;
        self.actions.extend(commands.iter().map(|(_, command)| command.clone()));
        self.end = moment + (self.actions.len() - finished) as u64;
        removes
    }

    /// The actions up to each of these rising moments.
    pub fn divide(&self, ends: &[u64]) -> Vec<Vec<RunAction>> {
        let mut cutter = Cutter::new(self);
        let mut parts: Vec<_> = ends.iter().map(|end| cutter.part_up_to(*end, Some(end) == ends.last())).collect();

        // `zebu scenario run` fails on a broken invariant, unless the file expects it.
        let broken = cutter.player.world().view().checks.into_iter().find(|check| check.broken.is_some());
        if let Some((last, check)) = parts.last_mut().zip(broken) {
            last.push(RunAction::Expect(Condition::Broken(String::from(&*check.name))));
        }
        parts
    }
}

/// Plays a recording, and hands out its actions part by part.
struct Cutter {
    player: Player,
    moment: u64,
    /// When the current step began.
    began: Instant,
    /// Its events that are in no part yet.
    events: u32,
    /// Its milliseconds that are in earlier parts.
    spent_ms: u32,
}

impl Cutter {
    fn new(recording: &Recording) -> Cutter {
        Cutter { player: recording.script(), moment: 0, began: Instant(0), events: 0, spent_ms: 0 }
    }

    fn part_up_to(&mut self, end: u64, is_last: bool) -> Vec<RunAction> {
        let mut part = Vec::new();
        while self.moment < end {
            match self.player.advance() {
                Ok(Progress::Event(_)) => self.events += 1,
                Ok(Progress::StepDone(index)) => part.push(self.rest_of_step(index)),
                // The timeline ends here too.
                Ok(Progress::Finished) | Err(_) => break,
            }
            self.moment += 1;
        }

        if self.events > 0 {
            part.push(self.beginning_of_step(is_last));
        }
        part
    }

    fn rest_of_step(&mut self, index: usize) -> RunAction {
        let rest = match &self.player.run().steps()[index].what {
            RunAction::Run { ms } => RunAction::Run { ms: ms.saturating_sub(self.spent_ms) },
            RunAction::Events(_) => RunAction::Events(self.events),
            other => other.clone(),
        };
        (self.began, self.events, self.spent_ms) = (self.player.world().now(), 0, 0);
        rest
    }

    fn beginning_of_step(&mut self, is_last: bool) -> RunAction {
        let events = std::mem::take(&mut self.events);
        let step = self.player.run().steps().get(self.player.position());
        let is_timed = step.is_some_and(|step| matches!(step.what, RunAction::Run { .. }));
        if !is_timed || (is_last && self.spent_ms == 0) {
            return RunAction::Events(events);
        }

        // The rest must end at the same instant as before, so this part ends at a whole millisecond.
        let passed = u32::try_from((self.player.world().now().0 - self.began.0).div_ceil(1000)).unwrap_or(u32::MAX);
        RunAction::Run { ms: passed - std::mem::replace(&mut self.spent_ms, passed) }
    }
}
