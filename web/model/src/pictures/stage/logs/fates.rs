//! What has become of writes: which have left a log, which wait, and which have survived their leader.

use crate::history::outcomes::{Outcome, OutcomeKind, Write};
use crate::pictures::Scene;
use crate::pictures::diagrams::events;
use crate::pictures::log_entries::{self, find};
use crate::pictures::stage::StageCanvas;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::trace::step::StepValue;
use zebu_core::sim::view::{LogCell, ServerView};
use zebu_core::stream::message::Transaction;

/// A picture looks no further back, so that a long run draws as fast as a short one.
const MAX_OUTCOMES: usize = 500;

/// An entry that has just left a log.
pub struct Removal<'a> {
    pub zxid: Zxid,
    pub transaction: &'a Transaction,
    /// Otherwise a leader has made the server drop it.
    pub is_by_crash: bool,
}

impl<'a> StageCanvas<'a> {
    /// A write that a leader has just made this server drop.
    pub(in crate::pictures::stage) fn dropped(&self, server: &ServerView) -> Option<Removal<'a>> {
        let removals = removals(self.scene, server);
        removals.into_iter().rfind(|removal| !removal.is_by_crash && !removal.transaction.is_session())
    }
}

pub fn removals<'a>(scene: &Scene<'a>, server: &ServerView) -> Vec<Removal<'a>> {
    if log_entries::is_raft(scene) {
        let removed = removed_by_raft(scene, server.id).iter();
        return removed.map(|(zxid, transaction)| Removal { zxid: *zxid, transaction, is_by_crash: false }).collect();
    }
    // The other teaching models have no outcomes of writes, but they keep their whole logs in memory.
    if server.protocol.is_some() {
        return vanished(scene, server, false).collect();
    }

    let mut removals = discarded(scene, server);
    let crashed = lost_in_crash(scene, server, &removals);
    removals.extend(crashed);
    removals
}

/// The entries that a server of Raft has just removed.
pub fn removed_by_raft<'a>(scene: &Scene<'a>, server: ServerId) -> &'a [(Zxid, Transaction)] {
    let removed = events::steps(scene.recent).find_map(|(at, step)| match &step.value {
        StepValue::Removed(entries) if at == server => Some(entries.as_slice()),
        _ => None,
    });
    removed.unwrap_or_default()
}

/// The outcome is recorded when the first server drops a write. Suppose that another one was stopped then: it drops the
/// write much later, when it joins the leader.
fn discarded<'a>(scene: &Scene<'a>, server: &ServerView) -> Vec<Removal<'a>> {
    let former_end = end_before_recent_repair(scene, server.id);
    let outcomes = if former_end.is_some() { scene.outcomes } else { scene.recent_outcomes };
    let first_recent = scene.recent_outcomes.first().map(|outcome| outcome.moment);

    let mut removals = Vec::new();
    for outcome in newest(outcomes) {
        let OutcomeKind::Discarded { write, holders, .. } = &outcome.kind else { continue };
        let has_left = holders.contains(&server.id) && find(server, write.zxid).is_none();
        let is_recent = first_recent.is_some_and(|first| outcome.moment >= first);
        let had_it = former_end.is_some_and(|end| end.epoch() == write.zxid.epoch() && end >= write.zxid);
        if has_left && (is_recent || had_it) {
            removals.push(Removal { zxid: write.zxid, transaction: &write.transaction, is_by_crash: false });
        }
    }
    removals
}

/// Where the log of a server ended before a leader has just repaired it.
fn end_before_recent_repair(scene: &Scene<'_>, server: ServerId) -> Option<Zxid> {
    if !is_repaired(scene, server) {
        return None;
    }

    // A later plan may still be on its way to the server.
    let mut notes = events::notes(scene.events).skip_while(|(at, note)| *at != server || !is_repair(note));
    notes.find_map(|(_, note)| match note {
        ProtocolEvent::SyncPlanned { learner, learner_last, .. }
        | ProtocolEvent::SyncsFromDisk { learner, learner_last, .. }
            if *learner == server =>
        {
            Some(*learner_last)
        }
        _ => None,
    })
}

