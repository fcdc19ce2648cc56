//! Reads key stores, trust stores and revocation lists.
//!
//! The content of a file decides its format, as in Java: `keytool` writes PKCS12 even into a file named `keystore.jks`.

mod contents;
mod jks;
mod pem;
mod pkcs12;

use super::certificate::Certificate;
use super::error::TlsError;
use crate::config_file::Store;
use crate::support::user_file::SizeLimit;
pub use contents::KeyEntry;
use contents::StoreError;
use std::path::Path;
use tokio_rustls::rustls::pki_types::CertificateDer;
use zebu_protocol::config::Secret;

/// The first byte of a PKCS12 file.
const ASN1_SEQUENCE: u8 = 0x30;

enum Format {
    Jks,
    Pem,
    Pkcs12,
}

/// The certificates in a PEM file in their order, or the trusted certificates in another store.
///
/// # Errors
/// The file can't be read, or has no certificate.
pub fn certificates(store: &Store) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    parse(store, |bytes, password| {
        let list = match format(bytes)? {
            Format::Jks => jks::trusted(bytes, password)?,
            Format::Pem => pem::certificates(bytes)?,
            Format::Pkcs12 => pkcs12::trusted(bytes, password)?,
        };
        if list.is_empty() { Err(StoreError::NoCertificate) } else { Ok(list) }
    })
}

/// The private key in a store, with its certificates. Of several keys, the first whose certificate is valid now.
///
/// # Errors
/// The file can't be read, has no key, or the key can't be decrypted.
pub fn key_entry(store: &Store) -> Result<KeyEntry, TlsError> {
    parse(store, |bytes, password| {
        let entries = match format(bytes)? {
            Format::Jks => jks::keys(bytes, password)?,
            Format::Pem => vec![KeyEntry { key: pem::key(bytes, password)?, chain: pem::certificates(bytes)? }],
            Format::Pkcs12 => pkcs12::keys(bytes, password)?,
        };
        let is_current = |der: &CertificateDer<'_>| Certificate::parse(der).is_ok_and(|parsed| parsed.is_current());
        entries.into_iter().min_by_key(|entry| !entry.chain.first().is_some_and(is_current)).ok_or(StoreError::NoKey)
    })
}

/// The revocation lists of a PEM or DER file in DER format, one after the other.
///
/// # Errors
/// The file can't be read, or is an invalid PEM file.
pub fn revocation_lists(file: &Path) -> Result<Vec<u8>, TlsError> {
    let bytes = read(file)?;
    if pem::is_pem(&bytes) { pem::revocation_lists(&bytes).map_err(|e| TlsError::in_file(file, e)) } else { Ok(bytes) }
}

fn parse<T>(store: &Store, parser: impl Fn(&[u8], Option<&str>) -> Result<T, StoreError>) -> Result<T, TlsError> {
    let password = store.current_password()?;
    parser(&read(&store.file)?, password.as_ref().map(Secret::reveal)).map_err(|e| TlsError::in_file(&store.file, e))
}

fn format(bytes: &[u8]) -> Result<Format, StoreError> {
    if bytes.starts_with(&jks::MAGIC) {
        Ok(Format::Jks)
    } else if pem::is_pem(bytes) {
        Ok(Format::Pem)
    } else if bytes.starts_with(&[ASN1_SEQUENCE]) {
        Ok(Format::Pkcs12)
    } else {
        Err(StoreError::UnknownFormat)
    }
}

/// Reads a file, without the byte-order mark that some editors add.
fn read(file: &Path) -> Result<Vec<u8>, TlsError> {
    let bytes =
        SizeLimit::CERTIFICATES.read(file).map_err(|error| TlsError::Unreadable { file: file.into(), error })?;
    Ok(bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes).to_vec())
}
