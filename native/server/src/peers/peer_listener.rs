//! The listeners of the quorum port and the election port. They move when a reconfiguration changes this server's line.

use crate::config_file::{ServerLine, ZooCfg, reachable_lines};
use crate::net::listen::{ListenError, Listener, listen, listen_patiently};
use crate::net::own_address;
use crate::support::addresses::IpPreference;
use crate::support::task;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};
use zebu_protocol::config::Membership;

/// The pause between two attempts to open a new address.
const RETRY_INTERVAL: Duration = Duration::from_millis(100);

/// How long an address may fail without a warning. If two servers swap ports, one has to wait for the other.
const FIRST_WARNING_DELAY: Duration = Duration::from_secs(1);

/// The time between two warnings.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// A port for other servers.
#[derive(Clone, Copy, Debug)]
pub(super) enum PeerPort {
    Quorum,
    Election,
}

impl PeerPort {
    fn name(self) -> &'static str {
        match self {
            PeerPort::Quorum => "quorum port",
            PeerPort::Election => "election port",
        }
    }

    fn of(self, line: &ServerLine) -> u16 {
        match self {
            PeerPort::Quorum => line.quorum_port,
            PeerPort::Election => line.election_port,
        }
    }

    fn address(self, line: &ServerLine, cfg: &ZooCfg) -> Address {
        // A server that lists itself as 0.0.0.0 may not have the address under which the others know it.
        // As in Java, that includes IPv6.
        let is_wildcard = |own: &ServerLine| own.host.parse::<IpAddr>().is_ok_and(|ip| ip.is_unspecified());
        let listens_on_all = cfg.quorum_listen_on_all_ips || cfg.own_line().is_some_and(is_wildcard);
        let host = if listens_on_all { None } else { Some(line.host.clone()) };
        Address { host, port: self.of(line) }
    }
}

/// Where to listen.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Address {
    /// `None` for all addresses of the machine.
    host: Option<String>,
    port: u16,
}

/// A handle to the task that keeps one port open.
pub(super) struct PeerListener {
    port: PeerPort,
    wanted: watch::Sender<Vec<Address>>,
}

impl PeerListener {
    /// Opens the port of `own`. `accept` starts the task of a listener; the task is aborted to close it.
    pub async fn start(
        port: PeerPort,
        cfg: &ZooCfg,
        own: &ServerLine,
        accept: impl Fn(Listener) -> JoinHandle<()> + Send + Sync + 'static,
    ) -> Result<PeerListener, ListenError> {
        let address = port.address(own, cfg);
        let key = format!("server.{}", cfg.id);
        let host = address.host.as_deref();
        let preference = cfg.ip_preference;
        let first = listen_patiently(host, preference, address.port, port.name(), &key, cfg.bind_retries).await?;
        info!("{}: listening on {first}", port.name());
        if matches!(port, PeerPort::Election) && first.is_local() {
            task::spawn(warn_if_others_are_remote(cfg.clone(), format!("{} is {first}", own.host)));
        }

        let mut listeners = OpenListeners { port, key, preference, accept: Box::new(accept), open: Vec::new() };
        listeners.add(&address, first);

        let (wanted, changes) = watch::channel(vec![address]);
        task::spawn(listeners.run(changes));
        Ok(PeerListener { port, wanted })
    }

    /// A handle without a listener.
    #[cfg(test)]
    pub fn unused(port: PeerPort) -> PeerListener {
        PeerListener { port, wanted: watch::Sender::new(Vec::new()) }
    }

