//! Jute, the encoding of all records on the wire and on disk: big-endian integers, buffers and strings with their
//! length, vectors with their count, and fields in order without tags or padding. A length or count of -1 means null.
//!
//! [`Reader`] decodes records without copying, [`Put`] encodes them. No input can make a reader panic, or allocate more
//! than a small multiple of the input's size.
//!
//! As in Jute, a *ustring* is a string in UTF-8, and a *buffer* is an array of bytes.

use crate::error::Violation;
use crate::id::{ServerId, SessionId, Zxid};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use bytes::{Buf as _, BufMut, Bytes};
use core::fmt;

/// Apache's default `jute.maxbuffer`: the longest frame on the client port, in bytes.
pub const MAX_FRAME: usize = 0xf_ffff;

/// The longest buffer or string in a record, in bytes: `jute.maxbuffer` plus `jute.maxbuffer.extrasize`, which are
/// equal by default.
pub const MAX_FIELD: usize = 2 * MAX_FRAME;

/// The largest transaction that is accepted with any `jute.maxbuffer`. Apache's limit is 2 MiB by default, but a
/// closeSession with very many ephemeral znodes may be larger.
pub const MAX_ENTRY: usize = 16 << 20;

/// The largest transaction in a log and the largest field in a snapshot: the highest `jute.maxbuffer`, and room for what
/// the leader adds to a request. It doesn't depend on the setting, so files stay readable when that is lowered.
pub const MAX_STORED: usize = (1 << 30) + MAX_ENTRY;

/// The encoded size in bytes of an int, and so of a length or count.
pub(crate) const INT_SIZE: usize = 4;

/// The encoded size in bytes of a long, and so of a zxid or an id.
pub(crate) const LONG_SIZE: usize = 8;

/// The encoded size in bytes of a boolean.
pub(crate) const BOOL_SIZE: usize = 1;

/// The length or count that means null.
pub(crate) const NULL: i32 = -1;

/// A decoding error: which field of which record, where it is, and what is wrong with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecodeError {
    /// The name of the field.
    pub what: &'static str,
    /// Where it starts, in bytes from the start of the decoded data.
    pub at: usize,
    /// What is wrong.
    pub fault: FieldFault,
}

/// What can be wrong with a field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FieldFault {
    /// The data ends inside the field.
    Short {
        /// The number of bytes needed.
        need: usize,
        /// The number of bytes left.
        have: usize,
    },
    /// The length is negative (and not -1 for null) or above the limit. Apache calls this "unreasonable length".
    Length {
        /// The length that was read.
        length: i64,
        /// The longest that is allowed.
        limit: usize,
    },
    /// A vector or map with a negative count, or with more elements than the rest of the data could contain.
    Count {
        /// The count.
        count: i32,
        /// The largest possible count.
        most: usize,
    },
    /// Null where a value is required.
    Null,
    /// An unknown number.
    Unknown(i64),
    /// Additional bytes after the record.
    Trailing(usize),
    /// A learner with a protocol from before ZooKeeper 3.4. Its LearnerInfo has only this many bytes.
    TooOld(usize),
    /// A fixed value is missing.
    Expected(&'static str),
    /// The checksum doesn't match.
    Checksum {
        /// The stored checksum.
        stored: i64,
        /// The computed checksum.
        computed: u32,
    },
}

impl DecodeError {
    /// An error in the field `what` at byte `at`.
    pub const fn new(what: &'static str, at: usize, fault: FieldFault) -> DecodeError {
        DecodeError { what, at, fault }
    }
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let DecodeError { what, at, fault } = self;
        write!(f, "{what} at byte {at}: ")?;
        match fault {
            FieldFault::Short { need, have } => write!(f, "needs {need} bytes, only {have} are left"),
            FieldFault::Length { length, limit } => write!(f, "unreasonable length {length}, the limit is {limit}"),
            FieldFault::Count { count, most } => write!(f, "unreasonable count {count}, at most {most} fit"),
            FieldFault::Null => write!(f, "unexpected null"),
            FieldFault::Unknown(value) => write!(f, "unknown value {value}"),
            FieldFault::Trailing(bytes) => write!(f, "{bytes} additional bytes after the record"),
            FieldFault::TooOld(bytes) => write!(
                f,
                "{bytes} bytes: the learner speaks a protocol from before ZooKeeper 3.4, which is not supported"
            ),
            FieldFault::Expected(value) => write!(f, "{value} expected"),
            FieldFault::Checksum { stored, computed } => {
                write!(f, "checksum mismatch: {stored:#x} stored, {computed:#x} computed")
            }
        }
    }
}
impl core::error::Error for DecodeError {}

impl From<DecodeError> for Violation {
    fn from(error: DecodeError) -> Violation {
        Violation::Malformed(error.to_string())
    }
}

