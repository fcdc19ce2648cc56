//! The storage thread executes the core's storage effects in order. One sync covers everything that is queued.

use super::compactor::{Compactor, RetryPauses};
use super::log::LogWriter;
use super::snapshot_builder::{Budget, SnapshotJob};
use super::snapshots::seems_valid;
use super::{damage_marker, epochs, install};
use crate::config_file::MembershipFiles;
use crate::files::{self, FileError};
use crate::metrics::Metrics;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use tracing::{error, info};
use zebu_core::disk::names::Compression;
use zebu_core::effect::Record;
use zebu_core::id::{Epoch, Lsn, Zxid};
use zebu_core::input::Input;
use zebu_core::tree::preload::prefetch;

/// After this long without a write, the log file is sealed.
const IDLE_BEFORE_SEAL: Duration = Duration::from_secs(1);

/// The settings of the storage thread.
#[derive(Clone, Debug)]
pub struct Settings {
    /// `<dataDir>/version-2`.
    pub snapshot_dir: PathBuf,
    /// `<dataLogDir>/version-2`.
    pub log_dir: PathBuf,
    /// How snapshots are compressed.
    pub compression: Compression,
    /// This program's file, to make snapshots in a child process. Without it a thread makes them.
    pub program: Option<PathBuf>,
    /// `preAllocSize` in bytes; 0 to disable preallocation.
    pub pre_alloc: u64,
    /// `txnLogSizeLimitInKb` in bytes; 0 for no limit.
    pub log_limit: u64,
    /// Whether writes are synced (`forceSync`).
    pub force_sync: bool,
    /// Slower syncs are logged.
    pub fsync_warning: Duration,
    /// The server's metrics.
    pub metrics: Arc<Metrics>,
    /// The files with the list of members, if reconfiguration is enabled.
    pub membership: Option<MembershipFiles>,
}

/// Receives the results of the storage thread.
pub type Deliver = dyn Fn(Input) + Send + Sync;

/// A task for the storage thread.
enum Work {
    /// Effects, and when they were queued.
    Records(Vec<(Lsn, Record)>, Instant),
    Compact(Zxid),
    Restore {
        file: PathBuf,
        zxid: Zxid,
        accepted: Epoch,
        finished: Sender<()>,
    },
    Stop,
}

/// A handle to the storage thread.
#[derive(Debug)]
pub struct Storage {
    work: Sender<Work>,
    /// The number of queued `Records`.
    waiting: Arc<AtomicU64>,
    thread: Option<JoinHandle<()>>,
}

impl Storage {
    /// Starts the thread.
    pub fn start(settings: Settings, deliver: Arc<Deliver>) -> std::io::Result<Storage> {
        let (work, queue) = channel();
        let waiting = Arc::new(AtomicU64::new(0));
        let queued = waiting.clone();
        let thread = std::thread::Builder::new().name("zebu-storage".into()).spawn(move || {
            let _guard = PanicGuard(deliver.clone());
            let Settings { log_dir, pre_alloc, log_limit, force_sync, fsync_warning, .. } = &settings;
            let log = LogWriter::new(log_dir, *pre_alloc, *log_limit, *force_sync, *fsync_warning);
            Executor { log, settings, compactor: None, deliver, waiting: queued }.run(&queue);
        })?;
        Ok(Storage { work, waiting, thread: Some(thread) })
    }

    /// Queues effects.
    pub fn store(&self, records: Vec<(Lsn, Record)>) {
        self.waiting.fetch_add(1, Relaxed);
        // If the thread has failed, it has reported that.
        let _ = self.work.send(Work::Records(records, Instant::now()));
    }

    /// Requests a snapshot of everything up to `upto`.
    pub fn compact(&self, upto: Zxid) {
        let _ = self.work.send(Work::Compact(upto));
    }

    /// Replaces all data by the snapshot `file` after the queued tasks, and waits until that is durable. Nothing is
    /// reported about earlier tasks afterwards. False if the thread has failed, which it reports itself.
    pub fn restore(&self, file: PathBuf, zxid: Zxid, accepted: Epoch) -> bool {
        let (finished, result) = channel();
        self.work.send(Work::Restore { file, zxid, accepted, finished }).is_ok() && result.recv().is_ok()
    }

