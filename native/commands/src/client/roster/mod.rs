//! The *roster*: the members of an ensemble, and what is known about each of them now.
//!
//! ```text
//! let roster = Roster::ask(&route, limit).await;
//! for (id, member) in &roster.members { … member.presence, member.address, member.status … }
//! ```
//!
//! `search.rs` visits the given servers, and then the members that they name. `kinship.rs` tells those from the servers
//! of other ensembles. `placement.rs` decides which member each visit has found. `presence.rs` judges the members that gave
//! no answer, by what the others say about them.

mod kinship;
mod placement;
mod presence;
mod search;
mod session_identities;
mod start;
#[cfg(test)]
mod tests;
mod visit;

pub use session_identities::SessionIdentities;
pub use start::Start;
pub use zebu_live::health::Presence;

use super::contact::Contact;
use super::route::Route;
use super::server_status::{ServerStatus, StatusError};
use placement::Placement;
use presence::Witnesses;
use search::{Depth, Findings};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use zebu_client::client::ConnectError;
use zebu_client::client::HostPort;
use zebu_live::comparison::Names;
use zebu_protocol::config::{Ensemble, MemberKind};
use zebu_protocol::id::{Epoch, ServerId};
use zebu_stream::Timeouts;

/// An ensemble at one moment.
#[derive(Clone, Debug, Default)]
pub struct Roster {
    /// The servers at the given addresses, in their order. Of a `zoo.cfg`, only its own server counts as given.
    pub given: Vec<GivenServer>,
    /// The newest configuration that a server tells, or else that of the `zoo.cfg`. A server may hide the hosts, so take
    /// the lines for a reconfiguration from `/zookeeper/config`.
    pub ensemble: Option<Ensemble>,
    /// One entry for each member of `ensemble`.
    pub members: BTreeMap<ServerId, MemberStatus>,
    /// The servers that serve and tell an id, but are not in `ensemble`. The lists of other servers may have them.
    pub outsiders: BTreeMap<ServerId, HostPort>,
    /// The member that leads, also if only its followers say so.
    pub leader: Option<ServerId>,
    /// Whether the only member is a standalone server.
    pub is_standalone: bool,
    /// How many voters are not in sync with the leader, by its `mntr`. This may be known even if the members are not.
    pub voters_out_of_sync: Option<u64>,
    /// What the servers say about the names of their znodes.
    pub names: Names,
    /// The timeouts of the ensemble, if a server without a view has told them.
    pub timeouts: Option<Timeouts>,
    /// The server at each address that was asked.
    pub ports: BTreeMap<HostPort, Ports>,
}

/// How a server was asked.
#[derive(Clone, Debug)]
pub struct Ports {
    pub contact: Contact,
    /// The id that it has told. Other ids may be guesses.
    pub told_id: Option<ServerId>,
    /// The port for its clients, also if it was asked at another one.
    pub client_port: Option<u16>,
}

/// The server at an address that the user has given.
#[derive(Clone, Debug, PartialEq)]
pub struct GivenServer {
    pub address: HostPort,
    pub status: Result<ServerStatus, StatusError>,
    /// The id that it tells, or that follows from its address. It may be that of no member.
    pub id: Option<ServerId>,
    /// The epoch in which it serves, if that is known. Its zxid is older until the first write of the epoch.
    pub epoch: Option<Epoch>,
    /// Whether it has told its view, as Zebu does after 0.3.0.
    pub has_view: bool,
}

/// One member.
#[derive(Clone, Debug, PartialEq)]
pub struct MemberStatus {
    pub kind: MemberKind,
    /// The host that the other servers use for it. `None` if it is hidden.
    pub host: Option<String>,
    /// Its client address. `None` if that is unknown, or only a guess at which nothing has answered.
    pub address: Option<HostPort>,
    /// The answer at `address`. `None` without one.
    pub status: Option<Result<ServerStatus, StatusError>>,
    /// Where it was sought in vain, and the answer there. A status is that of a server that is no member.
    pub sought_at: Option<(HostPort, Result<ServerStatus, StatusError>)>,
    /// Whether a server of another ensemble has answered there.
    pub is_displaced: bool,
    /// The epoch in which it serves, if that is known. Its zxid is older until the first write of the epoch.
    pub epoch: Option<Epoch>,
    pub presence: Presence,
}

