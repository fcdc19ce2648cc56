//! Saves the tree of a server that ends after its files were removed, since its memory may have the only copy.
//!
//! The file is a backup outside `version-2`, and no start loads it. As a snapshot it would let a member vote without its
//! promises and its last proposals. Only a server that still has both may put its tree back.

use crate::store::dir::Folders;
use crate::store::epochs;
use crate::store::live_snapshot::LiveSnapshot;
use crate::store::manifest::keeper::ManifestKeeper;
use crate::store::shared_tree::SharedTree;
use crate::store::snapshots;
use crate::support::files::{self, FileError};
use std::path::{Path, PathBuf};
use zebu_protocol::disk::names::{self, Compression};
use zebu_protocol::recovery::manifest::Required;

const PREFIX: &str = "from-memory.";
const SUFFIX: &str = ".snapshot";

/// The directories for such a backup, the best one first.
///
/// A data directory that was removed or unmounted often can't be written any more. Under systemd that even holds after
/// somebody has created it again.
#[derive(Debug)]
pub struct BackupDirectories(Vec<PathBuf>);

impl BackupDirectories {
    /// `dataDir`, `dataLogDir`, and the directory of `zoo.cfg` if that is known.
    pub fn new(data_dir: &Path, log_dir: &Path, config: Option<&Path>) -> BackupDirectories {
        let mut dirs: Vec<PathBuf> = Vec::new();
        for dir in [data_dir, log_dir].into_iter().chain(config.map(files::folder_of)) {
            if !dirs.iter().any(|known| known == dir || files::is_same(known, dir)) {
                dirs.push(dir.into());
            }
        }
        BackupDirectories(dirs)
    }

    pub(crate) fn dirs(&self) -> &[PathBuf] {
        &self.0
    }

    /// A warning for each backup in them.
    pub fn warnings(&self) -> Vec<String> {
        // The parent of a copy may be any folder, also one that this user can't list.
        let all = self.0.iter().flat_map(|dir| files::listing(dir).unwrap_or_default());
        all.filter(|(name, _)| is_backup(name)).map(|(_, path)| warning(&path)).collect()
    }
}

fn is_backup(name: &str) -> bool {
    // An interrupted one can't be restored, but it shows that the files lack writes.
    name.starts_with(PREFIX) && name.trim_end_matches(".tmp").ends_with(SUFFIX)
}

fn warning(backup: &Path) -> String {
    let is_incomplete = backup.extension().is_some_and(|extension| extension == "tmp");
    let remark = if is_incomplete { " (incomplete, and can't be restored)" } else { "" };
    format!(
        "{}{remark}: a server wrote this backup after its files were removed. It may have writes that version-2 lacks, \
         so see \"Removed files\" in docs/troubleshooting.md. If no znodes are missing, delete it",
        backup.display()
    )
}

/// Writes the backup into `dir`, and returns its path.
pub(crate) fn write(dir: &Path, snapshot: LiveSnapshot, on_progress: impl Fn()) -> Result<PathBuf, FileError> {
    let path = dir.join(format!("{PREFIX}{:x}{SUFFIX}", snapshot.zxid().0));
    write_as(&path, snapshot, on_progress)?;
    Ok(path)
}

/// Writes the tree as a snapshot, if the folders have the epochs but no data. Returns its path. The tree must have all
/// transactions of the server.
pub(crate) fn put_back(
    manifest: &ManifestKeeper,
    tree: &SharedTree,
    on_progress: impl Fn(),
) -> Result<Option<PathBuf>, FileError> {
    let Folders { snapshots: snapshot_dir, logs: log_dir } = manifest.folders();
    for name in [epochs::ACCEPTED, epochs::CURRENT] {
        if epochs::read(snapshot_dir, name)?.epoch().is_none() {
            return Ok(None);
        }
    }
    // Files that are left may have gaps, which a newer snapshot would hide.
    if !files::snapshots(snapshot_dir)?.is_empty() || !files::logs(log_dir)?.is_empty() {
        return Ok(None);
    }

    let snapshot = LiveSnapshot::begin(tree);
    let zxid = snapshot.zxid();
    let path = snapshot_dir.join(names::snapshot(zxid, Compression::None));
    write_as(&path, snapshot, on_progress)?;
    manifest.commit(|manifest| manifest.required = Some(Required::only(zxid)))?;
    Ok(Some(path))
}

fn write_as(path: &Path, snapshot: LiveSnapshot, on_progress: impl Fn()) -> Result<(), FileError> {
    let zxid = snapshot.zxid();
    // The log has ended, so it needs no reserve.
    snapshots::create(path, Compression::None, 0, |out| {
        snapshot.write_file(Some(zxid), |piece| out.write_all(&piece).inspect(|()| on_progress()))
    })?;
    Ok(())
}
