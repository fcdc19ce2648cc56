//! What released versions of the lab have saved still opens. Never change the files in `released/`.

use crate::action::{Action, TimeAction};
use crate::editor::draft::Draft;
use crate::editor::lesson_file;
use crate::lessons::progress::CourseProgress;
use crate::puzzle::referee::Verdict;
use crate::route::Route;
use crate::state::State;
use serde_json::Value;

fn saved() -> Value {
    serde_json::from_str(include_str!("../released/saved.json")).unwrap()
}

fn open(address: &Value) -> State {
    let state = State::at(address.as_str().unwrap());
    assert_eq!(state.notice_text(), "", "{address}");
    state
}

/// Each caption, with the digest of the view that it is about.
fn passages(mut state: State) -> Vec<(String, u64)> {
    let passage =
        || state.finish_passage().then(|| (state.passage().unwrap().note().unwrap().zh.clone(), state.view().digest()));
    std::iter::from_fn(passage).collect()
}

#[test]
fn a_run_opens_at_its_moment() {
    let state = State::after(Action::Time(TimeAction::Import(include_str!("../released/run.json").into())));
    let run = state.timeline();
    assert_eq!((run.moment(), run.commands().len(), run.diverged()), (144, 2, None));
    assert_eq!(state.notice_text(), "");
}

#[test]
fn a_lesson_from_the_editor_and_its_draft_keep_their_words_and_their_run() {
    let saved = saved();
    let lesson = open(&saved["lesson"]["link"]);
    assert_eq!(lesson.question().unwrap().1.question.en, saved["lesson"]["question"]);

    let seen = passages(lesson);
    assert_eq!(Value::from_iter(seen.iter().map(|(caption, _)| caption.clone())), saved["lesson"]["captions"]);

    let draft: Draft = serde_json::from_str(saved["localStorage"]["zebu-draft-1"].as_str().unwrap()).unwrap();
    assert_eq!(passages(State::after(Action::OpenFile(lesson_file::export(&draft).unwrap()))), seen);
}

#[test]
fn a_solution_of_a_puzzle_still_solves_it() {
    let state = open(&saved()["puzzle"]["link"]);
    assert!(matches!(state.playback.referee().unwrap().verdict, Verdict::Solved(_)));
}

#[test]
fn deployments_open_in_explore_and_in_the_lab() {
    for address in saved()["deployments"].as_array().unwrap() {
        match Route::parse(address.as_str().unwrap()).unwrap() {
            Route::Explore(deployments) => assert_eq!(deployments[0].servers[0].host, "zk1"),
            _ => assert_eq!(open(address).playback.deployment().unwrap().servers[0].host, "zk1"),
        }
    }
}

#[test]
fn progress_is_kept() {
    let progress = CourseProgress::read(|key| saved()["localStorage"][key].as_str().map(String::from));
    assert!(progress.solved.contains("puzzle-stale-read") && progress.finished.contains("puzzle-stale-read"));
}
