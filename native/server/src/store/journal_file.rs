//! The file `zebu.journal` in `dataDir`: the incidents of this server's earlier processes, and of the present one.
//!
//! Nothing depends on it. So it is written without a sync, and a damaged file is replaced.

use crate::platform::file::rename;
use crate::support::files::{self, FileError};
use parking_lot::Mutex;
use std::io::{self, Read as _, Write as _};
use std::path::{Path, PathBuf};
use tracing::warn;
use zebu_live::incidents::Journal;
use zebu_protocol::id::ServerId;

const NAME: &str = "zebu.journal";

/// The oldest processes are forgotten beyond this size, in bytes.
const MAX_SIZE: usize = 1 << 20;

/// The file, and the journals that it had at the start.
#[derive(Debug)]
pub struct JournalFile {
    path: PathBuf,
    /// Oldest first.
    earlier: Vec<Journal>,
    /// Locked while the file is written.
    writing: Mutex<()>,
}

impl JournalFile {
    /// Reads the file. The journals of other servers come from a copied directory, and are left out.
    pub fn open(data_dir: &Path, server: ServerId) -> JournalFile {
        let path = data_dir.join(NAME);
        let mut earlier = read(&path).unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                warn!(
                    "{}: can't read the incidents from before this start: {error}; beginning a new list",
                    path.display()
                );
            }
            Vec::new()
        });

        earlier.retain(|journal| journal.witness.server == server);
        earlier.drain(..earlier.len().saturating_sub(Journal::MAX_PROCESSES - 1));
        JournalFile { path, earlier, writing: Mutex::default() }
    }

    /// The journals of earlier processes, oldest first.
    pub fn earlier(&self) -> &[Journal] {
        &self.earlier
    }

    /// Writes them and the present one, which is taken when earlier calls have ended.
    ///
    /// # Errors
    /// The file can't be written. It keeps its content then.
    pub fn write(&self, present: impl FnOnce() -> Journal) -> Result<(), FileError> {
        let _turn = self.writing.lock();
        let present = &present();

        let (mut lines, mut size) = (Vec::new(), 0);
        for journal in self.earlier.iter().chain([present]).rev() {
            let line =
                serde_json::to_string(journal).map_err(|e| FileError::new("can't encode", &self.path)(e.into()))?;
            size += line.len() + 1;
            if size > MAX_SIZE && !lines.is_empty() {
                break;
            }
            lines.push(line);
        }
        lines.reverse();

        let (draft, text) = (files::beside(&self.path), files::with_checksum(&lines.join("\n")));
        let file = files::data_options().create(true).truncate(true).open(&draft);
        let result =
            file.and_then(|mut file| file.write_all(text.as_bytes())).and_then(|()| rename(&draft, &self.path));
        // On a full disk, the rest of the draft would take the last space.
        result.inspect_err(|_| drop(std::fs::remove_file(&draft))).map_err(FileError::new("can't write", &self.path))
    }
}

fn read(path: &Path) -> io::Result<Vec<Journal>> {
    // Opening a pipe would wait for ever.
    if !path.metadata()?.is_file() {
        return Err(io::Error::other("it is no regular file"));
    }

    let mut bytes = Vec::new();
    std::fs::File::open(path)?.take(2 * MAX_SIZE as u64).read_to_end(&mut bytes)?;
    let lines = files::without_checksum(&bytes).ok_or_else(|| io::Error::other("the file is damaged"))?;
    lines.lines().map(|line| Ok(serde_json::from_str(line)?)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_live::incidents::Event;

    const ONE: ServerId = ServerId(1);

    fn starts(dir: &Path, server: ServerId) -> Vec<i64> {
        JournalFile::open(dir, server).earlier().iter().map(|journal| journal.witness.from_ms).collect()
    }

    #[test]
    fn the_newest_processes_are_kept_within_the_limit() {
        let dir = tempfile::tempdir().unwrap();
        for start in 0..12 {
            let mut journal = Journal::new(ONE, start, false);
            journal.add(start, Event::Started);
            (0..8640).for_each(|period| journal.load.add_writes(period * 10_000, 1_000_000));
            JournalFile::open(dir.path(), ONE).write(|| journal.clone()).unwrap();
        }

        assert_eq!(starts(dir.path(), ONE), [4, 5, 6, 7, 8, 9, 10, 11]);
        assert_eq!(starts(dir.path(), ServerId(2)), [0; 0]);
    }

    #[test]
    fn a_damaged_file_is_replaced_and_one_that_cannot_be_written_is_an_error() {
        let (dir, journal) = (tempfile::tempdir().unwrap(), Journal::new(ONE, 5, false));
        for damaged in [&b""[..], b"\xff\xfe{", files::with_checksum("{}").as_bytes()] {
            std::fs::write(dir.path().join(NAME), damaged).unwrap();
            JournalFile::open(dir.path(), ONE).write(|| journal.clone()).unwrap();
            assert_eq!(starts(dir.path(), ONE), [5]);
        }

        std::fs::remove_file(dir.path().join(NAME)).unwrap();
        std::fs::create_dir(dir.path().join(NAME)).unwrap();
        assert!(JournalFile::open(dir.path(), ONE).write(|| journal.clone()).is_err());
        assert_eq!(std::fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
