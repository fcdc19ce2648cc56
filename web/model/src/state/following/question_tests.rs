//! A student who reads only the question and the rule gives the core's answer.

use super::tests::{SCREENS, next, next_decision, offered};
use crate::action::view_options::ViewAction;
use crate::action::{Action, View};
use crate::course::exercise::{Exercise, ExerciseSubject, ROUNDS};
use crate::drawing::check;
use crate::pictures::Scene;
use crate::state::State;
use crate::texts::Lang;
use std::collections::{BTreeMap, BTreeSet};
use zebu_core::id::ServerId;
use zebu_core::rng::Rng;
use zebu_core::sim::command::{ClientId, Command};

const ALL_CHOICES: &str =
    "AcceptEpoch AdoptVote Commit HoldAck KeepVote RefuseEpoch SendAck Sync(Diff) Sync(Snap) Sync(Trunc) Wait";

fn numbers(text: &str) -> Vec<u64> {
    text.split(|letter: char| !letter.is_ascii_digit()).filter_map(|digits| digits.parse().ok()).collect()
}

/// The first word of the button that the listed rules lead to.
fn by_the_rules(question: &str) -> &'static str {
    let either = |holds, yes, no| if holds { yes } else { no };
    match numbers(question)[..] {
        [own, own_epoch, a, b, other, epoch, c, d] if question.starts_with("You vote for") => {
            either((epoch, c, d, other) > (own_epoch, a, b, own), "Adopt", "Keep")
        }
        [] if question.starts_with("You are a follower") => either(question.contains("not on disk"), "Don't", "Send"),
        [have, all] if question.starts_with("You lead") => either(have > all / 2, "Commit", "Wait"),
        [promised, asked] if question.starts_with("You have promised") => either(promised > asked, "Refuse", "Accept"),
        [a, b, _, c, d, _, ref remembered @ ..] if question.starts_with("Your log ends") => {
            let writes: Vec<&[u64]> = remembered.chunks(2).collect();
            let last: &[u64] = &[c, d];
            let has_it = writes.first().zip(writes.last()).is_some_and(|(from, to)| (*from..=*to).contains(&last));
            either(has_it, "DIFF", either((c, d) > (a, b), "TRUNC", "SNAP"))
        }
        _ => panic!("no rule for “{question}”"),
    }
}

fn assert_rule_is_shown(state: &State) {
    let focus = state.scene().focus;
    let number = focus.shown.unwrap().0.reaction.change.rule().unwrap();
    let rule = focus.topic(state.spec().protocol, state.view()).rule(&state.texts, number);

    for (width, height, smallest_type) in SCREENS {
        let words = check::words(&Scene { size: (width, height), smallest_type, ..state.scene() }.draw(View::Stage));
        assert!(words.replace(['|', ' '], "").contains(&rule.replace(' ', "")), "{width} px, {rule}: {words}");
    }
}

/// The questions that have been asked.
#[derive(Default)]
struct Asked {
    choices: BTreeSet<String>,
    in_chinese: BTreeMap<String, &'static str>,
}

impl Asked {
    /// Answers the open question by its words.
    fn answer(&mut self, state: &mut State) {
        let core = next_decision(state).unwrap();
        let question = state.turn().unwrap().question;
        let word = by_the_rules(&question);
        let chosen = offered(state).into_iter().find(|(_, label)| label.starts_with(word));
        assert_eq!(chosen.map(|(choice, _)| choice), Some(core), "{question}");
        let is_new = self.choices.insert(format!("{core:?}"));

        for lang in [Lang::En, Lang::Zh] {
            state.act(Action::Language(lang));
            if is_new {
                assert_rule_is_shown(state);
            }
        }
        let chinese = state.turn().unwrap().question;
        assert_eq!(BTreeSet::from_iter(numbers(&chinese)), BTreeSet::from_iter(numbers(&question)), "{chinese}");
        assert_eq!(*self.in_chinese.entry(chinese).or_insert(word), word, "{question}");
        state.act(Action::Language(Lang::En));

        state.act(Action::Decide(core));
        assert_eq!(state.turn().unwrap().question, question, "it stays beside its verdict");
    }
}

#[test]
fn the_question_decides_in_every_exercise() {
    let mut asked = Asked::default();
    for (subject, seed) in
        ExerciseSubject::ALL.into_iter().flat_map(|subject| (100..105).map(move |seed| (subject, seed)))
    {
        for round in 0..ROUNDS {
            asked.answer(&mut State::after(Action::Exercise(Exercise { subject, seed, round })));
        }
    }
    assert_eq!(Vec::from_iter(asked.choices).join(" "), ALL_CHOICES);
}

#[test]
fn the_question_decides_in_free_runs_with_faults() {
    let mut asked = Asked::default();
    for seed in 1..=4 {
        let mut rng = Rng::new(seed);
        let (servers, observers) = (rng.between(3, 5), rng.below(2));
        let mut state = State::at(&format!("#/?servers={servers}&observers={observers}&seed={seed}&paused&follow"));

        for write in 0..30 {
            let you = ServerId(rng.between(1, servers + observers).cast_signed());
            state.act(Action::View(ViewAction::TakePlace(Some(you))));
            for _ in 0..rng.between(2, 14) {
                if offered(&state).is_empty() {
                    next(&mut state)
                } else {
                    asked.answer(&mut state)
                }
                if state.notice.is_some() || !state.timeline().is_busy() && offered(&state).is_empty() {
                    break;
                }
            }

            let [server, to] = [(); 2].map(|()| ServerId(rng.between(1, servers).cast_signed()));
            let leader = state.playback.leader().map_or(server, |leader| leader.id);
            state.act(match rng.below(10) {
                0 => Action::Command(Command::Kill { server }),
                1 => Action::Command(Command::Kill { server: leader }),
                2 => Action::Command(Command::Cut { from: server, to, both: true }),
                3 => Action::Command(Command::HealAll),
                4..=6 => {
                    let stopped = state.view().servers.iter().find(|server| server.phase.is_none());
                    Action::Command(Command::Restart { server: stopped.map_or(server, |stopped| stopped.id) })
                }
                _ => Action::Ask { client: ClientId(0), via: Some(leader), line: format!("create /n{write} 1") },
            });
        }
    }
    for choice in ["AdoptVote", "KeepVote", "SendAck", "HoldAck", "Commit", "Wait", "AcceptEpoch", "Sync(Diff)"] {
        assert!(asked.choices.contains(choice), "{choice}");
    }
}

#[test]
fn the_question_decides_in_the_lessons_about_repairs() {
    for (address, repair) in [
        ("#/s/diff-or-snapshot?you=5", "Sync(Snap)"),
        ("#/s/old-leader-snapshot?you=2", "Sync(Snap)"),
        ("#/s/old-leader-truncated?you=2", "Sync(Trunc)"),
    ] {
        let (mut state, mut asked) = (State::at(address), Asked::default());
        while next_decision(&mut state).is_some() {
            asked.answer(&mut state);
        }
        assert!(asked.choices.contains(repair) && asked.choices.contains("Sync(Diff)"), "{address}");
    }
}
