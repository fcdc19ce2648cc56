//! What a server asks its driver to do. Effects are carried out in order, and none has to wait for another: the core
//! holds back everything that depends on something not yet durable.

use crate::auth::TooMany;
use crate::config::Membership;
use crate::error::{Violation, ZkError};
use crate::id::{ClientConnId, ConnId, Epoch, Lsn, ServerId, SessionId, Zxid};
use crate::protocol_event::ProtocolEvent;
use crate::wire::client::{ConnectResponse, Outcome, WatcherEvent};
use crate::wire::notification::{Notification, ServerState};
use crate::wire::peer::PeerMsg;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use serde::{Deserialize, Serialize};

/// A request to the driver.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Effect {
    /// Send a notification on the election connection. It may be lost. A newer one to the same server replaces one that
    /// is still waiting.
    Notify {
        /// The receiver.
        to: ServerId,
        /// The message.
        notification: Notification,
    },
    /// Connect to the quorum port of a server. Answered by `Connected` or `DialFailed`.
    Dial {
        /// The server.
        to: ServerId,
    },
    /// Send a packet on a quorum connection. The order is kept, and packets are only lost together with the connection.
    Send {
        /// The connection.
        conn: ConnId,
        /// The packet.
        msg: PeerMsg,
    },
    /// Send committed history from the disk on a quorum connection. If the request is `HistoryRequest::Begin`, the
    /// first packet is SNAP, DIFF or TRUNC. Then come PROPOSAL and COMMIT for each transaction. Answered by
    /// `HistorySent` or `HistoryFailed`. Packets sent after that answer must follow the history. Only used if the
    /// driver supports it ([`crate::server::Server::offer_disk`]).
    SendHistory {
        /// The connection.
        conn: ConnId,
        /// What to send.
        request: HistoryRequest,
    },
    /// Close a quorum connection after sending what is still queued. `Closed` may or may not follow.
    Drop {
        /// The connection.
        conn: ConnId,
        /// The reason, for the log.
        why: DropReason,
    },
    /// Write to storage, strictly in the order of `lsn`. Effects may be written in batches. They count as durable once
    /// `Synced` reports them.
    Store {
        /// The number of this storage effect.
        lsn: Lsn,
        /// What to write.
        record: Record,
    },
    /// Take a snapshot of everything up to `upto` in the background. All of that is committed, applied and durable.
    /// Answered by `Compacted`. The driver may instead take a [`crate::tree::SnapshotStream`] of the present tree while
    /// the server is serving, and answer with its zxid. That file must not appear before the log is durable up to there.
    Compact {
        /// The last transaction in the snapshot.
        upto: Zxid,
    },
    /// Send something to a client. The order is kept within a connection.
    ToClient {
        /// The connection.
        conn: ClientConnId,
        /// What to send.
        msg: ToClient,
    },
    /// The server starts (`Some`) or stops (`None`) serving clients. When it stops, all client connections end.
    Serving(Option<Serving>),
    /// Stop this process, without carrying out later effects. Continuing would break a guarantee.
    Halt(HaltReason),
    /// Something worth reporting to people. Has no other effect.
    Report(ProtocolEvent),
    /// The server has lost its leader, but keeps its clients. Until the next `Serving`, pause each connection that has a
    /// session: send it nothing, and process none of its frames. [`ToClient::Close`] ends the pause of a connection.
    /// Only used with [`ServiceRules::keep_clients`](crate::config::ServiceRules::keep_clients).
    Hold,
}

/// The role in which a server serves clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Serving {
    /// Following, leading or observing. `Looking` means read-only service without a leader.
    pub role: ServerState,
    /// The established epoch. In read-only service, the last one known.
    pub epoch: Epoch,
    /// The leader. In read-only service, [`ServerId::NONE`].
    pub leader: ServerId,
}

impl Serving {
    /// Whether only reads are served, because there is no leader.
    pub fn is_read_only(&self) -> bool {
        self.role == ServerState::Looking
    }
}

