//! The load of a deployment: clients that write and read one znode at a steady rate, to measure what applications would
//! experience. They are real client sessions, but views and traces leave them out.
//!
//! The clients take turns, connected or not, and repeat an unanswered request on their next connection.
//!
//! They behave as applications with Apache Curator do. They ping while a request waits, so they stay at a follower that
//! has lost its leader until it notices that. After a session timeout without a connection, they give up their session
//! without closing it, and open a new one. Runs that were saved without `Setup::with_curator_clients` have neither.

use crate::sim::actor::Actor;
use crate::sim::clients::experience::{Experience, SiteOutcome};
use crate::sim::clients::measurements::{Measurements, Sample};
use crate::sim::clients::{ClientDriver, Clients};
use crate::sim::context::{Context, Handled};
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
const LATEST_START: Instant = Instant(Duration::from_secs(3).as_micros() as u64);

enum LoadRequest {
    Write,
    Read,
}

/// The state of the load.
#[derive(Clone, Debug)]
pub(in crate::sim) struct LoadClients {
    rates: Load,
    /// One for each client.
    experiences: Vec<Experience>,
    /// The client of each session.
    sessions: BTreeMap<SessionId, ClientId>,
    /// The sessions that their clients have given up, until they expire.
    orphans: BTreeMap<SessionId, ClientId>,
    /// The time of the next check for clients that have had no connection for so long that they lose their locks.
    locks_due: Instant,
    /// The numbers of the clients whose turn it is to write and to read.
    write_turn: u32,
    read_turn: u32,
    /// The fraction of a read that is left over from the last write, times the writes per second. With 25 reads and 10
    /// writes per second, the first write is followed by 2 reads and leaves 5. The second is followed by 3 and leaves
    /// 0.
    read_credit: u32,
    has_znode: bool,
    /// When the pending writes were sent, by client and xid.
    sent: BTreeMap<(ClientId, i32), Instant>,
    /// The number of committed transactions that were already searched for expired sessions.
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

