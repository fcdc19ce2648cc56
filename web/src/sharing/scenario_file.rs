//! Recorded runs as scenario files: the commands, each with the number of events before it.

use crate::storyboard::{Lesson, ShowError, Storyboard};
use zebu_core::scenario::{Condition, Scenario, Step, StepAction, Text};
use zebu_core::sim::WorldSpec;
use zebu_core::sim::command::Command;

/// The largest file that is read.
pub const LARGEST: usize = 2_000_000;

fn step(what: StepAction) -> Step {
    Step { note: None, predict: None, textbook: None, what }
}

fn events(from: u64, to: u64) -> Option<Step> {
    u32::try_from(to.saturating_sub(from)).ok().filter(|n| *n > 0).map(|n| step(StepAction::Events(n)))
}

/// A run of free mode up to `end`; the part after `from` is a separate step.
pub fn scenario(
    spec: &WorldSpec,
    commands: &[(u64, Command)],
    from: u64,
    end: u64,
    title: Text,
    note: Text,
) -> Scenario {
    let mut steps = Vec::new();
    let mut now = 0;
    let mut begun = false;
    let mut begin = |steps: &mut Vec<Step>, now: &mut u64, at: u64| {
        if !begun && at >= from {
            begun = true;
            steps.extend(events(*now, from.min(end)));
            *now = from.min(end);
            steps.push(Step { note: Some(note.clone()), ..step(StepAction::Events(0)) });
        }
    };
    for (at, command) in commands.iter().filter(|(at, _)| *at <= end) {
        begin(&mut steps, &mut now, *at);
        steps.extend(events(now, *at));
        now = *at;
        steps.push(step(StepAction::ExactCommand(command.clone())));
    }
    begin(&mut steps, &mut now, end.max(from));
    steps.extend(events(now, end));
    steps.push(step(StepAction::Expect(Condition::All(Vec::new()))));
    let about = Text::default();
    Scenario { name: "my-run".into(), title, about, world: spec.clone(), challenge: None, steps }
}

/// Why a scenario file can't be opened.
#[derive(Debug)]
pub enum FileError {
    /// It is no scenario that the lab can play.
    Scenario(String),
    /// The picture of a passage is wrong.
    Show(ShowError),
}

/// Reads a scenario file.
///
/// # Errors
/// What is wrong with it.
pub fn read(text: &str) -> Result<Lesson, FileError> {
    let scenario = read_scenario(text).map_err(FileError::Scenario)?;
    let json = serde_json::from_str(text).map_err(|error| FileError::Scenario(error.to_string()))?;
    let storyboard = Storyboard::read(&scenario, &json).map_err(FileError::Show)?;
    Ok(Lesson { scenario, storyboard })
}

fn read_scenario(text: &str) -> Result<Scenario, String> {
    if text.len() > LARGEST {
        return Err(format!("{} > {LARGEST}", text.len()));
    }
    let scenario: Scenario = serde_json::from_str(text).map_err(|e| e.to_string())?;
    let world = &scenario.world;
    let (_, most) = crate::sharing::address::SERVERS;
    if !(1..=most).contains(&world.servers)
        || world.observers > crate::sharing::run_text::MOST_OBSERVERS
        || world.tick_ms < 10
    {
        return Err(format!("servers {}, observers {}, tick {} ms", world.servers, world.observers, world.tick_ms));
    }
    if crate::sharing::run_text::check_spec(world).is_err() {
        return Err("world".into());
    }
    Ok(scenario)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::driver::{Driver, Outcome};
    use crate::history::timeline::Timeline;
    use zebu_core::id::ServerId;

    fn text(text: &str) -> Text {
        Text { en: text.into(), zh: text.into() }
    }

    #[test]
    fn a_recorded_file_replays_to_the_same_digest() {
        let spec = WorldSpec::default();
        let mut t = Timeline::new(Driver::free(spec.clone()));
        let presses = [
            (120, Command::Kill { server: ServerId(1) }),
            (120, Command::Cut { from: ServerId(2), to: ServerId(3), both: false }),
            (420, Command::HealAll),
        ];
        for (at, command) in &presses {
            while t.moment() < *at {
                t.step().unwrap();
            }
            t.command(command.clone()).unwrap();
        }
        while t.moment() < 700 {
            t.step().unwrap();
        }
        for from in [0, 120, 300, 700] {
            let file = scenario(&spec, t.commands(), from, 700, text("mine"), text("from here on"));
            let json = serde_json::to_string_pretty(&file).unwrap();
            let mut again = Driver::for_scenario(read(&json).unwrap().scenario);
            while again.outcome().is_none() {
                again.advance().unwrap();
            }
            assert!(matches!(again.outcome(), Some(Outcome::Met { .. })), "{:?}", again.outcome());
            assert_eq!(again.world().digest(), t.world().digest(), "recorded from {from}");
            assert_eq!(file.steps.iter().filter(|s| s.note.is_some()).count(), 1);
        }
    }

    #[test]
    fn invalid_files_are_refused_with_a_reason() {
        let fine = scenario(&WorldSpec::default(), &[], 0, 3, text("a"), text("b"));
        assert!(read(&serde_json::to_string(&fine).unwrap()).is_ok());
        let many = Scenario { world: WorldSpec { servers: 4000, ..WorldSpec::default() }, ..fine.clone() };
        let never = Scenario { world: WorldSpec { snap_count: 0, ..WorldSpec::default() }, ..fine.clone() };
        let [many, never] = [many, never].map(|s| serde_json::to_string(&s).unwrap());
        for wrong in ["", "{}", "[1,2", "{\"name\":\"x\"}", &many, &never] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
        let unknown = serde_json::to_string(&fine).unwrap().replace("\"events\":3", "\"explode\":3");
        assert!(matches!(read(&unknown), Err(FileError::Scenario(why)) if why.contains("explode")));
        assert!(read(&" ".repeat(LARGEST + 1)).is_err());
    }
}
