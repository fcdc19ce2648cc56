//! The state of a real ensemble, as far as its streams have reported it. The znodes follow from the reported
//! transactions, by the same code that applies them in a server.

use super::links::Links;
use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use bytes::Bytes;
use zebu_protocol::config::{Ensemble, MemberKind};
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::time::Instant;
use zebu_protocol::tree::Tree;
use zebu_protocol::wire::txn::{Txn, TxnBody};
use zebu_stream::message::MessageKind;
use zebu_stream::origin::{Origin, OriginServer};
use zebu_stream::{
    Annex, ExtendedStep, Item, LOG_ENTRIES, Observation, Presence, ReportedClient, ServerMessage, ServerState,
    ServerStep, Settings, Summary, Timeouts, Traffic, Unread,
};

/// The most bytes of applied transactions in each log.
const LOG_BYTES: usize = 16 << 20;

/// The most servers, and the most clients.
const MAX_COUNT: usize = 32;

/// One server.
#[derive(Clone, Debug)]
pub struct MirroredServer {
    /// Its id.
    pub id: ServerId,
    /// Whether it votes.
    pub kind: MemberKind,
    /// Whether its stream is open.
    pub is_running: bool,
    /// Whether it is paused or silent.
    pub is_paused: bool,
    /// Whether its stream leaves out single writes. Its log and znodes are then those of its latest state.
    pub is_summarising: bool,
    /// Its latest summary with the time; `None` if it never reported.
    pub summary: Option<(Instant, Box<Summary>)>,
    /// Its latest rates and latencies.
    pub traffic: Traffic,
    /// Its znodes. Copies of the mirror share them until they change.
    pub tree: Arc<Tree>,
    pub(super) applied: Zxid,
    /// The latest time of a sync. Unlike `traffic`, it stays when the server stops.
    pub(super) sync_us: Option<u64>,
    pub(super) base: Zxid,
    pub(super) log: Arc<VecDeque<(Zxid, Bytes)>>,
    /// The latest one since its stream has begun, broken off or ended.
    pub(super) observation: Option<Observation>,
    /// Why its stream says nothing although it is open.
    pub(super) interruption: Option<Unread>,
    /// Since when it has seemed to be down.
    pub(super) down_since: Option<Instant>,
    has_all_ephemerals: bool,
    has_traffic: bool,
}

/// An ensemble.
#[derive(Clone, Debug, Default)]
pub struct Mirror {
    /// The time of the latest step.
    pub now: Instant,
    /// The servers in order of id.
    pub servers: Vec<MirroredServer>,
    /// The links that the demo has cut, by direction.
    pub cut: Vec<(ServerId, ServerId)>,
    pub(super) clients: Vec<ReportedClient>,
    /// The settings of the latest state, without znodes and log.
    pub(super) settings: ServerState,
    /// Those that came with it.
    pub(super) extended_settings: Settings,
    pub(super) links: Links,
}

impl Mirror {
    /// The server with this id.
    pub fn server(&self, id: ServerId) -> Option<&MirroredServer> {
        self.servers.iter().find(|server| server.id == id)
    }

    fn server_or_new(&mut self, id: ServerId) -> Option<&mut MirroredServer> {
        let index = self.servers.iter().take_while(|server| server.id < id).count();
        if self.server(id).is_none() {
            if id.0 < 0 || self.servers.len() >= MAX_COUNT {
                return None;
            }
            self.servers.insert(index, MirroredServer::new(id));
        }
        self.servers.get_mut(index)
    }

    /// The members with their hosts, groups and weights, if the servers report them.
    pub fn ensemble(&self) -> Option<Ensemble> {
        Ensemble::parse(self.extended_settings.members.as_ref()?).ok()
    }

    /// The timeouts, if the servers report them.
    pub fn timeouts(&self) -> Option<Timeouts> {
        self.extended_settings.timeouts
    }

    /// Takes note of a step and its settings.
    pub fn apply_extended(&mut self, step: &ExtendedStep) {
        let is_latest = |item: &Item| matches!(item, Item::State(state) if state.applied >= self.settings.applied);
        if let Some(settings) = &step.settings
            && (self.extended_settings.members.is_none() || step.items.iter().any(is_latest))
        {
            self.extended_settings.clone_from(settings);
        }
        self.apply(step);

        match &step.annex {
            Some(Annex::Observation(observation)) => self.observe(step, observation),
            Some(Annex::AllEphemerals) => {
                if let Some(server) = self.server_or_new(step.server) {
                    server.has_all_ephemerals = true;
                }
            }
            Some(_) | None => {}
        }
    }

