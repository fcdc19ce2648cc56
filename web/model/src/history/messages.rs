//! Every message of a run from sending to arrival, and causes and effects. It is written once, with the
//! history; going back in time only reads it.

use crate::history::causes::{Arrival, Causes, Trigger};
use std::sync::Arc;
use zebu_core::collections::{BTreeMap, order};
use zebu_core::sim::trace::{TraceEvent, TraceRecord};
use zebu_core::sim::view::Place;
use zebu_core::stream::message::Message;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum End {
    /// It was handled, at this moment of the run.
    Delivered(u64),
    /// It never arrives, as was known at this moment.
    Lost(u64),
}

/// A message, except heartbeats.
#[derive(Clone, Debug, PartialEq)]
pub struct SentMessage {
    /// Its number in the world.
    pub id: u64,
    pub from: Place,
    pub to: Place,
    pub message: Arc<Message>,
    pub cause: Trigger,
    /// The moment of the run at which it left.
    pub sent: u64,
    /// How it ended; `None` while it is under way.
    pub end: Option<End>,
}

impl SentMessage {
    /// When it was handled.
    pub fn delivered(&self) -> Option<u64> {
        match self.end {
            Some(End::Delivered(moment)) => Some(moment),
            _ => None,
        }
    }
}

/// Whether something is a cause or an effect of an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Causality {
    /// It may have contributed to it.
    Cause,
    /// The event itself.
    Here,
    /// It may be a consequence.
    Effect,
}

impl Causality {
    pub fn class(self) -> &'static str {
        match self {
            Causality::Cause => "cause",
            Causality::Here => "here",
            Causality::Effect => "effect",
        }
    }
}

/// The causes and effects of one event: of each place, everything up to a moment and everything from another one on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Light {
    past: BTreeMap<Place, u64>,
    future: BTreeMap<Place, u64>,
    here: Option<(Place, u64)>,
}

impl Light {
    /// Whether something at a place and a moment is a cause or an effect; `None` if it is neither.
    pub fn at(&self, place: Place, moment: u64) -> Option<Causality> {
        if self.here == Some((place, moment)) {
            Some(Causality::Here)
        } else if self.past.get(&place).is_some_and(|limit| moment <= *limit) {
            Some(Causality::Cause)
        } else if self.future.get(&place).is_some_and(|limit| moment >= *limit) {
            Some(Causality::Effect)
        } else {
            None
        }
    }

    /// Whether a message is a cause (if its arrival is one) or an effect (if its sending is one).
    pub fn message(&self, m: &SentMessage) -> Option<Causality> {
        let arrived = m.delivered().and_then(|moment| self.at(m.to, moment));
        match (arrived, self.at(m.from, m.sent)) {
            (Some(Causality::Cause | Causality::Here), Some(_)) => Some(Causality::Cause),
            (_, Some(Causality::Effect | Causality::Here)) => Some(Causality::Effect),
            _ => None,
        }
    }

    /// The places with a cause or an effect.
    pub fn places(&self) -> impl Iterator<Item = (Place, Causality)> + '_ {
        let here = self.here.map(|(place, _)| place);
        let past = self.past.keys().map(|p| (*p, Causality::Cause));
        let future = self.future.keys().filter(|p| !self.past.contains_key(p)).map(|p| (*p, Causality::Effect));
        past.chain(future).map(move |(p, side)| (p, if here == Some(p) { Causality::Here } else { side }))
    }
}

/// The newest messages that are looked at for causes and effects.
const LOOKED_AT: usize = 4000;

#[derive(Clone, Debug, Default)]
pub struct Flow {
    messages: Vec<SentMessage>,
    /// Places in `messages` of those under way.
    open: BTreeMap<u64, usize>,
    causes: Causes,
}

