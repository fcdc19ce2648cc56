//! Pauses client connections while their server keeps them through an election, and checks that this ends in time.

use crate::sim::check::Rule;
use crate::sim::process::client_lag::HeldConn;
use crate::sim::servers::ServerDriver;
use alloc::format;
use core::time::Duration;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::id::ClientConnId;

impl ServerDriver<'_> {
    /// Pauses the connections that have a session.
    pub(in crate::sim::servers) fn pause_client_conns(&mut self) {
        let process = self.process_mut();
        let Some(server) = &process.server else { return };
        for (_, link) in server.service().connected() {
            process.held_conns.entry(link).or_default();
        }
    }

    /// Lets the paused connections go on with what has arrived for them.
    pub(in crate::sim::servers) fn resume_client_conns(&mut self) {
        for (link, HeldConn { messages, frames }) in core::mem::take(&mut self.process_mut().held_conns) {
            for message in messages {
                self.deliver_message(link, message);
            }
            for frame in frames {
                self.pass_frame(link, frame);
            }
        }
    }

    /// A connection is about to be closed. If it is paused, it still gets the server's earlier messages.
    pub(super) fn deliver_last_messages(&mut self, link: ClientConnId) {
        let Some(held) = self.process_mut().held_conns.remove(&link) else { return };
        for message in held.messages {
            self.deliver_message(link, message);
        }
    }

    /// A server without a leader may keep a client for a third of its session timeout, counted from the last packet that
    /// it got while it served. And it may not keep one for longer than a server that is cut off silently.
    pub(in crate::sim::servers) fn check_hold(&mut self) {
        let process = &self.processes[self.index];
        let Some(server) = process.server.as_ref().filter(|server| server.service().is_holding()) else { return };
        let config = &server.peer().state().config;
        // A leader that is a quorum by itself needs no packets.
        if server.peer().members().has_quorum(&BTreeSet::from([process.id])) {
            return;
        }

        let silence = process.clock.local(self.cx.now).since(process.served_packet_at);
        for (session, link) in server.service().connected() {
            let timeout_ms = process.client_conns.get(&link).and_then(|machine| machine.session_timeout_ms());
            let Some(timeout) = timeout_ms.map(|ms| Duration::from_millis(ms.unsigned_abs().into())) else { continue };
            if silence > (timeout / 3).min(config.sync_time()) {
                let why = format!(
                    "server {} has not heard of a leader for {} ms, but keeps session {session}, whose timeout is {} ms",
                    process.id,
                    silence.as_millis(),
                    timeout.as_millis()
                );
                self.cx.checks.violate(Rule::HoldEnds, why);
            }
        }
    }
}
