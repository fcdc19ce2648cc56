//! Recovery from files of earlier runs, crashes, damaged disks and Apache's server.

mod accept;
mod compression;
mod data_loss;
mod floor;
mod kept;
mod missing_files;
mod old_markers;
mod past_state;
mod thread;
mod two_folders;
mod unused_dir;

use crate::config_file::RecoveryCfg;
use crate::metrics::Metrics;
use crate::store::backup::past_state::{Until, rebuild};
use crate::store::dir::{Dirs, Folders};
use crate::store::live_snapshot::LiveSnapshot;
use crate::store::manifest::keeper::ManifestKeeper;
use crate::store::manifest::{self, Manifest};
use crate::store::start::{StartCfg, Started, start};
use crate::store::thread::Storage;
use crate::store::thread::settings::Settings;
use crate::store::thread::snapshot_thread::SnapshotJob;
use crate::store::{purge, snapshots};
use crate::support::files;
use bytes::Bytes;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;
use zebu_protocol::disk::names::Compression;
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::effect::Record;
use zebu_protocol::id::{Epoch, Lsn, ServerId, SessionId, Zxid};
use zebu_protocol::input::Input;
use zebu_protocol::recovery::manifest::FilesState;
use zebu_protocol::recovery::verdict::Company;
use zebu_protocol::server::Recovered;
use zebu_protocol::tree::Tree;
use zebu_protocol::tree::replay::Volume;
use zebu_protocol::wire::record::Acl;
use zebu_protocol::wire::txn::{Txn, TxnBody, TxnDigest, TxnHeader};

/// The data directories of a server, for several runs.
struct Disk {
    folder: tempfile::TempDir,
    /// `dataLogDir`, in that folder.
    log_dir: &'static str,
}

fn cfg(company: Company) -> StartCfg {
    let recovery = RecoveryCfg::default();
    let (mark, used) = Default::default();
    let file = "zoo.cfg".into();
    StartCfg { id: ServerId(1), company, has_agreed_members: false, autocreate: None, mark, used, recovery, file }
}

impl Disk {
    fn new() -> Disk {
        Disk { folder: tempfile::tempdir().expect("a folder"), log_dir: "" }
    }

    fn with_log_dir() -> Disk {
        Disk { log_dir: "log", ..Disk::new() }
    }

    fn dir(&self) -> PathBuf {
        self.folders().snapshots
    }

    fn open(&self) -> Dirs {
        Dirs::open(self.folder.path(), &self.folder.path().join(self.log_dir)).expect("free")
    }

    fn folders(&self) -> Folders {
        Folders::of(self.folder.path(), &self.folder.path().join(self.log_dir))
    }

    fn copy(&self) -> Disk {
        let copy = Disk { log_dir: self.log_dir, ..Disk::new() };
        for (from, to) in self.folders().each().zip(copy.open().folders.each()) {
            copy_files(from, to);
        }
        copy
    }

    fn manifest(&self) -> Manifest {
        manifest::read_records(&self.folders()).expect("read").manifest
    }

    fn change_manifest(&self, change: impl FnOnce(&mut Manifest)) {
        let mut manifest = self.manifest();
        change(&mut manifest);
        manifest::write(&self.folders(), &mut manifest).expect("written");
    }

    /// Makes the log look like one that another program wrote.
    fn forget_index(&self) {
        self.change_manifest(|manifest| manifest.required = None);
    }

    /// Removes the log.
    fn reset(&self) {
        self.forget_index();
        for (_, log) in files::logs(&self.dir()).expect("listed") {
            fs::remove_file(log).expect("removed");
        }
    }

    /// Starts a server, and stops it at once.
    fn start(&self, cfg: &StartCfg) -> Result<Started, String> {
        let started = start(&self.open().folders, cfg, &Metrics::new(), &|| {}).map_err(|e| e.to_string())?;
        started.manifest.write_last().expect("written");
        Ok(started)
    }

    fn recover(&self) -> Result<Recovered, String> {
        self.start(&cfg(Company::Standalone)).map(|started| started.recovered)
    }

    fn as_member(&self) -> Recovered {
        self.start(&cfg(Company::OnlyVoter)).expect("takes part").recovered
    }

    /// The last zxid of the log, or the error of the start.
    fn last(&self) -> Result<Zxid, String> {
        self.recover().map(|r| last(&r))
    }

