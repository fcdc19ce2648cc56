//! Where servers, clients and the rules stand. It doesn't depend on the message, so only messages move.

use crate::geometry::{Area, Point, Taken};
use crate::pictures::Scene;
use crate::pictures::stage::arrangement::Room;
use crate::pictures::stage::home;
use zebu_core::sim::command::ClientId;
use zebu_core::typed::view::Place;

/// Width and height in type sizes: of a card with tree and disk, of one with only the role, and of a client with its words.
const CARD: (f64, f64) = (11.0, 6.7);
const SMALL_CARD: (f64, f64) = (5.6, 3.4);
pub(super) const CLIENT: (f64, f64) = (6.4, 4.8);
const CLIENT_DISC: (f64, f64) = (2.2, 2.2);

/// The least gap between two large cards, in type sizes.
const GAP: f64 = 1.6;

const MAX_CLIENTS: usize = 3;

pub(super) struct Layout {
    /// The type size of the servers and messages.
    pub size: f64,
    /// That of the rules.
    pub rule_size: f64,
    pub stage: Area,
    /// Beside the stage, or a strip below it.
    pub side: Area,
    pub is_narrow: bool,
    pub has_large_cards: bool,
    /// The others have room only for their letter.
    pub clients_with_words: Vec<ClientId>,
    places: Vec<(Place, Area)>,
    /// From each client to its server.
    tethers: Vec<(Point, Point)>,
}

impl Layout {
    /// Also returns the room that is taken.
    pub fn new(scene: &Scene<'_>) -> (Layout, Taken) {
        let (width, height) = scene.size;
        let is_narrow = width < scene.smallest_type * 50.0 || width < height * 1.2;
        let rule_size = if is_narrow { scene.type_size(28.0, 32.0) } else { scene.type_size(64.0, 24.0) };
        let whole = Area::new(0.0, 0.0, width, height).grown(-rule_size * 0.4);

        let (stage, side) = match is_narrow {
            true => (
                Area { bottom: whole.bottom - rule_size * 4.4, ..whole },
                Area { top: whole.bottom - rule_size * 4.0, ..whole },
            ),
            false => (
                Area { right: whole.right - rule_size * 21.2, ..whole },
                Area { left: whole.right - rule_size * 20.5, ..whole },
            ),
        };

        let (size, card, centres) = cards(scene, stage, rule_size);
        let servers = scene.view.servers.iter().zip(centres);
        let places =
            servers.map(|(server, at)| (Place::Server(server.id), Area::around(at, card.0 * size, card.1 * size)));
        let mut layout = Layout {
            size,
            rule_size,
            stage,
            side,
            is_narrow,
            has_large_cards: card == CARD,
            clients_with_words: Vec::new(),
            places: places.collect(),
            tethers: Vec::new(),
        };

        let mut taken = Taken::new(stage.right, stage.bottom);
        layout.places.iter().for_each(|(_, area)| taken.area(area.grown(size * 0.2)));
        layout.place_clients(scene, &mut taken);
        (layout, taken)
    }

    /// The clients whose messages are followed come first.
    fn place_clients(&mut self, scene: &Scene<'_>, taken: &mut Taken) {
        let followed = scene.focus.shown.map(|(followed, _)| followed.places()).unwrap_or_default();
        let mut clients: Vec<_> = scene.view.clients.iter().filter(|client| !client.ended).collect();
        if clients.len() > MAX_CLIENTS {
            clients.retain(|client| followed.contains(&Place::Client(client.id)));
        }

        for client in clients.into_iter().take(MAX_CLIENTS) {
            let Some(card) = home(scene, client).and_then(|server| self.area(Place::Server(server))) else { continue };
            // Far enough from its server for a message between them, and not on a link.
            let mut take = |(width, height): (f64, f64)| {
                let places = self.around(card, (width * self.size, height * self.size), &[7.5, 5.0, 2.5, 0.4]);
                taken.take(self.off_links_first(card, places))
            };
            let with_words = take(CLIENT);
            let Some(area) = with_words.or_else(|| take(CLIENT_DISC)) else { continue };
            self.clients_with_words.extend(with_words.map(|_| client.id));

            // Its words are on the side that is turned away from its server.
            let y = if area.bottom < card.top { area.bottom - self.size * 1.1 } else { area.top + self.size * 1.1 };
            let disc = Point { x: area.middle().x, y };
            self.tethers.push((disc, card.middle()));
            self.places.push((Place::Client(client.id), Area::around(disc, self.size * 2.0, self.size * 2.0)));
        }
    }

