//! Groups of metrics. Each thread updates its own group, once per batch of work. The fields have the names of Apache's
//! metrics.

use super::observers::Observers;
use super::quotas::QuotaRefusals;
use super::report::Report;
use super::summary::{Keyed, Summary};
use zebu_protocol::wire::op::OpCode;

/// Adds fields to a report under their own names.
macro_rules! write_fields {
    ($out:expr, $group:expr; $($method:ident: $($field:ident),*;)*) => {
        $($($out.$method(stringify!($field), write_fields!(@$method $group.$field));)*)*
    };
    (@counter $value:expr) => { $value };
    (@$method:ident $value:expr) => { &$value };
}

/// The last, the smallest and the largest size in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sizes(Option<[u64; 3]>);

impl Sizes {
    /// Adds a size.
    pub fn add(&mut self, size: usize) {
        let size = size as u64;
        let [_, min, max] = self.0.unwrap_or([size; 3]);
        self.0 = Some([size, min.min(size), max.max(size)]);
    }

    /// Adds sizes that were measured later than the ones here.
    pub fn absorb(&mut self, later: Sizes) {
        let mut all = later;
        all.merge(*self);
        *self = all;
    }

    /// Adds sizes that were measured elsewhere. The last size stays the same if there is one.
    pub fn merge(&mut self, other: Sizes) {
        self.0 = match (self.0, other.0) {
            (Some([last, min, max]), Some([_, other_min, other_max])) => {
                Some([last, min.min(other_min), max.max(other_max)])
            }
            (one, other) => one.or(other),
        };
    }

