//! `zebu status --can-stop`: whether the ensemble keeps its quorum without one of its servers.

use super::health;
use crate::client::ClientOptions;
use crate::client::data_report::DataReport;
use crate::client::examination::{Examination, verdict_for};
use crate::client::identity;
use crate::client::roster::{GivenServer, Roster};
use crate::client::route::Route;
use crate::client::server_status::{StatusError, concern_of};
use serde_json::{Value, json};
use std::fmt;
use std::time::Duration;
use zebu_client::client::ConnectError;
use zebu_client::client::HostPort;
use zebu_live::comparison::Objection;
use zebu_live::health::{Answer, Concern, ServerConcern, StopVerdict};
use zebu_protocol::config::Ensemble;
use zebu_protocol::id::ServerId;

/// The server to stop, as the user has named it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NamedServer {
    /// The first one of the list.
    First,
    Id(ServerId),
    Address(HostPort),
}

/// Why the question makes no sense.
#[derive(Debug, thiserror::Error)]
pub enum QuestionError {
    #[error("server {0} is no member of this ensemble")]
    NoMember(ServerId),
    #[error("can't tell which member {0} is; give its id, as in --can-stop=2")]
    UnknownAddress(HostPort),
    #[error("{0} and {1} both have the id {2}; list each server of one ensemble once")]
    SameId(HostPort, HostPort, ServerId),
    #[error("no server is listed")]
    NoServer,
}

/// The answer.
pub struct CanStop {
    server: String,
    /// Its client address, if that is known.
    address: Option<HostPort>,
    /// Whether a quorum remains.
    pub verdict: StopVerdict,
    /// The answer and its reason, if the servers' data speaks against the stop.
    objection: Option<(Answer, String)>,
    caveats: Vec<String>,
    /// Whether it isn't "yes", but waiting can't make it better.
    pub is_lasting: bool,
    /// The voter that is being removed by restarts, if the answer is "no" only because the others still count it.
    leaving: Option<ServerId>,
    /// A member whose address is only a guess, at which connections are refused.
    refusing: Option<(ServerId, HostPort)>,
    /// Whether no server has answered.
    is_silent: bool,
}

/// How the question is asked.
#[derive(Clone, Copy)]
pub struct Inquiry<'a> {
    pub route: &'a Route,
    pub limit: Duration,
    /// Whether to make one write.
    pub probes: bool,
    /// Whether a refused connection shows that a server is down even if no server answers. It may be a wrong port.
    pub trusts_refusal: bool,
}

impl std::str::FromStr for NamedServer {
    type Err = String;

    fn from_str(text: &str) -> Result<NamedServer, String> {
        match (text.trim(), text.trim().parse()) {
            ("", _) => Ok(NamedServer::First),
            (_, Ok(id)) => Ok(NamedServer::Id(ServerId(id))),
            (address, Err(_)) => address.parse().map(NamedServer::Address).map_err(|error| format!("{error}")),
        }
    }
}

