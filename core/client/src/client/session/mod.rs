//! One session on the client's side: handshake, requests and responses in order, watches, pings, and the same session
//! on another server.

use crate::client::auth::{Credential, Credentials};
use crate::client::chroot::Chroot;
use crate::client::sasl::{Sasl, SaslUser};
use crate::client::watches::Watches;
use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use core::time::Duration;
use serde::{Deserialize, Serialize};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{SessionId, Zxid};
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::{
    ConnectRequest, ConnectResponse, Outcome, ReplyHeader, Request, Response, WatchType, WatcherEvent, request_frame,
    xid,
};
use zebu_protocol::wire::jute::DecodeError;
use zebu_protocol::wire::op::OpCode;

/// The state of the connection and the session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
enum ConnectionState {
    /// No connection.
    Away,
    /// The handshake was sent.
    Greeting,
    /// The client authenticates by SASL: the xid of its last token, and whether the session is new.
    Proving { xid: i32, fresh: bool },
    /// Connected: requests can be sent.
    Served,
    /// The session is over.
    Over(Ending),
}

/// How a session ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Ending {
    /// It has expired.
    Expired,
    /// The client has closed it.
    Closed,
    /// Authentication has failed. The session itself lives on until it expires.
    AuthFailed,
}

/// What the driver must do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientOutput {
    /// Write this frame (length included) to the connection.
    Send(Bytes),
    /// Close the connection and connect to another server.
    Reconnect,
    /// Report this to the application.
    Event(ClientEvent),
}

/// An event for the application.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientEvent {
    /// The client is connected; `fresh` if the session is new.
    Connected { session: SessionId, timeout: Duration, fresh: bool },
    /// A response.
    Answer { xid: i32, zxid: Zxid, request: Request, outcome: Outcome },
    /// The connection was lost before a response came. The request may have been carried out or not.
    Unanswered { xid: i32, request: Request },
    /// A server has accepted or refused credentials. If refused, the session ends as well.
    Auth { scheme: String, accepted: bool },
    /// A watch has fired. `armed` says whether this client had such a watch.
    Watch { event: WatcherEvent, zxid: Zxid, armed: bool },
    /// The connection is lost. The session may continue on another server.
    Disconnected,
    /// The session is over.
    Over(Ending),
}

/// An error of the server or the application. After an error of the server the connection should be closed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientError {
    /// The response can't be decoded.
    Malformed(DecodeError),
    /// A response came without a request, or in the wrong order.
    OutOfOrder {
        /// The xid of the response.
        got: i32,
        /// The xid of the oldest pending request.
        expected: Option<i32>,
    },
    /// An unknown error code.
    UnknownCode(i32),
    /// The client isn't connected.
    NotConnected,
    /// The session is over.
    Over(Ending),
}

impl fmt::Display for ClientError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ClientError::Malformed(e) => write!(f, "can't decode the server's response: {e}"),
            ClientError::OutOfOrder { got, expected: Some(expected) } => {
                write!(f, "received response {got} instead of response {expected}")
            }
            ClientError::OutOfOrder { got, expected: None } => {
                write!(f, "received response {got}, but no request is pending")
            }
            ClientError::UnknownCode(code) => write!(f, "the server answered with the unknown error code {code}"),
            ClientError::NotConnected => f.write_str("not connected to a server"),
            ClientError::Over(Ending::Expired) => f.write_str("the session has expired"),
            ClientError::Over(Ending::Closed) => f.write_str("the session is closed"),
            ClientError::Over(Ending::AuthFailed) => f.write_str("authentication failed"),
        }
    }
}
impl core::error::Error for ClientError {}

impl From<DecodeError> for ClientError {
    fn from(e: DecodeError) -> ClientError {
        ClientError::Malformed(e)
    }
}

/// The longest time between two pings, whatever the timeout, so that a dead connection is noticed.
const MAX_PING_EVERY: Duration = Duration::from_secs(10);

/// A pending request.
#[derive(Clone, Debug, Serialize)]
struct Pending {
    xid: i32,
    /// The request as the server sees it.
    request: Request,
    /// Whether its paths are below the chroot.
    rooted: bool,
}

