//! The space–time diagram: a lane for each server and client, and a line for each message. Time runs to the right, in
//! equal steps from event to event. A scale gives the times, and long waits are shaded.

mod draw;

use crate::action::view_options::Pick;
use crate::geometry::{Point, crosses};
use crate::history::event_index::Entry;
use crate::history::importance::Importance;
use crate::history::messages::{Causality, End, Flow, Light, SentMessage, place_of};
use crate::pictures::colours::epoch_class;
use crate::texts::Texts;
use std::rc::Rc;
use zebu_core::collections::{BTreeMap, BTreeSet};
use zebu_core::id::ServerId;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::{DisplayState, Place, WorldView};
use zebu_core::stream::message::{MessageKind, Subject};
use zebu_core::time::Instant;

/// Size of the texts at the lines.
pub const TEXT: f64 = 12.0;

/// Width of a moment, in sizes of text.
const STEP: f64 = 1.5;

/// The newest moments that are drawn.
pub const MOMENTS: usize = 180;

/// The room below the diagram, for its scroll bar and a line of text.
const FOOTER: f64 = 62.0;

/// The least distance between two times on the scale, in sizes of text.
const TICK_DISTANCE: f64 = 7.0;

/// Microseconds. A longer time between two events is shaded, because equal steps would hide it.
const LONG_WAIT: u64 = 100_000;

/// A long time between two listed events.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LongPause {
    pub left: f64,
    pub right: f64,
    pub micros: u64,
    /// Whether there is room to write its length.
    pub has_label: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageFate {
    Arrived,
    Flying,
    /// It is held by a cut link.
    Held,
    Lost,
}

