//! The election port of simulated servers: one connection to each other server, over which notifications go.

mod upkeep;

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::net::{ConnKind, Net, Payload};
use crate::sim::process::ElectionConn;
use crate::sim::rule::Rule;
use crate::sim::servers::Servers;
use crate::sim::spec::{Fidelity, FirstVote};
use crate::sim::view::Place;
use alloc::format;
use bytes::BytesMut;
use zebu_protocol::id::ServerId;
use zebu_protocol::input::Input;
use zebu_protocol::wire::notification::Notification;

impl Servers {
    pub fn notify(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &Clients,
        index: usize,
        to: ServerId,
        note: Notification,
    ) {
        let server = self.processes[index].id;
        if cx.options.spec.fidelity == Fidelity::Bytes {
            let mut out = BytesMut::new();
            note.encode(&mut out);
            if Notification::decode(out.freeze()).as_ref() != Ok(&note) {
                cx.checks.violate(
                    Rule::CodecRoundTrip,
                    format!("a notification of server {server} changed when encoded and decoded: {note:?}"),
                );
            }
        }
        if self.has_election_upkeep(cx, clients) {
            self.apply_keepalive(cx, net, index, to);
        }

        let election_conn = self.election_conn(index, to);
        election_conn.last = Some(note.clone());
        if let Some(conn) = election_conn.conn {
            net.transmit(cx, &clients.actors, conn, Place::Server(server), Payload::Notification(note.clone()));
            if self.has_election_upkeep(cx, clients) {
                self.inquire(cx, net, clients, index, to, &note);
            }
            return;
        }
        election_conn.waiting = Some(note);
        self.dial_election_port(cx, net, index, to);
    }

    pub fn election_conn(&mut self, index: usize, peer: ServerId) -> &mut ElectionConn {
        self.processes[index].election_conns.entry(peer).or_default()
    }

    fn dial_election_port(&mut self, cx: &mut Context, net: &mut Net, index: usize, to: ServerId) {
        let (server, now) = (self.processes[index].id, cx.now);
        let election_conn = self.election_conn(index, to);
        election_conn.dials_again = election_conn.dialling;
        if !election_conn.dialling {
            election_conn.dialling = true;
            election_conn.dialled = now;
            let (from, to) = (Place::Server(server), Place::Server(to));
            net.dial(cx.now, ConnKind::Election, from, to, &mut cx.queue);
        }
    }

    /// An attempt has ended without a lasting connection.
    fn end_election_dial(&mut self, cx: &mut Context, net: &mut Net, clients: &Clients, index: usize, to: ServerId) {
        let Some(election_conn) = self.processes[index].election_conns.get_mut(&to) else { return };
        election_conn.dialling = false;
        if election_conn.dials_again && election_conn.conn.is_none() && self.has_election_upkeep(cx, clients) {
            self.dial_election_port(cx, net, index, to);
        }
    }

    /// This end of an election connection is open. See [`FirstVote`] for the first notification on it.
    pub fn on_election_connected(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        index: usize,
        peer: Option<Place>,
        conn: u64,
    ) {
        let Some(Place::Server(to)) = peer else { return };
        let server = self.processes[index].id;
        if !self.processes[index].is_running()
            || (self.has_election_upkeep(cx, clients) && self.handle_call(cx, net, index, to, conn))
        {
            return;
        }

        let first = cx.options.first_vote();
        let election_conn = self.processes[index].election_conns.entry(to).or_default();
        election_conn.opened = cx.now;
        election_conn.heard = cx.now;
        election_conn.dialling = false;
        let current = election_conn.conn.filter(|other| first.is_old() || *other > conn).unwrap_or(conn);
        let previous = election_conn.conn.replace(current);
        let is_used = first.is_old() || current == conn;
        let old = if is_used { election_conn.waiting.take().or_else(|| election_conn.last.clone()) } else { None };
        if let Some(previous) = previous
            && !first.is_old()
        {
            // If both servers have connected at once, both ends keep the same connection.
            net.close(cx, previous.min(conn), Place::Server(server), false);
        }
        if !is_used {
            return;
        }
        if let Some(note) = old
            && first != FirstVote::Present
        {
            net.transmit(cx, &clients.actors, conn, Place::Server(server), Payload::Notification(note));
        }
        if first != FirstVote::Old {
            self.drive(cx, net, clients, index, Input::ElectionConnected { with: to });
        }
    }

    /// Whether a server accepts notifications from this election connection.
    pub fn accepts_notification(&self, cx: &Context, index: usize, from: ServerId, conn: u64) -> bool {
        let current = self.processes[index].election_conns.get(&from).and_then(|election_conn| election_conn.conn);
        cx.options.first_vote().is_old() || current == Some(conn)
    }

    /// An election connection could not be made. `refused`: the other machine is up, but its server isn't running.
    pub fn on_election_dial_failed(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &mut Clients,
        index: usize,
        to: ServerId,
        refused: bool,
    ) {
        self.end_election_dial(cx, net, clients, index, to);
        if refused && cx.options.settles_early() {
            self.drive(cx, net, clients, index, Input::Refused { by: to });
        }
    }

    pub fn on_election_closed(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &Clients,
        index: usize,
        peer: Option<Place>,
        conn: u64,
    ) {
        let Some(Place::Server(from)) = peer else { return };
        if let Some(election_conn) = self.processes[index].election_conns.get_mut(&from)
            && election_conn.conn == Some(conn)
        {
            election_conn.conn = None;
            if self.has_election_upkeep(cx, clients) {
                self.check_lost_peer(cx, net, index, from);
            }
        }
    }
}
