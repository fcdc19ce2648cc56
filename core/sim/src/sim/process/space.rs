//! The sizes of a machine's disk and memory, and how its server measures them. The real server does the same in
//! `native/server/src/space/`.

use super::Process;
use crate::sim::disk::Media;
use crate::sim::running_snapshot::Destination;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;
use serde::Serialize;
use zebu_protocol::effect::{Record, Serving};
use zebu_protocol::id::Zxid;
use zebu_protocol::server::{Server, Unshared};
use zebu_protocol::space::{DataSize, Disk, Measurement, Planner, Room, SnapshotAdvice, SpacePlan};
use zebu_protocol::time::Instant;

/// The longest time between two measurements. `SHORT_INTERVAL` replaces it during a shortage.
const INTERVAL: Duration = Duration::from_millis(500);
const SHORT_INTERVAL: Duration = Duration::from_millis(100);

/// The headroom is the number of bytes that may be written before a new measurement is needed. A server measures again
/// when it has used the headroom divided by this number. That amount is its allowance.
const HEADROOM_PARTS: u64 = 4;

/// The smallest allowance. A real server's is larger, but a real server has more memory too.
const MIN_ALLOWANCE_BYTES: u64 = 4 << 10;

/// What a record takes on the disk besides its content.
const RECORD_OVERHEAD_BYTES: u64 = 16;

/// The bytes that the deletion of a znode takes in the log, not counting its path.
const DELETE_OVERHEAD_BYTES: u64 = 128;

/// A machine's disk and memory, and what is in them besides its server's data. All are bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Sizes {
    pub disk: u64,
    /// The files of other programs. If they are as large as the disk, they also take whatever the server frees.
    pub other_files: u64,
    pub memory: u64,
    /// What the process needs without a tree.
    pub other_memory: u64,
}

impl Sizes {
    /// Sizes so large that no simulation fills them.
    pub const AMPLE: Sizes = Sizes { disk: 1 << 40, other_files: 0, memory: 1 << 40, other_memory: 0 };
}

/// What a running server remembers between two measurements.
#[derive(Clone, Debug, Default)]
pub(crate) struct Monitor {
    planner: Planner,
    /// `None` before the first measurement, and when the next one is due.
    basis: Option<Basis>,
    /// The bytes of the records that were stored since the last measurement.
    stored: u64,
    /// The protocol's code has asked for a snapshot that has not begun.
    is_snapshot_due: bool,
    /// The running sync waits for room.
    pub is_sync_waiting: bool,
}

/// The state at the last measurement. The next one is due when `serving` changes, or when the stored bytes or the
/// change of `resident` reach `allowance`.
#[derive(Clone, Copy, Debug)]
struct Basis {
    serving: Option<Serving>,
    /// The memory that the process used, in bytes.
    resident: u64,
    allowance: u64,
}

/// What a driver has to do after a measurement.
pub(crate) struct SpaceDuties {
    /// The server needs an `Input::Tick`, to act on the result.
    pub wakes_server: bool,
    pub begins_snapshot: bool,
}

impl Monitor {
    pub fn measure_soon(&mut self) {
        self.basis = None;
    }

    pub fn count(&mut self, record: &Record) {
        self.stored += bytes_of(record);
    }

    /// Whether so little has changed that the last measurement holds.
    fn still_holds(&self, serving: Option<Serving>, resident: u64) -> bool {
        let Some(basis) = self.basis else { return false };
        let changed_bytes = self.stored.max(resident.abs_diff(basis.resident));
        basis.serving == serving && changed_bytes < basis.allowance
    }

    /// Notes that a snapshot is due. It begins when a measurement finds room for it.
    pub fn ask_for_snapshot(&mut self) {
        self.is_snapshot_due = true;
        self.measure_soon();
    }
}

impl Process {
    /// What the server was last told about its room.
    pub fn room(&self) -> Option<&Room> {
        self.server.as_ref()?.peer().room()
    }

    /// The bytes of its snapshots and logs.
    pub fn own_files(&self) -> u64 {
        let media = &self.disk.media;
        let snapshots: u64 = media.snapshots().map(|(_, body)| body.len() as u64).sum();
        let logs: u64 = media.files().map(|(_, log)| log_bytes(log)).sum();
        snapshots + logs
    }

    /// The free bytes on its disk.
    pub fn free_disk(&self) -> u64 {
        let Some(sizes) = self.sizes else { return u64::MAX };
        sizes.disk.saturating_sub(sizes.other_files + self.own_files())
    }

    /// Whether other programs take the whole disk.
    pub fn is_disk_filled(&self) -> bool {
        self.sizes.is_some_and(|sizes| sizes.other_files >= sizes.disk)
    }

    /// Whether the disk has room for the records of the running sync.
    pub fn has_room_for_sync(&self) -> bool {
        if self.sizes.is_none() {
            return true;
        }
        let needed: u64 = self.disk.waiting().take(self.disk.syncing()).map(bytes_of).sum();
        needed <= self.free_disk()
    }

