//! TLS for the ports of a server, and for clients.

#[cfg(feature = "tls")]
mod authority;
#[cfg(feature = "tls")]
mod certificate;
#[cfg(feature = "tls")]
mod client;
mod client_cfg;
#[cfg(feature = "tls")]
mod codec;
#[cfg(not(feature = "tls"))]
mod disabled;
#[cfg(feature = "tls")]
mod endpoint;
mod error;
#[cfg(feature = "tls")]
mod explain;
#[cfg(feature = "tls")]
mod host_check;
#[cfg(feature = "tls")]
mod identity;
#[cfg(feature = "tls")]
pub mod inspect;
mod issued;
#[cfg(feature = "tls")]
mod key_limit;
#[cfg(feature = "tls")]
mod material;
#[cfg(feature = "tls")]
mod packets;
mod ports;
#[cfg(feature = "tls")]
mod provider;
mod record;
#[cfg(feature = "tls")]
mod revocation;
mod status;
#[cfg(feature = "tls")]
pub mod store;
#[cfg(feature = "tls")]
mod subject;
#[cfg(feature = "tls")]
mod trial;
#[cfg(feature = "tls")]
mod trust;

pub use client_cfg::{ClientTlsCfg, OwnServer};
#[cfg(not(feature = "tls"))]
pub use disabled::{Authority, ClientTls, Tls, TlsCodec, TlsStream, explain, inspect, record_per_packet};
pub use error::TlsError;
pub use issued::{CertificateSummary, CertifiedKey, Holder};
pub use ports::PortTls;
pub use record::{first_byte, is_handshake, is_record};
pub use status::{CertificateUsage, Expiry, Problem, Severity};
#[cfg(feature = "tls")]
pub use {
    authority::Authority,
    client::ClientTls,
    codec::TlsCodec,
    endpoint::{Tls, TlsStream},
    explain::explain,
    packets::record_per_packet,
};
