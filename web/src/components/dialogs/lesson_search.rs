//! Search in all that lessons say, in both languages.

use crate::texts::Lang;
use zebu_core::scenario::{Scenario, Text};

/// A lesson with its texts, ready to be searched.
pub struct Entry {
    /// The lesson.
    pub scenario: Scenario,
    /// Its title and description, then each explanation and question: in lower case, in both languages.
    texts: Vec<String>,
}

/// Where the words were found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Found {
    /// In the title or the description, or spread over the lesson.
    Lesson,
    /// In this explanation.
    Note(String),
}

fn own(text: &Text, lang: Lang) -> &str {
    match lang {
        Lang::En => &text.en,
        Lang::Zh => &text.zh,
    }
}

/// Words of a question that say nothing about its topic.
const FILLERS: [&str; 12] = ["a", "an", "can", "can't", "cannot", "does", "how", "is", "not", "the", "what", "why"];

/// A text in lower case, with both of the terms that lessons use for a quorum.
fn normalised(text: &str) -> String {
    let text = text.to_lowercase();
    if text.contains("quorum") || text.contains("majority") { text + " quorum majority" } else { text }
}

impl Entry {
    /// Prepares a lesson.
    pub fn new(scenario: Scenario) -> Entry {
        let both = |texts: &[&Text]| {
            let all = texts.iter().flat_map(|text| [text.en.as_str(), text.zh.as_str()]);
            normalised(&all.collect::<Vec<_>>().join(" "))
        };
        let mut texts = vec![format!("{} {}", normalised(&scenario.name), both(&[&scenario.title, &scenario.about]))];
        texts.extend(scenario.steps.iter().map(|step| {
            let question = step.predict.as_ref().map(|p| [&p.question, &p.because]);
            both(&step.note.iter().chain(question.into_iter().flatten()).collect::<Vec<_>>())
        }));
        Entry { scenario, texts }
    }

    /// Where all words of `wanted` occur; `None` if one is missing.
    pub fn find(&self, wanted: &str, lang: Lang) -> Option<Found> {
        let words: Vec<String> = wanted
            .trim_end_matches([' ', '?', '？'])
            .split_whitespace()
            .map(str::to_lowercase)
            .filter(|word| !FILLERS.contains(&word.as_str()))
            .collect();
        let has_all = |text: &String| words.iter().all(|word| text.contains(word.as_str()));
        match self.texts.iter().position(has_all) {
            Some(0) => Some(Found::Lesson),
            Some(place) => {
                let note = self.scenario.steps.get(place - 1).and_then(|step| step.note.as_ref());
                Some(note.map_or(Found::Lesson, |note| Found::Note(own(note, lang).to_string())))
            }
            None => words
                .iter()
                .all(|word| self.texts.iter().any(|text| text.contains(word.as_str())))
                .then_some(Found::Lesson),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenarios;

    #[test]
    fn lessons_are_found_by_their_words_in_both_languages() {
        let lesson = Entry::new(scenarios::find("leader-crash").unwrap());
        let note = lesson.scenario.steps.iter().filter_map(|s| s.note.as_ref()).next_back().unwrap().clone();
        for (words, lang) in [("LEADER crashes", Lang::En), ("领导者崩溃", Lang::En), ("  ", Lang::Zh)] {
            assert_eq!(lesson.find(words, lang), Some(Found::Lesson), "{words}");
        }
        assert_eq!(lesson.find(&note.en, Lang::Zh), Some(Found::Note(note.zh)));
        assert_eq!(lesson.find("leader zebra", Lang::En), None);
    }

    #[test]
    fn questions_and_synonyms_find_their_lesson() {
        for (words, name) in [
            ("minority cannot commit", "leader-in-minority"),
            ("quorum", "leader-in-minority"),
            ("quor", "quorum-lost"),
            ("What is ZooKeeper? ", scenarios::FIRST),
        ] {
            assert!(Entry::new(scenarios::find(name).unwrap()).find(words, Lang::En).is_some(), "{words}");
        }
    }
}
