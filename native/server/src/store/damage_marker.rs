//! The file `zebu.damage`. It exists from the moment that damage is detected until all data is durable again. A start
//! in between does not trust the other files in that folder.

use crate::platform::file::rename;
use crate::support::files::{self, FileError};
use std::path::Path;

/// The name of the file, which describes the damage.
pub const MARKER: &str = "zebu.damage";

/// The prefix of damaged files that are kept.
pub const PREFIX: &str = "damaged.";

/// The last line of a marker, once the other files are a leader's.
const REPLACED: &str = "The damaged files are set aside, but the copy from the leader is not complete yet.\n";

/// Whether a folder is marked as damaged.
pub fn is_marked(dir: &Path) -> bool {
    dir.join(MARKER).exists()
}

/// Marks a folder, durably. A start that detects damage marks the folder of snapshots; truncating a log by hand marks
/// the folder of the log.
pub fn mark(dir: &Path, fact: &str) -> Result<(), FileError> {
    mark_like(dir, fact, &dir.join(MARKER))
}

/// Like [`mark`], but the marker gets the owner of `model`. The server can then read one that root has written.
pub fn mark_like(dir: &Path, fact: &str, model: &Path) -> Result<(), FileError> {
    files::write_whole_like(&dir.join(MARKER), model, format!("{fact}\n").as_bytes())
}

/// Whether a folder is marked, and still has the files for which it was marked.
pub(super) fn has_damaged_files(dir: &Path) -> bool {
    is_marked(dir) && !std::fs::read_to_string(dir.join(MARKER)).is_ok_and(|text| text.ends_with(REPLACED))
}

/// Notes that the damaged files of a folder are set aside. It stays marked.
pub(super) fn note_replacement(dir: &Path) -> Result<(), FileError> {
    if !has_damaged_files(dir) {
        return Ok(());
    }

    let path = dir.join(MARKER);
    let fact = std::fs::read(&path).map_err(FileError::new("can't read", &path))?;
    files::write_whole(&path, &[&fact, REPLACED.as_bytes()].concat())
}

/// Removes the markers, once all data is durable again.
pub fn unmark(snapshot_dir: &Path, log_dir: &Path) -> Result<(), FileError> {
    for dir in [snapshot_dir, log_dir].into_iter().filter(|dir| is_marked(dir)) {
        files::remove(&dir.join(MARKER))?;
        files::sync_dir(dir)?;
    }
    Ok(())
}

/// Whether a file has a name that [`set_aside`] gives.
pub(super) fn is_set_aside(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.to_string_lossy().starts_with(PREFIX))
}

/// Renames a damaged file, so that the damage can be examined later. Never replaces an earlier one.
pub fn set_aside(path: &Path) -> Result<(), FileError> {
    let name = path.file_name().unwrap_or_default().display();
    let (mut other, mut number) = (path.with_file_name(format!("{PREFIX}{name}")), 1);
    while other.exists() {
        number += 1;
        other.set_file_name(format!("{PREFIX}{name}.{number}"));
    }
    rename(path, &other).map_err(FileError::new("can't rename the damaged file", path))
}
