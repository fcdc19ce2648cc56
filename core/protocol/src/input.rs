//! What a driver reports to a server. Additional [`Input::Tick`]s are harmless. Everything else must be reported
//! exactly once.

use crate::id::{ClientConnId, ConnId, Lsn, ServerId, SessionId, Zxid};
use crate::protocol_event::SyncKind;
use crate::wire::client::{ConnectRequest, Request};
use crate::wire::notification::Notification;
use crate::wire::op::OpCode;
use crate::wire::peer::PeerMsg;
use crate::wire::record::Id;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use serde::{Deserialize, Serialize};

/// An event outside the core.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Input {
    /// The deadline from [`crate::server::Server::next_deadline`] has passed.
    Tick,
    /// A notification arrived on the election connection with `from`.
    Notification {
        /// The other server, as identified at the start of the connection.
        from: ServerId,
        /// The message.
        notification: Notification,
    },
    /// A notification could not be delivered: the host of `by` refused the connection to its election port, so that
    /// server is not running.
    Refused {
        /// The other server.
        by: ServerId,
    },
    /// A server has connected to the quorum port.
    Accepted {
        /// The new connection.
        conn: ConnId,
    },
    /// A connection requested by [`crate::effect::Effect::Dial`] is up.
    Connected {
        /// The server to connect to.
        to: ServerId,
        /// The new connection.
        conn: ConnId,
    },
    /// The connection could not be made.
    DialFailed {
        /// The server to connect to.
        to: ServerId,
    },
    /// A packet arrived on a quorum connection. The driver must report the packets of a connection in order, except
    /// that an ACK may overtake a forwarded request of a client.
    Packet {
        /// The connection.
        conn: ConnId,
        /// The packet.
        msg: PeerMsg,
    },
    /// Part of a long transfer was sent or received on a quorum connection, so the other side is alive. Drivers report
    /// this about once a second while a learner is sent history or receives a state.
    Progress {
        /// The connection.
        conn: ConnId,
    },
    /// The driver has started to send the history requested by [`crate::effect::Effect::SendHistory`].
    HistoryBegun {
        /// The connection.
        conn: ConnId,
        /// The first packet that the driver has chosen: DIFF, TRUNC or SNAP.
        kind: SyncKind,
    },
    /// The requested history was sent completely.
    HistorySent {
        /// The connection.
        conn: ConnId,
        /// The last transaction in it.
        upto: Zxid,
    },
    /// The requested history could not be sent from the disk.
    HistoryFailed {
        /// The connection.
        conn: ConnId,
        /// The reason.
        why: HistoryFault,
    },
    /// A quorum connection ended, perhaps because the server dropped it. Nothing more arrives on it.
    Closed {
        /// The connection.
        conn: ConnId,
    },
    /// All storage effects up to `upto` are durable. Never goes back. Also reported for effects that need no sync.
    Synced {
        /// The last durable effect.
        upto: Lsn,
    },
    /// Storage failed to write or sync. The server stops, and never tries again.
    StorageFailed {
        /// The system's error message.
        what: String,
    },
    /// A snapshot of everything up to `upto` is durable.
    Compacted {
        /// The last transaction in the snapshot.
        upto: Zxid,
    },
    /// A client connection has a request for the server.
    Submit {
        /// The connection.
        conn: ClientConnId,
        /// The request.
        request: Submission,
    },
    /// These sessions were heard from since the last `Touched`. Drivers report this at least every half tick.
    Touched {
        /// Their ids.
        sessions: Vec<SessionId>,
    },
    /// A new election connection is up. Must be reported before anything that arrives on it. The server answers with
    /// its current notification, which must be sent first.
    ElectionConnected {
        /// The other server.
        with: ServerId,
    },
    /// The process is to end. The server takes no more requests, and finishes those in progress. The driver ends it
    /// when [`Server::may_stop`](crate::server::Server::may_stop) says so.
    Stop,
}