fn is_repaired(scene: &Scene<'_>, server: ServerId) -> bool {
    events::notes(scene.recent).any(|(at, note)| at == server && is_repair(note))
}

fn is_repair(note: &ProtocolEvent) -> bool {
    matches!(note, ProtocolEvent::Syncing { .. } | ProtocolEvent::Truncated { .. })
}

/// The end of a log that has become shorter without a leader. Other servers may still have these entries.
fn lost_in_crash<'a>(scene: &Scene<'a>, server: &ServerView, discarded: &[Removal<'_>]) -> Vec<Removal<'a>> {
    let has_shrunk = log_entries::earlier(scene, server.id).is_some_and(|before| before.logged > server.logged);
    // The logs of busy real servers are reported with gaps.
    if !has_shrunk || scene.mirror.is_some() || is_repaired(scene, server.id) {
        return Vec::new();
    }

    let is_lost = |zxid: Zxid| zxid > server.logged && discarded.iter().all(|removal| removal.zxid != zxid);
    vanished(scene, server, true).filter(|removal| is_lost(removal.zxid)).collect()
}

/// The entries that a server had in memory before the recent events, and lacks.
fn vanished<'a>(scene: &Scene<'a>, server: &ServerView, is_by_crash: bool) -> impl Iterator<Item = Removal<'a>> {
    let before = log_entries::earlier(scene, server.id).map_or(&[][..], |before| &before.log);
    let gone = before.iter().filter(|cell| server.log.iter().rev().all(|own| own.zxid != cell.zxid));
    gone.map(move |cell| Removal { zxid: cell.zxid, transaction: &cell.transaction, is_by_crash })
}

/// The oldest entry of this server that waits for a majority, as long as too few servers have it.
pub fn waiting<'a>(scene: &Scene<'_>, server: &'a ServerView) -> Option<&'a LogCell> {
    let mut decided = Vec::new();
    let mut oldest = None;
    for outcome in newest(scene.outcomes) {
        let Some(write) = outcome.kind.write() else { continue };
        if !matches!(outcome.kind, OutcomeKind::Waits { .. }) {
            decided.push(write.zxid);
        } else if !decided.contains(&write.zxid) && lacks_quorum(scene, write.zxid, server.quorum) {
            oldest = find(server, write.zxid).or(oldest);
        }
    }
    oldest
}

/// Whether nothing has become of any write since one began to wait.
pub fn is_waiting_the_news(scene: &Scene<'_>) -> bool {
    let last = newest(scene.outcomes).find(|outcome| outcome.kind.write().is_some());
    last.is_some_and(|outcome| matches!(outcome.kind, OutcomeKind::Waits { .. }))
}

fn lacks_quorum(scene: &Scene<'_>, zxid: Zxid, quorum: usize) -> bool {
    let copies = || scene.view.servers.iter().filter_map(|server| Some((server.id, find(server, zxid)?)));
    let holders: Vec<ServerId> = copies().map(|(id, _)| id).collect();
    copies().all(|(_, cell)| !cell.committed) && !scene.quorum_rule().is_met(&holders, quorum)
}

/// The writes that have just survived their leader, oldest first.
pub fn survivors<'a>(scene: &Scene<'a>) -> Vec<&'a Write> {
    let mut survivors = Vec::new();
    let mut last_election = None;
    for outcome in newest(scene.recent_outcomes) {
        if let OutcomeKind::Survived { write, .. } = &outcome.kind
            && *last_election.get_or_insert(outcome.moment) == outcome.moment
        {
            survivors.insert(0, write);
        }
    }
    survivors
}

fn newest(outcomes: &[Outcome]) -> impl Iterator<Item = &Outcome> {
    outcomes.iter().rev().take(MAX_OUTCOMES)
}