    /// Finishes the queued tasks and ends the thread.
    pub fn stop(mut self) {
        let _ = self.work.send(Work::Stop);
        if let Some(thread) = self.thread.take() {
            // A panic there has already been logged.
            let _ = thread.join();
        }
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
    compactor: Option<Compactor>,
    deliver: Arc<Deliver>,
    waiting: Arc<AtomicU64>,
}

impl Executor {
    fn run(mut self, queue: &Receiver<Work>) {
        loop {
            let done = match self.wait(queue) {
                Ok(Some(first)) => self.batch(first, queue),
                Ok(None) => Ok(false),
                Err(failure) => Err(failure),
            };
            match done {
                Ok(true) => {}
                Ok(false) => break,
                Err(failure) => {
                    let what = format!("{failure} ({})", failure.advice());
                    (self.deliver)(Input::StorageFailed { what });
                    // Nothing that is queued after a failure may be executed.
                    break;
                }
            }
        }
        if let Some(compactor) = self.compactor.take() {
            compactor.cancel();
        }
    }

    /// Waits for a task; `None` if the server has ended.
    fn wait(&mut self, queue: &Receiver<Work>) -> Result<Option<Work>, FileError> {
        if self.log.wants_seal() {
            match queue.recv_timeout(IDLE_BEFORE_SEAL) {
                Ok(work) => return Ok(Some(work)),
                Err(RecvTimeoutError::Disconnected) => return Ok(None),
                Err(RecvTimeoutError::Timeout) => self.log.seal(),
            }
        }
        Ok(queue.recv().ok())
    }

    /// Executes everything that is queued, with one sync and one report. Returns `Ok(false)` if the thread should end.
    fn batch(&mut self, first: Work, queue: &Receiver<Work>) -> Result<bool, FileError> {
        let mut done = None;
        let mut continues = true;
        let mut next = Some(first);
        let mut measured = Batch::default();
        while let Some(work) = next {
            match work {
                Work::Records(records, queued) => {
                    measured.took(self.waiting.fetch_sub(1, Relaxed), records.len(), queued);
                    let mut records = records.into_iter();
                    while let Some((lsn, record)) = records.next() {
                        if let Some((_, Record::Txn { txn, .. })) = records.as_slice().get(1) {
                            prefetch(txn);
                        }
                        self.execute(record)?;
                        done = Some(lsn);
                    }
                }
                Work::Compact(upto) => self.compact(upto)?,
                Work::Restore { file, zxid, accepted, finished } => {
                    self.restore(&file, zxid, accepted)?;
                    done = None;
                    // If nobody waits, the server is ending.
                    let _ = finished.send(());
                }
                Work::Stop => {
                    continues = false;
                    break;
                }
            }
            next = queue.try_recv().ok();
        }
        let flushing = Instant::now();
        let synced = self.log.sync()?;
        if let Some(upto) = done {
            (self.deliver)(Input::Synced { upto });
        }
        measured.record(flushing, synced, &self.settings);
        if !continues {
            self.log.roll()?;
        }
        Ok(continues)
    }

    fn execute(&mut self, record: Record) -> Result<(), FileError> {
        match record {
            Record::Txn { zxid, txn } => self.log.append(zxid, &txn),
            Record::Truncate { to } => {
                let snapshots = files::snapshots(&self.settings.snapshot_dir)?;
                self.log
                    .truncate(to, snapshots.iter().any(|(zxid, kind, path)| *zxid == to && seems_valid(path, *kind)))
            }
            Record::AcceptedEpoch(epoch) => self.write_epoch(epochs::ACCEPTED, epoch),
            Record::CurrentEpoch(epoch) => self.write_epoch(epochs::CURRENT, epoch),
            Record::DiskIntact => {
                self.log.sync()?;
                damage_marker::unmark(&self.settings.snapshot_dir, &self.settings.log_dir)
            }
            Record::Membership(members) => {
                // The list of members is also in the data. These files are only needed for a start without data, so the
                // server continues if they can't be written.
                if let Some(Err(failure)) = self.settings.membership.as_ref().map(|files| files.write(&members)) {
                    error!(
                        "{failure}. The new list of members is saved in the data directory, but not in the \
                         configuration files: if the server started with an empty data directory, it would use the old \
                         list. Make the configuration directory writable; the next reconfiguration writes the files \
                         again"
                    );
                }
                Ok(())
            }
            Record::Install { zxid, body } => {
                info!("replacing all data with the leader's state at {zxid} ({} KiB)", body.len() >> 10);
                let compactor = self.compactor.take();
                let compacted = compactor.is_some();
                if let Some(compactor) = compactor {
                    compactor.cancel();
                }
                self.log.discard();
                let Settings { snapshot_dir, log_dir, compression, .. } = &self.settings;
                install::install(snapshot_dir, log_dir, zxid, &body, *compression)?;
                if compacted {
                    // This state replaces the snapshot that was requested.
                    (self.deliver)(Input::Compacted { upto: zxid });
                }
                Ok(())
            }
        }
    }

