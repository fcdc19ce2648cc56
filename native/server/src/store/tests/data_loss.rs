//! Disks that have lost data.

use super::*;

/// The results of the storage thread for `record`.
fn after(disk: &Disk, record: Record) -> Vec<Input> {
    let (storage, said) = disk.storage();
    storage.store(vec![(Lsn(1), record)]);
    storage.stop();
    said.try_iter().collect()
}

#[test]
fn a_log_with_damage_before_the_cut_is_not_truncated() {
    for (to, hit, gone_on_with) in
        [(3, 0, false), (3, 1, false), (2, 0, false), (3, 2, false), (2, 2, true), (1, 1, true)]
    {
        let (disk, mut file, places) = three();
        file[places[hit] + 12 + 30] ^= 1;
        fs::write(disk.log(z(1)), &file).expect("written");
        let said = after(&disk, Record::Truncate { to: z(to) });
        if gone_on_with {
            assert_eq!(said, [Input::Synced { upto: Lsn(1) }]);
            assert_eq!(disk.last(), Ok(z(to)));
            continue;
        }
        let [Input::StorageFailed { what }] = &said[..] else { panic!("{said:?}") };
        assert!(what.contains(&format!("transaction 1:{to} is missing: damaged at byte {}", places[hit])), "{what}");
        assert!(what.contains("log.100000001"), "{what}");
        assert_eq!(fs::read(disk.log(z(1))).expect("a log"), file, "untouched");
    }
}

#[test]
fn truncation_after_a_missing_transaction_fails() {
    let (disk, ..) = three();
    disk.run(records(4..=6));
    fs::remove_file(disk.log(z(1))).expect("removed");
    let said = after(&disk, Record::Truncate { to: z(2) });
    assert!(
        matches!(&said[..], [Input::StorageFailed { what }] if what.contains("begin with later transactions")),
        "{said:?}"
    );
    assert!(disk.log(z(4)).exists(), "checked before anything is removed");
    // With a snapshot of that transaction, its record may be missing.
    let (disk, ..) = three();
    disk.compact(z(3)).expect("made");
    disk.run(records(4..=6));
    fs::remove_file(disk.log(z(1))).expect("purged");
    assert_eq!(after(&disk, Record::Truncate { to: z(3) }), [Input::Synced { upto: Lsn(1) }]);
    assert_eq!(disk.last(), Ok(z(3)));
}

#[test]
fn an_incomplete_file_before_a_new_epoch_counts_as_damage_in_an_ensemble() {
    let next = Zxid::new(Epoch(2), 1);
    let epoch_2 = || {
        let txn = Record::Txn { zxid: next, txn: txn(next, 20) };
        vec![Record::AcceptedEpoch(Epoch(2)), Record::CurrentEpoch(Epoch(2)), txn]
    };
    let (disk, file, places) = three();
    disk.run(epoch_2());
    let in_ensemble = || disk.as_member();
    assert_eq!((in_ensemble().integrity, disk.last()), (DiskIntegrity::Intact, Ok(next)));
    for length in [places[2] + 20, places[3] - 1, places[1] + 12] {
        disk.forget_index();
        fs::write(disk.log(z(1)), &file[..length]).expect("written");
        assert_eq!(in_ensemble().integrity, DiskIntegrity::Damaged { last: next }, "cut at {length}");
        // A standalone server continues: Apache's server leaves such files after a crash.
        assert_eq!(disk.last(), Ok(next), "cut at {length}");
    }
    // The log was truncated by hand.
    fs::write(disk.log(z(1)), &file).expect("written");
    disk.change_manifest(|manifest| manifest.state = FilesState::Repairing("cut".into()));
    assert_eq!(in_ensemble().integrity, DiskIntegrity::lost(next));
    // Within an epoch, the incomplete record of Apache's server is repeated in the next file.
    let (disk, file, places) = three();
    fs::write(disk.log(z(1)), &file[..places[2]]).expect("written");
    disk.run(records([3]));
    disk.run(epoch_2());
    fs::write(disk.log(z(1)), &file[..places[2] + 20]).expect("written");
    let found = disk.as_member();
    assert_eq!((found.integrity, last(&found)), (DiskIntegrity::Intact, next));
}

#[test]
fn a_server_continues_if_it_cant_write_the_list_of_members() {
    let (disk, ..) = three();
    let (deliver, said) = channel();
    let nowhere = crate::config_file::MembershipFiles::new(Path::new("/proc/zoo.cfg"), ServerId(1));
    let committed =
        zebu_protocol::config::Ensemble::parse("server.1=s1:1:2\nversion=100000001").expect("a configuration");
    let store = crate::store::members::MemberStore::with(nowhere, committed.clone());
    let settings = Settings { membership: Some(store), ..disk.settings() };
    let deliver = Arc::new(move |input| deliver.send(input).expect("the test listens"));
    let storage = Storage::start(settings, deliver).expect("a thread");
    let members = Box::new(zebu_protocol::config::Membership { committed, proposed: None });
    storage.store(vec![(Lsn(1), Record::Membership(members)), (Lsn(2), records([4]).remove(0))]);
    storage.stop();
    assert_eq!(said.try_iter().collect::<Vec<_>>(), [Input::Synced { upto: Lsn(2) }]);
    assert!(disk.manifest().members.is_some());
    assert_eq!(disk.last(), Ok(z(4)));
}

#[test]
fn the_disk_reports_progress_after_each_file_of_the_members() {
    let (disk, ..) = three();
    let zoo_cfg = disk.folder.path().join("zoo.cfg");
    fs::write(&zoo_cfg, "").expect("written");

    let committed = zebu_protocol::config::Ensemble::parse("server.1=s1:1:2").expect("a configuration").with_version(1);
    let files = crate::config_file::MembershipFiles::new(&zoo_cfg, ServerId(1));
    let store = crate::store::members::MemberStore::with(files, committed.clone());
    let (deliver, said) = channel();
    let deliver = Arc::new(move |input| deliver.send(input).expect("the test listens"));
    let storage = Storage::start(Settings { membership: Some(store), ..disk.settings() }, deliver).expect("a thread");

    let members = Box::new(zebu_protocol::config::Membership { committed, proposed: None });
    storage.store(vec![(Lsn(1), Record::Membership(members))]);
    storage.stop();
    assert_eq!(said.try_iter().collect::<Vec<_>>(), [0, 0, 1].map(|upto| Input::Synced { upto: Lsn(upto) }));
}

/// A leader's state that ends with transaction `n`.
fn state(n: u32) -> Record {
    let mut tree = Tree::new();
    for n in 1..=n {
        tree.apply(&Txn::decode(txn(z(n), 3)).expect("valid"));
    }
    Record::Install { zxid: tree.applied(), body: tree.write_body() }
}

/// The names in a folder, without marks and epochs.
fn names(dir: &Path) -> Vec<String> {
    let mut names: Vec<_> = files::listing(dir).expect("listed").into_iter().map(|(name, _)| name).collect();
    names.retain(|name| !name.ends_with("Epoch") && !name.starts_with("zebu."));
    names.sort();
    names
}

#[test]
fn a_leaders_state_cancels_a_running_snapshot() {
    let (disk, ..) = three();
    let (storage, _said) = disk.storage();
    storage.snapshot(job(3));
    storage.store(vec![(Lsn(1), state(9))]);
    storage.stop();
    assert_eq!(names(&disk.dir()), ["snapshot.100000009"]);
}
