//! The client side of the protocol, without I/O. The simulator's clients and `zebu cli` use it, and other drivers can.
//! [`Client`] is one session over any connection. [`Connector`] also decides which server to connect to, and when.

pub mod access;
mod auth;
mod chroot;
pub mod command_line;
mod connector;
mod hosts;
#[doc(hidden)]
pub mod operation;
pub mod quota;
mod sasl;
mod session;
mod watches;

pub use auth::Credential;
pub use chroot::Chroot;
pub use connector::{Answer, ClientState, ConnectError, Connector, ConnectorOutput, RequestError, RequestId};
pub use hosts::{ConnectString, DEFAULT_PORT, HostError, HostPort, Rotation};
pub use sasl::SaslUser;
pub use session::{Client, ClientError, ClientEvent, ClientOutput, Ending};
pub use watches::WatchKind;
