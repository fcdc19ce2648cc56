//! Turns the inputs and effects of a server into the steps of a stream. It has no I/O, so it works for a running server
//! and for the replay of a recording.
//!
//! Above the reader's rate limit it *summarises*: it only counts the events of single writes, and sends a *state* (the
//! log and the znodes) from time to time. Elections and changes of role are always reported.

use super::filter::Filter;
use super::peer_conns::PeerConns;
use super::state_schedule::StateSchedule;
use super::traffic::{Meter, Sampler};
use bytes::Bytes;
use std::time::Duration;
use zebu_protocol::effect::{Effect, Record};
use zebu_protocol::id::{Lsn, ServerId, Zxid};
use zebu_protocol::input::Input;
use zebu_protocol::protocol_event::ProtocolEvent;
use zebu_protocol::server::{ReadStore, Server};
use zebu_protocol::status::{Status, Timer};
use zebu_protocol::time::Instant;
use zebu_protocol::wire::peer::{Forwarded, PeerMsg};
use zebu_protocol::zab::{Role, is_position_report};
use zebu_stream::{Annex, Item, LOG_ENTRIES, ServerMessage, ServerState, ServerStep, Settings, Summary};

/// The time between two reports of the traffic. They also show the reader that the server is alive.
const REPORT_INTERVAL: Duration = Duration::from_millis(500);

/// The longest time between two states while summarising.
const STATE_INTERVAL: Duration = Duration::from_secs(4);

/// After a quiet time, a burst may have as many events as the rate limit allows in this many seconds.
const BURST_SECONDS: u64 = 30;

/// Large transactions count as one event for each this many bytes.
const EVENT_BYTES: usize = 1024;

/// The most committed transactions in a state, and the size of all transactions that are read for it.
const MAX_COMMITTED_ENTRIES: usize = 100;
const MAX_LOG_BYTES: usize = 8 << 20;

/// The most outstanding proposals in a summary.
const MAX_OUTSTANDING: usize = 8;

/// The label of a packet is cut to this length.
const MAX_LABEL_BYTES: usize = 80;

/// Makes the stream of one server for one reader. It has nothing to do with ZooKeeper's role "observer".
#[derive(Debug)]
pub struct Observer {
    filter: Filter,
    conns: PeerConns,
    meter: Meter,
    /// The items of the current step.
    items: Vec<Item>,
    /// The events that the rate limit still allows.
    allowance: u64,
    /// The events since the last report, also those that were left out.
    events: u64,
    is_summarising: bool,
    needs_state: bool,
    /// Whether the state among `items` has all ephemeral znodes.
    has_all_ephemerals: bool,
    schedule: StateSchedule,
    logged_since_state: usize,
    synced: Lsn,
    reported_at: Instant,
    state_at: Instant,
}

impl Observer {
    /// Starts to observe a server, and writes its state to `out`. `start` has the effects of the server's start, or is
    /// `None` if the server was running before.
    pub fn begin<R: ReadStore>(
        filter: Filter,
        server: &Server<R>,
        now: Instant,
        start: Option<&[Effect]>,
        out: &mut Vec<u8>,
    ) -> Observer {
        let mut observer = Observer {
            allowance: u64::from(filter.rate) * BURST_SECONDS,
            filter,
            conns: PeerConns::default(),
            meter: Meter::default(),
            items: Vec::new(),
            events: 0,
            is_summarising: false,
            needs_state: true,
            has_all_ephemerals: false,
            schedule: StateSchedule::default(),
            logged_since_state: 0,
            synced: server.peer().state().synced,
            reported_at: now,
            state_at: now,
        };

        if start.is_some() {
            observer.items.push(Item::Started);
        }
        if let Some(serving) = server.service().serving() {
            observer.items.push(Item::Serving(Some(serving.epoch)));
        }
        observer.stepped(server, now, start.unwrap_or_default(), out);
        observer
    }

    /// Continues with another filter.
    pub fn set_filter(&mut self, filter: Filter) {
        self.allowance = u64::from(filter.rate) * BURST_SECONDS;
        self.filter = filter;
        self.needs_state = true;
        if self.is_summarising {
            self.is_summarising = false;
            self.items.push(Item::Summarising(false));
        }
    }

    /// When [`Observer::report`] has something to write.
    pub fn next_report(&self) -> Instant {
        self.reported_at + REPORT_INTERVAL
    }

