//! The results and errors of Kerberos.

use bytes::Bytes;
use std::io;
use std::path::PathBuf;

/// The result of a valid token.
pub enum LoginStep {
    /// The client has to answer this token.
    Challenge(Bytes),
    /// The client has proved that it is the user with this name in ACLs.
    Authenticated(String),
}

/// Why a server can't use its Kerberos settings.
#[derive(Debug, thiserror::Error)]
pub enum KerberosError {
    #[cfg(not(feature = "kerberos"))]
    #[error("this build has no Kerberos support; build Zebu with --features kerberos")]
    Disabled,
    #[error("Kerberos: can't read {file} ({setting}): {error}", file = file.display())]
    Unreadable { setting: &'static str, file: PathBuf, error: io::Error },
    #[error("Kerberos: can't restart this process to set the variables KRB5_KTNAME and KRB5_CONFIG: {0}")]
    Restart(io::Error),
    #[error("Kerberos: can't find the default realm: {0}; check default_realm in krb5.conf")]
    Realm(String),
    #[error(
        "Kerberos: can't use the key of {principal} in {keytab}: {why}; check that `klist -k {keytab}` lists this \
         principal",
        keytab = keytab.display()
    )]
    Key { principal: String, keytab: PathBuf, why: String },
}

/// Why a client's login failed.
#[derive(Debug, thiserror::Error)]
pub enum LoginError {
    #[cfg(feature = "kerberos")]
    #[error("Kerberos rejected the client's token: {}", .0.to_string().replace(char::is_control, " "))]
    Rejected(#[from] libgssapi::error::Error),
    #[error("the client sent no Kerberos ticket; it might be using DIGEST-MD5, but this server only accepts GSSAPI")]
    NoTicket,
    #[error("the client's Kerberos token is too large ({0} bytes)")]
    TooLarge(usize),
    #[error("the client sent an unexpected Kerberos token")]
    Unexpected,
    #[error("the client's SASL quality of protection must be \"auth\" (authentication only); use TLS for encryption")]
    SecurityLayer,
    #[error("the client's Kerberos ticket is anonymous, which is not allowed")]
    Anonymous,
    #[error("the principal {0:?} must be NAME@REALM or NAME/HOST@REALM, in UTF-8 and without escaped characters")]
    Principal(String),
}
