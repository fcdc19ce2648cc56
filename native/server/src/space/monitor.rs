//! The thread `zebu-space`, which measures the disks and the memory, and begins purges. The core's `Planner` turns each
//! measurement into a plan, and the thread publishes the result as a `SpaceReport` for the owner thread. The header of
//! `mod.rs` explains the terms headroom, allowance and pace.

use super::memory::{GapWatch, SPARE_CONNECTIONS, SPARE_WATCHES, memory_pace, room_for, room_for_clients};
use super::purges::{NeededFiles, Purges};
use super::snapshot_sizes::SnapshotSizes;
use super::volumes::{Measured, Needs, Volumes};
use super::warnings::{Situation, Warnings};
use super::{MAX_WAIT, MIN_ALLOWANCE_BYTES, Space, SpaceReport};
use crate::clients::client_conns::ClientConns;
use crate::config_file::StorageCfg;
use crate::metrics::process::resident_bytes;
use crate::store::dir::Dirs;
use crate::store::purge::purge;
use crate::store::shared_tree::SharedTree;
use crate::store::thread::backlog::DiskBacklog;
use crate::support::allocator;
use crate::support::files::{self, FileError};
use crate::support::memory_limit::{is_high, usable_memory};
use std::collections::BTreeSet;
use std::io;
use std::num::NonZeroU64;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};
use tracing::debug;
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::space::{DataSize, Disk, Measurement, Planner, SnapshotAdvice, SpacePlan};
use zebu_protocol::time;
use zebu_protocol::tree::Tree;

/// The longest time between two measurements.
const INTERVAL: Duration = Duration::from_millis(500);

/// The longest time between two measurements while this server is short, or its resident memory is high.
const SHORT_INTERVAL: Duration = Duration::from_millis(100);

/// How long a server needs to give back the memory that its start has taken.
const SETTLING: Duration = Duration::from_secs(3);

/// Until the next measurement, writes may take the headroom divided by this.
const HEADROOM_PARTS: u64 = 4;

/// Replaces `HEADROOM_PARTS` while an early snapshot is advised. After each such part, the owner thread waits at least
/// half of [`MAX_WAIT`]. So a fast client is slowed down before its log takes the room that the snapshots need.
const PACED_HEADROOM_PARTS: u64 = 256;

/// Writes in flight may take the usable memory divided by this. Each write is copied several times on its way.
const MEMORY_PARTS_IN_FLIGHT: u64 = 64;

/// While a server makes room with snapshots and purges, the pace is the headroom divided by this: 10 MiB per second for
/// 120 MiB. The headroom shrinks with the writes, so clients get slower and slower if making room takes long.
const PACE_SECONDS: u64 = 12;

/// The pace is rounded up to a multiple of this, in bytes per second.
const PACE_STEP_BYTES: u64 = 1 << 20;

/// The bytes that deleting one znode adds to the log, including a sync mark but without the znode's path.
const DELETE_OVERHEAD_BYTES: u64 = 128;

/// A handle to the thread. Dropping it ends the thread, but doesn't wait for that: a disk may hang.
#[derive(Debug)]
pub struct Monitor {
    space: Arc<Space>,
}

/// The parts of a server that the thread looks at.
pub struct Watched {
    pub id: ServerId,
    pub space: Arc<Space>,
    pub tree: SharedTree,
    pub backlog: Arc<DiskBacklog>,
    pub conns: Arc<ClientConns>,
    /// Whether the server serves clients. If it doesn't, its tree may be empty or incomplete.
    pub is_serving: Box<dyn Fn() -> bool + Send>,
    /// Has the owner thread look at the findings.
    pub wake_owner: Box<dyn Fn() + Send>,
}

impl Monitor {
    /// Starts the thread.
    pub fn start(dirs: &Dirs, cfg: &StorageCfg, watched: Watched) -> io::Result<Monitor> {
        let space = watched.space.clone();
        let worker = Worker {
            watched,
            volumes: volumes_of(dirs, cfg),
            purges: Purges::new(cfg.purge_interval),
            sizes: SnapshotSizes::new(cfg.compression),
            planner: Planner::default(),
            started: Instant::now(),
            disks: Vec::new(),
            gaps: GapWatch::default(),
            first_served: None,
            warnings: Warnings::default(),
            findings: SpaceReport::default(),
            kept_log: None,
        };
        thread::Builder::new().name("zebu-space".into()).spawn(move || worker.run())?;
        Ok(Monitor { space })
    }
}

