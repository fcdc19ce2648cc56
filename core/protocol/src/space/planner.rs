//! Turns what a driver has measured into the `Room` of its server, and into advice about snapshots and purges. The real
//! server and the simulator call `Planner::plan` with each measurement. It combines the results of `space/disk/mod.rs`,
//! `memory.rs` and `cleanup.rs`.

use super::cleanup::Cleanup;
use super::disk::{Disk, Outlook, SnapshotAdvice};
use super::memory::{self, MemoryWatch};
use super::{DataSize, Resource, Restriction, Room};
use crate::time::Instant;
use alloc::vec::Vec;

/// A server's disks and memory at one moment. All sizes are in bytes.
#[derive(Clone, Copy, Debug)]
pub struct Measurement<'a> {
    /// The disk of the snapshots, and then that of the log if it is another one. Empty if they can't be measured.
    pub disks: &'a [Disk],
    pub compresses_snapshots: bool,
    /// The resident memory of the process.
    pub resident: u64,
    pub memory_limit: u64,
    pub data: DataSize,
    /// Whether the server serves clients. If it doesn't, its tree may be incomplete, and `data` too small.
    pub is_serving: bool,
}

/// What follows from a measurement.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct SpacePlan {
    pub room: Room,
    pub advice: SnapshotAdvice,
    /// Whether a purge should run before it is due.
    pub wants_purge: bool,
    /// How many bytes may be written before the disks, or the memory, have to be measured again.
    pub disk_headroom: u64,
    pub memory_headroom: u64,
}

/// Remembers what earlier measurements have shown.
#[derive(Clone, Debug, Default)]
pub struct Planner {
    memory: MemoryWatch,
    cleanup: Cleanup,
    last_disk_restriction: Option<Restriction>,
}

impl Planner {
    pub fn plan(&mut self, measured: &Measurement<'_>, now: Instant) -> SpacePlan {
        let Measurement { disks, resident, memory_limit, data, is_serving, .. } = *measured;
        let outlooks: Vec<Outlook> = disks.iter().map(Disk::outlook).collect();
        let complete_data = if is_serving { Some(data.in_memory()) } else { None };
        let memory = self.memory.outlook(resident, memory_limit, complete_data);

        let full = if memory.is_full {
            Some(Resource::Memory)
        } else if disks.iter().any(Disk::is_full) {
            Some(Resource::Disk)
        } else {
            None
        };
        let room = Room {
            disk: self.disk_restriction(measured, &outlooks, now),
            memory: memory.restriction,
            full,
            data,
            free_for_log: disks.last().map_or(u64::MAX, Disk::free_bytes),
            growth_on_disk: growth_on_disk(measured),
            growth_in_memory: memory::free_for_data(resident, memory_limit),
            free_memory: memory_limit.saturating_sub(resident),
            wants_transaction: false,
        };

        SpacePlan {
            room,
            advice: if is_serving { advice(&outlooks) } else { SnapshotAdvice::WhenDue },
            wants_purge: outlooks.iter().any(|outlook| outlook.wants_purge),
            disk_headroom: outlooks.iter().map(|outlook| outlook.headroom.unsigned_abs()).min().unwrap_or(u64::MAX),
            memory_headroom: memory.headroom,
        }
    }

    /// Says that the server has returned the memory that it needed only for its start. Until this call, a high resident
    /// memory only causes a restriction if it grows.
    pub fn settle(&mut self) {
        self.memory.settle();
    }

    fn disk_restriction(
        &mut self,
        measured: &Measurement<'_>,
        outlooks: &[Outlook],
        now: Instant,
    ) -> Option<Restriction> {
        let mut restriction = outlooks.iter().filter_map(|outlook| outlook.restriction).max();
        let is_cleanup = self.cleanup.goes_on(restriction.is_some(), measured.data.bytes, now);

        // While snapshots are being made to free the log, keep the previous restriction. If writes resumed too soon,
        // they could take the room that these snapshots need.
        if outlooks.iter().any(|outlook| outlook.advice == SnapshotAdvice::Now) {
            restriction = restriction.max(self.last_disk_restriction);
        }
        // Keep the room that the deletes make for the snapshots: see `cleanup.rs`.
        if is_cleanup && measured.disks.iter().any(Disk::is_log_stuck) {
            restriction = restriction.max(Some(Restriction::LargeUpdates));
        }

        self.last_disk_restriction = restriction;
        restriction
    }
}

/// Combines the advice of the disks about the next snapshot. `NoRoom` wins over `Later`, and `Later` over `Now`.
fn advice(outlooks: &[Outlook]) -> SnapshotAdvice {
    let is_given = |advice: &SnapshotAdvice| outlooks.iter().any(|outlook| outlook.advice == *advice);
    let by_rank = [SnapshotAdvice::NoRoom, SnapshotAdvice::Later, SnapshotAdvice::Now];
    by_rank.into_iter().find(is_given).unwrap_or_default()
}

fn growth_on_disk(measured: &Measurement<'_>) -> u64 {
    // Nobody knows how well data compresses that has not arrived yet.
    if measured.compresses_snapshots {
        return u64::MAX;
    }
    measured.disks.first().map_or(u64::MAX, Disk::free_bytes)
}
