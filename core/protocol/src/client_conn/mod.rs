//! A client connection, from the handshake to the end. It checks requests and keeps replies in order.
//!
//! A client's requests are processed and answered in order. Writes go through the server and are answered later. A read
//! that follows an unanswered write of the same client waits here, without affecting other connections. A write that
//! follows a waiting read is submitted only after that read is answered. With [`ClientConn::limit_submitted_reads`], the
//! server answers simple reads between two writes, and the second write doesn't wait. Pings are answered at once.
//!
//! A driver passes on frames and messages from the server, and carries out [`ClientConnEffect`]s in order:
//!
//! ```text
//! socket ──frame──► on_frame ──Submit──► Input::Submit ──► Server
//!                      │  └──Read──► data tree ──► on_read ──Write───► socket
//!  Effect::ToClient ──► on_server ──Write────────────────────────────► socket
//! ```

mod access;
mod message;
mod pipeline;

pub use message::Message;

use crate::auth::{self, digest_md5};
use crate::config::AccessRules;
use crate::effect::{CloseReason, ToClient};
use crate::error::ZkError;
use crate::id::{ClientConnId, SessionId, Zxid};
use crate::input::Submission;
use crate::wire::client::{
    ConnectRequest, ConnectResponse, EVENT_ZXID, OpResult, Outcome, Request, RequestHeader, Response, WatcherEvent,
    event_frame, reply_frame, xid,
};
use crate::wire::op::OpCode;
use crate::wire::record::Id;
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use bytes::Bytes;
use pipeline::Pipeline;

/// The most requests that a client may send before the handshake is answered.
const MAX_EARLY_REQUESTS: usize = 64;

/// What the driver has to do, in order.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ClientConnEffect {
    /// Send these bytes (whole frames, length prefix included).
    Write(Bytes),
    /// Submit this to the server, as [`crate::input::Input::Submit`].
    Submit(Submission),
    /// Answer from the data tree, and pass the result to [`ClientConn::on_read`] before the next frame of this
    /// connection. With a store that is not shared, the driver must first carry out all effects of the current step:
    /// the tree is ahead of the watch events among them, and a client must not see new data before the event for it.
    /// A driver that queues messages for its connections calls [`ClientConn::catch_up`].
    Read {
        /// The client's number of the request.
        xid: i32,
        /// The request.
        request: Request,
    },
    /// The client has proved another identity. Pass [`ClientConn::auth`] to
    /// [`crate::processor::WatchRegistry::set_auth`], since it decides which events existing watches may send.
    Identified,
    /// Send everything written so far, then close.
    Close(CloseReason),
}

/// The state of a client connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientConn {
    id: ClientConnId,
    rules: Arc<AccessRules>,
    digest_hash: Option<auth::DigestHash>,
    auth: Vec<Id>,
    /// The SASL exchange, if SASL is enabled.
    sasl: Option<Box<digest_md5::ServerExchange>>,
    state: ClientConnState,
    /// The unanswered requests, oldest first.
    queue: VecDeque<Pending>,
    /// Whether the driver has got a `ClientConnEffect::Read`, and has not answered it yet.
    reading: bool,
    pipeline: Pipeline,
    /// The zxid of the latest reply from the server or the tree. Replies to pings and most rejections repeat it.
    last_zxid: Zxid,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum ClientConnState {
    /// The client has not sent its handshake yet.
    New,
    /// The server has not answered the handshake yet. `early` has the frames that the client has sent meanwhile.
    Connecting { early: Vec<Bytes> },
    /// The connection has a session, with the granted timeout.
    Open { session: SessionId, timeout_ms: i32 },
    /// The connection has ended, and ignores further frames.
    Closed,
}

