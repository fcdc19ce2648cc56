//! Messages in transit. A position depends only on the simulated time, so seeking, pausing and reduced motion need no
//! extra code. Only the short entry into the receiver, after the event, runs in playback time.

pub mod message_path;

use crate::drawing::text::fit;
use crate::geometry::{Area, Point, Taken};
use crate::history::messages::Side;
use crate::pictures::labelled::Labelled;
use crate::pictures::stage::Stage;
use std::fmt::Write;
use std::rc::Rc;
use zebu_core::collections::{BTreeMap, BTreeSet, order};
use zebu_core::time::Instant;
use zebu_core::typed::message::MessageKind;
use zebu_core::typed::view::{Flight, Place};

/// A message goes this far until its arrival has been handled, so that "arrived" and "handled" are told apart.
pub const ALMOST: f64 = 0.85;

/// Seconds of playback time in which a handled message enters the receiver.
pub const ENTRY: f64 = 0.16;

/// With more messages than this in transit, only type and first word are written.
pub const FULL_TEXT: usize = 12;

/// With more than this, it isn't measured whether a text fits between two servers.
pub const SHORT_TEXT: usize = 44;

/// With more than this, heartbeats included, they are a crowd of dots.
pub const CROWD: usize = 240;

/// Width and height of a field of the stage. A browser paints in tiles, and looks at all of a path that touches one:
/// paths as large as a tile are looked at a few times, one as large as the stage a score of times.
const FIELD: f64 = 256.0;

/// What the dots of a path have in common: two style classes and the field they are in.
pub type Dots = (&'static str, &'static str, (u8, u8));

/// How much is written on messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Density {
    /// Type and key field.
    #[default]
    Full,
    /// Type and first word.
    Short,
    /// The same, for so many that their room is not measured one by one.
    Many,
    /// Nothing: playback is too fast to read.
    Plain,
}

impl Density {
    /// The density for so many messages in transit, not counting heartbeats.
    pub fn of(named: usize, too_fast: bool) -> Density {
        match named {
            _ if too_fast => Density::Plain,
            0..=FULL_TEXT => Density::Full,
            _ if named <= SHORT_TEXT => Density::Short,
            _ => Density::Many,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Look {
    /// Filled: asks for something.
    Request,
    /// Hollow: an answer.
    Reply,
    /// A small tick: heartbeats.
    Tick,
}

impl Look {
    pub fn class(self) -> &'static str {
        match self {
            Look::Request => "request",
            Look::Reply => "reply",
            Look::Tick => "tick",
        }
    }
}

/// One message's picture; everything but its place.
#[derive(Clone, Debug, PartialEq)]
pub struct Sprite {
    /// The flight.
    pub id: u64,
    pub look: Look,
    /// Its text; empty for a tick or a plain disc.
    pub text: String,
    pub colour: &'static str,
    pub lost: bool,
    /// Cause or effect of what is picked.
    pub lit: Option<Side>,
    /// Height of its letters.
    pub size: f64,
    /// The edges of the shapes at both ends.
    ends: (Point, Point),
    from: Point,
    to: Point,
    /// Width and height of the text with its frame.
    pill: (f64, f64),
    /// The lower, the earlier it gets room for its text.
    rank: u8,
    shown: Shown,
    sent: u64,
    due: u64,
    lane: u8,
    /// The share of its path at which it stops if it is lost.
    barrier: f64,
    /// Playback time since it was handled.
    entering: Option<f64>,
}

/// Where a sprite is in a frame.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Pose {
    /// Its centre.
    pub at: Point,
    /// Opacity, 0 to 1.
    pub ink: f64,
    /// It has been stopped by a cut link: draw the cross.
    pub stopped: bool,
}

/// How much of a message is shown: no text covers another one or a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum Shown {
    /// With its text.
    Whole,
    /// A dot: there is no room for its text now.
    #[default]
    Dot,
    /// Nothing: a card or another text is there.
    Covered,
}

impl Shown {
    /// Its name in style rules.
    pub fn name(self) -> &'static str {
        match self {
            Shown::Whole => "whole",
            Shown::Dot => "dot",
            Shown::Covered => "covered",
        }
    }
}

/// A message gets its text back when it has so many pixels more than it needs: it must not flicker.
const MARGIN: f64 = 3.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Motion {
    /// Messages glide.
    Full,
    /// Messages stand in three places, one after the other.
    Reduced,
}

