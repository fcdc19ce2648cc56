//! Files that a user names: on the command line, or in a configuration.

use crate::platform;
use std::fs::File;
use std::io;
use std::path::Path;

/// Whether the name is `-`, which stands for standard input or output.
pub fn is_dash(path: &Path) -> bool {
    path.as_os_str() == "-"
}

/// Opens a file for reading, or standard input for `-`.
///
/// # Errors
/// It can't be opened.
pub fn open(path: &Path) -> io::Result<File> {
    if is_dash(path) { platform::file::duplicate(&io::stdin()) } else { File::open(path) }
}
