//! The pace of a lesson: how long each event of a passage stays on the screen, and which events get a caption.
//!
//! Before a passage is played, a copy of the run goes ahead to its end. So it is known which event decides the passage,
//! and what is routine: quiet time, heartbeats, repeated votes, the same message to many servers.

use crate::history::ahead::Ahead;
use crate::history::importance::{Importance, importance};
use crate::history::timeline::Timeline;
use crate::texts::{Key, Texts, captions, seat};
use std::cmp::Reverse;
use std::mem::{Discriminant, discriminant};
use std::ops::Range;
use zebu_core::collections::order;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::scenario::{Run, Text};
use zebu_core::time::Instant;
use zebu_core::typed::trace::{TraceEvent, TraceRecord};
use zebu_core::typed::view::protocol::StepKind;

/// Seconds that the passages of a lesson share, at normal speed.
const ALL_PASSAGES: f64 = 100.0;

/// Seconds to follow about ten messages one by one.
const FOLLOWING: f64 = 90.0;

/// The limits of one passage's share. Only the caption of its decisive event can make it longer.
const PASSAGE: (f64, f64) = (9.0, 20.0);

/// Seconds for a word (200 a minute), for a Chinese character (300 a minute), and to notice a new text.
const WORD: f64 = 0.3;
const CHARACTER: f64 = 0.2;
const GLANCE: f64 = 0.6;

/// The most seconds for routine messages between two captions, unless the first caption needs more.
const ROUTINE: f64 = 3.0;

/// Seconds of playback time that a message takes from server to server at normal speed.
pub(super) const FLIGHT: f64 = 0.95;

/// The longest wait while messages are in transit (on a slow link).
pub(super) const MAX_SECONDS: f64 = 1.6;

/// The longest wait while only heartbeats happen.
pub(super) const QUIET: f64 = 0.3;

/// By how much messages may be slower than usual, so that an event stays long enough. After that the picture stands still.
const SLOWEST: f64 = 2.5;

/// Seconds that an event may stay longer than necessary because messages are still in transit.
const SLACK: f64 = 1.2;

/// Simulated microseconds without any event from which on the caption says so.
const IDLE: f64 = 400_000.0;

/// Simulated microseconds within which the same step of another server is a repetition.
const REPEATS: u64 = 1_000_000;

/// The most moves of one look ahead.
const FARTHEST: usize = 20_000;

/// Seconds to read texts that appear together.
pub fn reading<'a>(texts: impl IntoIterator<Item = &'a str>) -> f64 {
    let is_chinese = |letter: char| letter >= '\u{2e80}';
    let (mut words, mut characters) = (0, 0);
    for text in texts {
        words += text.split(is_chinese).flat_map(str::split_whitespace).count();
        characters += text.matches(is_chinese).count();
    }
    if words + characters == 0 { 0.0 } else { GLANCE + words as f64 * WORD + characters as f64 * CHARACTER }
}

/// Seconds to read the caption of an event, with or without its reason.
pub fn reading_of_event(texts: &Texts, event: &TraceEvent, with_reason: bool) -> f64 {
    // The size of a quorum is one word, whatever it is.
    let Some(caption) = captions::caption(texts, event, 2) else { return 0.0 };
    reading([caption.text.as_str(), if with_reason { &caption.why } else { "" }])
}

/// About how many seconds a lesson takes for somebody who reads and watches all of it.
pub fn seconds_of_lesson(scenario: &Run) -> f64 {
    if scenario.steps().iter().any(|step| step.show.as_ref().is_some_and(|show| show.contains("one-message"))) {
        return reading_of_lesson(scenario) + FOLLOWING;
    }

    // Many passages need less than their share, most of all those with hardly a message between servers.
    let used = if scenario.setup().spec().servers < 3 { 0.4 } else { 0.75 };
    reading_of_lesson(scenario) + passages(scenario) * limit(scenario) * used
}

