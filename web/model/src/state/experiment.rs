//! Runs of deployments.

use crate::history::load::is_routine_message;
use crate::history::run_until::{Goal, RunUntil};
use crate::route::{FURTHEST, shorten, take_option};
use crate::settings::new_world;
use crate::sharing::experiment;
use crate::state::{PendingRun, Return, State};
use crate::texts::{Key, deployments};
use zebu_core::edition::Edition;
use zebu_core::explore::Experiment;
use zebu_core::scenario::Extras;
use zebu_core::sim::deployment::Deployment;
use zebu_core::sim::timed_fault::{FaultCommand, TimedFault};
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
    /// The deployment that runs.
    pub fn deployment(&self) -> Option<&Deployment> {
        self.timeline.world().simulation()?.deployment()
    }

    pub(super) fn open_experiment(&mut self, hash: &str) {
        let (hash, step) = take_option(hash, "step");
        let (hash, paused) = take_option(&hash, "paused");
        let step = step.map(|text| text.parse().ok().filter(|step| *step <= FURTHEST).ok_or(text)).transpose();

        match (experiment::parse_with_edition(&hash), step) {
            (Ok((experiment, edition)), Ok(step)) => self.begin_experiment(experiment, edition, step),
            (Err(what), _) | (_, Err(what)) => {
                self.begin(new_world(), None);
                self.notify(Key::ErrorLink, vec![("what", shorten(what))]);
            }
        }
        if paused.is_some() {
            self.start_servers();
            self.pause();
        }
    }

    fn begin_experiment(&mut self, experiment: Experiment, edition: Edition, step: Option<u64>) {
        let Experiment { deployment, seed, faults } = experiment.clone();
        let spec = deployment.world_spec(seed);
        match Extras::deployed(deployment) {
            Ok(extras) => self.begin_with(spec, extras.in_edition(edition), None),
            Err(error) => {
                self.begin(new_world(), None);
                return self
                    .notify(Key::TimedRefusedDeployment, vec![("why", deployments::refusal(&self.texts, &error))]);
            }
        }

        let opens_ms = faults.iter().map(|fault| fault.after_ms.saturating_sub(LEAD_MS)).min();
        if !self.plan(faults) {
            return;
        }
        match (opens_ms, step) {
            (Some(ms), _) => {
                let returns_to = step.map_or(Return::Instant(Instant(u64::from(ms) * 1000)), Return::Moment);
                let run_until = RunUntil::new(Goal::Passed(experiment.end()), &self.timeline).at_most(COMPUTED_MOVES);
                self.start(PendingRun { run_until, digest: None, returns_to: Some(returns_to) });
            }
            (None, Some(step)) => self.until(Goal::Moment(step)),
            (None, None) => {}
        }
    }

    /// Injects faults up to the first that is refused. Returns whether all were accepted.
    pub(super) fn plan(&mut self, faults: Vec<TimedFault>) -> bool {
        faults.into_iter().all(|fault| self.fault_command(FaultCommand::Inject(fault)))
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
            self.in_flight.retain(|flight| !flight.heartbeat && !is_routine_message(&flight.kind));
        }
    }
}
