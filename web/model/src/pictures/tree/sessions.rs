//! How long a session still lasts, and how it has ended.

use super::replicas::Replica;
use super::{TreeFacts, activity};
use crate::pictures::Scene;
use crate::texts::Key;
use zebu_core::id::SessionId;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::trace::{SessionChange, TraceEvent};
use zebu_core::sim::view::ClientView;

/// Heartbeats that reach the leader keep more than this share of a session's timeout.
const RENEWED: f64 = 1.0 / 3.0;

/// What is left of a session that nobody renews.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(in crate::pictures) struct SessionCountdown {
    pub seconds: f64,
    /// Of the timeout.
    pub share: f64,
}

/// `None` while heartbeats renew the session, or while there is no leader to count its time.
pub(super) fn countdown(
    scene: &Scene<'_>,
    newest: &Replica<'_>,
    client: &ClientView,
    session: SessionId,
) -> Option<SessionCountdown> {
    let known = newest.server.sessions.iter().find(|known| known.id == session)?;
    let Some(expires) = known.expires else {
        // A simulated leader has stopped counting only if it is about to end the session. Real ones report no time.
        let leads = scene.world.leader() == Some(newest.server.id) && newest.server.serving;
        return (leads && scene.mirror.is_none()).then_some(SessionCountdown { seconds: 0.0, share: 0.0 });
    };

    let seconds = expires.since(scene.view.at).as_secs_f64();
    let share = (seconds * 1000.0 / f64::from(known.timeout_ms.max(1))).min(1.0);

    let is_silent = client.ended || client.paused || client.cut || !client.connected;
    // Suppose that the client's server has lost the leader. Then its heartbeats don't get there.
    if is_silent || share < RENEWED {
        return Some(SessionCountdown { seconds, share });
    }
    None
}

/// The countdown of a client's session, if its end will delete a znode.
pub(in crate::pictures) fn countdown_of_owner(scene: &Scene<'_>, client: &ClientView) -> Option<SessionCountdown> {
    let session = client.session?;
    let newest = Replica::newest(scene)?;
    newest.tree.ephemerals_of(session).next()?;
    countdown(scene, &newest, client, session)
}

/// The text for how a session has ended. `None` while it lasts.
pub(super) fn ending(facts: &TreeFacts<'_>, id: SessionId) -> Option<Key> {
    if !facts.newest.is_whole || facts.newest.tree.sessions().contains_key(&id) {
        return None;
    }

    let reason = activity::past(&facts.scene).find_map(|entry| match &*entry.what {
        TraceEvent::Note { what: ProtocolEvent::SessionExpired { session }, .. } if *session == id => {
            Some(Key::ZnodesSessionExpired)
        }
        TraceEvent::Session { session, what: SessionChange::Closed, .. } if *session == id => {
            Some(Key::ZnodesSessionClosed)
        }
        _ => None,
    });
    Some(reason.unwrap_or(Key::ZnodesSessionEnded))
}
