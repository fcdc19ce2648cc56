//! Reads text files as editors save them.

use crate::support::user_file::SizeLimit;
use std::io;
use std::path::Path;
use zebu_config_file::text::decode;

/// The text of a file, see [`decode`].
///
/// # Errors
/// The file can't be read.
pub fn read(file: &Path) -> io::Result<String> {
    SizeLimit::SETTINGS.read(file).map(|bytes| decode(&bytes))
}
