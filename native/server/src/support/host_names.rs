//! Looks up host names, and remembers the answers. So an ensemble can elect a leader while its name server is down or slow.

use dns_lookup::{AddrInfoHints, LookupErrorKind, SockType, getaddrinfo};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout_at};

/// How long a lookup may take before the last answer is used instead. It goes on, for the next connection.
const MAX_WAIT: Duration = Duration::from_millis(100);

/// For how long a call from a host shows that it is still at its address. That is enough to call it back.
const CALL_BACK_TIME: Duration = Duration::from_secs(5);

/// Peers state their own names, so the number of names needs a limit.
const MAX_NAMES: usize = 1024;

/// The names that this process has looked up.
pub(crate) static HOST_NAMES: HostNames = HostNames::new(ask_system);

/// Signals the end of a lookup.
pub(crate) static ANSWERED: Notify = Notify::const_new();

/// `NotFound` is an answer: the name doesn't exist. Any other error is the lack of one.
type Resolver = fn(&str) -> io::Result<Vec<SocketAddr>>;

pub(crate) struct HostNames {
    resolver: Resolver,
    names: Mutex<BTreeMap<String, watch::Sender<Name>>>,
}

/// While this exists, a host is known to be at its last address, even if its name is removed.
#[derive(Clone, Default)]
pub(crate) struct InUse(Arc<()>);

#[derive(Default)]
struct Name {
    /// The last answer.
    addresses: Vec<SocketAddr>,
    /// The last answer before this process started. Machines often move then, so it only counts once a lookup has failed.
    earlier: Vec<SocketAddr>,
    /// The name no longer exists.
    is_removed: bool,
    /// Each open connection to this host has a clone.
    in_use: InUse,
    /// When the host last called from one of these addresses.
    called_at: Option<Instant>,
    last_error: Option<String>,
    /// When the lookup began that is under way.
    asked_at: Option<Instant>,
}

impl HostNames {
    const fn new(resolver: Resolver) -> HostNames {
        HostNames { resolver, names: Mutex::new(BTreeMap::new()) }
    }

    /// The addresses of a host, with port 0: the present ones if a lookup finds them at once, or else the last known ones.
    pub(crate) async fn addresses(&self, host: &str) -> io::Result<Vec<SocketAddr>> {
        if let Ok(ip) = host.parse() {
            return Ok(vec![SocketAddr::new(ip, 0)]);
        }

        let (name, asked_at) = self.look_up(host)?;
        let mut changes = name.subscribe();
        if timeout_at(asked_at + MAX_WAIT, changes.wait_for(|name| name.asked_at != Some(asked_at))).await.is_err() {
            let has_answer = |name: &Name| name.asked_at != Some(asked_at) || !name.usable().is_empty();
            changes.wait_for(has_answer).await.map_err(io::Error::other)?;
        }

        let name = name.borrow();
        match name.usable() {
            [] => Err(io::Error::other(name.last_error.as_deref().unwrap_or("no addresses found"))),
            addresses => Ok(addresses.to_vec()),
        }
    }

    /// To be kept for as long as a connection to `host` is open.
    pub(crate) fn mark_in_use(&self, host: &str) -> InUse {
        self.names.lock().get(host).map(|name| name.borrow().in_use.clone()).unwrap_or_default()
    }

    /// The member that is listed with `host` has called from `ip`.
    pub(crate) fn record_call(&self, host: &str, ip: IpAddr) {
        if let Some(name) = self.names.lock().get(host) {
            name.send_modify(|name| name.record_call(ip));
        }
    }

    /// Looks up a name that will be needed later.
    pub(crate) fn prepare(&self, host: &str) {
        if let Err(error) = self.look_up(host) {
            tracing::debug!("can't look up {host} ahead of its use: {error}");
        }
    }

    /// Adds an address that an earlier process has found.
    pub(crate) fn recall(&self, host: &str, ip: IpAddr) {
        self.names.lock().entry(host.into()).or_default().send_modify(|name| name.earlier.push(SocketAddr::new(ip, 0)));
    }

    /// The addresses of a host that a later process should recall.
    pub(crate) fn last_known(&self, host: &str) -> Vec<IpAddr> {
        let names = self.names.lock();
        let Some(name) = names.get(host).map(watch::Sender::borrow) else { return Vec::new() };
        let known = if name.addresses.is_empty() { &name.earlier } else { name.usable() };
        known.iter().map(SocketAddr::ip).collect()
    }

    /// The names whose last answer had this address.
    #[cfg(feature = "tls")]
    pub(crate) fn names_of(&self, ip: IpAddr) -> Vec<String> {
        let has_it = |name: &watch::Sender<Name>| name.borrow().usable().iter().any(|address| address.ip() == ip);
        self.names.lock().iter().filter(|(_, name)| has_it(name)).map(|(host, _)| host.clone()).collect()
    }