impl Sprite {
    /// Whether this is `flight`, unchanged.
    fn flies(&self, flight: &Flight, ends: (Point, Point), lit: Option<Side>) -> bool {
        self.due == flight.due.0
            && self.lit == lit
            && self.lost == flight.lost
            && self.entering.is_none()
            && self.ends == ends
    }

    /// The path of the tip that shows its direction, also in a still picture. Its text covers the base.
    pub fn tip(&self) -> String {
        let length = self.from.distance(self.to).max(1.0);
        let (x, y) = ((self.to.x - self.from.x) / length, (self.to.y - self.from.y) / length);
        let (middle, (width, height)) = (Point::default(), self.pill);
        let base =
            Area::around(middle, width - height * 0.5, height * 0.95).exit(middle, middle.moved(x * width, y * width));
        let (x, y) = (x * height * 0.33, y * height * 0.33);
        let corners = [base.moved(y, -x), base.moved(x * 2.0, y * 2.0), base.moved(-y, x)];
        format!("M{}z", corners.map(|at| format!("{:.1} {:.1}", at.x, at.y)).join(" "))
    }

    /// Where it is at `now` (simulated microseconds, with fractions).
    pub fn pose(&self, now: f64, motion: Motion) -> Pose {
        let whole = (self.due.saturating_sub(self.sent)).max(1) as f64;
        let share = ((now - self.sent as f64) / whole).clamp(0.0, 1.0);
        let share = match motion {
            Motion::Full => share,
            Motion::Reduced if share < 0.34 => 0.1,
            Motion::Reduced if share < 0.67 => 0.55,
            Motion::Reduced => 1.0,
        };
        let (way, ink, stopped) = match (self.lost, self.entering) {
            // It stops at the cut. It stays there until its connection breaks or the link heals, and fades to a trace.
            (true, _) => {
                let late = ((now - self.due as f64) / whole).clamp(0.0, 4.0);
                (share.min(self.barrier), 1.0 - late * 0.21, share >= self.barrier)
            }
            (false, None) => (share * ALMOST, 1.0, false),
            (false, Some(t)) => {
                let done = (t / ENTRY).clamp(0.0, 1.0);
                (share * ALMOST * (1.0 - done) + done, 1.0 - done * done, false)
            }
        };
        let mut at = self.from.towards(self.to, way);
        if let Some(t) = self.entering {
            // Into the receiver, from wherever it stood beside it.
            at = self.from.towards(self.to, share * ALMOST).towards(self.ends.1, (t / ENTRY).clamp(0.0, 1.0));
        }
        // To the right of the direction of travel, so that request and reply pass each other.
        let d = self.from.distance(self.to).max(1.0);
        let off = match self.look {
            Look::Tick => 5.0,
            _ => self.size * (0.6 + f64::from(self.lane) * 1.75),
        };
        // The offset vanishes at the ends: messages leave from and enter the card, not the air beside it.
        let off = off * (way * (1.0 - way) * 4.0).clamp(0.0, 1.0).sqrt();
        let (nx, ny) = (-(self.to.y - self.from.y) / d, (self.to.x - self.from.x) / d);
        Pose { at: Point { x: at.x + nx * off, y: at.y + ny * off }, ink, stopped }
    }
}

/// What the painter has to change before the next frame.
#[derive(Clone, Debug, PartialEq)]
pub enum SpriteUpdate {
    /// Draw this sprite anew in this slot.
    Show(usize, Sprite),
    /// Nothing is in this slot any more.
    Hide(usize),
}

/// The sprites and the pool of slots they are drawn in.
#[derive(Debug)]
pub struct Layer {
    sprites: BTreeMap<u64, (usize, Sprite)>,
    free: BTreeSet<usize>,
    slots: usize,
    density: Density,
    too_fast: bool,
    crowd: bool,
    shows_zxids: bool,
    taken: Rc<Taken>,
}

impl Default for Layer {
    fn default() -> Layer {
        Layer {
            sprites: BTreeMap::new(),
            free: BTreeSet::new(),
            slots: 0,
            density: Density::Full,
            too_fast: false,
            crowd: false,
            shows_zxids: false,
            taken: Rc::default(),
        }
    }
}

