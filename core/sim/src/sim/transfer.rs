//! The time that a deployment's snapshot takes on a link. The simulated tree is small; only its time is large.

use crate::sim::World;
use crate::sim::deployment::Deployment;
use crate::sim::net::Payload;
use crate::sim::queue::Due;
use crate::sim::view::Place;
use core::time::Duration;
use zebu_protocol::id::ConnId;
use zebu_protocol::input::Input;
use zebu_protocol::wire::peer::PeerMsg;

/// How often both ends notice that more of a snapshot has passed.
const PROGRESS: Duration = Duration::from_millis(250);

impl World {
    /// The bytes that a snapshot has besides the simulated znodes.
    pub(super) fn data_size(&self) -> u64 {
        self.deployment().map_or(0, |deployment| u64::from(deployment.data_mb) * 1_000_000)
    }

    /// How long a snapshot takes on a link. Before the load begins, all servers have the data already.
    pub(super) fn transfer_time(&self) -> Duration {
        self.measurements().and(self.deployment()).map_or(Duration::ZERO, Deployment::transfer_time)
    }

    /// Keeps a connection busy if this is a snapshot.
    pub(super) fn begin_transfer(&mut self, conn: u64, towards: u8, payload: &Payload) {
        let Payload::Packet(PeerMsg::Snap { .. }) = payload else { return };
        let time = self.transfer_time();
        if !time.is_zero() {
            self.net.occupy(conn, towards, self.now + time);
            self.queue.push(self.now + PROGRESS, Due::Transfer { conn });
        }
    }

    pub(super) fn on_transfer(&mut self, conn: u64) -> Option<(Place, bool)> {
        let [a, b] = self.net.snapshot_ends(conn)?;
        self.queue.push(self.now + PROGRESS, Due::Transfer { conn });

        let is_stuck = |from, to| self.is_paused(from) || self.net.is_cut(from, to);
        if !is_stuck(a, b) && !is_stuck(b, a) {
            for end in [a, b] {
                let Place::Server(server) = end else { continue };
                self.drive(self.processes.index_of(server)?, Input::Progress { conn: ConnId(conn) });
            }
        }
        Some((a, true))
    }
}
