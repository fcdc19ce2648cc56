//! Starts the servers of a world as the leader and the learners that the real servers were, without an election.
//! `World::from_moment` calls this after it has filled the disks.
//!
//! A `Moment` has what each real server last reported. The reports are from slightly different times and may contradict
//! each other. This file makes them consistent, opens the connections, and starts each server in its role.
//!
//! A learner gets the transactions that it lacks as messages from its leader. So a server behind a cut link stays
//! behind, and a proposal without a quorum stays uncommitted.
//!
//! A `usize` in this file is the index of a server in `Servers::processes`, and not its id.

use super::moment::{Moment, ReportedRole};
use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::net::{ConnKind, Net, Payload};
use crate::sim::queue::Queue;
use crate::sim::servers::Servers;
use crate::sim::view::Place;
use alloc::vec::Vec;
use zebu_protocol::id::{ConnId, Lsn, ServerId};
use zebu_protocol::input::Input;
use zebu_protocol::wire::peer::PeerMsg;
use zebu_protocol::zab::resume::Resumption;

/// A server that will resume a role: its index in `Servers::processes`, and the role.
type ServingProcess<'a> = (usize, &'a ReportedRole);

/// A connection from a learner to its leader's quorum port.
struct QuorumConnection {
    id: u64,
    leader: ServerId,
    learner: ServerId,
    /// The server that has already closed its end, if any. The server at the other end doesn't know that yet.
    closed_by: Option<ServerId>,
}

impl Servers {
    /// Starts all servers that aren't down in `moment`. A server without a role begins with an election.
    pub(super) fn resume_roles(&mut self, cx: &mut Context, net: &mut Net, clients: &mut Clients, moment: &Moment) {
        let serving: Vec<ServingProcess<'_>> =
            moment.roles.iter().filter_map(|role| self.check_role(cx, role)).collect();
        self.align_logs(&serving);
        self.connect_election_ports(cx, net, &serving);
        let connections = self.connect_quorum_ports(cx, net, clients, &serving, moment);
        for (from, to) in &moment.cut {
            net.cut(cx.now, *from, *to);
        }

        for (index, role) in &serving {
            let resumption = self.resumption(cx, (*index, role), &connections, moment);
            self.start_or_resume(cx, net, clients, *index, Some(&resumption));
        }
        for connection in &connections {
            if let Some(server) = connection.closed_by {
                // `false` means "not silent": the other end gets a message that the connection is closed.
                net.close(cx, connection.id, Place::Server(server), false);
            }
        }

        for index in 0..self.processes.len() {
            let id = self.processes[index].id;
            if !self.processes[index].is_running() && moment.server(id).is_some_and(|server| !server.is_down) {
                self.start(cx, net, clients, index);
            }
            self.processes[index].paused = moment.paused.contains(&id);
            // A server acknowledges proposals when its disk reports a sync. This server's log is durable already, so no
            // sync would come. `Lsn(0)` reports a sync of no new records, which only triggers the acknowledgements.
            self.drive(cx, net, clients, index, Input::Synced { upto: Lsn(0) });
        }
    }

