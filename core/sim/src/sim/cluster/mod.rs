//! Joins network, clients and servers: passes each event and each command to the parts that it concerns.

mod connections;
mod events;
mod execute;
mod faults;
mod foreign_directory;
mod operation;
mod steady;
pub(super) mod upcoming;
mod validate;

use crate::sim::clients::{ClientDriver, Clients};
use crate::sim::command::{ClientId, OPERATOR};
use crate::sim::context::Context;
use crate::sim::disk::Media;
use crate::sim::net::Net;
use crate::sim::options::Options;
use crate::sim::servers::{ServerDriver, Servers};
use crate::sim::spec::WorldSpec;
use crate::sim::streams;
use crate::sim::view::Place;
use alloc::boxed::Box;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;

/// The network, the clients and the servers of a world. It carries out commands without knowing whether they come from
/// the user, a timed fault or a sweep.
#[derive(Clone)]
pub(super) struct Cluster {
    pub cx: Context,
    pub net: Net,
    pub clients: Clients,
    pub servers: Servers,
    /// The data directory that a restore of the operator's backup makes.
    backup: Option<Box<Media>>,
}

/// The part of a command that `Cluster::begin_command` leaves to its caller. `World::command` carries it out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FollowUp {
    BeginRandomFaults {
        seed: u64,
    },
    StopRandomFaults,
    /// Another cluster has to run, to make a data directory for the server at `index`.
    ForeignDirectory {
        index: usize,
        epoch: u16,
        writes: u8,
    },
}

impl Cluster {
    pub fn new(spec: WorldSpec, ids: &[ServerId]) -> Cluster {
        let root = Rng::new(spec.seed);
        let net = Net::new(&spec, root.fork(streams::NETWORK));
        let mut cx = Context::new(Options::new(spec), ids, root.fork(streams::CONTEXT));
        let servers = Servers::new(&mut cx, ids, &root);

        Cluster { cx, net, clients: Clients::default(), servers, backup: None }
    }

    /// The driver of the server at `index`.
    fn server_at(&mut self, index: usize) -> ServerDriver<'_> {
        self.servers.driver(&mut self.cx, &mut self.net, &mut self.clients, index)
    }

    fn server(&mut self, id: ServerId) -> Option<ServerDriver<'_>> {
        let index = self.servers.processes.index_of(id)?;
        Some(self.server_at(index))
    }

    /// The driver of a server that has not stopped since it scheduled an event in this `run`.
    fn server_in_run(&mut self, id: ServerId, run: u32) -> Option<ServerDriver<'_>> {
        let index = self.servers.processes.current_run(id, run)?;
        Some(self.server_at(index))
    }

    pub fn client(&mut self, id: ClientId) -> ClientDriver<'_> {
        self.clients.driver(&mut self.cx, &mut self.net, &self.servers.processes, id)
    }

    /// Derives the random generators of network, context and servers from `root`, so that the run continues
    /// differently.
    pub fn reseed(&mut self, root: &Rng) {
        self.net.rng = root.fork(streams::NETWORK);
        self.cx.rng = root.fork(streams::CONTEXT);
        for process in self.servers.processes.iter_mut() {
            process.rng = root.fork(streams::SERVERS + process.id.0.unsigned_abs());
        }
    }

    pub fn is_paused(&self, place: Place) -> bool {
        is_paused(&self.servers, &self.clients, place)
    }

    /// Whether the operator's last request may still change the members.
    pub fn is_reconfiguring(&self) -> bool {
        self.clients.open_requests(OPERATOR) > 0 || !self.servers.processes.is_agreed()
    }
}

fn is_paused(servers: &Servers, clients: &Clients, place: Place) -> bool {
    match place {
        Place::Server(id) => servers.processes.of(id).is_some_and(|process| process.paused),
        Place::Client(id) => clients.actors.get(&id).is_some_and(|actor| actor.paused),
    }
}
