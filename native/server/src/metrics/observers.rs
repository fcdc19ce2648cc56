//! The leader's statistics of its observers' connections.

use serde::Serialize;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use zebu_protocol::effect::Effect;
use zebu_protocol::id::{ConnId, ServerId};
use zebu_protocol::input::Input;
use zebu_protocol::wire::peer::PeerMsg;

/// The statistics of one connection, with the names of Apache's command `observers`.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct ObserverStats {
    sid: i64,
    /// Milliseconds since 1970.
    established: i64,
    packets_received: u64,
    packets_sent: u64,
    /// Requests of clients that it has forwarded.
    requests: u64,
    /// The last transaction sent to it; -1 if there was none.
    last_zxid: i64,
    #[serde(flatten)]
    transport: QuorumStatistics,
}

/// The part of the statistics that only the quorum port knows.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct QuorumStatistics {
    pub remote_socket_address: Option<SocketAddr>,
    pub queued_packets: usize,
    /// In bytes.
    pub queued_packets_size: usize,
}

impl ObserverStats {
    fn new(sid: i64, established: i64) -> ObserverStats {
        ObserverStats {
            sid,
            established,
            packets_received: 0,
            packets_sent: 0,
            requests: 0,
            last_zxid: -1,
            transport: QuorumStatistics::default(),
        }
    }
}

/// The open connections of learners. Followers are included, since a reconfiguration can take away their vote.
#[derive(Clone, Debug, Default)]
pub struct Observers(BTreeMap<ConnId, ObserverStats>);

impl Observers {
    /// Counts an input of the core.
    pub fn input(&mut self, input: &Input) {
        match input {
            Input::Packet { conn, msg: PeerMsg::ObserverInfo { info, .. } | PeerMsg::FollowerInfo { info, .. } } => {
                self.0.insert(*conn, ObserverStats::new(info.server.0, crate::support::clock::wall_millis()));
            }
            Input::Packet { conn, msg } => {
                if let Some(stats) = self.0.get_mut(conn) {
                    stats.packets_received += 1;
                    if matches!(msg, PeerMsg::Request(_)) {
                        stats.requests += 1;
                    }
                }
            }
            Input::Closed { conn } => {
                self.0.remove(conn);
            }
            _ => {}
        }
    }

    /// Counts an effect of the core.
    pub fn effect(&mut self, effect: &Effect) {
        if let Effect::Send { conn, msg } = effect
            && let Some(stats) = self.0.get_mut(conn)
        {
            stats.packets_sent += 1;
            if let PeerMsg::Inform { zxid, .. } | PeerMsg::InformAndActivate { zxid, .. } | PeerMsg::Commit { zxid } =
                msg
            {
                stats.last_zxid = zxid.0;
            }
        }
    }

    /// Updates what the quorum port knows about each connection.
    pub fn refresh(&mut self, transport: impl Fn(ConnId) -> Option<QuorumStatistics>) {
        for (conn, stats) in &mut self.0 {
            stats.transport = transport(*conn).unwrap_or_default();
        }
    }

    /// The statistics of a server's newest connection.
    pub fn of(&self, server: ServerId) -> Option<ObserverStats> {
        self.0.values().rfind(|stats| stats.sid == server.0).copied()
    }

    /// Resets the counters, for `orst`.
    pub fn reset(&mut self) {
        for stats in self.0.values_mut() {
            *stats = ObserverStats::new(stats.sid, stats.established);
        }
    }
}
