//! A client that chooses its server: which one to connect to and when, how long an attempt may take, and what happens
//! to requests in the meantime. The driver connects, transfers bytes and passes the time.

use crate::client::auth::Credential;
use crate::client::hosts::{ConnectString, HostPort, Rotation};
use crate::client::sasl::SaslUser;
use crate::client::session::{Client, ClientError, ClientEvent, ClientOutput, Ending};
use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use core::time::Duration;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::Zxid;
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::{Request, Response, WatchType};

/// The id of a request until its response comes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RequestId(pub u64);

/// A response with its zxid.
pub type Answer = Result<(Zxid, Response), RequestError>;

/// Why a request has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestError {
    /// The server answered with an error.
    Refused(ZkError),
    /// The connection was lost after the request was sent. It may have been carried out or not.
    Lost,
    /// It was never sent, because no server could be reached in time.
    NotServed,
    /// The session ended before the request was sent or answered.
    Over(Ending),
}

impl RequestError {
    /// The error code that ZooKeeper's clients report.
    pub const fn code(self) -> ZkError {
        match self {
            RequestError::Refused(error) => error,
            RequestError::Lost | RequestError::NotServed => ZkError::ConnectionLoss,
            RequestError::Over(Ending::AuthFailed) => ZkError::AuthFailed,
            RequestError::Over(Ending::Expired | Ending::Closed) => ZkError::SessionExpired,
        }
    }
}

impl fmt::Display for RequestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RequestError::Refused(error) => error.fmt(f),
            RequestError::Lost => f.write_str(
                "the connection was lost before a response arrived; the request may or may not have been executed",
            ),
            RequestError::NotServed => f.write_str("no server could be reached; nothing was sent"),
            RequestError::Over(ending) => ClientError::Over(*ending).fmt(f),
        }
    }
}
impl core::error::Error for RequestError {}

/// The state of a client, with the names that ZooKeeper's shell shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientState {
    /// Looking for a server.
    Connecting,
    /// Connected.
    Connected,
    /// Connected to a server without a quorum, which only allows reads.
    ConnectedReadOnly,
    /// The session has expired or is closed.
    Closed,
    /// Authentication has failed.
    AuthFailed,
}

impl ClientState {
    /// Apache's name.
    pub const fn name(self) -> &'static str {
        match self {
            ClientState::Connecting => "CONNECTING",
            ClientState::Connected => "CONNECTED",
            ClientState::ConnectedReadOnly => "CONNECTEDREADONLY",
            ClientState::Closed => "CLOSED",
            ClientState::AuthFailed => "AUTH_FAILED",
        }
    }

    /// Whether it is connected.
    pub const fn is_served(self) -> bool {
        matches!(self, ClientState::Connected | ClientState::ConnectedReadOnly)
    }

    /// Whether the session can still be used.
    pub const fn is_alive(self) -> bool {
        !matches!(self, ClientState::Closed | ClientState::AuthFailed)
    }
}

/// Why a connection to a server failed or ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConnectError {
    /// The machine has answered that nothing listens on the port.
    Refused,
    /// One side has refused the other's certificate, or doesn't speak TLS. Contains the driver's error.
    TlsFailed(String),
    /// The server can't be reached for another reason, such as an unknown host. Contains the driver's error.
    Unreachable(String),
    /// The connection was lost.
    Broken(String),
    /// The server closed the connection before the session was ready. It has no quorum, or hasn't seen what this client
    /// has.
    NotServing,
    /// The server did not answer in time.
    Silent,
    /// The server sent something invalid.
    Protocol(ClientError),
}

impl ConnectError {
    /// Whether no connection was made, as opposed to one that has failed later.
    fn is_unreachable(&self) -> bool {
        matches!(self, ConnectError::Refused | ConnectError::TlsFailed(_) | ConnectError::Unreachable(_))
    }
}

