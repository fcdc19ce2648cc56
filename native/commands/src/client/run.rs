//! The task of a client. It executes the outputs of the [`Connector`].

use super::dial::{EXPECTS_TLS, Stream, TLS_ALERT, connect_error, dial, explain_failure, probe};
use super::kerberos::{Attempt, KerberosFailure, KerberosLogin};
use super::login::SaslLogin;
use super::status::{ClientOptions, Incoming, ReplyTo, Status, TaskCommand};
use bytes::{Buf as _, Bytes, BytesMut};
use std::collections::{BTreeMap, VecDeque};
use std::future::Future;
use std::io;
use std::pin::{Pin, pin};
use std::task::{Context, Poll};
use tokio::io::{AsyncReadExt as _, AsyncWrite};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::sleep_until;
use zebu_client::client::{
    ClientEvent, ConnectError, Connector, ConnectorOutput, Ending, HostPort, RequestError, RequestId,
};
use zebu_protocol::error::ZkError;
use zebu_protocol::rng::Rng;
use zebu_protocol::wire::client::{ConnectResponse, ReplyHeader};
use zebu_protocol::wire::frame::split_frame;
use zebu_server::kerberos::TicketError;
use zebu_server::support::clock::Clock;
use zebu_server::support::entropy;
use zebu_server::tls::ClientTls;

const NO_LOCAL_SESSIONS: &str = "the server is read-only, and opens no session without localSessionsEnabled=true";

/// The longest frame accepted before there is a session. The text of another protocol reads as a greater length.
const MAX_FIRST_FRAME: usize = 64 << 20;

/// The longest frame in a session. A list of children has no limit but its length field.
const MAX_FRAME: usize = i32::MAX as usize;

type Pending<T> = Option<Pin<Box<dyn Future<Output = T> + Send>>>;

/// An open connection with its buffers.
struct Socket {
    stream: Box<dyn Stream>,
    input: BytesMut,
    output: BytesMut,
    /// Whether TLS has sent everything.
    flushed: bool,
    /// `None` without Kerberos, and after the login.
    login: Option<PendingKerberosLogin>,
}

/// A Kerberos login. The connector does no I/O, so it takes no part: it learns of the session only after the login.
struct PendingKerberosLogin {
    attempt: Attempt,
    /// The server's response to the connect request, once it has arrived.
    greeting: Option<Bytes>,
}

struct Runner {
    connector: Connector,
    clock: Clock,
    socket: Option<Socket>,
    tls: Option<ClientTls>,
    dial: Pending<Result<Box<dyn Stream>, ConnectError>>,
    kerberos: Option<KerberosLogin>,
    /// The Kerberos ticket for the connection that has just been opened.
    ticket: Pending<Result<Attempt, KerberosFailure>>,
    probe: Pending<(HostPort, bool)>,
    asked: BTreeMap<RequestId, ReplyTo>,
    /// Callers that wait for the response to an authentication, oldest first, with the number of other such responses
    /// before it.
    proving: VecDeque<(usize, oneshot::Sender<Result<(), RequestError>>)>,
    events: mpsc::UnboundedSender<Incoming>,
    show: watch::Sender<Status>,
    connect_errors: BTreeMap<HostPort, String>,
}

