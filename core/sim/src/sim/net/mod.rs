//! The network: connections that keep their messages in order, and links between servers that can be slow or cut.
//!
//! A connection has two channels, one towards each end. A message waits in its channel until it arrives. A channel is a
//! queue, so no message overtakes another. A cut link holds messages back, as if the sender's kernel kept them. The
//! ends notice by their own timeouts. If the link heals only after a long time, the connection is reset.
//!
//! A message is "held" if a fault or a stepwise server (see `stepwise.rs`) keeps it back until it is released. It is
//! "stalled" if it was due but could not arrive, for example at a cut link. A link is "unsteady" if it has random
//! faults: jitter, loss or duplicates.

mod channels;
pub(super) mod dead_connections;
mod describe;
mod flights;
mod links;
mod message_faults;
pub(super) mod messages;
mod rules;
mod stepwise;
mod tcp;
#[cfg(test)]
mod tcp_tests;
pub(super) mod transfer;

pub(crate) use links::Unsteadiness;
pub(crate) use message_faults::Position;

use crate::sim::command::fault::MessageRule;
use crate::sim::queue::{Due, Queue};
use crate::sim::spec::{Span, WorldSpec};
use crate::sim::topology::Topology;
use crate::sim::view::Place;
use alloc::collections::VecDeque;
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;
use serde::Serialize;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::id::ServerId;
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::notification::Notification;
use zebu_protocol::wire::peer::PeerMsg;

/// The size of the length that precedes each frame of a client connection.
pub(super) const FRAME_LENGTH_BYTES: usize = 4;

/// What a connection is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) enum ConnKind {
    /// The election port.
    Election,
    /// The quorum port.
    Quorum,
    /// The client port.
    Client,
}

/// The content of a message.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub(crate) enum Payload {
    /// Opens the connection. It is the first message towards the accepting end.
    Syn,
    /// Closes the connection.
    Fin,
    /// A notification on an election connection.
    Notification(Notification),
    /// A packet on a quorum connection.
    Packet(PeerMsg),
    /// A frame on a client connection, without its length.
    Frame(Bytes),
}

impl Payload {
    /// Packets that open and close a connection are no messages.
    pub fn is_message(&self) -> bool {
        !matches!(self, Payload::Syn | Payload::Fin)
    }
}

/// A message in flight.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Packet {
    pub id: u64,
    pub payload: Payload,
    pub sent: Instant,
    pub due: Instant,
    /// Whether this is the first frame in its channel, and so the handshake of a client connection.
    pub first: bool,
    /// Held back by a fault until it is released.
    pub held: bool,
    /// A duplicate: the receiver's TCP discards it.
    pub copy: bool,
}

/// One direction of a connection.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Channel {
    pub queue: VecDeque<Packet>,
    /// No message that is sent from now on arrives before this time. That keeps the messages in order.
    last_due: Instant,
    /// The number of `Due::Arrive` events that found the first message unable to arrive, for example because the link
    /// was cut or the receiver paused. They have to be scheduled again.
    stalled: u32,
    /// The first frame was sent.
    greeted: bool,
    /// The receiving end is open.
    pub open: bool,
    /// When the first message was sent that a cut has kept from being acknowledged.
    #[serde(skip)]
    unacknowledged_since: Option<Instant>,
    #[serde(skip)]
    slowdown: Option<tcp::Slowdown>,
}

impl Channel {
    /// Whether a fault holds the next message back.
    fn is_held(&self) -> bool {
        self.queue.front().is_some_and(|packet| packet.held)
    }
}

/// Names the channel of a connection that leads to `ends[towards]`.
#[derive(Clone, Copy)]
pub(crate) struct ChannelId {
    pub conn: u64,
    pub towards: u8,
}

impl ChannelId {
    fn both(conn: u64) -> [ChannelId; 2] {
        [ChannelId { conn, towards: 0 }, ChannelId { conn, towards: 1 }]
    }

    fn opposite(self) -> ChannelId {
        ChannelId { conn: self.conn, towards: 1 - self.towards }
    }

    /// The event at which its first message arrives.
    fn arrival(self) -> Due {
        Due::Arrive { conn: self.conn, towards: self.towards }
    }
}

