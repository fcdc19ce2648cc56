//! The storage thread executes the core's storage effects in order. One sync covers what is queued, up to a
//! [limit](crate::store::thread::batch_limit).

pub(crate) mod backlog;
mod batch_limit;
pub(crate) mod disk_check;
pub(crate) mod request;
pub(crate) mod settings;
pub(crate) mod snapshot_thread;
mod write_rate;

use crate::platform::file::{SyncExt as _, open_to_sync};
use crate::store::epochs;
use crate::store::kept::OldData;
use crate::store::log::LogWriter;
use crate::store::manifest::keeper::ManifestKeeper;
use crate::store::output::full_disk::RoomWait;
use crate::store::replace::install;
use crate::store::replace::truncate::truncate;
use crate::store::thread::backlog::{DiskBacklog, txn_bytes, weight};
use crate::store::thread::batch_limit::BatchLimit;
use crate::store::thread::settings::{Deliver, Settings};
use crate::store::thread::snapshot_thread::{SnapshotJob, SnapshotThread};
use crate::support::files::{self, FileError};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use tracing::{error, info};
use zebu_protocol::config::Membership;
use zebu_protocol::effect::Record;
use zebu_protocol::id::{Epoch, Lsn, Zxid};
use zebu_protocol::input::Input;
use zebu_protocol::recovery::manifest::{FilesState, RecordedEpoch, Required};
use zebu_protocol::tree::preload::prefetch;

/// After this long without a write, the log file is sealed.
const IDLE_BEFORE_SEAL: Duration = Duration::from_secs(1);

/// Storage effects of the core, in order.
pub type Records = Vec<(Lsn, Record)>;

/// A task for the storage thread.
enum StoreWork {
    /// Effects, and when they were queued.
    Records(Records, Instant),
    Snapshot(Box<SnapshotJob>),
    /// What is known about the data that the next truncation or state with this zxid replaces.
    Replacing(Zxid, OldData),
    Restore {
        file: PathBuf,
        zxid: Zxid,
        accepted: Epoch,
        finished: Sender<()>,
    },
    Stop,
}

/// A handle to the storage thread.
pub struct Storage {
    work: Sender<StoreWork>,
    /// The number of tasks that the thread has not begun.
    waiting: Arc<AtomicU64>,
    backlog: Arc<DiskBacklog>,
    room: RoomWait,
    manifest: Arc<ManifestKeeper>,
    /// The storage thread, and the one that writes the manifest.
    threads: [JoinHandle<()>; 2],
}

impl Storage {
    /// Starts the thread.
    pub fn start(settings: Settings, deliver: Arc<Deliver>) -> std::io::Result<Storage> {
        let (work, queue) = channel();
        let waiting = Arc::new(AtomicU64::new(0));
        let backlog = settings.backlog.clone();
        let room = RoomWait::patient();
        let manifest = settings.manifest.clone();

        let stopper = ManifestStopper(manifest.clone());
        let keeper = manifest.clone();
        let writer = std::thread::Builder::new().name("zebu-manifest".into()).spawn(move || keeper.keep_writing())?;

        let executor = Executor::new(settings, deliver.clone(), waiting.clone(), room.clone());
        let storage = std::thread::Builder::new().name("zebu-storage".into()).spawn(move || {
            let _guards = (PanicGuard(deliver), stopper);
            executor.run(&queue);
        })?;
        Ok(Storage { work, waiting, backlog, room, manifest, threads: [storage, writer] })
    }

    fn queue(&self, work: StoreWork) {
        self.waiting.fetch_add(1, Relaxed);
        // If the thread has failed, it has reported that.
        let _ = self.work.send(work);
    }

    /// Queues effects.
    pub fn store(&self, records: Records) {
        if !records.is_empty() {
            let now = Instant::now();
            self.backlog.add(records.iter().map(|(_, record)| weight(record)).sum(), now);
            self.queue(StoreWork::Records(records, now));
        }
    }

    /// Says what is known about the old data, before a truncation or a leader's state with this zxid is queued.
    pub fn announce_replacement(&self, zxid: Zxid, old: OldData) {
        self.queue(StoreWork::Replacing(zxid, old));
    }

    /// Has a snapshot written, as soon as the effects before it are durable.
    pub fn snapshot(&self, job: SnapshotJob) {
        self.queue(StoreWork::Snapshot(Box::new(job)));
    }