/// A client with at most one session. The driver owns the connection.
#[derive(Clone, Debug, Serialize)]
pub struct Client {
    state: ConnectionState,
    wished_ms: i32,
    /// Whether a server without a quorum is accepted.
    wants_read_only: bool,
    /// Whether the current server has no quorum.
    read_only: bool,
    /// Whether a server with a quorum has ever known the session. Only then it can be resumed.
    established: bool,
    chroot: Chroot,
    credentials: Credentials,
    #[serde(skip)]
    sasl: Option<Sasl>,
    /// The session timeout of the current connection; before the first one, the requested timeout.
    timeout: Duration,
    /// The session timeout when the session was opened.
    opened_with: Duration,
    session: SessionId,
    passwd: Bytes,
    seen: Zxid,
    next_xid: i32,
    pending: VecDeque<Pending>,
    watches: Watches,
    /// When a server last sent a valid frame. An accepted connection doesn't count: a server without a quorum accepts
    /// it too.
    heard: Instant,
    sent: Instant,
    /// Whether requests that wait behind another one don't put off the next ping.
    #[serde(skip)]
    pings_while_waiting: bool,
}

impl Client {
    /// A client without a session that requests a session timeout of `wished_ms` milliseconds.
    pub fn new(wished_ms: i32) -> Client {
        Client {
            state: ConnectionState::Away,
            wished_ms,
            wants_read_only: false,
            read_only: false,
            established: false,
            chroot: Chroot::default(),
            credentials: Credentials::default(),
            sasl: None,
            timeout: Duration::from_millis(u64::try_from(wished_ms).unwrap_or(0)),
            opened_with: Duration::MAX,
            session: SessionId(0),
            passwd: Bytes::from_static(&[0; 16]),
            seen: Zxid::ZERO,
            next_xid: 1,
            pending: VecDeque::new(),
            watches: Watches::default(),
            heard: Instant::ZERO,
            sent: Instant::ZERO,
            pings_while_waiting: false,
        }
    }

    /// Sets the chroot. Watches are stored by the server's paths.
    pub fn with_chroot(self, chroot: Chroot) -> Client {
        Client { chroot, ..self }
    }

    /// Makes the client accept a server without a quorum.
    pub fn with_read_only(self) -> Client {
        Client { wants_read_only: true, ..self }
    }

    /// Makes the client ping while it waits for a response, even if it sends more requests. An application that waits
    /// for each response sends none, so its client pings too.
    #[doc(hidden)]
    pub fn with_pings_while_waiting(self) -> Client {
        Client { pings_while_waiting: true, ..self }
    }

    /// Makes the client authenticate by SASL before it sends requests.
    pub fn with_sasl(self, user: SaslUser, rng: Rng) -> Client {
        Client { sasl: Some(Sasl::new(user, rng)), ..self }
    }

    /// Requests another session timeout from the next connection on.
    pub fn wish(&mut self, wished_ms: i32) {
        self.wished_ms = wished_ms;
    }

    /// The session, if there is one.
    pub fn session(&self) -> Option<SessionId> {
        (self.session.0 != 0).then_some(self.session)
    }

    /// Whether requests can be sent.
    pub fn is_served(&self) -> bool {
        self.state == ConnectionState::Served
    }

    /// Whether the client is connected to a server without a quorum.
    pub fn is_read_only(&self) -> bool {
        self.is_served() && self.read_only
    }

    /// The negotiated session timeout; before that, the requested one.
    pub fn timeout(&self) -> Duration {
        self.timeout
    }

    /// The time after which the client must assume that its session has expired: a session timeout after the last
    /// message from a server. If a later connection was granted a longer timeout, the original one counts, because a
    /// new leader only knows that. The session can expire earlier, since the leader counts from the last time that it
    /// heard of the client.
    pub fn trusted_until(&self) -> Instant {
        self.heard + self.shortest_timeout()
    }

    /// The shorter of the present timeout and the one with which the session was opened.
    pub fn shortest_timeout(&self) -> Duration {
        self.timeout.min(self.opened_with)
    }

    /// The chroot.
    pub fn chroot(&self) -> &Chroot {
        &self.chroot
    }

    /// How the session ended, if it has.
    pub fn ending(&self) -> Option<Ending> {
        match self.state {
            ConnectionState::Over(ending) => Some(ending),
            _ => None,
        }
    }

    /// The highest zxid that this client has seen.
    pub fn seen(&self) -> Zxid {
        self.seen
    }