impl Layer {
    /// Sets whether playback is too fast to read the text on messages.
    pub fn set_too_fast(&mut self, too_fast: bool) {
        self.too_fast = too_fast;
    }

    /// Takes over what is under way at `now`. With `settled` (a jump in time), what has gone disappears at once.
    pub fn update(&mut self, flights: &[Labelled], now: Instant, stage: &Stage, settled: bool) -> Vec<SpriteUpdate> {
        self.taken = stage.taken.clone();
        let mut changes = Vec::new();
        let named = flights.iter().filter(|labelled| labelled.name.is_some()).count();
        let alive: BTreeSet<u64> = flights.iter().map(|labelled| labelled.flight.id).collect();
        let mut gone = Vec::new();
        for (id, (slot, sprite)) in &mut self.sprites {
            if alive.contains(id) {
                continue;
            }
            // Handled, or just vanished (its connection broke, or time went back).
            let handled = !sprite.lost && now.0 >= sprite.due && sprite.look != Look::Tick && !settled;
            if handled {
                sprite.entering.get_or_insert(0.0);
            } else {
                gone.push((*id, *slot));
            }
        }
        for (id, slot) in gone {
            self.sprites.remove(&id);
            self.free.insert(slot);
            changes.push(SpriteUpdate::Hide(slot));
        }
        let density = Density::of(named, self.too_fast);
        let rewrite = (density, stage.shows_zxids) != (self.density, self.shows_zxids);
        self.shows_zxids = stage.shows_zxids;
        self.density = density;
        // The number must fall well below the limit before messages are drawn one by one again, so that nothing
        // flickers.
        self.crowd = flights.len() > if self.crowd { CROWD * 3 / 4 } else { CROWD };
        for labelled in flights {
            let flight = &labelled.flight;
            let Some(ends) = stage.layout.ends(flight.from, flight.to) else { continue };
            let lit = stage.lit.get(&flight.id).copied();
            if !rewrite && self.sprites.get(&flight.id).is_some_and(|(_, s)| s.flies(flight, ends, lit)) {
                continue;
            }
            let lane = match self.sprites.get(&flight.id) {
                Some((_, old)) => old.lane,
                None => self.lane(flight, ends),
            };
            let size = stage.message_type;
            let text = text(labelled, density, |text| message_path::fits(ends, message_path::pill(text, size)));
            let pill = message_path::pill(&text, size);
            let apart = density == Density::Many || text.is_empty();
            let (from, to) = if apart { ends } else { message_path::ends(stage, ends, pill) };
            let shown = self.sprites.get(&flight.id).map(|(_, old)| old.shown).unwrap_or_default();
            let sprite = Sprite {
                id: flight.id,
                look: look(labelled),
                text,
                colour: labelled.colour,
                lost: flight.lost,
                lit,
                size,
                ends,
                from,
                to,
                pill,
                rank: rank(flight, lit),
                shown,
                sent: flight.sent.0,
                due: flight.due.0,
                lane,
                barrier: message_path::barrier(stage, flight, (from, to)),
                entering: None,
            };
            match self.sprites.get_mut(&flight.id) {
                Some((_, old)) if *old == sprite => {}
                Some((slot, old)) => {
                    *old = sprite.clone();
                    changes.push(SpriteUpdate::Show(*slot, sprite));
                }
                None => {
                    let slot = self.free.pop_first().unwrap_or_else(|| {
                        self.slots += 1;
                        self.slots - 1
                    });
                    self.sprites.insert(flight.id, (slot, sprite.clone()));
                    changes.push(SpriteUpdate::Show(slot, sprite));
                }
            }
        }
        changes
    }

    /// The first lane in which no message of the same way flies close by.
    fn lane(&self, flight: &Flight, ends: (Point, Point)) -> u8 {
        let near = flight.due.0.saturating_sub(flight.sent.0) / 3;
        let taken: BTreeSet<u8> = self
            .sprites
            .values()
            .map(|(_, s)| s)
            .filter(|s| s.look != Look::Tick && s.ends == ends)
            .filter(|s| s.sent.abs_diff(flight.sent.0) <= near)
            .map(|s| s.lane)
            .collect();
        (0..3).find(|l| !taken.contains(l)).unwrap_or(0)
    }

