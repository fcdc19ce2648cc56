//! A lesson whose run has left its plan.

use crate::action::{Action, Highlight, TimeAction};
use crate::history::driver::ScenarioOutcome;
use crate::history::run_until::Goal;
use crate::lessons::scenarios;
use crate::state::State;
use crate::texts::Lang;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::DisplayState;
use zebu_core::state_hash::StateHash;

const KILL: Action = Action::Command(Command::Kill { server: ServerId(4) });

fn assert_silent(state: &State) {
    let page = state.lesson_text().unwrap();
    assert!(page.interruption.is_some() && page.note.is_empty(), "{page:?}");
    assert!(page.question.is_none() && page.answer.is_none() && page.textbook.is_none(), "{page:?}");
    assert!(page.failure.is_none() && !page.is_finished, "{page:?}");
    assert_eq!((state.next_note(), state.pause_to_read()), (None, None));
    assert_eq!(state.view_options.highlight, Highlight::default());
    assert!(state.scene().events.iter().all(|entry| !matches!(*entry.what, TraceEvent::Expected { .. })));
}

/// A kill, a cut and a write, each at a server that runs.
fn faults(state: &State, dice: usize) -> Vec<Action> {
    let running: Vec<_> = state.view().servers.iter().filter(|server| server.state != DisplayState::Down).collect();
    let Some(server) = running.get(dice % running.len().max(1)).map(|server| server.id) else { return Vec::new() };
    let other = state.playback.servers().into_iter().find(|id| *id != server);

    let mut faults = vec![Action::Command(Command::Kill { server })];
    faults.extend(other.map(|to| Action::Command(Command::Cut { from: server, to, both: true })));
    faults.push(Action::Ask { client: state.playback.free_client(), via: Some(server), line: "create /mine 1".into() });
    faults
}

#[test]
fn every_lesson_is_silent_after_a_kill_a_cut_and_a_write_and_can_be_resumed() {
    for lesson in scenarios::all() {
        let name = lesson.name();
        let mut seed = StateHash::new();
        seed.bytes(name.as_bytes());
        let dice = seed.finish() as usize;

        let mut state = State::at_start_of(name, [Lang::En, Lang::Zh][dice % 2]);
        // A move doesn't interrupt a puzzle, but begins it.
        if state.timeline().driver().referee().is_some() {
            continue;
        }
        let start = state.timeline().moment();
        state.act(Action::RunToEnd);
        let (end, planned) = (state.timeline().moment(), state.playback.trace_digest().unwrap());

        let mut moments = (start + seed.finish() % (end - start)..end).chain(start..end);
        let moment = moments.find(|moment| {
            state.seek(*moment);
            !faults(&state, dice).is_empty()
        });
        for fault in faults(&state, dice) {
            state.act(Action::Time(TimeAction::Until(Goal::Moment(moment.unwrap()))));
            state.act(fault);
            if state.timeline().commands().is_empty() {
                assert!(lesson.challenge().is_some(), "{name}: {:?}", state.notice);
                continue;
            }
            assert_silent(&state);
            state.until(Goal::ScenarioStep);
            state.stop_run();
            assert_silent(&state);

            state.act(Action::BackToLesson);
            assert!(state.passage().unwrap().next.is_some(), "{name}");
        }

        state.act(Action::RunToEnd);
        assert_eq!((state.playback.trace_digest(), state.timeline().diverged()), (Some(planned), None), "{name}");
    }
}

#[test]
fn links_and_branches_stay_interrupted_and_tell_who_really_leads() {
    let mut sender = State::at_start_of("leader-crash", Lang::En);
    let first_page = sender.lesson_text().unwrap().note;
    sender.act(KILL);
    sender.act(Action::RunToEnd);

    let mut state = State::after(Action::Route(format!("#/r/{}", sender.run().to_link())));
    assert_silent(&state);
    let told = state.lesson_text().unwrap().interruption.unwrap();
    assert_eq!(told, "Server 3 leads now. Stopped: servers 4 and 5.");

    state.act(Action::BackToLesson);
    assert_eq!(state.lesson_text().unwrap().note, first_page);
    state.act(Action::Time(TimeAction::Branch(1)));
    assert_silent(&state);
}

#[test]
fn rewinding_brings_back_only_the_passages_before_the_command() {
    let mut state = State::at_start_of("leader-crash", Lang::En);
    let first = state.timeline().moment();
    state.finish_passage();
    let second = state.timeline().moment();
    state.act(Action::Step);
    state.act(KILL);

    state.act(Action::Seek(first));
    assert!(state.passage().unwrap().next.is_some());
    state.act(Action::Seek(second));
    assert_silent(&state);
    state.act(Action::PreviousScenarioStep);
    assert_eq!((state.timeline().moment(), state.reading().unwrap().is_interrupted()), (second, false));
}

#[test]
fn only_a_run_that_reached_its_end_unchanged_is_finished() {
    let mut state = State::at_start_of("leader-crash", Lang::En);
    state.act(Action::Command(Command::HealAll));
    state.act(Action::RunToEnd);
    assert_eq!(state.timeline().driver().outcome(), Some(&ScenarioOutcome::Interrupted));

    for action in [Action::BackToLesson, Action::RunToEnd, KILL] {
        state.act(action);
    }
    assert_silent(&state);
    assert!(state.playback.trace_digest().is_some());
    state.act(Action::BackToLesson);
    assert!(state.lesson_text().unwrap().is_finished);
}

#[test]
fn moves_in_a_challenge_are_planned() {
    let mut state = State::at_start_of("exercise-elect-server-1", Lang::En);
    state.act(Action::RunToEnd);
    state.act(KILL);
    assert!(!state.reading().unwrap().is_interrupted() && state.passage().unwrap().note().is_none());
}