/// A request that is not answered yet. A request has *its turn* when all earlier ones are answered. `closes` is true
/// for a closeSession.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Pending {
    /// The request was passed to the server, which will answer it. `is_read` is true for a read: see `pipeline.rs`.
    Submitted { xid: i32, closes: bool, is_read: bool },
    /// A write or a sync that is held back behind a read or a rejected request. It is submitted once the requests
    /// before it are answered or submitted.
    Held { xid: i32, closes: bool, submission: Box<Submission> },
    /// A read that is answered from the data tree in its turn. `request` then moves to the driver, and `Request::Ping`
    /// stays here as a placeholder.
    Read { xid: i32, request: Request },
    /// A request that is answered with `error` in its turn. If `close` has a reason, the connection is then closed.
    Refused { xid: i32, error: ZkError, close: Option<CloseReason> },
}

impl ClientConn {
    /// A new connection from `remote_ip`, which is its first identity (scheme `ip`), with Apache's default rules of
    /// access.
    pub fn new(id: ClientConnId, remote_ip: &str) -> ClientConn {
        ClientConn {
            id,
            rules: Arc::default(),
            digest_hash: None,
            auth: vec![Id { scheme: "ip".into(), id: remote_ip.into() }],
            sasl: None,
            state: ClientConnState::New,
            queue: VecDeque::new(),
            reading: false,
            pipeline: Pipeline::default(),
            last_zxid: Zxid::ZERO,
        }
    }

    /// Sets the rules of access.
    pub fn with_rules(mut self, rules: Arc<AccessRules>) -> ClientConn {
        self.rules = rules;
        self
    }

    /// Sets a hash function that replaces the algorithm in [`AccessRules::digest`].
    pub fn with_digest_hash(mut self, hash: Option<auth::DigestHash>) -> ClientConn {
        self.digest_hash = hash;
        self
    }

    /// Enables SASL. `nonce` is random and must not be reused. SASL also needs users in the rules of access.
    pub fn with_sasl(mut self, nonce: &[u8; digest_md5::NONCE_SIZE]) -> ClientConn {
        self.sasl = Some(Box::new(digest_md5::ServerExchange::new(nonce)));
        self
    }

    /// The number of the connection.
    pub fn id(&self) -> ClientConnId {
        self.id
    }

    /// The connection's session. `None` before the handshake is answered, and after the connection has ended.
    pub fn session(&self) -> Option<SessionId> {
        match self.state {
            ClientConnState::Open { session, .. } => Some(session),
            _ => None,
        }
    }

    /// The granted timeout, once connected.
    pub fn session_timeout_ms(&self) -> Option<i32> {
        match self.state {
            ClientConnState::Open { timeout_ms, .. } => Some(timeout_ms),
            _ => None,
        }
    }

    /// The client's identities.
    pub fn auth(&self) -> &[Id] {
        &self.auth
    }

    /// The number of unanswered requests. A driver stops reading from the socket if there are too many.
    pub fn pending(&self) -> usize {
        match &self.state {
            ClientConnState::Connecting { early } => early.len() + 1,
            _ => self.queue.len(),
        }
    }

    /// Releases the memory that a burst of requests has left.
    pub fn shrink_to_fit(&mut self) {
        self.queue.shrink_to_fit();
    }

    /// Whether the connection has ended.
    pub fn is_closed(&self) -> bool {
        self.state == ClientConnState::Closed
    }

    /// A frame (without its length) came from the client.
    pub fn on_frame(&mut self, frame: Bytes, out: &mut Vec<ClientConnEffect>) {
        match &mut self.state {
            ClientConnState::New => match ConnectRequest::decode(frame) {
                Ok(request) => {
                    self.state = ClientConnState::Connecting { early: Vec::new() };
                    out.push(ClientConnEffect::Submit(Submission::Connect(request)));
                }
                Err(e) => {
                    self.close(CloseReason::BadRequest(format!("the first frame is not a connect request: {e}")), out)
                }
            },
            ClientConnState::Connecting { early } => {
                if early.len() >= MAX_EARLY_REQUESTS {
                    let why =
                        format!("the client sent more than {MAX_EARLY_REQUESTS} requests before its session was open");
                    self.close(CloseReason::BadRequest(why), out);
                } else {
                    early.push(frame);
                }
            }
            ClientConnState::Open { session, .. } => {
                let session = *session;
                self.on_request(session, frame, out);
            }
            ClientConnState::Closed => {}
        }
    }

