//! What may follow the settings at the end of a record. Older readers ignore it.

use alloc::boxed::Box;
use alloc::string::String;
use bytes::Bytes;
use zebu_protocol::id::Zxid;
use zebu_protocol::wire::notification::ServerState;

/// The end of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Annex {
    /// What `zebu lab` found when it asked the step's server.
    Observation(Observation),
    /// The state in this step has all ephemeral znodes, even if it lacks others.
    AllEphemerals,
    /// In the header of a saved file: its incidents, as JSON.
    Incidents(Bytes),
}

/// A server as seen from outside.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Observation {
    /// It serves clients.
    Sample(Box<Sample>),
    /// It runs, but has no leader.
    NoQuorum,
    /// Its port refuses connections.
    Down,
    /// It can't be read.
    Unread(Unread),
}

/// What a server answers to `srvr`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sample {
    /// Its role. `Looking` if it serves only reads.
    pub state: ServerState,
    /// The last transaction that it has applied.
    pub zxid: Zxid,
    /// The transactions that it has yet to apply; `None` without a leader, and between two epochs.
    pub lag: Option<u32>,
    /// It still lacks transactions that the leader had in an earlier round of samples.
    pub is_behind: bool,
    /// Its client connections.
    pub connections: u64,
    /// Its mean and its longest response time, microseconds.
    pub latency_us: (u64, u64),
    /// The number of its znodes.
    pub znodes: u64,
    /// The sessions of the ensemble, if it tells.
    pub sessions: Option<u64>,
    /// The version of its program.
    pub version: String,
}

/// Why the state of a server is unknown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unread {
    /// It is a member, but none of its addresses has answered yet.
    NotReached,
    /// It has stopped to answer. It may be paused, down or unreachable.
    NoAnswer,
    /// It doesn't allow `srvr`.
    Disabled,
    /// Its stream or recording has nothing about this time.
    NotRecorded,
}

/// How much is known about a server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    /// Its stream tells everything that it does.
    Streamed,
    /// It runs, and is asked for its state from time to time.
    Sampled,
    /// It was seen to be down.
    Down,
    /// Nothing is known about its present state.
    Unknown(Unread),
}
