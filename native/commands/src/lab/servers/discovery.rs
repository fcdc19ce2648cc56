//! Finds the ports of a member whose address the user didn't give, and keeps the list of members up to date.
//!
//! A port is used only after the server there has told the expected id. Until then it gets no credentials.

use super::Servers;
use super::access::IDENTITY_TIMEOUT;
use super::remote::{Port, Remote};
use super::seen::Seen;
use super::source::Source;
use crate::client::Options;
use crate::client::identity::{self, Identity};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use zebu_client::client::HostPort;
use zebu_protocol::config::{Ensemble, Member};
use zebu_protocol::id::ServerId;
use zebu_server::support::task;

/// The given addresses have this much time to answer, and to tell the usual ports.
const HEAD_START: Duration = Duration::from_millis(300);

/// The time between two attempts.
const INTERVAL: Duration = Duration::from_secs(3);

/// The time between two questions for the members. Only a stream tells by itself that they have changed.
const REFRESH: Duration = Duration::from_secs(10);

struct Search {
    servers: Servers,
    remote: Arc<Remote>,
    /// Addresses at which another server has answered.
    others: BTreeSet<HostPort>,
    /// Whether its AdminServer has told its identity.
    has_told: bool,
}

/// Runs forever.
pub(super) async fn run(servers: Servers, remote: Arc<Remote>) {
    let (mut search, mut refreshed) =
        (Search { servers, remote, others: BTreeSet::new(), has_told: false }, Instant::now());
    loop {
        search.ask_admin_port().await;
        sleep(HEAD_START).await;

        let member = search.servers.state.lock().members.as_ref().and_then(|all| all.member(search.remote.id).cloned());
        if let Some(member) = member.filter(|_| !search.servers.access.is_in_demo) {
            search.find_admin_port(&member).await;
            search.ask_admin_port().await;
            search.find_client_port(&member).await;
        }
        if refreshed.elapsed() >= REFRESH {
            refreshed = Instant::now();
            search.refresh_members().await;
        }
        sleep(INTERVAL).await;
    }
}

impl Search {
    fn candidates(&self, member: &Member, ports: impl IntoIterator<Item = u16>) -> Vec<HostPort> {
        let given = self.servers.state.lock().given.clone();
        let addresses = ports.into_iter().filter_map(|port| Some(HostPort { host: identity::host(member)?, port }));
        addresses.filter(|address| !self.others.contains(address) && !given.contains(address)).collect()
    }

    /// Returns whether it is the wanted server.
    fn check(&mut self, address: &HostPort, identity: &Identity) -> bool {
        let is_it = identity.id == self.remote.id;
        self.others.extend((!is_it).then(|| address.clone()));
        is_it
    }

    async fn find_admin_port(&mut self, member: &Member) {
        let ports = self.servers.state.lock().admin_ports.clone();
        for address in self.candidates(member, ports) {
            if self.remote.admin().is_some() {
                return;
            }
            // Its card says that it can't be reached.
            let Ok(identity) =
                Identity::at_admin_port(&self.servers.access.anonymous(&address), IDENTITY_TIMEOUT).await
            else {
                continue;
            };
            if self.check(&address, &identity) {
                self.remote.facts.lock().admin.get_or_insert(Port { address: address.clone(), is_given: false });
                self.remote.wake.notify_one();
                task::spawn(
                    Source { servers: self.servers.clone(), address, guess: Some(self.remote.clone()) }.follow(),
                );
            }
        }
    }

    async fn find_client_port(&mut self, member: &Member) {
        let needs_it = self.remote.admin().is_none() || self.remote.facts.lock().has_live_commands == Some(false);
        if !needs_it || self.remote.client_address().is_some() {
            return;
        }
        let configured = identity::client_address(member, self.servers.access.tls.is_some());
        let given = configured.clone().filter(|address| self.servers.state.lock().given.contains(address));
        if let Some(address) = given.or_else(|| self.given_at_its_host()) {
            // It may be down, and unable to tell its id.
            return self.found(address, true);
        }

        let ports = self.servers.state.lock().client_ports.clone();
        let configured = configured.filter(|address| !self.others.contains(address));
        for address in configured.into_iter().chain(self.candidates(member, ports)) {
            let options = Options::to(&address, self.servers.access.tls.clone());
            let Ok(identity) = Identity::at_client_port(&address, options, IDENTITY_TIMEOUT).await else { continue };
            if self.check(&address, &identity) {
                self.servers.state.lock().client_ports.insert(address.port);
                return self.found(address, false);
            }
        }
    }

    fn given_at_its_host(&self) -> Option<HostPort> {
        let state = self.servers.state.lock();
        let given = state.given.iter().filter(|address| state.client_ports.contains(&address.port));
        by_host(self.remote.id, state.members.as_ref()?, given)
    }

    fn found(&self, address: HostPort, is_given: bool) {
        self.remote.facts.lock().client.get_or_insert(Port { address, is_given });
        self.remote.wake.notify_one();
    }

    /// A stream doesn't tell the client port, and that of an old version doesn't tell the members' hosts.
    async fn ask_admin_port(&mut self) {
        let Some(admin) = self.remote.admin().filter(|_| !self.has_told) else { return };
        let Ok(Identity { members, client_port, .. }) = Identity::at_admin_port(&admin, IDENTITY_TIMEOUT).await else {
            return;
        };
        self.has_told = true;

        let mut state = self.servers.state.lock();
        // That is the plain port.
        if self.servers.access.client_port.is_none() {
            state.client_ports.extend(client_port);
        }
        let members = members.filter(|_| state.members.is_none());
        drop(state);
        members.into_iter().for_each(|members| self.servers.learn(members));
    }

    /// Asks the leader, without a session. If that fails, the known members stay.
    async fn refresh_members(&self) {
        let has_stream = self.servers.remotes().iter().any(|remote| remote.facts.lock().is_streaming);
        if has_stream || !self.remote.leads() || self.remote.seen() != Seen::Serving {
            return;
        }

        let mut identity = None;
        if let Some(address) = self.remote.client_address() {
            identity = Identity::by_conf(&address, self.servers.access.tls.clone(), IDENTITY_TIMEOUT).await;
        }
        if let (None, Some(admin)) = (&identity, self.remote.admin()) {
            identity = Identity::at_admin_port(&admin, IDENTITY_TIMEOUT).await.ok();
        }
        identity
            .into_iter()
            .filter(|identity| !identity.is_standalone)
            .for_each(|identity| self.servers.learn_from(identity));
    }
}

/// The one address at a member's host, unless another member has that host too.
fn by_host<'a>(id: ServerId, members: &Ensemble, addresses: impl Iterator<Item = &'a HostPort>) -> Option<HostPort> {
    let host = identity::host(members.member(id)?)?;
    let neighbours = members.members().filter(|(_, member)| identity::host(member).as_ref() == Some(&host));
    let there: Vec<&HostPort> = addresses.filter(|address| address.host == host).collect();

    match (neighbours.count(), &there[..]) {
        (1, [address]) => Some((*address).clone()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_belongs_to_a_member_only_if_its_host_has_no_other() {
        let lines = "server.1=a:1:2\nserver.2=b:1:2\nserver.3=b:3:4\nserver.4=c:1:2\nserver.5=d:1:2";
        let members = Ensemble::parse(lines).unwrap();
        let given: [HostPort; 4] = ["a:2181", "b:2181", "c:2181", "c:2182"].map(|text| text.parse().unwrap());

        let found = [1, 2, 3, 4, 5].map(|id| by_host(ServerId(id), &members, given.iter()));
        assert_eq!(found, [Some(given[0].clone()), None, None, None, None]);
    }
}
