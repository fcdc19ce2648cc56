//! Servers whose messages and syncs wait until a scenario asks for them. So the lab can repeat any order of events, such
//! as a counterexample of the exhaustive search.

use crate::sim::World;
use crate::sim::net::{ConnKind, Payload};
use crate::sim::queue::Due;
use crate::sim::view::Place;
use serde::{Deserialize, Serialize};
use zebu_protocol::id::ServerId;

/// A port between servers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Port {
    /// For notifications.
    Election,
    /// Between a leader and a learner.
    Quorum,
}

impl World {
    /// The connection with the oldest message that waits for this server, and the server's end of it.
    pub(super) fn waiting_message(&self, index: usize, from: ServerId, port: Port) -> Option<(u64, u8)> {
        let (here, there) = (Place::Server(self.processes[index].id), Place::Server(from));
        let oldest = self.net.conns.iter().filter_map(|(id, conn)| {
            let is_at_port = match port {
                Port::Election => conn.kind == ConnKind::Election && self.accepts_notification(index, from, *id),
                Port::Quorum => conn.kind == ConnKind::Quorum,
            };
            let end = u8::from(conn.ends[1] == here);
            let first = conn.channels[usize::from(end)].queue.front().filter(|packet| packet.held)?;
            (is_at_port && conn.listens(end) && conn.ends.contains(&here) && conn.ends.contains(&there))
                .then_some((first.id, *id, end))
        });
        oldest.min().map(|(_, conn, end)| (conn, end))
    }

    pub(super) fn release_message(&mut self, index: usize, from: ServerId, port: Port) {
        let Some((conn, end)) = self.waiting_message(index, from, port) else { return };
        let first = self.net.conns.get_mut(&conn).and_then(|conn| conn.channels[usize::from(end)].queue.front_mut());
        first.into_iter().for_each(|packet| packet.held = false);
        self.net.reschedule(self.now, conn, end, &mut self.queue);
    }

    pub(super) fn release_sync(&mut self, index: usize) {
        let process = &mut self.processes[index];
        (process.may_sync, process.disk.is_late) = (true, false);
        self.queue.push(self.now, Due::DiskDone { server: process.id, run: process.run });
    }

    /// Whether the sync that would end now has to wait.
    pub(super) fn holds_sync(&mut self, index: usize) -> bool {
        let process = &mut self.processes[index];
        self.net.stepwise.contains(&Place::Server(process.id)) && !core::mem::take(&mut process.may_sync)
    }
}

/// Whether a message to a stepwise server waits. Connections open without waiting, and election connections end so.
pub(super) fn waits(kind: ConnKind, payload: &Payload) -> bool {
    match payload {
        Payload::Notification(_) | Payload::Packet(_) => true,
        Payload::Fin => kind == ConnKind::Quorum,
        Payload::Syn | Payload::Frame(_) => false,
    }
}

/// Whether a message takes the place of an older one that still waits, as in the mailbox of a real server.
pub(super) fn replaces(newer: &Payload, older: &Payload) -> bool {
    matches!((newer, older), (Payload::Notification(newer), Payload::Notification(older)) if newer.is_inquiry() == older.is_inquiry())
}
