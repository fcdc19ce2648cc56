//! A *row*: one server as `zebu status` shows it, whether it was given or found.

use crate::client::roster::{GivenServer, MemberStatus, Presence, Roster};
use crate::client::server_status::{Role, ServerStatus, StatusError};
use std::cmp::Reverse;
use zebu_client::client::ConnectError;
use zebu_client::client::HostPort;
use zebu_protocol::id::{Epoch, ServerId, Zxid};

/// One server.
pub struct Row<'a> {
    pub id: Option<ServerId>,
    /// Its client address, or else as in "server 3".
    pub name: String,
    /// Its client address, or else its host.
    pub place: Option<String>,
    pub status: Option<&'a Result<ServerStatus, StatusError>>,
    /// `None` unless it is known to be a member.
    pub presence: Option<Presence>,
    pub is_leader: bool,
    pub is_given: bool,
    /// Whether it has an id that the ensemble doesn't list.
    pub is_outsider: bool,
    epoch: Option<Epoch>,
    sought_at: Option<&'a (HostPort, Result<ServerStatus, StatusError>)>,
    is_displaced: bool,
}

/// The given servers in their order. If the roster has further members, all are in the order of their ids.
pub fn all(roster: &Roster) -> Vec<Row<'_>> {
    let mut rows: Vec<_> = roster.given.iter().map(|server| Row::of_given(server, roster)).collect();
    for (id, member) in &roster.members {
        if rows.iter().all(|row| row.id != Some(*id)) {
            rows.push(Row::of_member(*id, member, roster));
        }
    }

    if rows.len() > roster.given.len() {
        rows.sort_by_key(|row| (row.id.is_none(), row.id));
    }
    rows
}

/// The servers that call themselves leader, the newest first. One that has been replaced may take until `syncLimit` to
/// notice.
pub fn leaders<'a, 'b>(rows: &'b [Row<'a>]) -> Vec<&'b Row<'a>> {
    let mut leaders: Vec<_> = rows.iter().filter(|row| row.role() == Some(Role::Leader)).collect();
    leaders.sort_by_key(|row| Reverse(row.zxid()));
    leaders
}

impl<'a> Row<'a> {
    pub fn of_given(server: &'a GivenServer, roster: &Roster) -> Row<'a> {
        let has_list = roster.ensemble.is_some() && !roster.is_standalone;
        Row {
            id: server.id,
            name: server.address.to_string(),
            place: Some(server.address.to_string()),
            status: Some(&server.status),
            presence: server.id.and_then(|id| roster.members.get(&id)).map(|member| member.presence),
            is_leader: server.id.is_some() && server.id == roster.leader,
            is_given: true,
            is_outsider: has_list && server.id.is_some_and(|id| !roster.members.contains_key(&id)),
            epoch: server.epoch,
            sought_at: None,
            is_displaced: false,
        }
    }

    pub fn of_member(id: ServerId, member: &'a MemberStatus, roster: &Roster) -> Row<'a> {
        let address = member.address.as_ref().map(HostPort::to_string);
        Row {
            id: Some(id),
            name: address.clone().unwrap_or_else(|| format!("server {id}")),
            place: address.or_else(|| member.host.clone()),
            status: member.status.as_ref(),
            presence: Some(member.presence),
            is_leader: roster.leader == Some(id),
            is_given: false,
            is_outsider: false,
            epoch: member.epoch,
            sought_at: member.sought_at.as_ref(),
            is_displaced: member.is_displaced,
        }
    }

    /// Its status, if it has told one.
    pub fn serving(&self) -> Option<&'a ServerStatus> {
        self.status?.as_ref().ok()
    }

    pub fn role(&self) -> Option<Role> {
        Some(self.serving()?.role)
    }

    /// Its last transaction, or the start of its epoch.
    pub fn zxid(&self) -> Option<Zxid> {
        Some(self.serving()?.zxid_in(self.epoch))
    }

    /// How many transactions it has yet to apply. Unknown without a leader, and for a server of another epoch.
    pub fn lag(&self, rows: &[Row<'_>]) -> Option<u32> {
        let status = ServerStatus { zxid: self.zxid()?, ..self.serving()?.clone() };
        status.lag(leaders(rows).first()?.zxid()?)
    }

    /// What is known about a server without a status.
    pub fn trouble(&self) -> String {
        let hearsay = match self.presence {
            Some(Presence::InSync) if self.is_leader => Some("it leads".to_string()),
            Some(Presence::InSync) => Some("it is in sync with the leader".to_string()),
            _ => None,
        };

        match (self.status, hearsay) {
            (Some(Err(StatusError::NotServing(_))), Some(hearsay)) => format!("takes no clients, but {hearsay}"),
            (_, Some(hearsay)) => format!("can't be asked from here ({}), but {hearsay}", self.obstacle()),
            (Some(Err(error)), None) if self.is_given || error.is_answer() => error.to_string(),
            (_, None) => self.silence(),
        }
    }

    /// The trouble of a member that has been found, and doesn't answer.
    fn silence(&self) -> String {
        let obstacle = self.obstacle();
        match self.presence {
            Some(presence) if presence.is_missing() && self.is_refused() => format!("missing: it is down ({obstacle})"),
            Some(Presence::NotWithLeader) => format!("missing: it is not in sync with the leader ({obstacle})"),
            Some(Presence::UnreachedBy(other)) => format!("missing: server {other} can't reach it ({obstacle})"),
            Some(Presence::Down) => format!("missing: {obstacle}"),
            Some(Presence::ConnectedTo(other)) => {
                format!("unknown: server {other} is connected to it, but it can't be asked from here ({obstacle})")
            }
            _ => format!("unknown: it can't be asked from here ({obstacle})"),
        }
    }

    /// Whether nothing listens where it is, or where it was sought.
    fn is_refused(&self) -> bool {
        let status = self.status.or(self.sought_at.map(|(_, status)| status));
        matches!(status, Some(Err(StatusError::Connect(ConnectError::Refused))))
    }

    /// Why there is no status, in a few words.
    fn obstacle(&self) -> String {
        match (self.status, self.sought_at) {
            (Some(Err(error)), _) => in_few_words(error),
            (_, Some((address, _))) if self.is_displaced => {
                format!("the server at {address} belongs to another ensemble")
            }
            (_, Some((address, Ok(status)))) if status.role == Role::Standalone => {
                format!("the server at {address} runs standalone")
            }
            (_, Some((address, Ok(_)))) => format!("the server at {address} belongs to another ensemble"),
            (_, Some((address, Err(error)))) => format!("{address}: {}", in_few_words(error)),
            (_, None) => "its client port was not found".into(),
        }
    }
}

fn in_few_words(error: &StatusError) -> String {
    match error {
        StatusError::Connect(ConnectError::Refused) => "connection refused".into(),
        StatusError::Connect(error) => error.to_string(),
        StatusError::Timeout => "no answer in time".into(),
        StatusError::Stalled => "it accepts a connection, but doesn't answer in time".into(),
        StatusError::ExpectsTls => "it expects TLS".into(),
        StatusError::NotAllowed => "it doesn't allow srvr".into(),
        StatusError::NotServing(_) | StatusError::SteppedAside(_) | StatusError::NoAnswer | StatusError::Unexpected => {
            "no valid answer".into()
        }
    }
}