    /// To be called before the server gets an input.
    pub fn input(&mut self, input: &Input) {
        match (self.conns.sender(input), input) {
            (Some(from), Input::Notification { notification, .. }) if !is_position_report(notification) => {
                self.items.push(Item::Received(ServerMessage::of_vote(from, notification)));
            }
            (Some(from), Input::Packet { msg, .. }) => self.packet(from, msg, Item::Received),
            _ => {}
        }
    }

    /// To be called after the server has processed the input.
    pub fn stepped<R: ReadStore>(&mut self, server: &Server<R>, now: Instant, effects: &[Effect], out: &mut Vec<u8>) {
        let state = server.peer().state();
        if state.synced > self.synced {
            self.meter.sync.end(&state.synced, now);
            let records = u32::try_from(state.synced.0 - self.synced.0).unwrap_or(u32::MAX);
            self.synced = state.synced;
            if self.admits(1) {
                self.items.push(Item::Synced { upto: state.durable(), records });
            }
        }

        for effect in effects {
            self.effect(effect, now);
        }

        let due = self.schedule.take_due(state.history.committed());
        if self.is_summarising
            && let Some(zxid) = due
        {
            // After a very large batch, the chosen transaction is no longer in memory.
            let upto = if zxid > state.history.base() { zxid } else { state.history.committed() };
            self.add_state(server, now, upto);
        }
        self.finish_step(server, now, out);
    }

    /// Reports the traffic if that is due.
    pub fn report<R: ReadStore>(&mut self, server: &Server<R>, now: Instant, out: &mut Vec<u8>) {
        if now < self.next_report() {
            return;
        }
        let interval = now.since(self.reported_at);
        self.reported_at = now;
        self.items.push(Item::Traffic(self.meter.report(interval)));

        let rate = u64::from(self.filter.rate);
        let allowed = (rate as f64 * interval.as_secs_f64()) as u64;
        self.allowance = (self.allowance + allowed).min(rate * BURST_SECONDS);
        // Summarising ends only below half of the rate limit, so that a load near the limit doesn't switch back and
        // forth.
        let is_calm = self.events < allowed / 2;
        self.events = 0;
        if self.is_summarising && is_calm && log_of(server, server.peer().state().history.last()).is_complete {
            self.is_summarising = false;
            self.needs_state = true;
            self.items.push(Item::Summarising(false));
        }

        // The reader applies each transaction to its own tree. Without a new state, that tree would outgrow
        // `filter.znodes`.
        let has_grown = self.logged_since_state > LOG_ENTRIES
            && server.store().read(|state| state.tree.len()) > self.filter.znodes as usize;
        if (self.is_summarising || has_grown) && now >= self.state_at + STATE_INTERVAL {
            self.needs_state = true;
        }
        self.finish_step(server, now, out);
    }

    /// Counts events of single writes, and returns whether they are reported.
    fn admits(&mut self, events: u64) -> bool {
        self.events += events;
        if self.is_summarising {
            return false;
        }
        if events > self.allowance {
            self.summarise();
            return false;
        }
        self.allowance -= events;
        true
    }

    fn summarise(&mut self) {
        if !self.is_summarising {
            self.is_summarising = true;
            self.items.push(Item::Summarising(true));
        }
    }

    #[warn(clippy::wildcard_enum_match_arm)]
    fn effect(&mut self, effect: &Effect, now: Instant) {
        match effect {
            // It would look like an election.
            Effect::Notify { notification, .. } if is_position_report(notification) => {}
            Effect::Notify { to, notification } => {
                self.items.push(Item::Sent(ServerMessage::of_vote(*to, notification)))
            }
            Effect::Send { conn, msg } => {
                let Some(to) = self.conns.get(*conn) else { return };
                if !matches!(msg, PeerMsg::Ping { .. } | PeerMsg::Pong { .. }) {
                    *self.meter.sent.entry(to).or_default() += 1;
                }
                self.packet(to, msg, Item::Sent);
            }
            Effect::Store { lsn, record } => {
                self.meter.sync.begin(*lsn, now);
                self.stored(record);
            }
            Effect::Serving(serving) => {
                self.meter.commit = Sampler::default();
                self.items.push(Item::Serving(serving.map(|serving| serving.epoch)));
                // A server changes /zookeeper/config without a transaction when it joins.
                if serving.is_some() {
                    self.needs_state = true;
                }
            }
            Effect::Halt(why) => self.items.push(Item::Halted(why.to_string())),
            Effect::Report(event) => self.event(event, now),
            Effect::Dial { .. }
            | Effect::SendHistory { .. }
            | Effect::Drop { .. }
            | Effect::Compact { .. }
            | Effect::Hold
            | Effect::ToClient { .. } => {}
            _ => unreachable!("clippy refuses a variant without an arm"),
        }
    }

