//! Words a server's reason to refuse a `zoo.cfg` in the reader's language. Its details stay English.

use crate::texts::{Key, Texts};
use zebu_scenario_file::import::{Allowed, Invalid};

pub(super) fn describe(texts: &Texts, invalid: &Invalid) -> String {
    let in_line = |file: &String, line: &usize, reason: String| {
        texts.fill(Key::DesignerInvalidLine, &[("file", file), ("line", line), ("reason", &reason)])
    };
    let reason = match invalid {
        Invalid::Value { file, line, key, allowed } => in_line(file, line, must_be(texts, key, allowed)),
        Invalid::Line { file, line, what } => in_line(file, line, quoted(texts, what)),
        Invalid::Missing { file, key, what } => {
            texts.fill(Key::DesignerInvalidMissing, &[("file", file), ("key", key), ("reason", &quoted(texts, what))])
        }
        Invalid::Other(what) => quoted(texts, what),
    };
    texts.fill(Key::DesignerRefusedInvalid, &[("reason", &reason)])
}

fn must_be(texts: &Texts, key: &str, allowed: &Allowed) -> String {
    match allowed {
        Allowed::Range { low, high } => {
            texts.fill(Key::DesignerInvalidNumber, &[("key", &key), ("low", low), ("high", high)])
        }
        Allowed::Described(words) => texts.fill(Key::DesignerInvalidValue, &[("key", &key), ("allowed", words)]),
    }
}

/// Other languages say that these words are English.
fn quoted(texts: &Texts, words: &str) -> String {
    texts.fill(Key::DesignerInvalidQuoted, &[("words", &words)])
}