    fn observe(&mut self, step: &ExtendedStep, observation: &Observation) {
        if let Some(server) = self.server_or_new(step.server) {
            server.observe(step.at, observation);
        }

        // A stream reports its members itself.
        if self.servers.iter().any(MirroredServer::is_streamed) {
            return;
        }

        let Some(settings) = &step.settings else { return };
        let Some(ensemble) = settings.members.as_ref().and_then(|text| Ensemble::parse(text).ok()) else { return };
        self.extended_settings.members.clone_from(&settings.members);
        self.extended_settings.timeouts = settings.timeouts.or(self.extended_settings.timeouts);
        self.set_members(ensemble.members().map(|(id, member)| (id, member.kind)).collect(), ensemble.quorum_size());
    }

    fn set_members(&mut self, members: Vec<(ServerId, MemberKind)>, quorum: usize) {
        let is_member = |server: &MirroredServer| members.iter().any(|(id, _)| *id == server.id);
        self.servers.retain(|server| server.is_running || server.sample().is_some() || is_member(server));
        for (id, kind) in &members {
            if let Some(server) = self.server_or_new(*id) {
                server.kind = *kind;
            }
        }
        self.settings.members = members;
        self.settings.quorum = quorum.min(MAX_COUNT);
    }

    /// Takes note of a step.
    pub fn apply(&mut self, step: &ServerStep) {
        self.now = self.now.max(step.at);
        for item in &step.items {
            match item {
                // A server that is behind may have an old configuration.
                Item::State(state) if state.applied >= self.settings.applied => {
                    self.settings = ServerState { members: Vec::new(), tree: Bytes::new(), log: Vec::new(), ..**state };
                    self.set_members(state.members.clone(), state.quorum);
                }
                Item::Links { cut, .. } => self.cut = cut.clone(),
                Item::Client(client) => match self.clients.iter().position(|known| known.id == client.id) {
                    Some(index) => self.clients[index] = (**client).clone(),
                    None if self.clients.len() < MAX_COUNT => self.clients.push((**client).clone()),
                    None => {}
                },
                Item::Sent(message) if self.server(message.peer).is_some_and(|peer| peer.would_report(message)) => {
                    self.links.expect(step.at, step.server, message.peer);
                }
                _ => {}
            }
            self.links.apply(step.at, step.server, item);
            if let Some(server) = self.server_or_new(step.server) {
                server.apply(step.at, item);
            }
        }
    }

    /// Steps that bring an empty mirror to this state. They replace the older part of a capture.
    pub fn as_steps(&self) -> Vec<ServerStep> {
        let mut steps = Vec::new();
        for server in &self.servers {
            let Some((_, summary)) = &server.summary else { continue };
            let state = ServerState {
                applied: server.applied,
                tree: server.tree.write_body(),
                base: server.base,
                log: server.log.iter().cloned().collect(),
                ..self.settings.clone()
            };
            let mut items = vec![Item::State(Box::new(state))];
            for (applies, item) in [
                (server.is_summarising, Item::Summarising(true)),
                (true, Item::Summary(summary.clone())),
                (summary.status.serving, Item::Serving(Some(summary.status.epoch))),
                (server.has_traffic, Item::Traffic(server.traffic.clone())),
                (server.is_paused && server.interruption.is_none(), Item::Paused(true)),
                (server.interruption == Some(Unread::NoAnswer), Item::Silent(true)),
                (server.interruption == Some(Unread::NotRecorded), Item::Gap),
                (!server.is_running, Item::Stopped),
            ] {
                if applies {
                    items.push(item);
                }
            }
            steps.push(ServerStep { at: self.now, server: server.id, items });
        }
        let mut items = vec![Item::Links { cut: self.cut.clone(), command: String::new() }];
        for client in &self.clients {
            items.push(Item::Client(Box::new(client.clone())));
        }
        steps.push(ServerStep { at: self.now, server: ServerId::NONE, items });
        steps
    }