/// Runs until the last handle is dropped.
pub(super) async fn run(
    options: ClientOptions,
    mut queue: mpsc::UnboundedReceiver<TaskCommand>,
    events: mpsc::UnboundedSender<Incoming>,
    show: watch::Sender<Status>,
) {
    let wished_ms = i32::try_from(options.timeout.as_millis()).unwrap_or(i32::MAX);
    let mut connector = Connector::new(options.to, wished_ms, options.read_only, Rng::new(entropy::seed()));
    if let Some(first) = &options.first {
        connector = connector.starting_at(first);
    }
    let mut kerberos = None;
    match options.sasl {
        Some(SaslLogin::Password(user)) => connector = connector.with_sasl(user, Rng::new(entropy::seed())),
        Some(SaslLogin::Kerberos(login)) => kerberos = Some(login),
        None => {}
    }
    let mut runner = Runner {
        connector,
        clock: Clock::new(),
        socket: None,
        tls: options.tls,
        dial: None,
        kerberos,
        ticket: None,
        probe: None,
        asked: BTreeMap::new(),
        proving: VecDeque::new(),
        events,
        show,
        connect_errors: BTreeMap::new(),
    };
    for credential in options.credentials {
        runner.step(|connector, now, out| {
            // This can't fail before the session has begun.
            let _ = connector.authenticate(now, credential, out);
        });
    }
    runner.step(Connector::on_time);
    loop {
        let deadline = runner.connector.deadline().map(|at| runner.clock.std_instant(at));
        tokio::select! {
            command = queue.recv() => match command {
                Some(command) => runner.on_command(command),
                None => return,
            },
            dialed = finish(&mut runner.dial) => runner.on_dialed(dialed),
            ticket = finish(&mut runner.ticket) => runner.on_ticket(ticket),
            (host, quorum) = finish(&mut runner.probe) => {
                runner.step(|connector, now, out| connector.on_probed(now, &host, quorum, out));
            }
            moved = carry(&mut runner.socket) => match moved {
                Ok(()) => runner.on_bytes(),
                Err(error) => runner.on_broken(&error),
            },
            () = sleep_until(deadline.unwrap_or_else(std::time::Instant::now).into()), if deadline.is_some() => {
                runner.step(Connector::on_time);
            }
        }
    }
}

/// Waits for a pending operation and removes it; waits forever if there is none.
async fn finish<T>(pending: &mut Pending<T>) -> T {
    match pending {
        Some(future) => {
            let value = future.await;
            *pending = None;
            value
        }
        None => std::future::pending().await,
    }
}

/// Sends or receives bytes. May be cancelled at any point.
async fn carry(socket: &mut Option<Socket>) -> io::Result<()> {
    let Some(socket) = socket else { return std::future::pending().await };
    std::future::poll_fn(|context| socket.poll_carry(context)).await
}

impl Socket {
    /// Lets a Kerberos login see a frame from the server. Returns the frame that the connector gets now, if any.
    fn log_in_first(&mut self, frame: Bytes) -> Result<Option<Bytes>, KerberosFailure> {
        let Some(login) = &mut self.login else { return Ok(Some(frame)) };
        if login.greeting.is_none() {
            let response = ConnectResponse::decode(frame.clone());
            let has_session = response.is_ok_and(|response| response.timeout_ms > 0);
            if !has_session {
                // The connector ends the session, or leaves this server.
                return Ok(Some(frame));
            }
            login.greeting = Some(frame);
            self.output.extend_from_slice(&login.attempt.first_frame());
            return Ok(None);
        }

        let (header, body) = ReplyHeader::decode(frame).map_err(|_| KerberosFailure::Refused)?;
        match login.attempt.on_reply(header.err, &body)? {
            Some(next) => {
                self.output.extend_from_slice(&next);
                Ok(None)
            }
            None => Ok(self.login.take().and_then(|login| login.greeting)),
        }
    }

    fn poll_carry(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.output.is_empty() {
            if let Poll::Ready(count) = Pin::new(&mut self.stream).poll_write(context, &self.output) {
                self.output.advance(count?);
                self.flushed = false;
                return Poll::Ready(Ok(()));
            }
        } else if !self.flushed
            && let Poll::Ready(done) = Pin::new(&mut self.stream).poll_flush(context)
        {
            self.flushed = done.is_ok();
            return Poll::Ready(done);
        }
        let read = pin!(self.stream.read_buf(&mut self.input));
        read.poll(context).map(|count| match count? {
            0 => Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the server closed the connection")),
            _ => Ok(()),
        })
    }
}

