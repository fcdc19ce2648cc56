//! The answer of one server to the command `hosts`: its clients, by the host that they come from. It has no paths,
//! except in [`SessionDetails`].

use serde::{Deserialize, Serialize};
use zebu_protocol::id::SessionId;

/// What a caller sends to a Zebu server's client port before one HTTP request for `/commands/hosts` or
/// `/commands/subtrees`.
pub const WORD: &str = "cmds";

/// How far back "lately" goes.
pub const LATELY_MS: u64 = 10 * 60 * 1000;

/// What one server knows about the hosts of its clients. Times are milliseconds since 1970, on the server's clock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Hosts {
    pub now_ms: i64,
    /// Without a quorum, its sessions and ephemerals may be outdated.
    pub is_serving: bool,
    /// `maxClientCnxns`: the most connections of one host to this server. `None` if there is no limit.
    pub connection_limit: Option<u64>,
    /// The length of the time in which `reads` and `writes` were counted. The first call starts the counting.
    pub counted_ms: u64,
    /// In the order of their addresses. Empty if one session was asked for.
    pub hosts: Vec<Host>,
    /// The session that was asked for with `session=ID`, if the server knows it.
    pub session: Option<SessionDetails>,
}

/// A host that has clients at this server, had some lately, or was refused.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Host {
    /// An IP address, without a port or brackets. It is empty for the owners of ephemerals whose host is unknown here.
    pub address: String,
    /// With or without a session. Those of four-letter words are left out.
    pub connections: u64,
    /// The living sessions whose latest connection to this server came from the host.
    pub sessions: Vec<Session>,
    pub reads: u64,
    pub writes: u64,
    /// The number of sessions that it has opened here lately.
    pub opened: u64,
    /// Its sessions that have expired lately. A session that has moved can be in the lists of several servers.
    pub expired: Vec<SessionId>,
    /// One for each reason. Those that are not routine come first, and then the latest.
    pub refusals: Vec<RefusedConnections>,
}

/// A session, as one server sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    pub id: SessionId,
    /// 0 if the session has ended, and the server no longer knows it.
    pub timeout_ms: u64,
    /// Whether it is connected to this server. If not, it may be connected to another one, which lists it too.
    pub is_connected: bool,
    /// Of all kinds, at this server.
    pub watches: u64,
    pub ephemerals: u64,
}

/// What one server knows about a session that was asked for.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SessionDetails {
    pub session: Session,
    pub state: SessionState,
    /// The address and port of its latest connection to this server.
    #[serde(default)]
    pub address: Option<String>,
    /// When that connection began.
    #[serde(default)]
    pub connected_ms: Option<i64>,
    /// When that connection ended.
    #[serde(default)]
    pub disconnected_ms: Option<i64>,
    /// When the session began. Only the server that has opened it knows that.
    #[serde(default)]
    pub opened_ms: Option<i64>,
    /// When the session was closed or has expired.
    #[serde(default)]
    pub ended_ms: Option<i64>,
    /// Some of its ephemerals: only those that the caller may list.
    #[serde(default)]
    pub ephemeral_paths: Vec<String>,
}

/// Whether a session still exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SessionState {
    Alive,
    /// By its client.
    Closed,
    Expired,
    /// The server doesn't know how.
    #[serde(other)]
    Ended,
}

/// The connections of a host that the server has refused or dropped for one reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RefusedConnections {
    pub reason: Reason,
    /// Whether this also happens to faultless clients, for example during an election.
    pub is_routine: bool,
    pub count: u64,
    pub last_ms: i64,
    /// In English, as in the server's log.
    pub remedy: String,
}

/// Why a server closes a client's connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reason {
    NoDescriptors,
    NoMemory,
    TooManyConnections,
    TooManyFromAddress,
    Throttled,
    TooManyHandshakes,
    TlsFailed,
    UnexpectedTls,
    NoSessionInTime,
    NotServing,
    ReadOnly,
    LeaderDoesNotServe,
    AheadOfServer,
    AheadOfEnsemble,
    WrongPassword,
    SessionEnded,
    SessionMoved,
    Silent,
    SlowReader,
    TooMuchMemory,
    TooManyWatches,
    NoReserve,
    TooManyLargeRequests,
    RequestTooLarge,
    InvalidRequest,
    UnsupportedOperation,
    LoginRequired,
    LoginFailed,
    SaslFailed,
    TooManyIdentities,
    WrongEnsemble,
    /// A reason that a later release has added.
    #[serde(other)]
    Other,
}