    /// Boxes of this size on the stage around a card, at each of these distances in type sizes, and then towards the middle.
    pub fn around(&self, card: Area, (width, height): (f64, f64), distances: &[f64]) -> std::vec::IntoIter<Area> {
        let sides =
            [(0.0, -1.0), (0.0, 1.0), (-1.0, 0.0), (1.0, 0.0), (-1.0, -1.0), (1.0, -1.0), (-1.0, 1.0), (1.0, 1.0)];
        let centres = Area::around(
            self.stage.middle(),
            self.stage.width() - width - self.size * 0.6,
            self.stage.height() - height - self.size * 0.6,
        );
        let places = distances.iter().flat_map(|distance| {
            let away = |x: f64, y: f64| {
                let gap = distance * self.size;
                card.middle()
                    .moved(x * ((card.width() + width) / 2.0 + gap), y * ((card.height() + height) / 2.0 + gap))
            };
            sides.map(|(x, y)| Area::around(centres.nearest(away(x, y)), width, height))
        });
        let middle = self.stage.middle().moved(0.0, self.stage.height() * 0.12);
        let inwards = [0.6, 0.75, 0.9].map(|share| Area::around(card.middle().towards(middle, share), width, height));
        places.chain(inwards).chain([Area::around(self.stage.middle(), width, height)]).collect::<Vec<_>>().into_iter()
    }

    /// These places, first those on no link, and then those on none of this card, where its messages travel.
    pub fn off_links_first(&self, card: Area, places: std::vec::IntoIter<Area>) -> Vec<Area> {
        let is_on_own_link =
            |area: &Area| self.places.iter().any(|(_, to)| area.is_crossed(card.middle(), to.middle()));
        let mut places: Vec<Area> = places.collect();
        places.sort_by_cached_key(|area| (is_on_own_link(area), self.is_on_link(*area)));
        places
    }

    fn is_on_link(&self, area: Area) -> bool {
        let servers =
            || self.places.iter().filter(|(place, _)| matches!(place, Place::Server(_))).map(|(_, card)| card.middle());
        let links = servers().flat_map(|from| servers().map(move |to| (from, to)));
        links.chain(self.tethers.iter().copied()).any(|(from, to)| area.is_crossed(from, to))
    }

    pub fn area(&self, place: Place) -> Option<Area> {
        self.places.iter().find(|(other, _)| *other == place).map(|(_, area)| *area)
    }

    /// Where the line between two places leaves the one and enters the other.
    pub fn ends(&self, from: Place, to: Place) -> Option<(Point, Point)> {
        let (from, to) = (self.area(from)?, self.area(to)?);
        Some((from.exit(from.middle(), to.middle()), to.exit(to.middle(), from.middle())))
    }
}

/// The largest cards that have room in a ring: their type size, their size in type sizes, and their centres.
fn cards(scene: &Scene<'_>, stage: Area, largest: f64) -> (f64, (f64, f64), Vec<Point>) {
    let count = scene.view.servers.len();
    let room = |size: f64, (width, height): (f64, f64)| {
        // A crown stands on a card.
        let inside = Area { top: stage.top + size * 0.9, ..stage }.grown(-size * 0.6);
        let card = (width * size, height * size);
        Room { centres: Area::around(inside.middle(), inside.width() - card.0, inside.height() - card.1), card }
    };

    let sizes = (scene.smallest_type as u32..=largest as u32).rev().map(f64::from);
    for (card, size) in [CARD, SMALL_CARD].into_iter().flat_map(|card| sizes.clone().map(move |size| (card, size))) {
        let room = room(size, card);
        let centres = room.ring(count);
        if room.gap(&centres) >= size * if card == CARD { GAP } else { 0.5 } {
            return (size, card, centres);
        }
    }
    (scene.smallest_type, SMALL_CARD, room(scene.smallest_type, SMALL_CARD).grid(count))
}
