//! The types that the messages of all compared protocols share.

use crate::sim::trace::step::StepValue;
use alloc::string::String;
use core::fmt;
use serde::Serialize;
use zebu_protocol::id::Epoch;
use zebu_stream::message::{Subject, Transaction};

/// A write that a client requests: a row and its value. For Paxos only the value counts.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct Write {
    pub path: String,
    pub data: String,
}

impl Write {
    pub fn transaction(&self) -> Transaction {
        Transaction::Write { path: self.path.clone(), value: Some(self.data.clone()) }
    }

    pub fn step_value(&self) -> StepValue {
        StepValue::Write(self.transaction())
    }
}

impl fmt::Display for Write {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.path, self.data)
    }
}

/// The id of a client's request, which is never reused in a world.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct RequestId(pub u64);

/// The subject of a message that has only an epoch or a term.
pub(super) fn number(epoch: Epoch) -> Subject {
    Subject::Number(epoch.0.unsigned_abs())
}
