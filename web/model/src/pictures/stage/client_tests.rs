//! What the stage says about clients, and how their messages travel.

use super::client_label::ClientLabel;
use super::tests::{shown, stage, step_until};
use super::traffic::DrawnMoment;
use crate::action::{Action, TimeAction, View};
use crate::drawing::check::{texts, words};
use crate::drawing::{Drawing, Group, overlap};
use crate::geometry::Area;
use crate::pictures::tree::sessions::countdown_of_owner;
use crate::state::State;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::stream::message::MessageKind;

const A: ClientId = ClientId(0);
const B: ClientId = ClientId(1);
const LAPTOP: (f64, f64) = (1280.0, 520.0);
const PHONE: (f64, f64) = (390.0, 560.0);

/// Server 5 leads. A is connected to it, and B to server 2.
fn prepared((width, height): (f64, f64)) -> State {
    let mut state = State::at("#/free?paused&ready");
    state.act(Action::Resize(width, height));
    state
}

fn ask(state: &mut State, client: ClientId, line: &str) {
    state.act(Action::Ask { client, via: None, line: line.into() });
}

fn wait(state: &mut State, seconds: u32) {
    state.act(Action::Time(TimeAction::Skip(seconds)));
}

fn label(state: &State, client: ClientId) -> String {
    let label = ClientLabel::of(&state.scene(), &state.view().clients[client.0 as usize]);
    format!("{}|{}", label.request, label.result)
}

/// A holds the lock, and B waits for it.
fn both_lock(size: (f64, f64)) -> State {
    let mut state = prepared(size);
    ask(&mut state, A, "create /locks");
    for client in [A, B] {
        state.act(Action::RunRecipe { client, line: "queue-lock /locks".into() });
        wait(&mut state, 1);
    }
    state
}

fn flies(state: &State, kind: MessageKind) -> bool {
    state.view().flights.iter().any(|flight| flight.message.kind == kind)
}

/// The stage with its messages, so many microseconds after this moment.
fn frame(state: &State, micros: u32) -> Drawing {
    let stage = stage(state);
    let playhead = DrawnMoment { now: state.view().at.0 as f64 + f64::from(micros), is_reduced: false };
    Drawing { root: overlap::resolve(&stage.traffic.over(&stage.drawing.root, playhead)), ..stage.drawing }
}

#[test]
fn a_write_of_the_minority_waits_gets_no_answer_and_is_discarded() {
    let mut state = prepared(LAPTOP);
    state.act(Action::Partition("4,5 | 1,2,3".into()));
    ask(&mut state, A, "set /price 20");
    assert_eq!(label(&state, A), "set /price 20|waiting");

    step_until(&mut state, |state| state.view().clients[0].waiting.is_none());
    assert_eq!(label(&state, A), "set /price 20|no answer: unknown to A");

    step_until(&mut state, |state| state.view().servers[..3].iter().all(|server| server.serving && server.epoch.0 > 1));
    state.act(Action::Command(Command::HealAll));
    step_until(&mut state, |state| label(state, A) == "set /price 20|not carried out");

    step_until(&mut state, |state| state.view().clients[0].connected);
    ask(&mut state, A, "set /price 20");
    wait(&mut state, 1);
    assert!(label(&state, A).ends_with("done"), "{}", label(&state, A));
}

#[test]
fn a_write_that_outlives_its_leader_is_committed_without_an_answer() {
    for line in ["set /price 20", "create -s /workers/job- x", "create /empty", "delete /orders"] {
        let mut state = prepared(LAPTOP);
        let before = state.view().servers[0].logged;
        ask(&mut state, A, line);
        step_until(&mut state, |state| state.view().servers.iter().all(|server| server.logged > before));
        step_until(&mut state, |state| state.view().servers.iter().filter(|server| server.synced > before).count() > 2);

        state.act(Action::Command(Command::Kill { server: ServerId(5) }));
        wait(&mut state, 4);
        assert_eq!(label(&state, A), format!("{line}|committed, unknown to A"));
    }
}

#[test]
fn only_a_silent_owner_has_a_ring_and_it_shrinks_until_the_session_ends() {
    let silences =
        [Command::KillClient { client: B }, Command::PauseClient { client: B }, Command::CutClient { client: B }];
    let seconds = |state: &State| countdown_of_owner(&state.scene(), &state.view().clients[1]).map(|ring| ring.seconds);

    for silence in silences {
        let mut without_znode = prepared(LAPTOP);
        without_znode.act(Action::Command(silence.clone()));
        assert_eq!(seconds(&without_znode), None);

        let mut state = prepared(LAPTOP);
        ask(&mut state, B, "create -e /workers/b");
        wait(&mut state, 1);
        assert_eq!(seconds(&state), None);

        state.act(Action::Command(silence));
        wait(&mut state, 1);
        assert!(label(&state, B).starts_with('|'), "{}", label(&state, B));
        let first = seconds(&state).unwrap();
        assert!(shown(&state).contains(&format!("session {first:.1} s")), "{}", shown(&state));
        wait(&mut state, 2);
        assert!(seconds(&state).unwrap() < first - 1.5);
        wait(&mut state, 5);
        assert_eq!(seconds(&state), None);
    }
}