/// Reads a record. Buffers are slices that share the memory of the input. Every read is checked.
///
/// The parameter `what` names the field in errors.
#[derive(Clone, Debug)]
pub struct Reader {
    buf: Bytes,
    at: usize,
    limit: usize,
}

impl Reader {
    /// Reads `buf` from its start. Fields are limited to [`MAX_FIELD`] or to the size of `buf`, if that is larger: then
    /// it was accepted under a higher limit (`jute.maxbuffer`).
    pub const fn new(buf: Bytes) -> Reader {
        let limit = if buf.len() > MAX_FIELD { buf.len() } else { MAX_FIELD };
        Reader { buf, at: 0, limit }
    }

    /// Like [`Reader::new`], with another limit in bytes for each buffer and string.
    pub const fn with_limit(buf: Bytes, limit: usize) -> Reader {
        Reader { buf, at: 0, limit }
    }

    /// The number of bytes read so far.
    pub const fn position(&self) -> usize {
        self.at
    }

    /// The number of bytes left.
    pub const fn remaining(&self) -> usize {
        self.buf.len().saturating_sub(self.at)
    }

    /// The remaining bytes, as a slice of the input.
    pub fn rest(mut self) -> Bytes {
        self.buf.advance(self.at.min(self.buf.len()));
        self.buf
    }

    /// Returns an error if there are bytes left.
    pub const fn finish(&self, what: &'static str) -> Result<(), DecodeError> {
        match self.remaining() {
            0 => Ok(()),
            bytes => Err(DecodeError::new(what, self.at, FieldFault::Trailing(bytes))),
        }
    }

    fn array<const N: usize>(&mut self, what: &'static str) -> Result<[u8; N], DecodeError> {
        match self.buf.get(self.at..).and_then(|rest| rest.first_chunk::<N>()) {
            Some(bytes) => {
                self.at += N;
                Ok(*bytes)
            }
            None => Err(DecodeError::new(what, self.at, FieldFault::Short { need: N, have: self.remaining() })),
        }
    }

    /// One byte.
    pub fn byte(&mut self, what: &'static str) -> Result<u8, DecodeError> {
        Ok(u8::from_be_bytes(self.array(what)?))
    }

    /// A boolean. As in Apache's server, any byte except 0 is true.
    pub fn boolean(&mut self, what: &'static str) -> Result<bool, DecodeError> {
        Ok(self.byte(what)? != 0)
    }

    /// 32 bits, signed.
    pub fn int(&mut self, what: &'static str) -> Result<i32, DecodeError> {
        Ok(i32::from_be_bytes(self.array(what)?))
    }

    /// 64 bits, signed.
    pub fn long(&mut self, what: &'static str) -> Result<i64, DecodeError> {
        Ok(i64::from_be_bytes(self.array(what)?))
    }

    /// A zxid.
    pub fn zxid(&mut self, what: &'static str) -> Result<Zxid, DecodeError> {
        Ok(Zxid(self.long(what)?))
    }

    /// A session id.
    pub fn session(&mut self, what: &'static str) -> Result<SessionId, DecodeError> {
        Ok(SessionId(self.long(what)?))
    }

    /// A server id.
    pub fn server(&mut self, what: &'static str) -> Result<ServerId, DecodeError> {
        Ok(ServerId(self.long(what)?))
    }

    /// The length of a field, after checking that all its bytes are there. `None` means null.
    fn length(&mut self, what: &'static str) -> Result<Option<usize>, DecodeError> {
        let at = self.at;
        let length = self.int(what)?;
        if length == NULL {
            return Ok(None);
        }

        let need = match usize::try_from(length) {
            Ok(need) if need <= self.limit => need,
            _ => {
                return Err(DecodeError::new(
                    what,
                    at,
                    FieldFault::Length { length: i64::from(length), limit: self.limit },
                ));
            }
        };
        let have = self.remaining();
        if need > have {
            return Err(DecodeError::new(what, at, FieldFault::Short { need, have }));
        }
        Ok(Some(need))
    }

    /// The next `length` bytes as a slice of the input.
    pub fn bytes(&mut self, length: usize, what: &'static str) -> Result<Bytes, DecodeError> {
        let have = self.remaining();
        if length > have {
            return Err(DecodeError::new(what, self.at, FieldFault::Short { need: length, have }));
        }
        let from = self.at;
        self.at += length;
        Ok(self.buf.slice(from..self.at))
    }

    /// A buffer. `None` is null, which differs from an empty buffer.
    pub fn buffer(&mut self, what: &'static str) -> Result<Option<Bytes>, DecodeError> {
        match self.length(what)? {
            None => Ok(None),
            Some(length) => self.bytes(length, what).map(Some),
        }
    }

