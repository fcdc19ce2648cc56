//! Files that were removed, or have lost their end.

use super::*;
use crate::config_file::RecoveryCfg;
use crate::store::damaged_recovery::recover_in_ensemble;
use crate::store::inspect;
use crate::store::log::LogWriter;
use crate::store::recovery;
use zebu_protocol::disk_integrity::DiskIntegrity;

fn as_member(disk: &Disk) -> Recovered {
    recover_in_ensemble(&disk.open(), &Metrics::new(), &[], true, true).expect("takes part")
}

fn verifies(disk: &Disk) -> bool {
    inspect::start(&disk.folders(), RecoveryCfg::default()).is_ok_and(|start| start.refusal.is_none())
}

#[test]
fn after_the_loss_of_any_file_a_server_has_everything_or_knows_of_the_damage() {
    for snapshot in [None, Some(at(1, 2)), Some(at(2, 3)), Some(at(3, 2))] {
        let (whole, tree) = three_epochs();
        snapshot.into_iter().for_each(|zxid| whole.compact(zxid).expect("made"));

        for (name, _) in files::listing(&whole.dir()).expect("listed") {
            let disk = whole.copy();
            fs::remove_file(disk.dir().join(&name)).expect("removed");
            let is_needed = |last| snapshot.is_none_or(|snapshot| snapshot < last);
            let expected = match name.as_str() {
                "log.300000001" => DiskIntegrity::lost(at(2, 3).max(snapshot.unwrap_or(Zxid::ZERO))),
                "log.200000001" if is_needed(at(2, 3)) => DiskIntegrity::Damaged { last: at(3, 3) },
                "log.100000001" if is_needed(at(1, 3)) => DiskIntegrity::Damaged { last: at(3, 3) },
                "snapshot.0" if snapshot.is_none() => DiskIntegrity::Damaged { last: at(3, 3) },
                _ => DiskIntegrity::Intact,
            };

            let is_intact = expected == DiskIntegrity::Intact;
            assert_eq!(verifies(&disk), is_intact, "{name}, {snapshot:?}");
            let alone = disk.recover().ok().map(|found| (tree_of(&found).digest(), found.accepted, found.current));
            assert_eq!(alone, is_intact.then_some((tree.digest(), Epoch(3), Epoch(3))), "{name}, {snapshot:?}");
            for _ in 0..2 {
                assert_eq!(as_member(&disk).integrity, expected, "{name}, {snapshot:?}");
            }
        }
    }
}

#[test]
fn a_check_foresees_the_start_with_all_settings() {
    let (whole, _) = three_epochs();
    whole.forget_index();

    for lost in ["snapshot.0", "log.100000001", "log.200000001", "snapshot.0 log.100000001", "snapshot.0 log.200000001"]
    {
        for (trust_empty, check_digests) in [(false, false), (false, true), (true, false), (true, true)] {
            let disk = whole.copy();
            lost.split(' ').for_each(|name| fs::remove_file(disk.dir().join(name)).expect("removed"));
            let cfg = RecoveryCfg { trust_empty, check_digests };
            let checked = inspect::start(&disk.folders(), cfg).ok().filter(|start| start.refusal.is_none());

            let dirs = disk.open();
            if trust_empty {
                recovery::trust_empty(&dirs).expect("written");
            }
            let started = recover(&dirs, &Metrics::new(), ServerMode::Standalone, check_digests).ok();

            let expected = started.map(|found| tree_of(&found).digest());
            assert_eq!(checked.map(|start| start.tree.digest()), expected, "{lost}, {cfg:?}");
        }
    }
}

#[test]
fn without_the_index_the_digests_show_a_missing_epoch() {
    for epoch in [1, 2] {
        let (disk, _) = three_epochs();
        disk.forget_index();
        fs::remove_file(disk.log(at(epoch, 1))).expect("removed");

        let expected = format!("digest mismatch at transaction {}", at(epoch + 1, 1));
        assert!(disk.last().expect_err("a gap").contains(&expected));
        assert!(!verifies(&disk));
        assert_eq!(as_member(&disk.copy()).integrity, DiskIntegrity::Damaged { last: at(3, 3) });

        recover(&disk.open(), &Metrics::new(), ServerMode::Standalone, false).expect("digest.enabled=false");
    }
}

