//! Finds the servers to ask: the members that `zebu status` finds, and the AdminServers that the user knows.

use crate::client::ClientOptions;
use crate::client::access::AccessFlags;
use crate::client::admin::{Admin, AdminError};
use crate::client::admin_route::{AdminRoute, DEFAULT_PATH};
use crate::client::census::{Census, Informant};
use crate::client::contact::Contact;
use crate::client::identity::Identity;
use crate::client::login::{Authorization, HeaderError, Login};
use crate::client::roster::Roster;
use crate::client::route::Route;
use crate::client::server_status::{ServerStatus, StatusError};
use std::collections::BTreeMap;
use std::time::Duration;
use tracing::debug;
use zebu_client::client::{ConnectString, HostPort};
use zebu_live::host_table::Testimonies;
use zebu_live::unknown::{Known, Unknown};
use zebu_protocol::id::ServerId;

/// The servers of one ensemble.
pub struct EnsembleServers {
    pub informants: Vec<Informant>,
    /// For a session at those that serve.
    pub session: Known<ClientOptions>,
    pub limit: Duration,
    /// Those that are already known to be silent or down. Each question to them might wait again.
    unasked: Vec<(ServerId, Unknown)>,
    /// The given addresses at which no server has told its id. They have negative ids here.
    nameless: BTreeMap<ServerId, HostPort>,
}

impl EnsembleServers {
    pub async fn find(route: &Route, flags: &AccessFlags, limit: Duration) -> Result<EnsembleServers, HeaderError> {
        let roster = Roster::ask(route, limit).await;
        let (contacts, nameless) = (BTreeMap::new(), BTreeMap::new());
        let mut ports = ServerContacts { route, contacts, nameless, serving: Vec::new(), unasked: Vec::new() };
        ports.add_members(&roster);
        ports.add_given(&roster, limit).await?;
        ports.add_own_admin(&roster, flags);

        let has_client_port = ports.contacts.values().any(|contact| contact.client.is_some());
        ports.contacts.retain(|id, _| ports.unasked.iter().all(|(unasked, _)| unasked != id));

        let census = Census::default();
        let mut informants = Vec::new();
        for (id, contact) in ports.contacts {
            let login = authorization(route, contact.client.as_ref().map_or("", |address| &address.host))?;
            informants.push(census.informant(id, contact, login, limit));
        }

        let to = ConnectString { hosts: ports.serving, chroot: Default::default() };
        let session = if !to.hosts.is_empty() {
            Ok(ClientOptions { to, first: None, ..route.options() })
        } else if has_client_port {
            Err(Unknown::NotServing)
        } else {
            Err(Unknown::NoAddress)
        };
        Ok(EnsembleServers { informants, session, limit, unasked: ports.unasked, nameless: ports.nameless })
    }

    /// Adds the servers that are not asked to the answers of the others.
    pub fn with_unasked(&self, mut all: Testimonies) -> Testimonies {
        all.0.extend(self.unasked.iter().map(|(server, why)| (*server, Err(why.clone()))));
        all
    }

    /// `server 1`, or its address.
    pub fn name(&self, id: ServerId) -> String {
        self.nameless.get(&id).map_or_else(|| format!("server {id}"), ToString::to_string)
    }

    /// `None` if the server has not told it.
    pub fn real_id(&self, id: ServerId) -> Option<ServerId> {
        if self.nameless.contains_key(&id) { None } else { Some(id) }
    }
}

struct ServerContacts<'a> {
    route: &'a Route,
    contacts: BTreeMap<ServerId, Contact>,
    nameless: BTreeMap<ServerId, HostPort>,
    serving: Vec<HostPort>,
    unasked: Vec<(ServerId, Unknown)>,
}

impl ServerContacts<'_> {
    fn add_members(&mut self, roster: &Roster) {
        for (id, member) in &roster.members {
            match &member.address {
                Some(address) => self.add_client_port(*id, address, member.status.as_ref()),
                None if member.presence.is_missing() => self.unasked.push((*id, Unknown::NotServing)),
                None => _ = self.contacts.insert(*id, Contact::default()),
            }
        }
    }

    async fn add_given(&mut self, roster: &Roster, limit: Duration) -> Result<(), HeaderError> {
        for given in &roster.given {
            // An AdminServer takes `srvr` for a mistake, or for the beginning of a request.
            let may_be_admin = matches!(given.status, Err(StatusError::Unexpected | StatusError::Stalled));
            if may_be_admin && given.id.is_none() && self.add_admin_port(&given.address, limit).await? {
                continue;
            }

            let id = given.id.unwrap_or_else(|| self.make_id(&given.address));
            if self.contacts.get(&id).is_none_or(|known| known.client.is_none()) {
                self.add_client_port(id, &given.address, Some(&given.status));
            }
        }
        Ok(())
    }

    fn add_client_port(
        &mut self,
        id: ServerId,
        address: &HostPort,
        status: Option<&Result<ServerStatus, StatusError>>,
    ) {
        let contact = self.contacts.entry(id).or_default();
        contact.client = Some(address.clone());
        contact.tls = self.route.tls.clone();

        match status {
            Some(Ok(_)) => self.serving.push(address.clone()),
            Some(Err(StatusError::Timeout | StatusError::Stalled)) => {
                self.unasked.push((id, Unknown::Failed(AdminError::Timeout.to_string())));
            }
            Some(Err(_)) | None => {}
        }
    }

    /// Returns false if the address is no AdminServer.
    async fn add_admin_port(&mut self, address: &HostPort, limit: Duration) -> Result<bool, HeaderError> {
        let (command_url, tls) = (DEFAULT_PATH.into(), self.route.tls.clone());
        let mut admin = Admin { address: address.clone(), command_url, authorization: None, tls };
        let identity = match admin.status(limit).await {
            Ok(_) => Identity::at_admin_port(&admin, limit).await.ok(),
            Err(error) if error.is_answer() => None,
            Err(_) => return Ok(false),
        };
        admin.authorization = Some(authorization(self.route, &address.host)?);

        let id = identity.as_ref().map_or_else(|| self.make_id(address), |identity| identity.id);
        self.contacts.entry(id).or_default().admin = Some(admin);
        let Some(identity) = identity else { return Ok(true) };

        for (member, _) in identity.members.iter().flat_map(|members| members.members()) {
            self.contacts.entry(member).or_default();
        }
        Ok(true)
    }

    /// It answers also if the words are disabled, or if the client port refuses this host.
    fn add_own_admin(&mut self, roster: &Roster, flags: &AccessFlags) {
        let (Some(endpoints), Some(own)) = (&self.route.endpoints, roster.given.first()) else { return };
        let is_own = |contact: &&mut Contact| contact.client.as_ref() == Some(&own.address);
        let (Some(contact), Ok(access)) = (self.contacts.values_mut().find(is_own), flags.read()) else { return };

        match AdminRoute::to_server(endpoints, access) {
            Ok(route) => contact.admin = Some(route.admin),
            Err(error) => debug!("only the client port is asked: {error}"),
        }
    }

    fn make_id(&mut self, address: &HostPort) -> ServerId {
        let id = ServerId(self.nameless.keys().next().map_or(-1, |lowest| lowest.0 - 1));
        self.nameless.insert(id, address.clone());
        id
    }
}

fn authorization(route: &Route, host: &str) -> Result<Authorization, HeaderError> {
    Authorization::of(&Login { credentials: route.credentials.clone(), sasl: route.sasl.clone() }, host)
}