#[test]
fn the_event_of_a_watch_has_its_words_on_its_whole_way_and_then_at_its_client() {
    for size in [LAPTOP, PHONE] {
        let mut state = prepared(size);
        ask(&mut state, B, "get -w /price");
        wait(&mut state, 1);
        ask(&mut state, A, "set /price 20");
        step_until(&mut state, |state| flies(state, MessageKind::WatchEvent));
        for micros in (0..8_000).step_by(500) {
            assert!(words(&frame(&state, micros)).contains("/price changed"), "{size:?} after {micros}");
        }

        wait(&mut state, 1);
        assert_eq!(label(&state, B), "/price changed|watch used up");
    }
}

#[test]
fn a_change_after_a_used_watch_is_shown_as_missed() {
    for (watch, changes, shown) in [
        ("get -w /price", ["set /price 20", "set /price 30"], "no watch|missed /price=30"),
        ("get -w /price", ["set /price 20", "set /orders 30"], "/price changed|watch used up"),
        ("ls -w /workers", ["create /workers/a", "delete /workers/a"], "no watch|missed −/workers/a"),
        ("ls -w /workers", ["create /workers/a", "set /workers/a 1"], "change in /workers|watch used up"),
        ("addWatch /", ["set /price 20", "set /price 30"], "notified|/price changed"),
    ] {
        let mut state = prepared(LAPTOP);
        for (client, line) in [(B, watch), (A, changes[0]), (A, changes[1])] {
            ask(&mut state, client, line);
            wait(&mut state, 1);
        }
        assert_eq!(label(&state, B), shown);
    }
}

#[test]
fn the_end_of_a_session_leaves_the_fate_of_its_last_write() {
    for seconds_until_write in [0, 15] {
        let mut state = prepared(LAPTOP);
        state.act(Action::Partition("4,5 | 1,2,3".into()));
        wait(&mut state, seconds_until_write);
        ask(&mut state, A, "set /price 20");
        wait(&mut state, 15);

        state.act(Action::Command(Command::HealAll));
        wait(&mut state, 10);
        assert_eq!(label(&state, A), "set /price 20|not carried out; session ended");
    }
}

#[test]
fn an_answer_is_told_in_words() {
    for (line, label_words, headline) in [
        (
            "create /a/b 1",
            "its parent is missing",
            "A's “create /a/b 1” is not carried out: its parent /a does not exist.",
        ),
        ("ls /workers", "no children", "Client A is told that /workers has no children."),
    ] {
        let mut state = prepared(LAPTOP);
        ask(&mut state, A, line);
        step_until(&mut state, |state| state.view().clients[0].waiting.is_none());
        assert_eq!(
            (label(&state, A), state.narrator().caption().text),
            (format!("{line}|{label_words}"), headline.into())
        );
    }
}

#[test]
fn the_holder_of_a_lock_shows_another_request_while_that_is_news() {
    let mut state = prepared(LAPTOP);
    state.act(Action::RunRecipe { client: A, line: "queue-lock /locks".into() });
    wait(&mut state, 1);
    assert!(label(&state, A).ends_with("current holder"));

    ask(&mut state, A, "stat -w /new");
    step_until(&mut state, |state| state.view().clients[0].waiting.is_none());
    assert_eq!(label(&state, A), "stat -w /new|not there yet, watching");

    state.act(Action::Command(Command::ControlRecipe { client: A, line: "stop".into() }));
    wait(&mut state, 1);
    assert!(label(&state, A).ends_with("finished"));
}

#[test]
fn no_words_cover_the_button_in_the_corner() {
    for (size, server) in [LAPTOP, PHONE].into_iter().flat_map(|size| (1..=5).map(move |server| (size, server))) {
        let mut state = prepared(size);
        state.act(Action::Ask { client: A, via: Some(ServerId(server)), line: "set /orders/of/today many".into() });
        wait(&mut state, 1);

        let stage = stage(&state);
        let corner = stage.layout.corner.unwrap();
        assert!(stage.layout.clients.iter().all(|client| !client.area.meets(&corner)), "{size:?} at {server}");
        assert!(texts(&stage.drawing).iter().all(|text| !text.area.meets(&corner)), "{size:?} at {server}");
    }
}

