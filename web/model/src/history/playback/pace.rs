//! The pace of playback: each wave lasts until its sentence can have been read.
//!
//! A copy of the run goes ahead, to the end of a lesson's passage or until the servers rest. So the messages of a wave can
//! move evenly for just that long. If there are too many waves, the least important ones pass in fast forward.

use crate::history::ahead::Ahead;
use crate::history::importance::importance;
use crate::history::playback::headline::{self, Themes};
use crate::history::timeline::Timeline;
use crate::history::waves::Wave;
use crate::history::waves::WaveKind;
use crate::texts::{Key, Texts, seat};
use crate::world::World;
use std::cmp::Reverse;
use std::ops::Range;
use zebu_core::collections::order;
use zebu_core::scenario::{Run, Text};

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
const FLIGHT: f64 = 0.95;

/// The longest wait while messages are in transit (on a slow link).
const MAX_SECONDS: f64 = 1.6;

/// The longest wait while only heartbeats happen.
const QUIET: f64 = 0.3;

/// The share of their usual time that heartbeats take.
const HEARTBEAT: f64 = 0.4;

/// Outside of a passage, the most seconds that reading adds to one look ahead. That is enough for a failover.
const MAX_WAITING: f64 = 35.0;

/// Seconds that an event may stay longer than necessary because messages are still in transit.
const SLACK: f64 = 1.2;

/// Simulated microseconds without any event from which on the caption says so.
const IDLE: f64 = 400_000.0;

/// Outside of a passage, the most seconds of heartbeats until the next wave. That leaves time to write into a minority.
const TIMEOUT: f64 = 10.0;
/// Simulated microseconds after a fault within which a timeout is expected.
const AFTERMATH: f64 = 5_000_000.0;
/// Outside of a passage, the fewest and the most moves of one look ahead.
const FREE_MOVES: (usize, usize) = (64, 1_000);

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

/// Microseconds that a message usually takes.
pub(super) fn latency(world: &dyn World) -> f64 {
    let latency = world.spec().latency;
    (latency.min_us.saturating_add(latency.max_us) / 2).max(1) as f64
}

/// Seconds in which so many simulated microseconds pass if nobody has to read.
pub(super) fn flow(world: &dyn World, micros: f64, is_busy: bool) -> f64 {
    let seconds = micros / latency(world) * FLIGHT;
    if is_busy { seconds.min(MAX_SECONDS) } else { (seconds * HEARTBEAT).min(QUIET) }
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

/// What the headline says during playback. None of these can be about an earlier wave than the current one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Told {
    Wave,
    /// The wave, with its reason.
    Explained,
    FastForward(Themes),
    /// Nothing has happened for a while.
    Idle,
    /// A passage has just begun, and nothing has happened in it.
    Nothing,
}

/// The way to the next move.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Way {
    /// Simulated microseconds at the move.
    pub at: f64,
    pub seconds: f64,
    /// Whether a message other than a heartbeat is in transit.
    pub is_busy: bool,
    pub told: Told,
}

