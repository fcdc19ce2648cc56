//! Keeps protected znodes from a reader that every ACL has to permit.
//!
//! Checking the tree is not enough. A stream shows transactions before they are applied, and old ones whose znodes are
//! gone. So the guard checks each new ACL, and hides the transactions from the time before it could do that.

use bytes::Bytes;
use zebu_core::effect::{Effect, Record};
use zebu_core::id::{Epoch, Zxid};
use zebu_core::server::{ReadStore, Server};
use zebu_core::wire::record::Acl;
use zebu_core::wire::txn::{Txn, TxnBody};

/// Whether the reader may read a znode with this ACL.
pub type AclCheck = Box<dyn Fn(&[Acl]) -> bool + Send>;

/// Follows the ACLs for one reader.
pub struct Guard {
    may_read: AclCheck,
    /// The epoch in which the server serves, and the last commit when its tree was checked.
    checked: Option<(Epoch, Zxid)>,
    is_denied: bool,
}

impl Guard {
    pub fn new(may_read: AclCheck) -> Guard {
        Guard { may_read, checked: None, is_denied: false }
    }

    /// To be called after each step of the server.
    pub fn stepped<R: ReadStore>(&mut self, server: &Server<R>, effects: &[Effect]) {
        let epoch = server.service().serving().map(|serving| serving.epoch);
        if epoch != self.checked.map(|(epoch, _)| epoch) {
            let history = &server.peer().state().history;
            let mut pending = history.entries().rev().take_while(|entry| entry.zxid > history.committed());
            self.is_denied |= !(self.permits_tree(server) && pending.all(|entry| self.permits_txn(&entry.txn)));
            self.checked = epoch.map(|epoch| (epoch, history.committed()));
        }

        for effect in effects {
            if let Effect::Store { record: Record::Txn { txn, .. }, .. } = effect {
                self.is_denied |= !self.permits_txn(txn);
            }
        }
    }

    /// The last transaction that the reader must not see.
    pub fn hidden_upto(&self) -> Zxid {
        self.checked.map_or(Zxid(i64::MAX), |(_, zxid)| zxid)
    }

    /// Whether the stream may continue. While the server doesn't serve, a snapshot can replace its tree.
    pub fn permits<R: ReadStore>(&self, server: &Server<R>) -> bool {
        !self.is_denied && (self.checked.is_some() || self.permits_tree(server))
    }

    fn permits_tree<R: ReadStore>(&self, server: &Server<R>) -> bool {
        server.store().read(|state| state.tree.acls().iter().all(|(_, acl)| (self.may_read)(acl)))
    }

    fn permits_txn(&self, txn: &Bytes) -> bool {
        Txn::decode(txn.clone()).is_ok_and(|txn| self.permits_body(&txn.body))
    }

    fn permits_body(&self, body: &TxnBody) -> bool {
        match body {
            TxnBody::Create { acl, .. }
            | TxnBody::CreateContainer { acl, .. }
            | TxnBody::CreateTtl { acl, .. }
            | TxnBody::SetAcl { acl, .. } => (self.may_read)(acl),
            TxnBody::Multi { txns } => txns.iter().all(|body| self.permits_body(body)),
            _ => true,
        }
    }
}
