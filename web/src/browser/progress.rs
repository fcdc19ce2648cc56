//! The lessons and puzzles that were done in this browser.

use crate::browser;
use zebu_lab_model::lessons::progress::{ANSWERS, CourseProgress, FINISHED, SOLVED, names};

pub fn load() -> CourseProgress {
    CourseProgress::read(browser::stored)
}

/// Remembers that a lesson was played to its end.
pub fn finish(name: &str) {
    add(FINISHED, name);
}

pub fn solve(name: &str) {
    add(SOLVED, name);
}

/// Forgets everything, for the next student.
pub fn forget() {
    for key in [FINISHED, SOLVED, ANSWERS] {
        browser::store(key, "");
    }
}

fn add(key: &str, name: &str) {
    let mut names = names(browser::stored(key));
    if names.insert(name.to_string()) {
        browser::store(key, &names.into_iter().collect::<Vec<_>>().join(" "));
    }
}
