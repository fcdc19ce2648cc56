//! The page's behaviour without a browser.

use crate::action::view_options::ViewAction;
use crate::action::{Action, TimeAction};
use crate::history::driver::ScenarioOutcome;
use crate::state::lesson::EMBEDDED;
use crate::state::{State, question};
use crate::texts::Lang;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;
use zebu_core::sim::view::DisplayState;

fn frames(state: &mut State, seconds: f64) {
    for _ in 0..(seconds * 30.0) as usize {
        state.reduce(Action::Frame(1.0 / 30.0, 60));
    }
}

#[test]
fn an_embed_without_options_plays_a_lesson_by_itself() {
    let mut state = State::new(Lang::En);
    state.layout.is_embedded = true;
    state.reduce(Action::Route(String::new()));
    assert_eq!(state.scenario().map(|l| l.name()), Some(EMBEDDED));
    for _ in 0..200 {
        let pause = state.pause_to_read();
        assert!(pause.is_some() || state.player().is_playing());
        assert!(pause.is_none_or(|pause| pause.seconds > 2.0));
        // The page waits as long as the pause takes.
        state.reduce(Action::Continue);
        frames(&mut state, 30.0);
        if state.timeline().driver().outcome().is_some() {
            break;
        }
    }
    assert!(matches!(state.timeline().driver().outcome(), Some(ScenarioOutcome::Met { .. })));
}

#[test]
fn any_action_stops_the_automatic_playback() {
    let mut state = State::new(Lang::En);
    state.layout.is_embedded = true;
    state.reduce(Action::Route("#/".into()));
    assert!(state.pause_to_read().is_some());
    state.reduce(Action::Pause);
    assert!(state.pause_to_read().is_none());
    let moment = state.timeline().moment();
    state.reduce(Action::Continue);
    frames(&mut state, 20.0);
    assert_eq!(state.timeline().moment(), moment);
    state.reduce(Action::Leave);
    assert!(state.scenario().is_none() && state.player().is_playing());
    state.reduce(Action::Route("#/?".into()));
    assert!(state.scenario().is_none(), "free mode has an address");
    assert!(state.view().servers.iter().all(|server| server.state != DisplayState::Down));
}

#[test]
fn a_recorded_run_opens_again_and_ends_in_the_same_state() {
    let mut state = State::new(Lang::En);
    for _ in 0..150 {
        state.reduce(Action::Step);
    }
    state.reduce(Action::Command(Command::Kill { server: ServerId(2) }));
    for _ in 0..60 {
        state.reduce(Action::Step);
    }
    let digest = state.timeline().world().digest();
    let text = state.recorded().unwrap().file;
    state.reduce(Action::OpenFile(text));
    state.reduce(Action::RunToEnd);
    assert!(matches!(state.timeline().driver().outcome(), Some(ScenarioOutcome::Met { .. })));
    assert_eq!(state.timeline().world().digest(), digest);
    state.reduce(Action::OpenFile("{\"no\": 1}".into()));
    assert!(state.notice.is_some(), "a message and the lab as it was");
}

#[test]
fn a_search_opens_a_scenario_that_loses_a_write() {
    let mut state = State::new(Lang::En);
    state.reduce(Action::Search(None, zebu_core::sim::PublishedBug::named("4643")));
    while state.searching().is_some() {
        state.reduce(Action::Frame(0.016, 60));
    }
    assert!(state.notice.is_some());

    state.arrive();
    while state.finish_passage() {}
    assert!(matches!(state.timeline().driver().outcome(), Some(crate::history::driver::ScenarioOutcome::Met { .. })));
    assert!(state.passage().unwrap().note().unwrap().en.contains("client B can't find it"));
}

#[test]
fn cancel_or_another_run_ends_a_search() {
    for action in [Action::CancelSearch, Action::Scenario("leader-crash".into())] {
        let mut state = State::new(Lang::En);
        state.reduce(Action::Search(None, None));
        state.reduce(action);
        assert_eq!(state.searching(), None);
    }
}

#[test]
fn black_belongs_to_the_classroom() {
    let mut state = State::new(Lang::En);
    state.reduce(Action::Black);
    assert!(!state.view_options.black);
    state.reduce(Action::Classroom);
    state.reduce(Action::Black);
    assert!(state.view_options.black);
    state.reduce(Action::Classroom);
    state.reduce(Action::Black);
    assert!(!state.view_options.black, "there is always a way back");
}

#[test]
fn an_answer_is_kept_and_the_solution_appears_after_the_passage() {
    let mut state = State::new(Lang::En);
    state.reduce(Action::Scenario(EMBEDDED.into()));
    while state.question().is_none() {
        state.reduce(Action::NextScenarioStep);
    }
    let step = state.question().map(|(step, _)| step).unwrap();
    assert!(state.answer().is_none());
    state.reduce(Action::View(ViewAction::Answer(EMBEDDED.into(), step, 0)));
    assert!(state.player().is_playing() && state.lesson_text().unwrap().question.is_none());
    state.reduce(Action::NextScenarioStep);
    let answer = state.answer().unwrap();
    let right = state.passage().and_then(|p| p.answered()).map(|(_, q)| q.answer == 0);
    assert_eq!(Some(answer.grade == question::Grade::Right), right);
}

#[test]
fn dragging_ends_when_the_slider_rests() {
    let mut state = State::new(Lang::En);
    for _ in 0..100 {
        state.reduce(Action::Step);
    }
    let there = state.playback.digest;
    assert!(there.is_some());
    state.reduce(Action::SeekPlace(0.2));
    for meanwhile in [Action::Resize(900.0, 400.0), Action::Time(TimeAction::Hover(None))] {
        state.reduce(meanwhile);
        assert!(state.playback.is_dragging() && state.playback.digest.is_none());
    }
    frames(&mut state, 0.3);
    assert!(!state.playback.is_dragging());
    assert!(state.playback.digest.is_some() && state.playback.digest != there);
    state.reduce(Action::SeekPlace(1.0));
    state.reduce(Action::StepBack);
    assert!(!state.playback.is_dragging(), "another change ends it at once");
}

#[test]
fn a_saved_run_opens_with_the_longest_request_that_can_be_typed() {
    let mut state = State::new(Lang::Zh);
    let line = format!("create /{0} {0}", "数".repeat(400));
    state.reduce(Action::Ask { client: zebu_core::sim::command::ClientId(0), via: None, line: line.clone() });

    let read = zebu_scenario_file::saved_run::SavedRun::from_link(&state.run().to_link()).unwrap();
    assert!(read.to_json().to_string().contains(&line));
}
