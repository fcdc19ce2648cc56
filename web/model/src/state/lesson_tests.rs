//! The pages of a lesson.

use crate::action::Action;
use crate::action::view_options::ViewAction;
use crate::lessons::scenarios;
use crate::state::State;
use crate::state::lesson::EMBEDDED;
use crate::state::question::Grade;
use crate::texts::Lang;

const FRAME: f64 = 0.05;

/// A lesson as it opens.
fn open(name: &str) -> State {
    let mut state = State::new(Lang::En);
    state.reduce(Action::Scenario(name.into()));
    while state.goal().is_some() {
        state.reduce(Action::Frame(FRAME, 60));
    }
    state
}

#[test]
fn a_lesson_asks_shows_and_sums_up() {
    let mut state = State::new(Lang::En);
    state.reduce(Action::Scenario(EMBEDDED.into()));
    let mut asked = 0;
    for number in 1.. {
        let passage = state.passage().unwrap();
        assert_eq!((passage.number, passage.next.is_some()), (number, true));
        assert_eq!(passage.seen.is_some(), number > 1);
        if state.reading().unwrap().has_another_page() {
            state.reduce(Action::NextScenarioStep);
        }
        match state.question().map(|(step, _)| step) {
            Some(step) => {
                asked += 1;
                state.reduce(Action::View(ViewAction::Answer(EMBEDDED.into(), step, 0)));
            }
            None => {
                state.reduce(Action::NextScenarioStep);
            }
        }
        assert!(state.player().is_playing(), "an answer or Next starts the passage");
        assert!(state.passage().is_some_and(|p| p.next.is_none() && p.seen.is_none()), "now only captions");
        state.reduce(Action::Frame(0.05, 60));
        state.reduce(Action::NextScenarioStep);
        assert!(!state.player().is_playing(), "Next completes it at once");
        if state.timeline().driver().outcome().is_some() {
            break;
        }
    }
    assert!(asked > 0);
    assert!(state.passage().is_some_and(|p| p.seen.is_some() && p.number == p.count));
    state.reduce(Action::PreviousScenarioStep);
    assert!(state.passage().is_some_and(|p| p.next.is_some() && p.number == p.count));
}

#[test]
fn every_lesson_begins_with_servers_that_run_or_says_what_to_do() {
    for scenario in scenarios::all() {
        let state = open(scenario.name());
        let up = state.view().servers.iter().any(|s| s.state != zebu_core::sim::view::DisplayState::Down);
        assert!(up || state.pause_to_read().is_some(), "{}", scenario.name());
        assert!(state.passage().is_some_and(|p| p.next.is_some() && p.number == 1), "{}", scenario.name());
    }
}

#[test]
fn every_answer_gets_its_verdict_and_reason_at_once_and_keeps_them_beside_its_question() {
    for name in scenarios::names() {
        let mut state = State::at_start_of(name, Lang::En);
        for _ in 0..200 {
            match state.lesson_text().unwrap().question {
                Some(asked) => {
                    let choice = asked.step % asked.choices.len();
                    let grade = if choice == asked.answer { Grade::Right } else { Grade::Wrong };
                    let reason = state.question().unwrap().1.because.en.clone();
                    assert!(!reason.is_empty(), "{name}");
                    state.act(Action::View(ViewAction::Answer(name.into(), asked.step, choice)));

                    for press in 0.. {
                        let answer = state.answer().unwrap_or_else(|| panic!("{name}, after {press} presses"));
                        assert_eq!(
                            (&answer.question, answer.grade, &answer.because),
                            (&asked.question, grade, &reason)
                        );
                        if state.passage().unwrap().answered().is_some() {
                            break;
                        }
                        state.act(Action::NextScenarioStep);
                    }
                }
                None if state.timeline().driver().outcome().is_some() => break,
                None if state.playback.referee().is_some() => _ = state.finish_passage(),
                None => state.act(Action::NextScenarioStep),
            }
        }
    }
}

#[test]
fn a_verdict_stays_through_playback_and_is_not_given_without_an_answer() {
    for name in ["leader-crash", "one-write"] {
        let mut state = State::at_start_of(name, Lang::En);
        while state.question().is_none() {
            state.act(Action::NextScenarioStep);
        }
        let (step, _) = state.question().unwrap();

        state.act(Action::View(ViewAction::Answer(name.into(), step, 0)));
        state.act(Action::Play);
        while state.passage().unwrap().answered().is_none() {
            assert!(state.answer().is_some(), "{name}");
            state.reduce(Action::Frame(0.1, 60));
        }

        state.act(Action::NextScenarioStep);
        assert_eq!(state.answer(), None, "{name}: it is gone in the next passage");

        state.act(Action::Scenario(name.into()));
        while state.question().is_none() {
            state.act(Action::NextScenarioStep);
        }
        state.act(Action::NextScenarioStep);
        assert_eq!(state.answer(), None, "{name}");
    }
}

#[test]
fn back_stays_on_the_first_page() {
    for name in scenarios::names() {
        let mut state = State::at_start_of(name, Lang::En);
        let first = state.timeline().moment();
        state.act(Action::PreviousScenarioStep);
        assert_eq!(state.timeline().moment(), first, "{name}");
    }
}
