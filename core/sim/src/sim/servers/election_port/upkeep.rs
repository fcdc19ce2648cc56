//! How a real server opens, checks and replaces its election connections; see `native/server/src/peers/election`.
//!
//! These rules decide how long an election takes on a bad network.

use crate::sim::clients::Clients;
use crate::sim::context::Context;
use crate::sim::net::{Net, Payload};
use crate::sim::queue::Due;
use crate::sim::servers::Servers;
use crate::sim::view::Place;
use core::time::Duration;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::{Notification, ServerState};

/// When a connection of this age ends, the server checks whether its peer still runs.
const STABLE_CONNECTION_AGE: Duration = Duration::from_secs(1);

/// After this much silence, a server that looks for a leader adds an inquiry to its notification.
const IDLE_BEFORE_INQUIRY: Duration = Duration::from_secs(1);

/// Without a response in this time, it replaces the connection.
const INQUIRY_TIMEOUT: Duration = Duration::from_secs(1);

/// A server waits this many times as long as its call took for the peer to connect back.
const CALL_BACK_FACTOR: u32 = 3;

impl Servers {
    /// A connection from the server with the smaller id only asks the other one to connect back. Returns whether this
    /// was one.
    pub(super) fn handle_call(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        index: usize,
        peer: ServerId,
        conn: u64,
    ) -> bool {
        let server = self.processes[index].id;
        if net.conns.get(&conn).is_none_or(|conn| conn.ends[0] != Place::Server(server.min(peer))) {
            return false;
        }
        net.close(cx, conn, Place::Server(server), false);

        if server < peer {
            let dialled = self.election_conn(index, peer).dialled;
            let longest = net.dial_timeout(Place::Server(server)).unwrap_or(Duration::MAX);
            let wait = (cx.now.since(dialled) * CALL_BACK_FACTOR).min(longest);
            cx.queue.push(cx.now + wait, Due::CallEnds { server, peer, dialled });
            return true;
        }
        if let Some(current) = self.election_conn(index, peer).conn.take() {
            net.close(cx, current, Place::Server(server), false);
        }
        self.dial_election_port(cx, net, index, peer);
        true
    }

    pub fn on_call_ends(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &Clients,
        server: ServerId,
        peer: ServerId,
        dialled: Instant,
    ) -> Option<(Place, bool)> {
        if !self.processes.awaits_call_back(server, peer, dialled) {
            return None;
        }

        let index = self.processes.index_of(server)?;
        self.end_election_dial(cx, net, clients, index, peer);
        Some((Place::Server(server), true))
    }

    /// Probes are no events. Instead, a connection that they would have ended is closed before its next use.
    pub(super) fn apply_keepalive(&mut self, cx: &mut Context, net: &mut Net, index: usize, peer: ServerId) {
        let place = Place::Server(self.processes[index].id);
        if let Some(conn) = self.election_conn(index, peer).conn
            && net.has_failed_keepalive(cx.now, conn, place, cx.options.spec.seed)
        {
            net.close(cx, conn, place, false);
            self.election_conn(index, peer).conn = None;
        }
    }

    /// Checks the connection to `peer`, on which `note` was just sent.
    pub(super) fn inquire(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &Clients,
        index: usize,
        peer: ServerId,
        note: &Notification,
    ) {
        let Some(conn) = self.election_conn(index, peer).conn else { return };
        let (server, asked) = (self.processes[index].id, cx.now);
        let is_quiet = asked.since(self.election_conn(index, peer).heard) >= IDLE_BEFORE_INQUIRY;

        if !note.is_inquiry() {
            if note.state != ServerState::Looking || !is_quiet {
                return;
            }
            net.transmit(cx, &clients.actors, conn, Place::Server(server), Payload::Notification(note.inquiry()));
        }
        cx.queue.push(asked + INQUIRY_TIMEOUT, Due::InquiryEnds { server, conn, asked });
    }

    pub fn on_inquiry_ends(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        clients: &Clients,
        server: ServerId,
        conn: u64,
        asked: Instant,
    ) -> Option<(Place, bool)> {
        let peer = self.processes.silent_peer(server, conn, asked)?;
        net.close(cx, conn, Place::Server(server), false);
        self.on_election_closed(cx, net, clients, self.processes.index_of(server)?, Some(Place::Server(peer)), conn);
        Some((Place::Server(server), true))
    }

    pub(super) fn check_lost_peer(&mut self, cx: &mut Context, net: &mut Net, index: usize, peer: ServerId) {
        let opened = self.election_conn(index, peer).opened;
        if cx.now.since(opened) >= STABLE_CONNECTION_AGE && !self.processes[index].paused {
            self.dial_election_port(cx, net, index, peer);
        }
    }

    /// Earlier, only a deployment had it, after its first election.
    pub(super) fn has_election_upkeep(&self, cx: &Context, clients: &Clients) -> bool {
        cx.options.edition.simulates_connections() || clients.measurements().is_some()
    }
}
