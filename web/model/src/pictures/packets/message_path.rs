//! The path of a message. It starts and ends beside the cards, so that its text covers neither.

use crate::drawing::text;
use crate::geometry::{Area, Point};
use crate::pictures::stage::Stage;
use zebu_core::typed::view::{Flight, Place};

/// Where a message stops on a cut link, as a share of its path: just before the cross.
const CUT: f64 = 0.4;

/// The least part of a link that a message travels.
const SHORTEST: f64 = 0.25;

/// Width and height of a message with this text.
pub fn pill(text: &str, size: f64) -> (f64, f64) {
    if text.is_empty() { (size, size) } else { (text::width(text, size) + size, size * 1.55) }
}

/// Both ends of the path of the centre of a message of this size. If the link is too short, the path runs beside it.
pub fn ends(stage: &Stage, link: (Point, Point), (width, height): (f64, f64)) -> (Point, Point) {
    let length = link.0.distance(link.1).max(1.0);
    let clearance = link.0.distance(Area::around(link.0, width + 8.0, height + 8.0).exit(link.0, link.1));
    let share = (clearance / length).min((1.0 - SHORTEST) / 2.0);
    let (from, to) = (link.0.towards(link.1, share), link.1.towards(link.0, share));

    let is_free = |(x, y): &(f64, f64)| {
        [0.3, 0.7]
            .iter()
            .all(|share| stage.taken.is_free(&Area::around(from.towards(to, *share).moved(*x, *y), width, height)))
    };
    let steps = [0.0, -0.6, 0.6, -1.2, 1.2, -1.9, 1.9].into_iter();
    let (x, y) = steps.flat_map(|step| [(0.0, step * height), (step * height, 0.0)]).find(is_free).unwrap_or_default();
    (from.moved(x, y), to.moved(x, y))
}

/// Whether a message of this size has room on its link.
pub fn fits((from, to): (Point, Point), (width, height): (f64, f64)) -> bool {
    (to.x - from.x).abs() >= width * 1.3 || (to.y - from.y).abs() >= height * 3.0
}

/// The share of its path after which a message stops that can't arrive. None gets past the edge of its island.
pub fn barrier(stage: &Stage, flight: &Flight, (from, to): (Point, Point)) -> f64 {
    let (Place::Server(sender), Place::Server(receiver)) = (flight.from, flight.to) else { return CUT };
    match stage.layout.island_of(sender).filter(|island| !island.members.contains(&receiver)) {
        Some(island) if island.area.holds(from) => {
            from.distance(island.area.exit(from, to)) / from.distance(to).max(1.0)
        }
        Some(_) => 0.0,
        None => CUT,
    }
}
