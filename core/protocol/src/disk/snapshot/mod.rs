//! Writes and reads snapshot files. A file has these parts, whose numbers other comments use too:
//!
//! * Part 1: the header.
//! * Parts 2 to 5, the *body*: sessions, ACLs, znodes, and the end mark, which is the string "/".
//! * Part 6: a *seal*, which is the Adler-32 of all bytes before it, followed by the end mark.
//! * Parts 7 and 8: the digest of the tree, and another seal.
//! * Parts 9 and 10: the last zxid at the end of writing, and another seal.
//!
//! The written format is that of ZooKeeper 3.8 (parts 1 to 8). Parts 9 and 10 are from 3.9 and later. They can be read,
//! and added with [`SnapshotWriter::last_zxid`]. The digest may be missing. Compressed files have to be decompressed
//! first.
//!
//! [`Snapshot`] reads a whole file in memory, [`SnapshotReader`] reads a file in pieces.

mod reader;

pub use reader::{SnapshotPart, SnapshotReader};

use crate::disk::adler::Adler32;
use crate::id::Zxid;
use crate::wire::jute::{DecodeError, FieldFault, INT_SIZE, LONG_SIZE, Put, Reader};
use crate::wire::record::{Acl, SessionEntry};
use crate::wire::snapshot_body::{BodyScanner, BodyWriter, NodeSink, StatPersisted, put_node};
use bytes::{BufMut, Bytes, BytesMut};

/// "ZKSN".
const MAGIC: i32 = 0x5a4b_534e;
const VERSION: i32 = 2;
/// The header's field `dbid` (database id). It has this value in all snapshots, and readers ignore it.
const DBID: i64 = -1;
const HEADER_SIZE: usize = 16;
/// The size of a seal in bytes: a long and the mark.
const SEAL_SIZE: usize = 13;
/// The size of a digest in bytes: zxid, version and sum.
const DIGEST_SIZE: usize = 20;
/// The size of the last zxid with its seal in bytes.
pub const LAST_ZXID_SIZE: usize = 8 + SEAL_SIZE;
const MARK: &str = "/";
/// The last bytes of a complete file: the mark as a string.
const TAIL: [u8; 5] = [0, 0, 0, 1, b'/'];

/// The digest of the tree in a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotDigest {
    /// The last transaction included.
    pub zxid: Zxid,
    /// The version. Only 2 is written.
    pub version: i32,
    /// The sum over all znodes.
    pub tree: i64,
}

/// Whether `tail`, the last bytes of an uncompressed snapshot file, look like the end of a complete one. This quick
/// check detects truncated files, but doesn't prove that a file is valid.
pub fn looks_whole(tail: &[u8]) -> bool {
    tail.ends_with(&TAIL)
}

/// Writes a snapshot file in pieces: [`SnapshotWriter::begin`], [`NodeSink::node`] for each znode,
/// [`SnapshotWriter::take`] whenever there is enough data, and [`SnapshotWriter::finish`].
#[derive(Debug)]
pub struct SnapshotWriter {
    out: BytesMut,
    /// The checksum of all data that has been taken.
    sum: Adler32,
}

impl SnapshotWriter {
    /// Starts with the header, the sessions and the ACLs by key. Keys start at 1.
    pub fn begin<L: AsRef<[Acl]>>(
        sessions: impl IntoIterator<Item = SessionEntry>,
        acls: impl IntoIterator<Item = (i64, L)>,
    ) -> SnapshotWriter {
        let mut out = header();
        BodyWriter::begin(&mut out, sessions, acls);
        SnapshotWriter { out, sum: Adler32::new() }
    }

    /// A whole file for an existing body, such as that of a SNAP.
    pub fn around(body: &[u8], digest: Option<SnapshotDigest>) -> Bytes {
        let (before, after) = SnapshotWriter::frame(body, digest);
        let mut out = BytesMut::with_capacity(before.len() + body.len() + after.len());
        out.put_slice(&before);
        out.put_slice(body);
        out.put_slice(&after);
        out.freeze()
    }

    /// The parts of a file before and after the body.
    pub fn frame(body: &[u8], digest: Option<SnapshotDigest>) -> (Bytes, Bytes) {
        let (mut frame, before) = SnapshotFrame::begin();
        frame.add(body);
        (before, frame.end(digest, None))
    }

