//! The lessons and puzzles that were done in this browser.

use crate::browser;
use zebu_core::collections::BTreeSet;
use zebu_lab_model::action::view_options::ViewOptions;
use zebu_lab_model::course::progress::Progress;

const FINISHED: &str = "zebu-finished";
const SOLVED: &str = "zebu-solved";
const ANSWERS: &str = "zebu-answers";

/// Everything that is remembered.
pub fn load() -> Progress {
    let mut options = ViewOptions::default();
    options.take_answers(&browser::stored(ANSWERS).unwrap_or_default());

    let answered = options.answers.keys().map(|(lesson, _)| lesson.clone()).collect();
    Progress { finished: names(FINISHED), solved: names(SOLVED), answered }
}

/// Remembers that a lesson was played to its end.
pub fn finish(name: &str) {
    add(FINISHED, name);
}

/// Remembers that a puzzle was solved.
pub fn solve(name: &str) {
    add(SOLVED, name);
}

/// Forgets everything, for the next student.
pub fn forget() {
    for key in [FINISHED, SOLVED, ANSWERS] {
        browser::store(key, "");
    }
}

fn names(key: &str) -> BTreeSet<String> {
    browser::stored(key).unwrap_or_default().split_whitespace().map(ToString::to_string).collect()
}

fn add(key: &str, name: &str) {
    let mut names = names(key);
    if names.insert(name.to_string()) {
        browser::store(key, &names.into_iter().collect::<Vec<_>>().join(" "));
    }
}
