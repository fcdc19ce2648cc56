//! A world of a compared protocol: servers, links, clients and time, all driven by one seed.

use crate::compare::any_machine::AnyMachine;
use crate::compare::invariants::Invariants;
use crate::compare::machine::{Answer, Input, Output, Timer};
use crate::compare::messages::{ModelMessage, RequestId, Write};
use crate::sim::command::ClientId;
use crate::sim::initial_state::InitialState;
use crate::sim::spec::{Protocol, StartMode};
use crate::sim::trace::{LossReason, TraceEvent, TraceRecord};
use crate::sim::view::Place;
use crate::sim::view::TranscriptEntry;
use crate::sim::{Stepped, WorldSpec};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::time::Duration;
use serde::Serialize;
use zebu_protocol::collections::{BTreeMap, BTreeSet};
use zebu_protocol::error::ZkError;
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::rng::Rng;
use zebu_protocol::state_hash::StateHash;
use zebu_protocol::time::Instant;
use zebu_stream::message::{ClientRequest, ClientResponse, Message, MessageKind, Subject};

/// The content of a message.
#[derive(Clone, Debug, Serialize)]
pub(super) enum ComparedPayload {
    Protocol(ModelMessage),
    Request(RequestId, Write),
    Reply(RequestId, Answer),
}

impl ComparedPayload {
    pub fn describe(&self) -> Arc<Message> {
        Arc::new(match self {
            ComparedPayload::Protocol(message) => message.describe(),
            ComparedPayload::Request(_, write) => Message::new(MessageKind::Write, Subject::Write(write.transaction())),
            ComparedPayload::Reply(_, Answer(response)) => {
                Message::reply(MessageKind::Answer, Subject::Response(response.clone()))
            }
        })
    }
}

/// A message in flight.
#[derive(Clone, Debug, Serialize)]
pub(super) struct ComparedPacket {
    pub from: Place,
    pub to: Place,
    pub body: ComparedPayload,
    pub sent: Instant,
    pub due: Instant,
}

/// One server's process.
#[derive(Clone, Serialize)]
pub(super) struct ComparedProcess {
    pub id: ServerId,
    pub up: bool,
    pub paused: bool,
    pub machine: AnyMachine,
    pub timers: BTreeMap<Timer, Instant>,
    rng: Rng,
}

/// A link that is cut or slow.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub(super) struct Path {
    pub cut: bool,
    pub extra_ms: u32,
}

/// A client.
#[derive(Clone, Debug, Serialize)]
pub(super) struct ComparedClient {
    pub home: ServerId,
    pub ended: bool,
    pub waiting: Option<(RequestId, ClientRequest)>,
    pub transcript: Vec<TranscriptEntry>,
}

/// The number of requests that are kept for the view of a client.
const MAX_EXCHANGES: usize = 40;

/// A simulated ensemble of one of the compared protocols. A clone is a checkpoint.
#[derive(Clone)]
pub struct ComparedWorld {
    pub(super) spec: WorldSpec,
    pub(super) now: Instant,
    pub(super) executed: u64,
    pub(super) processes: Vec<ComparedProcess>,
    pub(super) starts: BTreeSet<(Instant, ServerId)>,
    pub(super) packets: BTreeMap<u64, ComparedPacket>,
    next_packet: u64,
    next_request: u64,
    /// When the last message on each link arrives, so that none overtakes another.
    last_arrivals: BTreeMap<(Place, Place), Instant>,
    pub(super) paths: BTreeMap<(ServerId, ServerId), Path>,
    pub(super) clients: BTreeMap<ClientId, ComparedClient>,
    rng: Rng,
    pub(super) invariants: Invariants,
    records: Vec<TraceRecord>,
}

/// The next event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ComparedEvent {
    Start(ServerId),
    Arrive(u64),
    Timer(ServerId, Timer),
}

