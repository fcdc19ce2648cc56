//! The own certificate with its private key.

use super::certificate::Certificate;
use super::error::TlsError;
use super::store::KeyEntry;
use pkcs8::PrivateKeyInfoRef;
use pkcs8::der::{Decode as _, Encode as _};
use sec1::EcPrivateKey;
use std::path::Path;
use std::sync::Arc;
use tokio_rustls::rustls::Error;
use tokio_rustls::rustls::crypto::CryptoProvider;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};

/// A certificate chain and the key that belongs to it.
pub struct Identity {
    pub certificate: Certificate,
    pub key: Arc<SingleCertAndKey>,
}

impl Identity {
    /// Checks an entry of the key store `file`.
    ///
    /// # Errors
    /// The certificate or the key is not supported, or they don't belong together.
    pub fn new(file: &Path, entry: KeyEntry, provider: &CryptoProvider) -> Result<Identity, TlsError> {
        let wrong = |what: &str| TlsError::in_file(file, what);
        let first = entry.chain.first().ok_or_else(|| wrong("there is no certificate for the private key"))?;
        let certificate = Certificate::parse(first).map_err(|e| wrong(&format!("invalid certificate: {e}")))?;
        if !certificate.is_version_3 {
            return Err(wrong(
                "the certificate is not X.509 version 3; issue it again with a subject alternative name (with `openssl \
                 x509 -req`, add `-extfile`)",
            ));
        }
        let key = with_public_key(&entry.key, &certificate.public_key).unwrap_or(entry.key);
        let key = CertifiedKey::from_der(entry.chain, key, provider).map_err(|e| match e {
            Error::InconsistentKeys(_) => wrong("the certificate and the private key don't match"),
            Error::InvalidCertificate(e) => wrong(&format!("invalid certificate: {e}")),
            e => wrong(&format!(
                "the private key can't be used ({e}). It must belong to the certificate and be of type RSA (2048 to \
                 4096 bits), P-256, P-384 or Ed25519"
            )),
        })?;
        Ok(Identity { certificate, key: Arc::new(key.into()) })
    }
}

/// Java stores an elliptic curve key without its public part, which the library requires and checks. `None` for all
/// other keys.
fn with_public_key(key: &PrivateKeyDer<'_>, public_key: &[u8]) -> Option<PrivateKeyDer<'static>> {
    let info = PrivateKeyInfoRef::from_der(key.secret_der()).ok()?;
    let key = EcPrivateKey::from_der(info.private_key.as_bytes()).ok().filter(|key| key.public_key.is_none())?;
    let complete = EcPrivateKey { public_key: Some(public_key), ..key };
    Some(PrivateKeyDer::Sec1(complete.to_der().ok()?.into()))
}
