//! A local ensemble whose members can be stopped and restarted.

use super::error::Error;
use super::free_port::FreePort;
use super::server::{Server, wait_for};
use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use tempfile::TempDir;

/// Servers on free ports of 127.0.0.1, with ids from 1. Dropping it stops them and deletes their data.
#[derive(Debug)]
#[must_use = "the servers stop when the ensemble is dropped"]
pub struct Ensemble {
    members: Vec<Member>,
}

impl Ensemble {
    /// The addresses for clients, separated by commas, as every ZooKeeper client takes them.
    pub fn connect_string(&self) -> String {
        self.addresses().iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(",")
    }

    /// The addresses for clients, in the order of the ids. Stopped servers are included.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        self.members.iter().map(|member| member.client.address()).collect()
    }

    /// The address of one server for clients.
    pub fn address(&self, id: usize) -> Result<SocketAddr, Error> {
        Ok(self.members[self.index(id)?].client.address())
    }

    /// Whether a server has not been stopped.
    pub fn is_running(&self, id: usize) -> Result<bool, Error> {
        Ok(self.members[self.index(id)?].server.is_some())
    }

    /// Waits until all running servers serve clients under one leader, for at most a minute. Returns the leader's id.
    ///
    /// If the running servers are no quorum, the result is [`Error::NoQuorum`] at once.
    pub fn wait_for_leader(&mut self) -> Result<usize, Error> {
        wait_for(|| {
            self.members.iter_mut().try_for_each(Member::check)?;
            if self.has_quorum() { Ok(self.agreed_leader()) } else { Err(Error::NoQuorum) }
        })
    }

    /// Stops a server, unless it is stopped. It keeps its data and its address. This doesn't wait for an election.
    pub fn stop(&mut self, id: usize) -> Result<(), Error> {
        let index = self.index(id)?;
        self.members[index].server.take().map_or(Ok(()), Server::stop)
    }

    /// Starts a server again, after stopping it if it runs. If a quorum runs then, this waits for a leader.
    pub fn restart(&mut self, id: usize) -> Result<(), Error> {
        let index = self.index(id)?;
        self.stop(id)?;
        self.members[index].start()?;

        if self.has_quorum() {
            self.wait_for_leader()?;
        }
        Ok(())
    }

    pub(super) fn launch(mut members: Vec<Member>) -> Result<Ensemble, Error> {
        members.iter_mut().try_for_each(Member::start)?;

        let mut ensemble = Ensemble { members };
        ensemble.wait_for_leader()?;
        Ok(ensemble)
    }

    fn index(&self, id: usize) -> Result<usize, Error> {
        let size = self.members.len();
        id.checked_sub(1).filter(|index| *index < size).ok_or(Error::UnknownServer { id, size })
    }

    fn running(&self) -> impl Iterator<Item = &Server> {
        self.members.iter().filter_map(|member| member.server.as_ref())
    }

    fn has_quorum(&self) -> bool {
        let ids = self.running().map(|server| server.context.cfg.id).collect();
        self.running().any(|server| server.context.members.lock().has_quorum(&ids))
    }

    fn agreed_leader(&self) -> Option<usize> {
        let views =
            self.running().map(|server| server.context.serving().map(|serving| (serving.leader, serving.epoch)));
        let mut views = views.collect::<Option<BTreeSet<_>>>()?;
        let (leader, _) = views.pop_first().filter(|_| views.is_empty())?;

        // The followers of a leader that has just stopped still name it.
        self.running().find(|server| server.context.cfg.id == leader)?;
        usize::try_from(leader.0).ok()
    }
}

/// A server with all that it keeps over a restart.
#[derive(Debug)]
pub(super) struct Member {
    /// The first field, so that it stops before its ports and files are given up.
    server: Option<Server>,
    pub client: FreePort,
    pub quorum: FreePort,
    pub election: FreePort,
    pub folder: TempDir,
}

impl Member {
    pub fn new() -> io::Result<Member> {
        let (client, quorum, election) = (FreePort::find()?, FreePort::find()?, FreePort::find()?);
        Ok(Member { server: None, client, quorum, election, folder: TempDir::with_prefix("zebu-")? })
    }

    fn start(&mut self) -> Result<(), Error> {
        self.server = Some(Server::start(self.folder.path().join("zoo.cfg"))?);
        Ok(())
    }

    /// Reports a failure once. The server then counts as stopped.
    fn check(&mut self) -> Result<(), Error> {
        self.server.as_mut().map_or(Ok(()), Server::check).inspect_err(|_| self.server = None)
    }
}
