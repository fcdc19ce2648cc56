//! The body of a snapshot: sessions, ACLs, znodes and end mark (parts 2 to 5 of the snapshot format). Snapshot files
//! and SNAP packets contain the same bytes.

use crate::id::Zxid;
use crate::wire::jute::{DecodeError, Fault, MAX_STORED, Put, Reader};
use crate::wire::record::{Acl, SessionEntry};
use alloc::string::String;
use alloc::vec::Vec;
use bytes::{BufMut, Bytes, BytesMut};

/// The path in the end mark. No znode has it.
const END: &str = "/";

/// The size of the end mark in bytes.
pub(crate) const END_SIZE: usize = 4 + END.len();

/// The encoded size of a znode in bytes, without its path and data.
pub(crate) const NODE_SIZE: usize = 4 + 4 + 8 + StatPersisted::SIZE;

/// The encoded size of a session in bytes.
const SESSION_SIZE: usize = 12;

/// The key of the open ACL, which permits everything to everybody. Used by built-in znodes, and never stored in the
/// body.
pub const OPEN_ACL_KEY: i64 = -1;

/// A znode's Stat as it is stored (60 bytes): without values that follow from its data and children, with the encoded
/// owner, and with a `cversion` that only counts creations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
#[cfg_attr(feature = "checkpoint", derive(serde::Serialize, serde::Deserialize))]
pub struct StatPersisted {
    /// The creating transaction.
    pub czxid: Zxid,
    /// The transaction that changed the data last.
    pub mzxid: Zxid,
    /// Creation time, milliseconds since 1970.
    pub ctime: i64,
    /// Time of the last change of data.
    pub mtime: i64,
    /// Changes of data since creation.
    pub version: i32,
    /// Creations of children since creation.
    pub cversion: i32,
    /// Changes of the ACL since creation.
    pub aversion: i32,
    /// The owning session, the marker of a container or TTL node, or 0.
    pub ephemeral_owner: i64,
    /// The last transaction that created or deleted a child.
    pub pzxid: Zxid,
}

impl StatPersisted {
    /// The encoded size in bytes.
    pub const SIZE: usize = 60;

    /// Appends the encoded Stat.
    pub fn encode(&self, out: &mut impl BufMut) {
        out.put_i64(self.czxid.0);
        out.put_i64(self.mzxid.0);
        out.put_i64(self.ctime);
        out.put_i64(self.mtime);
        out.put_i32(self.version);
        out.put_i32(self.cversion);
        out.put_i32(self.aversion);
        out.put_i64(self.ephemeral_owner);
        out.put_i64(self.pzxid.0);
    }

    /// Decodes a Stat.
    ///
    /// # Errors
    /// If there are fewer than 60 bytes.
    pub fn decode(r: &mut Reader) -> Result<StatPersisted, DecodeError> {
        Ok(StatPersisted {
            czxid: r.zxid("czxid")?,
            mzxid: r.zxid("mzxid")?,
            ctime: r.long("ctime")?,
            mtime: r.long("mtime")?,
            version: r.int("version")?,
            cversion: r.int("cversion")?,
            aversion: r.int("aversion")?,
            ephemeral_owner: r.long("ephemeralOwner")?,
            pzxid: r.zxid("pzxid")?,
        })
    }
}

/// Takes the znodes of a tree one by one: [`BodyWriter`] for a SNAP, [`crate::disk::snapshot::SnapshotWriter`] for a
/// file.
pub trait NodeSink {
    /// Adds the next znode. The root comes first, with the empty string as path, and every parent comes before its
    /// children. `acl_key` is [`OPEN_ACL_KEY`] or a key of the ACLs given at the start.
    fn node(&mut self, path: &str, data: Option<&Bytes>, acl_key: i64, stat: &StatPersisted);
}

/// Writes a body: [`BodyWriter::begin`], [`NodeSink::node`] for each znode, and [`BodyWriter::finish`].
#[derive(Debug)]
pub struct BodyWriter<'a> {
    out: &'a mut BytesMut,
}

impl<'a> BodyWriter<'a> {
    /// Appends the sessions and the ACLs by key. Keys start at 1 and may come in any order.
    pub fn begin<L: AsRef<[Acl]>>(
        out: &'a mut BytesMut,
        sessions: impl IntoIterator<Item = SessionEntry>,
        acls: impl IntoIterator<Item = (i64, L)>,
    ) -> BodyWriter<'a> {
        put_sessions(out, sessions);
        put_counted(out, acls, |out, (key, list)| put_acl(out, key, list.as_ref()));
        BodyWriter { out }
    }

    /// Appends the end mark.
    pub fn finish(self) {
        put_end(self.out);
    }
}

