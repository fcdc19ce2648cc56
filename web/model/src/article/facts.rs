//! The little that a figure shows of its servers and clients. Its picture is made from this.

use crate::islands;
use crate::texts::seat::SEAT;
use zebu_core::error::ZkError;
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::recipe::State;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::{ClientView, DisplayState, ServerView, TranscriptEntry, WorldView};
use zebu_core::stream::message::ClientResponse;

pub(super) const PRICE: &str = "/cinema/price";
pub(super) const LOCK: &str = "/lock";

/// The value of the seat before its sale.
pub(super) const FREE: &str = "free";

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct FigureFacts {
    pub servers: Vec<Server>,
    pub clients: Vec<Client>,
    /// The cut cables, each with the smaller id first.
    pub cuts: Vec<(ServerId, ServerId)>,
    /// What the clients have asked for, oldest first.
    pub requests: Vec<ShownRequest>,
    /// One for each time that a leader was established.
    pub leaderships: Vec<ShownLeader>,
    /// Whether a client watches the price.
    pub is_watched: bool,
    /// The client whose session owns the znode of the lock.
    pub lock_owner: Option<ClientId>,
    pub plan: Plan,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Server {
    pub id: ServerId,
    pub role: Role,
    pub is_paused: bool,
    /// The last epoch that it has joined.
    pub epoch: Epoch,
    /// Its prices, or its states of the seat, oldest first. Those in its snapshot are included.
    pub log: Vec<LogEntry>,
    /// What has left its log in this turn.
    pub removed: Vec<LogEntry>,
    snapshot: Zxid,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Role {
    Stopped,
    /// It serves no clients. It votes for this server, or has voted for it and is not yet up to date.
    Looking(Option<ServerId>),
    Follower(ServerId),
    Leader,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct LogEntry {
    pub zxid: Zxid,
    pub value: String,
    pub is_on_disk: bool,
    pub is_committed: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct ShownLeader {
    pub leader: ServerId,
    pub epoch: Epoch,
    /// The log with which it began.
    pub log: Vec<LogEntry>,
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Client {
    pub id: ClientId,
    /// The server that it is connected to.
    pub server: Option<ServerId>,
    pub is_paused: bool,
    pub has_crashed: bool,
    /// Whether a watch has fired since its last request.
    pub is_notified: bool,
    /// After a crash, what it believed until then.
    pub claim: Claim,
    /// The seconds until the session of a silent client expires, and the session's timeout.
    pub countdown: Option<(u64, u64)>,
}

/// What a client believes about the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Claim {
    Nothing,
    Waits,
    /// With its fencing token.
    Holds(Zxid),
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct ShownRequest {
    pub client: ClientId,
    pub line: String,
    /// What it writes. A read has the value of its answer.
    pub value: String,
    pub is_read: bool,
    /// Once a log has had it.
    pub zxid: Option<Zxid>,
    pub answer: RequestResult,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RequestResult {
    Pending,
    Done,
    /// The seat is sold already.
    Refused,
    /// The connection has ended, so no answer will come.
    Missing,
}

/// The seating plan. It is no part of ZooKeeper, but the system that the lock protects.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Plan {
    /// Oldest first.
    pub saves: Vec<Save>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Save {
    pub client: ClientId,
    pub token: Zxid,
    pub is_accepted: bool,
}

impl Plan {
    pub fn save(&mut self, client: ClientId, token: Zxid, checks_token: bool) {
        let is_outdated = self.highest().is_some_and(|highest| token < highest.token);
        self.saves.push(Save { client, token, is_accepted: !(checks_token && is_outdated) });
    }

    /// The save whose work the plan has.
    pub fn current(&self) -> Option<&Save> {
        self.saves.iter().rfind(|save| save.is_accepted)
    }

    /// The save with the highest token that the plan has seen.
    pub fn highest(&self) -> Option<&Save> {
        self.saves.iter().max_by_key(|save| save.token)
    }
}

impl FigureFacts {
    /// The facts of a later view of the same run.
    pub fn after(&self, view: &WorldView) -> FigureFacts {
        let servers: Vec<Server> = view.servers.iter().map(|server| self.read_server(server)).collect();
        let znodes = || view.servers.iter().flat_map(|server| &server.tree);
        let owner = znodes().find(|znode| znode.path == LOCK).and_then(|znode| znode.owner);
        let cuts = view.links.iter().filter(|link| link.cut && link.from < link.to);

        FigureFacts {
            clients: view.clients.iter().map(|client| self.read_client(client, view)).collect(),
            cuts: cuts.map(|link| (link.from, link.to)).collect(),
            requests: self.requests.iter().map(|request| request.after(view, &servers)).collect(),
            leaderships: self.leaderships_with(&servers),
            is_watched: znodes().any(|znode| znode.path == PRICE && znode.watches > 0),
            lock_owner: view.clients.iter().find(|own| owner.is_some() && own.session == owner).map(|own| own.id),
            plan: self.plan.clone(),
            servers,
        }
    }

    fn read_server(&self, server: &ServerView) -> Server {
        let before = self.server(server.id);
        let mut log = self.entries_in_snapshot(server);
        for cell in server.log.iter().filter(|cell| cell.zxid > server.snapshot) {
            if let Some(value) = cell.transaction.value_of(PRICE).or(cell.transaction.value_of(SEAT)) {
                // A restarted server doesn't know what is committed, but the reader has seen it.
                let mut earlier = before.into_iter().flat_map(|before| &before.log);
                let is_committed = cell.committed || earlier.any(|entry| entry.value == value && entry.is_committed);
                log.push(LogEntry { zxid: cell.zxid, value: value.into(), is_on_disk: cell.synced, is_committed });
            }
        }

        let earlier = before.into_iter().flat_map(|before| before.removed.iter().chain(&before.log));
        let removed = earlier.filter(|entry| log.iter().all(|kept| kept.value != entry.value)).cloned().collect();
        let (id, is_paused, snapshot) = (server.id, server.paused, server.snapshot);
        Server { id, role: Role::of(server), is_paused, epoch: server.current, log, removed, snapshot }
    }

    /// A view doesn't list them. A new snapshot has the entries of the leader that it came from.
    fn entries_in_snapshot(&self, server: &ServerView) -> Vec<LogEntry> {
        let is_new = self.server(server.id).is_some_and(|before| before.snapshot != server.snapshot);
        let source = server.leader.filter(|_| is_new).unwrap_or(server.id);

        let entries = self.server(source).into_iter().flat_map(|source| &source.log);
        let covered = entries.filter(|entry| entry.zxid <= server.snapshot);
        covered.map(|entry| LogEntry { is_on_disk: true, is_committed: true, ..entry.clone() }).collect()
    }

    fn leaderships_with(&self, servers: &[Server]) -> Vec<ShownLeader> {
        let mut leaderships = self.leaderships.clone();
        for server in servers.iter().filter(|server| server.role == Role::Leader) {
            if self.server(server.id).is_none_or(|before| before.role != Role::Leader) {
                leaderships.push(ShownLeader { leader: server.id, epoch: server.epoch, log: server.log.clone() });
            }
        }
        leaderships
    }

    fn read_client(&self, client: &ClientView, view: &WorldView) -> Client {
        let crashed = self.client(client.id).filter(|before| before.has_crashed);
        let is_silent = crashed.is_some() || client.paused;
        Client {
            id: client.id,
            server: client.server.filter(|_| client.connected && !client.ended),
            is_paused: client.paused,
            has_crashed: crashed.is_some(),
            is_notified: matches!(client.transcript.last(), Some(TranscriptEntry::WatchEvent(_))),
            claim: crashed.map_or_else(|| Claim::of(client), |before| before.claim),
            countdown: if is_silent { countdown(client, view) } else { None },
        }
    }

    pub fn server(&self, id: ServerId) -> Option<&Server> {
        self.servers.iter().find(|server| server.id == id)
    }

    pub fn client(&self, id: ClientId) -> Option<&Client> {
        self.clients.iter().find(|client| client.id == id)
    }

    pub fn ids(&self, is_wanted: &dyn Fn(&Server) -> bool) -> Vec<ServerId> {
        self.servers.iter().filter(|server| is_wanted(server)).map(|server| server.id).collect()
    }

    pub fn running(&self) -> Vec<ServerId> {
        self.ids(&|server| server.role != Role::Stopped)
    }

    /// The servers that have a value in their log.
    pub fn holders(&self, value: &str) -> Vec<ServerId> {
        self.ids(&|server| server.has(value))
    }

    /// Of the servers that are awake and believe that they lead, the one with the latest epoch.
    pub fn leader(&self) -> Option<&Server> {
        let leaders = self.servers.iter().filter(|server| server.role == Role::Leader && !server.is_paused);
        leaders.max_by_key(|server| server.epoch)
    }

    /// Whether a later leader has begun without this write. It can then never be in a leader's log again.
    pub fn is_left_out(&self, write: &ShownRequest) -> bool {
        let Some(zxid) = write.zxid else { return false };
        self.leaderships.iter().any(|later| later.epoch > zxid.epoch() && !later.has(&write.value))
    }

    pub fn is_committed(&self, value: &str) -> bool {
        self.servers.iter().flat_map(|server| &server.log).any(|entry| entry.value == value && entry.is_committed)
    }

    pub fn is_followed(&self, id: ServerId) -> bool {
        self.servers.iter().any(|server| server.role == Role::Follower(id) && !server.is_paused)
    }

    pub fn majority(&self) -> usize {
        self.servers.len() / 2 + 1
    }

    pub fn is_cut(&self, a: ServerId, b: ServerId) -> bool {
        self.cuts.contains(&(a.min(b), a.max(b)))
    }

    /// A server and those to which it has a whole cable.
    pub fn side_of(&self, id: ServerId) -> Vec<ServerId> {
        self.ids(&|other| !self.is_cut(id, other.id))
    }

    /// A server and the running ones to which it has a whole cable.
    pub fn running_beside(&self, id: ServerId) -> Vec<ServerId> {
        self.ids(&|other| other.role != Role::Stopped && !self.is_cut(id, other.id))
    }

    /// The servers that serve clients.
    pub fn working(&self) -> Vec<ServerId> {
        self.ids(&|server| matches!(server.role, Role::Leader | Role::Follower(_)))
    }

    pub fn server_of(&self, client: ClientId) -> Option<ServerId> {
        self.client(client)?.server
    }

    pub fn last_request(&self, client: ClientId) -> Option<&ShownRequest> {
        self.requests.iter().rfind(|request| request.client == client)
    }

    pub fn is_waiting(&self, client: ClientId) -> bool {
        self.last_request(client).is_some_and(|request| request.answer == RequestResult::Pending)
    }

    /// The writes whose clients were told that they are done.
    pub fn confirmed(&self) -> impl Iterator<Item = &ShownRequest> {
        self.requests.iter().filter(|request| !request.is_read && request.answer == RequestResult::Done)
    }
}

impl Server {
    pub fn has(&self, value: &str) -> bool {
        self.log.iter().any(|entry| entry.value == value)
    }

    /// Its current price, or the state of its seat.
    pub fn value(&self) -> Option<&str> {
        Some(&self.log.iter().rfind(|entry| entry.is_committed)?.value)
    }
}

impl ShownLeader {
    pub fn has(&self, value: &str) -> bool {
        self.log.iter().any(|entry| entry.value == value)
    }
}

impl Role {
    fn of(server: &ServerView) -> Role {
        match (server.state, server.leader) {
            (DisplayState::Down, _) => Role::Stopped,
            (DisplayState::Leading, _) if islands::is_established(server) => Role::Leader,
            (DisplayState::Following, Some(leader)) if server.serving => Role::Follower(leader),
            _ => Role::Looking(server.vote.map(|vote| vote.leader).filter(|leader| *leader != ServerId::NONE)),
        }
    }
}

impl Claim {
    fn of(client: &ClientView) -> Claim {
        let Some(recipe) = client.recipe.as_ref().filter(|_| !client.ended) else { return Claim::Nothing };
        match (recipe.state, recipe.token) {
            (State::Holding, Some(token)) => Claim::Holds(token),
            (State::Waiting, _) => Claim::Waits,
            _ => Claim::Nothing,
        }
    }
}

impl ShownRequest {
    fn after(&self, view: &WorldView, servers: &[Server]) -> ShownRequest {
        let mut entries = servers.iter().flat_map(|server| &server.log);
        let entry = entries.find(|entry| !self.is_read && entry.value == self.value);
        ShownRequest { zxid: self.zxid.or(entry.map(|entry| entry.zxid)), ..self.with_answer(view) }
    }

    fn with_answer(&self, view: &WorldView) -> ShownRequest {
        let client = view.clients.iter().find(|client| client.id == self.client);
        let last = client.and_then(|client| client.transcript.iter().rfind(|entry| entry.request().is_some()));
        let response = last.and_then(TranscriptEntry::response);
        let Some(response) = response.filter(|_| self.answer == RequestResult::Pending) else { return self.clone() };

        let answer = match response.error() {
            _ if matches!(response, ClientResponse::NotSent(_)) => RequestResult::Pending,
            _ if !response.has_failed() => RequestResult::Done,
            Some(ZkError::BadVersion) => RequestResult::Refused,
            _ => RequestResult::Missing,
        };
        let value = response.data().map_or(self.value.clone(), |data| String::from_utf8_lossy(data).into());
        ShownRequest { value, answer, ..self.clone() }
    }
}

fn countdown(client: &ClientView, view: &WorldView) -> Option<(u64, u64)> {
    let mut sessions = view.servers.iter().flat_map(|server| &server.sessions);
    let session = sessions.find(|session| Some(session.id) == client.session)?;

    // The leader has stopped counting if it is about to end the session.
    let left = session.expires.map_or(0, |expires| expires.0.saturating_sub(view.at.0).div_ceil(1_000_000));
    let timeout = u64::from(session.timeout_ms.unsigned_abs() / 1000);
    Some((left.min(timeout), timeout))
}
