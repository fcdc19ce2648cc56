//! Runs of deployments.

use crate::history::load::is_routine_message;
use crate::history::run_until::{Goal, RunUntil};
use crate::route::FURTHEST;
use crate::state::State;
use crate::state::time_travel::{PendingRun, Return};
use crate::texts::{Key, deployments};
use zebu_core::edition::Edition;
use zebu_core::explore::ExperimentSpec;
use zebu_core::sim::deployment::Deployment;
use zebu_core::sim::timed_fault::{FaultChange, FaultSpec};
use zebu_core::time::Instant;

/// An experiment opens so long before its first fault.
const LEAD_MS: u32 = 1000;

/// The most moves that are computed ahead. That leaves room to go on before the run is too long for a link.
const COMPUTED_MOVES: u64 = FURTHEST * 3 / 4;

/// The most moves that are made at once to get to the beginning of the load.
const START_MOVES: u64 = 2000;

/// Up to this speed, as a power of two, the messages of the load can be followed.
const SLOW_MOTION: i8 = -4;

impl State {
    pub fn deployment(&self) -> Option<&Deployment> {
        self.timeline.world().simulation()?.deployment()
    }

    pub(super) fn begin_experiment(
        &mut self,
        experiment: ExperimentSpec,
        edition: Edition,
        step: Option<u64>,
        paused: bool,
    ) {
        match experiment.clone().into_run() {
            Ok(run) => self.begin(run.setup().clone().in_edition(edition), None),
            Err(error) => {
                self.begin_free();
                return self
                    .notify(Key::TimedRefusedDeployment, vec![("why", deployments::refusal(&self.texts, &error))]);
            }
        }

        self.compute_ahead(&experiment, step);
        if paused {
            self.start_servers();
            self.pause();
        }
    }

    /// Plays the whole experiment, so that the charts show what lies ahead, and goes back to before its first fault.
    fn compute_ahead(&mut self, experiment: &ExperimentSpec, step: Option<u64>) {
        let faults = experiment.faults.clone();
        let opens_ms = faults.iter().map(|fault| fault.after_ms.saturating_sub(LEAD_MS)).min();
        if !self.plan(faults) {
            return;
        }
        match (opens_ms, step) {
            (Some(ms), _) => {
                let returns_to = step.map_or(Return::Instant(Instant(u64::from(ms) * 1000)), Return::Moment);
                let run_until = RunUntil::new(Goal::Passed(experiment.end()), &self.timeline).at_most(COMPUTED_MOVES);
                self.start(PendingRun { run_until, saved: None, returns_to: Some(returns_to) });
            }
            (None, Some(step)) => self.until(Goal::Moment(step)),
            (None, None) => {}
        }
    }

    /// Injects faults up to the first that is refused. Returns whether all were accepted.
    pub(super) fn plan(&mut self, faults: Vec<FaultSpec>) -> bool {
        faults.into_iter().all(|fault| self.fault_command(FaultChange::Inject(fault)))
    }

    /// A deployment has run before, so its first election is of no interest.
    pub(super) fn start_load(&mut self) {
        while self.deployment().is_some()
            && self.timeline.world().simulation().is_some_and(|world| world.measurements().is_none())
            && self.timeline.moment() < START_MOVES
            && self.timeline.step().is_some()
        {}
    }

    /// In real time, a message takes less than a frame, and those of the load would only flicker.
    pub(super) fn hide_routine_messages(&mut self) {
        if self.deployment().is_some() && self.player.is_playing() && self.player.speed() > SLOW_MOTION {
            self.in_flight.retain(|flight| !flight.message.is_heartbeat && !is_routine_message(flight.message.kind));
        }
    }
}
