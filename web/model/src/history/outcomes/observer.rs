//! Reads the records of each move, and finds its outcomes.

use super::authors;
use super::network::{Network, Side};
use super::requests::{Requests, needs_leader};
use super::writes::{OpenWrites, changes_znodes};
use super::{OutcomeKind, Write};
use crate::history::driver::Driver;
use crate::history::load::{has_load, is_routine};
use crate::islands::{is_established, is_voter};
use crate::quorum_rule::QuorumRule;
use std::cell::OnceCell;
use std::rc::Rc;
use zebu_core::id::{Epoch, ServerId, SessionId, Zxid};
use zebu_core::protocol_event::{ProtocolEvent, SyncKind};
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::trace::{SessionChange, TraceEvent, TraceRecord};
use zebu_core::sim::view::{Place, ServerView, TransactionCache, WorldView};
use zebu_core::stream::message::{MessageKind, Operation, Subject, Transaction};
use zebu_core::time::Instant;
use zebu_core::wire::client::Request;

/// What has to be remembered from one move to the next.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Observer {
    network: Rc<Network>,
    /// The established leaders. One behind a wall may have a successor already.
    leaders: Vec<(ServerId, Epoch)>,
    /// The leader of the latest epoch, even if it has stopped.
    latest: Option<(ServerId, Epoch)>,
    joiners: Vec<Joiner>,
    /// The requests that followers are passing on to their leader: the id of the message, and whose it is.
    forwarded: Vec<(u64, ClientId)>,
    requests: Requests,
    writes: OpenWrites,
    /// The clients that have lost their connection, and have no new one yet.
    disconnected: Vec<ClientId>,
}

/// A server on its way to an established leader.
#[derive(Clone, Debug, PartialEq)]
struct Joiner {
    server: ServerId,
    leader: ServerId,
    by: SyncKind,
}

/// One move, and what has been found in it.
struct ObservedMove<'a> {
    driver: &'a Driver,
    records: &'a [TraceRecord],
    /// The world after it. That is expensive, and most moves don't need it.
    view: OnceCell<WorldView>,
    /// The client whose request is being handled.
    client: Option<ClientId>,
    /// Whether an entry may leave a log in it or soon after, or may just have become lost.
    threatens_logs: bool,
    outcomes: Vec<OutcomeKind>,
}

/// Most moves only carry heartbeats or votes.
pub(super) fn is_of_interest(event: &TraceEvent) -> bool {
    match event {
        TraceEvent::Sent { message, .. } => message.kind == MessageKind::Request,
        TraceEvent::Delivered { message, .. } => {
            matches!(message.kind, MessageKind::Request | MessageKind::Operation(_)) && !message.is_heartbeat
        }
        TraceEvent::Lost { kind, .. } => matches!(kind, MessageKind::Request | MessageKind::Operation(_)),
        TraceEvent::Synced { .. } | TraceEvent::Compacted { .. } | TraceEvent::ProtocolStep { .. } => false,
        _ => true,
    }
}

impl Observer {
    pub fn sides(&self) -> &[Side] {
        &self.network.sides
    }

    pub fn disconnected(&self) -> &[ClientId] {
        &self.disconnected
    }

    pub fn is_abandoned(&self, line: &str) -> bool {
        self.requests.is_abandoned(line)
    }

    /// Takes the records of the move that the driver has just made.
    pub fn observe(&mut self, driver: &Driver, records: &[TraceRecord]) -> Vec<OutcomeKind> {
        let mut made = ObservedMove {
            driver,
            records,
            view: OnceCell::new(),
            client: None,
            threatens_logs: false,
            outcomes: Vec::new(),
        };

        // The writes of a steady load have no outcomes.
        let has_load = has_load(driver.world());
        for record in records.iter().filter(|record| !has_load || !is_part_of_load(&record.event)) {
            self.take(&record.event, &mut made);
        }

        if records.iter().any(|record| changes_network(&record.event)) {
            self.look_at_network(&mut made);
        }
        if made.threatens_logs && !self.writes.is_empty() {
            let discarded = self.writes.look_at_logs(made.view());
            made.outcomes.extend(discarded);
        }
        made.outcomes.extend(self.writes.begin_waiting(&self.network, |server| leads(&self.leaders, server)));
        self.find_unheard_requests(&mut made);
        made.outcomes
    }

