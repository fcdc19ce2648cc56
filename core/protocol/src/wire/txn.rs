//! Transactions, as in PROPOSAL, INFORM and the log. All three contain the same bytes: [`TxnHeader`], body and optional
//! [`TxnDigest`].

use crate::id::{SessionId, Zxid};
use crate::wire::jute::{BOOL_SIZE, DecodeError, FieldFault, INT_SIZE, LONG_SIZE, Put, Reader};
use crate::wire::op::OpCode;
use crate::wire::record::Acl;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::{Buf as _, BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

/// The header of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TxnHeader {
    /// The session of the client, or 0.
    pub session: SessionId,
    /// The client's number of the request.
    pub cxid: i32,
    /// Its position in the order of transactions.
    pub zxid: Zxid,
    /// The leader's wall clock, milliseconds since 1970.
    pub time_ms: i64,
}

/// The digest that the data tree should have after a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TxnDigest {
    /// The version. Only 2 is written.
    pub version: i32,
    /// The sum over all nodes.
    pub tree: i64,
}

/// A transaction's body. The number at each variant is its type in the header, which is the request's opcode, or -1 for
/// an error.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TxnBody {
    /// 1 (create) or 15 (create2). The bodies are equal, but the replies differ.
    Create {
        /// Whether it is a create2 (type 15), whose reply also has the Stat.
        v2: bool,
        /// The full path, including the sequence number.
        path: String,
        /// `None` is null, not empty.
        data: Option<Bytes>,
        /// The ACL.
        acl: Vec<Acl>,
        /// Whether the znode is ephemeral. It then belongs to the session in the header.
        ephemeral: bool,
        /// The parent's stored cversion after the transaction. In old records -1, which means one more than the current
        /// value.
        parent_cversion: i32,
    },
    /// 19
    CreateContainer {
        /// Full path.
        path: String,
        /// Data.
        data: Option<Bytes>,
        /// The ACL.
        acl: Vec<Acl>,
        /// As in `Create`.
        parent_cversion: i32,
    },
    /// 21
    CreateTtl {
        /// Full path.
        path: String,
        /// Data.
        data: Option<Bytes>,
        /// The ACL.
        acl: Vec<Acl>,
        /// As in `Create`.
        parent_cversion: i32,
        /// Milliseconds.
        ttl_ms: i64,
    },
    /// 2 (delete), 20 (deleteContainer).
    Delete {
        /// Whether it is a deleteContainer (type 20), with which the leader removes an unused container or TTL node.
        container: bool,
        /// Full path.
        path: String,
    },
    /// 5 (setData), 16 (reconfig).
    SetData {
        /// Whether it is a reconfig (type 16). The data is then the new configuration.
        reconfig: bool,
        /// Full path.
        path: String,
        /// New data.
        data: Option<Bytes>,
        /// New version.
        version: i32,
    },
    /// 7
    SetAcl {
        /// Full path.
        path: String,
        /// The new ACL.
        acl: Vec<Acl>,
        /// New aversion.
        version: i32,
    },
    /// 13, inside a multi.
    Check {
        /// Full path.
        path: String,
        /// The znode's version plus one, as Apache's server logs it. Applying a check ignores it.
        version: i32,
    },
    /// -10
    CreateSession {
        /// The granted timeout.
        timeout_ms: i32,
    },
    /// -11 (closeSession).
    CloseSession {
        /// The session's ephemeral znodes, or only some of them if all would not fit into a transaction. `None` if the
        /// transaction has no body, as with older versions of Apache's server or if that feature is disabled. Applying
        /// the transaction deletes all of them in any case.
        paths: Option<Vec<String>>,
    },
    /// -1: a rejected request, which keeps its place in the order.
    Error {
        /// The error code.
        code: i32,
    },
    /// 14. If any operation is an `Error`, none is applied.
    Multi {
        /// The operations in order.
        txns: Vec<TxnBody>,
    },
}

/// A decoded transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Txn {
    /// The header.
    pub header: TxnHeader,
    /// The body.
    pub body: TxnBody,
    /// The digest after it, if any.
    pub digest: Option<TxnDigest>,
}

/// The type of an error transaction.
const ERROR: i32 = -1;

/// The encoded size of a [`TxnDigest`] in bytes.
const DIGEST_SIZE: usize = 12;

