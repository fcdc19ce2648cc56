//! Following messages, and taking a server's place.

use super::your_turn::TurnState;
use crate::action::view_options::ViewAction;
use crate::action::{Action, View};
use crate::course::exercise::{Exercise, Subject};
use crate::drawing::check;
use crate::follow::decision::Choice;
use crate::pictures::Scene;
use crate::pictures::stage::Stage;
use crate::state::State;
use crate::texts::Lang;
use zebu_core::collections::BTreeSet;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::typed::view::DisplayState;

/// Width, height and smallest type: a laptop, a small projector, a handout and a phone.
const SCREENS: [(f64, f64, f64); 4] =
    [(1264.0, 470.0, 12.0), (1024.0, 450.0, 18.0), (760.0, 430.0, 14.0), (390.0, 459.0, 12.0)];

/// Presses Next, and lets the message arrive.
fn next(state: &mut State) {
    state.act(Action::NextScenarioStep);
    state.skip_travel();
}

fn is_over(state: &State) -> bool {
    state.timeline().driver().outcome().is_some()
}

fn said(state: &State) -> String {
    let caption = state.narrator().caption();
    format!("{} {}", caption.text, caption.why)
}

fn assert_legible(state: &State) {
    for (width, height, smallest_type) in SCREENS {
        let drawing = Stage::still(&Scene { size: (width, height), smallest_type, ..state.scene() }).drawing;
        assert_eq!(check::faults(&drawing, smallest_type), [""; 0], "{width} px: {}", said(state));
        assert!(!check::words(&drawing).contains(['{', '}']) && !check::words(&drawing).contains("rules."));
    }
    assert!(!said(state).contains(['{', '}']), "{}", said(state));
}

/// Goes on until the student has to decide. Returns the core's choice.
fn next_decision(state: &mut State) -> Option<Choice> {
    for _ in 0..200 {
        if state.turn().is_some_and(|turn| matches!(turn.state, TurnState::Open(_))) {
            return state.following.right_choice(&state.playback, state.viewpoint());
        }
        if is_over(state) || state.notice.is_some() {
            break;
        }
        next(state);
    }
    None
}

