//! Makes snapshots from the last snapshot and the log after it ([`super::snapshot_builder`]). The result is exactly the
//! state at its zxid. The server's own tree is only used if the files lack data.

use super::snapshot_builder::{SnapshotBuildError, SnapshotJob};
use super::snapshot_process::{self, Outcome, SnapshotRun};
use super::snapshots;
use crate::files::{self, FileError};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use tracing::{error, info, warn};
use zebu_core::id::Zxid;
use zebu_core::server::ReadStore as _;

/// How long to wait before the next try to make a snapshot: twice as long each time.
#[derive(Clone, Copy, Debug)]
pub struct RetryPauses {
    /// The pause after the first failure.
    pub first: Duration,
    /// The longest pause.
    pub longest: Duration,
}

impl Default for RetryPauses {
    fn default() -> RetryPauses {
        RetryPauses { first: Duration::from_secs(5), longest: Duration::from_secs(600) }
    }
}

/// The thread that makes one snapshot.
#[derive(Debug)]
pub struct Compactor {
    running: Arc<SnapshotRun>,
    thread: JoinHandle<()>,
}

impl Compactor {
    /// Starts a thread that writes `snapshot.<upto>` and then calls `done`, with `Ok(false)` if it was cancelled. If
    /// `program` is given (this program's file), a child process does the work.
    pub fn start(
        job: SnapshotJob,
        program: Option<PathBuf>,
        pauses: RetryPauses,
        done: impl FnOnce(Result<bool, SnapshotBuildError>) + Send + 'static,
    ) -> std::io::Result<Compactor> {
        let running = Arc::new(SnapshotRun::default());
        let here = running.clone();
        let thread = std::thread::Builder::new().name("zebu-snapshot".into()).spawn(move || {
            let result = compact_in_process(&job, program.as_deref(), pauses, &here)
                .or_else(|error| save_from_memory(&job, error, &here.cancelled));
            // The files may have been replaced while they were read, so the result means nothing.
            done(if here.cancelled.load(Relaxed) { Ok(false) } else { result });
        })?;
        Ok(Compactor { running, thread })
    }

    /// Asks the thread to stop and waits until it has.
    pub fn cancel(self) {
        self.running.cancel();
        // A panic there has already been logged.
        let _ = self.thread.join();
    }

    /// Whether the thread has ended.
    pub fn is_finished(&self) -> bool {
        self.thread.is_finished()
    }
}

/// Makes the snapshot in a process of its own, and tries again until it succeeds. The system may kill that process when
/// memory runs out; the same work in this process could get the server killed. Until then the log files are kept, so
/// nothing is lost.
///
/// If such a process can't be started at all, this thread does the work: without snapshots the disk would fill up.
fn compact_in_process(
    job: &SnapshotJob,
    program: Option<&Path>,
    pauses: RetryPauses,
    running: &SnapshotRun,
) -> Result<bool, SnapshotBuildError> {
    let begun = Instant::now();
    let (mut pause, mut step) = (pauses.first, None);
    while let Some(program) = program {
        let why = match snapshot_process::make(job, program, running)? {
            Outcome::SnapshotSummary(made) => {
                if is_last(job, made.zxid, &mut step)? {
                    let took = begun.elapsed().as_millis();
                    info!("snapshot of {} znodes at {} written in {took} ms", made.znodes, made.zxid);
                    return Ok(true);
                }
                pause = pauses.first;
                continue;
            }
            Outcome::NotNeeded => return Ok(true),
            Outcome::Cancelled => return Ok(false),
            Outcome::Failed(error) => return Err(error),
            Outcome::NoProcess(error) => {
                warn!(
                    "can't start {} to make the snapshot at zxid {}: {error}. Making the snapshot in the server's \
                     process instead, which may slow down clients",
                    program.display(),
                    job.upto
                );
                break;
            }
            Outcome::Ended(why) => why,
        };
        warn!(
            "snapshot at zxid {} failed: the snapshot process {why}. Retrying in {} s. Until a snapshot succeeds, the \
             log keeps growing and a restart takes longer",
            job.upto,
            pause.as_secs_f32().ceil()
        );
        if !running.wait(pause) {
            return Ok(false);
        }
        pause = (pause * 2).min(pauses.longest);
    }
    snapshot_process::lower_priority();
    compact(job, &running.cancelled)
}

/// Writes the server's tree as a snapshot if `error` says that the files lack data. Stopping would lose the only copy if
/// the same files were removed on every server.
fn save_from_memory(
    job: &SnapshotJob,
    error: SnapshotBuildError,
    cancelled: &AtomicBool,
) -> Result<bool, SnapshotBuildError> {
    let (Some(tree), Some(missing)) = (&job.tree, error.missing_data()) else { return Err(error) };
    error!(
        "{missing}. Making the snapshot from memory instead, which delays requests. Remove old files only with \
         autopurge or `zebu purge`"
    );

    // Writes wait for the lock, so it is not held while the disk works.
    let mut pieces = Vec::new();
    let zxid = tree.read(|state| {
        state.tree.write_file(|piece| pieces.push(piece));
        state.tree.applied()
    });
    if zxid < job.upto {
        // A leader's older state has replaced the tree, and is about to replace the files.
        return Ok(false);
    }

    Ok(snapshots::write_whole(&job.path(zxid), |file| {
        let file = snapshots::pack(file, job.compression, cancelled, |take| {
            pieces.into_iter().for_each(take);
            Ok(())
        })?;
        Ok((!cancelled.load(Relaxed)).then_some(file))
    })?)
}

/// Whether the new snapshot at `zxid` is the one that was asked for. If not, the next one continues from it; it is then
/// the `step` that is removed as soon as there is a later one.
fn is_last(job: &SnapshotJob, zxid: Zxid, step: &mut Option<PathBuf>) -> Result<bool, FileError> {
    let is_last = zxid >= job.upto;
    let before = if is_last { step.take() } else { step.replace(job.path(zxid)) };
    before.map_or(Ok(()), |path| files::remove(&path))?;
    Ok(is_last)
}

/// Makes the snapshot on this thread. `Ok(false)` if it was cancelled.
pub fn compact(job: &SnapshotJob, cancelled: &AtomicBool) -> Result<bool, SnapshotBuildError> {
    let begun = Instant::now();
    let mut step = None;
    loop {
        let built = job.build(cancelled)?;
        let Some(mut built) = built else { return Ok(false) };
        if built.from >= job.upto {
            return Ok(true);
        }
        let zxid = built.zxid();
        let written = snapshots::write_whole(&job.path(zxid), |file| {
            let file = snapshots::pack(file, job.compression, cancelled, |take| {
                built.write_file(take).map_err(io::Error::other)
            })?;
            Ok((!cancelled.load(Relaxed)).then_some(file))
        })?;
        if !written {
            return Ok(false);
        }
        if is_last(job, zxid, &mut step)? {
            let took = begun.elapsed().as_millis();
            info!("snapshot of {} znodes at {zxid} written in {took} ms in the server's process", built.znodes());
            return Ok(true);
        }
    }
}
