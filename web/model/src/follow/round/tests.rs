//! Exercises can't be guessed.

use super::{Round, Task};
use crate::course::exercise::{Exercise, ExerciseSubject, ROUNDS};
use crate::follow::Followed;
use crate::follow::reaction::Reaction;
use crate::history::driver::Driver;
use crate::history::timeline::Timeline;
use std::collections::BTreeMap;
use std::ops::Range;

fn rounds(subject: ExerciseSubject, seeds: Range<u64>) -> impl Iterator<Item = Exercise> {
    seeds.flat_map(move |seed| (0..ROUNDS).map(move |round| Exercise { subject, seed, round }))
}

/// What somebody knows who doesn't read the question. `earlier` has the places of all right answers so far.
fn clues(Exercise { seed, round, .. }: Exercise, earlier: &[usize]) -> Vec<(String, Vec<usize>)> {
    let last = |count: usize| earlier[earlier.len().saturating_sub(count)..].to_vec();
    let mut clues = vec![
        ("nothing".into(), Vec::new()),
        ("the round".into(), vec![round]),
        ("the last answer".into(), last(1)),
        ("the answers of this exercise".into(), last(round)),
        ("the last five answers".into(), last(5)),
    ];
    clues.extend((2..=12).map(|n| (format!("the seed modulo {n}"), vec![(seed % n) as usize, round])));
    clues
}

/// For each clue and each set of buttons, a guesser presses the one that has been right most often. That includes
/// "always the first", "always the longest" and "never the same twice".
#[test]
fn no_pattern_scores_better_than_chance() {
    for subject in ExerciseSubject::ALL {
        let (mut earlier, mut counts, mut scores) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
        let (mut by_chance, mut variance) = (0.0_f64, 0.0_f64);

        for exercise in rounds(subject, 0..1_000) {
            let (task, _) = Task::draw(exercise).unwrap();
            let buttons = task.kind.choices();
            let right = buttons.iter().position(|choice| *choice == task.answer).unwrap();

            for (name, clue) in clues(exercise, &earlier) {
                let seen: &mut [u32; 3] = counts.entry((name.clone(), clue, task.kind as u8)).or_default();
                let guess = (0..buttons.len()).max_by_key(|place| seen[*place]);
                *scores.entry(name).or_insert(0.0) += f64::from(guess == Some(right));
                seen[right] += 1;
            }

            let chance = 1.0 / buttons.len() as f64;
            (by_chance, variance) = (by_chance + chance, variance + chance * (1.0 - chance));
            earlier.push(right);
        }

        for (name, score) in scores {
            assert!(score < by_chance + 3.0 * variance.sqrt(), "{subject:?}, {name}: {score}, not {by_chance:.0}");
        }
    }
}

#[test]
fn no_button_is_right_in_most_rounds_of_a_first_exercise() {
    for subject in ExerciseSubject::ALL {
        let first = Exercise::first(subject).seed;
        let tasks = rounds(subject, first..first + 1).map(|exercise| Task::draw(exercise).unwrap().0);
        let tasks: Vec<Task> = tasks.collect();

        for place in 0..3 {
            let right = tasks.iter().filter(|task| task.kind.choices().get(place) == Some(&task.answer));
            assert!(right.count() * 2 <= ROUNDS, "{subject:?}, button {place}");
        }
    }
}

#[test]
fn the_core_gives_the_answer_that_was_drawn() {
    for exercise in ExerciseSubject::ALL.into_iter().flat_map(|subject| rounds(subject, 0..6)) {
        let Round { run, you } = Round::of(exercise).unwrap();
        let mut timeline = Timeline::new(Driver::playing(run));
        while !timeline.step().unwrap().moved.starts_step {}
        timeline.step();

        let Followed { reaction } = Followed::new(Reaction::at(&timeline, timeline.moment()).unwrap(), &timeline);
        assert!(reaction.is_at(you), "{exercise:?}");
        assert_eq!(reaction.change.choice(), Task::draw(exercise).map(|(task, _)| task.answer), "{exercise:?}");
    }
}
