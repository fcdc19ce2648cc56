//! Reads the records of a log file in order, and finds out how they end.

use super::source::{LogSource, Window};
use super::synced::{Key, MARK_SIZE};
use super::{
    END_MARK, HEAD_SIZE, HEADER_SIZE, LogEnd, LogFault, LogRecord, MAGIC, MAX_ENTRY, MAX_STORED, RECORD_OVERHEAD,
    SECTOR,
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
    /// The start of the file's marks, if it has any.
    key: Option<Key>,
    /// Everything up to here was durable, as far as the file has been read.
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

/// The longest usual entry with its mark. A higher length is more likely damage, so it needs further evidence.
const MAX_SIZE: usize = MAX_ENTRY + MARK_SIZE;

/// The result of reading a record: the length of its entry and its zxid. Otherwise what is wrong, and the length in the
/// record if that is possible.
type Found = Result<(usize, Zxid), (LogFault, Option<usize>)>;

/// A valid record found by searching.
#[derive(Clone, Copy, Debug)]
struct Whole {
    at: usize,
    end: usize,
    zxid: Zxid,
}

/// Checks the record at the start of `rest`, which contains at least the whole record or extends to the end of the
/// file. Its entry may have `most` bytes.
fn record_in(rest: &[u8], most: usize) -> Found {
    let (Some(head), Some(length)) = (rest.first_chunk::<8>(), rest.get(8..).and_then(|r| r.first_chunk::<4>())) else {
        return Err((LogFault::Cut, None));
    };
    let (checksum, length) = (i64::from_be_bytes(*head), i32::from_be_bytes(*length));
    if checksum == 0 && length == 0 {
        return Err((LogFault::Zeroed, None));
    }
    let size = match usize::try_from(length) {
        Ok(size) if (1..=most).contains(&size) => size,
        _ => return Err((LogFault::Length(length), None)),
    };
    let (Some(entry), Some(mark)) = (rest.get(HEAD_SIZE..HEAD_SIZE + size), rest.get(HEAD_SIZE + size)) else {
        return Err((LogFault::Cut, Some(size)));
    };
    if *mark != END_MARK {
        return Err((LogFault::EndMark, Some(size)));
    }
    if checksum != i64::from(adler32(entry)) {
        return Err((LogFault::Checksum, Some(size)));
    }
    // The zxid follows the session and the cxid.
    match entry.get(12..20).and_then(|bytes| bytes.first_chunk::<8>()) {
        Some(zxid) if size >= TxnHeader::SIZE => Ok((size, Zxid(i64::from_be_bytes(*zxid)))),
        _ => Err((LogFault::Entry, Some(size))),
    }
}

/// The start of a record that claims to be longer than [`MAX_SIZE`].
#[derive(Clone, Copy)]
struct LongHead {
    checksum: u32,
    size: usize,
    zxid: Zxid,
}

impl LongHead {
    fn of(rest: &[u8]) -> Option<LongHead> {
        let checksum = u32::try_from(u64::from_be_bytes(*rest.first_chunk()?)).ok()?;
        let size = u32::from_be_bytes(*rest.get(8..)?.first_chunk()?) as usize;
        let zxid = Zxid(i64::from_be_bytes(*rest.get(HEAD_SIZE + 12..)?.first_chunk()?));
        (MAX_SIZE < size && size <= MAX_STORED + MARK_SIZE).then_some(LongHead { checksum, size, zxid })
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
        let first = file.slice(0, SECTOR)?;
        let (at, last, end, key) = (HEADER_SIZE, None, None, Key::of(&first));
        let mut scanner =
            LogScanner { file, key, synced: 0, content, at, last, end, next_valid: None, lost_one: false };
        scanner.take_seal()?;
        if !first.starts_with(&MAGIC.to_be_bytes()) || length < HEADER_SIZE {
            scanner.at = 0;
            let why = LogFault::Header;
            let found = scanner.whole_record_from(0)?;
            scanner.next_valid = found.map(|record| record.at);
            let next = found.map(|record| record.zxid);
            // An interrupted write: the file ends inside the header, or its first sector was never written.
            let cut = length < HEADER_SIZE && first.iter().zip(MAGIC.to_be_bytes()).all(|(byte, magic)| *byte == magic);
            let torn = next.is_none() && (cut || first.iter().all(|byte| *byte == 0));
            scanner.end = Some(if torn { LogEnd::Torn { at: 0, why } } else { LogEnd::Damaged { at: 0, why, next } });
        }
        Ok(scanner)
    }

    /// Checks whether the file ends with a seal.
    fn take_seal(&mut self) -> Result<(), S::Error> {
        if let (Some(key), Some(at)) = (self.key, self.content.checked_sub(MARK_SIZE))
            && at >= HEADER_SIZE
            && self.file.slice(at, self.content)?[..] == key.seal()
        {
            (self.content, self.synced) = (at, at);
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
        match self.record(at)? {
            Ok((size, zxid)) => {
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
            Err((why, size)) => {
                self.end = Some(self.classify_end(at, why, size)?);
                Ok(None)
            }
        }
    }

    /// Reads the rest of the file and returns how it ends.
    ///
    /// # Errors
    /// If the file can't be read.
    pub fn read_to_end(mut self) -> Result<LogEnd, S::Error> {
        loop {
            if let (None, Some(end)) = (self.next_record()?, &self.end) {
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

    #[deprecated(note = "renamed to `skip_damage`")]
    pub fn go_on(&mut self) -> bool {
        self.skip_damage()
    }

    /// How far the file was synced at least, as far as it has been read. `None` if it doesn't contain that, like files
    /// of Apache's server.
    pub fn synced(&self) -> Option<usize> {
        self.key.map(|_| self.synced)
    }

    /// Whether the damage at the end of the file is exactly one record.
    pub const fn lost_one(&self) -> bool {
        self.lost_one
    }

    /// Reads the record at `at`.
    fn record(&mut self, at: usize) -> Result<Found, S::Error> {
        let head = self.file.from(at, HEAD_SIZE + TxnHeader::SIZE)?;
        let length =
            head.get(8..).and_then(|rest| rest.first_chunk::<4>()).map_or(0, |length| i32::from_be_bytes(*length));
        let size = match LongHead::of(head) {
            Some(long) if self.has_end_mark(at, long)? || self.is_incomplete(at, long)? => long.size,
            _ => usize::try_from(length).unwrap_or(0).min(MAX_SIZE),
        };
        Ok(record_in(self.file.from(at, RECORD_OVERHEAD + size)?, size))
    }

    fn has_end_mark(&mut self, at: usize, long: LongHead) -> Result<bool, S::Error> {
        Ok(self.file.peek(at + HEAD_SIZE + long.size)? == Some(END_MARK))
    }

    /// Whether a long record without its end mark was written in part. It is not if only its length is damaged: then the
    /// checksum fits a shorter entry.
    fn is_incomplete(&mut self, at: usize, long: LongHead) -> Result<bool, S::Error> {
        let mut sum = Adler32::new();
        for byte in self.file.from(at + HEAD_SIZE, MAX_SIZE + 1)? {
            if *byte == END_MARK && sum.value() == long.checksum {
                return Ok(false);
            }
            sum.update(&[*byte]);
        }
        Ok(self.last.is_none_or(|last| long.zxid.follows(last)))
    }

    /// Finds the first valid record at or after `from` that is later than the last one. In a file with marks, only a
    /// record with a mark counts, and the sync positions in marks and seals are recorded.
    fn whole_record_from(&mut self, from: usize) -> Result<Option<Whole>, S::Error> {
        // A valid record ends with a byte that is not zero.
        let Some(last) = self.content.checked_sub(RECORD_OVERHEAD + TxnHeader::SIZE) else { return Ok(None) };
        for at in from..=last {
            let rest = self.file.search(at, RECORD_OVERHEAD + MAX_SIZE)?;
            if self.key.is_some_and(|key| rest.starts_with(&key.seal())) {
                self.synced = self.synced.max(at);
            }
            // The upper half of the checksum is always zero.
            if !rest.starts_with(&[0; 4]) {
                continue;
            }
            // Checking a long record is expensive, so its zxid has to be plausible first.
            let is_near = |long: &LongHead| self.last.is_none_or(|last| long.zxid.0.abs_diff(last.0) < 1 << 40);
            let most = match LongHead::of(rest).filter(is_near) {
                Some(long) if self.has_end_mark(at, long)? => long.size,
                _ => MAX_SIZE,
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
            return Ok(Some(Whole { at, end: at + RECORD_OVERHEAD + size, zxid }));
        }
        Ok(None)
    }

    /// Decides how the file ends at `at`, where there is no valid record.
    fn classify_end(&mut self, at: usize, why: LogFault, size: Option<usize>) -> Result<LogEnd, S::Error> {
        let end = size.map(|size| at + RECORD_OVERHEAD + size);
        // If the end mark is in the right place, the length is correct. Then start after the entry, so that log records
        // that a client has stored as data are not mistaken for real ones.
        let from = match (why, end) {
            (LogFault::Checksum | LogFault::Entry, Some(end)) => end,
            _ => at + 1,
        };
        let found = self.whole_record_from(from)?;
        self.next_valid = found.map(|record| record.at);
        self.lost_one =
            matches!(why, LogFault::Checksum | LogFault::Entry) && end.is_some_and(|end| end >= self.content);
        let next = found.map(|record| record.zxid);
        let was_synced = match self.key {
            Some(_) => self.was_synced_beyond(at, found)?,
            // This can be wrong: a power failure can leave a gap in data that was never synced. An operator has to
            // decide then.
            None => next.is_some(),
        };
        let torn = !was_synced
            && match (why, end) {
                (LogFault::Header | LogFault::Entry, _) => false,
                (LogFault::Cut, _) => true,
                // The sector with the length must be lost completely.
                (LogFault::Zeroed, _) => self.lost_sector(at, (at + HEAD_SIZE).next_multiple_of(SECTOR))?,
                (LogFault::Length(0), _) => self.lost_sector(at, at + HEAD_SIZE)?,
                (LogFault::Length(_), _) | (_, None) => false,
                (_, Some(end)) => self.lost_sector(at, end)?,
            };
        Ok(if torn { LogEnd::Torn { at, why } } else { LogEnd::Damaged { at, why, next } })
    }

    /// Whether data after `at` shows that the file was synced beyond it. `found` is the first valid record there.
    fn was_synced_beyond(&mut self, at: usize, mut found: Option<Whole>) -> Result<bool, S::Error> {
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
        let seal = self.key.map(Key::seal).unwrap_or_default();
        let (end, mut from) = (at + bytes.len(), at);
        while from < end {
            let to = (from + SECTOR - from % SECTOR).min(end);
            let part = bytes.get(from - at..to - at).unwrap_or_default();
            // The first four bytes of a record are always zero.
            let is_zero = to > at + 4 && part.iter().all(|byte| *byte == 0);
            let before = seal.iter().skip(from - at).chain(core::iter::repeat(&0));
            let is_sealed = self.key.is_some() && from - at < MARK_SIZE && part.iter().eq(before.take(part.len()));
            if is_zero || is_sealed {
                return Ok(true);
            }
            from = to;
        }
        Ok(false)
    }
}

impl<S: LogSource<Error = Infallible>> Iterator for LogScanner<S> {
    type Item = LogRecord;

    fn next(&mut self) -> Option<LogRecord> {
        let Ok(record) = self.next_record();
        record
    }
}