impl Inquiry<'_> {
    /// The answer, and the roster on which it rests.
    ///
    /// # Errors
    /// The target is no member, or the servers belong to different ensembles.
    pub async fn can_stop(&self, target: &NamedServer) -> Result<(Roster, CanStop), QuestionError> {
        let mut roster = Roster::with_newcomers(self.route, self.limit).await;
        let mut answer = self.judge(target, &roster).await?;

        // It may be in an election that is about to end.
        if answer.verdict == StopVerdict::AlreadyOut {
            tokio::time::sleep(self.limit).await;
            roster = Roster::with_newcomers(self.route, self.limit).await;
            answer = self.judge(target, &roster).await?;
        }
        Ok((roster, answer))
    }

    async fn judge(&self, target: &NamedServer, roster: &Roster) -> Result<CanStop, QuestionError> {
        check_ids(&roster.given)?;
        let first = roster.given.first().ok_or(QuestionError::NoServer)?;
        let name = match target {
            NamedServer::Id(id) => format!("server {id}"),
            NamedServer::Address(address) => address.to_string(),
            NamedServer::First => first.address.to_string(),
        };

        let is_silent = !health::has_any_answer(roster);
        let unknown = CanStop {
            server: name,
            address: given_address(target, &roster.given),
            verdict: StopVerdict::NoMembers,
            objection: None,
            caveats: Vec::new(),
            is_lasting: false,
            leaving: None,
            refusing: None,
            is_silent,
        };
        if is_silent && !self.trusts_refusal {
            return Ok(unknown);
        }

        let Some(members) = &roster.ensemble else {
            if self.is_out_without_members(target, &roster.given).await {
                return Ok(CanStop { verdict: StopVerdict::AlreadyOut, ..unknown });
            }
            // The servers allow neither `conf` nor a session, and only a restart can change that.
            return Ok(CanStop { is_lasting: health::looks_whole(&roster.given), ..unknown });
        };

        let id = match target {
            NamedServer::Id(id) => member_with_id(*id, members)?,
            NamedServer::Address(address) => member_at(address, roster)?,
            NamedServer::First => member_at(&first.address, roster)?,
        };
        Ok(self.examine(id, roster).await)
    }

    async fn examine(&self, id: ServerId, roster: &Roster) -> CanStop {
        let probes = if self.probes { self.places_for_probe(roster) } else { Vec::new() };
        let evidence = Examination { roster, limit: self.limit, probes }.run().await;
        let verdict = verdict_for(id, roster, &evidence);

        let address = roster.members.get(&id).and_then(|member| member.address.clone());
        let server = match &address {
            Some(address) => format!("server {id} ({address})"),
            None => format!("server {id}"),
        };
        let leaving = self.leaving_voter(&verdict);
        let refusing = refusing_member(id, &verdict, roster);
        let caveats = evidence.caveats(&verdict).iter().map(ToString::to_string).collect();
        let is_lasting = verdict.is_lasting() || leaving.is_some();
        CanStop { server, address, verdict, objection: None, caveats, is_lasting, leaving, refusing, is_silent: false }
    }

    /// The stopped voter that the `zoo.cfg` no longer lists, if nothing else is wrong. Nobody will start it again.
    fn leaving_voter(&self, verdict: &StopVerdict) -> Option<ServerId> {
        let StopVerdict::TooFew(findings) = verdict else { return None };
        let listed = self.route.endpoints.as_ref()?.ensemble.as_ref()?;

        // The lists differ until the last restart.
        let faults: Vec<_> = findings.iter().filter(|one| !matches!(one.concern, Concern::OtherVoters(_))).collect();
        match faults[..] {
            [ServerConcern { server, concern: Concern::Down }] if listed.member(*server).is_none() => Some(*server),
            _ => None,
        }
    }

    /// Whether the target is down or has no leader, if no server tells the members.
    async fn is_out_without_members(&self, target: &NamedServer, given: &[GivenServer]) -> bool {
        let is_out = |server: &GivenServer| server.status.as_ref().is_err_and(|error| concern_of(error).is_fault());
        let server = match target {
            NamedServer::First => given.first(),
            NamedServer::Address(wanted) => given.iter().find(|server| server.address == *wanted),
            NamedServer::Id(_) => return given.len() > 1 && given.iter().all(is_out),
        };
        let Some(GivenServer { address, status: Err(error), .. }) = server else { return false };

        match concern_of(error) {
            Concern::Down => self.trusts_refusal,
            Concern::SteppedAside(_) => true,
            // Apache's leader with `leaderServes=no` gives the same answer, so only its followers can tell.
            Concern::NoLeader if given.len() > 1 => given.iter().all(|server| server.status.is_err()),
            Concern::NoLeader => identity::ask_checkup(address, self.route.tls.clone(), self.limit).await.is_some(),
            _ => false,
        }
    }

    /// The servers that serve, beginning with the leader.
    fn places_for_probe(&self, roster: &Roster) -> Vec<ClientOptions> {
        let mut serving = Vec::new();
        for member in roster.members.values() {
            if let (Some(address), Some(Ok(status))) = (&member.address, &member.status) {
                serving.push((address, status.role));
            }
        }
        serving.sort_by_key(|(_, role)| !role.leads());
        serving.into_iter().map(|(address, _)| self.route.options_at(address)).collect()
    }
}

/// A member beside `target` that is not found, and is most likely down.
fn refusing_member(target: ServerId, verdict: &StopVerdict, roster: &Roster) -> Option<(ServerId, HostPort)> {
    let StopVerdict::Unchecked(findings) = verdict else { return None };
    for finding in findings.iter().filter(|finding| finding.concern == Concern::NotFound && finding.server != target) {
        if let Some(member) = roster.members.get(&finding.server)
            && let Some((address, Err(StatusError::Connect(error)))) = &member.sought_at
            && *error == ConnectError::Refused
            && !member.presence.has_contact()
        {
            return Some((finding.server, address.clone()));
        }
    }
    None
}

