//! What a figure says when its servers have come to rest.

use crate::texts::{Key, Lang, Texts, capital};
use std::fmt::Display;
use zebu_core::id::ServerId;

/// Where the reader stands with the goal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Progress {
    Open,
    /// The reader has tried, and the caption says what has prevented it.
    Prevented,
    Reached,
}

impl Progress {
    pub(super) fn reached_if(is_reached: bool) -> Progress {
        if is_reached { Progress::Reached } else { Progress::Open }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct FigureVerdict {
    pub progress: Progress,
    /// There is at least one.
    pub sentences: Vec<Sentence>,
    /// What the reader could do next.
    pub hint: Sentence,
}

impl FigureVerdict {
    pub fn text(&self, texts: &Texts) -> String {
        let sentences: Vec<String> = self.sentences.iter().map(|sentence| sentence.text(texts)).collect();
        match texts.lang {
            Lang::En => sentences.join(" "),
            Lang::Zh => texts.unbroken(&sentences.concat()),
        }
    }
}

/// A text with its values, in no language yet.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Sentence {
    pub key: Key,
    pub values: Vec<(&'static str, String)>,
    /// They stand for `{servers}`, and their number for `{n}`.
    pub servers: Vec<ServerId>,
}

impl Sentence {
    pub fn new(key: Key) -> Sentence {
        Sentence { key, values: Vec::new(), servers: Vec::new() }
    }

    pub fn with(mut self, name: &'static str, value: &dyn Display) -> Sentence {
        self.values.push((name, value.to_string()));
        self
    }

    pub fn about(self, servers: Vec<ServerId>) -> Sentence {
        Sentence { servers, ..self }
    }

    pub fn text(&self, texts: &Texts) -> String {
        let (servers, count) = (texts.servers(&self.servers), self.servers.len());
        let mut values: Vec<(&str, &dyn Display)> = vec![("servers", &servers), ("n", &count)];
        for (name, value) in &self.values {
            values.push((name, value));
        }
        capital(&texts.fill(self.key, &values))
    }
}