    /// Replaces all data by the snapshot `file` after the queued tasks, and waits until that is durable. Nothing is
    /// reported about earlier tasks afterwards. False if the thread has failed, which it reports itself.
    pub fn restore(&self, file: PathBuf, zxid: Zxid, accepted: Epoch) -> bool {
        let (finished, result) = channel();
        self.queue(StoreWork::Restore { file, zxid, accepted, finished });
        result.recv().is_ok()
    }

    /// Finishes the queued tasks, as far as the disk has room for them, and ends the threads.
    pub fn stop(self) {
        self.room.give_up();
        self.queue(StoreWork::Stop);
        for thread in self.threads {
            // A panic there has already been logged.
            let _ = thread.join();
        }

        if let Err(failure) = self.manifest.write_last() {
            let floor = self.manifest.read(|manifest| manifest.required.as_ref().map(Required::floor));
            error!(
                "{failure}. The log was synced up to {:#x}. Before you start this server again, check that `zebu data \
                 verify` reports this zxid or a later one",
                floor.unwrap_or(Zxid::ZERO).0
            );
        }
    }
}

/// Ends the thread of the manifest together with the storage thread.
struct ManifestStopper(Arc<ManifestKeeper>);

impl Drop for ManifestStopper {
    fn drop(&mut self) {
        self.0.stop_writing();
    }
}

/// Reports a storage failure if the thread panics, so that the server stops.
struct PanicGuard(Arc<Deliver>);

impl Drop for PanicGuard {
    fn drop(&mut self) {
        if std::thread::panicking() {
            (self.0)(Input::StorageFailed { what: "the storage thread panicked, see above".into() });
        }
    }
}

/// The state of the storage thread.
struct Executor {
    log: LogWriter,
    settings: Settings,
    snapshot: Option<SnapshotThread>,
    deliver: Arc<Deliver>,
    waiting: Arc<AtomicU64>,
    limit: BatchLimit,
    replacing: Option<(Zxid, OldData)>,
    /// With `forceSync=no`, the end of the log, if this run has appended to it.
    unsynced_end: Option<Zxid>,
    room: RoomWait,
}

impl Executor {
    fn new(settings: Settings, deliver: Arc<Deliver>, waiting: Arc<AtomicU64>, room: RoomWait) -> Executor {
        let Settings { manifest, pre_alloc, log_limit, force_sync, fsync_warning, .. } = &settings;
        let log = LogWriter::new(&manifest.folders().logs, *pre_alloc, *log_limit, *force_sync, *fsync_warning)
            .waiting_for(room.clone())
            .recording_in(manifest.clone());
        let limit = BatchLimit::new(settings.backlog.sync_time());
        Executor { log, settings, snapshot: None, deliver, waiting, limit, replacing: None, unsynced_end: None, room }
    }

    /// Executes tasks until the thread is stopped, or until the first failure.
    fn run(mut self, queue: &Receiver<StoreWork>) {
        if let Err(failure) = self.serve(queue) {
            self.log.abandon();
            (self.deliver)(Input::StorageFailed { what: format!("{failure} ({})", failure.advice()) });
        }
    }

    fn serve(&mut self, queue: &Receiver<StoreWork>) -> Result<(), FileError> {
        self.settings.check.list_logs()?;
        self.settings.check.list_member_files();
        loop {
            match queue.recv_timeout(IDLE_BEFORE_SEAL) {
                Ok(first) => {
                    if !self.execute_tasks(std::iter::once(first).chain(queue.try_iter()))? {
                        return Ok(());
                    }
                }
                Err(RecvTimeoutError::Timeout) if self.log.wants_seal() => self.log.seal()?,
                Err(RecvTimeoutError::Timeout) => {}
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
            }
        }
    }

    /// Executes the tasks in as few batches as possible. Returns `Ok(false)` if the thread should end.
    fn execute_tasks(&mut self, tasks: impl Iterator<Item = StoreWork>) -> Result<bool, FileError> {
        let mut batch = Batch::begin();
        for work in tasks {
            let waiting = self.waiting.fetch_sub(1, Relaxed);
            match work {
                StoreWork::Records(records, queued) => {
                    batch.tasks.push((waiting, queued, Instant::now()));
                    self.execute_records(records, &mut batch)?;
                }
                StoreWork::Snapshot(job) => self.start_snapshot(*job)?,
                StoreWork::Replacing(zxid, old) => self.replacing = Some((zxid, old)),
                StoreWork::Restore { file, zxid, accepted, finished } => {
                    self.restore(&file, zxid, accepted)?;
                    batch.last = None;
                    // If nobody waits, the server is ending.
                    let _ = finished.send(());
                }
                StoreWork::Stop => {
                    self.sync(&batch)?;
                    self.log.roll()?;
                    self.sync_unsynced_logs()?;
                    return Ok(false);
                }
            }
        }

        self.sync(&batch)?;
        Ok(true)
    }