/// The sender and the receiver of a channel.
#[derive(Clone, Copy)]
pub(crate) struct Direction {
    pub from: Place,
    pub to: Place,
}

/// A connection. `ends[0]` has connected to `ends[1]`; `channels[i]` leads to `ends[i]`.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Conn {
    pub kind: ConnKind,
    pub ends: [Place; 2],
    /// False while it is being made.
    pub up: bool,
    pub channels: [Channel; 2],
    /// For each end: whether everything that is sent to it is lost silently (see `dead_connections.rs`).
    #[serde(skip_serializing_if = "is_neither")]
    pub lossy: [bool; 2],
    /// For each end: whether it waits for an acknowledgement that can't come. A `Due::GiveUp` is then scheduled.
    #[serde(skip_serializing_if = "is_neither")]
    gives_up: [bool; 2],
    #[serde(skip)]
    unanswered: Option<tcp::UnansweredDial>,
}

fn is_neither(ends: &[bool; 2]) -> bool {
    *ends == [false; 2]
}

impl Conn {
    /// Whether this end is open.
    pub fn listens(&self, end: u8) -> bool {
        self.up && self.channel(end).open
    }

    pub fn channel(&self, towards: u8) -> &Channel {
        &self.channels[usize::from(towards)]
    }

    fn channel_mut(&mut self, towards: u8) -> &mut Channel {
        &mut self.channels[usize::from(towards)]
    }

    pub fn direction(&self, towards: u8) -> Direction {
        Direction { from: self.ends[usize::from(1 - towards)], to: self.ends[usize::from(towards)] }
    }

    /// The index of the end that receives what `sender` sends.
    fn receiving_end(&self, sender: Place) -> u8 {
        if self.ends[0] == sender { 1 } else { 0 }
    }

    /// The end that is not at `place`.
    pub fn other_end(&self, place: Place) -> Place {
        self.ends[usize::from(self.receiving_end(place))]
    }
}

/// The state of a link in one direction, if it is not normal.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(crate) struct LinkState {
    pub cut_since: Option<Instant>,
    /// The latency that a fault adds to each message.
    pub extra: Duration,
    /// The largest random delay of a message.
    pub jitter: Duration,
    /// Lost transmissions, in percent.
    pub loss: u32,
    /// Duplicated messages, in percent.
    pub copies: u32,
    /// Transmissions that were lost and repeated so far.
    pub resent: u32,
    /// Messages that were duplicated so far.
    pub copied: u32,
}

impl LinkState {
    /// Whether it has random faults.
    pub fn is_unsteady(&self) -> bool {
        !self.jitter.is_zero() || self.loss > 0 || self.copies > 0
    }

    fn is_usual(&self) -> bool {
        self.cut_since.is_none() && self.extra.is_zero() && !self.is_unsteady()
    }
}

/// All connections and links.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Net {
    pub conns: BTreeMap<u64, Conn>,
    /// The links that have a fault, by sender and receiver.
    pub links: BTreeMap<(ServerId, ServerId), LinkState>,
    next_conn: u64,
    next_packet: u64,
    pub rng: Rng,
    /// The random numbers for the faults of unsteady links, and for nothing else.
    chance: Rng,
    latency: Span,
    client_latency: Span,
    reset_after: Duration,
    /// How long a machine waits for an acknowledgement before it closes the connection; for ever if `None`.
    #[serde(skip)]
    ack_timeout: Option<Duration>,
    #[serde(skip)]
    pub topology: Topology,
    /// The servers whose messages wait until a scenario asks for them.
    #[serde(skip)]
    pub stepwise: Vec<Place>,
    /// The rules that wait for a matching message (see `rules.rs`). Serde skips them because `World::digest` hashes
    /// them separately.
    #[serde(skip)]
    pub rules: Vec<MessageRule>,
    /// When a link between servers was last cut, healed, slowed down or broken.
    #[serde(skip)]
    pub links_touched: Instant,
}

/// How long it takes until a connection attempt over a cut link fails, if TCP's repeated attempts aren't simulated.
const DIAL_TIMEOUT: Duration = Duration::from_millis(1000);

