//! A client of an ensemble, and where it is connected.

use serde::{Deserialize, Serialize};
use zebu_protocol::id::{ServerId, SessionId};

/// A session, and its connection as far as that is known.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Client {
    pub session: SessionId,
    pub connection: Option<Connection>,
}

impl From<SessionId> for Client {
    fn from(session: SessionId) -> Client {
        Client { session, connection: None }
    }
}

/// The latest connection of a session.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Connection {
    /// The client's address and port.
    pub address: String,
    pub server: ServerId,
    pub is_open: bool,
}