    /// The pending requests as the server sees them, oldest first.
    pub fn pending(&self) -> impl Iterator<Item = (i32, &Request)> {
        self.pending.iter().map(|pending| (pending.xid, &pending.request))
    }

    /// The connection is open: sends the handshake.
    pub fn on_connected(&mut self, now: Instant, out: &mut Vec<ClientOutput>) {
        if matches!(self.state, ConnectionState::Over(_)) {
            return;
        }
        self.state = ConnectionState::Greeting;
        self.sent = now;
        let hello = ConnectRequest {
            protocol: 0,
            last_zxid_seen: self.seen,
            timeout_ms: self.wished_ms,
            session: if self.established { self.session } else { SessionId(0) },
            passwd: self.passwd.clone(),
            read_only: Some(self.wants_read_only),
        };
        out.push(ClientOutput::Send(hello.frame()));
    }

    /// The connection is lost.
    pub fn on_disconnected(&mut self, out: &mut Vec<ClientOutput>) {
        if matches!(self.state, ConnectionState::Greeting | ConnectionState::Proving { .. } | ConnectionState::Served) {
            self.state = ConnectionState::Away;
            out.push(ClientOutput::Event(ClientEvent::Disconnected));
        }
        self.credentials.lost();
        self.leave_pending(out);
    }

    fn leave_pending(&mut self, out: &mut Vec<ClientOutput>) {
        for Pending { xid, request, rooted } in core::mem::take(&mut self.pending) {
            if xid > 0 {
                let request = if rooted { self.chroot.asked(request) } else { request };
                out.push(ClientOutput::Event(ClientEvent::Unanswered { xid, request }));
            }
        }
    }

    /// Sends a request and returns its xid.
    ///
    /// # Errors
    /// [`ClientError::NotConnected`] if the client isn't connected, [`ClientError::Over`] if the session has ended.
    pub fn ask(&mut self, now: Instant, request: Request, out: &mut Vec<ClientOutput>) -> Result<i32, ClientError> {
        let request = self.chroot.request(request);
        self.send_request(now, request, true, out)
    }

    /// Like [`Client::ask`], but with paths outside the chroot, such as the configuration. The paths in the response
    /// are the server's, too.
    ///
    /// # Errors
    /// Like [`Client::ask`].
    pub fn ask_outside_chroot(
        &mut self,
        now: Instant,
        request: Request,
        out: &mut Vec<ClientOutput>,
    ) -> Result<i32, ClientError> {
        self.send_request(now, request, false, out)
    }

    fn send_request(
        &mut self,
        now: Instant,
        request: Request,
        rooted: bool,
        out: &mut Vec<ClientOutput>,
    ) -> Result<i32, ClientError> {
        match self.state {
            ConnectionState::Over(ending) => return Err(ClientError::Over(ending)),
            ConnectionState::Away | ConnectionState::Greeting | ConnectionState::Proving { .. } => {
                return Err(ClientError::NotConnected);
            }
            ConnectionState::Served => {}
        }
        let xid = self.allocate_xid();
        self.send(now, Pending { xid, request, rooted }, out);
        Ok(xid)
    }

    fn allocate_xid(&mut self) -> i32 {
        let xid = self.next_xid;
        self.next_xid = xid.checked_add(1).unwrap_or(1);
        xid
    }

    fn send(&mut self, now: Instant, pending: Pending, out: &mut Vec<ClientOutput>) {
        if self.pending.is_empty() || !self.pings_while_waiting {
            self.sent = now;
        }
        out.push(ClientOutput::Send(request_frame(pending.xid, &pending.request)));
        self.pending.push_back(pending);
    }

    /// Authenticates on this and every later connection. The result is a [`ClientEvent::Auth`].
    ///
    /// # Errors
    /// [`ClientError::Over`] if the session has ended.
    pub fn authenticate(
        &mut self,
        now: Instant,
        credential: Credential,
        out: &mut Vec<ClientOutput>,
    ) -> Result<(), ClientError> {
        if let ConnectionState::Over(ending) = self.state {
            return Err(ClientError::Over(ending));
        }
        if self.is_served() {
            let packet = self.credentials.packet(&credential);
            self.send_auth(now, &packet, out);
        }
        self.credentials.keep(credential);
        Ok(())
    }

    /// The number of credentials that have no response yet.
    pub fn proofs_pending(&self) -> usize {
        self.credentials.pending()
    }

