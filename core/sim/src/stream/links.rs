//! What the messages of real servers show about the links between them.

use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::collections::order;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;
use zebu_stream::Item;
use zebu_stream::message::MessageKind;

/// A round trip is the median of this many samples.
const SAMPLES: usize = 9;

/// The most unanswered pings that are remembered.
const MAX_PINGS: usize = 256;

/// The most links. A damaged stream may name any number of servers.
const MAX_LINKS: usize = 1024;

/// A link seems cut if messages were sent for this long, and none has arrived.
const CUT_AFTER: Duration = Duration::from_millis(1500);

/// One direction between two servers.
#[derive(Clone, Debug)]
struct Link {
    ends: (ServerId, ServerId),
    /// When the unanswered pings were sent.
    pings: Vec<Instant>,
    /// From a ping to its answer, microseconds. Both times are from the sender's clock.
    round_trips: Vec<u64>,
    arrived: Option<Instant>,
    /// When the first and the last message since then were sent.
    expected: Option<(Instant, Instant)>,
}

/// All links that were used.
#[derive(Clone, Debug, Default)]
pub(super) struct Links(Vec<Link>);

impl Links {
    fn get(&self, from: ServerId, to: ServerId) -> Option<&Link> {
        self.0.iter().find(|link| link.ends == (from, to))
    }

    fn change(&mut self, ends: (ServerId, ServerId), change: &dyn Fn(&mut Link)) {
        if self.get(ends.0, ends.1).is_none() && self.0.len() < MAX_LINKS {
            self.0.push(Link { ends, pings: Vec::new(), round_trips: Vec::new(), arrived: None, expected: None });
        }
        if let Some(link) = self.0.iter_mut().find(|link| link.ends == ends) {
            change(link);
        }
    }

    /// A message was sent whose arrival would be reported.
    pub fn expect(&mut self, at: Instant, from: ServerId, to: ServerId) {
        self.change((from, to), &|link| link.expected.get_or_insert((at, at)).1 = at);
    }

    /// Takes note of an item of `server`.
    pub fn apply(&mut self, at: Instant, server: ServerId, item: &Item) {
        match item {
            Item::Sent(message) => self.change((server, message.peer), &|link| link.sent(at, message.message_kind())),
            Item::Received(message) => {
                self.change((message.peer, server), &|link| (link.arrived, link.expected) = (Some(at), None));
                if message.message_kind() == MessageKind::Pong {
                    self.change((server, message.peer), &|link| link.answered(at));
                }
            }
            Item::Started | Item::Stopped | Item::Halted(_) | Item::Gap | Item::Summarising(_) => {
                self.interrupt(server);
                self.0.iter_mut().filter(|link| link.ends.1 == server).for_each(|link| link.arrived = None);
            }
            Item::Paused(_) | Item::Silent(_) => self.interrupt(server),
            // The demo says itself what is cut.
            Item::Links { .. } => self.0.iter_mut().for_each(Link::interrupt),
            _ => {}
        }
    }

    fn interrupt(&mut self, server: ServerId) {
        self.0.iter_mut().filter(|link| link.ends.0 == server || link.ends.1 == server).for_each(Link::interrupt);
    }

    /// The usual round trip between two servers in microseconds, if one has led the other.
    pub fn round_trip_us(&self, a: ServerId, b: ServerId) -> Option<u64> {
        let both = self.get(a, b).into_iter().chain(self.get(b, a));
        let mut samples: Vec<u64> = both.flat_map(|link| &link.round_trips).copied().collect();
        order::sort_by(&mut samples, u64::cmp);
        samples.get(samples.len().saturating_sub(1) / 2).copied()
    }

    /// When the last message arrived.
    pub fn arrived(&self, from: ServerId, to: ServerId) -> Option<Instant> {
        self.get(from, to)?.arrived
    }

    /// If messages don't arrive: when the first and the last of them were sent.
    pub fn losses(&self, from: ServerId, to: ServerId) -> Option<(Instant, Instant)> {
        self.get(from, to)?.expected.filter(|(first, last)| *first + CUT_AFTER <= *last)
    }
}

impl Link {
    fn sent(&mut self, at: Instant, kind: MessageKind) {
        match kind {
            MessageKind::Ping if self.pings.len() < MAX_PINGS => self.pings.push(at),
            // Earlier pings belong to another connection, or may be ignored.
            MessageKind::UpToDate => self.pings.clear(),
            _ => {}
        }
    }

    /// Pings are answered in order.
    fn answered(&mut self, at: Instant) {
        if !self.pings.is_empty() {
            self.round_trips.push(at.0.saturating_sub(self.pings.remove(0).0));
        }
        if self.round_trips.len() > SAMPLES {
            self.round_trips.remove(0);
        }
    }

    /// What is under way says nothing about the network.
    fn interrupt(&mut self) {
        self.pings.clear();
        self.expected = None;
    }
}