/// The size in bytes of the type and the length before each operation of a multi.
const MEMBER_HEAD_SIZE: usize = 2 * INT_SIZE;

/// The largest size of a transaction without its body, in bytes.
pub const FRAME_SIZE: usize = TxnHeader::SIZE + DIGEST_SIZE;

impl TxnHeader {
    /// The encoded size of a header with the type, in bytes.
    pub const SIZE: usize = 32;

    /// Appends the encoded header with the type of the body that follows.
    pub fn encode(&self, type_code: i32, out: &mut impl BufMut) {
        out.put_i64(self.session.0);
        out.put_i32(self.cxid);
        out.put_i64(self.zxid.0);
        out.put_i64(self.time_ms);
        out.put_i32(type_code);
    }

    /// Decodes a header and the type of the body that follows.
    ///
    /// # Errors
    /// If there are fewer than 32 bytes.
    pub fn decode(reader: &mut Reader) -> Result<(TxnHeader, i32), DecodeError> {
        let header = TxnHeader {
            session: reader.session("clientId")?,
            cxid: reader.int("cxid")?,
            zxid: reader.zxid("zxid")?,
            time_ms: reader.long("time")?,
        };
        Ok((header, reader.int("type")?))
    }

    /// Decodes the header and type of a transaction without its body.
    ///
    /// # Errors
    /// See [`TxnHeader::decode`].
    pub fn peek(entry: &Bytes) -> Result<(TxnHeader, i32), DecodeError> {
        let Some(mut head) = entry.get(..TxnHeader::SIZE) else {
            return TxnHeader::decode(&mut Reader::new(entry.clone()));
        };
        // A `Reader` needs a clone of `entry`. That changes a reference count which other threads use too, and is
        // slower.
        let header = TxnHeader {
            session: SessionId(head.get_i64()),
            cxid: head.get_i32(),
            zxid: Zxid(head.get_i64()),
            time_ms: head.get_i64(),
        };
        Ok((header, head.get_i32()))
    }
}

impl TxnDigest {
    fn encode(&self, out: &mut impl BufMut) {
        out.put_i32(self.version);
        out.put_i64(self.tree);
    }

    fn decode(reader: &mut Reader) -> Result<TxnDigest, DecodeError> {
        Ok(TxnDigest { version: reader.int("digest version")?, tree: reader.long("tree digest")? })
    }
}

impl TxnBody {
    /// Whether the transaction writes a znode. A closeSession doesn't count: it only deletes znodes that other
    /// transactions have written.
    pub fn writes_znodes(&self) -> bool {
        match self {
            TxnBody::Create { .. }
            | TxnBody::CreateContainer { .. }
            | TxnBody::CreateTtl { .. }
            | TxnBody::Delete { .. }
            | TxnBody::SetData { .. }
            | TxnBody::SetAcl { .. } => true,
            TxnBody::Multi { txns } => txns.iter().any(TxnBody::writes_znodes),
            TxnBody::Check { .. }
            | TxnBody::CreateSession { .. }
            | TxnBody::CloseSession { .. }
            | TxnBody::Error { .. } => false,
        }
    }

    /// Whether [`TxnBody::decode`] accepts this type.
    pub const fn is_known(type_code: i32) -> bool {
        matches!(type_code, -11..=-10 | -1 | 1 | 2 | 5 | 7 | 13..=16 | 19..=21)
    }

    /// The type in the header, or before an operation of a multi.
    pub const fn type_code(&self) -> i32 {
        match self {
            TxnBody::Create { v2: false, .. } => OpCode::Create.code(),
            TxnBody::Create { v2: true, .. } => OpCode::Create2.code(),
            TxnBody::CreateContainer { .. } => OpCode::CreateContainer.code(),
            TxnBody::CreateTtl { .. } => OpCode::CreateTtl.code(),
            TxnBody::Delete { container: false, .. } => OpCode::Delete.code(),
            TxnBody::Delete { container: true, .. } => OpCode::DeleteContainer.code(),
            TxnBody::SetData { reconfig: false, .. } => OpCode::SetData.code(),
            TxnBody::SetData { reconfig: true, .. } => OpCode::Reconfig.code(),
            TxnBody::SetAcl { .. } => OpCode::SetAcl.code(),
            TxnBody::Check { .. } => OpCode::Check.code(),
            TxnBody::CreateSession { .. } => OpCode::CreateSession.code(),
            TxnBody::CloseSession { .. } => OpCode::CloseSession.code(),
            TxnBody::Error { .. } => ERROR,
            TxnBody::Multi { .. } => OpCode::Multi.code(),
        }
    }

