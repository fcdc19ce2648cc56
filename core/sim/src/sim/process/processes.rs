//! The list of all servers' processes, with lookups and with the questions that need neither network nor clients.

use super::{Process, ServerSetup};
use crate::sim::command::{CommandError, MemberList};
use alloc::vec::Vec;
use core::ops::{Deref, DerefMut};
use zebu_protocol::config::Member;
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::server::{Server, Unshared};
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::ServerState;
use zebu_protocol::zab::PeerState;

/// The processes of all servers, in the order of their ids. None is ever removed, so an index stays valid.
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

    /// The position of a server, if it has neither stopped nor restarted since `Process::run` had this value.
    pub fn current_run(&self, server: ServerId, run: u32) -> Option<usize> {
        self.0.iter().position(|process| process.id == server && process.run == run && process.is_running())
    }

    /// The established leader of the highest epoch that serves.
    pub fn leading(&self) -> Option<(ServerId, &Server<Unshared>)> {
        let servers = self.0.iter().filter_map(|process| Some((process.id, process.server.as_ref()?)));
        servers
            .filter(|(_, server)| {
                server.service().serving().is_some_and(|serving| serving.role == ServerState::Leading)
            })
            .max_by_key(|(_, server)| server.peer().epoch())
    }

    /// The last uncommitted proposal for which the current leader has this server's acknowledgement; zero if there is
    /// none.
    pub fn acked_by(&self, id: ServerId) -> Zxid {
        let Some((_, leader)) = self.leading() else { return Zxid::ZERO };
        let outstanding = leader.status().outstanding;
        let acked = outstanding.iter().rev().find(|(_, by)| by.contains(&id));
        acked.map_or(Zxid::ZERO, |(zxid, _)| *zxid)
    }

    pub fn running_server(&self, id: ServerId) -> Option<&Server<Unshared>> {
        self.of(id)?.server.as_ref()
    }

    /// The `currentEpoch` on a server's disk.
    pub fn stored_epoch(&self, id: ServerId) -> Option<Epoch> {
        Some(self.of(id)?.disk.media.current)
    }

    /// Whether `server` still waits for `peer` to connect back, after dialling its election port at `dialled`.
    pub fn awaits_call_back(&self, server: ServerId, peer: ServerId, dialled: Instant) -> bool {
        let conn = self.of(server).and_then(|process| process.election_conns.get(&peer));
        conn.is_some_and(|conn| conn.dialling && conn.dialled == dialled)
    }

    /// The peer on election connection `conn`, if `server` has heard nothing from it since an inquiry at `asked`.
    /// `None` also if the connection was replaced, or `server` is paused.
    pub fn silent_peer(&self, server: ServerId, conn: u64, asked: Instant) -> Option<ServerId> {
        let process = self.of(server)?;
        let (peer, current) = process.election_conns.iter().find(|(_, current)| current.conn == Some(conn))?;
        if current.heard < asked && !process.paused { Some(*peer) } else { None }
    }

    pub fn check_list(&self, list: &MemberList) -> Result<(), CommandError> {
        for server in list.ids() {
            self.known(server)?;
        }
        if list.voters.is_empty() { Err(CommandError::TooLittle { least: 1 }) } else { Ok(()) }
    }

    /// Whether `to` listens on the ports that the configuration of `from` gives for it. If `from` doesn't list `to`,
    /// then `to` has told its ports itself, so they are right.
    pub fn knows_ports(&self, from: ServerId, to: ServerId) -> bool {
        if self.of(to).is_none_or(|process| process.setup == ServerSetup::Standalone) {
            return false;
        }
        match (self.member_known_to(from, to), self.member_known_to(to, to)) {
            (Some(dialled), Some(bound)) => dialled.address == bound.address,
            _ => true,
        }
    }

    /// What the configuration of a running `server` says about `member`.
    fn member_known_to(&self, server: ServerId, member: ServerId) -> Option<&Member> {
        self.running_server(server)?.peer().members().in_force().find_map(|ensemble| ensemble.member(member))
    }

    /// Whether a server has ever been in an epoch, according to its disk.
    pub fn has_history(&self, server: ServerId) -> bool {
        self.of(server).is_some_and(|process| process.disk.media.current > Epoch(0))
    }

    /// The protocol state of a server whose vote can be counted on: it runs, its disk doesn't hang, its data isn't
    /// foreign, and it has lost nothing.
    pub fn voting_state(&self, id: ServerId) -> Option<&PeerState> {
        let process = self.of(id)?;
        let server = process.server.as_ref()?;
        if !self.is_complete(id) || process.disk.hangs || process.disk.media.foreign {
            return None;
        }
        Some(server.peer().state())
    }

    /// Whether a server's disk has everything that the server may have acknowledged.
    ///
    /// An empty disk only counts if it was never wiped and no server has ever had a transaction. Once there are
    /// transactions, the servers can't tell a new disk from a wiped one.
    #[warn(clippy::wildcard_enum_match_arm)]
    pub fn is_complete(&self, server: ServerId) -> bool {
        let Some(Process { disk, .. }) = self.of(server) else { return false };
        match DiskIntegrity::of_disk(disk.media.current, disk.media.last()) {
            DiskIntegrity::Intact => !disk.media.lost_data,
            DiskIntegrity::Empty => !disk.was_emptied() && self.0.iter().all(|other| !other.disk.has_had_data()),
            DiskIntegrity::Damaged { .. } | DiskIntegrity::Lost { .. } => false,
            _ => unreachable!("clippy refuses a variant without an arm"),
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
