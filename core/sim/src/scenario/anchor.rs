//! Finds a moment of a saved run again, after the protocol has changed.
//!
//! A saved run counts events. With one more message in an election, all later counts mean other moments. So it also has
//! the simulated time of each such moment, and the last notable event before it. While the counts lead there, they are
//! used. Otherwise the run goes to the same event, or to the same time if that event no longer happens.

use crate::scenario::run::RunAction;
use crate::sim::command::Command;
use crate::sim::fault::Fault;
use crate::sim::trace::{TraceEvent, TraceRecord};
use crate::sim::view::{Flight, Place};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};
use zebu_protocol::protocol_event::ProtocolEvent;
use zebu_protocol::time::Instant;

/// How much later than before an event is still looked for, microseconds. It covers one more timeout.
const PATIENCE_US: u64 = 15_000_000;

/// The moves that a [`Locator`] may try in all. After that it keeps the counts, so no file makes it take long.
const MAX_MOVES: u64 = 600_000;

/// A moment of a run, by its time and by what had just happened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Anchor {
    at_us: u64,
    /// The [`signature`] of the last notable event. Empty if there was none since the last command.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    after: String,
    /// The time since that event.
    #[serde(default)]
    since_us: u64,
}

impl Anchor {
    /// The anchor of the moment `now`. `events` are those up to it, newest first.
    pub fn new<'a>(now: Instant, events: impl Iterator<Item = (Instant, &'a TraceEvent)>) -> Anchor {
        let mut since_command = events.take_while(|(_, event)| !matches!(event, TraceEvent::Command { .. }));
        let (at, after) =
            since_command.find_map(|(at, event)| Some((at, signature(event)?))).unwrap_or((now, String::new()));
        Anchor { at_us: now.0, after, since_us: now.0.saturating_sub(at.0) }
    }

    /// The anchor of an action on one of `flights`. The message's number changes with the protocol too.
    pub fn of_message(now: Instant, action: &RunAction, flights: impl FnOnce() -> Vec<Flight>) -> Option<Anchor> {
        let RunAction::Give(Command::Fault(Fault::Message { id, .. })) = action else { return None };
        let Flight { from, to, kind, label, sent, .. } = flights().into_iter().find(|flight| flight.id == *id)?;
        Some(Anchor {
            at_us: now.0,
            after: message("sent", from, to, &kind, &label),
            since_us: now.0.saturating_sub(sent.0),
        })
    }

    /// Its fields in their order. It can be read from a list of them, which is shorter than an object.
    pub fn fields(&self) -> (u64, &str, u64) {
        (self.at_us, &self.after, self.since_us)
    }

    fn event_us(&self) -> u64 {
        self.at_us.saturating_sub(self.since_us)
    }

    fn is_after(&self, event: &TraceEvent) -> bool {
        match event {
            TraceEvent::Sent { from, to, kind, label, .. } => {
                self.after.starts_with("sent") && self.after == message("sent", *from, *to, kind, label)
            }
            event => signature(event).is_some_and(|signature| signature == self.after),
        }
    }
}

/// A run that goes on move by move. A clone goes on without the original.
pub trait Moves: Clone {
    /// Makes a move, and returns its records. `None` if nothing will ever happen.
    fn make_move(&mut self) -> Option<Vec<TraceRecord>>;
    /// The simulated time.
    fn now(&self) -> Instant;
}

/// Finds the anchors of a run, in their order.
#[derive(Debug, Default)]
pub struct Locator {
    /// The time of the last anchor, as it was saved and as it is now.
    last_us: (u64, u64),
    tried: u64,
}

/// What a look ahead has seen.
#[derive(Default)]
struct Ahead {
    /// The time after each move.
    times_us: Vec<u64>,
    /// The anchor's event: after how many moves, when, and the number of its message.
    events: Vec<(usize, u64, Option<u64>)>,
}

impl Locator {
    /// Begins with the first anchor of another run. The moves that were tried still count.
    pub fn restart(&mut self) {
        self.last_us = (0, 0);
    }