impl Flow {
    /// Records what happened at the moment after `moment` moves.
    pub fn take(&mut self, record: &TraceRecord, moment: u64) {
        self.causes.observe(&record.event, moment);
        match &record.event {
            TraceEvent::Sent { id, from, to, message } if !message.kind.is_ping() => {
                let arrived = self.messages.iter().rev().filter(|earlier| earlier.delivered().is_some());
                let arrivals = arrived.map(|earlier| Arrival {
                    id: earlier.id,
                    from: earlier.from,
                    to: earlier.to,
                    message: &earlier.message,
                });
                let cause = self.causes.of(*from, *to, message, arrivals);
                let message = self.shared(message);

                self.open.insert(*id, self.messages.len());
                let (from, to) = (*from, *to);
                self.messages.push(SentMessage { id: *id, from, to, message, cause, sent: moment, end: None });
            }
            TraceEvent::Delivered { id, .. } => self.ended(*id, End::Delivered(moment)),
            TraceEvent::Lost { id, .. } => self.ended(*id, End::Lost(moment)),
            _ => {}
        }
    }

    /// Equal messages go to all followers and come back from them. A long run fits into memory only if they are stored once.
    fn shared(&self, message: &Arc<Message>) -> Arc<Message> {
        const COMPARED: usize = 32;

        let mut recent = self.messages.iter().rev().take(COMPARED).map(|earlier| &earlier.message);
        recent.find(|earlier| *earlier == message).unwrap_or(message).clone()
    }

    fn ended(&mut self, id: u64, end: End) {
        if let Some(message) = self.open.remove(&id).and_then(|i| self.messages.get_mut(i)) {
            message.end = Some(end);
        }
    }

    pub fn bytes(&self) -> usize {
        self.messages.len() * (size_of::<SentMessage>() + 40)
    }

    pub fn forget_after(&mut self, moment: u64) {
        self.messages.truncate(self.messages.partition_point(|m| m.sent <= moment));
        self.open.clear();
        for (i, m) in self.messages.iter_mut().enumerate() {
            if m.end.is_some_and(|(End::Delivered(at) | End::Lost(at))| at > moment) {
                m.end = None;
            }
            if m.end.is_none() {
                self.open.insert(m.id, i);
            }
        }
    }

    /// Messages in the order of their sending, of those that left up to a moment.
    pub fn upto(&self, moment: u64) -> &[SentMessage] {
        self.messages.get(..self.messages.partition_point(|m| m.sent <= moment)).unwrap_or_default()
    }

    /// The causes and effects of what happened at a place and a moment: earlier events there, the messages that arrived
    /// there, their senders' earlier events, and so on.
    pub fn light(&self, place: Place, moment: u64) -> Light {
        let window = self.messages.get(self.messages.len().saturating_sub(LOOKED_AT)..).unwrap_or_default();
        let mut light = Light { here: Some((place, moment)), ..Light::default() };
        light.past.insert(place, moment);
        light.future.insert(place, moment);
        let mut arrived: Vec<(u64, &SentMessage)> =
            window.iter().filter_map(|m| m.delivered().map(|at| (at, m))).collect();
        order::sort_by_key(&mut arrived, |(at, m)| (std::cmp::Reverse(*at), std::cmp::Reverse(m.sent)));
        for (at, m) in &arrived {
            if light.past.get(&m.to).is_some_and(|limit| at <= limit) {
                let limit = light.past.entry(m.from).or_insert(m.sent);
                *limit = m.sent.max(*limit);
            }
        }
        order::sort_by_key(&mut arrived, |(at, m)| (m.sent, *at));
        for (at, m) in &arrived {
            if light.future.get(&m.from).is_some_and(|limit| m.sent >= *limit) {
                let limit = light.future.entry(m.to).or_insert(*at);
                *limit = (*at).min(*limit);
            }
        }
        light
    }
}

