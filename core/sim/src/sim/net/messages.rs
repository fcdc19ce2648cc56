//! Sends messages, and records them in the trace.

use crate::sim::actor::Actors;
use crate::sim::context::Context;
use crate::sim::net::{ChannelId, Direction, Net, Packet, Payload, describe};
use crate::sim::rule::Rule;
use crate::sim::spec::Fidelity;
use crate::sim::trace::{LossReason, TraceEvent};
use crate::sim::view::Place;
use alloc::format;
use alloc::sync::Arc;
use bytes::BytesMut;
use zebu_protocol::wire::peer::{Limits, PacketDecoder, PeerMsg, Sender};
use zebu_stream::message::{Message, Operation};

impl Net {
    /// Sends a message on a connection, from the end at `place`.
    pub fn transmit(&mut self, cx: &mut Context, actors: &Actors, conn: u64, place: Place, payload: Payload) {
        let Some(channel) = self.channel_from(conn, place) else { return };
        if cx.options.spec.fidelity == Fidelity::Bytes
            && let Payload::Packet(msg) = &payload
        {
            check_packet(cx, channel, msg);
        }

        let Some(id) = self.send(cx.now, channel, payload, &mut cx.queue) else { return };
        if cx.options.spec.trace && !self.is_load_conn(cx, conn) {
            self.record_sent(cx, actors, channel);
        }
        if !self.rules.is_empty() {
            self.apply_rules(cx, actors, id);
        }
    }

    /// The channel of a connection in which `sender` sends.
    pub(super) fn channel_from(&self, conn: u64, sender: Place) -> Option<ChannelId> {
        Some(ChannelId { conn, towards: self.conns.get(&conn)?.receiving_end(sender) })
    }

    /// Whether a connection belongs to a client of the load.
    pub fn is_load_conn(&self, cx: &Context, conn: u64) -> bool {
        cx.options.deployed.is_some() && self.conns.get(&conn).is_some_and(|conn| cx.options.is_load(conn.ends[0]))
    }

    fn record_sent(&self, cx: &mut Context, actors: &Actors, channel: ChannelId) {
        let Some(conn) = self.conns.get(&channel.conn) else { return };
        let Direction { from, to } = conn.direction(channel.towards);
        let Some(packet) = conn.channel(channel.towards).queue.iter().rfind(|packet| !packet.copy) else { return };
        cx.record(|| TraceEvent::Sent { id: packet.id, from, to, message: Arc::new(packet.describe(actors, to)) });
    }

    /// Closes the end of a connection that `place` holds. With `silent`, the other end doesn't learn of it.
    pub fn close(&mut self, cx: &mut Context, conn: u64, place: Place, silent: bool) {
        let Some(connection) = self.conns.get(&conn) else { return };
        let end = 1 - connection.receiving_end(place);
        let incoming = Direction { from: connection.other_end(place), to: place };

        for packet in self.close_end(cx.now, conn, end, silent, &mut cx.queue) {
            packet.record_loss(cx, incoming, LossReason::ConnectionClosed);
        }
    }
}

impl Packet {
    /// Describes this packet for traces and views. `actors` are needed to find the request that a response belongs to.
    pub fn describe(&self, actors: &Actors, receiver: Place) -> Message {
        match (&self.payload, receiver) {
            (Payload::Frame(frame), Place::Server(_)) => describe::from_client(frame, self.first),
            (Payload::Frame(frame), Place::Client(id)) => describe::to_client(frame, self.first, |xid| {
                let actor = actors.get(&id)?;
                actor.client.pending().find(|(number, _)| *number == xid).map(|(_, request)| Operation::of(request))
            }),
            (payload, _) => describe::payload(payload),
        }
    }

    pub fn record_delivery(&self, cx: &mut Context, actors: &Actors, direction: Direction) {
        let Direction { from, to } = direction;
        if self.payload.is_message() {
            cx.record(|| TraceEvent::Delivered { id: self.id, from, to, message: Arc::new(self.describe(actors, to)) });
        }
    }

    pub fn record_loss(&self, cx: &mut Context, direction: Direction, why: LossReason) {
        let Direction { from, to } = direction;
        let is_load = cx.options.is_load(from) || cx.options.is_load(to);
        if self.payload.is_message() && !is_load {
            cx.record(|| TraceEvent::Lost { id: self.id, from, to, kind: describe::payload(&self.payload).kind, why });
        }
    }
}

/// Encodes and decodes a packet, and checks that it stays the same.
fn check_packet(cx: &mut Context, channel: ChannelId, msg: &PeerMsg) {
    let mut bytes = BytesMut::new();
    msg.encode(&mut bytes);

    // Learners connect to the leader, so packets towards the connecting end come from the leader.
    let sender = if channel.towards == 0 { Sender::Leader } else { Sender::Learner };
    let result = match PacketDecoder::new(sender, Limits::default()).next(&mut bytes) {
        Ok(Some(read)) if read == *msg && bytes.is_empty() => return,
        Ok(Some(read)) => format!("was decoded as {read:?}, leaving {} bytes", bytes.len()),
        Ok(None) => "is incomplete after encoding".into(),
        Err(e) => format!("can't be decoded: {e}"),
    };
    cx.checks.violate(Rule::CodecRoundTrip, format!("packet {msg:?} on connection {} {result}", channel.conn));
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