    /// The last, the smallest and the largest size; -1 if there is none.
    pub fn values(self) -> [i64; 3] {
        self.0.map_or([-1; 3], |sizes| sizes.map(|size| i64::try_from(size).unwrap_or(i64::MAX)))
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

impl OpCounts {
    /// The codes of operations are from -11 to 107.
    const CODES: usize = 128;

    /// Counts a request.
    pub fn add(&mut self, op: OpCode) {
        if let Some(count) = usize::try_from(op.code() + 16).ok().and_then(|index| self.0.get_mut(index)) {
            *count += 1;
        }
    }

    fn merge(&mut self, other: &OpCounts) {
        self.0.iter_mut().zip(other.0).for_each(|(own, other)| *own += other);
    }

    /// The operations that were requested at least once.
    fn iter(&self) -> impl Iterator<Item = (OpCode, u64)> + '_ {
        let codes = (-16..).zip(self.0);
        codes.filter(|(_, count)| *count > 0).filter_map(|(code, count)| Some((OpCode::from_code(code)?, count)))
    }
}

/// The metrics of client connections.
#[derive(Clone, Debug)]
pub struct ClientMetrics {
    /// Received frames, including four-letter words.
    pub packets_received: u64,
    /// Sent frames.
    pub packets_sent: u64,
    /// Bytes of received frames.
    pub bytes_received_count: u64,
    /// Bytes of sent frames.
    pub response_bytes: u64,
    /// Bytes of sent watch events.
    pub watch_bytes: u64,
    /// Failed authentications.
    pub auth_failed: u64,
    /// Requests refused because they waited too long.
    pub throttled_ops: u64,
    /// Completed requests by operation.
    pub ops: OpCounts,
    /// Sizes of responses without their length prefix.
    pub response_sizes: Sizes,
    /// Reads: from the arrival of the request until the response is written to the socket.
    pub readlatency: Summary,
    /// The same for writes.
    pub updatelatency: Summary,
    /// How long reads waited for earlier writes of their session.
    pub read_commitproc_time_ms: Summary,
    /// From submitting a write until it is applied on this server.
    pub write_commitproc_time_ms: Summary,
    /// How long requests were throttled.
    pub request_throttle_queue_time_ms: Summary,
    /// The number of used connection tokens, at each new session.
    pub connection_token_deficit: Summary,
    /// Bytes read, by namespace (the first name of the path).
    pub read_per_namespace: Keyed,
}

impl Default for ClientMetrics {
    fn default() -> ClientMetrics {
        ClientMetrics {
            packets_received: 0,
            packets_sent: 0,
            bytes_received_count: 0,
            response_bytes: 0,
            watch_bytes: 0,
            auth_failed: 0,
            throttled_ops: 0,
            ops: OpCounts([0; OpCounts::CODES]),
            response_sizes: Sizes::default(),
            readlatency: Summary::time_in_detail(),
            updatelatency: Summary::time_in_detail(),
            read_commitproc_time_ms: Summary::time_in_detail(),
            write_commitproc_time_ms: Summary::time_in_detail(),
            request_throttle_queue_time_ms: Summary::time_in_detail(),
            connection_token_deficit: Summary::plain(),
            read_per_namespace: Keyed::new(Summary::plain()),
        }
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
        write_fields!(out, self;
            counter: bytes_received_count, response_bytes, watch_bytes, throttled_ops;
            summary: readlatency, updatelatency, read_commitproc_time_ms, write_commitproc_time_ms,
                request_throttle_queue_time_ms, connection_token_deficit;
            keyed: read_per_namespace;
        );
        out.gauge("packets_received", self.packets_received);
        out.gauge("packets_sent", self.packets_sent);
        out.gauge("auth_failed_count", self.auth_failed);
        out.counter("op_count_total", self.ops.iter().map(|(_, count)| count).sum());
        for (name, ops) in OP_GROUPS {
            let counts = self.ops.iter().filter(|(op, _)| ops.contains(op)).map(|(_, count)| count);
            out.counter(format!("op_count_{name}"), counts.sum());
        }
        for (op, count) in self.ops.iter().filter(|(op, _)| OP_GROUPS.iter().all(|(name, _)| *name != op.name())) {
            out.counter(format!("op_count_{}", op.name()), count);
        }
        let [last, min, max] = self.response_sizes.values();
        out.gauge("last_client_response_size", last);
        out.gauge("min_client_response_size", min);
        out.gauge("max_client_response_size", max);
    }
}

/// The metrics of the owner thread: elections, proposals, commits.
#[derive(Clone, Debug)]
pub struct OwnerMetrics {
    /// Leader: the connections of observers.
    pub observers: Observers,
    /// Leader: writes and handshakes that it has received.
    pub prep_processor_request_queued: u64,
    /// Transactions committed while this server served clients.
    pub request_commit_queued: u64,
    /// Leader: transactions proposed.
    pub proposal_count: u64,
    /// Leader: transactions committed.
    pub commit_count: u64,
    /// Leader: learners that were synced with a snapshot.
    pub snap_count: u64,
    /// Leader: learners that were synced with a diff or by truncation.
    pub diff_count: u64,
    /// Elections started.
    pub looking_count: u64,
    /// Leader: expired sessions.
    pub stale_sessions_expired: u64,
    /// Learner: received proposals.
    pub learner_proposal_received_count: u64,
    /// Learner: received commits.
    pub learner_commit_received_count: u64,
    /// Learner: sessions that the leader was asked to validate.
    pub revalidate_count: u64,
    /// Digest mismatches between this server's tree and the leader's. The server stops after one.
    pub digest_mismatches_count: u64,
    /// Other fatal errors.
    pub unrecoverable_error_count: u64,
    /// Leader: sizes of proposals.
    pub proposal_sizes: Sizes,
    /// The length of the mailbox when the owner thread reads it.
    pub prep_processor_queue_size: Summary,
    /// Leader: the time to turn a client's write into a proposal.
    pub prep_process_time: Summary,
    /// Leader: from the creation of a transaction until a quorum has acknowledged it.
    pub quorum_ack_latency: Summary,
    /// Leader: from the creation of a transaction to each server's acknowledgement. The key is the server.
    pub ack_latency: Keyed,
    /// Learner: from the creation of a transaction to its arrival, by both servers' wall clocks.
    pub proposal_latency: Summary,
    /// Learner: to the acknowledgement.
    pub proposal_ack_creation_latency: Summary,
    /// Learner: to the commit.
    pub commit_propagation_latency: Summary,
    /// From the creation of a transaction until it is applied here, by both servers' wall clocks.
    pub propagation_latency: Summary,
    /// The duration of elections.
    pub election_time: Summary,
    /// Follower: from the end of the election until it is synced.
    pub follower_sync_time: Summary,
    /// Observer: the same.
    pub observer_sync_time: Summary,
    /// Leader: concurrent syncs with a snapshot, at each start of one.
    pub inflight_snap_count: Summary,
    /// Leader: concurrent syncs with a diff, at each start of one.
    pub inflight_diff_count: Summary,
    /// How long the server did not serve clients.
    pub unavailable_time: Summary,
    /// Leader: from the start of the election until it is established.
    pub leader_unavailable_time: Summary,
    /// Bytes written, by namespace (the first name of the path).
    pub write_per_namespace: Keyed,
    /// Leader: writes that a hard quota refused.
    pub quota_refusals: QuotaRefusals,
}

impl Default for OwnerMetrics {
    fn default() -> OwnerMetrics {
        OwnerMetrics {
            observers: Observers::default(),
            prep_processor_request_queued: 0,
            request_commit_queued: 0,
            proposal_count: 0,
            commit_count: 0,
            snap_count: 0,
            diff_count: 0,
            looking_count: 0,
            stale_sessions_expired: 0,
            learner_proposal_received_count: 0,
            learner_commit_received_count: 0,
            revalidate_count: 0,
            digest_mismatches_count: 0,
            unrecoverable_error_count: 0,
            proposal_sizes: Sizes::default(),
            prep_processor_queue_size: Summary::plain(),
            prep_process_time: Summary::time(),
            quorum_ack_latency: Summary::time_in_detail(),
            ack_latency: Keyed::new(Summary::time_in_detail()),
            proposal_latency: Summary::time_in_detail(),
            proposal_ack_creation_latency: Summary::time_in_detail(),
            commit_propagation_latency: Summary::time_in_detail(),
            propagation_latency: Summary::time_in_detail(),
            election_time: Summary::time(),
            follower_sync_time: Summary::time(),
            observer_sync_time: Summary::time(),
            inflight_snap_count: Summary::plain(),
            inflight_diff_count: Summary::plain(),
            unavailable_time: Summary::time(),
            leader_unavailable_time: Summary::time(),
            write_per_namespace: Keyed::new(Summary::plain()),
            quota_refusals: QuotaRefusals::default(),
        }
    }
}

impl OwnerMetrics {
    /// Resets everything except the observers, which have their own command.
    pub(super) fn reset(&mut self) {
        *self = OwnerMetrics { observers: std::mem::take(&mut self.observers), ..OwnerMetrics::default() };
    }

