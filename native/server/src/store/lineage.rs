//! The file `zebu.lineage`: a line with the [`Lineage`] of the data, and a line with its checksum.
//!
//! An old or missing lineage only proves less. So the file is written in the background, and no write of a client waits.
//! Only the id of a new disk is written before any other server hears of it.

use crate::support::files::{self, FileError};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::sync::watch;
use tracing::warn;
use zebu_protocol::id::Zxid;
use zebu_protocol::lineage::Lineage;
use zebu_protocol::time::Instant;
use zebu_protocol::zab::Peer;

/// The name of the file, in the folder of snapshots.
pub const NAME: &str = "zebu.lineage";

/// How often the file is written if only the last committed transaction has changed.
const INTERVAL: Duration = Duration::from_secs(5);

/// Reads the file. A missing or damaged one gives the empty lineage.
///
/// # Errors
/// It exists and can't be read.
pub fn read(dir: &Path) -> Result<Lineage, FileError> {
    let path = dir.join(NAME);
    let bytes = match std::fs::read(&path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Lineage::default()),
        Err(error) => return Err(FileError::new("can't read", &path)(error)),
    };

    Ok(files::without_checksum(&bytes).and_then(|line| line.parse().ok()).unwrap_or_else(|| {
        warn!("{}: the file is damaged; making a new one from the data and from the leader's", path.display());
        Lineage::default()
    }))
}

/// Writes the file durably.
///
/// # Errors
/// It can't be written.
pub fn write(dir: &Path, lineage: &Lineage) -> Result<(), FileError> {
    files::write_whole(&dir.join(NAME), files::with_checksum(&lineage.to_string()).as_bytes())
}

/// Decides when the file is written.
pub(crate) struct LineageWriter {
    newest: watch::Sender<Lineage>,
    /// The version and the last committed transaction of `newest`.
    sent: (u64, Zxid),
    due: Instant,
}

impl LineageWriter {
    /// The future does the writing. It ends when the writer is dropped and the last lineage is on disk.
    pub fn new(dir: PathBuf) -> (LineageWriter, impl Future<Output = ()>) {
        let (newest, receiver) = watch::channel(Lineage::default());
        (LineageWriter { newest, sent: (0, Zxid::ZERO), due: Instant::ZERO }, write_changes(dir, receiver))
    }

    /// Stores the lineage if it is time for that. To be called whenever the server has done something.
    pub fn check(&mut self, peer: &Peer, now: Instant) {
        if (peer.lineage_version() != self.sent.0 || self.due <= now) && self.store(peer) {
            self.due = now + INTERVAL;
        }
    }

    /// Stores the lineage if it has changed, and returns whether it has.
    pub fn store(&mut self, peer: &Peer) -> bool {
        let present = (peer.lineage_version(), peer.state().history.committed());
        let has_changed = peer.lineage_version() != 0 && std::mem::replace(&mut self.sent, present) != present;
        if has_changed && let Some(lineage) = peer.lineage() {
            self.newest.send_replace(lineage);
        }
        has_changed
    }
}

async fn write_changes(dir: PathBuf, mut newest: watch::Receiver<Lineage>) {
    let mut has_failed = false;
    while newest.changed().await.is_ok() {
        let (dir, lineage) = (dir.clone(), newest.borrow_and_update().clone());
        // A panic has already been logged.
        let Ok(written) = tokio::task::spawn_blocking(move || write(&dir, &lineage)).await else { continue };
        if let Err(error) = &written
            && !has_failed
        {
            warn!("{error} ({}); trying again after the next transactions", error.advice());
        }
        has_failed = written.is_err();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_or_changed_file_proves_nothing() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(read(dir.path()).unwrap(), Lineage::default());

        let lineage: Lineage = "log=100000009,100000009 current=1 epoch=1,abc,0,0".parse().unwrap();
        write(dir.path(), &lineage).unwrap();
        assert_eq!(read(dir.path()).unwrap(), lineage);

        let path = dir.path().join(NAME);
        std::fs::write(&path, std::fs::read_to_string(&path).unwrap().replace("abc", "abd")).unwrap();
        assert_eq!(read(dir.path()).unwrap(), Lineage::default());
    }
}
