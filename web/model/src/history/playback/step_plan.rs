//! One press of Step: the moves into the next wave, up to where its messages are well on their way.

use crate::history::ahead::Ahead;
use crate::history::playback::pace::{last_timed_change, latency, patience};
use crate::history::playback::schedule::Transition;
use crate::history::playback::sim_time::SimTime;
use crate::history::timeline::Timeline;
use crate::history::waves::WAVE_LENGTH;
use crate::texts::{Texts, seat};
use std::collections::VecDeque;
use zebu_core::time::Instant;

/// The fewest and the most seconds in which messages move, and in which quiet time passes.
const BUSY_SECONDS: (f64, f64) = (0.6, 1.3);
const QUIET_SECONDS: (f64, f64) = (0.0, 0.4);

/// The share of its way that the first message of a wave has come at the stop. Those sent after it have left by then.
const SHARE_OF_FLIGHT: f64 = 0.6;

/// The most moves of one press. A steady load can have more between two waves.
const MAX_MOVES: usize = 30_000;

/// What one press of Step plays.
pub struct StepPlan {
    /// The last one ends between two moves.
    pub(super) transitions: VecDeque<Transition>,
    /// No wave is coming, so it only lets the last messages arrive.
    pub is_last: bool,
}

/// How the search for a wave has ended.
#[derive(Clone, Copy, PartialEq)]
enum SearchResult {
    Wave,
    /// The end of a passage, a verdict, or the most moves.
    Stop,
    Nothing,
}

/// A copy of the run, and the transitions that it has gone.
struct WaveSearch<'a> {
    ahead: Ahead,
    texts: &'a Texts,
    playhead: SimTime,
    transitions: Vec<Transition>,
}

impl StepPlan {
    /// From the playhead into the next wave.
    pub fn to_next_wave(timeline: &Timeline, texts: &Texts, playhead: SimTime) -> StepPlan {
        let mut search = WaveSearch { ahead: timeline.ahead(), texts, playhead, transitions: Vec::new() };
        let found = search.find_wave(deadline(timeline));
        let stop = if found == SearchResult::Wave { search.enter_wave() } else { search.time() };
        StepPlan { transitions: search.transitions_to(stop), is_last: found == SearchResult::Nothing }
    }

    /// From the first moment of a wave to its stop.
    pub fn within_wave(timeline: &Timeline, texts: &Texts) -> StepPlan {
        let mut search = WaveSearch {
            ahead: timeline.ahead(),
            texts,
            playhead: SimTime::from(timeline.world().now()),
            transitions: Vec::new(),
        };
        let stop = if timeline.driver().begins_passage() { search.time() } else { search.enter_wave() };
        StepPlan { transitions: search.transitions_to(stop), is_last: false }
    }

    pub fn moves(&self) -> usize {
        self.transitions.len().saturating_sub(1)
    }
}

impl WaveSearch<'_> {
    fn time(&self) -> SimTime {
        self.transitions.last().map_or(self.playhead, |transition| transition.at)
    }

    fn has_new_wave(&self) -> bool {
        self.ahead.new_waves().any(|wave| seat::is_told(self.texts, &wave.event))
    }

    /// Makes a move, if there is one.
    fn advance(&mut self) -> Option<SearchResult> {
        let standing = |ahead: &Ahead| (ahead.driver().outcome().is_some(), ahead.driver().verdict());
        let before = standing(&self.ahead);
        let is_busy = self.ahead.is_busy();
        let (moved, _) = self.ahead.step()?;
        self.transitions.push(Transition::to(self.ahead.driver().world(), self.time(), is_busy));

        if moved.starts_step || standing(&self.ahead) != before || self.transitions.len() >= MAX_MOVES {
            return Some(SearchResult::Stop);
        }
        Some(if self.has_new_wave() { SearchResult::Wave } else { SearchResult::Nothing })
    }

    fn find_wave(&mut self, deadline: Option<Instant>) -> SearchResult {
        while deadline.is_none_or(|deadline| self.ahead.driver().world().now() < deadline) {
            match self.advance() {
                Some(SearchResult::Nothing) => {}
                Some(found) => return found,
                None => break,
            }
        }

        let soon = self.playhead + SimTime::from(WAVE_LENGTH);
        let last_arrival = self.transitions.iter().rposition(|transition| transition.is_busy && transition.at < soon);
        self.transitions.truncate(last_arrival.map_or(0, |index| index + 1));
        SearchResult::Nothing
    }

    /// Goes on within the wave that has just begun. Returns the time of its stop.
    fn enter_wave(&mut self) -> SimTime {
        let start = self.ahead.driver().world().now();
        let without_messages = SimTime::from(start) + latency(self.ahead.driver().world());
        let mut in_flight = None;

        loop {
            // The messages may have to wait for a disk.
            in_flight = in_flight.or_else(|| self.time_in_flight(start));
            let stop = in_flight.unwrap_or(without_messages);

            let Some(found) = self.advance() else { return self.time() };
            let next = self.time();
            if next > stop || self.has_new_wave() {
                self.transitions.pop();
                return stop.min(next);
            }
            if found == SearchResult::Stop {
                return next;
            }
        }
    }

    /// When the first message since `start` is well on its way.
    fn time_in_flight(&self, start: Instant) -> Option<SimTime> {
        let flights = self.ahead.driver().world().flights();
        let first = flights.iter().find(|flight| flight.sent >= start && !flight.message.is_heartbeat)?;
        let length = first.due.since(first.sent).min(WAVE_LENGTH);
        Some(SimTime::from(first.sent) + SimTime::from(length) * SHARE_OF_FLIGHT)
    }

    fn transitions_to(mut self, stop: SimTime) -> VecDeque<Transition> {
        let at = stop.max(self.time());
        self.transitions.push(Transition::between(self.ahead.driver().world(), self.time(), at, true));

        for (is_busy, (fewest, most)) in [(true, BUSY_SECONDS), (false, QUIET_SECONDS)] {
            let usual: f64 = self
                .transitions
                .iter()
                .filter(|transition| transition.is_busy == is_busy)
                .map(|transition| transition.moving_seconds)
                .sum();
            for transition in self.transitions.iter_mut().filter(|transition| transition.is_busy == is_busy) {
                transition.moving_seconds *= if usual > 0.0 { usual.clamp(fewest, most) / usual } else { 0.0 };
            }
        }
        self.transitions.into()
    }
}

/// When to give up the search for a wave. `None` if something is known to come, or the run has an end.
fn deadline(timeline: &Timeline) -> Option<Instant> {
    let driver = timeline.driver();
    let world = timeline.world();
    let has_steps = driver.scenario().is_some() && driver.outcome().is_none();
    let has_later_wave =
        timeline.history().waves().upto(u64::MAX).last().is_some_and(|wave| wave.moment > timeline.moment());
    if has_steps || has_later_wave || driver.mirror().is_some() {
        return None;
    }

    let last_change = last_timed_change(world).unwrap_or(Instant::ZERO).max(world.now());
    Some(last_change + patience(world))
}
