//! Following messages, and taking a server's place.

use super::your_turn::TurnState;
use crate::action::view_options::ViewAction;
use crate::action::{Action, View};
use crate::course::exercise::ExerciseSubject;
use crate::drawing::check;
use crate::follow::decision::Choice;
use crate::pictures::Scene;
use crate::pictures::stage::Stage;
use crate::state::State;
use crate::texts::Lang;
use zebu_core::collections::BTreeSet;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::DisplayState;

/// Width, height and smallest type: a laptop, a small projector, a handout and a phone.
pub(super) const SCREENS: [(f64, f64, f64); 4] =
    [(1264.0, 470.0, 12.0), (1024.0, 450.0, 18.0), (760.0, 430.0, 14.0), (390.0, 459.0, 12.0)];

/// Presses Next, and lets the message arrive.
pub(super) fn next(state: &mut State) {
    state.act(Action::NextScenarioStep);
    state.skip_travel();
}

pub(super) fn is_over(state: &State) -> bool {
    state.timeline().driver().outcome().is_some()
}

pub(super) fn said(state: &State) -> String {
    let caption = state.narrator().caption();
    format!("{} {}", caption.text, caption.why)
}

pub(super) fn assert_legible(state: &State) {
    for (width, height, smallest_type) in SCREENS {
        let drawing = Stage::still(&Scene { size: (width, height), smallest_type, ..state.scene() }).drawing;
        assert_eq!(check::faults(&drawing, smallest_type), [""; 0], "{width} px: {}", said(state));
        assert!(!check::words(&drawing).contains(['{', '}']) && !check::words(&drawing).contains("rules."));
    }
    assert!(!said(state).contains(['{', '}']), "{}", said(state));
}

/// Goes on until the student has to decide. Returns the core's choice.
pub(super) fn next_decision(state: &mut State) -> Option<Choice> {
    for _ in 0..200 {
        if !offered(state).is_empty() {
            return state.scene().focus.shown?.0.reaction.change.choice();
        }
        if is_over(state) || state.notice.is_some() {
            break;
        }
        next(state);
    }
    None
}

/// The buttons of the open question.
pub(super) fn offered(state: &State) -> Vec<(Choice, String)> {
    if let Some(TurnState::Open(choices)) = state.turn().map(|turn| turn.state) { choices } else { Vec::new() }
}

#[test]
fn the_three_lessons_have_about_ten_messages_each_with_its_text_and_its_rule() {
    for (subject, lang) in
        ExerciseSubject::ALL.into_iter().flat_map(|subject| [(subject, Lang::En), (subject, Lang::Zh)])
    {
        let mut state = State::at_start_of(subject.lesson(), lang);
        let (mut messages, mut rules) = (BTreeSet::new(), BTreeSet::new());
        while !is_over(&state) {
            next(&mut state);
            assert_legible(&state);
            let Some((followed, _)) = state.scene().focus.shown else { continue };
            println!("{}", said(&state));

            let reaction = &followed.reaction;
            rules.extend([&reaction.change].into_iter().chain(&reaction.sequel).map(|change| change.rule().unwrap()));
            let Some(message) = reaction.message() else { continue };
            messages.insert(message.id);

            let label = state.viewpoint().wording(&state.playback).label(&message.message);
            for (width, height, smallest_type) in SCREENS {
                let drawing = Scene { size: (width, height), smallest_type, ..state.scene() }.draw(View::Stage);
                let words = check::words(&drawing);
                let has_label = words.contains(label.split(' ').next().unwrap());
                assert!(has_label && !words.contains('…'), "{width} px, {label}: {words}");
            }
        }
        assert!((8..=12).contains(&messages.len()), "{subject:?}: {}", messages.len());
        assert_eq!(Vec::from_iter(rules), [1, 2, 3, 4], "{subject:?}");
    }
}

#[test]
fn a_message_changes_nothing_before_it_has_arrived() {
    let mut state = State::at_start_of("one-write", Lang::En);
    let has_entry = |state: &State| state.view().servers[2].logged.counter() == 3;
    state.act(Action::NextScenarioStep);

    for _ in 0..12 {
        state.reduce(Action::Frame(0.1, 8));
        assert!(!has_entry(&state) && state.narrator().caption().why.is_empty());
    }
    (0..2).for_each(|_| state.act(Action::Frame(0.1, 8)));
    assert!(has_entry(&state));
    assert_eq!(state.narrator().caption().why, "The leader gives it the next number, and proposes it to the others.");
}

#[test]
fn back_shows_the_same_reactions_in_reverse() {
    let mut state = State::at("#/?servers=3&paused&follow");
    let mut forth: Vec<String> = (0..8).map(|_| (next(&mut state), said(&state)).1).collect();

    while forth.pop().is_some() && !forth.is_empty() {
        state.act(Action::PreviousScenarioStep);
        assert_eq!(Some(&said(&state)), forth.last());
    }
}

