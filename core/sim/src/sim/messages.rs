//! Sends messages, and records them in the trace.

use crate::sim::World;
use crate::sim::describe;
use crate::sim::net::{Packet, Payload};
use crate::sim::rule::Rule;
use crate::sim::spec::Fidelity;
use crate::sim::typed::trace::{LossReason, TraceEvent};
use crate::sim::view::Place;
use alloc::format;
use alloc::sync::Arc;
use bytes::BytesMut;
use zebu_protocol::wire::peer::{Limits, PacketDecoder, PeerMsg, Sender};
use zebu_stream::message::{Message, Operation};

impl World {
    /// Sends a message on a connection, from the end at `place`.
    pub(super) fn send(&mut self, conn: u64, place: Place, payload: Payload) {
        let Some(towards) = self.net.conns.get(&conn).map(|c| u8::from(c.ends[0] == place)) else { return };
        if self.spec.fidelity == Fidelity::Bytes {
            self.check_packet(conn, towards, &payload);
        }
        self.begin_transfer(conn, towards, &payload);
        let sent = self.net.send(self.now, conn, towards, payload, &mut self.queue);
        if self.spec.trace && sent.is_some() && !self.is_load_conn(conn) {
            self.record_sent(conn, towards);
        }
        if let Some(id) = sent
            && !self.faults.rules().is_empty()
        {
            self.apply_rules(id);
        }
    }

    /// Whether a connection belongs to a client of the load.
    pub(super) fn is_load_conn(&self, conn: u64) -> bool {
        self.load.is_some() && self.net.conns.get(&conn).is_some_and(|conn| self.is_load(conn.ends[0]))
    }

    /// Says what a packet is.
    pub(super) fn describe(&self, conn: u64, towards: u8, packet: &Packet) -> Message {
        let Some(c) = self.net.conns.get(&conn) else { return describe::unreadable() };
        let to = c.ends[usize::from(towards)];
        match (&packet.payload, to) {
            (Payload::Frame(frame), Place::Server(_)) => describe::from_client(frame, packet.first),
            (Payload::Frame(frame), Place::Client(id)) => describe::to_client(frame, packet.first, |xid| {
                let actor = self.clients.get(&id)?;
                actor.client.pending().find(|(number, _)| *number == xid).map(|(_, request)| Operation::of(request))
            }),
            (payload, _) => describe::payload(payload),
        }
    }

    fn record_sent(&mut self, conn: u64, towards: u8) {
        let Some(c) = self.net.conns.get(&conn) else { return };
        let (from, to) = (c.ends[usize::from(1 - towards)], c.ends[usize::from(towards)]);
        let Some(packet) = c.channels[usize::from(towards)].queue.iter().rfind(|p| !p.copy) else { return };
        let message = Arc::new(self.describe(conn, towards, packet));
        let id = packet.id;
        self.record(|| TraceEvent::Sent { id, from, to, message });
    }

    pub(super) fn record_delivery(&mut self, conn: u64, towards: u8, packet: &Packet) {
        if matches!(packet.payload, Payload::Syn | Payload::Fin) {
            return;
        }
        let Some(c) = self.net.conns.get(&conn) else { return };
        let (from, to) = (c.ends[usize::from(1 - towards)], c.ends[usize::from(towards)]);
        let message = Arc::new(self.describe(conn, towards, packet));
        let id = packet.id;
        self.record(|| TraceEvent::Delivered { id, from, to, message });
    }

    pub(super) fn record_loss(&mut self, packet: &Packet, from: Place, to: Place, why: LossReason) {
        if !self.spec.trace
            || self.is_load(from)
            || self.is_load(to)
            || matches!(packet.payload, Payload::Syn | Payload::Fin)
        {
            return;
        }
        let kind = describe::payload(&packet.payload).kind;
        let id = packet.id;
        self.record(|| TraceEvent::Lost { id, from, to, kind, why });
    }

    /// Encodes and decodes a packet, and checks that it stays the same.
    pub(super) fn check_packet(&mut self, conn: u64, towards: u8, payload: &Payload) {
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
            self.checks.violate(Rule::CodecRoundTrip, format!("packet {msg:?} on connection {conn} {result}"));
        }
    }
}

pub(super) fn is_heartbeat(payload: &Payload) -> bool {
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
