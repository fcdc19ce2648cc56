//! How playback differs during the student's turn in a puzzle.

use crate::history::timeline::{StepResult, Timeline};
use crate::puzzle::referee::Verdict;
use zebu_core::sim::trace::TraceEvent;

/// Simulated microseconds after an event with a caption, from which on the run only waits for a timeout.
const SETTLED: u64 = 40_000;

/// How much faster that wait is played.
const SPEED_UP: f64 = 12.0;

/// How much faster the run is played while a goal only has to last.
const SPEED_UP_WHILE_HOLDING: f64 = 4.0;

/// The seconds to the next event, if it usually takes `flow`.
pub(super) fn seconds(timeline: &Timeline, flow: f64) -> f64 {
    let Some(referee) = timeline.driver().referee() else { return flow };
    let (now, last) = (timeline.world().now(), timeline.history().caption_at(timeline.moment()));
    let is_settled = last.is_some_and(|entry| now.0.saturating_sub(entry.at.0) > SETTLED);
    let is_holding = referee.verdict == Verdict::Open && referee.progress(now).is_some();

    let seconds = if is_settled { flow / SPEED_UP } else { flow };
    if is_holding { seconds / SPEED_UP_WHILE_HOLDING } else { seconds }
}

/// Playback stops at a verdict, and when a request has succeeded, because the next move may be due then. A replay goes
/// on while it has moves left.
pub(super) fn stops(timeline: &Timeline, before: Option<Verdict>, happened: &StepResult) -> bool {
    let Some((before, now)) = before.zip(timeline.driver().verdict()) else { return false };
    match now {
        Verdict::Solved(_) => now != before,
        _ if timeline.has_commands_from_now() => false,
        Verdict::Missed(_) => now != before,
        Verdict::Open => happened.records.iter().any(|record| match &record.event {
            TraceEvent::Answered { client, error: None, .. } => {
                // A recipe sends its requests by itself, and the other protocols have one write.
                let view = timeline.world().view();
                view.clients
                    .iter()
                    .any(|known| known.id == *client && known.session.is_some() && known.recipe.is_none())
            }
            _ => false,
        }),
    }
}
