//! A reference model of the service, written only from the description of the client protocol. It sees the frames
//! between clients and servers and the order of committed transactions, and knows nothing else of the servers.
//!
//! ```text
//!  frames that clients send ──► who asked what ──┐
//!  committed: zxid, session, number, time ───────┴─► plain tree, one request after the other ─► outcomes, changes
//!  frames that clients get ──► answer to a write: the outcome at its zxid
//!                              answer to a read:  the tree's state at its zxid
//!                              event:             the next one that the connection's watches and the changes give
//! ```
//!
//! The model doesn't take a write's result from its transaction. It computes the result from the request, and compares
//! the two. `zebu sim --model` switches the model on, and `sim/context/model.rs` feeds it.

mod access;
mod client;
mod tree;
pub(crate) mod users;
mod watch;

#[cfg(test)]
mod tests;

use crate::sim::command::ClientId;
use crate::sim::rule::Rule;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use client::ClientModel;
use tree::{RequestContext, Tree, WatchTrigger};
use zebu_protocol::collections::{BTreeMap, BTreeSet};
use zebu_protocol::config::Config;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{SessionId, Zxid};
use zebu_protocol::server::moves;
use zebu_protocol::wire::client::{Outcome, Request, Response};
use zebu_protocol::wire::record::Id;
use zebu_protocol::wire::txn::{Txn, TxnBody, TxnHeader};

/// A violation that the model has found: the invariant, and how it was violated.
pub(crate) type Mismatch = (Rule, String);

fn wrong_answer<T>(why: String) -> Result<T, Mismatch> {
    Err((Rule::AnswersAreRight, why))
}

/// A write that a client has sent, and that isn't committed yet.
#[derive(Clone, Debug)]
struct PendingWrite {
    request: Request,
    auth: Vec<Id>,
    /// The connection it was sent on.
    conn: u64,
}

/// A committed transaction, with the result that the model has computed for it.
#[derive(Clone, Debug)]
struct AppliedTxn {
    zxid: i64,
    session: SessionId,
    cxid: i32,
    outcome: Outcome,
    /// The changes, in the order in which their watches must fire.
    changes: Vec<WatchTrigger>,
    /// Whether the watches may fire in any order instead. That is so if the transaction closed a session.
    unordered: bool,
}

/// The committed history as far as the model knows it.
#[derive(Clone, Debug)]
struct CommittedState {
    tree: Tree,
    order: Vec<AppliedTxn>,
    /// Writes that were sent and aren't committed, by session and xid. Some never will be.
    asked: BTreeMap<(SessionId, i32), PendingWrite>,
    /// All connections on which each session was opened or resumed. The model can't tell which is the current one: a
    /// handshake may have waited at a paused server, and so reached the leader after a later one.
    conns: BTreeMap<SessionId, BTreeSet<u64>>,
    /// The shortest and the longest session timeout that servers grant.
    min_session_ms: i32,
    max_session_ms: i32,
}

/// The reference model.
#[derive(Clone, Debug)]
pub(crate) struct Model {
    committed: CommittedState,
    clients: BTreeMap<ClientId, ClientModel>,
    counts: Counts,
}

/// How much the model has checked.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Responses to writes.
    pub writes: u64,
    /// Responses to reads.
    pub reads: u64,
    /// Errors among both.
    pub errors: u64,
    /// Watch events.
    pub events: u64,
    /// How often clients set their watches again.
    pub set_again: u64,
    /// Sessions that got another timeout when they were resumed.
    pub retimed: u64,
}

impl core::ops::AddAssign for Counts {
    fn add_assign(&mut self, more: Counts) {
        let Counts { writes, reads, errors, events, set_again, retimed } = more;
        self.writes += writes;
        self.reads += reads;
        self.errors += errors;
        self.events += events;
        self.set_again += set_again;
        self.retimed += retimed;
    }
}

impl Model {
    /// A model of an empty ensemble whose servers have this configuration.
    pub fn new(config: &Config) -> Model {
        let committed = CommittedState {
            tree: Tree::new(&config.service),
            order: Vec::new(),
            asked: BTreeMap::new(),
            conns: BTreeMap::new(),
            min_session_ms: config.min_session_ms,
            max_session_ms: config.max_session_ms,
        };
        Model { committed, clients: BTreeMap::new(), counts: Counts::default() }
    }

    /// How much it has checked.
    pub fn counts(&self) -> Counts {
        self.counts
    }

    /// The last transaction that it has applied.
    pub fn last(&self) -> i64 {
        self.committed.last()
    }

    /// The number of transactions that it has applied.
    pub fn placed(&self) -> usize {
        self.committed.order.len()
    }

    /// A client sends a frame (without its length).
    pub fn sent(&mut self, client: ClientId, conn: u64, frame: Bytes) -> Result<(), Mismatch> {
        let model = self.clients.entry(client).or_default();
        model.sent(conn, frame, &mut self.committed).map_err(|(rule, why)| (rule, format!("client {client}: {why}")))
    }

    /// A client gets a frame (without its length).
    pub fn received(&mut self, client: ClientId, conn: u64, frame: Bytes) -> Result<(), Mismatch> {
        let Some(model) = self.clients.get_mut(&client) else { return Ok(()) };
        let heard = model.received(conn, frame, &mut self.committed, &mut self.counts);
        heard.map_err(|(rule, why)| (rule, format!("client {client}: {why}")))
    }

