//! The clients that make the load. They are real client sessions, but views and traces leave them out.
//!
//! They take turns, connected or not, and repeat an unanswered request on their next connection. In earlier editions, a
//! request went to the next connected client that had the fewest pending ones.

use crate::sim::actor::Actor;
use crate::sim::clients::Clients;
use crate::sim::clients::experience::{Experience, SiteOutcome};
use crate::sim::clients::measurements::{Measurements, Sample};
use crate::sim::context::Context;
use crate::sim::deployment::{Deployment, Load};
use crate::sim::net::Net;
use crate::sim::options::FIRST_LOAD_CLIENT;
use crate::sim::process::{Process, Processes};
use crate::sim::queue::Due;
use crate::sim::view::Place;
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_client::client::{Client, ClientEvent, command_line};
use zebu_protocol::collections::{BTreeMap, order};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{ServerId, SessionId};
use zebu_protocol::rng::Rng;
use zebu_protocol::time::Instant;
use zebu_protocol::wire::client::Request;
use zebu_protocol::wire::op::OpCode;
use zebu_protocol::wire::txn::TxnHeader;
use zebu_stream::ClientId;

/// The znode that the load writes and reads.
pub const LOAD_ZNODE: &str = "/zebu-load";

/// A client with this many pending requests takes no more.
const MAX_PENDING: usize = 100;

/// The load begins by then, even if some servers don't serve.
const LATEST_START: Instant = Instant(3_000_000);

/// The state of the load.
#[derive(Clone, Debug)]
pub(in crate::sim) struct LoadClients {
    rates: Load,
    /// One for each client.
    experiences: Vec<Experience>,
    /// The client of each session.
    sessions: BTreeMap<SessionId, ClientId>,
    /// When it is next checked who has been without a connection for too long.
    locks_due: Instant,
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
    fn count(&self) -> u32 {
        self.experiences.len() as u32
    }

    fn experience(&mut self, id: ClientId) -> Option<&mut Experience> {
        self.experiences.get_mut(id.0.checked_sub(FIRST_LOAD_CLIENT)? as usize)
    }

    fn interval(&self) -> Duration {
        Duration::from_secs(1) / self.rates.writes_per_second
    }
}

impl Clients {
    /// What the clients of the deployment have experienced, once its load has begun.
    pub fn measurements(&self) -> Option<&Measurements> {
        self.load.as_ref()?.measurements.as_ref()
    }

    pub fn site_clients(&self, cx: &Context, net: &Net) -> Vec<SiteClients> {
        let mut sites = alloc::vec![SiteClients::default(); cx.options.deployment().map_or(0, |all| all.sites.len())];
        for (id, actor) in self.actors.range(ClientId(FIRST_LOAD_CLIENT)..) {
            let site = net.topology.client_sites.get(id).and_then(|index| sites.get_mut(*index));
            match site {
                Some(site) if actor.client.is_served() => *site.connected.entry(actor.home).or_default() += 1,
                Some(site) => site.disconnected += 1,
                None => {}
            }
        }
        sites
    }

    /// What the clients of each site have experienced. A wait that began before `hopeless_before` counts as endless.
    pub fn site_outcomes(&self, cx: &Context, hopeless_before: Instant) -> Vec<SiteOutcome> {
        let mut sites = alloc::vec![SiteOutcome::UNHARMED; cx.options.deployment().map_or(0, |all| all.sites.len())];
        for client in self.load.iter().flat_map(|load| &load.experiences) {
            sites[client.site].add(client, hopeless_before);
        }
        sites
    }

    pub fn plan_load(&mut self, cx: &mut Context, rates: Load) {
        let load = LoadClients {
            rates,
            experiences: Vec::new(),
            sessions: BTreeMap::new(),
            locks_due: Instant::ZERO,
            turns: [0; 2],
            read_credit: 0,
            has_znode: false,
            sent: BTreeMap::new(),
            searched: 0,
            measurements: None,
        };
        cx.queue.push(cx.now + load.interval(), Due::Load);
        self.load = Some(Box::new(load));
    }

    fn measure(&mut self, cx: &Context, change: impl FnOnce(&mut Measurements, Instant)) {
        if let Some(measurements) = self.load.as_mut().and_then(|load| load.measurements.as_mut()) {
            change(measurements, cx.now);
        }
    }

    /// To be called when the ensemble may have gained or lost its leader.
    pub fn measure_leader(&mut self, cx: &Context, net: &Net, processes: &Processes, is_new: bool) {
        if self.load.is_some() {
            let has_leader = processes.working_leader(cx, net).is_some();
            self.measure(cx, |measurements, now| {
                measurements.set_has_leader(now, has_leader);
                measurements.at(now).elections += u32::from(is_new);
            });
        }
    }

