//! Inline syncs and the storage thread share one log.

use super::{Disk, epochs, records, txn, z};
use crate::files::ReadAhead;
use crate::store::log::source;
use crate::store::thread::{InlineSync, Records, Settings, Storage};
use std::fs;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;
use zebu_core::effect::Record;
use zebu_core::id::{Lsn, Zxid};
use zebu_core::input::Input;

fn lsn(counter: u32) -> Lsn {
    Lsn(counter.into())
}

fn one(counter: u32) -> Records {
    [lsn(counter)].into_iter().zip(records([counter])).collect()
}

/// Without `forceSync`, every disk is fast enough.
fn start(disk: &Disk, force_sync: bool) -> (Storage, Receiver<Input>) {
    assert_eq!(disk.last(), Ok(Zxid::ZERO));
    disk.run(epochs());
    let (deliver, said) = channel();
    let deliver = Arc::new(move |input| deliver.send(input).expect("the test listens"));
    (Storage::start(Settings { force_sync, ..disk.settings() }, deliver).expect("a thread"), said)
}

/// Stores transactions from `first` on, until one is inline. Returns that one before it runs.
fn next_inline<'a>(storage: &'a Storage, said: &Receiver<Input>, first: u32) -> (u32, InlineSync<'a>) {
    for counter in first..first + 5000 {
        if let Some(sync) = storage.store_or_inline(one(counter)) {
            return (counter, sync);
        }
        assert_eq!(said.recv(), Ok(Input::Synced { upto: lsn(counter) }));
        std::thread::sleep(Duration::from_millis(1));
    }
    panic!("no sync was inline");
}

#[test]
fn records_and_reports_keep_their_order() {
    let disk = Disk::new();
    let (storage, said) = start(&disk, false);
    let (first, sync) = next_inline(&storage, &said, 1);
    assert!(storage.store_or_inline(one(first + 1)).is_none());
    assert!(said.recv_timeout(Duration::from_millis(50)).is_err(), "the storage thread waits");
    sync.run();
    let last = first + 1001;
    for counter in (first + 2..last).step_by(2) {
        storage.store(one(counter));
        storage.store_or_inline(one(counter + 1)).into_iter().for_each(InlineSync::run);
    }
    storage.stop();
    let upto = |input| if let Input::Synced { upto } = input { upto } else { panic!("{input:?}") };
    let synced: Vec<_> = said.try_iter().map(upto).collect();
    assert!(synced.is_sorted() && synced.starts_with(&[lsn(first)]) && synced.ends_with(&[lsn(last)]), "{synced:?}");
    let expected: Vec<_> = (1..=last).map(|counter| (z(counter), txn(z(counter), 20))).collect();
    assert_eq!(disk.recover().expect("valid").entries, expected);
}

#[test]
fn a_long_queue_is_synced_in_parts() {
    let disk = Disk::new();
    let (storage, said) = start(&disk, false);
    let large = |counter| (lsn(counter), Record::Txn { zxid: z(counter), txn: txn(z(counter), 512 << 10) });
    storage.store((1..=20).map(large).collect());
    storage.stop();

    let upto = |input| if let Input::Synced { upto } = input { upto.0 } else { panic!("{input:?}") };
    let synced: Vec<_> = [0].into_iter().chain(said.try_iter().map(upto)).collect();
    assert!(synced.ends_with(&[20]) && synced.windows(2).all(|pair| pair[1] - pair[0] <= 8), "{synced:?}");
}

#[test]
fn nothing_is_written_after_a_failed_inline_sync() {
    let disk = Disk::new();
    let (storage, said) = start(&disk, false);
    let mut next = 1;
    // After a snapshot, the next transaction begins a new file. That can be made to fail.
    let sync = loop {
        let (last, sync) = next_inline(&storage, &said, next);
        sync.run();
        storage.compact(z(last));
        let reports: Vec<_> = said.iter().take(2).collect();
        assert_eq!(reports, [Input::Synced { upto: lsn(last) }, Input::Compacted { upto: z(last) }]);
        std::thread::sleep(Duration::from_millis(50));
        next = last + 2;
        match storage.store_or_inline(one(last + 1)) {
            Some(sync) => break sync,
            None => assert_eq!(said.recv(), Ok(Input::Synced { upto: lsn(last + 1) })),
        }
        assert!(next < 5000, "no sync was inline after a snapshot");
    };
    fs::create_dir(disk.log(z(next - 1))).expect("created");
    sync.run();
    storage.store_or_inline(one(next)).into_iter().for_each(InlineSync::run);
    storage.store(one(next + 1));
    storage.stop();
    let said: Vec<_> = said.try_iter().collect();
    assert!(matches!(&said[..], [Input::StorageFailed { what }] if what.contains("can't create")), "{said:?}");
    assert!(!disk.log(z(next)).exists() && !disk.log(z(next + 1)).exists());
}

#[test]
fn the_log_is_sealed_after_an_inline_sync() {
    // In memory, syncs are fast enough too.
    let disk = Disk { folder: tempfile::tempdir_in("/dev/shm").expect("a folder") };
    let (storage, said) = start(&disk, true);
    let is_sealed = |_| {
        std::thread::sleep(Duration::from_millis(50));
        let mut scanner = source::scan(&disk.log(z(1)), ReadAhead::On).expect("read");
        while scanner.next_record().expect("read").is_some() {}
        scanner.synced() == Some(scanner.end().expect("the end").at())
    };
    let mut next = 1;
    // The second time, the storage thread has begun to wait while the log was sealed.
    for _ in 0..2 {
        let (last, sync) = next_inline(&storage, &said, next);
        sync.run();
        assert_eq!(said.recv(), Ok(Input::Synced { upto: lsn(last) }));
        assert!((0..600).any(is_sealed));
        next = last + 1;
    }
    storage.stop();
}
