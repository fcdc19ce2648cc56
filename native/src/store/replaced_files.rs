//! Keeps the files that an older state of the leader replaces. The leader's state counts, but the replaced files may be
//! the last copy of some data, for example if the other servers were restored from an old backup. So they are moved to a
//! folder `replaced-by.<zxid>`. Only the last such folder is kept, so that the disk does not fill up.

use super::log;
use crate::files::{self, FileError, ReadAhead};
use std::fs;
use std::path::{Path, PathBuf};
use tracing::warn;
use zebu_core::id::Zxid;

const PREFIX: &str = "replaced-by.";

fn folder(dir: &Path, zxid: Zxid) -> PathBuf {
    dir.join(format!("{PREFIX}{:x}", zxid.0))
}

/// The last transaction in the files.
fn last(snapshot_dir: &Path, log_dir: &Path) -> Result<Zxid, FileError> {
    let mut last = files::snapshots(snapshot_dir)?.last().map_or(Zxid::ZERO, |(zxid, ..)| *zxid);
    let Some((_, newest)) = files::logs(log_dir)?.pop() else { return Ok(last) };
    let mut records = log::source::scan(&newest, ReadAhead::On)?;
    while let Some(record) = records.next_record()? {
        last = last.max(record.zxid);
    }
    Ok(last)
}

/// Whether the files have to be kept, because they are newer than the leader's state at `zxid`. If so, creates the folder
/// for them and removes earlier ones. Returns the same after a crash.
pub fn begin(snapshot_dir: &Path, log_dir: &Path, zxid: Zxid) -> Result<bool, FileError> {
    if folder(snapshot_dir, zxid).exists() {
        return Ok(true);
    }
    let last = last(snapshot_dir, log_dir)?;
    if last <= zxid {
        return Ok(false);
    }
    make_folders(snapshot_dir, log_dir, zxid)?;
    warn!(
        "this server had transactions up to {last}, but the leader's state ends at {zxid}. The leader's state replaces \
         this server's data. The old files are kept in {} until the next such replacement; remove them if you don't \
         need them",
        folder(snapshot_dir, zxid).display()
    );
    Ok(true)
}

/// Creates the folders for the files that the state at `zxid` replaces, and removes earlier ones.
pub fn make_folders(snapshot_dir: &Path, log_dir: &Path, zxid: Zxid) -> Result<(), FileError> {
    for dir in [log_dir, snapshot_dir] {
        for (name, earlier) in files::listing(dir)? {
            if name.starts_with(PREFIX) {
                fs::remove_dir_all(&earlier).map_err(FileError::new("can't remove", &earlier))?;
            }
        }
        let new = folder(dir, zxid);
        fs::create_dir_all(&new).map_err(FileError::new("can't create the directory", &new))?;
        files::sync_dir(dir)?;
    }
    Ok(())
}

/// Moves a file to the folder.
pub fn keep(old: &Path, zxid: Zxid) -> Result<(), FileError> {
    let (Some(dir), Some(name)) = (old.parent(), old.file_name()) else { return Ok(()) };
    fs::rename(old, folder(dir, zxid).join(name)).map_err(FileError::new("can't move the replaced file", old))
}

/// Makes the moved files of `dir` durable.
pub fn sync(dir: &Path, zxid: Zxid) -> Result<(), FileError> {
    files::sync_dir(&folder(dir, zxid))
}
