//! Files that a user names: on the command line, or in a configuration.

use crate::platform;
use std::fs::File;
use std::io::{self, Read as _};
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

/// The largest file of one kind. Each limit is far above real use, and the manual lists them.
#[derive(Clone, Copy, Debug)]
pub struct SizeLimit {
    mib: u64,
    kind: &'static str,
}

impl SizeLimit {
    /// Text that people write: `zoo.cfg`, lists of members, scripts with settings, JAAS files, logins and passwords.
    pub const SETTINGS: SizeLimit = SizeLimit { mib: 1, kind: "a file with settings" };
    /// A revocation list of a large authority has tens of megabytes.
    pub const CERTIFICATES: SizeLimit = SizeLimit { mib: 64, kind: "keys, certificates or revocation lists" };
    /// It contains certificates.
    pub const JOIN_FILE: SizeLimit = SizeLimit { mib: 64, kind: "a join file" };
    /// Reading it takes about twenty times its size.
    pub const SCENARIO: SizeLimit = SizeLimit { mib: 8, kind: "a scenario" };
    /// A browser has to hold it.
    pub const LAB_FILE: SizeLimit = SizeLimit { mib: 256, kind: "a file of the lab" };
    /// Servers can't replicate larger znodes.
    pub const ZNODE_DATA: SizeLimit = SizeLimit { mib: 64, kind: "the data of a znode" };
    /// The small files that a server keeps beside its snapshots and logs.
    pub(crate) const SERVER_NOTES: SizeLimit = SizeLimit { mib: 64, kind: "this file of a data directory" };

    /// Reads a whole file.
    ///
    /// # Errors
    /// It can't be read, or is too large.
    pub fn read(self, path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
        self.read_open(File::open(path)?)
    }

    /// Reads the rest of an open file or pipe.
    ///
    /// # Errors
    /// It can't be read, or is too large.
    pub fn read_open(self, file: File) -> io::Result<Vec<u8>> {
        let (most, found) = (self.mib << 20, file.metadata()?);
        if found.len() > most {
            return Err(self.refusal());
        }

        // A pipe has no length. Room that it doesn't fill takes no memory, while a growing buffer takes three times more.
        let expected = if found.is_file() { found.len() } else { most };
        let mut bytes = Vec::with_capacity(expected as usize + 1);
        if file.take(most + 1).read_to_end(&mut bytes)? as u64 > most {
            return Err(self.refusal());
        }
        Ok(bytes)
    }

    fn refusal(self) -> io::Error {
        let SizeLimit { mib, kind } = self;
        let why = format!("it is larger than {mib} MiB, the limit for {kind}; check that it is the right file");
        io::Error::new(io::ErrorKind::FileTooLarge, why)
    }
}