    /// Runs a storage thread over `records` and waits until the last is durable.
    fn run(&self, records: impl IntoIterator<Item = Record>) -> Vec<Input> {
        let (storage, said) = self.storage();
        let records: Vec<_> = (1..).map(Lsn).zip(records).collect();
        let last = records.last().map(|(lsn, _)| *lsn);
        storage.store(records);
        storage.stop();
        let said: Vec<_> = said.try_iter().collect();
        if let Some(upto) = last {
            assert_eq!(said.last(), Some(&Input::Synced { upto }), "{said:?}");
        }
        said
    }

    fn storage(&self) -> (Storage, Receiver<Input>) {
        let (deliver, said) = channel();
        let deliver = Arc::new(move |input| deliver.send(input).expect("the test listens"));
        (Storage::start(self.settings(), deliver).expect("a thread"), said)
    }

    fn settings(&self) -> Settings {
        let backlog = Arc::new(super::thread::backlog::DiskBacklog::new(Duration::from_secs(60)));
        let Folders { snapshots, logs } = self.folders();
        Settings {
            log_reserve: 0,
            manifest: Arc::new(ManifestKeeper::new(self.folders(), self.manifest())),
            repair: None,
            compression: Compression::None,
            write_digests: true,
            pre_alloc: 4096,
            log_limit: 0,
            force_sync: true,
            fsync_warning: Duration::from_secs(60),
            metrics: Arc::new(Metrics::new()),
            membership: None,
            check: Arc::new(crate::store::thread::disk_check::DiskCheck::new(snapshots, logs, false, backlog.clone())),
            backlog,
        }
    }

    /// Writes a snapshot of the state at `upto`.
    fn compact(&self, upto: Zxid) -> Result<(), files::FileError> {
        snapshots::write(&self.dir(), &self.tree_at(upto), Compression::None)
    }

    fn tree_at(&self, zxid: Zxid) -> Tree {
        rebuild(&self.folders(), Until::Zxid(zxid), false).expect("in the log").tree
    }

    fn log(&self, zxid: Zxid) -> PathBuf {
        self.folders().logs.join(format!("log.{:x}", zxid.0))
    }
}

fn copy_files(from: &Path, to: &Path) {
    for (name, path) in files::listing(from).expect("listed").into_iter().filter(|(_, path)| path.is_file()) {
        fs::copy(path, to.join(name)).expect("copied");
    }
}

fn last(recovered: &Recovered) -> Zxid {
    recovered.entries.last().map_or(recovered.snapshot, |(zxid, _)| *zxid)
}

/// A snapshot of the first transactions.
fn job(count: u32) -> SnapshotJob {
    let mut tree = Tree::new();
    (1..=count).for_each(|n| drop(tree.apply(&Txn::decode(txn(z(n), 20)).expect("a transaction"))));
    SnapshotJob { snapshot: LiveSnapshot::of(tree), done: channel().0 }
}

fn z(counter: u32) -> Zxid {
    Zxid::new(Epoch(1), counter)
}

/// A transaction with unique data that creates a znode.
fn txn(zxid: Zxid, size: usize) -> Bytes {
    let data = Some(Bytes::from(vec![zxid.counter() as u8 | 0x80; size]));
    let body = TxnBody::Create {
        v2: false,
        path: format!("/n{:x}", zxid.0),
        data,
        acl: Acl::open(),
        ephemeral: false,
        parent_cversion: -1,
    };
    let header = TxnHeader { session: SessionId(7), cxid: 1, zxid, time_ms: 1_700_000_000_000 };
    Txn { header, body, digest: None }.encode()
}

fn records(zxids: impl IntoIterator<Item = u32>) -> Vec<Record> {
    zxids.into_iter().map(|n| Record::Txn { zxid: z(n), txn: txn(z(n), 20) }).collect()
}

/// The records at the start of epoch 1.
fn epochs() -> Vec<Record> {
    vec![Record::AcceptedEpoch(Epoch(1)), Record::CurrentEpoch(Epoch(1))]
}

/// The size of a record without its transaction: the frame and the mark of the synced end.
const OVERHEAD: usize = 13 + 8;

/// A disk with transactions 1 to 3 of epoch 1 in one file, the file's bytes, and the start of each record and the end of
/// the last.
fn three() -> (Disk, Vec<u8>, Vec<usize>) {
    let disk = Disk::new();
    assert_eq!(disk.last(), Ok(Zxid::ZERO));
    disk.run(epochs().into_iter().chain(records(1..=3)));
    let file = fs::read(disk.log(z(1))).expect("a log");
    let record = OVERHEAD + txn(z(1), 20).len();
    let places = (0..=3).map(|n| 16 + n * record).collect();
    (disk, file, places)
}