    /// A string. `None` is null. As in Apache's server, bytes that are not UTF-8 become U+FFFD. This character is not
    /// valid in paths, so such a name can't be stored.
    pub fn opt_ustring(&mut self, what: &'static str) -> Result<Option<String>, DecodeError> {
        let Some(length) = self.length(what)? else { return Ok(None) };
        let from = self.at;
        self.at += length;
        Ok(self.buf.get(from..self.at).map(lossy_text))
    }

    /// A string for which null means empty. Some clients (kazoo) send every empty string as null.
    pub(crate) fn ustring_or_empty(&mut self, what: &'static str) -> Result<String, DecodeError> {
        Ok(self.opt_ustring(what)?.unwrap_or_default())
    }

    /// A string that must not be null.
    pub fn ustring(&mut self, what: &'static str) -> Result<String, DecodeError> {
        let at = self.at;
        self.opt_ustring(what)?.ok_or(DecodeError::new(what, at, FieldFault::Null))
    }

    /// The number of elements, of which each has at least `element` bytes. `None` is null. Never more than could fit
    /// into the remaining bytes, so that it is safe to allocate memory for them.
    pub fn count(&mut self, element: usize, what: &'static str) -> Result<Option<usize>, DecodeError> {
        let at = self.at;
        let count = self.int(what)?;
        if count == NULL {
            return Ok(None);
        }
        let most = self.remaining() / element.max(1);
        match usize::try_from(count) {
            Ok(elements) if elements <= most => Ok(Some(elements)),
            _ => Err(DecodeError::new(what, at, FieldFault::Count { count, most })),
        }
    }

    /// A vector of elements, of which each has at least `element` bytes. `None` is null.
    pub fn opt_vector<T>(
        &mut self,
        element: usize,
        what: &'static str,
        mut read: impl FnMut(&mut Reader) -> Result<T, DecodeError>,
    ) -> Result<Option<Vec<T>>, DecodeError> {
        let Some(count) = self.count(element, what)? else { return Ok(None) };
        let mut items = Vec::with_capacity(count);
        for _ in 0..count {
            items.push(read(self)?);
        }
        Ok(Some(items))
    }

    /// Like [`Reader::opt_vector`], but null is an error.
    pub fn vector<T>(
        &mut self,
        element: usize,
        what: &'static str,
        read: impl FnMut(&mut Reader) -> Result<T, DecodeError>,
    ) -> Result<Vec<T>, DecodeError> {
        let at = self.at;
        self.opt_vector(element, what, read)?.ok_or(DecodeError::new(what, at, FieldFault::Null))
    }

    /// A vector of strings. Neither the vector nor a string may be null.
    pub fn ustrings(&mut self, what: &'static str) -> Result<Vec<String>, DecodeError> {
        self.vector(INT_SIZE, what, |reader| reader.ustring(what))
    }
}

fn lossy_text(bytes: &[u8]) -> String {
    // Checking valid text is several times as fast as the lossy conversion.
    match str::from_utf8(bytes) {
        Ok(text) => String::from(text),
        Err(_) => String::from_utf8_lossy(bytes).into_owned(),
    }
}

/// A length or count to write. All data written by this program is far smaller than 2 GiB.
fn written(length: usize) -> i32 {
    assert!(length <= i32::MAX as usize, "a field of {length} bytes or elements can't be written");
    length as i32
}

/// Appends values in Jute encoding. For integers, use `put_i32` and `put_i64` of `BufMut`.
///
/// # Panics
/// If a field or vector has 2³¹ or more bytes or elements.
pub trait Put: BufMut {
    /// 0 or 1.
    fn put_bool(&mut self, value: bool) {
        self.put_u8(u8::from(value));
    }

    /// A buffer; `None` is null.
    fn put_buffer(&mut self, value: Option<&[u8]>) {
        match value {
            None => self.put_i32(NULL),
            Some(bytes) => {
                self.put_i32(written(bytes.len()));
                self.put_slice(bytes);
            }
        }
    }

    /// A string.
    fn put_ustring(&mut self, value: &str) {
        self.put_buffer(Some(value.as_bytes()));
    }

    /// A string or null.
    fn put_opt_ustring(&mut self, value: Option<&str>) {
        self.put_buffer(value.map(str::as_bytes));
    }

    /// A vector. `put` writes each element.
    fn put_vector<T>(&mut self, items: &[T], mut put: impl FnMut(&mut Self, &T))
    where
        Self: Sized,
    {
        self.put_i32(written(items.len()));
        for item in items {
            put(self, item);
        }
    }

