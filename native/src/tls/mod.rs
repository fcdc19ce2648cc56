//! TLS for the client port and for clients.

#[cfg(feature = "tls")]
mod client;
mod client_cfg;
#[cfg(not(feature = "tls"))]
mod disabled;
mod error;
#[cfg(feature = "tls")]
mod provider;
#[cfg(feature = "tls")]
mod server;
#[cfg(feature = "tls")]
mod store;
#[cfg(feature = "tls")]
mod subject;

pub use client_cfg::ClientTlsCfg;
#[cfg(not(feature = "tls"))]
pub use disabled::{ClientTls, Tls};
pub use error::TlsError;
#[cfg(feature = "tls")]
pub use {client::ClientTls, server::Tls};

/// Whether a connection that starts with this byte uses TLS. No ZooKeeper frame or four-letter word starts with it.
pub fn is_handshake(first: u8) -> bool {
    first == 0x16
}
