//! The parts that several pictures share, so that a sign means the same everywhere. Their styles are in
//! `static/styles/drawing.css`. `size` is always the type size.

use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::{Area, Point};
use zebu_core::sim::view::ClientView;

/// How far an entry has come. Each state has its own outline, so none depends on colour. None is pale: that is only for
/// what a lesson doesn't highlight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EntryState {
    /// Dashed: its holder knows of no decision.
    Proposed,
    /// Filled: it is decided.
    Committed,
    /// Crossed out.
    Discarded,
    /// Filled, with a folded corner: only a snapshot has it.
    InSnapshot,
    /// Tinted, with a plain outline: no entry, but something that a server has said.
    Step,
}

/// A log entry, or another short text in a box. Add an epoch's class for its colour.
pub fn entry(key: &str, area: Area, size: f64, state: EntryState, content: &str) -> Group {
    let class = match state {
        EntryState::Proposed => "entry is-proposed",
        EntryState::Committed => "entry is-committed",
        EntryState::Discarded => "entry is-discarded",
        EntryState::InSnapshot => "entry is-in-snapshot",
        EntryState::Step => "entry is-step",
    };
    let mut entry = Group::new(key, class).at(area.middle());
    let frame = Area::around(Point::default(), area.width(), area.height());

    entry.rect("entry-box", frame, size * 0.3);
    if state == EntryState::Discarded {
        entry.line("entry-strike", &[point(frame.left, frame.bottom), point(frame.right, frame.top)]);
    }
    if state == EntryState::InSnapshot {
        let fold = (size * 0.5).max(7.0);
        let corner = point(frame.right + 1.0, frame.top - 1.0);
        let (top, side) = (corner.moved(-fold, 0.0), corner.moved(0.0, fold));
        entry.line("entry-corner", &[top, corner, side]);
        entry.line("entry-fold", &[top, corner.moved(-fold, fold), side]);
    }
    let content = text::fit(content, size, frame.width() - size * 0.3);
    entry.text("entry-text", Point::default(), size, Anchor::Middle, &content);
    entry
}

/// The sign of a dashed entry of this size that other servers have committed. It belongs into the entry's group.
pub fn tick(entry: Area, size: f64) -> Group {
    let radius = size * 0.42;
    let corner = point(entry.width() / 2.0 - radius * 0.6, radius * 0.6 - entry.height() / 2.0);
    let mut tick = Group::new("tick", "entry-tick").at(corner);
    tick.circle("", Point::default(), radius);
    tick.line("", &[(-0.5, 0.0), (-0.15, 0.4), (0.5, -0.35)].map(|(x, y)| point(x * radius, y * radius)));
    tick
}

/// The distance between two slots of a meter, and the extra room for its threshold, in type sizes.
const SLOT: f64 = 1.55;
const THRESHOLD: f64 = 0.5;

pub fn meter_width(slots: usize, size: f64) -> f64 {
    (slots as f64 * SLOT + THRESHOLD) * size
}

/// Votes or acknowledgements: a slot for each voter, filled from the left with the names of those who have answered, and
/// a line after the slot that makes a quorum. Its origin is the middle of its left edge, and it is `2 * size` high.
pub fn meter(key: &str, names: &[String], need: usize, slots: usize, size: f64) -> Group {
    let mut meter = Group::new(key, "quorum-meter").class_if(names.len() >= need, "is-reached");
    for slot in 0..slots {
        let at = point(((slot as f64 + 0.5) * SLOT + if slot < need { 0.0 } else { THRESHOLD }) * size, 0.0);
        meter.circle("quorum-slot", at, size * 0.66);

        let Some(name) = names.get(slot) else { continue };
        let mut answer = Group::new(slot, "quorum-answer").class(super::glide::AT_ONCE).at(at);
        answer.circle("", Point::default(), size * 0.7);
        if text::width(name, size) <= size * 1.4 {
            answer.text("", Point::default(), size, Anchor::Middle, name);
        }
        meter.add(answer);
    }

    let x = (need as f64 * SLOT + THRESHOLD / 2.0) * size;
    meter.line("quorum-threshold", &[point(x, -size), point(x, size)]);
    meter
}

