//! Finds out whether a running server's disks take writes, and whether its files are still there.
//!
//! The log only shows that for a file that is open. An election creates new files, so the check creates one too. It syncs
//! that file only if the log is idle, because otherwise clients would wait for it.

use crate::platform::file::{FileExt as _, FileId, SyncExt as _, free_space, id_at};
use crate::store::epochs;
use crate::store::thread::backlog::DiskBacklog;
use crate::support::files::{self, FileError};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};
use std::{fs, io};
use tokio::time::{sleep, timeout};
use tracing::{info, warn};
use zebu_live::checkup::{Disk, LONGEST_SYNC};
use zebu_protocol::disk::names;
use zebu_protocol::id::Zxid;

/// The file that is written and removed again.
const TEST_FILE: &str = "zebu.check.tmp";

/// A log without a write for so long is idle.
const IDLE: Duration = Duration::from_millis(200);

/// The time between two looks at the log.
const POLL: Duration = Duration::from_millis(10);

/// With less free space, the start of a new log file may fail.
const LEAST_SPACE: u64 = 2 << 20;

/// The check, and what the storage thread has told it.
#[derive(Debug)]
pub struct DiskCheck {
    snapshot_dir: PathBuf,
    log_dir: PathBuf,
    is_member: bool,
    backlog: Arc<DiskBacklog>,
    state: Mutex<CheckedFiles>,
    /// A disk that hangs holds only one thread.
    turn: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Debug, Default)]
struct CheckedFiles {
    /// The first transaction of each log file.
    logs: BTreeSet<Zxid>,
    open_log: Option<(Zxid, FileId)>,
    /// `myid` and the epoch files, if they exist. A new member has no epoch files until it joins a leader.
    member_files: Vec<PathBuf>,
    log_synced_at: Option<Instant>,
    last_sync: Option<Duration>,
    /// The longest sync that the journal has not taken yet.
    longest_sync: Option<Duration>,
    testing_since: Option<Instant>,
    logged: Option<String>,
}

#[derive(Debug, thiserror::Error)]
enum DiskProblem {
    #[error("{}: the file was removed or replaced while the server runs. A restart may lose data, so first \
             follow \"Removed files\" in docs/troubleshooting.md", .0.display())]
    Missing(PathBuf),
    #[error("{}: less than 2 MiB are free. Free some space, or the server stops at its next new file", .0.display())]
    NearlyFull(PathBuf),
    #[error("{} ({})", .0, .0.advice())]
    File(#[from] FileError),
}

impl DiskCheck {
    /// Only a member of an ensemble needs `myid` and the epoch files.
    pub fn new(snapshot_dir: PathBuf, log_dir: PathBuf, is_member: bool, backlog: Arc<DiskBacklog>) -> DiskCheck {
        DiskCheck { snapshot_dir, log_dir, is_member, backlog, state: Mutex::default(), turn: Arc::default() }
    }

    /// To be called at the start, and after the server itself has removed or replaced log files.
    pub(in crate::store) fn list_logs(&self) -> Result<(), FileError> {
        let logs = files::logs(&self.log_dir)?.into_iter().map(|(first, _)| first).collect();
        let mut state = self.state.lock();
        (state.logs, state.open_log) = (logs, None);
        Ok(())
    }

    /// To be called at the start, and after an epoch file was written.
    pub(in crate::store) fn list_member_files(&self) {
        let dir = &self.snapshot_dir;
        let all = [dir.with_file_name("myid"), dir.join(epochs::ACCEPTED), dir.join(epochs::CURRENT)];
        let mut known = self.state.lock().member_files.clone();
        let new: Vec<_> =
            all.into_iter().filter(|file| self.is_member && !known.contains(file) && file.exists()).collect();
        known.extend(new);
        self.state.lock().member_files = known;
    }

    /// To be called after a repair may have removed invalid epoch files.
    pub(in crate::store) fn forget_member_files(&self) {
        self.state.lock().member_files.retain(|file| file.ends_with("myid"));
        self.list_member_files();
    }

    /// Records have reached the disk. `open_log` is the first transaction of the file that takes the next ones.
    pub(in crate::store) fn on_sync(&self, at: Instant, took: Duration, open_log: Option<Zxid>) {
        let mut state = self.state.lock();
        (state.log_synced_at, state.last_sync) = (Some(at), Some(took));
        state.longest_sync = state.longest_sync.max(Some(took));

        if let Some(first) = open_log.filter(|first| state.logs.insert(*first)) {
            drop(state);
            // If the file is gone already, its name is missing too.
            let id = id_at(&self.log_dir.join(names::log(first))).ok();
            self.state.lock().open_log = id.map(|id| (first, id));
        }
    }

    /// The longest sync of the log since the last call.
    pub fn take_longest_sync(&self) -> Option<Duration> {
        self.state.lock().longest_sync.take()
    }

    /// How long the last write took to reach the disk.
    pub fn last_sync(&self) -> Option<Duration> {
        self.state.lock().last_sync
    }

