//! The client port: accepts connections and checks their limits.

use super::connection::{Connection, Served};
use super::inline::{InlineSlots, Placement};
use super::inline_listener::{AcceptRate, lend};
use crate::context::ServerContext;
use crate::entropy;
use crate::net::client_conns::Transport;
use crate::net::descriptors::Descriptors;
use crate::net::limits::Handshake;
use crate::net::listen::accept;
use crate::net::refusals::Refusals;
use crate::tls::{Tls, is_handshake};
use parking_lot::Mutex;
use socket2::SockRef;
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::fmt::Display;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::time::timeout;
use tracing::{debug, warn};
use zebu_core::auth::x509;
use zebu_core::client_conn::ClientConn;
use zebu_core::id::ClientConnId;
use zebu_core::input::{Input, Submission};

/// Accepts clients, on one or several listeners.
pub struct ClientPort {
    context: Arc<ServerContext>,
    /// The number of connections by client address.
    by_ip: Mutex<HashMap<IpAddr, usize>>,
    descriptors: Descriptors,
    refused: Refused,
    /// `None` if connections stay on the client threads.
    runtimes: Option<Runtimes>,
}

/// The runtimes between which [inline connections](super::inline) move.
#[derive(Debug)]
pub struct Runtimes {
    /// The owner thread's runtime.
    pub owner: Handle,
    /// The client threads' runtime.
    pub clients: Handle,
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
        let ClientPort { context, by_ip, .. } = &*self.port;
        if let Some(id) = self.id {
            context.conns.close(id);
            context.owner.push(Input::Submit { conn: id, request: Submission::Gone });
        }
        context.limits.connection_closed();
        if let Entry::Occupied(mut count) = by_ip.lock().entry(self.remote.ip()) {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
    }
}

/// Refused connections by reason.
#[derive(Debug, Default)]
pub struct Refused {
    descriptors: Refusals,
    all: Refusals,
    by_ip: Refusals,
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
    pub fn new(context: Arc<ServerContext>, descriptors: Descriptors, runtimes: Runtimes) -> ClientPort {
        // Connections write the audit log themselves, and the owner thread must not wait for a disk.
        let runtimes = Some(runtimes).filter(|_| context.cfg.inline_connections && context.audit.is_none());
        ClientPort { context, by_ip: Mutex::default(), descriptors, refused: Refused::default(), runtimes }
    }

    /// Accepts connections forever.
    pub async fn run(self: Arc<Self>, mut listener: TcpListener, mode: ListenerMode) {
        let mut rate = AcceptRate::new(Instant::now());
        loop {
            let (stream, remote) = accept(&listener, "client port").await;
            self.admit(stream, remote, mode.clone(), Placement::new());
            let now = Instant::now();
            if let (ListenerMode::Plain, Some(runtimes)) = (&mode, &self.runtimes)
                && rate.accepted(now)
                && self.context.inline.has_room(now)
                && self.context.serving().is_some()
            {
                listener = lend(&self, listener, &runtimes.owner).await;
            }
        }
    }

    pub(super) fn inline_slots(&self) -> &InlineSlots {
        &self.context.inline
    }

    /// Starts the task of a new connection on the current runtime, unless a limit is reached.
    pub(super) fn admit(
        self: &Arc<Self>,
        stream: TcpStream,
        remote: SocketAddr,
        mode: ListenerMode,
        placement: Placement,
    ) {
        let ip = remote.ip().to_canonical();
        if !self.descriptors.admit(&stream) {
            self.refuse(remote, &self.refused.descriptors, "no file descriptors left for clients");
            return;
        }
        if !self.context.limits.connection_opened() {
            let why = format_args!("{} connections are open, which is the limit (maxCnxns)", self.context.conns.len());
            self.refuse(remote, &self.refused.all, why);
            return;
        }
        {
            let mut by_ip = self.by_ip.lock();
            let count = by_ip.entry(ip).or_insert(0);
            let most = self.context.cfg.max_client_cnxns;
            if most > 0 && *count >= most {
                let why = format_args!(
                    "{} connections from this address are open, which is the limit (maxClientCnxns)",
                    *count
                );
                self.refuse(remote, &self.refused.by_ip, why);
                self.context.limits.connection_closed();
                return;
            }
            *count += 1;
        }
        let admitted = Admitted { port: self.clone(), remote: SocketAddr::new(ip, remote.port()), id: None };
        tokio::spawn(admitted.serve(stream, mode, placement));
    }

