//! A package may start a standalone server before it is configured. If no client came, that directory has no data, but an
//! id and epochs that would keep it out of an ensemble. The same goes for a member that was started alone by mistake.

use super::{dir_marker, epochs, lineage, log_index};
use crate::support::files::{self, FileError};
use std::path::Path;
use tracing::info;
use zebu_protocol::disk_integrity::DiskIntegrity;
use zebu_protocol::id::Zxid;
use zebu_protocol::server::Recovered;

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

/// Gives a member its earlier epochs back, if it has run alone without a transaction. With the later ones, it would seem
/// to have newer data than the others.
pub(crate) fn undo_time_alone(snapshots: &Path, recovered: &mut Recovered) -> Result<(), FileError> {
    if recovered.integrity != DiskIntegrity::Intact {
        return Ok(());
    }
    let last = recovered.entries.last().map_or(recovered.snapshot, |(zxid, _)| *zxid);
    let mut stored = lineage::read(snapshots)?;
    let Some((accepted, current)) = stored.undo_time_alone(recovered.accepted, last) else { return Ok(()) };

    info!("this member has run alone, but has written nothing; returning to epoch {current}");
    // The second copy would take a lower epoch for damage. A start after a crash repeats this until ACCEPTED is written.
    files::remove(&snapshots.join(epochs::RECORD))?;
    files::sync_dir(snapshots)?;
    epochs::write(snapshots, epochs::CURRENT, current)?;
    epochs::write(snapshots, epochs::ACCEPTED, accepted)?;

    recovered.accepted = accepted;
    recovered.current = current;
    lineage::write(snapshots, &stored)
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
