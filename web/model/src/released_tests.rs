//! What released versions of the lab have saved still opens. Never change the files in `released/`.

use crate::action::{Action, TimeAction};
use crate::editor::draft::Draft;
use crate::editor::lesson_file;
use crate::lessons::progress::CourseProgress;
use crate::puzzle::referee::Verdict;
use crate::route::Route;
use crate::state::State;
use crate::texts::Key;
use serde_json::{Value, json};
use zebu_core::id::ServerId;
use zebu_core::scenario::RunAction;
use zebu_core::sim::command::Command;
use zebu_scenario_file::saved_run::{ADDRESS_PREFIX, SavedRun};

fn saved() -> Value {
    serde_json::from_str(include_str!("../released/saved.json")).unwrap()
}

fn open(address: &Value) -> State {
    State::at(address.as_str().unwrap())
}

fn says_that_it_differs(state: &State) -> bool {
    state.notice_text() == state.texts.t(Key::ShareEarlier)
}

fn import(run: &Value) -> State {
    State::after(Action::Time(TimeAction::Import(json!({ "format": "zebu-run", "run": run }).to_string())))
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
    assert!(says_that_it_differs(&state));
}

#[test]
fn links_open_with_all_their_commands_and_can_be_shared_again() {
    for link in include_str!("../released/links.txt").lines() {
        let saved = SavedRun::from_link(link.strip_prefix(ADDRESS_PREFIX).unwrap()).unwrap();
        let state = State::at(link);
        let actions = |run: &SavedRun| Vec::from_iter(run.branches[0].commands.iter().map(|(_, what)| what.clone()));
        assert_eq!(actions(&state.run()), actions(&saved), "{link}");
        assert_eq!(state.timeline().diverged(), None, "{link}");

        assert_eq!(says_that_it_differs(&state), saved.has_earlier_rules, "{link}");
        let is_as_seen = saved.digest == Some(state.view().digest());
        assert!(is_as_seen || !state.notice_text().is_empty(), "{link}");
        // The links from 0.2.0 on have anchors and today's rules, so their servers are as their senders saw them.
        assert!(is_as_seen || saved.branches[0].anchors.is_empty(), "{link}");

        let again = State::at(&state.location().address());
        assert_eq!((again.playback.digest, again.notice_text()), (state.playback.digest, String::new()), "{link}");
    }
}

#[test]
fn an_address_with_an_edition_opens_the_run_of_today() {
    for plain in ["#/?servers=3&seed=7&step=90", "#/s/zookeeper-4643?step=200", "#/run/two-sites?seed=1&step=50"] {
        let today = State::at(plain);
        assert_eq!((today.location().address().as_str(), today.notice_text().as_str()), (plain, ""));

        for edition in 1..=5 {
            let state = State::at(&format!("{plain}&v={edition}"));
            assert_eq!((state.playback.digest, state.location().address().as_str()), (today.playback.digest, plain));
            assert_eq!(says_that_it_differs(&state), edition <= 2, "{plain}, {edition}");
        }
    }
}

#[test]
fn a_command_waits_until_it_is_possible_and_its_branches_and_bookmarks_follow() {
    // After one event, server 5 has not started.
    let pause = json!([1, { "pause": { "server": 5 } }]);
    let first = json!({ "c": [pause], "e": 40 });
    let second = json!({ "f": [0, 20], "c": [pause, [20, { "kill": { "server": 1 } }]], "e": 30 });
    let state = import(&json!({ "v": 1, "l": [first, second], "m": 40, "d": "1", "k": [["here", 1, 25]] }));
    assert!(says_that_it_differs(&state) && state.view().servers[4].paused);

    let run = state.run();
    let pause = (5, Command::Pause { server: ServerId(5) }.into());
    assert_eq!(run.branches[1].commands, [pause, (24, Command::Kill { server: ServerId(1) }.into())]);
    assert_eq!((run.moment, run.branches[1].from, run.bookmarks[0].moment), (44, Some((0, 24)), 29));
}

#[test]
fn a_command_that_is_never_possible_is_listed() {
    let commands = json!([[10, { "restart": { "server": 2 } }], [20, { "kill": { "server": 1 } }]]);
    let state = import(&json!({ "v": 1, "l": [{ "c": commands, "e": 30 }], "m": 30, "d": "1" }));

    assert!(state.notice_text().ends_with("left out: restart server 2."), "{}", state.notice_text());
    assert_eq!(state.timeline().commands(), [(20, Command::Kill { server: ServerId(1) }.into())]);
    assert_eq!(state.timeline().diverged(), None);
}

#[test]
fn a_lesson_from_the_editor_and_its_draft_keep_their_words_and_their_run() {
    let saved = saved();
    let lesson = open(&saved["lesson"]["link"]);
    assert!(says_that_it_differs(&lesson));
    assert_eq!(lesson.question().unwrap().1.question.en, saved["lesson"]["question"]);

    let seen = passages(lesson);
    assert_eq!(Value::from_iter(seen.iter().map(|(caption, _)| caption.clone())), saved["lesson"]["captions"]);

    let mut draft: Draft = serde_json::from_str(saved["localStorage"]["zebu-draft-1"].as_str().unwrap()).unwrap();
    assert!(draft.recording.has_earlier_rules && lesson_file::refit(&mut draft).is_empty());
    assert_eq!(passages(State::after(Action::OpenFile(lesson_file::export(&draft).unwrap()))), seen);
}

#[test]
fn the_captions_of_a_draft_stay_behind_an_action_that_has_to_wait() {
    let mut stored: Value = serde_json::from_str(saved()["localStorage"]["zebu-draft-1"].as_str().unwrap()).unwrap();
    stored["recording"]["actions"] = json!([{ "events": 1 }, { "give": { "pause": { "server": 3 } } }]);
    stored["passages"][0]["end"] = 2.into();
    stored["passages"][1]["end"] = 3.into();

    let mut draft: Draft = serde_json::from_value(stored).unwrap();
    assert!(lesson_file::refit(&mut draft).is_empty());
    assert_eq!(serde_json::from_value::<Draft>(serde_json::to_value(&draft).unwrap()).unwrap(), draft);

    // Two more events pass before the pause, and the end of their step is a move too.
    let pause = Command::Pause { server: ServerId(3) }.into();
    assert_eq!(draft.recording.actions, [RunAction::Events(1), RunAction::Events(2), pause]);
    assert_eq!(Vec::from_iter(draft.passages.iter().map(|passage| passage.end)), [2, 6, 83]);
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
