//! What all compared protocols have in common: the trait that they implement, with its inputs, outputs and views.

use crate::compare::messages::{ModelMessage, RequestId, Write};
use crate::compare::raft_messages::Entry;
use crate::sim::trace::step::{ProtocolStep, StepId, StepValue};
use crate::sim::view::DisplayState;
use crate::sim::view::protocol::{Fact, RaftStep, Role, Stage, StepKind};
use crate::sim::view::{LogCell, ProtocolFigures};
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::time::Duration;
use serde::Serialize;
use serde::ser::SerializeStruct;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::protocol_event::PhaseName;
use zebu_protocol::rng::Rng;
use zebu_stream::message::ClientResponse;

/// A response to a client.
#[derive(Clone, Debug)]
pub(super) struct Answer(pub Arc<ClientResponse>);

/// The digest of a world has it in words.
impl Serialize for Answer {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("Answer", 3)?;
        fields.serialize_field("text", &self.0.label())?;
        fields.serialize_field("failed", &self.0.has_failed())?;
        fields.serialize_field("id", &self.0.decided())?;
        fields.end()
    }
}

/// The purpose of a timer, and its transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) enum Timer {
    /// The coordinator waits for votes.
    Votes(Zxid),
    /// The coordinator waits for acknowledgements of PRE-COMMIT.
    Acks(Zxid),
    /// A participant waits for the decision.
    Decision(Zxid),
    /// A participant waits for a locked row.
    Lock(Zxid),
    /// A participant waits for the states of the others.
    Collect(Zxid),
    /// A proposer waits before it tries again.
    Retry,
    /// A proposer waits for a majority.
    Majority,
    /// The next heartbeat.
    Tick,
    /// The end of the search for a leader, or of a phase.
    Phase,
    /// The election timeout of Raft.
    Election,
    /// The next heartbeats of a leader.
    Heartbeat,
    /// A server waits for the commit of its client's request.
    Request(RequestId),
}

impl Timer {
    /// What happens when it expires.
    pub fn text(self) -> String {
        match self {
            Timer::Votes(id) => format!("stops waiting for votes on transaction {id}"),
            Timer::Acks(id) => format!("stops waiting for ACKs for transaction {id}"),
            Timer::Decision(id) => format!("stops waiting for the decision on transaction {id}"),
            Timer::Lock(id) => format!("stops waiting for a lock for transaction {id}"),
            Timer::Collect(id) => format!("stops waiting for responses about transaction {id}"),
            Timer::Retry => "tries again".into(),
            Timer::Majority => "stops waiting for the acceptors".into(),
            Timer::Tick => "sends heartbeats and checks which servers are silent".into(),
            Timer::Phase => "reaches the time limit of its phase".into(),
            Timer::Election => "hears from no leader and starts an election".into(),
            Timer::Heartbeat => "sends heartbeats".into(),
            Timer::Request(_) => "stops waiting for the commit of a request".into(),
        }
    }

    /// Whether it is of little interest.
    pub fn is_quiet(self) -> bool {
        matches!(self, Timer::Tick | Timer::Heartbeat)
    }
}

/// An input of a server.
#[derive(Clone, Debug)]
pub(super) enum Input {
    /// The process starts from its disk.
    Start,
    /// A message arrives.
    Message(ServerId, ModelMessage),
    /// A timer expires.
    Timer(Timer),
    /// A client sends a request.
    Request(RequestId, Write),
}

/// The outputs of a step.
pub(super) struct Output<'a> {
    pub me: ServerId,
    pub rng: &'a mut Rng,
    pub timers: BTreeMap<Timer, Duration>,
    pub stopped: Vec<Timer>,
    /// The disk is written. Messages of this step are sent when that is done.
    pub written: bool,
    pub sent: Vec<(ServerId, ModelMessage)>,
    /// Messages to itself, which are handled before the step ends.
    pub own: Vec<ModelMessage>,
    pub answers: Vec<(RequestId, Answer)>,
    pub steps: Vec<ProtocolStep>,
}

