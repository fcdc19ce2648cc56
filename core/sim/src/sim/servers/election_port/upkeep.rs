//! How a real server opens, checks and replaces its election connections; see `native/server/src/peers/election`.
//!
//! These rules, called upkeep here, decide how long an election takes on a bad network.
//!
//! Of two servers, the one with the larger id opens the connection that stays. A connection that the other one opens is
//! a "call": it only asks the server with the larger id to connect back.

use crate::sim::context::Handled;
use crate::sim::net::Payload;
use crate::sim::process::ElectionConn;
use crate::sim::queue::Due;
use crate::sim::servers::ServerDriver;
use crate::sim::view::Place;
use core::time::Duration;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::{Notification, ServerState};

/// When a connection that is at least this old ends, the server dials its peer again, to see whether that still runs.
const STABLE_CONNECTION_AGE: Duration = Duration::from_secs(1);

/// After this much silence, a server that looks for a leader adds an inquiry to its notification.
const IDLE_BEFORE_INQUIRY: Duration = Duration::from_secs(1);

/// If an inquiry gets no response in this time, the server closes the connection and replaces it.
const INQUIRY_TIMEOUT: Duration = Duration::from_secs(1);

/// A caller waits for the peer to connect back. It waits this many times as long as its own call took to connect.
const CALL_BACK_FACTOR: u32 = 3;

impl ServerDriver<'_> {
    /// Whether this connection is a call: the server with the smaller id has opened it.
    pub(super) fn is_call(&self, peer: ServerId, conn: u64) -> bool {
        let caller = Place::Server(self.id().min(peer));
        self.net.conns.get(&conn).is_some_and(|conn| conn.ends[0] == caller)
    }

    /// Both ends close a call. Then the caller waits, and the other server connects back.
    pub(super) fn on_call(&mut self, peer: ServerId, conn: u64) {
        self.close(conn);
        if self.id() < peer {
            self.await_call_back(peer);
            return;
        }

        if let Some(current) = self.election_conn(peer).conn.take() {
            self.close(current);
        }
        self.dial_election_port(peer);
    }

    fn await_call_back(&mut self, peer: ServerId) {
        let server = self.id();
        let dialled = self.election_conn(peer).dialled;
        let longest = self.net.dial_timeout(self.place()).unwrap_or(Duration::MAX);
        let wait = (self.cx.now.since(dialled) * CALL_BACK_FACTOR).min(longest);
        self.cx.queue.push(self.cx.now + wait, Due::CallEnds { server, peer, dialled });
    }

    pub fn on_call_ends(&mut self, peer: ServerId, dialled: Instant) -> Option<Handled> {
        if !self.processes.awaits_call_back(self.id(), peer, dialled) {
            return None;
        }

        self.end_election_dial(peer);
        Some(Handled::quiet(self.place()))
    }

    /// Closes the connection to `peer` if TCP keepalive would have ended it by now. Keepalive probes aren't simulated
    /// as events, so this is called before each notification.
    pub(super) fn apply_keepalive(&mut self, peer: ServerId) {
        let Some(conn) = self.election_conn(peer).conn else { return };
        if self.net.has_failed_keepalive(self.cx.now, conn, self.place(), self.cx.options.spec.seed) {
            self.close(conn);
            self.election_conn(peer).conn = None;
        }
    }

    /// Checks that `peer` still responds, after `note` was sent to it. A looking server that hasn't heard from `peer`
    /// for a while sends an inquiry too. The timeout for the response starts then, or if `note` is an inquiry itself.
    pub(super) fn inquire(&mut self, peer: ServerId, note: &Notification) {
        if self.process().runs_apache {
            return;
        }
        let ElectionConn { conn: Some(conn), heard, .. } = *self.election_conn(peer) else { return };
        let server = self.id();
        let asked = self.cx.now;

        if !note.is_inquiry() {
            let is_quiet = asked.since(heard) >= IDLE_BEFORE_INQUIRY;
            if note.state != ServerState::Looking || !is_quiet {
                return;
            }
            self.transmit(conn, Payload::Notification(note.inquiry()));
        }
        self.cx.queue.push(asked + INQUIRY_TIMEOUT, Due::InquiryEnds { server, conn, asked });
    }

    pub fn on_inquiry_ends(&mut self, conn: u64, asked: Instant) -> Option<Handled> {
        let peer = self.processes.silent_peer(self.id(), conn, asked)?;
        self.close(conn);
        self.on_election_closed(peer, conn);
        Some(Handled::quiet(self.place()))
    }

    pub(super) fn check_lost_peer(&mut self, peer: ServerId) {
        let opened = self.election_conn(peer).opened;
        if self.cx.now.since(opened) >= STABLE_CONNECTION_AGE && !self.process().paused {
            self.dial_election_port(peer);
        }
    }
}