    /// Advances the entries by `dt` seconds of playback time; returns the slots that became empty.
    pub fn advance(&mut self, dt: f64) -> Vec<usize> {
        let mut done = Vec::new();
        for (id, (slot, sprite)) in &mut self.sprites {
            if let Some(t) = &mut sprite.entering {
                *t += dt;
                if *t >= ENTRY {
                    done.push((*id, *slot));
                }
            }
        }
        done.into_iter()
            .map(|(id, slot)| {
                self.sprites.remove(&id);
                self.free.insert(slot);
                slot
            })
            .collect()
    }

    /// Whether there are too many to draw each by itself.
    pub fn is_crowd(&self) -> bool {
        self.crowd
    }

    pub fn sprites(&self) -> impl Iterator<Item = (usize, &Sprite)> + '_ {
        self.sprites.values().map(|(slot, sprite)| (*slot, sprite))
    }

    /// Every dot of a crowd at `now`, each kind in each field of the stage as one path: its classes, and a line without
    /// length at each place.
    pub fn dots(&self, now: f64, motion: Motion) -> BTreeMap<Dots, String> {
        let mut paths: BTreeMap<Dots, String> = BTreeMap::new();
        for (_, sprite) in self.sprites.values() {
            let pose = sprite.pose(now, motion);
            let look = if sprite.lost { "lost" } else { sprite.look.class() };
            let field = ((pose.at.x / FIELD).max(0.0) as u8, (pose.at.y / FIELD).max(0.0) as u8);
            let path = paths.entry((look, sprite.colour, field)).or_default();
            // Writing into a string never fails.
            let _ = write!(path, "M{:.0} {:.0}h0", pose.at.x, pose.at.y);
        }
        paths
    }

    /// Every sprite's slot and pose at `now`.
    pub fn poses(&self, now: f64, motion: Motion) -> impl Iterator<Item = (usize, Pose)> + '_ {
        self.sprites.values().map(move |(slot, sprite)| (*slot, sprite.pose(now, motion)))
    }

    /// Every sprite's slot and pose at `now`, and how much of it is shown: the most important texts first, and of equally
    /// important ones the oldest.
    pub fn arranged(&mut self, now: f64, motion: Motion) -> Vec<(usize, Pose, Shown)> {
        let mut all: Vec<(&mut Sprite, usize, Pose)> = Vec::with_capacity(self.sprites.len());
        for (slot, sprite) in self.sprites.values_mut() {
            let pose = sprite.pose(now, motion);
            all.push((sprite, *slot, pose));
        }
        order::sort_by_key(&mut all, |(sprite, ..)| (sprite.rank, sprite.id));
        let mut written: Vec<Area> = Vec::new();
        for (sprite, _, pose) in &mut all {
            let area = Area::around(pose.at, sprite.pill.0, sprite.pill.1);
            let with_margin = area.grown(if sprite.shown == Shown::Whole { 0.0 } else { MARGIN });
            let told = sprite.look != Look::Tick && !sprite.text.is_empty() && sprite.entering.is_none();
            // Votes and greetings pile up at a cut link, and would hide what happens elsewhere.
            let is_stale = pose.stopped && pose.ink < 0.5 && sprite.rank >= VOTE_RANK;
            let free =
                told && !is_stale && !written.iter().any(|w| w.meets(&with_margin)) && self.taken.is_free(&with_margin);
            sprite.shown = if free { Shown::Whole } else { Shown::Dot };
            if free {
                written.push(area);
            }
        }
        let covered = |at: Point| {
            written.iter().any(|w| w.grown(DOT).holds(at)) || !self.taken.is_free(&Area::around(at, 0.0, 0.0))
        };
        all.into_iter()
            .map(|(sprite, slot, pose)| {
                let covered = sprite.shown == Shown::Dot
                    && (covered(pose.at) || pose.stopped && (pose.ink < 0.5 || sprite.look == Look::Tick));
                (slot, pose, if covered { Shown::Covered } else { sprite.shown })
            })
            .collect()
    }

    /// Whether some message still enters its receiver.
    pub fn entering(&self) -> bool {
        self.sprites.values().any(|(_, s)| s.entering.is_some())
    }

    /// Slots ever used.
    pub fn slots(&self) -> usize {
        self.slots
    }
}

/// Radius of a message without its text.
pub const DOT: f64 = 6.0;

