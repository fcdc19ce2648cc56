//! A small space–time diagram of the way that has led to this message. It grows to the right.

use super::Canvas;
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::follow::Presentation;
use crate::follow::reaction::{Cause, Reaction};
use crate::follow::wording::name;
use crate::geometry::{Area, Point};
use crate::texts::Key;
use zebu_core::collections::BTreeSet;
use zebu_core::typed::view::Place;

/// The diagram has room for at least so many moments, so that the first arrows are as steep as the last.
const COLUMNS: usize = 12;

/// Where the places and the moments are.
struct Grid {
    area: Area,
    places: Vec<Place>,
    moments: Vec<u64>,
}

impl Grid {
    fn at(&self, place: Place, moment: u64) -> Option<Point> {
        let (lane, column) =
            (self.places.iter().position(|other| *other == place)?, self.moments.binary_search(&moment).ok()?);
        let x = self.area.width() * (column as f64 + 0.5) / self.moments.len().max(COLUMNS) as f64;
        Some(point(self.area.left + x, self.lane(lane)))
    }

    fn lane(&self, lane: usize) -> f64 {
        self.area.top + self.area.height() * (lane as f64 + 0.5) / self.places.len() as f64
    }
}

impl Canvas<'_> {
    /// `None` without room for it.
    pub(super) fn trail(&self) -> Option<Group> {
        let size = (self.layout.rule_size * 0.8).max(self.scene.smallest_type);
        let area = Area { top: self.rule_area().bottom + size * 0.6, ..self.layout.side };
        let reactions = || self.followed().into_iter().flat_map(|(followed, _)| followed.reactions());

        let servers = self.scene.view.servers.iter().map(|server| Place::Server(server.id));
        let places: BTreeSet<Place> =
            servers.chain(reactions().flat_map(|reaction| [reaction.origin(), reaction.place])).collect();
        let moments: BTreeSet<u64> = reactions()
            .flat_map(|reaction| [reaction.message().map_or(reaction.moment, |message| message.sent), reaction.moment])
            .collect();
        let grid = Grid {
            area: Area { left: area.left + size * 2.4, ..area }.grown(-size * 0.3),
            places: places.into_iter().collect(),
            moments: moments.into_iter().collect(),
        };
        let lane_height = grid.area.height() / grid.places.len() as f64;
        if lane_height < size * 0.5 {
            return None;
        }

        let mut trail = Group::new("trail", "follow-trail").label(self.scene.texts.t(Key::FollowTrail));
        trail.rect("plain-box", area, size * 0.6);
        for (lane, place) in grid.places.iter().enumerate() {
            let y = grid.lane(lane);
            trail.line("soft-line", &[point(grid.area.left, y), point(grid.area.right, y)]);
            if lane_height >= size {
                trail.text(
                    "bold-text",
                    point(area.left + size * 1.3, y),
                    size,
                    Anchor::Middle,
                    &text::fit(&name(*place), size, size * 2.2),
                );
            }
        }
        reactions().filter_map(|reaction| self.step(reaction, &grid, size)).for_each(|step| trail.add(step));
        Some(trail)
    }

    /// An arrow for a message, a bar for the disk, or a dot.
    fn step(&self, reaction: &Reaction, grid: &Grid, size: f64) -> Option<Group> {
        let (followed, progress) = self.followed()?;
        let is_last = reaction.moment == followed.reaction.moment;
        let colour = reaction.message().map_or("in-ink", |message| self.colour(message.meaning()));
        let mut step = Group::new(reaction.moment, "follow-step").class(colour).class_if(is_last, "is-last");

        let end = grid.at(reaction.place, reaction.moment)?;
        match &reaction.cause {
            Cause::Message(message) => {
                let start = grid.at(message.from, message.sent)?;
                let share = if let (Presentation::Travelling(share), true) = (progress, is_last) {
                    share.max(0.05)
                } else {
                    1.0
                };
                step.line("", &[start, start.towards(end, share)]);
                parts::arrowhead(&mut step, "", start, start.towards(end, share), size * 0.4);
            }
            Cause::Disk => step.rect("", Area::around(end, size * 0.9, size * 0.55), 2.0),
            Cause::Other => step.circle("", end, size * 0.28),
        }
        Some(step)
    }
}
