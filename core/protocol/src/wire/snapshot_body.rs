//! The body of a snapshot: sessions, ACLs, znodes and end mark. Snapshot files and SNAP packets contain the same bytes.
//! `disk/snapshot/mod.rs` describes the rest of a file, in which these are parts 2 to 5.

use crate::id::Zxid;
use crate::wire::jute::{DecodeError, FieldFault, INT_SIZE, LONG_SIZE, MAX_STORED, NULL, Put, Reader};
use crate::wire::record::{Acl, SessionEntry};
use alloc::string::String;
use alloc::vec::Vec;
use bytes::{BufMut, Bytes, BytesMut};

/// The path in the end mark. No znode has it.
const END: &str = "/";

/// The size of the end mark in bytes.
pub(crate) const END_SIZE: usize = INT_SIZE + END.len();

/// The encoded size in bytes of what follows a znode's data: the key of its ACL, and its Stat.
const AFTER_DATA_SIZE: usize = LONG_SIZE + StatPersisted::SIZE;

/// The encoded size of a znode in bytes, without its path and data.
pub(crate) const NODE_SIZE: usize = 2 * INT_SIZE + AFTER_DATA_SIZE;

/// The encoded size of a session in bytes.
const SESSION_SIZE: usize = LONG_SIZE + INT_SIZE;

/// The encoded size in bytes of an ACL's key and its number of entries.
const ACL_HEAD_SIZE: usize = LONG_SIZE + INT_SIZE;

/// The encoded size in bytes of the permissions, with which each entry of an ACL begins.
const PERMS_SIZE: usize = INT_SIZE;

/// The key of the open ACL, which permits everything to everybody. Used by built-in znodes, and never stored in the
/// body.
pub const OPEN_ACL_KEY: i64 = -1;

