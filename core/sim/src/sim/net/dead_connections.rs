//! Connections that die silently, for example because a firewall has forgotten them. Everything that is sent on them,
//! in one or both directions, is lost without notice. New connections work.

use crate::sim::context::Context;
use crate::sim::net::{ConnKind, Net};
use crate::sim::typed::trace::{LossReason, TraceEvent};
use crate::sim::view::Place;
use alloc::format;
use alloc::vec::Vec;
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
        let (from, to) = (Place::Server(a), Place::Server(b));
        let (all, arrow) = (which == DeadConnections::All, if both { "<->" } else { "->" });
        cx.record(|| TraceEvent::Failure {
            what: format!("{} connections {a} {arrow} {b} die silently", if all { "all" } else { "idle" }),
        });
        self.links_touched = cx.now;
        for id in self.between(from, to) {
            let Some(conn) = self.conns.get_mut(&id).filter(|c| all || c.kind == ConnKind::Election) else {
                continue;
            };
            let ends = conn.ends;
            let mut lost = Vec::new();
            for towards in [0, 1] {
                if both || ends[towards] == to {
                    conn.lossy[towards] = true;
                    lost.extend(core::mem::take(&mut conn.channels[towards].queue).into_iter().map(|p| (towards, p)));
                }
            }
            for (towards, packet) in lost {
                self.record_loss(cx, &packet, ends[1 - towards], ends[towards], LossReason::ConnectionClosed);
            }
        }
    }
}
