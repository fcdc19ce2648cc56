//! How a server's log was just brought up to date.

use super::fates;
use crate::pictures::diagrams::events;
use crate::pictures::{Scene, log_entries};
use crate::texts::Key;
use std::ops::RangeInclusive;
use zebu_core::id::Zxid;
use zebu_core::protocol_event::{ProtocolEvent, SyncKind};
use zebu_core::sim::trace::step::StepValue;
use zebu_core::sim::view::protocol::StepKind;
use zebu_core::sim::view::{DisplayState, ServerView};

/// Entries of a log that belong together, and the words for them.
pub struct Span {
    pub title: String,
    pub detail: String,
    pub entries: RangeInclusive<Zxid>,
    /// Otherwise it only explains the repairs of other logs.
    pub is_repair: bool,
}

pub fn span(scene: &Scene<'_>, server: &ServerView) -> Option<Span> {
    match (server.state, &server.protocol) {
        (DisplayState::Down, _) => None,
        (DisplayState::Leading, None) => memory(scene, server),
        (_, None) => synchronisation(scene, server),
        (_, Some(_)) if log_entries::is_raft(scene) => replacement(scene, server),
        (_, Some(_)) => copied_history(scene, server),
    }
}

fn repair(title: String, detail: String, after: Zxid, last: Zxid) -> Span {
    Span { title, detail, entries: Zxid(after.0.saturating_add(1))..=last, is_repair: true }
}

/// What a leader can still send as a DIFF, if that isn't everything.
fn memory(scene: &Scene<'_>, leader: &ServerView) -> Option<Span> {
    let first = leader.log.first().filter(|first| first.zxid.counter() > 1 && scene.mirror.is_none())?;
    Some(Span {
        title: scene.texts.t(Key::LogsMemory),
        detail: scene.texts.fill(Key::LogsMemorySize, &[("n", &leader.log.len())]),
        entries: first.zxid..=leader.logged,
        is_repair: false,
    })
}

fn synchronisation(scene: &Scene<'_>, server: &ServerView) -> Option<Span> {
    let texts = scene.texts;
    let own = || events::notes(scene.recent).filter(|(at, _)| *at == server.id).map(|(_, note)| note);
    let (kind, target) = own().find_map(|note| match note {
        ProtocolEvent::Syncing { kind, zxid } => Some((*kind, *zxid)),
        _ => None,
    })?;
    let plan = events::notes(scene.events).find_map(|(_, note)| match note {
        ProtocolEvent::SyncPlanned { learner, learner_last, committed, .. } if *learner == server.id => {
            Some((*learner_last, *committed))
        }
        ProtocolEvent::SyncsFromDisk { learner, learner_last, .. } if *learner == server.id => {
            Some((*learner_last, target))
        }
        _ => None,
    });
    let (had, sent) = plan.unwrap_or((target, target));

    match kind {
        SyncKind::Diff if had >= sent => None,
        SyncKind::Diff => Some(repair("DIFF".into(), texts.t(Key::LogsDiff), had, sent)),
        SyncKind::Trunc => {
            Some(repair("TRUNC".into(), texts.fill(Key::LogsTrunc, &[("zxid", &target)]), target, had.max(sent)))
        }
        SyncKind::Snap => Some(repair("SNAP".into(), texts.t(Key::LogsSnap), Zxid::ZERO, target)),
    }
}

fn replacement(scene: &Scene<'_>, server: &ServerView) -> Option<Span> {
    let index = fates::removed_by_raft(scene, server.id).first()?.0.counter();
    let first = server.log.iter().find(|cell| cell.zxid.counter() == index)?;
    Some(Span {
        title: scene.texts.t(Key::LogsReplaced),
        detail: scene.texts.fill(Key::LogsReplacedFrom, &[("n", &index)]),
        entries: first.zxid..=server.logged,
        is_repair: true,
    })
}

/// In the paper's Zab, whole histories are sent, also to the leader.
fn copied_history(scene: &Scene<'_>, server: &ServerView) -> Option<Span> {
    let (_, step) = events::steps(scene.recent).find(|(at, step)| {
        *at == server.id && matches!(step.kind, StepKind::TakesHistory | StepKind::AcceptsHistory)
    })?;
    let last = match step.value {
        StepValue::Last(last) if last > Zxid::ZERO => last,
        _ => return None,
    };
    let detail = scene.texts.fill(Key::LogsCopiedFrom, &[("id", step.by.first()?)]);
    Some(repair(scene.texts.t(Key::LogsCopied), detail, Zxid::ZERO, last))
}
