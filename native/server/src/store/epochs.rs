//! The `acceptedEpoch` and `currentEpoch` files: a decimal number each, without a newline.
//!
//! A flipped bit can turn one epoch into another, and the server would break the promise it made for the real one. So
//! the numbers are stored a second time in `zebu.epochs`, with a checksum and the identity (inode and creation time) of
//! the file they were written to. If the file is still the same one but its content differs, it is corrupted, and is
//! written again. If it is another file, another program wrote it, for example Apache's server. Epochs only grow, so a
//! higher number is accepted then and a lower one is refused.

use crate::platform::file::id_at;
use crate::support::files::{self, FileError};
use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;
use tracing::warn;
use zebu_protocol::disk::epoch_file;
pub use zebu_protocol::disk::epoch_file::{ACCEPTED, CURRENT};
use zebu_protocol::id::Epoch;

/// The file with the second copy. Apache's server does not read it.
pub const RECORD: &str = "zebu.epochs";

/// Why the epoch files can't be used.
#[derive(Debug, thiserror::Error)]
pub enum EpochError {
    /// A file can't be read.
    #[error(transparent)]
    File(#[from] FileError),
    /// The content is not a number.
    #[error("{path}: expected an epoch number, found {content:?}", path = path.display())]
    Garbage { path: PathBuf, content: String },
    /// The two files contradict each other.
    #[error("{dir}: currentEpoch {current} is above acceptedEpoch {accepted}, which is impossible: one of the two files \
    is an old copy or belongs to another server", dir = dir.display())]
    Contradiction { dir: PathBuf, accepted: Epoch, current: Epoch },
    /// The number is lower than one written before.
    #[error("{path}: the epoch is {found}, but {RECORD} in the same directory says it was already {known}. Epochs \
         never decrease, so the file is an old copy or belongs to another server", path = path.display())]
    Decreased { path: PathBuf, found: Epoch, known: Epoch },
}

/// The content of one of the two files, without the check against the second copy. `None` if there is no such file.
pub fn read(dir: &Path, name: &str) -> Result<Option<Epoch>, EpochError> {
    let path = dir.join(name);
    let bytes = match fs::read(&path) {
        Ok(bytes) => bytes,
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => return Ok(None),
        Err(e) => return Err(FileError::new("can't read", &path)(e).into()),
    };
    // An epoch has 32 bits on the wire and in a zxid.
    match epoch_file::parse(&bytes).ok().filter(|e| e.0 <= i64::from(i32::MAX)) {
        Some(epoch) => Ok(Some(epoch)),
        None => Err(EpochError::Garbage { path, content: String::from_utf8_lossy(&bytes).chars().take(40).collect() }),
    }
}

/// Writes `epoch` to one of the two files, durably.
pub fn write(dir: &Path, name: &'static str, epoch: Epoch) -> Result<(), FileError> {
    let mut record = Record::read(dir)?;
    // A crash before the record is written leaves a file that is not the one in the record, with a higher number.
    // So an election needn't wait for its syncs.
    record.put(write_file(dir, name, epoch)?);
    files::write_unsynced(&dir.join(RECORD), record.encode().as_bytes())
}

fn write_file(dir: &Path, name: &'static str, epoch: Epoch) -> Result<EpochFile, FileError> {
    let path = dir.join(name);
    files::write_whole(&path, epoch_file::encode(epoch).as_bytes())?;
    Ok(EpochFile { name, epoch, file: Identity::of(&path)? })
}

/// The epochs of this server, and which files have to be repaired.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Epochs {
    /// The highest epoch that the server has promised to follow.
    pub accepted: Epoch,
    /// The epoch of the history that the server holds.
    pub current: Epoch,
    /// Corrupted files: name, the right epoch, and what is wrong.
    corrupted: Vec<(&'static str, Epoch, String)>,
    /// Files that another program wrote, or that a crash left newer than the second copy.
    changed: Vec<EpochFile>,
}

impl Epochs {
    /// Writes corrupted files again, and updates the second copy.
    pub fn repair(&self, dir: &Path) -> Result<(), FileError> {
        if self.corrupted.is_empty() && self.changed.is_empty() {
            return Ok(());
        }
        let mut record = Record::read(dir)?;
        self.changed.iter().for_each(|known| record.put(known.clone()));
        for (name, epoch, why) in &self.corrupted {
            warn!("{}: {why}; restored epoch {epoch} from {RECORD}", dir.join(name).display());
            record.put(write_file(dir, name, *epoch)?);
        }
        files::write_whole(&dir.join(RECORD), record.encode().as_bytes())
    }
}

/// Reads both epochs. A missing file (on a standalone server, for example) counts as the epoch of the last transaction,
/// as for Apache's server. A missing accepted epoch is at least the current one.
pub fn read_both(dir: &Path, of_last_zxid: Epoch) -> Result<Epochs, EpochError> {
    let mut epochs = Epochs { accepted: Epoch(0), current: Epoch(0), corrupted: Vec::new(), changed: Vec::new() };
    let current = epochs.pick_valid(dir, CURRENT)?.unwrap_or(of_last_zxid);
    let accepted = epochs.pick_valid(dir, ACCEPTED)?.unwrap_or(current.max(of_last_zxid));
    if current > accepted {
        return Err(EpochError::Contradiction { dir: dir.into(), accepted, current });
    }
    Ok(Epochs { accepted, current, ..epochs })
}

/// Both epochs, if both files exist and are valid.
pub fn both_if_valid(dir: &Path) -> Option<(Epoch, Epoch)> {
    let mut epochs = Epochs { accepted: Epoch(0), current: Epoch(0), corrupted: Vec::new(), changed: Vec::new() };
    let both = epochs.pick_valid(dir, ACCEPTED).ok()?.zip(epochs.pick_valid(dir, CURRENT).ok()?);
    both.filter(|(accepted, current)| current <= accepted)
}

impl Epochs {
    /// Chooses the valid epoch between a file and its second copy.
    fn pick_valid(&mut self, dir: &Path, name: &'static str) -> Result<Option<Epoch>, EpochError> {
        let path = dir.join(name);
        let found = read(dir, name);
        if let Err(EpochError::File(_)) = &found {
            return found;
        }
        let file = path.exists().then(|| Identity::of(&path)).transpose()?;
        let Some(known) = Record::read(dir)?.get(name) else {
            if let (Ok(Some(epoch)), Some(file)) = (&found, file) {
                self.changed.push(EpochFile { name, epoch: *epoch, file });
            }
            return found;
        };
        let same = file.as_ref().is_some_and(|file| file.is(&known.file));
        let why = match (found, file) {
            (Ok(Some(epoch)), Some(file)) if epoch == known.epoch => {
                // For example a copy of the directory. From now on this is the file.
                self.changed.extend((file != known.file).then_some(EpochFile { name, epoch, file }));
                return Ok(Some(epoch));
            }
            (Ok(Some(epoch)), _) if same => format!("the file is corrupted (it contains {epoch})"),
            (Err(EpochError::Garbage { content, .. }), _) if same => {
                format!("the file is corrupted (it contains {content:?})")
            }
            (Ok(None), _) => "the file is missing".into(),
            (Ok(Some(epoch)), Some(file)) if epoch > known.epoch => {
                self.changed.push(EpochFile { name, epoch, file });
                return Ok(Some(epoch));
            }
            (Ok(Some(found)), _) => return Err(EpochError::Decreased { path, found, known: known.epoch }),
            (Err(error), _) => return Err(error),
        };
        self.corrupted.push((name, known.epoch, why));
        Ok(Some(known.epoch))
    }
}

/// Identifies a file regardless of its content. A file that is replaced by renaming gets another identity.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Identity {
    inode: u64,
    /// The creation time in nanoseconds since 1970; 0 if the file system does not record it.
    born: u128,
}

