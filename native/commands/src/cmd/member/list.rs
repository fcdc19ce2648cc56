//! `zebu member list`: the members, and whether they serve.

use super::error::MemberError;
use super::report::{MemberReport, kind, member_json};
use super::survey::{Survey, hides_addresses};
use crate::client::route::Route;
use serde_json::{Value, json};
use zebu_protocol::config::{Ensemble, Member};
use zebu_protocol::id::ServerId;

const COLUMNS: usize = 5;
const HEADER: [&str; COLUMNS] = ["ID", "ADDRESS", "KIND", "CLIENTS", "STATE"];

pub async fn run(route: &Route) -> Result<MemberReport, MemberError> {
    let survey = Survey::take(route).await;
    let Some(members) = survey.members() else {
        survey.require_answer()?;
        return Err(MemberError::MembersUnknown(survey.faults()));
    };

    let mut rows = vec![HEADER.map(String::from)];
    rows.extend(members.members().map(|(id, member)| row(&survey, members, id, member)));
    let mut lines = table(&rows);
    if hides_addresses(members) && !survey.is_standalone() {
        lines.push("The servers tell their addresses only after a login.".into());
    }
    let has_leader = survey.has_leader();
    if !has_leader {
        lines.push("No leader answers, so this list may be out of date.".into());
    }

    let all: Vec<Value> = members.members().map(|(id, member)| json_of(&survey, members, id, member)).collect();
    let json = json!({ "members": all, "hasLeader": has_leader, "standalone": survey.is_standalone() });
    Ok(MemberReport::new(lines, json))
}

fn row(survey: &Survey, members: &Ensemble, id: ServerId, member: &Member) -> [String; COLUMNS] {
    let kind = match (members.group(id), members.weight(id)) {
        (Some(group), Some(weight)) => format!("voter (group {group}, weight {weight})"),
        _ => kind(members, id).into(),
    };
    let address = address(survey, members, member).unwrap_or("-");
    let clients = client_address(survey, id).unwrap_or_else(|| "-".into());
    [id.to_string(), address.into(), kind, clients, survey.state(id)]
}

fn json_of(survey: &Survey, members: &Ensemble, id: ServerId, member: &Member) -> Value {
    let mut json = member_json(members, id, member);
    json["address"] = address(survey, members, member).into();
    json["clientAddress"] = client_address(survey, id).into();
    json["serving"] = survey.is_present(id).into();
    json["state"] = survey.state(id).into();
    json
}

fn address<'a>(survey: &Survey, members: &Ensemble, member: &'a Member) -> Option<&'a str> {
    // A standalone server has no ports for other servers.
    let is_alone = survey.is_standalone() && members.members().count() == 1;
    if is_alone || hides_addresses(members) { None } else { Some(&member.address) }
}

fn client_address(survey: &Survey, id: ServerId) -> Option<String> {
    survey.client_address(id).map(ToString::to_string)
}

fn table(rows: &[[String; COLUMNS]]) -> Vec<String> {
    let width = |column: usize| rows.iter().map(|row| row[column].len()).max().unwrap_or_default();
    let line = |row: &[String; COLUMNS]| {
        let cells: Vec<String> = (0..COLUMNS).map(|column| format!("{:1$}", row[column], width(column))).collect();
        cells.join("  ").trim_end().to_string()
    };
    rows.iter().map(line).collect()
}
