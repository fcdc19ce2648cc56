//! The records of an event stream.

use crate::annex::Annex;
use crate::client::{ClientId, ReportedClient};
use crate::message::{Message, MessageKind};
use crate::origin::Origin;
use crate::settings::Settings;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_protocol::config::MemberKind;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::protocol_event::ProtocolEvent;
use zebu_protocol::status::{Status, Timer};
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::Notification;
use zebu_protocol::wire::peer::PeerMsg;

/// One record.
#[derive(Clone, Debug)]
pub enum Record {
    /// The first record of a capture.
    Header(Header),
    /// Something happened.
    Step(ServerStep),
    /// The state from which a simulation is to start.
    Origin(Origin),
}

/// Where a capture comes from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Source {
    /// From running servers that the lab may control.
    Demo,
    /// From running servers.
    Servers,
    /// From files. No more steps will follow.
    #[default]
    Files,
}

/// Describes a capture, or a part of one.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Header {
    /// Where it comes from.
    pub source: Source,
    /// Whether its steps follow those that the reader has. Otherwise they replace them.
    pub is_continued: bool,
    /// The position from which to ask for more steps.
    pub next: u64,
    /// The wall clock at time 0 of its steps, milliseconds since 1970.
    pub began_ms: i64,
    /// The moment to show first.
    pub open_at: Option<Instant>,
    /// Problems that the viewer should know about, in English.
    pub warnings: Vec<String>,
}

/// An input of one server with the decisions that it caused, or a report about the server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerStep {
    /// When: by the server's clock in its own stream, by the common clock in a capture.
    pub at: Instant,
    /// The server. [`ServerId::NONE`] for the demo's clients and links.
    pub server: ServerId,
    /// What happened, in order.
    pub items: Vec<Item>,
}

/// A step with the optional end of its record.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ExtendedStep {
    /// The step.
    pub step: ServerStep,
    /// The server's settings. They come with each [`Item::State`], except from older versions.
    pub settings: Option<Box<Settings>>,
    /// What follows them.
    pub annex: Option<Annex>,
}

impl ServerStep {
    /// The step with the settings of its server.
    pub fn with(self, settings: Option<Settings>) -> ExtendedStep {
        ExtendedStep { step: self, settings: settings.map(Box::new), annex: None }
    }
}

impl ExtendedStep {
    /// The same with this annex.
    pub fn annexed(self, annex: Option<Annex>) -> ExtendedStep {
        ExtendedStep { annex, ..self }
    }

    /// The same at another time.
    pub fn moved_to(mut self, at: Instant) -> ExtendedStep {
        self.step.at = at;
        self
    }
}

impl core::ops::Deref for ExtendedStep {
    type Target = ServerStep;

    fn deref(&self) -> &ServerStep {
        &self.step
    }
}

/// A part of a step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Item {
    /// The server's log and znodes. A stream has this at its beginning and after each gap.
    State(Box<ServerState>),
    /// Its role and zxids after the step.
    Summary(Box<Summary>),
    /// Its process has started.
    Started,
    /// Its stream has broken off.
    Stopped,
    /// It stopped itself, for this reason.
    Halted(String),
    /// The demo has paused (true) or resumed it.
    Paused(bool),
    /// It has sent nothing for too long (true), or sends again.
    Silent(bool),
    /// A decision.
    Event(ProtocolEvent),
    /// It serves clients in this epoch, or has stopped to.
    Serving(Option<Epoch>),
    /// It sent a message.
    Sent(ServerMessage),
    /// It received a message.
    Received(ServerMessage),
    /// It appended a transaction to its log.
    Logged { zxid: Zxid, txn: Bytes },
    /// It removed the transactions after this one.
    Truncated(Zxid),
    /// Its disk made `records` records durable, with the transactions up to `upto`.
    Synced { upto: Zxid, records: u32 },
    /// Single writes are left out from now on because of the rate limit (true), or are included again.
    Summarising(bool),
    /// Steps were dropped here, because the reader was too slow.
    Gap,
    /// Its recent rates and latencies.
    Traffic(Traffic),
    /// The links that the demo has cut, by direction, and the command that changed them, as JSON.
    Links { cut: Vec<(ServerId, ServerId)>, command: String },
    /// The state of one of the demo's clients.
    Client(Box<ReportedClient>),
    /// Such a client sent a request.
    Asked { client: ClientId, server: Option<ServerId>, line: String },
    /// It got a response, with the code of the error if there was one.
    Answered { client: ClientId, line: String, answer: String, error: Option<i32>, zxid: Option<Zxid> },
}

