//! Looks up host names, and remembers the answers. So an ensemble can elect a leader while its name server is down or slow.
//!
//! A failed lookup never removes a remembered address: many systems report a name server that is down as "no such
//! name".

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, timeout_at};

/// How long a caller waits for a lookup before it uses the last answer instead. The lookup continues, and the next
/// connection gets its result.
const MAX_WAIT: Duration = Duration::from_millis(100);

/// Peers state their own names, so the number of names needs a limit.
const MAX_NAMES: usize = 1024;

/// The names that this process has looked up.
pub(crate) static HOST_NAMES: HostNames = HostNames::new(ask_system);

/// Signals the end of a lookup.
pub(crate) static ANSWERED: Notify = Notify::const_new();

type Resolver = fn(&str) -> io::Result<Vec<SocketAddr>>;

pub(crate) struct HostNames {
    resolver: Resolver,
    names: Mutex<BTreeMap<String, watch::Sender<ResolvedName>>>,
}

#[derive(Default)]
struct ResolvedName {
    /// The last answer.
    addresses: Vec<SocketAddr>,
    /// The addresses that an earlier run of the server has found. A restart often comes with new addresses, so these
    /// are only used if the first lookup fails.
    earlier: Vec<SocketAddr>,
    /// Why the last lookup has failed, if it has.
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
        let has_ended = |name: &ResolvedName| name.asked_at != Some(asked_at);
        let is_slow = timeout_at(asked_at + MAX_WAIT, changes.wait_for(has_ended)).await.is_err();
        if is_slow {
            // Without an earlier answer, there is nothing to use instead.
            let has_answer = |name: &ResolvedName| has_ended(name) || !name.addresses.is_empty();
            changes.wait_for(has_answer).await.map_err(io::Error::other)?;
        }

        let name = name.borrow();
        match name.addresses.as_slice() {
            [] => Err(io::Error::other(name.last_error.as_deref().unwrap_or("no addresses found"))),
            addresses => Ok(addresses.to_vec()),
        }
    }

    /// Whether the last lookup has failed. Another machine may then have the last known address.
    pub(crate) fn has_failed(&self, host: &str) -> bool {
        self.names.lock().get(host).is_some_and(|name| name.borrow().last_error.is_some())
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
        let known = if name.addresses.is_empty() { &name.earlier } else { &name.addresses };
        known.iter().map(SocketAddr::ip).collect()
    }

    /// The names whose last answer had this address.
    #[cfg(feature = "tls")]
    pub(crate) fn names_of(&self, ip: IpAddr) -> Vec<String> {
        let has_it =
            |name: &watch::Sender<ResolvedName>| name.borrow().addresses.iter().any(|address| address.ip() == ip);
        self.names.lock().iter().filter(|(_, name)| has_it(name)).map(|(host, _)| host.clone()).collect()
    }

    /// Begins a lookup, unless one is under way. Also returns when it began.
    fn look_up(&self, host: &str) -> io::Result<(watch::Sender<ResolvedName>, Instant)> {
        let mut names = self.names.lock();
        let has_room = names.len() < MAX_NAMES || names.contains_key(host);
        let name = if has_room { names.entry(host.into()).or_default().clone() } else { watch::Sender::default() };
        let under_way = name.borrow().asked_at;
        if let Some(asked_at) = under_way {
            return Ok((name, asked_at));
        }

        let asked_at = Instant::now();
        name.send_modify(|name| name.asked_at = Some(asked_at));

        let resolver = self.resolver;
        let host = host.to_owned();
        let answered = name.clone();
        // A thread of the runtime would delay the server's stop until the lookup ends.
        let thread = std::thread::Builder::new().name("zebu-lookup".into());
        if let Err(error) = thread.spawn(move || resolve(resolver, &host, &answered)) {
            name.send_modify(|name| name.asked_at = None);
            return Err(error);
        }
        Ok((name, asked_at))
    }
}

impl ResolvedName {
    fn record(&mut self, answer: io::Result<Vec<SocketAddr>>) {
        self.asked_at = None;
        let earlier = std::mem::take(&mut self.earlier);

        match answer {
            Ok(addresses) => {
                self.addresses = addresses;
                self.last_error = None;
            }
            Err(error) => {
                if self.addresses.is_empty() {
                    self.addresses = earlier;
                }
                self.last_error = Some(error.to_string());
            }
        }
    }
}

/// Waits for the answer of the resolver, and tells it to all who wait for it.
fn resolve(resolver: Resolver, host: &str, name: &watch::Sender<ResolvedName>) {
    let answer = resolver(host);
    if let Err(error) = &answer
        && let Some(earlier) = name.borrow().earlier.first()
    {
        tracing::warn!("can't resolve {host} ({error}); trying {}, its address before this start", earlier.ip());
    }
    name.send_modify(|name| name.record(answer));
    ANSWERED.notify_waiters();
}

fn ask_system(host: &str) -> io::Result<Vec<SocketAddr>> {
    Ok((host, 0).to_socket_addrs()?.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_from_before_the_start_counts_only_if_the_lookup_fails() {
        let [old, new]: [SocketAddr; 2] = [1, 2].map(|last| ([127, 0, 0, last], 0).into());
        for (answer, expected) in [
            (Ok(vec![new]), vec![new]),
            (Err(io::ErrorKind::NotFound.into()), vec![old]),
            (Err(io::Error::other("no name server")), vec![old]),
        ] {
            let mut name = ResolvedName { earlier: vec![old], ..ResolvedName::default() };
            name.record(answer);
            assert_eq!(name.addresses, expected);
        }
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
            assert_eq!((found().as_str(), names.has_failed("zk1")), (expected, answer.is_none()));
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