    /// What ZooKeeper 3.9 appends to a file whose checksum is `sum`: the last zxid and a seal.
    pub fn last_zxid(sum: Adler32, zxid: Zxid) -> Bytes {
        let mut writer = SnapshotWriter { out: BytesMut::new(), sum };
        writer.out.put_i64(zxid.0);
        writer.seal();
        writer.out.freeze()
    }

    /// The number of bytes that can be taken.
    pub fn gathered(&self) -> usize {
        self.out.len()
    }

    /// Takes the next bytes of the file.
    pub fn take(&mut self) -> Bytes {
        self.sum.update(&self.out);
        self.out.split().freeze()
    }

    /// Ends the file and returns its last bytes. `digest` may be missing.
    pub fn finish(mut self, digest: Option<SnapshotDigest>) -> Bytes {
        self.out.put_ustring(MARK);
        self.seal_and_digest(digest);
        self.out.freeze()
    }

    fn seal_and_digest(&mut self, digest: Option<SnapshotDigest>) {
        self.seal();
        if let Some(digest) = digest {
            self.out.put_i64(digest.zxid.0);
            self.out.put_i32(digest.version);
            self.out.put_i64(digest.tree);
            self.seal();
        }
    }

    fn seal(&mut self) {
        let mut sum = self.sum;
        sum.update(&self.out);
        self.out.put_i64(i64::from(sum.value()));
        self.out.put_ustring(MARK);
    }
}

impl NodeSink for SnapshotWriter {
    fn node(&mut self, path: &str, data: Option<&Bytes>, acl_key: i64, stat: &StatPersisted) {
        put_node(&mut self.out, path, data.map(AsRef::as_ref), acl_key, stat);
    }
}

/// Makes the bytes of a file before and after the body, for a caller that writes the body itself, in pieces.
#[derive(Debug)]
pub struct SnapshotFrame(SnapshotWriter);

impl SnapshotFrame {
    /// The size of a file without its body in bytes, with a digest and without the last zxid.
    pub const SIZE: usize = HEADER_SIZE + SEAL_SIZE + DIGEST_SIZE + SEAL_SIZE;

    /// Begins a file. Also returns the header, which the caller writes before the body.
    pub fn begin() -> (SnapshotFrame, Bytes) {
        let mut writer = SnapshotWriter { out: header(), sum: Adler32::new() };
        let before = writer.take();
        (SnapshotFrame(writer), before)
    }

    /// Adds the next piece of the body to the checksum.
    pub fn add(&mut self, piece: &[u8]) {
        self.0.sum.update(piece);
    }

    /// The bytes after the body. With `last_zxid`, the file has the format of ZooKeeper 3.9.
    pub fn end(self, digest: Option<SnapshotDigest>, last_zxid: Option<Zxid>) -> Bytes {
        let SnapshotFrame(mut writer) = self;
        writer.seal_and_digest(digest);
        if let Some(zxid) = last_zxid {
            writer.out.put_i64(zxid.0);
            writer.seal();
        }
        writer.out.freeze()
    }
}

fn header() -> BytesMut {
    let mut out = BytesMut::new();
    out.put_i32(MAGIC);
    out.put_i32(VERSION);
    out.put_i64(DBID);
    out
}

/// A complete and valid snapshot file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Snapshot {
    /// For [`crate::wire::snapshot_body::BodyReader`], or to send by SNAP.
    pub body: Bytes,
    /// The digest of the tree, if the file contains a supported version. Apache's server writes zeros in `snapshot.0`
    /// and after a SNAP.
    pub digest: Option<SnapshotDigest>,
    /// The last zxid when the file was complete (3.9 and later). As in Apache's server, the replay starts from the zxid
    /// in the file's name.
    pub last_zxid: Option<Zxid>,
}