impl ComparedWorld {
    /// A world at time 0; `None` for ZooKeeper's own protocol, whose world is [`crate::sim::World`].
    pub fn new(spec: WorldSpec) -> Option<ComparedWorld> {
        let ids: Vec<ServerId> = (1..=i64::from(spec.servers)).map(ServerId).collect();
        let root = Rng::new(spec.seed);
        let mut processes = Vec::new();
        let mut starts = BTreeSet::new();
        for id in &ids {
            let machine = AnyMachine::new(spec.protocol, *id, &ids)?;
            let rng = root.fork(1000 + id.0.unsigned_abs());
            processes.push(ComparedProcess {
                id: *id,
                up: false,
                paused: false,
                machine,
                timers: BTreeMap::new(),
                rng,
            });
            let gap = match spec.start {
                StartMode::All => Some(0),
                StartMode::None => None,
                StartMode::Staggered { gap_ms } => Some(u64::from(gap_ms) * (id.0.unsigned_abs() - 1)),
            };
            starts.extend(gap.map(|gap| (Instant::ZERO + Duration::from_millis(gap), *id)));
        }
        let voters = match spec.protocol {
            Protocol::Paxos { proposers, .. } => ids.len().saturating_sub(proposers.max(1) as usize).max(1),
            Protocol::PaperZab | Protocol::Raft { .. } => ids.len(),
            _ => ids.len().saturating_sub(1),
        };
        Some(ComparedWorld {
            now: Instant::ZERO,
            executed: 0,
            processes,
            starts,
            packets: BTreeMap::new(),
            next_packet: 1,
            next_request: 1,
            last_arrivals: BTreeMap::new(),
            paths: BTreeMap::new(),
            clients: BTreeMap::new(),
            rng: root.fork(2),
            invariants: Invariants::new(voters),
            records: Vec::new(),
            spec,
        })
    }

    /// Puts a state on the disks. To be called before the first event.
    pub(crate) fn begin_with(&mut self, state: &InitialState) {
        for (process, (_, server)) in self.processes.iter_mut().zip(state.servers()) {
            if let Some((_, value)) = &server.accepted {
                self.invariants.on_request(&Write { path: String::new(), data: value.clone() });
            }

            process.machine.begin_with(self.spec.protocol, state, server);
            self.invariants.check(process.id, &process.machine.checked_state());
        }
    }

    pub(super) fn reseed(&mut self, root: &Rng) {
        self.rng = root.fork(2);
        self.processes.iter_mut().for_each(|process| process.rng = root.fork(1000 + process.id.0.unsigned_abs()));
    }

    /// The options of this world.
    pub fn spec(&self) -> &WorldSpec {
        &self.spec
    }

    /// Simulated time.
    pub fn now(&self) -> Instant {
        self.now
    }

    /// Events executed so far.
    pub fn events(&self) -> u64 {
        self.executed
    }

    /// When the next event is due; `None` if nothing will happen without a command.
    pub fn next_event_time(&self) -> Option<Instant> {
        self.next().map(|(at, _)| at.max(self.now))
    }

    /// The events since the last call.
    pub fn trace(&mut self) -> Vec<TraceRecord> {
        core::mem::take(&mut self.records)
    }

    /// The first violated invariant in words, and how it was violated.
    pub fn violated(&self) -> Option<(&'static str, &str)> {
        self.invariants.first().map(|(rule, why)| (super::invariants::text(rule), why))
    }

    /// A hash of the complete state, equal for equal runs on every target.
    pub fn digest(&self) -> u64 {
        let mut d = StateHash::new();
        d.value(&self.spec);
        d.word(self.now.0);
        d.word(self.executed);
        d.value(&self.processes);
        d.value(&self.starts);
        d.value(&self.packets);
        d.word(self.next_packet);
        d.word(self.next_request);
        d.value(&self.last_arrivals.iter().collect::<Vec<_>>());
        d.value(&self.paths.iter().collect::<Vec<_>>());
        d.value(&self.clients.iter().collect::<Vec<_>>());
        d.value(&self.rng);
        d.value(&self.invariants);
        d.finish()
    }

    /// Executes every event that is due up to `at` and sets the time to `at`.
    pub fn run_until(&mut self, at: Instant) {
        while self.step_within(Some(at)).is_some() {}
        self.now = self.now.max(at);
    }

    /// Executes the next event if it is due at `limit` or before.
    pub fn step_within(&mut self, limit: Option<Instant>) -> Option<Stepped> {
        let (at, next) = self.next()?;
        if limit.is_some_and(|limit| at > limit) {
            return None;
        }
        self.now = self.now.max(at);
        self.executed += 1;
        Some(self.execute(next))
    }

    /// The next event. Messages to paused servers and their timers wait.
    pub(super) fn next(&self) -> Option<(Instant, ComparedEvent)> {
        self.coming().min()
    }