impl NodeSink for BodyWriter<'_> {
    fn node(&mut self, path: &str, data: Option<&Bytes>, acl_key: i64, stat: &StatPersisted) {
        put_node(self.out, path, data.map(AsRef::as_ref), acl_key, stat);
    }
}

pub(crate) fn put_sessions(out: &mut BytesMut, sessions: impl IntoIterator<Item = SessionEntry>) {
    put_counted(out, sessions, |out, session| {
        out.put_i64(session.id.0);
        out.put_i32(session.timeout_ms);
    });
}

pub(crate) fn put_acl(out: &mut BytesMut, key: i64, list: &[Acl]) {
    out.put_i64(key);
    Acl::encode_list(list, out);
}

pub(crate) fn put_end(out: &mut BytesMut) {
    out.put_ustring(END);
}

pub(crate) fn put_node(out: &mut BytesMut, path: &str, data: Option<&[u8]>, acl_key: i64, stat: &StatPersisted) {
    assert!(path != END, "the root's path in a snapshot is the empty string");
    out.put_ustring(path);
    out.put_buffer(data);
    out.put_i64(acl_key);
    stat.encode(out);
}

/// Appends a count and the items, which are counted while they are written.
fn put_counted<T>(out: &mut BytesMut, items: impl IntoIterator<Item = T>, mut put: impl FnMut(&mut BytesMut, T)) {
    let start = out.len();
    out.put_i32(0);
    let mut count = 0i32;
    for item in items {
        count += 1;
        put(out, item);
    }
    out[start..start + 4].copy_from_slice(&count.to_be_bytes());
}

/// A znode of a body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotNode {
    /// The full path. That of the root is the empty string.
    pub path: String,
    /// The data, a slice of the body. Keeping it keeps the whole body in memory. `None` is null.
    pub data: Option<Bytes>,
    /// [`OPEN_ACL_KEY`] or a key of [`BodyReader::acls`].
    pub acl_key: i64,
    /// The stored Stat.
    pub stat: StatPersisted,
}

/// Reads a body: first the sessions and ACLs, then the znodes one by one.
#[derive(Clone, Debug)]
pub struct BodyReader {
    sessions: Vec<SessionEntry>,
    acls: Vec<(i64, Vec<Acl>)>,
    r: Reader,
    ended: bool,
}

impl BodyReader {
    /// Reads the sessions and ACLs.
    ///
    /// # Errors
    /// If the bytes are not the body of a snapshot.
    pub fn new(body: Bytes) -> Result<BodyReader, DecodeError> {
        let mut r = Reader::new(body);
        let sessions = read_sessions(&mut r)?;
        let acls = r.vector(12, "acls", read_acl)?;
        Ok(BodyReader { sessions, acls, r, ended: false })
    }

    /// All sessions.
    pub fn sessions(&self) -> &[SessionEntry] {
        &self.sessions
    }

    /// The ACLs by key, in the order of the body.
    pub fn acls(&self) -> &[(i64, Vec<Acl>)] {
        &self.acls
    }

    /// The next znode. `None` after the last one.
    ///
    /// # Errors
    /// If a znode is not valid, the end mark is missing, or bytes follow it.
    pub fn next_node(&mut self) -> Result<Option<SnapshotNode>, DecodeError> {
        if self.ended {
            return Ok(None);
        }
        let path = self.r.ustring("znode's path")?;
        if path == END {
            self.r.finish("snapshot body")?;
            self.ended = true;
            return Ok(None);
        }
        read_node(path, &mut self.r).map(Some)
    }
}

pub(crate) fn read_sessions(r: &mut Reader) -> Result<Vec<SessionEntry>, DecodeError> {
    r.vector(SESSION_SIZE, "sessions", |r| {
        Ok(SessionEntry { id: r.session("session")?, timeout_ms: r.int("session's timeout")? })
    })
}

pub(crate) fn read_acl(r: &mut Reader) -> Result<(i64, Vec<Acl>), DecodeError> {
    Ok((r.long("acl key")?, Acl::decode_list(r)?))
}

