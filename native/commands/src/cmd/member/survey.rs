//! What the roster of an ensemble means for a change of its members.

use super::error::MemberError;
use crate::client::identity::ask_checkup;
use crate::client::roster::{MemberStatus, Presence, Roster};
use crate::client::route::Route;
use crate::client::server_status::{Role, ServerStatus, StatusError};
use std::time::Duration;
use zebu_client::client::ConnectError;
use zebu_client::client::HostPort;
use zebu_live::members::Condition;
use zebu_live::view::HIDDEN_ADDRESS;
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::{ServerId, Zxid};

/// How long a server may take for each answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

type StatusResult = Result<ServerStatus, StatusError>;

/// The servers at one moment.
pub struct Survey(Roster);

/// What a member has to show, to count as in sync.
#[derive(Clone, Copy)]
pub struct Standard {
    /// It has applied this transaction.
    pub zxid: Zxid,
    /// Whether the leader would have dropped a server by now that has been silent since the command began.
    pub has_leader_noticed: bool,
}

impl Survey {
    pub async fn take(route: &Route) -> Survey {
        Survey::take_also(route, None).await
    }

    /// As if the route had one more address.
    pub async fn take_also(route: &Route, also: Option<&HostPort>) -> Survey {
        let mut roster = Roster::ask_also(route, also, ANSWER_TIMEOUT).await;
        if let Some(told) = &roster.ensemble
            && let Some(in_files) = route.endpoints.as_ref().and_then(|endpoints| endpoints.ensemble.as_ref())
            && hides_addresses(told)
            && in_files.version() >= told.version()
        {
            roster.ensemble = Some(in_files.clone());
        }
        Survey(roster)
    }

    /// The newest members that a server tells, or else those of the `zoo.cfg`.
    pub fn members(&self) -> Option<&Ensemble> {
        self.0.ensemble.as_ref()
    }

    pub fn has_leader(&self) -> bool {
        self.0.leader.is_some() || self.is_standalone()
    }

    /// Whether a given server runs standalone, whatever its files say by now.
    pub fn is_standalone(&self) -> bool {
        self.0.given.iter().any(|server| server.status.as_ref().is_ok_and(|status| status.role == Role::Standalone))
    }

    /// Whether the route itself names this address.
    pub fn is_given(&self, address: &HostPort) -> bool {
        self.0.given.iter().any(|server| server.address == *address)
    }

    /// Whether nothing listens at the first given address.
    pub fn is_first_stopped(&self) -> bool {
        let Some(first) = self.0.given.first() else { return false };
        matches!(&first.status, Err(StatusError::Connect(ConnectError::Refused)))
    }

    /// The first given address, if the server there runs but has no leader yet.
    pub fn first_if_joining(&self) -> Option<&HostPort> {
        let first = self.0.given.first()?;
        let leads = first.id.is_some() && first.id == self.0.leader;
        if matches!(first.status, Err(StatusError::NotServing(_))) && !leads { Some(&first.address) } else { None }
    }

    pub fn client_address(&self, id: ServerId) -> Option<&HostPort> {
        self.0.members.get(&id)?.address.as_ref()
    }

    /// Whether a member works with the leader.
    pub fn is_present(&self, id: ServerId) -> bool {
        self.0.present().contains(&id)
    }

    /// Whether a member is known to run, with or without a leader.
    pub fn runs(&self, id: ServerId) -> bool {
        self.0.members.get(&id).is_some_and(|member| member.presence.has_contact() || member.presence == Presence::Idle)
    }

    /// Each address with its answer, the given ones first.
    fn answers(&self) -> Vec<(&HostPort, &StatusResult)> {
        let mut answers: Vec<_> = self.0.given.iter().map(|server| (&server.address, &server.status)).collect();
        for member in self.0.members.values() {
            if let Some(address) = &member.address
                && let Some(status) = &member.status
                && answers.iter().all(|(known, _)| *known != address)
            {
                answers.push((address, status));
            }
        }
        answers
    }

    /// Fails if no server runs at any address, so that waiting is pointless.
    pub fn require_answer(&self) -> Result<(), MemberError> {
        let has_answer =
            self.answers().iter().any(|(_, status)| status.as_ref().err().is_none_or(StatusError::is_answer));
        if has_answer { Ok(()) } else { Err(MemberError::NoServer(self.faults())) }
    }