impl Drop for Monitor {
    fn drop(&mut self) {
        self.space.state.lock().is_stopped = true;
        self.space.changed.notify_all();
    }
}

/// Purges if the settings allow it and a disk is short.
pub fn purge_if_short(dirs: &Dirs, cfg: &StorageCfg) -> Result<(), FileError> {
    let volumes = volumes_of(dirs, cfg);
    let Some((.., newest)) = files::snapshots(&dirs.folders.snapshots)?.pop() else { return Ok(()) };
    if !volumes.purges {
        return Ok(());
    }

    let size = newest.metadata().map_err(FileError::new("can't open", &newest))?.len();
    let disks = volumes.measure(Needs { snapshot: size.max(1), ..Needs::default() })?;
    let is_wanted = disks.iter().any(|one| one.outlook.wants_purge);
    if is_wanted { purge(&dirs.folders.snapshots, &dirs.folders.logs, volumes.retain, None) } else { Ok(()) }
}

fn volumes_of(dirs: &Dirs, cfg: &StorageCfg) -> Volumes {
    Volumes {
        snapshot_dir: dirs.folders.snapshots.clone(),
        log_dir: dirs.folders.logs.clone(),
        retain: cfg.snap_retain,
        purges: cfg.purge_interval.is_some(),
    }
}

struct Worker {
    watched: Watched,
    volumes: Volumes,
    purges: Purges,
    sizes: SnapshotSizes,
    planner: Planner,
    started: Instant,
    /// As they were last measured.
    disks: Vec<Measured>,
    gaps: GapWatch,
    first_served: Option<Instant>,
    warnings: Warnings,
    findings: SpaceReport,
    /// The log after this transaction is not purged.
    kept_log: Option<Zxid>,
}

impl Worker {
    fn run(mut self) {
        let space = self.watched.space.clone();
        loop {
            // The core has had time to act on the last findings, so the log can say what has followed from them.
            self.warn();
            self.measure();

            let mut state = space.state.lock();
            let pause = self.pause();
            space.changed.wait_while_for(&mut state, |state| !state.is_measurement_wanted && !state.is_stopped, pause);
            if state.is_stopped {
                return;
            }
        }
    }

    /// The longest time until the next measurement.
    fn pause(&self) -> Duration {
        let is_urgent = self.findings.room.shortage().is_some() || self.findings.is_memory_high;
        let pause = if is_urgent { SHORT_INTERVAL } else { INTERVAL };
        self.purges.interval.map_or(pause, |interval| interval.min(pause))
    }

    /// Publishes new findings.
    fn measure(&mut self) {
        let taken = self.begin_measurement();
        self.sizes.count_writes(taken);
        let before = self.findings;
        self.findings.number += 1;

        let is_serving = (self.watched.is_serving)();
        let is_start = is_serving && self.first_served.is_none();
        if is_start {
            self.first_served = Some(Instant::now());
        }
        if is_serving && self.first_served.is_some_and(|at| at.elapsed() >= SETTLING) {
            self.planner.settle();
        }

        let data = self.watched.tree.read(|state| DataSize::of(&state.tree));
        self.disks = match self.measure_disks(data.bytes, is_serving, is_start) {
            Ok(disks) => disks,
            // The health check reports a disk that can't be read, and the log's next write ends the server.
            Err(error) => {
                debug!("{error}; assuming that there is room");
                Vec::new()
            }
        };
        self.warnings.check_history(&self.disks, &self.volumes);
        let resident = resident_bytes().unwrap_or(0) as u64;
        let limit = usable_memory() as u64;

        let plan = self.plan(data, resident, is_serving);
        self.findings.room = plan.room;
        self.findings.advice = plan.advice;
        self.findings.is_memory_high = is_high(resident);
        allocator::return_at_once(self.findings.is_memory_high);
        if self.gaps.is_due(resident, limit, data.in_memory(), taken) {
            self.findings.defragmentations += 1;
        }

        self.limit_clients(plan.disk_headroom, resident, limit);
        let log_room = self.disks.iter().map(|one| one.disk.log_room()).min();
        self.watched.backlog.set_log_room(log_room.unwrap_or(u64::MAX));
        self.findings.pace = self.pace(&plan, resident, limit);
        self.purge_if_due(plan.wants_purge);

        let parts = if plan.advice == SnapshotAdvice::Now { PACED_HEADROOM_PARTS } else { HEADROOM_PARTS };
        let allowance = MIN_ALLOWANCE_BYTES.max(plan.disk_headroom.min(plan.memory_headroom) / parts);
        self.publish(&before, taken + allowance);
    }