    /// The server of `role`, if it can resume that role. `None` if the role is outdated, because the epochs on the
    /// server's disk differ from the role's epoch, or if the role's leader may not lead.
    fn check_role<'a>(&self, cx: &Context, role: &'a ReportedRole) -> Option<ServingProcess<'a>> {
        let index = self.processes.index_of(role.server)?;
        let media = &self.processes[index].disk.media;
        let is_current = media.accepted == role.epoch && media.current == role.epoch;
        if !is_current || !cx.options.first_ensemble().may_lead(role.leader) {
            return None;
        }
        Some((index, role))
    }

    /// Gives each leader the longest log and the highest committed zxid of all servers in its epoch. A real leader is
    /// never behind those servers, but its report may be older than theirs.
    fn align_logs(&mut self, serving: &[ServingProcess<'_>]) {
        // Everything in a snapshot is committed.
        for process in self.processes.iter_mut() {
            process.committed = process.committed.max(process.disk.media.base());
        }

        for (index, role) in serving.iter().filter(|(_, role)| role.leader == role.server) {
            let of_epoch = || self.processes.iter().enumerate().filter(|(_, p)| p.disk.media.current == role.epoch);
            let committed = of_epoch().map(|(_, process)| process.committed).max().unwrap_or_default();
            let longest = of_epoch().max_by_key(|(_, process)| process.disk.media.last()).map(|(other, _)| other);
            self.copy_log(longest.unwrap_or(*index), *index);
            self.processes[*index].committed = committed;
        }
    }

    /// Gives the server with the index `to` the snapshot, the log and the committed zxid of the one at `from`.
    fn copy_log(&mut self, from: usize, to: usize) {
        let media = self.processes[from].disk.media.clone();
        let committed = self.processes[from].committed;
        let process = &mut self.processes[to];
        process.disk.media.snapshot = media.snapshot;
        process.disk.media.entries = media.entries;
        process.committed = committed;
    }

    /// Opens one election connection between each two servers that resume a role.
    fn connect_election_ports(&mut self, cx: &Context, net: &mut Net, serving: &[ServingProcess<'_>]) {
        for (position, (a, first)) in serving.iter().enumerate() {
            for (b, second) in &serving[..position] {
                let conn = Some(self.open_connection(cx, net, ConnKind::Election, first.server, second.server));
                self.processes[*a].election_conns.entry(second.server).or_default().conn = conn;
                self.processes[*b].election_conns.entry(first.server).or_default().conn = conn;
            }
        }
    }

    /// Opens each connection between a learner and a leader that at least one of the two has reported. If the other one
    /// hasn't, the connection counts as closed by that server.
    fn connect_quorum_ports(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &Clients,
        serving: &[ServingProcess<'_>],
        moment: &Moment,
    ) -> Vec<QuorumConnection> {
        let mut connections = Vec::new();
        for (index, role) in serving.iter().filter(|(_, role)| role.leader != role.server) {
            let leader = role.leader;
            let learner = role.server;
            let id = self.open_connection(cx, net, ConnKind::Quorum, learner, leader);

            let is_blocked = moment.is_blocked(leader, learner);
            let is_open = match serving.iter().find(|(_, other)| leads(other, role)) {
                Some((leader_index, _)) => self.catch_up(cx, net, clients, id, (*leader_index, *index), is_blocked),
                None => false,
            };
            let closed_by = if is_open { None } else { Some(leader) };
            connections.push(QuorumConnection { id, leader, learner, closed_by });
        }

        // The connections that only the leader has reported.
        for (_, role) in serving.iter().filter(|(_, role)| role.leader == role.server) {
            let leader = role.server;
            for &learner in &role.learners {
                if !connections.iter().any(|known| known.leader == leader && known.learner == learner) {
                    let id = self.open_connection(cx, net, ConnKind::Quorum, learner, leader);
                    connections.push(QuorumConnection { id, leader, learner, closed_by: Some(learner) });
                }
            }
        }
        connections
    }

    /// Makes a connection whose handshake is over, and returns its id.
    fn open_connection(&self, cx: &Context, net: &mut Net, kind: ConnKind, from: ServerId, to: ServerId) -> u64 {
        // `dial` plans the event that completes the connection. That event isn't wanted, so it goes to a spare queue.
        let id = net.dial(cx.now, kind, Place::Server(from), Place::Server(to), &mut Queue::default());
        if let Some(conn) = net.conns.get_mut(&id) {
            conn.up = true;
            conn.channels[0].open = true;
            conn.channels[1].open = true;
        }
        id
    }

    /// Sends a learner the proposals and commits that it lacks, over `conn`. `is_blocked` says that a cut link or a
    /// pause separates it from its leader.
    ///
    /// Returns whether the leader keeps the connection. It doesn't if the learner is blocked, and is so far behind that
    /// the leader's log doesn't reach back to it.
    fn catch_up(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &Clients,
        conn: u64,
        (leader, learner): (usize, usize),
        is_blocked: bool,
    ) -> bool {
        let from = &self.processes[leader];
        let to = &self.processes[learner];
        // All servers share one snapshot, except those that are behind the beginning of the leader's log.
        if from.disk.media.base() != to.disk.media.base() {
            if is_blocked {
                return false;
            }
            // No fault separates the two servers, so the real learner has kept up with its leader. It only seems to be
            // behind because its last report is old.
            self.copy_log(leader, learner);
            return true;
        }

        let votes = cx.options.first_ensemble().is_voter(to.id);
        let mut packets = Vec::new();
        for (zxid, txn) in from.disk.media.entries.iter().filter(|(zxid, _)| *zxid > to.committed).cloned() {
            if votes && zxid > to.disk.media.last() {
                packets.push(PeerMsg::Proposal { zxid, txn: txn.clone() });
            }
            if zxid <= from.committed {
                packets.push(if votes { PeerMsg::Commit { zxid } } else { PeerMsg::Inform { zxid, txn } });
            }
        }

        let sender = Place::Server(from.id);
        for packet in packets {
            net.transmit(cx, &clients.actors, conn, sender, Payload::Packet(packet));
        }
        true
    }

    /// What a server must have in memory to continue in its role: its committed zxid and its open connections.
    fn resumption(
        &self,
        cx: &Context,
        (index, role): ServingProcess<'_>,
        connections: &[QuorumConnection],
        moment: &Moment,
    ) -> Resumption {
        let process = &self.processes[index];
        // A connection, with the time on this server's clock at which it last heard from `peer`.
        let contact = |id: u64, peer: ServerId| {
            let silence = moment.silences.get(&(peer, role.server)).copied().unwrap_or_default();
            (ConnId(id), peer, process.clock.local(cx.now - silence))
        };

        let open = || connections.iter().filter(|connection| connection.closed_by != Some(role.server));
        let leader = open().find(|own| own.learner == role.server).map(|own| contact(own.id, own.leader));
        let learners = open().filter(|own| own.leader == role.server).map(|own| contact(own.id, own.learner));
        Resumption::new(process.committed, leader, learners.collect())
    }
}

/// Whether both servers agree that the first one leads the second one.
fn leads(leader: &ReportedRole, learner: &ReportedRole) -> bool {
    let is_its_leader = leader.server == learner.leader && leader.epoch == learner.epoch;
    let is_leading = leader.leader == leader.server;
    is_its_leader && is_leading && leader.learners.contains(&learner.server)
}
