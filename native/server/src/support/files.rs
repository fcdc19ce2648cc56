//! File operations that are atomic and durable, so that a crash never leaves half a file.

use crate::platform::file::SyncExt as _;
use crate::platform::{self, page_cache};
use crate::support::user_file::SizeLimit;
use std::fs::{self, File, OpenOptions};
use std::io::{self, BufReader, Read, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Once;
use tracing::warn;
use zebu_protocol::disk::names::{Compression, DataFile, parse};
use zebu_protocol::id::Zxid;

/// A failed file operation. A failed write or sync of the server's data must end the server: the state of the disk is
/// then unknown, and a later sync may succeed although data is lost.
#[derive(Debug, thiserror::Error)]
#[error("{what} {path}: {error}", path = path.display())]
pub struct FileError {
    what: &'static str,
    path: PathBuf,
    error: io::Error,
}

impl FileError {
    /// For use with `map_err`.
    pub fn new(what: &'static str, path: &Path) -> impl FnOnce(io::Error) -> FileError + use<> {
        let path = path.to_path_buf();
        move |error| FileError { what, path, error }
    }

    /// What the operator should do.
    pub fn advice(&self) -> &'static str {
        if self.is_full() {
            "free some space"
        } else if self.is_denied() {
            "give the directory and its files to the server's user, for example with chown -R"
        } else if self.error.kind() == io::ErrorKind::NotFound {
            "put the files back, or mount their disk. Without them this server may start empty, so first see \"Removed \
             files\" in docs/troubleshooting.md"
        } else {
            "check the disk, then start this server again; it continues from the data that was synced to disk"
        }
    }

    /// Whether this user lacks a permission.
    pub fn is_denied(&self) -> bool {
        self.error.kind() == io::ErrorKind::PermissionDenied
    }

    /// Whether the disk (or the user's share of it) is full.
    pub fn is_full(&self) -> bool {
        is_full(&self.error)
    }

    /// The cause, if it is of this type and doesn't come from the system.
    pub fn cause<E: std::error::Error + 'static>(&self) -> Option<&E> {
        self.error.get_ref()?.downcast_ref()
    }
}

/// Whether an error says that the disk, or this user's share of it, is full.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// How much is read from a disk at once. Writes to the log may have to wait until such a read is done.
pub const AT_ONCE: usize = 256 << 10;

/// Whether the system may read ahead while a file is read from start to end.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReadAhead {
    /// Yes: nothing else uses the disk.
    On,
    /// No: a server may be writing its log. Read-ahead requests many megabytes at once, and the log's next write would
    /// wait for all of them. With three servers on one disk, each reading 256 MiB, a write took 175 ms with read-ahead
    /// and 5 ms without.
    Off,
}

/// Opens a file that will be read from start to end.
///
/// # Errors
/// It can't be opened.
pub fn open(path: &Path, read_ahead: ReadAhead) -> io::Result<BufReader<File>> {
    let file = File::open(path)?;
    if read_ahead == ReadAhead::Off {
        page_cache::disable_read_ahead(&file);
    }
    Ok(BufReader::with_capacity(AT_ONCE, file))
}

/// Opens a large file that is read once while a server writes its log. It doesn't fill the system's cache.
pub(crate) fn open_uncached(path: &Path) -> io::Result<impl Read + Send + use<>> {
    let file = open(path, ReadAhead::Off)?.into_inner();
    Ok(BufReader::with_capacity(AT_ONCE, Uncached(file)))
}

struct Uncached(File);

impl Read for Uncached {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        page_cache::evict(&self.0)?;
        self.0.read(buffer)
    }
}

