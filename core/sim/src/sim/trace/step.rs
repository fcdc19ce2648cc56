//! The steps that servers make in the compared protocols.

use crate::sim::view::protocol::{RaftStep, StepKind};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_stream::message::Transaction;

/// One step of one server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProtocolStep {
    pub kind: StepKind,
    /// In Raft, the step itself. `kind` is then the closest step of the other protocols.
    pub raft: Option<RaftStep>,
    pub id: StepId,
    pub value: StepValue,
    /// The servers it comes from or goes to.
    pub by: Vec<ServerId>,
}

/// What a step belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepId {
    Nothing,
    /// An epoch, a term or a proposal number.
    Number(Epoch),
    /// A transaction or an entry of a log.
    Zxid(Zxid),
}

/// What a step is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepValue {
    Nothing,
    Write(Transaction),
    /// The proposal that an acceptor had accepted before its promise.
    Accepted {
        number: u64,
        value: String,
    },
    Decision {
        commits: bool,
    },
    Abort(AbortReason),
    /// The end of a history.
    Last(Zxid),
    /// The entries that a server has removed from its log.
    Removed(Vec<(Zxid, Transaction)>),
}

/// Why a transaction is aborted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AbortReason {
    VotedNo,
    Timeout,
    Restart,
}

impl ProtocolStep {
    /// A step without a value and without other servers.
    pub fn new(kind: StepKind, id: StepId) -> ProtocolStep {
        ProtocolStep { kind, raft: None, id, value: StepValue::Nothing, by: Vec::new() }
    }

    /// The number of the transaction, proposal or epoch, which determines the colour.
    pub fn number(&self) -> Option<Epoch> {
        match self.id {
            StepId::Nothing => None,
            StepId::Number(number) => Some(number),
            StepId::Zxid(zxid) => Some(zxid.epoch()),
        }
    }

    pub fn zxid(&self) -> Option<Zxid> {
        if let StepId::Zxid(zxid) = self.id { Some(zxid) } else { None }
    }
}

impl From<Zxid> for StepId {
    fn from(zxid: Zxid) -> StepId {
        StepId::Zxid(zxid)
    }
}

impl From<Epoch> for StepId {
    fn from(epoch: Epoch) -> StepId {
        StepId::Number(epoch)
    }
}

impl From<u64> for StepId {
    fn from(number: u64) -> StepId {
        StepId::Number(Epoch(i64::try_from(number).unwrap_or(i64::MAX)))
    }
}

impl fmt::Display for StepId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StepId::Nothing => Ok(()),
            StepId::Number(number) => number.fmt(f),
            StepId::Zxid(zxid) => zxid.fmt(f),
        }
    }
}

impl fmt::Display for StepValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StepValue::Nothing => Ok(()),
            StepValue::Write(transaction) => f.write_str(&transaction.label()),
            StepValue::Accepted { number, value } => write!(f, "({number}, {value})"),
            StepValue::Decision { commits: true } => f.write_str("COMMIT"),
            StepValue::Decision { commits: false } => f.write_str("ABORT"),
            StepValue::Abort(AbortReason::VotedNo) => f.write_str("after a NO"),
            StepValue::Abort(AbortReason::Timeout) => f.write_str("after a timeout"),
            StepValue::Abort(AbortReason::Restart) => f.write_str("after a restart"),
            StepValue::Last(zxid) => zxid.fmt(f),
            StepValue::Removed(entries) => {
                let labels = entries.iter().map(|(zxid, transaction)| format!("{zxid} {}", transaction.label()));
                f.write_str(&labels.collect::<Vec<_>>().join(", "))
            }
        }
    }
}

impl fmt::Display for ProtocolStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.raft.map_or(self.kind.text(), RaftStep::text))?;
        for part in [self.id.to_string(), self.value.to_string()] {
            if !part.is_empty() {
                write!(f, " {part}")?;
            }
        }
        if !self.by.is_empty() {
            let by: Vec<String> = self.by.iter().map(ToString::to_string).collect();
            write!(f, " ({})", by.join(", "))?;
        }
        Ok(())
    }
}