    fn find_unheard_requests(&mut self, made: &mut ObservedMove<'_>) {
        if !self.requests.has_abandoned() {
            return;
        }

        // Suppose that a request waits at a cut link or a paused server. It can be proposed after its client has left.
        let flights = made.driver.world().flights();
        let has_message = |client| {
            let mut own = flights.iter().filter(|flight| flight.from == Place::Client(client));
            own.any(|flight| matches!(flight.message.kind, MessageKind::Operation(_)) && !flight.message.is_heartbeat)
                || self.forwarded.iter().any(|(_, author)| *author == client)
        };
        made.outcomes.extend(self.requests.take_unheard(has_message));
    }

    fn take_request(&mut self, event: &TraceEvent, made: &mut ObservedMove<'_>) {
        let ended = match event {
            TraceEvent::Command { command: Command::Ask { client, line, .. } } => {
                return self.requests.make(*client, line);
            }
            TraceEvent::Asked { client, request, .. } => {
                return self.requests.send(*client, request, made.driver.world().now());
            }
            TraceEvent::Answered { client, request, response, .. } => {
                return made.outcomes.extend(self.requests.answer(*client, request, response));
            }

            TraceEvent::Command { command: Command::KillClient { client } }
            | TraceEvent::Session { client, what: SessionChange::Expired | SessionChange::Closed, .. } => *client,
            // A failed login ends a client too, and is only reported like this.
            TraceEvent::Session { client, what: SessionChange::Disconnected, .. }
                if self.requests.has_unsent(*client) && made.has_ended(*client) =>
            {
                *client
            }
            _ => return,
        };
        made.outcomes.extend(self.requests.end(ended));
    }

    fn take(&mut self, event: &TraceEvent, made: &mut ObservedMove<'_>) {
        if let TraceEvent::Session { client, what, .. } = event {
            self.disconnected.retain(|known| known != client);
            if *what == SessionChange::Disconnected {
                self.disconnected.insert(self.disconnected.partition_point(|known| known < client), *client);
            }
        }

        // Only ZooKeeper's simulated clients report what they send. Under load, no proposal is followed.
        if made.driver.world().simulation().is_some() && !has_load(made.driver.world()) {
            self.take_request(event, made);
        }

        match event {
            TraceEvent::Note { server, what } => self.take_note(*server, what, made),
            TraceEvent::Stopped { server, .. } | TraceEvent::Halted { server, .. } => {
                self.leave_role(*server);
                made.threatens_logs = true;
            }
            TraceEvent::Serving { server, epoch: Some(_) } => {
                let Some(index) = self.joiners.iter().position(|joiner| joiner.server == *server) else { return };
                let Joiner { server, leader, by } = self.joiners.remove(index);
                made.outcomes.push(OutcomeKind::CaughtUp { server, leader, by });
            }
            TraceEvent::WatchFired { client, kind, path } => {
                made.outcomes.push(OutcomeKind::WatchFired { client: *client, kind: *kind, path: path.clone() });
            }

            TraceEvent::Delivered { from: Place::Client(client), .. } => made.client = Some(*client),
            TraceEvent::Delivered { id, .. } => made.client = self.take_forwarded(*id),
            TraceEvent::Lost { id, .. } => _ = self.take_forwarded(*id),
            TraceEvent::Sent { id, from: Place::Server(from), message, .. } if message.kind == MessageKind::Request => {
                let Subject::Request(forwarded) = &message.subject else { return };
                if let Some(client) = made.author(*from, |request| *request == **forwarded) {
                    self.forwarded.push((*id, client));
                }
            }

            TraceEvent::Answered { error: None, zxid: Some(zxid), .. } => self.writes.answer(*zxid),
            TraceEvent::Command { command: Command::KillClient { client } }
            | TraceEvent::Session { client, what: SessionChange::Disconnected | SessionChange::Expired, .. } => {
                self.writes.abandon(*client, |server| leads(&self.leaders, server));
            }
            // The commit of an open write may be among what a real server has left out.
            TraceEvent::Stream { .. } => self.writes = OpenWrites::default(),
            _ => {}
        }
    }

