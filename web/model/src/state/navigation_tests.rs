//! Addresses lead back to what was on screen.

use crate::action::{Action, Dialog, LiveAction};
use crate::course::outline::{CHAPTERS, PATHS};
use crate::course::page::Page;
use crate::lessons::scenarios;
use crate::route::Route;
use crate::state::State;
use crate::state::location::Screen;
use zebu_core::sim::spec::Protocol;

fn reload(state: &State) -> State {
    let again = State::at(&state.location().address());
    assert_eq!(
        (again.location().screen(), &again.notice),
        (state.location().screen(), &None),
        "{}",
        state.location().address()
    );
    again
}

fn assert_survives_reload(state: &State) {
    let seen = |state: &State| {
        (
            state.location().position(),
            state.view().digest(),
            state.view_options.view,
            state.navigation.onward(&state.mode),
        )
    };
    assert_eq!(seen(&reload(state)), seen(state), "{}", state.location().address());
}

#[test]
fn every_page_of_a_path_survives_a_reload() {
    let path = &PATHS[0];
    let mut state = State::at(&Route::lesson(scenarios::FIRST, Some(path)).to_string());
    for lesson in path.lessons() {
        assert_eq!(state.location().address(), Route::lesson(lesson, Some(path)).to_string());
        while state.timeline().driver().outcome().is_none() {
            state.act(Action::NextScenarioStep);
            state.skip_travel();
            if !state.player().is_playing() {
                assert_survives_reload(&state);
            }
        }
        state.act(Action::NextScenarioStep);

        // A round of an exercise begins again.
        while state.mode.exercise().is_some() && !state.location().is_covered() {
            assert_eq!(reload(&state).mode.exercise(), state.mode.exercise());
            state.act(Action::NextScenarioStep);
            state.skip_travel();
        }
    }
    assert_eq!(state.location().screen(), Screen::Course(Page::Path(path)));
}

#[test]
fn setups_commands_and_files_survive_a_reload() {
    let protocol = Protocol::ZooKeeper;
    let setup = |reconfig| Action::Setup {
        servers: 7,
        observers: 1,
        seed: 9,
        broken: None,
        bug: None,
        protocol,
        reconfig,
        keep_clients: reconfig,
    };
    let file = include_str!("../../../../static/scenarios/leader-crash.json").replace("The leader", "My leader");

    let mut state = State::at("");
    let lesson = Action::Scenario("quorum-lost".into());
    for start in [Action::Leave, setup(false), setup(true), lesson, Action::OpenFile(file)] {
        state.act(start);
        assert_eq!(reload(&state).scenario(), state.scenario());
        for action in [Action::Step, Action::KillSelected] {
            state.act(action);
            assert_survives_reload(&state);
        }
    }
    assert_eq!(state.navigation.onward(&state.mode), None, "a file is not a part of the course");
}

#[test]
fn the_other_screens_survive_a_reload() {
    let mut state = reload(&State::at(""));
    state.act(Action::Live(LiveAction::Open));
    reload(&state);

    let parts = CHAPTERS.iter().map(Page::Chapter).chain(PATHS.iter().map(Page::Path));
    for page in parts.chain([Page::Overview, Page::Search]) {
        state.act(Action::Open(Some(Dialog::Course(page))));
        state.act(Action::SearchLessons("锁 & 100%41?".into()));
        assert_eq!(reload(&state).navigation.query, state.navigation.query);
    }
}

#[test]
fn addresses_that_lead_nowhere_say_so() {
    for hash in ["#/course/nothing", "#/courses", "#/s/leader-crash?path=nothing", "#/unsaved"] {
        assert!(State::at(hash).notice.is_some(), "{hash}");
    }
}

#[test]
fn the_remote_goes_back_through_a_whole_path() {
    let path = &PATHS[0];
    let mut state = State::at(&format!("#/s/{}?paused&path={}", path.lessons().last().unwrap(), path.name));
    let mut visited = Vec::new();
    for _ in 0..400 {
        visited.extend(state.mode.course_lesson().map(String::from));
        state.act(Action::Backward);
    }

    visited.dedup();
    assert!(visited.iter().rev().eq(path.lessons()), "{visited:?}");
}
