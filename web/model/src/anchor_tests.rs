//! Saved runs outlive a change of the protocol. Other latencies and seeds stand in for such a change.

use crate::action::{Action, TimeAction};
use crate::editor::edit::DraftEdit;
use crate::editor::lesson_file::{export, import};
use crate::lessons::scenario_file;
use crate::lessons::storyboard::NamedView;
use crate::state::State;
use crate::texts::Key;
use serde_json::{Value, json};
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::fault::{Fault, MessageAct};
use zebu_core::sim::view::{Flight, Place};

type Holds = fn(&State) -> bool;

const LEADS: Holds = |state| state.playback.leader().is_some();
const HAS_SESSION: Holds = |state| state.view().clients.iter().any(|client| client.connected);
const HAS_COMMITTED: Holds = |state| state.view().servers.iter().any(|server| server.committed.counter() == 2);
const LEADS_AGAIN: Holds = |state| state.playback.leader().is_some_and(|leader| leader.epoch.0 == 2);

fn step_until(state: &mut State, holds: Holds) {
    assert!((0..2000).any(|_| state.reduce(Action::Step) && holds(state)));
}

fn ask(state: &mut State) {
    state.act(Action::Ask { client: ClientId(0), via: None, line: "create /x 1".into() });
}

/// A run with a session. Server 3 leads.
fn connected(mut at_leader: impl FnMut(&mut State)) -> State {
    let mut state = State::at("#/?servers=3&paused");
    step_until(&mut state, LEADS);
    at_leader(&mut state);
    state.act(Action::Command(Command::Connect { client: ClientId(0), server: ServerId(3) }));
    step_until(&mut state, HAS_SESSION);
    state
}

/// The same JSON for servers that need other numbers of events and other times. `world` is the field with the options.
fn changed(json: &Value, world: &str) -> Vec<Value> {
    let slower = json!({ "min_us": 3000, "max_us": 9000 });
    let changes =
        [("disk_sync", json!({ "min_us": 150_000, "max_us": 200_000 })), ("latency", slower), ("seed", json!(5))];
    let with = |(setting, value): (&str, Value)| {
        let mut json = json.clone();
        json[world][setting] = value;
        json
    };
    changes.map(with).into()
}

/// Whether `holds` has become true with the last event.
fn has_just_happened(state: &mut State, holds: Holds) -> bool {
    let (moment, events, is_true) = (state.timeline().moment(), state.view().events, holds(state));
    while state.view().events == events {
        state.act(Action::StepBack);
    }
    let was_true = holds(state);
    state.act(Action::Seek(moment));
    is_true && !was_true
}

/// A lesson from the editor with a caption at each of three decisions.
fn lesson() -> Value {
    let mut state = connected(|_| {});
    ask(&mut state);
    step_until(&mut state, HAS_COMMITTED);
    state.act(Action::Command(Command::Kill { server: ServerId(3) }));
    step_until(&mut state, LEADS_AGAIN);

    let file = state.recorded().unwrap().file;
    let (mut draft, mut state) =
        (import(&scenario_file::read(&file).unwrap()).unwrap(), State::after(Action::OpenFile(file)));
    for holds in [LEADS, HAS_COMMITTED, LEADS_AGAIN] {
        step_until(&mut state, holds);
        DraftEdit::AddPassage(NamedView::default()).apply(&mut draft, None, state.timeline().moment()).unwrap();
    }
    serde_json::from_str(&export(&draft).unwrap()).unwrap()
}

fn captions_fit(state: &mut State) -> bool {
    [LEADS, HAS_COMMITTED, LEADS_AGAIN]
        .into_iter()
        .all(|holds| state.finish_passage() && has_just_happened(state, holds))
}

#[test]
fn the_captions_of_a_lesson_stay_with_their_events() {
    let lesson = lesson();
    let mut state = State::after(Action::OpenFile(lesson.to_string()));
    let link = state.run().to_json();
    assert!(state.notice.is_none() && captions_fit(&mut state));

    for mut file in changed(&lesson, "world") {
        let mut link = link.clone();
        (link["w"], link["f"]["world"]) = (file["world"].clone(), file["world"].clone());
        let saved = json!({ "format": "zebu-run", "run": link }).to_string();

        for action in [Action::OpenFile(file.to_string()), Action::Time(TimeAction::Import(saved))] {
            let mut state = State::after(action);
            assert!(state.notice_text().contains(&state.texts.t(Key::FileRelocated)), "{}", file["world"]);
            assert!(captions_fit(&mut state), "{file:#}");
        }

        file["steps"].as_array_mut().unwrap().iter_mut().for_each(|step| step["anchor"] = Value::Null);
        assert!(
            !captions_fit(&mut State::after(Action::OpenFile(file.to_string()))),
            "counts alone do: {}",
            file["world"]
        );
    }
}

#[test]
fn the_commands_and_bookmarks_of_a_link_stay_with_their_events() {
    fn proposal(state: &State) -> Option<&Flight> {
        let is_meant =
            |flight: &&Flight| flight.message.subject.path() == Some("/x") && flight.to == Place::Server(ServerId(1));
        state.view().flights.iter().find(is_meant)
    }
    let mut state = connected(|state| state.act(Action::Time(TimeAction::Mark)));
    ask(&mut state);
    step_until(&mut state, |state| proposal(state).is_some());
    state.act(Action::Command(Command::Fault(Fault::Message {
        id: proposal(&state).unwrap().id,
        act: MessageAct::Hold,
    })));
    step_until(&mut state, HAS_COMMITTED);

    for run in changed(&state.run().to_json(), "w") {
        let mut state =
            State::after(Action::Time(TimeAction::Import(json!({ "format": "zebu-run", "run": run }).to_string())));
        assert_eq!(state.notice_text(), state.texts.t(Key::FileRelocated), "{run}");
        assert_eq!((state.timeline().commands().len(), state.timeline().diverged()), (3, None));
        assert!(has_just_happened(&mut state, HAS_COMMITTED) && proposal(&state).is_some(), "{run}");
        assert_eq!(State::at(&state.location().address()).notice, None, "it can be shared again");

        state.act(Action::Time(TimeAction::GoMark(0)));
        assert!(has_just_happened(&mut state, LEADS), "{run}");
    }
}

#[test]
fn anchors_that_lead_nowhere_leave_the_lesson_whole() {
    for anchor in
        [json!({ "at_us": u64::MAX, "after": "x", "since_us": u64::MAX }), json!({ "at_us": 0, "after": "9 looks" })]
    {
        let mut file = lesson();
        file["steps"][0]["anchor"] = anchor;
        assert_eq!(State::after(Action::OpenFile(file.to_string())).passage().unwrap().count, 3);
    }
}
