//! Data that a truncation or a leader's state replaces.

use super::*;
use crate::store::backup::past_state::{Until, rebuild};
use crate::store::inspect::LogFacts;
use crate::store::kept::{OldData, has_only_proposals};
use crate::store::replace::install;
use crate::store::thread::request::restored_zxid;

/// The last transaction that a backup finds in each folder that was set aside, in the order of their names.
fn kept(disk: &Disk) -> Vec<Zxid> {
    let mut folders = files::listing(&disk.dir()).expect("listed");
    folders.retain(|(name, _)| name.starts_with("replaced"));
    folders.sort();
    let state = |path: &Path| rebuild(&Folders::find(path, None).expect("data"), Until::End, false).expect("whole");
    folders.iter().map(|(_, path)| state(path).tree.applied()).collect()
}

/// A state at `zxid` with these transactions, written `delay_ms` later than those of the other tests.
fn state(zxid: Zxid, zxids: impl IntoIterator<Item = Zxid>, delay_ms: i64) -> Record {
    let mut tree = Tree::new();
    for zxid in zxids {
        let mut txn = Txn::decode(txn(zxid, 20)).expect("valid");
        txn.header.time_ms += delay_ms;
        tree.apply(&txn);
    }
    Record::Install { zxid, body: tree.write_body() }
}

#[test]
fn what_a_truncation_removes_survives_later_events() {
    let (disk, _) = three_epochs();
    disk.run([Record::Truncate { to: at(3, 3) }]);
    assert_eq!(kept(&disk), [], "nothing was removed");

    for to in [at(3, 2), at(2, 3), at(1, 2), Zxid::ZERO] {
        disk.run([Record::Truncate { to }]);
        assert_eq!(disk.last(), Ok(to));
    }
    disk.run(records([1]).into_iter().chain([Record::Truncate { to: Zxid::ZERO }, state(z(9), [z(9)], 0)]));
    assert_eq!(kept(&disk), [at(1, 2), at(1, 1), at(2, 3), at(3, 2), at(3, 3)]);
}

#[test]
fn old_files_are_only_removed_if_the_state_certainly_contains_them() {
    for (case, state, is_kept) in [
        ("the same", state(z(3), (1..=3).map(z), 0), false),
        ("later", state(z(5), (1..=5).map(z), 0), false),
        ("a later epoch", state(at(2, 1), [z(1), z(2), z(3), at(2, 1)], 0), false),
        ("older", state(z(2), (1..=2).map(z), 0), true),
        ("a later epoch without the end", state(at(2, 1), [z(1), z(2), at(2, 1)], 0), true),
        ("another history", state(z(5), (1..=5).map(z), 1), true),
        ("empty", state(z(5), [], 0), true),
        ("a restore", state(restored_zxid(Epoch(1)), (1..=2).map(z), 0), true),
    ] {
        for only_snapshot in [false, true] {
            let (disk, ..) = three();
            if only_snapshot {
                disk.compact(z(3)).expect("made");
                fs::remove_file(disk.log(z(1))).expect("purged");
            }
            disk.run([Record::AcceptedEpoch(Epoch(2)), state.clone()]);
            assert_eq!(kept(&disk), Vec::from_iter(is_kept.then_some(z(3))), "{case}");
            assert!(disk.recover().expect(case).entries.is_empty());
        }
    }
}

#[test]
fn an_interrupted_replacement_keeps_the_old_data_once() {
    // Zebu 0.2.0 set them aside after the state had its name. The crash came while the files were linked,
    // after that, or while they were removed.
    for (folder, left) in [("replaced.tmp", 2), ("replaced-by.100000002", 2), ("replaced-by.100000002", 1)] {
        let (disk, ..) = three();
        disk.run([state(z(2), (1..=2).map(z), 0)]);
        let dir = disk.dir();
        fs::write(dir.join("zebu.server"), "1\n").expect("written");
        fs::rename(dir.join("snapshot.100000002"), dir.join("install.100000002")).expect("renamed");
        fs::rename(dir.join("replaced-by.100000002"), dir.join(folder)).expect("renamed");
        for name in &["snapshot.0", "log.100000001"][..left] {
            fs::hard_link(dir.join(folder).join(name), dir.join(name)).expect("linked");
        }
        assert_eq!((disk.last(), kept(&disk)), (Ok(z(2)), vec![z(3)]), "{folder}, {left}");
    }
}

