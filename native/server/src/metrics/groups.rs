//! Groups of metrics. Each thread updates its own group, once per batch of work. The fields have the names of Apache's
//! metrics.

use super::observers::Observers;
use super::quotas::QuotaRefusals;
use super::report::Report;
use super::summary::{Keyed, Summary};
use std::collections::BTreeMap;
use zebu_protocol::protocol_event::NotKept;
use zebu_protocol::wire::op::OpCode;

/// Declares a group. The name of each reported field is that of its metric, and its comment is the metric's `# HELP`.
macro_rules! group {
    (
        $(#[$doc:meta])*
        $group:ident {
            $($(#[doc = $help:literal])+ $name:ident: $kind:ty = $empty:expr,)*
        }
        $(others {
            $($(#[$other_doc:meta])* $other:ident: $other_kind:ty,)*
        })?
    ) => {
        $(#[$doc])*
        #[derive(Clone, Debug)]
        pub struct $group {
            $($(#[doc = $help])+ pub $name: $kind,)*
            $($($(#[$other_doc])* pub $other: $other_kind,)*)?
        }

        impl Default for $group {
            fn default() -> $group {
                $group { $($name: $empty,)* $($($other: Default::default(),)*)? }
            }
        }

        impl $group {
            pub(super) fn write_fields(&self, out: &mut Report) {
                $(Field::write_to(&self.$name, out, stringify!($name), concat!($($help),+).trim_start());)*
            }
        }
    };
}

/// What a group can report.
trait Field {
    fn write_to(&self, out: &mut Report, name: &'static str, help: &'static str);
}

impl Field for u64 {
    fn write_to(&self, out: &mut Report, name: &'static str, help: &'static str) {
        out.counter(name, *self, help);
    }
}

impl Field for Summary {
    fn write_to(&self, out: &mut Report, name: &'static str, help: &'static str) {
        out.summary(name, self, help);
    }
}

impl Field for Keyed {
    fn write_to(&self, out: &mut Report, name: &'static str, help: &'static str) {
        out.keyed(name, self, help);
    }
}

impl Field for QuotaRefusals {
    fn write_to(&self, out: &mut Report, name: &'static str, help: &'static str) {
        for (key, count) in self.iter() {
            out.keyed_counter(name, key, count, help);
        }
    }
}

/// How many clients were not kept through elections, for each reason.
#[derive(Clone, Debug, Default)]
pub struct NotKeptCounts(BTreeMap<NotKept, u64>);

impl NotKeptCounts {
    /// Counts clients.
    pub fn add(&mut self, why: NotKept, count: usize) {
        *self.0.entry(why).or_default() += count as u64;
    }
}

impl Field for NotKeptCounts {
    fn write_to(&self, out: &mut Report, name: &'static str, help: &'static str) {
        // All reasons are there from the start, so that Prometheus sees their first increase.
        for why in NotKept::ALL {
            out.keyed_counter(name, why.name(), self.0.get(&why).copied().unwrap_or(0), help);
        }
    }
}

/// The last, the smallest and the largest size in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sizes(Option<SeenSizes>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct SeenSizes {
    last: u64,
    min: u64,
    max: u64,
}

impl Sizes {
    /// Adds a size.
    pub fn add(&mut self, size: usize) {
        let size = size as u64;
        self.0 = Some(match self.0 {
            Some(seen) => SeenSizes { last: size, min: seen.min.min(size), max: seen.max.max(size) },
            None => SeenSizes { last: size, min: size, max: size },
        });
    }

    /// Adds sizes that were measured later than the ones here.
    pub fn absorb(&mut self, later: Sizes) {
        let mut all = later;
        all.merge(*self);
        *self = all;
    }

    /// Adds sizes that were measured elsewhere. The last size stays the same if there is one.
    pub fn merge(&mut self, other: Sizes) {
        let Some(other) = other.0 else { return };
        let own = self.0.get_or_insert(other);
        own.min = own.min.min(other.min);
        own.max = own.max.max(other.max);
    }

    /// The last, the smallest and the largest size; -1 if there is none.
    pub fn values(self) -> [i64; 3] {
        let Some(SeenSizes { last, min, max }) = self.0 else { return [-1; 3] };
        [last, min, max].map(|size| i64::try_from(size).unwrap_or(i64::MAX))
    }
}

/// The `op_count_` metrics of ZooKeeper 3.10, and the operations that each of them counts.
const OP_GROUPS: [(&str, &[OpCode]); 23] = [
    ("add_watch", &[OpCode::AddWatch]),
    ("check", &[OpCode::Check]),
    ("check_watches", &[OpCode::CheckWatches]),
    ("close_session", &[OpCode::CloseSession]),
    ("create", &[OpCode::Create, OpCode::Create2, OpCode::CreateContainer, OpCode::CreateTtl]),
    ("create_session", &[OpCode::CreateSession]),
    ("delete", &[OpCode::Delete, OpCode::DeleteContainer]),
    ("exists", &[OpCode::Exists]),
    ("get_acl", &[OpCode::GetAcl]),
    ("get_all_children_number", &[OpCode::GetAllChildrenNumber]),
    ("get_children", &[OpCode::GetChildren, OpCode::GetChildren2]),
    ("get_data", &[OpCode::GetData]),
    ("get_ephemerals", &[OpCode::GetEphemerals]),
    ("multi", &[OpCode::Multi]),
    ("multi_read", &[OpCode::MultiRead]),
    ("ping", &[OpCode::Ping]),
    ("reconfig", &[OpCode::Reconfig]),
    ("remove_watches", &[OpCode::RemoveWatches]),
    ("set_acl", &[OpCode::SetAcl]),
    ("set_data", &[OpCode::SetData]),
    ("set_watches", &[OpCode::SetWatches, OpCode::SetWatches2]),
    ("sync", &[OpCode::Sync]),
    ("who_am_i", &[OpCode::WhoAmI]),
];

/// The number of requests by operation.
#[derive(Clone, Debug)]
pub struct OpCounts([u64; OpCounts::CODES]);

impl Default for OpCounts {
    fn default() -> OpCounts {
        OpCounts([0; OpCounts::CODES])
    }
}

impl OpCounts {
    /// The codes of operations are from -11 to 107.
    const CODES: usize = 128;

    /// The code that is counted at index 0.
    const FIRST_CODE: i32 = -16;

    /// Counts a request.
    pub fn add(&mut self, op: OpCode) {
        if let Ok(index) = usize::try_from(op.code() - Self::FIRST_CODE)
            && let Some(count) = self.0.get_mut(index)
        {
            *count += 1;
        }
    }

    fn merge(&mut self, other: &OpCounts) {
        for (own, other) in self.0.iter_mut().zip(other.0) {
            *own += other;
        }
    }

    /// The operations that were requested at least once.
    fn iter(&self) -> impl Iterator<Item = (OpCode, u64)> + '_ {
        let codes = (Self::FIRST_CODE..).zip(self.0);
        codes.filter(|(_, count)| *count > 0).filter_map(|(code, count)| Some((OpCode::from_code(code)?, count)))
    }

    fn write_to(&self, out: &mut Report) {
        out.counter(
            "op_count_total",
            self.iter().map(|(_, count)| count).sum(),
            "Answered requests of all operations.",
        );

        for (name, ops) in OP_GROUPS {
            let count = self.iter().filter(|(op, _)| ops.contains(op)).map(|(_, count)| count).sum();
            let names: Vec<_> = ops.iter().map(|op| op.name()).collect();
            out.counter(format!("op_count_{name}"), count, format!("Answered requests: {}.", names.join(", ")));
        }

        for (op, count) in self.iter() {
            let is_name_taken = OP_GROUPS.iter().any(|(name, _)| *name == op.name());
            if is_name_taken {
                continue;
            }
            out.counter(format!("op_count_{}", op.name()), count, format!("Answered requests: only {}.", op.name()));
        }
    }
}

group! {
    /// The metrics of client connections.
    ClientMetrics {
        /// Bytes received from clients.
        bytes_received_count: u64 = 0,
        /// Bytes sent to clients.
        response_bytes: u64 = 0,
        /// Bytes of the watch events that were sent to clients.
        watch_bytes: u64 = 0,
        /// Requests that were refused because they had waited longer than `throttled_op_wait_time`.
        throttled_ops: u64 = 0,
        /// Milliseconds from the arrival of a read until its response is sent.
        readlatency: Summary = Summary::time_in_detail(),
        /// Milliseconds from the arrival of a write until its response is sent.
        updatelatency: Summary = Summary::time_in_detail(),
        /// Milliseconds that a read waited for earlier writes of its session.
        read_commitproc_time_ms: Summary = Summary::time_in_detail(),
        /// Milliseconds from submitting a write until this server has applied it.
        write_commitproc_time_ms: Summary = Summary::time_in_detail(),
        /// Milliseconds that a request waited because of `request_throttle_max_requests`.
        request_throttle_queue_time_ms: Summary = Summary::time_in_detail(),
        /// The connection tokens that were in use when a client asked for a session.
        connection_token_deficit: Summary = Summary::plain(),
        /// Bytes of a read. The key is the first name in its path.
        read_per_namespace: Keyed = Keyed::new(Summary::plain()),
    }
    others {
        /// Received frames, including four-letter words.
        packets_received: u64,
        /// Sent frames.
        packets_sent: u64,
        /// Failed authentications.
        auth_failed: u64,
        /// Completed requests by operation.
        ops: OpCounts,
        /// Sizes of responses without their length prefix.
        response_sizes: Sizes,
    }
}

impl ClientMetrics {
    /// Adds the metrics of another thread.
    pub fn merge(&mut self, other: &ClientMetrics) {
        self.packets_received += other.packets_received;
        self.packets_sent += other.packets_sent;
        self.bytes_received_count += other.bytes_received_count;
        self.response_bytes += other.response_bytes;
        self.watch_bytes += other.watch_bytes;
        self.auth_failed += other.auth_failed;
        self.throttled_ops += other.throttled_ops;
        self.ops.merge(&other.ops);
        self.response_sizes.merge(other.response_sizes);
        self.readlatency.merge(&other.readlatency);
        self.updatelatency.merge(&other.updatelatency);
        self.read_commitproc_time_ms.merge(&other.read_commitproc_time_ms);
        self.write_commitproc_time_ms.merge(&other.write_commitproc_time_ms);
        self.request_throttle_queue_time_ms.merge(&other.request_throttle_queue_time_ms);
        self.connection_token_deficit.merge(&other.connection_token_deficit);
        self.read_per_namespace.merge(&other.read_per_namespace);
    }

    pub(super) fn write_to(&self, out: &mut Report) {
        self.write_fields(out);
        self.ops.write_to(out);

        out.gauge("packets_received", self.packets_received, "Requests and four-letter words received from clients.");
        out.gauge("packets_sent", self.packets_sent, "Responses and watch events sent to clients.");
        out.gauge("auth_failed_count", self.auth_failed, "Failed authentications of clients.");

        let [last, min, max] = self.response_sizes.values();
        out.gauge("last_client_response_size", last, "Bytes of the last response, or -1 if there was none.");
        out.gauge("min_client_response_size", min, "Bytes of the smallest response, or -1 if there was none.");
        out.gauge("max_client_response_size", max, "Bytes of the largest response, or -1 if there was none.");
    }
}

group! {
    /// The metrics of the owner thread: elections, proposals, commits.
    OwnerMetrics {
        /// Writes and requests for sessions that this server has received as the leader.
        prep_processor_request_queued: u64 = 0,
        /// Transactions that were committed while this server served clients.
        request_commit_queued: u64 = 0,
        /// Transactions that this server has proposed as the leader.
        proposal_count: u64 = 0,
        /// Transactions that this server has committed as the leader.
        commit_count: u64 = 0,
        /// Followers and observers that this server has synchronised with a snapshot.
        snap_count: u64 = 0,
        /// Followers and observers that this server has synchronised without a snapshot.
        diff_count: u64 = 0,
        /// Elections that this server has entered.
        looking_count: u64 = 0,
        /// Sessions that this server has expired as the leader.
        stale_sessions_expired: u64 = 0,
        /// Proposals received from a leader.
        learner_proposal_received_count: u64 = 0,
        /// Commits received from a leader.
        learner_commit_received_count: u64 = 0,
        /// Resumed sessions that this server has asked a leader to confirm.
        revalidate_count: u64 = 0,
        /// How often the digest of this server's data differed from the leader's.
        digest_mismatches_count: u64 = 0,
        /// Errors other than a different digest after which the server stops.
        unrecoverable_error_count: u64 = 0,
        /// The inputs that wait for the protocol's thread when it takes the next ones.
        prep_processor_queue_size: Summary = Summary::plain(),
        /// Milliseconds that the leader takes to turn a write into a proposal.
        prep_process_time: Summary = Summary::time(),
        /// Milliseconds from a proposal until a quorum has acknowledged it, on the leader.
        quorum_ack_latency: Summary = Summary::time_in_detail(),
        /// Milliseconds from a proposal until a server has acknowledged it, on the leader. The key is that server's id.
        ack_latency: Keyed = Keyed::new(Summary::time_in_detail()),
        /// Milliseconds from the leader's proposal until it arrives here. Depends on the clocks of both servers.
        proposal_latency: Summary = Summary::time_in_detail(),
        /// Milliseconds from the leader's proposal until it is acknowledged here. Depends on the clocks of both servers.
        proposal_ack_creation_latency: Summary = Summary::time_in_detail(),
        /// Milliseconds from the leader's proposal until its commit arrives here. Depends on the clocks of both servers.
        commit_propagation_latency: Summary = Summary::time_in_detail(),
        /// Milliseconds from the leader's proposal until it is applied here. Depends on the clocks of both servers.
        propagation_latency: Summary = Summary::time_in_detail(),
        /// Milliseconds that an election takes.
        election_time: Summary = Summary::time(),
        /// Milliseconds from the end of an election until this follower is synchronised.
        follower_sync_time: Summary = Summary::time(),
        /// Milliseconds from the end of an election until this observer is synchronised.
        observer_sync_time: Summary = Summary::time(),
        /// Servers that the leader is synchronising with a snapshot when it begins with one.
        inflight_snap_count: Summary = Summary::plain(),
        /// Servers that the leader is synchronising without a snapshot when it begins with one.
        inflight_diff_count: Summary = Summary::plain(),
        /// Milliseconds of a period in which this server served no clients.
        unavailable_time: Summary = Summary::time(),
        /// Milliseconds from the start of an election until this server is established as the leader.
        leader_unavailable_time: Summary = Summary::time(),
        /// Clients that have kept their connections through an election.
        zebu_clients_kept: u64 = 0,
        /// Clients that were disconnected at an election in spite of `keepClients`. The key is the reason.
        zebu_clients_not_kept: NotKeptCounts = NotKeptCounts::default(),
        /// Bytes of a write. The key is the first name in its path.
        write_per_namespace: Keyed = Keyed::new(Summary::plain()),
        /// Writes that the leader has refused because of a hard quota. The key is the first name in the quota's path.
        quota_exceeded_error_per_namespace: QuotaRefusals = QuotaRefusals::default(),
    }
    others {
        /// Leader: the connections of observers.
        observers: Observers,
        /// Leader: sizes of proposals.
        proposal_sizes: Sizes,
    }
}

impl OwnerMetrics {
    /// Resets everything except the observers, which have their own command.
    pub(super) fn reset(&mut self) {
        *self = OwnerMetrics { observers: std::mem::take(&mut self.observers), ..OwnerMetrics::default() };
    }
}

group! {
    /// The metrics of applying transactions.
    ApplyMetrics {
        /// Milliseconds to apply a transaction to the data tree.
        commit_process_time: Summary = Summary::time(),
        /// Watches that the creation of a znode fires.
        node_created_watch_count: Summary = Summary::plain(),
        /// Watches that the deletion of a znode fires.
        node_deleted_watch_count: Summary = Summary::plain(),
        /// Watches that a change of a znode's data fires.
        node_changed_watch_count: Summary = Summary::plain(),
        /// Watches that a change of a znode's children fires.
        node_children_watch_count: Summary = Summary::plain(),
    }
}

group! {
    /// The metrics of the disk.
    DiskMetrics {
        /// Writes that were handed to the storage thread.
        sync_processor_request_queued: u64 = 0,
        /// The writes that wait for the storage thread when it takes the next one.
        sync_processor_queue_size: Summary = Summary::plain(),
        /// The writes that share one sync of the log.
        sync_processor_batch_size: Summary = Summary::plain(),
        /// Milliseconds that a write waits for the storage thread.
        sync_processor_queue_time_ms: Summary = Summary::time_in_detail(),
        /// Milliseconds to write a batch to the log and sync it.
        sync_processor_queue_flush_time_ms: Summary = Summary::time_in_detail(),
        /// Milliseconds from handing a write to the storage thread until it is on disk.
        sync_processor_queue_and_flush_time_ms: Summary = Summary::time_in_detail(),
        /// Milliseconds that the disk takes for one sync of the log.
        fsynctime: Summary = Summary::time(),
        /// Milliseconds to make a snapshot.
        snapshottime: Summary = Summary::time(),
        /// Milliseconds to restore a backup.
        restore_time: Summary = Summary::time(),
        /// Milliseconds from when the storage thread takes a write until it is on disk.
        sync_process_time: Summary = Summary::time(),
        /// Milliseconds to load all data at the start.
        dbinittime: Summary = Summary::time(),
        /// Milliseconds to load the snapshot at the start.
        startup_snap_load_time: Summary = Summary::time(),
        /// Transactions that were read from the log at the start.
        startup_txns_loaded: Summary = Summary::plain(),
        /// Milliseconds to read the log at the start.
        startup_txns_load_time: Summary = Summary::time(),
        /// Syncs of the log that took longer than `fsync.warningthresholdms`.
        fsync_threshold_exceed_count: u64 = 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_report_last_min_and_max_or_minus_one() {
        let mut sizes = Sizes::default();
        assert_eq!(sizes.values(), [-1, -1, -1]);
        [36, 96, 50].into_iter().for_each(|size| sizes.add(size));
        assert_eq!(sizes.values(), [50, 36, 96]);
        let mut other = Sizes::default();
        other.merge(sizes);
        other.merge(Sizes::default());
        assert_eq!(other.values(), [50, 36, 96]);
    }

    #[test]
    fn every_operation_has_its_own_counter() {
        let mut counts = OpCounts::default();
        let all: Vec<_> = (-20..200).filter_map(OpCode::from_code).collect();
        assert!(all.len() > 25);
        all.iter().for_each(|op| counts.add(*op));
        assert!(counts.iter().eq(all.into_iter().map(|op| (op, 1))));
    }
}
