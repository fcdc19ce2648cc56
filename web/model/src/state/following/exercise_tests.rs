//! Exercises, and how Next leads through them.

use super::tests::{assert_legible, is_over, next, next_decision, offered, said};
use super::your_turn::TurnState;
use crate::action::view_options::ViewAction;
use crate::action::{Action, TimeAction, View};
use crate::course::exercise::{Exercise, ExerciseSubject, ROUNDS};
use crate::drawing::check;
use crate::follow::decision::{Choice, Decision};
use crate::pictures::Scene;
use crate::state::State;
use crate::texts::Key;
use std::collections::BTreeSet;

fn open(subject: ExerciseSubject, seed: u64, round: usize) -> State {
    State::after(Action::Exercise(Exercise { subject, seed, round }))
}

fn rounds(seeds: std::ops::RangeInclusive<u64>) -> impl Iterator<Item = (u64, usize)> {
    seeds.flat_map(|seed| (0..ROUNDS).map(move |round| (seed, round)))
}

#[test]
fn each_election_is_decided_by_every_field_of_a_vote() {
    for seed in [0, 1, 2, 101, u64::MAX] {
        let field = |round| {
            let mut state = open(ExerciseSubject::Election, seed, round);
            let right = next_decision(&mut state).unwrap();
            state.act(Action::Decide(right));
            ["is later", "is newer", "is larger"].into_iter().find(|words| said(&state).contains(words)).unwrap()
        };
        assert_eq!(BTreeSet::from_iter((0..ROUNDS).map(field)).len(), 3, "{seed}");
    }
}

#[test]
fn where_the_epoch_decides_the_last_write_says_the_opposite() {
    let mut asked = 0;
    for (seed, round) in rounds(1..=20) {
        let mut state = open(ExerciseSubject::Election, seed, round);
        next_decision(&mut state);

        if let Some(Decision::Vote { own, received }) = state.following.decision(&state.playback, state.viewpoint())
            && own.epoch != received.epoch
        {
            assert_eq!(own.epoch.cmp(&received.epoch), received.zxid.cmp(&own.zxid), "{seed} {round}");
            asked += 1;
        }
    }
    assert!(asked >= 20);
}

#[test]
fn every_round_is_a_legible_state_that_the_protocol_can_reach() {
    for subject in ExerciseSubject::ALL {
        for (seed, round) in rounds(1..=4) {
            let mut state = open(subject, seed, round);
            let setup = &state.playback.setup;
            assert_eq!(setup.initial_state().and_then(|disks| disks.unreachable(setup.spec().protocol)), None);

            let right = next_decision(&mut state).unwrap();
            assert_legible(&state);
            let phone = Scene { size: (390.0, 459.0), smallest_type: 12.0, ..state.scene() }.draw(View::Stage);
            assert!(
                !check::words(&phone).split('|').any(|words| words.starts_with("promised") && words.ends_with('…'))
            );
            assert!(
                subject != ExerciseSubject::Write || check::words(&phone).split('|').any(|word| word == "A"),
                "{seed}"
            );

            state.act(Action::Decide(right));
            assert_legible(&state);
            assert!(state.view().checks.iter().all(|check| check.broken.is_none()), "{subject:?} {seed}");
        }
    }
}

#[test]
fn the_picture_counts_the_acks_only_after_the_student_has() {
    let counts = |state: &State| check::words(&state.scene().draw(View::Stage)).contains("ACKs");

    for (seed, round) in rounds(1..=4).filter(|(_, round)| *round != 1) {
        let mut state = open(ExerciseSubject::Write, seed, round);
        let right = next_decision(&mut state).unwrap();
        assert!(!counts(&state), "{seed} {round}");

        state.act(Action::Decide(right));
        assert!(counts(&state), "{seed} {round}");
    }
}

#[test]
fn the_score_counts_the_first_answer_of_each_round() {
    let mut state = open(ExerciseSubject::Election, 5, 0);
    for round in 0..ROUNDS {
        assert_eq!(state.lesson_text().unwrap().place, (round + 1, ROUNDS));
        let right = next_decision(&mut state).unwrap();
        if round == 1 {
            next(&mut state);
            assert!(matches!(state.turn().unwrap().state, TurnState::Revealed(_)));
            state.act(Action::PreviousScenarioStep);
            assert_eq!(next_decision(&mut state), Some(right));
        }

        state.act(Action::Decide(right));
        assert!(matches!(state.turn().unwrap().state, TurnState::Right(_)));
        next(&mut state);
    }

    let end = state.lesson_text().unwrap();
    assert_eq!((end.is_finished, end.score), (true, (ROUNDS - 1, ROUNDS)));
    state.act(Action::Exercise(end.another_exercise.unwrap()));
    assert_eq!(
        (state.location().address().as_str(), state.following.score.count()),
        ("#/turn/one-election?seed=6", (0, 0))
    );
}

#[test]
fn an_answer_that_the_timeline_has_shown_scores_nothing() {
    for subject in ExerciseSubject::ALL {
        for (seed, round) in rounds(1..=2) {
            let mut state = open(subject, seed, round);
            let right = next_decision(&mut state).unwrap();
            let asked = state.timeline().moment();

            state.seek(asked + 1);
            state.seek(asked);
            assert_eq!(next_decision(&mut state), Some(right));
            state.act(Action::Decide(right));
            assert_eq!(state.following.score.count(), (0, 0), "{subject:?} {seed} {round}");
        }
    }
}

#[test]
fn next_returns_from_another_view_to_the_question() {
    for subject in ExerciseSubject::ALL {
        let mut state = open(subject, 240, 0);
        next_decision(&mut state);
        let question = state.turn();

        state.act(Action::View(ViewAction::Show(View::Logs)));
        next(&mut state);
        assert!(question.is_some() && state.turn() == question, "{subject:?}");
    }
}

