//! The state of the network between two sites, for the lines that the lab draws between them.

use crate::sim::context::Context;
use crate::sim::deployment::{Deployment, Location};
use crate::sim::net::Net;
use crate::sim::topology::LinkEnd;
use alloc::vec::Vec;
use core::time::Duration;

/// The network path between two machines at this moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Route {
    /// The usual round trip, with the delays of faults.
    pub round_trip: Duration,
    /// Whether a fault delays it.
    pub is_slowed: bool,
    /// Whether both directions are cut.
    pub is_cut: bool,
}

impl Net {
    /// The routes between the servers of the sites with these indexes.
    pub fn routes(&self, cx: &Context, a: usize, b: usize) -> Vec<Route> {
        let Some(deployment) = cx.options.deployment() else { return Vec::new() };
        let others = machines_in(deployment, b);

        let mut routes = Vec::new();
        for (from, here) in machines_in(deployment, a) {
            for (to, there) in others.iter().filter(|(to, _)| *to != from) {
                let (forth_cut, forth) = self.cut_and_delay(from, *to);
                let (back_cut, back) = self.cut_and_delay(*to, from);
                routes.push(Route {
                    round_trip: Duration::from_micros(deployment.round_trip_us(&here, there).into()) + forth + back,
                    is_slowed: !(forth + back).is_zero(),
                    is_cut: forth_cut && back_cut,
                });
            }
        }
        routes
    }
}

/// The servers of the site with this index, or its clients if it has no servers.
fn machines_in(deployment: &Deployment, index: usize) -> Vec<(LinkEnd, Location)> {
    let Some(site) = deployment.sites.get(index) else { return Vec::new() };
    let mut machines: Vec<_> =
        deployment.servers_in(&site.name).map(|id| (LinkEnd::Server(id), Location::Server(id))).collect();
    if machines.is_empty() {
        machines.push((LinkEnd::Clients(index), Location::Site(site.name.clone())));
    }
    machines
}