/// Something to write to storage.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Record {
    /// Append a transaction: header, body and digest, as in PROPOSAL.
    Txn {
        /// Its zxid.
        zxid: Zxid,
        /// Its bytes.
        txn: Bytes,
    },
    /// Remove every transaction after `to`.
    Truncate {
        /// The last transaction that is kept.
        to: Zxid,
    },
    /// Write the `acceptedEpoch` file.
    AcceptedEpoch(Epoch),
    /// Write the `currentEpoch` file.
    CurrentEpoch(Epoch),
    /// Replace all snapshots and logs by this state, atomically even if the server crashes.
    Install {
        /// The state's zxid.
        zxid: Zxid,
        /// The sessions, ACLs and znodes, encoded as in a SNAP packet: see `wire/snapshot_body.rs`.
        body: Bytes,
    },
    /// Remove the mark that the disk has lost data: everything has been copied from the leader.
    DiskIntact,
    /// Write the committed and the proposed configuration (the dynamic configuration files). From now on the driver
    /// connects to these members.
    Membership(Box<Membership>),
}

/// A message from the server to a client connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ToClient {
    /// The answer to the handshake. With timeout 0, the session has expired, and the connection is closed afterwards.
    Connected(ConnectResponse),
    /// The answer to the handshake if no session is possible: an error in a reply header. The connection is closed
    /// afterwards.
    NoSession(ZkError),
    /// A reply to a submitted write or sync.
    Reply {
        /// The client's number of the request.
        xid: i32,
        /// The zxid of the transaction.
        zxid: Zxid,
        /// The result.
        outcome: Outcome,
    },
    /// A watch fired.
    Event(WatcherEvent),
    /// Close the connection without a reply.
    Close(CloseReason),
}

/// Why the server closes a client connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CloseReason {
    /// The server has no leader.
    NotServing,
    /// The client has seen a later zxid than this server.
    ClientIsAhead(Zxid),
    /// The session continues on another connection.
    SessionMoved,
    /// The session has expired or was closed.
    SessionEnded(SessionId),
    /// The client's request is not valid.
    BadRequest(String),
    /// The ensemble is short of disk or memory, and the reserve for small writes is used up.
    NoReserve,
    /// The server doesn't have this operation.
    UnsupportedOperation(String),
    /// The client has not logged in with one of these schemes.
    LoginRequired(String),
    /// Its login with this scheme has failed.
    LoginFailed(String),
    /// Its SASL exchange has failed, for this reason.
    SaslFailed(String),
    /// Its identities take too many bytes.
    TooManyIdentities,
    /// It has asked for an ensemble with another name.
    WrongEnsemble,
}

impl fmt::Display for CloseReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CloseReason::NotServing => f.write_str("this server has no leader"),
            CloseReason::ClientIsAhead(zxid) => {
                write!(f, "the client has seen {zxid}, which is not yet on this server")
            }
            CloseReason::SessionMoved => f.write_str("the client's session has moved to another connection"),
            CloseReason::SessionEnded(session) => write!(f, "session {session} has expired or was closed"),
            CloseReason::BadRequest(what) => f.write_str(what),
            CloseReason::NoReserve => {
                f.write_str("the ensemble is short of disk or memory, and the reserve for small writes is used up")
            }
            CloseReason::UnsupportedOperation(op) => write!(f, "operation {op} is not supported"),
            CloseReason::LoginRequired(schemes) => write!(f, "authentication by {schemes} is required"),
            CloseReason::LoginFailed(scheme) => write!(f, "authentication with scheme {scheme:?} failed"),
            CloseReason::SaslFailed(why) => write!(f, "SASL: {why}"),
            CloseReason::TooManyIdentities => TooMany.fmt(f),
            CloseReason::WrongEnsemble => {
                f.write_str("the client asked for an ensemble name that is not in ensembleAuthName")
            }
        }
    }
}

/// Why the server closes a quorum connection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DropReason {
    /// This server's role has changed.
    RoleChanged,
    /// The other side did not respond in time.
    Silent,
    /// The other side violated the protocol.
    Violation(Violation),
    /// The learner has transactions that this leader doesn't have.
    LearnerIsAhead,
    /// The learner has a newer configuration than this leader.
    NewerConfig,
    /// The same server has connected again.
    Replaced,
    /// Too many connections are waiting for their first packet.
    TooMany,
    /// The history for this learner could only be read in part.
    HistoryUnreadable,
}

