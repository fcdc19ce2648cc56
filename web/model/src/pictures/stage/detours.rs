//! Keeps lines from running behind a server. Such a line goes between the sides of its two ends instead.

use crate::geometry::{Area, Point};

/// The shortest line between two discs that passes all `others` at a distance. `None` if the line between their centres
/// does, or if no line does.
pub(super) fn between(from: Area, to: Area, others: &[Area], type_size: f64) -> Option<(Point, Point)> {
    let is_clear =
        |(a, b): &(Point, Point)| others.iter().all(|other| !other.grown(type_size * 0.15).is_crossed(*a, *b));
    if is_clear(&(from.middle(), to.middle())) {
        return None;
    }

    let (starts, ends) = (edge_points(from), edge_points(to));
    let lines = starts.into_iter().flat_map(|start| ends.map(|end| (start, end)));
    lines.filter(is_clear).min_by(|one, other| one.0.distance(one.1).total_cmp(&other.0.distance(other.1)))
}

/// Points all around the disc in this square.
fn edge_points(area: Area) -> [Point; 8] {
    let (inner, middle) = (area.grown(-area.width() * (1.0 - std::f64::consts::FRAC_1_SQRT_2) / 2.0), area.middle());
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
