//! Reads the login for an AdminServer from a file, since every user of the machine can see the command line.

use axum::http::HeaderValue;
use std::path::{Path, PathBuf};
use zebu_server::config_file::read_text;
use zebu_server::support::files::FileError;

/// Why a file gives no login.
#[derive(Debug, thiserror::Error)]
pub enum AuthFileError {
    #[error(transparent)]
    File(#[from] FileError),
    #[error("{}: expected one line with scheme:auth in UTF-8, for example digest:user:password", .0.display())]
    Content(PathBuf),
}

/// The header `Authorization` for a file with `scheme:auth`.
pub fn read(file: &Path) -> Result<HeaderValue, AuthFileError> {
    let text = read_text(file).map_err(FileError::new("can't read", file))?;
    let line = Some(text.trim()).filter(|line| !line.is_empty() && !line.contains(char::REPLACEMENT_CHARACTER));
    let header = line.and_then(|line| HeaderValue::from_str(&line.replacen([':', ' '], " ", 1)).ok());
    header.ok_or_else(|| AuthFileError::Content(file.into()))
}
