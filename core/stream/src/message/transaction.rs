//! What an entry of a log does.

use alloc::string::{String, ToString};
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_client::client::command_line;
use zebu_protocol::wire::txn::{Txn, TxnBody};

/// The characters of a znode's data that are kept.
const VALUE_LENGTH: usize = 12;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Transaction {
    /// It creates a znode or sets its data. `value` is the start of the data.
    Write {
        path: String,
        value: Option<String>,
    },
    Delete(String),
    SetAcl(String),
    Check(String),
    OpenSession,
    CloseSession,
    /// The leader has refused a request.
    Error,
    Multi(Vec<Transaction>),
    /// A value of Paxos, which has no paths.
    Value(String),
    Unreadable,
}

impl Transaction {
    pub fn decode(txn: &Bytes) -> Transaction {
        match Txn::decode(txn.clone()) {
            Ok(txn) => Transaction::of(&txn.body),
            Err(_) => Transaction::Unreadable,
        }
    }

    fn of(body: &TxnBody) -> Transaction {
        match body {
            TxnBody::Create { path, data, .. }
            | TxnBody::CreateContainer { path, data, .. }
            | TxnBody::CreateTtl { path, data, .. }
            | TxnBody::SetData { path, data, .. } => {
                let data = data.as_ref().filter(|data| !data.is_empty());
                let value = data.map(|data| command_line::text(data, VALUE_LENGTH));
                Transaction::Write { path: path.to_string(), value }
            }
            TxnBody::Delete { path, .. } => Transaction::Delete(path.to_string()),
            TxnBody::SetAcl { path, .. } => Transaction::SetAcl(path.to_string()),
            TxnBody::Check { path, .. } => Transaction::Check(path.to_string()),
            TxnBody::CreateSession { .. } => Transaction::OpenSession,
            TxnBody::CloseSession { .. } => Transaction::CloseSession,
            TxnBody::Error { .. } => Transaction::Error,
            TxnBody::Multi { txns } => Transaction::Multi(txns.iter().map(Transaction::of).collect()),
        }
    }

    pub fn is_session(&self) -> bool {
        matches!(self, Transaction::OpenSession | Transaction::CloseSession)
    }

    /// Whether it changes nothing because of an error. A failed multi is logged with its operations before the error.
    pub fn is_refusal(&self) -> bool {
        match self {
            Transaction::Multi(parts) => parts.contains(&Transaction::Error),
            other => *other == Transaction::Error,
        }
    }

    /// The operations that take effect: those of a multi, or else the transaction itself.
    pub fn parts(&self) -> &[Transaction] {
        match self {
            _ if self.is_refusal() => &[],
            Transaction::Multi(parts) => parts,
            single => core::slice::from_ref(single),
        }
    }

    /// The first znode that it changes or checks.
    pub fn path(&self) -> Option<&str> {
        match self {
            Transaction::Write { path, .. }
            | Transaction::Delete(path)
            | Transaction::SetAcl(path)
            | Transaction::Check(path) => Some(path),
            Transaction::Multi(_) => self.parts().iter().find_map(Transaction::path),
            Transaction::OpenSession
            | Transaction::CloseSession
            | Transaction::Error
            | Transaction::Value(_)
            | Transaction::Unreadable => None,
        }
    }

    /// The value, if it does nothing but write one to this znode.
    pub fn value_of(&self, znode: &str) -> Option<&str> {
        match self {
            Transaction::Write { path, value } if path == znode => value.as_deref(),
            _ => None,
        }
    }
}