    /// Like [`Mirror::as_steps`], with the settings and the servers that have no stream.
    pub fn as_extended_steps(&self) -> impl Iterator<Item = ExtendedStep> {
        let mut settings = Some(self.extended_settings.clone());
        let reported = self.as_steps().into_iter().map(move |step| {
            let is_complete = self.server(step.server).is_some_and(|server| server.has_all_ephemerals);
            step.with(settings.take()).annexed(is_complete.then_some(Annex::AllEphemerals))
        });

        let observed = self.servers.iter().filter_map(|server| {
            // Nobody can be its witness in the first seconds after these steps.
            let observation = match self.presence(server.id) {
                Presence::Unknown(why) => Observation::Unread(why),
                Presence::Streamed | Presence::Sampled | Presence::Down => server.observation.clone()?,
            };
            let step = ServerStep { at: self.now, server: server.id, items: Vec::new() };
            Some(step.with(Some(self.extended_settings.clone())).annexed(Some(Annex::Observation(observation))))
        });
        reported.chain(observed)
    }

    /// The state from which a simulation can start. A member that never reported gets a copy of another one's data.
    /// It is down, and so is a silent one.
    /// `None` if no server has reported.
    pub fn origin(&self) -> Option<Origin> {
        self.origin_with(self.servers.iter().find(|server| server.summary.is_some())?)
    }

    /// The members that never reported get the data of `reported`.
    pub(super) fn origin_with(&self, reported: &MirroredServer) -> Option<Origin> {
        let mut servers = Vec::new();
        for (id, kind) in &self.settings.members {
            let server = self.server(*id).filter(|server| server.summary.is_some()).unwrap_or(reported);
            let status = &server.summary.as_ref()?.1.status;
            servers.push(OriginServer {
                id: *id,
                kind: *kind,
                accepted: status.accepted,
                current: status.current,
                snapshot: server.applied,
                body: server.tree.write_body(),
                entries: server.log.iter().cloned().collect(),
                is_down: server.id != *id || !server.is_running || server.is_paused,
            });
        }
        let ServerState { tick_ms, init_limit, sync_limit, .. } = self.settings;
        Some(Origin { servers, tick_ms, init_limit, sync_limit })
    }
}

impl MirroredServer {
    /// Whether all its znodes are known and up to date.
    pub fn has_whole_tree(&self) -> bool {
        !self.is_summarising && self.summary.as_ref().is_none_or(|(_, summary)| summary.znodes == self.tree.len())
    }

    /// Whether `traffic` was reported. Otherwise its zeros mean nothing.
    pub fn has_traffic(&self) -> bool {
        self.has_traffic
    }

    /// Whether `tree` has all its ephemeral znodes.
    pub fn has_all_ephemerals(&self) -> bool {
        self.has_all_ephemerals || self.summary.as_ref().is_some_and(|(_, summary)| summary.znodes == self.tree.len())
    }

    fn observe(&mut self, at: Instant, observation: &Observation) {
        match observation {
            Observation::Down => _ = self.down_since.get_or_insert(at),
            // What an earlier stream has reported is outdated.
            Observation::Sample(_) | Observation::NoQuorum if !self.is_running => {
                *self = MirroredServer { kind: self.kind, ..MirroredServer::new(self.id) };
            }
            Observation::Sample(_) | Observation::NoQuorum | Observation::Unread(_) => {}
        }
        self.observation = Some(observation.clone());
    }

    /// Whether the arrival of this message would be in its stream.
    fn would_report(&self, message: &ServerMessage) -> bool {
        self.is_running && !self.is_paused && (!self.is_summarising || message.message_kind() == MessageKind::Vote)
    }

    fn new(id: ServerId) -> MirroredServer {
        MirroredServer {
            id,
            kind: MemberKind::Participant,
            is_running: false,
            is_paused: false,
            is_summarising: false,
            summary: None,
            traffic: Traffic::default(),
            tree: Arc::default(),
            applied: Zxid::ZERO,
            sync_us: None,
            base: Zxid::ZERO,
            log: Arc::default(),
            observation: None,
            interruption: None,
            down_since: None,
            has_all_ephemerals: false,
            has_traffic: false,
        }
    }