    /// Rejects a request that has waited too long, with THROTTLEDOP in its turn. Returns false if the request must be
    /// passed to [`ClientConn::on_frame`] instead: requests for sessions and authentication are always processed, and
    /// an unauthenticated client gets another error.
    pub fn reject_late(&mut self, frame: &Bytes, out: &mut Vec<ClientConnEffect>) -> bool {
        if !auth::may_be_served(&self.rules, &self.auth) {
            return false;
        }
        if !matches!(self.state, ClientConnState::Open { .. }) || self.is_closing() {
            return false;
        }

        let Ok((header, _)) = RequestHeader::decode(frame.clone()) else { return false };
        let Some(op) = OpCode::from_code(header.op) else { return false };
        if matches!(op, OpCode::Ping | OpCode::CloseSession | OpCode::CreateSession | OpCode::Auth | OpCode::Sasl) {
            return false;
        }
        self.refuse(header.xid, ZkError::ThrottledOp, out);
        true
    }

    /// Whether the connection ends after the reply to its last request.
    fn is_closing(&self) -> bool {
        self.queue.back().is_some_and(Pending::is_last)
    }

    fn on_request(&mut self, session: SessionId, frame: Bytes, out: &mut Vec<ClientConnEffect>) {
        if self.is_closing() {
            // Requests after a closeSession are not answered.
            return;
        }

        let (header, body) = match RequestHeader::decode(frame) {
            Ok(parts) => parts,
            Err(e) => {
                let why = format!("a frame has no request header: {e}");
                return self.close(CloseReason::BadRequest(why), out);
            }
        };

        let xid = header.xid;
        if self.lacks_authentication(header.op) {
            return self.reject_unauthenticated(xid, out);
        }
        let Some(op) = OpCode::from_code(header.op) else {
            return self.refuse_op(xid, header.op.to_string(), out);
        };
        self.route_request(session, xid, op, body, out);
    }

    /// Submits a write to the server, queues a read, and answers everything else here.
    fn route_request(
        &mut self,
        session: SessionId,
        xid: i32,
        op: OpCode,
        body: Bytes,
        out: &mut Vec<ClientConnEffect>,
    ) {
        match op {
            // Answered at once, before all waiting requests.
            OpCode::Ping => {
                out.push(ClientConnEffect::Write(reply_frame(xid::PING, self.last_zxid, &Ok(Response::Empty))));
            }
            OpCode::Create
            | OpCode::Create2
            | OpCode::CreateContainer
            | OpCode::CreateTtl
            | OpCode::Delete
            | OpCode::SetData
            | OpCode::SetAcl
            | OpCode::Multi
            | OpCode::Reconfig
            | OpCode::CloseSession => {
                let auth = self.auth.clone();
                self.submit(xid, Submission::Write { session, xid, op, body, auth }, out);
            }
            OpCode::Sync => match Request::decode(op, body) {
                Ok(Request::Sync { path }) => {
                    self.submit(xid, Submission::Sync { session, xid, path }, out);
                }
                _ => self.refuse(xid, ZkError::MarshallingError, out),
            },
            OpCode::Exists
            | OpCode::GetData
            | OpCode::GetAcl
            | OpCode::GetChildren
            | OpCode::GetChildren2
            | OpCode::GetEphemerals
            | OpCode::GetAllChildrenNumber
            | OpCode::MultiRead
            | OpCode::SetWatches
            | OpCode::SetWatches2
            | OpCode::AddWatch
            | OpCode::CheckWatches
            | OpCode::RemoveWatches
            | OpCode::WhoAmI => match Request::decode(op, body) {
                Ok(request) => {
                    self.queue.push_back(Pending::Read { xid, request });
                    self.process_queue(out);
                }
                Err(_) => self.refuse(xid, ZkError::MarshallingError, out),
            },
            OpCode::Auth => self.on_auth(xid, body, out),
            OpCode::Sasl => self.on_sasl(xid, body, out),
            // Only servers delete containers. A client could otherwise delete any empty znode without an ACL check.
            OpCode::DeleteContainer => self.refuse(xid, ZkError::BadArguments, out),
            OpCode::Check | OpCode::CreateSession => self.refuse_op(xid, op.name().into(), out),
        }
    }