impl MemberStatus {
    /// Whether it is missing, and nothing listens where it is or was sought.
    pub fn is_down(&self) -> bool {
        let status = self.status.as_ref().or(self.sought_at.as_ref().map(|(_, status)| status));
        self.presence.is_missing() && matches!(status, Some(Err(StatusError::Connect(ConnectError::Refused))))
    }
}

/// How far an ensemble is from losing its quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Margin {
    /// Too many members are missing.
    NoQuorum,
    /// There is a member without which it has no quorum.
    NoSpare,
    /// It keeps a quorum without any one member.
    Spare,
    /// That depends on members that can't be asked.
    Unknown,
}

impl Roster {
    /// Asks the given servers and the members that they name. Each answer may take `limit`. At a server that tells the
    /// members in no other way, this opens a session for a moment.
    pub async fn ask(route: &Route, limit: Duration) -> Roster {
        Roster::of(&search::run(&Start::of(route), limit, Depth::Thorough).await)
    }

    /// Like [`Roster::ask`], as if the route had one more address.
    pub async fn ask_also(route: &Route, also: Option<&HostPort>, limit: Duration) -> Roster {
        let mut start = Start::of(route);
        if let Some(address) = also {
            start.given.push((address.clone(), Contact::at(address.clone(), route.tls.clone())));
        }
        Roster::of(&search::run(&start, limit, Depth::Thorough).await)
    }

    /// Like [`Roster::ask`], but also asks the voters that only the `zoo.cfg` lists. While one is added by restarts, the
    /// restarted servers already count it.
    pub async fn with_newcomers(route: &Route, limit: Duration) -> Roster {
        Roster::of(&search::run(&Start::of(route), limit, Depth::WithNewcomers).await)
    }

    /// The same for a caller that asks again and again, and may know AdminServers.
    pub async fn starting_at(start: &Start, limit: Duration) -> Roster {
        Roster::of(&search::run(start, limit, Depth::WithNewcomers).await)
    }

    /// For probes: opens no session, and gives the members that are not given only half a second.
    pub async fn glance(route: &Route, limit: Duration) -> Roster {
        Roster::of(&search::run(&Start::of(route), limit, Depth::Glance).await)
    }

    /// Only asks the given servers for their status. The roster has no members.
    pub async fn of_given(route: &Route, limit: Duration) -> Roster {
        Roster::of(&search::run(&Start::of(route), limit, Depth::GivenOnly).await)
    }

    fn of(findings: &Findings) -> Roster {
        let ensemble = findings.ensemble();
        let placement = Placement::of(findings);
        let witnesses = Witnesses::of(findings, &placement);

        let mut members = BTreeMap::new();
        for (id, member) in ensemble.into_iter().flat_map(Ensemble::members) {
            let visit = placement.visit_of(id);
            let status = MemberStatus {
                kind: member.kind,
                host: findings.host(id),
                address: visit.map(|visit| visit.address.clone()),
                status: visit.map(|visit| visit.status.clone()),
                sought_at: findings.vain_visit(id).map(|visit| (visit.address.clone(), visit.status.clone())),
                is_displaced: visit.is_none() && findings.is_displaced(id),
                epoch: witnesses.epoch_of(visit, Some(id)),
                presence: witnesses.presence(id),
            };
            members.insert(id, status);
        }

        let mut outsiders = BTreeMap::new();
        for visit in findings.visits().filter(|visit| visit.status.is_ok()) {
            if let Some(id) = placement.id_of(visit)
                && !members.contains_key(&id)
            {
                outsiders.entry(id).or_insert_with(|| visit.address.clone());
            }
        }

        let given = findings.given.iter().map(|visit| {
            let id = placement.id_of(visit);
            GivenServer {
                address: visit.address.clone(),
                status: visit.status.clone(),
                id,
                epoch: witnesses.epoch_of(Some(visit), id),
                has_view: visit.view.is_some(),
            }
        });
        let ports = findings.visits().map(|visit| {
            let ports = Ports { contact: visit.contact.clone(), told_id: visit.id, client_port: visit.client_port };
            (visit.address.clone(), ports)
        });
        Roster {
            given: given.collect(),
            ensemble: ensemble.cloned(),
            members,
            outsiders,
            leader: witnesses.leader(),
            is_standalone: findings.is_standalone(),
            voters_out_of_sync: witnesses.voters_out_of_sync(),
            names: witnesses.names(),
            timeouts: findings.visits().find_map(|visit| visit.timeouts),
            ports: ports.collect(),
        }
    }

