//! Writes a file in whole blocks and past the page cache (`O_DIRECT`), if the file system allows it. A log is synced at
//! once, so a copy in the cache would only cost time. Snapshots are written this way too: otherwise the log's next sync
//! would wait until a hundred megabytes of cached snapshot are on disk.

use bytes::BytesMut;
use nix::errno::Errno;
use nix::fcntl::OFlag;
use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt as _, OpenOptionsExt as _};
use std::path::Path;

/// For `O_DIRECT`, addresses, offsets and lengths must be multiples of this. No common disk has larger blocks.
const BLOCK: usize = 4096;

/// The size of the buffer for blocks.
const BUFFER: usize = 256 << 10;

/// A log or snapshot file that is only appended to.
#[derive(Debug)]
pub struct LogFile {
    file: File,
    direct: Option<Direct>,
}

/// Bytes that are collected for one write.
#[derive(Debug)]
pub struct Pending {
    memory: BytesMut,
    /// Where they start in `memory`. What comes before them is room for the written part of the file's last block.
    start: usize,
}

impl Pending {
    /// Has room for `size` bytes, and for a block each to align them, to go before them, and to pad them.
    pub fn with_capacity(size: usize) -> Pending {
        Pending { memory: BytesMut::with_capacity(size + 3 * BLOCK), start: 0 }
    }

    /// The buffer, which may only be appended to.
    pub fn out(&mut self) -> &mut BytesMut {
        &mut self.memory
    }

    /// The number of collected bytes.
    pub fn len(&self) -> usize {
        self.memory.len() - self.start
    }

    /// Drops the collected bytes.
    pub fn clear(&mut self) {
        self.memory.truncate(self.start);
    }
}

/// The same file opened with `O_DIRECT`.
#[derive(Debug)]
struct Direct {
    file: File,
    buffer: Vec<u8>,
    /// The offset in `buffer` of the first aligned block.
    start: usize,
    /// How many bytes of the last block are already written. They are at the start of the buffer.
    tail: usize,
}

impl Direct {
    fn open(path: &Path) -> Option<Direct> {
        // Not every file system supports it. Then the page cache is used.
        let file = OpenOptions::new().write(true).custom_flags(OFlag::O_DIRECT.bits()).open(path).ok()?;
        let buffer = vec![0; BUFFER + BLOCK];
        let start = buffer.as_ptr().align_offset(BLOCK);
        (start <= BLOCK).then_some(Direct { file, buffer, start, tail: 0 })
    }

    /// Writes `bytes` at `position`, the end of the last write, and zeros up to the end of the block.
    fn append(&mut self, bytes: &[u8], position: u64) -> io::Result<()> {
        let (mut left, mut block_at) = (bytes, position - self.tail as u64);
        while !left.is_empty() {
            let Some(buffer) = self.buffer.get_mut(self.start..self.start + BUFFER) else { return Ok(()) };
            let (part, rest) = left.split_at(left.len().min(BUFFER - self.tail));
            let end = self.tail + part.len();
            let whole = end.next_multiple_of(BLOCK);
            if let Some(to) = buffer.get_mut(self.tail..end) {
                to.copy_from_slice(part);
            }
            if let Some(padding) = buffer.get_mut(end..whole) {
                padding.fill(0);
            }
            self.file.write_all_at(buffer.get(..whole).unwrap_or_default(), block_at)?;
            self.tail = end % BLOCK;
            let full = end - self.tail;
            buffer.copy_within(full..end, 0);
            block_at += full as u64;
            left = rest;
        }
        Ok(())
    }

    /// Like [`Direct::append`] for `memory[start..]`, but without a copy. `None` if it is not aligned, or has no room for
    /// the padding.
    fn append_in_place(&mut self, memory: &mut BytesMut, start: usize, position: u64) -> Option<io::Result<()>> {
        let first =
            start.checked_sub(self.tail).filter(|first| (memory.as_ptr().addr() + first).is_multiple_of(BLOCK))?;
        let (end, whole) = (memory.len(), first + (memory.len() - first).next_multiple_of(BLOCK));
        let last_block = self.buffer.get_mut(self.start..self.start + BLOCK).filter(|_| whole <= memory.capacity())?;
        memory[first..start].copy_from_slice(&last_block[..self.tail]);
        memory.resize(whole, 0);
        let result = self.file.write_all_at(&memory[first..], position - self.tail as u64);
        memory.truncate(end);
        Some(result.map(|()| {
            self.tail = (end - first) % BLOCK;
            last_block[..self.tail].copy_from_slice(&memory[end - self.tail..]);
        }))
    }

