//! What is wrong with the fields of a form, and the rule that each message names.

use super::form::ExamField;
use crate::texts::{Key, Texts};
use zebu_core::collections::BTreeMap;
use zebu_core::id::ServerId;
use zebu_core::sim::initial_state::{MAX_ENTRIES, MAX_NUMBER, MAX_VALUE_CHARS, StateField, StateMistake};

/// The most characters that a message repeats.
const MAX_QUOTE_LENGTH: usize = 20;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Mistake {
    /// This part is not in the field's notation.
    Unreadable(String),
    /// This is a bare number among ids.
    Mixed(u32),
    /// An id is not after the one before it.
    Order,
    /// An entry is missing between two others.
    Gap,
    /// A vote doesn't have the id of its server.
    ForeignVote,
    /// The log's field names this epoch, and the epoch's field another.
    OtherEpoch(u32),
    State(StateMistake),
}

impl Mistake {
    pub(super) fn unreadable(text: &str) -> Mistake {
        Mistake::Unreadable(quote(text))
    }
}

pub(super) fn quote(text: &str) -> String {
    text.trim().chars().take(MAX_QUOTE_LENGTH).collect()
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Mistakes(BTreeMap<(ServerId, ExamField), Mistake>);

impl Mistakes {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn add(&mut self, server: ServerId, field: ExamField, mistake: Mistake) {
        self.0.entry((server, field)).or_insert(mistake);
    }

    /// Notes a mistake, and takes its field as blank.
    pub(super) fn or_blank<T: Default>(&mut self, server: ServerId, field: ExamField, read: Result<T, Mistake>) -> T {
        read.unwrap_or_else(|mistake| {
            self.add(server, field, mistake);
            T::default()
        })
    }

    pub fn message(&self, texts: &Texts, server: ServerId, field: ExamField) -> Option<String> {
        let say = |key, value: &dyn std::fmt::Display| texts.fill(key, &[("value", value)]);

        Some(match self.0.get(&(server, field))? {
            Mistake::Unreadable(part) => match field {
                ExamField::Disk(StateField::Log) => say(Key::ExamWrongLog, part),
                ExamField::Disk(StateField::Accepted) => say(Key::ExamWrongProposal, part),
                ExamField::Disk(_) | ExamField::Value => say(Key::ExamWrongNumber, part),
            },
            Mistake::Mixed(number) => say(Key::ExamWrongMixed, number),
            Mistake::Order => texts.t(Key::ExamWrongOrder),
            Mistake::Gap => texts.t(Key::ExamWrongGap),
            Mistake::ForeignVote => say(Key::ExamWrongVote, &server),
            Mistake::OtherEpoch(epoch) => say(Key::ExamWrongOtherEpoch, epoch),
            Mistake::State(StateMistake::TooLong) => say(Key::ExamWrongLength, &MAX_ENTRIES),
            Mistake::State(StateMistake::OutOfRange) => say(Key::ExamWrongRange, &MAX_NUMBER),
            Mistake::State(StateMistake::Decreases) => texts.t(Key::ExamWrongFalls),
            Mistake::State(StateMistake::Below(least)) => match field {
                ExamField::Disk(StateField::Promised) => say(Key::ExamWrongPromise, least),
                ExamField::Disk(_) | ExamField::Value => say(Key::ExamWrongEpoch, least),
            },
            Mistake::State(StateMistake::Value) => say(Key::ExamWrongValue, &MAX_VALUE_CHARS),
            Mistake::State(StateMistake::Taken(other)) => say(Key::ExamWrongTaken, other),
            Mistake::State(other) => other.to_string(),
        })
    }
}
