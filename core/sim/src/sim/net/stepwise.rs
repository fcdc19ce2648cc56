//! Servers whose messages and syncs wait until a scenario asks for them. So the lab can repeat any order of events, such
//! as a counterexample of the exhaustive search.

use super::{ConnKind, Net, Payload};
use crate::sim::queue::Queue;
use crate::sim::view::Place;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;

impl Net {
    /// The connection with the oldest message from `from` that waits for `to`, and the end of `to`. Only connections
    /// for which `is_at_port` holds count.
    pub fn waiting_message(
        &self,
        from: ServerId,
        to: ServerId,
        is_at_port: impl Fn(u64, ConnKind) -> bool,
    ) -> Option<(u64, u8)> {
        let (here, there) = (Place::Server(to), Place::Server(from));
        let oldest = self.conns.iter().filter_map(|(id, conn)| {
            let end = u8::from(conn.ends[1] == here);
            let first = conn.channels[usize::from(end)].queue.front().filter(|packet| packet.held)?;
            let is_between = conn.ends.contains(&here) && conn.ends.contains(&there);
            (is_between && conn.listens(end) && is_at_port(*id, conn.kind)).then_some((first.id, *id, end))
        });
        oldest.min().map(|(_, conn, end)| (conn, end))
    }

    /// Lets the first message towards this end go on.
    pub fn release_first(&mut self, now: Instant, conn: u64, end: u8, queue: &mut Queue) {
        let first = self.conns.get_mut(&conn).and_then(|conn| conn.channels[usize::from(end)].queue.front_mut());
        first.into_iter().for_each(|packet| packet.held = false);
        self.reschedule(now, conn, end, queue);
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
