//! Who sees the certificate of a port, why they might refuse it, and when it expires.

use jiff::Timestamp;

/// Who sees the certificate of a port.
pub enum CertificateUsage {
    /// Clients, whose trust stores and TLS libraries are unknown.
    Server,
    /// The other members of the ensemble, which presumably have the same settings. They connect to this server as
    /// `host`.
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
    /// Some peers may accept the certificate, and others may not.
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
