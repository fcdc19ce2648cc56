//! Decides what the free space of one disk allows. A driver fills in a `Disk`, and `Disk::outlook` tells it which
//! writes to refuse, and when to make a snapshot or to purge.
//!
//! Only a snapshot makes old logs unnecessary, and a purge keeps several snapshots. So a server must stop growing while it
//! still has room for them, and must make them before the log has taken that room.
//!
//! The terms of this file:
//!
//! * A *purge* removes all but the newest `retain` snapshots, and the logs that only the removed ones need.
//! * An *early snapshot* is made before it is due, so that a purge can remove the log.
//! * A *plan* is a number of early snapshots in a row, each followed by a purge.
//! * The *reserve* is free space that is kept for the log: a snapshot never takes it. It is from 2 to 16 MiB. The
//!   reserve for small writes in `space/admission.rs` is another thing.
//! * The *floor* is twice the reserve. A disk with logs is full if less is free.
//! * The *cushion* is how much the log may grow while the snapshots of a plan are made.
//! * A parameter `purged` is the free space after a purge of the present files.

use crate::id::Zxid;
use crate::wire::shortage::Restriction;
use alloc::vec::Vec;

/// The most snapshots that a plan looks ahead.
const MAX_STEPS: usize = 256;

/// The usual limits of the cushion. On a small disk it can be less: see `Disk::cushion`.
const MIN_CUSHION_BYTES: i64 = 64 << 20;
const MAX_CUSHION_BYTES: i64 = 1 << 30;

/// The smallest reserve of the log, in bytes.
pub const MIN_RESERVE: i64 = 2 << 20;
const MAX_RESERVE_BYTES: i64 = 16 << 20;

/// The reserve is the size of the server's snapshots and logs divided by this, within the two limits above.
const RESERVE_DIVISOR: i64 = 64;

/// What the disks say about the next snapshot.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SnapshotAdvice {
    /// Make it when it is due.
    #[default]
    WhenDue,
    /// Make it now, so that the old log is no longer needed.
    Now,
    /// Wait. The snapshot would let a purge free too little, and leave no room for the next snapshot.
    Later,
    /// Don't make it. The snapshot would take the space that is kept for the log.
    NoRoom,
}

/// A disk with a server's snapshots, its logs or both. All sizes are in bytes.
#[derive(Clone, Debug, Default)]
pub struct Disk {
    /// The free space, minus the records that still have to be written to this disk. The file of an unfinished snapshot
    /// counts as free, because `snapshot` accounts for its whole size.
    pub free: i64,
    /// The size of the next snapshot; 0 if it goes to another disk.
    pub snapshot: i64,
    pub has_logs: bool,
    /// True for the disk of the snapshots if the log is on another disk that has little room. That disk only gets room
    /// through snapshots on this one, and the purges after them.
    pub frees_small_log: bool,
    /// The room for the log of deletes, which are the way out of a shortage; 0 unless this disk has both snapshots and
    /// logs.
    pub deletes: i64,
    /// Whether the server purges by itself.
    pub purges: bool,
    /// How many snapshots a purge keeps.
    pub retain: usize,
    /// The server's snapshots in ascending order of zxid, each with the space that its removal frees on this disk. That
    /// is 0 for a file on another disk.
    pub snapshots: Vec<(Zxid, i64)>,
    /// The server's logs, listed like `snapshots`. The zxid is that of a log's first transaction.
    pub logs: Vec<(Zxid, i64)>,
    /// A purge keeps the log after this transaction, because a learner needs it. `None` if no learner needs the log.
    pub kept_log: Option<Zxid>,
}

/// What a disk allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Outlook {
    pub restriction: Option<Restriction>,
    pub advice: SnapshotAdvice,
    /// Whether the server should purge before that is due.
    pub wants_purge: bool,
    /// Whether the server will soon have to purge early, and so keep less history than its settings ask for.
    pub shortens_history: bool,
    /// How many bytes may be written before a further restriction is needed.
    pub headroom: i64,
}