    fn apply(&mut self, at: Instant, item: &Item) {
        match item {
            Item::State(state) => {
                if !self.is_streamed() {
                    self.observation = None;
                    self.interruption = None;
                    self.down_since = None;
                }
                self.is_running = true;
                self.has_all_ephemerals = false;
                // After a damaged state, the lab says that it doesn't have all znodes.
                self.tree = Arc::new(Tree::read_body(state.tree.clone(), state.applied).unwrap_or_default());
                self.applied = state.applied;
                // Older transactions stay if the new ones follow them.
                self.truncate(state.base);
                let log = Arc::make_mut(&mut self.log);
                if log.back().is_none_or(|(last, _)| *last != state.base) {
                    log.clear();
                    self.base = state.base;
                }
                for entry in &state.log {
                    log.push_back(entry.clone());
                }
            }
            Item::Summary(summary) => {
                self.commit(summary.status.committed);
                self.summary = Some((at, summary.clone()));
            }
            Item::Logged { zxid, txn } => Arc::make_mut(&mut self.log).push_back((*zxid, txn.clone())),
            Item::Truncated(to) => self.truncate(*to),
            Item::Stopped | Item::Halted(_) => {
                self.is_running = false;
                self.is_paused = false;
                self.is_summarising = false;
                self.observation = None;
                self.interruption = None;
                self.down_since = Some(at);
                self.traffic = Traffic::default();
                self.has_traffic = false;
            }
            Item::Paused(is_paused) | Item::Silent(is_paused) => {
                // Only the demo knows that a silent server is paused.
                let is_unexplained = *item == Item::Silent(true) && (!self.is_paused || self.interruption.is_some());
                self.is_paused = *is_paused;
                self.interruption = is_unexplained.then_some(Unread::NoAnswer);
                self.observation = None;
                self.traffic = Traffic::default();
                self.has_traffic = false;
            }
            Item::Summarising(is_on) => self.is_summarising = *is_on,
            Item::Gap => {
                self.is_summarising = false;
                self.observation = None;
                self.interruption = Some(Unread::NotRecorded);
            }
            Item::Traffic(traffic) => {
                self.traffic = traffic.clone();
                self.has_traffic = true;
                self.sync_us = traffic.sync_us.or(self.sync_us);
            }
            Item::Started
            | Item::Event(_)
            | Item::Serving(_)
            | Item::Sent(_)
            | Item::Received(_)
            | Item::Synced { .. }
            | Item::Links { .. }
            | Item::Client(_)
            | Item::Asked { .. }
            | Item::Answered { .. } => {}
        }
    }

    fn truncate(&mut self, to: Zxid) {
        let log = Arc::make_mut(&mut self.log);
        log.truncate(log.partition_point(|(zxid, _)| *zxid <= to));
    }

    fn commit(&mut self, upto: Zxid) {
        let first = self.log.partition_point(|(zxid, _)| *zxid <= self.applied);
        // Transactions are missing if the log begins after the tree.
        let upto = if self.base > self.applied { self.applied } else { upto };
        for (zxid, txn) in self.log.range(first..).take_while(|(zxid, _)| *zxid <= upto) {
            // The log shows a transaction that can't be decoded as `?`.
            if let Ok(txn) = Txn::decode(txn.clone()) {
                Arc::make_mut(&mut self.tree).apply(&txn);
                self.has_all_ephemerals &= !misses_ephemeral(&self.tree, &txn.body);
            }
            self.applied = *zxid;
        }
        let newest = self.log.back().map_or(0, |(_, txn)| txn.len());
        let kept = LOG_ENTRIES.min(LOG_BYTES / newest.max(1));
        for _ in 0..first.min(self.log.len().saturating_sub(kept)) {
            if let Some((zxid, _)) = Arc::make_mut(&mut self.log).pop_front() {
                self.base = zxid;
            }
        }
    }
}

/// Whether a transaction has created an ephemeral znode below one that a partial tree lacks.
fn misses_ephemeral(tree: &Tree, body: &TxnBody) -> bool {
    match body {
        TxnBody::Create { path, ephemeral: true, .. } => !tree.exists(path),
        TxnBody::Multi { txns } => txns.iter().any(|body| misses_ephemeral(tree, body)),
        _ => false,
    }
}