fn given_address(target: &NamedServer, given: &[GivenServer]) -> Option<HostPort> {
    match target {
        NamedServer::First => Some(given.first()?.address.clone()),
        NamedServer::Id(id) => Some(given.iter().find(|server| server.id == Some(*id))?.address.clone()),
        NamedServer::Address(address) => Some(address.clone()),
    }
}

fn check_ids(given: &[GivenServer]) -> Result<(), QuestionError> {
    for (index, server) in given.iter().enumerate() {
        if let Some(id) = server.id
            && let Some(other) = given[..index].iter().find(|other| other.id == Some(id))
        {
            return Err(QuestionError::SameId(other.address.clone(), server.address.clone(), id));
        }
    }
    Ok(())
}

fn member_with_id(id: ServerId, members: &Ensemble) -> Result<ServerId, QuestionError> {
    match members.members().collect::<Vec<_>>()[..] {
        // `conf` calls a standalone server 0.
        [(only, _)] if id == ServerId(0) => Ok(only),
        _ if members.member(id).is_some() => Ok(id),
        _ => Err(QuestionError::NoMember(id)),
    }
}

fn member_at(address: &HostPort, roster: &Roster) -> Result<ServerId, QuestionError> {
    let given = roster.given.iter().find(|server| server.address == *address).and_then(|server| server.id);
    let found = roster.members.iter().find(|(_, member)| member.address.as_ref() == Some(address));
    given.or(found.map(|(id, _)| *id)).ok_or_else(|| QuestionError::UnknownAddress(address.clone()))
}

impl CanStop {
    /// Takes the comparison of the servers' data into account.
    pub fn heed(&mut self, data: &DataReport) {
        // The stop of such a server changes nothing.
        if self.verdict == StopVerdict::AlreadyOut {
            return;
        }
        let Some(objection) = data.objection(self.address.as_ref()) else {
            if self.verdict.answer() == Answer::Yes || self.is_lasting {
                self.caveats.extend(data.caveats());
            }
            return;
        };

        let is_proven = match objection {
            Objection::Wrong(wrong) => wrong.sign.is_proof(),
            Objection::Disputed => false,
        };
        let answer = if is_proven || self.verdict.answer() == Answer::No { Answer::No } else { Answer::Unknown };
        self.objection = Some((answer, data.explain(objection)));
        self.caveats.clear();
        self.is_lasting = false;
    }

    /// Whether the servers' data speaks against the stop.
    pub fn has_objection(&self) -> bool {
        self.objection.is_some()
    }

    /// Yes, no or unknown.
    pub fn answer(&self) -> Answer {
        match &self.objection {
            Some((answer, _)) => *answer,
            None => self.verdict.answer(),
        }
    }

    /// Why the answer is what it is.
    pub fn reason(&self) -> String {
        if let Some((_, reason)) = &self.objection {
            return reason.clone();
        }
        if self.is_silent && self.verdict == StopVerdict::NoMembers {
            return "no server answers. Check the address, the port and the options for TLS. If all servers are down, \
                    start them"
                .into();
        }
        if let Some(id) = self.leaving {
            return format!(
                "server {id} is down and no longer in the zoo.cfg, but the servers that have not restarted still count \
                 it. So writes may pause until this one is back"
            );
        }
        // This comes first, since the other remedies need a restart, which may then end the quorum.
        if let Some((id, address)) = &self.refusing {
            return format!(
                "server {id} refuses connections at {address}. If it is down, start it before you stop or restart \
                 another. Otherwise {}",
                self.verdict
            );
        }
        self.verdict.to_string()
    }

    /// Whether a write would bring evidence that is missing.
    pub fn needs_write(&self) -> bool {
        self.verdict.findings().iter().any(|finding| finding.concern == Concern::NoRecentWrite)
    }

    /// The field `canStop`.
    pub fn json(&self) -> Value {
        let (answer, reason) = (self.answer().name(), self.reason());
        json!({
            "server": self.server,
            "answer": answer,
            "reason": reason,
            "findings": self.verdict.findings(),
            "caveats": self.caveats,
            "isLasting": self.is_lasting,
        })
    }
}

impl fmt::Display for CanStop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "can {} stop now? {}: {}", self.server, self.answer().name(), self.reason())?;
        if !self.caveats.is_empty() {
            write!(f, " ({})", self.caveats.join("; "))?;
        }
        if self.is_lasting {
            f.write_str(". Waiting won't change this, so --best-effort accepts it")?;
        }
        Ok(())
    }
}
