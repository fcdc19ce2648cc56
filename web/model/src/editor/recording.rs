//! The run of a draft, and how it is divided at any moment without changing what happens. A moment counts events and
//! finished steps, as on the timeline.

use crate::history::intervention::Intervention::{self, Plain, Timed};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use serde_json::{Value, json};
use zebu_core::scenario::{Condition, Extras, Player, Progress, Scenario, StepAction, Text};
use zebu_core::sim::WorldSpec;
use zebu_core::time::Instant;
use zebu_scenario_file::extras;

/// The last moment that can be edited. Each command replays the recording, and the page waits for that.
pub const LONGEST: u64 = 30_000;

/// A world and what is done to it. After the last action, time goes on.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Recording {
    pub world: WorldSpec,
    /// Without timed faults, which are among the actions.
    #[serde(default, serialize_with = "write_extras", deserialize_with = "read_extras")]
    pub extras: Extras,
    pub actions: Vec<Intervention<StepAction>>,
    /// The moment up to which the timeline is filled.
    pub end: u64,
}

impl Recording {
    /// A scenario without words and without an end.
    pub fn script(&self) -> Player {
        let (mut steps, mut extras) = (Vec::new(), self.extras.clone());
        for action in self.actions.iter().cloned().chain([Plain(StepAction::Events(u32::MAX))]) {
            action.append_to(&mut steps, &mut extras);
        }

        let (name, title, about) = (String::new(), Text::default(), Text::default());
        Player::with_extras(Scenario { name, title, about, world: self.world.clone(), challenge: None, steps }, extras)
    }

    /// Replaces all that follows `moment` by commands. Returns whether other commands were removed.
    pub fn continue_with(&mut self, moment: u64, commands: &[(u64, Intervention)]) -> bool {
        let mut cutter = Cutter::new(self);
        let kept = cutter.part_up_to(moment, true);
        let finished = cutter.player.position();
        let mut removed = self.actions.iter().skip(finished);
        let removes = removed
            .any(|action| matches!(action, Timed(_) | Plain(StepAction::Command(_) | StepAction::ExactCommand(_))));

        self.actions = kept;
        self.actions.extend(commands.iter().map(|(_, command)| command.recorded()));
        self.end = moment + (self.actions.len() - finished) as u64;
        removes
    }

    /// The actions up to each of these rising moments.
    pub fn divide(&self, ends: &[u64]) -> Vec<Vec<Intervention<StepAction>>> {
        let mut cutter = Cutter::new(self);
        let mut parts: Vec<_> = ends.iter().map(|end| cutter.part_up_to(*end, Some(end) == ends.last())).collect();

        // `zebu scenario run` fails on a broken invariant, unless the file expects it.
        let broken = cutter.player.world().view().checks.into_iter().find(|check| check.broken.is_some());
        if let Some((last, check)) = parts.last_mut().zip(broken) {
            last.push(Plain(StepAction::Expect(Condition::Broken(String::from(&*check.name)))));
        }
        parts
    }
}

fn write_extras<S: Serializer>(extras: &Extras, serializer: S) -> Result<S::Ok, S::Error> {
    let mut json = json!({});
    extras::write(extras, &mut json);
    json.serialize(serializer)
}

fn read_extras<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Extras, D::Error> {
    extras::take(&mut Value::deserialize(deserializer)?, "").map_err(|problem| de::Error::custom(problem.path()))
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

    fn part_up_to(&mut self, end: u64, is_last: bool) -> Vec<Intervention<StepAction>> {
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
            part.push(Plain(self.beginning_of_step(is_last)));
        }
        part
    }

    fn rest_of_step(&mut self, index: usize) -> Intervention<StepAction> {
        let rest = match Intervention::of_step(index, &self.player.scenario().steps[index], self.player.extras()) {
            Plain(StepAction::Run { ms }) => Plain(StepAction::Run { ms: ms.saturating_sub(self.spent_ms) }),
            Plain(StepAction::Events(_)) => Plain(StepAction::Events(self.events)),
            other => other,
        };
        (self.began, self.events, self.spent_ms) = (self.player.world().now(), 0, 0);
        rest
    }

    fn beginning_of_step(&mut self, is_last: bool) -> StepAction {
        let events = std::mem::take(&mut self.events);
        let step = self.player.scenario().steps.get(self.player.position());
        let is_timed = step.is_some_and(|step| matches!(step.what, StepAction::Run { .. }));
        if !is_timed || (is_last && self.spent_ms == 0) {
            return StepAction::Events(events);
        }

        // The rest must end at the same instant as before, so this part ends at a whole millisecond.
        let passed = u32::try_from((self.player.world().now().0 - self.began.0).div_ceil(1000)).unwrap_or(u32::MAX);
        StepAction::Run { ms: passed - std::mem::replace(&mut self.spent_ms, passed) }
    }
}
