//! What a run begins with.

use crate::compare::AnyWorld;
use crate::sim::deployment::{Deployment, DeploymentError};
use crate::sim::initial_state::{InitialState, InitialStateError};
use crate::sim::options::ClientReach;
use crate::sim::{PublishedBug, World, WorldSpec};
use alloc::boxed::Box;
use alloc::sync::Arc;

/// Everything that determines a world at time 0.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Setup {
    spec: WorldSpec,
    /// It is valid.
    deployment: Option<Arc<Deployment>>,
    /// It was valid for the options when it was set.
    initial_state: Option<Arc<InitialState>>,
    client_reach: ClientReach,
    has_curator_clients: bool,
    bug: Option<PublishedBug>,
}

impl Setup {
    /// A world with these options.
    pub fn new(spec: WorldSpec) -> Setup {
        Setup { spec, ..Setup::default() }
    }

    /// The same with a deployment, which decides all options but the seed, the broken rule and the trace.
    ///
    /// # Errors
    /// Like [`Deployment::validate`].
    pub fn with_deployment(self, deployment: Deployment) -> Result<Setup, DeploymentError> {
        deployment.validate()?;
        let spec = self.spec.clone();
        Ok(Setup { deployment: Some(Arc::new(deployment)), ..self }.with_spec(spec))
    }

    /// The same with this content on the disks.
    ///
    /// # Errors
    /// Like [`InitialState::validate`]. A deployment can't have one.
    pub fn with_initial_state(self, state: InitialState) -> Result<Setup, InitialStateError> {
        if self.deployment.is_some() {
            return Err(InitialStateError::Unsupported);
        }

        state.validate(&self.spec)?;
        Ok(Setup { initial_state: Some(Arc::new(state)), ..self })
    }

    /// The same with other options, as far as its deployment doesn't decide them.
    #[must_use]
    pub fn with_spec(self, spec: WorldSpec) -> Setup {
        let spec = match self.deployment() {
            Some(deployment) => {
                WorldSpec { broken: spec.broken, trace: spec.trace, ..deployment.world_spec(spec.seed) }
            }
            None => spec,
        };
        Setup { spec, ..self }
    }

    /// The same with another seed.
    #[must_use]
    pub fn with_seed(self, seed: u64) -> Setup {
        let spec = WorldSpec { seed, ..self.spec.clone() };
        self.with_spec(spec)
    }

    /// The same with a bug in all servers, if they run ZooKeeper's protocol.
    #[must_use]
    pub fn with_bug(self, bug: Option<PublishedBug>) -> Setup {
        Setup { bug, ..self }
    }

    /// The same with clients that stay on their side of a partition, or that reach every server.
    #[must_use]
    pub fn with_staying_clients(self, clients_stay: bool) -> Setup {
        Setup { client_reach: if clients_stay { ClientReach::Linked } else { ClientReach::All }, ..self }
    }

    /// Like [`Setup::with_staying_clients`], but also if a stopped server has links to both sides.
    #[must_use]
    pub fn with_clients_on_islands(self) -> Setup {
        Setup { client_reach: ClientReach::Island, ..self }
    }

    /// The same with a deployment whose clients behave as Apache Curator's do, or not. Those ping while a request
    /// waits, and give up their session after a session timeout without a connection. Reports have them.
    #[must_use]
    pub fn with_curator_clients(self, has_curator_clients: bool) -> Setup {
        Setup { has_curator_clients, ..self }
    }

    /// The options in effect.
    pub fn spec(&self) -> &WorldSpec {
        &self.spec
    }

    /// The deployment that runs.
    pub fn deployment(&self) -> Option<&Deployment> {
        self.deployment.as_deref()
    }

    /// What the disks contain at first, unless they are empty.
    pub fn initial_state(&self) -> Option<&InitialState> {
        self.initial_state.as_deref()
    }

    /// Whether a client that loses its server tries only those that aren't cut off from that one.
    pub fn clients_stay(&self) -> bool {
        self.client_reach != ClientReach::All
    }

    /// Whether they do so by the rule of [`Setup::with_clients_on_islands`].
    pub fn has_clients_on_islands(&self) -> bool {
        self.client_reach == ClientReach::Island
    }

    /// See [`Setup::with_curator_clients`].
    pub fn has_curator_clients(&self) -> bool {
        self.has_curator_clients
    }

    /// The bug that all servers have.
    pub fn bug(&self) -> Option<PublishedBug> {
        self.bug
    }

    /// The world at time 0.
    pub fn world(&self) -> AnyWorld {
        let mut world = self.world_with_empty_disks();
        // Other options may have been set after it.
        match (&mut world, self.initial_state().filter(|state| state.validate(&self.spec).is_ok())) {
            (AnyWorld::ZooKeeper(world), Some(state)) => world.begin_with(state),
            (AnyWorld::Compared(world), Some(state)) => world.begin_with(state),
            (_, None) => {}
        }
        world
    }

    fn world_with_empty_disks(&self) -> AnyWorld {
        let spec = self.spec.clone();
        let mut world = match self.deployment() {
            Some(deployment) => {
                World::deployed_with(deployment, spec, self.has_curator_clients).expect("the deployment was validated")
            }
            None if spec.protocol.is_zookeeper() => World::new(spec),
            None => return AnyWorld::new(spec),
        };
        world.set_client_reach(self.client_reach);
        AnyWorld::ZooKeeper(Box::new(world.with_bug(self.bug)))
    }
}
