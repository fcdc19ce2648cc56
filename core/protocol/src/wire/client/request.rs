//! Requests of clients.

use super::event::{AddWatchMode, WatchType};
use crate::id::Zxid;
use crate::wire::jute::{BOOL_SIZE, DecodeError, FieldFault, INT_SIZE, Put, Reader};
use crate::wire::op::OpCode;
use crate::wire::record::Acl;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::{BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

/// The body of a request, decoded by its opcode. Each variant gives Apache's name of the operation and its opcode. A
/// version of -1 matches any version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    /// create 1, create2 15, createContainer 19 (by `op`).
    Create { op: OpCode, path: String, data: Option<Bytes>, acl: Vec<Acl>, flags: i32 },
    /// createTTL 21.
    CreateTtl { path: String, data: Option<Bytes>, acl: Vec<Acl>, flags: i32, ttl_ms: i64 },
    /// delete 2.
    Delete { path: String, version: i32 },
    /// exists 3.
    Exists { path: String, watch: bool },
    /// getData 4.
    GetData { path: String, watch: bool },
    /// setData 5.
    SetData { path: String, data: Option<Bytes>, version: i32 },
    /// getACL 6.
    GetAcl { path: String },
    /// setACL 7.
    SetAcl { path: String, acl: Vec<Acl>, version: i32 },
    /// getChildren 8.
    GetChildren { path: String, watch: bool },
    /// sync 9.
    Sync { path: String },
    /// ping 11.
    Ping,
    /// getChildren2 12.
    GetChildren2 { path: String, watch: bool },
    /// check 13 (inside a multi).
    Check { path: String, version: i32 },
    /// multi 14. Only creates, deletes, setDatas and checks are allowed.
    Multi { ops: Vec<Request> },
    /// auth 100.
    Auth { scheme: String, auth: Option<Bytes> },
    /// setWatches 101.
    SetWatches { relative: Zxid, data: Vec<String>, exist: Vec<String>, child: Vec<String> },
    /// sasl 102: a step of the exchange.
    Sasl { token: Option<Bytes> },
    /// reconfig 16: servers that join and leave, or a complete new list. `config` is the version of the current
    /// configuration, or -1 for any.
    Reconfig { joining: Option<String>, leaving: Option<String>, members: Option<String>, config: i64 },
    /// checkWatches 17: whether this connection has the watch.
    CheckWatches { path: String, kind: WatchType },
    /// removeWatches 18.
    RemoveWatches { path: String, kind: WatchType },
    /// multiRead 22. Only getData and getChildren are allowed, and their watch flags are ignored.
    MultiRead { ops: Vec<Request> },
    /// getEphemerals 103: the session's ephemeral znodes whose paths start with a prefix. It is compared as text, so
    /// `/a` matches `/ab`. Null, blank or `/` matches all.
    GetEphemerals { prefix: Option<String> },
    /// getAllChildrenNumber 104: the number of znodes below this one.
    GetAllChildrenNumber { path: String },
    /// setWatches2 105: like setWatches, but also with persistent watches.
    SetWatches2(Box<WatchLists>),
    /// addWatch 106.
    AddWatch { path: String, mode: AddWatchMode },
    /// whoAmI 107.
    WhoAmI,
    /// closeSession -11.
    CloseSession,
}

/// The header before each operation or result of a multi, and after the last one.
#[derive(Clone, Copy)]
pub(super) struct MultiHeader {
    /// The opcode of the operation that follows. -1 for an error result, and at the end.
    pub type_code: i32,
    /// True only in the last header, which no operation follows.
    pub done: bool,
    /// In a reply, the operation's error code or 0. -1 in a request, and at the end.
    pub err: i32,
}

impl MultiHeader {
    /// The encoded size in bytes.
    pub const SIZE: usize = INT_SIZE + BOOL_SIZE + INT_SIZE;

    /// The end of a multi.
    pub const END: MultiHeader = MultiHeader { type_code: -1, done: true, err: -1 };

    pub fn encode(self, out: &mut BytesMut) {
        out.put_i32(self.type_code);
        out.put_bool(self.done);
        out.put_i32(self.err);
    }
}

