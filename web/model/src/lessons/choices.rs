//! The order in which the choices of a question are shown.

use zebu_core::collections::order;
use zebu_core::scenario::{Question, Text};
use zebu_core::state_hash::StateHash;

/// Spreads the right answers of the built-in lessons evenly. Another one would not match printed handouts.
const SEED: u64 = 6;

/// The choices, each with its index in the file, by which answers are stored. The order depends only on the question,
/// so it is the same on every screen, in both languages and on paper.
pub fn shuffled(question: &Question) -> Vec<(usize, &Text)> {
    let mut choices: Vec<(usize, &Text)> = question.choices.iter().enumerate().collect();
    order::sort_by_key(&mut choices, |(_, choice)| {
        let mut hash = StateHash::new();
        hash.word(SEED);
        hash.bytes(choice.en.as_bytes());
        hash.bytes(question.question.en.as_bytes());
        hash.finish()
    });
    choices
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lessons::scenarios;

    #[test]
    fn no_place_is_right_much_more_often_than_by_chance() {
        let (mut right, mut by_chance) = ([0.0_f64; 8], [0.0_f64; 8]);
        for question in
            scenarios::all().into_iter().flat_map(|lesson| lesson.steps().to_vec()).filter_map(|step| step.predict)
        {
            for (place, (index, choice)) in shuffled(&question).into_iter().enumerate() {
                assert_eq!(*choice, question.choices[index]);
                right[place] += f64::from(index == question.answer);
                by_chance[place] += 1.0 / question.choices.len() as f64;
            }
        }

        for (right, by_chance) in right.into_iter().zip(by_chance) {
            assert!((right - by_chance).abs() <= 2.5 * by_chance.sqrt(), "{right} instead of {by_chance:.0}");
        }
    }
}
