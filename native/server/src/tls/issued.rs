//! Certificates as the commands make and show them.

use jiff::Timestamp;

/// Whom a certificate is for.
#[derive(Clone, Copy, Debug)]
pub enum Holder<'a> {
    /// A server with these host names and addresses.
    Server(&'a [String]),
    /// A client. Its certificate can't be used by a server.
    Client,
}

/// A private key and its certificate, both as PEM.
pub struct CertifiedKey {
    pub certificate: String,
    pub key: String,
}

impl CertifiedKey {
    /// Both in one file.
    pub fn key_store(&self) -> String {
        format!("{}{}", self.key, self.certificate)
    }
}

/// What an operator wants to know about a certificate.
#[derive(Debug)]
pub struct CertificateSummary {
    /// In the format of RFC 2253, as in ACLs.
    pub subject: String,
    pub hosts: Vec<String>,
    pub expires: Timestamp,
}
