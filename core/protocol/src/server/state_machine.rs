//! Connects consensus with the service. Zab orders transactions as bytes, and reaches the data tree only through the
//! trait `StateMachine`. This file implements that trait: it applies committed transactions, and writes and installs
//! snapshots.

use super::digests::Digests;
use super::read_store::ReadStore;
use super::service::Service;
use crate::config::Ensemble;
use crate::effect::{Effect, Effects, HaltReason, ToClient};
use crate::id::{Epoch, Zxid};
use crate::lineage::OldestZnodes;
use crate::time::Now;
use crate::tree::{Tree, path};
use crate::wire::op::OpCode;
use crate::wire::txn::{Txn, TxnBody, TxnHeader};
use crate::zab::StateMachine;
use crate::zab::history::Entry;
use alloc::format;
use alloc::string::{String, ToString};
use bytes::Bytes;

/// The service and the data tree, as the state machine that Zab replicates. Lives for one step.
pub(super) struct ServiceStateMachine<'a, R> {
    pub(super) service: &'a mut Service,
    pub(super) store: &'a mut R,
    pub(super) now: Now,
}

impl<R: ReadStore> ServiceStateMachine<'_, R> {
    /// Replaces the tree. Watches on the old one are dropped.
    pub(super) fn replace(&mut self, mut tree: Tree) {
        tree.read_owners(self.service.rules().owner_kinds);
        self.service.show_members(&mut tree, self.now.wall_ms);
        tree.set_rules(self.service.access());
        self.service.replaced(tree.applied());
        if let Some(hold) = &mut self.service.hold {
            hold.on_tree_replaced();
        }
        self.store.apply(|state, _| {
            tree.succeed(&state.tree);
            state.tree = tree;
            state.watches = Default::default();
        });
    }
}

impl<R> ServiceStateMachine<'_, R> {
    fn fail(&mut self, what: String) {
        self.service.fail(HaltReason::Invariant(what));
    }
}

impl<R: ReadStore> StateMachine for ServiceStateMachine<'_, R> {
    fn check(&self, zxid: Zxid, txn: &Bytes) -> Result<(), String> {
        let (header, kind) = TxnHeader::peek(txn).map_err(|e| e.to_string())?;
        if header.zxid != zxid {
            return Err(format!("transaction {zxid} has zxid {} in its header", header.zxid));
        }
        if !TxnBody::is_known(kind) {
            return Err(format!("transaction {zxid} has the unknown type {kind}"));
        }
        Ok(())
    }

    fn apply(&mut self, zxid: Zxid, txn: &Bytes, fx: &mut Effects) {
        let bytes = txn.len();
        let txn = match Txn::decode(txn.clone()) {
            Ok(txn) => txn,
            Err(e) => return self.fail(format!("committed transaction {zxid} can't be decoded: {e}")),
        };

        if self.service.is_holding() {
            self.service.confirm_syncs_before(self.store, &txn.header, fx);
        }
        let (applied, fired) = self.store.apply_txn(&txn);
        if applied.diverged && self.service.checks_digest_of(zxid) {
            let tolerated = self.service.digests.on_mismatch(zxid, self.now.mono, fx);
            if let Err(why) = tolerated {
                return self.service.fail(why);
            }
        }
        if !applied.diverged && txn.digest.is_some() {
            self.service.digests.differ_since = None;
        }

        for (conn, event) in fired {
            fx.push(Effect::ToClient { conn, msg: ToClient::Event(event) });
        }
        self.service.on_applied(self.store, &txn, bytes, applied.outcome, self.now, fx);
    }

    // Loads the next transactions and their znodes into the CPU's cache. The lab's trees are small, so the build for
    // the browser leaves this code out.
    #[cfg(not(target_arch = "wasm32"))]
    fn look_ahead(&self, history: &crate::zab::history::History) {
        use crate::tree::preload::{PRELOAD_COUNT, prefetch, prefetch_head};
        let committed = history.committed();
        // The next transactions arrived before the last sync of the log, so they have left the CPU's cache.
        let mut next = history.after(committed);
        if let Some(entry) = next.nth(1) {
            prefetch(&entry.txn);
        }
        if let Some(entry) = next.nth(PRELOAD_COUNT) {
            prefetch_head(&entry.txn);
        }

        if (committed.counter() as usize).is_multiple_of(PRELOAD_COUNT) {
            let bodies = history.after(committed).filter_map(|entry| entry.txn.get(TxnHeader::SIZE..));
            self.store.read(|state| state.tree.preload_with_data(bodies));
        }
    }

    fn leader_changed(&mut self, epoch: Epoch, is_apache: bool) {
        self.service.digests = Digests::of_leader(epoch, is_apache);
    }

    fn confirm_before(&mut self, zxid: Zxid, fx: &mut Effects) {
        self.service.answer_syncs_before(self.store, zxid, fx);
    }

    fn snapshot(&mut self, ahead: &[Entry]) -> Bytes {
        if ahead.is_empty() {
            return self.store.read(|state| state.tree.write_body());
        }
        let mut tree = self.store.read(|state| state.tree.clone());
        for entry in ahead {
            match Txn::decode(entry.txn.clone()) {
                Ok(txn) => {
                    tree.apply(&txn);
                }
                Err(e) => {
                    self.fail(format!("transaction {} in the log can't be decoded: {e}", entry.zxid));
                }
            }
        }
        tree.write_body()
    }

    fn install(&mut self, zxid: Zxid, body: &Bytes) -> Result<(), String> {
        let tree = match self.store.load_received(zxid, body) {
            None => Tree::read_body(body.clone(), zxid).map_err(|e| e.to_string())?,
            Some(Ok(tree)) => tree,
            Some(Err(error)) => {
                self.service.fail(HaltReason::Storage(format!(
                    "can't load the leader's snapshot at {zxid}: {error}. The data on disk is unchanged; start the \
                     server again"
                )));
                return Err(error.to_string());
            }
        };
        self.replace(tree);
        self.service.local.is_state_unconfirmed = true;
        Ok(())
    }

    fn empty(&self) -> Bytes {
        Tree::new().write_body()
    }

    fn membership_in(&self, txn: &Bytes) -> Option<String> {
        let (_, kind) = TxnHeader::peek(txn).ok()?;
        if kind != OpCode::Reconfig.code() {
            return None;
        }
        match Txn::decode(txn.clone()).ok()?.body {
            TxnBody::SetData { data, .. } => Some(String::from_utf8_lossy(&data.unwrap_or_default()).into_owned()),
            _ => None,
        }
    }

    fn membership_held(&self) -> Option<String> {
        let data = self.store.read(|state| state.tree.get(path::CONFIG).and_then(|node| node.data_now()));
        data.map(|data| String::from_utf8_lossy(&data).into_owned())
    }

    fn stamp(&self, txn: &Bytes) -> Option<u64> {
        let (header, _) = TxnHeader::peek(txn).ok()?;
        Some((header.session.0 ^ header.time_ms).cast_unsigned())
    }

    fn oldest_znodes(&self) -> OldestZnodes {
        self.store.read(|state| OldestZnodes::of(&state.tree))
    }

    fn members_changed(&mut self, members: &Ensemble) {
        self.service.members_changed(members);
        self.store.apply(|state, _| self.service.correct_members(&mut state.tree, self.now.wall_ms));
    }
}
