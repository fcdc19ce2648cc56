//! A model of a server that follows the advice, on disks of several sizes.

use super::*;
use alloc::vec;

const MIB: i64 = 1 << 20;

struct Model {
    disk: Disk,
    total: i64,
    zxid: i64,
    since_snapshot: i64,
    early_snapshots: usize,
}

impl Model {
    fn new(total_mib: i64, retain: usize) -> Model {
        let total = total_mib * MIB;
        let (snapshots, logs) = (vec![(Zxid(0), 0)], vec![(Zxid(1), 0)]);
        let disk = Disk {
            free: total,
            purges: true,
            snapshot: 1000,
            has_logs: true,
            retain,
            snapshots,
            logs,
            ..Disk::default()
        };
        Model { disk, total, zxid: 0, since_snapshot: 0, early_snapshots: 0 }
    }

    /// Logs a write of `bytes` that adds `growth` to the data, unless it is refused.
    fn write(&mut self, bytes: i64, growth: i64) -> bool {
        let restriction = self.settle();
        let (old, new) = ((bytes - growth) as usize, bytes as usize);
        let is_allowed = restriction.is_none_or(|restriction| restriction.allows_update(old, new));
        if is_allowed {
            self.log(bytes);
            self.disk.snapshot += growth;
        }
        is_allowed
    }

    fn log(&mut self, bytes: i64) {
        self.zxid += 1;
        if self.disk.logs.last().unwrap().1 > (self.total / 32).min(256 * MIB) {
            self.disk.logs.push((Zxid(self.zxid), 0));
        }
        self.disk.logs.last_mut().unwrap().1 += bytes;
        self.disk.free -= bytes;
        self.since_snapshot += bytes;
        assert!(self.disk.free > 0, "the server has stopped");
    }

    fn settle(&mut self) -> Option<Restriction> {
        for _ in 0..=MAX_STEPS + 2 {
            let outlook = self.disk.outlook();
            if outlook.wants_purge {
                self.purge();
                continue;
            }
            match outlook.advice {
                SnapshotAdvice::Now => self.early_snapshots += 1,
                SnapshotAdvice::WhenDue if self.since_snapshot > 3500 * MIB => {}
                SnapshotAdvice::WhenDue | SnapshotAdvice::Later | SnapshotAdvice::NoRoom => return outlook.restriction,
            }
            self.snapshot();
        }
        panic!("the snapshots never end: {:?}", self.disk);
    }

    fn snapshot(&mut self) {
        self.log(100);
        self.disk.free -= self.disk.snapshot;
        assert!(self.disk.free >= MIN_RESERVE - 100, "a snapshot has taken the reserve");
        self.disk.snapshots.push((Zxid(self.zxid), self.disk.snapshot));
        self.disk.logs.push((Zxid(self.zxid + 1), 0));
        self.since_snapshot = 0;
    }

    fn purge(&mut self) {
        let Disk { snapshots, logs, free, retain, kept_log, .. } = &mut self.disk;
        let old = snapshots.len() - *retain;
        let oldest = snapshots[old].0.min(kept_log.unwrap_or(Zxid(i64::MAX)));
        let needed = logs.iter().rposition(|(first, _)| *first <= oldest).unwrap_or(0);
        *free += snapshots.drain(..old).chain(logs.drain(..needed)).map(|(_, bytes)| bytes).sum::<i64>();
    }

    /// Adds data until that is refused, and returns its size.
    fn fill(&mut self) -> i64 {
        let step = self.total / 1000;
        while self.write(step, step) {}
        self.disk.snapshot
    }
}

#[test]
fn data_that_fits_can_be_updated_without_end() {
    for (total_mib, retain) in [(64, 3), (600, 3), (10 << 10, 3), (10 << 10, 10)] {
        for share in [1000, 30, 8, 6] {
            let mut model = Model::new(total_mib, retain);
            let (step, data) = (model.total / 1000, model.total * 3 / retain as i64 / share);
            while model.disk.snapshot < data {
                assert!(model.write(step, step));
            }

            let refused = (0..5000).filter(|_| !model.write(step, 0)).count();
            assert_eq!(refused, 0, "{total_mib} MiB, {retain} snapshots, 1/{share}");
            assert!(model.disk.snapshots.len() >= retain);
        }
    }
}

#[test]
fn growth_is_refused_and_goes_on_after_half_is_deleted() {
    for total_mib in [64, 300, 10 << 10, 100 << 10] {
        let mut model = Model::new(total_mib, 3);
        for round in 0..8 {
            let data = model.fill();
            assert!(data > model.total / 8, "{total_mib} MiB, round {round}: only {} MiB", data / MIB);
            model.disk.snapshot = data * 45 / 100;
        }
    }
}

#[test]
fn updates_of_too_much_data_are_refused_until_most_is_deleted() {
    let mut model = Model::new(300, 3);
    let data = model.fill();
    assert!(model.write(MIB, 0), "updates go on at first");
    while model.write(MIB, 0) || model.write(4000, 0) {}

    model.disk.snapshot = data / 3;
    assert!((0..2000).all(|_| model.write(MIB, 0)));
}