    #[warn(clippy::wildcard_enum_match_arm)]
    fn stored(&mut self, record: &Record) {
        match record {
            Record::Txn { zxid, txn } => {
                self.schedule.logged(*zxid, txn);
                let events = 1 + (txn.len() / EVENT_BYTES) as u64;
                if self.admits(events) {
                    self.logged_since_state += 1;
                    self.items.push(Item::Logged { zxid: *zxid, txn: self.filter.txn(txn) });
                }
            }
            Record::Truncate { to } => self.items.push(Item::Truncated(*to)),
            Record::Install { .. } | Record::Membership(_) => self.needs_state = true,
            Record::AcceptedEpoch(_) | Record::CurrentEpoch(_) | Record::DiskIntact => {}
            _ => unreachable!("clippy refuses a variant without an arm"),
        }
    }

    fn event(&mut self, event: &ProtocolEvent, now: Instant) {
        match event {
            ProtocolEvent::Proposed { zxid } => self.meter.commit.begin(*zxid, now),
            ProtocolEvent::Committed { zxid } => {
                self.meter.commits += 1;
                self.meter.commit.end(zxid, now);
            }
            ProtocolEvent::ContainerRemoved { path } | ProtocolEvent::QuotaExceeded { path, .. }
                if !self.filter.shows(path) =>
            {
                return;
            }
            // The journal has these. The readers of Zebu 0.4.0 could not decode them.
            ProtocolEvent::ClientsHeld { .. }
            | ProtocolEvent::ClientsKept { .. }
            | ProtocolEvent::ClientsNotKept { .. } => {
                return;
            }
            ProtocolEvent::Acked { .. }
            | ProtocolEvent::SessionOpened { .. }
            | ProtocolEvent::SessionExpired { .. }
            | ProtocolEvent::SessionClosed { .. }
            | ProtocolEvent::ContainerRemoved { .. }
            | ProtocolEvent::QuotaExceeded { .. }
            | ProtocolEvent::DigestMismatchExplained { .. } => {}
            // The rate limit is only for the events above, which a busy server has many of.
            _ => {
                self.items.push(Item::Event(event.clone()));
                return;
            }
        }

        if self.admits(1) {
            self.items.push(Item::Event(event.clone()));
        }
    }

    fn packet(&mut self, peer: ServerId, packet: &PeerMsg, item: fn(ServerMessage) -> Item) {
        if !is_part_of_joining(packet) {
            let is_admitted = self.admits(1);
            if !is_admitted {
                return;
            }
        }

        // The label must not show what the filter hides.
        let mut packet = packet.clone();
        match &mut packet {
            PeerMsg::Proposal { txn, .. } | PeerMsg::Inform { txn, .. } | PeerMsg::InformAndActivate { txn, .. } => {
                *txn = self.filter.txn(txn);
            }
            PeerMsg::Request(Forwarded { body, .. }) => *body = Bytes::new(),
            _ => {}
        }
        let mut message = ServerMessage::of_packet(peer, &packet);
        message.label.truncate(message.label.floor_char_boundary(MAX_LABEL_BYTES));
        self.items.push(item(message));
    }

    fn finish_step<R: ReadStore>(&mut self, server: &Server<R>, now: Instant, out: &mut Vec<u8>) {
        if self.needs_state {
            self.needs_state = false;
            self.add_state(server, now, server.peer().state().history.last());
        }
        if self.items.is_empty() {
            return;
        }

        let id = server.peer().state().config.id;
        let mut items = std::mem::take(&mut self.items);
        items.retain(|item| !matches!(item, Item::Sent(own) | Item::Received(own) if own.peer == id));

        // Servers report their traffic at different times. If each report had a summary, the server that reported last
        // would seem to be ahead of the others.
        let has_only_traffic = matches!(items[..], [Item::Traffic(_)]);
        if !self.is_summarising || !has_only_traffic {
            let mut summary = summary(server, now);
            if self.is_summarising && summary.status.serving {
                // Summaries are rare now. The reader would see the timers expire between two of them.
                summary.timers.clear();
            }
            items.push(Item::Summary(Box::new(summary)));
        }

        let state = server.peer().state();
        let has_state = items.iter().any(|item| matches!(item, Item::State(_)));
        let settings = has_state.then(|| Settings::of(&state.config, &state.members.committed));
        let annex = (has_state && self.has_all_ephemerals).then_some(Annex::AllEphemerals);
        ServerStep { at: now, server: id, items }.with(settings).annexed(annex).encode(out);
    }

