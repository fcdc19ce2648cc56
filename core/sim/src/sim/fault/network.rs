//! Connections that die silently, for example because a firewall has forgotten them. Everything that is sent on them,
//! in one or both directions, is lost without notice. New connections work.

use crate::sim::World;
use crate::sim::net::ConnKind;
use crate::sim::typed::trace::{LossReason, TraceEvent};
use crate::sim::view::Place;
use alloc::format;
use zebu_protocol::id::{ConnId, ServerId};
use zebu_protocol::input::Input;

/// Which connections between two servers die.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::sim) enum DeadConnections {
    /// Those of the election port, which are idle while there is a leader.
    Idle,
    /// All of them.
    All,
}

impl World {
    /// From now on, the connections between `a` and `b` lose everything that `a` sends; with `both`, also what `b`
    /// sends.
    pub(in crate::sim) fn kill_connections(&mut self, a: ServerId, b: ServerId, both: bool, which: DeadConnections) {
        let (from, to) = (Place::Server(a), Place::Server(b));
        let (all, arrow) = (which == DeadConnections::All, if both { "<->" } else { "->" });
        self.record(|| TraceEvent::Failure {
            what: format!("{} connections {a} {arrow} {b} die silently", if all { "all" } else { "idle" }),
        });
        self.net.links_touched = self.now;
        for id in self.net.between(from, to) {
            let Some(conn) = self.net.conns.get_mut(&id).filter(|c| all || c.kind == ConnKind::Election) else {
                continue;
            };
            let ends = conn.ends;
            let mut lost = alloc::vec::Vec::new();
            for towards in [0, 1] {
                if both || ends[towards] == to {
                    conn.lossy[towards] = true;
                    lost.extend(core::mem::take(&mut conn.channels[towards].queue).into_iter().map(|p| (towards, p)));
                }
            }
            for (towards, packet) in lost {
                self.record_loss(&packet, ends[1 - towards], ends[towards], LossReason::ConnectionClosed);
            }
        }
    }

    /// One end has waited too long for an acknowledgement and closes the connection.
    pub(in crate::sim) fn on_give_up(&mut self, conn: u64, end: u8) -> Option<(Place, bool)> {
        if !self.net.gives_up(conn, end) {
            return None;
        }
        let (kind, ends) = self.net.conns.get(&conn).map(|c| (c.kind, c.ends))?;
        let (place, peer) = (ends[usize::from(end)], ends[usize::from(1 - end)]);
        self.close(conn, place, false);
        if let Place::Server(id) = place
            && let Some(index) = self.processes.index_of(id)
        {
            match kind {
                ConnKind::Election => self.on_election_closed(index, Some(peer), conn),
                ConnKind::Quorum => self.drive(index, Input::Closed { conn: ConnId(conn) }),
                ConnKind::Client => {}
            }
        }
        Some((place, false))
    }
}
