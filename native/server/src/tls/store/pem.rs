//! Reads PEM files.

use super::contents::StoreError;
use pkcs8::EncryptedPrivateKeyInfoRef;
use pkcs8::der::{Decode as _, SecretDocument};
use tokio_rustls::rustls::pki_types::pem::{Error, PemObject as _};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

/// The certificates in their order.
pub fn certificates(bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    CertificateDer::pem_slice_iter(bytes).collect::<Result<_, _>>().map_err(invalid)
}

/// The first private key.
pub fn key(bytes: &[u8], password: Option<&str>) -> Result<PrivateKeyDer<'static>, StoreError> {
    let text = String::from_utf8_lossy(bytes);
    if let Some(pem) = encrypted_key(&text) {
        return decrypt(pem, password.ok_or(StoreError::NoPassword)?);
    }
    PrivateKeyDer::from_pem_slice(bytes).map_err(|e| match e {
        Error::NoItemsFound => StoreError::NoKey,
        _ if text.contains("Proc-Type: 4,ENCRYPTED") => StoreError::OldEncryption,
        e => invalid(e),
    })
}

/// The part of the file that contains an encrypted key.
fn encrypted_key(text: &str) -> Option<&str> {
    const END: &str = "-----END ENCRYPTED PRIVATE KEY-----";
    let from = text.find("-----BEGIN ENCRYPTED PRIVATE KEY-----")?;
    let to = text.get(from..)?.find(END)? + END.len();
    text.get(from..from + to)
}

fn decrypt(pem: &str, password: &str) -> Result<PrivateKeyDer<'static>, StoreError> {
    let (_, document) = SecretDocument::from_pem(pem).map_err(invalid)?;
    let encrypted = EncryptedPrivateKeyInfoRef::from_der(document.as_bytes()).ok();
    let encrypted = encrypted.filter(|key| key.encryption_algorithm.pbes2().is_some());
    let key = encrypted.ok_or(StoreError::OldEncryption)?.decrypt(password).map_err(|_| StoreError::WrongPassword)?;
    Ok(PrivateKeyDer::Pkcs8(key.as_bytes().to_vec().into()))
}

fn invalid(why: impl ToString) -> StoreError {
    StoreError::invalid("PEM", why)
}