    /// The addresses at which a session may be opened, the given ones first.
    pub fn serving(&self) -> Vec<HostPort> {
        let may_serve = |status: &StatusResult| match status {
            Ok(status) => status.role != Role::ReadOnly && !status.is_disk_hung,
            Err(error) => *error == StatusError::NotAllowed,
        };
        self.answers().into_iter().filter(|(_, status)| may_serve(status)).map(|(address, _)| address.clone()).collect()
    }

    /// What each server has answered.
    pub fn faults(&self) -> String {
        let describe = |(address, status): &(&HostPort, &StatusResult)| match status {
            Ok(status) => format!("{address}: {}", status.role),
            Err(error) => format!("{address}: {error}"),
        };
        self.answers().iter().map(describe).collect::<Vec<_>>().join("; ")
    }

    /// The servers that the leader has in sync, including those that are no members. Only Zebu tells them.
    pub async fn learners(&self, route: &Route) -> Vec<ServerId> {
        let Some(leader) = self.0.leader else { return Vec::new() };
        let Some(address) = self.client_address(leader) else { return Vec::new() };
        let checkup = ask_checkup(address, route.tls.clone(), ANSWER_TIMEOUT).await;
        checkup.and_then(|checkup| checkup.learners).unwrap_or_default()
    }

    /// The condition of one of these `members`.
    pub fn condition(&self, members: &Ensemble, id: ServerId, standard: Standard) -> Condition {
        // The server that has told the members may not know of a new one yet.
        let Some(member) = self.0.members.get(&id) else { return Condition::Behind };
        match (member.presence, &member.status) {
            (Presence::Serves, Some(Ok(status))) => condition_by(status, members.is_voter(id), standard.zxid),
            // It may be behind a firewall, or have lost its power a moment ago.
            (Presence::InSync, Some(Err(error))) if !error.is_answer() && !standard.has_leader_noticed => {
                Condition::Behind
            }
            (Presence::Serves | Presence::InSync, _) => Condition::InSync,
            (Presence::Idle, _) => Condition::Behind,
            (Presence::NotWithLeader | Presence::UnreachedBy(_) | Presence::Down, _) => Condition::Down,
            (Presence::ConnectedTo(_) | Presence::Unknown, _) => Condition::Unknown,
        }
    }

    /// What a member does, in a few words.
    pub fn state(&self, id: ServerId) -> String {
        let Some(MemberStatus { presence, status, .. }) = self.0.members.get(&id) else { return "unknown".into() };
        match (presence, status) {
            (_, Some(Ok(status))) if status.is_disk_hung => format!("{}, but its disk hangs", status.role),
            (_, Some(Ok(status))) => status.role.to_string(),
            (Presence::InSync, _) if self.0.leader == Some(id) => "leader, but doesn't answer here".into(),
            (Presence::InSync, _) => "in sync with the leader, but doesn't answer here".into(),
            (Presence::ConnectedTo(other), _) => format!("connected to server {other}, but doesn't answer here"),
            (_, Some(Err(error))) => error.to_string(),
            (Presence::NotWithLeader, None) => "not connected to the leader".into(),
            (Presence::UnreachedBy(other), None) => format!("server {other} can't reach it"),
            (Presence::Serves | Presence::Idle | Presence::Down | Presence::Unknown, None) => {
                "unknown; add its client address to -s".into()
            }
        }
    }

    /// Why a member is not in sync.
    pub fn fault(&self, id: ServerId) -> String {
        match self.0.members.get(&id).and_then(|member| member.status.as_ref()) {
            Some(Ok(status)) if !status.is_disk_hung => format!("{}, not caught up with the leader", status.role),
            Some(Err(StatusError::NotServing(_))) => "running, but not in sync with the leader; see its log".into(),
            None if self.0.members.get(&id).is_some_and(|member| member.presence == Presence::NotWithLeader) => {
                format!("{}; check that it runs, and has {id} in its myid", self.state(id))
            }
            Some(_) | None => self.state(id),
        }
    }
}

/// Whether these members come from a server that tells their addresses only after a login.
pub fn hides_addresses(members: &Ensemble) -> bool {
    members.members().all(|(_, member)| member.address == HIDDEN_ADDRESS)
}

fn condition_by(status: &ServerStatus, is_voter: bool, zxid: Zxid) -> Condition {
    let has_its_role = match status.role {
        Role::Leader | Role::Follower => is_voter,
        Role::Observer => !is_voter,
        Role::Standalone | Role::ReadOnly => false,
    };
    if status.is_disk_hung {
        Condition::Down
    } else if has_its_role && !ServerStatus::lacks(status.zxid, zxid) {
        Condition::InSync
    } else {
        Condition::Behind
    }
}
