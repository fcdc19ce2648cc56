//! The types that a client's handle and its task share.

use super::login::SaslLogin;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;
use zebu_client::client::{Answer, ClientEvent, ClientState, ConnectString, Credential, HostPort, RequestError};
use zebu_protocol::id::SessionId;
use zebu_protocol::wire::client::{Request, WatchType};
use zebu_server::tls::ClientTls;

/// The settings of a client.
#[derive(Clone, Debug)]
pub struct ClientOptions {
    /// The servers and the chroot.
    pub to: ConnectString,
    /// The server to try first; `None` for any.
    pub first: Option<HostPort>,
    /// The requested session timeout. The server may choose another one.
    pub timeout: Duration,
    /// Whether a read-only server, which has no quorum, is accepted.
    pub read_only: bool,
    /// The credentials for every connection.
    pub credentials: Vec<Credential>,
    /// The login with SASL.
    pub sasl: Option<SaslLogin>,
    /// The TLS settings; `None` for connections without TLS.
    pub tls: Option<ClientTls>,
}

impl ClientOptions {
    /// For a session at exactly this server, without credentials.
    pub fn to(address: &HostPort, tls: Option<ClientTls>) -> ClientOptions {
        let to = ConnectString { hosts: vec![address.clone()], chroot: Default::default() };
        ClientOptions {
            to,
            first: None,
            timeout: Duration::from_secs(10),
            read_only: false,
            credentials: Vec::new(),
            sasl: None,
            tls,
        }
    }
}

/// The current state of a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// The state of the connection.
    pub state: ClientState,
    /// The server that it uses or tries to reach.
    pub host: Option<HostPort>,
    /// The session, once there was one.
    pub session: Option<SessionId>,
    /// Why servers could not be used, for example `127.0.0.1:2181: connection refused`. Empty while connected.
    pub connect_errors: Vec<String>,
    /// When the client must assume that its session has expired, unless a server responds before.
    pub trusted_until: Instant,
    /// The shortest session timeout that a server may apply.
    pub timeout: Duration,
}

/// What a client passes on to the application.
#[derive(Debug)]
pub enum Incoming {
    /// A watch event or a change of the session.
    Event(ClientEvent),
    /// The response to a request of [`Handle::submit`](super::Handle::submit).
    Answer(Answer),
}

/// Where the response to a request goes.
#[derive(Debug)]
pub enum ReplyTo {
    /// To a caller that waits for it.
    Caller(oneshot::Sender<Answer>),
    /// Into the queue of events.
    WithEvents,
}

/// A command from a handle to the client's task.
#[derive(Debug)]
pub enum TaskCommand {
    /// Send a request. With `beside`, its paths ignore the chroot.
    Ask { request: Request, beside: bool, reply: ReplyTo },
    /// Authenticate on this and all later connections.
    Authenticate { credential: Credential, reply: oneshot::Sender<Result<(), RequestError>> },
    /// Continue the session at another server.
    Move(HostPort),
    /// Forget the watches on a path.
    Forget { path: String, kind: WatchType },
}