    /// Submits a write or a sync at once if all unanswered requests are submitted too. Otherwise holds it back. The
    /// submitted requests are always at the front of the queue, so checking the last request is enough.
    fn submit(&mut self, xid: i32, submission: Submission, out: &mut Vec<ClientConnEffect>) {
        let closes = matches!(submission, Submission::Write { op: OpCode::CloseSession, .. });
        if self.queue.back().is_none_or(|last| matches!(last, Pending::Submitted { .. })) {
            self.queue.push_back(Pending::Submitted { xid, closes, is_read: false });
            out.push(ClientConnEffect::Submit(submission));
        } else {
            // Suppose that a write overtook a waiting read. The read could show the effect of that write, with a higher
            // zxid than the write's own reply.
            self.queue.push_back(Pending::Held { xid, closes, submission: Box::new(submission) });
            self.submit_held(out);
        }
    }

    /// Answers an unsupported operation in its turn, and then closes the connection.
    fn refuse_op(&mut self, xid: i32, op: String, out: &mut Vec<ClientConnEffect>) {
        let why = CloseReason::UnsupportedOperation(op);
        self.queue.push_back(Pending::Refused { xid, error: ZkError::Unimplemented, close: Some(why) });
        self.process_queue(out);
    }

    /// Answers a request with an error in its turn.
    fn refuse(&mut self, xid: i32, error: ZkError, out: &mut Vec<ClientConnEffect>) {
        self.queue.push_back(Pending::Refused { xid, error, close: None });
        self.process_queue(out);
    }

    /// Takes the result of a [`ClientConnEffect::Read`]. `events` are caused by the read itself (setWatches) and sent
    /// before the reply.
    pub fn on_read(
        &mut self,
        xid: i32,
        zxid: Zxid,
        outcome: Outcome,
        events: Vec<WatcherEvent>,
        out: &mut Vec<ClientConnEffect>,
    ) {
        let is_needed = self.begin_reply(zxid, events, out);
        if is_needed {
            out.push(ClientConnEffect::Write(reply_frame(xid, zxid, &outcome)));
            self.end_reply(out);
        }
    }

    /// For a driver that encodes the reply to a [`ClientConnEffect::Read`] itself. It carries out what is in `out`,
    /// sends the reply, and calls [`ClientConn::end_reply`]. Returns false if no reply is needed any more.
    pub fn begin_reply(&mut self, zxid: Zxid, events: Vec<WatcherEvent>, out: &mut Vec<ClientConnEffect>) -> bool {
        if self.is_closed() || !self.reading {
            return false;
        }
        self.last_zxid = zxid;
        out.extend(events.iter().map(|event| ClientConnEffect::Write(event_frame(EVENT_ZXID, event))));
        true
    }

    /// The reply started with [`ClientConn::begin_reply`] was sent, or will be sent before what is in `out`.
    pub fn end_reply(&mut self, out: &mut Vec<ClientConnEffect>) {
        self.reading = false;
        self.queue.pop_front();
        self.process_queue(out);
    }

    /// Processes a message from the server.
    pub fn on_server(&mut self, msg: ToClient, out: &mut Vec<ClientConnEffect>) {
        if self.is_closed() {
            return;
        }
        match msg {
            ToClient::Connected(response) => self.on_connected(response, out),
            ToClient::NoSession(error) => {
                out.push(ClientConnEffect::Write(reply_frame(0, Zxid::ZERO, &Err(error))));
                self.close(CloseReason::NotServing, out);
            }
            ToClient::Reply { xid, zxid, outcome } => self.on_reply(xid, zxid, &outcome, out),
            ToClient::Event(event) => out.push(ClientConnEffect::Write(event_frame(EVENT_ZXID, &event))),
            ToClient::Close(why) => self.close(why, out),
        }
    }

