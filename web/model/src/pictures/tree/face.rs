//! A znode with one amount of detail: the words that it has, their room, and how it is drawn. Lengths are in type sizes.

use super::marks::{self, Letter, Mark, Sign};
use super::znode::{Presence, Znode};
use super::{TreeLine, names, signs};
use crate::action::Highlight;
use crate::drawing::parts::{self, EntryState};
use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::{Area, Point};
use crate::pictures::colours::epoch_class;
use zebu_core::id::Zxid;
use zebu_core::tree::NodeKind;

/// The height of a znode and of a mark.
pub(super) const HEIGHT: f64 = 1.9;
/// The room between a znode's outline and its name, and between the parts of a mark.
const PADDING: f64 = 0.5;
const SPACE: f64 = 0.35;
/// The widths of a sign, of the line from a znode to its owner, and of a padlock.
const SIGN: f64 = 1.4;
const TETHER: f64 = 0.5;
const PADLOCK: f64 = 0.85;

/// How much is written in and beside a znode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ZnodeDetail {
    Full,
    /// Without the names of kinds.
    Plain,
    /// Also with short words at the marks.
    Brief,
    /// Also with short names, and with values only at the ends of branches.
    Narrow,
}

type FaceWords = (&'static str, String);

pub(super) struct Face<'a> {
    znode: &'a Znode,
    name: String,
    value: String,
    pub notes: Vec<FaceWords>,
    pub marks: Vec<MarkFace<'a>>,
}

pub(super) struct MarkFace<'a> {
    mark: &'a Mark,
    /// Those that have room.
    letters: &'a [Letter],
    words: Vec<FaceWords>,
}

