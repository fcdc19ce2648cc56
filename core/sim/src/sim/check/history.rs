//! The one history of committed transactions that all servers must agree on. `Checks` builds it: the first server that
//! commits a transaction appends it, and every later commit is compared with it.
//!
//! The history also tracks sessions and ephemeral znodes, to compare them with each server's tree. A parameter `own` is
//! the history that one server has in its memory.

use crate::sim::disk::Media;
use crate::sim::process::Process;
use crate::sim::rule::Rule;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use serde::Serialize;
use zebu_protocol::collections::{BTreeMap, BTreeSet};
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_protocol::tree::{NodeKind, Tree};
use zebu_protocol::wire::op::OpCode;
use zebu_protocol::wire::record::Acl;
use zebu_protocol::wire::txn::{Txn, TxnBody, TxnHeader};
use zebu_protocol::zab::history::History as ServerHistory;

/// How many of the last committed transactions are looked for in the history of a new leader.
const MAX_COMPARED_TXNS: usize = 64;

/// A committed transaction.
#[derive(Clone, Debug, Serialize)]
struct CommittedTxn {
    zxid: Zxid,
    txn: Bytes,
    /// The session that made the request, and the request's xid.
    session: SessionId,
    cxid: i32,
    /// The digest of the tree after this transaction, once a server has shown it.
    digest: Option<i64>,
    /// The first server that committed it.
    by: ServerId,
}

/// The new configuration, if a transaction changes it.
fn change_in(txn: &Bytes) -> Option<Ensemble> {
    let (_, kind) = TxnHeader::peek(txn).ok()?;
    if kind != OpCode::Reconfig.code() {
        return None;
    }
    match Txn::decode(txn.clone()).ok()?.body {
        TxnBody::SetData { data, .. } => Ensemble::parse(core::str::from_utf8(&data?).ok()?).ok(),
        _ => None,
    }
}

/// A violated invariant.
pub(super) struct HistoryMismatch {
    pub rule: Rule,
    pub why: String,
}

fn mismatch<T>(rule: Rule, why: String) -> Result<T, HistoryMismatch> {
    Err(HistoryMismatch { rule, why })
}

/// The history, and the state that follows from it.
#[derive(Clone, Debug, Serialize)]
pub(super) struct History {
    /// The committed transactions, oldest first.
    order: Vec<CommittedTxn>,
    /// Proposals that aren't committed yet.
    proposed: BTreeMap<Zxid, Bytes>,
    /// The sessions at the end of `order`.
    sessions: BTreeSet<SessionId>,
    /// The ephemeral znodes at the end of `order`, with their sessions.
    ephemerals: BTreeMap<String, SessionId>,
    /// Paths that have ever had a restricted access list: not every client gets their events.
    restricted: BTreeSet<String>,
    /// The xid of the last committed request of each session.
    asked: BTreeMap<SessionId, i32>,
    /// The initial configuration, and each later one with its zxid.
    members: Vec<(Zxid, Ensemble)>,
    /// `None` if the world began with empty disks.
    #[serde(skip)]
    inherited: Option<Arc<Inherited>>,
}

/// What a world has taken over from disks that had data at its start, usually those of a real ensemble.
#[derive(Debug, Default)]
struct Inherited {
    /// The last transaction on any of those disks. Transactions up to here needn't match the tree, because a filter of
    /// the event stream may have left out znodes.
    upto: Zxid,
    /// The zxid of the tree from which `History::adopt` has filled the fields below. `None` until then.
    adopted: Option<Zxid>,
    sessions: Vec<SessionId>,
    /// Sessions that no longer exist, but still own ephemeral znodes. The first leader deletes those znodes.
    orphans: BTreeSet<SessionId>,
    /// Paths with a restricted access list.
    restricted: BTreeSet<String>,
}

impl History {
    pub fn new(members: Ensemble) -> History {
        History {
            order: Vec::new(),
            proposed: BTreeMap::new(),
            sessions: BTreeSet::new(),
            ephemerals: BTreeMap::new(),
            restricted: BTreeSet::new(),
            asked: BTreeMap::new(),
            members: Vec::from([(Zxid::ZERO, members)]),
            inherited: None,
        }
    }

    /// Begins with the disks of a real ensemble. Their transactions after `committed` count as proposed.
    pub fn inherit(&mut self, base: Zxid, committed: &[(Zxid, Bytes)], disks: &[Media], ids: &[ServerId]) {
        if base > Zxid::ZERO {
            self.push_inherited(base, Bytes::new(), disks, ids);
        }
        for (zxid, txn) in committed {
            self.push_inherited(*zxid, txn.clone(), disks, ids);
        }

        let mut upto = self.last();
        for (zxid, txn) in disks.iter().flat_map(|media| &media.entries) {
            if *zxid > self.last() {
                self.proposed.insert(*zxid, txn.clone());
                upto = upto.max(*zxid);
            }
        }
        self.inherited = Some(Arc::new(Inherited { upto, ..Inherited::default() }));
    }