impl fmt::Display for DropReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DropReason::RoleChanged => "this server's role has changed",
            DropReason::Silent => "no response in time",
            DropReason::Violation(violation) => return violation.fmt(f),
            DropReason::LearnerIsAhead => "the learner has transactions that this leader doesn't have",
            DropReason::NewerConfig => "the learner has a newer configuration than this leader",
            DropReason::Replaced => "the same server has connected again",
            DropReason::TooMany => "too many connections are waiting for their first packet",
            DropReason::HistoryUnreadable => "can't read all transactions that this learner needs",
        })
    }
}

/// Why a server stops.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HaltReason {
    /// Storage failed, with the system's message.
    Storage(String),
    /// An internal check failed, with a description.
    Invariant(String),
    /// After this transaction, the data tree differs from the leader's.
    Diverged(Zxid),
}

impl fmt::Display for HaltReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HaltReason::Storage(what) => write!(f, "storage failed: {what}"),
            HaltReason::Invariant(what) => write!(f, "internal check failed: {what}"),
            HaltReason::Diverged(zxid) => {
                write!(f, "data tree digest mismatch after zxid {zxid}: this server's data differs from the leader's")
            }
        }
    }
}

/// `Effects::drain` shrinks a buffer whose capacity is more than eight times the effects of the step. A step with fewer
/// effects than this number counts as if it had this many, so a small buffer never shrinks.
const USUAL_EFFECTS: usize = 4096;

/// The effects of a step. Reuse it, so that a step needs no allocation of its own.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Effects {
    list: Vec<Effect>,
    quiet: bool,
}

impl Effects {
    /// An empty buffer.
    pub fn new() -> Effects {
        Effects::default()
    }

    /// An empty buffer that ignores protocol events, for simulations that nobody reads.
    pub fn quiet() -> Effects {
        Effects { list: Vec::new(), quiet: true }
    }

    /// Adds an effect.
    pub fn push(&mut self, effect: Effect) {
        self.list.push(effect);
    }

    /// Adds a protocol event. It is only created if it is wanted.
    pub fn report(&mut self, event: impl FnOnce() -> ProtocolEvent) {
        if !self.quiet {
            self.push_with(|| Effect::Report(event()));
        }
    }

    /// Adds an effect, and builds it directly in the buffer. That is faster than [`Effects::push`], which copies as
    /// many bytes as the largest variant of `Effect` has.
    pub(crate) fn push_with(&mut self, effect: impl FnOnce() -> Effect) {
        if cfg!(target_arch = "wasm32") {
            // The lab needs small code more than speed.
            self.push(effect());
        } else {
            self.list.extend(core::iter::once_with(effect));
        }
    }

    /// Takes the effects out in order and keeps the buffer.
    pub fn drain(&mut self) -> impl Iterator<Item = Effect> + '_ {
        // Free the memory of an unusually large step. A learner that catches up has an effect for each transaction.
        if self.list.capacity() / 8 > self.list.len().max(USUAL_EFFECTS) {
            self.list.shrink_to_fit();
        }
        self.list.drain(..)
    }

    /// The effects so far.
    pub fn as_slice(&self) -> &[Effect] {
        &self.list
    }
}

/// A request for committed history from the disk, to be sent to a learner.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum HistoryRequest {
    /// The head, which is the first packet of a synchronisation (DIFF, TRUNC or SNAP), and the transactions after it.
    /// If both `last` and `snapshot` are given, the driver chooses the cheaper way: the log, or a snapshot.
    Begin {
        /// The end of the learner's log, if the log files may contain what follows it: see
        /// [`crate::zab::sync::joins_log`].
        last: Option<Zxid>,
        /// The learner may be sent a snapshot at this zxid or a later one. `None` if it may not be sent a snapshot.
        snapshot: Option<Zxid>,
        /// Where to end. If the snapshot is newer, the driver ends there. Everything up to here is committed and
        /// durable.
        upto: Zxid,
    },
    /// Transactions only: the learner has everything up to `after`.
    Continue {
        /// The last transaction that was sent.
        after: Zxid,
        /// Where to end.
        upto: Zxid,
    },
}
