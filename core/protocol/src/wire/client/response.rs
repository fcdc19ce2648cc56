//! Replies of servers.

use super::request::{MultiHeader, multi_member, unknown_op};
use crate::wire::jute::{DecodeError, FieldFault, INT_SIZE, Put, Reader};
use crate::wire::op::OpCode;
use crate::wire::record::{Acl, Stat};
use alloc::string::String;
use alloc::vec::Vec;
use bytes::{BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

/// The type in the header of an [`OpResult::Error`].
const ERROR_TYPE: i32 = -1;

/// The body of a reply. Each variant lists the operations that it answers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Response {
    /// Only a header: delete, ping, auth, setWatches, checkWatches, removeWatches, closeSession.
    Empty,
    /// create, sync.
    Path(String),
    /// create2, createContainer, createTTL.
    PathStat(String, Stat),
    /// exists, setData.
    Stat(Stat),
    /// getData, and reconfig, which returns the new configuration.
    Data(Option<Bytes>, Stat),
    /// getACL.
    Acl(Vec<Acl>, Stat),
    /// getChildren, getEphemerals.
    Children(Vec<String>),
    /// getChildren2.
    Children2(Vec<String>, Stat),
    /// multi and multiRead: a result for each operation.
    Multi(Vec<OpResult>),
    /// getAllChildrenNumber.
    Number(i32),
    /// addWatch: its own error code, which is 0.
    Code(i32),
    /// whoAmI: all identities of the connection.
    Identities(Vec<AuthInfo>),
    /// sasl: the next token. Unlike other bodies, it also follows an error, as null.
    Token(Option<Bytes>),
}

/// An identity as whoAmI returns it. For `digest` only the name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuthInfo {
    /// `ip`, `digest`, `sasl`, `x509`, `super`.
    pub scheme: String,
    /// The user name.
    pub user: String,
}

/// The result of one operation in a multi or multiRead. "Header type" is the opcode in the header before the result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OpResult {
    /// Header type 1.
    Create(String),
    /// Header type 15.
    Create2(String, Stat),
    /// Header type 2.
    Delete,
    /// Header type 5.
    SetData(Stat),
    /// Header type 13.
    Check,
    /// Header type 8.
    Children(Vec<String>),
    /// Header type 4.
    Data(Option<Bytes>, Stat),
    /// Header type -1, with an error code. In a failed multi, all results are errors: the failed operation has its own
    /// code, those before it have 0, and those after it have -2.
    Error(i32),
}

impl Response {
    /// The length of the znode's data in the reply.
    pub fn data_len(&self) -> usize {
        match self {
            Response::Data(Some(data), _) => data.len(),
            _ => 0,
        }
    }

    /// Appends the encoded body, without a header.
    pub fn encode(&self, out: &mut BytesMut) {
        match self {
            Response::Empty => {}
            Response::Path(path) => out.put_ustring(path),
            Response::PathStat(path, stat) => {
                out.put_ustring(path);
                stat.encode(out);
            }
            Response::Stat(stat) => stat.encode(out),
            Response::Data(data, stat) => {
                out.put_buffer(data.as_deref());
                stat.encode(out);
            }
            Response::Acl(acl, stat) => {
                Acl::encode_list(acl, out);
                stat.encode(out);
            }
            Response::Children(names) => out.put_ustrings(names),
            Response::Number(number) | Response::Code(number) => out.put_i32(*number),
            Response::Identities(list) => out.put_vector(list, |out, info| info.encode(out)),
            Response::Token(token) => out.put_buffer(token.as_deref()),
            Response::Children2(names, stat) => {
                out.put_ustrings(names);
                stat.encode(out);
            }
            Response::Multi(results) => {
                for result in results {
                    result.encode(out);
                }
                MultiHeader::END.encode(out);
            }
        }
    }

