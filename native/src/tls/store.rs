//! Reads certificates and private keys from PEM files.

use super::error::TlsError;
use crate::config_file::Store;
use pkcs8::EncryptedPrivateKeyInfoRef;
use pkcs8::der::{Decode as _, SecretDocument};
use std::fs;
use tokio_rustls::rustls::RootCertStore;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};

/// The certificates in a file, in their order.
///
/// # Errors
/// The file can't be read, or has no certificate.
pub fn certificates(store: &Store) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let list: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&read(store)?).collect();
    let list = list.map_err(|e| wrong(store, format!("not a valid PEM file ({e})")))?;
    if list.is_empty() {
        return Err(wrong(store, "there is no certificate (-----BEGIN CERTIFICATE-----) in this file".into()));
    }
    Ok(list)
}

/// The certificates in a file, as trusted authorities.
///
/// # Errors
/// The file can't be read, has no certificate, or has one that can't be an authority's.
pub fn authorities(store: &Store) -> Result<RootCertStore, TlsError> {
    let mut roots = RootCertStore::empty();
    for certificate in certificates(store)? {
        roots
            .add(certificate)
            .map_err(|e| wrong(store, format!("a certificate can't be used as a certificate authority: {e}")))?;
    }
    Ok(roots)
}

/// The private key in a file.
///
/// # Errors
/// The file can't be read, has no key, or the key can't be decrypted.
pub fn key(store: &Store) -> Result<PrivateKeyDer<'static>, TlsError> {
    let bytes = read(store)?;
    if let Some(pem) = encrypted_key(&bytes) {
        return decrypt(store, pem);
    }
    PrivateKeyDer::from_pem_slice(&bytes).map_err(|e| {
        wrong(store, format!("there is no valid private key in this file ({e}); add it before the certificate"))
    })
}

fn read(store: &Store) -> Result<Vec<u8>, TlsError> {
    fs::read(&store.file).map_err(|error| TlsError::Unreadable { file: store.file.clone(), error })
}

/// The part of the file that contains an encrypted key.
fn encrypted_key(bytes: &[u8]) -> Option<&str> {
    const END: &str = "-----END ENCRYPTED PRIVATE KEY-----";
    let text = std::str::from_utf8(bytes).ok()?;
    let from = text.find("-----BEGIN ENCRYPTED PRIVATE KEY-----")?;
    let to = text.get(from..)?.find(END)? + END.len();
    text.get(from..from + to)
}

fn decrypt(store: &Store, pem: &str) -> Result<PrivateKeyDer<'static>, TlsError> {
    let Some(password) = &store.password else {
        return Err(wrong(
            store,
            "the private key is encrypted; set ssl.keyStore.password or ssl.keyStore.passwordPath (for zebu cli: \
            --key-password-file)"
                .into(),
        ));
    };
    let failed = |what: String| wrong(store, format!("can't decrypt the private key: {what}"));
    let (_, document) = SecretDocument::from_pem(pem).map_err(|e| failed(e.to_string()))?;
    let encrypted = EncryptedPrivateKeyInfoRef::from_der(document.as_bytes()).map_err(|e| failed(e.to_string()))?;
    let key = encrypted.decrypt(password.reveal()).map_err(|e| failed(format!("{e} (is the password right?)")))?;
    Ok(PrivatePkcs8KeyDer::from(key.as_bytes().to_vec()).into())
}

fn wrong(store: &Store, what: String) -> TlsError {
    TlsError::Store { file: store.file.clone(), what }
}