impl MessageFate {
    pub fn class(self) -> &'static str {
        match self {
            MessageFate::Arrived => "arrived",
            MessageFate::Flying => "flying",
            MessageFate::Held => "held",
            MessageFate::Lost => "lost",
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct MessageEdge {
    pub id: u64,
    pub from: (f64, f64),
    /// Where it arrived, or would.
    pub to: (f64, f64),
    pub fate: MessageFate,
    /// Type and key field.
    pub text: String,
    /// The middle of its text, where it is written: of several messages of a kind that leave together only at the first,
    /// and only where nothing else stands.
    pub tag: Option<(f64, f64)>,
    pub colour: &'static str,
    /// Cause or effect of what is picked.
    pub lit: Option<Causality>,
    /// What is picked by pressing it: its arrival, or its sending while it has none.
    pub pick: Pick,
}

/// An important event on its lane.
#[derive(Clone, Debug, PartialEq)]
pub struct Dot {
    pub at: (f64, f64),
    /// What is picked by pressing it.
    pub pick: Pick,
    /// The most important event of its moment.
    pub what: Rc<TraceEvent>,
    pub highlight: bool,
    /// Cause or effect of what is picked.
    pub lit: Option<Causality>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Lane {
    pub place: Place,
    pub y: f64,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Diagram {
    pub width: f64,
    pub height: f64,
    /// Lanes from above.
    pub lanes: Vec<Lane>,
    pub stopped: Vec<ServerId>,
    pub lines: Vec<MessageEdge>,
    pub dots: Vec<Dot>,
    /// The time scale: places with their times, newest first.
    pub ticks: Vec<(f64, Instant)>,
    /// Long waits, newest first.
    pub waits: Vec<LongPause>,
    /// Where this moment is.
    pub now: f64,
    /// Causes and effects of what is picked, over all that was drawn.
    pub counted: (usize, usize),
    pub text: f64,
}

impl Diagram {
    /// The diagram of a run up to the moment `now`, for a window of this height and texts of this size.
    pub fn new(
        texts: &Texts,
        view: &WorldView,
        flow: &Flow,
        entries: &[Entry],
        now: u64,
        (height, text): (f64, f64),
        light: Option<&Light>,
    ) -> Diagram {
        let step = STEP * text;
        let places: Vec<Place> = view
            .servers
            .iter()
            .map(|s| Place::Server(s.id))
            .chain(view.clients.iter().map(|c| Place::Client(c.id)))
            .collect();
        let top = text * 3.2;
        let gap = ((height - FOOTER - top) / places.len().max(1) as f64).max(text * 1.3).max(24.0);
        let lanes: Vec<Lane> =
            places.iter().enumerate().map(|(i, p)| Lane { place: *p, y: top + gap * (i as f64 + 0.5) }).collect();
        let y: BTreeMap<Place, f64> = lanes.iter().map(|l| (l.place, l.y)).collect();

        let upto = entries.partition_point(|e| e.event <= now);
        let told = entries.get(..upto).unwrap_or_default();
        let told = told.get(told.len().saturating_sub(MOMENTS * 4)..).unwrap_or_default();
        let told: Vec<(&Entry, Place)> = told
            .iter()
            .filter(|e| e.importance >= Importance::Step)
            .filter_map(|e| Some((e, place_of(&e.what)?)))
            .collect();
        let messages = flow.upto(now);
        let messages = messages.get(messages.len().saturating_sub(MOMENTS * 4)..).unwrap_or_default();

        // The moments at which something is to be seen, the newest of them.
        let ends = |m: &SentMessage| match m.end {
            Some(End::Delivered(at) | End::Lost(at)) if at <= now => Some(at),
            _ => None,
        };
        let mut moments: BTreeSet<u64> = told.iter().map(|(e, _)| e.event).collect();
        moments.extend(messages.iter().flat_map(|m| [Some(m.sent), ends(m)]).flatten());
        moments.insert(now);
        let moments: Vec<u64> = moments.into_iter().collect();
        let moments = moments.get(moments.len().saturating_sub(MOMENTS)..).unwrap_or_default();
        let first = moments.first().copied().unwrap_or(0);
        let x = |moment: u64| text * 2.5 + moments.partition_point(|m| *m < moment) as f64 * step;

        let held: BTreeSet<u64> = view.flights.iter().filter(|f| f.lost).map(|f| f.id).collect();
        let mut written: BTreeSet<(Place, u64, MessageKind)> = BTreeSet::new();
        let mut lines: Vec<MessageEdge> = messages
            .iter()
            .filter(|m| m.sent >= first)
            .filter_map(|m| {
                let (a, b) = (*y.get(&m.from)?, *y.get(&m.to)?);
                let from = (x(m.sent), a);
                let (to, fate) = match (ends(m), m.end) {
                    (Some(at), Some(End::Delivered(_))) => ((x(at), b), MessageFate::Arrived),
                    (Some(at), _) => (half(from, (x(at).max(from.0 + step), b)), MessageFate::Lost),
                    (None, _) if held.contains(&m.id) => {
                        (half(from, (x(now).max(from.0 + step * 2.0), b)), MessageFate::Held)
                    }
                    (None, _) => ((x(now) + step, a + (b - a) * 0.7), MessageFate::Flying),
                };
                let place = if fate == MessageFate::Arrived { m.to } else { m.from };
                let moment = if fate == MessageFate::Arrived { ends(m)? } else { m.sent };
                let first = written.insert((m.from, m.sent, m.message.kind));
                let lit = light.and_then(|l| l.message(m));
                let told = first || lit.is_some() || matches!(fate, MessageFate::Held | MessageFate::Lost);
                Some(MessageEdge {
                    id: m.id,
                    from,
                    to,
                    fate,
                    text: crate::texts::messages::message(texts, &m.message),
                    tag: told.then(|| half(from, to)),
                    colour: colour(&m.message.subject),
                    lit,
                    pick: Pick { place, moment },
                })
            })
            .collect();
        let mut dots: BTreeMap<(Place, u64), Dot> = BTreeMap::new();
        let mut weights: BTreeMap<(Place, u64), Importance> = BTreeMap::new();
        for (e, place) in told.iter().filter(|(e, _)| e.event >= first) {
            let Some(lane) = y.get(place) else { continue };
            let key = (*place, e.event);
            if weights.get(&key).is_some_and(|w| *w > e.importance) {
                continue;
            }
            weights.insert(key, e.importance);
            dots.insert(
                key,
                Dot {
                    at: (x(e.event), *lane),
                    pick: Pick { place: *place, moment: e.event },
                    what: e.what.clone(),
                    highlight: e.importance == Importance::Highlight,
                    lit: light.and_then(|l| l.at(*place, e.event)),
                },
            );
        }
        let dots: Vec<Dot> = dots.into_values().collect();
        place_tags(&mut lines, &dots, &lanes, text);
        let count = |side: Causality| {
            lines.iter().filter(|l| l.lit == Some(side)).count() + dots.iter().filter(|d| d.lit == Some(side)).count()
        };
        let counted = (count(Causality::Cause), count(Causality::Effect));
        let width = x(now) + text * 7.0;
        let height = top + gap * lanes.len() as f64;

        let timed = told.iter().rev().take_while(|(entry, _)| entry.event >= first);
        let times = [(x(now), view.at)].into_iter().chain(timed.map(|(entry, _)| (x(entry.event), entry.at)));
        let (ticks, waits) = time_scale(times.collect(), text);
        let stopped = view.servers.iter().filter(|s| s.state == DisplayState::Down).map(|s| s.id).collect();
        Diagram { width, height, lanes, stopped, lines, dots, ticks, waits, now: x(now), counted, text }
    }

    /// Where the name of a server stands.
    pub fn name_of(&self, server: ServerId) -> Option<Point> {
        let lane = self.lanes.iter().find(|lane| lane.place == Place::Server(server))?;
        Some(Point { x: self.text * 3.0, y: lane.y })
    }
}

/// The ticks that have room and the long waits, from places with known times, newest first.
fn time_scale(mut times: Vec<(f64, Instant)>, text: f64) -> (Vec<(f64, Instant)>, Vec<LongPause>) {
    let mut waits: Vec<LongPause> = Vec::new();
    for (&(right, end), &(left, start)) in times.iter().zip(times.iter().skip(1)) {
        let micros = end.0.saturating_sub(start.0);
        match waits.last_mut() {
            _ if micros < LONG_WAIT || left >= right => {}
            // Waits that touch look like one, so they get one length.
            Some(later) if later.left <= right => (later.left, later.micros) = (left, later.micros + micros),
            _ => waits.push(LongPause { left, right, micros, has_label: false }),
        }
    }

    let mut last_label = f64::INFINITY;
    for wait in &mut waits {
        let middle = (wait.left + wait.right) / 2.0;
        if last_label - middle >= text * 5.0 {
            (wait.has_label, last_label) = (true, middle);
        }
    }

    times.dedup_by(|older, kept| kept.0 - older.0 < text * TICK_DISTANCE);
    (times, waits)
}

/// Where a text may stand along its line, the best place first.
const PLACES: [f64; 10] = [0.5, 0.44, 0.56, 0.38, 0.62, 0.28, 0.72, 0.2, 0.8, 0.12];

/// The box of a text: left, top, right, bottom.
fn tag_box(line: &MessageEdge, (x, y): (f64, f64), text: f64) -> (f64, f64, f64, f64) {
    let half = line.text.chars().count() as f64 * text * 0.31 + 3.0;
    (x - half, y - text * 0.62, x + half, y + text * 0.62)
}

/// Places each text on its line, away from other texts and dots, where it covers as few other lines and lanes as
/// possible. Texts without a free place are left out; the newest and the highlighted ones come first.
fn place_tags(lines: &mut [MessageEdge], dots: &[Dot], lanes: &[Lane], text: f64) {
    let mut taken: Vec<(f64, f64, f64, f64)> =
        dots.iter().map(|d| (d.at.0 - 7.0, d.at.1 - 7.0, d.at.0 + 7.0, d.at.1 + 7.0)).collect();
    let ways: Vec<(u64, Point, Point)> =
        lines.iter().map(|l| (l.id, Point { x: l.from.0, y: l.from.1 }, Point { x: l.to.0, y: l.to.1 })).collect();
    for lit in [true, false] {
        for line in lines.iter_mut().rev().filter(|l| l.lit.is_some() == lit && l.tag.is_some()) {
            let (a, b) = (line.from, line.to);
            let at = |share: f64| (a.0 + (b.0 - a.0) * share, a.1 + (b.1 - a.1) * share);
            let free = PLACES.iter().map(|share| at(*share)).filter(|place| {
                let own = tag_box(line, *place, text);
                own.0 > 0.0 && !taken.iter().any(|t| own.0 < t.2 && t.0 < own.2 && own.1 < t.3 && t.1 < own.3)
            });
            line.tag = free.min_by_key(|place| covered(tag_box(line, *place, text), line.id, &ways, lanes));
            taken.extend(line.tag.map(|place| tag_box(line, place, text)));
        }
    }
}

/// How many lines other than its own, and lanes, a text in this box covers.
fn covered(own: (f64, f64, f64, f64), id: u64, ways: &[(u64, Point, Point)], lanes: &[Lane]) -> usize {
    let beside = |a: &Point, b: &Point| b.x < own.0 || a.x > own.2;
    ways.iter().filter(|(other, a, b)| *other != id && !beside(a, b) && crosses(*a, *b, own)).count()
        + lanes.iter().filter(|l| own.1 < l.y && l.y < own.3).count()
}

fn half(a: (f64, f64), b: (f64, f64)) -> (f64, f64) {
    ((a.0 + b.0) / 2.0, (a.1 + b.1) / 2.0)
}

/// The colour of the epoch of the zxid that a message shows.
fn colour(subject: &Subject) -> &'static str {
    let zxid = match subject {
        Subject::Vote { zxid, .. }
        | Subject::After(zxid)
        | Subject::Entries { first: zxid, .. }
        | Subject::History { last: zxid, .. }
        | Subject::Candidacy { last: zxid, .. } => Some(*zxid),
        Subject::Response(response) => response.decided(),
        other => other.zxid(),
    };
    zxid.map_or("e0", |zxid| epoch_class(zxid.epoch()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::driver::Driver;
    use crate::history::timeline::Timeline;
    use zebu_core::sim::WorldSpec;
    use zebu_core::sim::command::Command;

    fn run(steps: usize) -> Timeline {
        let mut t = Timeline::new(Driver::free(WorldSpec::default()));
        for _ in 0..steps {
            t.step().unwrap();
        }
        t
    }

    fn diagram(t: &Timeline, light: Option<&Light>) -> Diagram {
        let history = t.history();
        Diagram::new(
            &Texts::load(crate::texts::Lang::En),
            &t.world().view(),
            history.flow(),
            history.entries(),
            t.moment(),
            (500.0, TEXT),
            light,
        )
    }

    #[test]
    fn lines_go_forward_and_never_past_this_moment() {
        let t = run(160);
        let d = diagram(&t, None);
        assert_eq!(d.lanes.len(), 5);
        assert!(d.lines.len() > 20 && !d.dots.is_empty());
        for line in &d.lines {
            assert!(line.to.0 > line.from.0, "{line:?}");
            assert!(line.from.0 <= d.now && line.to.0 <= d.width);
            assert!(line.lit.is_none());
        }
        assert!(d.lines.iter().any(|l| l.fate == MessageFate::Flying || l.fate == MessageFate::Arrived));
    }

    #[test]
    fn the_scale_ends_now_and_shades_the_wait_for_a_better_vote() {
        // The others wait for a server that they can't reach.
        let mut t = run(0);
        t.command(Command::Partition { groups: vec![vec![ServerId(1)], (2..=5).map(ServerId).collect()] }).unwrap();
        while t.world().now().millis() < 260 {
            t.step().unwrap();
        }
        let d = diagram(&t, None);
        assert_eq!(d.ticks[0], (d.now, t.world().now()));
        assert!(d.ticks.len() > 5);
        assert!(d.ticks.windows(2).all(|pair| pair[0].0 - pair[1].0 >= TEXT * TICK_DISTANCE && pair[0].1 >= pair[1].1));
        assert!(d.waits.iter().any(|wait| (150_000..=200_000).contains(&wait.micros)), "{:?}", d.waits);
    }

    #[test]
    fn a_cut_holds_messages_and_a_kill_loses_them() {
        let mut t = run(260);
        t.command(Command::Cut { from: ServerId(5), to: ServerId(1), both: true }).unwrap();
        let client = zebu_core::sim::command::ClientId(0);
        t.command(Command::Connect { client, server: ServerId(3) }).unwrap();
        let to_4 = |t: &Timeline| {
            t.world()
                .flights()
                .iter()
                .any(|f| f.message.kind == MessageKind::Proposal && f.to == Place::Server(ServerId(4)))
        };
        while !to_4(&t) {
            t.step().unwrap();
        }
        t.command(Command::Kill { server: ServerId(4) }).unwrap();
        let mut fates = BTreeSet::new();
        for _ in 0..400 {
            t.step().unwrap();
            fates.extend(diagram(&t, None).lines.iter().map(|l| l.fate.class()));
        }
        assert!(fates.contains("held") && fates.contains("lost"), "{fates:?}");
    }

    #[test]
    fn no_text_stands_upon_another() {
        for steps in [60, 160, 300] {
            let d = diagram(&run(steps), None);
            let boxes: Vec<_> = d.lines.iter().filter_map(|l| Some(tag_box(l, l.tag?, TEXT))).collect();
            assert!(boxes.len() > 8, "{}", boxes.len());
            for (i, a) in boxes.iter().enumerate() {
                for b in &boxes[i + 1..] {
                    assert!(a.0 >= b.2 || b.0 >= a.2 || a.1 >= b.3 || b.1 >= a.3, "{a:?} {b:?}");
                }
            }
        }
    }

    #[test]
    fn a_text_stands_where_it_covers_least() {
        let way = |id, from, to| MessageEdge {
            id,
            from,
            to,
            fate: MessageFate::Arrived,
            text: "ACK 1:3".into(),
            tag: (id == 1).then_some((0.0, 0.0)),
            colour: "e1",
            lit: None,
            pick: Pick { place: Place::Server(ServerId(1)), moment: id },
        };
        // A lane goes through the middle of the first message, another message through its upper part.
        let mut lines = [way(1, (200.0, 0.0), (200.0, 200.0)), way(2, (100.0, 60.0), (300.0, 60.0))];
        let lanes = [0.0, 100.0, 200.0].map(|y| Lane { place: Place::Server(ServerId(1)), y });
        place_tags(&mut lines, &[], &lanes, TEXT);
        let (_, y) = lines[0].tag.unwrap();
        assert!((y - 100.0).abs() > TEXT / 2.0 && (y - 60.0).abs() > TEXT / 2.0, "{y}");
        assert_eq!(lines[1].tag, None);
    }

    #[test]
    fn what_is_picked_lights_its_causes_and_effects() {
        let t = run(200);
        let plain = diagram(&t, None);
        let pick = plain.dots[plain.dots.len() / 2].pick;
        let light = t.history().flow().light(pick.place, pick.moment);
        let d = diagram(&t, Some(&light));
        assert!(d.counted.0 > 0 && d.counted.1 > 0, "{:?}", d.counted);
        assert_eq!(d.dots.iter().filter(|d| d.lit == Some(Causality::Here)).count(), 1);
    }

    #[test]
    fn a_message_has_the_colour_of_its_zxid() {
        let zxid = |epoch| zebu_core::id::Zxid::new(zebu_core::id::Epoch(epoch), 5);
        assert_eq!(colour(&Subject::Vote { candidate: ServerId(3), zxid: zxid(2) }), "e2");
        assert_eq!(colour(&Subject::Zxid(zxid(1))), "e1");
        assert_eq!(colour(&Subject::Write(crate::pictures::sample::write("/x", "12:30"))), "e0");
    }
}