#[test]
fn without_digests_the_index_shows_a_missing_epoch() {
    let (disk, ..) = three();
    disk.run([Record::AcceptedEpoch(Epoch(2)), Record::Txn { zxid: at(2, 1), txn: txn(at(2, 1), 1) }]);
    // A start lists the files of other programs too.
    disk.forget_index();
    assert_eq!(disk.last(), Ok(at(2, 1)));

    fs::remove_file(disk.log(z(1))).expect("removed");
    assert!(disk.last().expect_err("a gap").contains("transactions after 0:0 are missing"));
}

#[test]
fn a_truncation_by_another_program_is_no_damage() {
    let (disk, _) = three_epochs();
    files::write_whole(&disk.dir().join("acceptedEpoch"), b"4").expect("written");
    fs::remove_file(disk.log(at(3, 1))).expect("removed");
    for _ in 0..2 {
        assert_eq!(disk.last(), Ok(at(2, 3)));
    }
}

#[test]
fn an_index_that_a_crash_left_old_or_incomplete_is_no_damage() {
    let (disk, ..) = three();
    let path = disk.dir().join(log_index::NAME);
    let old = fs::read(&path).expect("an index");
    disk.run(records(4..=5));
    for length in [0, old.len() / 2, old.len()] {
        fs::write(&path, &old[..length]).expect("written");
        assert_eq!(disk.last(), Ok(z(5)));
    }
}

#[test]
fn a_leader_with_other_data_does_not_make_complete_files_count_as_damaged() {
    let (disk, _) = three_epochs();
    disk.run(epoch_of(4, &mut Tree::new()));
    for _ in 0..2 {
        assert_eq!(as_member(&disk).integrity, DiskIntegrity::Intact);
    }
    assert_eq!(inspect::start(&disk.folders(), RecoveryCfg::default()).expect("starts").diverged, Some(at(4, 1)));
}

#[test]
fn wrong_digests_that_apaches_leader_may_have_sent_are_no_damage() {
    for wrong in [&[1][..], &[2], &[3], &[2, 3]] {
        let (disk, mut tree) = three_epochs();
        let mut records = epoch_of(4, &mut tree);
        for record in &mut records {
            if let Record::Txn { zxid, txn } = record
                && wrong.contains(&zxid.counter())
            {
                let digest = Some(TxnDigest { version: 2, tree: 1 });
                *txn = Txn { digest, ..Txn::decode(txn.clone()).expect("valid") }.encode();
            }
        }
        disk.run(records);

        let start = inspect::start(&disk.folders(), RecoveryCfg::default()).expect("starts");
        assert_eq!((start.diverged, start.differs_from.is_some()), (None, wrong.contains(&3)), "{wrong:?}");
        assert_eq!(disk.last(), Ok(at(4, 3)), "{wrong:?}");
        assert_eq!(as_member(&disk).integrity, DiskIntegrity::Intact, "{wrong:?}");
    }
}

#[test]
fn synced_records_that_a_failed_write_destroyed_are_damage() {
    let (disk, _, places) = three();
    let mut log = LogWriter::new(&disk.dir(), 4096, 0, true, Duration::from_secs(60));
    (4..=6).for_each(|n| log.append(z(n), &txn(z(n), 20)).expect("appended"));
    log.sync().expect("synced");
    log.abandon();

    let file = fs::read(disk.log(z(4))).expect("a log");
    for length in [0, places[1], places[2] + 20] {
        fs::write(disk.log(z(4)), &file[..length]).expect("written");
        assert!(disk.last().expect_err("it was longer").contains("are missing"), "{length}");
        assert_eq!(fs::read(disk.log(z(4))).expect("a log"), file[..length], "untouched");
    }
}
