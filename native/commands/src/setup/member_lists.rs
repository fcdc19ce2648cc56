//! A server keeps each list of members in a file beside its `zoo.cfg`. They tell which ids were in use.

use super::names;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use zebu_server::support::files::{self, FileError};

/// The files of the committed lists, by their versions.
///
/// # Errors
/// The directory can't be read.
pub fn beside(zoo_cfg: &Path) -> Result<BTreeMap<i64, PathBuf>, FileError> {
    let config = zoo_cfg.file_name().unwrap_or_default().to_string_lossy();
    let all = files::listing(files::folder_of(zoo_cfg))?.into_iter();
    Ok(all.filter_map(|(name, path)| Some((version(&config, &name)?, path))).collect())
}

/// The name of such a file beside the `zoo.cfg` of `zebu init`.
pub fn name(version: i64) -> String {
    format!("{}.dynamic.{version:x}", names::CONFIG)
}

/// Whether [`name`] returns this for some version.
pub fn is_name(file: &str) -> bool {
    version(names::CONFIG, file).is_some()
}

fn version(config: &str, file: &str) -> Option<i64> {
    i64::from_str_radix(file.strip_prefix(config)?.strip_prefix(".dynamic.")?, 16).ok()
}
