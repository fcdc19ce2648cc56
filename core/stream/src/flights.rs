//! Matches the messages that servers received with those that others sent. Packets have no ids, so this goes by sender,
//! receiver, contents and order.

use crate::record::{Item, ServerMessage};
use alloc::collections::VecDeque;
use core::time::Duration;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;

/// How long a message is remembered without an arrival.
const PATIENCE: Duration = Duration::from_secs(10);

/// The most messages that are remembered.
const MAX_COUNT: usize = 8192;

/// A message whose arrival was not seen yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InFlight {
    /// Its number. The first message has 0.
    pub id: u64,
    /// The sender.
    pub from: ServerId,
    /// When it was sent.
    pub sent: Instant,
    /// The message, with its receiver.
    pub message: ServerMessage,
}

/// The messages in flight, oldest first.
#[derive(Clone, Debug, Default)]
pub struct Flights {
    list: VecDeque<InFlight>,
    next_id: u64,
}

impl Flights {
    /// The messages, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &InFlight> {
        self.list.iter()
    }

    /// Whether a message that `server` has received is in flight.
    pub fn has(&self, server: ServerId, received: &ServerMessage) -> bool {
        self.position(server, received).is_some()
    }

    fn position(&self, server: ServerId, received: &ServerMessage) -> Option<usize> {
        let is_it = |f: &InFlight| f.from == received.peer && f.message.peer == server && f.message.matches(received);
        // If the oldest of equal pings were taken, one missed arrival would make all later pings seem late.
        if received.repeats() { self.list.iter().rposition(is_it) } else { self.list.iter().position(is_it) }
    }

    /// Takes note of an item of `server`. Returns the id of the message that was sent or has arrived.
    pub fn apply(&mut self, at: Instant, server: ServerId, item: &Item) -> Option<u64> {
        while self.list.len() > MAX_COUNT || self.list.front().is_some_and(|flight| flight.sent + PATIENCE < at) {
            self.list.pop_front();
        }
        match item {
            Item::Sent(message) => {
                let id = self.next_id;
                self.next_id += 1;
                self.list.push_back(InFlight { id, from: server, sent: at, message: message.clone() });
                Some(id)
            }
            Item::Received(message) => {
                let position = self.position(server, message)?;
                let arrived = self.list.remove(position)?;
                // A connection keeps the order, so the messages that were overtaken will not arrive any more.
                for index in (0..position).rev() {
                    let InFlight { from, message: earlier, .. } = &self.list[index];
                    let is_similar = if message.repeats() { earlier.kind == message.kind } else { !earlier.repeats() };
                    if *from == arrived.from && earlier.peer == server && is_similar {
                        self.list.remove(index);
                    }
                }
                Some(arrived.id)
            }
            Item::Started | Item::Stopped | Item::Gap | Item::Summarising(_) => {
                self.list.retain(|flight| flight.message.peer != server);
                None
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec::Vec;
    use zebu_protocol::id::Zxid;
    use zebu_protocol::wire::peer::PeerMsg;

    #[test]
    fn a_missed_arrival_does_not_confuse_later_messages() {
        let (ping, commit) = (PeerMsg::Ping { zxid: Zxid(0) }, |n| PeerMsg::Commit { zxid: Zxid(n) });
        let mut flights = Flights::default();
        for (to, packet) in [(2, &ping), (2, &commit(1)), (3, &commit(2)), (2, &commit(2)), (2, &ping)] {
            flights.apply(Instant(0), ServerId(1), &Item::Sent(ServerMessage::of_packet(ServerId(to), packet)));
        }
        let mut arrive = |packet| {
            flights.apply(Instant(1), ServerId(2), &Item::Received(ServerMessage::of_packet(ServerId(1), &packet)))
        };
        assert_eq!([arrive(ping), arrive(commit(2)), arrive(commit(9))], [Some(4), Some(3), None]);
        assert_eq!(flights.iter().map(|flight| flight.id).collect::<Vec<_>>(), [2]);
    }
}