/// Where something happened, if it happened somewhere.
pub fn place_of(event: &TraceEvent) -> Option<Place> {
    Some(match event {
        TraceEvent::Started { server }
        | TraceEvent::Stopped { server, .. }
        | TraceEvent::Halted { server, .. }
        | TraceEvent::Paused { server }
        | TraceEvent::Resumed { server }
        | TraceEvent::Note { server, .. }
        | TraceEvent::ProtocolStep { server, .. }
        | TraceEvent::Synced { server, .. }
        | TraceEvent::Compacted { server, .. }
        | TraceEvent::Serving { server, .. } => Place::Server(*server),
        TraceEvent::Asked { client, .. }
        | TraceEvent::Answered { client, .. }
        | TraceEvent::WatchFired { client, .. }
        | TraceEvent::Session { client, .. } => Place::Client(*client),
        TraceEvent::Sent { from, .. } => *from,
        TraceEvent::Delivered { to, .. } | TraceEvent::Lost { to, .. } => *to,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_core::id::ServerId;
    use zebu_core::stream::message::{MessageKind, Subject};
    use zebu_core::time::Instant;

    fn bare(kind: MessageKind) -> Arc<Message> {
        Arc::new(Message::new(kind, Subject::Nothing))
    }

    fn s(id: i64) -> Place {
        Place::Server(ServerId(id))
    }

    fn record(at: u64, event: TraceEvent) -> TraceRecord {
        TraceRecord::new(Instant(at), at, event)
    }

    fn sent(flow: &mut Flow, moment: u64, id: u64, from: Place, to: Place) {
        let event = TraceEvent::Sent { id, from, to, message: bare(MessageKind::Ack) };
        flow.take(&record(moment, event), moment);
    }

    fn arrived(flow: &mut Flow, moment: u64, id: u64, from: Place, to: Place) {
        let event = TraceEvent::Delivered { id, from, to, message: bare(MessageKind::Ack) };
        flow.take(&record(moment, event), moment);
    }

    /// 1 → 2 → 3, and 4 → 3 afterwards; 5 hears of 3 only.
    fn chain() -> Flow {
        let mut f = Flow::default();
        sent(&mut f, 1, 10, s(1), s(2));
        sent(&mut f, 2, 11, s(4), s(3));
        arrived(&mut f, 3, 10, s(1), s(2));
        sent(&mut f, 3, 12, s(2), s(3));
        arrived(&mut f, 5, 12, s(2), s(3));
        arrived(&mut f, 7, 11, s(4), s(3));
        sent(&mut f, 8, 13, s(3), s(5));
        arrived(&mut f, 9, 13, s(3), s(5));
        f
    }

    #[test]
    fn equal_messages_are_stored_once() {
        let flow = chain();
        assert_eq!(Arc::strong_count(&flow.messages[0].message), flow.messages.len());
    }

    #[test]
    fn causes_and_effects_follow_messages_and_places() {
        let f = chain();
        let light = f.light(s(3), 5);
        assert_eq!(light.at(s(1), 1), Some(Causality::Cause));
        assert_eq!(light.at(s(1), 2), None, "what 1 does later is no cause");
        assert_eq!(light.at(s(2), 3), Some(Causality::Cause));
        assert_eq!(light.at(s(4), 2), None, "4's message came later");
        assert_eq!(light.at(s(3), 5), Some(Causality::Here));
        assert_eq!(light.at(s(5), 9), Some(Causality::Effect));
        assert_eq!(light.at(s(5), 4), None);
        let sides: Vec<_> = f.upto(99).iter().map(|m| (m.id, light.message(m))).collect();
        assert_eq!(
            sides,
            [(10, Some(Causality::Cause)), (11, None), (12, Some(Causality::Cause)), (13, Some(Causality::Effect))]
        );
        assert_eq!(f.light(s(5), 9).at(s(4), 2), Some(Causality::Cause));
    }

    #[test]
    fn a_forgotten_arrival_puts_the_message_back_in_transit() {
        let mut f = chain();
        f.forget_after(4);
        assert_eq!(f.upto(99).len(), 3);
        assert_eq!(f.upto(99)[1].end, None);
        assert_eq!(f.upto(99)[0].end, Some(End::Delivered(3)));
        arrived(&mut f, 6, 11, s(4), s(3));
        assert_eq!(f.upto(99)[1].end, Some(End::Delivered(6)));
    }
}