    fn plan(&mut self, data: DataSize, resident: u64, is_serving: bool) -> SpacePlan {
        let disks: Vec<Disk> = self.disks.iter().map(|one| one.disk.clone()).collect();
        let measured = Measurement {
            disks: &disks,
            compresses_snapshots: self.sizes.last().is_some(),
            resident,
            memory_limit: usable_memory() as u64,
            data,
            is_serving,
        };
        self.planner.plan(&measured, time::Instant::ZERO + self.started.elapsed())
    }

    fn purge_if_due(&mut self, is_wanted: bool) {
        let needed = NeededFiles { newest_snapshot: self.findings.after_snapshot, kept_log: self.kept_log };
        if self.purges.is_due(is_wanted, needed) {
            self.purges.begin(self.volumes.clone(), self.kept_log, self.watched.space.clone());
        }
        self.findings.is_purging = self.purges.is_running();
    }

    /// Returns the bytes of all writes that the measurement will include.
    fn begin_measurement(&self) -> u64 {
        let mut state = self.watched.space.state.lock();
        state.is_measurement_wanted = false;
        let taken = state.taken;
        let is_awaited = taken > state.allowed;
        drop(state);

        if is_awaited {
            if self.findings.advice == SnapshotAdvice::Now {
                // This slows a fast client down; see `PACED_HEADROOM_PARTS`.
                thread::sleep(MAX_WAIT / 2);
            } else {
                await_disk(&self.watched.backlog);
            }
        }
        taken
    }

    fn measure_disks(&mut self, plain_size: u64, is_serving: bool, is_start: bool) -> Result<Vec<Measured>, FileError> {
        let disks = self.measure_with_estimate(plain_size)?;
        if !is_serving {
            return Ok(disks);
        }

        let has_begun = self.refine_snapshot_size(&disks, plain_size);
        // After a restart, it is unknown how well the data from the log compresses, so the estimate may be far too
        // high. The disk has held this data so far. So no writes are refused for it until the tree is measured.
        if has_begun && is_start && restricts_writes(&disks) {
            self.sizes.assume_no_growth(plain_size);
            return self.measure_with_estimate(plain_size);
        }
        Ok(disks)
    }

    fn measure_with_estimate(&mut self, plain_size: u64) -> Result<Vec<Measured>, FileError> {
        let newest = files::snapshots(&self.volumes.snapshot_dir)?.pop();
        self.findings.after_snapshot = newest.as_ref().map_or(Zxid::ZERO, |(zxid, ..)| *zxid);

        // A tree that is still being loaded can't be measured yet.
        let next = self.sizes.next(newest.map(|(_, compression, path)| (path, compression)), plain_size);
        self.findings.snapshot_bytes =
            if self.first_served.is_some() { next } else { self.sizes.last().unwrap_or(next) };

        self.kept_log = self.watched.space.state.lock().kept_log;
        let (deletes, closes) =
            self.watched.tree.read(|state| (log_of_deletes(&state.tree), log_of_closes(&state.tree)));
        // The log of deleting all znodes never needs more room than three snapshots: with that room, the log can be
        // purged. Data that was written since the last measurement counts in full, since it may not compress.
        let largest_snapshot = plain_size.min(self.findings.snapshot_bytes + self.sizes.unmeasured(plain_size));
        let needs = Needs {
            snapshot: self.findings.snapshot_bytes,
            unsynced: self.watched.backlog.bytes() as u64,
            deletes: deletes.min(plain_size).min(3 * largest_snapshot),
            closes,
            kept_log: self.kept_log,
        };
        let disks = self.volumes.measure(needs)?;

        // It is better that a learner begins its sync again than that clients are refused.
        if self.kept_log.is_some() && restricts_writes(&disks) {
            self.kept_log = None;
            return self.volumes.measure(Needs { kept_log: None, ..needs });
        }
        Ok(disks)
    }

    /// The lower of the paces that the disks and the memory ask for.
    fn pace(&self, plan: &SpacePlan, resident: u64, limit: u64) -> Option<NonZeroU64> {
        let rate = match (self.disk_pace(plan), memory_pace(resident, limit)) {
            (Some(of_disk), Some(of_memory)) => of_disk.min(of_memory),
            (Some(rate), None) | (None, Some(rate)) => rate,
            (None, None) => return None,
        };
        NonZeroU64::new(rate.max(1).next_multiple_of(PACE_STEP_BYTES))
    }