    /// Adds the znodes, and the log up to `upto`.
    fn add_state<R: ReadStore>(&mut self, server: &Server<R>, now: Instant, upto: Zxid) {
        self.state_at = now;
        self.logged_since_state = 0;
        self.conns.add_current(server.peer());

        let state = server.peer().state();
        let LogExtent { length, is_complete } = log_of(server, upto);
        let later = state.history.entries().rev().take_while(|entry| entry.zxid > upto).count();
        let skipped = state.history.entries().len() - later - length;
        let before = skipped.checked_sub(1).and_then(|index| state.history.entries().nth(index));

        let (tree, has_all_ephemerals) = server.store().read(|store| self.filter.tree(&store.tree));
        self.has_all_ephemerals = has_all_ephemerals;
        let entries = state.history.entries().skip(skipped).take(length);

        self.items.push(Item::State(Box::new(ServerState {
            members: state.members.committed.members().map(|(id, member)| (id, member.kind)).collect(),
            quorum: state.members.quorum_size(),
            tick_ms: u32::try_from(state.config.tick.as_millis()).unwrap_or(u32::MAX),
            init_limit: state.config.init_limit,
            sync_limit: state.config.sync_limit,
            applied: state.history.committed(),
            tree,
            base: before.map_or(state.history.base(), |entry| entry.zxid),
            log: entries.map(|entry| (entry.zxid, self.filter.txn(&entry.txn))).collect(),
        })));
        if !is_complete {
            self.summarise();
        }
    }
}

/// Whether a packet belongs to discovery or synchronisation. The rate limit doesn't apply to those.
fn is_part_of_joining(packet: &PeerMsg) -> bool {
    matches!(
        packet,
        PeerMsg::FollowerInfo { .. }
            | PeerMsg::ObserverInfo { .. }
            | PeerMsg::LeaderInfo { .. }
            | PeerMsg::AckEpoch { .. }
            | PeerMsg::Diff { .. }
            | PeerMsg::Trunc { .. }
            | PeerMsg::Snap { .. }
            | PeerMsg::NewLeader { .. }
            | PeerMsg::UpToDate
    )
}

/// The part of the log that belongs in a state.
struct LogExtent {
    /// The number of transactions.
    length: usize,
    /// Whether all uncommitted ones are among them.
    is_complete: bool,
}

/// Counts the transactions for a state, from `upto` backwards, until a limit for their number or size is reached.
fn log_of<R: ReadStore>(server: &Server<R>, upto: Zxid) -> LogExtent {
    let history = &server.peer().state().history;
    let mut length = 0;
    let mut committed = 0;
    let mut bytes = 0;
    for entry in history.entries().rev().skip_while(|entry| entry.zxid > upto) {
        if entry.zxid <= history.committed() {
            committed += 1;
        }
        bytes += entry.txn.len();
        if committed > MAX_COMMITTED_ENTRIES || length == LOG_ENTRIES || bytes > MAX_LOG_BYTES {
            return LogExtent { length, is_complete: committed > 0 };
        }
        length += 1;
    }
    LogExtent { length, is_complete: true }
}

fn summary<R: ReadStore>(server: &Server<R>, now: Instant) -> Summary {
    let peer = server.peer();
    let state = peer.state();
    let (znodes, tree_digest, sessions) =
        server.store().read(|store| (store.tree.len(), store.tree.digest(), store.tree.sessions().len()));

    let status = match peer.role() {
        // `Server::status` would copy thousands of outstanding proposals in each step.
        Role::Leading(leader) => Status {
            state: peer.server_state(),
            phase: peer.phase(),
            epoch: peer.epoch(),
            accepted: state.accepted,
            current: state.current,
            leader: peer.leader(),
            serving: server.service().serving().is_some(),
            round: peer.round(),
            vote: peer.vote(),
            ballots: Vec::new(),
            logged: state.history.last(),
            synced: state.durable(),
            committed: state.history.committed(),
            outstanding: leader
                .outstanding()
                .take(MAX_OUTSTANDING)
                .map(|(zxid, by)| (zxid, by.iter().copied().collect()))
                .collect(),
            learners: leader.synced_learners().collect(),
            sessions,
        },
        Role::Learning(_) | Role::Looking(_) => server.status(),
    };

    // In a summary, `at` is the time that is left, counted from zero.
    let timers = peer.timers().into_iter().map(|timer| Timer { at: Instant::ZERO + timer.at.since(now), ..timer });
    Summary { status, timers: timers.collect(), znodes, tree_digest }
}