fn at(epoch: i64, counter: u32) -> Zxid {
    Zxid::new(Epoch(epoch), counter)
}

/// The time of a transaction of [`epoch_of`].
fn time_of(zxid: Zxid) -> i64 {
    zxid.epoch().0 * 1000 + i64::from(zxid.counter()) * 10
}

/// An epoch of three transactions with digests, from a leader that has `tree`.
fn epoch_of(epoch: i64, tree: &mut Tree) -> Vec<Record> {
    let mut records = vec![Record::AcceptedEpoch(Epoch(epoch)), Record::CurrentEpoch(Epoch(epoch))];
    for zxid in (1..=3).map(|counter| at(epoch, counter)) {
        let mut txn = Txn::decode(txn(zxid, 20)).expect("valid");
        txn.header.time_ms = time_of(zxid);
        if let TxnBody::Create { parent_cversion, .. } = &mut txn.body {
            *parent_cversion = tree.get("/").expect("a root").stored_stat().cversion + 1;
        }
        tree.apply(&txn);
        txn.digest = Some(TxnDigest { version: 2, tree: tree.digest() });
        records.push(Record::Txn { zxid, txn: txn.encode() });
    }
    records
}

/// A disk with one log file for each of three epochs, and its tree.
fn three_epochs() -> (Disk, Tree) {
    three_epochs_on(Disk::new())
}

fn three_epochs_on(disk: Disk) -> (Disk, Tree) {
    let mut tree = Tree::new();
    for epoch in 1..=3 {
        disk.recover().expect("all is well");
        disk.run(epoch_of(epoch, &mut tree));
    }
    (disk, tree)
}

/// The tree after all transactions.
fn tree_of(recovered: &Recovered) -> Tree {
    let mut tree = recovered.tree.clone();
    for (_, entry) in &recovered.entries {
        tree.apply(&Txn::decode(entry.clone()).expect("recovery has checked that"));
    }
    tree
}

#[test]
fn each_run_writes_a_new_log_file_and_all_are_recovered() {
    let disk = Disk::new();
    let fresh = disk.recover().expect("an empty disk is fine");
    assert_eq!((fresh.accepted, fresh.current, fresh.snapshot), (Epoch(0), Epoch(0), Zxid::ZERO));
    disk.run(epochs().into_iter().chain(records(1..=5)));
    disk.run(records(6..=9));
    let found = disk.recover().expect("all is well");
    assert_eq!((found.accepted, found.current, found.snapshot), (Epoch(1), Epoch(1), Zxid::ZERO));
    let expected: Vec<_> = (1..=9).map(|n| (z(n), txn(z(n), 20))).collect();
    assert_eq!(found.entries, expected);
    let logs: Vec<_> = files::logs(&disk.dir()).expect("listed").into_iter().map(|(zxid, _)| zxid).collect();
    assert_eq!(logs, [z(1), z(6)]);
    assert_eq!(fs::metadata(disk.log(z(1))).expect("a log").len(), 16 + 4096, "Apache's size");
}

#[test]
fn a_new_log_file_begins_at_the_size_limit() {
    let disk = Disk::new();
    assert_eq!(disk.last(), Ok(Zxid::ZERO));
    let (deliver, said) = channel();
    let deliver = Arc::new(move |input| deliver.send(input).expect("the test listens"));
    let record = (OVERHEAD + txn(z(1), 20).len()) as u64;
    // Longer than the limit with the third.
    let settings = Settings { log_limit: 16 + 2 * record, ..disk.settings() };
    let storage = Storage::start(settings, deliver).expect("a thread");
    for (lsn, record) in (1..).map(Lsn).zip(epochs().into_iter().chain(records(1..=8))) {
        storage.store(vec![(lsn, record)]);
        // One by one, each with a sync of its own.
        assert_eq!(said.recv(), Ok(Input::Synced { upto: lsn }));
    }
    storage.stop();
    let logs: Vec<_> = files::logs(&disk.dir()).expect("listed").into_iter().map(|(zxid, _)| zxid).collect();
    assert_eq!(logs, [z(1), z(4), z(7)]);
    let found = disk.recover().expect("all is well");
    assert_eq!((last(&found), found.entries.len()), (z(8), 8));
    disk.compact(z(5)).expect("made");
    disk.run([Record::Truncate { to: z(6) }]);
    assert_eq!(disk.last(), Ok(z(6)));
}

