//! Configurations that differ for a while: an ensemble without dynamic reconfiguration grows by one server. The new
//! server has the new configuration. The others get it when they are restarted, one after another.
//!
//! Sweeps use this (see `sweep/driver.rs`).

use crate::sim::context::Context;
use crate::sim::servers::Servers;
use crate::sim::trace::TraceEvent;
use alloc::format;
use core::time::Duration;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;

/// Without faults, an ensemble has a leader by then.
const MAX_START_TIME: Instant = Instant(Duration::from_secs(10).as_micros() as u64);

impl Servers {
    /// Makes the voter with the highest id the new server: all others get a configuration without it.
    ///
    /// The old ensemble must have an odd number of voters. Then every quorum of the new configuration contains one of
    /// the old, and any two quorums have a server in common, whichever configuration they belong to.
    pub fn begin_to_grow(&mut self, cx: &mut Context) {
        debug_assert!(
            !cx.options.spec.reconfig && cx.options.spec.servers.is_multiple_of(2),
            "an odd number of voters grows by one"
        );
        let all = cx.options.spec.ensemble();
        let new = ServerId(cx.options.spec.servers.into());
        let old_members = all.members().filter(|(id, _)| *id != new).map(|(id, member)| (id, member.clone()));
        let before = Ensemble::new(old_members.collect());

        for process in self.processes.iter_mut().filter(|process| process.id != new) {
            process.own_config = Some(before.clone());
        }
        cx.checks.begins_with(before);
    }

    /// Whether the new server may start: each old voter has been in an epoch, or `MAX_START_TIME` has passed. If the
    /// old voters still had empty disks, the run would test the first start of an ensemble and not its growth.
    pub fn may_grow(&self, cx: &Context) -> bool {
        cx.now >= MAX_START_TIME
            || (1..cx.options.spec.servers).all(|id| self.processes.has_history(ServerId(id.into())))
    }

    /// Gives a server the new configuration for its next start. Returns whether it had the old one.
    pub fn drop_old_config(&mut self, cx: &mut Context, server: ServerId) -> bool {
        let Some(process) = self.processes.of_mut(server) else { return false };
        if cx.options.spec.reconfig || process.own_config.is_none() {
            return false;
        }

        process.own_config = None;
        cx.record(|| TraceEvent::Failure { what: format!("server {server} gets the new configuration") });
        true
    }
}
