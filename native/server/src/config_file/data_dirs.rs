//! What the tools for data directories need from `zoo.cfg`.

use super::error::ConfigError;
use super::keys::Keys;
use super::parse;
use super::properties::{self, Entry};
use super::storage::{self, RecoveryCfg};
use crate::support::user_file::SizeLimit;
use std::path::{Path, PathBuf};

/// Where a server has its files, and how many it keeps.
#[derive(Debug)]
pub struct DataDirs {
    /// `dataDir`.
    pub data: PathBuf,
    /// `dataLogDir`, or else `dataDir`.
    pub logs: PathBuf,
    /// `autopurge.snapRetainCount`.
    pub retain: usize,
}

impl DataDirs {
    /// Reads only these keys. So the file may have others that a server refuses, or name key stores that this user
    /// can't read.
    ///
    /// # Errors
    /// The file can't be read, or one of these keys is wrong.
    pub fn read(file: &Path) -> Result<DataDirs, ConfigError> {
        let entries = entries(file)?;
        let mut keys = Keys::new(file, &entries);
        let data = parse::data_dir(&mut keys)?;
        let logs = parse::data_log_dir(&mut keys, &data)?;
        Ok(DataDirs { data, logs, retain: storage::snap_retain(&mut keys)? })
    }
}

impl RecoveryCfg {
    /// Reads only these keys, like [`DataDirs::read`].
    ///
    /// # Errors
    /// The file can't be read, or one of these keys is wrong.
    pub fn read(file: &Path) -> Result<RecoveryCfg, ConfigError> {
        storage::recovery(&mut Keys::new(file, &entries(file)?))
    }
}

fn entries(file: &Path) -> Result<Vec<Entry>, ConfigError> {
    let bytes = SizeLimit::SETTINGS.read(file).map_err(|error| ConfigError::Unreadable { file: file.into(), error })?;
    properties::parse(file, &bytes)
}
