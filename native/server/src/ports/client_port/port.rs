//! The client port: accepts connections and checks their limits.

use super::command::CommandCall;
use super::connection::stream::ClientStream;
use super::connection::{Connection, Served};
use super::probe::Probe;
use crate::clients::client_conns::Transport;
use crate::clients::limits::Handshake;
use crate::clients::refusal_log::Reason;
use crate::context::ServerContext;
use crate::net::descriptors::{Descriptors, PER_PORT, share};
use crate::net::http::{ClientSubject, Scheme};
use crate::net::listen::{Listener, accept};
use crate::net::places::{Grace, Place, Places};
use crate::platform::socket;
use crate::ports::watch_cleanup;
use crate::support::entropy;
use crate::support::task;
use crate::tls::{Tls, first_byte, is_handshake, record_per_packet};
use socket2::SockRef;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::{debug, warn};
use zebu_protocol::auth::x509;
use zebu_protocol::client_conn::ClientConn;
use zebu_protocol::id::ClientConnId;

/// Accepts clients, on one or several listeners.
pub struct ClientPort {
    context: Arc<ServerContext>,
    descriptors: Descriptors,
    /// A few places for connections above the limits. Such a connection is only answered if it is a *probe*: a health
    /// check that sends a four-letter word. Calls of commands always take these places.
    spare: Arc<Places>,
}

/// A connection that counts towards the limits. Dropping it releases what the server keeps for it.
struct Admitted {
    port: Arc<ClientPort>,
    remote: SocketAddr,
    /// `None` until the TLS handshake has ended.
    id: Option<ClientConnId>,
}

impl Drop for Admitted {
    fn drop(&mut self) {
        let context = &self.port.context;
        if let Some(id) = self.id {
            context.conns.close(id);
            watch_cleanup::connection_ended(context, id);
        }
        context.limits.connection_closed();
        context.limits.host_disconnected(self.remote.ip());
    }
}

/// Why a connection can't become a client.
#[derive(Clone, Copy, Debug, thiserror::Error)]
enum ReachedLimit {
    #[error("no file descriptors left for clients")]
    Descriptors,
    #[error("{0} connections are open, and this server is short of memory")]
    Memory(usize),
    #[error("{0} connections are open, which is the limit (maxCnxns)")]
    All(usize),
    #[error("{0} connections from this address are open, which is the limit (maxClientCnxns)")]
    ByIp(usize),
}

/// Whether a client port uses TLS.
#[derive(Clone)]
pub enum ListenerMode {
    /// Without TLS.
    Plain,
    /// Only with TLS.
    Tls(Tls),
    /// Both; the first byte from the client decides.
    PlainOrTls(Tls),
}

impl ClientPort {
    /// Creates a port without listeners.
    pub fn new(context: Arc<ServerContext>, descriptors: Descriptors) -> ClientPort {
        // A new connection may replace an old one at once, since no other client is accepted while it waits for a
        // place.
        let spare = Places::new(share(PER_PORT), Grace::default());
        ClientPort { context, descriptors, spare }
    }

    /// Accepts connections forever.
    pub async fn run(self: Arc<Self>, listener: Listener, mode: ListenerMode) {
        loop {
            let (stream, remote) = accept(&listener, "client port").await;
            let remote = SocketAddr::new(remote.ip().to_canonical(), remote.port());
            match self.admit(&stream, remote) {
                Ok(admitted) => task::spawn(admitted.serve(stream, mode.clone())),
                Err(limit) => {
                    let place = self.spare.take(remote.ip()).await;
                    task::spawn(self.clone().serve_above(limit, place, stream, remote, mode.clone()))
                }
            };
        }
    }

    /// Counts a new connection, unless a limit is reached.
    fn admit(self: &Arc<Self>, stream: &TcpStream, remote: SocketAddr) -> Result<Admitted, ReachedLimit> {
        if !self.descriptors.admit(&SockRef::from(stream)) {
            return Err(ReachedLimit::Descriptors);
        }

        let conns = &self.context.conns;
        let room = conns.memory().connection_room();
        if room < usize::MAX && conns.len() >= room {
            return Err(ReachedLimit::Memory(conns.len()));
        }

        let is_counted = self.context.limits.connection_opened();
        if !is_counted {
            return Err(ReachedLimit::All(self.context.conns.len()));
        }

        let most = self.context.cfg.max_client_cnxns;
        let is_counted_for_host = self.context.limits.host_connected(remote.ip(), most);
        if !is_counted_for_host {
            self.context.limits.connection_closed();
            return Err(ReachedLimit::ByIp(most));
        }
        Ok(Admitted { port: self.clone(), remote, id: None })
    }

    /// Refuses a connection above a limit, unless it is a probe.
    async fn serve_above(
        self: Arc<Self>,
        limit: ReachedLimit,
        place: Place,
        stream: TcpStream,
        remote: SocketAddr,
        mode: ListenerMode,
    ) {
        let scheme = match mode {
            ListenerMode::Plain => Scheme::Http,
            ListenerMode::Tls(tls) => Scheme::Https(tls),
            ListenerMode::PlainOrTls(tls) => Scheme::Both(tls),
        };
        let Some(probe) = place.hold(Probe::recognise(stream, scheme)).await.flatten() else {
            return self.refuse(remote, limit);
        };

        let place = Arc::new(place);
        match place.hold(probe.answer(&self.context, remote, place.clone())).await {
            Some(Ok(())) => {}
            Some(Err(e)) => debug!("client {remote}: {e}"),
            None => self.refuse(remote, limit),
        }
    }