    fn take_note(&mut self, server: ServerId, note: &ProtocolEvent, made: &mut ObservedMove<'_>) {
        match note {
            ProtocolEvent::Proposed { zxid } => self.propose(server, *zxid, made),
            ProtocolEvent::Acked { zxid, by, have, .. } => {
                let arrived = self.writes.acknowledge(server, *zxid, *by);
                if arrived.is_some_and(|arrived| arrived > *have) {
                    self.writes.drop_void_acks(made.view());
                }
            }
            ProtocolEvent::Committed { zxid } if self.leaders.contains(&(server, zxid.epoch())) => {
                made.outcomes.extend(self.writes.commit(server, *zxid));
            }

            ProtocolEvent::Elected { leader, .. } | ProtocolEvent::JoinsLeader { leader, .. } => {
                self.join(server, *leader, made);
            }
            ProtocolEvent::EpochAgreed { .. } => self.find_strays(server, made),
            ProtocolEvent::SyncPlanned { .. } | ProtocolEvent::SyncsFromDisk { .. } => made.threatens_logs = true,
            ProtocolEvent::Syncing { kind, .. } => {
                made.threatens_logs = true;
                for joiner in self.joiners.iter_mut().filter(|joiner| joiner.server == server) {
                    joiner.by = *kind;
                }
            }
            ProtocolEvent::Established { epoch, by } => self.establish(server, *epoch, by, made),
            ProtocolEvent::StoodDown { why } => {
                if let Some(epoch) = self.leave_role(server) {
                    made.outcomes.push(OutcomeKind::GaveUp { leader: server, epoch, why: *why });
                }
            }

            ProtocolEvent::SessionExpired { session } => made.expire(server, *session),
            _ => {}
        }
    }

    fn take_forwarded(&mut self, message: u64) -> Option<ClientId> {
        let index = self.forwarded.iter().position(|(id, _)| *id == message)?;
        Some(self.forwarded.remove(index).1)
    }

    fn propose(&mut self, leader: ServerId, zxid: Zxid, made: &mut ObservedMove<'_>) {
        // A run of real servers can begin long after their election.
        if !leads(&self.leaders, leader) {
            self.leaders.push((leader, zxid.epoch()));
        }

        let Some(transaction) = made.transaction(leader, zxid) else { return };
        if transaction.is_refusal()
            && let Some(client) = made.author(leader, |request| needs_leader(Operation::of(request)))
        {
            made.outcomes.extend(self.requests.propose(client, &transaction));
        }
        if !changes_znodes(&transaction) {
            return;
        }

        let successor = self.latest.filter(|(_, epoch)| *epoch > zxid.epoch()).map(|(successor, _)| successor);
        let client = made.author(leader, |request| authors::leads_to(request, &transaction));
        made.outcomes.extend(client.and_then(|client| self.requests.propose(client, &transaction)));
        let is_awaited = client.is_some_and(|client| authors::awaits(made.view(), client, &transaction));
        self.writes.propose(Write { zxid, transaction: Rc::new(transaction), client }, leader, successor, is_awaited);
    }

    fn join(&mut self, server: ServerId, leader: ServerId, made: &ObservedMove<'_>) {
        if server != leader && made.server(leader).is_some_and(is_established) {
            self.joiners.push(Joiner { server, leader, by: SyncKind::Diff });
        }
    }

    fn find_strays(&mut self, leader: ServerId, made: &mut ObservedMove<'_>) {
        made.threatens_logs = true;
        // The logs of busy real servers are reported with gaps.
        if made.driver.mirror().is_none()
            && !has_load(made.driver.world())
            && let Some(leader) = made.server(leader)
        {
            self.writes.find_strays(made.view(), leader);
        }
    }

    fn establish(&mut self, leader: ServerId, epoch: Epoch, by: &[ServerId], made: &mut ObservedMove<'_>) {
        self.leave_role(leader);
        self.leaders.push((leader, epoch));
        self.latest = Some((leader, epoch));
        made.outcomes.push(OutcomeKind::Elected { leader, epoch, by: by.to_vec() });

        made.threatens_logs = true;
        if let Some(leader) = made.server(leader) {
            let survivors = self.writes.decide(leader, epoch);
            made.outcomes.extend(survivors);
        }
    }

    /// Returns its epoch, if it was an established leader.
    fn leave_role(&mut self, server: ServerId) -> Option<Epoch> {
        self.joiners.retain(|joiner| joiner.server != server);
        let index = self.leaders.iter().position(|(leader, _)| *leader == server)?;
        Some(self.leaders.remove(index).1)
    }

