//! Scenario files in the lab: writes recorded runs, and adds the lab's own checks to the shared reader.

use crate::history::intervention::Intervention;
use crate::lessons::storyboard::{Lesson, ShowError, Storyboard};
use crate::settings::setting_out_of_range;
use crate::texts::{Key, Texts};
use zebu_core::scenario::{Condition, Extras, Scenario, Step, StepAction, Text};
use zebu_core::sim::WorldSpec;
use zebu_scenario_file::{LARGEST, Mistake, Problem, ScenarioFile};

/// The most warnings in one message.
const SHOWN_WARNINGS: usize = 3;

fn step(what: StepAction) -> Step {
    Step { note: None, predict: None, textbook: None, what }
}

fn events(from: u64, to: u64) -> Option<Step> {
    u32::try_from(to.saturating_sub(from)).ok().filter(|n| *n > 0).map(|n| step(StepAction::Events(n)))
}

/// A run of free mode up to `end`; the part after `from` is a separate step. Its timed faults go into `extras`.
pub fn scenario(
    spec: &WorldSpec,
    extras: &mut Extras,
    commands: &[(u64, Intervention)],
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
        command.recorded().append_to(&mut steps, extras);
    }
    begin(&mut steps, &mut now, end.max(from));
    steps.extend(events(now, end));
    steps.push(step(StepAction::Expect(Condition::All(Vec::new()))));
    let about = Text::default();
    Scenario { name: "my-run".into(), title, about, world: spec.clone(), challenge: None, steps }
}

/// The JSON of a scenario file.
///
/// # Errors
/// Those of `serde_json`.
pub fn to_json(scenario: &Scenario, extras: &Extras) -> serde_json::Result<serde_json::Value> {
    let mut json = serde_json::from_str(&serde_json::to_string(scenario)?)?;
    zebu_scenario_file::extras::write(extras, &mut json);
    Ok(json)
}

/// Why a scenario file can't be opened.
#[derive(Debug)]
pub enum FileError {
    /// It is no scenario that the lab can play.
    Scenario(Problem),
    /// The picture of a passage is wrong.
    Show(ShowError),
}

impl FileError {
    /// The place, the mistake and the remedy.
    pub fn describe(&self, texts: &Texts) -> String {
        match self {
            FileError::Scenario(problem) => problem.describe(&|key| texts.named(key)),
            FileError::Show(error) => {
                let values: Vec<_> = error.values.iter().map(|(name, value)| (*name, value as _)).collect();
                texts.fill(error.key, &values)
            }
        }
    }
}

/// The warnings about a file as one message, if there are any.
pub fn warnings(file: &ScenarioFile, texts: &Texts) -> Option<String> {
    let shown = file.warnings.iter().take(SHOWN_WARNINGS);
    let mut parts: Vec<String> = shown.map(|warning| warning.describe(&|key| texts.named(key))).collect();
    if file.warnings.len() > SHOWN_WARNINGS {
        parts.push(texts.fill(Key::FileMore, &[("value", &(file.warnings.len() - SHOWN_WARNINGS))]));
    }
    (!parts.is_empty()).then(|| parts.join(" "))
}

/// Reads the lesson of a scenario file.
///
/// # Errors
/// What is wrong with it.
pub fn read(text: &str) -> Result<Lesson, FileError> {
    open(text).map(|(lesson, _)| lesson)
}

/// Like [`read`], for a lesson of this release.
///
/// # Errors
/// What is wrong with it.
pub fn read_bundled(text: &str) -> Result<Lesson, FileError> {
    lesson_of(&zebu_scenario_file::read_bundled(text).map_err(FileError::Scenario)?)
}

/// Like [`read`], together with the file's JSON and warnings.
///
/// # Errors
/// What is wrong with it.
pub fn open(text: &str) -> Result<(Lesson, ScenarioFile), FileError> {
    let file = read_within_limits(text).map_err(FileError::Scenario)?;
    Ok((lesson_of(&file)?, file))
}

fn lesson_of(file: &ScenarioFile) -> Result<Lesson, FileError> {
    let storyboard = Storyboard::read(&file.scenario, &file.extras, &file.json).map_err(FileError::Show)?;
    Ok(Lesson { scenario: file.scenario.clone(), extras: file.extras.clone(), storyboard })
}

fn read_within_limits(text: &str) -> Result<ScenarioFile, Problem> {
    if text.len() > LARGEST {
        return Err(Problem::of_file(Mistake::TooLarge));
    }

    // A deployment has its own limits.
    zebu_scenario_file::read_checked(text, |file| {
        match setting_out_of_range(&file.scenario.world).filter(|_| file.extras.deployment().is_none()) {
            Some((field, low, high)) => Err(Problem::at(text, &format!("/world/{field}"), Mistake::Range(low, high))),
            None => Ok(()),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::driver::{Driver, Outcome};
    use crate::history::timeline::Timeline;
    use zebu_core::id::ServerId;
    use zebu_core::sim::command::Command;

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
            let file =
                scenario(&spec, &mut Extras::default(), t.commands(), from, 700, text("mine"), text("from here on"));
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
        let fine = scenario(&WorldSpec::default(), &mut Extras::default(), &[], 0, 3, text("a"), text("b"));
        assert!(read(&serde_json::to_string(&fine).unwrap()).is_ok());
        let many = Scenario { world: WorldSpec { servers: 4000, ..WorldSpec::default() }, ..fine.clone() };
        let never = Scenario { world: WorldSpec { snap_count: 0, ..WorldSpec::default() }, ..fine.clone() };
        let [many, never] = [many, never].map(|s| serde_json::to_string(&s).unwrap());
        for wrong in ["", "{}", "[1,2", "{\"name\":\"x\"}", &many, &never] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
        let unknown = serde_json::to_string(&fine).unwrap().replace("\"events\":3", "\"explode\":3");
        let message = |text: &str| read(text).unwrap_err().describe(&Texts::load(crate::texts::Lang::Zh));
        assert!(message(&unknown).starts_with("第 1 行，第 2 步，do.explode：这里不能写“explode”。请从中选择：run"));
        assert!(message(&many).contains("world.servers") && message(&many).contains("1–9"));
        assert!(message(&" ".repeat(LARGEST + 1)).contains("2 MB"));
    }

    #[test]
    fn the_command_line_knows_every_view() {
        for view in crate::action::View::ALL {
            assert!(zebu_scenario_file::VIEWS.contains(&view.name()), "{view:?}");
        }
    }
}