    fn on_connected(&mut self, response: ConnectResponse, out: &mut Vec<ClientConnEffect>) {
        let ClientConnState::Connecting { early } = &mut self.state else { return };
        let early = core::mem::take(early);
        let ConnectResponse { session, timeout_ms, .. } = response;
        out.push(ClientConnEffect::Write(response.frame()));
        if timeout_ms <= 0 {
            // This is how the server says that the session has expired.
            self.close(CloseReason::SessionEnded(session), out);
            return;
        }

        self.state = ClientConnState::Open { session, timeout_ms };
        for frame in early {
            self.on_frame(frame, out);
        }
    }

    fn on_reply(&mut self, xid: i32, zxid: Zxid, outcome: &Outcome, out: &mut Vec<ClientConnEffect>) {
        self.on_reply_with(xid, zxid, outcome, out, |out| {
            out.push(ClientConnEffect::Write(reply_frame(xid, zxid, outcome)));
        });
    }

    /// Like [`ClientConn::on_server`] with a [`ToClient::Reply`], for a driver that encodes the reply itself. `send` is
    /// called if the reply is to be sent, after the effects that are in the list by then.
    pub fn on_reply_with(
        &mut self,
        xid: i32,
        zxid: Zxid,
        outcome: &Outcome,
        out: &mut Vec<ClientConnEffect>,
        send: impl FnOnce(&mut Vec<ClientConnEffect>),
    ) {
        let Some(&Pending::Submitted { xid: waiting, closes, is_read }) = self.queue.front() else { return };
        if waiting != xid {
            return;
        }
        if is_moved(outcome) {
            self.close(CloseReason::SessionMoved, out);
            return;
        }

        self.queue.pop_front();
        self.last_zxid = zxid;
        self.pipeline.send_events_upto(zxid, out);
        send(out);
        if is_read {
            self.pipeline.read_answered(out);
        }

        if closes && let ClientConnState::Open { session, .. } = self.state {
            self.close(CloseReason::SessionEnded(session), out);
        } else {
            self.process_queue(out);
        }
    }

    /// Answers requests at the head of the queue until one needs the server.
    fn process_queue(&mut self, out: &mut Vec<ClientConnEffect>) {
        if self.reading || self.is_closed() {
            return;
        }
        loop {
            match self.queue.front_mut() {
                Some(Pending::Read { xid, request }) => {
                    self.reading = true;
                    let request = core::mem::replace(request, Request::Ping);
                    out.push(ClientConnEffect::Read { xid: *xid, request });
                    return;
                }
                Some(Pending::Refused { xid, error, close }) => {
                    // Apache's server answers an unsupported operation with zxid -1.
                    let zxid = if *error == ZkError::Unimplemented { Zxid(-1) } else { self.last_zxid };
                    out.push(ClientConnEffect::Write(reply_frame(*xid, zxid, &Err(*error))));
                    let close = close.clone();
                    self.queue.pop_front();
                    if let Some(why) = close {
                        self.close(why, out);
                        return;
                    }
                }
                Some(Pending::Held { .. }) => return self.submit_held(out),
                Some(Pending::Submitted { .. }) | None => return,
            }
        }
    }

    fn close(&mut self, why: CloseReason, out: &mut Vec<ClientConnEffect>) {
        self.state = ClientConnState::Closed;
        self.queue.clear();
        self.pipeline.send_events(out);
        out.push(ClientConnEffect::Close(why));
    }
}

/// Whether a reply, or one operation in the reply to a multi, says that the session has moved. Some clients would
/// ignore this error and keep sending requests here.
fn is_moved(outcome: &Outcome) -> bool {
    let moved = OpResult::Error(ZkError::SessionMoved.code());
    match outcome {
        Ok(Response::Multi(results)) => results.contains(&moved),
        outcome => *outcome == Err(ZkError::SessionMoved),
    }
}

impl Pending {
    /// Whether the connection ends after the reply to this request.
    fn is_last(&self) -> bool {
        match self {
            Pending::Submitted { closes, .. } | Pending::Held { closes, .. } => *closes,
            Pending::Refused { close, .. } => close.is_some(),
            Pending::Read { .. } => false,
        }
    }
}

#[cfg(test)]
mod tests;
