//! A server is often started and tried before it is configured. Its directory then has an id, epochs and sessions that
//! would keep it out of an ensemble. The same goes for a member that was started alone by mistake.

use super::{Company, Findings, ReadHistory, Starter};
use crate::id::{Epoch, ServerId, Zxid};
use crate::recovery::manifest::FilesState;

/// What a server does with directories that may have been used with another id, or without its present members.
pub(super) enum Takeover {
    /// It takes them as they are.
    KeepData,
    /// It takes them without their history.
    Clear,
    /// An ensemble may rely on them as those of this other server.
    Forbidden(ServerId),
}

pub(super) fn takeover(findings: &Findings, starter: Starter) -> Takeover {
    let records = &findings.records;
    let other_owner = starter.id.and_then(|id| records.other_owner(id));
    let as_found = other_owner.map_or(Takeover::KeepData, Takeover::Forbidden);

    let end = end_without_znodes(findings);
    // Another program may have stored znodes since the interruption.
    if records.manifest.state == FilesState::Clearing && end.is_some() {
        return Takeover::Clear;
    }
    if records.mismatch().is_some() || records.manifest.state.damage().is_some() {
        return as_found;
    }
    let Ok(epochs) = records.epochs().and_then(|stored| stored.or_of_log(Epoch(0))) else { return as_found };

    let lineage = &records.manifest.lineage;
    let was_alone = lineage.was_always_alone(epochs.accepted);
    let is_newcomer = was_alone && starter.company == Company::OtherVoters;
    if other_owner.is_none() && !is_newcomer {
        return Takeover::KeepData;
    }

    match end {
        // A new member that still waits for its first leader keeps the id of its disk.
        Some(Zxid::ZERO) if epochs.accepted == Epoch(0) && other_owner.is_none() => Takeover::KeepData,
        // Other servers may have other sessions under the same zxids, so none of the history can stay.
        Some(last) if lineage.has_nothing_beyond(last) => Takeover::Clear,
        // No ensemble knows this data under its old id.
        Some(_) | None if was_alone => Takeover::KeepData,
        Some(_) | None => as_found,
    }
}

/// The end of the history, if the files show that no znode was ever written. Damaged files may have had znodes.
fn end_without_znodes(findings: &Findings) -> Option<Zxid> {
    let ReadHistory::Readable(history) = findings.history else { return None };
    let is_behind = findings.records.required().is_some_and(|required| history.last < required.floor());
    (!history.has_znodes && !is_behind).then_some(history.last)
}