    pub fn measure_empty_start(&mut self, cx: &Context, server: ServerId) {
        self.measure(cx, |measurements, now| measurements.on_empty_start(now, server));
    }

    pub fn measure_serving(&mut self, cx: &Context, server: ServerId) {
        self.measure(cx, |measurements, now| measurements.on_serving(now, server));
    }

    /// The next write is due, with its share of the reads.
    pub fn on_load(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes) -> Option<(Place, bool)> {
        let load = self.load.as_mut()?;
        cx.queue.push(cx.now + load.interval(), Due::Load);
        if load.measurements.is_none() {
            self.begin_load(cx, net, processes);
            return Some((processes.first_place(), true));
        }

        load.read_credit += load.rates.reads_per_second;
        let reads = load.read_credit / load.rates.writes_per_second;
        load.read_credit %= load.rates.writes_per_second;

        let writer = self.next_load_client(cx, false);
        if writer.and_then(|id| self.write_load(cx, net, processes, id)).is_none() {
            self.measure(cx, |measurements, now| measurements.at(now).failed_writes += 1);
        }
        for _ in 0..reads {
            self.next_load_client(cx, true).and_then(|id| self.read_load(cx, net, processes, id));
        }

        self.count_expired_sessions(cx);
        self.count_lost_locks(cx);
        Some((processes.first_place(), true))
    }

    /// Connects the clients when the servers are ready, and begins to measure when the clients are.
    fn begin_load(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes) {
        let is_late = cx.now >= LATEST_START;
        if is_late || processes.iter().all(|process| process.serves() || !process.is_running()) {
            self.add_load_clients(
                cx,
                net,
                cx.options.deployment().map_or(0, |all| all.sites.iter().map(|site| site.clients).sum()),
            );
        }

        let are_connected = self.site_clients(cx, net).iter().all(|site| site.disconnected == 0);
        let has_leader = processes.working_leader(cx, net).is_some();
        if let Some(load) = self.load.as_mut().filter(|load| load.count() > 0 && (are_connected || is_late)) {
            load.searched = cx.checks.committed();
            load.measurements = Some(Measurements::new(cx.now, load.interval(), has_leader));
        }
    }

    /// Adds clients until there are `total`.
    fn add_load_clients(&mut self, cx: &mut Context, net: &mut Net, total: u32) {
        let (Some(deployed), Some(load)) = (&cx.options.deployed, &mut self.load) else { return };
        let homes = first_homes(&deployed.description);
        let added = load.count()..total;
        load.experiences
            .extend(added.clone().map(|number| Experience::in_site(homes[number as usize % homes.len()].0)));

        for number in added {
            let (id, (site, server)) = (ClientId(FIRST_LOAD_CLIENT + number), homes[number as usize % homes.len()]);
            net.topology.client_sites.insert(id, site);
            let mut actor = Actor::new(id, server, cx.options.spec.session_ms);
            actor.client = self.load_session(cx);
            self.actors.insert(id, actor);
            self.redial(cx, id, Duration::ZERO);
        }
    }

    /// Makes `count` clients connect at once.
    pub fn reconnect_load(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes, count: u32) {
        for id in (FIRST_LOAD_CLIENT..FIRST_LOAD_CLIENT + count).map(ClientId) {
            self.leave_server(cx, net, processes, id);
            self.redial(cx, id, Duration::ZERO);
        }
        self.add_load_clients(cx, net, count);
    }

    /// The server that a client of the load tries after this one. Each client has its own random order.
    pub(super) fn shuffled_server_after(
        &self,
        cx: &Context,
        processes: &Processes,
        id: ClientId,
        server: ServerId,
    ) -> Option<ServerId> {
        if !cx.options.edition.pins_load() || !cx.options.is_load(Place::Client(id)) {
            return None;
        }
        next_server(cx.options.spec.seed, id, server, processes.ids())
    }

    fn load_session(&self, cx: &Context) -> Client {
        let client = Client::new(cx.options.spec.session_ms);
        if cx.options.deployment().is_some_and(|deployment| deployment.read_only) {
            client.with_read_only()
        } else {
            client
        }
    }

    fn write_load(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes, id: ClientId) -> Option<()> {
        let load = self.load.as_mut()?;
        load.experience(id)?.writes.begin(cx.now);

        let verb = if load.has_znode { "set " } else { "create " };
        let xid = self.send_load(cx, net, processes, id, &[verb, LOAD_ZNODE, " 1"].concat())?;
        self.load.as_mut()?.sent.insert((id, xid), cx.now);
        Some(())
    }

    fn read_load(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes, id: ClientId) -> Option<i32> {
        self.load.as_mut()?.experience(id)?.reads.begin(cx.now);
        self.send_load(cx, net, processes, id, &["get ", LOAD_ZNODE].concat())
    }