/// Some snapshots in a row, each followed by a purge.
#[derive(Clone, Copy, Debug)]
struct SnapshotPlan {
    /// The free space at the end.
    free: i64,
    /// The least free space at any moment of the plan.
    lowest: i64,
    /// The bytes of log that the plan's purges remove.
    freed_logs: i64,
}

/// The bytes that purges free.
struct Freed {
    total: i64,
    /// The part that was in logs.
    logs: i64,
}

impl Disk {
    /// Whether so much is free that no purge is needed soon. The driver then doesn't have to list the server's files.
    pub fn is_ample(&self) -> bool {
        self.free > self.room_for_snapshots() + 2 * (self.largest_cushion() + MAX_RESERVE_BYTES)
    }

    /// Whether the log has little more than its reserve left.
    pub(super) fn is_full(&self) -> bool {
        self.has_logs && self.free < self.floor()
    }

    pub(super) fn free_bytes(&self) -> u64 {
        self.free.max(0).unsigned_abs()
    }

    /// The space that a snapshot never takes. A server that has written much needs more for its writes in flight. The
    /// size of the disk doesn't count: most of it may belong to other programs.
    pub fn reserve(&self) -> i64 {
        (self.own_files() / RESERVE_DIVISOR).clamp(MIN_RESERVE, MAX_RESERVE_BYTES)
    }

    fn own_files(&self) -> i64 {
        self.snapshots.iter().chain(&self.logs).map(|(_, bytes)| bytes).sum()
    }

    /// How much the log may grow while early snapshots are made. Larger snapshots take longer.
    fn cushion(&self) -> i64 {
        self.largest_cushion().min((self.free + self.own_files()) / 4)
    }

    fn largest_cushion(&self) -> i64 {
        (2 * self.snapshot).clamp(MIN_CUSHION_BYTES, MAX_CUSHION_BYTES)
    }

    /// The space for the snapshots that a purge keeps, for the next snapshot, for a log as large as one snapshot, and
    /// for the floor.
    fn room_for_snapshots(&self) -> i64 {
        (self.retained() as i64 + 2) * self.snapshot + self.floor()
    }

    /// The number of snapshots that a purge keeps, as far as a plan looks ahead.
    fn retained(&self) -> usize {
        self.retain.min(MAX_STEPS)
    }

    /// Whether no purge can remove the log, because the new snapshots that it needs first don't fit on the disk.
    pub(super) fn is_log_stuck(&self) -> bool {
        if !self.has_logs || self.snapshot <= 0 {
            return false;
        }
        let purged = self.free_after_purge();
        let needed = self.retained() as i64 * self.snapshot + self.floor();
        purged < needed && self.best_plan(purged).is_none()
    }

    /// The free space below which new znodes and longer data are refused.
    pub fn room_for_growth(&self) -> i64 {
        if !self.frees_small_log {
            // Keep room for 1.5 snapshots: after half of the data is deleted, that is enough for three snapshots. Also
            // keep room for the log of the deletes, and a quarter more.
            return (self.snapshot * 3 / 2).max(self.deletes * 5 / 4) + self.floor();
        }

        // The log's disk is small, so a snapshot must never have to wait for room. Keep room for the three newest
        // snapshots to grow to the present size, and for one more.
        let kept: i64 = self.snapshots.iter().rev().take(3).map(|(_, bytes)| bytes).sum();
        (3 * self.snapshot - kept).max(0) + self.snapshot + self.floor()
    }

    /// How far the log can grow before the next snapshot no longer fits.
    pub fn log_room(&self) -> u64 {
        if !self.has_logs {
            return u64::MAX;
        }

        let above_reserve = self.free - self.reserve();
        // If the next snapshot doesn't fit anyway, nothing is gained by leaving room for it.
        let room = if above_reserve < self.snapshot { above_reserve } else { above_reserve - self.snapshot };
        room.max(0).unsigned_abs()
    }