/// Seconds to read everything that a lesson shows between its passages, in the language that takes longer.
pub fn reading_of_lesson(scenario: &Run) -> f64 {
    let in_language = |own: fn(&Text) -> &str| {
        let steps = scenario.steps().iter().map(|step| {
            let question = step.predict.as_ref().map_or(0.0, |ask| {
                reading(std::iter::once(own(&ask.question)).chain(ask.choices.iter().map(own)))
                    + reading([own(&ask.because)])
            });
            question + step.note.as_ref().map_or(0.0, |note| reading([own(note)]))
        });
        reading([own(scenario.about())]) + steps.sum::<f64>()
    };
    in_language(|text| &text.en).max(in_language(|text| &text.zh))
}

fn passages(scenario: &Run) -> f64 {
    scenario.steps().iter().filter(|step| step.note.is_some()).count().max(1) as f64
}

/// The most seconds for one passage.
fn limit(scenario: &Run) -> f64 {
    (ALL_PASSAGES / passages(scenario)).clamp(PASSAGE.0, PASSAGE.1)
}

/// The way to the next move.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Way {
    /// Simulated microseconds at the move.
    pub at: f64,
    /// Seconds for which the picture stands still first.
    pub still: f64,
    /// Seconds in which messages glide on.
    pub glide: f64,
    /// Nothing worth a caption has happened for a while.
    pub idle: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Pace {
    from: u64,
    ways: Vec<Way>,
    shown: Vec<u64>,
    /// The moment of the only event whose caption also gives the reason.
    pub decisive: Option<u64>,
    /// Seconds for which the picture stands still after the last move.
    pub end: f64,
}

impl Pace {
    /// The way from the moment after `moment` moves to the next one.
    pub fn after(&self, moment: u64) -> Option<&Way> {
        self.ways.get(usize::try_from(moment.checked_sub(self.from)?).ok()?)
    }

    /// Whether the event at this moment gets a caption.
    pub fn shows(&self, moment: u64) -> bool {
        self.shown.binary_search(&moment).is_ok()
    }
}

/// What tells an event from others, apart from the server that it concerns.
#[derive(Clone, Copy, PartialEq)]
struct Kind(Discriminant<TraceEvent>, Option<Discriminant<ProtocolEvent>>, Option<StepKind>, u8);

/// An event that could get a caption.
#[derive(Clone, Copy)]
struct Event {
    weight: u8,
    /// It is the first of its kind in the passage.
    first: bool,
    /// Another server has just done the same.
    repeats: bool,
    /// Seconds to read its caption.
    seconds: f64,
    seconds_with_reason: f64,
}

impl Event {
    /// Nobody has to read about it.
    fn is_routine(self) -> bool {
        self.repeats || !self.first && self.weight <= 2
    }
}

/// A move that lies ahead.
struct Move {
    at: f64,
    /// Simulated microseconds since the move before.
    gap: f64,
    /// Seconds that it takes at normal speed.
    flow: f64,
    busy: bool,
    event: Option<Event>,
}

/// The part of a passage from one caption to the next.
struct Part {
    /// While the caption is shown.
    told: Range<usize>,
    /// While nothing happens.
    idle: Range<usize>,
    /// The rest.
    rest: Range<usize>,
    /// Seconds for which the caption has to stay.
    hold: f64,
}

/// A look at a passage before it is played.
pub struct Preview {
    ahead: Ahead,
    from: u64,
    limit: f64,
    /// Seconds that the current caption still needs.
    hold: f64,
    /// Seconds to read that time passes.
    idle: f64,
    /// Microseconds that a message usually takes.
    latency: f64,
    /// The kinds of events so far. For each the server that it last concerned, and when.
    kinds: Vec<(Kind, Option<ServerId>, Instant)>,
    moves: Vec<Move>,
}

