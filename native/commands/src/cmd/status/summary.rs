//! The sentences below the table.

use super::health;
use super::row::{self, Row};
use crate::client::roster::{Margin, Presence, Roster};
use crate::client::server_status::{Role, StatusError};
use std::collections::BTreeSet;
use zebu_protocol::id::ServerId;

/// The summary, with a line break at its end. `has_searched` says whether the servers were asked for the members.
pub fn of(roster: &Roster, has_searched: bool) -> String {
    let rows = row::all(roster);
    let mut sentences = vec![service(&rows)];
    for row in &rows {
        sentences.extend(remarks(row, roster, rows.len()));
    }

    let mut lines = vec![sentences.join(". ")];
    if has_searched {
        lines.extend(members(roster));
    }
    // Each server that serves knows of a refusal.
    if let Some(lack) = rows.iter().find_map(|row| row.serving()?.standing.refusal) {
        lines.push(format!("new data is refused: {lack}, and no quorum has room. Reads and deletes go on"));
    }
    lines.join("\n") + "\n"
}

/// How many servers serve, and which one leads.
fn service(rows: &[Row<'_>]) -> String {
    let serves = |row: &&Row<'_>| row.serving().is_some() || row.presence.is_some_and(Presence::is_present);
    let counted = || rows.iter().filter(|row| !row.is_outsider);
    let count = format!("servers serving clients: {} of {}", counted().filter(serves).count(), counted().count());

    match (&row::leaders(rows)[..], rows.iter().find(|row| row.is_leader)) {
        ([newest, _, ..], _) => {
            format!("{count}. Several servers claim to be the leader; {} has the latest epoch", newest.name)
        }
        (&[leader], _) => format!("{count}; the leader is {}", leader.name),
        // Only its followers say so.
        ([], Some(leader)) if leader.serving().is_none() => format!("{count}; the leader is {}", leader.name),
        ([], _) => count,
    }
}

/// What is wrong with a server, besides what its row says.
fn remarks(row: &Row<'_>, roster: &Roster, servers: usize) -> Vec<String> {
    let name = &row.name;
    let mut remarks = Vec::new();

    if row.role() == Some(Role::Standalone) && servers > 1 {
        remarks.push(format!("{name} is standalone, so it shares no data with the others"));
    } else if row.is_outsider {
        remarks.push(format!("{name} is no member of this ensemble: it was removed, or has not been added"));
    } else if row.presence == Some(Presence::Idle)
        && matches!(row.status, Some(Err(StatusError::NotServing(_))))
        && roster.leader.is_some()
    {
        remarks.push(format!("{name} has not joined the leader; if that lasts, its log says why"));
    }

    let Some(status) = row.serving() else { return remarks };
    if status.role == Role::ReadOnly {
        remarks.push(format!("{name} has no leader, so it only serves reads, which may be old"));
    }
    if status.is_disk_hung {
        remarks.push(format!("The disk of {name} hangs, so writes and new sessions wait; check that disk"));
    }
    if let Some(resource) = status.standing.aside {
        remarks.push(format!("{name} has stepped aside for a lack of {resource}; see its log"));
    } else if let Some(resource) = status.standing.short_of {
        remarks.push(format!("{name} is short of {resource}; see its log"));
    }
    remarks
}

/// Which members are missing, and what one more failure would do. `None` if there is nothing to say.
fn members(roster: &Roster) -> Option<String> {
    if roster.is_standalone || !health::has_any_answer(roster) {
        return None;
    }
    if roster.ensemble.is_none() {
        return without_members(roster);
    }

    let (missing, unknown) = (roster.missing(), roster.unknown());
    let mut parts = Vec::new();
    if !missing.is_empty() {
        parts.push(format!("missing: {}", servers(&missing)));
    }
    if !unknown.is_empty() {
        parts.push(format!("unknown: {}", servers(&unknown)));
        if let Some(count @ 1..) = roster.voters_out_of_sync {
            parts.push(format!("missing: {count} of the voters, says the leader"));
        }
    }
    match roster.margin() {
        Margin::NoQuorum if roster.may_have_unseen_quorum() => {
            parts.push("no quorum is seen from here, but the servers that can't be reached may have one".into());
        }
        Margin::NoQuorum => parts.push("the ensemble has no quorum".into()),
        Margin::NoSpare if missing.is_empty() => parts.push("one failure can stop the ensemble".into()),
        Margin::NoSpare => parts.push("one more failure can stop the ensemble".into()),
        // The servers that serve don't work together.
        Margin::Spare if row::leaders(&row::all(roster)).len() > 1 => {}
        Margin::Spare => parts.push(format!("the ensemble survives {}", survived_failures(roster))),
        Margin::Unknown => {}
    }
    if parts.is_empty() { None } else { Some(parts.join("; ")) }
}

fn survived_failures(roster: &Roster) -> String {
    match (roster.spare_voters(), roster.missing().is_empty()) {
        (Some(count @ 2..), true) => format!("the failure of any {count} servers"),
        (Some(count @ 2..), false) => format!("{count} more failures"),
        (_, true) => "the failure of any one server".into(),
        (_, false) => "one more failure".into(),
    }
}

fn without_members(roster: &Roster) -> Option<String> {
    let remedy = "give a zoo.cfg, or add conf to 4lw.commands.whitelist";
    let is_serving = roster.given.iter().any(|server| server.status.is_ok());
    match roster.voters_out_of_sync {
        Some(count @ 1..) => Some(format!("missing: {count} of the voters, says the leader. To see which, {remedy}")),
        _ if !is_serving || health::looks_whole(&roster.given) => None,
        _ => Some(format!("the other members are not known; to see them, {remedy}")),
    }
}

/// As in "servers 2, 3".
fn servers(ids: &BTreeSet<ServerId>) -> String {
    let list = ids.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    format!("{} {list}", if ids.len() == 1 { "server" } else { "servers" })
}