/// Reads a whole file.
///
/// # Errors
/// It can't be read.
pub fn read(path: &Path, read_ahead: ReadAhead) -> io::Result<Vec<u8>> {
    let mut file = open(path, read_ahead)?.into_inner();
    let length = usize::try_from(file.metadata()?.len()).map_err(io::Error::other)?;
    let mut bytes = vec![0; length];
    let mut done = 0;
    while done < length {
        let end = length.min(done + AT_ONCE);
        match file.read(&mut bytes[done..end]) {
            // The file was shortened meanwhile.
            Ok(0) => break,
            Ok(count) => done += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    bytes.truncate(done);

    // A pipe reports length 0, so read until its end.
    file.read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Reads a small file. `None` if it doesn't exist.
pub(crate) fn read_if_present(path: &Path) -> Result<Option<Vec<u8>>, FileError> {
    match SizeLimit::SERVER_NOTES.read(path) {
        Ok(bytes) => Ok(Some(bytes)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(FileError::new("can't read", path)(error)),
    }
}

/// What `find` finds in a folder, or nothing if the folder doesn't exist.
pub fn if_present<T: Default, E>(dir: &Path, find: impl FnOnce(&Path) -> Result<T, E>) -> Result<T, E> {
    // For any other error, `find` says what is wrong.
    if dir.try_exists().is_ok_and(|exists| !exists) { Ok(T::default()) } else { find(dir) }
}

/// Makes file names in a folder durable after files were created, renamed or removed. An empty path is the current folder,
/// since that is what `parent` returns for a bare file name.
pub fn sync_dir(dir: &Path) -> Result<(), FileError> {
    let dir = if dir.as_os_str().is_empty() { Path::new(".") } else { dir };
    match platform::file::sync_dir(dir) {
        // Some network and shared folders have no such call. Apache's server never makes it.
        Err(error) if matches!(error.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported) => {
            static WARNED: Once = Once::new();
            WARNED.call_once(|| {
                warn!(
                    "{}: this file system can't sync directories ({error}), so a power failure may lose new files; \
                     use a local disk for data that you need",
                    dir.display()
                );
            });
            Ok(())
        }
        result => result.map_err(FileError::new("can't sync the directory", dir)),
    }
}

/// The folder that a file is in.
pub fn folder_of(file: &Path) -> &Path {
    file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Whether two paths lead to the same existing file or folder.
pub fn is_same(one: &Path, other: &Path) -> bool {
    match (platform::file::id_at(one), platform::file::id_at(other)) {
        (Ok(one), Ok(other)) => one == other,
        _ => false,
    }
}

/// Removes a file if it exists.
pub fn remove(path: &Path) -> Result<(), FileError> {
    match fs::remove_file(path) {
        Err(e) if e.kind() != io::ErrorKind::NotFound => Err(FileError::new("can't remove", path)(e)),
        _ => Ok(()),
    }
}

/// Renames a file within one folder, durably.
pub fn rename(from: &Path, to: &Path) -> Result<(), FileError> {
    platform::file::rename(from, to).map_err(FileError::new("can't rename", from))?;
    sync_dir(to.parent().unwrap_or(Path::new(".")))
}

/// Options for writing data. If the file is new, only its owner and its group can read it.
pub(crate) fn data_options() -> OpenOptions {
    platform::file::with_mode(0o640).write(true).clone()
}

/// Creates a file for data, which belongs to the owner of its folder. Fails if it exists.
pub(crate) fn create_data_file(path: &Path) -> io::Result<File> {
    let file = data_options().create_new(true).open(path)?;
    platform::file::inherit_owner(path, folder_of(path))?;
    Ok(file)
}

/// Creates a folder with the mode and the owner of the one that it is in, unless it exists and has files.
pub(crate) fn create_dir_inside(dir: &Path) -> Result<(), FileError> {
    if dir.exists() && !listing(dir)?.is_empty() {
        return Ok(());
    }
    platform::file::create_dirs(dir).map_err(FileError::new("can't create the directory", dir))?;
    copy_dir_access(folder_of(dir), dir)?;
    sync_dir(folder_of(dir))
}

/// Gives a folder the mode and the owner of the folder `model`.
pub(crate) fn copy_dir_access(model: &Path, dir: &Path) -> Result<(), FileError> {
    let model = model.metadata().map_err(FileError::new("can't get the attributes of", model))?;
    platform::file::copy_dir_access(&model, dir).map_err(FileError::new("can't set the mode of", dir))
}

/// Creates a file with the mode and the owner of `model`, or as a data file if there is no `model`. Fails if it exists.
pub fn create_like(path: &Path, model: &Path) -> io::Result<File> {
    let model = match model.metadata() {
        Err(e) if e.kind() == io::ErrorKind::NotFound => return create_data_file(path),
        found => found?,
    };

    // The file is private at first. Otherwise somebody could open it now, and keep reading after its mode has changed.
    let file = platform::file::with_mode(0o600).write(true).create_new(true).open(path)?;
    platform::file::copy_access(&model, &file)?;
    Ok(file)
}

/// Like [`create_like`], but first removes a file that an earlier try left. That file is not reused, since it may be a
/// link, or another process may have it open.
pub(crate) fn create_temporary(path: &Path, model: &Path) -> io::Result<File> {
    match create_like(path, model) {
        Err(e) if e.kind() == io::ErrorKind::AlreadyExists => {
            fs::remove_file(path)?;
            create_like(path, model)
        }
        created => created,
    }
}

/// Replaces the content of `path` atomically: writes a temporary file, syncs it and renames it. Keeps mode and owner.
pub fn write_whole(path: &Path, bytes: &[u8]) -> Result<(), FileError> {
    write_whole_like(path, path, bytes)
}

/// Like [`write_whole`], but the file gets the mode and the owner of `model`.
pub(crate) fn write_whole_like(path: &Path, model: &Path, bytes: &[u8]) -> Result<(), FileError> {
    let beside = beside(path);
    let file = create_temporary(&beside, model).map_err(FileError::new("can't create", &beside))?;

    let mut writer = WholeFile { file, path: path.into(), beside };
    writer.write(bytes)?;
    writer.commit()
}

/// Replaces the content of `path` without waiting for the disk. After a power failure the file may be old or incomplete.
pub(crate) fn write_unsynced(path: &Path, bytes: &[u8]) -> Result<(), FileError> {
    let beside = beside(path);
    let written = create_temporary(&beside, path)
        .and_then(|mut file| file.write_all(bytes))
        .and_then(|()| platform::file::rename(&beside, path));
    written.map_err(FileError::new("can't write", path))
}

/// The name that a file has until it is complete.
pub fn beside(path: &Path) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(".tmp");
    PathBuf::from(name)
}

/// A file that appears under its name only when it is complete and durable.
#[derive(Debug)]
pub struct WholeFile {
    file: File,
    path: PathBuf,
    beside: PathBuf,
}

impl WholeFile {
    /// Creates `<path>.tmp`, or overwrites one that an earlier try left. The old file is not removed first, so callers
    /// can rely on the name `<path>.tmp` as a sign of unfinished work.
    pub fn begin(path: &Path) -> Result<WholeFile, FileError> {
        let beside = beside(path);
        let file = data_options().create(true).truncate(true).open(&beside);
        let file = file.map_err(FileError::new("can't create", &beside))?;
        if let Ok(old) = path.metadata() {
            platform::file::copy_access(&old, &file).map_err(FileError::new("can't set the mode of", &beside))?;
        }
        Ok(WholeFile { file, path: path.into(), beside })
    }

    /// Appends bytes.
    pub fn write(&mut self, bytes: &[u8]) -> Result<(), FileError> {
        self.file.write_all(bytes).map_err(FileError::new("can't write", &self.beside))
    }

    /// Syncs the file and gives it its name.
    pub fn commit(self) -> Result<(), FileError> {
        self.file.fsync().map_err(FileError::new("can't sync", &self.beside))?;
        rename(&self.beside, &self.path)
    }
}

/// The logs and snapshots of a folder: logs first, each kind in ascending order. Other files are ignored.
pub fn data_files(dir: &Path) -> Result<Vec<(DataFile, PathBuf)>, FileError> {
    let all = listing(dir)?.into_iter();
    let mut found: Vec<_> = all.filter_map(|(name, path)| Some((parse(&name)?, path))).collect();
    found.sort();
    Ok(found)
}

/// The files in a folder, by name. Names that are not valid UTF-8 are skipped: they are not the server's.
pub fn listing(dir: &Path) -> Result<Vec<(String, PathBuf)>, FileError> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).map_err(FileError::new("can't list", dir))? {
        let entry = entry.map_err(FileError::new("can't list", dir))?;
        if let Ok(name) = entry.file_name().into_string() {
            found.push((name, entry.path()));
        }
    }
    Ok(found)
}

/// The logs of a folder by the first transaction in each, ascending.
pub fn logs(dir: &Path) -> Result<Vec<(Zxid, PathBuf)>, FileError> {
    let log = |(file, path)| match file {
        DataFile::Log(zxid) => Some((zxid, path)),
        DataFile::Snapshot(..) => None,
    };
    Ok(data_files(dir)?.into_iter().filter_map(log).collect())
}

/// The logs of a folder that can have transactions after `zxid`, ascending.
pub fn logs_after(dir: &Path, zxid: Zxid) -> Result<Vec<(Zxid, PathBuf)>, FileError> {
    let mut all = logs(dir)?;
    // A log is named after its first transaction. The last log that begins at or before `zxid + 1` is the first one
    // needed.
    let first = all.iter().rposition(|(first, _)| first.0 <= zxid.0.saturating_add(1));
    Ok(all.split_off(first.unwrap_or(0)))
}

/// The snapshots of a folder by the last transaction in each, ascending.
pub fn snapshots(dir: &Path) -> Result<Vec<(Zxid, Compression, PathBuf)>, FileError> {
    let snapshot = |(file, path)| match file {
        DataFile::Snapshot(zxid, compression) => Some((zxid, compression, path)),
        DataFile::Log(_) => None,
    };
    Ok(data_files(dir)?.into_iter().filter_map(snapshot).collect())
}

/// The content of a file with these lines and their checksum.
pub fn with_checksum(lines: &str) -> String {
    let mut crc = flate2::Crc::new();
    crc.update(lines.as_bytes());
    format!("{lines}\ncrc32 {:08x}\n", crc.sum())
}

/// The lines that were passed to [`with_checksum`]. `None` if the content has changed.
pub fn without_checksum(content: &[u8]) -> Option<&str> {
    let (lines, _) = std::str::from_utf8(content).ok()?.rsplit_once("\ncrc32 ")?;
    (with_checksum(lines).as_bytes() == content).then_some(lines)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_sorted_by_number() {
        let dir = tempfile::tempdir().expect("a folder");
        for name in ["log.10", "log.9", "log.100000001", "log.x", "log", "snapshot.1", "snapshot.2.gz", "log.1.tmp"] {
            fs::write(dir.path().join(name), "").expect("written");
        }
        let found: Vec<i64> = logs(dir.path()).expect("listed").into_iter().map(|(z, _)| z.0).collect();
        assert_eq!(found, [9, 0x10, 0x1_0000_0001]);
        let found: Vec<i64> = snapshots(dir.path()).expect("listed").into_iter().map(|(z, ..)| z.0).collect();
        assert_eq!(found, [1, 2]);
    }

    #[test]
    fn a_file_replaces_the_old_one_only_when_complete() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("currentEpoch");
        write_whole(&path, b"1").expect("written");
        let mut half = WholeFile::begin(&path).expect("begun");
        half.write(b"2").expect("written");
        assert_eq!(fs::read(&path).expect("read"), b"1", "not there before it is complete");
        half.commit().expect("renamed");
        assert_eq!(fs::read(&path).expect("read"), b"2");
        let error = write_whole(Path::new("/no/such/folder/x"), b"").expect_err("no folder").to_string();
        assert!(error.contains("/no/such/folder/x.tmp"), "{error}");
    }
}