    /// Appends an inherited transaction. It counts as committed by the first server whose disk reaches its zxid.
    fn push_inherited(&mut self, zxid: Zxid, txn: Bytes, disks: &[Media], ids: &[ServerId]) {
        let holder = disks.iter().position(|media| media.last() >= zxid).unwrap_or(0);
        self.order.push(CommittedTxn { zxid, txn, session: SessionId(0), cxid: 0, digest: None, by: ids[holder] });
    }

    /// Takes sessions, ephemeral znodes and access lists from the first tree that is served in a world with an origin.
    /// Only then is it known which inherited transactions are committed.
    pub fn adopt(&mut self, tree: &Tree) {
        let Some(&Inherited { upto, adopted, .. }) = self.inherited.as_deref() else { return };
        let at = tree.applied();
        if at > upto || at < self.last() || adopted == Some(at) {
            return;
        }

        let mut inherited = Inherited { upto, adopted: Some(at), ..Inherited::default() };
        inherited.sessions.extend(tree.sessions().keys());
        inherited.orphans.extend(tree.orphaned_sessions());
        self.sessions = inherited.sessions.iter().copied().collect();

        self.ephemerals.clear();
        let open = Acl::open();
        for (path, node) in tree.walk() {
            if let NodeKind::Ephemeral(session) = node.kind() {
                self.ephemerals.insert(path.into(), session);
            }
            if tree.acl_of(node).is_none_or(|acl| **acl != *open) {
                inherited.restricted.insert(path.into());
            }
        }
        self.inherited = Some(Arc::new(inherited));
    }

    pub fn inherited_sessions(&self) -> &[SessionId] {
        self.inherited.as_ref().map_or(&[], |inherited| &inherited.sessions)
    }

    pub fn len(&self) -> usize {
        self.order.len()
    }

    /// The transactions from the `from`th on.
    pub fn txns_from(&self, from: usize) -> impl Iterator<Item = &Bytes> {
        self.order.iter().skip(from).map(|placed| &placed.txn)
    }

    /// A server with the member list `list` commits up to `upto`. An operator may have changed that list in the
    /// configuration file, without a transaction. If so, and if no server has committed that far, the list defines the
    /// quorums from now on.
    pub fn use_list(&mut self, upto: Zxid, list: &Ensemble) {
        let is_known = self.members.last().is_some_and(|(_, members)| members.is_like(list));
        let is_first = upto > self.last();
        // The version of a list that a reconfiguration made is the zxid of that transaction, whose counter is never 0.
        let is_from_reconfig = Zxid(list.version()).counter() != 0;
        if is_first && !is_from_reconfig && !is_known {
            self.members.push((upto, list.clone()));
        }
    }

    pub fn last(&self) -> Zxid {
        self.order.last().map_or(Zxid::ZERO, |p| p.zxid)
    }

    fn position(&self, zxid: Zxid) -> Option<usize> {
        self.order.binary_search_by_key(&zxid, |p| p.zxid).ok()
    }

    /// Whether this zxid is committed.
    pub fn knows(&self, zxid: Zxid) -> bool {
        self.position(zxid).is_some()
    }