#[test]
fn every_protocol_and_size_can_be_followed_through_a_write_and_a_crash() {
    let protocols =
        ["raft", "paxos", "paper-zab", "two-phase-commit", "three-phase-commit"].map(|name| format!("protocol={name}"));
    let sizes = ["servers=3", "servers=4", "servers=5&observers=2", "servers=9&observers=2"].map(String::from);
    for options in protocols.into_iter().chain(sizes) {
        let mut state = State::at(&format!("#/?{options}&paused&follow"));
        state.act(Action::Time(crate::action::TimeAction::Skip(2)));
        let line = if options.contains("protocol") { "set /x 1" } else { "create /x 1" };
        let server = state.playback.leader().map_or(ServerId(1), |leader| leader.id);

        let mut rules = BTreeSet::new();
        for action in [
            Action::Ask { client: ClientId(0), via: Some(server), line: line.into() },
            Action::Command(Command::Kill { server }),
        ] {
            state.act(action);
            for _ in 0..30 {
                next(&mut state);
                assert_legible(&state);
                let Some((followed, _)) = state.scene().focus.shown.filter(|_| state.notice.is_none()) else { break };
                rules.extend(followed.reaction.change.rule());
            }
        }
        assert!(rules.len() >= 3, "{options}: {rules:?}");
    }
}

#[test]
fn the_disks_with_the_write_can_be_counted_when_it_is_committed() {
    let mut state = State::at_start_of("one-write", Lang::En);
    while !state.narrator().caption().why.contains("2 disks are a majority") {
        next(&mut state);
    }

    assert_eq!(state.view().servers.iter().filter(|server| server.logged.counter() == 3).count(), 2);
}

#[test]
fn a_wrong_choice_without_a_broken_rule_gets_a_reason_and_the_run_goes_on() {
    let mut state = State::at("#/s/one-election?you=3");
    assert_eq!(next_decision(&mut state), Some(Choice::AdoptVote));
    assert_eq!(state.view().servers[2].vote.unwrap().leader, ServerId(3));

    state.act(Action::Decide(Choice::KeepVote));
    assert!(matches!(state.turn().unwrap().state, TurnState::Wrong(_)));
    assert_eq!(
        (state.view().servers[2].vote.unwrap().leader, state.reading().unwrap().is_interrupted()),
        (ServerId(2), false)
    );
}

#[test]
fn any_answer_at_any_server_of_a_free_run_can_be_given() {
    for (seed, you) in (1..=5).map(|seed| (seed, ServerId(seed))) {
        let mut state = State::at(&format!("#/?seed={seed}&paused&you={you}"));
        let mut decisions = 0;
        for round in 0..3 {
            while let Some(right) = next_decision(&mut state) {
                let (wrong, _) = offered(&state).into_iter().find(|(choice, _)| *choice != right).unwrap();
                state.act(Action::Decide(wrong));
                if state.following.shows_harm() {
                    next_decision(&mut state);
                    state.act(Action::Decide(right));
                }
                decisions += 1;
            }
            let server = state.playback.leader().unwrap().id;
            state.act(match round {
                0 => Action::Ask { client: ClientId(0), via: None, line: "create /x 1".into() },
                _ => Action::Command(Command::Kill { server }),
            });
        }
        assert!(
            decisions >= 2 && state.view().checks.iter().all(|check| check.broken.is_none()),
            "{seed}: {decisions}"
        );
    }
}

#[test]
fn a_fault_while_a_message_travels_ends_its_question() {
    let mut state = State::at("#/s/one-write?you=3");
    next_decision(&mut state);
    state.act(Action::Command(Command::Kill { server: ServerId(3) }));
    state.act(Action::Decide(Choice::Commit));

    assert_eq!(
        (state.turn(), state.view().servers[2].state, state.following.score.count()),
        (None, DisplayState::Down, (0, 0))
    );
}

#[test]
fn links_keep_the_view_and_the_place() {
    let mut free = State::at("#/?servers=3&step=40");
    free.act(Action::NextMessage);
    for you in [None, Some(ServerId(2))] {
        free.act(Action::View(ViewAction::TakePlace(you)));
        let (long, short) = free.location().addresses_to_share(&free.run());
        for copy in [long, short.unwrap(), free.location().address()].map(|address| State::at(&address)) {
            assert_eq!(
                (copy.is_following(), copy.viewpoint().you(), copy.view().digest()),
                (true, you, free.view().digest())
            );
        }
    }

    for wrong in [
        "#/turn/nothing",
        "#/turn/one-write?seed=x",
        "#/turn/one-write?round=0",
        "#/turn/one-write?round=5",
        "#/?you=12",
        "#/?you=x",
    ] {
        assert!(State::at(wrong).notice.is_some(), "{wrong}");
    }
}
