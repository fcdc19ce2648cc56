//! The view of a world at one moment, as plain data. The lab's stage, its text version and the conditions of scenarios
//! read it. No part of the protocol does.
//!
//! A *compared protocol* is one that the lab shows beside ZooKeeper, such as Raft or Paxos (`core/sim/src/compare`).

pub mod data;
pub mod protocol;
mod selection;

use crate::sim::spec::ElectionTimeout;
use crate::sim::view::protocol::{Fact, Role, Stage};
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use zebu_protocol::config::MemberKind;
use zebu_protocol::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_protocol::protocol_event::PhaseName;
use zebu_protocol::state_hash::StateHash;
use zebu_protocol::status::{Deadline, Timer};
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::Vote;
use zebu_stream::ClientId;
#[doc(inline)]
pub use zebu_stream::{ClientView, TranscriptEntry};

/// The view of a whole world.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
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
    pub next: Option<NextEvent>,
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

/// The state of a server as the lab shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DisplayState {
    /// Looking for a leader.
    Looking,
    /// Following a leader.
    Following,
    /// Leading, or trying to.
    Leading,
    /// Following without a vote.
    Observing,
    /// Not running.
    Down,
}

/// One server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerView {
    /// Its id.
    pub id: ServerId,
    /// Whether it votes.
    pub kind: MemberKind,
    /// Its state.
    #[serde(rename = "shown")]
    pub state: DisplayState,
    /// Whether a command has paused it.
    pub paused: bool,
    /// Its phase, while it runs.
    pub phase: Option<PhaseName>,
    /// The epoch that it is in or tries to enter; while looking, its current epoch.
    pub epoch: Epoch,
    /// The `acceptedEpoch` file.
    pub accepted: Epoch,
    /// The `currentEpoch` file.
    pub current: Epoch,
    /// The leader that it follows.
    pub leader: Option<ServerId>,
    /// Whether it serves clients.
    pub serving: bool,
    /// Its election round.
    pub round: i64,
    /// Its vote while looking; afterwards, the vote that won.
    pub vote: Option<Vote>,
    /// The votes it has received in this round, by voter.
    pub ballots: Vec<(ServerId, Vote)>,
    /// The last transaction in its log.
    pub logged: Zxid,
    /// The last transaction known to be durable.
    pub synced: Zxid,
    /// The last transaction that it has committed and applied. For a server that is down: the last transaction that it
    /// knew to be committed, as far as its disk still has it.
    pub committed: Zxid,
    /// The zxid of its snapshot.
    pub snapshot: Zxid,
    /// The log in memory, oldest first.
    pub log: Vec<LogCell>,
    /// While leading: the uncommitted proposals, each with the servers that have acknowledged it.
    pub outstanding: Vec<(Zxid, Vec<ServerId>)>,
    /// The number of acknowledgements that commit a proposal.
    pub quorum: usize,
    /// The digest of its tree.
    pub tree_digest: i64,
    /// Its znodes in path order.
    pub tree: Vec<ZnodeView>,
    /// The sessions it knows.
    pub sessions: Vec<SessionView>,
    /// Its next deadline and what it is for.
    pub deadline: Option<(Instant, Deadline)>,
    /// The state of a compared protocol; `None` for ZooKeeper.
    #[serde(rename = "model", default, skip_serializing_if = "Option::is_none")]
    pub protocol: Option<ProtocolView>,
    /// Details for the inspector.
    #[serde(rename = "inside")]
    pub details: ServerDetails,
}

impl ServerView {
    /// The last transaction that the server's process knows to be committed. For a stopped ZooKeeper server this is the
    /// zxid of its snapshot, while the field `committed` keeps what it knew before it stopped.
    pub fn committed_by_process(&self) -> Zxid {
        let stopped = self.state == DisplayState::Down && self.protocol.is_none();
        if stopped { self.snapshot } else { self.committed }
    }
}

/// Details of a server: timers, disk, learners.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServerDetails {
    /// Its running timers in the world's time, the most important one first.
    pub timers: Vec<Timer>,
    /// While leading: the learners that are synchronised and get every proposal.
    pub learners: Vec<ServerId>,
    /// Its disk.
    pub disk: DiskView,
    /// The configuration as far as it knows, if that can change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub members: Option<MembersView>,
}

