//! Reads and writes snapshot files, compressed or not.

use super::compression::{Compressor, decompress};
use super::log_file::LogFile;
use super::pipeline;
use super::write_buffer::WriteBuffer;
use crate::files::{self, AT_ONCE, FileError, ReadAhead};
use bytes::Bytes;
use parking_lot::Mutex;
use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, Read, Seek as _, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::UNIX_EPOCH;
use tracing::warn;
use zebu_core::disk::names::{self, Compression};
use zebu_core::disk::snapshot::{SnapshotEnd, SnapshotPart, SnapshotReader, SnapshotWriter, looks_whole};
use zebu_core::id::Zxid;
use zebu_core::tree::preload::PRELOAD_COUNT;
use zebu_core::tree::{DigestCheck, SnapshotError, Tree, TreeLoader};
use zebu_core::wire::snapshot_body::SnapshotNode;

/// How many snapshots are tried, as in Apache's server.
const CANDIDATES: usize = 100;

/// The largest uncompressed size of a compressed snapshot.
const UNPACKED_MAX: u64 = 8 << 30;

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

/// Loads the newest valid snapshot like [`load`]; `None` if there is no snapshot.
pub fn newest(dir: &Path, read_ahead: ReadAhead) -> Result<Option<(DigestCheck, Tree)>, SnapshotsError> {
    newest_with(dir, |zxid, compression, path| load(zxid, compression, path, read_ahead))
}