    /// Applies the next committed transaction.
    pub fn committed(&mut self, txn: &Bytes) -> Result<(), Mismatch> {
        match Txn::decode(txn.clone()) {
            Ok(txn) => self.committed.place(&txn),
            Err(e) => wrong_answer(format!("a committed transaction can't be read: {e}")),
        }
    }

    /// Compares the tree of a server that has applied everything committed.
    pub fn compare(&self, tree: &zebu_protocol::tree::Tree) -> Result<(), Mismatch> {
        self.committed.compare(tree)
    }
}

impl CommittedState {
    fn last(&self) -> i64 {
        self.order.last().map_or(0, |placed| placed.zxid)
    }

    /// The session timeout that a client gets if it requests this one.
    fn granted_timeout_ms(&self, wished_ms: i32) -> i32 {
        if wished_ms < self.min_session_ms { self.min_session_ms } else { wished_ms.min(self.max_session_ms) }
    }

    /// The transaction with this zxid.
    fn at(&self, zxid: i64) -> Option<&AppliedTxn> {
        self.order.binary_search_by_key(&zxid, |placed| placed.zxid).ok().map(|at| &self.order[at])
    }

    /// Computes the result of the next committed transaction, and appends it to `order`.
    fn place(&mut self, txn: &Txn) -> Result<(), Mismatch> {
        let TxnHeader { session, cxid, zxid: Zxid(zxid), time_ms: time } = txn.header;
        let (outcome, changes) = match &txn.body {
            TxnBody::CreateSession { .. } => {
                self.tree.sessions.insert(session);
                (Ok(Response::Empty), Vec::new())
            }
            TxnBody::CloseSession { .. } => {
                self.asked.remove(&(session, cxid));
                (Ok(Response::Empty), self.tree.close_session(zxid, session))
            }
            TxnBody::Delete { container: true, path } => match self.tree.take_away(zxid, time, path) {
                Ok(changes) => (Ok(Response::Empty), changes),
                Err(why) => {
                    return wrong_answer(format!("{} deletes a container or TTL znode, but {why}", txn.header.zxid));
                }
            },
            // The leader wanted to delete a container or a TTL znode, but it has children again, or is already gone.
            TxnBody::Error { code } if session == SessionId(0) => match ZkError::from_code(*code) {
                Some(error @ (ZkError::NotEmpty | ZkError::NoNode)) => (Err(error), Vec::new()),
                _ => {
                    return wrong_answer(format!(
                        "{} fails to delete a container or TTL znode with error {code}",
                        txn.header.zxid
                    ));
                }
            },
            TxnBody::Error { .. } if moves::is_move(&txn.header) => (Err(ZkError::SessionMoved), Vec::new()),
            _ => self.execute(txn)?,
        };

        let unordered = matches!(txn.body, TxnBody::CloseSession { .. });
        self.order.push(AppliedTxn { zxid, session, cxid, outcome, changes, unordered });
        Ok(())
    }

    /// Carries out the client's request that `txn` stands for. The transaction must have the error code that the model
    /// computes, or none.
    fn execute(&mut self, txn: &Txn) -> Result<(Outcome, Vec<WatchTrigger>), Mismatch> {
        let TxnHeader { session, cxid, zxid, time_ms } = txn.header;
        let Some(PendingWrite { request, auth, conn }) = self.asked.remove(&(session, cxid)) else {
            return wrong_answer(format!("{zxid} is request {cxid} of session {session}, which was never sent"));
        };
        let code = if let TxnBody::Error { code } = txn.body { code } else { 0 };

        if code == ZkError::SessionMoved.code() {
            let has_moved = self.conns.get(&session).is_some_and(|conns| conns.iter().any(|other| *other != conn));
            if !has_moved {
                let why = format!("{zxid} rejects {request:?} with SessionMoved, but the session has not moved");
                return wrong_answer(why);
            }
            return Ok((Err(ZkError::SessionMoved), Vec::new()));
        }
        if code == ZkError::SessionExpired.code() && !self.tree.sessions.contains(&session) {
            // The session has expired: nothing else is checked.
            return Ok((Err(ZkError::SessionExpired), Vec::new()));
        }

        let context = RequestContext { session, auth: &auth, zxid: zxid.0, time: time_ms };
        let (outcome, changes) = self.tree.write(context, &request);
        let expected = match &outcome {
            Ok(_) => 0,
            Err(error) => error.code(),
        };
        if code != expected {
            return wrong_answer(format!("{zxid} executes {request:?} with result {code}, expected {expected}"));
        }
        Ok((outcome, changes))
    }

    fn compare(&self, tree: &zebu_protocol::tree::Tree) -> Result<(), Mismatch> {
        let last = self.last();
        let mut count = 0;
        for path in self.tree.paths_at(last) {
            count += 1;
            let Some(node) = self.tree.at(last, path) else { continue };
            if path == tree::CONFIG {
                continue;
            }
            let Some(actual) = tree.get(path) else {
                return wrong_answer(format!("at {}, {path} is missing", Zxid(last)));
            };

            let acl = tree.acl_of(actual);
            let found = (actual.data_now(), actual.stat(), acl.as_ref().map(|acl| &acl[..]));
            let should = (node.data.clone(), node.stat(), Some(&node.acl[..]));
            if found != should {
                return wrong_answer(format!("at {}, {path} is {found:?}, expected {should:?}", Zxid(last)));
            }
        }

        if tree.len() != count {
            return wrong_answer(format!("at {}, there are {} znodes, expected {count}", Zxid(last), tree.len()));
        }
        Ok(())
    }
}
