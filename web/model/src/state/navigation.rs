//! The way through the course.

use crate::course::exercise::Exercise;
use crate::course::outline::{self, Path};
use crate::course::page::Page;
use crate::exam::form::Form;
use crate::lessons::scenarios;
use crate::state::mode::Mode;

/// Where the student is in the course, and what was typed in the dialogs that have an address.
#[derive(Default)]
pub struct Navigation {
    pub(super) path: Option<&'static Path>,
    pub query: String,
    pub exam: Form,
}

/// Where the end of a lesson leads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Onward {
    Exercise(Exercise),
    Lesson(&'static str),
    /// The first lesson of the next chapter, or of the next part of a path.
    Chapter(&'static str),
    Course(Page),
}

impl Navigation {
    /// The chosen path, while the open lesson is on it.
    pub fn path(&self, mode: &Mode) -> Option<&'static Path> {
        let lesson = mode.lesson()?.place_in_course()?;
        self.path.filter(|path| path.lessons().any(|name| name == lesson))
    }

    /// The lesson that comes before the open lesson or exercise.
    pub(super) fn previous_lesson(&self, mode: &Mode) -> Option<&'static str> {
        match mode.exercise() {
            Some(exercise) => Some(exercise.subject.lesson()),
            None => outline::before(mode.course_lesson()?, self.path(mode)).filter(|_| scenarios::are_complete()),
        }
    }

    /// What comes after the open lesson.
    pub fn onward(&self, mode: &Mode) -> Option<Onward> {
        if let Some(exercise) = mode.lesson()?.next_exercise() {
            return Some(Onward::Exercise(exercise));
        }

        let lesson = mode.lesson()?.place_in_course()?;
        let path = self.path(mode);
        match outline::after(lesson, path) {
            Some(_) if !scenarios::are_complete() => None,
            Some(next) if outline::begins_section(next, path) => Some(Onward::Chapter(next)),
            Some(next) => Some(Onward::Lesson(next)),
            None => path
                .map(Page::Path)
                .or(outline::chapter_of(lesson).map(Page::Chapter))
                .or(Some(Page::Overview))
                .map(Onward::Course),
        }
    }
}