#[test]
fn a_round_asks_nothing_about_what_has_prepared_it() {
    for subject in ExerciseSubject::ALL {
        let mut state = open(subject, 2, 0);
        next_decision(&mut state);
        let question = state.turn();

        state.seek(5);
        next_decision(&mut state);
        assert_eq!(state.turn(), question, "{subject:?}");
    }
}

#[test]
fn every_wrong_answer_is_told_at_once_and_next_leads_on() {
    for subject in ExerciseSubject::ALL {
        for (seed, round) in rounds(1..=3) {
            let mut state = open(subject, seed, round);
            let right = next_decision(&mut state).unwrap();
            let (wrong, _) = offered(&state).into_iter().find(|(choice, _)| *choice != right).unwrap();
            state.act(Action::Decide(wrong));
            assert!(matches!(state.turn().unwrap().state, TurnState::Wrong(_) | TurnState::Harmful { .. }));

            let address = state.location().address();
            for _ in 0..6 {
                if state.location().address() == address {
                    next(&mut state);
                }
            }
            assert!(state.location().address() != address && state.notice.is_none(), "{address}");
        }
    }
}

#[test]
fn the_caption_never_gives_the_reason_of_a_right_choice_for_a_wrong_one() {
    let reasons = ["nothing higher", "are a majority", "is later", "is newer", "is larger", "I have it"];
    let mut harmful = BTreeSet::new();

    for subject in ExerciseSubject::ALL {
        for (seed, round) in rounds(1..=6) {
            let mut state = open(subject, seed, round);
            let right = next_decision(&mut state).unwrap();
            let (wrong, label) = offered(&state).into_iter().find(|(choice, _)| *choice != right).unwrap();
            state.act(Action::Decide(wrong));

            if matches!(state.turn().unwrap().state, TurnState::Harmful { .. }) {
                let caption = said(&state);
                assert!(!reasons.iter().any(|reason| caption.contains(reason)), "{seed} {round}: {caption}");
                harmful.insert(label);
            }
        }
    }
    assert!(harmful.contains("Accept this epoch") && harmful.contains("Commit now"), "{harmful:?}");
}

#[test]
fn an_early_commit_and_an_early_ack_lose_a_write_and_lead_back_to_the_question() {
    for (seed, round) in rounds(1..=8) {
        let mut state = open(ExerciseSubject::Write, seed, round);
        let wrong = match next_decision(&mut state) {
            Some(Choice::Wait) => Choice::Commit,
            Some(Choice::HoldAck) => Choice::SendAck,
            _ => continue,
        };
        let question = state.turn();

        state.act(Action::Decide(wrong));
        if question.as_ref().is_some_and(|turn| turn.question.contains("2 of the 4")) {
            assert_eq!(state.turn().unwrap().state, TurnState::Wrong(state.texts.t(Key::TurnNotHalf)));
            continue;
        }
        (0..2).for_each(|_| next(&mut state));
        assert!(said(&state).contains("is lost"), "{seed} {round} {wrong:?}: {}", said(&state));
        assert_legible(&state);

        next(&mut state);
        assert_eq!((state.turn(), state.timeline().branches().len()), (question, 1));
        let right = next_decision(&mut state).unwrap();
        state.act(Action::Decide(right));
        assert_eq!(state.following.score.count(), (0, round + 1), "only the first answer counts");
    }
}

#[test]
fn a_remote_goes_from_a_lesson_through_its_exercise_to_the_next_lesson() {
    let mut state = State::at("#/s/one-write?path=10-minutes&run=end");
    let mut places = Vec::new();
    while state.mode.course_lesson() != Some("one-election") && places.len() < 20 {
        next(&mut state);
        places.push(state.location().address());
    }

    places.dedup();
    let rounds =
        ["", "&round=2", "&round=3", "&round=4"].map(|n| format!("#/turn/one-write?seed=240{n}&path=10-minutes"));
    assert_eq!(places, [&rounds[..], &["#/s/one-election?path=10-minutes".into()]].concat());
}

#[test]
fn a_reload_keeps_the_round_and_others_begin_at_the_first() {
    let mut state = State::at("#/turn/one-election?seed=101&round=3&path=10-minutes");
    next_decision(&mut state);
    let mut reloaded = State::at(&state.location().address());
    next_decision(&mut reloaded);

    assert!(state.turn().is_some() && reloaded.turn() == state.turn());
    let right = next_decision(&mut reloaded).unwrap();
    reloaded.act(Action::Decide(right));
    assert_eq!(reloaded.following.score.count(), (1, 3));
    assert_eq!(state.location().addresses_to_share(&state.run()).0, "#/turn/one-election?seed=101");
}

#[test]
fn an_address_with_a_moment_of_an_earlier_exercise_opens_and_says_so() {
    let mut state = State::at("#/turn/one-recovery?seed=102&step=310");
    assert_eq!(state.notice_text(), state.texts.t(Key::ShareDiffers));

    next(&mut state);
    assert!(!offered(&state).is_empty());
}

#[test]
fn a_saved_round_opens_at_its_moment() {
    for subject in ExerciseSubject::ALL {
        let mut state = open(subject, 3, ROUNDS - 1);
        (0..3).for_each(|_| next(&mut state));
        assert!(is_over(&state));

        let file = serde_json::json!({ "format": "zebu-run", "run": state.run().to_json() }).to_string();
        let opened = State::after(Action::Time(TimeAction::Import(file)));
        assert_eq!((opened.view().digest(), opened.notice_text()), (state.view().digest(), String::new()));
    }
}