    /// Writes `bytes` at `position`, the end of the last write. The next write overwrites them.
    fn write_ahead(&mut self, bytes: &[u8], position: u64) -> io::Result<()> {
        let Some(buffer) = self.buffer.get_mut(self.start..self.start + BUFFER) else { return Ok(()) };
        let end = self.tail + bytes.len();
        let whole = end.next_multiple_of(BLOCK);
        if let Some(to) = buffer.get_mut(self.tail..end) {
            to.copy_from_slice(bytes);
        }
        if let Some(padding) = buffer.get_mut(end..whole) {
            padding.fill(0);
        }
        self.file.write_all_at(buffer.get(..whole).unwrap_or_default(), position - self.tail as u64)
    }

    /// Writes zeros between two block boundaries.
    fn zero(&mut self, from: u64, to: u64) -> io::Result<()> {
        let keep = self.tail;
        let Some(buffer) = self.buffer.get_mut(self.start..self.start + BUFFER) else { return Ok(()) };
        let Some((head, zeros)) = buffer.split_at_mut_checked(BLOCK) else { return Ok(()) };
        debug_assert!(keep < head.len());
        zeros.fill(0);
        let mut at = from;
        while at < to {
            let count = usize::try_from(to - at).unwrap_or(usize::MAX).min(zeros.len());
            self.file.write_all_at(zeros.get(..count).unwrap_or_default(), at)?;
            at += count as u64;
        }
        Ok(())
    }
}

impl LogFile {
    /// Creates a new file; fails if it exists. `past_cache` asks for `O_DIRECT`, for files whose writes are all synced.
    ///
    /// # Errors
    /// The file can't be created.
    pub fn create(path: &Path, past_cache: bool) -> io::Result<LogFile> {
        let file = OpenOptions::new().write(true).create_new(true).open(path)?;
        Ok(LogFile { file, direct: if past_cache { Direct::open(path) } else { None } })
    }

    /// Appends at `position`, the end of the last write.
    ///
    /// # Errors
    /// It can't be written.
    pub fn append(&mut self, bytes: &[u8], position: u64) -> io::Result<()> {
        if let Some(direct) = &mut self.direct {
            match direct.append(bytes, position) {
                Err(error) if is_unsupported(&error) => self.direct = None,
                result => return result,
            }
        }
        self.file.write_all_at(bytes, position)
    }

    /// Empties `pending`, and places its start so that [`LogFile::append_pending`] needs no copy.
    pub fn reset_pending(&self, pending: &mut Pending) {
        let aligned = (BLOCK - pending.memory.as_ptr().addr() % BLOCK) % BLOCK;
        pending.start = self.direct.as_ref().map_or(0, |direct| aligned + direct.tail);
        pending.memory.resize(pending.start, 0);
    }

    /// Like [`LogFile::append`].
    ///
    /// # Errors
    /// It can't be written.
    pub fn append_pending(&mut self, pending: &mut Pending, position: u64) -> io::Result<()> {
        let Pending { memory, start } = pending;
        match self.direct.as_mut().and_then(|direct| direct.append_in_place(memory, *start, position)) {
            Some(Err(error)) if is_unsupported(&error) => self.direct = None,
            Some(result) => return result,
            None => {}
        }
        self.append(&memory[*start..], position)
    }

    /// Writes a few bytes at `position`, the end of the last write. The next write must be at least as long and
    /// overwrites them.
    ///
    /// # Errors
    /// They can't be written.
    pub fn write_ahead(&mut self, bytes: &[u8], position: u64) -> io::Result<()> {
        match &mut self.direct {
            Some(direct) => direct.write_ahead(bytes, position),
            None => self.file.write_all_at(bytes, position),
        }
    }

    /// Fills a range with zeros, so that later writes find allocated space. With `O_DIRECT`, only whole blocks are filled.
    ///
    /// # Errors
    /// They can't be written.
    pub fn zero(&mut self, from: u64, to: u64, zeros: &[u8]) -> io::Result<()> {
        match &mut self.direct {
            Some(direct) => {
                let block = BLOCK as u64;
                direct.zero(from.next_multiple_of(block), to - to % block)
            }
            None => {
                let count = usize::try_from(to.saturating_sub(from)).unwrap_or(usize::MAX);
                self.file.write_all_at(zeros.get(..count).unwrap_or(zeros), from)
            }
        }
    }