#[test]
fn the_three_lessons_have_about_ten_messages_each_with_its_text_and_its_rule() {
    for (subject, lang) in Subject::ALL.into_iter().flat_map(|subject| [(subject, Lang::En), (subject, Lang::Zh)]) {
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
fn exercises_ask_every_kind_of_question_and_end_as_planned() {
    let mut asked = BTreeSet::new();
    for (subject, seed) in Subject::ALL.into_iter().flat_map(|subject| (1..=20).map(move |seed| (subject, seed))) {
        let mut state = State::after(Action::Exercise(Exercise { subject, seed }));
        while let Some(right) = next_decision(&mut state) {
            assert_legible(&state);
            asked.insert(format!("{right:?}"));
            state.act(Action::Decide(right));
            assert!(matches!(state.turn().unwrap().state, TurnState::Right(_)));
        }

        let (right, all) = state.following.score();
        assert!(
            state.playback.trace_digest().is_some() && right == all && all > 0,
            "{subject:?} {seed}: {:?}",
            state.timeline().driver().outcome()
        );
    }
    let all = "AcceptEpoch AckAfterDisk AdoptVote Commit KeepVote Sync(Diff) Sync(Snap) Sync(Trunc) Wait";
    assert_eq!(Vec::from_iter(asked).join(" "), all);
}

#[test]
fn a_phone_has_room_for_the_client_of_five_servers() {
    for seed in [2, 4, 6, 8] {
        let mut state = State::after(Action::Exercise(Exercise { subject: Subject::Write, seed }));
        next(&mut state);

        let drawing = Scene { size: (390.0, 459.0), smallest_type: 12.0, ..state.scene() }.draw(View::Stage);
        assert!(check::words(&drawing).split('|').any(|word| word == "A"), "{seed}");
    }
}

#[test]
fn six_elections_in_a_row_are_decided_by_every_field_of_a_vote() {
    for first in [1, 7, 13, 41] {
        let mut reasons = BTreeSet::new();
        for seed in first..first + 6 {
            let mut state = State::after(Action::Exercise(Exercise { subject: Subject::Election, seed }));
            while let Some(right) = next_decision(&mut state) {
                state.act(Action::Decide(right));
                let why = state.narrator().caption().why;
                let field = ["is later", "is newer", "is larger"].into_iter().find(|words| why.contains(words));
                reasons.insert(format!("{right:?} {}", field.unwrap()));
            }
        }

        for reason in
            ["Adopt", "Keep"].map(|choice| ["later", "newer"].map(|field| format!("{choice}Vote is {field}"))).concat()
        {
            assert!(reasons.contains(&reason) && reasons.contains("AdoptVote is larger"), "{first}: {reasons:?}");
        }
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
fn an_early_commit_and_an_early_ack_lose_a_write_and_lead_back_to_the_question() {
    for seed in 1..=12 {
        for (right, wrong) in [(Choice::Wait, Choice::Commit), (Choice::AckAfterDisk, Choice::AckNow)] {
            let mut state = State::after(Action::Exercise(Exercise { subject: Subject::Write, seed }));
            while let Some(other) = next_decision(&mut state).filter(|choice| *choice != right) {
                state.act(Action::Decide(other));
            }
            let (question, address) = (state.turn(), state.location().address());

            state.act(Action::Decide(wrong));
            (0..2).for_each(|_| next(&mut state));
            assert!(said(&state).contains("is lost"), "{seed} {wrong:?}: {}", said(&state));
            assert_legible(&state);

            next(&mut state);
            assert_eq!(
                (state.turn(), state.location().address(), state.timeline().branches().len()),
                (question, address, 1)
            );
            state.act(Action::Decide(right));
            assert_eq!(state.following.score().0 + 1, state.following.score().1, "only the first answer counts");
        }
    }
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
        let mut state = State::at(&format!("#/?seed={seed}&v=4&paused&you={you}"));
        let mut decisions = 0;
        for round in 0..3 {
            while let Some(right) = next_decision(&mut state) {
                for choice in right.all_like().iter().filter(|choice| **choice != right).take(1) {
                    state.act(Action::Decide(*choice));
                }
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
        (state.turn(), state.view().servers[2].state, state.following.score()),
        (None, DisplayState::Down, (0, 0))
    );
}

#[test]
fn links_keep_the_exercise_the_view_and_the_place() {
    let mut exercise = State::at("#/turn/one-election?seed=7&path=10-minutes");
    assert_eq!(exercise.location().address(), "#/turn/one-election?seed=7&path=10-minutes");
    next_decision(&mut exercise);
    let mut reloaded = State::at(&exercise.location().address());
    next_decision(&mut reloaded);
    assert_eq!(reloaded.turn(), exercise.turn());
    assert_eq!(exercise.location().addresses_to_share(&exercise.run()).0, "#/turn/one-election?seed=7");

    let mut free = State::at("#/?servers=3&step=40&v=4");
    free.act(Action::NextMessage);
    for you in [None, Some(ServerId(2))] {
        free.act(Action::View(ViewAction::TakePlace(you)));
        let (long, short) = free.location().addresses_to_share(&free.run());
        for copy in [long, short.unwrap(), free.location().address()].map(|address| State::at(&address)) {
            assert_eq!(
                (copy.is_following(), copy.viewpoint().you(&copy.playback), copy.view().digest()),
                (true, you, free.view().digest())
            );
        }
    }

    for wrong in ["#/turn/nothing", "#/turn/one-write?seed=x", "#/?you=12", "#/?you=x"] {
        assert!(State::at(wrong).notice.is_some(), "{wrong}");
    }
}

#[test]
fn with_five_servers_a_commit_after_two_acks_loses_the_write() {
    for seed in (2..=20).step_by(2) {
        let mut state = State::after(Action::Exercise(Exercise { subject: Subject::Write, seed }));
        for choice in [Choice::Wait, Choice::Commit] {
            assert_eq!(next_decision(&mut state), Some(Choice::Wait));
            state.act(Action::Decide(choice));
        }
        (0..2).for_each(|_| next(&mut state));
        assert!(said(&state).contains("is lost"), "{seed}: {}", said(&state));
    }
}

#[test]
fn a_snapshot_is_announced_without_an_election_and_shown_on_the_disk() {
    let mut state = State::after(Action::Exercise(Exercise { subject: Subject::Recovery, seed: 42 }));
    assert_eq!(next_decision(&mut state), Some(Choice::Sync(zebu_core::protocol_event::SyncKind::Snap)));
    assert!(!said(&state).contains("vote"), "{}", said(&state));

    state.finish_passage();
    let picture = state.scene().draw(View::Stage);
    assert!(check::words(&picture).contains("2:2") && format!("{picture:?}").contains("is-in-snapshot"));
}
