//! A client of an ensemble, and where it is connected.

use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use zebu_protocol::collections::order;
use zebu_protocol::id::{ServerId, SessionId};

/// A session, and its connection as far as that is known.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Client {
    pub session: SessionId,
    pub connection: Option<Connection>,
}

impl Client {
    /// Its address without the port.
    pub fn host(&self) -> Option<&str> {
        Some(self.connection.as_ref()?.address.rsplit_once(':')?.0.trim_matches(['[', ']']))
    }
}

/// The first client of each host, and the number of all there. The host with the most comes first. A client without an
/// address counts alone.
pub fn count_by_host<'a>(clients: impl Iterator<Item = &'a Client>) -> Vec<(&'a Client, usize)> {
    let mut counts: Vec<(&Client, usize)> = Vec::new();
    for client in clients {
        match counts.iter_mut().find(|(first, _)| first.host().is_some() && first.host() == client.host()) {
            Some((_, count)) => *count += 1,
            None => counts.push((client, 1)),
        }
    }

    order::sort_by_key(&mut counts, |(first, count)| (Reverse(*count), first.host().is_none()));
    counts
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
