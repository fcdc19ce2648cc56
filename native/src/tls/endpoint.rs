//! TLS for the client port.

use super::error::TlsError;
use super::provider::provider;
use super::{store, subject};
use crate::config_file::{ClientAuth, SecureCfg};
use std::io;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::server::TlsStream;

/// Accepts TLS connections.
#[derive(Clone)]
pub struct Tls {
    acceptor: TlsAcceptor,
}

impl Tls {
    /// Reads the certificates and the key.
    ///
    /// # Errors
    /// See [`TlsError`].
    pub fn new(cfg: &SecureCfg) -> Result<Tls, TlsError> {
        let provider = Arc::new(provider(&cfg.cipher_suites)?);
        let (chain, key) = (store::certificates(&cfg.key_store)?, store::key(&cfg.key_store)?);
        let mut versions = Vec::new();
        if cfg.protocols.v13 {
            versions.push(&TLS13);
        }
        if cfg.protocols.v12 {
            versions.push(&TLS12);
        }
        let setting = |key, e: &dyn std::fmt::Display| TlsError::Setting { key, what: e.to_string() };
        let builder = ServerConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&versions)
            .map_err(|e| setting("ssl.enabledProtocols or ssl.ciphersuites", &e))?;
        let builder = match (cfg.client_auth, &cfg.trust_store) {
            (ClientAuth::None, _) | (_, None) => builder.with_no_client_auth(),
            (auth, Some(trust_store)) => {
                let in_store = |what: String| TlsError::Store { file: trust_store.file.clone(), what };
                let roots = store::authorities(trust_store)?;
                let verifier = WebPkiClientVerifier::builder_with_provider(roots.into(), provider);
                let verifier = if auth == ClientAuth::Want { verifier.allow_unauthenticated() } else { verifier };
                builder.with_client_cert_verifier(verifier.build().map_err(|e| in_store(e.to_string()))?)
            }
        };
        let config = builder.with_single_cert(chain, key).map_err(|e| TlsError::Store {
            file: cfg.key_store.file.clone(),
            what: format!("the certificate and the private key don't match: {e}"),
        })?;
        Ok(Tls { acceptor: TlsAcceptor::from(Arc::new(config)) })
    }

    /// Performs the handshake. Returns the subject of the client's certificate in the format of RFC 2253, if it has one.
    ///
    /// # Errors
    /// The client doesn't use TLS, or is not trusted.
    pub async fn accept(&self, stream: TcpStream) -> io::Result<(TlsStream<TcpStream>, Option<String>)> {
        let stream = self.acceptor.accept(stream).await?;
        let certificate = stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
        let subject = certificate.map(|der| subject::of(der)).transpose();
        let subject = subject.map_err(|e| io::Error::other(format!("can't parse the client's certificate: {e}")))?;
        Ok((stream, subject))
    }
}
