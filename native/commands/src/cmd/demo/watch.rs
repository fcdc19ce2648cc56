//! Reports changes of the leader. Asks the servers with the four-letter word `srvr`.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};
use zebu_client::client::HostPort;
use zebu_protocol::id::Epoch;
use zebu_server::support::task;

use super::plan::DemoPlan;
use crate::client::server_status::{Role, ServerStatus};

/// The user waits for the first leader, so ask more often before there is one.
const STARTUP_POLL_INTERVAL: Duration = Duration::from_millis(100);
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const RESPONSE_TIMEOUT: Duration = Duration::from_millis(500);
/// After this time without a first leader, the demo prints a warning.
const FIRST_LEADER_TIMEOUT: Duration = Duration::from_secs(30);

/// Polls the servers and reports each change of the leader once.
#[derive(Debug)]
pub struct LeaderWatch {
    servers: Vec<(u16, HostPort)>,
    known: Option<Leader>,
    started: Instant,
    warned: bool,
}

/// The server that leads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Leader {
    /// Its number.
    pub id: u16,
    /// The epoch that it has established.
    pub epoch: Epoch,
}

/// What [`LeaderWatch`] reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LeaderChange {
    /// There is a new leader, or the same one with a new epoch.
    Leads(Leader),
    /// There has been no leader since the start, for this time.
    NoLeader(Duration),
}

impl LeaderWatch {
    /// Watches in a task of its own, until the receiver is dropped.
    pub fn start(plan: &DemoPlan) -> mpsc::Receiver<LeaderChange> {
        let mut watch = Self::new(plan);
        let (sender, changes) = mpsc::channel(1);
        task::spawn(async move { while sender.send(watch.next_change().await).await.is_ok() {} });
        changes
    }

    fn new(plan: &DemoPlan) -> Self {
        let host = |server: SocketAddr| HostPort { host: server.ip().to_string(), port: server.port() };
        let servers = plan.servers.iter().map(|server| (server.id, host(server.client))).collect();
        Self { servers, known: None, started: Instant::now(), warned: false }
    }

    /// Waits for a new leader, or for the timeout at the start.
    async fn next_change(&mut self) -> LeaderChange {
        loop {
            sleep(if self.known.is_none() { STARTUP_POLL_INTERVAL } else { POLL_INTERVAL }).await;
            let mut leader = None;
            for (id, host) in &self.servers {
                let status = ServerStatus::ask_briefly(host.clone(), None, RESPONSE_TIMEOUT).await.ok();
                let epoch = status.filter(|status| status.role == Role::Leader).map(|status| status.zxid.epoch());
                // If two servers claim to be the leader, the one with the later epoch is right.
                leader = leader.max(epoch.map(|epoch| (epoch, *id)));
            }
            let leader = leader.map(|(epoch, id)| Leader { id, epoch });
            if let Some(leader) = leader.filter(|leader| self.known != Some(*leader)) {
                self.known = Some(leader);
                return LeaderChange::Leads(leader);
            }
            if self.known.is_none() && !self.warned && self.started.elapsed() > FIRST_LEADER_TIMEOUT {
                self.warned = true;
                return LeaderChange::NoLeader(FIRST_LEADER_TIMEOUT);
            }
        }
    }
}
