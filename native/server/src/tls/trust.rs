//! Decides whether the certificate of a peer is accepted.

use super::certificate::Certificate;
use super::error::TlsError;
use super::host_check::HostCheck;
use super::store;
use std::path::Path;
use std::sync::Arc;
use tokio_rustls::rustls::client::WebPkiServerVerifier;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::crypto::CryptoProvider;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use tokio_rustls::rustls::server::{VerifierBuilderError, WebPkiClientVerifier};
use tokio_rustls::rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, OtherError, RootCertStore, SignatureScheme,
};

/// A trust store with its revocation lists.
#[derive(Debug)]
pub struct Trust {
    /// The certificates in the trust store.
    pub certificates: Vec<CertificateDer<'static>>,
    checks_revocation: bool,
    /// Without an authority, no chain is valid, whatever `servers` and `clients` say.
    has_authority: bool,
    /// The subjects of all certificates. Clients choose their certificate by them.
    subjects: Vec<DistinguishedName>,
    servers: Arc<WebPkiServerVerifier>,
    clients: Arc<dyn ClientCertVerifier>,
}

/// Reasons for which the library's own error would not help an operator.
#[derive(Debug, thiserror::Error)]
enum Untrusted {
    #[error("the peer's certificate is not X.509 version 3; issue it again with a subject alternative name")]
    OldVersion,
    #[error("the peer's certificate is self-signed and not in the trust store")]
    SelfSigned,
}

impl Trust {
    /// Trusts the `certificates` from `file`, and reads the revocation lists in `crl`.
    ///
    /// # Errors
    /// A certificate or a revocation list can't be used.
    pub fn new(
        file: &Path,
        certificates: Vec<CertificateDer<'static>>,
        crl: Option<&Path>,
        provider: &Arc<CryptoProvider>,
    ) -> Result<Trust, TlsError> {
        let mut roots = RootCertStore::empty();
        for certificate in &certificates {
            roots.add(certificate.clone()).map_err(|e| {
                TlsError::in_file(
                    file,
                    format!("a certificate in this file can't be used as a certificate authority: {e}"),
                )
            })?;
        }
        let subjects = roots.subjects();
        // The library lets every root issue certificates, so it only gets the authorities.
        let mut authorities = RootCertStore::empty();
        for (der, root) in certificates.iter().zip(&roots.roots) {
            let certificate = Certificate::parse(der)
                .map_err(|e| TlsError::in_file(file, format!("a certificate in this file can't be read: {e}")))?;
            if certificate.is_authority {
                authorities.roots.push(root.clone());
            }
        }
        // Its verifiers also check the signatures of handshakes, and can't be built without a root.
        let has_authority = !authorities.is_empty();
        let roots = Arc::new(if has_authority { authorities } else { roots });
        let lists = crl.map(store::revocation_lists).transpose()?.unwrap_or_default();
        let unusable = |e: VerifierBuilderError| match crl {
            Some(crl) => {
                TlsError::in_file(crl, format!("expected version 2 revocation lists in PEM or DER format ({e})"))
            }
            None => TlsError::in_file(file, e),
        };
        let servers = WebPkiServerVerifier::builder_with_provider(roots.clone(), provider.clone());
        let servers = servers.with_crls(lists.clone()).enforce_revocation_expiration().build().map_err(unusable)?;
        let clients = WebPkiClientVerifier::builder_with_provider(roots, provider.clone());
        let clients = clients.with_crls(lists).enforce_revocation_expiration().build().map_err(unusable)?;
        Ok(Trust { certificates, checks_revocation: crl.is_some(), has_authority, subjects, servers, clients })
    }
}

/// Verifies the peer of one connection.
#[derive(Debug)]
pub struct Verifier {
    pub trust: Arc<Trust>,
    /// `None` accepts certificates for any host.
    pub host: Option<HostCheck>,
    /// Whether a client must have a certificate.
    pub is_mandatory: bool,
}

impl Verifier {
    /// Completes the verification. `chain` says whether an authority in the trust store vouches for the certificate.
    fn decide(&self, der: &CertificateDer<'_>, chain: Result<(), Error>) -> Result<(), Error> {
        let certificate = Certificate::parse(der).map_err(|_| CertificateError::BadEncoding)?;
        if !certificate.is_version_3 {
            return Err(refusal(Untrusted::OldVersion));
        }
        let chain = match chain {
            Ok(()) if !self.trust.has_authority => Err(Error::from(CertificateError::UnknownIssuer)),
            other => other,
        };
        if let Err(error) = chain {
            let is_listed = self.trust.certificates.iter().any(|trusted| trusted == der);
            if certificate.is_self_signed && !is_listed {
                return Err(refusal(Untrusted::SelfSigned));
            }
            // As in Java, a certificate that is itself in the trust store needs no authority.
            if !is_listed || !certificate.is_current() || self.trust.checks_revocation {
                return Err(error);
            }
        }
        self.host.as_ref().map_or(Ok(()), |host| host.check(&certificate.hosts).map_err(refusal))
    }
}

fn refusal(why: impl std::error::Error + Send + Sync + 'static) -> Error {
    CertificateError::Other(OtherError(Arc::new(why))).into()
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        server_name: &ServerName<'_>,
        ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        // The library checks the name last, after everything else was found to be valid. HostCheck replaces that step.
        let chain =
            match self.trust.servers.verify_server_cert(end_entity, intermediates, server_name, ocsp_response, now) {
                Err(Error::InvalidCertificate(
                    CertificateError::NotValidForName | CertificateError::NotValidForNameContext { .. },
                )) => Ok(()),
                result => result.map(drop),
            };
        self.decide(end_entity, chain).map(|()| ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.trust.servers.verify_tls12_signature(message, cert, dss)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.trust.servers.verify_tls13_signature(message, cert, dss)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.trust.servers.supported_verify_schemes()
    }
}

impl ClientCertVerifier for Verifier {
    fn client_auth_mandatory(&self) -> bool {
        self.is_mandatory
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.trust.subjects
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        let chain = self.trust.clients.verify_client_cert(end_entity, intermediates, now).map(drop);
        self.decide(end_entity, chain).map(|()| ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.trust.clients.verify_tls12_signature(message, cert, dss)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.trust.clients.verify_tls13_signature(message, cert, dss)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.trust.clients.supported_verify_schemes()
    }
}