/// How long TCP waits for an acknowledgement before it sends again. The time doubles with each attempt.
const SEND_AGAIN: Duration = Duration::from_millis(200);

impl Net {
    pub fn new(spec: &WorldSpec, rng: Rng) -> Net {
        let dead_after_ms = spec.hazards.dead_after_ms;
        Net {
            conns: BTreeMap::new(),
            links: BTreeMap::new(),
            topology: Topology::default(),
            stepwise: Vec::new(),
            rules: Vec::new(),
            links_touched: Instant::ZERO,
            next_conn: 1,
            next_packet: 1,
            chance: rng.fork(1),
            rng,
            latency: spec.latency,
            client_latency: spec.client_latency,
            reset_after: Duration::from_millis(spec.reset_after_ms.into()),
            ack_timeout: if dead_after_ms > 0 { Some(Duration::from_millis(dead_after_ms.into())) } else { None },
        }
    }

    pub fn channel(&self, id: ChannelId) -> Option<&Channel> {
        Some(self.conns.get(&id.conn)?.channel(id.towards))
    }

    fn channel_mut(&mut self, id: ChannelId) -> Option<&mut Channel> {
        Some(self.conns.get_mut(&id.conn)?.channel_mut(id.towards))
    }

    pub fn direction(&self, id: ChannelId) -> Option<Direction> {
        Some(self.conns.get(&id.conn)?.direction(id.towards))
    }

    fn link(&self, from: Place, to: Place) -> LinkState {
        match (from, to) {
            (Place::Server(a), Place::Server(b)) => self.links.get(&(a, b)).copied().unwrap_or_default(),
            _ => LinkState::default(),
        }
    }

    /// Whether the link from `from` to `to` is cut.
    pub fn is_cut(&self, from: Place, to: Place) -> bool {
        self.link(from, to).cut_since.is_some() || self.topology.is_cut(from, to)
    }

    /// Whether a message that `sender` sends on a connection now would reach the other end.
    pub fn carries(&self, conn: u64, sender: Place) -> bool {
        self.conns.get(&conn).is_some_and(|conn| {
            let end = conn.receiving_end(sender);
            conn.listens(end) && !conn.lossy[usize::from(end)] && !self.is_cut(sender, conn.other_end(sender))
        })
    }

    /// Whether neither direction of a link is cut.
    pub fn passes_both_ways(&self, a: Place, b: Place) -> bool {
        !self.is_cut(a, b) && !self.is_cut(b, a)
    }

    /// The shortest round trip between two servers, with the delays of faults.
    pub fn usual_round_trip(&self, a: ServerId, b: ServerId) -> Duration {
        let a = Place::Server(a);
        let b = Place::Server(b);
        let one_way = Duration::from_micros(self.topology.latency(a, b).unwrap_or(self.latency).min_us);
        one_way * 2 + self.link(a, b).extra + self.link(b, a).extra
    }

    fn latency(&mut self, from: Place, to: Place) -> Duration {
        let both_servers = matches!((from, to), (Place::Server(_), Place::Server(_)));
        let span = if both_servers { self.latency } else { self.client_latency };
        let extra = if self.links.is_empty() { Duration::ZERO } else { self.link(from, to).extra };
        self.topology.latency(from, to).unwrap_or(span).draw(&mut self.rng) + extra + self.topology.delay(from, to)
    }

    /// Starts to connect. [`Due::Dialled`] completes it.
    pub fn dial(&mut self, now: Instant, kind: ConnKind, from: Place, to: Place, queue: &mut Queue) -> u64 {
        let id = self.next_conn;
        self.next_conn += 1;
        let conn = Conn {
            kind,
            ends: [from, to],
            up: false,
            channels: Default::default(),
            lossy: [false; 2],
            gives_up: [false; 2],
            unanswered: None,
        };
        self.conns.insert(id, conn);

        if let Some(timeout) = self.dial_timeout(from) {
            self.begin_dial(now, id, timeout, queue);
            return id;
        }
        let wait = if self.passes_both_ways(from, to) {
            self.latency(from, to) + self.latency(to, from)
        } else {
            DIAL_TIMEOUT
        };
        queue.push(now + wait, Due::Dialled { conn: id });
        id
    }

