//! What a "yes" doesn't cover.

use super::concern::servers;
use serde::{Deserialize, Serialize};
use std::fmt;
use zebu_protocol::id::ServerId;

/// Something that may still harm clients after a stop with "yes".
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Caveat {
    /// The last write of a remaining voter took so many milliseconds. Each write may then wait for that disk.
    SlowDisk { server: ServerId, ms: u64 },
    /// This remaining voter is short of disk or memory, so new data is refused while the quorum needs it.
    NoRoom(ServerId),
    /// The remaining servers may have limits on connections or memory.
    RoomForClients,
    /// The links that an election needs were tried with small messages only.
    LargeMessages,
    /// These remaining voters can't try a new handshake.
    Handshakes(Vec<ServerId>),
}

impl fmt::Display for Caveat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Caveat::SlowDisk { server, ms } => {
                write!(f, "writes may become slow: the disk of server {server} has just taken {ms} ms")
            }
            Caveat::NoRoom(server) => {
                write!(f, "server {server} has no room, so new data is refused while the quorum needs it")
            }
            Caveat::RoomForClients => f.write_str("not checked: whether the others have room for its clients"),
            Caveat::LargeMessages => f.write_str("not checked: whether large messages pass between the others"),
            Caveat::Handshakes(ids) => {
                write!(f, "not checked: whether {} can make new connections, as with TLS or SASL", servers(ids))
            }
        }
    }
}
