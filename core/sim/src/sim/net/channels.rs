//! The way of a packet through its channel: when it arrives, when it has to wait, and when it is lost.

use super::{ChannelId, Direction, Net, Packet, Payload, SEND_AGAIN, is_neither, stepwise};
use crate::sim::queue::{Due, Queue};
use crate::sim::view::Place;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;

/// How often in a row an unsteady link can lose one message. The next transmission always arrives.
const MAX_SEND_AGAIN: u32 = 6;

impl Net {
    /// Sends a message. Returns its number, or `None` if the connection is closed.
    pub fn send(&mut self, now: Instant, id: ChannelId, payload: Payload, queue: &mut Queue) -> Option<u64> {
        self.on_transmission(now, id, queue);
        if !self.is_acknowledged(id.conn) {
            self.plan_giving_up(now, id, queue);
        }

        let conn = self.conns.get(&id.conn)?;
        if conn.lossy[usize::from(id.towards)] || !conn.listens(0) || !conn.listens(1) {
            return None;
        }
        Some(self.push(now, id, payload, queue))
    }

    /// The sender will get no acknowledgement. Schedules the moment at which it closes the connection, unless an
    /// earlier message has done that.
    fn plan_giving_up(&mut self, now: Instant, id: ChannelId, queue: &mut Queue) {
        let Some(timeout) = self.conns.get(&id.conn).and_then(|conn| self.ack_timeout(conn.kind)) else { return };
        let Some(conn) = self.conns.get_mut(&id.conn) else { return };
        let end = id.opposite().towards;
        if conn.listens(end) && !conn.gives_up[usize::from(end)] {
            conn.gives_up[usize::from(end)] = true;
            queue.push(now + timeout, Due::GiveUp { conn: id.conn, end });
        }
    }

    /// Adds a packet to a channel, and schedules its arrival. Returns its number.
    pub(super) fn push(&mut self, now: Instant, id: ChannelId, payload: Payload, queue: &mut Queue) -> u64 {
        let number = self.next_packet;
        let Some(Direction { from, to }) = self.direction(id) else { return number };
        self.next_packet += 1;

        let leaves = self.departure(now, id);
        let arrives = leaves + self.latency(from, to) + self.draw_unsteady_delay(from, to);
        let is_copied = self.draw_copy(from, to, &payload);

        let Some(conn) = self.conns.get_mut(&id.conn) else { return number };
        let held = self.stepwise.contains(&to) && stepwise::waits(conn.kind, &payload);
        let channel = conn.channel_mut(id.towards);
        if held {
            channel.queue.retain(|older| !(older.held && stepwise::replaces(&payload, &older.payload)));
        }

        let first = matches!(payload, Payload::Frame(_)) && !channel.greeted;
        if first {
            channel.greeted = true;
        }
        // No message overtakes an earlier one.
        let due = arrives.max(channel.last_due);
        channel.last_due = due;
        let position = channel.queue.len();
        channel.queue.push_back(Packet { id: number, payload, sent: now, due, first, held, copy: false });
        queue.push(due, id.arrival());

        if is_copied {
            self.copy(id, position);
            queue.push(due, id.arrival());
        }
        number
    }

    /// The delay that an unsteady link adds: jitter, and the time of lost transmissions.
    fn draw_unsteady_delay(&mut self, from: Place, to: Place) -> Duration {
        let (Place::Server(from), Place::Server(to)) = (from, to) else { return Duration::ZERO };
        let Some(link) = self.links.get_mut(&(from, to)) else { return Duration::ZERO };

        let mut delay = Duration::ZERO;
        if !link.jitter.is_zero() {
            delay += Duration::from_micros(self.chance.between(0, link.jitter.as_micros() as u64));
        }

        let mut losses = 0;
        while losses < MAX_SEND_AGAIN && draw_percent(&mut self.chance, link.loss) {
            delay += SEND_AGAIN * (1 << losses);
            losses += 1;
        }
        link.resent = link.resent.saturating_add(losses);
        delay
    }

    /// Decides whether an unsteady link duplicates a message.
    fn draw_copy(&mut self, from: Place, to: Place, payload: &Payload) -> bool {
        let (Place::Server(from), Place::Server(to)) = (from, to) else { return false };
        if !payload.is_message() {
            return false;
        }
        let Some(link) = self.links.get_mut(&(from, to)) else { return false };

        let is_copied = draw_percent(&mut self.chance, link.copies);
        if is_copied {
            link.copied = link.copied.saturating_add(1);
        }
        is_copied
    }

    /// Duplicates a message in a channel. The caller has to schedule the arrival.
    pub(super) fn copy(&mut self, id: ChannelId, position: usize) {
        let Some(conn) = self.conns.get_mut(&id.conn) else { return };
        let channel = conn.channel_mut(id.towards);
        let Some(packet) = channel.queue.get(position) else { return };
        let copy = Packet { id: self.next_packet, copy: true, held: false, ..packet.clone() };
        self.next_packet += 1;
        channel.queue.insert(position + 1, copy);
    }

    /// Schedules all arrivals of a channel again.
    pub(super) fn reschedule(&mut self, now: Instant, id: ChannelId, queue: &mut Queue) {
        let Some(channel) = self.channel_mut(id) else { return };
        queue.remove_arrivals(id.conn, id.towards);
        channel.stalled = 0;

        let mut due = Instant::ZERO;
        for packet in channel.queue.iter_mut() {
            due = due.max(packet.due);
            packet.due = due;
            queue.push(due.max(now), id.arrival());
        }
        channel.last_due = due;
    }