    /// A vector of strings.
    fn put_ustrings(&mut self, items: &[String])
    where
        Self: Sized,
    {
        self.put_vector(items, |out, item| out.put_ustring(item));
    }
}
impl<B: BufMut> Put for B {}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;
    use proptest::prelude::*;

    fn reader(bytes: &[u8]) -> Reader {
        Reader::new(Bytes::copy_from_slice(bytes))
    }

    /// Data that was accepted under a higher limit can be read.
    #[test]
    fn the_limit_grows_with_the_input() {
        for size in [MAX_FIELD, MAX_FIELD + 1, 3 << 20] {
            let mut out = Vec::new();
            out.put_buffer(Some(&vec![7; size]));
            let mut r = Reader::new(out.into());
            assert_eq!(r.buffer("data").map(|data| data.map_or(0, |data| data.len())), Ok(size));
        }
    }

    #[test]
    fn null_and_empty_are_different() {
        let mut r = reader(&[255, 255, 255, 255, 0, 0, 0, 0, 255, 255, 255, 255, 0, 0, 0, 0]);
        assert_eq!(r.buffer("data").unwrap(), None);
        assert_eq!(r.buffer("data").unwrap(), Some(Bytes::new()));
        assert_eq!(r.opt_ustring("path").unwrap(), None);
        assert_eq!(r.opt_ustring("path").unwrap(), Some(String::new()));
        r.finish("record").unwrap();
    }

    #[test]
    fn lengths_are_checked_before_anything_else() {
        for (bytes, fault) in [
            (&[0xff, 0xff, 0xff, 0xfe][..], FieldFault::Length { length: -2, limit: MAX_FIELD }),
            (&[0x7f, 0xff, 0xff, 0xff], FieldFault::Length { length: 0x7fff_ffff, limit: MAX_FIELD }),
            (&[0, 0, 0, 2, b'x'], FieldFault::Short { need: 2, have: 1 }),
            (&[0, 0, 0], FieldFault::Short { need: 4, have: 3 }),
        ] {
            let err = Err(DecodeError::new("path", 0, fault));
            assert_eq!(reader(bytes).ustring("path"), err);
            assert_eq!(reader(bytes).buffer("path").map(|_| String::new()), err);
        }
        let mut exact = Reader::with_limit(Bytes::from_static(&[0, 0, 0, 3, 1, 2, 3]), 3);
        assert_eq!(exact.buffer("data").unwrap().unwrap(), [1, 2, 3].as_slice());
        let mut over = Reader::with_limit(Bytes::from_static(&[0, 0, 0, 3, 1, 2, 3]), 2);
        assert_eq!(over.buffer("data").unwrap_err().fault, FieldFault::Length { length: 3, limit: 2 });
    }

    #[test]
    fn counts_can_not_claim_more_than_is_there() {
        for (count, fault) in [
            ([0x7f, 0xff, 0xff, 0xff], FieldFault::Count { count: 0x7fff_ffff, most: 1 }),
            ([0, 0, 0, 2], FieldFault::Count { count: 2, most: 1 }),
            ([0xff, 0xff, 0xff, 0xfe], FieldFault::Count { count: -2, most: 1 }),
            ([0xff, 0xff, 0xff, 0xff], FieldFault::Null),
        ] {
            let mut bytes = count.to_vec();
            bytes.extend([0, 0, 0, 0]);
            assert_eq!(reader(&bytes).ustrings("paths"), Err(DecodeError::new("paths", 0, fault)));
        }
        assert_eq!(reader(&[0, 0, 0, 1, 0, 0, 0, 1, b'/']).ustrings("paths").unwrap(), vec!["/"]);
    }

    #[test]
    fn text_that_is_not_utf8_is_marked_as_apache_does() {
        assert_eq!(reader(&[0, 0, 0, 3, b'/', 0xff, b'a']).ustring("path").unwrap(), "/\u{fffd}a");
        assert_eq!(reader(&[0, 0, 0, 3, 0xe4, 0xbd, 0xa0]).ustring("path").unwrap(), "你");
    }

    proptest! {
        #[test]
        fn what_is_put_is_read(b: bool, i: i32, l: i64, data: Option<Vec<u8>>, s: String, v: Vec<String>) {
            let mut out = Vec::new();
            out.put_bool(b);
            out.put_i32(i);
            out.put_i64(l);
            out.put_buffer(data.as_deref());
            out.put_ustring(&s);
            out.put_ustrings(&v);
            let mut r = Reader::new(out.into());
            prop_assert_eq!(r.boolean("b").unwrap(), b);
            prop_assert_eq!(r.int("i").unwrap(), i);
            prop_assert_eq!(r.long("l").unwrap(), l);
            prop_assert_eq!(r.buffer("data").unwrap(), data.map(Bytes::from));
            prop_assert_eq!(r.ustring("s").unwrap(), s);
            prop_assert_eq!(r.ustrings("v").unwrap(), v);
            r.finish("record").unwrap();
        }
    }
}