/// The configuration as one server knows it. While a change is proposed, a quorum of both configurations is needed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MembersView {
    /// The configuration in force.
    pub committed: ConfigView,
    /// A proposed configuration that isn't committed as far as this server knows.
    pub proposed: Option<ConfigView>,
}

/// One configuration.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConfigView {
    /// The zxid of the change that made it.
    pub version: Zxid,
    /// The voters.
    pub voters: Vec<ServerId>,
    /// The observers.
    pub observers: Vec<ServerId>,
    /// The number of votes that are a quorum.
    pub quorum: usize,
}

/// A disk: its files, and what waits for a sync.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskView {
    /// The zxids of the snapshots, oldest first. They are part of the file names.
    pub snapshots: Vec<Zxid>,
    /// The log files, oldest first: the first zxid (part of the file name), the last one, and the number of
    /// transactions.
    pub logs: Vec<(Zxid, Zxid, usize)>,
    /// The size of the newest log file in bytes, with the space that is reserved in advance.
    #[serde(default)]
    pub log_size: u64,
    /// Records that are written, but not synced, so a crash may lose them.
    pub unsynced: Vec<String>,
    /// How many of the `unsynced` records the running sync covers.
    pub syncing: usize,
    /// What the server read from this disk at its last start.
    pub read: Option<ReadView>,
}

/// What a server has read from its disk when it started.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadView {
    /// The zxid of the snapshot.
    pub snapshot: Zxid,
    /// The last transaction that was replayed.
    pub last: Zxid,
    /// The number of transactions that were replayed.
    pub replayed: usize,
}

/// The state of a server in a compared protocol.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProtocolView {
    /// Its role.
    pub role: Role,
    /// Its stage.
    pub stage: Stage,
    /// The subject of the stage: a transaction, a number, a value.
    pub about: String,
    /// The most important fact. Without one, epoch and zxids are shown, as for ZooKeeper.
    pub badge: Option<(Fact, String)>,
    /// A second fact to show next to it.
    pub beside: Option<(Fact, String)>,
    /// Whether it leads or coordinates.
    pub crown: bool,
    /// All facts.
    pub facts: Vec<(Fact, String)>,
    /// Log entries that will never be committed.
    pub void: Vec<Zxid>,
    /// For Raft: the options of the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub raft: Option<RaftOptions>,
}

/// The options of a run of Raft that the lab can change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RaftOptions {
    /// The seed.
    pub seed: u64,
    /// From where the servers draw their election timeouts.
    pub timeout_ms: ElectionTimeout,
}

/// One transaction in a server's log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogCell {
    /// Its zxid.
    pub zxid: Zxid,
    /// A short label: `/x=A`, `+session`, `−/x`.
    pub label: String,
    /// Whether it is durable on this server.
    pub synced: bool,
    /// Whether this server has acknowledged it.
    pub acked: bool,
    /// Whether this server knows that it is committed.
    pub committed: bool,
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
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flight {
    /// Its number, which is never reused in a world.
    pub id: u64,
    /// The sender.
    pub from: Place,
    /// The receiver.
    pub to: Place,
    /// Type: `VOTE`, `PROPOSAL`, `ACK`, `CONNECT`, `create` …
    pub kind: String,
    /// A short label: `1:5`, `3 (1:5)`, `/x=A`.
    pub label: String,
    /// The epoch that determines its colour.
    pub epoch: Option<Epoch>,
    /// Whether it is a response (ACK, reply, pong).
    pub reply: bool,
    /// Whether it is a ping or a pong.
    pub heartbeat: bool,
    /// When it was sent.
    pub sent: Instant,
    /// When it arrives (or would, on a cut link).
    pub due: Instant,
    /// Whether the link is cut.
    pub lost: bool,
}

/// One znode.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ZnodeView {
    /// Its path.
    pub path: String,
    /// Its data as text, at most 40 characters.
    pub data: String,
    /// The version of its data.
    pub version: i32,
    /// The session that owns an ephemeral znode.
    pub owner: Option<SessionId>,
    /// The number of clients of this server that watch it.
    pub watches: usize,
    /// The zxid of its last change.
    pub mzxid: Zxid,
}

/// One session as a server knows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionView {
    /// Its id.
    pub id: SessionId,
    /// Its timeout, milliseconds.
    pub timeout_ms: i32,
    /// When it expires if nothing is heard from its client; only on the leader.
    pub expires: Option<Instant>,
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
