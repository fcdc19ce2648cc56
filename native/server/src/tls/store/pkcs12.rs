//! Reads PKCS12 files.

use super::contents::{KeyEntry, StoreError};
use p12_keystore::error::Error;
use p12_keystore::{Certificate, KeyStore, KeyStoreEntry, Pkcs12Archive, Pkcs12ImportPolicy};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// The trusted certificates. As in Java, these include the certificate of a key, but not the rest of its chain. OpenSSL
/// marks no certificate as trusted, so all count in a file without keys.
pub fn trusted(bytes: &[u8], password: Option<&str>) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    let archive = Pkcs12Archive::from_pkcs12(bytes, password.unwrap_or_default()).map_err(failure)?;
    let bags = archive.certs.iter().filter(|bag| bag.trusted || bag.local_key_id.is_some() || archive.keys.is_empty());
    Ok(bags.map(|bag| der(&bag.cert)).collect())
}

/// The private keys that have a certificate.
pub fn keys(bytes: &[u8], password: Option<&str>) -> Result<Vec<KeyEntry>, StoreError> {
    let store =
        KeyStore::from_pkcs12(bytes, password.unwrap_or_default(), Pkcs12ImportPolicy::Strict).map_err(failure)?;
    let keys = store.entries().filter_map(|(_, entry)| match entry {
        KeyStoreEntry::PrivateKeyChain(entry) => Some(KeyEntry {
            key: PrivateKeyDer::Pkcs8(entry.key().as_der().to_vec().into()),
            chain: entry.certs().iter().map(der).collect(),
        }),
        KeyStoreEntry::Certificate(_) | KeyStoreEntry::Secret(_) => None,
    });
    Ok(keys.collect())
}

fn der(certificate: &Certificate) -> CertificateDer<'static> {
    certificate.as_der().to_vec().into()
}

fn failure(error: Error) -> StoreError {
    match error {
        Error::MacError(_) => StoreError::WrongPassword,
        error => StoreError::invalid("PKCS12", error),
    }
}
