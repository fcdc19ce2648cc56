//! The election port of simulated servers: one connection to each other server, over which notifications go.

mod upkeep;

use crate::sim::World;
use crate::sim::net::{ConnKind, Payload};
use crate::sim::process::ElectionConn;
use crate::sim::rule::Rule;
use crate::sim::spec::{Fidelity, FirstVote};
use crate::sim::view::Place;
use alloc::format;
use bytes::BytesMut;
use zebu_protocol::id::ServerId;
use zebu_protocol::input::Input;
use zebu_protocol::wire::notification::Notification;

impl World {
    pub(super) fn notify(&mut self, index: usize, to: ServerId, note: Notification) {
        let server = self.processes[index].id;
        if self.spec.fidelity == Fidelity::Bytes {
            let mut out = BytesMut::new();
            note.encode(&mut out);
            if Notification::decode(out.freeze()).as_ref() != Ok(&note) {
                self.checks.violate(
                    Rule::CodecRoundTrip,
                    format!("a notification of server {server} changed when encoded and decoded: {note:?}"),
                );
            }
        }
        if self.has_election_upkeep() {
            self.apply_keepalive(index, to);
        }

        let election_conn = self.election_conn(index, to);
        election_conn.last = Some(note.clone());
        if let Some(conn) = election_conn.conn {
            self.send(conn, Place::Server(server), Payload::Notification(note.clone()));
            if self.has_election_upkeep() {
                self.inquire(index, to, conn, &note);
            }
            return;
        }
        election_conn.waiting = Some(note);
        self.dial_election_port(index, to);
    }

    pub(super) fn election_conn(&mut self, index: usize, peer: ServerId) -> &mut ElectionConn {
        self.processes[index].election_conns.entry(peer).or_default()
    }

    fn dial_election_port(&mut self, index: usize, to: ServerId) {
        let (server, now) = (self.processes[index].id, self.now);
        let election_conn = self.election_conn(index, to);
        election_conn.dials_again = election_conn.dialling;
        if !election_conn.dialling {
            (election_conn.dialling, election_conn.dialled) = (true, now);
            let (from, to) = (Place::Server(server), Place::Server(to));
            self.net.dial(self.now, ConnKind::Election, from, to, &mut self.queue);
        }
    }

    /// An attempt has ended without a lasting connection.
    fn end_election_dial(&mut self, index: usize, to: ServerId) {
        let Some(election_conn) = self.processes[index].election_conns.get_mut(&to) else { return };
        election_conn.dialling = false;
        if election_conn.dials_again && election_conn.conn.is_none() && self.has_election_upkeep() {
            self.dial_election_port(index, to);
        }
    }

    /// This end of an election connection is open. See [`FirstVote`] for the first notification on it.
    pub(super) fn on_election_connected(&mut self, index: usize, peer: Option<Place>, conn: u64) {
        let Some(Place::Server(to)) = peer else { return };
        let server = self.processes[index].id;
        if !self.processes[index].is_running() || (self.has_election_upkeep() && self.handle_call(index, to, conn)) {
            return;
        }

        let first = self.first_vote();
        let election_conn = self.processes[index].election_conns.entry(to).or_default();
        (election_conn.opened, election_conn.heard) = (self.now, self.now);
        election_conn.dialling = false;
        let current = election_conn.conn.filter(|other| first.is_old() || *other > conn).unwrap_or(conn);
        let replaced = election_conn.conn.replace(current).filter(|_| !first.is_old()).map(|other| other.min(conn));
        let is_used = first.is_old() || current == conn;
        let old = if is_used { election_conn.waiting.take().or_else(|| election_conn.last.clone()) } else { None };
        if let Some(replaced) = replaced {
            // If both servers have connected at once, both ends keep the same connection.
            self.close(replaced, Place::Server(server), false);
        }
        if !is_used {
            return;
        }
        if let Some(note) = old.filter(|_| first != FirstVote::Present) {
            self.send(conn, Place::Server(server), Payload::Notification(note));
        }
        if first != FirstVote::Old {
            self.drive(index, Input::ElectionConnected { with: to });
        }
    }

    /// Whether a server accepts notifications from this election connection.
    pub(super) fn accepts_notification(&self, index: usize, from: ServerId, conn: u64) -> bool {
        let current = self.processes[index].election_conns.get(&from).and_then(|election_conn| election_conn.conn);
        self.first_vote().is_old() || current == Some(conn)
    }

    /// An election connection could not be made. `refused`: the other machine is up, but its server isn't running.
    pub(super) fn on_election_dial_failed(&mut self, index: usize, to: ServerId, refused: bool) {
        self.end_election_dial(index, to);
        if refused && self.settles_early() {
            self.drive(index, Input::Refused { by: to });
        }
    }

    pub(super) fn on_election_closed(&mut self, index: usize, peer: Option<Place>, conn: u64) {
        let Some(Place::Server(from)) = peer else { return };
        if let Some(election_conn) = self.processes[index].election_conns.get_mut(&from)
            && election_conn.conn == Some(conn)
        {
            election_conn.conn = None;
            if self.has_election_upkeep() {
                self.check_lost_peer(index, from);
            }
        }
    }
}
