//! Gives the transitions under each headline their seconds. Time follows what can be seen: messages move for as long as their
//! sentence is read, and a wait is a countdown of the same length, however long it is in simulated time.

use crate::history::playback::countdown::{Awaited, Wait};
use crate::history::playback::headline::HeadlineSubject;
use crate::history::playback::schedule::Transition;
use crate::history::playback::sim_time::SimTime;

/// Outside of a passage, the most seconds from one headline to the next, or to a countdown.
pub(super) const MAX_HOLD_SECONDS: f64 = 3.9;

/// The most seconds for routine messages between two headlines, unless the first one needs more.
const ROUTINE_SECONDS: f64 = 3.0;

/// Seconds that a headline may stay longer than necessary because messages are still in transit.
const SLACK_SECONDS: f64 = 1.2;

/// The time from one wave to the next from which on that is a wait for a timeout.
pub(super) const LONG_WAIT: SimTime = SimTime::from_millis(400.0);

/// The seconds of the countdown of such a wait, and of a shorter one, such as that for a better vote.
const COUNTDOWN_SECONDS: f64 = 3.0;
const SHORT_COUNTDOWN_SECONDS: f64 = 1.2;

/// The most seconds for the messages that end a wait.
const ARRIVAL_SECONDS: f64 = 1.0;

/// In the time that a message takes: how long the messages of a wave move, the shortest time between two waves that has
/// a wait, and how long before a wave the messages that cause it are seen.
const WAVE_FLIGHTS: f64 = 8.0;
const WAIT_FLIGHTS: f64 = 16.0;
const ARRIVAL_FLIGHTS: f64 = 3.0;

/// Links can be much faster than disks, so a message counts for at least this time.
const MIN_FLIGHT: SimTime = SimTime::from_millis(10.0);

/// The transitions from one headline to the next.
#[derive(Clone, Copy)]
pub(super) struct HeadlineSpan {
    /// The index of its first transition.
    pub start: usize,
    pub subject: HeadlineSubject,
    /// Seconds for which the headline has to stay.
    pub hold_seconds: f64,
    /// The headline is about messages on their way, so it doesn't stay true through a wait.
    pub is_passing: bool,
    /// The time of its last wave.
    pub last_wave_at: SimTime,
    pub ending: SpanEnd,
}

#[derive(Clone, Copy)]
pub(super) enum SpanEnd {
    Wave(Awaited),
    /// The end of the passage, or of all that happens.
    Nothing,
}

impl HeadlineSpan {
    pub fn new(subject: HeadlineSubject, hold_seconds: f64) -> HeadlineSpan {
        HeadlineSpan {
            start: 0,
            subject,
            hold_seconds,
            is_passing: false,
            last_wave_at: SimTime::ZERO,
            ending: SpanEnd::Nothing,
        }
    }
}

pub(super) struct Scheduler {
    /// The playhead before the first transition.
    pub playhead: SimTime,
    /// The time that a message usually takes.
    pub latency: SimTime,
    pub is_passage: bool,
}

impl Scheduler {
    pub fn apply(&self, usual: &[Transition], spans: &[HeadlineSpan]) -> Vec<Transition> {
        let mut transitions = usual.to_vec();
        for (index, span) in spans.iter().enumerate() {
            let end = spans.get(index + 1).map_or(transitions.len(), |next| next.start);
            let from = usual[..span.start].last().map_or(self.playhead, |transition| transition.at);
            self.time_span(span, from, &mut transitions[span.start..end]);
        }
        transitions
    }

    fn time_span(&self, span: &HeadlineSpan, from: SimTime, transitions: &mut [Transition]) {
        let length = transitions.last().map_or(SimTime::ZERO, |last| last.at - span.last_wave_at);
        match span.ending {
            _ if matches!(span.subject, HeadlineSubject::FastForward(_)) && self.is_passage => {
                self.show(span, transitions, 0.0)
            }
            SpanEnd::Nothing if !self.is_passage => self.come_to_rest(span, transitions),
            _ if length < self.flight() * WAIT_FLIGHTS => self.show(span, transitions, 0.0),
            SpanEnd::Wave(awaited) => self.show_and_wait(span, from, transitions, awaited),
            SpanEnd::Nothing if length < LONG_WAIT => self.show(span, transitions, 0.0),
            SpanEnd::Nothing => self.show_and_wait(span, from, transitions, Awaited::Other),
        }
    }

    fn flight(&self) -> SimTime {
        self.latency.max(MIN_FLIGHT)
    }

    /// The number of transitions in which the messages of the span's last wave move.
    fn moving(&self, span: &HeadlineSpan, transitions: &[Transition]) -> usize {
        transitions.partition_point(|transition| transition.at <= span.last_wave_at + self.flight() * WAVE_FLIGHTS)
    }

