//! Finds the second port of a member: its AdminServer for the events, or its client port for a session.
//!
//! A port is used only after the server there has told the expected id. Until then it gets no credentials.

use super::Servers;
use super::access::ANSWER_TIMEOUT;
use super::remote::{Port, Remote};
use super::source::Source;
use crate::client::ClientOptions;
use crate::client::admin::{Admin, AdminError};
use crate::client::identity::{self, Identity};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::sleep;
use zebu_client::client::HostPort;
use zebu_live::view::{self, View};
use zebu_protocol::config::Member;
use zebu_protocol::id::ServerId;
use zebu_server::support::task;

/// The given addresses have this much time to answer, and to tell the usual ports.
const HEAD_START: Duration = Duration::from_millis(300);

/// The time between two attempts.
const INTERVAL: Duration = Duration::from_secs(2);

struct Search {
    servers: Servers,
    remote: Arc<Remote>,
    /// Addresses at which another server has answered.
    others: BTreeSet<HostPort>,
}

/// Runs forever.
pub(super) async fn run(servers: Servers, remote: Arc<Remote>) {
    let mut search = Search { servers, remote, others: BTreeSet::new() };
    sleep(HEAD_START).await;
    loop {
        if let Some(members) = search.servers.members()
            && let Some(member) = members.member(search.remote.id)
        {
            search.find_admin_port(member).await;
            search.find_client_port(member).await;
        }
        sleep(INTERVAL).await;
    }
}

impl Search {
    fn candidates(&self, member: &Member, ports: impl IntoIterator<Item = u16>) -> Vec<HostPort> {
        let addresses = ports.into_iter().filter_map(|port| Some(HostPort { host: identity::host(member)?, port }));
        addresses.filter(|address| !self.others.contains(address) && !self.servers.is_given(address)).collect()
    }

    /// Returns whether it is the wanted server.
    fn check(&mut self, address: &HostPort, id: ServerId) -> bool {
        if id != self.remote.id {
            self.others.insert(address.clone());
        }
        id == self.remote.id
    }

    async fn find_admin_port(&mut self, member: &Member) {
        let ports = self.servers.state.lock().admin_ports.clone();
        for address in self.candidates(member, ports) {
            if self.remote.admin().is_some() {
                return;
            }
            // Most AdminServers listen only on loopback.
            let admin = self.servers.access.anonymous(&address);
            let Some(id) = id_at(&admin).await else { continue };

            if self.check(&address, id) {
                self.remote.facts.lock().admin.get_or_insert(Port { address: address.clone(), is_given: false });
                self.remote.wake.notify_one();
                task::spawn(
                    Source { servers: self.servers.clone(), address, guess: Some(self.remote.clone()) }.follow(),
                );
            }
        }
    }

    /// The roster has the client port of a server that has no other.
    async fn find_client_port(&mut self, member: &Member) {
        let needs_session = self.remote.admin().is_some() && self.remote.facts.lock().has_live_commands == Some(false);
        if !needs_session || !self.remote.is_readable() || self.remote.client_address().is_some() {
            return;
        }

        let tls = self.servers.access.tls.clone();
        let ports = self.servers.state.lock().client_ports.clone();
        let configured = identity::client_address(member, tls.is_some()).filter(|one| !self.others.contains(one));
        for address in configured.into_iter().chain(self.candidates(member, ports)) {
            let options = ClientOptions::to(&address, tls.clone());
            let Ok(identity) = Identity::at_client_port(&address, options, ANSWER_TIMEOUT).await else { continue };

            if self.check(&address, identity.id) {
                self.remote.facts.lock().client.get_or_insert(Port { address, is_given: false });
                return self.remote.wake.notify_one();
            }
        }
    }
}

/// `None` if no AdminServer tells its id there.
async fn id_at(admin: &Admin) -> Option<ServerId> {
    match Identity::at_admin_port(admin, ANSWER_TIMEOUT).await {
        Ok(identity) => Some(identity.id),
        // Its journal matters most during an outage.
        Err(AdminError::NotServing(_)) => Some(admin.ask::<View>(view::COMMAND, ANSWER_TIMEOUT).await.ok()?.server),
        Err(_) => None,
    }
}
