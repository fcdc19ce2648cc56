//! The keys for recording a server's inputs.

use super::error::ConfigError;
use super::keys::Keys;
use std::path::{Path, PathBuf};

/// The settings of the recording.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordingCfg {
    /// `recording.dir`.
    pub dir: PathBuf,
    /// `recording.maxSizeInMb`, in bytes: the limit for all files together.
    pub max_size: u64,
}

/// Reads the `recording.` keys; `None` if the server doesn't record.
pub fn settings(file: &Path, keys: &mut Keys<'_>) -> Result<Option<RecordingCfg>, ConfigError> {
    if let Some(entry) = keys.find("recording.dir").filter(|_| !cfg!(feature = "recording")) {
        return Err(ConfigError::Unsupported {
            file: file.into(),
            line: entry.line,
            key: entry.key.clone(),
            value: entry.value.clone(),
            what: "this program was built without the feature `recording`; use a build with the default features, \
                   or remove the line"
                .into(),
        });
    }
    let max_size = keys.number("recording.maxSizeInMb", 1..=1 << 20)?.unwrap_or(1024).unsigned_abs() << 20;
    Ok(keys.path("recording.dir")?.map(|dir| RecordingCfg { dir, max_size }))
}
