//! Reads the records of a log file in order, and finds out how they end.
//!
//! The parent module defines torn ends and damage. `synced.rs` defines the marks, their key, and the seal.

use super::source::{LogSource, Window};
use super::synced::{Key, MARK_SIZE};
use super::{
    END_MARK, HEAD_SIZE, HEADER_SIZE, LENGTH_AT, LogEnd, LogFault, LogRecord, MAGIC, MAX_ENTRY, MAX_STORED,
    RECORD_OVERHEAD, SECTOR_BYTES,
};
use crate::disk::adler::{Adler32, adler32};
use crate::id::Zxid;
use crate::wire::txn::TxnHeader;
use bytes::Bytes;
use core::convert::Infallible;

/// Reads the records of a log file in order.
///
/// [`LogScanner::new`] takes a file in memory and is an iterator. [`LogScanner::open`] reads a file of any length in
/// pieces with constant memory, and [`LogScanner::next_record`] can then fail.
///
/// As in Apache's server, the file's version is ignored. The dbid only shows whether there are marks.
#[derive(Clone, Debug)]
pub struct LogScanner<S = Bytes> {
    file: Window<S>,
    /// The key with which each mark in this file begins. `None` if the file has no marks.
    key: Option<Key>,
    /// The highest position up to which the file was synced, according to the marks and seals read so far.
    synced: usize,
    /// The end of the last byte that is not zero, without the seal.
    content: usize,
    at: usize,
    last: Option<Zxid>,
    end: Option<LogEnd>,
    /// The start of the first valid record after the damage.
    next_valid: Option<usize>,
    /// Whether the damage at the end of the file is a single record.
    lost_one: bool,
}

/// The longest usual entry with its sync mark. A higher length is more likely damage. So a longer record is only read if it
/// has its end mark in the right place, or seems to be written in part (see `is_incomplete`).
const MAX_USUAL_SIZE: usize = MAX_ENTRY + MARK_SIZE;

/// The position of the zxid in an entry. It follows the session and the cxid.
const ZXID_AT: usize = 12;

/// The first bytes of every record. They are the upper half of the checksum, which has only 32 bits.
const RECORD_START: [u8; 4] = [0; 4];

/// When searching for a valid record after damage, a long record is only checked if its zxid differs from the last
/// valid one by less than this: 256 epochs.
const MAX_ZXID_DISTANCE: u64 = 1 << 40;

/// The result of reading a record: the length of its entry and its zxid, or what is wrong.
type ScannedRecord = Result<(usize, Zxid), BadRecord>;

/// What is there instead of a valid record.
#[derive(Clone, Copy)]
struct BadRecord {
    why: LogFault,
    /// The length of the entry, if the record has a possible one.
    size: Option<usize>,
}

/// A valid record found by searching.
#[derive(Clone, Copy, Debug)]
struct WholeRecord {
    at: usize,
    end: usize,
    zxid: Zxid,
}

/// Checks the record at the start of `rest`, which contains at least the whole record or extends to the end of the
/// file. Its entry may have `most` bytes.
fn record_in(rest: &[u8], most: usize) -> ScannedRecord {
    let (Some(checksum), Some(length)) = (rest.first_chunk(), stored_length(rest)) else {
        return Err(BadRecord { why: LogFault::Cut, size: None });
    };
    let checksum = i64::from_be_bytes(*checksum);
    if checksum == 0 && length == 0 {
        return Err(BadRecord { why: LogFault::Zeroed, size: None });
    }
    let size = match usize::try_from(length) {
        Ok(size) if (1..=most).contains(&size) => size,
        _ => return Err(BadRecord { why: LogFault::Length(length), size: None }),
    };

    let bad = |why| BadRecord { why, size: Some(size) };
    let (Some(entry), Some(mark)) = (rest.get(HEAD_SIZE..HEAD_SIZE + size), rest.get(HEAD_SIZE + size)) else {
        return Err(bad(LogFault::Cut));
    };
    if *mark != END_MARK {
        return Err(bad(LogFault::EndMark));
    }
    if checksum != i64::from(adler32(entry)) {
        return Err(bad(LogFault::Checksum));
    }
    match zxid_of(entry) {
        Some(zxid) if size >= TxnHeader::SIZE => Ok((size, zxid)),
        _ => Err(bad(LogFault::Entry)),
    }
}

/// The length in the record at the start of `rest`, which may be any number.
fn stored_length(rest: &[u8]) -> Option<i32> {
    let bytes = rest.get(LENGTH_AT..)?.first_chunk()?;
    Some(i32::from_be_bytes(*bytes))
}