    /// A leader proposes a transaction. It is an error if a different transaction has the same zxid. The error is the
    /// end of a sentence about that other transaction.
    pub fn proposed(&mut self, zxid: Zxid, txn: &Bytes) -> Result<(), &'static str> {
        if let Some(at) = self.position(zxid) {
            return if self.order[at].txn == *txn { Ok(()) } else { Err("is already committed") };
        }
        match self.proposed.insert(zxid, txn.clone()) {
            Some(other) if other != *txn => Err("was proposed by another leader of the epoch"),
            _ => Ok(()),
        }
    }

    /// Whether exactly this transaction is committed.
    pub fn is_committed(&self, zxid: Zxid, txn: &Bytes) -> bool {
        self.position(zxid).is_some_and(|at| self.order[at].txn == *txn)
    }

    /// Checks that the transaction at this zxid is this request of this session.
    pub fn answers(&self, zxid: Zxid, session: SessionId, cxid: i32) -> Result<(), String> {
        let Some(at) = self.position(zxid) else { return Err(format!("{zxid} is not committed")) };
        let placed = &self.order[at];
        if placed.session != session || placed.cxid != cxid {
            return Err(format!("{zxid} is request {} of session {}", placed.cxid, placed.session));
        }
        Ok(())
    }

    /// Checks that `zxid` is committed, and that all servers' trees have the same `digest` at that zxid.
    pub fn holds_at(&mut self, zxid: Zxid, digest: i64) -> Result<(), String> {
        if zxid == Zxid::ZERO {
            return Ok(());
        }
        let Some(at) = self.position(zxid) else { return Err(format!("{zxid} is not committed")) };
        let earlier = self.order[at].digest.replace(digest);
        match earlier {
            Some(other) if other != digest => {
                Err(format!("at {zxid} the tree has digest {digest}, but another server's tree has {other}"))
            }
            _ => Ok(()),
        }
    }

    /// The oldest committed transaction that the new leader of `epoch` lacks, both in memory and on its disk. Only the
    /// last `MAX_COMPARED_TXNS` transactions of earlier epochs are looked for.
    ///
    /// Later epochs don't count: a leader may be established late, after its successor has committed transactions.
    pub fn missing_in(&self, own: &ServerHistory, media: &Media, epoch: Epoch) -> Option<Zxid> {
        let is_missing = |placed: &&CommittedTxn| {
            let in_memory = own.get(placed.zxid).map(|entry| &entry.txn);
            match in_memory.or_else(|| media.entry(placed.zxid)) {
                Some(txn) => *txn != placed.txn,
                None => placed.zxid > own.base(),
            }
        };

        let newest_first = self.order.iter().rev().filter(|placed| placed.zxid.epoch() < epoch);
        let oldest_missing = newest_first.take(MAX_COMPARED_TXNS).filter(is_missing).last()?;
        Some(oldest_missing.zxid)
    }

    /// Server `id` has committed the transactions after `before` up to `now`. Compares them with the history, and
    /// appends those that are new.
    pub fn follow(
        &mut self,
        id: ServerId,
        before: Zxid,
        now: Zxid,
        own: &ServerHistory,
        processes: &[Process],
    ) -> Result<(), HistoryMismatch> {
        // The position in `order` that the server's next transaction must have.
        let mut at = 0;
        if before != Zxid::ZERO {
            let Some(position) = self.position(before) else {
                let why = format!("server {id} had committed {before}, which is not in the common history");
                return mismatch(Rule::PrefixConsistency, why);
            };
            at = position + 1;
        }
        if own.base() > before {
            at = self.follow_to_base(id, before, own.base(), processes)?;
        }

        for entry in own.after(before).take_while(|entry| entry.zxid <= now) {
            self.place(at, id, entry.zxid, &entry.txn, processes)?;
            at += 1;
        }

        let reached = self.order.get(at.wrapping_sub(1)).map(|placed| placed.zxid);
        if reached != Some(now) {
            let why = format!("server {id} has committed up to {now} with a gap before it");
            return mismatch(Rule::PrefixConsistency, why);
        }
        Ok(())
    }

    /// A server has committed the transactions after `before` up to `base`, but has dropped them from memory, or got
    /// them inside a snapshot. Returns the position after them.
    fn follow_to_base(
        &mut self,
        id: ServerId,
        before: Zxid,
        base: Zxid,
        processes: &[Process],
    ) -> Result<usize, HistoryMismatch> {
        if let Some(position) = self.position(base) {
            return Ok(position + 1);
        }

        for (zxid, txn) in self.find_missing(before.max(self.last()), base, processes) {
            self.append(id, zxid, &txn, processes)?;
        }
        if self.last() != base {
            let why = format!("server {id} has a snapshot at {base}, but no server has the transactions up to there");
            return mismatch(Rule::PrefixConsistency, why);
        }
        Ok(self.order.len())
    }

    /// The transactions after `after` up to `upto`, from a disk that has them in its log, or else as they were
    /// proposed.
    fn find_missing(&self, after: Zxid, upto: Zxid, processes: &[Process]) -> Vec<(Zxid, Bytes)> {
        let wanted = |zxid: &Zxid| *zxid > after && *zxid <= upto;
        let mut disks = processes.iter().map(|p| &p.disk.media).filter(|media| !media.foreign);
        let holder = disks.find(|m| m.base() <= after && m.entry(upto).is_some());
        match holder {
            Some(media) => media.entries.iter().filter(|(z, _)| wanted(z)).cloned().collect(),
            None => self.proposed.iter().filter(|(z, _)| wanted(z)).map(|(z, t)| (*z, t.clone())).collect(),
        }
    }

    /// Server `id` commits a transaction at position `at` of `order`. Any transaction already there must be the same.
    fn place(
        &mut self,
        at: usize,
        id: ServerId,
        zxid: Zxid,
        txn: &Bytes,
        processes: &[Process],
    ) -> Result<(), HistoryMismatch> {
        let Some(placed) = self.order.get(at) else { return self.append(id, zxid, txn, processes) };
        if placed.zxid != zxid {
            let why =
                format!("server {id} commits {zxid} at the position where server {} has {}", placed.by, placed.zxid);
            return mismatch(Rule::TotalOrder, why);
        }
        if placed.txn != *txn {
            let why = format!("servers {} and {id} have committed different transactions at {zxid}", placed.by);
            return mismatch(Rule::Agreement, why);
        }
        Ok(())
    }

    /// A server is the first to commit this transaction.
    fn append(&mut self, id: ServerId, zxid: Zxid, txn: &Bytes, processes: &[Process]) -> Result<(), HistoryMismatch> {
        let last = self.last();
        if !zxid.follows(last) {
            let rule = if zxid <= last { Rule::Agreement } else { Rule::PrimaryOrder };
            return mismatch(rule, format!("server {id} commits {zxid} out of order: {last} is already committed"));
        }

        let decoded = match Txn::decode(txn.clone()) {
            Ok(decoded) => decoded,
            Err(e) => {
                return mismatch(Rule::Integrity, format!("server {id} commits {zxid}, which can't be read: {e}"));
            }
        };
        self.follow_effects(zxid, &decoded)?;
        let TxnHeader { session, cxid, .. } = decoded.header;
        self.order.push(CommittedTxn { zxid, txn: txn.clone(), session, cxid, digest: None, by: id });

        self.take_proposal(id, zxid, txn)?;

        // A reconfiguration needs a quorum of both the old and the new configuration.
        let old_quorum = self.check_quorum(id, zxid, processes);
        let Some(members) = change_in(txn) else { return old_quorum };
        self.members.push((zxid, members));
        old_quorum?;
        self.check_quorum(id, zxid, processes)
    }

    /// Like `follow_sessions`, but an inherited transaction is never reported as wrong.
    fn follow_effects(&mut self, zxid: Zxid, txn: &Txn) -> Result<(), HistoryMismatch> {
        let Some(inherited) = &self.inherited else { return self.follow_sessions(txn) };
        if zxid > inherited.upto {
            return self.follow_sessions(txn);
        }

        // The transaction is inherited. If the adopted tree doesn't contain it yet, its effects must be tracked. A
        // mismatch is ignored, because a filter of the event stream may have changed the transaction.
        if inherited.adopted.is_some_and(|adopted| zxid > adopted) {
            drop(self.follow_sessions(txn));
        }
        Ok(())
    }

    /// Removes the proposal of a committed transaction, which must have the same content.
    fn take_proposal(&mut self, id: ServerId, zxid: Zxid, txn: &Bytes) -> Result<(), HistoryMismatch> {
        let Some(proposal) = self.proposed.remove(&zxid) else {
            return mismatch(Rule::Integrity, format!("server {id} commits {zxid}, which no leader has proposed"));
        };
        if proposal != *txn {
            let why = format!("server {id} commits {zxid} with content that differs from the proposal");
            return mismatch(Rule::Integrity, why);
        }
        Ok(())
    }

    /// A transaction that is committed must be on the disks of a quorum of the latest configuration.
    fn check_quorum(&self, id: ServerId, zxid: Zxid, processes: &[Process]) -> Result<(), HistoryMismatch> {
        if let Err(few) = self.still_durable(zxid, processes) {
            let why = format!("server {id} commits {zxid}, which is only durable on {few}");
            return mismatch(Rule::QuorumBeforeCommit, why);
        }
        Ok(())
    }

    /// Whether a committed transaction is still on the disks of a quorum.
    ///
    /// # Errors
    /// The number of disks that have it.
    pub fn still_durable(&self, zxid: Zxid, processes: &[Process]) -> Result<(), String> {
        let Some((_, members)) = self.members.last() else { return Ok(()) };
        self.durable_among(members, zxid, processes)
    }

    fn durable_among(&self, members: &Ensemble, zxid: Zxid, processes: &[Process]) -> Result<(), String> {
        let Some(at) = self.position(zxid) else { return Ok(()) };
        let txn = &self.order[at].txn;
        let holders: BTreeSet<ServerId> = processes
            .iter()
            .filter(|p| p.disk.has_held(zxid, txn))
            .map(|p| p.id)
            .filter(|id| members.is_voter(*id))
            .collect();
        if members.has_quorum(&holders) {
            return Ok(());
        }
        Err(format!("{} of {} voters' disks", holders.len(), members.voters().count()))
    }

    /// Follows the effects of a transaction on sessions and their ephemeral znodes.
    fn follow_sessions(&mut self, txn: &Txn) -> Result<(), HistoryMismatch> {
        let TxnHeader { session, cxid, .. } = txn.header;
        match &txn.body {
            TxnBody::CreateSession { .. } => {
                self.sessions.insert(session);
                return Ok(());
            }
            // It has a zxid, but no effect. This also happens to a late request through a session's former server.
            TxnBody::Error { .. } => return Ok(()),
            TxnBody::CloseSession { paths } => return self.close_session(session, paths.as_deref()),
            body => self.follow_body(session, body),
        }
        if session == SessionId(0) {
            // The leader deletes an empty container. That is no client's request.
            return Ok(());
        }

        let previous_request = self.asked.insert(session, cxid);
        match previous_request {
            Some(before) if before == cxid => {
                let why = format!("{}: request {cxid} of session {session} is carried out again", txn.header.zxid);
                mismatch(Rule::WriteOnce, why)
            }
            Some(before) if before > cxid => {
                let why = format!(
                    "{}: request {cxid} of session {session} comes after its request {before}",
                    txn.header.zxid
                );
                mismatch(Rule::SessionOrder, why)
            }
            _ => Ok(()),
        }
    }

    /// If the transaction lists the `deleted` znodes, they must be those that the session owns.
    fn close_session(&mut self, session: SessionId, deleted: Option<&[String]>) -> Result<(), HistoryMismatch> {
        self.sessions.remove(&session);
        self.asked.remove(&session);

        if let Some(deleted) = deleted {
            let named: BTreeSet<&String> = deleted.iter().collect();
            let owned: BTreeSet<&String> =
                self.ephemerals.iter().filter(|(_, owner)| **owner == session).map(|(path, _)| path).collect();
            if owned != named {
                let why = format!("closing session {session} deletes {named:?}, but the session owns {owned:?}");
                return mismatch(Rule::EphemeralsFollowSessions, why);
            }
        }
        self.ephemerals.retain(|_, owner| *owner != session);
        Ok(())
    }

    /// Whether access rules may have suppressed events for this path.
    pub fn is_restricted(&self, path: &str) -> bool {
        self.restricted.contains(path) || self.inherited.as_ref().is_some_and(|i| i.restricted.contains(path))
    }

    fn follow_body(&mut self, session: SessionId, body: &TxnBody) {
        match body {
            TxnBody::Create { path, acl, .. }
            | TxnBody::CreateContainer { path, acl, .. }
            | TxnBody::CreateTtl { path, acl, .. }
            | TxnBody::SetAcl { path, acl, .. }
                if *acl != Acl::open() =>
            {
                self.restricted.insert(path.clone());
            }
            _ => {}
        }

        match body {
            TxnBody::Create { path, ephemeral: true, .. } => {
                self.ephemerals.insert(path.clone(), session);
            }
            TxnBody::Delete { path, .. } => {
                self.ephemerals.remove(path);
            }
            TxnBody::Multi { txns } if txns.iter().all(|t| !matches!(t, TxnBody::Error { .. })) => {
                for part in txns {
                    self.follow_body(session, part);
                }
            }
            _ => {}
        }
    }

    /// Checks the sessions and ephemeral znodes of a server that is at the end of the history.
    pub fn ephemerals_match(&self, at: Zxid, tree: &Tree) -> Result<(), String> {
        if at != self.last() {
            return Ok(());
        }
        let there: usize = tree.ephemerals().values().map(BTreeSet::len).sum();
        if there != self.ephemerals.len() {
            return Err(format!("there are {there} ephemeral znodes, expected {}", self.ephemerals.len()));
        }

        for (session, paths) in tree.ephemerals() {
            // An inherited session may own too many ephemeral znodes to compare after each commit. They were counted
            // above.
            let owns = |i: &Inherited| i.orphans.contains(session) || i.sessions.binary_search(session).is_ok();
            if self.inherited.as_deref().is_some_and(owns) {
                continue;
            }
            for path in paths {
                match self.ephemerals.get(&**path) {
                    Some(owner) if owner == session && self.sessions.contains(session) => {}
                    Some(owner) => {
                        return Err(format!("{path} belongs to session {session}, but should belong to {owner}"));
                    }
                    None => return Err(format!("{path} of session {session} should not exist")),
                }
            }
        }

        if tree.sessions().len() != self.sessions.len() {
            return Err(format!("there are {} sessions, expected {}", tree.sessions().len(), self.sessions.len()));
        }
        Ok(())
    }
}