    /// Appends the encoded body without its type.
    pub fn encode(&self, out: &mut BytesMut) {
        match self {
            TxnBody::Create { v2: _, path, data, acl, ephemeral, parent_cversion } => {
                put_node(path, data, acl, out);
                out.put_bool(*ephemeral);
                out.put_i32(*parent_cversion);
            }
            TxnBody::CreateContainer { path, data, acl, parent_cversion } => {
                put_node(path, data, acl, out);
                out.put_i32(*parent_cversion);
            }
            TxnBody::CreateTtl { path, data, acl, parent_cversion, ttl_ms } => {
                put_node(path, data, acl, out);
                out.put_i32(*parent_cversion);
                out.put_i64(*ttl_ms);
            }
            TxnBody::Delete { container: _, path } => out.put_ustring(path),
            TxnBody::SetData { reconfig: _, path, data, version } => {
                out.put_ustring(path);
                out.put_buffer(data.as_deref());
                out.put_i32(*version);
            }
            TxnBody::SetAcl { path, acl, version } => {
                out.put_ustring(path);
                Acl::encode_list(acl, out);
                out.put_i32(*version);
            }
            TxnBody::Check { path, version } => {
                out.put_ustring(path);
                out.put_i32(*version);
            }
            TxnBody::CreateSession { timeout_ms } => out.put_i32(*timeout_ms),
            TxnBody::CloseSession { paths: None } => {}
            TxnBody::CloseSession { paths: Some(paths) } => out.put_ustrings(paths),
            TxnBody::Error { code } => out.put_i32(*code),
            TxnBody::Multi { txns } => out.put_vector(txns, |out, txn| txn.encode_member(out)),
        }
    }

    /// Appends an operation of a multi: its type, its length and its body.
    fn encode_member(&self, out: &mut BytesMut) {
        out.put_i32(self.type_code());
        let start = out.len();
        out.put_i32(0);
        self.encode(out);

        let size = out.len() - start - INT_SIZE;
        let Ok(length) = i32::try_from(size) else { panic!("a transaction of {size} bytes") };
        out[start..start + INT_SIZE].copy_from_slice(&length.to_be_bytes());
    }

    /// The size of the encoded body in bytes.
    pub fn encoded_len(&self) -> usize {
        match self {
            TxnBody::Create { path, data, acl, .. } => node_len(path, data, acl) + BOOL_SIZE + INT_SIZE,
            TxnBody::CreateContainer { path, data, acl, .. } => node_len(path, data, acl) + INT_SIZE,
            TxnBody::CreateTtl { path, data, acl, .. } => node_len(path, data, acl) + INT_SIZE + LONG_SIZE,
            TxnBody::Delete { path, .. } => string_len(path),
            TxnBody::SetData { path, data, .. } => string_len(path) + buffer_len(data) + INT_SIZE,
            TxnBody::SetAcl { path, acl, .. } => string_len(path) + acl_len(acl) + INT_SIZE,
            TxnBody::Check { path, .. } => string_len(path) + INT_SIZE,
            TxnBody::CreateSession { .. } | TxnBody::Error { .. } => INT_SIZE,
            TxnBody::CloseSession { paths: None } => 0,
            TxnBody::CloseSession { paths: Some(paths) } => {
                INT_SIZE + paths.iter().map(|path| string_len(path)).sum::<usize>()
            }
            TxnBody::Multi { txns } => {
                INT_SIZE + txns.iter().map(|txn| MEMBER_HEAD_SIZE + txn.encoded_len()).sum::<usize>()
            }
        }
    }

    /// Decodes a body of type `type_code`. Bytes after it remain in `reader`.
    ///
    /// Two kinds of bodies can be incomplete: a create of ZooKeeper 3.3 has no parentCVersion (-1 is used then), and a
    /// closeSession may have no body. This can only be recognised by the end of the data, so `reader` must end with
    /// this transaction.
    ///
    /// An operation of a multi that has the type of an error, but a longer body, is decoded as error 0.
    ///
    /// # Errors
    /// If the type is unknown or the body is not valid.
    pub fn decode(type_code: i32, reader: &mut Reader) -> Result<TxnBody, DecodeError> {
        if type_code == OpCode::Multi.code() {
            return Ok(TxnBody::Multi { txns: reader.vector(MEMBER_HEAD_SIZE, "multi", TxnBody::decode_member)? });
        }
        TxnBody::decode_single(type_code, reader)
    }

