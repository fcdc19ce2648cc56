//! TLS for clients.

use super::client_cfg::ClientTlsCfg;
use super::error::TlsError;
use super::provider::provider;
use super::store;
use std::io;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::client::WebPkiServerVerifier;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::{CertificateError, ClientConfig, DigitallySignedStruct, Error, SignatureScheme};

/// Opens TLS connections.
#[derive(Clone)]
pub struct ClientTls {
    connector: TlsConnector,
}

impl std::fmt::Debug for ClientTls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("ClientTls")
    }
}

impl ClientTls {
    /// Reads the certificates and the key.
    ///
    /// # Errors
    /// See [`TlsError`].
    pub fn new(cfg: &ClientTlsCfg) -> Result<ClientTls, TlsError> {
        let provider = Arc::new(provider(&[])?);
        let roots = store::authorities(&cfg.ca)?;
        let in_ca = |e: &dyn std::fmt::Display| TlsError::Store { file: cfg.ca.file.clone(), what: e.to_string() };
        let verifier = WebPkiServerVerifier::builder_with_provider(roots.into(), provider.clone());
        let verifier = verifier.build().map_err(|e| in_ca(&e))?;
        let verifier: Arc<dyn ServerCertVerifier> =
            if cfg.check_names { verifier } else { Arc::new(AnyName(verifier)) };
        let builder = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|e| in_ca(&e))?
            .dangerous()
            .with_custom_certificate_verifier(verifier);
        let config = match &cfg.identity {
            None => builder.with_no_client_auth(),
            Some((certificate, key)) => {
                let (chain, private) = (store::certificates(certificate)?, store::key(key)?);
                builder.with_client_auth_cert(chain, private).map_err(|e| TlsError::Store {
                    file: certificate.file.clone(),
                    what: format!("the certificate and the private key don't match: {e}"),
                })?
            }
        };
        Ok(ClientTls { connector: TlsConnector::from(Arc::new(config)) })
    }

    /// Performs the handshake with the server `host`.
    ///
    /// # Errors
    /// The server doesn't use TLS, or is not trusted ([`io::ErrorKind::InvalidData`]).
    pub async fn connect(&self, host: &str, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        let name = ServerName::try_from(host.to_owned()).map_err(|e| io::Error::new(io::ErrorKind::InvalidData, e))?;
        self.connector.connect(name, stream).await
    }
}

/// Accepts certificates of the trusted authorities for any host name.
#[derive(Debug)]
struct AnyName(Arc<WebPkiServerVerifier>);

impl ServerCertVerifier for AnyName {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        // The name is checked last, after everything else was found to be valid.
        match self.0.verify_server_cert(end_entity, intermediates, server_name, ocsp_response, now) {
            Err(Error::InvalidCertificate(
                CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
            )) => Ok(ServerCertVerified::assertion()),
            result => result,
        }
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls12_signature(message, cert, dss)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.0.verify_tls13_signature(message, cert, dss)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.0.supported_verify_schemes()
    }
}