#[test]
fn an_existing_file_is_never_overwritten() {
    let (disk, before, _) = three();
    let (storage, said) = disk.storage();
    storage.store(vec![(Lsn(1), Record::Txn { zxid: z(1), txn: txn(z(1), 20) })]);
    storage.store(vec![(Lsn(2), Record::CurrentEpoch(Epoch(9)))]);
    storage.stop();
    let said: Vec<_> = said.try_iter().collect();
    assert!(matches!(&said[..], [Input::StorageFailed { what }] if what.contains("log.100000001")), "{said:?}");
    assert_eq!(fs::read(disk.log(z(1))).expect("a log"), before);
    assert_eq!(disk.recover().expect("nothing happened").current, Epoch(1), "nothing after a failure is executed");
}

#[test]
fn a_log_truncated_at_any_byte_keeps_the_complete_records() {
    let (disk, file, places) = three();
    let end = places[3];
    for length in 0..=end {
        // Cut off, and zeroed as in a preallocated file.
        let mut zeroed = file.clone();
        zeroed[length..].fill(0);
        for (how, bytes) in [("cut", file[..length].to_vec()), ("zeroed", zeroed)] {
            disk.reset();
            fs::write(disk.log(z(1)), &bytes).expect("written");
            let whole = places.iter().filter(|at| **at <= length).count().saturating_sub(1) as u32;
            match disk.last() {
                Ok(last) => assert_eq!(last, if whole == 0 { Zxid::ZERO } else { z(whole) }, "{how} at {length}"),
                // Disks don't write half sectors, so this counts as damage.
                Err(why) => {
                    assert!(how == "zeroed" && why.contains("damaged at byte"), "{how} at {length}: {why}");
                    continue;
                }
            }
            // Syncs are slow, so further writes are only tested around record borders and at some bytes between them.
            if length % 16 == 0 || places.iter().any(|at| at.abs_diff(length) < 3) {
                disk.run(records(whole + 1..=whole + 2));
                assert_eq!(disk.last(), Ok(z(whole + 2)), "{how} at {length}, gone on with");
            }
        }
    }
}

#[test]
fn a_flipped_bit_is_detected() {
    let (disk, file, places) = three();
    for at in 0..places[3] {
        for bit in [0, 3, 7] {
            let mut bad = file.clone();
            bad[at] ^= 1 << bit;
            fs::write(disk.log(z(1)), &bad).expect("written");
            match disk.recover() {
                // The version means nothing.
                Ok(found) => {
                    assert!((4..8).contains(&at), "byte {at} bit {bit}: the file says that it was synced to its end");
                    assert_eq!(last(&found), z(3));
                }
                Err(why) => {
                    assert!(why.contains("log.100000001") && why.contains("byte"), "byte {at} bit {bit}: {why}");
                    assert_eq!(fs::read(disk.log(z(1))).expect("a log"), bad, "refused, so untouched");
                }
            }
        }
    }
}

#[test]
fn a_missing_log_file_is_detected() {
    let disk = Disk::new();
    disk.last().expect("fresh");
    disk.run(epochs().into_iter().chain(records(1..=2)));
    disk.run(records(3..=4));
    disk.run(records(5..=6));
    fs::remove_file(disk.log(z(3))).expect("removed");
    let why = disk.last().expect_err("a hole");
    assert!(why.contains("log.100000005") && why.contains("does not directly follow transaction 1:2"), "{why}");
}

#[test]
fn truncation_removes_later_transactions_from_all_files() {
    for (to, kept_logs) in [(9, vec![1, 4, 7]), (8, vec![1, 4, 7]), (6, vec![1, 4]), (5, vec![1, 4]), (1, vec![1])] {
        let disk = Disk::new();
        disk.last().expect("fresh");
        disk.run(epochs().into_iter().chain(records(1..=3)));
        disk.run(records(4..=6));
        disk.run(records(7..=9).into_iter().chain([Record::Truncate { to: z(to) }]));
        assert_eq!(disk.last(), Ok(z(to)));
        let logs: Vec<_> = files::logs(&disk.dir()).expect("listed").into_iter().map(|(f, _)| f.counter()).collect();
        assert_eq!(logs, kept_logs, "to {to}");
        // The next epoch's first transaction goes on from there.
        let next = Zxid::new(Epoch(2), 1);
        disk.run([Record::AcceptedEpoch(Epoch(2)), Record::Txn { zxid: next, txn: txn(next, 1) }]);
        assert_eq!(disk.last(), Ok(next));
    }
}

