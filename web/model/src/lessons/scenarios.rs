//! The scenarios of `static/scenarios`. The program contains all of them, or only the first lesson. Then the page loads
//! the others as soon as it has shown something.

use crate::lessons::storyboard::Lesson;
use std::sync::OnceLock;
use zebu_core::scenario::Run;

/// The lesson that the first screen leads to. The program always contains it.
pub const FIRST: &str = env!("ZEBU_FIRST_LESSON");

/// The names and texts of the scenarios in the program.
static FILES: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/scenarios.rs"));

/// The names and texts of those that were loaded.
static LOADED: OnceLock<Vec<(String, String)>> = OnceLock::new();

pub fn are_complete() -> bool {
    FILES.len() > 1 || LOADED.get().is_some()
}

/// Adds scenarios: each line has a name, a space, and the scenario as JSON.
pub fn add(lines: &str) {
    let files = lines.lines().filter_map(|line| line.split_once(' '));
    // A second file would have the same content.
    let _ = LOADED.set(files.map(|(name, text)| (name.to_owned(), text.to_owned())).collect());
}

fn files() -> impl Iterator<Item = (&'static str, &'static str)> {
    let loaded = LOADED.get().into_iter().flatten().filter(|(name, _)| FILES.iter().all(|(own, _)| own != name));
    FILES.iter().copied().chain(loaded.map(|(name, text)| (name.as_str(), text.as_str())))
}

/// The names of all scenarios, in the order in which they are listed.
pub fn names() -> impl Iterator<Item = &'static str> {
    files().map(|(name, _)| name)
}

/// The scenario `name`; `None` if it doesn't exist.
pub fn find(name: &str) -> Option<Run> {
    read(files().find(|(other, _)| *other == name)?.1)
}

/// The scenario `name` with its pictures; `None` if it doesn't exist.
pub fn lesson(name: &str) -> Option<Lesson> {
    Lesson::new(find(name)?).ok()
}

/// A test reads all built-in scenarios, and shows their mistakes.
fn read(text: &str) -> Option<Run> {
    zebu_scenario_file::read_bundled(text).ok().map(|file| file.run)
}

pub fn all() -> Vec<Run> {
    names().filter_map(find).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lessons::scenario_file;

    #[test]
    fn every_file_can_be_read_and_has_words_in_both_languages() {
        for (name, text) in files() {
            let Lesson { run: scenario, .. } =
                scenario_file::read(text).unwrap_or_else(|error| panic!("{name}: {error:?}"));
            assert_eq!(scenario.name(), name);
            assert!(!scenario.title().en.is_empty() && !scenario.title().zh.is_empty(), "{name}");
            for note in scenario.steps().iter().filter_map(|s| s.note.as_ref()) {
                assert!(!note.en.is_empty() && !note.zh.is_empty(), "{name}: a note in one language only");
            }
        }
        assert!(find("no-such-scenario").is_none());
    }

    #[test]
    fn every_scenario_asks_a_question_that_can_be_answered_before_it_is_over() {
        for scenario in all() {
            let name = scenario.name();
            let asked: Vec<usize> =
                (0..scenario.steps().len()).filter(|i| scenario.steps()[*i].predict.is_some()).collect();
            let asks = asked.iter().any(|i| i + 1 < scenario.steps().len());
            assert!(asks || scenario.challenge().is_some(), "{name} asks nothing");
            for (i, ask) in asked.iter().map(|i| (i, scenario.steps()[*i].predict.as_ref().unwrap())) {
                assert!(scenario.steps()[*i].note.is_some(), "{name}: a question belongs to a passage");
                assert!(ask.choices.len() >= 2 && ask.answer < ask.choices.len(), "{name}");
                for text in ask.choices.iter().chain([&ask.question, &ask.because]) {
                    assert!(!text.en.is_empty() && !text.zh.is_empty(), "{name}: a question in one language only");
                }
            }
        }
    }
}
