//! How far a student is.

use crate::action::view_options::ViewOptions;
use crate::lessons::catalog::CatalogEntry;
use zebu_core::collections::BTreeSet;

/// The keys under which a browser keeps it.
pub const FINISHED: &str = "zebu-finished";
pub const SOLVED: &str = "zebu-solved";
pub const ANSWERS: &str = "zebu-answers";

/// What a browser remembers.
#[derive(Debug, Default, PartialEq)]
pub struct CourseProgress {
    /// The lessons that were played to their end.
    pub finished: BTreeSet<String>,
    pub solved: BTreeSet<String>,
    /// The lesson of each answered question. Earlier versions of the lab stored nothing else about lessons.
    pub answered: Vec<String>,
}

/// How far a student is with one lesson.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LessonStatus {
    New,
    Started,
    Done,
}

/// The lessons in a stored list.
pub fn names(stored: Option<String>) -> BTreeSet<String> {
    stored.unwrap_or_default().split_whitespace().map(String::from).collect()
}

impl CourseProgress {
    pub fn read(stored: impl Fn(&str) -> Option<String>) -> CourseProgress {
        let mut options = ViewOptions::default();
        options.take_answers(&stored(ANSWERS).unwrap_or_default());

        let answered = options.answers.keys().map(|(lesson, _)| lesson.clone()).collect();
        CourseProgress { finished: names(stored(FINISHED)), solved: names(stored(SOLVED)), answered }
    }

    pub fn status(&self, entry: &CatalogEntry) -> LessonStatus {
        let answers = self.answered.iter().filter(|name| *name == entry.name).count();
        let is_done = match entry.is_puzzle {
            true => self.solved.contains(entry.name),
            false => self.finished.contains(entry.name) || answers >= entry.questions.max(1),
        };

        match (is_done, answers) {
            (true, _) => LessonStatus::Done,
            (false, 0) => LessonStatus::New,
            (false, _) => LessonStatus::Started,
        }
    }

    pub fn count_done(&self, entries: &[&CatalogEntry]) -> usize {
        entries.iter().filter(|entry| self.status(entry) == LessonStatus::Done).count()
    }

    /// The first of these lessons that isn't done.
    pub fn next<'a>(&self, entries: &[&'a CatalogEntry]) -> Option<&'a CatalogEntry> {
        entries.iter().copied().find(|entry| self.status(entry) != LessonStatus::Done)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lessons::catalog::Catalog;

    #[test]
    fn answers_complete_a_lesson_but_not_a_puzzle() {
        let catalog = Catalog::read();
        let entries = catalog.entries(["leader-in-minority", "exercise-two-leaders"].into_iter());
        let (lesson, puzzle) = (entries[0], entries[1]);

        let mut progress =
            CourseProgress { answered: vec![lesson.name.into(), puzzle.name.into()], ..CourseProgress::default() };
        assert_eq!([progress.status(lesson), progress.status(puzzle)], [LessonStatus::Started; 2]);

        progress.answered = vec![lesson.name.into(); lesson.questions];
        progress.finished.insert(puzzle.name.into());
        assert_eq!(progress.next(&entries), Some(puzzle));

        progress.solved.insert(puzzle.name.into());
        assert_eq!((progress.count_done(&entries), progress.next(&entries)), (2, None));
    }
}
