//! Splits a failure into impairments, and begins and ends those for `schedule.rs`.
//!
//! An impairment is what a failure does to one server, one client, or one direction of a link. For example, the crash
//! of a site with two servers is two impairments `Down`.

use super::description::FailureSpec;
use crate::sim::cluster::Cluster;
use crate::sim::command::fault::Fault;
use crate::sim::command::{ClientId, Command, DiskDamage};
use crate::sim::deployment::Location;
use crate::sim::topology::LinkEnd;
use crate::sim::view::Place;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::id::ServerId;

/// One effect of a failure. Impairments begin in the order of the variants, and end in the opposite order. So a server
/// has no power before it is killed, and is killed before its disk is wiped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Impairment {
    NoPower(ServerId),
    Cut(LinkEnd, LinkEnd),
    Delay(LinkEnd, LinkEnd),
    Loss(ServerId, ServerId),
    DiskDelay(ServerId),
    DiskFull(ServerId),
    Paused(ServerId),
    ClientPaused(ClientId),
    Down(ServerId),
    Wiped(ServerId),
}

/// The impairments while a failure is in effect.
pub(super) fn impairments_of(cluster: &Cluster, failure: &FailureSpec) -> Vec<Impairment> {
    let servers = |of, make: fn(ServerId) -> Impairment| servers_at(cluster, of).into_iter().map(make).collect();
    let cuts = |links| both_ways(links, Impairment::Cut);
    let delays = |links| both_ways(links, Impairment::Delay);

    match failure {
        FailureSpec::Crash(of) => servers(of, Impairment::Down),
        FailureSpec::PowerOff(of) => {
            let mut of_clients = links_into(cluster, of);
            of_clients.retain(|(_, to)| matches!(to, LinkEnd::Clients(_)));
            [servers(of, Impairment::NoPower), servers(of, Impairment::Down), cuts(of_clients)].concat()
        }
        FailureSpec::FullDisk(of) => servers(of, Impairment::DiskFull),
        FailureSpec::LostDisk(of) => [servers(of, Impairment::Down), servers(of, Impairment::Wiped)].concat(),
        FailureSpec::LossyNetwork { of, .. } => losses(&links_into(cluster, of)),
        FailureSpec::Pause(of) => servers(of, Impairment::Paused),
        FailureSpec::CutOff(of) => cuts(links_into(cluster, of)),
        FailureSpec::CutIncoming(of) => {
            links_into(cluster, of).iter().map(|(from, to)| Impairment::Cut(*from, *to)).collect()
        }
        FailureSpec::SlowDisk { of, .. } => servers(of, Impairment::DiskDelay),
        FailureSpec::SlowNetwork { of, .. } => delays(links_into(cluster, of)),
        FailureSpec::CutLink(between) | FailureSpec::FlappingLink { between, .. } => {
            cuts(links_between(cluster, between))
        }
        FailureSpec::SlowLink { between, .. } => delays(links_between(cluster, between)),
        FailureSpec::PauseClient(client) => Vec::from([Impairment::ClientPaused(*client)]),
        FailureSpec::ResetLink(_) | FailureSpec::Reconnect { .. } => Vec::new(),
    }
}

/// The size of a failure's impairments: milliseconds of delay, or percent of loss. It is 0 if they have none.
pub(super) fn impairment_size(failure: &FailureSpec) -> u32 {
    match *failure {
        FailureSpec::SlowDisk { delay_ms, .. }
        | FailureSpec::SlowNetwork { delay_ms, .. }
        | FailureSpec::SlowLink { delay_ms, .. } => delay_ms,
        FailureSpec::LossyNetwork { percent, .. } => percent,
        FailureSpec::Crash(_)
        | FailureSpec::PowerOff(_)
        | FailureSpec::FullDisk(_)
        | FailureSpec::LostDisk(_)
        | FailureSpec::Pause(_)
        | FailureSpec::CutOff(_)
        | FailureSpec::CutIncoming(_)
        | FailureSpec::CutLink(_)
        | FailureSpec::FlappingLink { .. }
        | FailureSpec::PauseClient(_)
        | FailureSpec::ResetLink(_)
        | FailureSpec::Reconnect { .. } => 0,
    }
}

fn servers_at(cluster: &Cluster, location: &Location) -> Vec<ServerId> {
    match location {
        Location::Server(id) => cluster.servers.processes.ids().filter(|other| other == id).collect(),
        Location::Site(name) => match cluster.cx.options.deployment() {
            Some(deployment) => deployment.servers_in(name).collect(),
            None => Vec::new(),
        },
    }
}