    /// Moves to this server's newest address. A server that is no member stays where it is.
    pub fn follow(&self, members: &Membership, cfg: &ZooCfg) {
        let newest = reachable_lines(members, &cfg.servers);
        let Some(own) = newest.get(&cfg.id) else { return };

        let mut wanted = Vec::new();

        // Servers that don't know of a proposed reconfiguration still use the old address. So it stays open, unless the
        // proposed configuration uses its port.
        let committed = Membership { committed: members.committed.clone(), proposed: None };
        if let Some(old) = reachable_lines(&committed, &cfg.servers).get(&cfg.id) {
            let old_port = self.port.of(old);
            let has_new_use = newest
                .values()
                .any(|line| line.host == old.host && [line.quorum_port, line.election_port].contains(&old_port));
            if !has_new_use {
                wanted.push(self.port.address(old, cfg));
            }
        }

        wanted.push(self.port.address(own, cfg));
        self.wanted.send_replace(wanted);
    }
}

/// Called if this server listens only on a loopback address.
async fn warn_if_others_are_remote(cfg: ZooCfg, own: String) {
    if let Some(warning) = own_address::warning_if_others_are_remote(&cfg, &own).await {
        warn!("{warning}");
    }
}

/// The open listeners of one port.
struct OpenListeners {
    port: PeerPort,
    /// The key of this server's line.
    key: String,
    preference: IpPreference,
    accept: Box<dyn Fn(Listener) -> JoinHandle<()> + Send + Sync>,
    open: Vec<OpenListener>,
}

struct OpenListener {
    /// The addresses that it serves. There are several if a host has several names.
    addresses: Vec<Address>,
    bound: Vec<SocketAddr>,
    task: JoinHandle<()>,
}

impl OpenListeners {
    /// Follows the changes, and retries until the newest one has succeeded.
    async fn run(mut self, mut changes: watch::Receiver<Vec<Address>>) {
        while changes.changed().await.is_ok() {
            let mut warn_at = Instant::now() + FIRST_WARNING_DELAY;
            loop {
                let wanted = changes.borrow_and_update().clone();
                let Err(error) = self.move_to(&wanted).await else { break };
                if warn_at <= Instant::now() {
                    warn_at = Instant::now() + WARNING_INTERVAL;
                    warn!(
                        "{}. Other servers may not reach this one; retrying. Make the address available, or change {} \
                         with reconfig",
                        error.without_advice(),
                        self.key
                    );
                }
                sleep(RETRY_INTERVAL).await;
            }
        }
    }

    async fn move_to(&mut self, wanted: &[Address]) -> Result<(), ListenError> {
        let mut result = Ok(());
        for address in wanted {
            if let Err(error) = self.open(address).await {
                result = Err(error);
            }
        }

        // If the new address can't be opened, the old listener stays: the network may translate the new address to the
        // old one. But if the new address is in use, the old listener is closed. Two servers may be swapping ports, and
        // each would wait for the other.
        if result.as_ref().is_err_and(|error| !error.is_in_use) {
            return result;
        }
        for unneeded in self.open.extract_if(.., |open| !open.addresses.iter().any(|old| wanted.contains(old))) {
            unneeded.task.abort();
        }
        result
    }

    /// Listens at an address, unless that is so already.
    async fn open(&mut self, address: &Address) -> Result<(), ListenError> {
        if self.open.iter().any(|open| open.addresses.contains(address)) {
            return Ok(());
        }

        let host = address.host.as_deref();
        let port = address.port;
        // If the host can't be resolved, `listen` reports that.
        if let Some(host) = host
            && let Ok(resolved) = self.preference.resolve(host, port).await
            && let Some(same) = self.open.iter().position(|open| open.bound.iter().any(|at| resolved.contains(at)))
        {
            self.open[same].addresses.push(address.clone());
            return Ok(());
        }

        let listener = listen(host, self.preference, port, None, self.port.name(), &self.key).await?;
        info!("{}: listening on {listener} after a reconfiguration", self.port.name());
        self.add(address, listener);
        Ok(())
    }

    fn add(&mut self, address: &Address, listener: Listener) {
        let bound = listener.addresses().collect();
        self.open.push(OpenListener { addresses: vec![address.clone()], bound, task: (self.accept)(listener) });
    }
}
