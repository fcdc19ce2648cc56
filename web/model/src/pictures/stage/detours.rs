//! Keeps lines from running behind a server. Such a line goes between the corners of its two ends instead.

use crate::geometry::{Area, Point};

/// The shortest line between two boxes that passes all `others` at a distance. `None` if the line between their centres
/// does, or if no line does.
pub(super) fn between(from: Area, to: Area, others: &[Area], type_size: f64) -> Option<(Point, Point)> {
    let is_clear =
        |(a, b): &(Point, Point)| others.iter().all(|other| !other.grown(type_size * 0.15).is_crossed(*a, *b));
    if is_clear(&(from.middle(), to.middle())) {
        return None;
    }

    let (starts, ends) = (edge_points(from, type_size), edge_points(to, type_size));
    let lines = starts.into_iter().flat_map(|start| ends.map(|end| (start, end)));
    lines.filter(is_clear).min_by(|one, other| one.0.distance(one.1).total_cmp(&other.0.distance(other.1)))
}

/// The corners, which are round, and the middles of the sides.
fn edge_points(area: Area, type_size: f64) -> [Point; 8] {
    let (inner, middle) = (area.grown(-type_size * 0.2), area.middle());
    [
        (inner.left, inner.top),
        (inner.right, inner.top),
        (inner.left, inner.bottom),
        (inner.right, inner.bottom),
        (middle.x, area.top),
        (middle.x, area.bottom),
        (area.left, middle.y),
        (area.right, middle.y),
    ]
    .map(|(x, y)| Point { x, y })
}