impl fmt::Display for ConnectError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConnectError::Refused => f.write_str("connection refused; is the server running?"),
            ConnectError::TlsFailed(why) => write!(f, "TLS handshake failed: {why}"),
            ConnectError::Unreachable(why) | ConnectError::Broken(why) => f.write_str(why),
            ConnectError::NotServing => {
                f.write_str("the server closed the connection; that server may have no quorum, or expect TLS")
            }
            ConnectError::Silent => f.write_str("the server did not answer in time"),
            ConnectError::Protocol(error) => error.fmt(f),
        }
    }
}

/// What the driver must do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConnectorOutput {
    /// Connect to this server, then call [`Connector::on_dialed`] or [`Connector::on_failed`].
    Dial(HostPort),
    /// Close the connection, or stop connecting, and report nothing more about it.
    HangUp,
    /// Write this frame (length included).
    Send(Bytes),
    /// Ask this server, on a separate connection, with the command `isro` whether it has a quorum. Then call
    /// [`Connector::on_probed`].
    Probe(HostPort),
    /// The response to a request.
    Done { request_id: RequestId, answer: Answer },
    /// An event for the application; never [`ClientEvent::Answer`] or [`ClientEvent::Unanswered`].
    Event(ClientEvent),
    /// A connection to a server failed or ended.
    GivenUp { host: HostPort, why: ConnectError },
}

/// If a connection lasted this long, the next server is tried at once when it ends.
const GOOD_AFTER: Duration = Duration::from_secs(1);
/// The time between two questions whether another server has a quorum: at first, and at most.
const PROBE_MIN: Duration = Duration::from_millis(100);
const MAX_PROBE: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ConnectorPhase {
    /// Not connected. The next attempt is at `until`.
    Pause { until: Instant },
    /// The driver is connecting, until `until` at most.
    Dialing { until: Instant },
    /// Connected. If the session isn't ready by `until`, the connection is closed.
    Up { until: Instant, served: Option<Instant> },
    /// The session has ended.
    Over,
}

/// A request that waits for a connection.
#[derive(Clone, Debug)]
struct Waiting {
    request_id: RequestId,
    request: Request,
    rooted: bool,
    until: Instant,
}

/// The search for a server with a quorum, while connected to one without.
#[derive(Clone, Copy, Debug)]
struct Probes {
    next: Instant,
    wait: Duration,
    /// The position of the next server to ask, counted from the current one.
    ahead: usize,
    asking: bool,
}

/// A client that connects to one of several servers.
#[derive(Clone, Debug)]
pub struct Connector {
    client: Client,
    rotation: Rotation,
    phase: ConnectorPhase,
    /// The number of unreachable servers in a row.
    unreachable: usize,
    last_request: u64,
    waiting: VecDeque<Waiting>,
    sent: BTreeMap<i32, RequestId>,
    probes: Option<Probes>,
}

impl Connector {
    /// A client of these servers that requests a session timeout of `wished_ms` milliseconds. It connects as soon as
    /// [`Connector::on_time`] is called.
    pub fn new(to: ConnectString, wished_ms: i32, read_only: bool, rng: Rng) -> Connector {
        let client = Client::new(wished_ms).with_chroot(to.chroot);
        Connector {
            client: if read_only { client.with_read_only() } else { client },
            rotation: Rotation::new(to.hosts, rng),
            phase: ConnectorPhase::Pause { until: Instant::ZERO },
            unreachable: 0,
            last_request: 0,
            waiting: VecDeque::new(),
            sent: BTreeMap::new(),
            probes: None,
        }
    }

    /// Makes the client authenticate by SASL on every connection. `rng` is for its nonces.
    pub fn with_sasl(self, user: SaslUser, rng: Rng) -> Connector {
        Connector { client: self.client.with_sasl(user, rng), ..self }
    }

    /// Makes the client try this one of its servers first.
    pub fn starting_at(mut self, host: &HostPort) -> Connector {
        self.rotation.turn_to(host);
        self
    }

