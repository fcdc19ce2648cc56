//! Replaces all data by a state that the leader sent, atomically.
//!
//! First the logs and snapshots are set aside ([`kept`]), unless the state certainly contains them. Then the
//! state gets the name `install.<zxid>` (compressed: `install.<zxid>.gz`). As soon as that file exists, only it counts.
//! Finally the old files are removed, and it is renamed to a snapshot. If a crash interrupts this, the next start
//! finishes it.

use crate::platform::file::free_space;
use crate::store::dir::Folders;
use crate::store::kept::{self, OldData, containment};
use crate::store::manifest::keeper::ManifestKeeper;
use crate::store::snapshots::{self, SnapshotFile, SnapshotsError, Unusable, received};
use crate::store::{log, old_markers, purge};
use crate::support::files::{self, FileError, ReadAhead};
use std::path::{Path, PathBuf};
use tracing::{info, warn};
use zebu_protocol::disk::names::{self, Compression};
use zebu_protocol::id::Zxid;
use zebu_protocol::recovery::manifest::{FilesState, Required};
use zebu_protocol::tree::{DigestCheck, Tree};

const PREFIX: &str = "install.";

/// Beside a new state, a server needs room for two more snapshots that a purge keeps, one that it writes, and the log.
const FREE_SNAPSHOTS: u64 = 5;

/// Writes a leader's state to a temporary file, unless it was received into one. This can be repeated.
pub fn write_state(snapshot_dir: &Path, zxid: Zxid, body: &[u8], compression: Compression) -> Result<Begun, FileError> {
    let path = match received::file_of(body) {
        Some((file, _)) => file.to_owned(),
        None => {
            let path = snapshot_dir.join(format!("{PREFIX}{:x}.tmp", zxid.0));
            snapshots::write_around(&path, body, compression)?;
            path
        }
    };
    Ok(Begun { zxid, compression, path })
}

/// Replaces all data by that state.
pub fn install(manifest: &ManifestKeeper, state: Begun, old: OldData) -> Result<(), FileError> {
    let folders = manifest.folders();
    let repair = manifest.read(|manifest| manifest.state.clone());
    match old {
        // Nothing is known about damaged files.
        _ if matches!(repair, FilesState::Repairing(_)) => keep_what_fits(folders, &state)?,
        OldData::Contained => {}
        OldData::SharedUpto(shared) => kept::keep_proposals(folders, shared)?,
        OldData::Differing => keep_what_fits(folders, &state)?,
        OldData::Unknown => keep_unless_contained(folders, &state, repair.damage().is_some())?,
    }
    replace(manifest, state)
}

/// Replaces all data by an uncompressed, durable snapshot `file` in the folder of snapshots. Keeps the old files.
pub fn install_file(manifest: &ManifestKeeper, zxid: Zxid, file: &Path) -> Result<(), FileError> {
    let state = Begun { zxid, compression: Compression::None, path: file.into() };
    keep_what_fits(manifest.folders(), &state)?;
    replace(manifest, state)
}

/// Puts a state in place of the old files. What is worth keeping of them has been set aside.
fn replace(manifest: &ManifestKeeper, state: Begun) -> Result<(), FileError> {
    manifest.commit(|manifest| {
        manifest.required = Some(Required::default());
        if let FilesState::Repairing(damage) = &manifest.state {
            manifest.state = FilesState::Copying(damage.clone());
        }
    })?;

    let folders = manifest.folders();
    let path = folders.snapshots.join(format!("{PREFIX}{:x}{}", state.zxid.0, state.compression.suffix()));
    files::rename(&state.path, &path)?;
    finish(folders, &Begun { path, ..state })?;
    manifest.list(state.zxid);
    Ok(())
}

/// A state that is not yet renamed to a snapshot.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Begun {
    zxid: Zxid,
    compression: Compression,
    path: PathBuf,
}

impl Begun {
    pub fn zxid(&self) -> Zxid {
        self.zxid
    }

