//! Saves the data from memory when a server ends after its files were removed.

use super::ServeError;
use crate::config_file::ZooCfg;
use crate::context::ServerContext;
use crate::store::kept::from_memory::{self, BackupDirectories};
use crate::store::live_snapshot::LiveSnapshot;
use crate::store::manifest::keeper::ManifestKeeper;
use std::sync::atomic::Ordering::Relaxed;
use tracing::{error, warn};

/// Where such a backup is written.
pub(super) fn places(cfg: &ZooCfg) -> BackupDirectories {
    BackupDirectories::new(&cfg.data_dir, &cfg.data_log_dir, Some(&cfg.file))
}

/// Saves the tree if files that the next start needs are gone. Fails if the data is on no disk afterwards.
pub(super) fn save_memory(
    context: &ServerContext,
    manifest: &ManifestKeeper,
    is_tree_complete: bool,
) -> Result<(), ServeError> {
    // A server that has not served has nothing in memory that its files didn't have.
    if !context.has_served.load(Relaxed) || !context.disk_check.lacks_files(context.last_snapshot.on_disk()) {
        return Ok(());
    }

    warn!("files were removed while the server ran; saving the data from memory before it ends");
    let has_backup = write_backup(context);
    let is_put_back = is_tree_complete && put_back(context, manifest);
    if has_backup || is_put_back {
        return Ok(());
    }

    error!(
        "the data in memory is lost. Don't stop other servers that have lost files, and see \"Removed files\" in \
         docs/troubleshooting.md before you start a server"
    );
    Err(ServeError::NotSaved)
}

/// Writes a backup into the first place that takes it. Returns whether there was one.
fn write_backup(context: &ServerContext) -> bool {
    let on_progress = || context.has_rescued_more.store(true, Relaxed);
    for dir in places(&context.cfg).dirs() {
        match from_memory::write(dir, LiveSnapshot::begin(&context.tree), on_progress) {
            Ok(file) => {
                warn!(
                    "the data from memory is in the backup {}. It may be the only copy, so see \"Removed files\" in \
                     docs/troubleshooting.md before you start a server",
                    file.display()
                );
                return true;
            }
            Err(error) => warn!("{error}"),
        }
    }
    false
}

/// Writes the tree back into the data directory, if only the epoch files are there. Returns whether it has.
///
/// Suppose that all files were removed, and an election has then written the epoch files again. At the next start,
/// epochs without data would look like a data loss, and nobody could lead. But this server has lost nothing: it has its
/// promised epochs on disk, and all of its history in memory.
fn put_back(context: &ServerContext, manifest: &ManifestKeeper) -> bool {
    let on_progress = || context.has_rescued_more.store(true, Relaxed);
    match from_memory::put_back(manifest, &context.tree, on_progress) {
        Ok(Some(file)) => {
            warn!("only the epoch files were left, so all data from memory is in {} too", file.display());
            true
        }
        Ok(None) => false,
        Err(error) => {
            warn!("{error}; the data from memory is not put back into the data directory");
            false
        }
    }
}