    /// Begins a lookup, unless one is under way. Also returns when it began.
    fn look_up(&self, host: &str) -> io::Result<(watch::Sender<Name>, Instant)> {
        let mut names = self.names.lock();
        let has_room = names.len() < MAX_NAMES || names.contains_key(host);
        let name = if has_room { names.entry(host.into()).or_default().clone() } else { watch::Sender::default() };
        let under_way = name.borrow().asked_at;
        if let Some(asked_at) = under_way {
            return Ok((name, asked_at));
        }

        let asked_at = Instant::now();
        name.send_modify(|name| name.asked_at = Some(asked_at));

        // A thread of the runtime would delay the server's stop until the lookup ends.
        let (resolver, host, answered) = (self.resolver, host.to_owned(), name.clone());
        let thread = std::thread::Builder::new().name("zebu-lookup".into()).spawn(move || {
            let answer = resolver(&host);
            if let Err(error) = &answer
                && error.kind() != io::ErrorKind::NotFound
                && let Some(earlier) = answered.borrow().earlier.first()
            {
                tracing::warn!(
                    "can't resolve {host} ({error}); trying {}, its address before this start",
                    earlier.ip()
                );
            }
            answered.send_modify(|name| name.record(answer));
            ANSWERED.notify_waiters();
        });
        thread.inspect_err(|_| name.send_modify(|name| name.asked_at = None))?;
        Ok((name, asked_at))
    }
}

impl Name {
    fn record(&mut self, answer: io::Result<Vec<SocketAddr>>) {
        self.asked_at = None;
        let earlier = std::mem::take(&mut self.earlier);

        match answer {
            Ok(addresses) => {
                self.addresses = addresses;
                self.is_removed = false;
            }
            Err(error) => {
                self.is_removed |= error.kind() == io::ErrorKind::NotFound;
                if self.addresses.is_empty() {
                    self.addresses = earlier;
                }
                self.last_error = Some(error.to_string());
            }
        }
    }

    fn record_call(&mut self, ip: IpAddr) {
        if self.addresses.iter().any(|address| address.ip() == ip) {
            self.called_at = Some(Instant::now());
        }
    }

    /// The address of a removed name may go to a server of another ensemble, but not while the old one is there.
    fn usable(&self) -> &[SocketAddr] {
        let is_connected = Arc::strong_count(&self.in_use.0) > 1;
        let has_called = self.called_at.is_some_and(|at| at.elapsed() < CALL_BACK_TIME);
        if self.is_removed && !is_connected && !has_called { &[] } else { &self.addresses }
    }
}

/// The standard library doesn't tell a name that is gone from a name server that is down.
fn ask_system(host: &str) -> io::Result<Vec<SocketAddr>> {
    let hints = AddrInfoHints { socktype: SockType::Stream.into(), ..AddrInfoHints::default() };
    match getaddrinfo(Some(host), None, Some(hints)) {
        Ok(found) => found.map(|entry| Ok(entry?.sockaddr)).collect(),
        Err(error) if matches!(error.kind(), LookupErrorKind::NoName | LookupErrorKind::NoData) => {
            Err(io::Error::new(io::ErrorKind::NotFound, io::Error::from(error)))
        }
        Err(error) => Err(io::Error::other(io::Error::from(error))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_from_before_the_start_counts_only_if_the_name_server_fails() {
        let [old, new]: [SocketAddr; 2] = [1, 2].map(|last| ([127, 0, 0, last], 0).into());
        for (answer, expected) in [
            (Ok(vec![new]), vec![new]),
            (Err(io::ErrorKind::NotFound.into()), vec![]),
            (Err(io::Error::other("no name server")), vec![old]),
        ] {
            let mut name = Name { earlier: vec![old], ..Name::default() };
            name.record(answer);
            assert_eq!(name.usable(), expected);
        }
    }

    #[test]
    fn the_address_of_a_removed_name_is_only_used_while_its_host_is_connected_or_calls() {
        let mut name = Name::default();
        name.record(ask_system("127.0.0.1"));
        assert_eq!(name.addresses.len(), 1);

        let connection = name.in_use.clone();
        name.record(Err(io::ErrorKind::NotFound.into()));
        assert_eq!(name.usable().len(), 1);

        drop(connection);
        name.record_call([127, 0, 0, 2].into());
        assert_eq!(name.usable(), []);

        name.record_call([127, 0, 0, 1].into());
        assert_eq!(name.usable().len(), 1);
    }

    #[test]
    fn the_last_answer_serves_while_lookups_fail_or_hang() {
        static ANSWER: Mutex<Option<u8>> = Mutex::new(None);
        let names = HostNames::new(|_| {
            let last = ANSWER.lock().ok_or_else(|| io::Error::other("no name server"))?;
            Ok(vec![([127, 0, 0, last], 0).into()])
        });
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let found = || match runtime.block_on(names.addresses("zk1")) {
            Ok(addresses) => addresses[0].ip().to_string(),
            Err(error) => error.to_string(),
        };

        for (answer, expected) in [(None, "no name server"), (Some(1), "127.0.0.1"), (None, "127.0.0.1")] {
            *ANSWER.lock() = answer;
            assert_eq!(found(), expected);
        }

        let mut hanging = ANSWER.lock();
        assert_eq!(found(), "127.0.0.1");

        // The machine has moved.
        *hanging = Some(2);
        drop(hanging);
        let end = Instant::now() + Duration::from_secs(60);
        while found() != "127.0.0.2" {
            assert!(Instant::now() < end, "the new address is never used");
        }
    }
}
