//! Makes a snapshot ([`super::snapshot_builder`]) in a child process.
//!
//! In the server's process this work would slow down clients: network threads would wait up to 20 ms for the process's
//! memory map. And when memory runs out, the system kills a whole process. It then chooses the child, and the server
//! continues.
//!
//! The child only reads files. It sends the bytes of the new snapshot to the server, which writes them: a writing process
//! of low priority would hold file system locks that the log's syncs need.

use super::snapshot_builder::{SnapshotBuildError, SnapshotJob};
use super::snapshots;
use crate::files::{self, AT_ONCE, FileError};
use nix::sys::signal::{SigSet, Signal};
use parking_lot::{Condvar, Mutex};
use std::fs;
use std::io::{self, Read, Write};
use std::os::unix::process::CommandExt as _;
use std::os::unix::process::ExitStatusExt as _;
use std::path::Path;
use std::process::{Child, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};
use tracing::warn;
use zebu_core::disk::names;
use zebu_core::id::Zxid;

/// The `nice` value of the child: on a busy machine it gets a tenth of the server's CPU time.
const NICE: i32 = 10;

/// For `oom_score_adj`: with the highest value the system kills the child first when memory runs out.
const OOM_SCORE: &str = "1000";

/// The longest piece that the child sends.
const FRAME_MAX: u32 = AT_ONCE as u32;

/// How long the child may take to end after it has closed its output.
const CHILD_EXIT_TIMEOUT: Duration = Duration::from_secs(1);

/// Sent instead of a length: the next piece says why there is no snapshot.
const FAILED: u32 = u32::MAX;

/// Like [`FAILED`], if the files lack data.
const INCOMPLETE: u32 = u32::MAX - 1;

/// A snapshot that is being made; allows to cancel it.
#[derive(Debug, Default)]
pub struct SnapshotRun {
    /// Every long operation checks this.
    pub cancelled: AtomicBool,
    child: Mutex<Option<Child>>,
    ended: Condvar,
}

impl SnapshotRun {
    /// Stops the work soon and discards what was written so far.
    pub fn cancel(&self) {
        self.cancelled.store(true, Relaxed);
        if let Some(child) = &mut *self.child.lock() {
            // An error means that it has already ended.
            let _ = child.kill();
        }
        self.ended.notify_all();
    }

    /// Waits for the length of `pause`. Returns false if the snapshot is cancelled.
    pub fn wait(&self, pause: Duration) -> bool {
        let until = Instant::now() + pause;
        let mut slot = self.child.lock();
        while !self.cancelled.load(Relaxed) {
            if self.ended.wait_until(&mut slot, until).timed_out() {
                return !self.cancelled.load(Relaxed);
            }
        }
        false
    }

    /// Starts the child and returns its output; `None` if the snapshot is cancelled.
    fn start(&self, command: &mut Command) -> io::Result<Option<ChildStdout>> {
        let mut slot = self.child.lock();
        if self.cancelled.load(Relaxed) {
            return Ok(None);
        }
        let mut child = command.spawn()?;
        let output = child.stdout.take();
        *slot = Some(child);
        Ok(output)
    }

    /// Waits until the child has ended after its output was closed or invalid. Kills it if that takes too long.
    fn join(&self) -> io::Result<ExitStatus> {
        let Some(mut child) = self.child.lock().take() else { return Ok(ExitStatus::default()) };
        let until = Instant::now() + CHILD_EXIT_TIMEOUT;
        while Instant::now() < until {
            if let Some(status) = child.try_wait()? {
                return Ok(status);
            }
            std::thread::sleep(Duration::from_millis(10));
        }
        child.kill()?;
        child.wait()?;
        Err(io::Error::other("it sent invalid data and was killed"))
    }

    /// Ends the child, which is no longer needed.
    fn end(&self) -> io::Result<ExitStatus> {
        let Some(mut child) = self.child.lock().take() else { return Ok(ExitStatus::default()) };
        // An error means that it has already ended.
        let _ = child.kill();
        child.wait()
    }
}

/// A new snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotSummary {
    /// Its zxid.
    pub zxid: Zxid,
    /// Its number of znodes.
    pub znodes: u64,
}

impl SnapshotSummary {
    fn encode(self) -> [u8; 16] {
        ((u128::from(self.zxid.0.unsigned_abs()) << 64) | u128::from(self.znodes)).to_be_bytes()
    }

    fn decode(head: &[u8]) -> Option<SnapshotSummary> {
        let both = u128::from_be_bytes(head.try_into().ok()?);
        let zxid = i64::try_from(both >> 64).ok()?;
        Some(SnapshotSummary { zxid: Zxid(zxid), znodes: both as u64 })
    }
}