/// The longest text on a message, in type sizes.
const MAX_TEXT_LENGTH: f64 = 14.0;

/// A text of so many characters isn't shortened: a vote says nothing without its candidate.
const ALWAYS_FITS: usize = 7;

const VOTE_RANK: u8 = 3;

/// Whose text comes first: what is picked, then what clients ask for, then writes; votes and greetings are many and alike.
fn rank(flight: &Flight, lit: Option<Side>) -> u8 {
    let client = matches!(flight.from, Place::Client(_)) || matches!(flight.to, Place::Client(_));
    match flight.message.kind {
        _ if lit.is_some() => 0,
        _ if client => 1,
        MessageKind::Vote => VOTE_RANK,

        _ => 2,
    }
}

fn look(labelled: &Labelled) -> Look {
    match (labelled.name.is_none(), labelled.flight.message.is_reply) {
        (true, _) => Look::Tick,
        (false, true) => Look::Reply,
        (false, false) => Look::Request,
    }
}

/// As much of a message's text as there is room for: everything, type and first word, or the type alone.
fn text(labelled: &Labelled, density: Density, fits: impl Fn(&str) -> bool) -> String {
    const LONGEST_SUBJECT: usize = 16;

    let Labelled { name: Some(name), subject, .. } = labelled else { return String::new() };
    if density == Density::Plain {
        return String::new();
    }

    let whole = if subject.chars().count() > LONGEST_SUBJECT { last_name(subject) } else { subject.clone() };
    let first = subject.split(' ').next().filter(|word| !word.starts_with(char::is_alphabetic)).unwrap_or_default();

    let labels = [whole.as_str(), first].into_iter().skip(usize::from(density != Density::Full));
    let mut texts = labels.map(|label| fit(format!("{name} {label}").trim_end(), 1.0, MAX_TEXT_LENGTH));
    texts.find(|text| text.len() <= ALWAYS_FITS || fits(text)).unwrap_or_else(|| name.clone())
}