    /// The session.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// Its state.
    pub fn state(&self) -> ClientState {
        match self.client.ending() {
            Some(Ending::AuthFailed) => ClientState::AuthFailed,
            Some(Ending::Expired | Ending::Closed) => ClientState::Closed,
            None if self.client.is_read_only() => ClientState::ConnectedReadOnly,
            None if self.client.is_served() => ClientState::Connected,
            None => ClientState::Connecting,
        }
    }

    /// The server that it is connected to, or connecting to.
    pub fn host(&self) -> Option<&HostPort> {
        self.rotation.current()
    }

    /// Makes a request. Without a connection the request waits for one, up to a session timeout. If no server can be
    /// reached, it fails as soon as that is known.
    pub fn ask(&mut self, now: Instant, request: Request, out: &mut Vec<ConnectorOutput>) -> RequestId {
        self.put(now, request, true, out)
    }

    /// Like [`Connector::ask`], but with paths outside the chroot.
    pub fn ask_outside_chroot(&mut self, now: Instant, request: Request, out: &mut Vec<ConnectorOutput>) -> RequestId {
        self.put(now, request, false, out)
    }

    fn put(&mut self, now: Instant, request: Request, rooted: bool, out: &mut Vec<ConnectorOutput>) -> RequestId {
        self.last_request += 1;
        let request_id = RequestId(self.last_request);
        match self.client.ending() {
            Some(ending) => out.push(done(request_id, Err(RequestError::Over(ending)))),
            None => {
                let until = now + self.client.timeout();
                self.waiting.push_back(Waiting { request_id, request, rooted, until });
                self.flush(now, out);
            }
        }
        request_id
    }

    /// Sends the waiting requests, if the client is connected.
    fn flush(&mut self, now: Instant, out: &mut Vec<ConnectorOutput>) {
        while self.client.is_served()
            && let Some(Waiting { request_id, request, rooted, .. }) = self.waiting.pop_front()
        {
            let mut outputs = Vec::new();
            let asked = if rooted {
                self.client.ask(now, request, &mut outputs)
            } else {
                self.client.ask_outside_chroot(now, request, &mut outputs)
            };
            match asked {
                Ok(xid) => {
                    self.sent.insert(xid, request_id);
                }
                Err(ClientError::Over(ending)) => out.push(done(request_id, Err(RequestError::Over(ending)))),
                Err(_) => out.push(done(request_id, Err(RequestError::NotServed))),
            }
            self.pass_on(now, outputs, out);
        }
    }

    /// Authenticates on this and every later connection. The result is a [`ClientEvent::Auth`].
    ///
    /// # Errors
    /// [`ClientError::Over`] if the session has ended.
    pub fn authenticate(
        &mut self,
        now: Instant,
        credential: Credential,
        out: &mut Vec<ConnectorOutput>,
    ) -> Result<(), ClientError> {
        let mut outputs = Vec::new();
        self.client.authenticate(now, credential, &mut outputs)?;
        self.pass_on(now, outputs, out);
        Ok(())
    }

    /// Removes watches only from the client's own list. The path is that of the application.
    pub fn forget_watches(&mut self, path: String, kind: WatchType) {
        self.client.forget_watches(path, kind);
    }

    /// When [`Connector::on_time`] has something to do.
    pub fn deadline(&self) -> Option<Instant> {
        let own = match self.phase {
            ConnectorPhase::Pause { until }
            | ConnectorPhase::Dialing { until }
            | ConnectorPhase::Up { until, served: None } => Some(until),
            ConnectorPhase::Up { .. } => self.client.deadline(),
            ConnectorPhase::Over => None,
        };
        let probe = self.probes.filter(|probes| !probes.asking).map(|probes| probes.next);
        let waiting = self.waiting.front().map(|waiting| waiting.until);
        [own, probe, waiting].into_iter().flatten().min()
    }

