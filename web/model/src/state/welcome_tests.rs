//! The first screen.

use crate::action::{Action, View};
use crate::drawing::check;
use crate::history::outcomes::OutcomeKind;
use crate::history::situation::Standing;
use crate::state::State;
use crate::state::welcome::{self, UNATTENDED, WRITER, ZNODE};
use crate::texts::{Caption, Lang};
use std::cell::RefCell;
use std::collections::BTreeSet;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;

const FRAME: f64 = 0.05;

fn first_screen() -> State {
    let mut state = State::new(Lang::En);
    state.reduce(Action::Route(String::new()));
    state
}

fn value(state: &State) -> Option<&str> {
    Some(&state.playback.leader()?.tree.iter().find(|znode| znode.path == ZNODE)?.data)
}

fn headline(state: &State) -> String {
    state.narrator().caption().text
}

fn standing(state: &State) -> Standing {
    state.playback.situation().unwrap().standing
}

/// Plays until the condition holds, for at most so many seconds. Returns whether it held.
fn within(state: &mut State, seconds: f64, holds: impl Fn(&State) -> bool) -> bool {
    (0..(seconds / FRAME) as usize).any(|_| {
        state.reduce(Action::Frame(FRAME, 60));
        state.look();
        assert!(state.notice.is_none());
        holds(state)
    })
}

fn command(state: &mut State, command: Command) {
    state.reduce(Action::Command(command));
    state.look();
}

#[test]
fn it_opens_elected_and_keeps_writing_through_a_follower() {
    let mut state = first_screen();
    assert_eq!(value(&state), Some("25"));
    assert!(headline(&state).starts_with("Five servers keep the same data"));
    assert_ne!(welcome::writer(&state.playback).unwrap().server, state.playback.leader().map(|leader| leader.id));
    assert!(within(&mut state, 15.0, |state| value(state) == Some("40")));
}

#[test]
fn writes_resume_soon_whenever_the_leader_is_stopped() {
    for delay in 0..8 {
        let mut state = first_screen();
        within(&mut state, f64::from(delay) * 0.7, |_| false);
        command(&mut state, Command::Kill { server: ServerId(5) });
        assert_eq!(standing(&state), Standing::LeaderLost);

        let is_led = |state: &State| state.playback.leader().is_some();
        assert!(!within(&mut state, 3.0, is_led), "{delay}: the votes must stay long enough to be read");
        assert!(within(&mut state, 9.0, is_led), "{delay}");
        let before = value(&state).unwrap().to_owned();
        assert!(within(&mut state, 12.0, |state| value(state) != Some(&before)), "{delay}");
    }
}

#[test]
fn writes_resume_after_a_partition_and_after_a_lost_quorum() {
    let mut state = first_screen();
    state.reduce(Action::Partition("1,5 | 2,3,4".into()));
    assert!(within(&mut state, 40.0, |state| value(state) == Some("95")));

    command(&mut state, Command::Kill { server: ServerId(2) });
    assert!(!within(&mut state, 120.0, |state| standing(state) != Standing::NoMajority));
    assert!(headline(&state).contains("no majority"));
    command(&mut state, Command::HealAll);
    assert!(within(&mut state, 45.0, |state| value(state) == Some("75")));
}

#[test]
fn a_value_of_the_visitor_stays_for_a_while() {
    let mut state = first_screen();
    within(&mut state, 1.0, |_| false);
    state.reduce(Action::Ask { client: WRITER, via: None, line: "set /price mine".into() });
    assert!(within(&mut state, 6.0, |state| value(state) == Some("mine")));
    assert!(!within(&mut state, 15.0, |state| value(state) != Some("mine")));
    assert!(within(&mut state, 15.0, |state| value(state) == Some("45")));
}

#[test]
fn left_alone_it_begins_again() {
    let mut state = first_screen();
    command(&mut state, Command::Kill { server: ServerId(5) });
    assert!(within(&mut state, UNATTENDED + 1.0, |state| headline(state).starts_with("Five")));
    assert_eq!(state.timeline().moment(), first_screen().timeline().moment());
}

#[test]
fn a_panel_keeps_the_run_and_stops_the_writer() {
    let mut state = first_screen();
    state.reduce(Action::Show(crate::action::Panel::Events));
    assert!(state.layout.has_panels(&state.mode));
    assert!(!within(&mut state, 30.0, |state| value(state) != Some("25")));
}

#[test]
fn a_server_returns_soon_after_its_links_are_repaired() {
    let mut state = State::at("#/");
    state.act(Action::Partition("1,2,3,4 | 5".into()));
    assert!(within(&mut state, 30.0, |state| value(state) == Some("95")));

    state.act(Action::Command(Command::HealAll));
    assert!(within(&mut state, 12.0, |state| state
        .view()
        .servers
        .iter()
        .all(|server| server.serving && server.epoch.0 > 1)));
}

