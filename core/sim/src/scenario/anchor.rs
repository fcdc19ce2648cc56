//! Describes a moment of a saved run, so that it is found again after the protocol has changed.
//!
//! A saved run counts events. With one more message in an election, all later counts mean other moments. So it also has
//! the simulated time of each such moment, and the last notable event before it.

use crate::sim::command::Command;
use crate::sim::fault::Fault;
use crate::sim::trace::TraceEvent;
use crate::sim::view::{Flight, Place};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use zebu_protocol::protocol_event::ProtocolEvent;
use zebu_protocol::time::Instant;
use zebu_stream::message::Message;

/// A moment of a run, by its time and by what had just happened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Anchor {
    pub(super) at_us: u64,
    /// The [`signature`] of the last notable event. Empty if there was none since the last command.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) after: String,
    /// The time since that event.
    #[serde(default)]
    pub(super) since_us: u64,
}

impl Anchor {
    /// The anchor of the moment `now`. `events` are those up to it, newest first.
    pub fn new<'a>(now: Instant, events: impl Iterator<Item = (Instant, &'a TraceEvent)>) -> Anchor {
        let mut since_command = events.take_while(|(_, event)| !matches!(event, TraceEvent::Command { .. }));
        let (at, after) =
            since_command.find_map(|(at, event)| Some((at, signature(event)?))).unwrap_or((now, String::new()));
        Anchor { at_us: now.0, after, since_us: now.0.saturating_sub(at.0) }
    }

    /// The anchor of a command for one of `flights`. The message's number changes with the protocol too.
    pub fn of_message(now: Instant, command: &Command, flights: impl FnOnce() -> Vec<Flight>) -> Option<Anchor> {
        let Command::Fault(Fault::Message { id, .. }) = command else { return None };
        let Flight { from, to, message, sent, .. } = flights().into_iter().find(|flight| flight.id == *id)?;
        Some(Anchor {
            at_us: now.0,
            after: message_signature("sent", from, to, &message),
            since_us: now.0.saturating_sub(sent.0),
        })
    }

    /// Its fields in their order. It can be read from a list of them, which is shorter than an object.
    pub fn fields(&self) -> (u64, &str, u64) {
        (self.at_us, &self.after, self.since_us)
    }

    pub(super) fn event_us(&self) -> u64 {
        self.at_us.saturating_sub(self.since_us)
    }

    pub(super) fn is_after(&self, event: &TraceEvent) -> bool {
        match event {
            TraceEvent::Sent { from, to, message, .. } => {
                self.after.starts_with("sent") && self.after == message_signature("sent", *from, *to, message)
            }
            event => signature(event).is_some_and(|signature| signature == self.after),
        }
    }
}

/// Names an event that any version of the protocol would have. Saved runs contain these words, so they never change.
fn signature(event: &TraceEvent) -> Option<String> {
    Some(match event {
        TraceEvent::Note { server, what } => format!("{server} {}", decision(what)?),
        TraceEvent::Synced { server, upto, .. } => format!("{server} synced {upto}"),
        TraceEvent::Serving { server, epoch } => {
            format!("{server} {}", if epoch.is_some() { "serves" } else { "rests" })
        }
        TraceEvent::ProtocolStep { server, what } => match what.raft {
            Some(raft) => format!("{server} {} {} {}", raft.kind().name(), what.id, raft.name()),
            None => format!("{server} {} {}", what.kind.name(), what.id),
        },
        TraceEvent::Answered { client, .. } => format!("{client} answered"),
        TraceEvent::WatchFired { client, .. } => format!("{client} notified"),
        // The number of votes and pings says nothing about how far a run is.
        TraceEvent::Delivered { message, .. } if matches!(message.kind.name(), "VOTE" | "PING" | "PONG" | "ping") => {
            return None;
        }
        TraceEvent::Delivered { from, to, message, .. } => message_signature("got", *from, *to, message),
        _ => return None,
    })
}

fn decision(event: &ProtocolEvent) -> Option<String> {
    Some(match event {
        ProtocolEvent::ElectionStarted { .. } => "looks".into(),
        ProtocolEvent::Elected { .. } | ProtocolEvent::JoinsLeader { .. } => "elected".into(),
        ProtocolEvent::EpochAccepted { epoch } => format!("accepted {epoch}"),
        ProtocolEvent::Established { epoch, .. } => format!("established {epoch}"),
        ProtocolEvent::Truncated { .. } => "truncated".into(),
        ProtocolEvent::Proposed { zxid } => format!("proposed {zxid}"),
        ProtocolEvent::Acked { zxid, have, .. } => format!("has {have} acks of {zxid}"),
        ProtocolEvent::Committed { zxid } => format!("committed {zxid}"),
        ProtocolEvent::StoodDown { .. } => "stood down".into(),
        ProtocolEvent::SessionExpired { .. } => "expired a session".into(),
        _ => return None,
    })
}

/// Of the label, only a zxid counts. The rest is wording.
fn message_signature(verb: &str, from: Place, to: Place, message: &Message) -> String {
    let (kind, label) = (message.kind, message.subject.label());
    let name = |place| match place {
        Place::Server(id) => format!("{id}"),
        Place::Client(id) => format!("{id}"),
    };
    let zxid = label.split(' ').next().filter(|word| word.contains(':') && word.starts_with(char::is_numeric));
    format!("{verb} {kind} {}>{} {}", name(from), name(to), zxid.unwrap_or_default()).trim_end().into()
}