    fn restore(&mut self, file: &Path, zxid: Zxid, accepted: Epoch) -> Result<(), FileError> {
        if let Some(compactor) = self.compactor.take() {
            compactor.cancel();
        }
        // First, so that no crash leaves znodes whose zxids are above those of the next epoch.
        self.write_epoch(epochs::ACCEPTED, accepted)?;
        self.log.roll()?;
        self.log.discard();
        install::install_file(&self.settings.snapshot_dir, &self.settings.log_dir, zxid, file)
    }

    /// Writes an epoch file. The log before it is synced first.
    fn write_epoch(&mut self, name: &'static str, epoch: Epoch) -> Result<(), FileError> {
        let _ = self.log.sync()?;
        epochs::write(&self.settings.snapshot_dir, name, epoch)
    }

    fn compact(&mut self, upto: Zxid) -> Result<(), FileError> {
        self.log.roll()?;
        if let Some(running) = self.compactor.take_if(|c| !c.is_finished()) {
            running.cancel();
        }
        let deliver = self.deliver.clone();
        let failed = FileError::new("can't start a thread for a snapshot in", &self.settings.snapshot_dir);
        let job = SnapshotJob {
            snapshot_dir: self.settings.snapshot_dir.clone(),
            log_dir: self.settings.log_dir.clone(),
            upto,
            compression: self.settings.compression,
            budget: Budget::USUAL,
        };
        let (metrics, begun) = (self.settings.metrics.clone(), Instant::now());
        let program = self.settings.program.clone();
        let compactor = Compactor::start(job, program, RetryPauses::default(), move |result| match result {
            Ok(true) => {
                metrics.disk.lock().snapshottime.took(begun.elapsed());
                deliver(Input::Compacted { upto });
            }
            // The code that cancelled it reports the result.
            Ok(false) => {}
            Err(e) => {
                deliver(Input::StorageFailed { what: format!("can't make a snapshot at {upto}: {}", e.with_advice()) })
            }
        });
        self.compactor = Some(compactor.map_err(failed)?);
        Ok(())
    }
}

/// The measurements of one batch. They are recorded after the sync, when no client waits.
#[derive(Debug, Default)]
struct Batch {
    /// For each task: how many were queued when it was taken, how many effects it had, when it was queued, and when taken.
    tasks: Vec<(u64, usize, Instant, Instant)>,
}

impl Batch {
    fn took(&mut self, waiting: u64, effects: usize, queued: Instant) {
        self.tasks.push((waiting, effects, queued, Instant::now()));
    }

    fn record(self, flushing: Instant, synced: Option<Duration>, settings: &Settings) {
        if self.tasks.is_empty() && synced.is_none() {
            return;
        }
        let now = Instant::now();
        let mut group = settings.metrics.disk.lock();
        let effects = self.tasks.iter().map(|(_, effects, ..)| *effects as u64).sum();
        group.sync_processor_request_queued += effects;
        group.sync_processor_batch_size.add(effects);
        group.sync_processor_queue_flush_time_ms.took(now - flushing);
        if let Some(took) = synced {
            group.fsynctime.took(took);
            group.slow_syncs += u64::from(took > settings.fsync_warning);
        }
        for (waiting, _, queued, taken) in self.tasks {
            group.sync_process_time.took(now - taken);
            group.sync_processor_queue_size.add(waiting);
            group.sync_processor_queue_time_ms.took(taken - queued);
            group.sync_processor_queue_and_flush_time_ms.took(now - queued);
        }
    }
}