fn zxid_of(entry: &[u8]) -> Option<Zxid> {
    let bytes = entry.get(ZXID_AT..)?.first_chunk()?;
    Some(Zxid(i64::from_be_bytes(*bytes)))
}

/// The start of a record that claims to be longer than [`MAX_USUAL_SIZE`].
#[derive(Clone, Copy)]
struct LongHead {
    checksum: u32,
    size: usize,
    zxid: Zxid,
}

impl LongHead {
    fn of(rest: &[u8]) -> Option<LongHead> {
        let checksum = u32::try_from(u64::from_be_bytes(*rest.first_chunk()?)).ok()?;
        let size = stored_length(rest)?.cast_unsigned() as usize;
        let zxid = zxid_of(rest.get(HEAD_SIZE..)?)?;
        let is_long = MAX_USUAL_SIZE < size && size <= MAX_STORED + MARK_SIZE;
        is_long.then_some(LongHead { checksum, size, zxid })
    }
}

impl LogScanner {
    /// Scans a file that is in memory.
    pub fn new(file: Bytes) -> LogScanner {
        let Ok(scanner) = LogScanner::open(file);
        scanner
    }

    /// Reads the rest of the file and returns how it ends.
    pub fn finish(self) -> LogEnd {
        let Ok(end) = self.read_to_end();
        end
    }
}

impl<S: LogSource> LogScanner<S> {
    /// Scans a file in pieces.
    ///
    /// # Errors
    /// If the file can't be read.
    pub fn open(source: S) -> Result<LogScanner<S>, S::Error> {
        LogScanner::begin(Window::new(source))
    }

    pub(super) fn begin(mut file: Window<S>) -> Result<LogScanner<S>, S::Error> {
        let content = file.content_length()?;
        let length = file.length();
        let first = file.slice(0, SECTOR_BYTES)?;
        let mut scanner = LogScanner {
            file,
            key: Key::of(&first),
            synced: 0,
            content,
            at: HEADER_SIZE,
            last: None,
            end: None,
            next_valid: None,
            lost_one: false,
        };

        scanner.take_seal()?;
        let has_header = first.starts_with(&MAGIC.to_be_bytes()) && length >= HEADER_SIZE;
        if !has_header {
            scanner.at = 0;
            scanner.end = Some(scanner.classify_missing_header(&first, length)?);
        }
        Ok(scanner)
    }

    /// Decides how a file of `length` bytes without a header ends. `first` is its first sector.
    fn classify_missing_header(&mut self, first: &[u8], length: usize) -> Result<LogEnd, S::Error> {
        let why = LogFault::Header;
        let found = self.whole_record_from(0)?;
        self.next_valid = found.map(|record| record.at);
        let next = found.map(|record| record.zxid);

        // An interrupted write: the file ends inside the header, or its first sector was never written.
        let is_cut = length < HEADER_SIZE && first.iter().zip(MAGIC.to_be_bytes()).all(|(byte, magic)| *byte == magic);
        let is_torn = next.is_none() && (is_cut || is_zero(first));
        Ok(if is_torn { LogEnd::Torn { at: 0, why } } else { LogEnd::Damaged { at: 0, why, next } })
    }

    /// If the file ends with a seal, records that everything before it was synced, and excludes the seal from
    /// `content`.
    fn take_seal(&mut self) -> Result<(), S::Error> {
        let Some(key) = self.key else { return Ok(()) };
        if self.content < HEADER_SIZE + MARK_SIZE {
            return Ok(());
        }

        let at = self.content - MARK_SIZE;
        if self.file.slice(at, self.content)?[..] == key.seal() {
            self.content = at;
            self.synced = at;
        }
        Ok(())
    }

    /// The next record. `None` after the last one.
    ///
    /// # Errors
    /// If the file can't be read.
    pub fn next_record(&mut self) -> Result<Option<LogRecord>, S::Error> {
        if self.end.is_some() {
            return Ok(None);
        }
        if self.at >= self.content {
            self.end = Some(LogEnd::Clean { at: self.at });
            return Ok(None);
        }

        let at = self.at;
        let (size, zxid) = match self.record(at)? {
            Ok(valid) => valid,
            Err(bad) => {
                self.end = Some(self.classify_end(at, bad)?);
                return Ok(None);
            }
        };

        let mut entry = self.file.slice(at + HEAD_SIZE, at + HEAD_SIZE + size)?;
        if let Some(synced) = self.key.and_then(|key| key.synced(at, &entry)) {
            self.synced = self.synced.max(synced);
            entry.truncate(size - MARK_SIZE);
        }

        let record = LogRecord { zxid, entry, at, end: at + RECORD_OVERHEAD + size, after: self.last };
        self.at = record.end;
        self.last = Some(zxid);
        Ok(Some(record))
    }