    /// Completes a connection attempt, and returns whether it succeeded. `listening` says whether the other process
    /// runs.
    pub fn decide_dial(&mut self, now: Instant, id: u64, listening: bool, queue: &mut Queue) -> bool {
        let Some(conn) = self.conns.get(&id) else { return false };
        let [from, to] = conn.ends;
        if !listening || conn.unanswered.is_some() || !self.passes_both_ways(from, to) {
            self.conns.remove(&id);
            return false;
        }
        if let Some(conn) = self.conns.get_mut(&id) {
            conn.up = true;
            conn.channels[0].open = true;
            conn.channels[1].open = true;
        }
        self.push(now, ChannelId { conn: id, towards: 1 }, Payload::Syn, queue);
        true
    }

    /// Whether messages on a connection, and their acknowledgements, arrive.
    fn is_acknowledged(&self, id: u64) -> bool {
        self.conns.get(&id).is_none_or(|conn| {
            let [a, b] = conn.ends;
            is_neither(&conn.lossy) && self.passes_both_ways(a, b)
        })
    }

    /// The acknowledgement timeout of one end has passed. Returns whether that end closes the connection: it does if
    /// acknowledgements still can't arrive.
    pub fn gives_up(&mut self, id: u64, end: u8) -> bool {
        let acknowledged = self.is_acknowledged(id);
        let Some(conn) = self.conns.get_mut(&id).filter(|conn| conn.listens(end)) else { return false };
        conn.gives_up[usize::from(end)] = false;
        !acknowledged
    }

    fn channels_where(&self, is_wanted: &dyn Fn(&Conn, u8) -> bool) -> Vec<ChannelId> {
        let mut found = Vec::new();
        for (id, conn) in &self.conns {
            found.extend(ChannelId::both(*id).into_iter().filter(|channel| is_wanted(conn, channel.towards)));
        }
        found
    }

    /// The open connections between two places.
    pub fn between(&self, a: Place, b: Place) -> Vec<u64> {
        self.conns.iter().filter(|(_, c)| c.up && (c.ends == [a, b] || c.ends == [b, a])).map(|(id, _)| *id).collect()
    }

    /// The channels in which `place` sends, one for each of its connections.
    pub fn channels_from(&self, place: Place) -> Vec<ChannelId> {
        let own = self.conns.iter().filter(|(_, conn)| conn.ends.contains(&place));
        own.map(|(id, conn)| ChannelId { conn: *id, towards: conn.receiving_end(place) }).collect()
    }