    /// Returns the xid, or `None` if the client can't send it.
    fn send_load(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        id: ClientId,
        line: &str,
    ) -> Option<i32> {
        let request = command_line::parse(line).ok()?;
        let client = &mut self.actors.get_mut(&id)?.client;
        if !client.is_served() || client.pending().count() >= MAX_PENDING {
            return None;
        }

        let mut out = Vec::new();
        let xid = client.ask(cx.now, request.clone(), &mut out).ok()?;
        cx.checks.on_request(id, xid, &request);
        self.carry_out(cx, net, processes, id, out);
        Some(xid)
    }

    fn next_load_client(&mut self, cx: &Context, is_read: bool) -> Option<ClientId> {
        let load = self.load.as_mut()?;
        let (count, turn) = (load.count(), &mut load.turns[usize::from(is_read)]);
        if cx.options.edition.pins_load() {
            let number = *turn % count;
            *turn = number + 1;
            return Some(ClientId(FIRST_LOAD_CLIENT + number));
        }

        let mut best = (MAX_PENDING, None);
        for number in (*turn..count).chain(0..*turn) {
            let client = &self.actors.get(&ClientId(FIRST_LOAD_CLIENT + number))?.client;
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
        Some(ClientId(FIRST_LOAD_CLIENT + number))
    }

    pub(super) fn on_load_event(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        id: ClientId,
        event: ClientEvent,
    ) {
        match event {
            ClientEvent::Connected { session, fresh, .. } => {
                self.on_load_connected(cx, net, processes, id, session, fresh)
            }
            ClientEvent::Answer { request, .. } if is_read(&request) => {
                self.note(cx, id, |client, now| client.reads.end(now));
                self.measure(cx, |measurements, now| measurements.at(now).reads += 1);
            }
            ClientEvent::Answer { xid, outcome, .. } => {
                self.on_load_write(cx, net, processes, (id, xid), outcome.err())
            }
            ClientEvent::Unanswered { xid, .. } => {
                self.on_load_write(cx, net, processes, (id, xid), Some(ZkError::ConnectionLoss))
            }
            ClientEvent::Disconnected => self.note(cx, id, Experience::on_disconnected),
            ClientEvent::Over(_) => {
                self.note_locks(cx, id, Experience::on_expired);
                self.renew_load_session(cx, net, id);
            }
            ClientEvent::Auth { .. } | ClientEvent::Watch { .. } => {}
        }
    }

    /// A server has accepted a client's connection, or has sent it something.
    pub(super) fn on_heard(&mut self, cx: &Context, id: ClientId) {
        self.note(cx, id, Experience::on_heard);
    }

    fn note<T: Default>(
        &mut self,
        cx: &Context,
        id: ClientId,
        change: impl FnOnce(&mut Experience, Instant) -> T,
    ) -> T {
        let client = self.load.as_mut().and_then(|load| load.experience(id));
        client.map(|client| change(client, cx.now)).unwrap_or_default()
    }

    fn note_locks(&mut self, cx: &Context, id: ClientId, loses_them: impl FnOnce(&mut Experience, Instant) -> bool) {
        if self.note(cx, id, loses_them) {
            let overlap = self.note(cx, id, |client, _| client.longest_overlap());
            self.measure(cx, |measurements, now| measurements.on_lost_locks(now, overlap));
        }
    }

    fn on_load_connected(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        id: ClientId,
        session: SessionId,
        is_fresh: bool,
    ) {
        self.measure(cx, |measurements, now| measurements.at(now).connects += 1);
        self.check_locks(cx, id);
        self.note(cx, id, |client, _| client.on_connected());
        if let Some(load) = &mut self.load {
            load.sessions.insert(session, id);
        }

        // Read-only mode needs local sessions. An ephemeral znode makes this one known to all servers.
        if is_fresh && cx.options.deployment().is_some_and(|deployment| deployment.read_only) {
            self.send_load(cx, net, processes, id, &["create -e -s ", LOAD_ZNODE, "- 1"].concat());
        }
        if cx.options.edition.pins_load() && self.note(cx, id, |client, _| client.writes.is_open()) {
            self.write_load(cx, net, processes, id);
        }
        if cx.options.edition.pins_load() && self.note(cx, id, |client, _| client.reads.is_open()) {
            self.read_load(cx, net, processes, id);
        }
    }

    fn on_load_write(
        &mut self,
        cx: &mut Context,
        net: &mut Net,
        processes: &Processes,
        request: (ClientId, i32),
        error: Option<ZkError>,
    ) {
        let Some(load) = &mut self.load else { return };
        let Some(sent) = load.sent.remove(&request) else { return };
        match error {
            // These errors are committed like any write. Somebody else has created or deleted the znode.
            None | Some(ZkError::NodeExists | ZkError::NoNode | ZkError::NoAuth) => {
                load.has_znode = error != Some(ZkError::NoNode);
                let waited = self.note(cx, request.0, |client, now| client.writes.end(now));
                self.measure(cx, |measurements, now| measurements.on_write(now, sent, waited));
            }
            Some(_) => self.measure(cx, |measurements, now| measurements.at(now).failed_writes += 1),
        }
        if error == Some(ZkError::NotReadOnly) {
            self.leave_read_only_server(cx, net, processes, request.0);
        }
    }

    /// Like Apache's client, it moves when it finds a server that takes writes.
    fn leave_read_only_server(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes, id: ClientId) {
        let is_cut = |a, b| net.is_cut(a, b) || net.is_cut(b, a);
        let takes_writes = |process: &&Process| {
            let is_read_only = process.server.as_ref().is_some_and(|server| server.service().is_read_only());
            process.serves()
                && !is_read_only
                && !process.paused
                && !is_cut(Place::Client(id), Place::Server(process.id))
        };
        let Some(home) = processes.iter().find(takes_writes).map(|process| process.id) else { return };

        self.leave_server(cx, net, processes, id);
        if let Some(actor) = self.actors.get_mut(&id) {
            actor.home = home;
        }
        self.redial(cx, id, Duration::ZERO);
    }

    fn renew_load_session(&mut self, cx: &mut Context, net: &mut Net, id: ClientId) {
        let session = self.load_session(cx);
        let Some(actor) = self.actors.get_mut(&id) else { return };
        actor.client = session;
        if let Some(conn) = actor.conn.take() {
            net.close(cx, conn, Place::Client(id), false);
        }
        self.redial(cx, id, Duration::ZERO);
    }

    fn count_expired_sessions(&mut self, cx: &Context) {
        let Some(load) = &mut self.load else { return };
        let from = core::mem::replace(&mut load.searched, cx.checks.committed());
        let headers = cx.checks.committed_from(from.min(load.searched)).filter_map(|txn| TxnHeader::peek(txn).ok());
        let mut expired = 0;
        for (header, _) in headers.filter(|(header, kind)| header.cxid == 0 && *kind == OpCode::CloseSession.code()) {
            expired += 1;
            if let Some(client) = load.sessions.remove(&header.session).and_then(|id| load.experience(id)) {
                client.on_session_lost(cx.now);
            }
        }
        self.measure(cx, |measurements, now| measurements.at(now).expired_sessions += expired);
    }

    fn count_lost_locks(&mut self, cx: &Context) {
        let Some(load) = self.load.as_mut().filter(|load| load.locks_due <= cx.now) else { return };
        load.locks_due = cx.now + Sample::LENGTH;
        for number in 0..load.count() {
            self.check_locks(cx, ClientId(FIRST_LOAD_CLIENT + number));
        }
    }

    fn check_locks(&mut self, cx: &Context, id: ClientId) {
        let timeout = Duration::from_millis(cx.options.deployment().map_or(0, Deployment::granted_session_ms).into());
        self.note_locks(cx, id, |client, now| client.on_time(now, timeout));
        if self.note(cx, id, |client, now| client.abandons_session(now, timeout)) {
            self.measure(cx, |measurements, now| measurements.at(now).abandoned_sessions += 1);
        }
    }

    /// How long a snapshot takes on a link. Before the load begins, all servers have the data already.
    pub fn transfer_time(&self, cx: &Context) -> Duration {
        self.measurements().and(cx.options.deployment()).map_or(Duration::ZERO, Deployment::transfer_time)
    }
}

fn next_server(seed: u64, id: ClientId, after: ServerId, all: impl Iterator<Item = ServerId>) -> Option<ServerId> {
    let order = Rng::new(seed).fork(id.0.into());
    let rank = |server: ServerId| order.fork(server.0.cast_unsigned()).next_u64();
    all.min_by_key(|other| rank(*other).wrapping_sub(rank(after)).wrapping_sub(1))
}

/// Of these seeds, the first with which the most clients try `server` next when they lose their first server.
pub(crate) fn seed_towards(deployment: &Deployment, server: ServerId, seeds: impl Iterator<Item = u64>) -> Option<u64> {
    let (homes, ids) = (first_homes(deployment), || deployment.servers.iter().map(|one| one.id));
    seeds.min_by_key(|seed| {
        let clients = (FIRST_LOAD_CLIENT..).map(ClientId).zip(&homes);
        clients.filter(|(id, (_, home))| next_server(*seed, *id, *home, ids()) != Some(server)).count()
    })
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
