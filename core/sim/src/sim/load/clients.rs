//! The clients that make the load. They are real client sessions, but views and traces leave them out.
//!
//! They share the work like the instances of one application: a request goes to the next connected client that has the
//! fewest pending ones.

use super::measurements::Measurements;
use crate::sim::World;
use crate::sim::actor::Actor;
use crate::sim::deployment::{Deployment, Load};
use crate::sim::queue::Due;
use crate::sim::view::Place;
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_client::client::{Client, ClientEvent, command_line};
use zebu_protocol::collections::{BTreeMap, order};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::ServerId;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::Request;
use zebu_protocol::wire::op::OpCode;
use zebu_protocol::wire::txn::TxnHeader;
use zebu_stream::ClientId;

/// The znode that the load writes and reads.
pub const LOAD_ZNODE: &str = "/zebu-load";

/// Clients with lower ids belong to the user.
const FIRST_CLIENT: u32 = 1_000_000;

/// A client with this many pending requests takes no more.
const MAX_PENDING: usize = 100;

/// The load begins by then, even if some servers don't serve.
const LATEST_START: Instant = Instant(3_000_000);

/// The state of the load.
#[derive(Clone, Debug)]
pub(in crate::sim) struct LoadClients {
    rates: Load,
    count: u32,
    /// The clients whose turn it is to write and to read.
    turns: [u32; 2],
    /// Reads that are due, times the writes per second.
    read_credit: u32,
    has_znode: bool,
    /// When the pending writes were sent, by client and xid.
    sent: BTreeMap<(ClientId, i32), Instant>,
    /// The committed transactions that were searched for expired sessions.
    searched: usize,
    measurements: Option<Measurements>,
}

/// The clients of a site at one moment.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SiteClients {
    /// How many are connected to each server, as far as they know.
    pub connected: BTreeMap<ServerId, u32>,
    /// How many look for a server.
    pub disconnected: u32,
}

impl LoadClients {
    fn interval(&self) -> Duration {
        Duration::from_secs(1) / self.rates.writes_per_second
    }
}

impl World {
    /// What the clients of the deployment have experienced, once its load has begun.
    pub fn measurements(&self) -> Option<&Measurements> {
        self.load.as_ref()?.measurements.as_ref()
    }

    /// The clients of the load, in the order of [`Deployment::sites`].
    pub fn site_clients(&self) -> Vec<SiteClients> {
        let mut sites = alloc::vec![SiteClients::default(); self.deployment().map_or(0, |all| all.sites.len())];
        for (id, actor) in self.clients.range(ClientId(FIRST_CLIENT)..) {
            let site = self.net.topology.client_sites.get(id).and_then(|index| sites.get_mut(*index));
            match site {
                Some(site) if actor.client.is_served() => *site.connected.entry(actor.home).or_default() += 1,
                Some(site) => site.disconnected += 1,
                None => {}
            }
        }
        sites
    }

    pub(in crate::sim) fn plan_load(&mut self, rates: Load) {
        let load = LoadClients {
            rates,
            count: 0,
            turns: [0; 2],
            read_credit: 0,
            has_znode: false,
            sent: BTreeMap::new(),
            searched: 0,
            measurements: None,
        };
        self.queue.push(self.now + load.interval(), Due::Load);
        self.load = Some(Box::new(load));
    }

    /// Whether it is a client of the load.
    pub(in crate::sim) fn is_load(&self, place: Place) -> bool {
        self.load.is_some() && matches!(place, Place::Client(id) if id.0 >= FIRST_CLIENT)
    }

    fn measure(&mut self, change: impl FnOnce(&mut Measurements, Instant)) {
        if let Some(measurements) = self.load.as_mut().and_then(|load| load.measurements.as_mut()) {
            change(measurements, self.now);
        }
    }

    /// To be called when the ensemble may have gained or lost its leader.
    pub(in crate::sim) fn measure_leader(&mut self, is_new: bool) {
        if self.load.is_some() {
            let has_leader = self.working_leader().is_some();
            self.measure(|measurements, now| {
                measurements.set_has_leader(now, has_leader);
                measurements.at(now).elections += u32::from(is_new);
            });
        }
    }

    /// The next write is due, with its share of the reads.
    pub(in crate::sim) fn on_load(&mut self) -> Option<(Place, bool)> {
        let load = self.load.as_mut()?;
        self.queue.push(self.now + load.interval(), Due::Load);
        if load.measurements.is_none() {
            self.begin_load();
            return Some((self.first_place(), true));
        }

        load.read_credit += load.rates.reads_per_second;
        let reads = load.read_credit / load.rates.writes_per_second;
        load.read_credit %= load.rates.writes_per_second;

        let verb = if load.has_znode { "set " } else { "create " };
        match self.send_load(&[verb, LOAD_ZNODE, " 1"].concat()) {
            Some(request) => self.load.as_mut()?.sent.extend([(request, self.now)]),
            None => self.measure(|measurements, now| measurements.at(now).failed_writes += 1),
        }
        for _ in 0..reads {
            self.send_load(&["get ", LOAD_ZNODE].concat());
        }

        self.count_expired_sessions();
        Some((self.first_place(), true))
    }

    /// Connects the clients when the servers are ready, and begins to measure when the clients are.
    fn begin_load(&mut self) {
        let is_late = self.now >= LATEST_START;
        if is_late || self.processes.iter().all(|process| process.serves() || !process.is_running()) {
            self.add_load_clients(self.deployment().map_or(0, |all| all.sites.iter().map(|site| site.clients).sum()));
        }

        let are_connected = self.site_clients().iter().all(|site| site.disconnected == 0);
        let has_leader = self.working_leader().is_some();
        if let Some(load) = self.load.as_mut().filter(|load| load.count > 0 && (are_connected || is_late)) {
            load.searched = self.checks.committed();
            load.measurements = Some(Measurements::new(self.now, load.interval(), has_leader));
        }
    }

