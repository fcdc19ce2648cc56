//! Builds the view of the messages in flight.

use crate::sim::actor::Actors;
use crate::sim::context::Context;
use crate::sim::net::{Conn, Net, Packet, Payload};
use crate::sim::typed::view::Flight;
use alloc::sync::Arc;
use alloc::vec::Vec;
use zebu_protocol::collections::order;

impl Net {
    /// The messages in flight, in order of sending.
    pub fn flights(&self, cx: &Context, actors: &Actors, known: &[Flight]) -> Vec<Flight> {
        let mut flights: Vec<Flight> = Vec::new();
        for (id, conn) in self.conns.iter().filter(|(_, conn)| !cx.options.is_load(conn.ends[0])) {
            for towards in [0u8, 1] {
                for packet in &conn.channels[usize::from(towards)].queue {
                    if !matches!(packet.payload, Payload::Syn | Payload::Fin) {
                        let before = known.binary_search_by_key(&packet.id, |f| f.id).ok();
                        let before = before.and_then(|i| known.get(i)).filter(|f| f.sent == packet.sent);
                        flights.push(self.flight(actors, *id, conn, towards, packet, before));
                    }
                }
            }
        }
        order::sort_by_key(&mut flights, |f| f.id);
        flights
    }

    fn flight(
        &self,
        actors: &Actors,
        id: u64,
        conn: &Conn,
        towards: u8,
        packet: &Packet,
        before: Option<&Flight>,
    ) -> Flight {
        let (from, to) = (conn.ends[usize::from(1 - towards)], conn.ends[usize::from(towards)]);
        let message = match before {
            Some(before) => before.message.clone(),
            None => Arc::new(self.describe(actors, id, towards, packet)),
        };
        Flight { id: packet.id, from, to, message, sent: packet.sent, due: packet.due, lost: self.is_cut(from, to) }
    }
}
