//! The answer for people.

use super::servers::EnsembleServers;
use super::wording;
use crate::help::wrap_at;
use std::collections::BTreeSet;
use zebu_live::host_table::{Count, FoundSession, HostRow, HostTable, LastRefusal, Part, Trouble};
use zebu_live::hosts::SessionState;
use zebu_live::subtrees::{Size, Subtrees};
use zebu_live::unknown::Known;
use zebu_server::support::printable::printable;

/// The width of a terminal that the text fits into. Only a path can be longer.
const WIDTH: usize = 120;

const HOST_HEADER: [&str; 10] =
    ["HOST", "CONNS", "LIMIT", "SESSIONS", "TIMEOUT", "WATCHES", "EPHEMERALS", "REQ/S", "OPENED", "EXPIRED"];

/// The paragraphs about hosts, refusals, subtrees and gaps. Without `is_told`, no server has answered.
pub fn hosts(table: &HostTable, is_told: bool, subtrees: &Known<Subtrees>, servers: &EnsembleServers) -> String {
    let hosts = if !table.rows.is_empty() {
        host_lines(table)
    } else if is_told {
        vec!["The servers that have answered have no clients.".into()]
    } else {
        Vec::new()
    };

    let mut unknown = gap_lines(table, servers);
    if table.is_counting {
        unknown.push("Unknown: the requests at a server that is too slow to be asked twice.".into());
    }
    let subtrees = match subtrees {
        Ok(subtrees) => subtree_lines(subtrees),
        Err(why) => {
            unknown.push(sentence(&format!("Unknown: the size of the tree: {}.", wording::unknown(why))));
            Vec::new()
        }
    };
    paragraphs([hosts, trouble_lines(table, servers), largest_session_lines(table), subtrees, unknown])
}

fn host_lines(table: &HostTable) -> Vec<String> {
    let mut cells = vec![HOST_HEADER.map(String::from)];
    cells.extend(table.rows.iter().map(|row| host_cells(name(row), row)));

    let hosts = table.rows.len() + table.more;
    if hosts > 1 {
        cells.push(host_cells(format!("all {hosts} hosts"), &table.total));
    }

    let mut lines = aligned(&cells, 0);
    if table.more > 0 {
        lines.push(format!("{} more hosts are not listed; add --all to see them.", table.more));
    }
    lines
}

fn host_cells(name: String, row: &HostRow) -> [String; 10] {
    [
        name,
        row.connections.to_string(),
        row.fullest.map_or_else(|| "-".into(), |fullest| format!("{}/{}", fullest.connections, fullest.limit)),
        row.sessions.to_string(),
        row.timeouts_ms.map_or_else(|| "-".into(), wording::timeouts),
        row.watches.to_string(),
        row.ephemerals.to_string(),
        row.requests.to_string(),
        row.opened.to_string(),
        row.expired.to_string(),
    ]
}

fn name(row: &HostRow) -> String {
    if row.address.is_empty() { "(host unknown)".into() } else { printable(&row.address).into() }
}

/// Each remedy is given once.
fn trouble_lines(table: &HostTable, servers: &EnsembleServers) -> Vec<String> {
    let mut lines = Vec::new();
    let mut explained = BTreeSet::new();
    for row in &table.rows {
        if let (Some(Trouble::AtLimit | Trouble::NearLimit), Some(fullest)) = (row.trouble, row.fullest) {
            let (host, server) = (name(row), servers.name(fullest.server));
            let (used, limit) = (fullest.connections, fullest.limit);
            lines.push(sentence(&format!("{host} has {used} of the {limit} connections that {server} allows it.")));
        }

        let Some(refusal) = &row.refusal else { continue };
        lines.push(refusal_line(row, refusal, servers));
        if explained.insert(refusal.reason) {
            lines.push(wrap_at(WIDTH, "  ", 2, &format!("{}.", printable(&refusal.remedy))));
        }
    }
    lines
}

fn refusal_line(row: &HostRow, refusal: &LastRefusal, servers: &EnsembleServers) -> String {
    let times = if refusal.count == 1 { "once,".into() } else { format!("{} times, last", refusal.count) };
    let (age, server) = (wording::age(refusal.age_ms), servers.name(refusal.server));
    let reason = wording::reason(refusal.reason);
    sentence(&format!("{} was refused or dropped {times} {age} ago by {server}: {reason}.", name(row)))
}

/// The way from a host that stands out to its process.
fn largest_session_lines(table: &HostTable) -> Vec<String> {
    let mut lines = Vec::new();
    for row in &table.rows {
        let [_, sessions, watches, ephemerals, ..] = table.outstanding(row);
        if (sessions || watches || ephemerals)
            && let Some(id) = row.largest_sessions.first()
        {
            lines.push(format!("For the largest session of {}, add --session {id}.", name(row)));
        }
    }
    lines
}