    /// How to ask the server at an address of this roster again.
    pub fn contact(&self, address: &HostPort) -> Option<Contact> {
        Some(self.ports.get(address)?.contact.clone())
    }

    /// The members that work with the leader now.
    pub fn present(&self) -> BTreeSet<ServerId> {
        self.ids_where(Presence::is_present)
    }

    /// The members that are known not to work with a leader now.
    pub fn missing(&self) -> BTreeSet<ServerId> {
        self.ids_where(Presence::is_missing)
    }

    /// The members that are neither known to be present nor to be missing.
    pub fn unknown(&self) -> BTreeSet<ServerId> {
        self.ids_where(|presence| !presence.is_present() && !presence.is_missing())
    }

    fn ids_where(&self, is_wanted: impl Fn(Presence) -> bool) -> BTreeSet<ServerId> {
        self.members.iter().filter(|(_, member)| is_wanted(member.presence)).map(|(id, _)| *id).collect()
    }

    /// Whether the members that can't be reached may be a quorum among themselves, because the asked ones are cut off.
    pub fn may_have_unseen_quorum(&self) -> bool {
        let is_unseen =
            |member: &MemberStatus| match member.status.as_ref().or(member.sought_at.as_ref().map(|(_, at)| at)) {
                Some(Ok(_)) => false,
                Some(Err(StatusError::Connect(error))) => *error != ConnectError::Refused,
                Some(Err(error)) => !error.is_answer() && *error != StatusError::Stalled,
                None => true,
            };
        let unseen = self.members.iter().filter(|(_, member)| is_unseen(member)).map(|(id, _)| *id).collect();
        self.ensemble.as_ref().is_some_and(|ensemble| ensemble.has_quorum(&unseen))
    }

    /// Whether one more failure would stop the ensemble. Unlike `--can-stop`, this checks no disks and no links.
    pub fn margin(&self) -> Margin {
        let Some(ensemble) = &self.ensemble else { return Margin::Unknown };
        let possible = self.ids_where(|presence| !presence.is_missing());

        if !ensemble.has_quorum(&possible) {
            Margin::NoQuorum
        } else if has_spare(ensemble, &self.present()) {
            Margin::Spare
        } else if !has_spare(ensemble, &possible) && !self.present().is_empty() {
            Margin::NoSpare
        } else {
            self.margin_by_numbers(ensemble)
        }
    }

    /// How many failures the present voters survive, whichever servers fail. `None` with groups or weights.
    pub fn spare_voters(&self) -> Option<usize> {
        let ensemble = self.ensemble.as_ref()?;
        if has_weights(ensemble) {
            return None;
        }
        self.present().into_iter().filter(|id| ensemble.is_voter(*id)).count().checked_sub(ensemble.quorum_size())
    }

    /// Where a majority is a quorum, it doesn't matter which voters the leader misses.
    fn margin_by_numbers(&self, ensemble: &Ensemble) -> Margin {
        let (Some(out_of_sync), false) = (self.voters_out_of_sync, has_weights(ensemble)) else {
            return Margin::Unknown;
        };

        let in_sync = (ensemble.voters().count() as u64).saturating_sub(out_of_sync);
        if in_sync > ensemble.quorum_size() as u64 { Margin::Spare } else { Margin::NoSpare }
    }
}

fn has_weights(ensemble: &Ensemble) -> bool {
    ensemble.voters().any(|id| ensemble.weight(id).is_some())
}

/// Whether these servers are a quorum without any one of them.
fn has_spare(ensemble: &Ensemble, servers: &BTreeSet<ServerId>) -> bool {
    let without = |lost: &ServerId| servers.iter().copied().filter(|id| id != lost).collect();
    !servers.is_empty() && servers.iter().all(|lost| ensemble.has_quorum(&without(lost)))
}
