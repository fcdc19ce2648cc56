//! Asks for the roster, as `zebu status` does. It says who the members are, and which of them are missing.
//!
//! The lab only adds the ports that it has found. So it goes on when the given servers are gone.

use super::Servers;
use super::access::ANSWER_TIMEOUT;
use super::given::{GivenAddress, PortKind};
use super::remote::{Port, Remote};
use crate::client::ClientOptions;
use crate::client::contact::Contact;
use crate::client::identity::Identity;
use crate::client::roster::{Roster, SessionIdentities, Start};
use crate::output::say_error;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, Notify};
use tokio::time::{Instant, sleep, timeout};
use zebu_client::client::HostPort;
use zebu_protocol::id::ServerId;

/// The time between two updates that nobody asks for: while all members answer, and while some don't.
const REFRESH: Duration = Duration::from_secs(10);
const RETRY: Duration = Duration::from_secs(2);

/// The shortest time between two of them.
const PAUSE: Duration = Duration::from_millis(50);

/// What the updates share.
#[derive(Default)]
pub(super) struct RosterUpdates {
    /// When the last one has begun. It is locked during the next one.
    begun: Mutex<Option<Instant>>,
    identities: SessionIdentities,
    /// Asks for an update, because a server has begun or ceased to answer.
    pub wake: Notify,
}

/// Runs forever.
pub(super) async fn run(servers: Servers) {
    loop {
        sleep(PAUSE).await;
        let roster = servers.update_roster().await;
        servers.update_timeouts(&roster).await;

        let is_complete = !roster.members.is_empty() && servers.remotes().iter().all(|remote| remote.is_readable());
        // Both ends of the wait lead to the next update.
        drop(timeout(if is_complete { REFRESH } else { RETRY }, servers.updates.wake.notified()).await);
    }
}

impl Servers {
    /// A roster that was asked for after this call.
    pub async fn update_roster(&self) -> Arc<Roster> {
        // The first attempt at each address shows how to ask it, within the usual time for an answer.
        while self.state.lock().given.addresses.iter().any(|given| given.kind == PortKind::Untried) {
            sleep(PAUSE).await;
        }

        let asked = Instant::now();
        let mut begun = self.updates.begun.lock().await;
        if begun.is_some_and(|begun| begun >= asked) {
            return self.roster();
        }

        let now = Instant::now();
        let roster = Arc::new(Roster::starting_at(&self.start(), ANSWER_TIMEOUT).await);
        *begun = Some(now);
        self.take_roster(&roster);
        roster
    }

    /// The roster asks no server for `conf` that has a view. A stream tells the timeouts by itself.
    async fn update_timeouts(&self, roster: &Roster) {
        if roster.timeouts.is_some() || self.has_stream() {
            return;
        }

        let mut serving = roster.members.values().filter(|member| matches!(member.status, Some(Ok(_))));
        let Some(address) = serving.find_map(|member| member.address.as_ref()) else { return };
        if let Some(identity) = Identity::by_conf(address, self.access.tls.clone(), ANSWER_TIMEOUT).await {
            self.state.lock().timeouts = identity.timeouts;
        }
    }

    fn has_stream(&self) -> bool {
        self.remotes().iter().any(|remote| remote.facts.lock().is_streaming)
    }

    fn start(&self) -> Start {
        let (addresses, listed) = {
            let state = self.state.lock();
            (state.given.addresses.clone(), state.given.members.clone())
        };
        let mut remotes = self.remotes();

        let mut given: Vec<(HostPort, Contact)> = Vec::new();
        for one in &addresses {
            // The user may give both ports of a server.
            if given.iter().any(|(_, contact)| has_address(contact, &one.address)) {
                continue;
            }
            let contact = match remotes.iter().position(|remote| has_address(&remote.contact(), &one.address)) {
                Some(index) => remotes.remove(index).contact_for_roster(),
                None => self.contact_at(one),
            };
            given.push((one.address.clone(), contact));
        }

        let anywhere = HostPort { host: String::new(), port: 0 };
        Start {
            given,
            found: remotes.iter().filter_map(|remote| place_of(remote)).collect(),
            listed,
            own: addresses.iter().filter_map(|one| Some((one.address.clone(), one.own?))).collect(),
            login: self.access.session(&anywhere),
            // A guessed address may belong to somebody else.
            login_elsewhere: ClientOptions::to(&anywhere, self.access.tls.clone()),
            identities: self.updates.identities.clone(),
        }
    }

