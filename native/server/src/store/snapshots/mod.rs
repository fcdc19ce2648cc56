//! Reads and writes snapshot files, compressed or not.

mod checksum;
pub mod compression;
mod given;
pub(crate) mod received;

use crate::metrics::report::Report;
use crate::platform::file::free_space;
use crate::store::output::log_file::LogFile;
use crate::store::output::write_buffer::WriteBuffer;
use crate::store::pipeline;
use crate::store::snapshots::compression::{Compressor, decompress};
use crate::support::files::{self, AT_ONCE, FileError, ReadAhead};
use bytes::Bytes;
use parking_lot::Mutex;
use std::fs::{self, File};
use std::io::{self, BufReader, Read, Seek as _, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::UNIX_EPOCH;
use tracing::warn;
use zebu_protocol::disk::names::{self, Compression};
use zebu_protocol::disk::snapshot::{SnapshotEnd, SnapshotPart, SnapshotReader, SnapshotWriter, looks_whole};
use zebu_protocol::id::Zxid;
use zebu_protocol::tree::preload::PRELOAD_COUNT;
use zebu_protocol::tree::{DigestCheck, SnapshotError, Tree, TreeLoader};
use zebu_protocol::wire::jute::DecodeError;
use zebu_protocol::wire::snapshot_body::SnapshotNode;

/// How many bytes are written at a time. Larger writes would delay the log's syncs.
const WRITE_SIZE: usize = 1 << 20;

/// How many snapshots are tried, as in Apache's server.
const CANDIDATES: usize = 100;

/// The largest uncompressed size of a compressed snapshot.
const MAX_UNPACKED: u64 = 8 << 30;

/// There are snapshots, but none can be used.
#[derive(Debug, thiserror::Error)]
pub enum SnapshotsError {
    /// The snapshots can't be listed or read.
    #[error(transparent)]
    File(#[from] FileError),
    /// Every snapshot is invalid. The message describes the newest one.
    #[error(
        "{dir}: no snapshot can be used ({count} tried). The newest one, {newest}, is invalid: {why}",
        dir = dir.display(), newest = newest.display()
    )]
    NoneValid { dir: PathBuf, count: usize, newest: PathBuf, why: String },
}

/// Loads the newest valid snapshot like `load`; `None` if there is no snapshot.
pub fn newest(dir: &Path, read_ahead: ReadAhead) -> Result<Option<(DigestCheck, Tree)>, SnapshotsError> {
    let mut first_fault = None;
    let mut count = 0;
    for (zxid, compression, path) in files::snapshots(dir)?.into_iter().rev() {
        if count == CANDIDATES {
            break;
        }
        match load(zxid, compression, &path, read_ahead) {
            Ok(loaded) => return Ok(Some(loaded)),
            // It may be valid, so it must not be skipped.
            Err(Unusable::Unreadable(error)) => return Err(error.into()),
            Err(Unusable::Wrong(why)) => {
                warn!("{}: skipping this invalid snapshot: {why}", path.display());
                count += 1;
                first_fault.get_or_insert((path, why));
            }
        }
    }
    match first_fault {
        None => Ok(None),
        Some((newest, why)) => Err(SnapshotsError::NoneValid { dir: dir.into(), count, newest, why }),
    }
}

/// The newest snapshot and when it was written, for operators.
#[derive(Debug)]
pub struct LastSnapshot {
    newest: Mutex<(Zxid, i64)>,
    /// Whether the next one is due or is being written.
    is_pending: AtomicBool,
}

impl LastSnapshot {
    /// Finds the newest snapshot up to `state`, with which the server starts; `state` itself if there is no file.
    pub fn found(dir: &Path, state: Zxid) -> LastSnapshot {
        let newest = files::snapshots(dir).unwrap_or_default().into_iter().rfind(|(zxid, ..)| *zxid <= state);
        let zxid = newest.as_ref().map_or(state, |(zxid, ..)| *zxid);
        let modified = newest.and_then(|(.., path)| fs::metadata(path).and_then(|file| file.modified()).ok());
        let since_1970 = modified.and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        let seconds = since_1970.and_then(|time| i64::try_from(time.as_secs()).ok());
        LastSnapshot { newest: Mutex::new((zxid, seconds.unwrap_or(0))), is_pending: AtomicBool::new(false) }
    }

    /// Records that a snapshot was written now.
    pub fn written(&self, zxid: Zxid) {
        *self.newest.lock() = (zxid, crate::support::clock::wall_millis() / 1000);
    }

    /// Its zxid, and when it was written, in seconds since 1970.
    pub fn get(&self) -> (Zxid, i64) {
        *self.newest.lock()
    }