/// A znode's Stat as it is stored (60 bytes). It differs from the Stat that clients see: it lacks the length of the
/// data and the number of children, its `cversion` only counts creations, and its `ephemeral_owner` also encodes
/// containers and TTLs.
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
    /// The *stored owner*: the session of an ephemeral znode, the encoding of a container or a TTL (see `OwnerKinds`),
    /// or 0.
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
    pub fn decode(reader: &mut Reader) -> Result<StatPersisted, DecodeError> {
        Ok(StatPersisted {
            czxid: reader.zxid("czxid")?,
            mzxid: reader.zxid("mzxid")?,
            ctime: reader.long("ctime")?,
            mtime: reader.long("mtime")?,
            version: reader.int("version")?,
            cversion: reader.int("cversion")?,
            aversion: reader.int("aversion")?,
            ephemeral_owner: reader.long("ephemeralOwner")?,
            pzxid: reader.zxid("pzxid")?,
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
    out[start..start + INT_SIZE].copy_from_slice(&count.to_be_bytes());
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
    reader: Reader,
    ended: bool,
}

impl BodyReader {
    /// Reads the sessions and ACLs.
    ///
    /// # Errors
    /// If the bytes are not the body of a snapshot.
    pub fn new(body: Bytes) -> Result<BodyReader, DecodeError> {
        let mut reader = Reader::new(body);
        let sessions = read_sessions(&mut reader)?;
        let acls = reader.vector(ACL_HEAD_SIZE, "acls", read_acl)?;
        Ok(BodyReader { sessions, acls, reader, ended: false })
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
        let path = self.reader.ustring("znode's path")?;
        if path == END {
            self.reader.finish("snapshot body")?;
            self.ended = true;
            return Ok(None);
        }
        read_node(path, &mut self.reader).map(Some)
    }
}

pub(crate) fn read_sessions(reader: &mut Reader) -> Result<Vec<SessionEntry>, DecodeError> {
    reader.vector(SESSION_SIZE, "sessions", |reader| {
        Ok(SessionEntry { id: reader.session("session")?, timeout_ms: reader.int("session's timeout")? })
    })
}

pub(crate) fn read_acl(reader: &mut Reader) -> Result<(i64, Vec<Acl>), DecodeError> {
    Ok((reader.long("acl key")?, Acl::decode_list(reader)?))
}

/// The size of what precedes the first ACL of a body, and the number of ACLs. `None` if it has not arrived completely.
pub(crate) fn before_acls(buf: &[u8]) -> Result<Option<(usize, u32)>, DecodeError> {
    let Some(sessions) = count(buf, 0, "sessions")? else { return Ok(None) };
    let at = widen(sessions).saturating_mul(SESSION_SIZE).saturating_add(INT_SIZE);
    let Some(acls) = count(buf, at, "acls")? else { return Ok(None) };
    Ok(Some((at + INT_SIZE, acls)))
}

/// The size of the ACL at the start of `buf`, with its key. `None` if it has not arrived completely.
pub(crate) fn next_acl(buf: &[u8]) -> Result<Option<usize>, DecodeError> {
    let Some(entries) = nullable_count(buf, LONG_SIZE, "acl")? else { return Ok(None) };

    let mut at = ACL_HEAD_SIZE;
    for _ in 0..entries {
        at += PERMS_SIZE;
        let Some(scheme) = length(buf, at, "scheme")? else { return Ok(None) };
        at += INT_SIZE + scheme;
        let Some(id) = length(buf, at, "id")? else { return Ok(None) };
        at += INT_SIZE + id;
    }
    Ok((buf.len() >= at).then_some(at))
}

fn read_node(path: String, reader: &mut Reader) -> Result<SnapshotNode, DecodeError> {
    Ok(SnapshotNode {
        path,
        data: reader.buffer("znode's data")?,
        acl_key: reader.long("znode's acl key")?,
        stat: StatPersisted::decode(reader)?,
    })
}

/// What can follow the sessions and ACLs of a body, with its size in bytes.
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
    if path == END.len() {
        let Some(text) = buf.get(INT_SIZE..END_SIZE) else { return Ok(None) };
        if text == END.as_bytes() {
            return Ok(Some(NextNode::End(END_SIZE)));
        }
    }

    let data_at = INT_SIZE + path;
    let Some(data) = nullable_length(buf, data_at, "znode's data")? else { return Ok(None) };
    let size = data_at + INT_SIZE + data + AFTER_DATA_SIZE;
    Ok((buf.len() >= size).then_some(NextNode::Node(size)))
}

/// Decodes a znode.
pub(crate) fn decode_node(bytes: Bytes) -> Result<SnapshotNode, DecodeError> {
    let mut reader = Reader::new(bytes);
    let path = reader.ustring("znode's path")?;
    let node = read_node(path, &mut reader)?;
    reader.finish("znode")?;
    Ok(node)
}

/// Finds the end of a body that is still arriving, without looking at any byte twice. A SNAP doesn't give the length of
/// its body, so `PacketDecoder` needs this.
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
    /// The key and size of an ACL. `lists` ACLs are left, including this one.
    List { lists: u32 },
    /// The permissions and scheme of an entry. `entries` are left, including this one, and then `lists` ACLs.
    Scheme { lists: u32, entries: u32 },
    /// The id of the same entry.
    Id { lists: u32, entries: u32 },
    /// A znode's path or the end mark.
    Path,
    /// A znode's data, key and Stat.
    Data,
}

/// What the scanner finds at its position.
enum Scanned {
    /// More bytes are needed.
    Incomplete,
    /// An element of `size` bytes, and the kind of the one after it.
    Element { size: usize, next: BodyElement },
    /// The body ends after this mark.
    EndMark,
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
            if at > buf.len() {
                self.check_limit(at)?;
                return Ok(None);
            }