    pub(super) fn write_to(&self, out: &mut Report) {
        write_fields!(out, self;
            counter: proposal_count, commit_count, snap_count, diff_count, looking_count, stale_sessions_expired,
                learner_proposal_received_count, learner_commit_received_count, revalidate_count,
                digest_mismatches_count, unrecoverable_error_count, prep_processor_request_queued,
                request_commit_queued;
            summary: prep_processor_queue_size, prep_process_time, quorum_ack_latency, proposal_latency,
                proposal_ack_creation_latency, commit_propagation_latency, propagation_latency, election_time,
                follower_sync_time, observer_sync_time, inflight_snap_count, inflight_diff_count, unavailable_time,
                leader_unavailable_time;
            keyed: ack_latency, write_per_namespace;
        );
        self.quota_refusals.write_to(out);
    }
}

/// The metrics of applying transactions.
#[derive(Clone, Debug)]
pub struct ApplyMetrics {
    /// The time to lock the tree and apply one transaction.
    pub commit_process_time: Summary,
    /// Watches fired by a creation.
    pub node_created_watch_count: Summary,
    /// Watches fired by a deletion.
    pub node_deleted_watch_count: Summary,
    /// Watches fired by a change of data.
    pub node_changed_watch_count: Summary,
    /// Watches fired by a change of children.
    pub node_children_watch_count: Summary,
}

impl Default for ApplyMetrics {
    fn default() -> ApplyMetrics {
        ApplyMetrics {
            commit_process_time: Summary::time(),
            node_created_watch_count: Summary::plain(),
            node_deleted_watch_count: Summary::plain(),
            node_changed_watch_count: Summary::plain(),
            node_children_watch_count: Summary::plain(),
        }
    }
}

impl ApplyMetrics {
    pub(super) fn write_to(&self, out: &mut Report) {
        write_fields!(out, self;
            summary: commit_process_time, node_created_watch_count, node_deleted_watch_count, node_changed_watch_count,
                node_children_watch_count;
        );
    }
}

/// The metrics of the disk.
#[derive(Clone, Debug)]
pub struct DiskMetrics {
    /// Syncs of the log that took longer than `fsync.warningthresholdms`.
    pub slow_syncs: u64,
    /// Storage effects given to the storage thread.
    pub sync_processor_request_queued: u64,
    /// The queue length when the storage thread takes a task.
    pub sync_processor_queue_size: Summary,
    /// Effects per sync.
    pub sync_processor_batch_size: Summary,
    /// How long effects were queued.
    pub sync_processor_queue_time_ms: Summary,
    /// The time to write and sync a batch.
    pub sync_processor_queue_flush_time_ms: Summary,
    /// From queuing effects until they are durable.
    pub sync_processor_queue_and_flush_time_ms: Summary,
    /// The `fdatasync` of the log alone.
    pub fsynctime: Summary,
    /// The time to make a snapshot.
    pub snapshottime: Summary,
    /// The time to restore a backup.
    pub restore_time: Summary,
    /// The time from taking effects out of the queue until they are durable.
    pub sync_process_time: Summary,
    /// The time to load all data at the start.
    pub dbinittime: Summary,
    /// The time to load the snapshot at the start.
    pub startup_snap_load_time: Summary,
    /// Transactions read from the log at the start.
    pub startup_txns_loaded: Summary,
    /// The time to read them.
    pub startup_txns_load_time: Summary,
}

impl Default for DiskMetrics {
    fn default() -> DiskMetrics {
        DiskMetrics {
            slow_syncs: 0,
            sync_processor_request_queued: 0,
            sync_processor_queue_size: Summary::plain(),
            sync_processor_batch_size: Summary::plain(),
            sync_processor_queue_time_ms: Summary::time_in_detail(),
            sync_processor_queue_flush_time_ms: Summary::time_in_detail(),
            sync_processor_queue_and_flush_time_ms: Summary::time_in_detail(),
            fsynctime: Summary::time(),
            snapshottime: Summary::time(),
            restore_time: Summary::time(),
            sync_process_time: Summary::time(),
            dbinittime: Summary::time(),
            startup_snap_load_time: Summary::time(),
            startup_txns_loaded: Summary::plain(),
            startup_txns_load_time: Summary::time(),
        }
    }
}

impl DiskMetrics {
    pub(super) fn write_to(&self, out: &mut Report) {
        write_fields!(out, self;
            counter: sync_processor_request_queued;
            summary: sync_processor_queue_size, sync_processor_batch_size, sync_processor_queue_time_ms,
                sync_processor_queue_flush_time_ms, sync_processor_queue_and_flush_time_ms, fsynctime, snapshottime,
                dbinittime, startup_snap_load_time, startup_txns_loaded, startup_txns_load_time, restore_time,
                sync_process_time;
        );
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
        let mut counts = OpCounts([0; OpCounts::CODES]);
        let all: Vec<_> = (-20..200).filter_map(OpCode::from_code).collect();
        assert!(all.len() > 25);
        all.iter().for_each(|op| counts.add(*op));
        assert!(counts.iter().eq(all.into_iter().map(|op| (op, 1))));
    }
}