impl Preview {
    /// Starts at the current moment. The current caption has to stay for `hold` seconds.
    pub fn new(timeline: &Timeline, texts: &Texts, hold: f64) -> Preview {
        let latency = timeline.world().spec().latency;
        Preview {
            ahead: timeline.ahead(),
            from: timeline.moment(),
            limit: timeline.driver().scenario().map_or(PASSAGE.1, limit),
            hold,
            idle: reading([texts.t(Key::CaptionIdle).as_str()]),
            latency: (latency.min_us.saturating_add(latency.max_us) / 2).max(1) as f64,
            kinds: Vec::new(),
            moves: Vec::new(),
        }
    }

    /// Looks so many moves further. Returns the pace once the end of the passage is reached.
    pub fn advance(&mut self, texts: &Texts, moves: usize) -> Option<Pace> {
        for _ in 0..moves {
            let (before, busy) = (self.ahead.driver().world().now(), self.ahead.is_busy());
            let Some((moved, records)) = self.ahead.step() else { return Some(self.pace()) };
            let now = self.ahead.driver().world().now();
            let gap = now.0.saturating_sub(before.0) as f64;
            let flow = gap / self.latency * FLIGHT;
            let flow = if busy { flow.min(MAX_SECONDS) } else { (flow * 0.4).min(QUIET) };
            let event = self.event(texts, &records);
            self.moves.push(Move { at: now.0 as f64, gap, flow, busy, event });
            let over = moved.starts_step || self.ahead.driver().outcome().is_some();
            if over || self.moves.len() >= FARTHEST {
                return Some(self.pace());
            }
        }
        None
    }

    /// The event that the caption of a move would be about.
    fn event(&mut self, texts: &Texts, records: &[TraceRecord]) -> Option<Event> {
        let told = records.iter().filter(|r| importance(&r.event) >= Importance::Step);
        let record = told.max_by_key(|r| importance(&r.event)).filter(|r| seat::is_told(texts, &r.event))?;
        let (kind, server) = (kind(&record.event), acting(&record.event));
        let event = Event {
            weight: weight(&record.event),
            first: true,
            repeats: false,
            seconds: reading_of_event(texts, &record.event, false),
            seconds_with_reason: reading_of_event(texts, &record.event, true),
        };

        let Some(known) = self.kinds.iter_mut().find(|(other, ..)| *other == kind) else {
            self.kinds.push((kind, server, record.at));
            return Some(event);
        };
        let soon = record.at.0.saturating_sub(known.2.0) < REPEATS;
        let repeats = soon && server.is_some() && server != known.1;
        (known.1, known.2) = (server, record.at);
        Some(Event { first: false, repeats, ..event })
    }

    fn pace(&self) -> Pace {
        let events = self.moves.iter().enumerate().filter_map(|(i, m)| Some((i, m.event?)));
        let decisive = events.clone().filter(|(_, event)| !event.repeats).max_by_key(|(_, event)| event.weight);
        let decisive = decisive.map(|(i, _)| i);
        // The most important events come first; among equals those that are the first of their kind.
        let mut order: Vec<(usize, Event)> =
            events.filter(|(i, event)| Some(*i) == decisive || !event.is_routine()).collect();
        let rank = |(i, event): &(usize, Event)| (Some(*i) == decisive, event.weight, event.first, Reverse(*i));
        order::sort_by_key(&mut order, |event| Reverse(rank(event)));
        // As many captions as there is time for.
        let shown = |count: usize| {
            let mut shown: Vec<usize> = order.iter().take(count).map(|(i, _)| *i).collect();
            order::sort(&mut shown);
            shown
        };
        let seconds = |count: usize| -> f64 {
            let (ways, end) = self.ways(&shown(count), decisive);
            ways.iter().map(|way| way.still + way.glide).sum::<f64>() + end
        };
        let (mut fits, mut too_many) = (1, order.len() + 1);
        while fits + 1 < too_many {
            let middle = usize::midpoint(fits, too_many);
            if seconds(middle) <= self.limit {
                fits = middle;
            } else {
                too_many = middle;
            }
        }
        let shown = shown(fits);
        let (ways, end) = self.ways(&shown, decisive);
        let moment = |index: usize| self.from + index as u64 + 1;
        Pace {
            from: self.from,
            ways,
            shown: shown.into_iter().map(moment).collect(),
            decisive: decisive.map(moment),
            end,
        }
    }

