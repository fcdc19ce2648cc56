//! The words beside a client whose watch has fired. A standard watch is then used up, and the client misses what follows.

use super::LOOK_BACK;
use crate::history::outcomes::{OutcomeKind, Write};
use crate::pictures::Scene;
use crate::texts::{Key, messages};
use zebu_core::sim::view::{ClientView, TranscriptEntry};
use zebu_core::stream::message::Transaction;
use zebu_core::wire::client::{EventKind, WatchType, WatcherEvent};

/// Two lines, and the style class of the second.
pub(super) fn words(scene: &Scene<'_>, client: &ClientView) -> Option<(String, String, &'static str)> {
    let Some(TranscriptEntry::WatchEvent(event)) = client.transcript.last() else { return None };
    // Real servers don't report whose watches they have.
    if scene.world.simulation().is_none() || still_watches(scene, client, event) {
        return None;
    }

    let t = scene.texts;
    Some(match missed_change(scene, client, event) {
        Some(write) => {
            let write = messages::brief_transaction(t, &write.transaction);
            (t.t(Key::RequestNoWatch), t.fill(Key::RequestMissed, &[("write", &write)]), "alarm-text")
        }
        None => (messages::brief_watch_event(t, event), t.t(Key::RequestWatchUsedUp), "bold-text"),
    })
}

fn still_watches(scene: &Scene<'_>, client: &ClientView, event: &WatcherEvent) -> bool {
    let has = |path: &str, kind| {
        let watches = client.server.map_or_default(|server| scene.world.watches(server, path));
        watches.iter().any(|watch| Some(watch.session) == client.session && watch.kind == kind)
    };
    let mut with_ancestors = std::iter::successors(Some(&*event.path), |path| parent(path));
    has(&event.path, WatchType::Persistent) || with_ancestors.any(|path| has(path, WatchType::PersistentRecursive))
}

/// The newest write since the notification for which the same watch would have fired.
fn missed_change<'a>(scene: &Scene<'a>, client: &ClientView, event: &WatcherEvent) -> Option<&'a Write> {
    for outcome in scene.outcomes.iter().rev().take(LOOK_BACK) {
        match &outcome.kind {
            OutcomeKind::WatchFired { client: notified, .. } if *notified == client.id => return None,
            OutcomeKind::Committed { write, .. } | OutcomeKind::Survived { write, .. }
                if would_fire(scene, event, write) =>
            {
                return Some(write);
            }
            _ => {}
        }
    }
    None
}

fn would_fire(scene: &Scene<'_>, event: &WatcherEvent, write: &Write) -> bool {
    match event.kind {
        // A transaction doesn't tell a new child from a changed one, but the parent does.
        EventKind::ChildrenChanged => {
            let mut trees = scene.view.servers.iter().filter_map(|server| scene.world.tree(server.id));
            trees.any(|tree| tree.get(&event.path).is_some_and(|node| node.stat().pzxid == write.zxid))
        }
        EventKind::Created | EventKind::Deleted | EventKind::DataChanged => write.transaction.parts().iter().any(
            |part| matches!(part, Transaction::Write { path, .. } | Transaction::Delete(path) if **path == *event.path),
        ),
    }
}

fn parent(path: &str) -> Option<&str> {
    let (parent, name) = path.rsplit_once('/')?;
    (!name.is_empty()).then_some(if parent.is_empty() { "/" } else { parent })
}