    fn refuse(&self, remote: SocketAddr, refusals: &Refusals, why: impl Display) {
        self.context.metrics.counters.connection_rejected.fetch_add(1, Relaxed);
        refusals.log(format_args!("client port: refused connection from {remote}: {why}"));
    }
}

impl Admitted {
    async fn serve(mut self, stream: TcpStream, mode: ListenerMode, placement: Placement) {
        let remote = self.remote;
        let tls = match mode {
            ListenerMode::Plain => None,
            ListenerMode::Tls(tls) => Some(tls),
            ListenerMode::PlainOrTls(tls) => {
                let mut first = [0];
                match timeout(self.port.context.cfg.sessionless_timeout, stream.peek(&mut first)).await {
                    Ok(Ok(1)) => Some(tls).filter(|_| is_handshake(first[0])),
                    _ => {
                        debug!("client {remote}: disconnected without sending anything");
                        return;
                    }
                }
            }
        };
        match tls {
            None => {
                let connection = Box::new(self.open(Transport::Plain, None).placed(placement));
                Plain { connection, admitted: self }.run(stream).await;
            }
            // Boxed, or the task of every connection would be as large as one with TLS.
            Some(tls) => Box::pin(self.serve_tls(stream, tls)).await,
        }
    }

    async fn serve_tls(mut self, stream: TcpStream, tls: Tls) {
        let remote = self.remote;
        let Some(handshake) = Handshake::begin(&self.port.context.limits) else {
            self.port.context.metrics.counters.tls_handshake_exceeded.fetch_add(1, Relaxed);
            warn!(
                "client {remote}: closing connection, too many concurrent TLS handshakes \
                        (netty.server.outstandingHandshake.limit)"
            );
            return;
        };
        let accepted = timeout(self.port.context.cfg.sessionless_timeout, tls.accept(stream)).await;
        drop(handshake);
        match accepted {
            Ok(Ok((stream, subject))) => {
                let transport = if subject.is_some() { Transport::MutualTls } else { Transport::Tls };
                self.open(transport, subject).run(stream).await;
            }
            Ok(Err(e)) => warn!("client {remote}: closing connection, TLS handshake failed: {e}"),
            Err(_) => warn!("client {remote}: closing connection, TLS handshake timed out"),
        }
    }

    /// Opens the connection. `subject` comes from the client's certificate.
    fn open(&mut self, transport: Transport, subject: Option<String>) -> Connection {
        let remote = self.remote;
        let handle = self.port.context.conns.open(remote, transport);
        let id = *self.id.insert(handle.id);
        let mut link = ClientConn::new(id, &remote.ip().to_string()).with_rules(self.port.context.cfg.access.clone());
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

/// A connection without TLS. It may move between the client threads and the owner thread.
struct Plain {
    /// Dropped first, since it still needs its outbox then.
    connection: Box<Connection>,
    admitted: Admitted,
}

impl Plain {
    /// Serves the connection until it ends, or continues in a task of another runtime.
    async fn run(mut self, mut stream: TcpStream) {
        let port = self.admitted.port.clone();
        let runtime = match (self.connection.serve(&mut stream, port.runtimes.is_some()).await, &port.runtimes) {
            (Served::MoveToOwner, Some(runtimes)) => &runtimes.owner,
            (Served::MoveToClients, Some(runtimes)) => &runtimes.clients,
            (Served::Closing, _) => {
                // Closing a socket takes longer than sending a response. Other connections and the peers go first.
                tokio::task::yield_now().await;
                // The last response and the end of the stream then share a packet. An error doesn't matter: both are
                // sent anyway.
                let _ = SockRef::from(&stream).set_tcp_cork(true);
                return self.connection.finish(&mut stream).await;
            }
            (Served::Ended, _) | (_, None) => return,
        };
        self.move_to(runtime, stream.into_std());
    }

    fn move_to(self, runtime: &Handle, stream: io::Result<std::net::TcpStream>) {
        // The new task registers the socket, so that only its own thread is woken.
        runtime.spawn(async move {
            match stream.and_then(TcpStream::from_std) {
                Ok(stream) => self.run(stream).await,
                Err(e) => {
                    warn!("client {}: closing connection, can't move it to another thread: {e}", self.admitted.remote)
                }
            }
        });
    }
}