/// A long label with only the last name of its path, without its value: the front of a path says least.
fn last_name(label: &str) -> String {
    match label.split_once('/') {
        Some((front, path)) => {
            let path = path.split(['=', ' ']).next().unwrap_or_default();
            match path.rsplit_once('/') {
                Some((_, name)) => format!("{front}…/{name}"),
                None => label.into(),
            }
        }
        None => label.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pictures::sample::{five, write};
    use crate::pictures::stage::tests::stage_of;
    use crate::texts::{Lang, Texts};
    use std::sync::Arc;
    use zebu_core::id::{Epoch, ServerId, Zxid};
    use zebu_core::typed::message::{Message, Subject};
    use zebu_core::typed::view::WorldView;

    fn proposal(path: &str, value: &str) -> Arc<Message> {
        let entry = Subject::Entry(Zxid::new(Epoch(2), 1), write(path, value));
        Arc::new(Message::new(MessageKind::Proposal, entry).in_epoch(Epoch(2)))
    }

    fn labelled(flights: &[Flight]) -> Vec<Labelled> {
        Labelled::all(&Texts::load(Lang::En), flights, false)
    }

    fn flight(id: u64, from: i64, to: i64, sent: u64, due: u64) -> Flight {
        Flight {
            id,
            from: Place::Server(ServerId(from)),
            to: Place::Server(ServerId(to)),
            message: proposal("/x", "B"),
            sent: Instant(sent),
            due: Instant(due),
            lost: false,
        }
    }

    fn with(flights: Vec<Flight>, at: u64) -> (WorldView, Stage) {
        let mut view = five();
        view.flights = flights;
        view.at = Instant(at);
        let stage = stage_of(&view);
        (view, stage)
    }

    fn poses(layer: &Layer, now: f64) -> Vec<Pose> {
        layer.poses(now, Motion::Full).map(|(_, p)| p).collect()
    }

    #[test]
    fn a_message_never_passes_the_last_mark_before_it_is_handled() {
        let (view, stage) = with(vec![flight(1, 3, 1, 1000, 2000)], 1000);
        let mut layer = Layer::default();
        layer.update(&labelled(&view.flights), view.at, &stage, false);
        let sprite = layer.sprites().next().unwrap().1;
        let (a, b) = (sprite.from, sprite.to);
        let whole = a.distance(b);
        let far = poses(&layer, 9e9)[0].at.distance(a);
        assert!((far / whole - ALMOST).abs() < 0.03, "{far} of {whole}");
        assert!(poses(&layer, 1000.0)[0].at.distance(a) < 1.0);
    }

    #[test]
    fn the_place_depends_on_the_time_alone() {
        let (view, stage) = with(vec![flight(1, 3, 1, 1000, 2000)], 1000);
        let (mut one, mut two) = (Layer::default(), Layer::default());
        one.update(&labelled(&view.flights), view.at, &stage, false);
        two.update(&labelled(&view.flights), view.at, &stage, false);
        for t in [1100.0, 1900.0, 1500.0] {
            poses(&one, t);
        }
        assert_eq!(poses(&one, 1300.0), poses(&two, 1300.0));
    }

    #[test]
    fn a_handled_message_enters_and_its_slot_is_used_again() {
        let (view, stage) = with(vec![flight(1, 3, 1, 1000, 2000)], 1000);
        let mut layer = Layer::default();
        layer.update(&labelled(&view.flights), view.at, &stage, false);
        let (after, stage) = with(vec![], 2000);
        assert!(layer.update(&labelled(&after.flights), after.at, &stage, false).is_empty(), "it enters first");
        assert!(layer.entering());
        assert!(layer.advance(ENTRY / 2.0).is_empty());
        assert_eq!(layer.advance(ENTRY), [0]);
        let (view, stage) = with(vec![flight(2, 3, 1, 2100, 3000)], 2100);
        assert!(
            matches!(&layer.update(&labelled(&view.flights), view.at, &stage, false)[..], [SpriteUpdate::Show(0, s)] if s.id == 2)
        );
        assert_eq!(layer.slots(), 1);
    }

    #[test]
    fn too_many_messages_are_dots_of_a_few_paths_until_there_are_far_fewer() {
        let many = |n: usize| with((0..n as u64).map(|id| flight(id, 3, 1, 1000, 2000)).collect(), 1000);
        let mut layer = Layer::default();
        for (n, crowd) in [(CROWD, false), (CROWD + 1, true), (CROWD * 3 / 4 + 1, true), (CROWD * 3 / 4, false)] {
            let (view, stage) = many(n);
            layer.update(&labelled(&view.flights), view.at, &stage, true);
            assert_eq!(layer.is_crowd(), crowd, "{n}");
            let dots = layer.dots(1500.0, Motion::Full);
            assert!(dots.keys().all(|(look, colour, _)| (*look, *colour) == ("request", "e2")), "{dots:?}");
            assert!(dots.len() <= 4, "only the fields that they are in: {dots:?}");
            assert_eq!(dots.values().map(|path| path.matches("h0").count()).sum::<usize>(), n);
        }
    }

    #[test]
    fn no_text_on_a_message_covers_another_one_or_a_server() {
        // An election: each of five servers sends its vote to all others.
        let votes = (0..25).filter(|n| n / 5 != n % 5).map(|n| {
            let mut vote = flight(n, n as i64 / 5 + 1, n as i64 % 5 + 1, 1000 + n * 7, 2000 + n * 13);
            vote.message =
                Arc::new(Message::new(MessageKind::Vote, Subject::Vote { candidate: ServerId(5), zxid: Zxid::ZERO }));
            vote
        });
        let (view, stage) = with(votes.collect(), 1000);
        let mut layer = Layer::default();
        layer.update(&labelled(&view.flights), view.at, &stage, true);
        let mut most = 0;
        for now in (1000..2400).step_by(20) {
            let shown = layer.arranged(f64::from(now), Motion::Full);
            assert_eq!(shown.len(), 20);
            let whole: Vec<usize> = shown.iter().filter(|(.., s)| *s == Shown::Whole).map(|(slot, ..)| *slot).collect();
            let boxes: Vec<Area> = layer
                .sprites()
                .filter(|(slot, _)| whole.contains(slot))
                .map(|(_, s)| Area::around(s.pose(f64::from(now), Motion::Full).at, s.pill.0, s.pill.1))
                .collect();
            for (i, a) in boxes.iter().enumerate() {
                assert!(stage.taken.is_free(a), "{a:?} at {now}");
                assert!(boxes.iter().skip(i + 1).all(|b| !a.meets(b)), "{a:?} at {now}");
            }
            most = most.max(boxes.len());
        }
        assert!(most >= 5, "and many can be read: {most}");
    }

    #[test]
    fn a_jump_in_time_leaves_no_ghosts() {
        let (view, stage) = with(vec![flight(1, 3, 1, 1000, 2000)], 1000);
        let mut layer = Layer::default();
        layer.update(&labelled(&view.flights), view.at, &stage, false);
        let (after, stage) = with(vec![], 2000);
        assert_eq!(layer.update(&labelled(&after.flights), after.at, &stage, true), [SpriteUpdate::Hide(0)]);
        assert_eq!(poses(&layer, 2000.0), []);
    }

    #[test]
    fn a_lost_message_stops_half_way_with_a_cross() {
        let mut lost = flight(1, 1, 5, 1000, 2000);
        lost.lost = true;
        let (view, stage) = with(vec![lost], 1000);
        let mut layer = Layer::default();
        layer.update(&labelled(&view.flights), view.at, &stage, false);
        assert!(!poses(&layer, 1200.0)[0].stopped);
        let end = poses(&layer, 1990.0)[0];
        assert!(end.stopped);
        let (a, b) = stage.layout.ends(view.flights[0].from, view.flights[0].to).unwrap();
        assert!(end.at.distance(a) < a.distance(b) * 0.5);
    }

    #[test]
    fn request_and_reply_pass_each_other() {
        let mut back = flight(2, 1, 3, 1000, 2000);
        Arc::make_mut(&mut back.message).is_reply = true;
        let (view, stage) = with(vec![flight(1, 3, 1, 1000, 2000), back], 1000);
        let mut layer = Layer::default();
        layer.update(&labelled(&view.flights), view.at, &stage, false);
        let p = poses(&layer, 1580.0);
        assert!(p[0].at.distance(p[1].at) > 14.0, "{p:?}");
    }

    #[test]
    fn messages_sent_together_fly_side_by_side() {
        let (view, stage) = with(vec![flight(1, 3, 1, 1000, 2000), flight(2, 3, 1, 1000, 2000)], 1000);
        let mut layer = Layer::default();
        layer.update(&labelled(&view.flights), view.at, &stage, false);
        let p = poses(&layer, 1500.0);
        assert!(p[0].at.distance(p[1].at) > 20.0, "{p:?}");
    }

    #[test]
    fn reduced_motion_knows_three_places() {
        let (view, stage) = with(vec![flight(1, 3, 1, 0, 3000)], 0);
        let mut layer = Layer::default();
        layer.update(&labelled(&view.flights), view.at, &stage, false);
        let mut places: Vec<i64> = (0..=300)
            .map(|k| layer.poses(f64::from(k) * 10.0, Motion::Reduced).next().unwrap().1.at.x.round() as i64)
            .collect();
        places.dedup();
        assert_eq!(places.len(), 3, "{places:?}");
    }

    #[test]
    fn text_gets_shorter_as_the_air_fills_and_heartbeats_have_none() {
        let f = flight(1, 3, 1, 0, 1);
        let texts = Texts::load(Lang::En);
        let roomy = |flight: &Flight, density| text(&Labelled::new(&texts, flight, true), density, |_| true);
        assert_eq!(roomy(&f, Density::of(3, false)), "PROPOSAL 2:1 /x=B");
        assert_eq!(roomy(&f, Density::of(FULL_TEXT + 1, false)), "PROPOSAL 2:1");
        assert_eq!(roomy(&f, Density::of(1, true)), "");
        for (room, shown) in [(13, "PROPOSAL /x=B"), (12, "PROPOSAL")] {
            assert_eq!(text(&Labelled::new(&texts, &f, false), Density::Full, |text| text.len() <= room), shown);
        }

        let writing = |path, value: &str| roomy(&Flight { message: proposal(path, value), ..f.clone() }, Density::Full);
        assert_eq!(writing("/zookeeper/config", "server.1=10.…"), "PROPOSAL 2:1 …/config");
        assert!(writing("/x", &"数据".repeat(40)).chars().count() <= 25);

        let beat = Flight { message: Arc::new(Message::new(MessageKind::Ping, Subject::Nothing)), ..f };
        assert_eq!((roomy(&beat, Density::Full), look(&labelled(&[beat])[0])), (String::new(), Look::Tick));
    }
}