    /// Whether a session that its client has given up is still to expire.
    pub fn has_orphaned_sessions(&self) -> bool {
        self.load.as_ref().is_some_and(|load| !load.orphans.is_empty())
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

    /// What the clients of each site have experienced. A wait that began before `hopeless_before` and still goes on
    /// counts as endless.
    pub fn site_outcomes(&self, cx: &Context, hopeless_before: Instant) -> Vec<SiteOutcome> {
        let mut sites = alloc::vec![SiteOutcome::UNHARMED; cx.options.deployment().map_or(0, |all| all.sites.len())];
        if let Some(load) = &self.load {
            for client in &load.experiences {
                sites[client.site].add(client, hopeless_before);
            }
        }
        sites
    }

    pub fn plan_load(&mut self, cx: &mut Context, rates: Load) {
        let load = LoadClients {
            rates,
            experiences: Vec::new(),
            sessions: BTreeMap::new(),
            orphans: BTreeMap::new(),
            locks_due: Instant::ZERO,
            write_turn: 0,
            read_turn: 0,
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
    pub fn measure_leader(&mut self, cx: &Context, net: &Net, processes: &Processes) {
        if self.load.is_some() {
            let has_leader = processes.working_leader(cx, net).is_some();
            self.measure(cx, |measurements, now| measurements.set_has_leader(now, has_leader));
        }
    }

    /// A leader has begun to serve.
    pub fn measure_election(&mut self, cx: &Context) {
        self.measure(cx, |measurements, now| measurements.at(now).elections += 1);
    }

    pub fn measure_empty_start(&mut self, cx: &Context, server: ServerId) {
        self.measure(cx, |measurements, now| measurements.on_empty_start(now, server));
    }

    pub fn measure_serving(&mut self, cx: &Context, server: ServerId) {
        self.measure(cx, |measurements, now| measurements.on_serving(now, server));
    }

    /// The next write is due, with its share of the reads.
    pub fn on_load(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes) -> Option<Handled> {
        let load = self.load.as_mut()?;
        cx.queue.push(cx.now + load.interval(), Due::Load);
        if load.measurements.is_none() {
            self.begin_load(cx, net, processes);
            return Some(Handled::quiet(processes.first_place()));
        }

        load.read_credit += load.rates.reads_per_second;
        let reads = load.read_credit / load.rates.writes_per_second;
        load.read_credit %= load.rates.writes_per_second;

        let is_sent = match self.next_load_client(LoadRequest::Write) {
            Some(id) => self.driver(cx, net, processes, id).write_load(),
            None => false,
        };
        if !is_sent {
            self.measure(cx, |measurements, now| measurements.at(now).failed_writes += 1);
        }
        for _ in 0..reads {
            if let Some(id) = self.next_load_client(LoadRequest::Read) {
                self.driver(cx, net, processes, id).read_load();
            }
        }

        self.count_expired_sessions(cx);
        self.count_lost_locks(cx, net, processes);
        Some(Handled::quiet(processes.first_place()))
    }

    /// Connects the clients once all running servers serve, and begins to measure once all clients are connected. At
    /// `LATEST_START` it does both in any case.
    fn begin_load(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes) {
        let is_late = cx.now >= LATEST_START;
        if is_late || processes.iter().all(|process| process.serves() || !process.is_running()) {
            let total = cx.options.deployment().map_or(0, |all| all.sites.iter().map(|site| site.clients).sum());
            self.add_load_clients(cx, net, total);
        }

        let are_connected = self.site_clients(cx, net).iter().all(|site| site.disconnected == 0);
        let has_leader = processes.working_leader(cx, net).is_some();
        let Some(load) = &mut self.load else { return };
        if load.count() > 0 && (are_connected || is_late) {
            load.searched = cx.checks.committed();
            load.measurements = Some(Measurements::new(cx.now, load.interval(), has_leader));
        }
    }

    /// Adds clients until there are `total`.
    fn add_load_clients(&mut self, cx: &mut Context, net: &mut Net, total: u32) {
        let Some(deployed) = &cx.options.deployed else { return };
        let Some(load) = &mut self.load else { return };
        let homes = first_homes(&deployed.description);
        let home_of = |number: u32| homes[number as usize % homes.len()];

        let added = load.count()..total;
        for number in added.clone() {
            let (site, _) = home_of(number);
            load.experiences.push(Experience::in_site(site));
        }
        for number in added {
            let id = load_client(number);
            let (site, server) = home_of(number);
            net.topology.client_sites.insert(id, site);
            let mut actor = Actor::new(id, server, cx.options.spec.session_ms);
            actor.client = load_session(cx);
            self.actors.insert(id, actor);
            self.redial(cx, id, Duration::ZERO);
        }
    }

    /// Makes `count` clients connect at once.
    pub fn reconnect_load(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes, count: u32) {
        for id in (0..count).map(load_client) {
            self.driver(cx, net, processes, id).leave_server();
            self.redial(cx, id, Duration::ZERO);
        }
        self.add_load_clients(cx, net, count);
    }

    fn next_load_client(&mut self, request: LoadRequest) -> Option<ClientId> {
        let load = self.load.as_mut()?;
        let count = load.count();
        let turn = match request {
            LoadRequest::Write => &mut load.write_turn,
            LoadRequest::Read => &mut load.read_turn,
        };

        let number = *turn % count;
        *turn = number + 1;
        Some(load_client(number))
    }

    /// Changes or reads what a client has experienced. Returns the default if it is no client of the load.
    fn note<T: Default>(
        &mut self,
        cx: &Context,
        id: ClientId,
        change: impl FnOnce(&mut Experience, Instant) -> T,
    ) -> T {
        let client = self.load.as_mut().and_then(|load| load.experience(id));
        client.map_or_default(|client| change(client, cx.now))
    }

    /// Like `note`. If `loses_them` returns true, the client gives up its locks now, which is added to the
    /// measurements. Returns the same.
    fn note_locks(
        &mut self,
        cx: &Context,
        id: ClientId,
        loses_them: impl FnOnce(&mut Experience, Instant) -> bool,
    ) -> bool {
        let is_lost = self.note(cx, id, loses_them);
        if is_lost {
            let overlap = self.note(cx, id, |client, _| client.longest_overlap());
            self.measure(cx, |measurements, now| measurements.on_lost_locks(now, overlap));
        }
        is_lost
    }

    fn count_expired_sessions(&mut self, cx: &Context) {
        let Some(load) = &mut self.load else { return };
        let committed = cx.checks.committed();
        let from = load.searched.min(committed);
        load.searched = committed;

        let mut expired = 0;
        for txn in cx.checks.committed_from(from) {
            let Ok((header, kind)) = TxnHeader::peek(txn) else { continue };
            // A `closeSession` that a client has sent has the xid of its request. One that the leader makes by itself
            // has 0.
            let is_expiry = header.cxid == 0 && kind == OpCode::CloseSession.code();
            if !is_expiry {
                continue;
            }
            expired += 1;
            if let Some(client) = load.sessions.remove(&header.session).and_then(|id| load.experience(id)) {
                client.on_session_lost(cx.now);
            }
            if let Some(client) = load.orphans.remove(&header.session).and_then(|id| load.experience(id)) {
                client.on_orphan_expired();
            }
        }
        self.measure(cx, |measurements, now| measurements.at(now).expired_sessions += expired);
    }

    fn count_lost_locks(&mut self, cx: &mut Context, net: &mut Net, processes: &Processes) {
        let Some(load) = self.load.as_mut().filter(|load| load.locks_due <= cx.now) else { return };
        load.locks_due = cx.now + Sample::LENGTH;
        for id in (0..load.count()).map(load_client) {
            if self.check_locks(cx, id) {
                self.driver(cx, net, processes, id).give_up_session();
            }
        }
    }

    /// Returns whether the client has to give up its session now.
    fn check_locks(&mut self, cx: &Context, id: ClientId) -> bool {
        let timeout = Duration::from_millis(cx.options.deployment().map_or(0, Deployment::granted_session_ms).into());
        let is_lost = self.note_locks(cx, id, |client, now| client.on_time(now, timeout));
        if self.note(cx, id, |client, now| client.abandons_session(now, timeout)) {
            self.measure(cx, |measurements, now| measurements.at(now).abandoned_sessions += 1);
        }
        is_lost && cx.options.has_curator_clients()
    }

    /// How long a snapshot takes on a link. Before the load begins, all servers have the data already.
    pub fn transfer_time(&self, cx: &Context) -> Duration {
        match cx.options.deployment() {
            Some(deployment) if self.measurements().is_some() => deployment.transfer_time(),
            _ => Duration::ZERO,
        }
    }
}

impl ClientDriver<'_> {
    /// The server that a client of the load tries after `server`. Each client has its own random order. `None` for
    /// other clients, for which the order of ids applies.
    pub(super) fn shuffled_server_after(&self, server: ServerId) -> Option<ServerId> {
        let options = &self.cx.options;
        if !options.is_load(self.place()) {
            return None;
        }
        next_server(options.spec.seed, self.id, server, self.processes.ids())
    }

    fn experience(&mut self) -> Option<&mut Experience> {
        self.clients.load.as_mut()?.experience(self.id)
    }

    /// Returns whether the client could send the write.
    fn write_load(&mut self) -> bool {
        let Some(load) = &mut self.clients.load else { return false };
        let Some(experience) = load.experience(self.id) else { return false };
        experience.writes.begin(self.cx.now);

        let verb = if load.has_znode { "set " } else { "create " };
        let Some(xid) = self.send_load(&[verb, LOAD_ZNODE, " 1"].concat()) else { return false };
        if let Some(load) = &mut self.clients.load {
            load.sent.insert((self.id, xid), self.cx.now);
        }
        true
    }

    fn read_load(&mut self) {
        let now = self.cx.now;
        let Some(experience) = self.experience() else { return };
        experience.reads.begin(now);
        self.send_load(&["get ", LOAD_ZNODE].concat());
    }

    /// Returns the xid, or `None` if the client can't send it.
    fn send_load(&mut self, line: &str) -> Option<i32> {
        let request = command_line::parse(line).ok()?;
        let client = &mut self.clients.actors.get_mut(&self.id)?.client;
        if !client.is_served() || client.pending().count() >= MAX_PENDING {
            return None;
        }

        let mut out = Vec::new();
        let xid = client.ask(self.cx.now, request.clone(), &mut out).ok()?;
        self.cx.checks.on_request(self.id, xid, &request);
        self.carry_out(out);
        Some(xid)
    }

    pub(super) fn on_load_event(&mut self, event: ClientEvent) {
        match event {
            ClientEvent::Connected { session, fresh, .. } => self.on_load_connected(session, fresh),
            ClientEvent::Answer { request: Request::GetData { .. }, .. } => {
                self.clients.note(self.cx, self.id, |client, now| client.reads.end(now));
                self.clients.measure(self.cx, |measurements, now| measurements.at(now).reads += 1);
            }
            ClientEvent::Answer { xid, outcome, .. } => self.on_load_write(xid, outcome.err()),
            ClientEvent::Unanswered { xid, .. } => self.on_load_write(xid, Some(ZkError::ConnectionLoss)),
            ClientEvent::Disconnected => self.on_load_disconnected(),
            ClientEvent::Over(_) => {
                self.clients.note_locks(self.cx, self.id, Experience::on_expired);
                self.renew_load_session();
            }
            ClientEvent::Auth { .. } | ClientEvent::Watch { .. } => {}
        }
    }

    /// A server has accepted the client's connection, or has sent it something.
    pub(super) fn on_heard(&mut self) {
        self.clients.note(self.cx, self.id, Experience::on_heard);
    }

    fn on_load_disconnected(&mut self) {
        // A client without a session has nothing to lose when a server turns it away.
        let has_session = self.actor().is_some_and(|actor| actor.client.session().is_some());
        if has_session || !self.cx.options.has_curator_clients() {
            self.clients.note(self.cx, self.id, Experience::on_disconnected);
        }
    }

    fn on_load_connected(&mut self, session: SessionId, is_fresh: bool) {
        // The locks are only checked now and then, so the timeout may have passed since.
        if self.clients.check_locks(self.cx, self.id) {
            self.give_up_session();
            return;
        }

        self.clients.measure(self.cx, |measurements, now| measurements.at(now).connects += 1);
        if let Some(experience) = self.experience() {
            experience.on_connected();
        }
        if let Some(load) = &mut self.clients.load {
            load.sessions.insert(session, self.id);
        }

        // Read-only mode needs local sessions, which only their own server knows. Creating an ephemeral znode makes
        // this session known to all servers.
        if is_fresh && allows_read_only(self.cx) {
            self.send_load(&["create -e -s ", LOAD_ZNODE, "- 1"].concat());
        }
        self.repeat_unanswered();
    }

    fn repeat_unanswered(&mut self) {
        if self.experience().is_some_and(|experience| experience.writes.is_open()) {
            self.write_load();
        }
        if self.experience().is_some_and(|experience| experience.reads.is_open()) {
            self.read_load();
        }
    }

    fn on_load_write(&mut self, xid: i32, error: Option<ZkError>) {
        let Some(load) = &mut self.clients.load else { return };
        let Some(sent) = load.sent.remove(&(self.id, xid)) else { return };
        match error {
            // These errors are committed like any write. Somebody else has created or deleted the znode.
            None | Some(ZkError::NodeExists | ZkError::NoNode | ZkError::NoAuth) => {
                load.has_znode = error != Some(ZkError::NoNode);
                let waited = self.clients.note(self.cx, self.id, |client, now| client.writes.end(now));
                self.clients.measure(self.cx, |measurements, now| measurements.on_write(now, sent, waited));
            }
            Some(_) => self.clients.measure(self.cx, |measurements, now| measurements.at(now).failed_writes += 1),
        }
        if error == Some(ZkError::NotReadOnly) {
            self.leave_read_only_server();
        }
    }

    /// Moves the client from its read-only server to one that takes writes, if it reaches one. Apache's client does
    /// that too.
    fn leave_read_only_server(&mut self) {
        let Some(home) = self.processes.iter().find(|process| self.can_write_at(process)) else { return };

        self.leave_server();
        if let Some(actor) = self.actor_mut() {
            actor.home = home.id;
        }
        self.redial(Duration::ZERO);
    }

    fn can_write_at(&self, process: &Process) -> bool {
        let is_read_only = process.server.as_ref().is_some_and(|server| server.service().is_read_only());
        let is_reached = self.net.passes_both_ways(self.place(), Place::Server(process.id));
        process.serves() && !is_read_only && !process.paused && is_reached
    }

    /// Opens a new session, as Curator does when it reports `LOST`. The old one stays until it expires.
    fn give_up_session(&mut self) {
        if let Some(session) = self.actor().and_then(|actor| actor.client.session())
            && let Some(load) = &mut self.clients.load
            && load.sessions.remove(&session).is_some()
        {
            load.orphans.insert(session, self.id);
        }

        // The server that it is trying may be a silent one.
        if self.actor().is_some_and(|actor| actor.conn.is_some() && !actor.client.is_served()) {
            self.choose_next_server();
        }
        self.renew_load_session();
    }

    fn renew_load_session(&mut self) {
        let session = load_session(self.cx);
        let Some(actor) = self.actor_mut() else { return };
        actor.client = session;
        let conn = actor.conn.take();
        actor.set_timer();
        if let Some(conn) = conn {
            self.close(conn);
        }
        self.redial(Duration::ZERO);
    }
}

/// The id of a client of the load. Their numbers begin with 0.
fn load_client(number: u32) -> ClientId {
    ClientId(FIRST_LOAD_CLIENT + number)
}

fn allows_read_only(cx: &Context) -> bool {
    cx.options.deployment().is_some_and(|deployment| deployment.read_only)
}

fn load_session(cx: &Context) -> Client {
    let mut client = Client::new(cx.options.spec.session_ms);
    if cx.options.has_curator_clients() {
        client = client.with_pings_while_waiting();
    }
    if allows_read_only(cx) { client.with_read_only() } else { client }
}

/// The server that follows `after` in a client's own order. The first one follows the last.
fn next_server(seed: u64, id: ClientId, after: ServerId, all: impl Iterator<Item = ServerId>) -> Option<ServerId> {
    let order = Rng::new(seed).fork(id.0.into());
    let rank = |server: ServerId| order.fork(server.0.cast_unsigned()).next_u64();
    // The smallest distance upwards from the rank of `after`, wrapping around. Subtracting 1 makes `after` itself the
    // farthest.
    all.min_by_key(|other| rank(*other).wrapping_sub(rank(after)).wrapping_sub(1))
}

/// Of these seeds, the first with which the most clients try `server` next when they lose their first server.
pub(crate) fn seed_towards(deployment: &Deployment, server: ServerId, seeds: impl Iterator<Item = u64>) -> Option<u64> {
    let homes = first_homes(deployment);
    let ids = || deployment.servers.iter().map(|server| server.id);
    seeds.min_by_key(|seed| {
        let clients = (FIRST_LOAD_CLIENT..).map(ClientId).zip(&homes);
        clients.filter(|(id, (_, home))| next_server(*seed, *id, *home, ids()) != Some(server)).count()
    })
}

/// The index of the site and the first server of each client. The clients take turns in this order. It alternates
/// between sites and servers, so that one failure doesn't stop many requests in a row.
fn first_homes(deployment: &Deployment) -> Vec<(usize, ServerId)> {
    let mut homes = Vec::new();
    for (index, site) in deployment.sites.iter().enumerate() {
        for (number, server) in (0..).zip(deployment.first_servers(site)) {
            // Sorting by this mixes the clients of all sites evenly.
            let position_permille: u32 = number * 1000 / site.clients;
            homes.push((position_permille, (index, server)));
        }
    }

    order::sort_by_key(&mut homes, |(position, _)| *position);
    homes.into_iter().map(|(_, home)| home).collect()
}
