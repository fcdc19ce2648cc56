//! What an outcome says is true when it is said, and stays true to the end of the run.

use super::reading::has;
use super::run::Run;
use crate::history::outcomes::{Outcome, OutcomeKind, Write};
use zebu_core::sim::view::{ServerView, TranscriptEntry};
use zebu_core::stream::message::{ClientRequest, Transaction};

/// The untrue outcomes of a run that has come to rest, and the writes that it has left without an end.
pub(super) fn faults(run: &Run) -> Vec<String> {
    let mut faults = Vec::new();
    if !run.reader.view.servers.iter().all(|server| server.serving) {
        faults.push("the run has not come to rest".into());
    }

    for outcome in run.outcomes() {
        if let Err(why) = check(run, outcome) {
            faults.push(format!("{why}: {outcome:?}"));
        }
    }
    for zxid in run.reader.logged.keys() {
        let kinds = run.outcomes().iter().map(|outcome| &outcome.kind);
        let story: Vec<&OutcomeKind> = kinds.filter(|kind| kind.write().is_some_and(|it| it.zxid == *zxid)).collect();
        if !is_whole(&story) {
            faults.push(format!("{zxid} has no single end: {story:?}"));
        }
    }
    faults
}

/// Whether these can be all outcomes of one write.
fn is_whole(story: &[&OutcomeKind]) -> bool {
    match story {
        [OutcomeKind::Waits { .. }, OutcomeKind::Waits { .. }, ..] => false,
        [OutcomeKind::Waits { .. }, rest @ ..] => is_whole(rest),
        [OutcomeKind::Committed { .. } | OutcomeKind::Discarded { .. } | OutcomeKind::Survived { .. }] => true,
        _ => false,
    }
}

fn require(holds: bool, otherwise: &'static str) -> Result<(), &'static str> {
    if holds { Ok(()) } else { Err(otherwise) }
}

fn check(run: &Run, outcome: &Outcome) -> Result<(), &'static str> {
    if let Some(write) = outcome.kind.write() {
        check_author(run, write)?;
    }

    let quorum = run.reader.view.servers[0].quorum;
    let mut later = later_histories(run, outcome.moment);
    match &outcome.kind {
        OutcomeKind::Committed { write, acks, .. } => {
            let holders = &run.reader.logged[&write.zxid];
            require(acks.len() == quorum, "these ACKs have not made the quorum")?;
            require(acks.iter().all(|id| holders.contains(id)), "a server has acknowledged what it never had")?;
            require(later.all(|server| keeps(server, write)), "a later history lacks it")
        }
        OutcomeKind::Survived { write, .. } => {
            require(!is_confirmed(run, write), "its client knows it")?;
            require(later.all(|server| keeps(server, write)), "a later history lacks it")
        }
        OutcomeKind::Discarded { write, leader, holders, is_lost } => {
            require(!is_lost && !is_confirmed(run, write), "it was committed")?;
            require(!holders.contains(leader), "the leader has it")?;
            require(!later.any(|server| has(server, write.zxid)), "a later history has it")
        }
        OutcomeKind::NotCarriedOut { request, .. } => require(!is_proposed(run, request), "a leader has proposed it"),
        OutcomeKind::Elected { leader, by, .. } => {
            require(by.len() >= quorum && by.contains(leader), "they are no quorum")
        }
        OutcomeKind::SessionExpired { session, .. } => {
            let mut znodes = run.reader.view.servers.iter().flat_map(|server| &server.tree);
            require(znodes.all(|znode| znode.owner != Some(*session)), "its ephemerals are still there")
        }
        // These speak only of their moment, and the reader has compared all that they say.
        OutcomeKind::Waits { .. }
        | OutcomeKind::Answered { .. }
        | OutcomeKind::GaveUp { .. }
        | OutcomeKind::NoMajority { .. }
        | OutcomeKind::CaughtUp { .. }
        | OutcomeKind::WatchFired { .. } => Ok(()),
    }
}

/// The leaders that were established from a moment on, and all servers at the end.
fn later_histories(run: &Run, moment: u64) -> impl Iterator<Item = &ServerView> {
    let leaders = run.reader.leaders.iter().filter(move |(since, _)| *since >= moment);
    leaders.map(|(_, leader)| leader).chain(&run.reader.view.servers)
}

/// Whether a server has the write in its log, or in the snapshot before it.
fn keeps(server: &ServerView, write: &Write) -> bool {
    match server.log.iter().find(|cell| cell.zxid == write.zxid) {
        Some(cell) => *cell.transaction == *write.transaction,
        None => write.zxid <= server.snapshot,
    }
}

fn value(write: &Write) -> Option<&String> {
    if let Transaction::Write { value, .. } = &*write.transaction { value.as_ref() } else { None }
}

fn check_author(run: &Run, write: &Write) -> Result<(), &'static str> {
    match value(write).and_then(|value| run.person.authors.get(value)) {
        Some(author) => require(write.client == Some(*author), "another client has written it"),
        // The writes of a lock have no value.
        None => require(write.client.is_some(), "it has no client"),
    }
}

/// The values of a run are unique.
fn is_proposed(run: &Run, request: &ClientRequest) -> bool {
    let values = run.outcomes().iter().filter_map(|outcome| value(outcome.kind.write()?));
    let mut unique = values.filter(|value| run.person.authors.contains_key(*value));
    unique.any(|value| request.line.split(' ').next_back() == Some(value))
}

/// Whether a client has been told that the write has succeeded.
fn is_confirmed(run: &Run, write: &Write) -> bool {
    let Some(value) = value(write).filter(|value| run.person.authors.contains_key(*value)) else { return false };
    let entries = run.reader.view.clients.iter().flat_map(|client| &client.transcript);
    entries.filter_map(TranscriptEntry::confirmed).any(|request| request.line.ends_with(value))
}
