//! All metrics for `mntr`, `monitor` and Prometheus.

use super::background::QUICK;
use super::disk_space;
use super::environment::file_descriptors;
use crate::context::ServerContext;
use crate::metrics::report::{Number, Report};
use crate::metrics::{process, quotas};
use crate::tls::PortTls;
use std::collections::BTreeSet;
use std::sync::Arc;
use zebu_protocol::effect::Serving;
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::status::Status;
use zebu_protocol::tree::{Counter, Tree};
use zebu_protocol::wire::notification::ServerState;

/// The leader's values that only the owner thread knows.
#[derive(Clone, Debug)]
struct Now {
    status: Status,
    pending_syncs: usize,
}

fn report_expiries(tls: &PortTls, out: &mut Report) {
    for (port, expiry) in tls.expiries() {
        out.keyed_gauge("zebu_certificate_expiry_timestamp_seconds", port, expiry.certificate.as_second());
        if let Some(expiry) = expiry.revocation_list {
            out.keyed_gauge("zebu_revocation_list_expiry_timestamp_seconds", port, expiry.as_second());
        }
    }
}

impl ServerContext {
    /// All measured values and all values that are looked up now. Some exist only while clients are served.
    pub async fn report(self: &Arc<Self>) -> Report {
        let mut out = self.metrics.report();
        let ((open, most), (local, remote)) =
            QUICK.run(self, |context| (file_descriptors(), context.connections_by_place())).await;
        open.into_iter().for_each(|open| out.gauge("open_file_descriptor_count", open));
        most.into_iter().for_each(|most| out.gauge("max_file_descriptor_count", most));
        open.into_iter().for_each(|open| out.gauge("process_open_fds", open));
        most.into_iter().for_each(|most| out.gauge("process_max_fds", most));
        out.gauge("process_start_time_seconds", self.metrics.start_time);
        process::write_to(&mut out);
        self.last_snapshot.write_to(&mut out);
        out.gauge("num_alive_connections", self.conns.len());
        // Kept for dashboards that use it.
        out.gauge("inline_connections", 0_usize);
        out.gauge("unsynced_bytes", self.disk.bytes());
        out.gauge("non_mtls_local_conn_count", local);
        out.gauge("non_mtls_remote_conn_count", remote);
        out.gauge("outstanding_tls_handshake", self.limits.handshakes());
        report_expiries(&self.tls, &mut out);
        out.gauge("connection_drop_probability", Number::Real(self.limits.drop_probability()));
        let ttl = self.tree.read(|s| s.tree.ttl_counts());
        out.counter("ttl_node_created_count", ttl.created);
        out.counter("ttl_node_deleted_count", ttl.deleted);
        disk_space::write_to(self, &mut out).await;
        // Also without a leader: it tells the alert rules that there should be one.
        if !self.cfg.standalone {
            out.gauge("quorum_size", self.voters());
        }

        let Some(serving) = self.serving() else { return out };
        self.tree.read(|s| {
            out.gauge("znode_count", s.tree.len() + 1);
            out.gauge("watch_count", s.watches.len());
            out.gauge("ephemerals_count", s.tree.ephemerals().values().map(BTreeSet::len).sum::<usize>());
            out.gauge("approximate_data_size", s.tree.approximate_size());
            out.gauge("global_sessions", s.tree.sessions().len());
            report_counters(&s.tree, &mut out);
            quotas::write_to(&s.tree, &mut out);
        });
        let local = self.inspect(|server| server.service().local_sessions().len()).await;
        local.into_iter().for_each(|local| out.gauge("local_sessions", local));
        if serving.role == ServerState::Observing {
            out.gauge("observer_master_id", serving.leader.0);
        }
        if self.leads(&serving) {
            self.report_of_leader(&mut out).await;
        }
        out
    }

    async fn report_of_leader(&self, out: &mut Report) {
        let now = self
            .inspect(|server| Now { status: server.status(), pending_syncs: server.service().pending_syncs() })
            .await;
        let Some(now) = now else { return };
        let (followers, observers) = self.synced(&now.status);
        out.gauge("learners", followers.len() + observers.len());
        out.gauge("synced_followers", followers.len());
        out.gauge("synced_observers", observers.len());
        // Zebu does not accept learners that are not in the configuration.
        out.gauge("synced_non_voting_followers", 0_usize);
        out.gauge("pending_syncs", now.pending_syncs);
        if let Some(since) = *self.metrics.leading.lock() {
            out.gauge("leader_uptime", i64::try_from(since.elapsed().as_millis()).unwrap_or(i64::MAX));
        }
        let [last, min, max] = self.metrics.owner.lock().proposal_sizes.values();
        out.gauge("last_proposal_size", last);
        out.gauge("min_proposal_size", min);
        out.gauge("max_proposal_size", max);
    }

    /// The state of an ensemble member, in Apache's words; `None` on a standalone server.
    pub fn peer_state(&self, serving: &Serving) -> Option<&'static str> {
        if self.cfg.standalone {
            return None;
        }
        Some(match serving.role {
            ServerState::Looking => "looking",
            ServerState::Following => "following - broadcast",
            ServerState::Leading => "leading - broadcast",
            ServerState::Observing => "observing - broadcast",
        })
    }
}

/// Adds how many counters of znodes are high, and the highest sequence counter among them.
fn report_counters(tree: &Tree, out: &mut Report) {
    let left = tree.high_counters().filter(|high| high.counter == Counter::Creates).map(|high| high.left).min();
    out.gauge("znode_counters_high", tree.high_counters().count());
    out.gauge("znode_counter_max", left.map_or(0, |left| i64::from(i32::MAX) - i64::from(left)));
}
