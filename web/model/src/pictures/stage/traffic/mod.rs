//! The messages in transit. A place depends only on the simulated time, so seeking and pausing need no extra code.
//!
//! A message that will change something is a token. Like tokens are a wave, with one label. The others are faint dots.

mod relevance;
mod signs;
mod waves;

pub(crate) use signs::requested;

use crate::drawing::{Anchor, Group, parts, point, text};
use crate::geometry::{Area, LINE, Point, Taken};
use crate::pictures::stage::layout::Layout;
use std::fmt::Write;
use std::rc::Rc;
use zebu_core::sim::view::{Flight, Place};

/// The share of its way after which a message stops on a cut link: just before the cross.
const CUT: f64 = 0.25;
/// The length of the trail that shows a token's direction, in type sizes.
const TRAIL: f64 = 2.6;
/// A head start grows in so many steps, each this share of the way that is left.
const FAN_STEPS: usize = 10;
const FAN_STEP: f64 = 0.05;
/// The type size of the dot that stands in for a sign without room, in type sizes.
const SMALL_SIGN: f64 = 0.4;

/// The instant that is drawn.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct DrawnMoment {
    /// Simulated microseconds.
    pub now: f64,
    /// With reduced motion, a message stands in the middle of its way.
    pub is_reduced: bool,
}

/// The messages of one moment.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Traffic {
    tokens: Vec<Token>,
    dots: Vec<Way>,
    /// Where no label may stand.
    taken: Taken,
    type_size: f64,
    /// Simulated microseconds that a disk takes at least.
    shortest_sync: f64,
}

#[derive(Clone, Debug, PartialEq)]
struct Token {
    id: u64,
    sender: Place,
    way: Way,
    class: String,
    /// What it looks like, around its origin, and the width of that.
    sign: Rc<Group>,
    width: f64,
    /// The key of its wave, and its words. One token of a wave shows them.
    label: Option<(String, String)>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct Way {
    from: Point,
    to: Point,
    /// Simulated microseconds.
    sent: f64,
    due: f64,
    /// The share of the way that it can't pass.
    barrier: Option<f64>,
    /// Its share of the way while a message is followed. The time of the run stands still then.
    held: Option<f64>,
}

impl Traffic {
    /// Messages that carry their words. One without words is a dot.
    pub(crate) fn worded(layout: &Layout, size: f64, messages: Vec<(&Flight, Option<String>)>) -> Traffic {
        let mut traffic = Traffic { type_size: size, ..Traffic::default() };
        for (flight, words) in messages {
            let Some(way) = Way::new(layout, flight) else { continue };
            let Some(words) = words else {
                traffic.dots.push(way);
                continue;
            };

            let (sign, width) = signs::pill(&words, size, flight.message.is_reply);
            // On a short cable, a lost message would cover the cut, and seem to pass it.
            let length = layout.ends(flight.from, flight.to).map_or(0.0, |(from, to)| from.distance(to));
            if flight.lost && width > length / 2.0 {
                traffic.dots.push(way);
                continue;
            }

            let way = way.beside_ends(width, size);
            traffic.tokens.push(Token {
                id: flight.id,
                sender: flight.from,
                way,
                class: "in-ink".into(),
                sign: Rc::new(sign),
                width,
                label: None,
            });
        }
        traffic
    }

    pub fn is_empty(&self) -> bool {
        self.tokens.is_empty() && self.dots.is_empty()
    }

    /// The share of its journey that an entry has to cover between two instants. It is then in its log before its ACK
    /// leaves.
    pub fn haste(&self, before: DrawnMoment, now: DrawnMoment) -> f64 {
        (now.now - before.now) / self.shortest_sync.max(1.0)
    }

    /// A picture with the messages on top of it.
    pub fn over(&self, picture: &Group, playhead: DrawnMoment) -> Rc<Group> {
        let mut layer = Group::new("messages", "packets");
        layer.path("receded-messages", self.dots(playhead));
        // Dots are painted first, so that none lies on a sign.
        let rooms = self.rooms(playhead);
        for has_room in [false, true] {
            for (token, _) in self.tokens.iter().zip(&rooms).filter(|(_, room)| **room == has_room) {
                layer.add(token.draw(playhead, self.type_size, has_room));
            }
        }
        layer.add(self.labels(playhead));

        let mut whole = picture.clone();
        whole.add(layer);
        Rc::new(whole)
    }

