//! Decides whether a write needs room that a [`Restriction`] doesn't give.

use crate::space::Restriction;
use bytes::Bytes;
use zebu_protocol::tree::Tree;
use zebu_protocol::wire::client::Request;
use zebu_protocol::wire::op::{CreateMode, OpCode};
use zebu_protocol::wire::record::Acl;
use zebu_protocol::wire::txn::{Txn, TxnBody};

/// A new ACL may have this many bytes. An operator may need one to delete znodes, or to lock a client out.
const SMALL_ACL: usize = 256;

/// With so many different ACLs, the only new one that is taken is the open one.
const MANY_ACLS: usize = 5000;

/// Whether a client's write is forbidden. The core refuses one that can't be decoded.
pub(super) fn forbids_request(restriction: Restriction, tree: &Tree, op: OpCode, body: &Bytes) -> bool {
    let (rule, is_log_short) = (Rule { restriction, tree }, restriction >= Restriction::Updates);
    let is_forbidden = |request| rule.forbids(&request) || (is_log_short && rule.changes_nothing(&request));
    Request::decode(op, body.clone()).is_ok_and(is_forbidden)
}

/// Whether a leader has proposed such a write.
pub(super) fn forbids_proposal(restriction: Restriction, tree: &Tree, txn: &Bytes) -> bool {
    Txn::decode(txn.clone()).is_ok_and(|txn| Rule { restriction, tree }.forbids_txn(&txn.body))
}

struct Rule<'a> {
    restriction: Restriction,
    tree: &'a Tree,
}

impl Rule<'_> {
    fn forbids(&self, request: &Request) -> bool {
        let takes_only_deletes = self.restriction >= Restriction::AllButDeletes;
        match request {
            Request::Delete { .. } if self.restriction == Restriction::AllWrites => true,
            Request::Create { .. } | Request::CreateTtl { .. } | Request::SetAcl { .. } if takes_only_deletes => true,
            Request::Multi { ops } if takes_only_deletes && !self.deletes_mostly(ops) => true,
            Request::Create { path, data, acl, flags, .. } | Request::CreateTtl { path, data, acl, flags, .. } => {
                let is_sequential = CreateMode::from_flags(*flags).is_some_and(CreateMode::is_sequential);
                is_sequential || self.forbids_create(path, data.as_ref()) || self.forbids_acl(acl)
            }
            Request::SetData { path, data, .. } => self.forbids_update(path, data.as_ref()),
            Request::SetAcl { path, acl, .. } => self.forbids_set_acl(path, acl),
            Request::Multi { ops } => ops.iter().any(|op| self.forbids(op)),
            Request::Delete { .. }
            | Request::Check { .. }
            | Request::Reconfig { .. }
            | Request::CloseSession
            | Request::Sync { .. }
            | Request::Exists { .. }
            | Request::GetData { .. }
            | Request::GetAcl { .. }
            | Request::GetChildren { .. }
            | Request::GetChildren2 { .. }
            | Request::GetEphemerals { .. }
            | Request::GetAllChildrenNumber { .. }
            | Request::MultiRead { .. }
            | Request::SetWatches { .. }
            | Request::SetWatches2(_)
            | Request::AddWatch { .. }
            | Request::CheckWatches { .. }
            | Request::RemoveWatches { .. }
            | Request::Auth { .. }
            | Request::Sasl { .. }
            | Request::WhoAmI
            | Request::Ping => false,
        }
    }

    /// Whether a multi has no more checks than deletes, and none that fails. Some applications add a check to each write.
    fn deletes_mostly(&self, ops: &[Request]) -> bool {
        let checks = || {
            ops.iter()
                .filter_map(|op| if let Request::Check { path, version } = op { Some((path, *version)) } else { None })
        };
        2 * checks().count() <= ops.len() && !checks().any(|(path, version)| self.misses(path, version))
    }

    fn misses(&self, path: &str, version: i32) -> bool {
        self.tree.get(path).is_none_or(|node| version != -1 && version != node.stat().version)
    }

    /// Such a write is logged all the same, also if it fails. A client that repeats it would take the room for deletes.
    fn changes_nothing(&self, request: &Request) -> bool {
        match request {
            Request::Check { .. } => true,
            Request::Create { path, .. } | Request::CreateTtl { path, .. } => self.tree.exists(path),
            Request::Delete { path, version } | Request::SetData { path, version, .. } => self.misses(path, *version),
            Request::SetAcl { path, acl, .. } => {
                self.tree.get(path).is_none_or(|node| *self.tree.acls().list(node.acl_key()) == **acl)
            }
            Request::Multi { ops } => ops.iter().all(|op| self.changes_nothing(op)),
            _ => false,
        }
    }

    fn forbids_txn(&self, txn: &TxnBody) -> bool {
        match txn {
            TxnBody::Create { path, data, .. }
            | TxnBody::CreateContainer { path, data, .. }
            | TxnBody::CreateTtl { path, data, .. } => self.forbids_create(path, data.as_ref()),
            TxnBody::SetData { reconfig, path, data, .. } => !reconfig && self.forbids_update(path, data.as_ref()),
            TxnBody::SetAcl { path, acl, .. } => self.forbids_set_acl(path, acl),
            TxnBody::Multi { txns } => txns.iter().any(|txn| self.forbids_txn(txn)),
            TxnBody::Delete { .. }
            | TxnBody::Check { .. }
            | TxnBody::CreateSession { .. }
            | TxnBody::CloseSession { .. }
            | TxnBody::Error { .. } => false,
        }
    }

    /// Applications create their parents at each start, and expect the error that they exist. The znode may be deleted
    /// just before, so the create must fit into its place.
    fn forbids_create(&self, path: &str, data: Option<&Bytes>) -> bool {
        !self.tree.exists(path) || (data.is_some_and(|data| !data.is_empty()) && self.forbids_update(path, data))
    }

    fn forbids_update(&self, path: &str, data: Option<&Bytes>) -> bool {
        let new = data.map_or(0, Bytes::len);
        !self.restriction.allows_update(self.tree.get(path).map_or(0, |node| node.data_len()), new)
    }

    /// A znode without children needs more memory after its first setACL. For a delete, only the parent's ACL matters.
    fn forbids_set_acl(&self, path: &str, acl: &[Acl]) -> bool {
        let is_leaf = || self.tree.get(path).is_some_and(|node| node.children().is_empty());
        self.forbids_acl(acl) || (self.restriction >= Restriction::LargeUpdates && is_leaf())
    }

    fn forbids_acl(&self, acl: &[Acl]) -> bool {
        if self.tree.acls().find(acl).is_some() || acl == Acl::open() {
            return false;
        }

        let bytes: usize = acl.iter().map(|entry| size_of::<Acl>() + entry.id.id.len()).sum();
        bytes > SMALL_ACL || self.tree.acls().len() >= MANY_ACLS
    }
}
