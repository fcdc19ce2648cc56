//! Responses and labels of messages in the reader's language. The core has them in English, and scenario files compare
//! with those words, so they can't change there.

use crate::texts::{Key, Texts, members};
use std::fmt::Display;
use zebu_core::error::ZkError;
use zebu_core::sim::view::Flight;

/// The core's phrases and the keys of their texts. What stands at a `*` fills the placeholders of [`NAMES`].
const RESPONSES: [(&str, Key); 13] = [
    ("ok", Key::ResponseOk),
    ("\"*\" (version *)", Key::ResponseData),
    ("version *, created *, changed *, * bytes, * children", Key::ResponseStat),
    ("version *, created *, changed *, * bytes, * children, ephemeral of session *", Key::ResponseStatEphemeral),
    ("version *", Key::ResponseVersion),
    ("rolled back", Key::ResponseRolledBack),
    ("committed *", Key::ResponseCommitted),
    ("aborted *", Key::ResponseAborted),
    ("chosen: *", Key::ResponseChosen),
    ("not a proposer", Key::ResponseNoProposer),
    ("the leader was lost before an answer came", Key::ResponseLeaderLost),
    ("no majority has confirmed it in time", Key::ResponseNoMajority),
    ("the session is closed", Key::ZnodesSessionClosed),
];

const LABELS: [(&str, Key); 11] = [
    ("epoch *", Key::LabelEpoch),
    ("after *", Key::LabelAfter),
    ("* +session", Key::LabelSessionOpened),
    ("* −session", Key::LabelSessionClosed),
    ("* error", Key::LabelRefusal),
    ("0x* valid", Key::LabelSessionValid),
    ("0x* gone", Key::LabelSessionGone),
    ("/*: created", Key::LabelCreated),
    ("/*: deleted", Key::LabelDeleted),
    ("/*: data changed", Key::LabelDataChanged),
    ("/*: children changed", Key::LabelChildrenChanged),
];

const NAMES: [&str; 6] = ["value", "second", "changed", "bytes", "children", "session"];

pub fn error(t: &Texts, error: ZkError) -> String {
    t.named(&format!("response.error.{error:?}"))
}

/// What a client got. Paths and data stay as they are.
pub fn response(t: &Texts, text: &str) -> String {
    // Data may contain what separates the results of a multi.
    if !text.contains('"') && text.contains(" ; ") {
        return text.split(" ; ").map(|result| response(t, result)).collect::<Vec<_>>().join(" ; ");
    }

    members::brief(t, text)
        .or_else(|| translate(t, &RESPONSES, text))
        .or_else(|| errors().find(|known| known.text() == text).map(|known| error(t, known)))
        .unwrap_or_else(|| text.into())
}

/// What a message or a watch event says.
pub fn label(t: &Texts, text: &str) -> String {
    // Most labels are only numbers, and there can be hundreds in a frame.
    if !text.contains(|letter: char| letter.is_ascii_lowercase()) {
        return text.into();
    }
    translate(t, &LABELS, text).unwrap_or_else(|| response(t, text))
}

/// Messages in transit, with translated labels.
pub fn messages(t: &Texts, flights: &[Flight]) -> Vec<Flight> {
    flights.iter().map(|flight| Flight { label: label(t, &flight.label), ..flight.clone() }).collect()
}

fn errors() -> impl Iterator<Item = ZkError> {
    (i32::from(i8::MIN)..0).filter_map(ZkError::from_code)
}

fn translate(t: &Texts, phrases: &[(&str, Key)], text: &str) -> Option<String> {
    let (found, key) = phrases.iter().find_map(|(phrase, key)| Some((captures(phrase, text)?, key)))?;
    let values: Vec<_> = NAMES.into_iter().zip(found.iter().map(|value| value as &dyn Display)).collect();
    Some(t.fill(*key, &values))
}

/// It reads from the end, because only the first value can be a user's text.
fn captures<'a>(phrase: &str, text: &'a str) -> Option<Vec<&'a str>> {
    let Some((start, phrase)) = phrase.split_once('*') else { return (phrase == text).then(Vec::new) };
    let mut separators = phrase.rsplit('*');
    let mut rest = text.strip_prefix(start)?.strip_suffix(separators.next()?)?;

    let mut found = Vec::new();
    for separator in separators {
        let (before, value) = rest.rsplit_once(separator)?;
        found.push(value);
        rest = before;
    }
    found.push(rest);
    found.reverse();
    Some(found)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;

    #[test]
    fn responses_are_translated_and_data_is_not() {
        let (en, zh) = (Texts::load(Lang::En), Texts::load(Lang::Zh));
        let stat = response(&en, "version 1, created 1:2, changed 1:3, 1 bytes, 1 children");
        assert_eq!(stat, "version 1, created 1:2, changed 1:3, 1 byte, 1 child");
        assert_eq!(response(&zh, "/ok ; version 2 ; ok"), "/ok ; 版本 2 ; 成功");
        assert_eq!(response(&zh, r#""a ; ok ; " (version 1)" (version 2)"#), r#""a ; ok ; " (version 1)"（版本 2）"#);
        assert_eq!(label(&zh, "/deleted: deleted"), "/deleted：已删除");
    }

    #[test]
    fn every_phrase_and_error_has_a_text() {
        let zh = Texts::load(Lang::Zh);
        assert_eq!(errors().find(|error| response(&zh, error.text()).is_ascii()), None);
    }
}