    /// For an address whose server has not told its id.
    fn contact_at(&self, given: &GivenAddress) -> Contact {
        let tls = self.access.tls.clone();
        let address = given.address.clone();
        match &given.kind {
            PortKind::Untried | PortKind::Client => Contact::at(address, tls),
            PortKind::Silent(error) => Contact { silence: Some(error.clone()), ..Contact::at(address, tls) },
            PortKind::Other | PortKind::ZebuAdmin | PortKind::ApacheAdmin => Contact {
                client: given.client.clone(),
                tls,
                admin: Some(self.access.anonymous(&address)),
                is_apache: given.kind != PortKind::ZebuAdmin,
                ..Contact::default()
            },
        }
    }

    fn take_roster(&self, roster: &Arc<Roster>) {
        let before = std::mem::replace(&mut self.state.lock().roster, roster.clone());

        // Until a server answers, the members of a `zoo.cfg` may be outdated.
        if roster.ports.values().any(|ports| ports.told_id.is_some()) {
            self.take_members(roster);
        }
        for (address, ports) in &roster.ports {
            let Some(id) = ports.told_id else { continue };
            self.state.lock().client_ports.extend(ports.client_port);
            if let Some(client) = &ports.contact.client {
                self.take_client_port(id, client, address);
            }
        }

        for remote in self.remotes() {
            let presence = |roster: &Roster| Some(roster.members.get(&remote.id)?.presence);
            if presence(&before) != presence(roster) {
                remote.wake.notify_one();
            }
        }
    }

    fn take_members(&self, roster: &Roster) {
        if roster.timeouts.is_some() {
            self.state.lock().timeouts = roster.timeouts;
        }

        // A stream tells each change by itself, and never hides the hosts.
        if let Some(members) = &roster.ensemble
            && (!self.has_stream() || self.members().is_none())
        {
            self.learn(members.clone());
        }
    }

    /// Takes note of the client port of a server that has told its id when it was asked as `asked_as`.
    fn take_client_port(&self, id: ServerId, client: &HostPort, asked_as: &HostPort) {
        let Some(remote) = self.remote(id) else { return };
        let is_given = self.is_given(client);

        let known = remote.facts.lock().client.clone();
        match known {
            Some(known) if known.address == *client => return,
            Some(known) if known.is_given && is_given => return self.warn_of_same_id(id, client, &known.address),
            Some(known) if known.is_given => return,
            Some(_) | None => {}
        }

        // The address may have belonged to a server that was replaced.
        for other in self.remotes() {
            other.facts.lock().client.take_if(|port| port.address == *client);
        }
        remote.facts.lock().client = Some(Port { address: client.clone(), is_given });
        remote.wake.notify_one();

        if is_given && asked_as == client {
            say_error!(
                "{client}: server {id} is sampled at its client port. For the events of a Zebu server, also use the \
                 port in admin.serverPort"
            );
        }
    }

    fn warn_of_same_id(&self, id: ServerId, address: &HostPort, other: &HostPort) {
        self.warn(address, Some(super::source::SourceError::SameId(id, other.clone()).to_string()));
    }
}

fn has_address(contact: &Contact, address: &HostPort) -> bool {
    contact.client.as_ref() == Some(address) || contact.admin.as_ref().is_some_and(|admin| admin.address == *address)
}

/// `None` if no port of the server is known.
fn place_of(remote: &Remote) -> Option<(HostPort, Contact)> {
    let contact = remote.contact_for_roster();
    let address = contact.client.as_ref().or(contact.admin.as_ref().map(|admin| &admin.address))?;
    Some((address.clone(), contact))
}
