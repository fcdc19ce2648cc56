//! The types that the messages of all compared protocols share.

use alloc::string::String;
use core::fmt;
use serde::Serialize;
use zebu_protocol::id::Epoch;

/// A write that a client requests: a row and its value. For Paxos only the value counts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct Write {
    pub path: String,
    pub data: String,
}

impl fmt::Display for Write {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.path, self.data)
    }
}

/// The id of a client's request, which is never reused in a world.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct RequestId(pub u64);

/// How the lab shows a message.
pub(super) struct MessageLabel {
    pub kind: &'static str,
    pub label: String,
    pub epoch: Option<Epoch>,
    pub reply: bool,
    pub heartbeat: bool,
}

impl MessageLabel {
    pub fn new(kind: &'static str, label: String, reply: bool) -> MessageLabel {
        MessageLabel { kind, label, epoch: None, reply, heartbeat: false }
    }
}