#[test]
fn a_leaders_state_replaces_all_data_also_after_an_interruption() {
    let mut tree = Tree::new();
    for n in 1..=4 {
        tree.apply(&Txn::decode(txn(Zxid::new(Epoch(2), n), 3)).expect("valid"));
    }
    let (zxid, body) = (tree.applied(), tree.write_body());
    let (disk, ..) = three();
    disk.run([Record::AcceptedEpoch(Epoch(2)), Record::Install { zxid, body: body.clone() }]);
    let found = disk.recover().expect("installed");
    assert_eq!((found.snapshot, found.tree.digest(), found.entries.len()), (zxid, tree.digest(), 0));
    let names: Vec<_> = files::data_files(&disk.dir()).expect("listed").into_iter().map(|(_, path)| path).collect();
    assert_eq!(names, [disk.dir().join("snapshot.200000004")], "the old log is gone");
    disk.run([Record::Txn { zxid: Zxid::new(Epoch(2), 5), txn: txn(Zxid::new(Epoch(2), 5), 1) }]);
    assert_eq!(disk.last(), Ok(Zxid::new(Epoch(2), 5)));

    let around = disk.folder.path().join("around");
    snapshots::write_around(&around, &body, Compression::None).expect("written");
    let file = fs::read(&around).expect("read");
    // Before the file has its final name it is ignored. After that, all other files are ignored.
    for (name, expected) in [("install.200000004.tmp", z(3)), ("install.200000004", zxid)] {
        for with_new_name in [false, true] {
            let (disk, ..) = three();
            disk.run([Record::AcceptedEpoch(Epoch(2))]);
            fs::write(disk.dir().join(name), &file).expect("written");
            if with_new_name && expected == zxid {
                fs::remove_file(disk.log(z(1))).expect("the crash came after the old log was removed");
            }
            assert_eq!(disk.last(), Ok(expected), "{name}");
            assert_eq!(disk.last(), Ok(expected), "{name}, again");
            assert!(!disk.dir().join(name).exists());
        }
    }
}

#[test]
fn a_start_removes_only_the_incomplete_files_of_a_server() {
    let (disk, ..) = three();
    let files =
        [("snapshot.3.tmp", false), ("snapshot.upload.tmp", false), ("snapshot.tmp", true), ("install.tmp", true)];
    for (name, _) in files {
        fs::write(disk.dir().join(name), "part").expect("written");
    }

    assert_eq!(disk.last(), Ok(z(3)));
    assert_eq!(files.map(|(name, _)| (name, disk.dir().join(name).exists())), files);
}

#[test]
fn a_damaged_record_matters_only_after_the_snapshot() {
    for (snapshot, opens) in [(1, false), (2, true), (3, true)] {
        let (disk, mut bytes, _) = three();
        disk.compact(z(snapshot)).expect("made");

        let second = txn(z(2), 20);
        let at = bytes.windows(second.len()).position(|part| part == second).expect("in the log");
        bytes[at + 40] ^= 1;
        fs::write(disk.log(z(1)), bytes).expect("written");
        assert_eq!(disk.last().ok(), opens.then_some(z(3)), "snapshot at {snapshot}");
    }
}

#[test]
fn only_the_end_of_a_long_log_is_kept_as_entries() {
    let disk = Disk::new();
    assert_eq!(disk.last(), Ok(Zxid::ZERO));
    disk.run(epochs().into_iter().chain(records(1..=10_300)));
    let found = disk.recover().expect("all is well");
    assert_eq!((found.tree.applied(), found.snapshot, last(&found)), (z(300), z(300), z(10_300)));
    assert_eq!(found.replayed, Volume { count: 300, bytes: 300 * txn(z(1), 20).len() });
    let mut whole = Tree::new();
    (1..=10_300).for_each(|n| drop(whole.apply(&Txn::decode(txn(z(n), 20)).expect("a transaction"))));
    assert_eq!(tree_of(&found).digest(), whole.digest());
    assert_eq!(snapshots::LastSnapshot::found(&disk.dir(), found.snapshot).get().0, Zxid::ZERO);
}