    /// Its zxid, if the server has found or written a file.
    pub fn on_disk(&self) -> Option<Zxid> {
        Some(self.get()).filter(|(_, written)| *written > 0).map(|(zxid, _)| zxid)
    }

    /// Records whether the next one is due or is being written.
    pub fn set_pending(&self, is_pending: bool) {
        self.is_pending.store(is_pending, Relaxed);
    }

    /// Adds the metrics.
    pub fn write_to(&self, out: &mut Report) {
        let is_pending = usize::from(self.is_pending.load(Relaxed));
        out.gauge("snapshot_pending", is_pending, "1 while the next snapshot is due or is being written, otherwise 0.");
        if let (_, written @ 1..) = self.get() {
            let age = (crate::support::clock::wall_millis() / 1000 - written).max(0);
            out.gauge("last_snapshot_age_seconds", age, "The age of the newest snapshot file.");
        }
    }
}

/// Why a snapshot can't be used.
#[derive(Debug, thiserror::Error)]
pub enum Unusable {
    /// The file can't be read.
    #[error(transparent)]
    Unreadable(#[from] FileError),
    /// Its content is invalid.
    #[error("{0}")]
    Wrong(String),
}

impl From<SnapshotError> for Unusable {
    fn from(error: SnapshotError) -> Unusable {
        Unusable::Wrong(error.to_string())
    }
}

/// An open snapshot file. It can be read several times, even after it was removed.
#[derive(Debug)]
pub struct SnapshotFile {
    file: File,
    path: PathBuf,
    compression: Compression,
}

impl SnapshotFile {
    /// Opens a snapshot.
    ///
    /// # Errors
    /// The file can't be opened.
    pub fn open(path: &Path, compression: Compression, read_ahead: ReadAhead) -> Result<SnapshotFile, FileError> {
        let file = files::open(path, read_ahead).map_err(FileError::new("can't read", path))?.into_inner();
        Ok(SnapshotFile { file, path: path.into(), compression })
    }

    /// Its parts, from the first one. Of the ACLs they have only the keys, since a running server reads its files too.
    ///
    /// # Errors
    /// The file can't be read.
    pub fn parts(&self) -> Result<SnapshotParts<'_>, FileError> {
        self.parts_of(SnapshotReader::new().with_only_acl_keys())
    }

    fn parts_of(&self, reader: SnapshotReader) -> Result<SnapshotParts<'_>, FileError> {
        let mut file = &self.file;
        file.rewind().map_err(FileError::new("can't read", &self.path))?;
        Ok(SnapshotParts::new(file, self.compression, reader, &self.path))
    }

    /// Its size without compression, or `None` if that is more than `most` bytes. Nothing is kept in memory.
    ///
    /// # Errors
    /// It can't be read or unpacked.
    pub fn unpacked_size(&self, most: u64) -> Result<Option<u64>, Unusable> {
        let mut unpacked = self.parts()?.input.take(most.saturating_add(1));
        match io::copy(&mut unpacked, &mut io::sink()) {
            Ok(size) => Ok((size <= most).then_some(size)),
            Err(error) if error.raw_os_error().is_some() => Err(FileError::new("can't read", &self.path)(error).into()),
            Err(error) => Err(Unusable::Wrong(error.to_string())),
        }
    }

    /// The bytes of the file, from its start.
    ///
    /// # Errors
    /// The file can't be read.
    pub fn into_file(mut self) -> Result<File, FileError> {
        self.file.rewind().map_err(FileError::new("can't read", &self.path))?;
        Ok(self.file)
    }

    /// The tree in the snapshot, and what follows it in the file. `zxid` comes from the file's name, if known.
    ///
    /// # Errors
    /// The snapshot is invalid or can't be read.
    pub fn tree(&self, zxid: Option<Zxid>) -> Result<(Tree, SnapshotEnd), Unusable> {
        let mut parts = self.parts_of(SnapshotReader::new())?;
        let SnapshotPart::Lists { sessions, acls } = parts.next_part()? else {
            return Err(SnapshotError::NoRoot.into());
        };
        let (mut loader, mut added, mut end) = (TreeLoader::taking(&sessions, acls), Ok(()), None);
        let next_group = || {
            let (mut group, mut bytes) = (Vec::with_capacity(PRELOAD_COUNT), 0);
            while end.is_none() && group.len() < PRELOAD_COUNT && bytes < AT_ONCE {
                match parts.next_part()? {
                    SnapshotPart::Node(node) => {
                        bytes += memory_of(&node);
                        group.push(node);
                    }
                    SnapshotPart::End(found) => end = Some(found),
                    SnapshotPart::Lists { .. } => return Err(Unusable::Wrong("it has two lists of sessions".into())),
                }
            }
            Ok((!group.is_empty()).then_some((group, bytes)))
        };
        let add_group = |(group, _): (Vec<_>, usize)| {
            if added.is_ok() {
                added = loader.add_all(&group);
            }
        };
        let read = pipeline::run(next_group, |(_, bytes)| *bytes, add_group);
        added?;
        read?;
        let end = end.ok_or(SnapshotError::NoRoot)?;
        Ok((loader.finish(zxid.or(end.last_zxid).unwrap_or(Zxid::ZERO))?, end))
    }
}

