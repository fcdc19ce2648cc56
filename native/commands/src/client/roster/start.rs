//! Where a search for the members begins.

use super::session_identities::SessionIdentities;
use crate::client::ClientOptions;
use crate::client::contact::Contact;
use crate::client::route::Route;
use std::collections::BTreeMap;
use zebu_client::client::HostPort;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;

/// What is known before any server is asked.
#[derive(Clone, Debug)]
pub struct Start {
    /// The addresses that the user has given, each with the ports of its server.
    pub given: Vec<(HostPort, Contact)>,
    /// Where an earlier search has found further members. They are asked in case that the given servers are gone.
    pub found: Vec<(HostPort, Contact)>,
    /// The members in the `zoo.cfg`.
    pub listed: Option<Ensemble>,
    /// The ids of given servers by their `zoo.cfg`.
    pub own: BTreeMap<HostPort, ServerId>,
    /// For sessions at the given servers, and at all others.
    pub login: ClientOptions,
    pub login_elsewhere: ClientOptions,
    pub identities: SessionIdentities,
}

impl Start {
    /// The start of a command.
    pub fn of(route: &Route) -> Start {
        let mut addresses = route.servers.hosts.clone();
        let (mut listed, mut own) = (None, BTreeMap::new());

        if let Some(endpoints) = &route.endpoints {
            // After its own server, the route of a `zoo.cfg` has guesses for the others.
            addresses.truncate(1);
            listed.clone_from(&endpoints.ensemble);

            // Without a port of its own server, the route begins with another member.
            let own_port = if route.tls.is_some() { &endpoints.secure } else { &endpoints.plain };
            if let (Some(_), Some(address), Some(id)) = (own_port, addresses.first(), endpoints.id) {
                own.insert(address.clone(), id);
            }
        }

        let contact = |address: HostPort| (address.clone(), Contact::at(address, route.tls.clone()));
        Start {
            given: addresses.into_iter().map(contact).collect(),
            found: Vec::new(),
            listed,
            own,
            login: route.options(),
            login_elsewhere: route.options(),
            identities: SessionIdentities::default(),
        }
    }
}