    /// Removes watches only from the client's own list, so that they are not set again. The path is that of the
    /// application.
    pub fn forget_watches(&mut self, mut path: String, kind: WatchType) {
        self.chroot.to_server(&mut path);
        self.watches.answered(&Request::RemoveWatches { path, kind }, Some(&Response::Empty));
    }

    /// These aren't in the list of pending requests, because their responses overtake others.
    fn send_auth(&mut self, now: Instant, packet: &Request, out: &mut Vec<ClientOutput>) {
        self.sent = now;
        out.push(ClientOutput::Send(request_frame(xid::AUTH, packet)));
    }

    /// The server has sent a frame (without its length).
    ///
    /// # Errors
    /// What is wrong with it. The connection must be closed.
    pub fn on_frame(&mut self, now: Instant, frame: Bytes, out: &mut Vec<ClientOutput>) -> Result<(), ClientError> {
        match self.state {
            ConnectionState::Greeting => self.on_greeting(now, ConnectResponse::decode(frame)?, out),
            ConnectionState::Proving { xid, fresh } => self.on_proof(now, xid, fresh, frame, out)?,
            ConnectionState::Served => self.on_reply(frame, out)?,
            ConnectionState::Away | ConnectionState::Over(_) => {}
        }
        self.heard = now;
        Ok(())
    }

    fn on_greeting(&mut self, now: Instant, hello: ConnectResponse, out: &mut Vec<ClientOutput>) {
        let timeout_ms = u64::try_from(hello.timeout_ms).unwrap_or(0);
        if timeout_ms == 0 || hello.session.0 == 0 {
            self.end(Ending::Expired, out);
            return;
        }
        let fresh = self.session != hello.session;
        self.read_only = hello.read_only == Some(true);
        self.established |= !self.read_only;
        self.session = hello.session;
        self.passwd = hello.passwd;
        self.timeout = Duration::from_millis(timeout_ms);
        if fresh {
            self.opened_with = self.timeout;
        }
        match &mut self.sasl {
            Some(sasl) => {
                let token = sasl.begin();
                self.prove(now, token, fresh, out);
            }
            None => self.serve(now, fresh, out),
        }
    }

    /// Sends a SASL token.
    fn prove(&mut self, now: Instant, token: Bytes, fresh: bool, out: &mut Vec<ClientOutput>) {
        let xid = self.allocate_xid();
        self.state = ConnectionState::Proving { xid, fresh };
        self.sent = now;
        out.push(ClientOutput::Send(request_frame(xid, &Request::Sasl { token: Some(token) })));
    }

    fn on_proof(
        &mut self,
        now: Instant,
        xid: i32,
        fresh: bool,
        frame: Bytes,
        out: &mut Vec<ClientOutput>,
    ) -> Result<(), ClientError> {
        let (header, body) = ReplyHeader::decode(frame)?;
        if header.xid != xid {
            return Err(ClientError::OutOfOrder { got: header.xid, expected: Some(xid) });
        }
        let said = if header.err == 0 { Some(Response::decode(OpCode::Sasl, body)?) } else { None };
        // Either the server refuses this client, or it hasn't proved that it knows the password. In both cases the
        // session ends.
        let answer = match (said, &mut self.sasl) {
            (Some(Response::Token(token)), Some(sasl)) => sasl.respond(&token.unwrap_or_default()).ok(),
            _ => None,
        };
        if let Some(Some(token)) = answer {
            self.prove(now, token, fresh, out);
            return Ok(());
        }
        let accepted = answer.is_some();
        out.push(ClientOutput::Event(ClientEvent::Auth { scheme: "sasl".into(), accepted }));
        if accepted {
            self.serve(now, fresh, out);
        } else {
            self.end(Ending::AuthFailed, out);
        }
        Ok(())
    }

    fn serve(&mut self, now: Instant, fresh: bool, out: &mut Vec<ClientOutput>) {
        self.state = ConnectionState::Served;
        // These go out before the application hears of the connection, so that its requests can't overtake them. The
        // watches come last, because events depend on what the client may read.
        for packet in self.credentials.packets_for_new_connection() {
            self.send_auth(now, &packet, out);
        }
        for request in self.watches.set_again(self.seen) {
            self.send(now, Pending { xid: xid::SET_WATCHES, request, rooted: false }, out);
        }
        let (session, timeout) = (self.session, self.timeout);
        out.push(ClientOutput::Event(ClientEvent::Connected { session, timeout, fresh }));
    }