    /// With less free space than this, only deletes, sessions and small writes from their reserve are logged. The floor
    /// is twice the log's reserve, so that a small snapshot still fits.
    fn floor(&self) -> i64 {
        2 * self.reserve()
    }

    /// What the disk allows. A server that doesn't purge refuses nothing for which `zebu purge` could make room.
    pub fn outlook(&self) -> Outlook {
        let purged = self.free_after_purge();
        let plan = self.best_plan(purged);
        // Follow the plan only if the server purges by itself. Without a purge, early snapshots would just take room.
        let relief = if self.purges { plan } else { None };
        let is_urgent = relief.is_some_and(|plan| self.is_urgent(&plan, purged));

        let advice = if self.snapshot > 0 && self.free - self.snapshot < self.reserve() {
            SnapshotAdvice::NoRoom
        } else if is_urgent {
            SnapshotAdvice::Now
        } else if plan.is_none() && self.would_snapshot_harm(purged) {
            SnapshotAdvice::Later
        } else {
            SnapshotAdvice::WhenDue
        };

        let purge_below = self.room_for_growth() + self.snapshot + self.cushion();
        let wants_purge = self.purges && purged > self.free && (self.free < purge_below || is_urgent);
        let is_near = self.purges && self.free < purge_below + self.cushion();

        let margins = self.margins(purged, relief);
        Outlook {
            restriction: margins.iter().filter(|(_, margin)| *margin < 0).map(|(kind, _)| *kind).max(),
            advice,
            wants_purge,
            shortens_history: is_near || is_urgent,
            headroom: margins.iter().map(|(_, margin)| *margin).filter(|margin| *margin >= 0).min().unwrap_or(0),
        }
    }

    /// For each restriction, how many more bytes can be used before it applies. A negative margin means that it applies
    /// now. A restriction with several conditions is listed once for each. `relief` is the plan that the server can
    /// carry out to gain room, if there is one.
    fn margins(&self, purged: i64, relief: Option<SnapshotPlan>) -> Vec<(Restriction, i64)> {
        // The most free space that the server can get, by a purge alone or by the plan.
        let reachable = relief.map_or(purged, |plan| purged.max(plan.free));
        let mut margins = Vec::from([(Restriction::Growth, reachable - self.room_for_growth())]);
        if !self.has_logs {
            return margins;
        }

        // If the next snapshot is already far from fitting, other files have taken its room. Refusing small updates
        // would not bring that room back, so only large ones are refused.
        let has_lost_room = self.free < self.snapshot * 7 / 8 + self.reserve();
        let for_snapshots = if has_lost_room { Restriction::LargeUpdates } else { Restriction::Updates };
        margins.extend([
            (Restriction::LargeUpdates, purged - self.snapshot - self.floor()),
            (for_snapshots, reachable - self.snapshot * 5 / 4 - self.floor()),
            (Restriction::Updates, reachable - self.deletes - self.floor()),
            (Restriction::Updates, self.free - self.floor()),
        ]);
        if let Some(plan) = relief {
            margins.push((Restriction::Updates, plan.lowest - self.floor()));
        }
        margins
    }

    /// Whether the snapshots of this plan have to begin now.
    fn is_urgent(&self, plan: &SnapshotPlan, purged: i64) -> bool {
        // Demand at most half of the spare room that the plan ends with. If the cushion were more than a plan can
        // restore, the server would make one snapshot after the other.
        let attainable = (plan.free - self.room_for_growth()).max(0) / 2;
        let is_near_refusal = purged < self.room_for_growth() + self.cushion().min(attainable);
        let barely_fits = plan.lowest < self.floor() + self.cushion();
        barely_fits || is_near_refusal
    }

