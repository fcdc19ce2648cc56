//! One run of a deployment with planned faults.

use super::timing::Timing;
use super::trial::{Trial, TrialOutcome};
use crate::scenario::{Run, RunAction, Setup};
use crate::sim::deployment::{Deployment, DeploymentError};
use crate::sim::timed_fault::{FaultSpec, TimedFaultError};
use crate::sim::{World, WorldSpec};
use alloc::vec::Vec;
use core::fmt;
use serde::{Deserialize, Serialize};
use zebu_protocol::time::Instant;

/// Everything that determines a run of a deployment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct ExperimentSpec {
    /// What runs.
    pub deployment: Deployment,
    /// The seed of all random numbers.
    pub seed: u64,
    /// They are injected at time 0, in this order.
    pub faults: Vec<FaultSpec>,
    /// See [`Setup::with_curator_clients`]. Only experiments that earlier releases have saved don't have them.
    #[serde(default)]
    pub has_curator_clients: bool,
}

/// Why an experiment can't run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ExperimentError {
    /// The deployment is invalid.
    Deployment(DeploymentError),
    /// A fault is invalid.
    Fault(TimedFaultError),
}

impl ExperimentSpec {
    /// An experiment. It may be invalid.
    pub fn new(deployment: Deployment, seed: u64, faults: Vec<FaultSpec>) -> ExperimentSpec {
        ExperimentSpec { deployment, seed, faults, has_curator_clients: true }
    }

    /// The same as a run. Its steps only inject the faults.
    ///
    /// # Errors
    /// The deployment is invalid.
    pub fn into_run(self) -> Result<Run, DeploymentError> {
        let setup = Setup::new(WorldSpec { seed: self.seed, ..WorldSpec::default() })
            .with_curator_clients(self.has_curator_clients)
            .with_deployment(self.deployment)?;
        Ok(Run::new(setup).with_steps(self.faults.into_iter().map(|fault| RunAction::Inject(fault).into()).collect()))
    }

    /// Its world at time 0, without a trace.
    ///
    /// # Errors
    /// The deployment or a fault is invalid.
    pub fn world(&self) -> Result<World, ExperimentError> {
        self.world_with(false)
    }

    fn world_with(&self, keep_clients: bool) -> Result<World, ExperimentError> {
        let mut spec = WorldSpec { trace: false, ..self.deployment.world_spec(self.seed) };
        spec.service.keep_clients = keep_clients;
        let mut world = World::deployed_with(&self.deployment, spec, self.has_curator_clients)
            .map_err(ExperimentError::Deployment)?;
        for fault in &self.faults {
            world.add_fault(fault).map_err(ExperimentError::Fault)?;
        }
        Ok(world)
    }

    /// When all timeouts have passed that its faults can cause.
    pub fn end(&self) -> Instant {
        Instant(self.timing().end().saturating_mul(1000))
    }

    /// Runs it to its [end](ExperimentSpec::end).
    ///
    /// # Errors
    /// The deployment or a fault is invalid.
    pub fn outcome(&self) -> Result<TrialOutcome, ExperimentError> {
        self.trial().map(Trial::run_to_end)
    }

    pub(super) fn trial(&self) -> Result<Trial, ExperimentError> {
        Ok(Trial::new(self.world()?, self.world_with(true)?, self.timing()))
    }

    fn timing(&self) -> Timing {
        Timing::new(&self.deployment, &self.faults)
    }
}

impl fmt::Display for ExperimentError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ExperimentError::Deployment(error) => error.fmt(f),
            ExperimentError::Fault(error) => error.fmt(f),
        }
    }
}
impl core::error::Error for ExperimentError {}
