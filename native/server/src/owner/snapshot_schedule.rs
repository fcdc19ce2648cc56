//! Begins the snapshots that the core or an operator has asked for, one at a time, and repeats those that fail.
//!
//! A failure doesn't stop the server: its tree is intact, and the log is kept until a snapshot succeeds.

use crate::context::ServerContext;
use crate::store::live_snapshot::LiveSnapshot;
use crate::store::request::{SnapshotFailure, SnapshotReply};
use crate::store::snapshot_thread::{SnapshotJob, Written};
use crate::support::files::FileError;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::time::{Duration, Instant};
use tracing::error;

/// The pause after the first failure. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_secs(5);
const MAX_PAUSE: Duration = Duration::from_secs(600);

/// The owner thread's view of snapshots.
#[derive(Debug, Default)]
pub struct SnapshotSchedule {
    is_due: bool,
    /// Operators who wait for a snapshot that has not begun.
    requests: Vec<SnapshotReply>,
    running: Option<Running>,
    /// When the last one failed, and the pause after that.
    failed: Option<(Instant, Duration)>,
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

    /// Returns the next job for the storage thread, if it is time for one. All effects must have been carried out.
    pub fn next_job(&mut self, context: &ServerContext) -> Option<SnapshotJob> {
        self.collect_result(context);
        context.last_snapshot.set_pending(self.is_due || self.running.is_some());

        let is_time = self.is_due && self.failed.is_none_or(|(at, pause)| at.elapsed() >= pause);
        if self.running.is_some() || (!is_time && self.requests.is_empty()) {
            return None;
        }
        // Without a leader, the tree may have transactions that will never be committed.
        if context.serving().is_none_or(|serving| serving.is_read_only()) {
            answer(std::mem::take(&mut self.requests), &Err(SnapshotFailure::NoLeader));
            return None;
        }

        let (done, result) = channel();
        self.is_due = false;
        self.running = Some(Running { result, requests: std::mem::take(&mut self.requests) });
        Some(SnapshotJob { snapshot: LiveSnapshot::begin(&context.tree), done })
    }

    fn collect_result(&mut self, context: &ServerContext) {
        let result = match self.running.as_ref().map(|running| running.result.try_recv()) {
            None | Some(Err(TryRecvError::Empty)) => return,
            Some(Err(TryRecvError::Disconnected)) => Err(SnapshotFailure::Cancelled),
            Some(Ok(result)) => result.map_err(|error| SnapshotFailure::File(Arc::new(error))),
        };

        let pause = self.failed.map_or(FIRST_PAUSE, |(_, pause)| MAX_PAUSE.min(2 * pause));
        match &result {
            Ok(written) => context.last_snapshot.written(written.zxid),
            Err(SnapshotFailure::File(failure)) => error!(
                "snapshot failed: {failure}. Retrying in {} s. Until a snapshot succeeds, the log keeps growing and a \
                 restart takes longer",
                pause.as_secs()
            ),
            Err(SnapshotFailure::Cancelled | SnapshotFailure::NoLeader) => {}
        }

        self.is_due |= result.is_err();
        self.failed = result.is_err().then(|| (Instant::now(), pause));
        self.running.take().into_iter().for_each(|running| answer(running.requests, &result));
    }
}

fn answer(requests: Vec<SnapshotReply>, result: &Result<Written, SnapshotFailure>) {
    // An operator may have stopped waiting.
    requests.into_iter().for_each(|reply| drop(reply.send(result.clone())));
}