/// Calls `load` for the snapshots, newest first, until one is valid; `None` if there is no snapshot.
pub(super) fn newest_with<T>(
    dir: &Path,
    mut load: impl FnMut(Zxid, Compression, &Path) -> Result<T, Unusable>,
) -> Result<Option<T>, SnapshotsError> {
    let mut first_fault = None;
    let mut count = 0;
    for (zxid, compression, path) in files::snapshots(dir)?.into_iter().rev() {
        if count == CANDIDATES {
            break;
        }
        match load(zxid, compression, &path) {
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
pub struct LastSnapshot(Mutex<(Zxid, i64)>);

impl LastSnapshot {
    /// Finds the newest snapshot up to `state`, with which the server starts; `state` itself if there is no file.
    pub fn found(dir: &Path, state: Zxid) -> LastSnapshot {
        let newest = files::snapshots(dir).unwrap_or_default().into_iter().rfind(|(zxid, ..)| *zxid <= state);
        let Some((zxid, _, path)) = newest else { return LastSnapshot(Mutex::new((state, 0))) };
        let modified = fs::metadata(path).and_then(|file| file.modified()).ok();
        let since_1970 = modified.and_then(|at| at.duration_since(UNIX_EPOCH).ok());
        let seconds = since_1970.and_then(|time| i64::try_from(time.as_secs()).ok());
        LastSnapshot(Mutex::new((zxid, seconds.unwrap_or(0))))
    }

    /// Records that a snapshot was written now.
    pub fn written(&self, zxid: Zxid) {
        *self.0.lock() = (zxid, crate::clock::wall_millis() / 1000);
    }

    /// Its zxid, and when it was written, in seconds since 1970.
    pub fn get(&self) -> (Zxid, i64) {
        *self.0.lock()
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

    /// Its parts, from the first one.
    ///
    /// # Errors
    /// The file can't be read.
    pub fn parts(&self) -> Result<Parts<'_>, FileError> {
        let mut file = &self.file;
        file.rewind().map_err(FileError::new("can't read", &self.path))?;
        let file = BufReader::with_capacity(AT_ONCE, file);
        let input: Box<dyn Read + Send + '_> = match self.compression {
            Compression::None => Box::new(file),
            Compression::Gzip | Compression::Snappy => Box::new(decompress(file, self.compression).take(UNPACKED_MAX)),
        };
        Ok(Parts { input, reader: SnapshotReader::new(), piece: vec![0; AT_ONCE], path: &self.path })
    }

    /// The tree in the snapshot, and what follows it in the file. `zxid` comes from the file's name, if known.
    ///
    /// # Errors
    /// The snapshot is invalid or can't be read.
    pub fn tree(&self, zxid: Option<Zxid>) -> Result<(Tree, SnapshotEnd), Unusable> {
        let mut parts = self.parts()?;
        let SnapshotPart::Lists { sessions, acls } = parts.next_part()? else {
            return Err(SnapshotError::NoRoot.into());
        };
        let (mut loader, mut added, mut end) = (TreeLoader::new(&sessions, &acls), Ok(()), None);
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
pub struct Parts<'a> {
    input: Box<dyn Read + Send + 'a>,
    reader: SnapshotReader,
    piece: Vec<u8>,
    path: &'a Path,
}

impl Parts<'_> {
    /// The next part; the last one is [`SnapshotPart::End`].
    ///
    /// # Errors
    /// The snapshot is invalid or can't be read.
    pub fn next_part(&mut self) -> Result<SnapshotPart, Unusable> {
        loop {
            if let Some(part) = self.reader.next_part().map_err(|e| Unusable::Wrong(e.to_string()))? {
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

/// Loads a snapshot. Returns the check for the log after it, and its tree.
pub(super) fn load(
    zxid: Zxid,
    compression: Compression,
    path: &Path,
    read_ahead: ReadAhead,
) -> Result<(DigestCheck, Tree), Unusable> {
    let (tree, SnapshotEnd { digest, .. }) = SnapshotFile::open(path, compression, read_ahead)?.tree(Some(zxid))?;
    // Apache's server writes snapshots while the tree changes, so their digest may belong to another zxid.
    if digest.is_some_and(|d| d.zxid == zxid && d.tree != 0 && d.tree != tree.digest()) {
        warn!("{}: the snapshot may be damaged (digest mismatch); loading it anyway", path.display());
    }
    Ok((DigestCheck::new(&tree, digest), tree))
}

/// Writes `snapshot.<applied>` atomically and durably. If `cancelled` becomes true before the end, no file is written and
/// the result is `Ok(false)`.
pub fn write(dir: &Path, tree: &Tree, compression: Compression, cancelled: &AtomicBool) -> Result<bool, FileError> {
    write_as(&dir.join(names::snapshot(tree.applied(), compression)), tree, compression, cancelled)
}

/// Like [`write`], with any name.
pub fn write_as(path: &Path, tree: &Tree, compression: Compression, cancelled: &AtomicBool) -> Result<bool, FileError> {
    write_whole(path, |file| {
        let file = pack(file, compression, cancelled, |take| {
            tree.write_file(take);
            Ok(())
        })?;
        Ok((!cancelled.load(Relaxed)).then_some(file))
    })
}

/// Writes a snapshot file with a body that the leader sent, atomically and durably.
pub fn write_around(path: &Path, body: &[u8], compression: Compression) -> Result<(), FileError> {
    let never = AtomicBool::new(false);
    let pieces = |take: &mut dyn FnMut(Bytes)| {
        let (before, after) = SnapshotWriter::frame(body, None);
        take(before);
        body.chunks(AT_ONCE).for_each(|piece| take(Bytes::copy_from_slice(piece)));
        take(after);
        Ok(())
    };
    write_whole(path, |file| pack(file, compression, &never, pieces).map(Some))?;
    Ok(())
}

/// Writes a file that gets its name only when it is complete and durable. `fill` writes the content and returns the file.
/// If it returns `None`, the file is discarded and the result is `Ok(false)`.
pub(super) fn write_whole(
    path: &Path,
    fill: impl FnOnce(GrowingFile) -> io::Result<Option<GrowingFile>>,
) -> Result<bool, FileError> {
    let beside = files::beside(path);
    // An earlier try may have left one.
    files::remove(&beside)?;
    let file = WriteBuffer::new(AT_ONCE).and_then(|buffer| LogFile::create(&beside, true, buffer));
    let filled = fill(GrowingFile(file.map_err(FileError::new("can't create", &beside))?));
    let Some(GrowingFile(file)) = filled.map_err(FileError::new("can't write", &beside))? else {
        files::remove(&beside)?;
        return Ok(false);
    };
    file.end().map_err(FileError::new("can't sync", &beside))?;
    files::rename(&beside, path)?;
    Ok(true)
}

/// Compresses and writes the pieces until `cancelled` becomes true.
pub(super) fn pack<W: Write>(
    out: W,
    compression: Compression,
    cancelled: &AtomicBool,
    pieces: impl FnOnce(&mut dyn FnMut(Bytes)) -> io::Result<()>,
) -> io::Result<W> {
    let mut packer = Compressor::new(BufWriter::with_capacity(AT_ONCE, out), compression)?;
    let mut result = Ok(());
    let all = pieces(&mut |piece| {
        if result.is_ok() && !cancelled.load(Relaxed) {
            result = packer.write_all(&piece);
        }
    });
    result.and(all).and_then(|()| packer.finish())?.into_inner().map_err(io::IntoInnerError::into_error)
}

/// A file that is being written.
pub(super) struct GrowingFile(LogFile);

impl Write for GrowingFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.append(bytes)?;
        self.0.write_pending()?;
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

/// The last bytes of the uncompressed content.
fn tail(path: &Path, compression: Compression) -> io::Result<Vec<u8>> {
    const LENGTH: usize = 5;
    let mut file = fs::File::open(path)?;
    let mut tail = Vec::new();
    if compression == Compression::None {
        file.seek(SeekFrom::End(-(LENGTH as i64)))?;
        file.read_to_end(&mut tail)?;
        return Ok(tail);
    }
    let mut reader = decompress(BufReader::new(file), compression).take(UNPACKED_MAX);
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
