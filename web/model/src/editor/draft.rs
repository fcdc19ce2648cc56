//! A lesson while it is written.

use super::recording::Recording;
use crate::action::Parts;
use crate::texts::{Key, Lang};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use zebu_core::scenario::{Question, Setup, Text, Textbook};
use zebu_core::sim::spec::StartMode;

/// The answer of a question whose right choice is not marked yet.
pub const NO_ANSWER: usize = 999;

/// This is also the stored form, so a new field needs a default.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Draft {
    pub title: Text,
    pub about: Text,
    /// Each text has a field for each language.
    pub is_bilingual: bool,
    pub recording: Recording,
    /// The moment at which the lesson opens.
    pub start: u64,
    /// The `"show"` of that moment, if a file had one.
    pub opening: Value,
    /// In the order of their ends, which are after `start`.
    pub passages: Vec<DraftPassage>,
}

/// The part of the recording since the previous passage, and what is said about it.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DraftPassage {
    pub end: u64,
    pub caption: Text,
    pub view: String,
    /// Drafts of earlier releases have none.
    #[serde(default)]
    pub parts: Parts,
    /// As a file had it.
    pub highlight: Value,
    pub question: Option<Question>,
    pub textbook: Option<Textbook>,
}

/// A text of the lesson, or of one of its passages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DraftField {
    Title,
    About,
    Caption,
    Question,
    Choice(usize),
    Because,
}

impl Draft {
    /// A draft whose servers have just started.
    pub fn new(setup: Setup) -> Draft {
        Draft {
            title: Text::default(),
            about: Text::default(),
            is_bilingual: false,
            recording: Recording::new(setup.clone(), Vec::new(), setup.spec().servers.into()),
            start: 0,
            opening: Value::Null,
            passages: Vec::new(),
        }
    }

    pub fn text_mut(&mut self, field: DraftField, passage: Option<usize>) -> Option<&mut Text> {
        let passage = passage.and_then(|index| self.passages.get_mut(index));
        match field {
            DraftField::Title => Some(&mut self.title),
            DraftField::About => Some(&mut self.about),
            DraftField::Caption => Some(&mut passage?.caption),
            DraftField::Question => Some(&mut passage?.question.as_mut()?.question),
            DraftField::Choice(index) => passage?.question.as_mut()?.choices.get_mut(index),
            DraftField::Because => Some(&mut passage?.question.as_mut()?.because),
        }
    }

    /// The first moment that students see. Servers that start at once have started then.
    pub fn first_moment(&self) -> u64 {
        let world = self.recording.setup.spec();
        if self.start == 0 && world.start == StartMode::All { world.servers.into() } else { self.start }
    }

    /// Moves all that comes after `moment` by so many moves.
    pub fn postpone_after(&mut self, moment: u64, moves: u64) {
        let ends = self.passages.iter_mut().map(|passage| &mut passage.end);
        for later in ends.chain([&mut self.start, &mut self.recording.end]).filter(|at| **at > moment) {
            *later += moves;
        }
    }

    /// How many passages have ended at `moment`.
    pub fn ended_at(&self, moment: u64) -> usize {
        self.passages.partition_point(|passage| passage.end <= moment)
    }

    /// Whether a passage stays between its neighbours if it ends at `moment`.
    pub fn may_end(&self, index: usize, moment: u64) -> bool {
        let begins = self.passages.iter().take(index).next_back().map_or(self.first_moment(), |before| before.end);
        begins < moment && self.passages.get(index + 1).is_none_or(|next| moment < next.end)
    }

    /// The key of what students would miss first, and the passage that misses it.
    pub fn first_gap(&self) -> Option<(Key, Option<usize>)> {
        if self.passages.is_empty() {
            return Some((Key::EditorGapPassage, None));
        }
        let mut passages = self.passages.iter().enumerate();
        let gap = passages.find_map(|(index, passage)| Some((passage.gap()?, Some(index))));
        gap.or(is_blank(&self.title).then_some((Key::EditorGapTitle, None)))
    }
}

impl DraftPassage {
    /// The key of what it lacks.
    pub fn gap(&self) -> Option<Key> {
        match &self.question {
            _ if is_blank(&self.caption) => Some(Key::EditorGapCaption),
            Some(asked) if is_blank(&asked.question) => Some(Key::EditorGapQuestion),
            Some(asked) if asked.choices.iter().any(is_blank) => Some(Key::EditorGapChoice),
            Some(asked) if asked.right_choice().is_none() => Some(Key::EditorGapAnswer),
            _ => None,
        }
    }
}

fn is_blank(text: &Text) -> bool {
    text.en.trim().is_empty() && text.zh.trim().is_empty()
}

/// A text in `lang`, or else in the other language.
pub fn words(text: &Text, lang: Lang) -> &str {
    if text.zh.is_empty() || (lang == Lang::En && !text.en.is_empty()) { &text.en } else { &text.zh }
}