    /// All future events, in any order.
    pub(super) fn coming(&self) -> impl Iterator<Item = (Instant, ComparedEvent)> + '_ {
        let starts = self.starts.iter().map(|(at, id)| (*at, ComparedEvent::Start(*id)));
        let packets = self.packets.iter().filter(|(_, p)| !self.is_paused(p.to));
        let packets = packets.map(|(id, p)| (p.due, ComparedEvent::Arrive(*id)));
        let timers = self.processes.iter().filter(|p| p.up && !p.paused);
        let timers = timers.flat_map(|p| p.timers.iter().map(|(t, at)| (*at, ComparedEvent::Timer(p.id, *t))));
        starts.chain(packets).chain(timers)
    }

    fn is_paused(&self, place: Place) -> bool {
        matches!(place, Place::Server(id) if self.processes.iter().any(|p| p.id == id && p.paused))
    }

    pub(super) fn is_cut(&self, from: Place, to: Place) -> bool {
        let (Place::Server(a), Place::Server(b)) = (from, to) else { return false };
        self.paths.get(&(a, b)).is_some_and(|p| p.cut)
    }

    fn execute(&mut self, next: ComparedEvent) -> Stepped {
        match next {
            ComparedEvent::Start(id) => {
                self.starts.retain(|(_, s)| *s != id);
                self.start(id);
                self.stepped(Place::Server(id), false)
            }
            ComparedEvent::Timer(id, timer) => {
                if let Some(p) = self.process(id) {
                    p.timers.remove(&timer);
                }
                self.drive(id, Input::Timer(timer));
                self.stepped(Place::Server(id), timer.is_quiet())
            }
            ComparedEvent::Arrive(number) => match self.packets.remove(&number) {
                Some(packet) => self.arrive(number, packet),
                None => self.stepped(Place::Server(ServerId(0)), true),
            },
        }
    }

    fn stepped(&self, place: Place, quiet: bool) -> Stepped {
        Stepped { at: self.now, place, quiet }
    }

    fn arrive(&mut self, id: u64, packet: ComparedPacket) -> Stepped {
        let ComparedPacket { from, to, body, .. } = packet;
        let message = body.describe();
        let heartbeat = message.is_heartbeat;
        let down = matches!(to, Place::Server(s) if !self.processes.iter().any(|p| p.id == s && p.up));
        if down || self.is_cut(from, to) {
            let why = if down { LossReason::ReceiverDown } else { LossReason::ConnectionClosed };
            self.record(|| TraceEvent::Lost { id, from, to, kind: message.kind, why });
            if let ComparedPayload::Request(request_id, _) = body {
                self.on_answer(request_id, lost_answer());
            }
            return self.stepped(to, heartbeat);
        }
        self.record(|| TraceEvent::Delivered { id, from, to, message });
        match (from, to, body) {
            (Place::Server(from), Place::Server(to), ComparedPayload::Protocol(msg)) => {
                self.drive(to, Input::Message(from, msg))
            }
            (_, Place::Server(to), ComparedPayload::Request(request_id, write)) => {
                self.drive(to, Input::Request(request_id, write))
            }
            (_, _, ComparedPayload::Reply(request_id, answer)) => self.on_answer(request_id, answer),
            // Servers don't send these to clients.
            (_, _, ComparedPayload::Protocol(_) | ComparedPayload::Request(..)) => {}
        }
        self.stepped(to, heartbeat)
    }

    pub(super) fn process(&mut self, id: ServerId) -> Option<&mut ComparedProcess> {
        self.processes.iter_mut().find(|p| p.id == id)
    }

    pub(super) fn start(&mut self, id: ServerId) {
        let Some(process) = self.process(id).filter(|p| !p.up) else { return };
        process.up = true;
        process.paused = false;
        self.record(|| TraceEvent::Started { server: id });
        self.drive(id, Input::Start);
    }

    /// Passes an input to a server and carries out the outputs.
    fn drive(&mut self, id: ServerId, input: Input) {
        let (now, sync) = (self.now, self.spec.disk_sync);
        let Some(process) = self.process(id).filter(|p| p.up) else { return };
        let mut out = Output::new(id, &mut process.rng);
        process.machine.step(input, &mut out);
        let Output { timers, stopped, written, sent, answers, steps, .. } = out;
        for timer in stopped {
            process.timers.remove(&timer);
        }
        process.timers.extend(timers.into_iter().map(|(timer, after)| (timer, now + after)));
        let leave = if written { now + sync.draw(&mut process.rng) } else { now };
        let checked_state = process.machine.checked_state();
        for step in steps {
            self.record(|| TraceEvent::ProtocolStep { server: id, what: step });
        }
        for (to, msg) in sent {
            self.post(Place::Server(id), Place::Server(to), ComparedPayload::Protocol(msg), leave);
        }
        for (request_id, answer) in answers {
            let asker = self.clients.iter().find(|(_, a)| a.waiting.as_ref().is_some_and(|(t, _)| *t == request_id));
            if let Some(client) = asker.map(|(id, _)| *id) {
                self.post(Place::Server(id), Place::Client(client), ComparedPayload::Reply(request_id, answer), leave);
            }
        }
        self.invariants.check(id, &checked_state);
        for (rule, detail) in self.invariants.take_new_violations() {
            self.record(|| TraceEvent::ProtocolViolation { rule: rule.into(), detail });
        }
    }

    /// Sends a message.
    fn post(&mut self, from: Place, to: Place, body: ComparedPayload, sent: Instant) {
        let between_servers = matches!((from, to), (Place::Server(_), Place::Server(_)));
        let span = if between_servers { self.spec.latency } else { self.spec.client_latency };
        let extra = match (from, to) {
            (Place::Server(a), Place::Server(b)) => self.paths.get(&(a, b)).map_or(0, |p| p.extra_ms),
            _ => 0,
        };
        let due = sent + span.draw(&mut self.rng) + Duration::from_millis(extra.into());
        let last_arrival = self.last_arrivals.entry((from, to)).or_insert(due);
        let due = due.max(*last_arrival);
        *last_arrival = due;
        let id = self.next_packet;
        self.next_packet += 1;
        self.record(|| TraceEvent::Sent { id, from, to, message: body.describe() });
        self.packets.insert(id, ComparedPacket { from, to, body, sent, due });
    }

    /// Sends a client's request.
    pub(super) fn request(&mut self, client: ClientId, request: ClientRequest, write: Write) {
        let request_id = RequestId(self.next_request);
        self.next_request += 1;
        self.invariants.on_request(&write);
        let Some(actor) = self.clients.get_mut(&client) else { return };
        let server = actor.home;
        actor.waiting = Some((request_id, request.clone()));
        actor.transcript.push(TranscriptEntry::Request(request.clone(), None));
        let old = actor.transcript.len().saturating_sub(MAX_EXCHANGES);
        actor.transcript.drain(..old);
        self.record(|| TraceEvent::Asked { client, server: Some(server), request });
        self.post(Place::Client(client), Place::Server(server), ComparedPayload::Request(request_id, write), self.now);
    }

    /// A client gets its response.
    fn on_answer(&mut self, request_id: RequestId, Answer(response): Answer) {
        for (client, actor) in &mut self.clients {
            let Some((_, request)) = actor.waiting.take_if(|(id, _)| *id == request_id) else { continue };
            if let Some(entry) = actor.transcript.iter_mut().rfind(|entry| entry.is_pending()) {
                entry.answer(response.clone());
            }

            let zxid = response.decided().filter(|zxid| *zxid != Zxid::ZERO);
            let event = TraceEvent::answered(*client, request, response, zxid);
            return self.record(|| event);
        }
    }

    /// Loses all messages for which `lost` is true.
    pub(super) fn lose(&mut self, why: LossReason, lost: impl Fn(&ComparedPacket) -> bool) {
        let gone: Vec<u64> = self.packets.iter().filter(|(_, p)| lost(p)).map(|(id, _)| *id).collect();
        for id in gone {
            self.lose_packet(id, why);
        }
    }

    /// Loses one message.
    pub(super) fn lose_one(&mut self, id: u64) {
        self.lose_packet(id, LossReason::ConnectionClosed);
    }

    fn lose_packet(&mut self, id: u64, why: LossReason) {
        let Some(packet) = self.packets.remove(&id) else { return };
        let kind = packet.body.describe().kind;
        self.record(|| TraceEvent::Lost { id, from: packet.from, to: packet.to, kind, why });
        if let ComparedPayload::Request(request_id, _) = packet.body {
            self.on_answer(request_id, lost_answer());
        }
    }

    /// A client leaves its server for another one, and so never gets the response that it waits for.
    pub(super) fn move_client(&mut self, client: ClientId, server: ServerId) {
        let Some(actor) = self.clients.get_mut(&client).filter(|actor| actor.home != server) else { return };
        actor.home = server;

        if let Some((request_id, _)) = actor.waiting {
            self.on_answer(request_id, lost_answer());
        }
        let place = Place::Client(client);
        self.lose(LossReason::ConnectionClosed, |packet| packet.from == place || packet.to == place);
    }

    /// The clients of a killed server lose their connections.
    pub(super) fn disconnect_clients(&mut self, server: ServerId) {
        let of = |a: &ComparedClient| (a.home == server).then(|| a.waiting.as_ref().map(|(t, _)| *t)).flatten();
        let waiting: Vec<RequestId> = self.clients.values().filter_map(of).collect();
        for request_id in waiting {
            self.on_answer(request_id, lost_answer());
        }
    }

    pub(super) fn record(&mut self, event: impl FnOnce() -> TraceEvent) {
        if self.spec.trace {
            self.records.push(TraceRecord { at: self.now, event_number: self.executed, event: event() });
        }
    }
}

fn lost_answer() -> Answer {
    Answer(Arc::new(ClientResponse::Error(ZkError::ConnectionLoss)))
}
