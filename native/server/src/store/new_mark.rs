//! The file `initialize`, which marks a data directory as new. With `db.autocreate=false`, only a marked directory can
//! become the beginning of a new tree.
//!
//! The mark stays until the server has its first leader, and is gone before it acknowledges anything.

use crate::platform::file::inherit_owner;
use crate::support::files::{self, FileError};
use crate::support::user_file::SizeLimit;
use std::path::{Path, PathBuf};
use zebu_protocol::recovery::verdict::EmptyStart;

/// The name of the file.
pub const NAME: &str = "initialize";

/// What Zebu's commands write into it.
pub const TEXT: &str = "This data directory is new. Its server removes this file when it first serves.\n";

/// The places where a server's mark can be.
#[derive(Clone, Debug, Default)]
pub struct NewMark {
    files: Vec<PathBuf>,
}

impl NewMark {
    /// Apache's server looks in `dataLogDir`, although its manual names `dataDir`. So both count.
    pub fn of(data_dir: &Path, data_log_dir: &Path) -> NewMark {
        NewMark { files: vec![data_dir.join(NAME), data_log_dir.join(NAME)] }
    }

    /// Whether the directories are marked.
    pub fn exists(&self) -> bool {
        self.present().next().is_some()
    }

    /// What the mark says about empty directories. `None` if there is no mark.
    pub fn meaning(&self) -> Option<EmptyStart> {
        let file = self.present().next()?;

        // Whoever creates the file by hand tells the server to vote, as in Apache's server.
        if SizeLimit::SERVER_NOTES.read(file).is_ok_and(|content| content != TEXT.as_bytes()) {
            return Some(EmptyStart::Intended);
        }
        // A script may run `zebu init` again on a machine that has lost its disk. If the other members show a history,
        // this server may have had a part in it, and must not vote.
        Some(EmptyStart::Possible)
    }

    /// Marks `dataDir`, durably.
    ///
    /// # Errors
    /// The file can't be written.
    pub fn write(&self) -> Result<(), FileError> {
        let Some(file) = self.files.first() else { return Ok(()) };
        files::write_whole(file, TEXT.as_bytes())?;
        inherit_owner(file, files::folder_of(file)).map_err(FileError::new("can't set the owner of", file))
    }

    /// Removes the mark, durably.
    ///
    /// # Errors
    /// The file can't be removed.
    pub fn remove(&self) -> Result<(), FileError> {
        for file in self.present() {
            files::remove(file)?;
            files::sync_dir(files::folder_of(file))?;
        }
        Ok(())
    }

    fn present(&self) -> impl Iterator<Item = &PathBuf> {
        self.files.iter().filter(|file| file.exists())
    }
}
