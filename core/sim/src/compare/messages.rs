//! The messages of all compared protocols.

pub(super) use crate::compare::message_parts::{MessageLabel, RequestId, Write};
use crate::compare::raft_messages::RaftMsg;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::id::{Epoch, ServerId, Zxid};

/// A message between servers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) enum ModelMessage {
    TwoPhase(TwoPhaseMsg),
    ThreePhase(ThreePhaseMsg),
    Paxos(PaxosMsg),
    Zab(ZabMsg),
    Raft(RaftMsg),
}

impl ModelMessage {
    pub fn label(&self) -> MessageLabel {
        match self {
            ModelMessage::TwoPhase(m) => m.label(),
            ModelMessage::ThreePhase(m) => m.label(),
            ModelMessage::Paxos(m) => m.label(),
            ModelMessage::Zab(m) => m.label(),
            ModelMessage::Raft(m) => m.label(),
        }
    }
}

/// A message of two-phase commit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) enum TwoPhaseMsg {
    Prepare(Zxid, Write),
    Vote(Zxid, bool),
    Decision(Zxid, bool),
    Done(Zxid),
    Ask(Zxid),
    Uncertain(Zxid),
}

impl TwoPhaseMsg {
    pub fn label(&self) -> MessageLabel {
        match self {
            TwoPhaseMsg::Prepare(id, write) => MessageLabel::new("PREPARE", format!("{id} {write}"), false),
            TwoPhaseMsg::Vote(id, true) => MessageLabel::new("YES", id.to_string(), true),
            TwoPhaseMsg::Vote(id, false) => MessageLabel::new("NO", id.to_string(), true),
            TwoPhaseMsg::Decision(id, true) => MessageLabel::new("COMMIT", id.to_string(), false),
            TwoPhaseMsg::Decision(id, false) => MessageLabel::new("ABORT", id.to_string(), false),
            TwoPhaseMsg::Done(id) => MessageLabel::new("ACK", id.to_string(), true),
            TwoPhaseMsg::Ask(id) => MessageLabel::new("DECISION?", id.to_string(), false),
            TwoPhaseMsg::Uncertain(id) => MessageLabel::new("UNCERTAIN", id.to_string(), true),
        }
    }
}

/// A message of three-phase commit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) enum ThreePhaseMsg {
    Prepare(Zxid, Write),
    Vote(Zxid, bool),
    PreCommit(Zxid),
    PreCommitted(Zxid),
    Decision(Zxid, bool),
    AskState(Zxid),
    State(Zxid, bool),
    Ask(Zxid),
}

impl ThreePhaseMsg {
    pub fn label(&self) -> MessageLabel {
        match self {
            ThreePhaseMsg::Prepare(id, write) => MessageLabel::new("PREPARE", format!("{id} {write}"), false),
            ThreePhaseMsg::Vote(id, true) => MessageLabel::new("YES", id.to_string(), true),
            ThreePhaseMsg::Vote(id, false) => MessageLabel::new("NO", id.to_string(), true),
            ThreePhaseMsg::PreCommit(id) => MessageLabel::new("PRE-COMMIT", id.to_string(), false),
            ThreePhaseMsg::PreCommitted(id) => MessageLabel::new("ACK", id.to_string(), true),
            ThreePhaseMsg::Decision(id, true) => MessageLabel::new("COMMIT", id.to_string(), false),
            ThreePhaseMsg::Decision(id, false) => MessageLabel::new("ABORT", id.to_string(), false),
            ThreePhaseMsg::AskState(id) => MessageLabel::new("STATE?", id.to_string(), false),
            ThreePhaseMsg::State(id, true) => MessageLabel::new("PRE-COMMITTED", id.to_string(), true),
            ThreePhaseMsg::State(id, false) => MessageLabel::new("UNCERTAIN", id.to_string(), true),
            ThreePhaseMsg::Ask(id) => MessageLabel::new("DECISION?", id.to_string(), false),
        }
    }
}

