//! `zebu status --json`. The fields `healthy`, `leader`, `growthRefused` and `servers` are only about the given servers.

use super::health;
use super::row::{self, Row};
use crate::client::roster::{Margin, MemberStatus, Roster};
use crate::client::server_status::{ServerStatus, StatusError};
use serde_json::{Value, json};
use zebu_protocol::config::MemberKind;
use zebu_protocol::id::{ServerId, Zxid};

/// One object for all servers.
pub fn of(roster: &Roster) -> Value {
    let given: Vec<_> = roster.given.iter().map(|server| Row::of_given(server, roster)).collect();
    let leader = row::leaders(&given).first().copied();
    let leader_zxid = leader.and_then(Row::serving).map(|status| status.zxid);
    let refusal = given.iter().find_map(|row| row.serving()?.standing.refusal);

    let mut all = json!({
        "healthy": health::is_healthy(&roster.given),
        "leader": leader.map(|row| &row.name),
        "growthRefused": refusal.map(|lack| json!({ "serverId": lack.server, "shortOf": lack.resource })),
        "servers": given.iter().map(|row| given_server(row, leader_zxid)).collect::<Vec<_>>(),
        "members": null,
        "leaderId": roster.leader,
        "survivesOneFailure": match roster.margin() {
            Margin::Spare if row::leaders(&row::all(roster)).len() > 1 => None,
            Margin::Spare => Some(true),
            Margin::NoQuorum if roster.may_have_unseen_quorum() => None,
            Margin::NoSpare | Margin::NoQuorum => Some(false),
            Margin::Unknown => None,
        },
    });
    if roster.ensemble.is_some() {
        all["members"] = roster.members.iter().map(|(id, one)| member(*id, one, roster)).collect();
    }
    all
}

/// Its zxid is that of `srvr`.
fn given_server(row: &Row<'_>, leader: Option<Zxid>) -> Value {
    let mut server = match row.status {
        Some(Ok(status)) => figures(status, status.zxid, leader.and_then(|leader| status.lag(leader))),
        Some(Err(error)) => failure(Some(error), error.to_string()),
        None => json!({}),
    };
    server["server"] = json!(row.name);
    server
}

/// Its zxid is that of the table.
fn member(id: ServerId, member: &MemberStatus, roster: &Roster) -> Value {
    let row = Row::of_member(id, member, roster);
    let mut object = match (row.serving(), row.zxid()) {
        (Some(status), Some(zxid)) => figures(status, zxid, row.lag(&row::all(roster))),
        _ => failure(row.status.and_then(|status| status.as_ref().err()), row.trouble()),
    };

    let state = if member.presence.is_present() {
        "present"
    } else if member.presence.is_missing() {
        "missing"
    } else {
        "unknown"
    };
    object["id"] = json!(id);
    object["voter"] = json!(member.kind == MemberKind::Participant);
    object["host"] = json!(member.host);
    object["server"] = json!(member.address.as_ref().map(ToString::to_string));
    object["state"] = json!(state);
    object
}

fn figures(status: &ServerStatus, zxid: Zxid, lag: Option<u32>) -> Value {
    json!({
        "role": status.role.to_string(),
        "epoch": zxid.epoch().0,
        "zxid": format!("0x{:x}", zxid.0),
        "lag": lag,
        "sessions": status.sessions,
        "connections": status.connections,
        "latencyMs": { "min": status.latency.min, "average": status.latency.average, "max": status.latency.max },
        "znodes": status.znodes,
        "version": status.version,
        "diskHung": status.is_disk_hung,
        "shortOf": status.standing.short_of,
        "steppedAside": status.standing.aside.is_some(),
    })
}

fn failure(error: Option<&StatusError>, text: String) -> Value {
    match error {
        Some(StatusError::SteppedAside(resource)) => {
            json!({ "error": text, "shortOf": resource, "steppedAside": true })
        }
        _ => json!({ "error": text }),
    }
}