#[test]
fn a_snapshot_is_made_during_writes_and_a_new_log_file_begins() {
    let (disk, ..) = three();
    let (storage, said) = disk.storage();
    let mut lsn = (1..).map(Lsn);
    let mut number = |records: Vec<Record>| -> Vec<_> { lsn.by_ref().zip(records).collect() };
    storage.store(number(records(4..=6)));
    storage.snapshot(job(5));
    storage.store(number(records(7..=8)));
    let mut waiting = vec![Input::Compacted { upto: z(5) }, Input::Synced { upto: Lsn(5) }];
    while !waiting.is_empty() {
        let input = said.recv_timeout(Duration::from_secs(60)).expect("an answer");
        waiting.retain(|w| *w != input);
    }
    storage.stop();
    let found = disk.recover().expect("all is well");
    assert_eq!((found.snapshot, found.entries.len(), last(&found)), (z(5), 3, z(8)));
    let logs: Vec<_> = files::logs(&disk.dir()).expect("listed").into_iter().map(|(f, _)| f.counter()).collect();
    assert_eq!(logs, [1, 4, 7]);
}

#[test]
fn damaged_snapshots_are_skipped_if_the_log_reaches_back_far_enough() {
    let (disk, ..) = three();
    disk.compact(z(2)).expect("made");
    let path = disk.dir().join("snapshot.100000002");
    let good = fs::read(&path).expect("a snapshot");
    for at in 0..good.len() {
        let mut bad = good.clone();
        bad[at] ^= 4;
        fs::write(&path, &bad).expect("written");
        let found = disk.recover().expect("the older snapshot and the log hold everything");
        assert_eq!((found.snapshot, last(&found)), (Zxid::ZERO, z(3)), "byte {at}");
    }
    fs::write(&path, &good[..good.len() - 3]).expect("written");
    assert_eq!(disk.last(), Ok(z(3)));
    fs::write(disk.dir().join("snapshot.0"), "rotten").expect("written");
    let why = disk.last().expect_err("no snapshot is good");
    assert!(why.contains("can be used (2 tried)") && why.contains("snapshot.100000002"), "{why}");
    fs::remove_file(&path).and_then(|()| fs::remove_file(disk.dir().join("snapshot.0"))).expect("removed");
    let why = disk.last().expect_err("transactions over nothing");
    assert!(why.contains("no snapshot before the transactions in this log"), "{why}");
}

#[test]
fn a_log_ahead_of_the_accepted_epoch_is_refused() {
    let disk = Disk::new();
    disk.last().expect("fresh");
    disk.run([Record::AcceptedEpoch(Epoch(0)), Record::CurrentEpoch(Epoch(0))].into_iter().chain(records(1..=1)));
    let why = disk.last().expect_err("epoch 1 was never accepted");
    assert!(why.contains("ends with transaction 1:1, but acceptedEpoch is 0"), "{why}");
}

fn disk_with_eight_snapshots() -> Disk {
    let disk = Disk::new();
    disk.last().expect("fresh");
    disk.run(epochs());
    for n in 1..=8 {
        disk.run(records([n]));
        disk.compact(z(n)).expect("made");
    }
    disk
}

#[test]
fn purging_keeps_all_files_that_a_start_needs() {
    let disk = disk_with_eight_snapshots();
    for n in [7, 8] {
        fs::write(disk.dir().join(format!("snapshot.{:x}", z(n).0)), "torn").expect("written");
    }
    purge::purge(&disk.dir(), &disk.dir(), 3, None).expect("purged");
    let valid: Vec<_> = files::snapshots(&disk.dir()).expect("listed").into_iter().map(|(n, ..)| n.counter()).collect();
    assert_eq!(valid, [4, 5, 6, 7, 8], "torn ones do not count");
    let logs: Vec<_> = files::logs(&disk.dir()).expect("listed").into_iter().map(|(f, _)| f.counter()).collect();
    assert_eq!(logs, [4, 5, 6, 7, 8]);
    let found = disk.recover().expect("enough is left");
    assert_eq!((found.snapshot, last(&found)), (z(6), z(8)));
    assert!(!snapshots::seems_valid(&disk.dir().join("snapshot.100000008"), Compression::None));
}

#[test]
fn purging_keeps_the_log_that_a_learner_needs() {
    let disk = disk_with_eight_snapshots();
    let oldest_after_purge = |kept_log| {
        purge::purge(&disk.dir(), &disk.dir(), 3, kept_log).expect("purged");
        (files::snapshots(&disk.dir()).expect("listed")[0].0, files::logs(&disk.dir()).expect("listed")[0].0)
    };

    assert_eq!(oldest_after_purge(Some(z(3))), (z(6), z(3)));
    assert_eq!(oldest_after_purge(None), (z(6), z(6)));
}