    /// Makes everything written so far durable.
    ///
    /// # Errors
    /// The sync failed.
    pub fn sync(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    /// Sets the final length and makes the file durable.
    ///
    /// # Errors
    /// The sync failed.
    pub fn end(&self, length: u64) -> io::Result<()> {
        self.file.set_len(length)?;
        self.file.sync_all()
    }

    /// Makes the file at least `size` bytes long. Disk space is only used for written parts.
    ///
    /// # Errors
    /// The file system does not allow this size.
    pub fn enlarge(&self, size: u64) -> io::Result<()> {
        if self.file.metadata()?.len() < size { self.file.set_len(size) } else { Ok(()) }
    }

    /// Releases the disk space after `end`. The length stays the same.
    ///
    /// # Errors
    /// The file system refuses.
    pub fn release(&self, end: u64) -> io::Result<()> {
        release(&self.file, end)
    }
}

/// Whether the file system does not support `O_DIRECT` after all, or needs larger blocks.
fn is_unsupported(error: &io::Error) -> bool {
    error.raw_os_error() == Some(Errno::EINVAL as i32)
}

/// Like [`LogFile::release`], for a file that was written by an earlier run.
///
/// # Errors
/// The file system refuses.
pub fn release(file: &File, end: u64) -> io::Result<()> {
    let (length, kept) = (file.metadata()?.len(), end.next_multiple_of(BLOCK as u64));
    if kept < length {
        // Truncating releases space on every file system; punching a hole does not work on every one.
        file.set_len(kept)?;
        file.set_len(length)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::BufMut as _;
    use std::os::unix::fs::MetadataExt as _;

    #[test]
    fn only_what_is_written_uses_space() {
        let dir = tempfile::tempdir().expect("a folder");
        for past_cache in [false, true] {
            let path = dir.path().join(format!("log.{past_cache}"));
            let mut file = LogFile::create(&path, past_cache).expect("made");
            let used = || std::fs::metadata(&path).expect("there").blocks() * 512;
            file.enlarge(64 << 20).expect("enlarged");
            file.append(&[7; 5000], 0).expect("written");
            file.zero(5000, 1 << 20, &vec![0; 1 << 20]).expect("written");
            file.sync().expect("synced");
            assert!((900_000..2_000_000).contains(&used()), "{} bytes", used());
            file.release(5000).expect("released");
            file.sync().expect("synced");
            assert!(used() <= 64 << 10, "{} bytes", used());
            let bytes = std::fs::read(&path).expect("read");
            assert_eq!(bytes.len(), 64 << 20);
            assert!(bytes.starts_with(&[7; 5000]) && bytes[5000..].iter().all(|byte| *byte == 0));
        }
    }

    #[test]
    fn pending_bytes_are_placed_so_that_they_need_no_copy() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("log");
        // Without O_DIRECT, so that the test runs on every file system.
        let mut file = LogFile::create(&path, false).expect("made");
        file.direct =
            Some(Direct { file: file.file.try_clone().expect("open"), buffer: vec![0; BLOCK], start: 0, tail: 0 });
        let (mut pending, mut position) = (Pending::with_capacity(BUFFER), 0);
        for size in [16, BLOCK, BUFFER, 1] {
            file.reset_pending(&mut pending);
            pending.out().put_bytes(7, size);
            let direct = file.direct.as_mut().expect("set above");
            direct.append_in_place(&mut pending.memory, pending.start, position).expect("in place").expect("written");
            position += size as u64;
        }
        let bytes = std::fs::read(&path).expect("read");
        assert_eq!(bytes.iter().take_while(|byte| **byte == 7).count() as u64, position);
    }

    /// The file has the bytes of all pieces in order, followed by zeros.
    #[test]
    fn pieces_of_any_size_follow_one_another() {
        let dir = tempfile::tempdir().expect("a folder");
        let sizes =
            [16, 1, BLOCK - 17, BLOCK, 5, 3 * BLOCK - 5, BUFFER, 1, BUFFER + 7, 2 * BUFFER + BLOCK, 100, BLOCK - 1];
        for (past_cache, room) in
            [(false, None), (true, None), (false, Some(0)), (true, Some(0)), (true, Some(3 * BUFFER))]
        {
            let path = dir.path().join(format!("log.{past_cache}.{room:?}"));
            let mut pending = room.map(Pending::with_capacity);
            let mut file = LogFile::create(&path, past_cache).expect("made");
            assert!(LogFile::create(&path, past_cache).is_err(), "it is there");
            file.enlarge((4 * BUFFER + 8 * BLOCK) as u64 + 16).expect("buffer");
            let (mut expected, mut zeroed) = (Vec::new(), 0);
            for (n, size) in (1u8..).zip(sizes) {
                let piece: Vec<u8> = (0..size).map(|i| (i % 251) as u8 ^ n).collect();
                file.write_ahead(&[9; 8][..size.min(8)], expected.len() as u64).expect("written");
                match &mut pending {
                    Some(pending) => {
                        file.reset_pending(pending);
                        pending.out().extend_from_slice(&piece);
                        file.append_pending(pending, expected.len() as u64).expect("written");
                    }
                    None => file.append(&piece, expected.len() as u64).expect("written"),
                }
                expected.extend_from_slice(&piece);
                let from = zeroed.max(expected.len() as u64);
                zeroed = from + 3 * BLOCK as u64 + 5;
                file.zero(from, zeroed, &vec![0; 4 * BLOCK]).expect("written");
                file.sync().expect("synced");
                let bytes = std::fs::read(&path).expect("read");
                assert!(bytes.starts_with(&expected), "piece {n} of {size} bytes");
                assert!(bytes[expected.len()..].iter().all(|byte| *byte == 0), "piece {n} of {size} bytes");
            }
        }
    }
}
