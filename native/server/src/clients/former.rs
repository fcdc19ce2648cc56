//! The addresses of sessions whose connections have ended. Questions about a client often come after it has gone.

use std::collections::VecDeque;
use std::net::SocketAddr;
use zebu_protocol::id::SessionId;

/// The most connections that are remembered.
const MAX_COUNT: usize = 4096;

/// The latest connections that have ended, oldest first.
#[derive(Debug, Default)]
pub struct FormerConns(VecDeque<(SessionId, SocketAddr)>);

impl FormerConns {
    /// Remembers one, and forgets the oldest if necessary.
    pub fn add(&mut self, session: SessionId, remote: SocketAddr) {
        if self.0.len() == MAX_COUNT {
            self.0.pop_front();
        }
        self.0.push_back((session, remote));
    }

    /// All of them.
    pub fn list(&self) -> Vec<(SessionId, SocketAddr)> {
        self.0.iter().copied().collect()
    }
}
