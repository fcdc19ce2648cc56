//! The parts of a run that [`Scenario`](super::Scenario) and [`WorldSpec`] have no field for.

use crate::compare::AnyWorld;
use crate::sim::deployment::{Deployment, DeploymentError};
use crate::sim::timed_fault::FaultCommand;
use crate::sim::{PublishedBug, World, WorldSpec};
use alloc::boxed::Box;
use alloc::sync::Arc;
use alloc::vec::Vec;
use zebu_protocol::edition::Edition;

/// What determines a run besides its options and its steps.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Extras {
    /// It is valid.
    deployment: Option<Arc<Deployment>>,
    /// The steps about timed faults, by rising index. The scenario has a step of 0 events in the place of each.
    pub fault_steps: Vec<(usize, FaultCommand)>,
    /// A bug that all servers have, if they run ZooKeeper's protocol.
    pub bug: Option<PublishedBug>,
    /// The rules with which the run was made.
    pub edition: Edition,
}

impl Extras {
    /// Those of a run of a deployment.
    ///
    /// # Errors
    /// Like [`Deployment::validate`].
    pub fn deployed(deployment: Deployment) -> Result<Extras, DeploymentError> {
        deployment.validate()?;
        Ok(Extras { deployment: Some(Arc::new(deployment)), ..Extras::default() })
    }

    /// Those of a run that has nothing else than this bug, if any.
    pub fn with_bug(bug: Option<PublishedBug>) -> Extras {
        Extras { bug, ..Extras::default() }
    }

    /// The same, with the rules of another edition.
    #[must_use]
    pub fn in_edition(self, edition: Edition) -> Extras {
        Extras { edition, ..self }
    }

    /// The deployment that runs.
    pub fn deployment(&self) -> Option<&Deployment> {
        self.deployment.as_deref()
    }

    /// What the step with this index does, if it is about a timed fault.
    pub fn fault_step(&self, index: usize) -> Option<&FaultCommand> {
        let found = self.fault_steps.binary_search_by_key(&index, |(step, _)| *step).ok()?;
        Some(&self.fault_steps[found].1)
    }

    /// The options in effect. A deployment decides all but the seed, the broken rule and the trace.
    pub fn spec(&self, spec: WorldSpec) -> WorldSpec {
        let Some(deployment) = self.deployment() else { return spec };
        WorldSpec { broken: spec.broken, trace: spec.trace, ..deployment.world_spec(spec.seed) }
    }

    /// The world at time 0.
    pub fn world(&self, spec: WorldSpec) -> AnyWorld {
        let world = match self.deployment() {
            Some(deployment) => {
                World::deployed_in(deployment, self.spec(spec), self.edition).expect("the deployment was validated")
            }
            None if spec.protocol.is_zookeeper() => World::in_edition(spec, self.edition),
            None => return AnyWorld::new(spec),
        };
        AnyWorld::ZooKeeper(Box::new(world.with_bug(self.bug)))
    }
}