#[test]
fn servers_that_have_missed_writes_are_not_said_to_keep_the_same_data() {
    let mut state = State::at("#/");
    state.act(Action::Partition("1,2,5 | 3,4".into()));
    assert!(within(&mut state, 30.0, |state| value(state) == Some("95")));

    state.act(Action::Command(Command::HealAll));
    state.look();
    assert!(headline(&state).starts_with("All links"));
    assert!(matches!(standing(&state), Standing::CatchingUp { .. }));
    assert!(within(&mut state, 15.0, |state| headline(state).starts_with("Five")));
}

#[test]
fn the_majority_does_not_write_the_value_that_the_minority_discards() {
    let mut state = State::at("#/");
    assert!(within(&mut state, 5.0, |state| state.view().clients[0].waiting.is_some()));
    state.act(Action::Partition("1,5 | 2,3,4".into()));

    assert!(within(&mut state, 40.0, |state| value(state).is_some_and(|value| value != "25")));
    assert_eq!(value(&state), Some("95"));
}

#[test]
fn routine_writes_leave_the_headline_alone() {
    let mut state = first_screen();
    let first = headline(&state);

    assert!(!within(&mut state, 120.0, |state| headline(state) != first));
}

#[test]
fn the_first_button_loses_nothing_at_any_moment_of_a_write() {
    let mut fates = BTreeSet::new();
    for moves in 0.. {
        let mut state = first_screen();
        assert!(within(&mut state, 5.0, |state| state.view().clients[0].waiting.is_some()));
        let known = state.timeline().history().outcomes().all().len();
        for _ in 0..moves {
            state.reduce(Action::Step);
        }
        let is_over = state.view().clients[0].waiting.is_none() && !state.timeline().is_busy();
        command(&mut state, Command::Kill { server: ServerId(5) });

        let said = RefCell::new(String::new());
        let is_at_rest = within(&mut state, 60.0, |state| {
            let Caption { text, why } = state.narrator().caption();
            said.borrow_mut().push_str(&format!("{text} {why}\n").replace("nothing is lost", ""));
            text.starts_with("Server 4 leads: 4 of 5") && why == "Everything that was confirmed is still there."
        });
        assert!(is_at_rest && !said.borrow().contains("lost"), "after {moves} moves: {}", said.borrow());

        let outcomes = state.timeline().history().outcomes().all()[known..].iter().map(|outcome| &outcome.kind);
        let of_write: Vec<_> = outcomes.filter(|kind| kind.requester().is_some()).collect();
        let is_there = value(&state) == Some("60");
        match of_write[..] {
            [OutcomeKind::Committed { .. }] if is_there => fates.insert("committed"),
            [OutcomeKind::Survived { .. }] if is_there && said.borrow().contains("unknown") => fates.insert("unknown"),
            [OutcomeKind::NotCarriedOut { .. }] if !is_there && said.borrow().contains("A has to send it again") => {
                fates.insert("not carried out")
            }
            _ => panic!("after {moves} moves: {of_write:?}"),
        };
        if is_over {
            break;
        }
    }
    assert_eq!(fates.len(), 3);
}

#[test]
fn a_term_is_shown_only_once_it_is_needed() {
    let words = |state: &State| check::words(&state.scene().draw(View::Stage));
    let mut state = first_screen();
    state.reduce(Action::Resize(1240.0, 470.0));
    let has_term = |state: &State| {
        ["election", "epoch", "broadcast", "znode", "no commit"]
            .iter()
            .any(|term| words(state).to_lowercase().contains(term))
    };
    assert!(!within(&mut state, 15.0, has_term), "{}", words(&state));

    command(&mut state, Command::Kill { server: ServerId(5) });
    assert!(within(&mut state, 10.0, has_term));
}

#[test]
fn a_value_is_not_written_again_while_it_waits_at_a_cut_link() {
    let mut state = first_screen();
    assert!(within(&mut state, 5.0, |state| state.view().clients[0].waiting.is_some()));
    command(&mut state, Command::Cut { from: ServerId(1), to: ServerId(5), both: true });

    let is_told = |state: &State| headline(state).starts_with("A's “set /price 60” is not carried out");
    let is_logged = |state: &State| {
        let mut cells = state.view().servers.iter().flat_map(|server| &server.log);
        cells.any(|cell| cell.transaction.value_of(ZNODE) == Some("60"))
    };
    assert!(within(&mut state, 120.0, |state| is_told(state) || is_logged(state)));
    assert!(!is_logged(&state));
}
