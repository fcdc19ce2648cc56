//! What the readers of all store formats return.

use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

const SET_PASSWORD: &str =
    "the store's .password or .passwordPath setting in zoo.cfg, or --key-password-file on the command line";

/// A private key with its certificate, followed by those of its authorities.
pub struct KeyEntry {
    pub key: PrivateKeyDer<'static>,
    pub chain: Vec<CertificateDer<'static>>,
}

/// Why the content of a store can't be used.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    #[error("not a PEM, JKS or PKCS12 file; convert other stores with `keytool -importkeystore -deststoretype PKCS12`")]
    UnknownFormat,
    #[error("not a valid {format} file ({why})")]
    Invalid { format: &'static str, why: String },
    #[error("the PEM block that begins in line {line} {why}; copy it again from its source")]
    DamagedBlock { line: usize, why: &'static str },
    #[error("the PEM block that begins in line {line} is not a plain certificate; convert it with `{command}`")]
    UnsupportedBlock { line: usize, command: &'static str },
    #[error("there is no certificate in this file")]
    NoCertificate,
    #[error("there is no private key in this file; a key store needs the key and its certificate")]
    NoKey,
    #[error("the private key is encrypted; set {SET_PASSWORD}")]
    NoPassword,
    #[error("the password is wrong, or the file is damaged; check {SET_PASSWORD}")]
    WrongPassword,
    #[error("the private key and the store have different passwords; make them equal with `keytool -keypasswd`")]
    OtherKeyPassword,
    #[error(
        "the private key is encrypted with an unsupported algorithm; convert the key with `openssl pkcs8 -topk8 -v2 \
         aes256`"
    )]
    OldEncryption,
    #[error(
        "decrypting the private key would take more than 10 million rounds or 128 MiB; convert the key with `openssl \
         pkcs8 -topk8 -v2 aes256`"
    )]
    CostlyEncryption,
}

impl StoreError {
    /// The file is not what its first bytes promise.
    pub fn invalid(format: &'static str, why: impl ToString) -> StoreError {
        StoreError::Invalid { format, why: why.to_string() }
    }
}