    /// Lets the tokens that leave a server together begin so far along their ways that they don't cover each other.
    fn fan_out(&mut self) {
        let size = self.type_size;
        for _ in 0..FAN_STEPS {
            let start =
                |token: &Token| Area::around(token.way.from, token.width, size * signs::HEIGHT).grown(size * 0.1);
            let is_covered = |token: &Token| {
                let mut others = self.tokens.iter().filter(|other| other.id != token.id && other.leaves_with(token));
                others.any(|other| start(other).meets(&start(token)))
            };

            let covered: Vec<bool> = self.tokens.iter().map(is_covered).collect();
            if !covered.contains(&true) {
                return;
            }
            for (token, _) in self.tokens.iter_mut().zip(covered).filter(|(_, is_covered)| *is_covered) {
                token.way.from = token.way.from.towards(token.way.to, FAN_STEP);
            }
        }
    }

    /// Whether each token has room for its sign. Where two of one sender meet all the same, the less important is a dot.
    fn rooms(&self, playhead: DrawnMoment) -> Vec<bool> {
        // Of the messages that pile up at a cut, the newest is the news.
        let (lost, mut order): (Vec<_>, Vec<_>) =
            self.tokens.iter().enumerate().partition(|(_, token)| token.way.barrier.is_some());
        order.extend(lost.into_iter().rev());

        let mut signs: Vec<(Place, Area)> = Vec::new();
        let mut rooms = vec![false; self.tokens.len()];
        for (index, token) in order {
            let area = token.area(playhead, self.type_size);
            if !signs.iter().any(|(sender, other)| *sender == token.sender && other.meets(&area)) {
                signs.push((token.sender, area));
                rooms[index] = true;
            }
        }
        rooms
    }

    /// One path, because there can be hundreds.
    fn dots(&self, playhead: DrawnMoment) -> String {
        let mut path = String::new();
        for way in self.dots.iter().filter(|way| !way.is_stopped(playhead)) {
            let at = way.place(playhead);
            // Writing into a string never fails.
            let _ = write!(path, "M{:.0} {:.0}h0.1", at.x, at.y);
        }
        path
    }

    /// Each wave has its label beside the first of its tokens that has room for it.
    fn labels(&self, playhead: DrawnMoment) -> Group {
        let size = self.type_size;
        let mut taken = self.taken.clone();
        for token in &self.tokens {
            taken.area(token.area(playhead, size));
        }

        let mut labels = Group::new("labels", "");
        for token in &self.tokens {
            let Some((wave, words)) = &token.label else { continue };
            if labels.groups.iter().any(|label| label.key == *wave) {
                continue;
            }

            let Some(area) = taken.take(token.places_for(words, playhead, size)) else { continue };
            let mut label = Group::new(wave, "wave-label").class(&token.class).at(area.middle());
            label.text("epoch-text outlined-text", Point::default(), size, Anchor::Middle, words);
            labels.add(label);
        }
        labels
    }
}

impl Token {
    /// A message that will be lost doesn't count: a head start would take it past the cut.
    fn leaves_with(&self, other: &Token) -> bool {
        let is_together = self.sender == other.sender && (self.way.sent - other.way.sent).abs() < 1.0;
        is_together && self.way.barrier.is_none() && other.way.barrier.is_none()
    }

    fn area(&self, playhead: DrawnMoment, size: f64) -> Area {
        Area::around(self.way.place(playhead), self.width, size * signs::HEIGHT)
    }

