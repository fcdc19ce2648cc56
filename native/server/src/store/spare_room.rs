//! The file `zebu.spare`, which holds a little room on the disk for an operator's commands.
//!
//! A command that frees a disk first has to note in the manifest that it has begun. On a full disk, it removes this
//! file for that. The next start makes it again.

use crate::platform::file::free_space;
use crate::store::dir::Folders;
use crate::support::files::{self, FileError};
use std::io::{self, Write as _};
use std::path::Path;
use tracing::warn;

const NAME: &str = "zebu.spare";

/// Enough for some manifests, directories and a `zoo.cfg`.
const BYTES: usize = 256 << 10;

/// On a disk with less room, the server needs all of it.
const MIN_FREE_BYTES: u64 = 4 << 20;

/// Makes the file in each folder that lacks it.
pub(crate) fn hold(folders: &Folders) {
    for dir in folders.each() {
        if let Err(error) = hold_in(dir) {
            warn!(
                "can't write {}: {error}; if the disk fills up, commands may fail to free it",
                dir.join(NAME).display()
            );
        }
    }
}

fn hold_in(dir: &Path) -> io::Result<()> {
    let path = dir.join(NAME);
    if path.metadata().is_ok_and(|found| found.len() == BYTES as u64) || free_space(dir)? < MIN_FREE_BYTES {
        return Ok(());
    }
    files::remove(&path).map_err(io::Error::other)?;
    files::create_data_file(&path)?.write_all(&vec![0; BYTES])
}

/// Gives the room back to the disk.
pub(crate) fn release(folders: &Folders) -> Result<(), FileError> {
    folders.each().try_for_each(|dir| files::remove(&dir.join(NAME)))
}
