//! The client port: accepts connections and checks their limits.

use super::connection::Connection;
use super::connection::stream::Stream;
use crate::context::ServerContext;
use crate::entropy;
use crate::net::client_conns::Transport;
use crate::net::descriptors::Descriptors;
use crate::net::limits::Handshake;
use crate::net::listen::accept;
use crate::net::refusals::Refusals;
use crate::tls::{Tls, is_handshake};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::fmt::Display;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tracing::{debug, warn};
use zebu_core::auth::x509;
use zebu_core::client_conn::ClientConn;
use zebu_core::input::{Input, Submission};

/// Accepts clients, on one or several listeners.
pub struct ClientPort {
    context: Arc<ServerContext>,
    /// The number of connections by client address.
    by_ip: Mutex<HashMap<IpAddr, usize>>,
    descriptors: Descriptors,
    refused: Refused,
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
    pub fn new(context: Arc<ServerContext>, descriptors: Descriptors) -> ClientPort {
        ClientPort { context, by_ip: Mutex::default(), descriptors, refused: Refused::default() }
    }

    /// Accepts connections forever.
    pub async fn run(self: Arc<Self>, listener: TcpListener, mode: ListenerMode) {
        loop {
            let (stream, remote) = accept(&listener, "client port").await;
            let ip = remote.ip().to_canonical();
            if !self.descriptors.admit(&stream) {
                self.refuse(remote, &self.refused.descriptors, "no file descriptors left for clients");
                continue;
            }
            if !self.context.limits.connection_opened() {
                let why =
                    format_args!("{} connections are open, which is the limit (maxCnxns)", self.context.conns.len());
                self.refuse(remote, &self.refused.all, why);
                continue;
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
                    continue;
                }
                *count += 1;
            }
            let (port, mode) = (self.clone(), mode.clone());
            tokio::spawn(async move {
                port.serve(stream, SocketAddr::new(ip, remote.port()), mode).await;
                port.context.limits.connection_closed();
                let mut by_ip = port.by_ip.lock();
                if let Some(count) = by_ip.get_mut(&ip) {
                    *count -= 1;
                    if *count == 0 {
                        by_ip.remove(&ip);
                    }
                }
            });
        }
    }

    fn refuse(&self, remote: SocketAddr, refusals: &Refusals, why: impl Display) {
        self.context.metrics.counters.connection_rejected.fetch_add(1, Relaxed);
        refusals.log(format_args!("client port: refused connection from {remote}: {why}"));
    }

    async fn serve(self: &Arc<Self>, stream: TcpStream, remote: SocketAddr, mode: ListenerMode) {
        let _ = stream.set_nodelay(true);
        let tls = match mode {
            ListenerMode::Plain => None,
            ListenerMode::Tls(tls) => Some(tls),
            ListenerMode::PlainOrTls(tls) => {
                let mut first = [0];
                match timeout(self.context.cfg.sessionless_timeout, stream.peek(&mut first)).await {
                    Ok(Ok(1)) => Some(tls).filter(|_| is_handshake(first[0])),
                    _ => {
                        debug!("client {remote}: disconnected without sending anything");
                        return;
                    }
                }
            }
        };
        match tls {
            None => self.talk(stream, remote, Transport::Plain, None).await,
            // Boxed, or the task of every connection would be as large as one with TLS.
            Some(tls) => Box::pin(self.serve_tls(stream, remote, tls)).await,
        }
    }

    async fn serve_tls(self: &Arc<Self>, stream: TcpStream, remote: SocketAddr, tls: Tls) {
        let Some(handshake) = Handshake::begin(&self.context.limits) else {
            self.context.metrics.counters.tls_handshake_exceeded.fetch_add(1, Relaxed);
            warn!(
                "client {remote}: closing connection, too many concurrent TLS handshakes \
                        (netty.server.outstandingHandshake.limit)"
            );
            return;
        };
        let accepted = timeout(self.context.cfg.sessionless_timeout, tls.accept(stream)).await;
        drop(handshake);
        match accepted {
            Ok(Ok((stream, subject))) => {
                let transport = if subject.is_some() { Transport::MutualTls } else { Transport::Tls };
                self.talk(stream, remote, transport, subject).await;
            }
            Ok(Err(e)) => warn!("client {remote}: closing connection, TLS handshake failed: {e}"),
            Err(_) => warn!("client {remote}: closing connection, TLS handshake timed out"),
        }
    }

    /// Serves a client. `subject` comes from its certificate.
    async fn talk(
        self: &Arc<Self>,
        stream: impl Stream,
        remote: SocketAddr,
        transport: Transport,
        subject: Option<String>,
    ) {
        let handle = self.context.conns.open(remote, transport);
        let id = handle.id;
        let mut link = ClientConn::new(id, &remote.ip().to_string()).with_rules(self.context.cfg.access.clone());
        if self.context.cfg.access.sasl_users.is_some() {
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
            link.identify(x509::identities(&self.context.cfg.access, &subject), &mut effects);
        }
        let connection = Connection::new(link, effects, handle, self.context.clone());
        connection.run(stream).await;
        self.context.conns.close(id);
        self.context.owner.push(Input::Submit { conn: id, request: Submission::Gone });
    }
}