    /// Adds clients until there are `total`.
    fn add_load_clients(&mut self, total: u32) {
        let (Some(deployed), Some(load)) = (&self.deployed, &mut self.load) else { return };
        let homes = first_homes(&deployed.description);
        let added = load.count..total;
        load.count = load.count.max(total);

        for number in added {
            let (id, (site, server)) = (ClientId(FIRST_CLIENT + number), homes[number as usize % homes.len()]);
            self.net.topology.client_sites.insert(id, site);
            self.clients.insert(id, Actor::new(id, server, self.spec.session_ms));
            self.redial(id, Duration::ZERO);
        }
    }

    /// Makes `count` clients connect at once.
    pub(in crate::sim) fn reconnect_load(&mut self, count: u32) {
        for id in (FIRST_CLIENT..FIRST_CLIENT + count).map(ClientId) {
            self.leave_server(id);
            self.redial(id, Duration::ZERO);
        }
        self.add_load_clients(count);
    }

    /// Returns the client and the xid, or `None` if no client can send it.
    fn send_load(&mut self, line: &str) -> Option<(ClientId, i32)> {
        let request = command_line::parse(line).ok()?;
        let id = self.next_load_client(is_read(&request))?;

        let mut out = Vec::new();
        let xid = self.clients.get_mut(&id)?.client.ask(self.now, request.clone(), &mut out).ok()?;
        self.checks.on_request(id, xid, &request);
        self.client_outputs(id, out);
        Some((id, xid))
    }

    fn next_load_client(&mut self, is_read: bool) -> Option<ClientId> {
        let load = self.load.as_mut()?;
        let turn = &mut load.turns[usize::from(is_read)];
        let mut best = (MAX_PENDING, None);
        for number in (*turn..load.count).chain(0..*turn) {
            let client = &self.clients.get(&ClientId(FIRST_CLIENT + number))?.client;
            let pending = client.pending().count();
            if client.is_served() && pending < best.0 {
                best = (pending, Some(number));
            }
            if best.0 == 0 {
                break;
            }
        }

        let number = best.1?;
        *turn = number + 1;
        Some(ClientId(FIRST_CLIENT + number))
    }

    pub(in crate::sim) fn on_load_event(&mut self, id: ClientId, event: ClientEvent) {
        match event {
            ClientEvent::Connected { .. } => self.measure(|measurements, now| measurements.at(now).connects += 1),
            ClientEvent::Answer { request, .. } if is_read(&request) => {
                self.measure(|measurements, now| measurements.at(now).reads += 1);
            }
            ClientEvent::Answer { xid, outcome, .. } => self.on_load_write((id, xid), outcome.err()),
            ClientEvent::Unanswered { xid, .. } => self.on_load_write((id, xid), Some(ZkError::ConnectionLoss)),
            ClientEvent::Over(_) => self.renew_load_session(id),
            ClientEvent::Auth { .. } | ClientEvent::Watch { .. } | ClientEvent::Disconnected => {}
        }
    }

    fn on_load_write(&mut self, request: (ClientId, i32), error: Option<ZkError>) {
        let Some(load) = &mut self.load else { return };
        let Some(sent) = load.sent.remove(&request) else { return };
        match error {
            // These errors are committed like any write. Somebody else has created or deleted the znode.
            None | Some(ZkError::NodeExists | ZkError::NoNode | ZkError::NoAuth) => {
                load.has_znode = error != Some(ZkError::NoNode);
                self.measure(|measurements, now| measurements.on_write(now, sent));
            }
            Some(_) => self.measure(|measurements, now| measurements.at(now).failed_writes += 1),
        }
    }

    fn renew_load_session(&mut self, id: ClientId) {
        let Some(actor) = self.clients.get_mut(&id) else { return };
        actor.client = Client::new(self.spec.session_ms);
        if let Some(conn) = actor.conn.take() {
            self.close(conn, Place::Client(id), false);
        }
        self.redial(id, Duration::ZERO);
    }

    fn count_expired_sessions(&mut self) {
        let Some(load) = &mut self.load else { return };
        let from = core::mem::replace(&mut load.searched, self.checks.committed());
        let headers = self.checks.committed_from(from.min(load.searched)).filter_map(|txn| TxnHeader::peek(txn).ok());
        let expired = headers.filter(|(header, kind)| header.cxid == 0 && *kind == OpCode::CloseSession.code()).count();
        self.measure(|measurements, now| measurements.at(now).expired_sessions += expired as u32);
    }
}

fn is_read(request: &Request) -> bool {
    matches!(request, Request::GetData { .. })
}

/// The site and the first server of each client. Neighbours differ in both, so that one failure stops few in a row.
fn first_homes(deployment: &Deployment) -> Vec<(usize, ServerId)> {
    let mut homes = Vec::new();
    for (index, site) in deployment.sites.iter().enumerate() {
        let mut servers: Vec<ServerId> = deployment.servers_in(&site.name).collect();
        if servers.is_empty() {
            servers.extend(deployment.servers.iter().map(|server| server.id));
        }
        let positions = (0..site.clients).map(|number| number * 1000 / site.clients);
        homes.extend(positions.zip(servers.into_iter().cycle().map(|server| (index, server))));
    }

    order::sort_by_key(&mut homes, |(position, _)| *position);
    homes.into_iter().map(|(_, home)| home).collect()
}
