//! Puts together what `zebu status` and its `--can-stop` find, for all servers at once.

use super::data_report::DataReport;
use super::examination::verdict_for;
use super::roster::{GivenServer, MemberStatus, Roster};
use super::server_status::{Role, StatusError, concern_of};
use zebu_live::comparison::Objection;
use zebu_live::health::{Answer, Concern, Evidence, Health, Presence, ServerHealth, State, StopVerdict, Unplaced};
use zebu_live::health::{Examined, WriteState};

/// The health of a roster's ensemble, by its examination and the comparison of its data.
pub fn of(roster: &Roster, evidence: &Evidence, data: &DataReport) -> Health {
    if roster.ensemble.is_none() {
        return Health::without_members(roster.given.iter().map(unplaced).collect());
    }

    let mut health = with_all_members(roster, evidence.clone()).health();
    if has_only_servers_without_leader(&health) {
        let is_unsure = health.writes == WriteState::Unknown || roster.may_have_unseen_quorum();
        health.writes = if is_unsure { WriteState::NoQuorumSeen } else { WriteState::Fail };
    }

    for server in &mut health.servers {
        server.host = roster.members.get(&server.server).and_then(|member| member.host.clone());
        server.verdict = verdict_for(server.server, roster, evidence);
        server.caveats = evidence.caveats(&server.verdict);
        heed_data(server, roster, data);
    }
    health.causes.extend(data.concerns());
    health
}

/// Whether some servers answer, and none of them serves.
fn has_only_servers_without_leader(health: &Health) -> bool {
    let states = || health.servers.iter().map(|server| server.state);
    let serves = |state| matches!(state, State::Leader | State::Follower | State::Observer);
    states().any(|state| state == State::NoLeader) && !states().any(serves)
}

/// Adds what only the roster knows: the members without an address, and a leader that can't be asked.
fn with_all_members(roster: &Roster, mut evidence: Evidence) -> Evidence {
    let has_leader = evidence.servers.values().any(|server| server.leads);
    for (id, member) in &roster.members {
        let server = evidence.servers.entry(*id).or_insert_with(|| absence_of(member).into());

        if member.presence == Presence::InSync && roster.leader == Some(*id) && !has_leader {
            let takes_no_clients = matches!(member.status, Some(Err(StatusError::NotServing(_))));
            let concerns = if takes_no_clients { vec![Concern::TakesNoClients] } else { server.concerns.clone() };
            *server = Examined { leads: true, concerns, ..server.clone() };
        }
    }
    evidence
}

/// Why a member without an address can't be asked.
fn absence_of(member: &MemberStatus) -> Concern {
    if member.is_down() {
        return Concern::Down;
    }
    let Some((address, Err(error))) = &member.sought_at else { return Concern::NotFound };

    // A firewall would rather drop the packets.
    let is_suspect = *error == StatusError::Stalled || concern_of(error) == Concern::Down;
    if is_suspect && member.presence == Presence::Unknown {
        return Concern::ProbablyDown(address.to_string());
    }
    Concern::NoAnswer
}

fn heed_data(server: &mut ServerHealth, roster: &Roster, data: &DataReport) {
    let findings = data.concerns();
    for own in findings.iter().filter(|finding| finding.server == server.server) {
        server.is_at_fault |= own.concern.is_fault();
        server.concerns.push(own.concern.clone());
    }

    let address = roster.members.get(&server.server).and_then(|member| member.address.as_ref());
    let Some(objection) = data.objection(address) else { return };
    // The stop of a server that is out changes nothing, and a "no" has its reason already.
    if server.verdict == StopVerdict::AlreadyOut || server.verdict.answer() == Answer::No {
        return;
    }

    server.caveats.clear();
    server.verdict = match objection {
        Objection::Wrong(wrong) if wrong.sign.is_proof() => StopVerdict::TooFew(findings),
        Objection::Wrong(_) | Objection::Disputed => StopVerdict::Unchecked(findings),
    };
}

fn unplaced(server: &GivenServer) -> Unplaced {
    let state = match &server.status {
        Ok(status) => match status.role {
            Role::Leader | Role::Standalone => State::Leader,
            Role::Follower => State::Follower,
            Role::Observer => State::Observer,
            Role::ReadOnly => State::NoLeader,
        },
        // A firewall doesn't accept connections, but a frozen server does.
        Err(StatusError::Stalled) => State::Missing,
        Err(error) => State::of(&concern_of(error)).unwrap_or(State::Unknown),
    };
    Unplaced { address: server.address.to_string(), state }
}