fn memory_of(node: &SnapshotNode) -> usize {
    size_of::<SnapshotNode>() + node.path.len() + node.data.as_ref().map_or(0, Bytes::len)
}

/// Iterates over the parts of a snapshot file.
pub struct SnapshotParts<'a> {
    input: Box<dyn Read + Send + 'a>,
    reader: SnapshotReader,
    piece: Vec<u8>,
    path: &'a Path,
}

impl<'a> SnapshotParts<'a> {
    fn new(
        input: impl Read + Send + 'a,
        compression: Compression,
        reader: SnapshotReader,
        path: &'a Path,
    ) -> SnapshotParts<'a> {
        let input = BufReader::with_capacity(AT_ONCE, input);
        let input: Box<dyn Read + Send + 'a> = match compression {
            Compression::None => Box::new(input),
            Compression::Gzip | Compression::Snappy => Box::new(decompress(input, compression).take(MAX_UNPACKED)),
        };
        SnapshotParts { input, reader, piece: vec![0; AT_ONCE], path }
    }

    /// The next part; the last one is [`SnapshotPart::End`].
    ///
    /// # Errors
    /// The snapshot is invalid or can't be read.
    pub fn next_part(&mut self) -> Result<SnapshotPart, Unusable> {
        loop {
            if let Some(part) = self.reader.next_part().map_err(explain_invalid)? {
                return Ok(part);
            }
            match self.input.read(&mut self.piece) {
                Ok(0) => self.reader.end_of_file(),
                Ok(count) => self.reader.feed(self.piece.get(..count).unwrap_or_default()),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) if error.raw_os_error().is_some() => {
                    return Err(FileError::new("can't read", self.path)(error).into());
                }
                // The compressed data is invalid.
                Err(error) => return Err(Unusable::Wrong(error.to_string())),
            }
        }
    }
}

fn explain_invalid(error: DecodeError) -> Unusable {
    let advice =
        if error.at == 0 { " (it is empty, or no snapshot; if it is an archive, unpack it first)" } else { "" };
    Unusable::Wrong(format!("{error}{advice}"))
}

/// Loads a snapshot. Returns the check for the log after it, and its tree.
pub(in crate::store) fn load(
    zxid: Zxid,
    compression: Compression,
    path: &Path,
    read_ahead: ReadAhead,
) -> Result<(DigestCheck, Tree), Unusable> {
    let (tree, SnapshotEnd { digest, .. }) = SnapshotFile::open(path, compression, read_ahead)?.tree(Some(zxid))?;
    // Apache's server writes snapshots while the tree changes, so their digest may belong to another zxid.
    if digest.is_some_and(|d| d.zxid == zxid && d.tree != 0 && tree.sum().contradicts(d.tree)) {
        warn!("{}: the snapshot may be damaged (digest mismatch); loading it anyway", path.display());
    }
    Ok((DigestCheck::new(&tree, digest), tree))
}

/// Writes `snapshot.<applied>` atomically and durably.
pub fn write(dir: &Path, tree: &Tree, compression: Compression) -> Result<(), FileError> {
    write_as(&dir.join(names::snapshot(tree.applied(), compression)), tree, compression, 0)
}

/// Writes `snapshot.0`, with which a history begins. With `digest.enabled=false`, ZooKeeper 3.9 takes a digest for
/// damage.
pub(in crate::store) fn write_empty(dir: &Path, has_digest: bool) -> Result<(), FileError> {
    let tree = Tree::new();
    if has_digest {
        return write(dir, &tree, Compression::None);
    }
    let path = dir.join(names::snapshot(tree.applied(), Compression::None));
    write_around(&path, &tree.write_body(), Compression::None)
}

/// Like [`write`], with any name. It fails rather than leave less than `reserve` bytes free.
pub fn write_as(path: &Path, tree: &Tree, compression: Compression, reserve: u64) -> Result<(), FileError> {
    create(path, compression, reserve, |out| write_tree(tree, out)).map(drop)
}

/// Writes the snapshot file of a tree that nobody changes.
pub fn write_tree(tree: &Tree, out: &mut dyn Write) -> io::Result<()> {
    let mut result = Ok(());
    tree.write_file(|piece| {
        if result.is_ok() {
            result = out.write_all(&piece);
        }
    });
    result
}