/// What a server has in memory, as far as the reader's filter lets it through.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerState {
    /// The members of the ensemble.
    pub members: Vec<(ServerId, MemberKind)>,
    /// The number of acknowledgements that commit a proposal.
    pub quorum: usize,
    /// `tickTime`.
    pub tick_ms: u32,
    /// `initLimit`.
    pub init_limit: u32,
    /// `syncLimit`.
    pub sync_limit: u32,
    /// The last transaction in `tree`.
    pub applied: Zxid,
    /// Sessions and znodes, as the body of a snapshot.
    pub tree: Bytes,
    /// The transaction before `log`.
    pub base: Zxid,
    /// The end of its log.
    pub log: Vec<(Zxid, Bytes)>,
}

/// The part of a server's state that changes with most steps.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    /// Role, votes and zxids. Only the oldest outstanding proposals are listed.
    pub status: Status,
    /// Its timers. They count from the time of the step.
    pub timers: Vec<Timer>,
    /// The number of all its znodes.
    pub znodes: usize,
    /// The digest of all its znodes.
    pub tree_digest: i64,
}

/// What a server did since its previous report.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Messages per second, by receiver. Pings don't count.
    pub sent: Vec<(ServerId, u32)>,
    /// Commits per second.
    pub commits: u32,
    /// The latest mean time from a proposal to its commit, microseconds.
    pub commit_us: Option<u64>,
    /// The latest mean time from a write to the log until it is durable, microseconds.
    pub sync_us: Option<u64>,
}

/// A message between servers, in words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerMessage {
    /// The other server.
    pub peer: ServerId,
    /// `VOTE`, `PROPOSAL`, `ACK` …
    pub kind: String,
    /// Its most important fields.
    pub label: String,
    /// The epoch that it belongs to.
    pub epoch: Option<Epoch>,
    /// Whether it answers another message.
    pub reply: bool,
    /// Whether it is a ping or the answer to one.
    pub heartbeat: bool,
}

impl ServerMessage {
    /// Describes a packet of a quorum connection.
    pub fn of_packet(peer: ServerId, packet: &PeerMsg) -> ServerMessage {
        ServerMessage::new(peer, &Message::of_packet(packet))
    }

    /// Describes a notification.
    pub fn of_vote(peer: ServerId, notification: &Notification) -> ServerMessage {
        ServerMessage::new(peer, &Message::of_vote(notification))
    }

    fn new(peer: ServerId, message: &Message) -> ServerMessage {
        ServerMessage {
            peer,
            kind: message.kind.name().into(),
            label: message.subject.label(),
            epoch: message.epoch,
            reply: message.is_reply,
            heartbeat: message.is_heartbeat,
        }
    }

    /// The message, as far as these words tell it.
    pub fn message(&self) -> Message {
        let message = Message::reported(self.message_kind(), &self.label);
        Message { epoch: self.epoch, is_reply: self.reply, is_heartbeat: self.heartbeat, ..message }
    }

    /// The kind that `kind` names.
    pub fn message_kind(&self) -> MessageKind {
        MessageKind::named(&self.kind)
    }

    /// Whether the other one, as seen from the other end, may be the same message.
    pub fn matches(&self, other: &ServerMessage) -> bool {
        self.kind == other.kind && self.label == other.label
    }

    /// Whether a server sends equal messages again and again.
    pub fn repeats(&self) -> bool {
        self.heartbeat || self.message_kind() == MessageKind::Vote
    }
}

/// The number of transactions that are kept of each log.
pub const LOG_ENTRIES: usize = 2000;
