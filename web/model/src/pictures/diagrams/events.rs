//! Reads what has happened from the events of a run, newest first.

use crate::history::event_index::Entry;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::trace::step::ProtocolStep;

/// A picture looks no further back, so that a long run draws as fast as a short one.
pub const MAX_EVENTS: usize = 20_000;

/// ZooKeeper's events, each with its server.
pub fn notes(events: &[Entry]) -> impl Iterator<Item = (ServerId, &ProtocolEvent)> {
    events.iter().rev().take(MAX_EVENTS).filter_map(|entry| match &*entry.what {
        TraceEvent::Note { server, what } => Some((*server, what)),
        _ => None,
    })
}

/// The steps of a compared protocol, each with its server.
pub fn steps(events: &[Entry]) -> impl Iterator<Item = (ServerId, &ProtocolStep)> {
    events.iter().rev().take(MAX_EVENTS).filter_map(|entry| match &*entry.what {
        TraceEvent::ProtocolStep { server, what } => Some((*server, what)),
        _ => None,
    })
}
