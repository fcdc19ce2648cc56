//! Changes `dataLogDir` in a `zoo.cfg`, and keeps all other lines.

use super::edit::ConfigText;
use crate::support::files::{self, FileError};
use crate::support::user_file::SizeLimit;
use std::path::{Path, PathBuf};

const KEY: &str = "dataLogDir";

/// Fails unless [`set`] can replace the file. To find out, this really replaces it, with the same content.
pub(crate) fn require_writable(zoo_cfg: &Path) -> Result<(), FileError> {
    let (file, content) = read(zoo_cfg)?;
    let result = files::write_whole(&file, &content);
    // A file that is mounted by itself only refuses the last step.
    if result.is_err() && files::beside(&file).exists() {
        files::remove(&files::beside(&file))?;
    }
    result
}

/// Sets the key, or removes it if there is no `dir`.
pub(crate) fn set(zoo_cfg: &Path, dir: Option<&Path>) -> Result<(), FileError> {
    let (file, content) = read(zoo_cfg)?;
    let mut text = ConfigText::new(&content);
    match dir {
        Some(dir) => text.set(KEY, &dir.to_string_lossy()),
        None => text.remove(KEY),
    }
    files::write_whole(&file, &text.to_bytes())
}

/// A link stays a link: the file to which it leads is replaced.
fn read(zoo_cfg: &Path) -> Result<(PathBuf, Vec<u8>), FileError> {
    let file = zoo_cfg.canonicalize().map_err(FileError::new("can't find", zoo_cfg))?;
    let content = SizeLimit::SETTINGS.read(&file).map_err(FileError::new("can't read", &file))?;
    Ok((file, content))
}