fn subtree_lines(subtrees: &Subtrees) -> Vec<String> {
    let row = |size: Size, path: &str| {
        let figure = |known: u64| Count { known, is_partial: !subtrees.is_complete }.to_string();
        [figure(size.znodes), figure(size.new_znodes), figure(size.bytes), printable(path).into()]
    };
    let mut cells = vec![["ZNODES", "NEW IN 10 MIN", "BYTES", "SUBTREE"].map(String::from)];
    cells.extend(subtrees.named().into_iter().map(|subtree| row(subtree.size, &subtree.path)));
    cells.push(row(subtrees.total, "total"));

    let mut lines = aligned(&cells, 3);
    if !subtrees.is_complete {
        lines.push("There are too many znodes to read them all. For exact sizes, use `zebu cli largest`.".into());
    }
    if subtrees.protected_znodes > 0 {
        lines.push(sentence(&format!(
            "You may not read {} or more znodes. They count for a parent, if at all; log in as a superuser to see them.",
            subtrees.protected_znodes
        )));
    }
    lines
}

/// The paragraphs about the sought session and the gaps.
pub fn session(table: &HostTable, servers: &EnsembleServers) -> String {
    let about = match &table.session {
        Some(session) => session_lines(session, servers),
        None if table.gaps.iter().any(|gap| gap.part == Part::Clients) => {
            vec!["The session was not found, but it may exist at a server that has not told its clients.".into()]
        }
        None => vec!["No server knows this session. It may have ended some time ago.".into()],
    };
    paragraphs([about, gap_lines(table, servers)])
}

fn session_lines(session: &FoundSession, servers: &EnsembleServers) -> Vec<String> {
    let state = match session.state {
        SessionState::Alive if session.is_connected => "connected",
        SessionState::Alive => "alive, but not connected to a server that has answered",
        SessionState::Closed => "closed by its client",
        SessionState::Expired => "expired",
        SessionState::Ended => "ended",
    };
    let state = session.ended_ms.map_or_else(|| state.into(), |ms| format!("{state} {} ago", wording::age(ms)));
    let client = session.connection.as_ref().map(|(address, server)| {
        let when = if session.is_connected { "at" } else { "last seen at" };
        format!("{}, {when} {}", printable(address), servers.name(*server))
    });

    let mut facts = vec![
        ("Session", Some(format!("{} ({})", session.id, session.id.0))),
        ("State", Some(state)),
        ("Client", client),
        ("Timeout", session.timeout_ms.map(|ms| wording::timeouts((ms, ms)))),
        ("Opened", session.age_ms.map(|ms| format!("{} ago", wording::age(ms)))),
    ];
    // No server remembers what an ended session had.
    if session.state == SessionState::Alive {
        facts.push(("Watches", Some(session.watches.to_string())));
        facts.push(("Ephemerals", Some(session.ephemerals.to_string())));
    }

    let fact = |(name, value): (&str, Option<String>)| format!("{name:12}{}", value.as_deref().unwrap_or("?"));
    let mut lines: Vec<String> = facts.into_iter().map(fact).collect();
    lines.extend(session.ephemeral_paths.iter().map(|path| format!("{:12}{}", "", printable(path))));

    let unlisted = session.unlisted_ephemerals();
    if unlisted > 0 {
        lines.push(format!(
            "{:12}{unlisted} not listed: only Zebu names them, at most 200, and only if your login permits it.",
            ""
        ));
    }
    lines
}

fn gap_lines(table: &HostTable, servers: &EnsembleServers) -> Vec<String> {
    let mut lines = Vec::new();
    for (gap, ids) in table.gaps_by_reason() {
        let names: Vec<String> = ids.into_iter().map(|id| servers.name(id)).collect();
        let (part, why) = (wording::part(gap.part), wording::gap(gap));
        lines.push(sentence(&format!("Unknown: {part} at {}: {why}.", names.join(", "))));
    }
    lines
}

fn sentence(text: &str) -> String {
    wrap_at(WIDTH, "", 2, text)
}

/// The column `name` is aligned to the left, and the figures to the right.
fn aligned<const N: usize>(cells: &[[String; N]], name: usize) -> Vec<String> {
    let width = |column: usize| cells.iter().map(|line| line[column].chars().count()).max().unwrap_or_default();
    let widths: [usize; N] = std::array::from_fn(width);

    let line = |line: &[String; N]| {
        let padded = line.iter().zip(widths).enumerate().map(|(column, (cell, width))| {
            if column == name { format!("{cell:width$}") } else { format!("{cell:>width$}") }
        });
        padded.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    };
    cells.iter().map(line).collect()
}

fn paragraphs<const N: usize>(all: [Vec<String>; N]) -> String {
    all.iter().filter(|lines| !lines.is_empty()).map(|lines| lines.join("\n")).collect::<Vec<_>>().join("\n\n")
}
