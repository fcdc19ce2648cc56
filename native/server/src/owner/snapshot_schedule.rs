//! Begins the snapshots that the core or an operator has asked for, one at a time, and repeats those that fail.
//!
//! The free disk space makes a snapshot earlier or later. A failure doesn't stop the server: its tree is intact, and
//! the log is kept until a snapshot succeeds.

use crate::context::ServerContext;
use crate::space::Findings;
use crate::store::live_snapshot::LiveSnapshot;
use crate::store::request::{SnapshotFailure, SnapshotReply};
use crate::store::snapshot_thread::{SnapshotJob, Written};
use crate::support::files::FileError;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::time::{Duration, Instant};
use tracing::{error, info, warn};
use zebu_protocol::server::ReadStore as _;
use zebu_protocol::space::SnapshotAdvice;
use zebu_protocol::tree::SnapshotStreamError;

/// The pause after the first failure. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_secs(5);
const MAX_PAUSE: Duration = Duration::from_secs(600);

/// The same on a full disk. Writes may be refused until a snapshot succeeds, and the findings say when one fits.
const PAUSES_IF_FULL: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(30));

/// The owner thread's view of snapshots.
#[derive(Debug, Default)]
pub struct SnapshotSchedule {
    is_due: bool,
    /// Operators who wait for a snapshot that has not begun.
    requests: Vec<SnapshotReply>,
    running: Option<Running>,
    /// When the last one failed, and the pause after that.
    failed: Option<(Instant, Duration)>,
    /// When it was last logged that a snapshot waits for room.
    postponed: Option<Instant>,
    /// An early snapshot waits for a new transaction.
    wants_transaction: bool,
}

#[derive(Debug)]
struct Running {
    result: Receiver<Result<Written, FileError>>,
    requests: Vec<SnapshotReply>,
}

impl SnapshotSchedule {
    /// The core asks for a snapshot.
    pub fn set_due(&mut self) {
        self.is_due = true;
    }

    /// An operator asks for one.
    pub fn request(&mut self, reply: SnapshotReply) {
        self.requests.push(reply);
    }

    /// Whether the core should make a transaction that changes nothing.
    pub fn take_wish_for_transaction(&mut self) -> bool {
        std::mem::take(&mut self.wants_transaction)
    }

    /// Returns the next job for the storage thread, if it is time for one. All effects must have been carried out.
    pub fn next_job(&mut self, context: &ServerContext, findings: &Findings) -> Option<SnapshotJob> {
        self.collect_result(context);
        context.last_snapshot.set_pending(self.is_due || self.running.is_some());
        if self.running.is_some() {
            return None;
        }
        if findings.advice == SnapshotAdvice::NoRoom {
            answer(std::mem::take(&mut self.requests), &Err(SnapshotFailure::NoRoom));
        }

        let is_paused = self.failed.is_some_and(|(at, pause)| at.elapsed() < pause);
        let is_early = !is_paused && self.is_early_one_due(context, findings);
        let is_time = !is_paused && self.is_due && self.has_room(findings.advice);
        if !is_early && !is_time && self.requests.is_empty() {
            return None;
        }
        // Without a leader, the tree may have transactions that will never be committed.
        if context.serving().is_none_or(|serving| serving.is_read_only()) {
            answer(std::mem::take(&mut self.requests), &Err(SnapshotFailure::NoLeader));
            return None;
        }

        if is_early {
            context.space.count_early_snapshot();
        }
        let (done, result) = channel();
        self.is_due = false;
        self.running = Some(Running { result, requests: std::mem::take(&mut self.requests) });
        Some(SnapshotJob { snapshot: LiveSnapshot::begin(&context.tree), done })
    }

    /// Two snapshots of one zxid count as one for a purge. So an idle server asks for a transaction first.
    fn is_early_one_due(&mut self, context: &ServerContext, findings: &Findings) -> bool {
        if findings.advice != SnapshotAdvice::Now || findings.is_purging {
            return false;
        }
        let (last, _) = context.last_snapshot.get();
        if findings.after_snapshot < last {
            return false;
        }

        let is_new = context.tree.read(|state| state.tree.applied()) > last;
        self.wants_transaction = !is_new;
        is_new
    }

    fn has_room(&mut self, advice: SnapshotAdvice) -> bool {
        let has_room = matches!(advice, SnapshotAdvice::WhenDue | SnapshotAdvice::Now);
        if !has_room && self.postponed.is_none_or(|at| at.elapsed() >= MAX_PAUSE) {
            self.postponed = Some(Instant::now());
            warn!(
                "a snapshot is due, but waits until the disk of dataDir has more room. Meanwhile the log grows, and a \
                 restart takes longer. Enlarge the disk, free some space or delete znodes"
            );
        }
        has_room
    }

    fn collect_result(&mut self, context: &ServerContext) {
        let result = match self.running.as_ref().map(|running| running.result.try_recv()) {
            None | Some(Err(TryRecvError::Empty)) => return,
            Some(Err(TryRecvError::Disconnected)) => Err(SnapshotFailure::Cancelled),
            Some(Ok(result)) => result.map_err(|error| SnapshotFailure::File(Arc::new(error))),
        };

        let was_full = matches!(&result, Err(SnapshotFailure::File(failure)) if failure.is_full());
        let (first, longest) = if was_full { PAUSES_IF_FULL } else { (FIRST_PAUSE, MAX_PAUSE) };
        let pause = self.failed.map_or(first, |(_, pause)| (2 * pause).clamp(first, longest));
        match &result {
            Ok(written) => context.last_snapshot.written(written.zxid),
            Err(SnapshotFailure::File(failure)) => self.log_failure(failure, pause),
            Err(SnapshotFailure::Cancelled | SnapshotFailure::NoLeader | SnapshotFailure::NoRoom) => {}
        }

        context.space.measure_soon();
        self.is_due |= result.is_err();
        self.failed = result.is_err().then(|| (Instant::now(), pause));
        self.running.take().into_iter().for_each(|running| answer(running.requests, &result));
    }

    fn log_failure(&self, failure: &FileError, pause: Duration) {
        // Deleting many znodes is the remedy for a shortage of memory, and the next snapshot is smaller.
        if self.failed.is_none() && matches!(failure.cause(), Some(SnapshotStreamError::OverLimit(_))) {
            info!("too many znodes were changed or deleted during a snapshot; beginning another one in {pause:?}");
            return;
        }

        error!(
            "snapshot failed: {failure}. Retrying in {pause:?}. Until a snapshot succeeds, the log keeps growing and a \
             restart takes longer"
        );
    }
}

fn answer(requests: Vec<SnapshotReply>, result: &Result<Written, SnapshotFailure>) {
    // An operator may have stopped waiting.
    requests.into_iter().for_each(|reply| drop(reply.send(result.clone())));
}