    /// Adds records to the batch, and begins another one whenever it is full.
    fn execute_records(&mut self, records: Records, batch: &mut Batch) -> Result<(), FileError> {
        let mut records = records.into_iter();
        while let Some((lsn, record)) = records.next() {
            if let Some((_, Record::Txn { txn, .. })) = records.as_slice().get(1) {
                prefetch(txn);
            }
            batch.add(lsn, &record);
            self.execute(record)?;

            if self.limit.is_reached(batch.bytes, batch.begun) {
                self.sync(batch)?;
                *batch = Batch::begin();
            }
        }
        Ok(())
    }

    /// Ends a batch with one sync and one report.
    fn sync(&mut self, batch: &Batch) -> Result<(), FileError> {
        let flushing = Instant::now();
        let synced = self.log.sync()?;
        let ended = Instant::now();
        if let Some(upto) = batch.last {
            self.settings.check.on_sync(ended, ended - batch.begun, self.log.open_file());
            (self.deliver)(Input::Synced { upto });
        }
        self.settings.backlog.remove(batch.weight, ended);

        if batch.bytes > 0 {
            self.limit.adapt(batch.bytes, ended - batch.begun);
        }
        batch.record(flushing, synced, &self.settings);
        Ok(())
    }

    #[warn(clippy::wildcard_enum_match_arm)]
    fn execute(&mut self, record: Record) -> Result<(), FileError> {
        let changes_data = !matches!(record, Record::Membership(_));
        if changes_data {
            self.begin_repair()?;
        }

        match record {
            Record::Txn { zxid, txn } => {
                if !self.settings.force_sync {
                    self.unsynced_end = Some(zxid);
                }
                self.log.append(zxid, &txn)
            }
            Record::Truncate { to } => {
                let old = self.take_old_data(to);
                self.end_log()?;
                truncate(&self.settings.manifest, to, old)?;
                self.settings.check.list_logs()
            }
            Record::AcceptedEpoch(epoch) => self.write_accepted(epoch),
            Record::CurrentEpoch(epoch) => {
                let written = self.write_epoch(epochs::CURRENT, epoch)?;
                self.settings.manifest.add(|manifest| manifest.current = Some(written));
                // No server acknowledges anything before this epoch is reported as durable. If the mark went first, a
                // crash in between would leave a founder without either.
                self.settings.manifest.folders().new_mark().remove()
            }
            Record::DiskIntact => {
                self.log.sync()?;
                self.end_repair()
            }
            Record::Membership(members) => self.write_members(&members),
            Record::Install { zxid, body } => {
                info!("replacing all data with the leader's state at {zxid}");
                self.snapshot = None;
                self.end_log()?;
                let old = self.take_old_data(zxid);
                let Settings { manifest, compression, .. } = &self.settings;
                let dir = &manifest.folders().snapshots;
                let state = self.room.retry(|| install::write_state(dir, zxid, &body, *compression))?;
                install::install(manifest, state, old)?;
                self.settings.check.list_logs()
            }
            _ => unreachable!("clippy refuses a variant without an arm"),
        }
    }

    fn begin_repair(&mut self) -> Result<(), FileError> {
        let Some(repair) = &self.settings.repair else { return Ok(()) };
        self.room.retry(|| repair.begin(&self.settings.manifest))?;
        self.settings.repair = None;
        self.settings.check.forget_member_files();
        Ok(())
    }

    fn end_repair(&self) -> Result<(), FileError> {
        let manifest = &self.settings.manifest;
        if manifest.read(|manifest| manifest.state == FilesState::Normal) {
            return Ok(());
        }
        self.room.retry(|| manifest.commit(|manifest| manifest.state = FilesState::Normal))
    }

    /// Closes the log, before its end is removed or replaced.
    fn end_log(&mut self) -> Result<(), FileError> {
        self.unsynced_end = None;
        self.log.roll()
    }

    /// With `forceSync=no`, a stop is the only time at which the floor can rise.
    fn sync_unsynced_logs(&mut self) -> Result<(), FileError> {
        let Some(end) = self.unsynced_end.take() else { return Ok(()) };
        let manifest = &self.settings.manifest;
        let floor = manifest.read(|manifest| manifest.required.as_ref().map(Required::floor));

        let logs =
            files::if_present(&manifest.folders().logs, |dir| files::logs_after(dir, floor.unwrap_or(Zxid::ZERO)))?;
        for (_, path) in logs {
            match open_to_sync(&path).and_then(|file| file.fsync()) {
                // It was purged meanwhile, so a snapshot has its transactions.
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
                result => result.map_err(FileError::new("can't sync", &path))?,
            }
        }
        manifest.list(end);
        Ok(())
    }

