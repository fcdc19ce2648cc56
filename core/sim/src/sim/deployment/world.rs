//! Makes a world from a deployment: its servers get the deployment's members and timeouts, and its links get the
//! deployment's round trips.

use super::description::{Deployment, Location};
use super::validation::DeploymentError;
use crate::sim::World;
use crate::sim::spec::{Fidelity, FirstVote, Hazards, Span, WorldSpec};
use crate::sim::topology::{Distances, LinkEnd};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::config::{Config, Ensemble, LocalSessions};
use zebu_protocol::id::{Epoch, ServerId};

/// A real server closes an election connection that has had no acknowledgement for this long.
const ELECTION_KEEPALIVE_MS: u32 = 5000;

/// A deployment that has passed `validate`, with the members that this returned.
#[derive(Debug)]
pub(in crate::sim) struct Deployed {
    pub description: Deployment,
    pub ensemble: Ensemble,
    /// See [`Setup::with_curator_clients`](crate::scenario::Setup::with_curator_clients).
    pub has_curator_clients: bool,
}

impl Deployment {
    /// The options for [`World::deployed`]: those of a real server, with this deployment's timeouts.
    pub fn world_spec(&self, seed: u64) -> WorldSpec {
        let observers = self.servers.iter().filter(|server| server.observer).count();
        let latency = around(self.local_round_trip_us.div_ceil(2));
        WorldSpec {
            servers: (self.servers.len() - observers) as u32,
            observers: observers as u32,
            seed,
            latency,
            client_latency: latency,
            disk_sync: around(self.sync_us),
            tick_ms: self.timeouts.tick_ms,
            init_limit: self.timeouts.init_limit,
            sync_limit: self.timeouts.sync_limit,
            max_notification_ms: self.timeouts.max_notification_ms,
            session_ms: self.load.session_ms.cast_signed(),
            // TCP keeps trying for many minutes, so the servers' own timeouts come first.
            reset_after_ms: u32::MAX,
            hazards: Hazards { dead_after_ms: ELECTION_KEEPALIVE_MS, ..Hazards::default() },
            fidelity: Fidelity::Types,
            settles_early: true,
            first_vote: FirstVote::Present,
            history_from_disk: true,
            ..WorldSpec::default()
        }
    }

    /// The latency between each two nodes, and the timeouts for connecting. A node is a server, or all clients of a
    /// site.
    fn distances(&self) -> Distances {
        let servers = self.servers.iter().map(|server| (LinkEnd::Server(server.id), Location::Server(server.id)));
        let sites = (0..).map(LinkEnd::Clients).zip(self.sites.iter().map(|site| Location::Site(site.name.clone())));
        let nodes: Vec<(LinkEnd, Location)> = servers.chain(sites).collect();

        let mut one_way = BTreeMap::new();
        for (from, here) in &nodes {
            for (to, there) in &nodes {
                one_way.insert((*from, *to), around(self.round_trip_us(here, there).div_ceil(2)));
            }
        }

        Distances {
            one_way,
            server_dial_timeout: millis(self.timeouts.connect_ms),
            // As in Apache's client: the session timeout divided by the number of servers.
            client_dial_timeout: millis(self.granted_session_ms()) / self.servers.len() as u32,
        }
    }
}

impl Deployed {
    /// Puts those settings of the deployment into a server's `config` that a [`WorldSpec`] can't express.
    pub fn configure(&self, config: &mut Config) {
        let timeouts = &self.description.timeouts;
        let (min, max) = timeouts.session_limits_ms();
        config.ensemble = self.ensemble.clone();
        config.min_session_ms = min.cast_signed();
        config.max_session_ms = max.cast_signed();
        config.min_notification = millis(timeouts.min_notification_ms);
        config.observer_wait = millis(timeouts.observer_wait_ms);
        if self.description.read_only {
            config.service.read_only = true;
            config.service.local_sessions = LocalSessions::Upgrading;
        }
    }
}

impl World {
    /// A world at time 0 with the servers, sites and load of `deployment`. The load begins when the servers serve.
    ///
    /// `spec` is from [`Deployment::world_spec`], perhaps without a trace or with a broken rule.
    ///
    /// # Errors
    /// Like [`Deployment::validate`].
    pub fn deployed(deployment: &Deployment, spec: WorldSpec) -> Result<World, DeploymentError> {
        World::deployed_with(deployment, spec, true)
    }

    pub(crate) fn deployed_with(
        deployment: &Deployment,
        spec: WorldSpec,
        has_curator_clients: bool,
    ) -> Result<World, DeploymentError> {
        let ensemble = deployment.validate()?;
        let ids: Vec<ServerId> = ensemble.members().map(|(id, _)| id).collect();
        let mut world = World::with_servers(WorldSpec { reconfig: false, sweep: None, ..spec }, &ids);

        // The ensemble has run before, so each server is in epoch 1. If the deployment names a leader, only that server
        // is in epoch 2. Votes compare the epoch first, so it wins the first election.
        let latest = if deployment.leader.is_some() { Epoch(2) } else { Epoch(1) };
        for process in world.cluster.servers.processes.iter_mut() {
            process.disk.media.accepted = latest;
            process.disk.media.current = if deployment.leader == Some(process.id) { latest } else { Epoch(1) };
            process.counts_syncs = true;
            process.sync_time = deployment.server(process.id).and_then(|server| server.sync_us).map(around);
        }

        world.cluster.cx.checks.begins_with(ensemble.clone());
        world.cluster.net.topology.distances = Some(Arc::new(deployment.distances()));
        let deployed = Deployed { description: deployment.clone(), ensemble, has_curator_clients };
        world.cluster.cx.options.deployed = Some(Arc::new(deployed));
        world.cluster.clients.plan_load(&mut world.cluster.cx, deployment.load);
        Ok(world)
    }
}

/// The range from 10% below to 10% above `us` microseconds. Times are drawn from it, so that seeds differ.
fn around(us: u32) -> Span {
    let us = u64::from(us);
    Span { min_us: us - us / 10, max_us: us + us / 10 }
}

fn millis(ms: u32) -> Duration {
    Duration::from_millis(ms.into())
}
