//! Imitates the timing of Linux's TCP on bad links: retransmissions, repeated connection attempts and keepalive.
//!
//! TCP doesn't learn that a link has healed, and doubles its wait after each lost retransmission. So a cut can stop a
//! connection for twice as long as the cut lasts.

use super::{ChannelId, ConnKind, Net, SEND_AGAIN};
use crate::sim::queue::{Due, Queue};
use crate::sim::view::Place;
use core::time::Duration;
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;

/// After this time without an acknowledgement, TCP sends nothing new until it gets one.
const FIRST_TIMEOUT: Duration = SEND_AGAIN.saturating_mul(2);

/// The longest time between two retransmissions.
const MAX_BACKOFF: Duration = Duration::from_secs(120);

/// The kernel's timers are late by up to an eighth.
const TIMER_SLACK_PARTS: u64 = 8;

/// When an unanswered SYN is sent again, counted from the beginning of the connection attempt (since Linux 6.5).
const DIAL_REPEATS_SECS: [u64; 10] = [1, 2, 3, 4, 5, 7, 11, 19, 35, 67];

/// The default of `cnxTimeout`.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// A real server closes an election connection that has had no acknowledgement for this long.
const ELECTION_ACK_TIMEOUT: Duration = Duration::from_secs(5);

/// A server probes an idle connection this often.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(2);

/// An election connection ends when this many intervals have passed since the last answered probe.
const KEEPALIVE_INTERVALS: u32 = 3;

/// A connection attempt that has had no response.
#[derive(Clone, Copy, Debug)]
pub(super) struct UnansweredDial {
    began: Instant,
    deadline: Instant,
}

/// What faults add to the round trip of a channel.
#[derive(Clone, Copy, Debug)]
pub(super) struct Slowdown {
    delay: Duration,
    /// When the first message was sent after `delay` had last changed. `None` unless that change was an increase of
    /// more than `FIRST_TIMEOUT`, which the sender takes for a loss.
    jumped: Option<Instant>,
}

impl Net {
    /// How long `from` tries to connect, repeating its SYN as TCP does. `None` if that isn't simulated for `from`: an
    /// attempt over a cut link then fails after `DIAL_TIMEOUT`.
    pub fn dial_timeout(&self, from: Place) -> Option<Duration> {
        match self.topology.dial_timeout(from) {
            None if matches!(from, Place::Server(_)) => Some(CONNECT_TIMEOUT),
            of_deployment => of_deployment,
        }
    }

    /// How long a machine waits for an acknowledgement before it closes a connection; for ever if `None`.
    pub(super) fn ack_timeout(&self, kind: ConnKind) -> Option<Duration> {
        match kind {
            ConnKind::Election => Some(ELECTION_ACK_TIMEOUT),
            // On a real server's other connections, the protocol's timeouts come first.
            ConnKind::Quorum | ConnKind::Client if self.topology.distances.is_some() => None,
            ConnKind::Quorum | ConnKind::Client => self.ack_timeout,
        }
    }

    pub(super) fn begin_dial(&mut self, now: Instant, id: u64, timeout: Duration, queue: &mut Queue) {
        if let Some(conn) = self.conns.get_mut(&id) {
            conn.unanswered = Some(UnansweredDial { began: now, deadline: now + timeout });
        }
        if !self.repeat_dial(now, id, queue) {
            queue.push(now, Due::Dialled { conn: id });
        }
    }

    /// Sends the first packet of a connection again. Returns false if the attempt was answered or has timed out.
    pub fn repeat_dial(&mut self, now: Instant, id: u64, queue: &mut Queue) -> bool {
        let Some(dial) = self.conns.get(&id).and_then(|conn| conn.unanswered) else { return false };
        if now >= dial.deadline {
            return false;
        }

        let response = now + self.round_trip(id);
        if self.is_acknowledged(id) && response < dial.deadline {
            if let Some(conn) = self.conns.get_mut(&id) {
                conn.unanswered = None;
            }
            queue.push(response, Due::Dialled { conn: id });
            return true;
        }

        let mut repeats = DIAL_REPEATS_SECS.iter().map(|seconds| dial.began + Duration::from_secs(*seconds));
        let repeat = repeats.find(|at| now < *at && *at < dial.deadline).unwrap_or(dial.deadline);
        queue.push(repeat, Due::Dialled { conn: id });
        true
    }

    /// Whether a connection attempt has neither been accepted nor refused.
    pub fn is_unanswered(&self, id: u64) -> bool {
        self.conns.get(&id).is_some_and(|conn| conn.unanswered.is_some())
    }

    /// Called for each message that is sent. If it can't be acknowledged, notes since when the sender waits. If the
    /// receiving end is closed, its machine answers with a reset: what is on the way back arrives within one round
    /// trip.
    pub(super) fn on_transmission(&mut self, now: Instant, id: ChannelId, queue: &mut Queue) {
        let is_acknowledged = self.is_acknowledged(id.conn);
        let Some(channel) = self.channel_mut(id) else { return };

        if !is_acknowledged {
            channel.unacknowledged_since.get_or_insert(now);
        } else if !channel.open && channel.unacknowledged_since.is_none() {
            let reset = now + self.round_trip(id.conn);
            self.move_arrivals(now, id.opposite(), &|due| due.min(reset), queue);
        }
    }

