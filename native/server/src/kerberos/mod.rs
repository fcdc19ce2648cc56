//! Kerberos for clients: the server's side of the SASL mechanism GSSAPI.

// Without the feature, the mapping of names is still compiled, so that its tests run everywhere.
#![cfg_attr(not(feature = "kerberos"), allow(dead_code))]

#[cfg(not(feature = "kerberos"))]
mod disabled;
#[cfg(feature = "kerberos")]
mod environment;
#[cfg(feature = "kerberos")]
mod gssapi;
mod names;
mod outcome;

#[cfg(not(feature = "kerberos"))]
pub use disabled::{Acceptor, Exchange};
#[cfg(feature = "kerberos")]
pub use gssapi::{Acceptor, Exchange};
pub use outcome::{KerberosError, LoginStep};