impl Way {
    /// The way from the time `from` to where the world is now, if nobody has to read.
    pub(super) fn to(world: &dyn World, from: f64, is_busy: bool) -> Way {
        let at = (world.now().0 as f64).max(from);
        Way { at, seconds: flow(world, at - from, is_busy), is_busy, told: Told::Wave }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Pace {
    from: u64,
    /// The last one leads nowhere: the picture stands still after the last move.
    ways: Vec<Way>,
}

impl Pace {
    /// The way from the moment after `moment` moves to the next one.
    pub fn after(&self, moment: u64) -> Option<&Way> {
        self.ways.get(usize::try_from(moment.checked_sub(self.from)?).ok()?)
    }

    /// Whether it knows the move after this moment.
    pub fn goes_on_after(&self, moment: u64) -> bool {
        self.after(moment + 1).is_some()
    }
}

/// A wave that lies ahead.
struct Coming {
    /// The index of its first way.
    start: usize,
    wave: Wave,
    /// Seconds to read its sentence.
    seconds: f64,
}

/// The ways from one headline to the next.
struct Part {
    start: usize,
    told: Told,
    /// Seconds for which the headline has to stay.
    hold: f64,
}

/// A look at what is about to be played.
pub(super) struct Preview {
    ahead: Ahead,
    from: u64,
    /// Simulated microseconds at the playhead.
    head: f64,
    /// The most seconds for the passage; `None` outside of one.
    limit: Option<f64>,
    /// The headline that is shown already, and the seconds that it still needs.
    first: (Told, f64),
    /// Simulated microseconds up to which it looks for what a fault leads to.
    aftermath: f64,
    ways: Vec<Way>,
    waves: Vec<Coming>,
}

impl Preview {
    /// Starts at the playhead, whose headline has been shown for `shown` seconds.
    pub fn new(timeline: &Timeline, texts: &Texts, head: f64, told: Told, shown: f64) -> Preview {
        let driver = timeline.driver();
        let fault = headline::told_waves(timeline, texts).find(|wave| wave.kind == WaveKind::Intervention);
        let hold = match headline::told_waves(timeline, texts).next() {
            Some(wave) if told != Told::Nothing => reading_of_wave(texts, wave, told) - shown,
            Some(_) | None => 0.0,
        };

        Preview {
            ahead: timeline.ahead(),
            from: timeline.moment(),
            head,
            limit: if driver.outcome().is_none() { driver.scenario().map(limit) } else { None },
            first: (told, hold.max(0.0)),
            aftermath: fault.map_or(0.0, |fault| fault.at.0 as f64 + AFTERMATH),
            ways: Vec::new(),
            waves: Vec::new(),
        }
    }

    /// Looks so many moves further. Returns the pace once it has seen enough.
    pub fn advance(&mut self, texts: &Texts, moves: usize) -> Option<Pace> {
        if (0..moves).all(|_| self.look_at_move(texts)) {
            return None;
        }

        self.ways.push(Way::to(self.ahead.driver().world(), self.time_before(self.ways.len()), false));
        Some(Pace { from: self.from, ways: self.best_ways(texts) })
    }

    /// Returns whether there is more to look at.
    fn look_at_move(&mut self, texts: &Texts) -> bool {
        let is_busy = self.ahead.is_busy();
        let Some((moved, _)) = self.ahead.step() else { return false };
        let way = Way::to(self.ahead.driver().world(), self.time_before(self.ways.len()), is_busy);
        self.ways.push(way);

        let moves = self.ways.len();
        if let Some(wave) = self.ahead.new_waves().find(|wave| seat::is_told(texts, &wave.event)) {
            self.waves.push(Coming {
                start: moves,
                wave: wave.clone(),
                seconds: reading_of_wave(texts, wave, Told::Wave),
            });
        }

        if self.limit.is_some() {
            return !moved.starts_step && self.ahead.driver().outcome().is_none() && moves < FARTHEST;
        }
        let rests = self.waves.last().is_none_or(|last| way.at - last.wave.at.0 as f64 > IDLE);
        moves < if rests && way.at > self.aftermath { FREE_MOVES.0 } else { FREE_MOVES.1 }
    }

    /// Simulated microseconds at the start of the way with this index.
    fn time_before(&self, index: usize) -> f64 {
        self.ways[..index].last().map_or(self.head, |way| way.at)
    }

    /// With as many sentences as there is time for.
    fn best_ways(&self, texts: &Texts) -> Vec<Way> {
        let limit = self.limit.unwrap_or_else(|| seconds_of(&self.ways) + MAX_WAITING);
        let ranking = self.ranking();
        let ways = |count: usize| self.timed(&self.parts(&ranking[..count], texts), texts);

        let mut fits = ranking.len().min(1);
        let mut too_many = ranking.len() + 1;
        while fits + 1 < too_many {
            let middle = usize::midpoint(fits, too_many);
            if seconds_of(&ways(middle)) <= limit {
                fits = middle;
            } else {
                too_many = middle;
            }
        }
        ways(fits)
    }

    /// The indices of the waves: first the one that decides a passage or ends a free stretch, then the others by weight.
    fn ranking(&self) -> Vec<usize> {
        let weight = |index: &usize| self.waves[*index].wave.weight();
        let all = 0..self.waves.len();
        let rank = |index: &usize| (weight(index), importance(&self.waves[*index].wave.event));
        let decisive = if self.limit.is_some() { all.clone().max_by_key(rank) } else { all.clone().next_back() };

        let mut ranking: Vec<usize> = all.collect();
        order::sort_by_key(&mut ranking, |index| (Some(*index) != decisive, Reverse(weight(index))));
        ranking
    }

    /// The headlines if the `chosen` waves get their sentences.
    fn parts(&self, chosen: &[usize], texts: &Texts) -> Vec<Part> {
        let mut parts = vec![Part { start: 0, told: self.first.0, hold: self.first.1 }];
        let waves: Vec<(usize, &Coming)> = self.waves.iter().enumerate().collect();

        for together in waves.chunk_by(|(a, _), (b, _)| !chosen.contains(a) && !chosen.contains(b)) {
            let (index, first) = together[0];
            let (told, hold) = if together.len() > 1 {
                let themes = together.iter().fold(Themes::default(), |themes, (_, coming)| themes.with(&coming.wave));
                (Told::FastForward(themes), reading([themes.sentence(texts).as_str()]))
            } else if self.limit.is_some() && chosen.first() == Some(&index) {
                (Told::Explained, reading_of_wave(texts, &first.wave, Told::Explained))
            } else {
                (Told::Wave, first.seconds)
            };
            parts.push(Part { start: first.start, told, hold });
        }
        parts
    }

    fn timed(&self, parts: &[Part], texts: &Texts) -> Vec<Way> {
        let mut ways = self.ways.clone();
        let idle_seconds = reading([texts.t(Key::CaptionIdle).as_str()]);

        for (index, part) in parts.iter().enumerate() {
            let end = parts.get(index + 1).map_or(ways.len(), |next| next.start);
            if self.limit.is_none() && end < ways.len() {
                hasten_wait(&mut ways[part.start..end]);
            }

            let idle = self.idle_ways(part, end).unwrap_or(end..end);
            let longest = if self.limit.is_some() { ROUTINE.max(part.hold + SLACK) } else { f64::MAX };

            fit(&mut ways[part.start..idle.start], part.told, part.hold, longest);
            fit(&mut ways[idle.end..end], Told::Idle, 0.0, MAX_SECONDS);
            fit(&mut ways[idle], Told::Idle, idle_seconds, idle_seconds);
        }
        ways
    }

    /// The ways of a part in which a lesson only waits, if that takes long enough to say so.
    fn idle_ways(&self, part: &Part, end: usize) -> Option<Range<usize>> {
        if self.limit.is_none() || matches!(part.told, Told::FastForward(_)) {
            return None;
        }

        // The first way is for reading the headline.
        let gap = |index: usize| self.ways[index].at - self.time_before(index);
        let quiet = || (part.start + 1..end).filter(|index| !self.ways[*index].is_busy && gap(*index) > 0.0);
        let ways = quiet().next()?..quiet().next_back()? + 1;
        (quiet().map(gap).sum::<f64>() >= IDLE).then_some(ways)
    }
}

fn reading_of_wave(texts: &Texts, wave: &Wave, told: Told) -> f64 {
    // The size of a quorum is one word, whatever it is.
    let caption = headline::caption(texts, wave, 2);
    reading([caption.text.as_str(), if told == Told::Explained { &caption.why } else { "" }])
}

/// Shortens what is left of a wave when its messages have arrived, or have got stuck at a cut link.
fn hasten_wait(ways: &mut [Way]) {
    let arrived = ways.first().map_or(0.0, |first| first.at + IDLE / 4.0);
    let waits = |way: &Way| !way.is_busy || way.at > arrived;

    let usual: f64 = ways.iter().filter(|way| waits(way)).map(|way| way.seconds).sum();
    for way in ways.iter_mut().filter(|way| waits(way)) {
        way.seconds *= TIMEOUT / usual.max(TIMEOUT);
    }
}

fn seconds_of(ways: &[Way]) -> f64 {
    ways.iter().map(|way| way.seconds).sum()
}

/// Gives ways one headline, and slows or hastens them evenly until their seconds are within the limits.
fn fit(ways: &mut [Way], told: Told, shortest: f64, longest: f64) {
    let usual = seconds_of(ways);
    let seconds = usual.max(shortest).min(longest);
    let count = ways.len() as f64;

    for way in ways {
        way.seconds = seconds * if usual > 0.0 { way.seconds / usual } else { 1.0 / count };
        way.told = told;
    }
}
