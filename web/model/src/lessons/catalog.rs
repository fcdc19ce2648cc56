//! What the course says about each lesson without playing it.

use crate::course::exercise::{ExerciseSubject, ROUNDS};
use crate::course::outline::all_lessons;
use crate::history::playback::pace::seconds_of_lesson;
use crate::lessons::scenarios;
use zebu_core::scenario::Text;

/// Seconds that are allowed for choosing an answer, and for solving a puzzle.
const THINKING: f64 = 15.0;
const SOLVING: f64 = 240.0;

/// Seconds for a round of an exercise: its rule, its question and its verdict.
const ROUND: f64 = THINKING + 10.0;

/// A lesson or a puzzle.
#[derive(Debug, PartialEq)]
pub struct CatalogEntry {
    pub name: &'static str,
    pub title: Text,
    pub about: Text,
    pub is_puzzle: bool,
    pub questions: usize,
    /// With its exercise. Whole minutes, so that the durations in a list add up to its total.
    pub minutes: u32,
}

impl CatalogEntry {
    fn read(name: &'static str) -> Option<CatalogEntry> {
        let scenario = scenarios::find(name)?;
        let questions = scenario.steps().iter().filter(|step| step.predict.is_some()).count();
        let is_puzzle = scenario.challenge().is_some();

        let own_work = questions as f64 * THINKING + if is_puzzle { SOLVING } else { 0.0 };
        let exercise = ExerciseSubject::of_lesson(name).map_or(0.0, |_| ROUNDS as f64 * ROUND);
        let seconds = seconds_of_lesson(&scenario) + own_work + exercise;
        let minutes = (seconds / 60.0).round().max(1.0) as u32;
        Some(CatalogEntry {
            name,
            title: scenario.title().clone(),
            about: scenario.about().clone(),
            is_puzzle,
            questions,
            minutes,
        })
    }
}

pub struct Catalog(Vec<CatalogEntry>);

impl Catalog {
    pub fn read() -> Catalog {
        Catalog(all_lessons().filter_map(CatalogEntry::read).collect())
    }

    pub fn entries(&self, names: impl Iterator<Item = &'static str>) -> Vec<&CatalogEntry> {
        names.filter_map(|name| self.0.iter().find(|entry| entry.name == name)).collect()
    }
}

/// How long these lessons take together.
pub fn minutes(entries: &[&CatalogEntry]) -> u32 {
    entries.iter().map(|entry| entry.minutes).sum()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::Action;
    use crate::course::outline::{BEYOND, CHAPTERS, Chapter, PATHS, PLAN};
    use crate::history::playback::pace::reading_of_lesson;
    use crate::state::State;
    use crate::texts::{Lang, Texts};
    use zebu_core::scenario::Run;

    #[test]
    fn no_name_of_a_path_has_other_minutes_than_its_estimate() {
        let catalog = Catalog::read();
        for (path, lang) in PATHS.iter().chain([&BEYOND]).flat_map(|path| [(path, Lang::En), (path, Lang::Zh)]) {
            let entries = catalog.entries(path.lessons());
            let each: Vec<_> = entries.iter().map(|entry| (entry.name, entry.minutes)).collect();
            let title = Texts::load(lang).t(path.title);

            for named in title.split(' ').filter_map(|word| word.parse::<u32>().ok()) {
                assert!((named * 85 / 100..=named).contains(&minutes(&entries)), "{title}: {each:?}");
            }
        }
    }

    #[test]
    fn the_plan_fills_90_minutes_and_leaves_each_part_time_for_discussion() {
        let catalog = Catalog::read();
        let mut now = 0;
        for section in PLAN.sections {
            let (from, to) = section.class_minutes.unwrap();
            let needed = minutes(&catalog.entries(section.lessons()));
            assert!(from == now && from + needed < to, "{}: {needed} minutes from {from}", section.title);
            now = to;
        }
        assert_eq!(now, 90);
    }

    fn measured(lesson: &Run) -> f64 {
        let mut state = State::at_start_of(lesson.name(), Lang::En);
        let mut seconds = reading_of_lesson(lesson);
        while state.timeline().driver().outcome().is_none() {
            state.reduce(if state.is_following() { Action::Play } else { Action::NextScenarioStep });
            while state.player().is_playing() {
                state.reduce(Action::Frame(0.1, 120));
                seconds += 0.1;
            }
        }
        seconds
    }

    #[test]
    fn the_estimates_agree_with_the_player_within_half_a_minute_per_lesson() {
        for Chapter { main, .. } in &CHAPTERS {
            let lessons = main.lessons().filter_map(scenarios::find).filter(|lesson| lesson.challenge().is_none());
            let errors: Vec<f64> =
                lessons.take(3).map(|lesson| measured(&lesson) - seconds_of_lesson(&lesson)).collect();
            assert!(errors.iter().sum::<f64>().abs() <= 30.0 * errors.len() as f64, "{}: {errors:.0?}", main.title);
        }
    }
}
