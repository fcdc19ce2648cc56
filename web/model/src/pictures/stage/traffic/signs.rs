//! What a message looks like. A write is the same box on a link, in a log and in the tree.

use crate::drawing::parts::EntryState;
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::follow::message::Meaning;
use crate::geometry::{Area, Point};
use crate::pictures::stage::StageCanvas;
use zebu_core::client::command_line;
use zebu_core::sim::view::Flight;
use zebu_core::stream::message::{Message, Subject, Transaction};
use zebu_core::wire::client::Request;

/// In type sizes.
pub(super) const HEIGHT: f64 = 1.55;
/// The most characters of a value that are shown, as in an entry.
const VALUE_LENGTH: usize = 12;

impl StageCanvas<'_> {
    /// The sign around its origin, and its width. `write` is the text in the box of a write.
    pub(super) fn sign(&self, message: &Message, write: Option<&str>, size: f64) -> (Group, f64) {
        let meaning = Meaning::of(message);
        if let Some(content) = write {
            let state =
                if matches!(meaning, Meaning::Commit(_)) { EntryState::Committed } else { EntryState::Proposed };
            let width = (text::width(content, size) + size * 0.7).max(size * HEIGHT);
            return (
                parts::entry("sign", Area::around(Point::default(), width, size * HEIGHT), size, state, content),
                width,
            );
        }

        match (meaning, &message.subject) {
            (Meaning::Vote(candidate), _) => pill(&text::fit(&candidate.to_string(), size, size * 3.0), size, false),
            (Meaning::Ack(_) | Meaning::AckHistory | Meaning::AckEpoch, _) => {
                let (mut sign, width) = pill("", size, false);
                sign.line(
                    "packet-mark",
                    &[(-0.35, 0.0), (-0.1, 0.27), (0.36, -0.25)].map(|(x, y)| point(x * size, y * size)),
                );
                (sign, width)
            }
            (_, Subject::Error(_)) => {
                let (mut sign, width) = pill("", size, false);
                parts::cross(&mut sign, "packet-mark", Point::default(), size * 0.27);
                (sign, width)
            }
            (_, Subject::WatchEvent(_)) => pill("!", size, false),
            _ => pill("", size * 0.75, message.is_reply),
        }
    }

    /// The text of the write that a message brings or commits.
    pub(super) fn carried_write(&self, Flight { from, message, .. }: &Flight) -> Option<String> {
        match (&message.subject, Meaning::of(message)) {
            (Subject::Entry(zxid, _), _) | (Subject::Zxid(zxid), Meaning::Commit(_)) if self.shows_zxids() => {
                Some(zxid.to_string())
            }
            (Subject::Entry(_, write) | Subject::Write(write), _) => Some(self.content(write)),
            (_, Meaning::Commit(zxid)) => self.transaction_at(*from, zxid).map(|write| self.content(write)),
            (Subject::Request(request), Meaning::Write | Meaning::Request) => {
                requested(request).map(|write| self.content(&write))
            }
            _ => None,
        }
    }
}

/// The entry that a request will become, if it succeeds.
pub(crate) fn requested(request: &Request) -> Option<Transaction> {
    match request {
        Request::Create { path, data, .. }
        | Request::CreateTtl { path, data, .. }
        | Request::SetData { path, data, .. } => {
            let value =
                data.as_ref().filter(|data| !data.is_empty()).map(|data| command_line::text(data, VALUE_LENGTH));
            Some(Transaction::Write { path: path.clone(), value })
        }
        Request::Delete { path, .. } => Some(Transaction::Delete(path.clone())),
        _ => None,
    }
}

/// A round sign and its width. A reply is hollow.
pub(super) fn pill(words: &str, size: f64, is_reply: bool) -> (Group, f64) {
    let height = size * HEIGHT;
    let width = (text::width(words, size) + size * 0.85).max(height);

    let mut sign = Group::new("sign", "packet-sign").class_if(is_reply, "is-reply");
    sign.rect("", Area::around(Point::default(), width, height), height / 2.0);
    if !words.is_empty() {
        sign.text("", Point::default(), size, Anchor::Middle, words);
    }
    (sign, width)
}