    /// Whether a message can arrive now.
    pub fn can_arrive(&self, id: ChannelId, paused: impl Fn(Place) -> bool) -> bool {
        let Some(conn) = self.conns.get(&id.conn) else { return false };
        let channel = conn.channel(id.towards);
        if !channel.open || channel.queue.is_empty() || channel.is_held() {
            return false;
        }

        let Direction { from, to } = conn.direction(id.towards);
        !paused(to) && !self.is_cut(from, to) && !self.awaits_acknowledgement(id)
    }

    /// A message is due; `paused` says whether the receiver is paused. Returns the message, unless its connection is
    /// gone or it has to wait.
    pub fn arrive(&mut self, id: ChannelId, paused: impl Fn(Place) -> bool) -> Option<Packet> {
        let conn = self.conns.get(&id.conn)?;
        let Direction { from, to } = conn.direction(id.towards);
        let is_overdue = conn.channel(id.towards).unacknowledged_since.is_some();
        let has_to_wait = paused(to) || self.is_cut(from, to) || (is_overdue && self.awaits_acknowledgement(id));
        let has_recovered = is_overdue && self.is_acknowledged(id.conn);

        let channel = self.channel_mut(id)?;
        if !channel.open {
            return None;
        }
        if has_recovered {
            channel.unacknowledged_since = None;
        }
        if has_to_wait || channel.is_held() {
            channel.stalled += 1;
            return None;
        }
        channel.queue.pop_front()
    }

    /// Closes one end. Messages to it are lost and returned. The other end learns of it after the messages that were
    /// sent before, or not at all if `silent` (the machine lost power).
    pub fn close_end(&mut self, now: Instant, id: u64, end: u8, silent: bool, queue: &mut Queue) -> Vec<Packet> {
        let Some(conn) = self.conns.get_mut(&id) else { return Vec::new() };
        if !conn.up && end == 1 {
            // The connection isn't made yet. That is decided when it is due.
            return Vec::new();
        }

        let channel = conn.channel_mut(end);
        channel.open = false;
        channel.stalled = 0;
        let lost = core::mem::take(&mut channel.queue).into();

        let other = 1 - end;
        if !conn.listens(other) {
            self.conns.remove(&id);
        } else if !silent && !conn.lossy[usize::from(other)] {
            self.push(now, ChannelId { conn: id, towards: other }, Payload::Fin, queue);
        }
        lost
    }

    /// The sender's machine stops: messages that it could not send over a cut link are lost.
    pub fn forget_unsent(&mut self, id: ChannelId) -> Vec<Packet> {
        let Some(Direction { from, to }) = self.direction(id) else { return Vec::new() };
        if !self.is_cut(from, to) {
            return Vec::new();
        }

        let Some(channel) = self.channel_mut(id) else { return Vec::new() };
        channel.stalled = 0;
        core::mem::take(&mut channel.queue).into()
    }

    /// The sender's machine loses power: a random part of the last messages never left it.
    pub fn cut_short(&mut self, id: ChannelId) -> Vec<Packet> {
        let Some(conn) = self.conns.get_mut(&id.conn) else { return Vec::new() };
        let channel = conn.channel_mut(id.towards);
        let left = self.rng.below(channel.queue.len() as u64 + 1) as usize;
        channel.stalled = channel.stalled.min(u32::try_from(left).unwrap_or(u32::MAX));
        channel.queue.split_off(left).into()
    }

    /// The machine of `place` runs again, and refuses packets of its old connections, so their other ends learn that
    /// they are gone.
    pub fn refuse_old(&mut self, now: Instant, place: Place, queue: &mut Queue) {
        // The channels towards `place` of the connections whose end at `place` is closed.
        let dead = self.channels_where(&|conn, towards| {
            let is_closed_here = conn.direction(towards).to == place && !conn.channel(towards).open;
            conn.up && is_closed_here && is_neither(&conn.lossy)
        });

        for incoming in dead {
            let Some(outgoing) = self.channel(incoming.opposite()) else { continue };
            if outgoing.queue.iter().any(|packet| packet.payload == Payload::Fin) {
                continue;
            }
            self.push(now, incoming.opposite(), Payload::Fin, queue);
            self.delay_reset(now, incoming, queue);
        }
    }

    /// Schedules the arrival of stalled messages to `place` again, after a pause or a cut has ended. With a `sender`,
    /// only the messages from it continue.
    pub fn unstall(&mut self, now: Instant, sender: Option<Place>, place: Place, queue: &mut Queue) {
        if let Some(sender) = sender {
            self.retransmit(now, sender, place, queue);
            return;
        }

        let stalled = self
            .channels_where(&|conn, towards| conn.direction(towards).to == place && conn.channel(towards).stalled > 0);
        for id in stalled {
            self.unstall_channel(now, id, queue);
        }
    }

    fn unstall_channel(&mut self, now: Instant, id: ChannelId, queue: &mut Queue) {
        let Some(Direction { from, to }) = self.direction(id) else { return };
        let earliest = now + self.latency(from, to);
        let Some(channel) = self.channel_mut(id) else { return };

        let mut due = earliest;
        for packet in channel.queue.iter_mut() {
            due = due.max(packet.due);
            packet.due = due;
        }
        channel.last_due = channel.last_due.max(due);

        for _ in 0..channel.stalled {
            queue.push(earliest, id.arrival());
        }
        channel.stalled = 0;
    }
}

/// Whether something with this probability happens. For 0, no random number is drawn.
fn draw_percent(rng: &mut Rng, percent: u32) -> bool {
    percent > 0 && rng.below(100) < percent.into()
}