    /// Reads the rest of the file and returns how it ends.
    ///
    /// # Errors
    /// If the file can't be read.
    pub fn read_to_end(mut self) -> Result<LogEnd, S::Error> {
        loop {
            let record = self.next_record()?;
            if record.is_none()
                && let Some(end) = &self.end
            {
                return Ok(end.clone());
            }
        }
    }

    /// How the records end. `None` until the last one has been read, unless the header is missing.
    pub const fn end(&self) -> Option<&LogEnd> {
        self.end.as_ref()
    }

    /// Skips damage and continues with the next valid record. Returns false if no valid record follows.
    pub fn skip_damage(&mut self) -> bool {
        let Some(at) = self.next_valid.take() else { return false };
        self.at = at;
        self.end = None;
        true
    }

    /// The position up to which the file was certainly synced, according to the part read so far. `None` if the file
    /// has no marks, like those of Apache's server.
    pub fn synced(&self) -> Option<usize> {
        self.key.map(|_| self.synced)
    }

    /// Whether the damage at the end of the file is exactly one record.
    pub const fn lost_one(&self) -> bool {
        self.lost_one
    }

    /// Reads the record at `at`.
    fn record(&mut self, at: usize) -> Result<ScannedRecord, S::Error> {
        let head = self.file.from(at, HEAD_SIZE + TxnHeader::SIZE)?;
        let length = stored_length(head).unwrap_or(0);
        let size = match LongHead::of(head) {
            Some(long) if self.has_end_mark(at, long)? || self.is_incomplete(at, long)? => long.size,
            _ => usize::try_from(length).unwrap_or(0).min(MAX_USUAL_SIZE),
        };
        Ok(record_in(self.file.from(at, RECORD_OVERHEAD + size)?, size))
    }

    fn has_end_mark(&mut self, at: usize, long: LongHead) -> Result<bool, S::Error> {
        Ok(self.file.peek(at + HEAD_SIZE + long.size)? == Some(END_MARK))
    }

    /// Whether a long record that lacks its end mark was written only in part. The other explanation is a record of
    /// usual size whose length field is damaged. Then the checksum fits a shorter entry that is followed by an end
    /// mark. A partly written record must also have the zxid that follows the last one.
    fn is_incomplete(&mut self, at: usize, long: LongHead) -> Result<bool, S::Error> {
        let mut sum = Adler32::new();
        for byte in self.file.from(at + HEAD_SIZE, MAX_USUAL_SIZE + 1)? {
            if *byte == END_MARK && sum.value() == long.checksum {
                return Ok(false);
            }
            sum.update(&[*byte]);
        }
        Ok(self.last.is_none_or(|last| long.zxid.follows(last)))
    }

    /// Finds the first valid record at or after `from` that is later than the last one. In a file with marks, only a
    /// record with a mark counts, and the sync positions in marks and seals are recorded.
    fn whole_record_from(&mut self, from: usize) -> Result<Option<WholeRecord>, S::Error> {
        // A valid record ends with a byte that is not zero.
        let Some(last_start) = self.content.checked_sub(RECORD_OVERHEAD + TxnHeader::SIZE) else { return Ok(None) };

        for at in from..=last_start {
            let rest = self.file.search(at, RECORD_OVERHEAD + MAX_USUAL_SIZE)?;
            if self.key.is_some_and(|key| rest.starts_with(&key.seal())) {
                self.synced = self.synced.max(at);
            }
            if !rest.starts_with(&RECORD_START) {
                continue;
            }

            // Checking a long record is expensive, so its zxid has to be plausible first.
            let is_near =
                |long: &LongHead| self.last.is_none_or(|last| long.zxid.0.abs_diff(last.0) < MAX_ZXID_DISTANCE);
            let most = match LongHead::of(rest).filter(is_near) {
                Some(long) if self.has_end_mark(at, long)? => long.size,
                _ => MAX_USUAL_SIZE,
            };
            let rest = self.file.from(at, RECORD_OVERHEAD + most)?;
            let Ok((size, zxid)) = record_in(rest, most) else { continue };
            if self.last.is_some_and(|last| zxid <= last) {
                continue;
            }

            if let Some(key) = self.key {
                let entry = rest.get(HEAD_SIZE..HEAD_SIZE + size).unwrap_or_default();
                let Some(synced) = key.synced(at, entry) else { continue };
                self.synced = self.synced.max(synced);
            }
            return Ok(Some(WholeRecord { at, end: at + RECORD_OVERHEAD + size, zxid }));
        }
        Ok(None)
    }

