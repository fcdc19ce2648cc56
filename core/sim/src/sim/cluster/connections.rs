//! Tells the ends of a connection that it has opened, has brought a message, or has broken.

use crate::sim::cluster::Cluster;
use crate::sim::net::messages::is_heartbeat;
use crate::sim::net::transfer::TRANSFER_INTERVAL;
use crate::sim::net::{Arrival, ConnKind, Payload};
use crate::sim::queue::Due;
use crate::sim::trace::LossReason;
use crate::sim::view::Place;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::id::{ConnId, ServerId};
use zebu_protocol::input::Input;

impl Cluster {
    pub(super) fn on_arrival(&mut self, conn: u64, towards: u8) -> Option<(Place, bool)> {
        let Cluster { cx, net, clients, servers, .. } = self;

        let paused = |place| match place {
            Place::Server(id) => servers.processes.iter().any(|p| p.paused && p.id == id),
            Place::Client(id) => clients.actors.get(&id).is_some_and(|a| a.paused),
        };
        let Arrival::Packet(packet) = net.arrive(conn, towards, paused) else { return None };
        let place = net.conns.get(&conn)?.ends[usize::from(towards)];
        if packet.copy {
            let from = net.other_end(conn, place).unwrap_or(place);
            net.record_loss(cx, &packet, from, place, LossReason::Duplicate);
            return Some((place, true));
        }

        let is_load = net.is_load_conn(cx, conn);
        let quiet = is_load || is_heartbeat(&packet.payload);
        if cx.options.spec.trace && !is_load {
            net.record_delivery(cx, &clients.actors, conn, towards, &packet);
        }

        match place {
            Place::Server(id) => {
                let index = servers.processes.index_of(id)?;
                servers.deliver(cx, net, clients, index, conn, packet);
            }
            Place::Client(id) => clients.deliver(cx, net, &servers.processes, id, conn, packet),
        }
        Some((place, quiet))
    }

    pub(super) fn on_dialled(&mut self, conn: u64) -> Option<(Place, bool)> {
        let Cluster { cx, net, clients, servers, .. } = self;

        let (kind, [from, to]) = net.conns.get(&conn).map(|c| (c.kind, c.ends))?;
        if net.repeat_dial(cx.now, conn, &mut cx.queue) {
            return Some((from, true));
        }

        let listening = match to {
            Place::Server(id) => servers.processes.index_of(id).is_some_and(|i| servers.processes[i].is_running()),
            Place::Client(_) => false,
        };
        let listening = match (from, to) {
            (Place::Server(from), Place::Server(to)) => listening && servers.processes.knows_ports(from, to),
            _ => listening,
        };
        let is_refused = !listening && !net.is_unanswered(conn) && net.passes_refusal(from, to);
        let up = net.decide_dial(cx.now, conn, listening, &mut cx.queue);
        match (from, to) {
            (Place::Server(from), Place::Server(to)) => {
                let index = servers.processes.index_of(from)?;
                match kind {
                    ConnKind::Election if up => {
                        servers.on_election_connected(cx, net, clients, index, Some(Place::Server(to)), conn)
                    }
                    ConnKind::Election => servers.on_election_dial_failed(cx, net, clients, index, to, is_refused),
                    _ if up => servers.drive(cx, net, clients, index, Input::Connected { to, conn: ConnId(conn) }),
                    _ => servers.drive(cx, net, clients, index, Input::DialFailed { to }),
                }
            }
            (Place::Client(id), _) => clients.on_dialled(cx, net, &servers.processes, id, conn, up),
            (Place::Server(_), Place::Client(_)) => {}
        }
        Some((from, true))
    }

    pub(super) fn on_transfer(&mut self, conn: u64) -> Option<(Place, bool)> {
        let [a, b] = self.net.snapshot_ends(conn)?;
        self.cx.queue.push(self.cx.now + TRANSFER_INTERVAL, Due::Transfer { conn });

        let is_stuck = |from, to| self.is_paused(from) || self.net.is_cut(from, to);
        if !is_stuck(a, b) && !is_stuck(b, a) {
            for end in [a, b] {
                let Place::Server(server) = end else { continue };
                let index = self.servers.processes.index_of(server)?;
                let input = Input::Progress { conn: ConnId(conn) };
                self.servers.drive(&mut self.cx, &mut self.net, &mut self.clients, index, input);
            }
        }
        Some((a, true))
    }

    /// One end has waited too long for an acknowledgement and closes the connection.
    pub(super) fn on_give_up(&mut self, conn: u64, end: u8) -> Option<(Place, bool)> {
        let Cluster { cx, net, clients, servers, .. } = self;

        if !net.gives_up(conn, end) {
            return None;
        }
        let (kind, ends) = net.conns.get(&conn).map(|c| (c.kind, c.ends))?;
        let (place, peer) = (ends[usize::from(end)], ends[usize::from(1 - end)]);
        net.close(cx, conn, place, false);
        if let Place::Server(id) = place
            && let Some(index) = servers.processes.index_of(id)
        {
            match kind {
                ConnKind::Election => servers.on_election_closed(cx, net, clients, index, Some(peer), conn),
                ConnKind::Quorum => servers.drive(cx, net, clients, index, Input::Closed { conn: ConnId(conn) }),
                ConnKind::Client => {}
            }
        }
        Some((place, false))
    }

    /// Resets a connection: both ends lose it at once.
    pub fn reset(&mut self, conn: u64) {
        let Cluster { cx, net, clients, servers, .. } = self;

        let Some(gone) = net.remove(conn) else { return };
        for (end, channel) in gone.channels.iter().enumerate() {
            for packet in &channel.queue {
                net.record_loss(cx, packet, gone.ends[1 - end], gone.ends[end], LossReason::ConnectionClosed);
            }
        }

        for (end, place) in gone.ends.into_iter().enumerate() {
            if !gone.channels[end].open {
                continue;
            }
            let peer = gone.ends[1 - end];
            // An end that has not accepted the connection yet doesn't know of it.
            let unknown = gone.channels[end].queue.iter().any(|p| p.payload == Payload::Syn);
            match place {
                Place::Server(id) if !unknown => {
                    let Some(index) = servers.processes.index_of(id) else { continue };
                    match gone.kind {
                        ConnKind::Election => servers.on_election_closed(cx, net, clients, index, Some(peer), conn),
                        ConnKind::Quorum => {
                            servers.drive(cx, net, clients, index, Input::Closed { conn: ConnId(conn) })
                        }
                        ConnKind::Client => servers.on_client_closed(cx, net, clients, index, conn),
                    }
                }
                Place::Server(_) => {}
                Place::Client(id) => clients.on_connection_lost(cx, net, &servers.processes, id, conn),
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
            self.net.unsteady(from, to, Duration::ZERO, 0, 0);
        }
        for client in self.clients.actors.keys().copied().collect::<Vec<_>>() {
            self.clients.heal(&mut self.cx, client);
        }
    }
}