/// All watches of a reconnecting client, as in setWatches2.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchLists {
    /// The last zxid the client has seen.
    pub relative: Zxid,
    /// Paths with one-shot watches on data.
    pub data: Vec<String>,
    /// Paths with one-shot watches on the creation of a znode.
    pub exist: Vec<String>,
    /// Paths with one-shot watches on children.
    pub child: Vec<String>,
    /// Paths with persistent watches.
    pub persistent: Vec<String>,
    /// Paths with persistent recursive watches.
    pub recursive: Vec<String>,
}

impl Request {
    /// The opcode.
    pub const fn op(&self) -> OpCode {
        match self {
            Request::Create { op, .. } => *op,
            Request::CreateTtl { .. } => OpCode::CreateTtl,
            Request::Delete { .. } => OpCode::Delete,
            Request::Exists { .. } => OpCode::Exists,
            Request::GetData { .. } => OpCode::GetData,
            Request::SetData { .. } => OpCode::SetData,
            Request::GetAcl { .. } => OpCode::GetAcl,
            Request::SetAcl { .. } => OpCode::SetAcl,
            Request::GetChildren { .. } => OpCode::GetChildren,
            Request::Sync { .. } => OpCode::Sync,
            Request::Ping => OpCode::Ping,
            Request::GetChildren2 { .. } => OpCode::GetChildren2,
            Request::Check { .. } => OpCode::Check,
            Request::Multi { .. } => OpCode::Multi,
            Request::Auth { .. } => OpCode::Auth,
            Request::SetWatches { .. } => OpCode::SetWatches,
            Request::Sasl { .. } => OpCode::Sasl,
            Request::Reconfig { .. } => OpCode::Reconfig,
            Request::CheckWatches { .. } => OpCode::CheckWatches,
            Request::RemoveWatches { .. } => OpCode::RemoveWatches,
            Request::MultiRead { .. } => OpCode::MultiRead,
            Request::GetEphemerals { .. } => OpCode::GetEphemerals,
            Request::GetAllChildrenNumber { .. } => OpCode::GetAllChildrenNumber,
            Request::SetWatches2(_) => OpCode::SetWatches2,
            Request::AddWatch { .. } => OpCode::AddWatch,
            Request::WhoAmI => OpCode::WhoAmI,
            Request::CloseSession => OpCode::CloseSession,
        }
    }

    /// Appends the encoded body, without a header.
    pub fn encode(&self, out: &mut BytesMut) {
        match self {
            Request::Create { op: _, path, data, acl, flags } => put_create(path, data, acl, *flags, out),
            Request::CreateTtl { path, data, acl, flags, ttl_ms } => {
                put_create(path, data, acl, *flags, out);
                out.put_i64(*ttl_ms);
            }
            Request::Delete { path, version } | Request::Check { path, version } => {
                out.put_ustring(path);
                out.put_i32(*version);
            }
            Request::Exists { path, watch }
            | Request::GetData { path, watch }
            | Request::GetChildren { path, watch }
            | Request::GetChildren2 { path, watch } => {
                out.put_ustring(path);
                out.put_bool(*watch);
            }
            Request::SetData { path, data, version } => {
                out.put_ustring(path);
                out.put_buffer(data.as_deref());
                out.put_i32(*version);
            }
            Request::GetAcl { path } | Request::Sync { path } | Request::GetAllChildrenNumber { path } => {
                out.put_ustring(path);
            }
            Request::SetAcl { path, acl, version } => {
                out.put_ustring(path);
                Acl::encode_list(acl, out);
                out.put_i32(*version);
            }
            Request::Ping | Request::WhoAmI | Request::CloseSession => {}
            Request::Multi { ops } | Request::MultiRead { ops } => {
                for op in ops {
                    MultiHeader { type_code: op.op().code(), done: false, err: -1 }.encode(out);
                    op.encode(out);
                }
                MultiHeader::END.encode(out);
            }
            Request::Auth { scheme, auth } => {
                // The auth type, which servers ignore.
                out.put_i32(0);
                out.put_ustring(scheme);
                out.put_buffer(auth.as_deref());
            }
            Request::SetWatches { relative, data, exist, child } => {
                out.put_i64(relative.0);
                out.put_ustrings(data);
                out.put_ustrings(exist);
                out.put_ustrings(child);
            }
            Request::SetWatches2(lists) => {
                let WatchLists { relative, data, exist, child, persistent, recursive } = &**lists;
                out.put_i64(relative.0);
                for paths in [data, exist, child, persistent, recursive] {
                    out.put_ustrings(paths);
                }
            }
            Request::Sasl { token } => out.put_buffer(token.as_deref()),
            Request::Reconfig { joining, leaving, members, config } => {
                for list in [joining, leaving, members] {
                    out.put_opt_ustring(list.as_deref());
                }
                out.put_i64(*config);
            }
            Request::CheckWatches { path, kind } | Request::RemoveWatches { path, kind } => {
                out.put_ustring(path);
                out.put_i32(kind.code());
            }
            Request::GetEphemerals { prefix } => out.put_opt_ustring(prefix.as_deref()),
            Request::AddWatch { path, mode } => {
                out.put_ustring(path);
                out.put_i32(mode.code());
            }
        }
    }