    /// Decides how the file ends at `at`, where there is no valid record.
    fn classify_end(&mut self, at: usize, bad: BadRecord) -> Result<LogEnd, S::Error> {
        let why = bad.why;
        let end = bad.size.map(|size| at + RECORD_OVERHEAD + size);
        // If the end mark is in the right place, the length is correct. Then start after the entry, so that log records
        // that a client has stored as data are not mistaken for real ones.
        let certain_end = if matches!(why, LogFault::Checksum | LogFault::Entry) { end } else { None };
        let found = self.whole_record_from(certain_end.unwrap_or(at + 1))?;
        self.next_valid = found.map(|record| record.at);
        self.lost_one = certain_end.is_some_and(|end| end >= self.content);

        let next = found.map(|record| record.zxid);
        let was_synced = match self.key {
            Some(_) => self.was_synced_beyond(at, found)?,
            // Without marks, a valid record after `at` is taken as proof of a sync. This can be wrong: a power failure
            // can leave a gap in data that was never synced. The result is `Damaged` then, and an operator has to
            // decide.
            None => next.is_some(),
        };
        if !was_synced && self.may_be_interrupted_write(at, why, end)? {
            return Ok(LogEnd::Torn { at, why });
        }
        Ok(LogEnd::Damaged { at, why, next })
    }

    /// Whether an interrupted write can have caused the fault of the record from `at` to `end`.
    fn may_be_interrupted_write(&mut self, at: usize, why: LogFault, end: Option<usize>) -> Result<bool, S::Error> {
        match (why, end) {
            (LogFault::Header | LogFault::Entry, _) => Ok(false),
            (LogFault::Cut, _) => Ok(true),
            // The head is all zeros. The sector with the length must be lost completely, so look up to its end.
            (LogFault::Zeroed, _) => self.lost_sector(at, (at + HEAD_SIZE).next_multiple_of(SECTOR_BYTES)),
            (LogFault::Length(0), _) => self.lost_sector(at, at + HEAD_SIZE),
            (LogFault::Length(_), _) | (_, None) => Ok(false),
            (_, Some(end)) => self.lost_sector(at, end),
        }
    }

    /// Whether data after `at` shows that the file was synced beyond it. `found` is the first valid record there.
    fn was_synced_beyond(&mut self, at: usize, mut found: Option<WholeRecord>) -> Result<bool, S::Error> {
        while let Some(record) = found
            && self.synced <= at
        {
            found = self.whole_record_from(record.end)?;
        }
        Ok(self.synced > at)
    }

    /// Whether one of the sectors between `at` and `end` was never written: it still contains zeros, or the end of a
    /// seal.
    fn lost_sector(&mut self, at: usize, end: usize) -> Result<bool, S::Error> {
        let bytes = self.file.slice(at, end)?;
        let end = at + bytes.len();

        let mut from = at;
        while from < end {
            let to = (from + SECTOR_BYTES - from % SECTOR_BYTES).min(end);
            let part = bytes.get(from - at..to - at).unwrap_or_default();
            // Every record begins with four zero bytes. If only those lie in this sector, zeros don't show that it is
            // unwritten.
            let is_unwritten = to > at + RECORD_START.len() && is_zero(part);
            if is_unwritten || self.is_rest_of_seal(part, from - at) {
                return Ok(true);
            }
            from = to;
        }
        Ok(false)
    }

    /// Whether `part`, which is `offset` bytes into a record, has what a seal in the record's place would leave there.
    /// Suppose that the file was sealed, and the power failed while the next record was written over the seal. A sector
    /// that didn't reach the disk still has its bytes of the seal, followed by zeros.
    fn is_rest_of_seal(&self, part: &[u8], offset: usize) -> bool {
        let Some(key) = self.key else { return false };
        if offset >= MARK_SIZE {
            return false;
        }
        let seal = key.seal();
        let sealed = seal.iter().skip(offset).chain(core::iter::repeat(&0));
        part.iter().eq(sealed.take(part.len()))
    }
}

fn is_zero(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}

impl<S: LogSource<Error = Infallible>> Iterator for LogScanner<S> {
    type Item = LogRecord;

    fn next(&mut self) -> Option<LogRecord> {
        let Ok(record) = self.next_record();
        record
    }
}
