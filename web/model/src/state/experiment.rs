//! Runs of deployments.

use crate::history::run_until::{Goal, RunUntil};
use crate::history::timeline::Timeline;
use crate::route::FURTHEST;
use crate::state::time_travel::{PendingRun, Return};
use zebu_core::explore::ExperimentSpec;
use zebu_core::time::Instant;

/// An experiment opens so long before its first fault.
const LEAD_MS: u32 = 1000;

/// The most moves that are computed ahead. That leaves room to go on before the run is too long for a link.
const COMPUTED_MOVES: u64 = FURTHEST * 3 / 4;

/// Plays the whole experiment, so that the charts show what lies ahead, and goes back to before its first fault.
/// Without faults it only goes to `step`.
pub(super) fn run_ahead(experiment: &ExperimentSpec, step: Option<u64>, timeline: &Timeline) -> Option<PendingRun> {
    let Some(ms) = experiment.faults.iter().map(|fault| fault.after_ms.saturating_sub(LEAD_MS)).min() else {
        let run_until = RunUntil::new(Goal::Moment(step?), timeline);
        return Some(PendingRun { run_until, saved: None, returns_to: None });
    };

    let returns_to = step.map_or(Return::Instant(Instant(u64::from(ms) * 1000)), Return::Moment);
    let run_until = RunUntil::new(Goal::Passed(experiment.end()), timeline).at_most(COMPUTED_MOVES);
    Some(PendingRun { run_until, saved: None, returns_to: Some(returns_to) })
}