/// How the child ended.
#[derive(Debug)]
pub enum Outcome {
    /// There is a new snapshot.
    SnapshotSummary(SnapshotSummary),
    /// There was already a snapshot of the same or a later state.
    NotNeeded,
    /// It was cancelled.
    Cancelled,
    /// It found a fault in the files.
    Failed(SnapshotBuildError),
    /// The child can't be started, and trying again would not help.
    NoProcess(io::Error),
    /// It ended too early; another try may succeed. The text continues "the snapshot process …".
    Ended(String),
}

/// Starts `program snapshot build` and writes the snapshot that it sends. This may be an earlier one than requested, see
/// [`super::snapshot_builder::build`].
///
/// # Errors
/// The snapshot can't be written.
pub fn make(job: &SnapshotJob, program: &Path, running: &SnapshotRun) -> Result<Outcome, FileError> {
    let name = names::snapshot(job.upto, job.compression);
    let mut command = Command::new(program);
    command.args(["snapshot", "build"]).args((!job.check_digests).then_some("--ignore-digests"));
    // A folder's name may begin with a dash.
    command.args(["--", &name]).arg(&job.snapshot_dir).arg(&job.log_dir);
    // Its standard error goes to the server's log.
    command.stdin(Stdio::null()).stdout(Stdio::piped());
    // Ctrl+C must reach only the server.
    command.process_group(0);
    let mut output = match running.start(&mut command) {
        Ok(Some(output)) => output,
        Ok(None) => return Ok(Outcome::Cancelled),
        Err(error) if files::is_shortage(&error) => {
            return Ok(Outcome::Ended(format!("could not be started: {error}")));
        }
        Err(error) => return Ok(Outcome::NoProcess(error)),
    };
    let made = match read_frame(&mut output) {
        Ok(Frame::End) => return Ok(reap(running, Outcome::NotNeeded)),
        Ok(Frame::Failed(why)) => return Ok(reap(running, Outcome::Failed(why))),
        Ok(Frame::Piece(head)) => SnapshotSummary::decode(&head).filter(|made| made.zxid <= job.upto),
        Err(_) => None,
    };
    let Some(made) = made else { return Ok(cut_short(running)) };
    let mut outcome = None;
    snapshots::write_whole(&job.path(made.zxid), |mut file| {
        let end = loop {
            match read_frame(&mut output) {
                Ok(Frame::Piece(piece)) => file.write_all(&piece).inspect_err(|_| drop(running.end()))?,
                Ok(Frame::End) => break reap(running, Outcome::SnapshotSummary(made)),
                Ok(Frame::Failed(why)) => break reap(running, Outcome::Failed(why)),
                Err(_) => break cut_short(running),
            }
        };
        let is_whole = matches!(end, Outcome::SnapshotSummary(_));
        outcome = Some(end);
        Ok(is_whole.then_some(file))
    })?;
    Ok(outcome.unwrap_or(Outcome::Cancelled))
}

/// Ends a child that has sent everything.
fn reap(running: &SnapshotRun, outcome: Outcome) -> Outcome {
    // Its exit code adds no information.
    let _ = running.end();
    if running.cancelled.load(Relaxed) { Outcome::Cancelled } else { outcome }
}

/// Ends a child that has not sent everything, and returns the reason.
fn cut_short(running: &SnapshotRun) -> Outcome {
    let status = running.join();
    if running.cancelled.load(Relaxed) {
        return Outcome::Cancelled;
    }
    Outcome::Ended(match status {
        // The exit code of the system's loader, for example while the program is being replaced by another version.
        Ok(status) if status.code() == Some(127) => {
            return Outcome::NoProcess(io::Error::other("the system can't load the program or its libraries"));
        }
        Ok(status) if status.signal() == Some(Signal::SIGKILL as i32) => {
            "was killed, probably because memory ran out (give the server's container or machine more memory)".into()
        }
        Ok(status) => format!("failed: {status}"),
        // The server was started with SIGCHLD ignored.
        Err(error) => format!("failed: {error}"),
    })
}

/// What the child sends: pieces, each after its length, then an empty one.
enum Frame {
    Piece(Vec<u8>),
    /// The snapshot is complete. The exit code can't show that: it is lost if the server was started with SIGCHLD ignored.
    End,
    Failed(SnapshotBuildError),
}

fn read_frame(input: &mut impl Read) -> io::Result<Frame> {
    let mut head = [0; 4];
    input.read_exact(&mut head)?;
    let kind = u32::from_be_bytes(head);
    if matches!(kind, FAILED | INCOMPLETE) {
        input.read_exact(&mut head)?;
    }
    let length = u32::from_be_bytes(head);
    if length > FRAME_MAX {
        return Err(io::ErrorKind::InvalidData.into());
    }
    let mut piece = Vec::new();
    input.take(u64::from(length)).read_to_end(&mut piece)?;
    let why = || String::from_utf8_lossy(&piece).into_owned();
    match piece.len() {
        len if len as u64 != u64::from(length) => Err(io::ErrorKind::UnexpectedEof.into()),
        _ if kind == FAILED => Ok(Frame::Failed(SnapshotBuildError::Process(why()))),
        _ if kind == INCOMPLETE => Ok(Frame::Failed(SnapshotBuildError::Incomplete(why()))),
        0 => Ok(Frame::End),
        _ => Ok(Frame::Piece(piece)),
    }
}