    /// Decodes an operation of a multi, with its type and its length.
    fn decode_member(reader: &mut Reader) -> Result<TxnBody, DecodeError> {
        let type_code = reader.int("member type")?;
        let at = reader.position();
        let data = reader.buffer("member")?.ok_or(DecodeError::new("member", at, FieldFault::Null))?;

        let mut member = Reader::new(data);
        let body = TxnBody::decode_single(type_code, &mut member)?;
        // When Apache's server applies a failed multi, it changes the types of the operations before the failed one to
        // errors, but keeps their bodies. It does this in the transaction itself, so the result is sent in later DIFFs,
        // and logged if the quorum was faster than its own disk. Clients get error 0 for each of these operations.
        if type_code == ERROR && member.remaining() > 0 {
            return Ok(TxnBody::Error { code: 0 });
        }
        member.finish("member")?;
        Ok(body)
    }

    /// Decodes a body of any type except multi.
    fn decode_single(type_code: i32, reader: &mut Reader) -> Result<TxnBody, DecodeError> {
        if type_code == ERROR {
            return Ok(TxnBody::Error { code: reader.int("error code")? });
        }

        let unknown =
            DecodeError::new("transaction type", reader.position(), FieldFault::Unknown(i64::from(type_code)));
        let Some(op) = OpCode::from_code(type_code) else { return Err(unknown) };
        Ok(match op {
            OpCode::Create | OpCode::Create2 => {
                let NodeFields { path, data, acl } = NodeFields::decode(reader)?;
                TxnBody::Create {
                    v2: op == OpCode::Create2,
                    path,
                    data,
                    acl,
                    ephemeral: reader.boolean("ephemeral")?,
                    parent_cversion: if reader.remaining() == 0 { -1 } else { reader.int("parentCVersion")? },
                }
            }
            OpCode::CreateContainer => {
                let NodeFields { path, data, acl } = NodeFields::decode(reader)?;
                TxnBody::CreateContainer { path, data, acl, parent_cversion: reader.int("parentCVersion")? }
            }
            OpCode::CreateTtl => {
                let NodeFields { path, data, acl } = NodeFields::decode(reader)?;
                let parent_cversion = reader.int("parentCVersion")?;
                TxnBody::CreateTtl { path, data, acl, parent_cversion, ttl_ms: reader.long("ttl")? }
            }
            OpCode::Delete | OpCode::DeleteContainer => {
                TxnBody::Delete { container: op == OpCode::DeleteContainer, path: reader.ustring("path")? }
            }
            OpCode::SetData | OpCode::Reconfig => TxnBody::SetData {
                reconfig: op == OpCode::Reconfig,
                path: reader.ustring("path")?,
                data: reader.buffer("data")?,
                version: reader.int("version")?,
            },
            OpCode::SetAcl => TxnBody::SetAcl {
                path: reader.ustring("path")?,
                acl: Acl::decode_list(reader)?,
                version: reader.int("version")?,
            },
            OpCode::Check => TxnBody::Check { path: reader.ustring("path")?, version: reader.int("version")? },
            OpCode::CreateSession => TxnBody::CreateSession { timeout_ms: reader.int("timeOut")? },
            OpCode::CloseSession => TxnBody::CloseSession {
                paths: if close_session_has_paths(reader)? { Some(reader.ustrings("paths2Delete")?) } else { None },
            },
            _ => return Err(unknown),
        })
    }
}

fn string_len(text: &str) -> usize {
    INT_SIZE + text.len()
}

fn buffer_len(data: &Option<Bytes>) -> usize {
    INT_SIZE + data.as_ref().map_or(0, Bytes::len)
}

fn acl_len(list: &[Acl]) -> usize {
    INT_SIZE + list.iter().map(|acl| Acl::MIN_SIZE + acl.id.scheme.len() + acl.id.id.len()).sum::<usize>()
}

