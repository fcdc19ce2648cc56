//! Cuts, delays and repairs the links between servers.

use super::{ChannelId, Net, Payload};
use crate::sim::command::fault::UnsteadyLink;
use crate::sim::queue::Queue;
use crate::sim::topology::LinkEnd;
use crate::sim::view::{LinkView, Place};
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::peer::PeerMsg;

/// The random faults of a link in one direction.
pub(crate) struct Unsteadiness {
    /// The largest random delay of a message.
    pub jitter: Duration,
    pub loss_percent: u32,
    pub copy_percent: u32,
}

impl Unsteadiness {
    pub const NONE: Unsteadiness = Unsteadiness { jitter: Duration::ZERO, loss_percent: 0, copy_percent: 0 };
}

impl Net {
    /// Cuts all links between the groups. The servers that are in no group form one more.
    pub fn partition(&mut self, now: Instant, servers: Vec<ServerId>, groups: &[Vec<ServerId>]) {
        let group_of = |server| groups.iter().rposition(|group| group.contains(server));
        for from in &servers {
            for to in servers.iter().filter(|to| group_of(to) != group_of(from)) {
                self.cut(now, *from, *to);
            }
        }
    }

    /// Cuts one direction.
    pub fn cut(&mut self, now: Instant, from: ServerId, to: ServerId) {
        self.links.entry((from, to)).or_default().cut_since.get_or_insert(now);
    }

    /// Heals one direction. Returns the connections that were cut for too long and have to be reset.
    pub fn heal(&mut self, now: Instant, from: ServerId, to: ServerId, queue: &mut Queue) -> Vec<u64> {
        let Some(link) = self.links.get_mut(&(from, to)) else { return Vec::new() };
        let Some(since) = link.cut_since.take() else { return Vec::new() };
        if link.is_usual() {
            self.links.remove(&(from, to));
        }

        if now.since(since) >= self.reset_after {
            return self.between(Place::Server(from), Place::Server(to));
        }
        self.unstall(now, Some(Place::Server(from)), Place::Server(to), queue);
        Vec::new()
    }

    /// Sets the extra latency of one direction.
    pub fn delay(&mut self, from: ServerId, to: ServerId, extra: Duration) {
        self.links.entry((from, to)).or_default().extra = extra;
        self.links.retain(|_, link| !link.is_usual());
    }

    /// Sets the random faults of one direction.
    pub fn unsteady(&mut self, from: ServerId, to: ServerId, faults: Unsteadiness) {
        let link = self.links.entry((from, to)).or_default();
        link.jitter = faults.jitter;
        link.loss = faults.loss_percent;
        link.copies = faults.copy_percent;
        self.links.retain(|_, link| !link.is_usual());
    }

    /// The two ends of a connection, if it is open and a SNAP packet is in flight on it.
    pub fn snapshot_ends(&self, conn: u64) -> Option<[Place; 2]> {
        let conn = self.conns.get(&conn).filter(|conn| conn.listens(0) && conn.listens(1))?;
        let mut packets = conn.channels.iter().flat_map(|channel| &channel.queue);
        packets.any(|packet| matches!(packet.payload, Payload::Packet(PeerMsg::Snap { .. }))).then_some(conn.ends)
    }

    pub fn link_views(&self) -> Vec<LinkView> {
        self.links
            .iter()
            .map(|((from, to), link)| LinkView {
                from: *from,
                to: *to,
                cut: link.cut_since.is_some(),
                delay_ms: u32::try_from(link.extra.as_millis()).unwrap_or(u32::MAX),
            })
            .collect()
    }

    pub fn cut_and_delay(&self, from: LinkEnd, to: LinkEnd) -> (bool, Duration) {
        if let (LinkEnd::Server(from), LinkEnd::Server(to)) = (from, to) {
            let link = self.links.get(&(from, to)).copied().unwrap_or_default();
            return (link.cut_since.is_some(), link.extra);
        }
        let is_cut = self.topology.client_cuts.contains(&(from, to));
        let delay = self.topology.client_delays.get(&(from, to)).copied().unwrap_or_default();
        (is_cut, delay)
    }

    /// The channels of open connections that lead from one end of a link to the other.
    pub fn channels_on(&self, from: LinkEnd, to: LinkEnd) -> Vec<ChannelId> {
        self.channels_where(&|conn, towards| {
            let direction = conn.direction(towards);
            conn.up && self.topology.node(direction.from) == from && self.topology.node(direction.to) == to
        })
    }

    pub fn unsteady_links(&self) -> Vec<UnsteadyLink> {
        let links = self.links.iter().filter(|(_, link)| link.is_unsteady());
        let links = links.map(|((from, to), link)| UnsteadyLink {
            from: *from,
            to: *to,
            jitter_ms: u32::try_from(link.jitter.as_millis()).unwrap_or(u32::MAX),
            loss_percent: link.loss,
            copy_percent: link.copies,
            resent: link.resent,
            copies: link.copied,
        });
        links.collect()
    }
}