/// A client's request to the server. Requests of one connection are answered in order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Submission {
    /// The handshake, for a new or an existing session.
    Connect(ConnectRequest),
    /// A write, or closeSession.
    Write {
        /// Its session.
        session: SessionId,
        /// The client's number of the request.
        xid: i32,
        /// The operation.
        op: OpCode,
        /// The encoded request.
        body: Bytes,
        /// The client's identities.
        auth: Vec<Id>,
    },
    /// A sync. Answered once everything that the leader had proposed before it is applied here.
    Sync {
        /// Its session.
        session: SessionId,
        /// The client's number of the request.
        xid: i32,
        /// Returned in the reply.
        path: String,
    },
    /// The connection ended, and can't be sent anything. The session continues.
    Gone,
    /// A read between two writes. Answered directly after the requests before it. A connection only submits it after
    /// [`crate::client_conn::ClientConn::limit_submitted_reads`].
    Read {
        /// Its session.
        session: SessionId,
        /// The client's number of the request.
        xid: i32,
        /// What to read.
        read: Box<SubmittedRead>,
    },
    /// Takes the place of a write that the driver refuses. It is answered in its turn with
    /// [`ZkError::BadArguments`](crate::error::ZkError::BadArguments), and nothing is logged. A driver that calls
    /// [`Server::set_room`](crate::server::Server::set_room) doesn't need it.
    Refused {
        /// Its session.
        session: SessionId,
        /// The client's number of the request.
        xid: i32,
    },
    /// Asks for a transaction that changes nothing, but has a new zxid, so that an idle server can make another
    /// snapshot. It belongs to no connection, and gets no reply.
    Filler,
}

/// What a client wants to have changed.
#[derive(Clone, Copy, Debug)]
pub struct ClientWrite<'a> {
    /// The session that asks.
    pub session: SessionId,
    /// The operation.
    pub op: OpCode,
    /// The encoded request, without its header.
    pub body: &'a Bytes,
    /// The identities of the client.
    pub auth: &'a [Id],
}

impl Submission {
    /// The number of the request, if the server will reply with it.
    pub fn xid(&self) -> Option<i32> {
        match self {
            Submission::Write { xid, .. }
            | Submission::Sync { xid, .. }
            | Submission::Read { xid, .. }
            | Submission::Refused { xid, .. } => Some(*xid),
            Submission::Connect(_) | Submission::Gone | Submission::Filler => None,
        }
    }

    /// The write that it asks for. The audit log relies on this, so a new kind of submission needs its own arm.
    pub fn write(&self) -> Option<ClientWrite<'_>> {
        match self {
            Submission::Write { session, op, body, auth, .. } => {
                Some(ClientWrite { session: *session, op: *op, body, auth })
            }
            Submission::Connect(_)
            | Submission::Sync { .. }
            | Submission::Read { .. }
            | Submission::Refused { .. }
            | Submission::Gone
            | Submission::Filler => None,
        }
    }

    /// A sync that the driver asks for itself, without a session.
    pub fn own_sync(xid: i32) -> Submission {
        Submission::Sync { session: SessionId::NONE, xid, path: "/".into() }
    }
}

/// A getData or an exists without a watch, which the server answers between two writes of a client: see
/// `client_conn/pipeline.rs`. Neither read copies the znode's data, so they hardly delay commits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubmittedRead {
    /// The znode.
    pub path: String,
    /// True for getData, false for exists.
    pub with_data: bool,
    /// The client's identities.
    pub auth: Vec<Id>,
}

impl SubmittedRead {
    /// Whether the request is a getData or an exists without a watch.
    pub fn can_be(request: &Request) -> bool {
        matches!(request, Request::GetData { watch: false, .. } | Request::Exists { watch: false, .. })
    }

    /// Converts a request. `None` unless it is a getData or an exists without a watch.
    pub fn new(request: Request, auth: Vec<Id>) -> Option<SubmittedRead> {
        match request {
            Request::GetData { path, watch: false } => Some(SubmittedRead { path, with_data: true, auth }),
            Request::Exists { path, watch: false } => Some(SubmittedRead { path, with_data: false, auth }),
            _ => None,
        }
    }
}

/// Why history could not be sent from the disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HistoryFault {
    /// The log doesn't contain the end of the learner's history, and there is no usable snapshot. Nothing was sent.
    NotThere,
    /// The files can't be read. Nothing was sent.
    Unreadable,
    /// The files became unreadable after a part was sent, so the connection can't be used any more.
    Interrupted,
}
