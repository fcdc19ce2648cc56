//! Reads stores of any format for the commands that show or install certificates.

use super::certificate::Certificate;
use super::error::TlsError;
use super::issued::{CertificateSummary, CertifiedKey};
use super::{store, subject};
use crate::config_file::Store;
use pkcs8::der::pem::{LineEnding, encode_string};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// The certificate of a key store.
///
/// # Errors
/// The store can't be read, or has no certificate.
pub fn own_certificate(key_store: &Store) -> Result<CertificateSummary, TlsError> {
    match store::key_entry(key_store)?.chain.first() {
        Some(der) => summary(der, key_store),
        None => Err(TlsError::in_file(&key_store.file, "there is no certificate in this file")),
    }
}

/// The certificates of a trust store.
///
/// # Errors
/// The store can't be read, or has no certificate.
pub fn trusted_certificates(trust_store: &Store) -> Result<Vec<CertificateSummary>, TlsError> {
    store::certificates(trust_store)?.iter().map(|der| summary(der, trust_store)).collect()
}

/// A key and its certificates as PEM without a password. Both may be in the same store.
///
/// # Errors
/// A store can't be read, or lacks its part.
pub fn as_pem(certificate: &Store, key: &Store) -> Result<CertifiedKey, TlsError> {
    let entry = store::key_entry(key)?;
    let has_chain = certificate.file == key.file && !entry.chain.is_empty();
    let chain = if has_chain { entry.chain } else { store::certificates(certificate)? };

    let label = match entry.key {
        PrivateKeyDer::Pkcs1(_) => "RSA PRIVATE KEY",
        PrivateKeyDer::Sec1(_) => "EC PRIVATE KEY",
        _ => "PRIVATE KEY",
    };
    let pem = |label: &str, der: &[u8]| {
        encode_string(label, LineEnding::LF, der).map_err(|error| TlsError::in_file(&key.file, error))
    };
    Ok(CertifiedKey {
        certificate: chain.iter().map(|der| pem("CERTIFICATE", der)).collect::<Result<_, _>>()?,
        key: pem(label, entry.key.secret_der())?,
    })
}

fn summary(der: &CertificateDer<'_>, store: &Store) -> Result<CertificateSummary, TlsError> {
    let invalid = |error| TlsError::in_file(&store.file, format!("a certificate is not valid ({error})"));
    let parsed = Certificate::parse(der).map_err(invalid)?;
    Ok(CertificateSummary {
        subject: subject::of(der).map_err(invalid)?,
        hosts: parsed.hosts.iter().map(ToString::to_string).collect(),
        expires: parsed.not_after,
    })
}
