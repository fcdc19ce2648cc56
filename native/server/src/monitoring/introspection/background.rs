//! Keeps long answers from delaying clients: they are made on the blocking pool, and read the tree in steps.

use crate::context::ServerContext;
use std::sync::Arc;
use tokio::sync::Mutex;
use zebu_protocol::processor::ReadState;
use zebu_protocol::server::ReadStore;

/// The most items that are read while the tree is locked.
pub(super) const STEP: usize = 1024;

/// Runs one job at a time, so that many requests can't take all cores or memory.
pub struct Queue(Mutex<()>);

/// For health checks and metrics, which grow only with the number of connections.
pub static QUICK: Queue = Queue(Mutex::const_new(()));

/// For the sizes of directories. A disk may hang, and metrics must still be answered then.
pub static DISK: Queue = Queue(Mutex::const_new(()));

/// For the free space, which must not wait for the sizes of directories.
pub(super) static SPACE: Queue = Queue(Mutex::const_new(()));

/// For lists of watches and ephemerals, which may take seconds.
pub static SLOW: Queue = Queue(Mutex::const_new(()));

/// For single znodes, which somebody waits for.
pub static TREE: Queue = Queue(Mutex::const_new(()));

/// For checks of every ACL.
pub static ACLS: Queue = Queue(Mutex::const_new(()));

/// For searches in the tree and in the log.
pub static SCAN: Queue = Queue(Mutex::const_new(()));

impl Queue {
    /// Runs `job` when it is its turn.
    pub async fn run<T: Send + 'static>(
        &'static self,
        context: &Arc<ServerContext>,
        job: impl FnOnce(&ServerContext) -> T + Send + 'static,
    ) -> T {
        let (turn, context) = (self.0.lock().await, context.clone());
        // With a box, tokio's task is not compiled again for each job.
        let job: Box<dyn FnOnce() -> T + Send> = Box::new(move || {
            // The job goes on if the client leaves.
            let _turn = turn;
            job(&context)
        });

        match tokio::task::spawn_blocking(job).await {
            Ok(result) => result,
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            // The runtime shuts down, and drops this task too.
            Err(_) => std::future::pending().await,
        }
    }
}

/// Collects a list while writes go on. `after` returns the next [`STEP`] items after the given one.
pub(super) fn in_steps<T>(store: &impl ReadStore, after: impl Fn(&ReadState, Option<&T>) -> Vec<T>) -> Vec<T> {
    let mut all = Vec::new();
    loop {
        let step = store.read(|state| after(state, all.last()));
        let is_last = step.len() < STEP;
        all.extend(step);
        if is_last {
            return all;
        }
    }
}