    /// Decodes the body of a successful reply to a request with the opcode `op`.
    ///
    /// # Errors
    /// If the body is not valid, or the opcode has no [`Request`](super::Request).
    pub fn decode(op: OpCode, body: Bytes) -> Result<Response, DecodeError> {
        let mut reader = Reader::new(body);
        let response = match op {
            OpCode::Create | OpCode::Sync => Response::Path(reader.ustring("path")?),
            OpCode::Create2 | OpCode::CreateContainer | OpCode::CreateTtl => {
                Response::PathStat(reader.ustring("path")?, Stat::decode(&mut reader)?)
            }
            OpCode::Exists | OpCode::SetData | OpCode::SetAcl => Response::Stat(Stat::decode(&mut reader)?),
            OpCode::GetData | OpCode::Reconfig => Response::Data(reader.buffer("data")?, Stat::decode(&mut reader)?),
            OpCode::GetAcl => Response::Acl(Acl::decode_list(&mut reader)?, Stat::decode(&mut reader)?),
            OpCode::GetChildren | OpCode::GetEphemerals => Response::Children(reader.ustrings("children")?),
            OpCode::GetChildren2 => Response::Children2(reader.ustrings("children")?, Stat::decode(&mut reader)?),
            OpCode::Multi | OpCode::MultiRead => {
                let mut results = Vec::new();
                while let Some((type_code, at)) = multi_member(&mut reader)? {
                    results.push(OpResult::decode(type_code, at, &mut reader)?);
                }
                Response::Multi(results)
            }
            OpCode::Delete
            | OpCode::Check
            | OpCode::Ping
            | OpCode::Auth
            | OpCode::SetWatches
            | OpCode::SetWatches2
            | OpCode::CheckWatches
            | OpCode::RemoveWatches
            | OpCode::CloseSession => Response::Empty,
            OpCode::GetAllChildrenNumber => Response::Number(reader.int("totalNumber")?),
            OpCode::AddWatch => Response::Code(reader.int("err")?),
            OpCode::WhoAmI => {
                Response::Identities(reader.vector(AuthInfo::MIN_SIZE, "clientInfo", AuthInfo::decode)?)
            }
            OpCode::Sasl => Response::Token(reader.buffer("token")?),
            OpCode::DeleteContainer | OpCode::CreateSession => return Err(unknown_op(op, &reader)),
        };
        reader.finish("reply")?;
        Ok(response)
    }
}

impl OpResult {
    pub(super) fn encode(&self, out: &mut BytesMut) {
        let (type_code, err) = match self {
            OpResult::Create(_) => (OpCode::Create.code(), 0),
            OpResult::Create2(..) => (OpCode::Create2.code(), 0),
            OpResult::Delete => (OpCode::Delete.code(), 0),
            OpResult::SetData(_) => (OpCode::SetData.code(), 0),
            OpResult::Check => (OpCode::Check.code(), 0),
            OpResult::Children(_) => (OpCode::GetChildren.code(), 0),
            OpResult::Data(..) => (OpCode::GetData.code(), 0),
            OpResult::Error(code) => (ERROR_TYPE, *code),
        };
        MultiHeader { type_code, done: false, err }.encode(out);

        match self {
            OpResult::Create(path) => out.put_ustring(path),
            OpResult::Create2(path, stat) => {
                out.put_ustring(path);
                stat.encode(out);
            }
            OpResult::Delete | OpResult::Check => {}
            OpResult::SetData(stat) => stat.encode(out),
            OpResult::Children(names) => out.put_ustrings(names),
            OpResult::Data(data, stat) => {
                out.put_buffer(data.as_deref());
                stat.encode(out);
            }
            OpResult::Error(code) => out.put_i32(*code),
        }
    }

    fn decode(type_code: i32, at: usize, reader: &mut Reader) -> Result<OpResult, DecodeError> {
        Ok(match OpCode::from_code(type_code) {
            Some(OpCode::Create) => OpResult::Create(reader.ustring("path")?),
            Some(OpCode::Create2) => OpResult::Create2(reader.ustring("path")?, Stat::decode(reader)?),
            Some(OpCode::Delete) => OpResult::Delete,
            Some(OpCode::SetData) => OpResult::SetData(Stat::decode(reader)?),
            Some(OpCode::Check) => OpResult::Check,
            Some(OpCode::GetChildren) => OpResult::Children(reader.ustrings("children")?),
            Some(OpCode::GetData) => OpResult::Data(reader.buffer("data")?, Stat::decode(reader)?),
            _ if type_code == ERROR_TYPE => OpResult::Error(reader.int("err")?),
            _ => return Err(DecodeError::new("multi result's type", at, FieldFault::Unknown(i64::from(type_code)))),
        })
    }
}

impl AuthInfo {
    /// The smallest encoded size in bytes.
    const MIN_SIZE: usize = 2 * INT_SIZE;

    fn encode(&self, out: &mut BytesMut) {
        out.put_ustring(&self.scheme);
        out.put_ustring(&self.user);
    }

    fn decode(reader: &mut Reader) -> Result<AuthInfo, DecodeError> {
        Ok(AuthInfo { scheme: reader.ustring("authScheme")?, user: reader.ustring("user")? })
    }
}