/// Writes the frames that [`read_frame`] reads.
struct Frames<'a>(&'a mut dyn Write);

impl Frames<'_> {
    fn frame(&mut self, piece: &[u8]) -> io::Result<()> {
        let length = u32::try_from(piece.len()).map_err(io::Error::other)?;
        self.0.write_all(&length.to_be_bytes())?;
        self.0.write_all(piece)
    }

    fn end(&mut self) -> io::Result<()> {
        self.frame(&[])?;
        self.0.flush()
    }

    fn failed(&mut self, error: &SnapshotBuildError) -> io::Result<()> {
        let (kind, why) = error.missing_data().map_or_else(|| (FAILED, error.with_advice()), |what| (INCOMPLETE, what));
        self.0.write_all(&kind.to_be_bytes())?;
        self.frame(why.as_bytes().get(..AT_ONCE).unwrap_or(why.as_bytes()))?;
        self.0.flush()
    }
}

impl Write for Frames<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let (piece, _) = bytes.split_at(bytes.len().min(AT_ONCE));
        if !piece.is_empty() {
            self.frame(piece)?;
        }
        Ok(piece.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

/// The main function of the child. It sends a frame with the snapshot's zxid and the number of znodes, eight bytes each,
/// then frames with the bytes of the file, then an empty frame. If there is already a snapshot of the same or a later
/// state, it sends only the empty frame. If the files have a fault, it sends a frame with the error.
///
/// # Errors
/// The server does not read the output.
pub fn run(out: &mut dyn Write, job: &SnapshotJob) -> io::Result<()> {
    lower_priority();
    if let Err(error) = fs::write("/proc/self/oom_score_adj", OOM_SCORE) {
        warn!(
            "can't set oom_score_adj of the snapshot process: {error}. If memory runs out, the system may kill the \
             server instead of the snapshot process"
        );
    }
    // The parent is the thread that reads the output. Without it this process has no purpose.
    if let Err(error) = nix::sys::prctl::set_pdeathsig(Signal::SIGKILL) {
        warn!(
            "can't set the parent-death signal of the snapshot process: {error}. If the server is killed, the snapshot \
             process may keep running for a while"
        );
    }
    // A service manager sends these signals to all processes of a service. The server ends this process itself.
    let meant_for_the_server: SigSet = [Signal::SIGTERM, Signal::SIGINT, Signal::SIGHUP].into_iter().collect();
    if let Err(error) = meant_for_the_server.thread_block() {
        warn!("can't block signals in the snapshot process: {error}; stopping the server may interrupt the snapshot");
    }
    send_snapshot(out, job)
}

/// Does the same without changing the settings of this process.
pub(super) fn send_snapshot(out: &mut dyn Write, job: &SnapshotJob) -> io::Result<()> {
    match send_file(out, job) {
        Ok(()) => Ok(()),
        Err(SendError::Output(error)) => Err(error),
        // The server tries again when the child ends without an error frame.
        Err(SendError::Files(error)) if error.is_shortage() => Err(io::Error::other(error)),
        Err(SendError::Files(error)) => Frames(out).failed(&error),
    }
}

/// Why the snapshot was not sent.
enum SendError {
    Output(io::Error),
    Files(SnapshotBuildError),
}

fn send_file(out: &mut dyn Write, job: &SnapshotJob) -> Result<(), SendError> {
    let never = AtomicBool::new(false);
    let built = job.build(&never).map_err(SendError::Files)?;
    let Some(mut built) = built else { return Ok(()) };
    let mut frames = Frames(out);
    if built.from >= job.upto {
        return frames.end().map_err(SendError::Output);
    }
    let made = SnapshotSummary { zxid: built.zxid(), znodes: built.znodes() };
    frames.frame(&made.encode()).map_err(SendError::Output)?;
    let mut unreadable = None;
    let written = snapshots::pack(frames, job.compression, &never, |take| {
        built.write_file(take).map_err(|error| {
            unreadable = Some(error.to_string());
            io::Error::other("the old snapshot can't be read")
        })
    });
    match unreadable {
        Some(what) => Err(SendError::Files(SnapshotBuildError::Changed { what })),
        None => written.and_then(|mut out| out.end()).map_err(SendError::Output),
    }
}

/// Lowers the priority of the calling thread.
pub fn lower_priority() {
    // Linux has a priority for each thread.
    if let Err(error) = rustix::process::setpriority_process(None, NICE) {
        warn!(
            "can't lower the CPU priority for making a snapshot: {error}. Requests may be slower until the snapshot is \
             complete"
        );
    }
}
