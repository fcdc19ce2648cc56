//! The processes of all servers, and what can be told from them alone.

use super::{Process, Setup};
use crate::sim::command::{CommandError, MemberList};
use alloc::vec::Vec;
use core::ops::{Deref, DerefMut};
use zebu_protocol::config::Membership;
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::server::{Server, Unshared};
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::ServerState;
use zebu_protocol::zab::PeerState;

/// In the order of their ids. None is ever removed, so a position stays valid.
#[derive(Clone)]
pub(crate) struct Processes(Vec<Process>);

impl Processes {
    pub fn new(processes: Vec<Process>) -> Processes {
        Processes(processes)
    }

    pub fn push(&mut self, process: Process) {
        self.0.push(process);
    }

    pub fn of(&self, id: ServerId) -> Option<&Process> {
        self.0.iter().find(|process| process.id == id)
    }

    pub fn of_mut(&mut self, id: ServerId) -> Option<&mut Process> {
        self.0.iter_mut().find(|process| process.id == id)
    }

    /// The position of a server.
    pub fn index_of(&self, id: ServerId) -> Option<usize> {
        self.0.iter().position(|process| process.id == id)
    }

    pub fn current_run(&self, server: ServerId, run: u32) -> Option<usize> {
        self.index_of(server).filter(|i| self.0[*i].run == run && self.0[*i].is_running())
    }

    pub fn leading(&self) -> Option<(ServerId, &Server<Unshared>)> {
        let servers = self.0.iter().filter_map(|p| p.server.as_ref().map(|s| (p.id, s)));
        servers
            .filter(|(_, s)| s.service().serving().is_some_and(|s| s.role == ServerState::Leading))
            .max_by_key(|(_, s)| s.peer().epoch())
    }

    /// The last transaction for which the current leader has this server's acknowledgement.
    pub fn acked_by(&self, id: ServerId) -> Zxid {
        let outstanding = self.leading().map(|(_, s)| s.status().outstanding).unwrap_or_default();
        let acked = outstanding.iter().rev().find(|(_, by)| by.contains(&id));
        acked.map_or(Zxid::ZERO, |(zxid, _)| *zxid)
    }

    pub fn running_server(&self, id: ServerId) -> Option<&Server<Unshared>> {
        self.0[self.index_of(id)?].server.as_ref()
    }

    /// The `currentEpoch` on a server's disk.
    pub fn stored_epoch(&self, id: ServerId) -> Option<Epoch> {
        Some(self.0[self.index_of(id)?].disk.media.current)
    }

    pub fn awaits_call_back(&self, server: ServerId, peer: ServerId, dialled: Instant) -> bool {
        let conn = self.index_of(server).and_then(|index| self.0[index].election_conns.get(&peer));
        conn.is_some_and(|conn| conn.dialling && conn.dialled == dialled)
    }

    /// The peer that has not responded to an inquiry, if the server still waits for it.
    pub fn silent_peer(&self, server: ServerId, conn: u64, asked: Instant) -> Option<ServerId> {
        let process = &self.0[self.index_of(server)?];
        let (peer, current) = process.election_conns.iter().find(|(_, current)| current.conn == Some(conn))?;
        (current.heard < asked && !process.paused).then_some(*peer)
    }

    pub fn check_list(&self, list: &MemberList) -> Result<(), CommandError> {
        match list.ids().find(|id| self.index_of(*id).is_none()) {
            Some(server) => Err(CommandError::NoSuchServer { server, servers: self.0.len() }),
            None if list.voters.is_empty() => Err(CommandError::TooLittle { least: 1 }),
            None => Ok(()),
        }
    }

    /// Whether `to` listens on the ports that `from` has for it. A server that isn't listed has told its ports.
    pub fn knows_ports(&self, from: ServerId, to: ServerId) -> bool {
        let process = |id| self.index_of(id).map(|index| &self.0[index]);
        let address = |id| {
            let members: &Membership = process(id)?.server.as_ref()?.peer().members();
            members.in_force().find_map(|ensemble| ensemble.member(to)).map(|member| &member.address)
        };
        process(to).is_some_and(|process| process.setup != Setup::Standalone)
            && address(from).zip(address(to)).is_none_or(|(dialled, bound)| dialled == bound)
    }

    /// Whether a server has ever been in an epoch, according to its disk.
    pub fn has_history(&self, server: ServerId) -> bool {
        self.index_of(server).is_some_and(|index| self.0[index].disk.media.current > Epoch(0))
    }

    /// The state of a running server whose disk works and has all that it may have acknowledged.
    pub fn voting_state(&self, id: ServerId) -> Option<&PeerState> {
        let process = &self.0[self.index_of(id)?];
        let state = process.server.as_ref()?.peer().state();
        (self.is_complete(id) && !process.disk.hangs && !process.disk.media.foreign).then_some(state)
    }

    /// Whether a server's disk has everything that the server may have acknowledged. An empty one does if it was never
    /// wiped, and there is no transaction. With transactions, nobody can tell it from a wiped one.
    pub fn is_complete(&self, server: ServerId) -> bool {
        let Some(disk) = self.index_of(server).map(|index| &self.0[index].disk) else { return false };
        match DiskIntegrity::of_disk(disk.media.current, disk.media.last()) {
            DiskIntegrity::Intact => !disk.media.lost_data,
            DiskIntegrity::Empty => !disk.was_emptied() && self.0.iter().all(|other| !other.disk.has_had_data()),
            DiskIntegrity::Damaged { .. } | DiskIntegrity::Lost { .. } => false,
        }
    }
}

impl Deref for Processes {
    type Target = [Process];

    fn deref(&self) -> &[Process] {
        &self.0
    }
}

impl DerefMut for Processes {
    fn deref_mut(&mut self) -> &mut [Process] {
        &mut self.0
    }
}