/// A leader's crown, `size` high, around its origin. It is hollow until a quorum follows the leader.
pub fn crown(size: f64, is_established: bool) -> Group {
    const OUTLINE: [(f64, f64); 8] =
        [(-0.6, 0.5), (-0.72, -0.3), (-0.3, 0.0), (0.0, -0.5), (0.3, 0.0), (0.72, -0.3), (0.6, 0.5), (-0.6, 0.5)];
    let mut crown = Group::new("crown", "crown").class_if(!is_established, "is-hollow");
    crown.line("", &OUTLINE.map(|(x, y)| point(x * size, y * size)));
    crown
}

/// The round button that stops something, or starts it again.
pub fn power_button(radius: f64, stops: bool) -> Group {
    let mut button = Group::new("power", "power-button").class_if(!stops, "starts");
    button.circle("touch-area", Point::default(), radius.max(13.0));
    button.circle("power-face", Point::default(), radius);

    let r = radius * 0.5;
    if stops {
        let (x, y) = (r * 0.7, -r * 0.65);
        button.path("power-sign", format!("M{x:.1} {y:.1}A{r:.1} {r:.1} 0 1 1 -{x:.1} {y:.1}M0 0V-{:.1}", r * 1.15));
    } else {
        let corners = [(-0.5, -0.8), (0.9, 0.0), (-0.5, 0.8), (-0.5, -0.8)];
        button.line("power-sign", &corners.map(|(x, y)| point(x * r, y * r)));
    }
    button
}

/// A vote, in the colour of its candidate.
pub fn vote(area: Area, size: f64, colour: &str, words: &str) -> Group {
    let mut vote = Group::new("vote", colour).at(area.middle());
    vote.rect("vote-pill", Area::around(Point::default(), area.width(), area.height()), area.height() / 2.0);
    vote.text("vote-text", Point::default(), size, Anchor::Middle, &text::fit(words, size, area.width() - size * 0.3));
    vote
}

/// A running timer: `share` of the bar is left.
pub fn timer(key: &str, area: Area, share: f64) -> Group {
    let mut timer = Group::new(key, "timer");
    timer.rect("timer-track", area, area.height() / 2.0);
    let left = Area { right: area.left + area.width() * share.clamp(0.0, 1.0), ..area };
    timer.rect("timer-left", left, area.height() / 2.0);
    timer
}

/// A client: a disc of radius `size` around its origin, with its letter.
pub fn client(client: &ClientView, size: f64) -> Group {
    let mut disc = Group::new(format!("client-{}", client.id), "client-disc")
        .class_if(!client.connected || client.cut, "is-disconnected")
        .class_if(client.ended, "is-ended");
    disc.circle("client-face", Point::default(), size);
    disc.text("client-name", Point::default(), size * 1.1, Anchor::Middle, &client.id.to_string());

    if client.paused {
        for x in [1.25, 1.6] {
            disc.line("alarm-line", &[point(x * size, -size), point(x * size, -size * 0.3)]);
        }
    }
    disc
}

pub fn cross(group: &mut Group, class: &'static str, at: Point, radius: f64) {
    group.line(class, &[at.moved(-radius, -radius), at.moved(radius, radius)]);
    group.line(class, &[at.moved(-radius, radius), at.moved(radius, -radius)]);
}

/// Adds the head of an arrow that comes from `from`.
pub fn arrowhead(group: &mut Group, class: &'static str, from: Point, tip: Point, length: f64) {
    let base = tip.towards(from, length / from.distance(tip).max(1.0));
    let (x, y) = ((tip.y - base.y) * 0.7, (base.x - tip.x) * 0.7);
    group.line(class, &[base.moved(x, y), tip, base.moved(-x, -y)]);
}
