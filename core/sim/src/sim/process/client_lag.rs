//! The state of client connections that lag behind their server. `servers/client_port/lag.rs` explains and uses it.

use crate::sim::process::PendingRead;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;
use zebu_protocol::client_conn::Message;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::effect::ToClient;
use zebu_protocol::id::ClientConnId;

/// What waits for the client connections of one server.
#[derive(Clone, Debug, Default)]
pub(crate) struct ClientLag {
    /// The server's messages to client connections, held back until the end of its current step.
    pub held: Vec<(ClientConnId, ToClient)>,
    pub stalls: BTreeMap<ClientConnId, Stall>,
    /// Makes the next read stall for this long. Only tests set it.
    pub next_stall: Option<Duration>,
}

/// The read before which a connection has stalled, and what has arrived since.
#[derive(Clone, Debug)]
pub(crate) struct Stall {
    pub read: PendingRead,
    /// From the server.
    pub messages: VecDeque<Message>,
    /// From the client.
    pub frames: Vec<Bytes>,
}

/// What has arrived for a connection that is paused. See `servers/client_port/hold.rs`.
#[derive(Clone, Debug, Default)]
pub(crate) struct HeldConn {
    /// From the server.
    pub messages: Vec<Message>,
    /// From the client.
    pub frames: Vec<Bytes>,
}

impl ClientLag {
    pub fn is_stalled(&self, link: ClientConnId) -> bool {
        self.stalls.contains_key(&link)
    }

    pub fn stall_of(&mut self, link: ClientConnId) -> Option<&mut Stall> {
        self.stalls.get_mut(&link)
    }

    pub fn hold(&mut self, link: ClientConnId, msg: ToClient) {
        self.held.push((link, msg));
    }

    pub fn forget(&mut self, link: ClientConnId) {
        self.stalls.remove(&link);
    }
}