    /// Loads it like a snapshot.
    pub fn load(&self, read_ahead: ReadAhead) -> Result<(DigestCheck, Tree), SnapshotsError> {
        snapshots::load(self.zxid, self.compression, &self.path, read_ahead).map_err(|error| match error {
            Unusable::Unreadable(error) => error.into(),
            Unusable::Wrong(why) => {
                let dir = files::folder_of(&self.path).into();
                SnapshotsError::NoneValid { dir, count: 1, newest: self.path.clone(), why }
            }
        })
    }
}

/// Sets the old files aside, unless the state certainly contains them.
fn keep_unless_contained(folders: &Folders, state: &Begun, is_repair_open: bool) -> Result<(), FileError> {
    let file = SnapshotFile::open(&state.path, state.compression, ReadAhead::On)?;
    match containment::contains_all(&file, state.zxid, folders, is_repair_open) {
        Ok(true) => return Ok(()),
        Ok(false) => {}
        Err(error) => warn!("can't compare the old files with the state at {}: {error}; keeping them", state.zxid),
    }
    keep_what_fits(folders, state)
}

/// The newest intact snapshot and the log after it have the whole state. On a tight disk, older files would take the room
/// that this server needs for its own snapshots, and the ensemble would refuse writes.
fn keep_what_fits(folders: &Folders, state: &Begun) -> Result<(), FileError> {
    if is_disk_tight(&folders.snapshots, state) {
        purge::purge(&folders.snapshots, &folders.logs, 1, None)?;
    }
    kept::keep_all(folders, state.zxid).map(drop)
}

/// If a size can't be read, nothing is removed.
fn is_disk_tight(snapshot_dir: &Path, state: &Begun) -> bool {
    let sizes = free_space(snapshot_dir).ok().zip(state.path.metadata().ok());
    sizes.is_some_and(|(free, file)| (1..FREE_SNAPSHOTS * file.len()).contains(&free))
}

fn finish(folders: &Folders, state: &Begun) -> Result<(), FileError> {
    for other in begun(&folders.snapshots)?.iter().filter(|other| other.path != state.path) {
        files::remove(&other.path)?;
    }
    for dir in folders.each() {
        files::data_files(dir)?.iter().try_for_each(|(_, old)| files::remove(old))?;
        files::sync_dir(dir)?;
    }
    files::rename(&state.path, &folders.snapshots.join(names::snapshot(state.zxid, state.compression)))
}

/// The states that an interrupted replacement left, in ascending order. Normally there is at most one; if there were two,
/// the later one would count.
fn begun(snapshot_dir: &Path) -> Result<Vec<Begun>, FileError> {
    let mut begun = Vec::new();
    for (name, path) in files::listing(snapshot_dir)? {
        let parts = name.strip_prefix(PREFIX).and_then(names::zxid_and_compression);
        begun.extend(parts.map(|(zxid, compression)| Begun { zxid, compression, path }));
    }
    begun.sort();
    Ok(begun)
}

/// Removes incomplete files.
pub fn forget_unfinished(snapshot_dir: &Path) -> Result<(), FileError> {
    for (name, path) in files::listing(snapshot_dir)? {
        let stem = name.strip_suffix(".tmp").unwrap_or_default();
        if stem.starts_with(PREFIX) || stem.starts_with("snapshot.") {
            files::remove(&path)?;
        }
    }
    Ok(())
}

/// A state whose installation was interrupted.
pub fn pending(snapshot_dir: &Path) -> Result<Option<Begun>, FileError> {
    Ok(files::if_present(snapshot_dir, begun)?.pop())
}

/// Finishes an interrupted replacement, and removes incomplete files.
pub fn resume(folders: &Folders) -> Result<(), FileError> {
    if let Some(state) = pending(&folders.snapshots)? {
        if old_markers::may_have_kept_nothing(&folders.snapshots, state.zxid) {
            keep_unless_contained(folders, &state, false)?;
        }
        finish(folders, &state)?;
        info!("finished an interrupted copy of the leader's data (zxid {})", state.zxid);
    }
    files::remove(&folders.logs.join(log::UNFINISHED_CUT))?;
    forget_unfinished(&folders.snapshots)
}