    /// The plan that ends with the most free space, among those that are worthwhile and never use the log's reserve.
    /// `None` if there is no such plan.
    fn best_plan(&self, purged: i64) -> Option<SnapshotPlan> {
        let mut best: Option<SnapshotPlan> = None;
        let mut lowest = i64::MAX;
        for step in 1..=self.retained() + 1 {
            let written = step as i64 * self.snapshot;
            // The least is free when a snapshot is complete and its purge has not run yet.
            lowest = lowest.min(self.free + self.freed_after(step - 1).total - written);
            if self.snapshot > 0 && lowest < self.reserve() {
                break;
            }

            let freed = self.freed_after(step);
            let plan = SnapshotPlan { free: self.free + freed.total - written, lowest, freed_logs: freed.logs };
            if best.is_none_or(|best| best.free < plan.free) && self.is_worthwhile(&plan, purged) {
                best = Some(plan);
            }
        }
        best
    }

    /// Whether a plan gains enough over a purge alone to justify its snapshots.
    fn is_worthwhile(&self, plan: &SnapshotPlan, purged: i64) -> bool {
        let least_gain = self.reserve().max(self.snapshot / 8);
        if plan.free >= purged + least_gain {
            return true;
        }

        // Suppose that a server has fewer snapshots than a purge keeps. Its new snapshots stay, so the plan may gain no
        // space. But without them, the log would grow until they no longer fit. So the plan is also worthwhile if it
        // removes much log, and still leaves room for growth.
        let stale_logs = plan.freed_logs - self.freed_after(0).logs;
        let is_last_chance = plan.lowest < self.floor() + self.snapshot / 4;
        let least_log = if is_last_chance { self.snapshot / 2 } else { self.snapshot * 3 / 2 };
        stale_logs >= least_gain.max(least_log) && plan.free >= self.room_for_growth()
    }

    /// Whether one more snapshot and its purge would leave too little room for growth, and clearly less than a purge
    /// alone.
    fn would_snapshot_harm(&self, purged: i64) -> bool {
        let after = self.free + self.freed_after(1).total - self.snapshot;
        self.has_logs && after < self.room_for_growth() && after < purged - self.reserve() / 2
    }

    /// The free space after a purge of the present files.
    fn free_after_purge(&self) -> i64 {
        self.free + self.freed_after(0).total
    }

    /// The bytes that purges free in total if the server makes `new_snapshots` snapshots, and purges after each. With
    /// 0, it is what a purge frees now.
    fn freed_after(&self, new_snapshots: usize) -> Freed {
        let all_snapshots = self.snapshots.len() + new_snapshots;
        let Some(purged_snapshots) = all_snapshots.checked_sub(self.retain) else {
            return Freed { total: 0, logs: 0 };
        };

        let logs = bytes_of_first(&self.logs, self.purged_logs(purged_snapshots));
        let present = bytes_of_first(&self.snapshots, purged_snapshots);
        let new = purged_snapshots.saturating_sub(self.snapshots.len()) as i64 * self.snapshot;
        Freed { total: logs + present + new, logs }
    }

    /// How many of the present logs a purge removes if it removes the oldest `purged_snapshots` snapshots. That number
    /// may include snapshots that a plan has yet to make.
    fn purged_logs(&self, purged_snapshots: usize) -> usize {
        // The log that begins last before the oldest kept snapshot stays. Each new snapshot begins a new log.
        let unneeded = match self.snapshots.get(purged_snapshots) {
            Some((oldest_kept, _)) => self.logs_before(*oldest_kept),
            // The oldest kept snapshot is the first new one, so the newest present log stays.
            None if purged_snapshots == self.snapshots.len() => self.logs.len().saturating_sub(1),
            None => self.logs.len(),
        };
        match self.kept_log {
            Some(kept) => unneeded.min(self.logs_before(kept)),
            None => unneeded,
        }
    }

    /// The number of logs before the last one that begins at `zxid` or earlier.
    fn logs_before(&self, zxid: Zxid) -> usize {
        self.logs.partition_point(|(first, _)| *first <= zxid).saturating_sub(1)
    }
}

fn bytes_of_first(files: &[(Zxid, i64)], count: usize) -> i64 {
    files.iter().take(count).map(|(_, bytes)| bytes).sum()
}

#[cfg(test)]
mod tests;