    /// How the moves follow each other if these events get a caption, and the seconds after the last one.
    fn ways(&self, shown: &[usize], decisive: Option<usize>) -> (Vec<Way>, f64) {
        let mut ways: Vec<Way> =
            self.moves.iter().map(|m| Way { at: m.at, still: 0.0, glide: m.flow, idle: false }).collect();
        let mut start = 0;
        let mut hold = self.hold;
        for next in shown.iter().copied().map(Some).chain([None]) {
            let end = next.map_or(self.moves.len(), |i| i + 1);
            if start == self.moves.len() {
                // The caption belongs to the last move.
                return (ways, hold);
            }
            self.time(&self.part(start..end, hold), &mut ways);
            start = end;
            let event = next.and_then(|i| self.moves[i].event);
            hold = event.map_or(0.0, |event| if next == decisive { event.seconds_with_reason } else { event.seconds });
        }
        (ways, 0.0)
    }

    fn part(&self, moves: Range<usize>, hold: f64) -> Part {
        let quiet = |i: &usize| self.moves[*i].gap > 0.0 && !self.moves[*i].busy;
        let first = moves.clone().find(quiet).unwrap_or(moves.end);
        let last = moves.clone().rfind(quiet).map_or(first, |i| i + 1);
        let passed: f64 = (first..last).filter(quiet).map(|i| self.moves[i].gap).sum();
        let (first, last) = if passed < IDLE { (moves.end, moves.end) } else { (first, last) };
        Part { told: moves.start..first, idle: first..last, rest: last..moves.end, hold }
    }

    fn time(&self, part: &Part, ways: &mut [Way]) {
        let flow = |moves: &Range<usize>| self.moves[moves.clone()].iter().map(|m| m.flow).sum::<f64>();
        let mut stretch = |moves: &Range<usize>, seconds: f64, idle: bool| {
            let all = flow(moves);
            for way in &mut ways[moves.clone()] {
                way.glide *= if all > 0.0 { seconds / all } else { 0.0 };
                way.idle = idle;
            }
        };
        let told = flow(&part.told);
        let glide = told.min(ROUTINE.max(part.hold + SLACK)).max(part.hold.min(told * SLOWEST));
        stretch(&part.told, glide, false);
        if !part.idle.is_empty() {
            stretch(&part.idle, self.idle, true);
            stretch(&part.rest, flow(&part.rest).min(MAX_SECONDS), true);
        }
        if let Some(way) = ways.get_mut(part.told.start) {
            way.still = (part.hold - glide).max(0.0);
        }
    }
}

fn kind(event: &TraceEvent) -> Kind {
    let note = if let TraceEvent::Note { what, .. } = event { Some(discriminant(what)) } else { None };
    let step = if let TraceEvent::ProtocolStep { what, .. } = event { Some(what.kind) } else { None };
    Kind(discriminant(event), note, step, weight(event))
}

/// The server that has made a step of its protocol.
fn acting(event: &TraceEvent) -> Option<ServerId> {
    match event {
        TraceEvent::Note { server, .. } | TraceEvent::ProtocolStep { server, .. } => Some(*server),
        _ => None,
    }
}

/// How much an event matters in a lesson. The acknowledgement that completes a quorum matters more than the others.
fn weight(event: &TraceEvent) -> u8 {
    match event {
        TraceEvent::Violation { .. } | TraceEvent::ProtocolViolation { .. } => 7,
        TraceEvent::Note { what: ProtocolEvent::Acked { have, need, .. }, .. } if have == need => 5,
        event => match importance(event) {
            Importance::Quiet | Importance::Small => 0,
            Importance::Step => 2,
            Importance::Turn => 4,
            Importance::Highlight => 6,
        },
    }
}