    /// Decodes the body of a request with the opcode `op`. As in Apache's server, additional bytes are ignored. Flags,
    /// paths and versions are not checked here.
    ///
    /// # Errors
    /// If the body is not valid or has a null path that Apache's server can't process:
    /// the answer is `ZkError::MarshallingError`. [`FieldFault::Unknown`] if
    /// the opcode has no [`Request`]: the answer is `ZkError::Unimplemented`.
    pub fn decode(op: OpCode, body: Bytes) -> Result<Request, DecodeError> {
        Request::read(op, &mut Reader::new(body))
    }

    fn read(op: OpCode, reader: &mut Reader) -> Result<Request, DecodeError> {
        Ok(match op {
            OpCode::Create | OpCode::Create2 | OpCode::CreateContainer => {
                let CreateFields { path, data, acl, flags } = CreateFields::decode(reader)?;
                Request::Create { op, path, data, acl, flags }
            }
            OpCode::CreateTtl => {
                let CreateFields { path, data, acl, flags } = CreateFields::decode(reader)?;
                Request::CreateTtl { path, data, acl, flags, ttl_ms: reader.long("ttl")? }
            }
            OpCode::Delete => Request::Delete { path: reader.ustring("path")?, version: reader.int("version")? },
            OpCode::Exists => Request::Exists { path: reader.ustring("path")?, watch: reader.boolean("watch")? },
            OpCode::GetData => Request::GetData { path: reader.ustring("path")?, watch: reader.boolean("watch")? },
            OpCode::SetData => Request::SetData {
                path: reader.ustring_or_empty("path")?,
                data: reader.buffer("data")?,
                version: reader.int("version")?,
            },
            OpCode::GetAcl => Request::GetAcl { path: reader.ustring("path")? },
            OpCode::SetAcl => Request::SetAcl {
                path: reader.ustring_or_empty("path")?,
                acl: Acl::decode_list(reader)?,
                version: reader.int("version")?,
            },
            OpCode::GetChildren => {
                Request::GetChildren { path: reader.ustring("path")?, watch: reader.boolean("watch")? }
            }
            OpCode::Sync => Request::Sync { path: reader.ustring_or_empty("path")? },
            OpCode::Ping => Request::Ping,
            OpCode::GetChildren2 => {
                Request::GetChildren2 { path: reader.ustring("path")?, watch: reader.boolean("watch")? }
            }
            OpCode::Check => Request::Check { path: reader.ustring_or_empty("path")?, version: reader.int("version")? },
            OpCode::Multi => Request::Multi { ops: members(reader, may_be_in_multi, "a write")? },
            OpCode::MultiRead => Request::MultiRead { ops: members(reader, may_be_in_multi_read, "a read")? },
            OpCode::Auth => {
                reader.int("auth type")?;
                Request::Auth { scheme: reader.ustring_or_empty("scheme")?, auth: reader.buffer("auth")? }
            }
            OpCode::SetWatches => Request::SetWatches {
                relative: reader.zxid("relativeZxid")?,
                data: reader.ustrings("dataWatches")?,
                exist: reader.ustrings("existWatches")?,
                child: reader.ustrings("childWatches")?,
            },
            OpCode::SetWatches2 => Request::SetWatches2(Box::new(WatchLists {
                relative: reader.zxid("relativeZxid")?,
                data: reader.ustrings("dataWatches")?,
                exist: reader.ustrings("existWatches")?,
                child: reader.ustrings("childWatches")?,
                persistent: reader.ustrings("persistentWatches")?,
                recursive: reader.ustrings("persistentRecursiveWatches")?,
            })),
            OpCode::Sasl => Request::Sasl { token: reader.buffer("token")? },
            OpCode::Reconfig => Request::Reconfig {
                joining: reader.opt_ustring("joiningServers")?,
                leaving: reader.opt_ustring("leavingServers")?,
                members: reader.opt_ustring("newMembers")?,
                config: reader.long("curConfigId")?,
            },
            OpCode::CheckWatches => {
                Request::CheckWatches { path: reader.ustring("path")?, kind: WatchType::read(reader)? }
            }
            OpCode::RemoveWatches => {
                Request::RemoveWatches { path: reader.ustring("path")?, kind: WatchType::read(reader)? }
            }
            OpCode::GetEphemerals => Request::GetEphemerals { prefix: reader.opt_ustring("prefixPath")? },
            OpCode::GetAllChildrenNumber => Request::GetAllChildrenNumber { path: reader.ustring("path")? },
            OpCode::AddWatch => Request::AddWatch { path: reader.ustring("path")?, mode: AddWatchMode::read(reader)? },
            OpCode::WhoAmI => Request::WhoAmI,
            OpCode::CloseSession => Request::CloseSession,
            // Only servers create these.
            OpCode::DeleteContainer | OpCode::CreateSession => return Err(unknown_op(op, reader)),
        })
    }
}

