//! Writes the files of a server's setup.

use std::io::Write as _;
use std::path::Path;
use zebu_server::platform::file::{SyncExt as _, inherit_owner, with_mode};
use zebu_server::support::files::{self, FileError};

/// Who may read a file. A stricter umask applies too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readers {
    Owner,
    Group,
    Everybody,
}

/// Writes a file that only this user can read. It replaces an old one.
///
/// # Errors
/// It can't be written.
pub fn write_secret(path: &Path, text: &str) -> Result<(), FileError> {
    write(path, text.as_bytes(), Readers::Owner, None)
}

/// Writes a file at once and durably. If root does it, the file belongs to the owner of `owned_like`.
///
/// # Errors
/// It can't be written. An old file is then unchanged.
pub fn write(path: &Path, content: &[u8], readers: Readers, owned_like: Option<&Path>) -> Result<(), FileError> {
    let mode = match readers {
        Readers::Owner => 0o600,
        Readers::Group => 0o640,
        Readers::Everybody => 0o666,
    };
    // A file of an interrupted attempt may have another mode, or be open elsewhere.
    let temporary = files::beside(path);
    files::remove(&temporary)?;

    let written = with_mode(mode).write(true).create_new(true).open(&temporary).and_then(|mut file| {
        file.write_all(content)?;
        file.fsync()?;
        owned_like.map_or(Ok(()), |model| inherit_owner(&temporary, model))
    });
    let result = written.map_err(FileError::new("can't write", path)).and_then(|()| files::rename(&temporary, path));
    if result.is_err() && temporary.exists() {
        files::remove(&temporary)?;
    }
    result
}