impl Runner {
    /// Calls the connector and executes its outputs.
    fn step(&mut self, call: impl FnOnce(&mut Connector, zebu_protocol::time::Instant, &mut Vec<ConnectorOutput>)) {
        let now = self.clock.now().mono;
        let mut out = Vec::new();
        call(&mut self.connector, now, &mut out);
        // Before any caller gets its result, since a caller whose request failed reads the reason here.
        for output in &out {
            match output {
                // Whichever side has lost patience, the server has not been sent anything yet.
                ConnectorOutput::GivenUp { host, .. } if self.ticket.is_some() => {
                    self.connect_errors.insert(host.clone(), TicketError::Silent.to_string());
                }
                ConnectorOutput::GivenUp { host, why } => {
                    tracing::debug!(%host, %why, "can't use this server");
                    self.connect_errors.insert(host.clone(), explain_failure(why, self.tls.is_some()));
                }
                ConnectorOutput::Event(ClientEvent::Connected { .. }) => self.connect_errors.clear(),
                _ => {}
            }
        }
        let session = self.connector.client().session();
        let status = Status {
            state: self.connector.state(),
            host: self.connector.host().cloned(),
            session,
            trusted_until: self.clock.std_instant(self.connector.client().trusted_until()),
            timeout: self.connector.client().shortest_timeout(),
            connect_errors: self.connect_errors.iter().map(|(host, why)| format!("{host}: {why}")).collect(),
        };
        self.show.send_if_modified(|shown| {
            let changed = *shown != status;
            *shown = status;
            changed
        });
        for output in out {
            self.carry_out(output);
        }
    }

    fn carry_out(&mut self, output: ConnectorOutput) {
        match output {
            ConnectorOutput::Dial(host) => self.dial = Some(Box::pin(dial(host, self.tls.clone()))),
            ConnectorOutput::HangUp => {
                self.socket = None;
                self.dial = None;
                self.ticket = None;
                self.probe = None;
            }
            ConnectorOutput::Send(frame) => {
                if let Some(socket) = &mut self.socket {
                    socket.output.extend_from_slice(&frame);
                }
            }
            ConnectorOutput::Probe(host) => self.probe = Some(Box::pin(probe(host, self.tls.clone()))),
            // The caller may have stopped waiting.
            ConnectorOutput::Done { request_id, answer } => match self.asked.remove(&request_id) {
                Some(ReplyTo::Caller(reply)) => drop(reply.send(answer)),
                Some(ReplyTo::WithEvents) => drop(self.events.send(Incoming::Answer(answer))),
                None => {}
            },
            ConnectorOutput::Event(event) => {
                match &event {
                    ClientEvent::Auth { accepted: true, .. } => {
                        if let Some((_, reply)) = self.proving.pop_front_if(|(ahead, _)| *ahead == 0) {
                            let _ = reply.send(Ok(()));
                        }
                        self.proving.iter_mut().for_each(|(ahead, _)| *ahead = ahead.saturating_sub(1));
                    }
                    ClientEvent::Disconnected => self.proved(Err(RequestError::Lost)),
                    ClientEvent::Over(ending) => self.proved(Err(RequestError::Over(*ending))),
                    _ => {}
                }
                let _ = self.events.send(Incoming::Event(event));
            }
            ConnectorOutput::GivenUp { .. } => {}
        }
    }

    /// Ends all waiting authentications with this result.
    fn proved(&mut self, result: Result<(), RequestError>) {
        for (_, reply) in self.proving.drain(..) {
            let _ = reply.send(result);
        }
    }

