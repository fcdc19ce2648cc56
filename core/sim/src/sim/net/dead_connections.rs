//! Connections that die silently, for example because a firewall has forgotten them. Everything that is sent on them,
//! in one or both directions, is lost without notice. New connections work.

use crate::sim::context::Context;
use crate::sim::net::{Conn, ConnKind, Net};
use crate::sim::trace::{LossReason, TraceEvent};
use crate::sim::view::Place;
use alloc::format;
use zebu_protocol::id::ServerId;

/// Which connections between two servers die.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DeadConnections {
    /// Those of the election port, which are idle while there is a leader.
    Idle,
    /// All of them.
    All,
}

impl Net {
    /// From now on, the connections between `a` and `b` lose everything that `a` sends; with `both`, also what `b`
    /// sends.
    pub fn kill_connections(&mut self, cx: &mut Context, a: ServerId, b: ServerId, both: bool, which: DeadConnections) {
        let scope = if which == DeadConnections::All { "all" } else { "idle" };
        let arrow = if both { "<->" } else { "->" };
        cx.record(|| TraceEvent::Failure { what: format!("{scope} connections {a} {arrow} {b} die silently") });
        self.links_touched = cx.now;

        for id in self.between(Place::Server(a), Place::Server(b)) {
            let Some(conn) = self.conns.get_mut(&id) else { continue };
            if which == DeadConnections::Idle && conn.kind != ConnKind::Election {
                continue;
            }
            for towards in [0, 1] {
                if both || conn.direction(towards).to == Place::Server(b) {
                    conn.kill_channel(cx, towards);
                }
            }
        }
    }
}

impl Conn {
    fn kill_channel(&mut self, cx: &mut Context, towards: u8) {
        self.lossy[usize::from(towards)] = true;
        for packet in core::mem::take(&mut self.channel_mut(towards).queue) {
            packet.record_loss(cx, self.direction(towards), LossReason::ConnectionClosed);
        }
    }
}
