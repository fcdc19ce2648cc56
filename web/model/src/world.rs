//! What the lab needs to know about the ensemble that it shows, simulated or real.

use zebu_core::compare::AnyWorld;
use zebu_core::config::Ensemble;
use zebu_core::id::ServerId;
use zebu_core::sim::fault::ActiveFaults;
use zebu_core::sim::load::Obstacle;
use zebu_core::sim::trace::TraceRecord;
use zebu_core::sim::view::TransactionCache;
use zebu_core::sim::view::Upcoming;
use zebu_core::sim::view::data::WatchDetails;
use zebu_core::sim::view::{Flight, WorldView};
use zebu_core::sim::{self, WorldSpec};
use zebu_core::stream::Mirror;
use zebu_core::time::Instant;
use zebu_core::tree::Tree;

/// An ensemble at one moment. The methods are described at [`AnyWorld`].
pub trait World {
    fn spec(&self) -> &WorldSpec;
    fn now(&self) -> Instant;
    fn next_event_time(&self) -> Option<Instant>;
    fn observable_digest(&self) -> u64;
    fn leader(&self) -> Option<ServerId>;
    fn view_with(&self, flights: Vec<Flight>, cache: &mut TransactionCache) -> WorldView;
    fn flights_from(&self, known: Vec<Flight>) -> Vec<Flight>;
    /// The znodes of a server, while it runs.
    fn tree(&self, server: ServerId) -> Option<&Tree>;
    /// The watches of a server's clients on a path. Real servers don't report theirs.
    fn watches(&self, _server: ServerId, _path: &str) -> Vec<WatchDetails> {
        Vec::new()
    }
    /// The number of znodes in all servers together.
    fn znode_count(&self) -> usize;

    /// The simulation, if it is one of ZooKeeper's protocol.
    fn simulation(&self) -> Option<&sim::World> {
        None
    }
    /// The members, if groups and weights decide what a quorum is.
    fn weighted_members(&self) -> Option<Ensemble> {
        let world = self.simulation()?;
        world.deployment()?.servers.iter().any(|server| server.group.is_some()).then(|| world.members().committed)
    }
    /// Why the writes of a deployment's load fail, while they do.
    fn obstacle(&self) -> Option<Obstacle> {
        self.simulation().filter(|world| world.measurements().is_some())?.obstacle()
    }
    fn flights(&self) -> Vec<Flight> {
        self.flights_from(Vec::new())
    }
    fn view(&self) -> WorldView {
        self.view_with(self.flights(), &mut TransactionCache::default())
    }
    fn violated(&self) -> Option<(&'static str, &str)> {
        None
    }
    fn upcoming(&self, _most: usize) -> Vec<Upcoming> {
        Vec::new()
    }
    fn active_faults(&self) -> ActiveFaults {
        ActiveFaults::default()
    }
    /// Only for tests, because it needs the debug texts of the whole core.
    #[cfg(test)]
    fn digest(&self) -> u64 {
        self.observable_digest()
    }
}

/// A real ensemble. It moves on by the steps that its servers have reported.
pub trait RealWorld: World {
    /// Goes to the next step, and returns whether it is of little interest. `None` if there is no next step yet.
    fn advance(&mut self) -> Option<bool>;
    /// What happened since this was last called.
    fn trace(&mut self) -> Vec<TraceRecord>;
    /// What the servers have reported up to now.
    fn mirror(&self) -> &Mirror;
    /// A checkpoint.
    fn copy(&self) -> Box<dyn RealWorld>;
}

impl Clone for Box<dyn RealWorld> {
    fn clone(&self) -> Self {
        self.copy()
    }
}

impl World for AnyWorld {
    fn simulation(&self) -> Option<&sim::World> {
        self.zookeeper()
    }
    fn spec(&self) -> &WorldSpec {
        self.spec()
    }
    fn now(&self) -> Instant {
        self.now()
    }
    fn next_event_time(&self) -> Option<Instant> {
        self.next_event_time()
    }
    fn observable_digest(&self) -> u64 {
        self.observable_digest()
    }
    fn leader(&self) -> Option<ServerId> {
        self.leader()
    }
    fn view_with(&self, flights: Vec<Flight>, cache: &mut TransactionCache) -> WorldView {
        self.view_with(flights, cache)
    }
    fn flights_from(&self, known: Vec<Flight>) -> Vec<Flight> {
        self.flights_from(&known)
    }
    fn tree(&self, server: ServerId) -> Option<&Tree> {
        self.zookeeper()?.tree(server)
    }
    fn watches(&self, server: ServerId, path: &str) -> Vec<WatchDetails> {
        self.zookeeper().map_or_default(|world| world.watches(server, path))
    }
    fn znode_count(&self) -> usize {
        self.zookeeper().map_or(0, |world| world.znode_count())
    }
    fn violated(&self) -> Option<(&'static str, &str)> {
        self.violated()
    }
    fn upcoming(&self, most: usize) -> Vec<Upcoming> {
        self.upcoming(most)
    }
    fn active_faults(&self) -> ActiveFaults {
        self.active_faults()
    }
    #[cfg(test)]
    fn digest(&self) -> u64 {
        self.digest()
    }
}