    /// How many moves of `run` lead to `anchor`, where `counted` moves did when it was saved. It updates the anchor, and
    /// the number of the message in `action`, which is done there.
    pub fn locate(
        &mut self,
        anchor: &mut Anchor,
        run: &impl Moves,
        counted: u64,
        action: Option<&mut RunAction>,
    ) -> u64 {
        let (saved_us, found_us) = self.last_us;
        let shifted = |us: u64| found_us.saturating_add(us.saturating_sub(saved_us));
        let (time_us, event_us) = (shifted(anchor.at_us), shifted(anchor.event_us()));
        let has_event = !anchor.after.is_empty() && anchor.event_us() >= saved_us;

        let mut ahead = self.look(anchor, run, |ahead| ahead.times_us.len() as u64 >= counted);
        let is_on_time = ahead.times_us.last().copied().unwrap_or(run.now().0) == anchor.at_us;
        let has_happened = !has_event || ahead.events.iter().any(|(_, us, _)| *us == anchor.event_us());
        if is_on_time && has_happened {
            self.last_us = (anchor.at_us, anchor.at_us);
            return counted;
        }

        // An event after the expected time is nearer than all later ones.
        let end_us = |ahead: &Ahead| match ahead.events.last() {
            Some((_, us, _)) if *us >= event_us => us.saturating_add(anchor.since_us),
            _ if has_event => time_us.saturating_add(PATIENCE_US),
            _ => time_us,
        };
        ahead = self.look(anchor, run, |ahead| ahead.times_us.last().is_some_and(|now| *now > end_us(ahead)));
        if self.tried >= MAX_MOVES {
            return counted;
        }

        let moves_until = |us: u64| ahead.times_us.partition_point(|time| *time <= us);
        let event = ahead.events.iter().filter(|_| has_event).min_by_key(|(_, us, _)| us.abs_diff(event_us));
        let moves = match (event, action) {
            // A little later the message may have arrived.
            (Some((moves, _, Some(sent))), Some(RunAction::Give(Command::Fault(Fault::Message { id, .. })))) => {
                *id = *sent;
                *moves
            }
            (Some((moves, ..)), _) if anchor.since_us == 0 => *moves,
            (Some((_, us, _)), _) => moves_until(us.saturating_add(anchor.since_us)),
            (None, _) => moves_until(time_us),
        };

        let now_us = moves.checked_sub(1).map_or(run.now().0, |last| ahead.times_us[last]);
        self.last_us = (anchor.at_us, now_us);
        anchor.at_us = now_us;
        anchor.since_us = event.map_or(anchor.since_us, |(_, us, _)| now_us.saturating_sub(*us));
        moves as u64
    }

    fn look(&mut self, anchor: &Anchor, run: &impl Moves, is_enough: impl Fn(&Ahead) -> bool) -> Ahead {
        let (mut run, mut ahead) = (run.clone(), Ahead::default());
        while !is_enough(&ahead) && self.tried < MAX_MOVES {
            let Some(records) = run.make_move() else { break };
            self.tried += 1;
            ahead.times_us.push(run.now().0);

            if let Some(record) = records.iter().find(|record| anchor.is_after(&record.event)) {
                let sent = if let TraceEvent::Sent { id, .. } = record.event { Some(id) } else { None };
                ahead.events.push((ahead.times_us.len(), record.at.0, sent));
            }
        }
        ahead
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
        TraceEvent::ProtocolStep { server, what } => format!("{server} {} {}", what.kind.name(), what.id),
        TraceEvent::Answered { client, .. } => format!("{client} answered"),
        TraceEvent::WatchFired { client, .. } => format!("{client} notified"),
        // The number of votes and pings says nothing about how far a run is.
        TraceEvent::Delivered { kind, .. } if matches!(kind.as_str(), "VOTE" | "PING" | "PONG" | "ping") => {
            return None;
        }
        TraceEvent::Delivered { from, to, kind, label, .. } => message("got", *from, *to, kind, label),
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
fn message(verb: &str, from: Place, to: Place, kind: &str, label: &str) -> String {
    let name = |place| match place {
        Place::Server(id) => format!("{id}"),
        Place::Client(id) => format!("{id}"),
    };
    let zxid = label.split(' ').next().filter(|word| word.contains(':') && word.starts_with(char::is_numeric));
    format!("{verb} {kind} {}>{} {}", name(from), name(to), zxid.unwrap_or_default()).trim_end().into()
}