/// A message of Paxos.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) enum PaxosMsg {
    Prepare(u64),
    Promise(u64, Option<(u64, String)>),
    Refuse(u64, u64),
    Accept(u64, String),
    Accepted(u64),
    Chosen(String),
    HandOver(String),
}

impl PaxosMsg {
    pub fn label(&self) -> MessageLabel {
        let (kind, label, number, reply) = match self {
            PaxosMsg::Prepare(n) => ("PREPARE", n.to_string(), Some(n), false),
            PaxosMsg::Promise(n, None) => ("PROMISE", n.to_string(), Some(n), true),
            PaxosMsg::Promise(n, Some((k, v))) => ("PROMISE", format!("{n} ({k}, {v})"), Some(n), true),
            PaxosMsg::Refuse(n, promised) => ("REFUSED", format!("{n} < {promised}"), Some(promised), true),
            PaxosMsg::Accept(n, v) => ("ACCEPT", format!("{n} {v}"), Some(n), false),
            PaxosMsg::Accepted(n) => ("ACCEPTED", n.to_string(), Some(n), true),
            PaxosMsg::Chosen(v) => ("CHOSEN", v.clone(), None, false),
            PaxosMsg::HandOver(v) => ("HAND OVER", v.clone(), None, false),
        };
        let epoch = number.map(|n| Epoch(i64::try_from(*n).unwrap_or(i64::MAX)));
        MessageLabel { epoch, ..MessageLabel::new(kind, label, reply) }
    }
}

/// A transaction in the history of a Zab server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct ZabTxn {
    pub zxid: Zxid,
    pub write: Write,
    /// The server whose client has made the request.
    pub origin: ServerId,
    pub request_id: RequestId,
}

/// A message of Zab, named as in its paper.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) enum ZabMsg {
    /// A heartbeat, with the established leader that the sender knows.
    Alive(Option<ServerId>),
    CEpoch(Epoch),
    NewEpoch(Epoch),
    /// The epoch; whether the promise is new, because only then it counts; the sender's current epoch; its history.
    AckEpoch(Epoch, bool, Epoch, Vec<ZabTxn>),
    NewLeader(Epoch, Vec<ZabTxn>),
    AckLeader(Epoch, Zxid),
    CommitLeader(Epoch, Zxid),
    Propose(ZabTxn),
    Ack(Zxid),
    Commit(Zxid),
    Forward(RequestId, Write),
}

impl ZabMsg {
    pub fn label(&self) -> MessageLabel {
        let (kind, label, epoch, reply) = match self {
            ZabMsg::Alive(_) => ("ALIVE", String::new(), None, false),
            ZabMsg::CEpoch(e) => ("CEPOCH", e.to_string(), Some(*e), false),
            ZabMsg::NewEpoch(e) => ("NEWEPOCH", e.to_string(), Some(*e), false),
            ZabMsg::AckEpoch(e, _, _, h) => ("ACK-E", format!("{e} [… {}]", last_zxid(h)), Some(*e), true),
            ZabMsg::NewLeader(e, h) => ("NEWLEADER", format!("{e} [… {}]", last_zxid(h)), Some(*e), false),
            ZabMsg::AckLeader(e, _) => ("ACK-LD", e.to_string(), Some(*e), true),
            ZabMsg::CommitLeader(e, z) => ("COMMIT-LD", z.to_string(), Some(*e), false),
            ZabMsg::Propose(t) => ("PROPOSE", format!("{} {}", t.zxid, t.write), Some(t.zxid.epoch()), false),
            ZabMsg::Ack(z) => ("ACK", z.to_string(), Some(z.epoch()), true),
            ZabMsg::Commit(z) => ("COMMIT", z.to_string(), Some(z.epoch()), false),
            ZabMsg::Forward(_, w) => ("REQUEST", w.to_string(), None, false),
        };
        MessageLabel { epoch, heartbeat: matches!(self, ZabMsg::Alive(_)), ..MessageLabel::new(kind, label, reply) }
    }
}

/// The zxid at the end of a history.
pub(super) fn last_zxid(history: &[ZabTxn]) -> Zxid {
    history.last().map_or(Zxid::ZERO, |t| t.zxid)
}