    fn on_command(&mut self, command: TaskCommand) {
        match command {
            TaskCommand::Ask { request, beside, reply } => {
                let mut early = Vec::new();
                let now = self.clock.now().mono;
                let request_id = if beside {
                    self.connector.ask_outside_chroot(now, request, &mut early)
                } else {
                    self.connector.ask(now, request, &mut early)
                };
                // Before the outputs are executed, since the response may be among them.
                self.asked.insert(request_id, reply);
                self.step(|_, _, out| out.append(&mut early));
            }
            TaskCommand::Move(host) => self.step(|connector, now, out| connector.move_to(now, &host, out)),
            TaskCommand::Authenticate { credential, reply } => {
                let ahead = self.connector.client().proofs_pending();
                let mut kept = Ok(());
                self.step(|connector, now, out| kept = connector.authenticate(now, credential, out));
                let result = match (kept, self.connector.client().ending()) {
                    (Ok(()), None) if self.connector.client().is_served() => {
                        self.proving.push_back((ahead, reply));
                        return;
                    }
                    (Ok(()), None) => Ok(()),
                    (_, ending) => Err(RequestError::Over(ending.unwrap_or(Ending::Closed))),
                };
                // The caller may have stopped waiting.
                let _ = reply.send(result);
            }
            TaskCommand::Forget { path, kind } => self.step(|connector, _, _| connector.forget_watches(path, kind)),
        }
    }

    fn on_dialed(&mut self, dialed: Result<Box<dyn Stream>, ConnectError>) {
        match dialed {
            Ok(stream) => {
                self.socket = Some(Socket {
                    stream,
                    input: BytesMut::new(),
                    output: BytesMut::new(),
                    flushed: true,
                    login: None,
                });
                match (&self.kerberos, self.connector.host()) {
                    (Some(login), Some(at)) => self.ticket = Some(Box::pin(login.clone().begin(at.host.clone()))),
                    _ => self.step(Connector::on_dialed),
                }
            }
            Err(connect_error) => self.step(|connector, now, out| connector.on_failed(now, connect_error, out)),
        }
    }

    fn on_ticket(&mut self, ticket: Result<Attempt, KerberosFailure>) {
        match ticket {
            Ok(attempt) => {
                if let Some(socket) = &mut self.socket {
                    socket.login = Some(PendingKerberosLogin { attempt, greeting: None });
                }
                self.step(Connector::on_dialed);
            }
            Err(failure) => self.on_failed_login(&failure),
        }
    }

    /// Each server has its own principal, so the login may work at the next one.
    fn on_failed_login(&mut self, failure: &KerberosFailure) {
        let connect_error = ConnectError::Unreachable(failure.to_string());
        self.step(|connector, now, out| connector.on_failed(now, connect_error, out));
    }

    fn on_bytes(&mut self) {
        while let Some(socket) = &mut self.socket {
            // Another attempt would fail in the same way.
            if !self.connector.client().is_served() && socket.input.starts_with(TLS_ALERT) {
                let connect_error = ConnectError::Unreachable(EXPECTS_TLS.into());
                return self.step(|connector, now, out| connector.on_failed(now, connect_error, out));
            }

            let most = if self.connector.client().is_served() { MAX_FRAME } else { MAX_FIRST_FRAME };
            let frame: Bytes = match split_frame(&mut socket.input, most) {
                Ok(Some(frame)) => frame,
                Ok(None) => return,
                Err(error) => {
                    let connect_error = ConnectError::Protocol(error.into());
                    self.step(|connector, now, out| connector.on_failed(now, connect_error, out));
                    return;
                }
            };
            if !self.connector.client().is_served() && is_refusal_of_read_only_server(&frame) {
                let connect_error = ConnectError::Unreachable(NO_LOCAL_SESSIONS.into());
                return self.step(|connector, now, out| connector.on_failed(now, connect_error, out));
            }
            match socket.log_in_first(frame) {
                Ok(Some(frame)) => self.step(|connector, now, out| connector.on_frame(now, frame, out)),
                Ok(None) => {}
                Err(failure) => return self.on_failed_login(&failure),
            }
        }
    }

    fn on_broken(&mut self, error: &io::Error) {
        let connect_error = connect_error(error);
        self.step(|connector, now, out| connector.on_failed(now, connect_error, out));
    }
}

/// Such a server answers the connect request with an error, like any other request.
fn is_refusal_of_read_only_server(frame: &Bytes) -> bool {
    ReplyHeader::decode(frame.clone())
        .is_ok_and(|(header, body)| header.err == ZkError::NotReadOnly.code() && body.is_empty())
}