#[test]
fn proposals_never_cover_each_other_on_a_phone() {
    let mut state = prepared(PHONE);
    ask(&mut state, A, "set /price 20");
    step_until(&mut state, |state| flies(state, MessageKind::Proposal));

    let mut counts = Vec::new();
    for micros in (0..8_000).step_by(500) {
        let drawing = frame(&state, micros);
        let has_box = |token: &&std::rc::Rc<Group>| token.groups.iter().any(|sign| sign.has_class("entry"));
        let tokens = drawing.root.groups.last().unwrap().groups.iter().filter(has_box);
        let boxes: Vec<Area> = tokens.map(|token| Area::around(token.at, 18.0, 18.0)).collect();
        for (index, one) in boxes.iter().enumerate() {
            assert!(boxes[..index].iter().all(|other| !one.meets(other)), "after {micros}");
        }
        counts.push(boxes.len());
    }
    assert!(counts[0] > 0 && counts.last() == Some(&4), "{counts:?}");
}

#[test]
fn the_enlarged_logs_fill_their_room_and_keep_their_meter() {
    for (size, oldest) in [(LAPTOP, "/orders=42"), (PHONE, "lock-…1=B")] {
        let mut state = both_lock(size);
        ask(&mut state, B, "create -e /workers/b");
        wait(&mut state, 1);
        state.act(Action::Command(Command::KillClient { client: A }));
        wait(&mut state, 8);

        state.view_options.view = View::Logs;
        let shown = words(&state.scene().draw(View::Logs));
        for expected in [oldest, "lock-…1=B", "session ends", "is committed, with 3 ACKs"] {
            assert!(shown.contains(expected), "{expected}: {shown}");
        }
    }
}

#[test]
fn a_holder_whose_znode_was_deleted_only_thinks_that_it_holds_the_lock() {
    for size in [LAPTOP, PHONE] {
        let mut state = both_lock(size);
        let name = state.view().clients[0].recipe.as_ref().unwrap().node.clone().unwrap();
        ask(&mut state, ClientId(2), &format!("delete /locks/{name}"));
        wait(&mut state, 1);

        assert_eq!([label(&state, A), label(&state, B)], ["|still thinks it holds the lock", "lock|current holder"]);
        assert!(ClientLabel::of(&state.scene(), &state.view().clients[0]).is_mistaken);
        assert!(shown(&state).replace('|', " ").contains("still thinks it holds the lock"), "{}", shown(&state));
    }
}

#[test]
fn a_watch_on_a_missing_znode_is_no_error_and_is_in_the_tree() {
    for size in [LAPTOP, PHONE, (390.0, 580.0), (360.0, 440.0)] {
        let mut state = prepared(size);
        ask(&mut state, A, "stat -w /new");
        step_until(&mut state, |state| state.view().clients[0].waiting.is_none());
        assert_eq!(state.narrator().caption().text, "/new doesn't exist yet. Client A now watches for its creation.");

        wait(&mut state, 1);
        assert!(shown(&state).contains("|new|"), "{size:?}: {}", shown(&state));
    }
}

#[test]
fn the_end_of_a_session_is_counted_and_stays_in_the_logs() {
    let mut state = prepared(LAPTOP);
    ask(&mut state, B, "create -e /workers/b");
    wait(&mut state, 1);
    state.act(Action::Command(Command::KillClient { client: B }));
    step_until(&mut state, |state| !state.view().servers[4].outstanding.is_empty());
    assert!(shown(&state).contains("The session's end has "), "{}", shown(&state));

    wait(&mut state, 1);
    ask(&mut state, A, "set /price 20");
    wait(&mut state, 1);
    assert!(shown(&state).contains("session ends|20"), "{}", shown(&state));
}

#[test]
fn a_request_that_has_to_wait_for_a_connection_is_told_when_it_is_made() {
    let mut state = prepared(LAPTOP);
    state.act(Action::Command(Command::CutClient { client: B }));
    wait(&mut state, 10);
    ask(&mut state, B, "set /price 20");
    assert_eq!(state.narrator().caption().text, "Client B has no server yet, so its request waits: set /price 20");
}

#[test]
fn the_end_of_a_write_is_not_taken_for_that_of_its_repetition() {
    let mut state = prepared(LAPTOP);
    state.act(Action::Command(Command::Cut { from: ServerId(2), to: ServerId(5), both: true }));
    ask(&mut state, B, "set /price 20");
    step_until(&mut state, |state| state.view().clients[1].waiting.is_none() && state.view().clients[1].connected);

    let before = state.view().servers[4].logged;
    ask(&mut state, B, "set /price 20");
    step_until(&mut state, |state| state.view().servers[4].logged > before);
    for server in [1, 3, 4, 5] {
        state.act(Action::Command(Command::Kill { server: ServerId(server) }));
    }
    wait(&mut state, 20);
    assert_eq!(label(&state, B), "set /price 20|no answer: unknown to B");
}
