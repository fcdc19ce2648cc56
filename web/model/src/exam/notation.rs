//! Reads logs, numbers and proposals in the notations of books, slides and servers.

use zebu_core::id::Zxid;
use zebu_core::sim::initial_state::{MAX_ENTRIES, StateMistake};

/// What is wrong with a field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mistake {
    /// This part is not in the field's notation.
    Unreadable(String),
    /// This part is a bare number among ids.
    Mixed(String),
    State(StateMistake),
}

/// The most characters that a message repeats.
const MAX_QUOTE_LENGTH: usize = 20;

/// The epoch of each entry. A word is the epoch of one entry, or the id of an entry, like `2:3`, `(2,3)` or
/// `0x200000003`. An id stands for the entries before it too, which count within the epoch or within the log.
pub(super) fn log(text: &str, counts_within_epoch: bool) -> Result<Vec<u32>, Mistake> {
    let (mut log, words) = (Vec::<u32>::new(), words(text));
    let has_ids = words.iter().any(|word| matches!(entry(word), Some((_, Some(_)))));

    for word in words {
        let (epoch, last) = entry(&word).ok_or_else(|| unreadable(&word))?;
        if has_ids && last.is_none() {
            return Err(Mistake::Mixed(word.chars().take(MAX_QUOTE_LENGTH).collect()));
        }

        let counted = log.iter().filter(|own| !counts_within_epoch || **own == epoch).count();

        let added = last.map_or(1, |last| (last as usize).saturating_sub(counted));
        if added == 0 {
            return Err(Mistake::State(StateMistake::Decreases));
        }
        if added > MAX_ENTRIES - log.len() {
            return Err(Mistake::State(StateMistake::TooLong));
        }
        log.extend(std::iter::repeat_n(epoch, added));
    }
    Ok(log)
}

fn entry(word: &str) -> Option<(u32, Option<u32>)> {
    if let Some(hex) = word.strip_prefix("0x").or(word.strip_prefix("0X")) {
        let zxid = Zxid(i64::from_str_radix(hex, 16).ok()?);
        return Some((u32::try_from(zxid.epoch().0).ok()?, Some(zxid.counter()).filter(|last| *last > 0)?.into()));
    }

    match word.split_once(':') {
        Some((epoch, last)) => Some((epoch.parse().ok()?, Some(last.parse().ok().filter(|last| *last > 0)?))),
        None => Some((word.parse().ok()?, None)),
    }
}

/// `None` for a blank field.
pub(super) fn number(text: &str) -> Result<Option<u32>, Mistake> {
    match words(text).as_slice() {
        [] => Ok(None),
        [word] => word.parse().map(Some).map_err(|_| unreadable(text)),
        _ => Err(unreadable(text)),
    }
}

/// A number and a value, like `3 X` or `(3, X)`.
pub(super) fn proposal(text: &str) -> Result<Option<(u32, String)>, Mistake> {
    let words = words(text).join(":");
    if words.is_empty() {
        return Ok(None);
    }

    let parts = words.split_once(':').and_then(|(number, value)| Some((number.parse().ok()?, value.to_owned())));
    parts.map(Some).ok_or_else(|| unreadable(text))
}

pub(super) fn value(text: &str) -> Result<Option<String>, Mistake> {
    match words(text).as_slice() {
        [] => Ok(None),
        [word] if StateMistake::is_value(word) => Ok(Some(word.clone())),
        _ => Err(Mistake::State(StateMistake::Value)),
    }
}

/// A pair in round or angle brackets is one word, with a colon. A dash stands for nothing.
fn words(text: &str) -> Vec<String> {
    let (mut plain, mut is_in_pair) = (String::new(), false);

    for character in text.chars().map(narrow) {
        match character {
            '(' | '<' | '⟨' | ')' | '>' | '⟩' => {
                is_in_pair = matches!(character, '(' | '<' | '⟨');
                plain.push(' ');
            }
            ',' if is_in_pair => plain.push(':'),
            ' ' if is_in_pair => {}
            ',' | '、' | '|' | '[' | ']' | '"' | '\u{feff}' => plain.push(' '),
            other => plain.push(other),
        }
    }
    // A semicolon within a word is a mistyped colon.
    let words = plain.split_whitespace().map(|word| word.trim_end_matches(';'));
    words.filter(|word| !["", "-", "–", "—"].contains(word)).map(String::from).collect()
}

/// Chinese keyboards write signs and digits in full width.
fn narrow(character: char) -> char {
    match character {
        '！'..='～' => char::from_u32(u32::from(character) - 0xfee0).unwrap_or(character),
        other if other.is_whitespace() => ' ',
        other => other,
    }
}

fn unreadable(text: &str) -> Mistake {
    Mistake::Unreadable(text.trim().chars().take(MAX_QUOTE_LENGTH).collect())
}