    /// Whether the next message stays with its sender because only the opposite direction is cut.
    pub(super) fn awaits_acknowledgement(&self, id: ChannelId) -> bool {
        let Some(channel) = self.channel(id) else { return false };
        let Some(since) = channel.unacknowledged_since else { return false };
        let Some(next) = channel.queue.front() else { return false };
        next.sent > since + FIRST_TIMEOUT && !self.is_acknowledged(id.conn)
    }

    /// When a message that is sent now leaves its sender. That is later than `now` only after a sudden large delay of
    /// the link. To the sender such a delay looks like a cut, until the first delayed acknowledgement arrives.
    pub(super) fn departure(&mut self, now: Instant, id: ChannelId) -> Instant {
        let Some([a, b]) = self.conns.get(&id.conn).map(|conn| conn.ends) else { return now };
        let one_way = |from, to| self.link(from, to).extra + self.topology.delay(from, to);
        let delay = one_way(a, b) + one_way(b, a);

        let Some(channel) = self.channel_mut(id) else { return now };
        let known = channel.slowdown.get_or_insert(Slowdown { delay, jumped: None });
        if delay != known.delay {
            let has_jumped = delay > known.delay + FIRST_TIMEOUT;
            *known = Slowdown { delay, jumped: has_jumped.then_some(now) };
        }

        match known.jumped {
            // The sender has stopped. It goes on when the first message after the jump is acknowledged.
            Some(jumped) if now > jumped + FIRST_TIMEOUT => now.max(jumped + delay),
            _ => now,
        }
    }

    /// Whether keepalive has ended an idle election connection at `place`. The seed decides when probes are sent.
    pub fn has_failed_keepalive(&self, now: Instant, id: u64, place: Place, seed: u64) -> bool {
        let Some(conn) = self.conns.get(&id) else { return false };
        let [a, b] = conn.ends;
        let Some(cut) = self.link(a, b).cut_since.or(self.link(b, a).cut_since) else { return false };

        let is_idle = conn.channel(conn.receiving_end(place)).unacknowledged_since.is_none();
        // The time from the last answered probe to the cut.
        let before_cut = Duration::from_micros(Rng::new(seed).below(KEEPALIVE_INTERVAL.as_micros() as u64));
        is_idle && before_cut + now.since(cut) >= KEEPALIVE_INTERVAL * KEEPALIVE_INTERVALS
    }

    /// A link has healed in at least one direction. Its connections continue with their next retransmissions.
    pub(super) fn retransmit(&mut self, now: Instant, a: Place, b: Place, queue: &mut Queue) {
        for id in self.between(a, b).into_iter().flat_map(ChannelId::both) {
            let round_trip = self.round_trip(id.conn);
            let Some(channel) = self.channel_mut(id) else { continue };

            match channel.queue.front() {
                None => channel.unacknowledged_since = None,
                Some(first) if channel.stalled > 0 => {
                    let since = channel.unacknowledged_since.map_or(first.sent, |since| since.min(first.sent));
                    let arrives = next_retransmission(since, round_trip, now, &mut self.rng) + round_trip / 2;
                    self.move_arrivals(now, id, &|due| due.max(arrives), queue);
                }
                Some(_) => {}
            }
        }
    }

    /// The receiver's machine has started again. It resets the connection only when it gets a packet of it.
    pub(super) fn delay_reset(&mut self, now: Instant, incoming: ChannelId, queue: &mut Queue) {
        let round_trip = self.round_trip(incoming.conn);
        let sent = match self.channel(incoming).and_then(|channel| channel.unacknowledged_since) {
            Some(since) => next_retransmission(since, round_trip, now, &mut self.rng),
            None => now + KEEPALIVE_INTERVAL,
        };
        self.move_arrivals(now, incoming.opposite(), &|_| sent + round_trip, queue);
    }

    fn move_arrivals(&mut self, now: Instant, id: ChannelId, to: &dyn Fn(Instant) -> Instant, queue: &mut Queue) {
        let Some(channel) = self.channel_mut(id) else { return };
        for packet in &mut channel.queue {
            packet.due = to(packet.due);
        }
        self.reschedule(now, id, queue);
    }

    fn round_trip(&mut self, id: u64) -> Duration {
        let Some([a, b]) = self.conns.get(&id).map(|conn| conn.ends) else { return Duration::ZERO };
        self.latency(a, b) + self.latency(b, a)
    }
}

/// The time of the first retransmission at or after `now`, for a packet that was lost at `sent`. TCP sends a loss probe
/// after one timeout, and retransmissions 2, 4, 8… timeouts after `sent`.
fn next_retransmission(sent: Instant, round_trip: Duration, now: Instant, rng: &mut Rng) -> Instant {
    let mut timeout = SEND_AGAIN + round_trip;
    let mut at = sent + timeout;
    while at < now {
        at = at + timeout + Duration::from_micros(rng.below(timeout.as_micros() as u64 / TIMER_SLACK_PARTS));
        timeout = (timeout * 2).min(MAX_BACKOFF);
    }
    at
}
