//! A *visit*: asks the server at one address for its status, who it is, and what it knows about the others.

use super::session_identities::SessionIdentities;
use crate::client::ClientOptions;
use crate::client::contact::{Contact, Counters};
use crate::client::identity::{self, Identity};
use crate::client::server_status::{Role, ServerStatus, StatusError};
use std::time::Duration;
use tokio::time::Instant;
use zebu_client::client::HostPort;
use zebu_live::checkup::Checkup;
use zebu_live::view::{self, View};
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;
use zebu_stream::Timeouts;

/// What the server at an address has told.
#[derive(Clone, Debug)]
pub struct Visit {
    pub address: HostPort,
    /// Its ports. One of them is `address`.
    pub contact: Contact,
    /// The port for its clients, if that is known.
    pub client_port: Option<u16>,
    pub status: Result<ServerStatus, StatusError>,
    pub counters: Counters,
    pub view: Option<View>,
    pub id: Option<ServerId>,
    pub members: Option<Ensemble>,
    pub timeouts: Option<Timeouts>,
    pub is_standalone: bool,
}

/// How long to wait for answers.
#[derive(Clone, Copy, Debug)]
pub enum Patience {
    /// This long for each answer.
    Each(Duration),
    /// Until this moment, for all of them.
    Until(Instant),
}

impl Patience {
    pub fn limit(self) -> Duration {
        match self {
            Patience::Each(limit) => limit,
            Patience::Until(deadline) => deadline.saturating_duration_since(Instant::now()),
        }
    }
}

impl Visit {
    /// A visit of which only the status is known.
    pub fn new(address: HostPort, status: Result<ServerStatus, StatusError>) -> Visit {
        Visit {
            contact: Contact::at(address.clone(), None),
            client_port: Some(address.port),
            address,
            is_standalone: status.as_ref().is_ok_and(|status| status.role == Role::Standalone),
            status,
            counters: Counters::default(),
            view: None,
            id: None,
            members: None,
            timeouts: None,
        }
    }

    /// Asks for `srvr` and `mntr`.
    pub async fn begin(address: HostPort, contact: Contact, patience: Patience) -> Visit {
        let status = contact.status(patience.limit()).await.unwrap_or(Err(StatusError::NoAnswer));
        // An address that has never answered the lab may be that of an AdminServer.
        let client = if contact.silence.is_some() { None } else { contact.client.as_ref() };
        let client_port = client.map(|client| client.port);
        let mut visit = Visit { contact, client_port, ..Visit::new(address, status) };

        // Many servers only allow `srvr`, so a failure of `mntr` is no error.
        if let Ok(status) = &mut visit.status
            && let Ok(counters) = visit.contact.counters(patience.limit()).await
        {
            status.sessions = counters.sessions;
            visit.counters = counters;
        }
        visit
    }

    /// Asks who the server is, without a session.
    pub async fn identify(&mut self, patience: Patience) {
        let may_have_view = match &self.status {
            Ok(status) => status.is_zebu(),
            // The answer without a quorum doesn't name the program.
            Err(_) => self.runs() && !self.contact.is_apache,
        };
        if may_have_view && let Some(view) = self.contact.view(patience.limit()).await {
            return self.take_view(view);
        }

        if self.answers_words()
            && let Some(client) = &self.contact.client
            && let Some(identity) = Identity::by_conf(client, self.contact.tls.clone(), patience.limit()).await
        {
            self.take_identity(identity);
        }
    }

    /// Tries the slower ways if the server has not told who it is, or has hidden the hosts: its AdminServer, a session and
    /// a checkup.
    pub async fn insist(&mut self, options: &ClientOptions, earlier: &SessionIdentities, limit: Duration) {
        if !self.answers_words() {
            return earlier.forget(&self.address);
        }

        if (self.id.is_none() || self.hides_hosts())
            && let Some(admin) = &self.contact.admin
            && let Ok(identity) = Identity::at_admin_port(admin, limit).await
        {
            self.take_identity(identity);
        }

        let has_login = !options.credentials.is_empty() || options.sasl.is_some();
        if (self.id.is_none() || (has_login && self.hides_hosts()))
            && let Some(client) = &self.contact.client
            && let Some(identity) = earlier.ask(client, options, limit).await
        {
            self.take_identity(identity);
        }

        // Zebu 0.3.0 tells its voters even if it takes no session, but not their addresses.
        if self.id.is_some()
            && self.members.is_none()
            && let Some(checkup) = self.checkup(limit).await
            && let Some(voters) = checkup.voters.first().and_then(|voters| voters.ensemble())
        {
            let unknown: Vec<_> = voters.voters().map(|id| (id, view::HIDDEN_ADDRESS.into())).collect();
            self.members = Some(voters.with_addresses(unknown));
        }
    }

    /// `None` if the server has none, or doesn't answer.
    async fn checkup(&self, limit: Duration) -> Option<Checkup> {
        self.contact.checkup(self.status.as_ref().ok()?, limit).await.ok()?
    }

    pub fn take_view(&mut self, view: View) {
        self.id = Some(view.server);
        self.members = Ensemble::parse(&view.members).ok();
        self.is_standalone = view.is_standalone;
        if self.client_port.is_none()
            && let Some(ports) = view.client_ports.get(&view.server)
        {
            self.client_port = if self.contact.tls.is_some() { ports.tls } else { ports.plain };
        }
        self.view = Some(view);
    }

    fn take_identity(&mut self, identity: Identity) {
        if !identity.fits(self.role()) {
            return;
        }

        self.id = Some(identity.id);
        self.is_standalone = identity.is_standalone;
        self.timeouts = identity.timeouts.or(self.timeouts);
        // An AdminServer only tells the port without TLS.
        if self.client_port.is_none() && self.contact.tls.is_none() {
            self.client_port = identity.client_port;
        }
        if identity.members.is_some() {
            self.members = identity.members;
        }
    }

    fn hides_hosts(&self) -> bool {
        let mut members = self.members.iter().flat_map(Ensemble::members);
        !self.is_standalone && members.all(|(_, member)| identity::host(member).is_none())
    }

    fn answers_words(&self) -> bool {
        matches!(self.status, Ok(_) | Err(StatusError::NotAllowed))
    }

    pub fn role(&self) -> Option<Role> {
        Some(self.status.as_ref().ok()?.role)
    }

    /// Whether a server has answered, with or without a quorum.
    pub fn runs(&self) -> bool {
        self.status.as_ref().err().is_none_or(StatusError::is_answer)
    }

    /// Whether the server serves clients, and not only reads.
    pub fn serves(&self) -> bool {
        self.role().is_some_and(|role| role != Role::ReadOnly)
    }
}
