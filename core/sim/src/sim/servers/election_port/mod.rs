//! The election port of simulated servers: one connection to each other server, over which notifications go.

mod reports;
mod upkeep;

use crate::sim::net::{ConnKind, Payload};
use crate::sim::process::{ElectionConn, Processes};
use crate::sim::rule::Rule;
use crate::sim::servers::ServerDriver;
use crate::sim::spec::{Fidelity, FirstVote};
use alloc::format;
use bytes::BytesMut;
use zebu_protocol::id::ServerId;
use zebu_protocol::input::Input;
use zebu_protocol::wire::notification::Notification;

impl Processes {
    /// Whether the server at `index` accepts notifications of `from` on connection `conn`. It only does on its current
    /// connection to `from`.
    pub fn accepts_notification(&self, index: usize, from: ServerId, conn: u64) -> bool {
        let current = self[index].election_conns.get(&from).and_then(|election_conn| election_conn.conn);
        current == Some(conn)
    }
}

impl ServerDriver<'_> {
    /// Sends a notification, or keeps it until there is a connection.
    pub(super) fn notify(&mut self, to: ServerId, note: Notification) {
        if self.cx.options.spec.fidelity == Fidelity::Bytes {
            self.check_notification(&note);
        }
        if self.passes_unseen(&note) {
            self.process_mut().position_reports.push((to, note));
            return;
        }
        self.apply_keepalive(to);

        let election_conn = self.election_conn(to);
        election_conn.last = Some(note.clone());
        let Some(conn) = election_conn.conn else {
            election_conn.waiting = Some(note);
            self.dial_election_port(to);
            return;
        };

        self.transmit(conn, Payload::Notification(note.clone()));
        self.inquire(to, &note);
    }

    /// Encodes and decodes a notification, and checks that it stays the same.
    fn check_notification(&mut self, note: &Notification) {
        let mut out = BytesMut::new();
        note.encode(&mut out);
        if Notification::decode(out.freeze()).as_ref() != Ok(note) {
            let why = format!("a notification of server {} changed when encoded and decoded: {note:?}", self.id());
            self.cx.checks.violate(Rule::CodecRoundTrip, why);
        }
    }

    pub(super) fn on_notification(&mut self, from: ServerId, conn: u64, notification: Notification) {
        if self.processes.accepts_notification(self.index, from, conn) {
            self.election_conn(from).heard = self.cx.now;
            self.drive(Input::Notification { from, notification });
        }
    }

    fn election_conn(&mut self, peer: ServerId) -> &mut ElectionConn {
        self.process_mut().election_conns.entry(peer).or_default()
    }

    fn dial_election_port(&mut self, to: ServerId) {
        let now = self.cx.now;
        let election_conn = self.election_conn(to);
        if election_conn.dialling {
            election_conn.dials_again = true;
            return;
        }

        election_conn.dialling = true;
        election_conn.dials_again = false;
        election_conn.dialled = now;
        self.dial(ConnKind::Election, to);
    }

    /// A connection attempt has ended without a lasting connection. Dials again if that was asked for during the
    /// attempt.
    fn end_election_dial(&mut self, to: ServerId) {
        let Some(election_conn) = self.process_mut().election_conns.get_mut(&to) else { return };
        election_conn.dialling = false;
        if election_conn.dials_again && election_conn.conn.is_none() {
            self.dial_election_port(to);
        }
    }

    /// This end of an election connection is open.
    pub fn on_election_connected(&mut self, peer: ServerId, conn: u64) {
        if !self.process().is_running() {
            return;
        }
        if self.is_call(peer, conn) {
            self.on_call(peer, conn);
            return;
        }

        let election_conn = self.processes[self.index].election_conns.entry(peer).or_default();
        election_conn.opened = self.cx.now;
        election_conn.heard = self.cx.now;
        election_conn.dialling = false;

        match election_conn.conn {
            None => election_conn.conn = Some(conn),
            // Suppose that both servers have connected at once. Both ends must keep the same connection, so each keeps
            // the one with the higher number.
            Some(previous) if previous > conn => return self.close(conn),
            Some(previous) => {
                election_conn.conn = Some(conn);
                self.close(previous);
            }
        }
        self.send_first_vote(peer, conn);
    }

    /// Sends what [`FirstVote`] says on a new connection.
    fn send_first_vote(&mut self, peer: ServerId, conn: u64) {
        let first = self.cx.options.spec.first_vote;
        let election_conn = self.election_conn(peer);
        let old = election_conn.waiting.take().or_else(|| election_conn.last.clone());

        if let Some(note) = old
            && first == FirstVote::Both
        {
            self.transmit(conn, Payload::Notification(note));
        }
        self.drive(Input::ElectionConnected { with: peer });
    }

    /// An election connection could not be made. `is_refused`: the other machine is up, but its server isn't running.
    pub fn on_election_dial_failed(&mut self, to: ServerId, is_refused: bool) {
        self.end_election_dial(to);
        if is_refused && self.cx.options.settles_early() {
            self.drive(Input::Refused { by: to });
        }
    }

    pub(super) fn on_election_closed(&mut self, peer: ServerId, conn: u64) {
        let Some(election_conn) = self.process_mut().election_conns.get_mut(&peer) else { return };
        if election_conn.conn != Some(conn) {
            return;
        }

        election_conn.conn = None;
        self.check_lost_peer(peer);
    }
}
