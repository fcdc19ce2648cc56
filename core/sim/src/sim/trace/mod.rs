//! The events of a world as plain data, for event lists, captions and the comparison of runs. No part of the protocol
//! reads them.

pub mod step;
mod text;

use crate::sim::command::fault::MessageAct;
use crate::sim::command::{ClientId, Command};
use crate::sim::rule::Rule;
use crate::sim::trace::step::ProtocolStep;
use crate::sim::view::Place;
use alloc::string::String;
use alloc::sync::Arc;
use zebu_client::recipe::{self, Kind};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_protocol::protocol_event::ProtocolEvent;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::EventKind;
use zebu_stream::message::{ClientRequest, ClientResponse, Message, MessageKind};

/// An event with its time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceRecord {
    /// When it happened.
    pub at: Instant,
    /// The number of the world's event during which it happened (see [`crate::sim::World::events`]). Several records
    /// may have the same number.
    pub event_number: u64,
    /// What happened.
    pub event: TraceEvent,
}

/// An event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TraceEvent {
    /// A command was carried out.
    Command { command: Command },
    /// A server started from its disk.
    Started { server: ServerId },
    /// A server stopped. Of its `unsynced` records, `kept` are on its disk nevertheless.
    Stopped { server: ServerId, unsynced: u32, kept: u32 },
    /// A server stopped itself because of an error.
    Halted { server: ServerId, why: String },
    /// A server was paused.
    Paused { server: ServerId },
    /// A paused server was resumed.
    Resumed { server: ServerId },
    /// A protocol event at a server.
    Note { server: ServerId, what: ProtocolEvent },
    /// A server's disk finished a sync: everything up to `upto` is durable.
    Synced { server: ServerId, upto: Zxid, records: u32 },
    /// A server's snapshot of `upto` is durable.
    Compacted { server: ServerId, upto: Zxid },
    /// A message was sent. Its `id` is never reused in a world.
    Sent { id: u64, from: Place, to: Place, message: Arc<Message> },
    /// A message arrived and was handled.
    Delivered { id: u64, from: Place, to: Place, message: Arc<Message> },
    /// A message was lost.
    Lost { id: u64, from: Place, to: Place, kind: MessageKind, why: LossReason },
    /// A client sent a request.
    Asked { client: ClientId, server: Option<ServerId>, request: ClientRequest },
    /// A client got a response, with the error and the zxid if there are any.
    Answered {
        client: ClientId,
        request: ClientRequest,
        response: Arc<ClientResponse>,
        error: Option<ZkError>,
        zxid: Option<Zxid>,
    },
    /// A client got a watch event.
    WatchFired { client: ClientId, kind: EventKind, path: String },
    /// A client's session changed.
    Session { client: ClientId, session: SessionId, what: SessionChange },
    /// A server started to serve clients in an epoch, or stopped.
    Serving { server: ServerId, epoch: Option<Epoch> },
    /// A client's recipe reported an event.
    Recipe { client: ClientId, recipe: Kind, path: String, what: recipe::Event },
    /// A scenario's expectation was checked.
    Expected { what: String, met: bool },
    /// An invariant was violated.
    Violation { rule: Rule, detail: String },
    /// A server found its newest snapshot damaged when it started and used an older one, `used` (zero: none), with a
    /// longer part of its log.
    SnapshotRefused { server: ServerId, refused: Zxid, why: String, used: Zxid },
    /// A fault that waited for a message was applied to it.
    Caught { id: u64, from: Place, to: Place, kind: MessageKind, act: MessageAct },
    /// A step of a compared protocol at a server.
    ProtocolStep { server: ServerId, what: ProtocolStep },
    /// An invariant of a compared protocol was violated.
    ProtocolViolation { rule: String, detail: String },
    /// Something around the servers failed or works again.
    Failure { what: String },
    /// The stream of a real server has become more or less complete.
    Stream { server: ServerId, what: StreamNotice },
    /// Something has happened to the room on a machine.
    Space { server: ServerId, what: SpaceNotice },
}

/// What has happened to the disk or the memory of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpaceNotice {
    /// Other programs have filled the disk, except for this many bytes.
    DiskFilled { left: u64 },
    /// Their files are gone.
    DiskFreed,
    /// The system ends the process.
    OutOfMemory,
}

/// What has happened to the stream of a real server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StreamNotice {
    /// It has had nothing for too long.
    Silent,
    /// It leaves out single writes from now on.
    Summarising,
    /// It has all writes again.
    Complete,
    /// Events are missing here.
    Gap,
}

impl TraceRecord {
    pub fn new(at: Instant, event_number: u64, event: TraceEvent) -> TraceRecord {
        TraceRecord { at, event_number, event }
    }
}

impl TraceEvent {
    pub(crate) fn answered(
        client: ClientId,
        request: ClientRequest,
        response: Arc<ClientResponse>,
        zxid: Option<Zxid>,
    ) -> TraceEvent {
        TraceEvent::Answered { client, request, error: response.error(), response, zxid }
    }
}

/// Why a message was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LossReason {
    /// Its connection was closed or reset.
    ConnectionClosed,
    /// The receiver isn't running.
    ReceiverDown,
    /// A newer notification replaced it.
    Replaced,
    /// A fault dropped it, which broke its connection.
    Dropped,
    /// It was a duplicate.
    Duplicate,
}

/// A change of a client's session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SessionChange {
    /// It was opened.
    Opened,
    /// It continues at this server.
    Resumed { server: ServerId },
    /// It lost its connection. It lives on until it expires.
    Disconnected,
    /// It expired.
    Expired,
    /// It was closed.
    Closed,
}
