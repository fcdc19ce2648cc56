//! Where the clients stand: near their servers, and outside the ring. Constants are in type sizes.

use super::layout::{ClientPlace, ClientSpot, IslandPlace, Layout};
use crate::drawing::point;
use crate::geometry::{Area, Point, Taken};
use zebu_core::sim::command::ClientId;

/// The room of a client with its words below or above it, with its words beside it, and without words.
pub(super) const UPRIGHT: (f64, f64) = (6.6, 5.4);
const LEVEL: (f64, f64) = (9.2, 3.2);
const BARE: (f64, f64) = (2.3, 2.3);
/// The distance from its server at which a message between them can be seen moving.
const TETHER: f64 = 6.0;
/// With more clients than this, only two have words.
const FEW_CLIENTS: usize = 6;
/// What a place costs, compared with a type size of distance: with its line through words, too near for a message,
/// on a link, and behind another server.
const THROUGH_WORDS: f64 = 8.0;
const TOO_NEAR: f64 = 15.0;
const ON_LINK: f64 = 30.0;
const BEHIND: f64 = 40.0;

impl Layout {
    /// Returns how many clients have words, and are in nobody's way.
    pub(super) fn place_clients(&mut self, seats: &[ClientSpot]) -> usize {
        let mut taken = self.taken_before_clients();
        let mut well_placed = 0;

        for (index, seat) in seats.iter().enumerate() {
            let may_speak = seats.len() <= FEW_CLIENTS || index < 2;
            let with_words = if may_speak { self.best_place(*seat, &[UPRIGHT, LEVEL], &taken) } else { None };
            let with_words = with_words.filter(|(cost, _)| index < 2 || *cost < ON_LINK);
            let limit = if seats.len() == 1 && seat.1.is_some() { TOO_NEAR } else { ON_LINK };
            well_placed += usize::from(with_words.is_some_and(|(cost, _)| cost < limit));

            if let Some((_, place)) = with_words.or_else(|| self.best_place(*seat, &[BARE], &taken)) {
                taken.area(place.area);
                self.clients.push(place);
            }
        }
        well_placed
    }

    fn taken_before_clients(&self) -> Taken {
        let mut taken = Taken::new(self.size.0, self.size.1);
        for ((_, disc), (_, footprint)) in self.servers.iter().zip(&self.footprints) {
            taken.area(disc.grown(self.type_size * 0.7));
            taken.area(words_in(*footprint, *disc));
        }
        self.sites.areas.iter().chain(&self.corner).for_each(|area| taken.area(*area));
        taken
    }

    /// The free place with the lowest cost, in one of these shapes.
    fn best_place(&self, (id, server): ClientSpot, shapes: &[(f64, f64)], taken: &Taken) -> Option<(f64, ClientPlace)> {
        let size = self.type_size;
        let island = server.and_then(|id| self.island_of(id)).or(self.islands.first())?;
        let corner = Area::new(island.body.left, island.body.bottom, 0.0, 0.0);
        let home = server.and_then(|id| self.server(id)).unwrap_or(corner);

        let mut best: Option<(f64, ClientPlace)> = None;
        for shape in shapes {
            for area in positions(island.body, shape.0 * size, shape.1 * size, size * 0.9) {
                let place = self.client_in(id, area, *shape, home.middle());
                let distance = (place.at.distance(home.nearest(place.at)) / size - TETHER).abs();
                // Entries pass on the right, on their way to the logs.
                let side = if place.at.x > home.right { 1.5 } else { 0.0 };
                let cost = distance * 1.6 + (place.at.y - home.middle().y).abs() / size * 0.3 + side;
                if best.is_some_and(|(best, _)| best <= cost) || !taken.is_free(&area) {
                    continue;
                }

                let cost = cost + self.hindrance(&place, island, home);
                if best.is_none_or(|(best, _)| cost < best) {
                    best = Some((cost, place));
                }
            }
        }
        best
    }

    /// The disc is between the words and the server, so that its line doesn't cross them.
    fn client_in(&self, id: ClientId, area: Area, shape: (f64, f64), server: Point) -> ClientPlace {
        let width = self.type_size * BARE.0;
        let middle = area.middle();
        let (at, words) = match shape {
            BARE => (middle, None),
            LEVEL if middle.x < server.x => {
                (point(area.right - width / 2.0, middle.y), Some(Area { right: area.right - width, ..area }))
            }
            LEVEL => (point(area.left + width / 2.0, middle.y), Some(Area { left: area.left + width, ..area })),
            _ if middle.y < server.y => {
                (point(middle.x, area.bottom - width / 2.0), Some(Area { bottom: area.bottom - width, ..area }))
            }
            _ => (point(middle.x, area.top + width / 2.0), Some(Area { top: area.top + width, ..area })),
        };
        ClientPlace { id, area, at, words }
    }

    fn hindrance(&self, place: &ClientPlace, island: &IslandPlace, home: Area) -> f64 {
        let centres: Vec<Point> = island.members.iter().filter_map(|id| Some(self.server(*id)?.middle())).collect();
        let mean = |part: fn(&Point) -> f64| centres.iter().map(part).sum::<f64>() / centres.len() as f64;
        let middle = point(mean(|at| at.x), mean(|at| at.y));
        let is_on_link = centres.iter().any(|a| {
            centres.iter().chain([&middle]).any(|b| place.area.grown(self.type_size * 0.5).is_crossed(*a, *b))
        });

        let mut others = self.servers.iter().filter(|(_, other)| *other != home);
        let is_behind = others.any(|(_, other)| other.is_crossed(place.at, home.middle()));
        let is_near = place.at.distance(home.middle()) - home.width() / 2.0 < self.type_size * TETHER * 0.75;
        let mut words =
            self.servers.iter().zip(&self.footprints).map(|((_, disc), (_, footprint))| words_in(*footprint, *disc));
        let crosses_words = words.any(|words| words.grown(-self.type_size * 0.5).is_crossed(place.at, home.middle()));

        f64::from(crosses_words) * THROUGH_WORDS
            + f64::from(is_near) * TOO_NEAR
            + f64::from(is_on_link) * ON_LINK
            + f64::from(is_behind) * BEHIND
    }
}

/// The part of a server's footprint that has its words.
fn words_in(footprint: Area, disc: Area) -> Area {
    if disc.middle().y > footprint.middle().y {
        Area { bottom: disc.top, ..footprint }
    } else {
        Area { top: disc.bottom, ..footprint }
    }
}

/// Boxes of one size all over `room`, about `step` apart.
fn positions(room: Area, width: f64, height: f64, step: f64) -> impl Iterator<Item = Area> {
    let offsets = move |spare: f64| {
        let count = (spare / step).ceil().max(1.0);
        (0..=count as u32).filter(move |_| spare >= 0.0).map(move |index| spare * f64::from(index) / count)
    };
    offsets(room.width() - width).flat_map(move |x| {
        offsets(room.height() - height).map(move |y| Area::new(room.left + x, room.top + y, width, height))
    })
}