    fn on_reply(&mut self, frame: Bytes, out: &mut Vec<ClientOutput>) -> Result<(), ClientError> {
        let (header, body) = ReplyHeader::decode(frame)?;
        if header.xid == xid::EVENT {
            let event = WatcherEvent::decode(body)?;
            let armed = !self.watches.fired(&event).is_empty();
            // The zxid of an event doesn't count as seen: other changes of the same multi may still come.
            let event = self.chroot.event(event);
            out.push(ClientOutput::Event(ClientEvent::Watch { event, zxid: header.zxid, armed }));
            return Ok(());
        }
        // Pings are answered at once, before other pending requests.
        if header.xid == xid::PING {
            self.see(header.zxid);
            return Ok(());
        }
        let expected = self.pending.front().map(|pending| pending.xid);
        if header.xid == xid::AUTH {
            let unasked = ClientError::OutOfOrder { got: header.xid, expected };
            let scheme = self.credentials.answered().ok_or(unasked)?;
            let accepted = header.err == 0;
            out.push(ClientOutput::Event(ClientEvent::Auth { scheme, accepted }));
            if !accepted {
                self.end(Ending::AuthFailed, out);
            }
            return Ok(());
        }
        if expected != Some(header.xid) {
            return Err(ClientError::OutOfOrder { got: header.xid, expected });
        }
        let Some(Pending { xid: number, request, rooted }) = self.pending.pop_front() else { return Ok(()) };
        let outcome = match header.err {
            0 => Ok(Response::decode(request.op(), body)?),
            code => Err(ZkError::from_code(code).ok_or(ClientError::UnknownCode(code))?),
        };
        self.see(header.zxid);
        if matches!(outcome, Ok(_) | Err(ZkError::NoNode)) {
            self.watches.answered(&request, outcome.as_ref().ok());
        }
        let closed = request.op() == OpCode::CloseSession;
        if number > 0 {
            let (request, outcome) = if rooted {
                let outcome = outcome.map(|response| self.chroot.response(&request, response));
                (self.chroot.asked(request), outcome)
            } else {
                (request, outcome)
            };
            out.push(ClientOutput::Event(ClientEvent::Answer { xid: number, zxid: header.zxid, request, outcome }));
        }
        if closed {
            self.end(Ending::Closed, out);
        }
        Ok(())
    }

    fn see(&mut self, zxid: Zxid) {
        self.seen = self.seen.max(zxid);
    }

    fn end(&mut self, ending: Ending, out: &mut Vec<ClientOutput>) {
        self.state = ConnectionState::Over(ending);
        self.watches.clear();
        self.leave_pending(out);
        out.push(ClientOutput::Event(ClientEvent::Over(ending)));
    }

    fn ping_at(&self) -> Instant {
        self.sent + (self.timeout / 3).min(MAX_PING_EVERY)
    }

    /// When the client gives up a silent server.
    fn give_up_at(&self) -> Instant {
        let since = if self.state == ConnectionState::Greeting { self.sent } else { self.heard };
        since + self.timeout * 2 / 3
    }

    /// When [`Client::on_time`] has something to do: a ping after a third of the timeout (at most 10 s) without
    /// sending, and another server after two thirds without a message.
    pub fn deadline(&self) -> Option<Instant> {
        match self.state {
            ConnectionState::Served => Some(self.ping_at().min(self.give_up_at())),
            ConnectionState::Greeting | ConnectionState::Proving { .. } => Some(self.give_up_at()),
            ConnectionState::Away | ConnectionState::Over(_) => None,
        }
    }

    /// Time has passed.
    pub fn on_time(&mut self, now: Instant, out: &mut Vec<ClientOutput>) {
        if !matches!(self.state, ConnectionState::Served | ConnectionState::Greeting | ConnectionState::Proving { .. })
        {
            return;
        }
        if now >= self.give_up_at() {
            out.push(ClientOutput::Reconnect);
        } else if self.state == ConnectionState::Served && now >= self.ping_at() {
            self.sent = now;
            out.push(ClientOutput::Send(request_frame(xid::PING, &Request::Ping)));
        }
    }
}

#[cfg(test)]
mod tests;