    /// Time has passed.
    pub fn on_time(&mut self, now: Instant, out: &mut Vec<ConnectorOutput>) {
        match self.phase {
            ConnectorPhase::Pause { until } if now >= until => self.dial(now, out),
            ConnectorPhase::Dialing { until } | ConnectorPhase::Up { until, served: None } if now >= until => {
                self.give_up(now, ConnectError::Silent, out);
            }
            ConnectorPhase::Up { .. } => {
                let mut outputs = Vec::new();
                self.client.on_time(now, &mut outputs);
                self.pass_on(now, outputs, out);
                self.probe(now, out);
            }
            ConnectorPhase::Pause { .. } | ConnectorPhase::Dialing { .. } | ConnectorPhase::Over => {}
        }
        // All have the same timeout, so the oldest expires first.
        while let Some(waiting) = self.waiting.pop_front_if(|waiting| now >= waiting.until) {
            out.push(done(waiting.request_id, Err(RequestError::NotServed)));
        }
    }

    fn dial(&mut self, now: Instant, out: &mut Vec<ConnectorOutput>) {
        if let Some(host) = self.rotation.current() {
            let until = now + self.rotation.connect_timeout(self.client.timeout());
            self.phase = ConnectorPhase::Dialing { until };
            out.push(ConnectorOutput::Dial(host.clone()));
        } else {
            self.phase = ConnectorPhase::Over;
        }
    }

    /// The connection is open.
    pub fn on_dialed(&mut self, now: Instant, out: &mut Vec<ConnectorOutput>) {
        let ConnectorPhase::Dialing { until } = self.phase else { return };
        self.phase = ConnectorPhase::Up { until, served: None };
        let mut outputs = Vec::new();
        self.client.on_connected(now, &mut outputs);
        self.pass_on(now, outputs, out);
    }

    /// The connection could not be made, or was lost.
    pub fn on_failed(&mut self, now: Instant, why: ConnectError, out: &mut Vec<ConnectorOutput>) {
        match self.phase {
            ConnectorPhase::Up { served: None, .. } if !why.is_unreachable() => {
                self.give_up(now, ConnectError::NotServing, out);
            }
            ConnectorPhase::Dialing { .. } | ConnectorPhase::Up { .. } => self.give_up(now, why, out),
            ConnectorPhase::Pause { .. } | ConnectorPhase::Over => {}
        }
    }

    /// Closes the connection and tries the next server.
    fn give_up(&mut self, now: Instant, why: ConnectError, out: &mut Vec<ConnectorOutput>) {
        self.unreachable = if why.is_unreachable() { self.unreachable + 1 } else { 0 };
        if let Some(host) = self.rotation.current() {
            out.push(ConnectorOutput::GivenUp { host: host.clone(), why });
        }
        self.leave(now, out);
        let pause = self.rotation.move_on();
        self.phase = ConnectorPhase::Pause { until: now + pause };
        if self.unreachable > 0 && self.unreachable >= self.rotation.len() {
            self.unreachable = 0;
            for waiting in core::mem::take(&mut self.waiting) {
                out.push(done(waiting.request_id, Err(RequestError::NotServed)));
            }
        }
    }

    fn leave(&mut self, now: Instant, out: &mut Vec<ConnectorOutput>) {
        if let ConnectorPhase::Up { served: Some(since), .. } = self.phase
            && now.since(since) >= GOOD_AFTER
        {
            self.rotation.served();
        }
        self.probes = None;
        out.push(ConnectorOutput::HangUp);
        // From here on new requests wait.
        self.phase = ConnectorPhase::Pause { until: now };
        let mut outputs = Vec::new();
        self.client.on_disconnected(&mut outputs);
        self.pass_on(now, outputs, out);
    }

    /// The server has sent a frame (without its length).
    pub fn on_frame(&mut self, now: Instant, frame: Bytes, out: &mut Vec<ConnectorOutput>) {
        if !matches!(self.phase, ConnectorPhase::Up { .. }) {
            return;
        }
        let mut outputs = Vec::new();
        let read = self.client.on_frame(now, frame, &mut outputs);
        self.pass_on(now, outputs, out);
        if let Err(error) = read {
            self.give_up(now, ConnectError::Protocol(error), out);
        }
    }

