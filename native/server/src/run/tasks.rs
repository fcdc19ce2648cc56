//! The work that a server repeats at intervals.

use crate::context::ServerContext;
use crate::store::purge::purge;
use crate::support::memory_limit::return_free_memory;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tracing::warn;
use zebu_core::input::Input;

/// Tells the owner thread twice per tick which sessions were active.
pub async fn report_touched(context: Arc<ServerContext>) {
    let every = Duration::from_millis(context.cfg.timeouts.tick_ms.unsigned_abs() / 2);
    let mut interval = tokio::time::interval(every.max(Duration::from_millis(1)));
    loop {
        interval.tick().await;
        let sessions = context.conns.take_touched();
        if !sessions.is_empty() {
            context.owner.push(Input::Touched { sessions });
        }
    }
}

/// Closes connections of clients that take much memory and don't read, when all connections together take too much.
/// Gives free memory back to the system.
pub async fn relieve_memory(context: Arc<ServerContext>) {
    let mut interval = tokio::time::interval(Duration::from_millis(250));
    loop {
        interval.tick().await;
        context.conns.relieve();
        return_free_memory();
    }
}

pub async fn purge_regularly(snapshots: PathBuf, logs: PathBuf, retain: usize, every: Duration) {
    let mut interval = tokio::time::interval(every);
    loop {
        interval.tick().await;
        let (snapshots, logs) = (snapshots.clone(), logs.clone());
        let result = tokio::task::spawn_blocking(move || purge(&snapshots, &logs, retain)).await;
        if let Ok(Err(e)) = result {
            warn!("autopurge failed: {e}; retrying after autopurge.purgeInterval");
        }
    }
}
