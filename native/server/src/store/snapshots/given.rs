//! Opens snapshots that users hand in. They may have any name, or come from a pipe.

use super::compression::{GZIP_MAGIC, SNAPPY_MAGIC};
use super::{SnapshotFile, SnapshotParts, Unusable};
use crate::support::files::{FileError, ReadAhead};
use crate::support::user_file;
use std::fs::File;
use std::io::{self, IsTerminal as _, Read, Write as _};
use std::path::Path;
use zebu_protocol::disk::names::{self, Compression, DataFile};
use zebu_protocol::disk::snapshot::{SnapshotPart, SnapshotReader};
use zebu_protocol::id::Zxid;

impl SnapshotFile {
    /// Opens a file, a pipe, or standard input for `-`. A pipe can be read only once, so it is copied to a file without
    /// a name in `temp_dir`.
    ///
    /// # Errors
    /// It can't be read, or it is a pipe with something else than a snapshot.
    pub fn given(path: &Path, temp_dir: &Path) -> Result<SnapshotFile, Unusable> {
        if user_file::is_dash(path) || path.metadata().is_ok_and(|found| !found.is_file()) {
            return SnapshotFile::copy_of_pipe(path, temp_dir);
        }

        let compression = match named(path) {
            Some((_, compression)) => compression,
            None => peek(File::open(path).map_err(FileError::new("can't open", path))?, path)?.0,
        };
        Ok(SnapshotFile::open(path, compression, ReadAhead::Off)?)
    }

    /// The zxid in the file's name, if it has the name that a server gives it.
    pub fn named_zxid(&self) -> Option<Zxid> {
        named(&self.path).map(|(zxid, _)| zxid)
    }

    fn copy_of_pipe(path: &Path, temp_dir: &Path) -> Result<SnapshotFile, Unusable> {
        let pipe = user_file::open(path).map_err(FileError::new("can't open", path))?;
        if pipe.is_terminal() {
            return Err(Unusable::Wrong("the input is a terminal; give a file, or a pipe".into()));
        }
        let file = tempfile::tempfile_in(temp_dir).map_err(FileError::new("can't create a file in", temp_dir))?;
        let (compression, input) = peek(pipe, path)?;

        // It is checked on the way, so that other input ends at once and doesn't fill the disk.
        let mut copier = Copier { input, copy: &file, failure: None };
        let checked =
            read_to_end(SnapshotParts::new(&mut copier, compression, SnapshotReader::new().with_only_acl_keys(), path));
        if let Some(error) = copier.failure {
            return Err(FileError::new("can't copy the input to a temporary file in", temp_dir)(error).into());
        }
        checked.map(|()| SnapshotFile { file, path: path.into(), compression })
    }
}

impl<'a> SnapshotParts<'a> {
    /// The parts of a snapshot that passes by once. Of the ACLs they have only the keys.
    ///
    /// # Errors
    /// `input` can't be read.
    pub fn of_stream(input: impl Read + Send + 'a, name: &'a Path) -> Result<SnapshotParts<'a>, FileError> {
        let (compression, input) = peek(input, name)?;
        Ok(SnapshotParts::new(input, compression, SnapshotReader::new().with_only_acl_keys(), name))
    }
}

fn named(path: &Path) -> Option<(Zxid, Compression)> {
    match names::parse(path.file_name()?.to_str()?)? {
        DataFile::Snapshot(zxid, compression) => Some((zxid, compression)),
        DataFile::Log(_) => None,
    }
}

/// The compression that the first bytes show, and all of the input.
fn peek<R: Read>(mut input: R, name: &Path) -> Result<(Compression, impl Read + use<R>), FileError> {
    let mut start = Vec::new();
    let read = input.by_ref().take(SNAPPY_MAGIC.len() as u64).read_to_end(&mut start);
    read.map_err(FileError::new("can't read", name))?;

    let compression = if start.starts_with(GZIP_MAGIC) {
        Compression::Gzip
    } else if start.starts_with(SNAPPY_MAGIC) {
        Compression::Snappy
    } else {
        Compression::None
    };
    Ok((compression, io::Cursor::new(start).chain(input)))
}

fn read_to_end(mut parts: SnapshotParts<'_>) -> Result<(), Unusable> {
    while !matches!(parts.next_part()?, SnapshotPart::End(_)) {}
    Ok(())
}

/// Writes all that is read from `input` to `copy`.
struct Copier<'a, R> {
    input: R,
    copy: &'a File,
    /// Why `copy` can't be written. A reader would take that for a fault of the input.
    failure: Option<io::Error>,
}

impl<R: Read> Read for Copier<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.input.read(buffer)?;
        match self.copy.write_all(&buffer[..count]) {
            Ok(()) => Ok(count),
            Err(error) => Err(self.failure.insert(error).kind().into()),
        }
    }
}
