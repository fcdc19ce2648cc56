//! The entries and messages of Raft.

use crate::compare::message_parts::{MessageLabel, RequestId, Write};
use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::id::{Epoch, ServerId, Zxid};

/// An entry of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Entry {
    /// Its term and its index, from 1. They identify it: no leader creates two entries with the same index.
    pub at: Zxid,
    pub write: Write,
    /// The server whose client has made the request.
    pub origin: ServerId,
    pub request_id: RequestId,
}

/// A message of Raft. The first field of those that the paper has is the sender's term.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) enum RaftMsg {
    /// With the candidate's last entry.
    RequestVote(Epoch, Zxid),
    /// The response to it.
    Vote(Epoch, bool),
    /// AppendEntries: the entry before the new ones, the new ones, and the number of committed entries.
    Append(Epoch, Zxid, Vec<Entry>, usize),
    /// The log equals the leader's up to this index. The last field says whether there were new entries.
    Appended(Epoch, usize, bool),
    /// The log doesn't have the entry with this index that comes before the new ones. It may have as many as the last
    /// field says.
    Rejected(Epoch, usize, usize),
    /// A client's request, for the leader.
    Request(RequestId, Write),
    /// The entry of a request is committed.
    Done(RequestId, Zxid),
}

impl RaftMsg {
    pub fn label(&self) -> MessageLabel {
        let (kind, label, term, reply) = match self {
            RaftMsg::RequestVote(term, last) => ("VOTE?", format!("{term} ({last})"), Some(*term), false),
            RaftMsg::Vote(term, true) => ("GRANTED", term.to_string(), Some(*term), true),
            RaftMsg::Vote(term, false) => ("DENIED", term.to_string(), Some(*term), true),
            RaftMsg::Append(term, prev, entries, _) => {
                let label = match entries.as_slice() {
                    [] => format!("after {prev}"),
                    [only] => format!("{} {}", only.at, only.write),
                    [first, .., last] => format!("{} … {}", first.at, last.at),
                };
                ("APPEND", label, Some(*term), false)
            }
            RaftMsg::Appended(term, upto, _) => ("APPENDED", upto.to_string(), Some(*term), true),
            RaftMsg::Rejected(term, prev, _) => ("REJECTED", prev.to_string(), Some(*term), true),
            RaftMsg::Request(_, write) => ("REQUEST", write.to_string(), None, false),
            RaftMsg::Done(_, at) => ("COMMITTED", at.to_string(), Some(at.epoch()), true),
        };
        let heartbeat = match self {
            RaftMsg::Append(_, _, entries, _) => entries.is_empty(),
            RaftMsg::Appended(_, _, new) => !new,
            _ => false,
        };
        MessageLabel { epoch: term, heartbeat, ..MessageLabel::new(kind, label, reply) }
    }
}

/// The last entry of a log.
pub(super) fn last(log: &[Entry]) -> Zxid {
    log.last().map_or(Zxid::ZERO, |entry| entry.at)
}
