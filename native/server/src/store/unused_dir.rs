//! A package may start a standalone server before it is configured. If no client came, that directory has no data, but an
//! id and epochs that would keep it out of an ensemble.

use super::{dir_marker, epochs, lineage, log_index};
use crate::support::files::{self, FileError};
use std::path::Path;
use tracing::info;
use zebu_protocol::id::Zxid;

/// Makes such a directory a new one. Leaves any other alone.
pub(super) fn reset(snapshots: &Path, logs: &Path) -> Result<(), FileError> {
    if !is_unused(snapshots, logs)? {
        return Ok(());
    }

    info!("{}: only a server without clients has run here; starting as a new member", snapshots.display());
    // The lineage goes last, so that a start after a crash goes on from here.
    for (dir, names) in [
        (snapshots, &[epochs::RECORD, epochs::CURRENT, epochs::ACCEPTED, dir_marker::NAME][..]),
        (logs, &[dir_marker::NAME, log_index::NAME]),
        (snapshots, &[lineage::NAME]),
    ] {
        names.iter().try_for_each(|name| files::remove(&dir.join(name)))?;
        files::sync_dir(dir)?;
    }
    Ok(())
}

fn is_unused(snapshots: &Path, logs: &Path) -> Result<bool, FileError> {
    let has_state = files::snapshots(snapshots)?.iter().any(|(zxid, ..)| *zxid > Zxid::ZERO);
    if has_state || !files::logs(logs)?.is_empty() || dir_marker::has_logs_elsewhere(snapshots, logs)? {
        return Ok(false);
    }

    // The lineage is written late, so it may not know of a promise to another server.
    let Some(alone) = lineage::read(snapshots)?.unused_until() else { return Ok(false) };
    Ok(epochs::read(snapshots, epochs::ACCEPTED).is_ok_and(|accepted| accepted.is_none_or(|epoch| epoch == alone)))
}