/// Writes a snapshot file with a body that the leader sent, atomically and durably.
pub fn write_around(path: &Path, body: &[u8], compression: Compression) -> Result<(), FileError> {
    let (before, after) = SnapshotWriter::frame(body, None);
    create(path, compression, 0, |out| [&before, body, &after].iter().try_for_each(|part| out.write_all(part)))
        .map(drop)
}

/// Writes a file that gets its name only when it is complete and durable. Returns its size. It fails rather than leave
/// less than `reserve` bytes free.
pub(in crate::store) fn create(
    path: &Path,
    compression: Compression,
    reserve: u64,
    fill: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> Result<u64, FileError> {
    let beside = files::beside(path);
    // An earlier try may have left one.
    files::remove(&beside)?;
    let file = WriteBuffer::new(WRITE_SIZE).and_then(|buffer| LogFile::create(&beside, true, buffer));
    let file = file.map_err(FileError::new("can't create", &beside))?;

    let written = Compressor::new(GrowingFile { file, dir: files::folder_of(path), reserve, checked: 0 }, compression)
        .and_then(|mut out| {
            fill(&mut out)?;
            let GrowingFile { file, .. } = out.finish()?;
            let size = file.len();
            file.end().map(|()| size)
        });
    match written {
        Ok(_) => files::rename(&beside, path)?,
        // The log may need the space.
        Err(_) => files::remove(&beside)?,
    }
    written.map_err(FileError::new("can't write", &beside))
}

/// A file that is being written.
struct GrowingFile<'a> {
    file: LogFile,
    dir: &'a Path,
    reserve: u64,
    /// The length up to which it is known to leave the reserve free.
    checked: u64,
}

impl GrowingFile<'_> {
    /// The log grows meanwhile, so the free space is measured again for each write.
    fn check_room(&mut self, more: u64) -> io::Result<()> {
        let length = self.file.len() + more;
        if self.reserve == 0 || length <= self.checked {
            return Ok(());
        }

        let unwritten = self.file.len() % WRITE_SIZE as u64 + more;
        let Some(room) = free_space(self.dir)?.checked_sub(self.reserve + unwritten) else {
            let why = format!("the last {} MiB of the disk are reserved for the log", self.reserve >> 20);
            return Err(io::Error::new(io::ErrorKind::StorageFull, why));
        };
        self.checked = length + room.min(WRITE_SIZE as u64);
        Ok(())
    }
}

impl Write for GrowingFile<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.check_room(bytes.len() as u64)?;
        self.file.append(bytes)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Whether a snapshot file seems complete, judging by its end. Purging uses this. A compressed file has to be
/// decompressed for it.
pub fn seems_valid(path: &Path, compression: Compression) -> bool {
    tail(path, compression).is_ok_and(|tail| looks_whole(&tail))
}

/// Whether all of a snapshot file can be read, and has the right checksum.
pub(in crate::store) fn is_intact(path: &Path, compression: Compression) -> bool {
    let why = match content(path, compression).and_then(checksum::is_right) {
        Ok(true) => return true,
        Ok(false) => "its checksum is wrong".to_string(),
        // Another purge has removed it meanwhile, or the leader's state has replaced it.
        Err(error) if error.kind() == io::ErrorKind::NotFound && !path.is_symlink() => return false,
        Err(error) => error.to_string(),
    };
    warn!("{} is damaged, so a purge doesn't count it: {why}", path.display());
    false
}

/// The size of a snapshot file without compression. It has to be decompressed for that.
pub(crate) fn plain_size(path: &Path, compression: Compression) -> io::Result<u64> {
    io::copy(&mut content(path, compression)?, &mut io::sink())
}

/// The uncompressed content of a file, for one pass beside a running server.
fn content(path: &Path, compression: Compression) -> io::Result<impl Read + use<>> {
    let limit = if compression == Compression::None { u64::MAX } else { MAX_UNPACKED };
    Ok(decompress(files::open_uncached(path)?, compression).take(limit))
}

/// The last bytes of the uncompressed content.
fn tail(path: &Path, compression: Compression) -> io::Result<Vec<u8>> {
    const LENGTH: usize = 5;
    let mut tail = Vec::new();
    if compression == Compression::None {
        let mut file = File::open(path)?;
        file.seek(SeekFrom::End(-(LENGTH as i64)))?;
        file.read_to_end(&mut tail)?;
        return Ok(tail);
    }
    let mut reader = content(path, compression)?;
    let mut part = vec![0; 64 << 10];
    loop {
        let count = match reader.read(&mut part) {
            Ok(0) => return Ok(tail),
            Ok(count) => count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(error),
        };
        tail.extend(part.iter().take(count).skip(count.saturating_sub(LENGTH)));
        tail.drain(..tail.len().saturating_sub(LENGTH));
    }
}