    fn refuse(&self, remote: SocketAddr, limit: ReachedLimit) {
        let reason = match limit {
            ReachedLimit::Descriptors => Reason::NoDescriptors,
            ReachedLimit::Memory(_) => Reason::NoMemory,
            ReachedLimit::All(_) => Reason::TooManyConnections,
            ReachedLimit::ByIp(_) => Reason::TooManyFromAddress,
        };
        self.context.metrics.counters.connection_rejected.fetch_add(1, Relaxed);
        self.context.conns.refusals.add(remote, reason, limit);
    }
}

impl Admitted {
    async fn serve(self, stream: TcpStream, mode: ListenerMode) {
        let remote = self.remote;
        let tls = match mode {
            ListenerMode::Plain => None,
            ListenerMode::Tls(tls) => Some(tls),
            ListenerMode::PlainOrTls(tls) => {
                let mut first = [0];
                match timeout(self.port.context.cfg.timeouts.sessionless_timeout, stream.peek(&mut first)).await {
                    Ok(Ok(1)) if is_handshake(first[0]) => Some(tls),
                    Ok(Ok(1)) => None,
                    _ => {
                        debug!("client {remote}: disconnected without sending anything");
                        return;
                    }
                }
            }
        };
        match tls {
            None => self.serve_plain(stream).await,
            // Boxed, or the task of every connection would be as large as one with TLS.
            Some(tls) => Box::pin(self.serve_tls(stream, tls)).await,
        }
    }

    async fn serve_plain(mut self, mut stream: TcpStream) {
        let mut connection = self.open(Transport::Plain, None);
        match connection.serve(&mut stream).await {
            Served::Ended => {}
            Served::Closing => {
                // With the socket corked, the last response and the end of the stream share a packet. An error doesn't
                // matter: both are sent anyway.
                let _ = socket::cork(&SockRef::from(&stream));
                connection.finish(&mut stream).await;
            }
            Served::Command => {
                let start = connection.into_command();
                let call = CommandCall { stream: Box::new(stream), subject: ClientSubject(None), start };
                Box::pin(self.serve_command(call)).await;
            }
        }
    }

    async fn serve_tls(self, stream: TcpStream, tls: Tls) {
        let remote = self.remote;
        let context = self.port.context.clone();
        let counters = &context.metrics.counters;
        let refusals = &context.conns.refusals;
        let deadline = Instant::now() + context.cfg.timeouts.sessionless_timeout;

        // A probe only checks that the port is open.
        if !matches!(timeout_at(deadline, first_byte(&stream)).await, Ok(Ok(Some(_)))) {
            return debug!("client {remote}: disconnected without sending anything");
        }
        let Some(handshake) = Handshake::begin(&context.limits) else {
            counters.tls_handshake_exceeded.fetch_add(1, Relaxed);
            return refusals.add(remote, Reason::TooManyHandshakes, "too many concurrent TLS handshakes");
        };

        let accepted = timeout_at(deadline, tls.accept(stream)).await;
        drop(handshake);
        match accepted.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
            Ok((stream, subject)) => self.serve_encrypted(record_per_packet(stream), subject).await,
            Err(e) => {
                counters.unsuccessful_handshake.fetch_add(1, Relaxed);
                refusals.add(remote, Reason::TlsFailed, format_args!("TLS handshake failed: {e}"));
            }
        }
    }

    async fn serve_encrypted(mut self, mut stream: impl ClientStream + 'static, subject: Option<String>) {
        let transport = if subject.is_some() { Transport::MutualTls } else { Transport::Tls };
        let mut connection = self.open(transport, subject.clone());
        match connection.serve(&mut stream).await {
            Served::Ended => {}
            Served::Closing => connection.finish(&mut stream).await,
            Served::Command => {
                let start = connection.into_command();
                let call = CommandCall { stream: Box::new(stream), subject: ClientSubject(subject), start };
                Box::pin(self.serve_command(call)).await;
            }
        }
    }

    /// Moves the connection to a spare place, so that the answer doesn't count it as a client of the caller's host.
    async fn serve_command(self, call: CommandCall) {
        let (port, remote) = (self.port.clone(), self.remote);
        let place = Arc::new(port.spare.take(remote.ip()).await);
        drop(self);

        match place.hold(call.answer(&port.context, remote, place.clone())).await {
            Some(Ok(())) => {}
            Some(Err(e)) => debug!("client {remote}: {e}"),
            None => debug!("client {remote}: a new connection has taken the place of its command"),
        }
    }

    /// Opens the connection. `subject` comes from the client's certificate.
    fn open(&mut self, transport: Transport, subject: Option<String>) -> Connection {
        let remote = self.remote;
        let handle = self.port.context.conns.open(remote, transport);
        self.id = Some(handle.id);

        let mut link = ClientConn::new(handle.id, &remote.ip().to_string())
            .with_rules(self.port.context.cfg.access.clone())
            .with_digest_hash(self.port.context.cfg.digest_hash);
        if self.port.context.cfg.access.sasl_users.is_some() {
            match entropy::secret() {
                Ok(nonce) => link = link.with_sasl(&nonce),
                Err(e) => {
                    warn!("client {remote}: continuing without SASL, the system's random number generator failed: {e}")
                }
            }
        }

        let mut effects = Vec::new();
        if let Some(subject) = subject {
            debug!("client {remote}: authenticated by certificate as {subject}");
            link.identify(x509::identities(&self.port.context.cfg.access, &subject), &mut effects);
        }
        Connection::new(link, effects, handle, self.port.context.clone())
    }
}
