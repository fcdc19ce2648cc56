//! Builds the view of the messages in flight.

use crate::sim::actor::Actors;
use crate::sim::context::Context;
use crate::sim::net::{Direction, Net, Packet};
use crate::sim::view::Flight;
use alloc::sync::Arc;
use alloc::vec::Vec;
use zebu_protocol::collections::order;

impl Net {
    /// The messages in flight, in order of sending, without those of the load. `known` is an earlier result from the
    /// same run, or empty. The messages in it are not decoded again.
    pub fn flights(&self, cx: &Context, actors: &Actors, known: &[Flight]) -> Vec<Flight> {
        let mut flights: Vec<Flight> = Vec::new();
        for conn in self.conns.values().filter(|conn| !cx.options.is_load(conn.ends[0])) {
            for towards in [0, 1] {
                for packet in conn.channel(towards).queue.iter().filter(|packet| packet.payload.is_message()) {
                    flights.push(self.flight(actors, conn.direction(towards), packet, known));
                }
            }
        }
        order::sort_by_key(&mut flights, |flight| flight.id);
        flights
    }

    fn flight(&self, actors: &Actors, direction: Direction, packet: &Packet, known: &[Flight]) -> Flight {
        let Direction { from, to } = direction;
        let message = match known.binary_search_by_key(&packet.id, |flight| flight.id) {
            Ok(index) if known[index].sent == packet.sent => known[index].message.clone(),
            _ => Arc::new(packet.describe(actors, to)),
        };
        Flight { id: packet.id, from, to, message, sent: packet.sent, due: packet.due, lost: self.is_cut(from, to) }
    }
}
