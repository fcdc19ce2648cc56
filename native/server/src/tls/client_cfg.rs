//! The TLS settings of a client.

use crate::config_file::Store;

/// The certificates of a client, and what it checks.
#[derive(Clone, Debug)]
pub struct ClientTlsCfg {
    /// The trusted certificate authorities.
    pub ca: Store,
    /// The file with the client's certificate and its chain, and the file with its private key.
    pub identity: Option<(Store, Store)>,
    /// Whether a server's certificate must match its host name or address.
    pub check_names: bool,
}

/// The server whose `zoo.cfg` a client has read. Its certificate need not name the address on which it listens.
#[derive(Clone, Debug)]
pub struct OwnServer {
    /// The host at which the client reaches it.
    pub host: String,
    /// Whether the connection never leaves this machine. Then a trusted certificate may have any name.
    pub is_loopback: bool,
}
