//! What a certificate is used for, and how fit it is for that.

use jiff::Timestamp;

/// Who sees the certificate of a port.
pub enum Usage {
    /// Clients, whose trust stores and TLS libraries are unknown.
    Server,
    /// The other servers, which presumably have the same settings, and call this one `host`.
    Member { host: String },
}

/// Why peers would refuse a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub severity: Severity,
    /// The file, the reason and the remedy.
    pub text: String,
}

/// How bad a problem is. A reload must not make it worse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// It depends on the peer.
    Doubtful,
    /// The certificate is fine, but a revocation list for it is missing or has expired.
    NoList,
    /// Peers with the usual settings refuse it.
    Refused,
    /// All peers refuse it.
    Invalid,
}

/// When the files of a port have to be renewed.
pub struct Expiry {
    pub certificate: Timestamp,
    pub revocation_list: Option<Timestamp>,
}
