//! The names of the files that `zebu init` writes into the directory of a server.

pub use crate::client::route::OPERATOR_LOGIN;
pub use zebu_server::config_file::join_file::NAME as JOIN_FILE;

pub const CONFIG: &str = "zoo.cfg";

pub const SESSION_SECRET: &str = "session-secret";

/// The password with which servers log in at each other.
pub const JAAS: &str = "jaas.conf";

/// The certificate of the authority. It is no secret.
pub const AUTHORITY: &str = "ca.pem";

/// The key of the authority. It is missing if the certificates come from elsewhere.
pub const AUTHORITY_KEY: &str = "ca.key";

/// The key and the certificate of this server.
pub const KEY_STORE: &str = "server.pem";