    fn draw(&self, playhead: DrawnMoment, size: f64, has_room: bool) -> Group {
        let at = self.way.place(playhead);
        let mut group = Group::new(self.id, "packet")
            .class(&self.class)
            .class_if(self.way.is_stopped(playhead), "is-stopped")
            .at(at);

        let centre = Point::default();
        if !has_room {
            group.add(signs::pill("", size * SMALL_SIGN, false).0);
            return group;
        }

        let forwards = point(self.way.to.x - self.way.from.x, self.way.to.y - self.way.from.y);
        let edge = Area::around(centre, self.width, size * signs::HEIGHT)
            .exit(centre, centre.ahead(forwards, self.width * 2.0));
        let reach = centre.distance(edge);
        let behind = reach + at.distance(self.way.from).min(size * TRAIL);
        group.line("packet-trail", &[centre, centre.ahead(forwards, -behind)]);
        parts::arrowhead(&mut group, "packet-tip", centre, centre.ahead(forwards, reach + size * 0.45), size * 0.36);

        group.groups.push(self.sign.clone());
        group
    }

    /// The places for its label, first those beside its way.
    fn places_for(&self, words: &str, playhead: DrawnMoment, size: f64) -> impl Iterator<Item = Area> {
        const LEVEL: [(f64, f64); 2] = [(1.0, 0.0), (-1.0, 0.0)];
        const UPRIGHT: [(f64, f64); 2] = [(0.0, -1.0), (0.0, 1.0)];
        const SLANTED: [(f64, f64); 6] = [(0.7, -1.0), (-0.7, -1.0), (0.7, 1.0), (-0.7, 1.0), (0.0, -2.0), (0.0, 2.0)];

        let at = self.way.place(playhead);
        let width = text::width(words, size);
        let reach = point((self.width + width) / 2.0 + size * 0.4, size * 1.55);
        let is_steep = (self.way.to.y - self.way.from.y).abs() * 2.0 > (self.way.to.x - self.way.from.x).abs();

        let sides = if is_steep { [LEVEL, UPRIGHT] } else { [UPRIGHT, LEVEL] };
        sides
            .into_iter()
            .flatten()
            .chain(SLANTED)
            .map(move |(x, y)| Area::around(at.moved(x * reach.x, y * reach.y), width, size * LINE))
    }
}

impl Way {
    fn new(layout: &Layout, flight: &Flight) -> Option<Way> {
        let (from, mut to) = layout.ends(flight.from, flight.to)?;
        let mut barrier = flight.lost.then_some(CUT);

        // No message gets past the edge of its island.
        if let (Place::Server(sender), Place::Server(receiver)) = (flight.from, flight.to)
            && let Some(island) = layout.island_of(sender)
            && flight.lost
            && !island.members.contains(&receiver)
        {
            // It must not come to rest on the title or the count.
            let room =
                Area { top: island.body.top, bottom: island.body.bottom, ..island.area.grown(layout.type_size * 0.6) };
            to = room.exit(room.nearest(from), to);
            barrier = Some(1.0);
        }
        Some(Way { from, to, sent: flight.sent.0 as f64, due: flight.due.0 as f64, barrier, held: None })
    }

    /// The way of the centre of a token, which covers neither end.
    fn beside_ends(self, width: f64, size: f64) -> Way {
        let token = Area::around(self.from, width + size * 0.6, size * (signs::HEIGHT + 0.6));
        let clearance = self.from.distance(token.exit(self.from, self.to)).min(self.from.distance(self.to) * 0.4);
        Way { from: self.from.ahead(self.to, clearance), to: self.to.ahead(self.from, clearance), ..self }
    }

    fn share(&self, playhead: DrawnMoment) -> f64 {
        let passed = ((playhead.now - self.sent) / (self.due - self.sent).max(1.0)).clamp(0.0, 1.0);
        match (self.barrier, self.held) {
            (Some(barrier), _) if playhead.is_reduced => barrier,
            (Some(barrier), _) => passed.min(barrier),
            (None, Some(held)) => held,
            (None, None) if playhead.is_reduced => 0.4,
            (None, None) => passed,
        }
    }

    fn is_stopped(&self, playhead: DrawnMoment) -> bool {
        self.barrier.is_some_and(|barrier| self.share(playhead) >= barrier)
    }

    fn place(&self, playhead: DrawnMoment) -> Point {
        self.from.towards(self.to, self.share(playhead))
    }
}