#[test]
fn purging_keeps_a_good_snapshot_if_the_newest_are_damaged_inside() {
    let disk = disk_with_eight_snapshots();
    for n in 5..=8 {
        let path = disk.dir().join(format!("snapshot.{:x}", z(n).0));
        let mut bytes = fs::read(&path).expect("read");
        bytes[100] ^= 1;
        fs::write(path, bytes).expect("written");
    }

    purge::purge(&disk.dir(), &disk.dir(), 3, None).expect("purged");

    assert_eq!(files::snapshots(&disk.dir()).expect("listed")[0].0, z(4));
    assert_eq!(last(&disk.recover().expect("enough is left")), z(8));
}

#[test]
fn purging_removes_damaged_snapshots_once_a_newer_one_is_intact() {
    let flip: fn(&mut Vec<u8>) = |bytes| bytes[100] ^= 1;
    let cut: fn(&mut Vec<u8>) = |bytes| bytes.truncate(100);
    for damage in [flip, cut] {
        let disk = disk_with_eight_snapshots();
        for n in [5, 6] {
            let path = disk.dir().join(format!("snapshot.{:x}", z(n).0));
            let mut bytes = fs::read(&path).expect("read");
            damage(&mut bytes);
            fs::write(path, bytes).expect("written");
        }

        purge::purge(&disk.dir(), &disk.dir(), 3, None).expect("purged");

        let kept = files::snapshots(&disk.dir()).expect("listed").into_iter().map(|(zxid, ..)| zxid.counter());
        assert_eq!(Vec::from_iter(kept), [4, 7, 8]);
        assert_eq!(files::logs(&disk.dir()).expect("listed")[0].0, z(4));
    }
}

/// Files of Apache's server. Damaged ones are handled as by Apache's server or more safely.
mod apache {
    use super::*;

