//! Keeps long responses to four-letter words and AdminServer commands from delaying clients.
//!
//! Such a response is made on tokio's pool for blocking work, reads the tree in steps, and shares its core (see
//! [`pace`]). Each kind of work has its own `JobQueue`, so that a slow kind doesn't delay a quick one.

use super::pace::{self, give_way};
use crate::context::ServerContext;
use std::sync::Arc;
use tokio::sync::Mutex;
use zebu_protocol::processor::ReadState;
use zebu_protocol::server::ReadStore;

/// The most items that are read while the tree is locked.
pub(super) const STEP: usize = 1024;

/// Runs one job at a time, so that many requests can't take all cores or memory.
pub struct JobQueue(Mutex<()>);

/// For health checks and metrics. The time that they take grows only with the number of connections.
pub static QUICK: JobQueue = JobQueue(Mutex::const_new(()));

/// For the sizes of directories. A disk may hang, and metrics must still be answered then.
pub static DISK: JobQueue = JobQueue(Mutex::const_new(()));

/// For the free space, which must not wait for the sizes of directories.
pub(super) static SPACE: JobQueue = JobQueue(Mutex::const_new(()));

/// For lists of watches and ephemerals, which may take seconds.
pub static SLOW: JobQueue = JobQueue(Mutex::const_new(()));

/// For reading a single znode. A user of the lab is waiting for the result.
pub static TREE: JobQueue = JobQueue(Mutex::const_new(()));

/// For checks of every ACL.
pub static ACLS: JobQueue = JobQueue(Mutex::const_new(()));

/// For searches in the tree and in the log.
pub static SCAN: JobQueue = JobQueue(Mutex::const_new(()));

/// For the sizes of subtrees. The lab asks for them regularly, which must not delay a user's search.
pub static SIZES: JobQueue = JobQueue(Mutex::const_new(()));

impl JobQueue {
    /// Runs `job` when it is its turn.
    pub async fn run<T: Send + 'static>(
        &'static self,
        context: &Arc<ServerContext>,
        job: impl FnOnce(&ServerContext) -> T + Send + 'static,
    ) -> T {
        let turn = self.0.lock().await;
        let context = context.clone();
        // With a box, tokio's task is not compiled again for each job.
        let job: Box<dyn FnOnce() -> T + Send> = Box::new(move || {
            // The job holds the lock, because the job keeps running if the client leaves and this future is dropped.
            let _turn = turn;
            pace::run(|| job(&context))
        });

        match tokio::task::spawn_blocking(job).await {
            Ok(result) => result,
            Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
            // The runtime shuts down, and drops this task too.
            Err(_) => std::future::pending().await,
        }
    }
}

/// Limits the memory for a list of paths, such as that of `dump` or `wchc`, and for the text that is made from the
/// list.
#[derive(Debug)]
pub struct ListBudget {
    room: usize,
    used: usize,
}

/// Why a list is not made.
#[derive(Debug, thiserror::Error)]
#[error(
    "The list is too long for the memory that this server has left. Use `mntr`, `wchs` or `zebu cli largest`, or raise \
     the memory limit"
)]
pub struct ListTooLong;

impl ListBudget {
    /// About what an entry needs beside its path: its places in lists that grow, and a session id in the text.
    const ENTRY_BYTES: usize = 80;

    /// A budget of the memory that the server has left.
    pub fn of(context: &ServerContext) -> ListBudget {
        ListBudget { room: context.conns.memory().unused_room(), used: 0 }
    }

    /// The capacity to allocate for the text of the entries so far. Without it the buffer would have to grow, and the
    /// old and the new buffer together would take three times the size.
    pub fn text_capacity(&self) -> usize {
        self.used
    }

    fn take(&mut self, path_bytes: usize) -> Result<(), ListTooLong> {
        self.used += Self::ENTRY_BYTES + path_bytes;
        if self.used > self.room { Err(ListTooLong) } else { Ok(()) }
    }
}

/// Collects a list while writes go on. `after` returns the next [`STEP`] items after the given one. `path_bytes` is the
/// length of an item's path.
pub(super) fn in_steps<T>(
    store: &impl ReadStore,
    budget: &mut ListBudget,
    path_bytes: fn(&T) -> usize,
    after: impl Fn(&ReadState, Option<&T>) -> Vec<T>,
) -> Result<Vec<T>, ListTooLong> {
    let mut all = Vec::new();
    loop {
        give_way();
        let step = store.read(|state| after(state, all.last()));
        for item in &step {
            budget.take(path_bytes(item))?;
        }

        let is_last = step.len() < STEP;
        all.extend(step);
        if is_last {
            return Ok(all);
        }
    }
}