impl<'a> Output<'a> {
    pub fn new(me: ServerId, rng: &'a mut Rng) -> Output<'a> {
        let (timers, stopped, written, sent, own, answers, steps) = Default::default();
        Output { me, rng, timers, stopped, written, sent, own, answers, steps }
    }

    pub fn send(&mut self, to: ServerId, msg: ModelMessage) {
        if to == self.me { self.own.push(msg) } else { self.sent.push((to, msg)) }
    }

    /// Starts a timer, or starts it again.
    pub fn timer(&mut self, timer: Timer, millis: u64) {
        self.stopped.retain(|t| *t != timer);
        self.timers.insert(timer, Duration::from_millis(millis));
    }

    pub fn stop(&mut self, timer: Timer) {
        self.timers.remove(&timer);
        self.stopped.push(timer);
    }

    pub fn answer(&mut self, request_id: RequestId, response: ClientResponse) {
        self.answers.push((request_id, Answer(Arc::new(response))));
    }

    pub fn step(&mut self, kind: StepKind, id: impl Into<StepId>, value: StepValue, by: &[ServerId]) {
        self.steps.push(ProtocolStep { kind, raft: None, id: id.into(), value, by: by.to_vec() });
    }

    pub fn raft(&mut self, step: RaftStep, id: impl Into<StepId>, value: StepValue, by: &[ServerId]) {
        self.steps.push(ProtocolStep { kind: step.kind(), raft: Some(step), id: id.into(), value, by: by.to_vec() });
    }
}

/// The view of a server.
pub(super) struct MachineView {
    pub state: DisplayState,
    pub role: Role,
    pub stage: Stage,
    /// The subject of the stage: `1:1 /x=A`.
    pub about: String,
    pub facts: Vec<(Fact, String)>,
    pub badge: Option<(Fact, String)>,
    pub beside: Option<(Fact, String)>,
    pub figures: ProtocolFigures,
    pub crown: bool,
    pub phase: Option<PhaseName>,
    pub epoch: Epoch,
    pub promised: Epoch,
    pub leader: Option<ServerId>,
    pub serving: bool,
    pub log: Vec<LogCell>,
    /// Log entries that will never be committed.
    pub void: Vec<Zxid>,
    pub outstanding: Vec<(Zxid, Vec<ServerId>)>,
    pub quorum: usize,
    /// Rows, values, and the ids of the writes.
    pub rows: Vec<(String, String, Zxid)>,
    /// The timer that the lab shows, its whole duration, and how much of it may pass before it is shown.
    pub clock: Option<(Timer, Duration, Duration)>,
}

/// The state that the invariants are checked against.
pub(super) enum CheckedState {
    /// The transactions that it has voted for, and its decisions.
    Commit { voted: Vec<Zxid>, decided: Vec<(Zxid, bool)> },
    /// The promised number, the accepted value, and the value that it considers chosen.
    Paxos { promised: u64, accepted: Option<(u64, String)>, chosen: Option<String> },
    /// The promised epoch, and the delivered transactions in order.
    Zab { promised: Epoch, delivered: Vec<(Zxid, Write)> },
    /// The term, whether the server leads in it, its log, and how many entries it has applied.
    Raft { term: Epoch, leads: bool, log: Vec<Entry>, applied: usize },
}

/// One server of a compared protocol: a state machine without I/O. It keeps its disk, which is written before anything
/// that depends on it is sent, and its memory, which a crash takes.
pub(super) trait Machine {
    /// The process starts from its disk.
    fn start(&mut self, _: &mut Output<'_>) {}
    fn on_message(&mut self, from: ServerId, message: ModelMessage, out: &mut Output<'_>);
    fn on_timer(&mut self, timer: Timer, out: &mut Output<'_>);
    /// A client makes a request.
    fn on_request(&mut self, id: RequestId, write: Write, out: &mut Output<'_>);
    /// The process ends: only the disk is left.
    fn crash(&mut self);
    fn view(&self) -> MachineView;
    fn checked_state(&self) -> CheckedState;
}
