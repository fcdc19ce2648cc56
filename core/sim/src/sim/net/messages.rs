//! Sends messages, and records them in the trace.

use crate::sim::actor::Actors;
use crate::sim::context::Context;
use crate::sim::net::describe;
use crate::sim::net::{Net, Packet, Payload};
use crate::sim::rule::Rule;
use crate::sim::spec::Fidelity;
use crate::sim::typed::trace::{LossReason, TraceEvent};
use crate::sim::view::Place;
use alloc::format;
use alloc::sync::Arc;
use bytes::BytesMut;
use zebu_protocol::wire::peer::{Limits, PacketDecoder, PeerMsg, Sender};
use zebu_stream::message::{Message, Operation};

impl Net {
    /// Sends a message on a connection, from the end at `place`.
    pub fn transmit(&mut self, cx: &mut Context, actors: &Actors, conn: u64, place: Place, payload: Payload) {
        let Some(towards) = self.conns.get(&conn).map(|c| u8::from(c.ends[0] == place)) else { return };
        if cx.options.spec.fidelity == Fidelity::Bytes {
            self.check_packet(cx, conn, towards, &payload);
        }

        let sent = self.send(cx.now, conn, towards, payload, &mut cx.queue);
        if cx.options.spec.trace && sent.is_some() && !self.is_load_conn(cx, conn) {
            self.record_sent(cx, actors, conn, towards);
        }
        if let Some(id) = sent
            && !self.rules.is_empty()
        {
            self.apply_rules(cx, actors, id);
        }
    }

    /// Whether a connection belongs to a client of the load.
    pub fn is_load_conn(&self, cx: &Context, conn: u64) -> bool {
        cx.options.deployed.is_some() && self.conns.get(&conn).is_some_and(|conn| cx.options.is_load(conn.ends[0]))
    }

    /// Says what a packet is.
    pub fn describe(&self, actors: &Actors, conn: u64, towards: u8, packet: &Packet) -> Message {
        let Some(c) = self.conns.get(&conn) else { return describe::unreadable() };
        let to = c.ends[usize::from(towards)];
        match (&packet.payload, to) {
            (Payload::Frame(frame), Place::Server(_)) => describe::from_client(frame, packet.first),
            (Payload::Frame(frame), Place::Client(id)) => describe::to_client(frame, packet.first, |xid| {
                let actor = actors.get(&id)?;
                actor.client.pending().find(|(number, _)| *number == xid).map(|(_, request)| Operation::of(request))
            }),
            (payload, _) => describe::payload(payload),
        }
    }

    fn record_sent(&self, cx: &mut Context, actors: &Actors, conn: u64, towards: u8) {
        let Some(c) = self.conns.get(&conn) else { return };
        let (from, to) = (c.ends[usize::from(1 - towards)], c.ends[usize::from(towards)]);
        let Some(packet) = c.channels[usize::from(towards)].queue.iter().rfind(|p| !p.copy) else { return };
        let message = Arc::new(self.describe(actors, conn, towards, packet));
        let id = packet.id;
        cx.record(|| TraceEvent::Sent { id, from, to, message });
    }

    pub fn record_delivery(&self, cx: &mut Context, actors: &Actors, conn: u64, towards: u8, packet: &Packet) {
        if matches!(packet.payload, Payload::Syn | Payload::Fin) {
            return;
        }
        let Some(c) = self.conns.get(&conn) else { return };
        let (from, to) = (c.ends[usize::from(1 - towards)], c.ends[usize::from(towards)]);
        let message = Arc::new(self.describe(actors, conn, towards, packet));
        let id = packet.id;
        cx.record(|| TraceEvent::Delivered { id, from, to, message });
    }

    pub fn record_loss(&self, cx: &mut Context, packet: &Packet, from: Place, to: Place, why: LossReason) {
        if !cx.options.spec.trace
            || cx.options.is_load(from)
            || cx.options.is_load(to)
            || matches!(packet.payload, Payload::Syn | Payload::Fin)
        {
            return;
        }
        let kind = describe::payload(&packet.payload).kind;
        let id = packet.id;
        cx.record(|| TraceEvent::Lost { id, from, to, kind, why });
    }

    /// Encodes and decodes a packet, and checks that it stays the same.
    fn check_packet(&self, cx: &mut Context, conn: u64, towards: u8, payload: &Payload) {
        let Payload::Packet(msg) = payload else { return };
        // Learners connect to the leader, so packets towards the connecting end come from the leader.
        let sender = if towards == 0 { Sender::Leader } else { Sender::Learner };
        let mut bytes = BytesMut::new();
        msg.encode(&mut bytes);
        let mut decoder = PacketDecoder::new(sender, Limits::default());
        let read = decoder.next(&mut bytes);
        if read.as_ref() != Ok(&Some(msg.clone())) || !bytes.is_empty() {
            let result = match read {
                Ok(Some(read)) => format!("was decoded as {read:?}, leaving {} bytes", bytes.len()),
                Ok(None) => "is incomplete after encoding".into(),
                Err(e) => format!("can't be decoded: {e}"),
            };
            cx.checks.violate(Rule::CodecRoundTrip, format!("packet {msg:?} on connection {conn} {result}"));
        }
    }

    /// Closes the end of a connection that `place` holds.
    pub fn close(&mut self, cx: &mut Context, conn: u64, place: Place, silent: bool) {
        let Some((ends, end)) = self.conns.get(&conn).map(|c| (c.ends, u8::from(c.ends[0] != place))) else {
            return;
        };
        let first_end = ends[usize::from(1 - end)];
        for packet in self.close_end(cx.now, conn, end, silent, &mut cx.queue) {
            self.record_loss(cx, &packet, first_end, place, LossReason::ConnectionClosed);
        }
    }
}

pub(crate) fn is_heartbeat(payload: &Payload) -> bool {
    match payload {
        Payload::Packet(PeerMsg::Ping { .. } | PeerMsg::Pong { .. }) | Payload::Syn | Payload::Fin => true,
        Payload::Notification(note) => note.is_inquiry(),
        Payload::Frame(frame) => {
            // A ping consists of its xid and its opcode. A pong starts with the xid of pings.
            frame.first_chunk::<4>().is_some_and(|b| i32::from_be_bytes(*b) == zebu_protocol::wire::client::xid::PING)
        }
        Payload::Packet(_) => false,
    }
}
