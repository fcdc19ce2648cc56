//! Tells whether a timeout is still to come.

use crate::sim::cluster::Cluster;
use crate::sim::process::Process;
use crate::sim::view::Place;

impl Cluster {
    /// Whether each client reaches a server that serves, and each server that serves reaches the leader.
    pub fn is_everyone_connected(&self) -> bool {
        let Some(leader) = self.servers.processes.working_leader(&self.cx, &self.net) else { return false };
        let reaches = |a, b| !self.is_paused(a) && !self.net.is_cut(a, b) && !self.net.is_cut(b, a);
        let follows = |process: &Process| {
            process.server.as_ref().is_some_and(|server| server.peer().leader() == Some(leader))
                && reaches(Place::Server(process.id), Place::Server(leader))
        };
        let serving = || self.servers.processes.iter().filter(|process| process.serves());

        self.clients.measurements().is_none_or(|measurements| measurements.catch_up().is_some())
            && serving().all(|process| process.id == leader || follows(process))
            && self.clients.actors.iter().all(|(id, actor)| {
                actor.client.is_served()
                    && serving().any(|process| process.id == actor.home)
                    && reaches(Place::Client(*id), Place::Server(actor.home))
            })
    }
}