            match self.step.scan(buf, at)? {
                Scanned::Incomplete => {
                    self.check_limit(buf.len())?;
                    return Ok(None);
                }
                Scanned::Element { size, next } => {
                    self.at = at.saturating_add(size);
                    self.step = next;
                    self.check_limit(self.at)?;
                }
                Scanned::EndMark => {
                    self.check_limit(at + END_SIZE)?;
                    return Ok(Some(at + END_SIZE));
                }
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

    fn check_limit(&self, size: usize) -> Result<(), DecodeError> {
        if size <= self.most {
            return Ok(());
        }
        let length = i64::try_from(size).unwrap_or(i64::MAX);
        Err(DecodeError::new("snapshot body", 0, FieldFault::Length { length, limit: self.most }))
    }
}

impl BodyElement {
    /// Measures the element of this kind that starts at `at`.
    fn scan(self, buf: &[u8], at: usize) -> Result<Scanned, DecodeError> {
        let (size, next) = match self {
            BodyElement::Sessions => {
                let Some(sessions) = count(buf, at, "sessions")? else { return Ok(Scanned::Incomplete) };
                (widen(sessions).saturating_mul(SESSION_SIZE).saturating_add(INT_SIZE), BodyElement::Lists)
            }
            BodyElement::Lists => {
                let Some(lists) = count(buf, at, "acls")? else { return Ok(Scanned::Incomplete) };
                (INT_SIZE, BodyElement::lists(lists))
            }
            BodyElement::List { lists } => {
                let Some(entries) = nullable_count(buf, at + LONG_SIZE, "acl")? else { return Ok(Scanned::Incomplete) };
                (ACL_HEAD_SIZE, BodyElement::entries(lists - 1, entries))
            }
            BodyElement::Scheme { lists, entries } => {
                let Some(scheme) = length(buf, at + PERMS_SIZE, "scheme")? else { return Ok(Scanned::Incomplete) };
                (PERMS_SIZE + INT_SIZE + scheme, BodyElement::Id { lists, entries })
            }
            BodyElement::Id { lists, entries } => {
                let Some(id) = length(buf, at, "id")? else { return Ok(Scanned::Incomplete) };
                (INT_SIZE + id, BodyElement::entries(lists, entries - 1))
            }
            BodyElement::Path => {
                let Some(path) = length(buf, at, "znode's path")? else { return Ok(Scanned::Incomplete) };
                if path == END.len() {
                    let Some(text) = buf.get(at + INT_SIZE..at + END_SIZE) else { return Ok(Scanned::Incomplete) };
                    if text == END.as_bytes() {
                        return Ok(Scanned::EndMark);
                    }
                }
                (INT_SIZE + path, BodyElement::Data)
            }
            BodyElement::Data => {
                let Some(data) = nullable_length(buf, at, "znode's data")? else { return Ok(Scanned::Incomplete) };
                (INT_SIZE + data + AFTER_DATA_SIZE, BodyElement::Path)
            }
        };
        Ok(Scanned::Element { size, next })
    }

    const fn lists(left: u32) -> BodyElement {
        if left == 0 { BodyElement::Path } else { BodyElement::List { lists: left } }
    }

    const fn entries(lists: u32, left: u32) -> BodyElement {
        if left == 0 { BodyElement::lists(lists) } else { BodyElement::Scheme { lists, entries: left } }
    }
}

/// Converts `u32` to `usize`. Saturates on smaller targets, which is above the limit there anyway.
fn widen(number: u32) -> usize {
    usize::try_from(number).unwrap_or(usize::MAX)
}

/// The signed number at `at`. `None` if it has not arrived completely.
fn int(buf: &[u8], at: usize) -> Option<i32> {
    let bytes = buf.get(at..)?.first_chunk()?;
    Some(i32::from_be_bytes(*bytes))
}

/// The most sessions, ACLs, and entries of one ACL. A damaged count must not make a reader fill its memory.
const MAX_COUNT: u32 = 50_000_000;

fn count(buf: &[u8], at: usize, what: &'static str) -> Result<Option<u32>, DecodeError> {
    let Some(count) = int(buf, at) else { return Ok(None) };
    match u32::try_from(count) {
        Ok(count) if count <= MAX_COUNT => Ok(Some(count)),
        _ => Err(DecodeError::new(what, at, FieldFault::Count { count, most: widen(MAX_COUNT) })),
    }
}

fn nullable_count(buf: &[u8], at: usize, what: &'static str) -> Result<Option<u32>, DecodeError> {
    if int(buf, at) == Some(NULL) { Ok(Some(0)) } else { count(buf, at, what) }
}

fn length(buf: &[u8], at: usize, what: &'static str) -> Result<Option<usize>, DecodeError> {
    let Some(length) = int(buf, at) else { return Ok(None) };
    match usize::try_from(length) {
        // This is independent of jute.maxbuffer, since no transaction can contain more.
        Ok(size) if size <= MAX_STORED => Ok(Some(size)),
        _ => Err(DecodeError::new(what, at, FieldFault::Length { length: i64::from(length), limit: MAX_STORED })),
    }
}

fn nullable_length(buf: &[u8], at: usize, what: &'static str) -> Result<Option<usize>, DecodeError> {
    if int(buf, at) == Some(NULL) { Ok(Some(0)) } else { length(buf, at, what) }
}
