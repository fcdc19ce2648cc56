//! Keeps texts apart while things move. Where two meet in a frame, one of them is left out.

use super::{Anchor, Group, ShapeKind, text};
use crate::geometry::{Area, Point};
use std::rc::Rc;

/// Type sizes. A wider text stays when something passes over it, because a whole sentence would blink.
const LONG: f64 = 7.0;

/// The class of a group that moves with a background of its own. Its texts stay even where they pass a long one.
pub const ON_TOP: &str = "on-top";

struct PlacedArea {
    area: Area,
    opacity: f64,
    is_long: bool,
    is_covered: bool,
}

/// A frame without the texts that are covered.
pub fn resolve(frame: &Rc<Group>) -> Rc<Group> {
    let mut texts = Vec::new();
    collect(frame, Point::default(), 1.0, &mut texts);
    if !texts.iter().any(|text| text.is_covered) {
        return frame.clone();
    }

    without(frame, &mut texts.iter())
}

/// The room of a text whose group stands at `origin`. `None` for other shapes.
pub(super) fn area_of(shape: &ShapeKind, origin: Point) -> Option<Area> {
    let ShapeKind::Text { at, size, anchor, text } = shape else { return None };
    if text.is_empty() {
        return None;
    }

    let width = text::width(text, *size);
    let shift = match anchor {
        Anchor::Start => width / 2.0,
        Anchor::Middle => 0.0,
        Anchor::End => -width / 2.0,
    };
    Some(Area::around(origin.moved(at.x + shift, at.y), width - 1.0, size * 0.95))
}

/// Lists the texts in the order in which they are painted.
fn collect(group: &Group, parent: Point, opacity: f64, texts: &mut Vec<PlacedArea>) {
    let origin = parent.moved(group.at.x, group.at.y);
    let opacity = opacity * group.opacity;

    for area in group.shapes.iter().filter_map(|shape| area_of(&shape.kind, origin)) {
        let meets = |below: &PlacedArea| !below.is_covered && below.area.meets(&area);
        let yields = |below: &PlacedArea| below.is_long && !group.has_class(ON_TOP);
        let stays = |below: &PlacedArea| below.opacity > opacity || (below.opacity == opacity && yields(below));

        let is_covered = texts.iter().any(|below| meets(below) && stays(below));
        if !is_covered {
            for below in texts.iter_mut() {
                below.is_covered |= meets(below);
            }
        }
        texts.push(PlacedArea { area, opacity, is_long: area.width() > area.height() * LONG, is_covered });
    }

    for inner in &group.groups {
        collect(inner, origin, opacity, texts);
    }
}

/// A group that loses no text stays the same, so the page doesn't render it again.
fn without(group: &Rc<Group>, texts: &mut std::slice::Iter<'_, PlacedArea>) -> Rc<Group> {
    let mut result = group.clone();
    for (index, shape) in group.shapes.iter().enumerate() {
        let is_text = matches!(&shape.kind, ShapeKind::Text { text, .. } if !text.is_empty());
        if is_text
            && texts.next().is_some_and(|text| text.is_covered)
            && let ShapeKind::Text { text, .. } = &mut Rc::make_mut(&mut result).shapes[index].kind
        {
            text.clear();
        }
    }

    for (index, inner) in group.groups.iter().enumerate() {
        let changed = without(inner, texts);
        if !Rc::ptr_eq(inner, &changed) {
            Rc::make_mut(&mut result).groups[index] = changed;
        }
    }
    result
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::drawing::{Drawing, check};

    #[test]
    fn the_upper_text_stays_unless_it_fades_or_passes_a_sentence() {
        const SENTENCE: &str = "2 of 3 needed ACKs";
        for (lower, opacity, expected) in [("26", 1.0, "27"), ("26", 0.5, "26"), (SENTENCE, 1.0, SENTENCE)] {
            let mut token = Group { opacity, ..Group::new("token", "") };
            token.text("", Point::default(), 20.0, Anchor::Middle, "27");
            let mut root = Group::new("root", "");
            root.text("", Point::default(), 20.0, Anchor::Middle, lower);
            root.add(token);

            assert_eq!(check::words(&Drawing { size: (0.0, 0.0), root: resolve(&Rc::new(root)) }), expected);
        }
    }
}
