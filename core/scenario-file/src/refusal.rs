//! Turns the errors of `serde_json` into mistakes that can be told in any language.

use crate::outline;
use crate::phrase::Phrase;
use crate::problem::{Mistake, Name, Problem};
use serde_json::Error;

/// Bytes that are quoted on each side of a syntax error.
const CONTEXT: usize = 20;

/// A part of serde's message, and the form that it asks for. Serde has no other way to tell its errors apart.
const FORMS: [(&str, Phrase); 12] = [
    ("server selector", Phrase::FormServer),
    ("a server's number", Phrase::FormServer),
    ("is not a client", Phrase::FormClient),
    ("is not a zxid", Phrase::FormZxid),
    ("struct Text", Phrase::FormText),
    ("expected a string", Phrase::FormText),
    ("expected a boolean", Phrase::FormBoolean),
    ("expected a sequence", Phrase::FormList),
    ("expected struct", Phrase::FormObject),
    ("expected a step", Phrase::FormObject),
    ("expected unit", Phrase::FormOther),
    ("expected u", Phrase::FormNumber),
];

/// Why `text` is not JSON.
pub(crate) fn of_syntax(text: &str, error: &Error) -> Problem {
    if text.trim().is_empty() {
        return Problem::of_file(Mistake::Empty);
    }
    if let Some(index) = text.lines().position(|line| line.trim_start().starts_with("```")) {
        return Problem::in_line(index + 1, Mistake::Fence);
    }
    if error.is_eof() {
        return Problem::in_line(error.line(), Mistake::CutOff);
    }

    let line = text.lines().nth(error.line().saturating_sub(1)).unwrap_or_default();
    let near = line.char_indices().filter(|(offset, _)| offset.abs_diff(error.column()) <= CONTEXT);
    let near: String = near.map(|(_, character)| character).collect();
    Problem::in_line(error.line(), Mistake::Syntax(near.trim().into()))
}

/// Why `completed`, which is the part `root` of `text` in one line and with both languages, is refused.
pub(crate) fn of_content(text: &str, root: &str, completed: &str, error: &Error) -> Problem {
    let before = completed.as_bytes().get(..error.column()).unwrap_or_default();
    let mut last = String::new();
    let ended = outline::walk(before, &mut |part| part.path.clone_into(&mut last));

    let message = error.to_string();
    let quoted: Vec<&str> = message.split('`').skip(1).step_by(2).collect();
    let (path, mistake) = match quoted.as_slice() {
        [field] if message.starts_with("missing field") => (ended, Mistake::Missing((*field).into())),
        [found, known @ ..] if message.starts_with("unknown ") => (last, Mistake::Unknown(Name::new(found, known))),
        _ if last.ends_with("/predict/answer") => (last, Mistake::Form(Phrase::FormAnswer)),
        // Outside of the steps, the ids and times of a deployment have such types.
        _ if message.contains("expected i") && !format!("{root}{last}").starts_with("/steps") => {
            (last, Mistake::Form(Phrase::FormNumber))
        }
        _ => {
            let form = FORMS.iter().find(|(part, _)| message.contains(part));
            (last, Mistake::Form(form.map_or(Phrase::FormOther, |(_, form)| *form)))
        }
    };
    Problem::at(text, &format!("{root}{path}"), mistake)
}