    /// The seconds for which the headline has to stay.
    fn hold(&self, span: &HeadlineSpan) -> f64 {
        let is_limited = !self.is_passage && !matches!(span.subject, HeadlineSubject::FastForward(_));
        if is_limited { span.hold_seconds.min(MAX_HOLD_SECONDS) } else { span.hold_seconds }
    }

    /// Lets messages move while the headline is read. It will stay for `later` more seconds after these transitions.
    fn show(&self, span: &HeadlineSpan, transitions: &mut [Transition], later: f64) {
        let hold = self.hold(span);
        let slack = if matches!(span.subject, HeadlineSubject::FastForward(_)) { 0.0 } else { SLACK_SECONDS };
        let mut longest = ROUTINE_SECONDS.max(hold + slack);
        if !self.is_passage {
            longest = longest.min(MAX_HOLD_SECONDS).max(hold);
        }
        fit(transitions, span.subject, hold - later, longest - later);
    }

    fn show_and_wait(&self, span: &HeadlineSpan, from: SimTime, transitions: &mut [Transition], awaited: Awaited) {
        let end = transitions.last().map_or(from, |last| last.at);
        // A lesson often lets time pass only to be sure that all is over.
        let is_scripted = self.is_passage && awaited == Awaited::Other;
        let is_long = end - span.last_wave_at >= LONG_WAIT && !is_scripted;
        let (moving, rest) = transitions.split_at_mut(self.moving(span, transitions));

        // The wait includes the transition that leads into the time of the arriving messages.
        let arrivals_from = if awaited.is_timer() { end } else { end - self.flight() * ARRIVAL_FLIGHTS };
        let waits = (rest.partition_point(|transition| transition.at < arrivals_from) + 1).min(rest.len());
        let (waiting, arriving) = rest.split_at_mut(waits);

        let (subject, seconds) = match (is_long, span.is_passing && !moving.is_empty()) {
            (true, true) => (HeadlineSubject::Situation, MAX_HOLD_SECONDS),
            (true, false) => (span.subject, COUNTDOWN_SECONDS),
            (false, _) => (span.subject, SHORT_COUNTDOWN_SECONDS),
        };
        // After a fault, a teacher needs time to act before the countdown begins.
        let later = if is_long && span.subject != HeadlineSubject::Situation { 0.0 } else { seconds };
        self.show(span, moving, later);

        let from = moving.last().map_or(from, |last| last.at);
        let until = waiting.last().map_or(from, |last| last.at);
        count_down(waiting, subject, seconds, Wait { from, until, awaited });
        if let (true, Some(first)) = (moving.is_empty(), waiting.first_mut()) {
            first.still_seconds = (self.hold(span) - later).max(0.0);
        }
        fit(arriving, subject, 0.0, ARRIVAL_SECONDS);
    }

    /// When the last headline has been read and its messages have arrived, the situation takes its place.
    fn come_to_rest(&self, span: &HeadlineSpan, transitions: &mut [Transition]) {
        let late = transitions
            .iter()
            .rposition(|transition| transition.is_busy && transition.at < span.last_wave_at + LONG_WAIT);
        let count = self.moving(span, transitions).max(late.map_or(0, |index| index + 1));
        let (moving, resting) = transitions.split_at_mut(count);

        let is_told_already = span.subject == HeadlineSubject::Situation;
        self.show(
            &HeadlineSpan { hold_seconds: if is_told_already { 0.0 } else { span.hold_seconds }, ..*span },
            moving,
            0.0,
        );
        for transition in resting.iter_mut() {
            transition.subject = HeadlineSubject::Situation;
        }

        if let (true, Some(first)) = (moving.is_empty() && !is_told_already, resting.first_mut()) {
            first.subject = span.subject;
            first.still_seconds = (self.hold(span) - first.moving_seconds).max(0.0);
        }
    }
}

/// Lets simulated time pass evenly.
fn count_down(transitions: &mut [Transition], subject: HeadlineSubject, seconds: f64, wait: Wait) {
    let mut before = wait.from;
    for transition in transitions {
        transition.moving_seconds =
            (transition.at - before) * seconds / (wait.until - wait.from).max(SimTime::from_micros(1.0));
        transition.subject = subject;
        transition.wait = Some(wait);
        before = transition.at;
    }
}

/// Gives transitions one headline, and slows or hastens them evenly until their seconds are within the limits.
fn fit(transitions: &mut [Transition], subject: HeadlineSubject, shortest: f64, longest: f64) {
    let usual: f64 = transitions.iter().map(|transition| transition.moving_seconds).sum();
    let seconds = usual.max(shortest).min(longest).max(0.0);
    let count = transitions.len() as f64;

    for transition in transitions {
        transition.moving_seconds = seconds * if usual > 0.0 { transition.moving_seconds / usual } else { 1.0 / count };
        transition.subject = subject;
    }
}
