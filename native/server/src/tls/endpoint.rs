//! The TLS handshakes of a server: for connections that it accepts, and for those that it opens to other servers.

use super::certificate::Host;
use super::error::TlsError;
use super::explain::explain;
use super::host_check::HostCheck;
use super::material::{Material, load_and_watch};
use super::provider::provider;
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
use tokio_rustls::rustls::client::Resumption;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::rustls::server::NoServerSessionStorage;
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{ClientConfig, ConfigBuilder, Error, ServerConfig, WantsVerifier};
use tokio_rustls::{TlsAcceptor, TlsConnector};

/// How long a refused peer may take to read the reason.
const LINGER: Duration = Duration::from_millis(500);

/// A connection after its handshake.
pub type TlsStream = tokio_rustls::TlsStream<TcpStream>;

/// Performs handshakes with the current certificates. Sessions are never resumed, since that would skip the checks of
/// the peer's certificate.
#[derive(Clone)]
pub struct Tls(Arc<Shared>);

struct Shared {
    cfg: TlsCfg,
    server: ConfigBuilder<ServerConfig, WantsVerifier>,
    client: ConfigBuilder<ClientConfig, WantsVerifier>,
    material: Arc<Mutex<Material>>,
}

impl Tls {
    /// Reads the certificates and the key.
    ///
    /// # Errors
    /// See [`TlsError`].
    pub fn new(cfg: &TlsCfg) -> Result<Tls, TlsError> {
        let provider = Arc::new(provider(cfg)?);
        let versions = [cfg.protocols.v13.then_some(&TLS13), cfg.protocols.v12.then_some(&TLS12)];
        let versions: Vec<_> = versions.into_iter().flatten().collect();
        let setting = |e: Error| TlsError::Setting {
            key: format!("{0}.enabledProtocols or {0}.ciphersuites", cfg.prefix),
            what: e.to_string(),
        };
        let server = ServerConfig::builder_with_provider(provider.clone()).with_protocol_versions(&versions);
        let client = ClientConfig::builder_with_provider(provider.clone()).with_protocol_versions(&versions);
        let (server, client) = (server.map_err(setting)?, client.map_err(setting)?);
        Ok(Tls(Arc::new(Shared { cfg: cfg.clone(), server, client, material: load_and_watch(cfg, &provider)? })))
    }

    /// Performs the handshake. Returns the subject of the client's certificate in the format of RFC 2253, if it has one.
    ///
    /// # Errors
    /// The client doesn't use TLS, or is not trusted.
    pub async fn accept(&self, stream: TcpStream) -> io::Result<(TlsStream, Option<String>)> {
        let (cfg, address) = (&self.0.cfg, stream.peer_addr()?.ip().to_canonical());
        let Material { identity, trust } = self.0.material.lock().clone();
        let builder = self.0.server.clone();
        let builder = match (cfg.client_auth, trust) {
            (ClientAuth::None, _) => builder.with_no_client_auth(),
            (auth @ (ClientAuth::Need | ClientAuth::Want), trust) => {
                builder.with_client_cert_verifier(Arc::new(Verifier {
                    trust: trust.ok_or_else(no_trust_store)?,
                    host: cfg.hosts.clients.then(|| self.host_check(address, None, "clientHostnameVerification")),
                    is_mandatory: auth == ClientAuth::Need,
                }))
            }
        };
        let mut config = builder.with_cert_resolver(identity.key.clone());
        config.session_storage = Arc::new(NoServerSessionStorage {});
        config.send_tls13_tickets = 0;
        let stream = match TlsAcceptor::from(Arc::new(config)).accept(stream).into_fallible().await {
            Ok(stream) => stream,
            Err((error, stream)) => return Err(close_after(error, stream).await),
        };
        let certificate = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
        let subject = certificate.map(|der| subject::of(der)).transpose();
        let subject = subject.map_err(|e| io::Error::other(format!("can't parse the client's certificate: {e}")))?;
        Ok((stream.into(), subject))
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
            host: self.0.cfg.hosts.servers.then(|| self.host_check(address, Some(host), "hostnameVerification")),
            is_mandatory: true,
        };
        let builder = self.0.client.clone().dangerous().with_custom_certificate_verifier(Arc::new(verifier));
        let mut config = builder.with_client_cert_resolver(identity.key.clone());
        config.resumption = Resumption::disabled();
        // This name is only sent to the server. The verifier has its own.
        let name = ServerName::try_from(host.to_owned()).unwrap_or_else(|_| address.into());
        match TlsConnector::from(Arc::new(config)).connect(name, stream).into_fallible().await {
            Ok(stream) => Ok(stream.into()),
            Err((error, stream)) => Err(close_after(error, stream).await),
        }
    }

    fn host_check(&self, address: IpAddr, called: Option<&str>, key: &str) -> HostCheck {
        let name = called.map(Host::parse).filter(|host| matches!(host, Host::Name(_)));
        HostCheck {
            look_up: (name.is_none() && self.0.cfg.hosts.reverse_dns).then_some(address),
            known: std::iter::once(Host::Address(address)).chain(name).collect(),
            switch: format!("{}.{key}=false", self.0.cfg.prefix),
        }
    }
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
