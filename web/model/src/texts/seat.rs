//! Captions without any term, for the lessons in which servers sell a seat.

use crate::texts::{Caption, Key, Texts};
use zebu_core::error::ZkError;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::trace::{SessionChange, TraceEvent};
use zebu_core::stream::message::{ClientRequest, Operation};

/// The znode that stands for the seat.
pub const SEAT: &str = "/seat";

/// Whether a request is this operation on the seat.
pub fn is_about_seat(request: &ClientRequest, operation: Operation) -> bool {
    request.is(operation) && request.path() == Some(SEAT)
}

/// Whether an event may get a caption. The sale of a seat leaves most of them out.
pub fn is_told(texts: &Texts, event: &TraceEvent) -> bool {
    !texts.is_about_seat || caption(texts, event).is_some()
}

/// `None` for an event that only the terms of the protocol can explain.
pub(super) fn caption(texts: &Texts, event: &TraceEvent) -> Option<Caption> {
    let of_server = |key, id: &ServerId| texts.fill(key, &[("id", id)]);
    let of_customer = |key, id: &ClientId| texts.fill(key, &[("id", id)]);

    let text = match event {
        TraceEvent::Command { command } => texts.t(command_key(command)?),
        TraceEvent::Stopped { server, .. } | TraceEvent::Halted { server, .. } => {
            of_server(Key::SeatEventStops, server)
        }
        TraceEvent::Started { server } => of_server(Key::SeatEventStarts, server),
        TraceEvent::Paused { server } => of_server(Key::SeatEventPauses, server),
        TraceEvent::Resumed { server } => of_server(Key::SeatEventGoesOn, server),
        TraceEvent::Note { server, what } => of_server(protocol_key(what)?, server),
        TraceEvent::Violation { .. } => texts.t(Key::SeatEventApart),

        TraceEvent::Asked { client, request, .. } if is_about_seat(request, Operation::Set) => {
            of_customer(Key::SeatEventBuys, client)
        }
        TraceEvent::Asked { client, .. } => of_customer(Key::SeatEventAsks, client),
        TraceEvent::Answered { client, request, error, .. } => of_customer(answer_key(request, *error), client),
        TraceEvent::Session { client, what: SessionChange::Opened, .. } => of_customer(Key::SeatEventArrives, client),
        TraceEvent::Session { client, what: SessionChange::Disconnected, .. } => {
            of_customer(Key::SeatEventSearches, client)
        }
        _ => return None,
    };
    Some(Caption { text, why: String::new() })
}

fn command_key(command: &Command) -> Option<Key> {
    match command {
        Command::Cut { .. } | Command::Partition { .. } => Some(Key::SeatEventCut),
        Command::Heal { .. } | Command::HealAll => Some(Key::SeatEventRepaired),
        _ => None,
    }
}

fn protocol_key(event: &ProtocolEvent) -> Option<Key> {
    match event {
        ProtocolEvent::Acked { have, need, .. } if have == need && *need > 1 => Some(Key::SeatEventNoted),
        ProtocolEvent::Established { by, .. } if by.len() == 1 => Some(Key::SeatEventAlone),
        ProtocolEvent::Established { .. } => Some(Key::SeatEventTogether),
        ProtocolEvent::StoodDown { .. } => Some(Key::SeatEventCloses),
        _ => None,
    }
}

fn answer_key(request: &ClientRequest, error: Option<ZkError>) -> Key {
    match error {
        None if is_about_seat(request, Operation::Set) => Key::SeatEventTicket,
        None => Key::SeatEventAnswer,
        Some(_) => Key::SeatEventRefused,
    }
}