    /// Removes a connection and returns it.
    pub fn remove(&mut self, id: u64) -> Option<Conn> {
        self.conns.remove(&id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: Place = Place::Server(ServerId(1));
    const B: Place = Place::Server(ServerId(2));

    fn frame(n: u8) -> Payload {
        Payload::Frame(Bytes::copy_from_slice(&[n]))
    }

    /// A connection from A to B.
    fn connected() -> (Net, Queue, u64) {
        let spec = WorldSpec { latency: Span::millis(1, 50), ..WorldSpec::default() };
        let (mut net, mut queue) = (Net::new(&spec, Rng::new(3)), Queue::default());
        let conn = net.dial(Instant::ZERO, ConnKind::Quorum, A, B, &mut queue);
        let (now, _) = queue.pop().unwrap();
        assert!(net.decide_dial(now, conn, true, &mut queue));
        assert_eq!(run(&mut net, &mut queue, |_| false), [(B, Payload::Syn)]);
        (net, queue, conn)
    }

    /// Delivers everything that can arrive.
    fn run(net: &mut Net, queue: &mut Queue, paused: fn(Place) -> bool) -> Vec<(Place, Payload)> {
        let mut arrived = Vec::new();
        while let Some((_, due)) = queue.pop() {
            let Due::Arrive { conn, towards } = due else { continue };
            let place = net.conns.get(&conn).map(|c| c.ends[usize::from(towards)]);
            if let (Some(place), Some(packet)) = (place, net.arrive(ChannelId { conn, towards }, paused)) {
                arrived.push((place, packet.payload));
            }
        }
        arrived
    }

    #[test]
    fn no_message_overtakes_another_in_a_channel() {
        let (mut net, mut queue, conn) = connected();
        for n in 0..40 {
            net.send(Instant(u64::from(n) * 100), ChannelId { conn, towards: 1 }, frame(n), &mut queue);
        }
        let arrived: Vec<_> = run(&mut net, &mut queue, |_| false).into_iter().map(|(_, payload)| payload).collect();
        assert_eq!(arrived, (0..40).map(frame).collect::<Vec<_>>());
    }

    #[test]
    fn a_cut_holds_one_direction_until_it_heals() {
        let (mut net, mut queue, conn) = connected();
        net.cut(Instant::ZERO, ServerId(1), ServerId(2));
        net.send(Instant::ZERO, ChannelId { conn, towards: 1 }, frame(1), &mut queue);
        net.send(Instant::ZERO, ChannelId { conn, towards: 0 }, frame(2), &mut queue);
        net.send(Instant::ZERO, ChannelId { conn, towards: 1 }, frame(3), &mut queue);
        assert_eq!(run(&mut net, &mut queue, |_| false), [(A, frame(2))]);
        assert!(net.heal(Instant(1_000_000), ServerId(1), ServerId(2), &mut queue).is_empty());
        assert_eq!(run(&mut net, &mut queue, |_| false), [(B, frame(1)), (B, frame(3))]);
        // After a long cut the connection is reset instead.
        net.cut(Instant(1_000_000), ServerId(1), ServerId(2));
        assert_eq!(net.heal(Instant(60_000_000), ServerId(1), ServerId(2), &mut queue), [conn]);
    }

    #[test]
    fn messages_wait_for_a_frozen_receiver() {
        let (mut net, mut queue, conn) = connected();
        net.send(Instant::ZERO, ChannelId { conn, towards: 1 }, frame(1), &mut queue);
        assert!(run(&mut net, &mut queue, |place| place == B).is_empty());
        net.unstall(Instant(5), None, B, &mut queue);
        assert_eq!(run(&mut net, &mut queue, |_| false), [(B, frame(1))]);
    }

    #[test]
    fn the_other_end_learns_of_a_close_after_earlier_messages() {
        let (mut net, mut queue, conn) = connected();
        net.send(Instant::ZERO, ChannelId { conn, towards: 1 }, frame(1), &mut queue);
        net.send(Instant::ZERO, ChannelId { conn, towards: 0 }, frame(2), &mut queue);
        let lost = net.close_end(Instant(1), conn, 0, false, &mut queue);
        assert_eq!(lost.len(), 1, "what was on its way to the closed end");
        assert_eq!(net.send(Instant(2), ChannelId { conn, towards: 0 }, frame(3), &mut queue), None);
        assert_eq!(run(&mut net, &mut queue, |_| false), [(B, frame(1)), (B, Payload::Fin)]);
    }

    #[test]
    fn after_a_power_failure_the_other_end_learns_of_it_when_the_machine_is_back() {
        let (mut net, mut queue, conn) = connected();
        net.close_end(Instant(1), conn, 1, true, &mut queue);
        assert!(run(&mut net, &mut queue, |_| false).is_empty());
        net.refuse_old(Instant(9), B, &mut queue);
        net.refuse_old(Instant(9), B, &mut queue);
        assert_eq!(run(&mut net, &mut queue, |_| false), [(A, Payload::Fin)]);
    }

    #[test]
    fn connecting_fails_without_a_listener_or_over_a_cut_link() {
        let (mut net, mut queue, _) = connected();
        for (listening, cut, up) in [(true, false, true), (false, false, false), (true, true, false)] {
            if cut {
                net.cut(Instant::ZERO, ServerId(2), ServerId(1));
            }
            let conn = net.dial(Instant::ZERO, ConnKind::Quorum, A, B, &mut queue);
            // The other process may start and stop meanwhile.
            net.close_end(Instant::ZERO, conn, 1, false, &mut queue);
            assert_eq!(net.decide_dial(Instant(9), conn, listening, &mut queue), up);
        }
    }
}