/// The size of what precedes the first ACL of a body, and the number of ACLs. `None` if it has not arrived completely.
pub(crate) fn before_acls(buf: &[u8]) -> Result<Option<(usize, u32)>, DecodeError> {
    let Some(sessions) = count(buf, 0, "sessions")? else { return Ok(None) };
    let at = widen(sessions).saturating_mul(SESSION_SIZE).saturating_add(4);
    Ok(count(buf.get(at..).unwrap_or_default(), at, "acls")?.map(|acls| (at + 4, acls)))
}

/// The size of the ACL at the start of `buf`, with its key. `None` if it has not arrived completely.
pub(crate) fn next_acl(buf: &[u8]) -> Result<Option<usize>, DecodeError> {
    let from = |at: usize| buf.get(at..).unwrap_or_default();
    let Some(entries) = nullable_count(from(8), 8, "acl")? else { return Ok(None) };

    let mut at = 12;
    for _ in 0..entries {
        let Some(scheme) = length(from(at + 4), at + 4, "scheme")? else { return Ok(None) };
        at += 8 + scheme;
        let Some(id) = length(from(at), at, "id")? else { return Ok(None) };
        at += 4 + id;
    }
    Ok((buf.len() >= at).then_some(at))
}

fn read_node(path: String, r: &mut Reader) -> Result<SnapshotNode, DecodeError> {
    Ok(SnapshotNode {
        path,
        data: r.buffer("znode's data")?,
        acl_key: r.long("znode's acl key")?,
        stat: StatPersisted::decode(r)?,
    })
}

/// The next element after the lists of a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NextNode {
    /// A znode of this size.
    Node(usize),
    /// The end mark, of this size.
    End(usize),
}

/// The element at the start of `buf`: a znode or the end mark. `None` if it has not arrived completely.
pub(crate) fn next_node(buf: &[u8]) -> Result<Option<NextNode>, DecodeError> {
    let Some(path) = length(buf, 0, "znode's path")? else { return Ok(None) };
    if path == END.len() && buf.get(4..5).is_none_or(|path| path == END.as_bytes()) {
        return Ok((buf.len() >= 5).then_some(NextNode::End(5)));
    }
    let data_at = 4 + path;
    let Some(data) = nullable_length(buf.get(data_at..).unwrap_or_default(), data_at, "znode's data")? else {
        return Ok(None);
    };
    let size = data_at + 4 + data + 8 + StatPersisted::SIZE;
    Ok((buf.len() >= size).then_some(NextNode::Node(size)))
}

/// Decodes a znode.
pub(crate) fn decode_node(bytes: Bytes) -> Result<SnapshotNode, DecodeError> {
    let mut r = Reader::new(bytes);
    let path = r.ustring("znode's path")?;
    let node = read_node(path, &mut r)?;
    r.finish("znode")?;
    Ok(node)
}

/// Finds the end of a body that is still arriving, without looking at any byte twice.
#[derive(Clone, Debug)]
pub struct BodyScanner {
    at: usize,
    most: usize,
    step: BodyElement,
}

/// The element at the scanner's position.
#[derive(Clone, Copy, Debug)]
enum BodyElement {
    /// The number of sessions.
    Sessions,
    /// The number of ACLs.
    Lists,
    /// The key and size of an ACL. The number is that of the remaining ACLs.
    List(u32),
    /// The permissions and scheme of an entry. The numbers are those of the remaining ACLs and entries.
    Scheme(u32, u32),
    /// The id of the same entry.
    Id(u32, u32),
    /// A znode's path or the end mark.
    Path,
    /// A znode's data, key and Stat.
    Data,
}

impl BodyScanner {
    /// Starts at the first byte of a body. Bodies of more than `most` bytes are rejected.
    pub const fn new(most: usize) -> BodyScanner {
        BodyScanner { at: 0, most, step: BodyElement::Sessions }
    }

