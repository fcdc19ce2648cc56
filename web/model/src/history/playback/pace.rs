//! The pace of playback: how long texts take to read, and how fast simulated time passes.

use crate::history::playback::sim_time::SimTime;
use crate::world::World;
use std::time::Duration;
use zebu_core::scenario::{Run, Text};
use zebu_core::time::Instant;

/// Seconds that the passages of a lesson share, at normal speed.
const ALL_PASSAGES_SECONDS: f64 = 100.0;

/// Seconds to follow about ten messages one by one.
const FOLLOWING_SECONDS: f64 = 90.0;

/// The limits of one passage's share. Only the caption of its decisive event can make it longer.
const PASSAGE_SECONDS: (f64, f64) = (9.0, 20.0);

/// Seconds for a word (200 a minute), for a Chinese character (300 a minute), and to notice a new text.
const WORD_SECONDS: f64 = 0.3;
const CHARACTER_SECONDS: f64 = 0.2;
const GLANCE_SECONDS: f64 = 0.6;

/// Seconds of playback time that a message takes from server to server at normal speed.
const FLIGHT_SECONDS: f64 = 0.95;

/// The longest wait while messages are in transit (on a slow link).
const MAX_BUSY_SECONDS: f64 = 1.6;

/// The longest wait while only heartbeats happen.
const MAX_QUIET_SECONDS: f64 = 0.3;

/// The share of their usual time that heartbeats take.
const HEARTBEAT_SHARE: f64 = 0.4;

/// After this time without a wave, and that of a session's timeout, nothing is expected any more.
const PATIENCE: Duration = Duration::from_secs(12);

/// Seconds to read texts that appear together.
pub fn reading<'a>(texts: impl IntoIterator<Item = &'a str>) -> f64 {
    let is_chinese = |letter: char| letter >= '\u{2e80}';
    let (mut words, mut characters) = (0, 0);
    for text in texts {
        words += text.split(is_chinese).flat_map(str::split_whitespace).count();
        characters += text.matches(is_chinese).count();
    }
    if words + characters == 0 {
        0.0
    } else {
        GLANCE_SECONDS + words as f64 * WORD_SECONDS + characters as f64 * CHARACTER_SECONDS
    }
}

/// The time that a message usually takes.
pub(super) fn latency(world: &dyn World) -> SimTime {
    let latency = world.spec().latency;
    SimTime::from_micros((latency.min_us.saturating_add(latency.max_us) / 2).max(1) as f64)
}

/// How long after a fault its consequences are looked for.
pub(super) fn patience(world: &dyn World) -> Duration {
    PATIENCE + Duration::from_millis(world.spec().session_ms.unsigned_abs().into())
}

/// When the last timed fault begins or ends.
pub(super) fn last_timed_change(world: &dyn World) -> Option<Instant> {
    world.simulation()?.timed_faults().iter().map(|fault| fault.ends.unwrap_or(fault.begins)).max()
}

/// Seconds in which this much simulated time passes if nobody has to read.
pub(super) fn usual_seconds(world: &dyn World, length: SimTime, is_busy: bool) -> f64 {
    let seconds = length / latency(world) * FLIGHT_SECONDS;
    if is_busy { seconds.min(MAX_BUSY_SECONDS) } else { (seconds * HEARTBEAT_SHARE).min(MAX_QUIET_SECONDS) }
}

/// About how many seconds a lesson takes for somebody who reads and watches all of it.
pub fn seconds_of_lesson(scenario: &Run) -> f64 {
    if scenario.steps().iter().any(|step| step.show.as_ref().is_some_and(|show| show.contains("one-message"))) {
        return reading_of_lesson(scenario) + FOLLOWING_SECONDS;
    }

    // Many passages need less than their share, most of all those with hardly a message between servers.
    let used = if scenario.setup().spec().servers < 3 { 0.4 } else { 0.75 };
    reading_of_lesson(scenario) + passages(scenario) * passage_seconds(scenario) * used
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
pub(super) fn passage_seconds(scenario: &Run) -> f64 {
    (ALL_PASSAGES_SECONDS / passages(scenario)).clamp(PASSAGE_SECONDS.0, PASSAGE_SECONDS.1)
}
