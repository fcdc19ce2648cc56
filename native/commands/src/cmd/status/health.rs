//! Whether the servers are well. Probes rely on the answers about the given servers, so other members never change them.

use super::row::{self, Row};
use crate::client::roster::{GivenServer, Roster};
use crate::client::server_status::{Role, ServerStatus, StatusError};
use zebu_live::health::Answer;

/// Whether the given servers serve clients, with at most one leader. A list of only followers has none. Several
/// standalone servers are no ensemble.
///
/// A shortage doesn't count. Readiness probes use this, and clients need the servers to delete znodes.
pub fn is_healthy(given: &[GivenServer]) -> bool {
    let is_well = |status: &ServerStatus| match status.role {
        _ if status.is_disk_hung => false,
        Role::Leader | Role::Follower | Role::Observer => true,
        Role::Standalone => given.len() == 1,
        Role::ReadOnly => false,
    };
    given.iter().all(|server| server.status.as_ref().is_ok_and(is_well)) && count_with_role(given, Role::Leader) <= 1
}

/// Whether the given servers are a standalone server, or a leader with other servers that all serve clients.
pub fn looks_whole(given: &[GivenServer]) -> bool {
    match given {
        [_] => count_with_role(given, Role::Standalone) == 1,
        _ => is_healthy(given) && count_with_role(given, Role::Leader) == 1,
    }
}

/// Whether the given servers answer, with or without a quorum.
pub fn is_alive(given: &[GivenServer]) -> bool {
    given.iter().all(|server| is_answer(&server.status))
}

/// Whether any server has answered, with or without a quorum.
pub fn has_any_answer(roster: &Roster) -> bool {
    row::all(roster).iter().filter_map(|row| row.status).any(is_answer)
}

/// Whether the given servers are healthy members, and all other members are healthy too.
pub fn do_all_serve(roster: &Roster) -> Answer {
    let rows = row::all(roster);
    if rows.iter().any(|row| row.is_outsider) {
        return Answer::No;
    }

    let has_hung_disk = rows.iter().filter_map(Row::serving).any(|status| status.is_disk_hung);
    if !is_healthy(&roster.given) || has_hung_disk || row::leaders(&rows).len() > 1 || !roster.missing().is_empty() {
        return Answer::No;
    }

    if roster.ensemble.is_some() && roster.unknown().is_empty() {
        return Answer::Yes;
    }
    match roster.voters_out_of_sync {
        Some(1..) => Answer::No,
        // If no server tells the members, the user has to list them.
        Some(0) if roster.ensemble.is_none() => Answer::Yes,
        None if roster.ensemble.is_none() && looks_whole(&roster.given) => Answer::Yes,
        Some(0) | None => Answer::Unknown,
    }
}

pub fn is_answer(status: &Result<ServerStatus, StatusError>) -> bool {
    status.as_ref().err().is_none_or(StatusError::is_answer)
}

fn count_with_role(given: &[GivenServer], role: Role) -> usize {
    given.iter().filter(|server| server.status.as_ref().is_ok_and(|status| status.role == role)).count()
}
