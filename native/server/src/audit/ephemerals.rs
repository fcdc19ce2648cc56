//! Audits the deletion of ephemeral znodes at the end of their session.

use super::log::{AuditLog, AuditResult};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use zebu_core::effect::{Effect, Record};
use zebu_core::id::{SessionId, Zxid};
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::server::ReadStore;
use zebu_core::wire::op::OpCode;
use zebu_core::wire::txn::{Txn, TxnBody, TxnHeader};

/// The sessions whose end is in the transaction log, but not applied yet. Afterwards the tree no longer has their paths.
#[derive(Debug)]
pub struct EphemeralAudit {
    log: Arc<AuditLog>,
    closing: Mutex<BTreeMap<SessionId, (Zxid, Vec<String>)>>,
}

impl EphemeralAudit {
    /// Writes to `log`.
    pub fn new(log: Arc<AuditLog>) -> EphemeralAudit {
        EphemeralAudit { log, closing: Mutex::default() }
    }

    /// Follows the effects of the core.
    pub fn observe(&self, effects: &[Effect], store: &impl ReadStore) {
        let mut closing = self.closing.lock();
        for effect in effects {
            match effect {
                Effect::Store { record: Record::Txn { zxid, txn }, .. } => {
                    if TxnHeader::peek(txn).is_ok_and(|(_, kind)| kind == OpCode::CloseSession.code())
                        && let Ok(Txn { header, body: TxnBody::CloseSession { paths }, .. }) = Txn::decode(txn.clone())
                    {
                        // An Apache leader with closeSessionTxn.enabled=false doesn't list the paths.
                        let paths = paths.unwrap_or_else(|| {
                            store.read(|state| {
                                state.tree.ephemerals_of(header.session).map(ToString::to_string).collect()
                            })
                        });
                        closing.entry(header.session).or_insert((*zxid, paths));
                    }
                }
                Effect::Store { record: Record::Truncate { to }, .. } => closing.retain(|_, (zxid, _)| *zxid <= *to),
                Effect::Store { record: Record::Install { .. }, .. } => closing.clear(),
                Effect::Report(ProtocolEvent::SessionClosed { session }) => {
                    for path in closing.remove(session).into_iter().flat_map(|(_, paths)| paths) {
                        self.deleted(*session, &path);
                    }
                }
                _ => {}
            }
        }
    }

    fn deleted(&self, session: SessionId, path: &str) {
        let (session, operation) = (format!("{:#x}", session.0), "ephemeralZNodeDeletionOnSessionCloseOrExpire");
        let fields = [("session", &*session), ("user", &self.log.user), ("operation", operation), ("znode", path)];
        self.log.write(&fields, AuditResult::Success);
    }
}
