//! Reads a log file piece by piece, since it may be larger than the memory.

use crate::platform::file::FileExt as _;
use crate::support::files::{self, AT_ONCE, FileError, ReadAhead};
use bytes::{Bytes, BytesMut};
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use zebu_protocol::disk::txn_log::{LogScanner, LogSource};

/// An open log file.
#[derive(Debug)]
pub struct FileSource {
    file: File,
    path: PathBuf,
    length: usize,
}

impl FileSource {
    /// Opens a file with its current length. Records appended later are not read.
    ///
    /// # Errors
    /// It can't be opened.
    pub fn open(path: &Path, read_ahead: ReadAhead) -> Result<FileSource, FileError> {
        // A pipe has no length, so it would look like a log without transactions.
        if path.metadata().is_ok_and(|found| !found.is_file()) {
            let why = io::Error::other("a log must be a regular file; save it in one first");
            return Err(FileError::new("can't open", path)(why));
        }

        let opened = files::open(path, read_ahead).map(io::BufReader::into_inner).and_then(|file| {
            let length = usize::try_from(file.metadata()?.len()).map_err(io::Error::other)?;
            Ok(FileSource { file, path: path.into(), length })
        });
        opened.map_err(FileError::new("can't open", path))
    }
}

impl LogSource for FileSource {
    type Error = FileError;

    fn length(&self) -> usize {
        self.length
    }

    fn read(&mut self, at: usize, length: usize) -> Result<Bytes, FileError> {
        let mut bytes = BytesMut::zeroed(length.min(self.length.saturating_sub(at)));
        let mut done = 0;
        while done < bytes.len() {
            let end = bytes.len().min(done + AT_ONCE);
            let Some(piece) = bytes.get_mut(done..end) else { break };
            match self.file.read_at(piece, (at + done) as u64) {
                // The file was shortened meanwhile.
                Ok(0) => break,
                Ok(count) => done += count,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(FileError::new("can't read", &self.path)(error)),
            }
        }
        bytes.truncate(done);
        Ok(bytes.freeze())
    }
}

/// Scans the records of a file, in constant memory.
///
/// # Errors
/// The file can't be read.
pub fn scan(path: &Path, read_ahead: ReadAhead) -> Result<LogScanner<FileSource>, FileError> {
    LogScanner::open(FileSource::open(path, read_ahead)?)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write as _;
    use zebu_protocol::disk::txn_log::LogEnd;

    fn log_of_apache() -> Vec<u8> {
        let vectors = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../core/tests/vectors");
        std::fs::read(vectors.join("txnlog/standalone-log.1")).expect("a log")
    }

    #[test]
    fn a_file_has_the_same_records_as_its_bytes() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("log.1");
        let bytes = log_of_apache();
        std::fs::write(&path, &bytes).expect("written");
        for read_ahead in [ReadAhead::On, ReadAhead::Off] {
            let mut scanner = scan(&path, read_ahead).expect("opened");
            let mut whole = LogScanner::new(bytes.clone().into());
            while let Some(record) = scanner.next_record().expect("read") {
                assert_eq!(Some(record), whole.next());
            }
            assert_eq!(whole.next(), None);
            assert_eq!(scanner.end(), whole.end());
        }
    }

    #[test]
    fn a_file_that_grows_or_shrinks_meanwhile_can_be_read() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("log.1");
        std::fs::write(&path, log_of_apache()).expect("written");
        let mut source = FileSource::open(&path, ReadAhead::On).expect("opened");
        let length = source.length();
        let mut file = std::fs::OpenOptions::new().append(true).open(&path).expect("opened");
        file.write_all(b"more").expect("written");
        assert_eq!(source.read(length - 3, 100).expect("read").len(), 3);
        File::options().write(true).open(&path).and_then(|file| file.set_len(20)).expect("cut");
        assert_eq!(source.read(16, 100).expect("read").len(), 4);
        assert!(matches!(LogScanner::open(source).expect("read").read_to_end(), Ok(LogEnd::Clean { at: 16 })));
        assert!(scan(&dir.path().join("log.2"), ReadAhead::On).is_err());
    }
}
