//! Client connections.

use super::pace::give_way;
use crate::clients::client_conns::Transport;
use crate::clients::conn_stats::ConnStatsSnapshot;
use crate::context::ServerContext;
use std::collections::{BTreeMap, HashMap};
use std::net::SocketAddr;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Instant;
use zebu_live::client::Client;
use zebu_protocol::id::{ClientConnId, SessionId};

/// Java's interest bit for reading.
const READ_INTEREST: u8 = 1;

/// The details of one connection.
#[derive(Clone, Copy, Debug)]
pub struct ConnectionDetails {
    /// The client's address.
    pub remote: SocketAddr,
    /// Whether it uses TLS.
    pub secure: bool,
    /// What the server waits for, as Java's interest bits: 1 for reading.
    pub interest: u8,
    /// The number of outstanding requests.
    pub queued: usize,
    /// The session, once there is one.
    pub session: Option<SessionId>,
    /// When it was accepted, milliseconds since 1970.
    pub established: i64,
    /// Its statistics.
    pub stats: ConnStatsSnapshot,
    /// When it times out if the client stays silent, milliseconds since 1970.
    pub expires: i64,
}

/// The connection that a session has, or had last.
#[derive(Clone, Copy)]
pub(super) struct LatestConnection {
    pub remote: SocketAddr,
    pub is_open: bool,
}

/// The numbers of connections without a client certificate.
pub struct ConnectionsByPlace {
    /// From this machine.
    pub local: usize,
    pub remote: usize,
}

impl ServerContext {
    /// These sessions, each with its latest connection to this server.
    pub fn clients(&self, sessions: &[SessionId]) -> Vec<Client> {
        let (former, open) = self.conns.former_and_open();
        let mut latest = HashMap::new();
        for conn in former.latest().copied().chain(open.iter().filter_map(|handle| handle.session_conn())) {
            give_way();
            let is_open = conn.disconnected_ms.is_none();
            latest.insert(conn.session, LatestConnection { remote: conn.remote, is_open });
        }

        let client = |&session: &SessionId| match latest.get(&session) {
            Some(connection) => self.client(session, *connection),
            None => session.into(),
        };
        sessions.iter().map(client).collect()
    }

    pub(super) fn client(&self, session: SessionId, latest: LatestConnection) -> Client {
        let LatestConnection { remote, is_open } = latest;
        let address = SocketAddr::new(remote.ip().to_canonical(), remote.port()).to_string();
        Client { session, connection: Some(zebu_live::client::Connection { address, server: self.cfg.id, is_open }) }
    }

    /// Counts the connections without a client certificate.
    pub fn connections_by_place(&self) -> ConnectionsByPlace {
        let mut all = self.conns.all();
        all.retain(|conn| conn.transport != Transport::MutualTls);
        let local = all.iter().filter(|conn| conn.remote.ip().is_loopback()).count();
        ConnectionsByPlace { local, remote: all.len() - local }
    }

    /// The open connections, oldest first. `asking` is the connection that sent the four-letter word. As in Apache's
    /// server, it has no interest bits, and the word counts as a received packet.
    pub fn connections(&self, asking: Option<ClientConnId>) -> Vec<ConnectionDetails> {
        let started_ms =
            crate::support::clock::wall_millis().saturating_sub_unsigned(self.metrics.millis(Instant::now()));
        let sessionless_ms = i64::try_from(self.cfg.timeouts.sessionless_timeout.as_millis()).unwrap_or(i64::MAX);

        let all = self.conns.all();
        let connections = all.iter().map(|conn| {
            give_way();
            let asks = asking == Some(conn.id);
            let mut stats = conn.stats.snapshot();
            if asks {
                stats.received += 1;
            }

            let heard_ms = started_ms.saturating_add_unsigned(conn.stats.heard.load(Relaxed));
            let expires = match stats.timeout {
                0 => conn.established.saturating_add(sessionless_ms),
                timeout_ms => heard_ms.saturating_add(timeout_ms),
            };
            ConnectionDetails {
                remote: conn.remote,
                secure: conn.transport != Transport::Plain,
                interest: if asks { 0 } else { READ_INTEREST },
                queued: conn.pending.load(Relaxed),
                session: conn.session(),
                established: conn.established,
                stats,
                expires,
            }
        });
        connections.collect()
    }
}

/// Groups connections by the second in which they time out (milliseconds since 1970).
pub fn by_expiry(connections: &[ConnectionDetails]) -> BTreeMap<i64, Vec<ConnectionDetails>> {
    let mut groups: BTreeMap<i64, Vec<ConnectionDetails>> = BTreeMap::new();
    for connection in connections {
        // Rounded up, so that no connection ends before the reported time.
        let second = connection.expires.div_euclid(1000).saturating_add(1).saturating_mul(1000);
        groups.entry(second).or_default().push(*connection);
    }
    groups
}