    fn take_old_data(&mut self, zxid: Zxid) -> OldData {
        self.replacing.take().filter(|(announced, _)| *announced == zxid).map_or(OldData::Unknown, |(_, old)| old)
    }

    fn write_members(&mut self, members: &Membership) -> Result<(), FileError> {
        let Some(store) = &mut self.settings.membership else { return Ok(()) };

        // No further record is durable yet, but without a report a slow disk would be taken for a hung one.
        let report_progress = || {
            (self.deliver)(Input::Synced { upto: Lsn(0) });
            self.settings.backlog.remove(0, Instant::now());
        };
        let missed = store.write(members, &report_progress);
        if self.settings.manifest.read(|manifest| manifest.members == missed) {
            return Ok(());
        }

        self.begin_repair()?;
        self.room.retry(|| self.settings.manifest.commit(|manifest| manifest.members.clone_from(&missed)))
    }

    fn restore(&mut self, file: &Path, zxid: Zxid, accepted: Epoch) -> Result<(), FileError> {
        self.snapshot = None;
        // First, so that no crash leaves znodes whose zxids are above those of the next epoch.
        self.write_accepted(accepted)?;
        self.end_log()?;
        install::install_file(&self.settings.manifest, zxid, file)?;
        self.settings.check.list_logs()
    }

    fn write_accepted(&mut self, epoch: Epoch) -> Result<(), FileError> {
        let written = self.write_epoch(epochs::ACCEPTED, epoch)?;
        self.settings.manifest.add(|manifest| manifest.accepted = Some(written));
        Ok(())
    }

    /// Writes an epoch file. The log before it is synced first. The election needn't wait for the manifest: until that
    /// has the epoch too, a start takes the file for another program's.
    fn write_epoch(&mut self, name: &'static str, epoch: Epoch) -> Result<RecordedEpoch, FileError> {
        let _ = self.log.sync()?;
        let written = self.room.retry(|| epochs::write(&self.settings.manifest.folders().snapshots, name, epoch))?;
        self.settings.check.list_member_files();
        Ok(written)
    }

    /// A start takes a snapshot for a part of the history, so the log up to it is synced first.
    fn start_snapshot(&mut self, job: SnapshotJob) -> Result<(), FileError> {
        self.log.roll()?;
        self.snapshot = Some(SnapshotThread::start(job, &self.settings, self.deliver.clone()));
        Ok(())
    }
}

/// The records that share one sync.
#[derive(Debug)]
struct Batch {
    begun: Instant,
    /// The record to report as synced.
    last: Option<Lsn>,
    records: u64,
    /// The size of the transactions.
    bytes: usize,
    /// Its part of the backlog.
    weight: usize,
    /// For each task that began in it: how many were queued when it was taken, when it was queued, and when taken.
    tasks: Vec<(u64, Instant, Instant)>,
}

impl Batch {
    fn begin() -> Batch {
        Batch { begun: Instant::now(), last: None, records: 0, bytes: 0, weight: 0, tasks: Vec::new() }
    }

    fn add(&mut self, lsn: Lsn, record: &Record) {
        self.last = Some(lsn);
        self.records += 1;
        self.bytes += txn_bytes(record);
        self.weight += weight(record);
    }

    /// Updates the metrics. This is done after the sync, when no client waits.
    fn record(&self, flushing: Instant, synced: Option<Duration>, settings: &Settings) {
        if self.records == 0 && synced.is_none() {
            return;
        }
        let now = Instant::now();
        let mut group = settings.metrics.disk.lock();
        group.sync_processor_request_queued += self.records;
        group.sync_processor_batch_size.add(self.records);
        group.sync_processor_queue_flush_time_ms.took(now - flushing);
        if let Some(took) = synced {
            group.fsynctime.took(took);
            group.fsync_threshold_exceed_count += u64::from(took > settings.fsync_warning);
        }
        for &(waiting, queued, taken) in &self.tasks {
            group.sync_process_time.took(now - taken);
            group.sync_processor_queue_size.add(waiting);
            group.sync_processor_queue_time_ms.took(taken - queued);
            group.sync_processor_queue_and_flush_time_ms.took(now - queued);
        }
    }
}