impl Snapshot {
    /// Checks a whole file: header, structure and seals. Unknown parts at the end are ignored, for later versions.
    ///
    /// # Errors
    /// If the file is not valid. It must not be used then.
    pub fn open(file: Bytes) -> Result<Snapshot, DecodeError> {
        if !looks_whole(&file) {
            return Err(truncated(file.len()));
        }

        let mut reader = Reader::new(file.clone());
        check_header(&mut reader)?;

        let most = reader.remaining();
        let rest = file.slice(HEADER_SIZE.min(file.len())..);
        let Some(length) = BodyScanner::new(most).scan(&rest)? else {
            let fault = FieldFault::Expected("an end mark before the end of the file");
            return Err(DecodeError::new("snapshot body", HEADER_SIZE, fault));
        };
        let body = reader.bytes(length, "snapshot body")?;

        let SnapshotEnd { digest, last_zxid } = read_end(Adler32::new(), &file, &mut reader)?;
        Ok(Snapshot { body, digest, last_zxid })
    }
}

/// The error for a file of `length` bytes that doesn't end with [`TAIL`].
fn truncated(length: usize) -> DecodeError {
    let at = length.saturating_sub(TAIL.len());
    DecodeError::new("snapshot's last bytes", at, FieldFault::Expected("the mark that ends a complete file"))
}

/// The part of a snapshot after the body. See [`Snapshot`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotEnd {
    /// The tree's digest.
    pub digest: Option<SnapshotDigest>,
    /// The last zxid when the file was complete.
    pub last_zxid: Option<Zxid>,
}

/// Decodes the part after the body and checks the seals. `reader` reads `file`, and `before` is the checksum of all
/// bytes before it.
fn read_end(before: Adler32, file: &Bytes, reader: &mut Reader) -> Result<SnapshotEnd, DecodeError> {
    check_seal(before, file, reader)?;

    let digest = match reader.remaining() {
        // The digest may be missing, also before a last zxid. Only the number of bytes shows that.
        0 | LAST_ZXID_SIZE => None,
        _ => {
            let digest = read_digest(reader)?;
            check_seal(before, file, reader)?;
            digest
        }
    };

    let last_zxid = match reader.remaining() {
        0 => None,
        _ => {
            let zxid = reader.zxid("snapshot's last zxid")?;
            check_seal(before, file, reader)?;
            Some(zxid)
        }
    };

    // A script with `>>` appends each backup to the earlier ones. The oldest must not pass for the whole file.
    let at = file.len() - reader.remaining();
    if file[at..].starts_with(&MAGIC.to_be_bytes()) {
        return Err(DecodeError::new("a second snapshot", at, FieldFault::Expected("one snapshot in each file")));
    }
    Ok(SnapshotEnd { digest, last_zxid })
}

fn check_header(reader: &mut Reader) -> Result<(), DecodeError> {
    if reader.int("snapshot's magic")? != MAGIC {
        return Err(DecodeError::new("snapshot's magic", 0, FieldFault::Expected("\"ZKSN\"")));
    }
    let version = reader.int("snapshot's version")?;
    if version != VERSION {
        return Err(DecodeError::new("snapshot's version", INT_SIZE, FieldFault::Unknown(i64::from(version))));
    }
    reader.long("snapshot's dbid")?;
    Ok(())
}

/// Versions before 2 wrote the digest as hexadecimal text. It is ignored.
fn read_digest(reader: &mut Reader) -> Result<Option<SnapshotDigest>, DecodeError> {
    let zxid = reader.zxid("digest's zxid")?;
    let version = reader.int("digest's version")?;
    if version < 2 {
        reader.opt_ustring("digest")?;
        return Ok(None);
    }
    Ok(Some(SnapshotDigest { zxid, version, tree: reader.long("digest")? }))
}

/// Decodes a seal and compares it with the bytes before it.
fn check_seal(before: Adler32, file: &Bytes, reader: &mut Reader) -> Result<(), DecodeError> {
    let at = reader.position();
    let stored = reader.long("seal")?;
    let mut sum = before;
    sum.update(file.get(..at).unwrap_or_default());
    let computed = sum.value();
    if stored != i64::from(computed) {
        return Err(DecodeError::new("seal", at, FieldFault::Checksum { stored, computed }));
    }

    if reader.ustring("end marker")? != MARK {
        return Err(DecodeError::new("end marker", at + LONG_SIZE, FieldFault::Expected("\"/\"")));
    }
    Ok(())
}