#[test]
fn a_crash_while_old_files_are_removed_keeps_no_copy_of_them() {
    let (disk, ..) = three();
    let (zxid, dir) = (at(2, 1), disk.dir());
    let Record::Install { body, .. } = state(zxid, [zxid], 0) else { panic!("no state") };
    disk.run([Record::AcceptedEpoch(Epoch(2))]);

    // It can't be removed, which ends the replacement as a crash would.
    let obstacle = dir.join("log.1");
    fs::create_dir(&obstacle).expect("created");
    let state = install::write_state(&dir, zxid, &body, Compression::None);
    assert!(state.and_then(|state| install::install(&disk.settings().manifest, state, OldData::Contained)).is_err());
    assert!(dir.join("install.200000001").exists() && disk.log(z(1)).exists());

    fs::remove_dir(obstacle).expect("removed");
    assert_eq!((disk.last(), kept(&disk)), (Ok(zxid), Vec::new()));
    assert!(files::listing(&dir).expect("listed").iter().all(|(name, _)| !name.starts_with("install.")));
}

#[test]
fn later_damage_does_not_replace_the_files_of_earlier_damage() {
    let (disk, ..) = three();
    for _ in 0..3 {
        disk.change_manifest(|manifest| manifest.state = FilesState::Repairing("damaged".into()));
        disk.run([state(z(4), (1..=4).map(z), 0), Record::DiskIntact]);
    }
    assert_eq!(kept(&disk), [z(3), z(4), z(4)]);
}

#[test]
fn a_separate_log_folder_is_set_aside_without_its_preallocated_space() {
    let disk = Disk::with_log_dir();
    disk.recover().expect("fresh");
    let dirs = disk.folders();
    let settings = Settings { pre_alloc: 64 << 20, ..disk.settings() };
    let storage = Storage::start(settings, Arc::new(drop)).expect("a thread");
    let records = epoch_of(1, &mut Tree::new()).into_iter().chain([Record::Truncate { to: z(1) }]);
    storage.store((1..).map(Lsn).zip(records).collect());
    storage.stop();

    let [snapshots, logs] = [&dirs.snapshots, &dirs.logs].map(|dir| dir.join("replaced-by.100000001"));
    assert!(fs::metadata(logs.join("log.100000001")).expect("kept").len() < 64 << 10);
    assert_eq!(rebuild(&Folders { snapshots, logs }, Until::End, false).expect("whole").tree.applied(), z(3));
}

#[test]
fn of_a_shared_history_only_the_dropped_proposals_are_kept() {
    for record in [Record::Truncate { to: z(1) }, state(at(2, 1), [z(1), at(2, 1)], 0)] {
        let (disk, ..) = three();
        let (Record::Truncate { to: zxid } | Record::Install { zxid, .. }) = record else { unreachable!() };
        let (storage, _said) = disk.storage();
        storage.announce_replacement(zxid, OldData::SharedUpto(z(1)));
        storage.store(vec![(Lsn(1), Record::AcceptedEpoch(Epoch(2))), (Lsn(2), record)]);
        storage.stop();

        let folder = disk.dir().join("replaced-by.100000001");
        assert!(has_only_proposals(&folder));
        let facts = LogFacts::gather(&folder.join("log.100000002"), |_, _| true).expect("readable");
        assert_eq!((facts.is_sound(), facts.span), (true, Some((z(2), z(3)))));
        assert_eq!(disk.last(), Ok(zxid));
    }
}

#[test]
fn proposals_that_are_in_a_snapshot_are_kept_with_all_data() {
    let (disk, ..) = three();
    disk.compact(z(3)).expect("made");
    let (storage, _said) = disk.storage();
    storage.announce_replacement(z(2), OldData::SharedUpto(z(2)));
    storage.store(vec![(Lsn(1), state(z(2), (1..=2).map(z), 0))]);
    storage.stop();

    assert_eq!(kept(&disk), [z(3)]);
}

#[test]
fn an_interrupted_repair_keeps_the_damaged_files_once() {
    let (disk, ..) = three();
    disk.change_manifest(|manifest| manifest.state = FilesState::Repairing("damaged".into()));
    for last in 4..=6 {
        disk.run([state(z(last), [z(last)], 0)]);
    }

    assert_eq!(disk.manifest().state, FilesState::Copying("damaged".into()));
    assert_eq!(kept(&disk), [z(3)]);
}
