//! The view of a world at one moment, as plain data. The lab's stage, its text version and the conditions of scenarios
//! read it. No part of the protocol does.
//!
//! A *compared protocol* is one that the lab shows beside ZooKeeper, such as Raft or Paxos (`core/sim/src/compare`).

mod client;
pub mod data;
pub mod protocol;
mod selection;
mod server;

pub use client::{ClientView, TranscriptEntry};
pub use server::{
    ConfigView, DiskView, DisplayState, LogCell, MembersView, ProtocolFigures, ProtocolView, RaftOptions, ReadView,
    ServerDetails, ServerView, SessionView, TransactionCache, ZnodeView,
};

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;
use serde::{Deserialize, Serialize};
use zebu_protocol::id::ServerId;
use zebu_protocol::state_hash::StateHash;
use zebu_protocol::status::Deadline;
use zebu_protocol::time::Instant;
use zebu_stream::ClientId;
use zebu_stream::message::Message;

/// The view of a whole world.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WorldView {
    /// Simulated time.
    pub at: Instant,
    /// Events executed since the start.
    pub events: u64,
    /// Servers in order of id.
    pub servers: Vec<ServerView>,
    /// Links that are cut or slow, by direction.
    pub links: Vec<LinkView>,
    /// Messages in flight, in order of sending.
    pub flights: Vec<Flight>,
    /// Clients in order of id.
    pub clients: Vec<ClientView>,
    /// The invariants, which are checked after every event.
    pub checks: Vec<CheckView>,
    /// The next event.
    pub next: Option<Upcoming>,
}

impl WorldView {
    /// A hash of the servers' roles, epochs, logs and trees. Unlike [`crate::sim::World::digest`], it doesn't depend on
    /// how the protocol represents its state, so it can be compared across versions.
    pub fn digest(&self) -> u64 {
        let mut digest = StateHash::new();
        for server in &self.servers {
            let role = match server.state {
                DisplayState::Looking => 0,
                DisplayState::Following => 1,
                DisplayState::Leading => 2,
                DisplayState::Observing => 3,
                DisplayState::Down => 4,
            };
            let committed = server.committed_by_process();
            for value in [server.id.0, role, server.epoch.0, server.logged.0, committed.0, server.tree_digest] {
                digest.word(value.cast_unsigned());
            }
        }
        digest.finish()
    }
}

/// A link in one direction that is cut or slow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LinkView {
    /// Sending side.
    pub from: ServerId,
    /// Receiving side.
    pub to: ServerId,
    /// Whether it is cut.
    pub cut: bool,
    /// Extra latency, milliseconds.
    pub delay_ms: u32,
}

/// Where a message starts or ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Place {
    /// A server.
    Server(ServerId),
    /// A client.
    Client(ClientId),
}

/// A message in flight. Its position follows from the time: `(now - sent) / (due - sent)`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Flight {
    /// Its number, which is never reused in a world.
    pub id: u64,
    /// The sender.
    pub from: Place,
    /// The receiver.
    pub to: Place,
    /// What it says.
    pub message: Arc<Message>,
    /// When it was sent.
    pub sent: Instant,
    /// When it arrives (or would, on a cut link).
    pub due: Instant,
    /// Whether the link is cut.
    pub lost: bool,
}

impl Flight {
    /// A message that is in flight during `time`, on a link that is not cut.
    pub fn new(id: u64, from: Place, to: Place, message: Arc<Message>, time: Range<Instant>) -> Flight {
        Flight { id, from, to, message, sent: time.start, due: time.end, lost: false }
    }
}

/// One invariant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckView {
    /// Its stable name: `one-leader-per-epoch` …
    pub name: String,
    /// How it was violated; `None` while it holds.
    pub broken: Option<String>,
}

/// A future event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NextEvent {
    /// When.
    pub at: Instant,
    /// Where.
    pub place: Place,
    /// A description in English.
    pub what: String,
    /// A heartbeat or another event of little interest.
    pub quiet: bool,
}

/// A future event, as things stand now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Upcoming {
    /// When and where it happens, and what.
    pub event: NextEvent,
    /// The message that arrives, if it is one.
    pub message: Option<u64>,
    /// The timer that expires, if it is one.
    pub timer: Option<Deadline>,
    /// Whether a disk finishes a sync.
    pub is_disk_sync: bool,
}
