//! The file `zebu.used`, which marks a data directory whose server has had znodes.
//!
//! It lies beside `version-2`, so it outlasts a cleanup of the snapshots and logs. The server then doesn't take its next
//! start for the first one.

use crate::support::files::{self, FileError};
use std::path::{Path, PathBuf};

/// The name of the file. The entry point of the image knows it too.
pub const NAME: &str = "zebu.used";

const TEXT: &str = "This server has had znodes. Without them, it serves no empty tree until `zebu data reset --new`.\n";

/// The place of a server's mark.
#[derive(Clone, Debug, Default)]
pub struct UsedMark {
    file: PathBuf,
}

impl UsedMark {
    /// The mark of this `dataDir`.
    pub fn of(data_dir: &Path) -> UsedMark {
        UsedMark { file: data_dir.join(NAME) }
    }

    /// Whether the directory is marked.
    pub fn exists(&self) -> bool {
        self.file.exists()
    }

    /// Marks the directory, unless it is marked. That is repeated after each start, so it needs no sync.
    pub(crate) fn write(&self) -> Result<(), FileError> {
        if self.exists() { Ok(()) } else { files::write_unsynced(&self.file, TEXT.as_bytes()) }
    }

    /// Removes the mark, since an operator wants an empty tree.
    pub(crate) fn remove(&self) -> Result<(), FileError> {
        files::remove(&self.file)
    }
}