    /// Continues as far as possible. `buf` contains the part of the body that has arrived, from its first byte. Returns
    /// the length of the body once it is complete.
    ///
    /// # Errors
    /// If it is not the body of a snapshot, or is too large.
    pub fn scan(&mut self, buf: &[u8]) -> Result<Option<usize>, DecodeError> {
        loop {
            let at = self.at;
            // Fields are skipped by their lengths, so the position may be after the end of the data that has arrived.
            let Some(rest) = buf.get(at..) else { return self.within_limit(at) };
            let next = match self.step {
                BodyElement::Sessions => count(rest, at, "sessions")?
                    .map(|n| (widen(n).saturating_mul(SESSION_SIZE) + 4, BodyElement::Lists)),
                BodyElement::Lists => count(rest, at, "acls")?.map(|n| (4, BodyElement::lists(n))),
                BodyElement::List(lists) => match rest.get(8..) {
                    None => None,
                    Some(rest) => {
                        nullable_count(rest, at + 8, "acl")?.map(|n| (12, BodyElement::entries(lists - 1, n)))
                    }
                },
                BodyElement::Scheme(lists, entries) => match rest.get(4..) {
                    None => None,
                    Some(rest) => length(rest, at + 4, "scheme")?.map(|n| (8 + n, BodyElement::Id(lists, entries))),
                },
                BodyElement::Id(lists, entries) => {
                    length(rest, at, "id")?.map(|n| (4 + n, BodyElement::entries(lists, entries - 1)))
                }
                BodyElement::Path => match length(rest, at, "znode's path")? {
                    Some(1) if rest.len() < 5 => None,
                    Some(1) if rest.get(4..5) == Some(END.as_bytes()) => {
                        self.within_limit(at + 5)?;
                        return Ok(Some(at + 5));
                    }
                    path => path.map(|n| (4 + n, BodyElement::Data)),
                },
                BodyElement::Data => nullable_length(rest, at, "znode's data")?
                    .map(|n| (4 + n + 8 + StatPersisted::SIZE, BodyElement::Path)),
            };
            match next {
                Some((size, step)) => {
                    self.at = at.saturating_add(size);
                    self.step = step;
                    self.within_limit(self.at)?;
                }
                None => return self.within_limit(at + rest.len()),
            }
        }
    }

    /// Takes the part of the body that is scanned out of `buf`. It still counts towards the limit.
    pub(crate) fn take_scanned(&mut self, buf: &mut BytesMut) -> Bytes {
        let count = self.at.min(buf.len());
        self.at -= count;
        self.most = self.most.saturating_sub(count);
        buf.split_to(count).freeze()
    }

    fn within_limit(&self, size: usize) -> Result<Option<usize>, DecodeError> {
        if size <= self.most {
            return Ok(None);
        }
        let length = i64::try_from(size).unwrap_or(i64::MAX);
        Err(DecodeError::new("snapshot body", 0, Fault::Length { length, limit: self.most }))
    }
}

impl BodyElement {
    const fn lists(left: u32) -> BodyElement {
        if left == 0 { BodyElement::Path } else { BodyElement::List(left) }
    }

    const fn entries(lists: u32, left: u32) -> BodyElement {
        if left == 0 { BodyElement::lists(lists) } else { BodyElement::Scheme(lists, left) }
    }
}

/// Converts `u32` to `usize`. Saturates on smaller targets, which is above the limit there anyway.
fn widen(n: u32) -> usize {
    usize::try_from(n).unwrap_or(usize::MAX)
}

/// The signed number at the start of `rest`. `None` if it has not arrived completely.
fn int(rest: &[u8]) -> Option<i32> {
    rest.first_chunk::<4>().map(|bytes| i32::from_be_bytes(*bytes))
}

fn count(rest: &[u8], at: usize, what: &'static str) -> Result<Option<u32>, DecodeError> {
    let Some(count) = int(rest) else { return Ok(None) };
    match u32::try_from(count) {
        Ok(n) => Ok(Some(n)),
        Err(_) => Err(DecodeError::new(what, at, Fault::Count { count, most: 0x7fff_ffff })),
    }
}

fn nullable_count(rest: &[u8], at: usize, what: &'static str) -> Result<Option<u32>, DecodeError> {
    if int(rest) == Some(-1) { Ok(Some(0)) } else { count(rest, at, what) }
}

fn length(rest: &[u8], at: usize, what: &'static str) -> Result<Option<usize>, DecodeError> {
    let Some(length) = int(rest) else { return Ok(None) };
    match usize::try_from(length) {
        // This is independent of jute.maxbuffer, since no transaction can contain more.
        Ok(n) if n <= MAX_STORED => Ok(Some(n)),
        _ => Err(DecodeError::new(what, at, Fault::Length { length: i64::from(length), limit: MAX_STORED })),
    }
}

fn nullable_length(rest: &[u8], at: usize, what: &'static str) -> Result<Option<usize>, DecodeError> {
    if int(rest) == Some(-1) { Ok(Some(0)) } else { length(rest, at, what) }
}