fn node_len(path: &str, data: &Option<Bytes>, acl: &[Acl]) -> usize {
    string_len(path) + buffer_len(data) + acl_len(acl)
}

fn put_node(path: &str, data: &Option<Bytes>, acl: &[Acl], out: &mut BytesMut) {
    out.put_ustring(path);
    out.put_buffer(data.as_deref());
    Acl::encode_list(acl, out);
}

/// The first fields of every kind of create.
struct NodeFields {
    path: String,
    data: Option<Bytes>,
    acl: Vec<Acl>,
}

impl NodeFields {
    fn decode(reader: &mut Reader) -> Result<NodeFields, DecodeError> {
        Ok(NodeFields { path: reader.ustring("path")?, data: reader.buffer("data")?, acl: Acl::decode_list(reader)? })
    }
}

/// Whether the bytes after the header of a closeSession begin with a list of paths. Exactly 12 bytes could be a list or
/// a digest. A digest begins with its version, 2. A list of 12 bytes that begins with the count 2 would have two empty
/// paths, which never happens.
fn close_session_has_paths(reader: &Reader) -> Result<bool, DecodeError> {
    match reader.remaining() {
        0 => Ok(false),
        DIGEST_SIZE => Ok(reader.clone().int("paths2Delete")? != 2),
        _ => Ok(true),
    }
}

impl Txn {
    /// The encoded transaction, as in PROPOSAL, INFORM and the log.
    pub fn encode(&self) -> Bytes {
        // Allocate the exact size. The transaction stays in memory for a while, and growing the buffer would copy the
        // data.
        let mut out = BytesMut::with_capacity(self.most_bytes());
        self.put(&mut out);
        out.freeze()
    }

    /// An upper bound of the encoded size.
    pub(crate) fn most_bytes(&self) -> usize {
        FRAME_SIZE + self.body.encoded_len()
    }

    /// Appends the encoded transaction.
    pub(crate) fn put(&self, out: &mut BytesMut) {
        self.header.encode(self.body.type_code(), out);
        self.body.encode(out);
        if let Some(digest) = &self.digest {
            digest.encode(out);
        }
    }

    /// Decodes a transaction. Data are slices of `entry`.
    ///
    /// # Errors
    /// If the bytes are not a transaction of a known type, or are followed by something other than a digest.
    pub fn decode(entry: Bytes) -> Result<Txn, DecodeError> {
        let mut reader = Reader::new(entry);
        let (header, type_code) = TxnHeader::decode(&mut reader)?;
        let body = TxnBody::decode(type_code, &mut reader)?;
        let digest = if reader.remaining() == 0 { None } else { Some(TxnDigest::decode(&mut reader)?) };
        reader.finish("transaction")?;
        Ok(Txn { header, body, digest })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::Epoch;
    use alloc::vec;

    /// A failed multi that Apache's leader has applied, as it sends it in a DIFF.
    #[test]
    fn multi_operations_with_changed_types_are_decoded() {
        let header = TxnHeader { session: SessionId(7), cxid: 1, zxid: Zxid::new(Epoch(1), 11), time_ms: 9 };
        let digest = Some(TxnDigest { version: 2, tree: 5 });
        let members = [
            TxnBody::Create {
                v2: false,
                path: "/never".into(),
                data: Some(Bytes::from_static(b"x")),
                acl: vec![],
                ephemeral: false,
                parent_cversion: 1,
            },
            TxnBody::SetData { reconfig: false, path: "/a".into(), data: None, version: 3 },
            TxnBody::Delete { container: false, path: "/a".into() },
            TxnBody::Error { code: -103 },
            TxnBody::Error { code: -2 },
        ];
        let logged = Txn { header, body: TxnBody::Multi { txns: members.to_vec() }, digest }.encode();
        assert_eq!(Txn::decode(logged.clone()).unwrap().body, TxnBody::Multi { txns: members.to_vec() });

        let mut marked = logged.to_vec();
        let mut at = TxnHeader::SIZE + 4;
        for member in &members {
            marked[at..at + 4].copy_from_slice(&ERROR.to_be_bytes());
            at += 8 + member.encoded_len();
        }
        let txns = [0, 0, 0, -103, -2].map(|code| TxnBody::Error { code }).to_vec();
        assert_eq!(Txn::decode(marked.into()), Ok(Txn { header, body: TxnBody::Multi { txns }, digest }));
    }
}
