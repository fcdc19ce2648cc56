//! The result of a command, as text and as JSON.

use serde_json::{Value, json};
use zebu_protocol::config::{Ensemble, Member};
use zebu_protocol::id::ServerId;
use zebu_server::config_file::ServerLine;

/// What a command prints when it has succeeded.
pub struct MemberReport {
    lines: Vec<String>,
    json: Value,
}

impl MemberReport {
    pub fn new(lines: Vec<String>, json: Value) -> MemberReport {
        MemberReport { lines, json }
    }

    /// For a command that leads from the members `before` to those `after`, or would in a dry run.
    pub fn of_change(before: &Ensemble, after: &Ensemble, is_dry_run: bool) -> MemberReport {
        let members: Vec<Value> = after.members().map(|(id, member)| member_json(after, id, member)).collect();
        let json = json!({ "changed": !after.is_like(before), "dryRun": is_dry_run, "members": members, "notes": [] });
        MemberReport { lines: Vec::new(), json }
    }

    /// Adds a line that repeats what the JSON has.
    pub fn say(&mut self, line: String) {
        self.lines.push(line);
    }

    /// Adds something that the operator has to do or to know.
    pub fn note(&mut self, line: String) {
        if let Some(notes) = self.json["notes"].as_array_mut() {
            notes.push(line.clone().into());
        }
        self.lines.push(line);
    }

    /// Adds a field to the JSON.
    pub fn set(&mut self, field: &str, value: Value) {
        self.json[field] = value;
    }

    /// Says how many voters there are, and whether that is a good number.
    pub fn count_voters(&mut self, members: &Ensemble) {
        let voters = members.voters().filter(|id| members.may_lead(*id)).count();
        let has_weights = members.voters().any(|id| members.weight(id).is_some());
        if voters == 1 {
            self.note("With one voter, the ensemble tolerates no failure.".into());
        } else if voters.is_multiple_of(2) && !has_weights {
            self.note(format!(
                "{voters} voters tolerate no more failures than {}. Use an odd number of voters.",
                voters - 1
            ));
        }
    }

    pub fn text(&self) -> String {
        self.lines.join("\n")
    }

    pub fn json(&self) -> &Value {
        &self.json
    }
}

/// `voter` or `observer`.
pub fn kind(members: &Ensemble, id: ServerId) -> &'static str {
    if members.is_voter(id) { "voter" } else { "observer" }
}

pub fn member_json(members: &Ensemble, id: ServerId, member: &Member) -> Value {
    json!({
        "id": id.0,
        "address": member.address,
        "kind": kind(members, id),
        "group": members.group(id),
        "weight": members.weight(id),
    })
}

/// `server 4 (zk4)`.
pub fn titled(members: &Ensemble, id: ServerId) -> String {
    match members.member(id).and_then(ServerLine::of) {
        Some(line) => format!("server {id} ({})", line.host),
        None => format!("server {id}"),
    }
}

/// `server 1 (zk1), server 2 (zk2)`.
pub fn all_titled(members: &Ensemble) -> String {
    listed(&members.members().map(|(id, _)| titled(members, id)).collect::<Vec<_>>())
}

/// `1, 2, 3`.
pub fn listed<T: ToString>(items: &[T]) -> String {
    items.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
}
