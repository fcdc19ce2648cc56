//! The network beyond the links between servers: sites, the links of their clients, and machines without power.

use crate::sim::spec::Span;
use crate::sim::view::Place;
use alloc::sync::Arc;
use core::time::Duration;
use zebu_protocol::collections::{BTreeMap, BTreeSet};
use zebu_protocol::id::ServerId;
use zebu_stream::ClientId;

/// One end of a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LinkEnd {
    Server(ServerId),
    /// All clients of the site with this index.
    Clients(usize),
}

/// The latencies of a deployment's network, and how long its servers and clients try to connect.
#[derive(Debug)]
pub(crate) struct Distances {
    pub one_way: BTreeMap<(LinkEnd, LinkEnd), Span>,
    pub server_dial_timeout: Duration,
    pub client_dial_timeout: Duration,
}

/// What `Net` knows besides the links between servers. It is empty in a world without a deployment and without timed
/// faults.
#[derive(Clone, Debug, Default)]
pub(crate) struct Topology {
    pub distances: Option<Arc<Distances>>,
    /// The index of each client's site. A client that isn't listed is in the first site.
    pub client_sites: BTreeMap<ClientId, usize>,
    /// Links between clients and servers that are cut, in one direction each.
    pub client_cuts: BTreeSet<(LinkEnd, LinkEnd)>,
    pub client_delays: BTreeMap<(LinkEnd, LinkEnd), Duration>,
    /// Servers whose machine has no power. A connection attempt to one gets no response, not even a refusal.
    pub powered_off: BTreeSet<ServerId>,
}

impl Topology {
    pub fn node(&self, place: Place) -> LinkEnd {
        match place {
            Place::Server(id) => LinkEnd::Server(id),
            Place::Client(id) => LinkEnd::Clients(self.client_sites.get(&id).copied().unwrap_or(0)),
        }
    }

    fn link(&self, from: Place, to: Place) -> (LinkEnd, LinkEnd) {
        (self.node(from), self.node(to))
    }

    pub fn is_cut(&self, from: Place, to: Place) -> bool {
        let is_off = |place| matches!(place, Place::Server(id) if self.powered_off.contains(&id));
        if is_off(from) || is_off(to) {
            return true;
        }
        !self.client_cuts.is_empty() && self.client_cuts.contains(&self.link(from, to))
    }

    pub fn latency(&self, from: Place, to: Place) -> Option<Span> {
        self.distances.as_ref()?.one_way.get(&self.link(from, to)).copied()
    }

    pub fn delay(&self, from: Place, to: Place) -> Duration {
        self.client_delays.get(&self.link(from, to)).copied().unwrap_or_default()
    }

    pub fn dial_timeout(&self, from: Place) -> Option<Duration> {
        self.distances.as_ref().map(|distances| match from {
            Place::Server(_) => distances.server_dial_timeout,
            Place::Client(_) => distances.client_dial_timeout,
        })
    }
}
