//! The events that a figure's sentences speak of. The facts say how things are, and these say why, and in which order.

use zebu_core::id::ServerId;
use zebu_core::protocol_event::{ProtocolEvent, SyncKind, VoteCriterion};
use zebu_core::recipe;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::trace::TraceEvent;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Happening {
    /// A server has given up its own candidacy for a better one.
    Yielded {
        server: ServerId,
        to: ServerId,
        by: VoteCriterion,
    },
    Established,
    Synchronised {
        server: ServerId,
        by: SyncKind,
    },
    Locked(ClientId),
    Unlocked(ClientId),
}

impl Happening {
    pub fn of(event: &TraceEvent) -> Option<Happening> {
        match event {
            TraceEvent::Note { server, what } => Happening::at_server(*server, what),
            TraceEvent::Recipe { client, what: recipe::Event::Acquired { .. }, .. } => Some(Happening::Locked(*client)),
            TraceEvent::Command { command: Command::ControlRecipe { client, .. } } => {
                Some(Happening::Unlocked(*client))
            }
            _ => None,
        }
    }

    fn at_server(server: ServerId, event: &ProtocolEvent) -> Option<Happening> {
        match *event {
            ProtocolEvent::VoteAdopted { vote, over, by, .. } if over.leader == server => {
                Some(Happening::Yielded { server, to: vote.leader, by })
            }
            ProtocolEvent::Established { .. } => Some(Happening::Established),
            ProtocolEvent::Syncing { kind, .. } => Some(Happening::Synchronised { server, by: kind }),
            _ => None,
        }
    }
}
