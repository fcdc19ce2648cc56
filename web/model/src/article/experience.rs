//! What a reader has seen in all attempts at one figure. It decides when a hint tells them to read on.

use super::verdict::{FigureVerdict, Progress, Sentence};
use crate::texts::Key;

/// After so many prevented moves, a figure admits that its goal is impossible.
const FAIR_TRIES: usize = 3;

#[derive(Default)]
pub(super) struct Experience {
    preventions: usize,
    has_seen_harm: bool,
    has_seen_rule: bool,
}

impl Experience {
    pub fn note(&mut self, verdict: &FigureVerdict) {
        self.preventions += usize::from(verdict.progress == Progress::Prevented);
        self.has_seen_harm |= verdict.hint.key == Key::FigureHintRuleOn;
        self.has_seen_rule |= verdict.hint.key == Key::FigureHintRuleOff;
    }

    pub fn hint(&self, verdict: &FigureVerdict) -> Sentence {
        Sentence::new(match verdict.hint.key {
            Key::FigureHintRuleOn | Key::FigureHintRuleOff if self.has_seen_harm && self.has_seen_rule => {
                Key::FigureHintBothWays
            }
            Key::FigureHintImpossible if self.preventions < FAIR_TRIES => Key::FigureHintGoOn,
            Key::FigureHintImpossibleAgain if self.preventions < FAIR_TRIES => Key::FigureHintAgain,
            _ => return verdict.hint.clone(),
        })
    }
}