impl<'a> Face<'a> {
    pub fn new(znode: &'a Znode, detail: ZnodeDetail) -> Face<'a> {
        let (name_room, room) = match detail {
            ZnodeDetail::Full => (11.0, 13.0),
            ZnodeDetail::Plain => (9.0, 9.0),
            ZnodeDetail::Brief => (7.0, 7.0),
            ZnodeDetail::Narrow => (4.5, 4.2),
        };
        let has_value = detail != ZnodeDetail::Narrow || znode.children == 0;
        let notes = znode.notes.iter().filter(|note| detail == ZnodeDetail::Full || !note.is_minor);
        let mut marks: Vec<_> = znode.marks.iter().map(|mark| MarkFace::new(mark, detail)).collect();
        // After the owner's words, a bare eye would seem to be about them.
        if let [owner, watch, ..] = &mut marks[..]
            && owner.is_owner()
            && watch.words.is_empty()
            && matches!(watch.mark.sign, Sign::Watch(_))
        {
            std::mem::swap(owner, watch);
        }

        Face {
            znode,
            name: names::shortened(names::name(&znode.path), name_room),
            value: if has_value { text::fit_ends(&znode.value, room) } else { String::new() },
            notes: notes.map(|note| (note.class, note.fit(1.0, room.max(7.0)))).collect(),
            marks,
        }
    }

    /// The width of its box.
    pub fn width(&self) -> f64 {
        let token = if self.value.is_empty() { 0.0 } else { self.token_width() + 0.25 };
        text::width(&self.name, 1.0) + (PADDING + self.inset()) * 2.0 + token
    }

    fn token_width(&self) -> f64 {
        (text::width(&self.value, 1.0) + 0.8).max(1.8)
    }

    /// The room that the outline of its kind takes on each side.
    fn inset(&self) -> f64 {
        match self.znode.kind {
            NodeKind::Persistent | NodeKind::Ephemeral(_) => 0.0,
            NodeKind::Container => 0.2,
            NodeKind::Ttl(_) => 0.45,
        }
    }

    /// The box with its name. `prefix` stands for ancestors that are not drawn.
    pub fn draw(&self, area: Area, size: f64, prefix: &str) -> Group {
        let class = match self.znode.presence {
            Presence::Present | Presence::New => "tree-znode is-present",
            Presence::Deleted => "tree-znode is-deleted",
            Presence::Missing => "tree-znode is-missing",
            Presence::Absent => "tree-znode is-absent",
        };
        let mut group = Group::new(&self.znode.path, class)
            .at(area.middle())
            .class_if(self.znode.is_held, "is-held")
            .class_if(self.znode.is_news, "is-new")
            .class_if(self.znode.differs, "is-different")
            .class_if(self.znode.is_found, "is-found");
        let frame = Area::around(Point::default(), area.width(), area.height());
        outline(&mut group, self.znode.kind, frame, size);

        let name = format!("{prefix}{}", self.name);
        let start = point(frame.left + (PADDING + self.inset()) * size, 0.0);
        group.text("znode-name", start, size, Anchor::Start, &name);
        if self.znode.presence == Presence::Deleted {
            let end = start.moved(text::width(&name, size), 0.0);
            group.line("znode-strike", &[start.moved(-size * 0.15, size * 0.05), end.moved(size * 0.15, size * 0.05)]);
        }
        group
    }

    /// Its value in the box at `area`. It looks like the entry `zxid`, which has written it.
    pub fn token(&self, key: &str, zxid: Zxid, area: Area, size: f64) -> Option<Group> {
        if self.value.is_empty() {
            return None;
        }

        let width = self.token_width() * size;
        let middle = point(area.right - (0.25 + self.inset()) * size - width / 2.0, area.middle().y);
        let token =
            parts::entry(key, Area::around(middle, width, size * 1.35), size, EntryState::Committed, &self.value);
        Some(token.class("znode-token").class(epoch_class(zxid.epoch())))
    }
}

/// Each kind has its own outline, so that none depends on colour.
fn outline(group: &mut Group, kind: NodeKind, frame: Area, size: f64) {
    match kind {
        NodeKind::Persistent => group.rect("znode-box", frame, size * 0.45),
        NodeKind::Ephemeral(_) => group.rect("znode-box is-ephemeral", frame, size * 0.45),
        NodeKind::Container => {
            group.rect("znode-box", frame, size * 0.45);
            group.rect("znode-box", frame.grown(-size * 0.18), size * 0.3);
        }
        NodeKind::Ttl(_) => {
            let (tip, x, y) = (frame.right, frame.right - size * 0.7, frame.bottom);
            let corners = [(-tip, 0.0), (-x, -y), (x, -y), (tip, 0.0), (x, y), (-x, y), (-tip, 0.0)];
            group.line("znode-box", &corners.map(|(x, y)| point(x, y)));
        }
    }
}

impl<'a> MarkFace<'a> {
    fn new(mark: &'a Mark, detail: ZnodeDetail) -> MarkFace<'a> {
        let most_letters = if detail == ZnodeDetail::Narrow { 3 } else { 10 };
        let letters = &mark.clients[..mark.clients.len().min(most_letters)];

        let long = |line: &TreeLine| (line.class, line.text.clone());
        let short = |line: &TreeLine| (line.class, line.short.as_ref().unwrap_or(&line.text).clone());
        let major = mark.words.iter().filter(|line| !line.is_minor);
        let mut words: Vec<FaceWords> = match detail {
            ZnodeDetail::Full | ZnodeDetail::Plain => mark.words.iter().map(long).collect(),
            ZnodeDetail::Brief => major.map(short).collect(),
            ZnodeDetail::Narrow if mark.sign == Sign::Ended => Vec::new(),
            ZnodeDetail::Narrow => major.rev().take(1).map(short).collect(),
        };
        if letters.len() < mark.clients.len() {
            words.insert(0, ("bold-text", format!("+{}", mark.clients.len() - letters.len())));
        }
        MarkFace { mark, letters, words }
    }

    pub fn width(&self) -> f64 {
        let letters: f64 = self.letters.iter().map(|letter| self.letter_width(*letter)).sum();
        let padlock = if self.has_padlock() { SPACE + PADLOCK } else { 0.0 };
        let words: f64 = self.words.iter().map(|(_, words)| SPACE + words_width(words)).sum();
        self.sign_width() + letters + padlock + words + SPACE
    }

    pub fn is_owner(&self) -> bool {
        matches!(self.mark.sign, Sign::Session { .. } | Sign::Ended)
    }

    fn sign_width(&self) -> f64 {
        match self.mark.sign {
            Sign::Session { .. } | Sign::Ended => TETHER,
            Sign::Watch(_) | Sign::Fired | Sign::Request | Sign::Refused => SIGN + 0.2,
        }
    }

    fn letter_width(&self, letter: Letter) -> f64 {
        let radius = if matches!(self.mark.sign, Sign::Session { .. }) { signs::RING } else { signs::DISC };
        (radius * 2.0).max(text::width(&letter.id.to_string(), 1.0)) + 0.15
    }

    fn has_padlock(&self) -> bool {
        matches!(self.mark.sign, Sign::Session { holds: true, .. })
    }

    /// Its origin is the middle of its left edge. If it `hangs`, its znode is above it.
    pub fn draw(&self, size: f64, hangs: bool, highlight: &Highlight) -> Group {
        let is_faded = self.mark.clients.iter().all(|letter| highlight.fades_client(letter.id));
        let mut group = self.with_sign(size, hangs).class_if(is_faded, "is-faded");

        let mut x = self.sign_width();
        for letter in self.letters {
            let width = self.letter_width(*letter);
            let at = point((x + width / 2.0) * size, 0.0);
            if let Sign::Session { left, .. } = self.mark.sign {
                group.add(signs::ring(size, left).at(at));
            }
            let disc = signs::letter(&letter.id.to_string(), size).at(at);
            group.add(disc.class_if(letter.is_away, "is-disconnected").class_if(letter.has_ended, "is-ended"));
            x += width;
        }
        if self.has_padlock() {
            group.add(signs::padlock(size).at(point((x + SPACE + PADLOCK / 2.0) * size, 0.0)));
            x += SPACE + PADLOCK;
        }

        let mut written = Group::new("words", "");
        for (class, words) in &self.words {
            written.text(class, point((x + SPACE) * size, 0.0), size, Anchor::Start, words);
            x += SPACE + words_width(words);
        }
        group.add(written);
        group
    }

    fn with_sign(&self, size: f64, hangs: bool) -> Group {
        let (class, sign) = match self.mark.sign {
            Sign::Session { .. } => ("mark-session", None),
            Sign::Ended => ("mark-ended", None),
            Sign::Watch(_) => ("mark-watch", Some(signs::eye(size))),
            Sign::Fired => ("mark-watch-fired", Some(signs::bolt(size * 0.8))),
            Sign::Request => ("mark-request", Some(signs::arrow(size, hangs))),
            Sign::Refused => ("mark-refused", Some(signs::arrow(size, hangs))),
        };
        let first = self.letters.first().map_or_default(|letter| letter.id.to_string());
        let key = match self.mark.sign {
            // One client can have watches of several kinds on a znode.
            Sign::Watch(kind) => format!("{} {first}", marks::watch_text(kind)),
            _ => format!("{class} {first}"),
        };

        let mut group = Group::new(key, class);
        let at = point(SIGN * size / 2.0, 0.0);
        if self.mark.sign == Sign::Fired {
            group.circle("marker", at, size * SIGN / 2.0);
        } else if hangs && matches!(self.mark.sign, Sign::Watch(_)) {
            group.line("mark-stem", &[at.moved(0.0, -size * 1.05), at.moved(0.0, -size * 0.4)]);
        }
        match sign {
            Some(sign) => group.add(sign.at(at)),
            None => group.line("mark-tether", &[point(-size * 0.35, 0.0), point(TETHER * size, 0.0)]),
        }
        group
    }
}

/// All digits count alike, so that nothing moves while a time runs down.
fn words_width(words: &str) -> f64 {
    let digits = words.bytes().filter(u8::is_ascii_digit).count();
    let others: f64 = words.split(|letter: char| letter.is_ascii_digit()).map(|part| text::width(part, 1.0)).sum();
    others + digits as f64 * text::width("0", 1.0) + 0.15
}