    fn vectors() -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../core/tests/vectors")
    }

    fn standalone() -> Disk {
        let disk = Disk::new();
        fs::create_dir_all(disk.dir()).expect("made");
        for (from, to) in [
            ("txnlog/standalone-log.1", "log.1"),
            ("txnlog/standalone-log.1e", "log.1e"),
            ("snapshot/standalone-snapshot.0", "snapshot.0"),
            ("snapshot/standalone-snapshot.1d", "snapshot.1d"),
        ] {
            fs::copy(vectors().join(from), disk.dir().join(to)).expect("copied");
        }
        disk
    }

    #[test]
    fn the_data_of_a_standalone_server_is_loaded() {
        let found = standalone().recover().expect("all is well");
        assert_eq!((found.snapshot, last(&found)), (Zxid(0x1d), Zxid(0x1f)));
        assert_eq!((found.accepted, found.current), (Epoch(0), Epoch(0)));
        let whole = tree_of(&found);
        assert!(whole.exists("/after"));
        // The older snapshot and the whole log result in the same tree.
        let disk = standalone();
        fs::remove_file(disk.dir().join("snapshot.1d")).expect("removed");
        let found = disk.recover().expect("all is well");
        assert_eq!((found.snapshot, last(&found), tree_of(&found).digest()), (Zxid(0), Zxid(0x1f), whole.digest()));
    }

    #[test]
    fn damaged_logs_are_recovered_or_refused() {
        // The start of the two records of log.1e, 0x1e and 0x1f, and its length.
        let log = fs::read(vectors().join("txnlog/standalone-log.1e")).expect("a log");
        let first = 16;
        let second = first + 13 + u32::from_be_bytes(log[24..28].try_into().expect("four bytes")) as usize;
        let length = second + 13 + u32::from_be_bytes(log[second + 8..second + 12].try_into().expect("four")) as usize;
        type Damage = Box<dyn Fn(&mut Vec<u8>)>;
        let set = |at: usize, bytes: &'static [u8]| -> Damage {
            Box::new(move |log| log[at..at + bytes.len()].copy_from_slice(bytes))
        };
        let cut = |at: usize| -> Damage { Box::new(move |log| log.truncate(at)) };
        let cases: Vec<(&str, Damage, Result<i64, &str>)> = vec![
            ("unchanged", Box::new(|_| {}), Ok(0x1f)),
            ("flipped bit", Box::new(move |log| log[second + 20] ^= 1), Err("checksum")),
            ("cut in the entry", cut(length - 5), Ok(0x1e)),
            ("cut in the head", cut(second + 7), Ok(0x1e)),
            ("end mark wrong, last", set(length - 1, b"X"), Err("end mark")),
            ("end mark wrong, not last", set(second - 1, b"X"), Err("followed by the valid transaction 0:31")),
            ("length -16", set(second + 8, &[0xff, 0xff, 0xff, 0xf0]), Err("length -16")),
            ("length 0x7ffffff0", set(second + 8, &[0x7f, 0xff, 0xff, 0xf0]), Err("length 2147483632")),
            ("zeroed head, not last", set(first, &[0; 12]), Err("followed by the valid transaction 0:31")),
            ("0 bytes", cut(0), Ok(0x1d)),
            ("8 bytes", cut(8), Ok(0x1d)),
            ("header only", cut(16), Ok(0x1d)),
            ("magic", set(0, b"XXXX"), Err("header")),
            ("version and dbid", set(4, &[0, 0, 0, 99, 0, 0, 0, 0, 0, 0, 0, 5]), Ok(0x1f)),
        ];
        for (name, damage, expected) in cases {
            let disk = standalone();
            let mut bad = log.clone();
            damage(&mut bad);
            fs::write(disk.dir().join("log.1e"), bad).expect("written");
            match (disk.last(), expected) {
                (Ok(last), Ok(expected)) => {
                    assert_eq!(last, Zxid(expected), "{name}");
                    // Further writes never change the old file.
                    let next = Zxid(expected + 1);
                    disk.run([Record::Txn { zxid: next, txn: txn(next, 9) }]);
                    assert_eq!(disk.last(), Ok(next), "{name}, gone on with");
                }
                (Err(why), Err(expected)) => assert!(why.contains("log.1e") && why.contains(expected), "{name}: {why}"),
                (got, expected) => panic!("{name}: {got:?}, expected {expected:?}"),
            }
        }
    }

    #[test]
    fn recovery_skips_unusable_snapshots() {
        let snapshot = fs::read(vectors().join("snapshot/standalone-snapshot.1d")).expect("a snapshot");
        for (name, bytes, base) in [
            ("three bytes short", snapshot[..snapshot.len() - 3].to_vec(), 0),
            (
                "a flipped bit",
                {
                    let mut s = snapshot.clone();
                    s[200] ^= 1;
                    s
                },
                0,
            ),
            ("without digest", snapshot[..snapshot.len() - 33].to_vec(), 0x1d),
        ] {
            let disk = standalone();
            fs::write(disk.dir().join("snapshot.1d"), bytes).expect("written");
            let found = disk.recover().expect(name);
            assert_eq!((found.snapshot, last(&found)), (Zxid(base), Zxid(0x1f)), "{name}");
        }
    }

    #[test]
    fn compressed_snapshots_are_loaded() {
        for (file, name) in [
            ("gz-snapshot.1d.gz", "snapshot.1d.gz"),
            ("snappy-snapshot.1d.snappy", "snapshot.1d.snappy"),
            ("snappy-multiblock-snapshot.5.snappy", "snapshot.5.snappy"),
        ] {
            let disk = Disk::new();
            fs::create_dir_all(disk.dir()).expect("made");
            let bytes = fs::read(vectors().join("snapshot").join(file)).expect("a snapshot");
            fs::write(disk.dir().join(name), &bytes).expect("written");
            let found = disk.recover().expect(file);
            assert!(found.tree.len() > 4 && found.snapshot > Zxid::ZERO, "{file}");
            for cut in [9, 17, bytes.len() / 2, bytes.len() - 1] {
                fs::write(disk.dir().join(name), &bytes[..cut]).expect("written");
                assert!(disk.last().expect_err("cut").contains("can be used (1 tried)"), "{file} cut at {cut}");
            }
        }
    }

    #[test]
    fn the_data_of_an_ensemble_member_is_loaded() {
        for (log, snapshot, last_zxid) in [
            ("trunc-after-log.300000001", "trunc-sync-snapshot.300000003", 0x3_0000_0003),
            ("sessions-log.100000001", "sessions-snapshot.10000000f", 0x1_0000_0010),
        ] {
            let disk = Disk::new();
            fs::create_dir_all(disk.dir()).expect("made");
            for (folder, file) in [("txnlog", log), ("snapshot", snapshot)] {
                let name = file.rsplit('-').next().expect("the real name is at the end");
                fs::copy(vectors().join(folder).join(file), disk.dir().join(name)).expect("copied");
            }
            let found = disk.recover().expect(log);
            let epoch = Zxid(last_zxid).epoch();
            assert_eq!((last(&found), found.accepted, found.current), (Zxid(last_zxid), epoch, epoch));
        }
    }
}