    fn look_at_network(&mut self, made: &mut ObservedMove<'_>) {
        // Real servers don't report their links, and one that is silent may still run.
        let world = made.driver.world();
        let has_elections =
            matches!(world.spec().protocol, Protocol::ZooKeeper | Protocol::PaperZab | Protocol::Raft { .. });
        if !has_elections || made.driver.mirror().is_some() {
            return;
        }

        self.writes.drop_void_acks(made.view());
        let now = Network::of(made.view(), &QuorumRule(world.weighted_members()));
        // At first, the servers start one after the other.
        let is_starting = world.now() == Instant::ZERO
            && made.records.iter().any(|record| matches!(record.event, TraceEvent::Started { .. }));
        if !is_starting {
            let minorities = self.new_minorities(&now, made.view());
            made.outcomes.extend(minorities);
        }
        if *self.network != now {
            self.network = Rc::new(now);
        }
    }

    fn new_minorities(&self, now: &Network, view: &WorldView) -> Vec<OutcomeKind> {
        if !now.has_running_voter() && self.network.has_running_voter() {
            let voters = view.servers.iter().filter(|server| is_voter(server)).count();
            return vec![OutcomeKind::NoMajority { servers: Vec::new(), voters }];
        }

        let is_new = |side: &&Side| self.network.minorities().all(|known| known.voters != side.voters);
        let outcome = |side: &Side| OutcomeKind::NoMajority { servers: side.voters.clone(), voters: side.all_voters };
        now.minorities().filter(is_new).map(outcome).collect()
    }
}

impl ObservedMove<'_> {
    fn view(&self) -> &WorldView {
        self.view.get_or_init(|| self.driver.world().view_with(Vec::new(), &mut TransactionCache::default()))
    }

    fn server(&self, id: ServerId) -> Option<&ServerView> {
        self.view().servers.iter().find(|server| server.id == id)
    }

    fn has_ended(&self, client: ClientId) -> bool {
        self.view().clients.iter().any(|known| known.id == client && known.ended)
    }

    /// The client whose request a server passes on or proposes in this move.
    fn author(&self, server: ServerId, fits: impl Fn(&Request) -> bool) -> Option<ClientId> {
        // Real servers have too many requests for a view each time.
        if self.client.is_some() || self.driver.mirror().is_some() {
            return self.client;
        }
        authors::at_server(self.view(), server, fits)
    }

    /// What a leader has just proposed.
    fn transaction(&self, leader: ServerId, zxid: Zxid) -> Option<Transaction> {
        for record in self.records {
            if let TraceEvent::Sent { message, .. } = &record.event
                && let Subject::Entry(sent, transaction) = &message.subject
                && *sent == zxid
            {
                return Some(transaction.clone());
            }
        }

        // A leader without followers sends nothing. Real servers propose too often for a view each time.
        if self.driver.mirror().is_some() {
            return None;
        }
        let cell = self.server(leader)?.log.iter().rfind(|cell| cell.zxid == zxid)?;
        Some(Transaction::clone(&cell.transaction))
    }

    fn expire(&mut self, leader: ServerId, session: SessionId) {
        let client = self.view().clients.iter().find(|client| client.session == Some(session)).map(|client| client.id);
        let znodes = self.server(leader).map_or(&[][..], |leader| &leader.tree);
        let owned = znodes.iter().filter(|znode| znode.owner == Some(session));
        let ephemerals = owned.map(|znode| znode.path.clone()).collect();
        self.outcomes.push(OutcomeKind::SessionExpired { session, client, leader, ephemerals });
    }
}

fn leads(leaders: &[(ServerId, Epoch)], server: ServerId) -> bool {
    leaders.iter().any(|(leader, _)| *leader == server)
}

/// A load has many sessions, which expire together.
fn is_part_of_load(event: &TraceEvent) -> bool {
    is_routine(event) || matches!(event, TraceEvent::Note { what: ProtocolEvent::SessionExpired { .. }, .. })
}

fn changes_network(event: &TraceEvent) -> bool {
    match event {
        TraceEvent::Command { command } => !matches!(command, Command::Ask { .. } | Command::Connect { .. }),
        TraceEvent::Note { what, .. } => matches!(what, ProtocolEvent::ConfigActivated { .. }),
        TraceEvent::Started { .. }
        | TraceEvent::Stopped { .. }
        | TraceEvent::Halted { .. }
        | TraceEvent::Paused { .. }
        | TraceEvent::Resumed { .. }
        | TraceEvent::Failure { .. } => true,
        _ => false,
    }
}
