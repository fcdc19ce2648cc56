//! A deployment's load writes all the time. Its steps would hide what a failure does, so the lab doesn't narrate them.

use crate::world::World;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::trace::{TraceEvent, TraceRecord};
use zebu_core::stream::message::MessageKind;

/// Whether a world has a steady load.
pub fn has_load(world: &dyn World) -> bool {
    world.simulation().is_some_and(|world| world.deployment().is_some())
}

/// Whether the event is a usual step of a write.
pub(super) fn is_routine(event: &TraceEvent) -> bool {
    use ProtocolEvent::{Acked, Committed, Proposed, SessionClosed, SessionOpened};

    match event {
        TraceEvent::Note { what, .. } => {
            matches!(
                what,
                Proposed { .. } | Acked { .. } | Committed { .. } | SessionOpened { .. } | SessionClosed { .. }
            )
        }
        _ => matches!(event, TraceEvent::Synced { .. } | TraceEvent::Compacted { .. }),
    }
}

/// Whether every write sends messages of this kind.
pub fn is_routine_message(kind: MessageKind) -> bool {
    use MessageKind::{Ack, Commit, Inform, Proposal, Request, Revalidate};
    matches!(kind, Request | Proposal | Ack | Commit | Inform | Revalidate)
}

/// The records that playback may wait for.
pub(super) fn without_routine(mut records: Vec<TraceRecord>, world: &dyn World) -> Vec<TraceRecord> {
    if has_load(world) {
        records.retain(|record| !is_routine(&record.event));
    }
    records
}