#[test]
fn small_updates_go_on_if_other_files_have_taken_the_room_of_a_snapshot() {
    let mut model = Model::new(300, 3);
    model.disk.free = model.fill() / 2;
    assert!(model.write(100, 0) && !model.write(MIB, 0));
}

#[test]
fn a_disk_with_room_changes_nothing() {
    let mut model = Model::new(100 << 10, 3);
    assert!((0..2000).all(|_| model.write(MIB, MIB)) && (0..3000).all(|_| model.write(10 * MIB, 0)));
    assert_eq!(model.early_snapshots, 0);
}

#[test]
fn without_autopurge_writes_go_on_until_the_log_is_near_its_reserve() {
    let snapshots = (1..=9).map(|n| (Zxid(10 * n), 50 * MIB)).collect();
    let logs = (0..=9).map(|n| (Zxid(10 * n + 1), 10 * MIB)).collect();
    let disk = Disk { snapshot: 50 * MIB, snapshots, logs, purges: false, ..Model::new(600, 3).disk };

    let restriction = |free| Disk { free, ..disk.clone() }.outlook().restriction;
    assert_eq!(restriction(3 * disk.reserve()), None);
    assert_eq!(restriction(disk.reserve() * 7 / 4), Some(Restriction::Updates));
}

#[test]
fn without_autopurge_no_snapshot_is_early() {
    let mut model = Model::new(800, 3);
    model.disk.purges = false;
    assert!((0..30).all(|_| model.write(MIB, MIB)) && (0..650).all(|_| model.write(MIB, 0)));

    while model.write(MIB, 0) {}
    assert_eq!((model.early_snapshots, model.disk.outlook().shortens_history), (0, false));
}

#[test]
fn history_is_shortened_only_near_the_end_of_the_room_and_after_a_warning() {
    let mut model = Model::new(900, 3);
    assert!((0..60).all(|_| model.write(MIB, MIB)));
    while !model.disk.outlook().shortens_history {
        assert!(model.write(MIB, 0));
    }
    assert_eq!(model.early_snapshots, 0);
    assert!(model.disk.free < 450 * MIB, "{} MiB are free", model.disk.free / MIB);
}

#[test]
fn the_disk_that_the_manual_asks_for_is_enough() {
    for retain in [3, 5, 10, 20, 50] {
        let mut model = Model::new(100 * (retain as i64 + 3), retain);
        assert!((0..96).all(|_| model.write(MIB, MIB)), "{retain} snapshots");
        assert!((0..1500).all(|_| model.write(2 * MIB, 0)), "{retain} snapshots");
    }
}

#[test]
fn the_disk_that_the_manual_asks_for_keeps_as_much_log_as_a_snapshot_for_a_learner() {
    for earlier_writes in (500..700).step_by(20) {
        let mut model = Model::new(1024, 3);
        assert!((0..160).all(|_| model.write(MIB, MIB)) && (0..earlier_writes).all(|_| model.write(MIB, 0)));

        model.disk.kept_log = Some(Zxid(model.zxid));
        assert!((0..160).all(|_| model.write(MIB, 0)), "after {earlier_writes} writes");
        assert!(Some(model.disk.logs[0].0) <= model.disk.kept_log);

        while model.settle().is_none() {
            model.log(MIB);
        }
        model.disk.kept_log = None;
        assert!((0..500).all(|_| model.write(MIB, 0)), "giving the learner up ends the shortage");
    }
}

#[test]
fn the_disk_that_the_manual_asks_for_needs_no_snapshots_in_a_row() {
    let mut model = Model::new(1024, 3);
    assert!((0..155).all(|_| model.write(MIB, MIB)) && (0..3000).all(|_| model.write(MIB, 0)));
    assert!(model.early_snapshots < 100, "{}", model.early_snapshots);
}

#[test]
fn a_server_with_one_snapshot_makes_more_while_they_still_fit() {
    for room_mib in (610..800).step_by(10) {
        let mut model = Model::new(1024, 3);
        (model.disk.snapshot, model.disk.snapshots) = (124 * MIB, vec![(Zxid(0), 124 * MIB)]);
        // Replaced data has the rest.
        model.disk.free = (room_mib - 124) * MIB;

        assert!((0..3000).all(|_| model.write(MIB, 0)), "{room_mib} MiB");
    }
}

#[test]
fn a_disk_with_only_snapshots_needs_room_for_four_only_if_a_small_log_relies_on_them() {
    let disk = Disk { free: 75 * MIB, snapshot: 20 * MIB, has_logs: false, ..Model::new(600, 3).disk };
    assert_eq!(disk.outlook().restriction, None);
    assert_eq!(Disk { frees_small_log: true, ..disk }.outlook().restriction, Some(Restriction::Growth));
}