/// The ends of links at a location: its servers, and for a site also its clients. Empty if there is no such location.
pub(super) fn nodes_at(cluster: &Cluster, location: &Location) -> Vec<LinkEnd> {
    let mut nodes: Vec<LinkEnd> = servers_at(cluster, location).into_iter().map(LinkEnd::Server).collect();
    if let Location::Site(name) = location
        && let Some(site) = cluster.cx.options.deployment().and_then(|deployment| deployment.site_index(name))
    {
        nodes.push(LinkEnd::Clients(site));
    }
    nodes
}

fn links_into(cluster: &Cluster, location: &Location) -> Vec<(LinkEnd, LinkEnd)> {
    let inside = nodes_at(cluster, location);
    let sites = cluster.cx.options.deployment().map_or(1, |deployment| deployment.sites.len());
    let all = cluster.servers.processes.ids().map(LinkEnd::Server).chain((0..sites).map(LinkEnd::Clients));
    let outside: Vec<LinkEnd> = all.filter(|node| !inside.contains(node)).collect();
    links(&outside, &inside)
}

pub(super) fn links_between(cluster: &Cluster, [a, b]: &[Location; 2]) -> Vec<(LinkEnd, LinkEnd)> {
    links(&nodes_at(cluster, a), &nodes_at(cluster, b))
}

/// Whether an impairment is still in effect in the cluster. A command may have repaired it before its fault has ended.
pub(super) fn is_impaired(cluster: &Cluster, impairment: Impairment) -> bool {
    let process = |id| cluster.servers.processes.of(id);
    let link = |from, to| cluster.net.links.get(&(from, to)).copied().unwrap_or_default();
    match impairment {
        Impairment::NoPower(id) | Impairment::Down(id) | Impairment::Wiped(id) => {
            process(id).is_some_and(|p| !p.is_running())
        }
        Impairment::DiskFull(id) => process(id).is_some_and(|p| p.is_disk_filled()),
        Impairment::Loss(from, to) => link(from, to).loss > 0,
        Impairment::Paused(id) => cluster.is_paused(Place::Server(id)),
        Impairment::ClientPaused(id) => cluster.is_paused(Place::Client(id)),
        Impairment::DiskDelay(id) => process(id).is_some_and(|p| !p.disk.extra.is_zero()),
        Impairment::Cut(LinkEnd::Server(from), LinkEnd::Server(to)) => link(from, to).cut_since.is_some(),
        Impairment::Delay(LinkEnd::Server(from), LinkEnd::Server(to)) => !link(from, to).extra.is_zero(),
        Impairment::Cut(from, to) => cluster.net.topology.client_cuts.contains(&(from, to)),
        Impairment::Delay(from, to) => cluster.net.topology.client_delays.contains_key(&(from, to)),
    }
}

/// Begins an impairment, or changes its size (see `impairment_size`). `both` says that the opposite direction of a cut
/// begins too, so that one command cuts both.
pub(super) fn impair(cluster: &mut Cluster, impairment: Impairment, size: u32, both: bool) {
    let topology = &mut cluster.net.topology;
    match impairment {
        Impairment::NoPower(server) => {
            topology.powered_off.insert(server);
        }
        Impairment::Down(server) => cluster.command_if_needed(&Command::Kill { server }),
        Impairment::Wiped(server) => {
            cluster.command_if_needed(&Command::Damage { server, what: DiskDamage::Everything });
        }
        Impairment::DiskFull(server) => cluster.servers.fill_disk(&mut cluster.cx, server, 0),
        Impairment::Loss(from, to) => {
            let fault = Fault::Unsteady { from, to, jitter_ms: 0, loss_percent: size, copy_percent: 0 };
            cluster.command_if_needed(&Command::Fault(fault));
        }
        Impairment::Paused(server) => cluster.command_if_needed(&Command::Pause { server }),
        Impairment::ClientPaused(client) => cluster.command_if_needed(&Command::PauseClient { client }),
        Impairment::DiskDelay(server) => cluster.command_if_needed(&Command::DiskDelay { server, millis: size }),
        Impairment::Cut(LinkEnd::Server(from), LinkEnd::Server(to)) => {
            if !is_impaired(cluster, impairment) {
                cluster.command_if_needed(&Command::Cut { from, to, both });
            }
        }
        Impairment::Delay(LinkEnd::Server(from), LinkEnd::Server(to)) => {
            cluster.command_if_needed(&Command::Delay { from, to, millis: size });
        }
        Impairment::Cut(from, to) => {
            topology.client_cuts.insert((from, to));
        }
        Impairment::Delay(from, to) => {
            topology.client_delays.insert((from, to), Duration::from_millis(size.into()));
        }
    }
}