    /// Whether the process needs more memory than its machine has, so that the operating system kills it.
    pub fn is_out_of_memory(&self) -> bool {
        let Some(sizes) = self.sizes else { return false };
        let Some(server) = &self.server else { return false };
        resident(sizes, server) > sizes.memory
    }

    pub fn measurement_interval(&self) -> Duration {
        if self.room().is_some_and(|room| room.shortage().is_some()) { SHORT_INTERVAL } else { INTERVAL }
    }

    /// Measures if the last measurement no longer holds, and tells the server its room.
    pub fn measure_if_due(&mut self, now: Instant) -> Option<SpaceDuties> {
        let sizes = self.sizes?;
        let server = self.server.as_ref()?;
        let serving = server.service().serving();
        let resident = resident(sizes, server);
        if self.monitor.still_holds(serving, resident) {
            return None;
        }

        let measured = Measurement {
            disks: &[self.measure_disk(server)],
            compresses_snapshots: false,
            resident,
            memory_limit: sizes.memory,
            data: DataSize::of(&server.store().0.tree),
            is_serving: serving.is_some(),
        };
        // The planner distrusts the resident memory until it is told that the memory of the start was given back. A
        // simulated start takes no such memory.
        self.monitor.planner.settle();
        let plan = self.monitor.planner.plan(&measured, now);

        let allowance = MIN_ALLOWANCE_BYTES.max(plan.disk_headroom.min(plan.memory_headroom) / HEADROOM_PARTS);
        self.monitor.basis = Some(Basis { serving, resident, allowance });
        self.monitor.stored = 0;
        self.act_on(plan)
    }

    /// Describes the disk for the planner. Snapshots and logs share one disk, and a purge follows each snapshot.
    fn measure_disk(&self, server: &Server<Unshared>) -> Disk {
        let tree = &server.store().0.tree;
        let media = &self.disk.media;
        let unsynced: u64 = self.disk.waiting().map(bytes_of).sum();
        let deletes = tree.size_of_paths() + tree.len() as u64 * DELETE_OVERHEAD_BYTES;

        let mut logs = Vec::new();
        for (_, log) in media.files() {
            if let Some((first, _)) = log.front() {
                logs.push((*first, log_bytes(log).cast_signed()));
            }
        }
        Disk {
            frees_small_log: false,
            free: self.free_disk().cast_signed() - unsynced.cast_signed(),
            snapshot: tree.snapshot_size().cast_signed(),
            has_logs: true,
            deletes: deletes.min(tree.snapshot_size()).cast_signed(),
            purges: true,
            retain: Media::SNAPSHOTS,
            snapshots: media.snapshots().map(|(zxid, body)| (*zxid, body.len() as i64)).collect(),
            logs,
            kept_log: None,
        }
    }

    fn act_on(&mut self, SpacePlan { mut room, advice, .. }: SpacePlan) -> Option<SpaceDuties> {
        let is_writing = self.snapshots.iter().any(|snapshot| snapshot.to == Destination::Disk);
        let server = self.server.as_mut()?;
        let may_begin = !is_writing && server.service().serving().is_some_and(|serving| !serving.is_read_only());
        let is_new = server.store().0.tree.applied() > self.disk.media.base();

        let begins_snapshot = match advice {
            SnapshotAdvice::Now => may_begin && (is_new || self.monitor.is_snapshot_due),
            SnapshotAdvice::WhenDue => may_begin && self.monitor.is_snapshot_due,
            SnapshotAdvice::Later | SnapshotAdvice::NoRoom => false,
        };
        if begins_snapshot {
            self.monitor.is_snapshot_due = false;
        }
        // A snapshot is needed to free the log, but the tree is unchanged since the last one. A purge counts two
        // snapshots of one zxid as one. So the server asks for a transaction that changes nothing, to get a new zxid.
        room.wants_transaction = advice == SnapshotAdvice::Now && may_begin && !is_new;

        let is_news = server.peer().room().is_none_or(|old| old.shortage() != room.shortage() || old.full != room.full);
        server.set_room(room);
        Some(SpaceDuties { wakes_server: is_news || room.wants_transaction, begins_snapshot })
    }
}

fn resident(sizes: Sizes, server: &Server<Unshared>) -> u64 {
    sizes.other_memory + DataSize::of(&server.store().0.tree).in_memory()
}

fn log_bytes(log: &VecDeque<(Zxid, Bytes)>) -> u64 {
    log.iter().map(|(_, txn)| txn.len() as u64 + RECORD_OVERHEAD_BYTES).sum()
}

#[warn(clippy::wildcard_enum_match_arm)]
fn bytes_of(record: &Record) -> u64 {
    match record {
        Record::Txn { txn: content, .. } | Record::Install { body: content, .. } => {
            content.len() as u64 + RECORD_OVERHEAD_BYTES
        }
        Record::AcceptedEpoch(_) | Record::CurrentEpoch(_) | Record::Membership(_) => RECORD_OVERHEAD_BYTES,
        Record::Truncate { .. } | Record::DiskIntact => 0,
        _ => unreachable!("clippy refuses a variant without an arm"),
    }
}
