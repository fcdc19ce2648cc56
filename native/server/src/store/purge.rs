//! Removes old snapshots and logs (`autopurge`).

use super::snapshots;
use crate::support::files::{self, FileError};
use std::path::{Path, PathBuf};
use tracing::info;

/// The files that may be removed: logs first, each kind in ascending order. The newest `retain` snapshots that seem valid
/// stay, and every log that may hold a transaction after the oldest of them. Invalid snapshots do not count towards
/// `retain`.
pub fn plan(snapshot_dir: &Path, log_dir: &Path, retain: usize) -> Result<Vec<PathBuf>, FileError> {
    let snapshots = files::snapshots(snapshot_dir)?;
    // Two snapshots of the same zxid with different compression count as one. Decompression takes time, so no more files
    // are checked than needed.
    let (mut kept, mut oldest_kept) = (0, None);
    for (zxid, compression, path) in snapshots.iter().rev() {
        if kept == retain.max(1) {
            break;
        }
        if oldest_kept != Some(*zxid) && snapshots::seems_valid(path, *compression) {
            (kept, oldest_kept) = (kept + 1, Some(*zxid));
        }
    }
    let Some(oldest_kept) = oldest_kept.filter(|_| kept == retain.max(1)) else { return Ok(Vec::new()) };
    let logs = files::logs(log_dir)?;
    let needed_from = logs.iter().rev().map(|(first, _)| *first).find(|first| *first <= oldest_kept);
    let old_logs = logs.into_iter().filter(|(first, _)| needed_from.is_some_and(|from| *first < from));
    let old_snapshots = snapshots.into_iter().filter(|(zxid, ..)| *zxid < oldest_kept);
    Ok(old_logs.map(|(_, path)| path).chain(old_snapshots.map(|(.., path)| path)).collect())
}

/// Removes the files of the [`plan`].
pub fn purge(snapshot_dir: &Path, log_dir: &Path, retain: usize) -> Result<(), FileError> {
    let old = plan(snapshot_dir, log_dir, retain)?;
    old.iter().try_for_each(|path| files::remove(path))?;
    if !old.is_empty() {
        info!("autopurge kept the newest {retain} snapshots and their logs (old files removed: {})", old.len());
    }
    Ok(())
}
