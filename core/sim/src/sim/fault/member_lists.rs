//! Configurations that differ for a while: an ensemble without dynamic reconfiguration grows by one server. The new
//! server has the new configuration. The others get it when they are restarted, one after another.

use crate::sim::World;
use crate::sim::command::Command;
use crate::sim::typed::trace::TraceEvent;
use alloc::format;
use core::time::Duration;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;

/// Without faults, an ensemble has a leader by then.
const MAX_START_TIME: Instant = Instant(Duration::from_secs(10).as_micros() as u64);

impl World {
    /// The last voter is new, and the others don't have it in their configuration yet.
    ///
    /// The old ensemble must have an odd number of voters. Then every quorum of the new configuration contains one of
    /// the old, and any two quorums have a server in common, whichever configuration they belong to.
    pub(in crate::sim) fn begin_to_grow(&mut self) {
        let (all, new) = (self.spec.ensemble(), ServerId(self.spec.servers.into()));
        debug_assert!(
            !self.spec.reconfig && self.spec.servers.is_multiple_of(2),
            "an odd number of voters grows by one"
        );
        let before = all.members().filter(|(id, _)| *id != new).map(|(id, member)| (id, member.clone()));
        let before = Ensemble::new(before.collect());
        for process in self.processes.iter_mut().filter(|process| process.id != new) {
            process.own_config = Some(before.clone());
        }
        self.checks.begins_with(before);
    }

    /// Whether the old voters have served for a while. A new server among others with empty disks would be a first
    /// start.
    pub(in crate::sim) fn may_grow(&self) -> bool {
        self.now >= MAX_START_TIME || (1..self.spec.servers).all(|id| self.processes.has_history(ServerId(id.into())))
    }

    /// Stops a server that has the old configuration. It will restart with the new one.
    pub(in crate::sim) fn update_config(&mut self, server: ServerId) {
        let Some(index) = self.processes.index_of(server).filter(|_| !self.spec.reconfig) else { return };
        if self.processes[index].own_config.take().is_some() {
            self.record(|| TraceEvent::Failure { what: format!("server {server} gets the new configuration") });
            let _ = self.command(&Command::Kill { server });
        }
    }
}
