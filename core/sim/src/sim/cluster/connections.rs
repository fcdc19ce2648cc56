//! Tells the ends of a connection that it has opened, has brought a message, or has broken.

use crate::sim::cluster::{Cluster, is_paused};
use crate::sim::context::Handled;
use crate::sim::net::messages::is_heartbeat;
use crate::sim::net::transfer::TRANSFER_INTERVAL;
use crate::sim::net::{ChannelId, Conn, ConnKind, Direction, Payload, Unsteadiness};
use crate::sim::process::Process;
use crate::sim::queue::Due;
use crate::sim::trace::LossReason;
use crate::sim::view::Place;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::id::{ConnId, ServerId};
use zebu_protocol::input::Input;

impl Cluster {
    pub(super) fn on_arrival(&mut self, channel: ChannelId) -> Option<Handled> {
        let conn = channel.conn;
        let packet = self.net.arrive(channel, |place| is_paused(&self.servers, &self.clients, place))?;
        let direction = self.net.direction(channel)?;
        if packet.copy {
            packet.record_loss(&mut self.cx, direction, LossReason::Duplicate);
            return Some(Handled::quiet(direction.to));
        }

        let is_load = self.net.is_load_conn(&self.cx, conn);
        let quiet = is_load || is_heartbeat(&packet.payload);
        if self.cx.options.spec.trace && !is_load {
            packet.record_delivery(&mut self.cx, &self.clients.actors, direction);
        }

        match direction.to {
            Place::Server(id) => self.server(id)?.deliver(conn, packet),
            Place::Client(id) => self.client(id).deliver(conn, packet),
        }
        Some(Handled { place: direction.to, quiet })
    }

    pub(super) fn on_dialled(&mut self, conn: u64) -> Option<Handled> {
        let Conn { kind, ends: [from, to], .. } = *self.net.conns.get(&conn)?;
        let is_still_dialling = self.net.repeat_dial(self.cx.now, conn, &mut self.cx.queue);
        if is_still_dialling {
            return Some(Handled::quiet(from));
        }

        let listening = self.is_listening(from, to);
        let is_refused = !listening && !self.net.is_unanswered(conn) && self.net.passes_both_ways(from, to);
        let up = self.net.decide_dial(self.cx.now, conn, listening, &mut self.cx.queue);

        match (from, to) {
            (Place::Server(from), Place::Server(to)) => {
                let mut server = self.server(from)?;
                match kind {
                    ConnKind::Election if up => server.on_election_connected(to, conn),
                    ConnKind::Election => server.on_election_dial_failed(to, is_refused),
                    _ if up => server.drive(Input::Connected { to, conn: ConnId(conn) }),
                    _ => server.drive(Input::DialFailed { to }),
                }
            }
            (Place::Client(id), _) => self.client(id).on_dialled(conn, up),
            (Place::Server(_), Place::Client(_)) => {}
        }
        Some(Handled::quiet(from))
    }

    /// Whether a server listens at `to`, on the port that `from` dials.
    fn is_listening(&self, from: Place, to: Place) -> bool {
        let processes = &self.servers.processes;
        let Place::Server(to) = to else { return false };
        if !processes.of(to).is_some_and(Process::is_running) {
            return false;
        }
        match from {
            Place::Server(from) => processes.knows_ports(from, to),
            Place::Client(_) => true,
        }
    }

    /// Tells both servers that more of a snapshot has passed, unless one is paused or their link is cut. The event
    /// repeats while the snapshot is in flight (see `net/transfer.rs`).
    pub(super) fn on_transfer(&mut self, conn: u64) -> Option<Handled> {
        let [a, b] = self.net.snapshot_ends(conn)?;
        self.cx.queue.push(self.cx.now + TRANSFER_INTERVAL, Due::Transfer { conn });

        if !self.is_paused(a) && !self.is_paused(b) && self.net.passes_both_ways(a, b) {
            for end in [a, b] {
                if let Place::Server(server) = end {
                    self.server(server)?.drive(Input::Progress { conn: ConnId(conn) });
                }
            }
        }
        Some(Handled::quiet(a))
    }

    /// One end has waited too long for an acknowledgement and closes the connection.
    pub(super) fn on_give_up(&mut self, conn: u64, end: u8) -> Option<Handled> {
        if !self.net.gives_up(conn, end) {
            return None;
        }
        let connection = self.net.conns.get(&conn)?;
        let kind = connection.kind;
        let Direction { from: peer, to: place } = connection.direction(end);

        self.net.close(&mut self.cx, conn, place, false);
        if kind != ConnKind::Client
            && let Place::Server(id) = place
            && let Some(mut server) = self.server(id)
        {
            server.on_closed(kind, peer, conn);
        }
        Some(Handled::notable(place))
    }

    /// Resets a connection: both ends lose it at once.
    pub fn reset(&mut self, conn: u64) {
        let Some(gone) = self.net.remove(conn) else { return };
        for end in [0, 1] {
            for packet in &gone.channel(end).queue {
                packet.record_loss(&mut self.cx, gone.direction(end), LossReason::ConnectionClosed);
            }
        }

        for end in [0, 1] {
            let channel = gone.channel(end);
            if !channel.open {
                continue;
            }
            let Direction { from: peer, to: place } = gone.direction(end);
            match place {
                // An end that has not accepted the connection yet doesn't know of it.
                Place::Server(_) if channel.queue.iter().any(|packet| packet.payload == Payload::Syn) => {}
                Place::Server(id) => {
                    if let Some(mut server) = self.server(id) {
                        server.on_closed(gone.kind, peer, conn);
                    }
                }
                Place::Client(id) => self.client(id).on_connection_lost(conn),
            }
        }
    }

    pub(super) fn heal(&mut self, from: ServerId, to: ServerId) {
        for conn in self.net.heal(self.cx.now, from, to, &mut self.cx.queue) {
            self.reset(conn);
        }
    }

    pub(super) fn heal_all(&mut self) {
        for (from, to) in self.net.links.keys().copied().collect::<Vec<_>>() {
            self.heal(from, to);
            self.net.delay(from, to, Duration::ZERO);
            self.net.unsteady(from, to, Unsteadiness::NONE);
        }
        for client in self.clients.actors.keys().copied().collect::<Vec<_>>() {
            self.client(client).heal();
        }
    }
}