    fn pass_on(&mut self, now: Instant, outputs: Vec<ClientOutput>, out: &mut Vec<ConnectorOutput>) {
        for output in outputs {
            match output {
                ClientOutput::Send(frame) => out.push(ConnectorOutput::Send(frame)),
                ClientOutput::Reconnect => self.give_up(now, ConnectError::Silent, out),
                ClientOutput::Event(event) => self.on_event(now, event, out),
            }
        }
    }

    fn on_event(&mut self, now: Instant, event: ClientEvent, out: &mut Vec<ConnectorOutput>) {
        match event {
            ClientEvent::Answer { xid, zxid, request: _, outcome } => {
                let answer = outcome.map(|response| (zxid, response)).map_err(RequestError::Refused);
                self.finish(xid, answer, out);
            }
            ClientEvent::Unanswered { xid, request: _ } => {
                let error = self.client.ending().map_or(RequestError::Lost, RequestError::Over);
                self.finish(xid, Err(error), out);
            }
            ClientEvent::Connected { .. } => {
                if let ConnectorPhase::Up { served, .. } = &mut self.phase {
                    *served = Some(now);
                }
                self.unreachable = 0;
                let wait = PROBE_MIN;
                self.probes = (self.client.is_read_only() && self.rotation.len() > 1).then_some(Probes {
                    next: now + wait,
                    wait,
                    ahead: 1,
                    asking: false,
                });
                out.push(ConnectorOutput::Event(event));
                self.flush(now, out);
            }
            ClientEvent::Over(ending) => {
                self.phase = ConnectorPhase::Over;
                self.probes = None;
                for waiting in core::mem::take(&mut self.waiting) {
                    out.push(done(waiting.request_id, Err(RequestError::Over(ending))));
                }
                out.push(ConnectorOutput::HangUp);
                out.push(ConnectorOutput::Event(event));
            }
            ClientEvent::Auth { .. } | ClientEvent::Watch { .. } | ClientEvent::Disconnected => {
                out.push(ConnectorOutput::Event(event));
            }
        }
    }

    fn finish(&mut self, xid: i32, answer: Answer, out: &mut Vec<ConnectorOutput>) {
        if let Some(request_id) = self.sent.remove(&xid) {
            out.push(done(request_id, answer));
        }
    }

    fn probe(&mut self, now: Instant, out: &mut Vec<ConnectorOutput>) {
        let Some(probes) = &mut self.probes else { return };
        if probes.asking || now < probes.next {
            return;
        }
        if let Some(host) = self.rotation.ahead(probes.ahead) {
            probes.asking = true;
            out.push(ConnectorOutput::Probe(host.clone()));
        }
    }

    /// Another server has answered whether it has a quorum; `false` if it can't be reached. If it has one, the client
    /// moves there.
    pub fn on_probed(&mut self, now: Instant, host: &HostPort, has_quorum: bool, out: &mut Vec<ConnectorOutput>) {
        let count = self.rotation.len();
        let Some(probes) = self.probes.as_mut().filter(|probes| probes.asking) else { return };
        if has_quorum {
            self.leave(now, out);
            self.rotation.turn_to(host);
            self.dial(now, out);
            return;
        }
        probes.asking = false;
        // Skips the current server. After a whole round without success, the next one is slower.
        probes.ahead = probes.ahead % (count - 1) + 1;
        if probes.ahead == 1 {
            probes.wait = (probes.wait * 2).min(MAX_PROBE);
        }
        probes.next = now + probes.wait;
    }

    /// Continues the session at another server of the list. Requests that were sent get no response.
    pub fn move_to(&mut self, now: Instant, host: &HostPort, out: &mut Vec<ConnectorOutput>) {
        if self.state().is_alive() && self.host() != Some(host) {
            self.leave(now, out);
            self.rotation.turn_to(host);
            self.dial(now, out);
        }
    }
}

fn done(request_id: RequestId, answer: Answer) -> ConnectorOutput {
    ConnectorOutput::Done { request_id, answer }
}

#[cfg(test)]
mod tests;
