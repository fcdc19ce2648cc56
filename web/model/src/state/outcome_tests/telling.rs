//! Each outcome is told once, when it is drawn, and the picture doesn't stand still while something is to come.

use super::viewer::{FRAMES_PER_SECOND, Shown, Viewer};
use crate::history::outcomes::OutcomeKind;
use crate::history::playback::outcome_captions;
use crate::state::State;
use crate::texts::{Key, Lang};
use std::mem::discriminant;
use std::ops::RangeInclusive;

const MAX_STILL_FRAMES: usize = 4 * FRAMES_PER_SECOND;

/// As powers of two: ×4 and above.
const HIGH_SPEEDS: [i8; 5] = [2, 3, 4, 5, 6];

/// More outcomes of one kind than a run has.
const MAX_COUNT: usize = 50;

#[test]
fn each_outcome_is_told_once_and_the_picture_moves_in_a_few_runs() {
    check_runs(1..=6);
}

#[test]
fn each_outcome_is_told_once_and_the_picture_moves_in_two_hundred_runs() {
    check_runs(1..=200);
}

#[test]
fn at_high_speed_each_outcome_is_in_the_summary() {
    let mut faults = Vec::new();
    for seed in 1..=10 {
        let speed = HIGH_SPEEDS[seed as usize % HIGH_SPEEDS.len()];
        let viewer = Viewer::watch(seed, language(seed), speed);
        faults.extend(unsummarised(&viewer).into_iter().map(|fault| format!("seed {seed}, {fault}")));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

fn language(seed: u64) -> Lang {
    if seed.is_multiple_of(3) { Lang::Zh } else { Lang::En }
}

fn check_runs(seeds: RangeInclusive<u64>) {
    let mut faults = Vec::new();
    for seed in seeds {
        let viewer = Viewer::watch(seed, language(seed), 0);
        let found = [untold(&viewer), retold(&viewer), standstills(&viewer.frames)].concat();
        faults.extend(found.into_iter().map(|fault| format!("seed {seed}, {fault}")));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

fn describe(frame: &Shown) -> String {
    format!("moment {}, under “{}” “{}”", frame.moment, frame.caption.text, frame.caption.why)
}

fn says(frame: &Shown, words: &str) -> bool {
    let has = |line: &str| line.to_lowercase().contains(&words.to_lowercase());
    has(&frame.caption.text) || has(&frame.caption.why)
}

/// The sentence of an outcome without and within a partition.
fn sentences(state: &State, outcome: &OutcomeKind) -> [String; 2] {
    [false, true]
        .map(|is_split| outcome_captions::caption(&state.texts, outcome, state.playback.quorum(), is_split).text)
}

fn has_sentence(frame: &Shown, sentences: &[String]) -> bool {
    sentences.iter().any(|sentence| says(frame, sentence))
}

/// Whether a frame has a summary that counts at least so many outcomes of this kind.
fn counts(state: &State, frame: &Shown, outcome: &OutcomeKind, least: usize) -> bool {
    let key = match outcome {
        OutcomeKind::Committed { .. } | OutcomeKind::Survived { .. } => Key::SummaryCommitted,
        OutcomeKind::Waits { .. } => Key::SummaryWaits,
        OutcomeKind::Discarded { .. } | OutcomeKind::NotCarriedOut { .. } => Key::SummaryNotCarriedOut,
        OutcomeKind::Answered { .. } => Key::SummaryAnswered,
        OutcomeKind::Elected { .. } => Key::SummaryElected,
        OutcomeKind::GaveUp { .. } => Key::SummaryGaveUp,
        OutcomeKind::NoMajority { .. } => Key::SummaryNoMajority,
        OutcomeKind::CaughtUp { .. } => Key::SummaryCaughtUp,
        OutcomeKind::WatchFired { .. } => Key::SummaryWatchFired,
        OutcomeKind::SessionExpired { .. } => Key::SummarySessionExpired,
    };
    (least..MAX_COUNT).any(|count| says(frame, &state.texts.fill(key, &[("n", &count)])))
}

fn count_alike(outcomes: &[&OutcomeKind], outcome: &OutcomeKind) -> usize {
    outcomes.iter().filter(|other| discriminant(**other) == discriminant(outcome)).count()
}

/// The outcomes that the caption leaves out in the frame that first draws them.
fn untold(Viewer { state, frames, .. }: &Viewer) -> Vec<String> {
    let mut faults = Vec::new();
    // Those without a sentence under the present caption. Its summary has to count them all.
    let mut passed: Vec<&OutcomeKind> = Vec::new();

    for (index, frame) in frames.iter().enumerate() {
        let before = &frames[index.saturating_sub(1)];
        let earlier = passed.clone();
        if frame.caption != before.caption || frame.follows_action {
            passed.clear();
        }

        for outcome in frame.outcomes.iter().filter(|outcome| !has_sentence(frame, &sentences(state, outcome))) {
            // The last outcome of a fast forward can share its frame with the next headline.
            let ends_summary = counts(state, before, outcome, count_alike(&earlier, outcome) + 1);
            if ends_summary && frame.caption != before.caption {
                continue;
            }

            passed.push(outcome);
            if !counts(state, frame, outcome, count_alike(&passed, outcome)) {
                faults.push(format!("{}: not told: {outcome:?}", describe(frame)));
            }
        }
    }
    faults
}

fn unsummarised(Viewer { state, frames, .. }: &Viewer) -> Vec<String> {
    let mut faults = Vec::new();
    for frame in frames {
        let new: Vec<&OutcomeKind> = frame.outcomes.iter().collect();
        for outcome in new.iter().filter(|outcome| !counts(state, frame, outcome, count_alike(&new, outcome))) {
            faults.push(format!("{}: not counted: {outcome:?}", describe(frame)));
        }
    }
    faults
}

/// The sentences of outcomes that appear in another frame than an outcome for them.
fn retold(Viewer { state, frames, .. }: &Viewer) -> Vec<String> {
    // That no voter runs is an outcome and a situation, in the same words.
    let situation = state.texts.t(Key::SituationAllStopped);
    let of_frame = |frame: &Shown| -> Vec<String> {
        frame.outcomes.iter().flat_map(|outcome| sentences(state, outcome)).collect()
    };
    let mut all: Vec<String> = frames.iter().flat_map(of_frame).filter(|sentence| *sentence != situation).collect();
    all.sort();
    all.dedup();

    let mut faults = Vec::new();
    for (before, frame) in frames.iter().zip(&frames[1..]).filter(|(before, frame)| before.caption != frame.caption) {
        let due = of_frame(frame);
        for sentence in all.iter().filter(|sentence| says(frame, sentence) && !says(before, sentence)) {
            if !due.contains(sentence) {
                faults.push(format!("{}: told out of its time: {sentence}", describe(frame)));
            }
        }
    }
    faults
}

/// The times in which nothing changes for too long, although a wave follows without anybody's action.
///
/// It leaves out the rest of the drawing, in which the timers of heartbeats would hide a standstill.
fn standstills(frames: &[Shown]) -> Vec<String> {
    let is_same = |a: &Shown, b: &Shown| {
        !b.follows_action && a.caption == b.caption && a.countdown == b.countdown && a.messages == b.messages
    };

    let mut faults = Vec::new();
    let mut start = 0;
    for still in frames.chunk_by(is_same) {
        let mut later = frames[start + 1..].iter().take_while(|frame| !frame.follows_action);
        if still.len() > MAX_STILL_FRAMES && later.any(|frame| frame.has_new_wave) {
            faults.push(format!("{}: still for {} frames", describe(&still[0]), still.len()));
        }
        start += still.len();
    }
    faults
}