    /// Checks the disks. `snapshot` is the newest one that the server has found or written.
    pub async fn run(self: &Arc<Self>, snapshot: Option<Zxid>) -> Disk {
        let (asked, patience) = (Instant::now(), LONGEST_SYNC.min(self.backlog.sync_time() / 2));
        let waited = || {
            let testing = self.state.lock().testing_since.map(|since| since.elapsed());
            self.backlog.waited().max(testing.unwrap_or_default())
        };
        let waits = |time: Duration| Disk::Waits(u64::try_from(time.as_millis()).unwrap_or(u64::MAX));

        match timeout((patience + IDLE).saturating_sub(waited()), self.write_once(asked, snapshot)).await {
            Ok(Disk::Works) => self.last_sync().filter(|took| *took > patience).map_or(Disk::Works, waits),
            Ok(problem) => problem,
            Err(_) => waits(waited().max(asked.elapsed().saturating_sub(IDLE))),
        }
    }

    async fn write_once(self: &Arc<Self>, asked: Instant, snapshot: Option<Zxid>) -> Disk {
        let has_synced = || self.state.lock().log_synced_at > Some(asked);
        while !has_synced() && (self.backlog.bytes() > 0 || asked.elapsed() < IDLE) {
            sleep(POLL).await;
        }

        let (check, is_log_idle, turn) = (self.clone(), !has_synced(), self.turn.clone().lock_owned().await);
        let checking = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            check.state.lock().testing_since = Some(Instant::now());
            let result = check.find_files(snapshot).and_then(|()| check.test_disks(is_log_idle));
            check.state.lock().testing_since = None;
            check.report(result.err())
        });
        // A panic there has already been logged.
        checking.await.unwrap_or(Disk::Fails)
    }

    /// Whether a file that the next start needs is gone, or can't be looked for. This writes and logs nothing.
    pub fn lacks_files(&self, snapshot: Option<Zxid>) -> bool {
        self.find_files(snapshot).is_err()
    }

    fn find_files(&self, snapshot: Option<Zxid>) -> Result<(), DiskProblem> {
        let needed = self.state.lock().member_files.clone();
        needed.iter().chain([&self.snapshot_dir, &self.log_dir]).try_for_each(|path| require(path))?;

        let newest = files::snapshots(&self.snapshot_dir)?.pop().map(|(zxid, ..)| zxid);
        if let Some(missing) = snapshot.filter(|written| Some(*written) > newest) {
            return Err(DiskProblem::Missing(self.snapshot_dir.join(format!("snapshot.{:x}", missing.0))));
        }
        self.find_logs(newest.unwrap_or(Zxid::ZERO))
    }

    /// A purge may remove the logs that end before the newest snapshot.
    fn find_logs(&self, snapshot: Zxid) -> Result<(), DiskProblem> {
        let mut state = self.state.lock();
        let oldest = state.logs.range(..=snapshot).next_back().copied();
        state.logs.retain(|first| Some(*first) >= oldest);
        let (logs, open_log) = (state.logs.clone(), state.open_log);
        drop(state);

        for first in logs {
            let path = self.log_dir.join(names::log(first));
            require(&path)?;
            if open_log.is_some_and(|(open, id)| open == first && id_at(&path).is_ok_and(|found| found != id)) {
                return Err(DiskProblem::Missing(path));
            }
        }
        Ok(())
    }

    fn test_disks(&self, is_log_idle: bool) -> Result<(), DiskProblem> {
        let began = Instant::now();
        test(&self.log_dir, is_log_idle)?;
        if is_log_idle {
            self.state.lock().last_sync = Some(began.elapsed());
        }

        if self.snapshot_dir == self.log_dir { Ok(()) } else { test(&self.snapshot_dir, true) }
    }

    /// Logs each problem once, because the answer names no file.
    fn report(&self, problem: Option<DiskProblem>) -> Disk {
        let text = problem.as_ref().map(ToString::to_string);
        let before = std::mem::replace(&mut self.state.lock().logged, text.clone());
        match &text {
            _ if text == before => {}
            Some(text) => warn!("health check: {text}"),
            None => info!("health check: the disks take writes again"),
        }

        match problem {
            None => Disk::Works,
            Some(DiskProblem::Missing(_)) => Disk::LacksFiles,
            Some(DiskProblem::NearlyFull(_)) => Disk::Full,
            Some(DiskProblem::File(error)) if error.is_full() => Disk::Full,
            Some(DiskProblem::File(_)) => Disk::Fails,
        }
    }
}

fn require(path: &Path) -> Result<(), DiskProblem> {
    let exists = path.try_exists().map_err(FileError::new("can't look for", path))?;
    if exists { Ok(()) } else { Err(DiskProblem::Missing(path.into())) }
}

fn test(dir: &Path, syncs: bool) -> Result<(), DiskProblem> {
    if free_space(dir).map_err(FileError::new("can't measure the free space of", dir))? < LEAST_SPACE {
        return Err(DiskProblem::NearlyFull(dir.into()));
    }

    let path = dir.join(TEST_FILE);
    let write = || -> io::Result<()> {
        let file = files::data_options().create(true).truncate(true).open(&path)?;
        file.write_all_at(b"A check of the disk. This file can be removed.\n", 0)?;
        if syncs { file.fdatasync() } else { Ok(()) }
    };
    let (written, removed) = (write(), fs::remove_file(&path));
    Ok(written.and(removed).map_err(FileError::new("can't write", &path))?)
}