impl Identity {
    fn of(path: &Path) -> Result<Identity, FileError> {
        let metadata = fs::metadata(path).map_err(FileError::new("can't get the attributes of", path))?;
        let born = metadata.created().ok().and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        let id = id_at(path).map_err(FileError::new("can't get the attributes of", path))?;
        Ok(Identity { inode: id.inode, born: born.map_or(0, |since| since.as_nanos()) })
    }

    /// Whether it is certainly the same file. The inode alone is not enough, since inodes are reused.
    fn is(&self, other: &Identity) -> bool {
        self == other && self.born != 0
    }
}

/// An epoch and the file it was written to.
#[derive(Clone, Debug, PartialEq, Eq)]
struct EpochFile {
    name: &'static str,
    epoch: Epoch,
    file: Identity,
}

/// The content of `zebu.epochs`.
#[derive(Debug, Default)]
struct Record(Vec<EpochFile>);

impl Record {
    /// If it is missing or damaged, the epoch files count alone, as for Apache's server.
    fn read(dir: &Path) -> Result<Record, FileError> {
        let path = dir.join(RECORD);
        let bytes = match fs::read(&path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Record::default()),
            Err(error) => return Err(FileError::new("can't read", &path)(error)),
        };
        Ok(Record::parse(&bytes).unwrap_or_else(|| {
            warn!(
                "{}: wrong checksum; ignoring this file, so the files acceptedEpoch and currentEpoch are used without \
                 verification",
                path.display()
            );
            Record::default()
        }))
    }

    fn parse(bytes: &[u8]) -> Option<Record> {
        let lines = files::without_checksum(bytes)?;
        let known = |line: &str| {
            let mut words = line.split(' ');
            let first = words.next()?;
            let name = [ACCEPTED, CURRENT].into_iter().find(|name| *name == first)?;
            let epoch = Epoch(words.next()?.parse().ok()?);
            let file = Identity { inode: words.next()?.parse().ok()?, born: words.next()?.parse().ok()? };
            Some(EpochFile { name, epoch, file })
        };
        lines.lines().map(known).collect::<Option<_>>().map(Record)
    }

    fn get(&self, name: &str) -> Option<EpochFile> {
        self.0.iter().find(|known| known.name == name).cloned()
    }

    fn put(&mut self, known: EpochFile) {
        self.0.retain(|other| other.name != known.name);
        self.0.push(known);
    }

    fn encode(&self) -> String {
        let mut lines = String::new();
        for EpochFile { name, epoch, file } in &self.0 {
            let gap = if lines.is_empty() { "" } else { "\n" };
            // Writing to a string can't fail.
            let _ = write!(lines, "{gap}{name} {} {} {}", epoch.0, file.inode, file.born);
        }
        files::with_checksum(&lines)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::platform::file::FileExt as _;

    fn both(dir: &Path) -> Result<(Epoch, Epoch), String> {
        let epochs = read_both(dir, Epoch(3)).map_err(|e| e.to_string())?;
        epochs.repair(dir).expect("written");
        Ok((epochs.accepted, epochs.current))
    }

    /// Changes the bytes of a file in place, as disk corruption does.
    fn corrupt(path: &Path, bytes: &[u8]) {
        let file = fs::OpenOptions::new().write(true).open(path).expect("there");
        file.set_len(bytes.len() as u64).and_then(|()| file.write_all_at(bytes, 0)).expect("written");
    }

    #[test]
    fn epochs_are_written_like_apaches_and_read_back() {
        let dir = tempfile::tempdir().expect("a folder");
        let dir = dir.path();
        assert_eq!(both(dir), Ok((Epoch(3), Epoch(3))), "none is fine");
        write(dir, CURRENT, Epoch(4)).expect("written");
        assert_eq!(fs::read(dir.join("currentEpoch")).expect("read"), b"4");
        assert_eq!(both(dir), Ok((Epoch(4), Epoch(4))));
        write(dir, ACCEPTED, Epoch(5)).expect("written");
        assert_eq!(both(dir), Ok((Epoch(5), Epoch(4))));
        write(dir, ACCEPTED, Epoch(3)).expect("written");
        assert!(both(dir).expect_err("contradiction").contains("currentEpoch 4 is above acceptedEpoch 3"));
        assert_eq!(both_if_valid(dir), None);
    }

    #[test]
    fn the_error_names_an_invalid_file() {
        let dir = tempfile::tempdir().expect("a folder");
        for content in [&b""[..], b"x", b"-1", b"1 2", b"99999999999", b"\xff"] {
            fs::write(dir.path().join(ACCEPTED), content).expect("written");
            let error = both(dir.path()).expect_err("garbage");
            assert!(error.contains("acceptedEpoch"), "{error}");
        }
        fs::write(dir.path().join(ACCEPTED), "7\n").expect("written");
        assert_eq!(read(dir.path(), ACCEPTED).expect("a newline is fine"), Some(Epoch(7)));
    }

    #[test]
    fn a_corrupted_byte_never_changes_the_epochs() {
        let folder = tempfile::tempdir().expect("a folder");
        let dir = folder.path();
        write(dir, CURRENT, Epoch(11)).expect("written");
        write(dir, ACCEPTED, Epoch(12)).expect("written");
        let right = Ok((Epoch(12), Epoch(11)));
        if Identity::of(&dir.join(CURRENT)).expect("there").born == 0 {
            eprintln!("not tested: this file system does not know when a file was made");
            return;
        }
        for name in [ACCEPTED, CURRENT, RECORD] {
            let path = dir.join(name);
            let good = fs::read(&path).expect("read");
            let cuts = (0..good.len()).map(|length| good[..length].to_vec());
            let flips = (0..good.len()).flat_map(|at| {
                let good = &good;
                (1..=255u8).step_by(if name == RECORD { 16 } else { 1 }).map(move |by| {
                    let mut bad = good.clone();
                    bad[at] ^= by;
                    bad
                })
            });
            for bad in cuts.chain(flips) {
                corrupt(&path, &bad);
                assert_eq!(both_if_valid(dir), Some((Epoch(12), Epoch(11))), "{name}: {bad:?}");
                assert_eq!(both(dir), right, "{name}: {bad:?}");
                let now = fs::read(&path).expect("read");
                if name == RECORD {
                    assert!(Record::parse(&now).is_some_and(|record| record.0.len() == 2), "{bad:?}");
                } else if bad.trim_ascii() != good {
                    assert_eq!(now, good, "repaired");
                }
            }
            fs::remove_file(&path).expect("removed");
            assert_eq!(both(dir), right, "{name} is gone");
        }
    }

    #[test]
    fn epochs_of_another_program_are_accepted_only_if_higher() {
        let folder = tempfile::tempdir().expect("a folder");
        let dir = folder.path();
        write(dir, ACCEPTED, Epoch(5)).expect("written");
        write(dir, CURRENT, Epoch(5)).expect("written");
        // As Apache's server does it.
        files::write_whole(&dir.join(ACCEPTED), b"7").expect("written");
        files::write_whole(&dir.join(CURRENT), b"6").expect("written");
        assert_eq!(both(dir), Ok((Epoch(7), Epoch(6))));
        // And from then on these are the ones that are kept.
        files::write_whole(&dir.join(ACCEPTED), b"6").expect("written");
        let error = both(dir).expect_err("from before");
        assert!(
            error
                .contains("acceptedEpoch: the epoch is 6, but zebu.epochs in the same directory says it was already 7"),
            "{error}"
        );
        files::write_whole(&dir.join(ACCEPTED), b"7").expect("written");
        files::write_whole(&dir.join(CURRENT), b"x").expect("written");
        assert!(both(dir).expect_err("garbage").contains("currentEpoch"));
    }
}