/// Ends an impairment, unless a command has done that. `both` says that the opposite direction of a cut ends too.
pub(super) fn end_impairment(cluster: &mut Cluster, impairment: Impairment, both: bool) {
    if !is_impaired(cluster, impairment) {
        return;
    }
    match impairment {
        Impairment::NoPower(server) => {
            cluster.net.topology.powered_off.remove(&server);
        }
        Impairment::Down(server) => cluster.command_if_needed(&Command::Restart { server }),
        Impairment::Wiped(server) => cluster.clients.measure_empty_start(&cluster.cx, server),
        Impairment::DiskFull(server) => {
            cluster.command_if_needed(&Command::Fault(Fault::DiskFull { server, full: false }));
        }
        Impairment::Paused(server) => cluster.command_if_needed(&Command::Resume { server }),
        Impairment::ClientPaused(client) => cluster.command_if_needed(&Command::ResumeClient { client }),
        Impairment::DiskDelay(_) | Impairment::Loss(..) | Impairment::Delay(LinkEnd::Server(_), LinkEnd::Server(_)) => {
            impair(cluster, impairment, 0, false);
        }
        Impairment::Cut(LinkEnd::Server(from), LinkEnd::Server(to)) => {
            cluster.command_if_needed(&Command::Heal { from, to, both })
        }
        Impairment::Cut(from, to) => {
            cluster.net.topology.client_cuts.remove(&(from, to));
            for channel in cluster.net.channels_on(from, to) {
                let Some(direction) = cluster.net.direction(channel) else { continue };
                cluster.net.unstall(cluster.cx.now, Some(direction.from), direction.to, &mut cluster.cx.queue);
            }
        }
        Impairment::Delay(from, to) => {
            cluster.net.topology.client_delays.remove(&(from, to));
        }
    }
}

pub(super) fn reset_link(cluster: &mut Cluster, between: &[Location; 2]) {
    for link in links_between(cluster, between) {
        match link {
            (LinkEnd::Server(a), LinkEnd::Server(b)) => cluster.command_if_needed(&Command::Reset { a, b }),
            (a, b) => {
                for channel in cluster.net.channels_on(a, b) {
                    cluster.reset(channel.conn);
                }
            }
        }
    }
}

impl Impairment {
    /// For a cut, the cut of the opposite direction. Any other impairment is returned unchanged.
    pub fn reversed(self) -> Impairment {
        if let Impairment::Cut(from, to) = self { Impairment::Cut(to, from) } else { self }
    }

    /// Whether it is on a link between clients and a server.
    pub fn is_on_client_link(self) -> bool {
        let (Impairment::Cut(from, to) | Impairment::Delay(from, to)) = self else { return false };
        !matches!((from, to), (LinkEnd::Server(_), LinkEnd::Server(_)))
    }
}

/// All links from a node in `from` to another one in `to`. Clients have no links to each other.
fn links(from: &[LinkEnd], to: &[LinkEnd]) -> Vec<(LinkEnd, LinkEnd)> {
    let pairs = from.iter().flat_map(|a| to.iter().map(move |b| (*a, *b)));
    pairs.filter(|(a, b)| a != b && !matches!((a, b), (LinkEnd::Clients(_), LinkEnd::Clients(_)))).collect()
}

fn both_ways(links: Vec<(LinkEnd, LinkEnd)>, make: fn(LinkEnd, LinkEnd) -> Impairment) -> Vec<Impairment> {
    links.into_iter().flat_map(|(a, b)| [make(a, b), make(b, a)]).collect()
}

/// Only links between servers can lose packets.
fn losses(links: &[(LinkEnd, LinkEnd)]) -> Vec<Impairment> {
    let mut losses = Vec::new();
    for link in links {
        if let (LinkEnd::Server(a), LinkEnd::Server(b)) = *link {
            losses.extend([Impairment::Loss(a, b), Impairment::Loss(b, a)]);
        }
    }
    losses
}
