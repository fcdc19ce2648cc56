//! The TLS handshakes of a server: for connections that it accepts, and for those that it opens to other servers.

use super::error::TlsError;
use super::explain::explain;
use super::host_check::HostCheck;
use super::key_limit::LimitedSocket;
use super::material::{Loader, Material};
use super::provider::Builders;
use super::status::{CertificateUsage, Expiry, Problem};
use super::subject;
use super::trust::Verifier;
use crate::config_file::{ClientAuth, TlsCfg};
use parking_lot::Mutex;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::AsyncWriteExt as _;
use tokio::net::TcpStream;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::client::Resumption;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::rustls::server::NoServerSessionStorage;
use tokio_rustls::{TlsAcceptor, TlsConnector};

/// How long a refused peer may take to read the reason.
const LINGER: Duration = Duration::from_millis(500);

/// A connection after its handshake.
pub type TlsStream = tokio_rustls::TlsStream<LimitedSocket>;

/// Performs handshakes with the current certificates. Sessions are never resumed, since that would skip the checks of
/// the peer's certificate.
#[derive(Clone)]
pub struct Tls(Arc<Endpoint>);

struct Endpoint {
    cfg: TlsCfg,
    builders: Builders,
    material: Arc<Mutex<Material>>,
}

impl Tls {
    /// Reads the certificates and the key.
    ///
    /// # Errors
    /// See [`TlsError`].
    pub fn new(cfg: &TlsCfg, usage: CertificateUsage) -> Result<Tls, TlsError> {
        let builders = Builders::new(Some(cfg))?;
        let material = Loader { cfg: cfg.clone(), usage, builders: builders.clone() }.load_and_watch()?;
        Ok(Tls(Arc::new(Endpoint { cfg: cfg.clone(), builders, material })))
    }

    /// Reads the files, and finds out why handshakes would fail.
    pub(super) fn check(cfg: &TlsCfg, usage: CertificateUsage) -> Result<Vec<Problem>, TlsError> {
        let loader = Loader { cfg: cfg.clone(), usage, builders: Builders::new(Some(cfg))? };
        Ok(loader.problems(&loader.load()?))
    }

    pub(super) fn expiry(&self) -> Expiry {
        self.0.material.lock().expiry()
    }

    /// Performs the handshake. Returns the subject of the client's certificate in the format of RFC 2253, if it has one.
    ///
    /// # Errors
    /// The client doesn't use TLS, or is not trusted.
    pub async fn accept(&self, stream: TcpStream) -> io::Result<(TlsStream, Option<String>)> {
        let address = stream.peer_addr()?.ip().to_canonical();
        let acceptor = TlsAcceptor::from(Arc::new(self.server_config(address)?));
        let stream = match acceptor.accept(LimitedSocket::new(stream)).into_fallible().await {
            Ok(stream) => stream,
            Err((error, stream)) => return Err(close_after(error, stream.socket).await),
        };

        let certificate = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
        let subject = certificate.map(|der| subject::of(der)).transpose();
        let subject = subject.map_err(|e| io::Error::other(format!("can't parse the client's certificate: {e}")))?;
        Ok((established(stream.into()), subject))
    }

    /// The settings for one handshake with the client at `address`.
    fn server_config(&self, address: IpAddr) -> io::Result<ServerConfig> {
        let cfg = &self.0.cfg;
        let Material { identity, trust } = self.0.material.lock().clone();
        let builder = self.0.builders.server.clone();
        let builder = match cfg.client_auth {
            ClientAuth::None => builder.with_no_client_auth(),
            ClientAuth::Need | ClientAuth::Want => builder.with_client_cert_verifier(Arc::new(Verifier {
                trust: trust.ok_or_else(no_trust_store)?,
                host: cfg.hosts.clients.then(|| HostCheck::new(cfg, address, None)),
                is_mandatory: cfg.client_auth == ClientAuth::Need,
            })),
        };

        let mut config = builder.with_cert_resolver(identity.key.clone());
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        Ok(config)
    }

    /// Performs the handshake with the server `host`. With TLS 1.3, only the first read shows whether that server has
    /// accepted this server's certificate.
    ///
    /// # Errors
    /// The server doesn't use TLS, or is not trusted.
    pub async fn connect(&self, host: &str, stream: TcpStream) -> io::Result<TlsStream> {
        let address = stream.peer_addr()?.ip().to_canonical();
        let Material { identity, trust } = self.0.material.lock().clone();
        let verifier = Verifier {
            trust: trust.ok_or_else(no_trust_store)?,
            host: self.0.cfg.hosts.servers.then(|| HostCheck::new(&self.0.cfg, address, Some(host))),
            is_mandatory: true,
        };

        let builder = self.0.builders.client.clone().dangerous().with_custom_certificate_verifier(Arc::new(verifier));
        let mut config = builder.with_client_cert_resolver(identity.key.clone());
        config.resumption = Resumption::disabled();

        // This name is only sent to the server. The verifier has its own.
        let name = ServerName::try_from(host.to_owned()).unwrap_or_else(|_| address.into());
        match TlsConnector::from(Arc::new(config)).connect(name, LimitedSocket::new(stream)).into_fallible().await {
            Ok(stream) => Ok(established(stream.into())),
            Err((error, stream)) => Err(close_after(error, stream.socket).await),
        }
    }
}

/// Prepares a connection for use, after its handshake.
pub(super) fn established(mut stream: TlsStream) -> TlsStream {
    let (socket, connection) = stream.get_mut();
    socket.limit.adapt_to(connection);
    stream
}

fn no_trust_store() -> io::Error {
    io::Error::other("no trust store is configured, so the peer's certificate can't be verified")
}

/// Closes a connection after a failed handshake. Unread data would reset it, and the peer could miss the alert.
async fn close_after(error: io::Error, mut stream: TcpStream) -> io::Error {
    let drain = async {
        stream.shutdown().await?;
        tokio::io::copy(&mut stream, &mut tokio::io::sink()).await
    };
    // The error of the handshake is the one to report.
    let _ = tokio::time::timeout(LINGER, drain).await;
    explain(error)
}
