//! Passes what happens on a connection to the right port of a server.

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::net::{ConnKind, Net, Packet, Payload};
use crate::sim::servers::Servers;
use crate::sim::view::Place;
use zebu_protocol::id::ConnId;
use zebu_protocol::input::Input;
use zebu_protocol::wire::peer::PeerMsg;

impl Servers {
    pub fn deliver(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        index: usize,
        conn: u64,
        packet: Packet,
    ) {
        let Some(kind) = net.conns.get(&conn).map(|c| c.kind) else { return };
        let peer = net.other_end(conn, Place::Server(self.processes[index].id));

        match (kind, packet.payload) {
            (ConnKind::Election, Payload::Syn) => self.on_election_connected(cx, net, clients, index, peer, conn),
            (ConnKind::Election, Payload::Fin) => {
                net.remove(conn);
                self.on_election_closed(cx, net, clients, index, peer, conn);
            }
            (_, Payload::Notification(notification)) => {
                if let Some(Place::Server(from)) = peer
                    && self.accepts_notification(cx, index, from, conn)
                {
                    self.election_conn(index, from).heard = cx.now;
                    self.drive(cx, net, clients, index, Input::Notification { from, notification });
                }
            }
            (ConnKind::Quorum, Payload::Syn) => {
                self.drive(cx, net, clients, index, Input::Accepted { conn: ConnId(conn) })
            }
            (ConnKind::Quorum, Payload::Fin) => {
                net.remove(conn);
                self.drive(cx, net, clients, index, Input::Closed { conn: ConnId(conn) });
            }
            (_, Payload::Packet(msg)) => {
                let newleader = matches!(msg, PeerMsg::NewLeader { .. });
                if newleader {
                    cx.checks.on_new_leader(index);
                }
                self.drive(cx, net, clients, index, Input::Packet { conn: ConnId(conn), msg });
                if newleader {
                    cx.checks.on_new_leader(index);
                }
            }
            (ConnKind::Client, Payload::Syn) => self.on_client_connected(cx, index, conn),
            (ConnKind::Client, Payload::Fin) => {
                net.remove(conn);
                self.on_client_closed(cx, net, clients, index, conn);
            }
            (_, Payload::Frame(frame)) => self.on_client_frame(cx, net, clients, index, conn, frame),
        }
    }

    /// Sends a packet on a connection of the quorum port.
    pub(super) fn send_packet(
        &self,
        cx: &mut Context,
        net: &mut Net,
        clients: &Clients,
        index: usize,
        conn: ConnId,
        msg: PeerMsg,
    ) {
        let place = Place::Server(self.processes[index].id);
        if matches!(msg, PeerMsg::Snap { .. }) {
            let time = clients.transfer_time(cx);
            net.begin_transfer(cx, conn.0, place, time);
        }
        net.transmit(cx, &clients.actors, conn.0, place, Payload::Packet(msg));
    }
}