    fn disk_pace(&self, plan: &SpacePlan) -> Option<u64> {
        // The size of the next snapshot is only assumed, and the disk may really be short. So clients get the slowest
        // pace.
        if self.sizes.is_assumed() {
            return Some(PACE_STEP_BYTES);
        }

        let is_making_room = plan.wants_purge || self.disks.iter().any(|one| one.outlook.advice == SnapshotAdvice::Now);
        is_making_room.then_some(plan.disk_headroom / PACE_SECONDS)
    }

    /// Begins to measure how well the tree compresses, if the disk is getting full and much of the data is unmeasured.
    /// A guess at the size of a compressed snapshot must not make the server refuse writes. Returns whether a
    /// measurement has begun.
    fn refine_snapshot_size(&mut self, disks: &[Measured], plain_size: u64) -> bool {
        let Some(Measured { disk, outlook, .. }) = disks.first() else { return false };
        if disk.is_ample() {
            return false;
        }

        let reserve = disk.reserve();
        let tolerated = if outlook.restriction.is_some() { reserve / 2 } else { reserve.max(disk.free / 8) };
        self.sizes.refine(&self.watched.tree, plain_size, tolerated.unsigned_abs())
    }

    /// Limits the client connections, what they hold, their watches, and how many bytes of their writes may be in flight.
    fn limit_clients(&self, on_disk: u64, resident: u64, limit: u64) {
        let clients = self.watched.conns.memory();
        let room = room_for_clients(clients.room() as u64, resident, clients.used() as u64, limit);
        clients.set_room(usize::try_from(room).unwrap_or(usize::MAX));

        let watches = self.watched.tree.read(|state| state.watches.len());
        clients.set_watch_room(room_for(watches, SPARE_WATCHES, clients.watch_room(), resident, limit));
        let open = self.watched.conns.len();
        clients.set_connection_room(room_for(open, SPARE_CONNECTIONS, clients.connection_room(), resident, limit));

        // This server's clients get only half of the disk's allowance, since the clients of the other servers write
        // too.
        let in_flight = (on_disk / (2 * HEADROOM_PARTS)).min(limit / MEMORY_PARTS_IN_FLIGHT);
        clients.set_write_room(usize::try_from(in_flight).unwrap_or(usize::MAX));
    }

    fn warn(&mut self) {
        let mut state = self.watched.space.state.lock();
        let standing = state.standing;
        let has_disconnected = std::mem::take(&mut state.has_disconnected);
        drop(state);

        self.warnings.check(&Situation {
            id: self.watched.id,
            room: &self.findings.room,
            disks: &self.disks,
            volumes: &self.volumes,
            memory_limit: usable_memory() as u64,
            standing,
            is_serving: (self.watched.is_serving)(),
            has_disconnected,
        });
    }

    fn publish(&self, before: &SpaceReport, allowed: u64) {
        let space = &self.watched.space;
        let findings = self.findings;
        let mut state = space.state.lock();
        state.findings = findings;
        state.allowed = allowed;
        drop(state);
        space.changed.notify_all();

        let news = |findings: &SpaceReport| (findings.room.shortage(), findings.room.full, findings.advice);
        // The core needs its room before the first election.
        let is_news = before.number == 0 || news(&findings) != news(before);
        if is_news || findings.advice == SnapshotAdvice::Now || findings.is_memory_high {
            (self.watched.wake_owner)();
        }
    }
}

fn restricts_writes(disks: &[Measured]) -> bool {
    disks.iter().any(|one| one.outlook.restriction.is_some())
}

/// About the bytes that deleting all znodes takes in the log.
fn log_of_deletes(tree: &Tree) -> u64 {
    tree.size_of_paths() + tree.len() as u64 * DELETE_OVERHEAD_BYTES
}

/// About the bytes that the ephemeral znodes take in the log when their sessions end. Reading all paths would take long.
fn log_of_closes(tree: &Tree) -> u64 {
    let of_session = |paths: &BTreeSet<Arc<str>>| {
        let first_bytes = paths.first().map_or(0, |path| path.len());
        let last_bytes = paths.last().map_or(0, |path| path.len());
        paths.len() as u64 * (first_bytes.max(last_bytes) + size_of::<i32>()) as u64
    };
    tree.ephemerals().values().map(of_session).sum()
}

/// Lets the disk catch up while the owner thread waits for findings. As a result, few writes are in flight when a
/// server is close to a limit.
fn await_disk(backlog: &DiskBacklog) {
    let begun = Instant::now();
    while backlog.bytes() as u64 > MIN_ALLOWANCE_BYTES && begun.elapsed() < MAX_WAIT / 2 {
        thread::sleep(Duration::from_millis(1));
    }
}
