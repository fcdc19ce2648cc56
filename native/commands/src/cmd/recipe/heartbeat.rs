//! Renews the lease of a job: see `zebu_client::recipe::lease`.

use super::supervisor::order::Deadlines;
use crate::client::Handle;
use std::io;
use std::time::{Duration, Instant};
use tokio::time::{sleep, sleep_until, timeout};
use zebu_client::client::{HostPort, RequestError};
use zebu_client::recipe::lease::Lease;
use zebu_protocol::error::ZkError;
use zebu_protocol::id::SessionId;
use zebu_protocol::wire::client::{Request, Response};
use zebu_server::platform::process::shared_time;
use zebu_server::support::clock::Clock;

/// The pause after a heartbeat has failed.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// Confirms again and again that a session lasts, and that it has its lock.
pub struct Heartbeat {
    client: Handle,
    hosts: Vec<HostPort>,
    /// The znode of the lock.
    znode: Option<String>,
    clock: Clock,
    lease: Option<Lease>,
}

impl Heartbeat {
    pub fn new(client: Handle, hosts: Vec<HostPort>, znode: Option<String>) -> Heartbeat {
        Heartbeat { client, hosts, znode, clock: Clock::new(), lease: None }
    }

    /// Waits for the next renewal, however long that takes. `None` if somebody has deleted the znode.
    pub async fn renewal(&mut self) -> io::Result<Option<Deadlines>> {
        if let Some(lease) = self.lease {
            sleep_until(self.clock.std_instant(lease.renew_at()).into()).await;
        }
        let lease = self.confirm().await;
        self.lease = Some(lease);
        if self.is_znode_gone().await {
            return Ok(None);
        }

        // The shared clock is read first, so that a pause between the two shortens the lease.
        let (shared, now) = (shared_time()?, Instant::now());
        let deadline = |at| shared + self.clock.std_instant(at).saturating_duration_since(now);
        Ok(Some(Deadlines { stop: deadline(lease.stop_at()), kill: deadline(lease.kill_at()) }))
    }

    async fn confirm(&self) -> Lease {
        loop {
            let (sent, before) = (self.clock.now().mono, self.client.status());
            let answer = self.client.request(Request::Sync { path: "/".into() });
            match timeout(Lease::patience(before.timeout), answer).await {
                Ok(Ok(_)) => return Lease::new(sent, before.timeout.min(self.client.status().timeout)),
                Ok(Err(_)) => sleep(RETRY_PAUSE).await,
                Err(_) => self.leave(before.host.as_ref()),
            }
        }
    }

    /// Moves on to the next server, if the client is still served by the one that doesn't answer.
    fn leave(&self, silent: Option<&HostPort>) {
        let status = self.client.status();
        let after_it = self.hosts.iter().skip_while(|host| Some(*host) != silent).skip(1);
        if status.state.is_served()
            && status.host.as_ref() == silent
            && let Some(next) = after_it.chain(&self.hosts).next()
        {
            self.client.move_to(next.clone());
        }
    }

    /// A holder has no watch on its own znode. Without an answer, the next heartbeat finds out.
    async fn is_znode_gone(&self) -> bool {
        let Some(path) = self.znode.clone() else { return false };
        let status = self.client.status();
        let answer = self.client.request(Request::Exists { path, watch: false });
        match timeout(Lease::patience(status.timeout) / 4, answer).await {
            Ok(Ok((_, Response::Stat(stat)))) => status.session != Some(SessionId(stat.ephemeral_owner)),
            Ok(Err(RequestError::Refused(ZkError::NoNode))) => true,
            _ => false,
        }
    }
}