/// Decodes the operations of a multi or multiRead. `allowed` decides which opcodes are valid, and `what` names those in
/// the error.
fn members(reader: &mut Reader, allowed: fn(OpCode) -> bool, what: &'static str) -> Result<Vec<Request>, DecodeError> {
    let mut ops = Vec::new();
    while let Some((type_code, at)) = multi_member(reader)? {
        match OpCode::from_code(type_code) {
            Some(op) if allowed(op) => ops.push(Request::read(op, reader)?),
            _ => return Err(DecodeError::new("type of a multi operation", at, FieldFault::Expected(what))),
        }
    }
    Ok(ops)
}

pub(super) fn unknown_op(op: OpCode, reader: &Reader) -> DecodeError {
    DecodeError::new("opcode", reader.position(), FieldFault::Unknown(i64::from(op.code())))
}

fn may_be_in_multi(op: OpCode) -> bool {
    matches!(
        op,
        OpCode::Create
            | OpCode::Create2
            | OpCode::CreateContainer
            | OpCode::CreateTtl
            | OpCode::Delete
            | OpCode::SetData
            | OpCode::Check
    )
}

fn may_be_in_multi_read(op: OpCode) -> bool {
    matches!(op, OpCode::GetData | OpCode::GetChildren)
}

fn put_create(path: &str, data: &Option<Bytes>, acl: &[Acl], flags: i32, out: &mut BytesMut) {
    out.put_ustring(path);
    out.put_buffer(data.as_deref());
    Acl::encode_list(acl, out);
    out.put_i32(flags);
}

/// The fields that all kinds of create have.
struct CreateFields {
    path: String,
    data: Option<Bytes>,
    acl: Vec<Acl>,
    flags: i32,
}

impl CreateFields {
    fn decode(reader: &mut Reader) -> Result<CreateFields, DecodeError> {
        Ok(CreateFields {
            path: reader.ustring("path")?,
            data: reader.buffer("data")?,
            acl: Acl::decode_list(reader)?,
            flags: reader.int("flags")?,
        })
    }
}

/// The type and position of the next operation in a multi. `None` at the end.
pub(crate) fn multi_member(reader: &mut Reader) -> Result<Option<(i32, usize)>, DecodeError> {
    let at = reader.position();
    let type_code = reader.int("type of a multi operation")?;
    let done = reader.boolean("done flag of a multi operation")?;
    reader.int("error code of a multi operation")?;
    Ok(if done { None } else { Some((type_code, at)) })
}
