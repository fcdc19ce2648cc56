//! Divides a run into waves: like messages and their like effects. A wave begins with the first event of its kind, and
//! lasts until the next wave begins. Late events of an earlier kind begin nothing. Only the past decides, so each moment
//! has its wave, however the run got there. A move with an outcome always begins one.

use crate::history::importance::{Importance, importance};
use crate::history::load::is_routine;
use crate::history::outcomes::{Hindrance, Outcome, OutcomeKind, Side};
use std::mem::discriminant;
use std::rc::Rc;
use std::time::Duration;
use zebu_core::client::command_line;
use zebu_core::collections::order;
use zebu_core::id::{Epoch, ServerId, Zxid};
use zebu_core::protocol_event::{ProtocolEvent, StandDown, SyncKind};
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::trace::{SessionChange, TraceEvent, TraceRecord};
use zebu_core::sim::view::Place;
use zebu_core::stream::message::{ClientRequest, MessageKind, Subject, Transaction};
use zebu_core::time::Instant;

/// For so long after the start of a wave, a like event belongs to it.
pub const WAVE_LENGTH: Duration = Duration::from_millis(500);

/// How many waves back a like one is looked for.
const LOOK_BACK: usize = 48;

#[derive(Clone, Debug, PartialEq)]
pub struct Wave {
    /// The moment of its first event.
    pub moment: u64,
    pub at: Instant,
    pub kind: WaveKind,
    pub event: Rc<TraceEvent>,
    /// The epoch that has just been proposed, and by whom. Then all followers take the steps of the recovery together.
    pub new_epoch: Option<(Epoch, ServerId)>,
    /// The outcomes of its first move, the weightiest first.
    pub outcomes: Vec<OutcomeKind>,
    /// The running servers of the side on which it happens. Empty unless the network is split.
    pub side: Vec<ServerId>,
    /// A command has begun it.
    pub is_action: bool,
}

/// What the waves of a move depend on, besides its records.
#[derive(Clone, Copy)]
pub(super) struct Circumstances<'a> {
    pub moment: u64,
    pub sides: &'a [Side],
    /// The clients that had no connection before the move.
    pub disconnected: &'a [ClientId],
    pub has_load: bool,
}

impl Circumstances<'_> {
    fn side_of(&self, server: Option<ServerId>) -> Option<&Side> {
        let server = server?;
        self.sides.iter().find(|side| side.servers.contains(&server))
    }

    /// Whether the event is a step of an election that nobody can win, or a client's failed attempt to connect again.
    fn is_futile(&self, event: &TraceEvent) -> bool {
        use ProtocolEvent::{CandidateGivenUp, ElectionStarted, VoteAdopted};

        if let TraceEvent::Session { client, what: SessionChange::Disconnected, .. } = event {
            return self.disconnected.contains(client);
        }

        let is_voting =
            matches!(note_of(event), Some(ElectionStarted { .. } | VoteAdopted { .. } | CandidateGivenUp { .. }));
        is_voting && self.is_in_minority(event)
    }

    fn is_in_minority(&self, event: &TraceEvent) -> bool {
        self.side_of(server_of(event)).is_some_and(|side| !side.has_quorum)
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum WaveKind {
    Write(WriteStep, Zxid, Rc<Transaction>),
    Failover(FailoverStep),
    /// A fault, a repair, or another command.
    Intervention,
    /// Its first event says all: one of a client, or a step of another protocol.
    Other,
}

/// The waves of a write, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WriteStep {
    Proposal,
    Acks,
    Commit,
    Application,
}

/// The waves of an election and its recovery, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FailoverStep {
    FirstVotes,
    BetterVotes,
    Majority,
    Elected,
    NewEpoch,
    Promises,
    Sync(Repair),
    Stored,
    Established,
    Serving,
}

/// How a log is made equal to the leader's. A more drastic way gets a wave of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Repair {
    Append,
    Truncate,
    Replace,
}

/// The waves of a run, oldest first. Of several that begin with one move, the weightiest is last.
#[derive(Clone, Debug, Default)]
pub struct Waves(Vec<Wave>);

impl Wave {
    /// How much it matters to a viewer.
    pub fn weight(&self) -> u8 {
        match (&self.kind, &*self.event) {
            (_, TraceEvent::Violation { .. } | TraceEvent::ProtocolViolation { .. }) => 8,
            _ if self.has_turning_point() => 7,
            // What a recipe makes of an answer says more than the answer.
            (_, event @ TraceEvent::Recipe { .. }) if importance(event) >= Importance::Turn => 6,
            (_, TraceEvent::Answered { .. } | TraceEvent::WatchFired { .. }) => 5,
            (WaveKind::Failover(FailoverStep::Sync(Repair::Truncate | Repair::Replace)), _) => 6,
            (WaveKind::Write(WriteStep::Commit, ..), _) => 4,
            (WaveKind::Write(WriteStep::Proposal, ..), _) => 3,
            (WaveKind::Intervention, TraceEvent::Started { .. }) => 4,
            (_, TraceEvent::Command { command: Command::RunRecipe { .. } | Command::ControlRecipe { .. } }) => 5,
            (_, event) => match importance(event) {
                Importance::Quiet | Importance::Small => 1,
                Importance::Step => 2,
                Importance::Turn => 4,
                Importance::Highlight => 6,
            },
        }
    }

    /// Whether it has an outcome that changes the story.
    pub fn has_turning_point(&self) -> bool {
        self.outcomes.iter().any(is_turning_point)
    }

    /// The server at which it happens.
    pub fn server(&self) -> Option<ServerId> {
        self.outcomes.first().and_then(OutcomeKind::server).or_else(|| server_of(&self.event))
    }

    fn proposed_epoch(&self) -> Option<(Epoch, ServerId)> {
        let TraceEvent::Note { server, what: ProtocolEvent::EpochProposed { epoch, .. } } = *self.event else {
            return None;
        };
        Some((epoch, server))
    }

    fn note(&self) -> Option<&ProtocolEvent> {
        note_of(&self.event)
    }
}

impl Waves {
    /// Takes the records of one move or command, and its outcomes. The writes of a steady load have no waves.
    pub(super) fn record(&mut self, records: &[TraceRecord], outcomes: Vec<Outcome>, now: Circumstances<'_>) {
        let known = self.0.len();
        for record in records.iter().filter(|record| !now.has_load || !is_routine(&record.event)) {
            if let Some(kind) = self.begun_by(record, records, now) {
                let event = deciding_ack(&kind, records).unwrap_or(&record.event);
                self.begin(kind, event, record.at, now.moment);
            }
        }
        if let Some((request, at)) = waiting_request(records, now) {
            self.begin(WaveKind::Other, &request, at, now.moment);
        }
        order::sort_by_key(&mut self.0[known..], Wave::weight);

        if !outcomes.is_empty() {
            if self.0.len() == known
                && let Some(record) = records.iter().max_by_key(|record| importance(&record.event))
            {
                self.begin(WaveKind::Other, &record.event, record.at, now.moment);
            }
            if let Some(wave) = self.0.last_mut() {
                wave.outcomes = outcomes.into_iter().map(|outcome| outcome.kind).collect();
                order::sort_by_key(&mut wave.outcomes, |outcome| std::cmp::Reverse(outcome.weight()));
            }
        }

        let is_action = records.iter().any(|record| matches!(record.event, TraceEvent::Command { .. }));
        for wave in &mut self.0[known..] {
            wave.is_action = is_action;
            if now.sides.len() > 1
                && let Some(side) = now.side_of(wave.server())
            {
                wave.side.clone_from(&side.servers);
            }
        }
    }

    fn begin(&mut self, kind: WaveKind, event: &TraceEvent, at: Instant, moment: u64) {
        let new_epoch = self.open_at(at).find_map(Wave::proposed_epoch);
        let event = Rc::new(event.clone());
        self.0.push(Wave {
            moment,
            at,
            kind,
            event,
            new_epoch,
            outcomes: Vec::new(),
            side: Vec::new(),
            is_action: false,
        });
    }

    /// Those that have begun up to a moment.
    pub fn upto(&self, moment: u64) -> &[Wave] {
        &self.0[..self.0.partition_point(|wave| wave.moment <= moment)]
    }

    /// As much as is needed to go on from a moment.
    pub(super) fn recent(&self, moment: u64) -> Waves {
        let past = self.upto(moment);
        Waves(past[past.len().saturating_sub(LOOK_BACK)..].to_vec())
    }

    pub(super) fn forget_after(&mut self, moment: u64) {
        self.0.truncate(self.upto(moment).len());
    }

    pub(super) fn bytes(&self) -> usize {
        self.0.len() * (size_of::<Wave>() + size_of::<TraceEvent>())
    }

    fn newest_first(&self) -> impl Iterator<Item = &Wave> {
        self.0.iter().rev().take(LOOK_BACK)
    }

    /// The waves that an event at this time can belong to, newest first. After an intervention, everything is news.
    fn open_at(&self, at: Instant) -> impl Iterator<Item = &Wave> {
        self.newest_first()
            .take_while(move |wave| at.since(wave.at) < WAVE_LENGTH && wave.kind != WaveKind::Intervention)
    }

    fn begun_by(&self, record: &TraceRecord, of_move: &[TraceRecord], now: Circumstances<'_>) -> Option<WaveKind> {
        if now.is_futile(&record.event) {
            return None;
        }

        // A server that loses its leader in a minority begins no failover.
        if let Some(step) = failover_step(&record.event)
            && !(step == FailoverStep::FirstVotes && now.is_in_minority(&record.event))
        {
            return self.advances_failover(step, record).then_some(WaveKind::Failover(step));
        }

        match &record.event {
            TraceEvent::Note { what: ProtocolEvent::Proposed { zxid }, .. } => self.proposal(*zxid, record.at, of_move),
            TraceEvent::Note { what: ProtocolEvent::Committed { zxid }, .. } => {
                self.next_of_write(WriteStep::Commit, *zxid).or_else(|| self.application(*zxid, record.at))
            }
            TraceEvent::Sent { message, .. } if message.kind == MessageKind::Ack => {
                self.next_of_write(WriteStep::Acks, message.subject.zxid()?)
            }
            // Its ephemeral znodes go, although its transaction has no waves.
            TraceEvent::Note { what: closed @ ProtocolEvent::SessionClosed { .. }, .. } => {
                let commits =
                    of_move.iter().any(|other| matches!(note_of(&other.event), Some(ProtocolEvent::Acked { .. })));
                (commits && self.open_at(record.at).all(|wave| wave.note() != Some(closed))).then_some(WaveKind::Other)
            }
            // The halt says why.
            TraceEvent::Stopped { .. }
                if of_move.iter().any(|other| matches!(other.event, TraceEvent::Halted { .. })) =>
            {
                None
            }
            event if importance(event) < Importance::Step || self.is_side_effect(record) => None,
            _ if is_intervention(record) => Some(WaveKind::Intervention),
            event => self.open_at(record.at).all(|wave| !is_like(&wave.event, event)).then_some(WaveKind::Other),
        }
    }

    fn advances_failover(&self, step: FailoverStep, record: &TraceRecord) -> bool {
        use ProtocolEvent::{Elected, EpochProposed, Established, JoinsLeader, QuorumOfVotes, VoteAdopted};

        let latest = self.open_at(record.at).find_map(|wave| match wave.kind {
            WaveKind::Failover(reached) => Some((reached, wave.note())),
            WaveKind::Write(..) | WaveKind::Intervention | WaveKind::Other => None,
        });
        let Some((reached, note)) = latest else { return true };

        match (note, note_of(&record.event)) {
            (_, Some(Elected { .. } | EpochProposed { .. } | Established { .. })) => true,
            // The others have recovered, so this server takes the steps alone.
            (_, Some(JoinsLeader { .. })) if reached == FailoverStep::Serving => true,
            // A majority doesn't last if a better vote turns up.
            (Some(QuorumOfVotes { vote: counted, .. }), Some(VoteAdopted { vote, .. })) => vote > counted,
            _ if step == FailoverStep::FirstVotes => reached > FailoverStep::BetterVotes,
            _ => step > reached,
        }
    }

    /// The transactions of sessions have no waves. Of writes that travel together, the first stands for all.
    fn proposal(&self, zxid: Zxid, at: Instant, of_move: &[TraceRecord]) -> Option<WaveKind> {
        let transaction = of_move.iter().find_map(|record| {
            let TraceEvent::Sent { message, .. } = &record.event else { return None };
            let Subject::Entry(sent, transaction) = &message.subject else { return None };
            (*sent == zxid).then_some(transaction)
        })?;

        let joins =
            self.open_at(at).next().is_some_and(|wave| matches!(wave.kind, WaveKind::Write(WriteStep::Proposal, ..)));
        let is_told = !joins && !transaction.is_session();
        is_told.then(|| WaveKind::Write(WriteStep::Proposal, zxid, Rc::new(transaction.clone())))
    }

    /// `None` if the write has come so far already. What a later leader does with it is a part of the recovery.
    fn next_of_write(&self, step: WriteStep, zxid: Zxid) -> Option<WaveKind> {
        let mut of_leader =
            self.newest_first().take_while(|wave| wave.kind != WaveKind::Failover(FailoverStep::NewEpoch));
        let (reached, transaction) = of_leader.find_map(|wave| match &wave.kind {
            WaveKind::Write(reached, known, transaction) if *known == zxid => Some((*reached, transaction)),
            _ => None,
        })?;
        (step > reached).then(|| WaveKind::Write(step, zxid, transaction.clone()))
    }

    /// It is only news straight after the commit, and not when the client has its answer.
    fn application(&self, zxid: Zxid, at: Instant) -> Option<WaveKind> {
        match self.open_at(at).next()?.kind {
            WaveKind::Write(WriteStep::Commit, committed, _) if committed == zxid => {
                self.next_of_write(WriteStep::Application, zxid)
            }
            _ => None,
        }
    }

    /// Whether the event comes with a wave that another event begins.
    fn is_side_effect(&self, record: &TraceRecord) -> bool {
        use ProtocolEvent::{Acked, Elected, EpochAccepted, EpochAgreed, Syncing};

        match &record.event {
            TraceEvent::Note { what, .. } => {
                matches!(
                    what,
                    Acked { .. } | Elected { .. } | EpochAccepted { .. } | EpochAgreed { .. } | Syncing { .. }
                )
            }
            TraceEvent::Serving { .. } => true,
            TraceEvent::Session { what: SessionChange::Disconnected, .. } => {
                self.0.last().is_some_and(|last| record.at.since(last.at) < WAVE_LENGTH)
            }
            _ => false,
        }
    }
}

/// A client without a connection reports a request only when it sends it, which may be much later, or never.
fn waiting_request(records: &[TraceRecord], now: Circumstances<'_>) -> Option<(TraceEvent, Instant)> {
    let record = records.first()?;
    let TraceEvent::Command { command: Command::Ask { client, line, .. } } = &record.event else { return None };
    let request = ClientRequest::new(line.trim(), command_line::parse(line).ok()?);
    now.disconnected
        .contains(client)
        .then_some((TraceEvent::Asked { client: *client, server: None, request }, record.at))
}

/// Commits, answers, watches and returns can come by the dozen.
fn is_turning_point(outcome: &OutcomeKind) -> bool {
    !matches!(
        outcome,
        OutcomeKind::Committed { .. }
            | OutcomeKind::Answered { .. }
            | OutcomeKind::NotCarriedOut { why: Hindrance::Refusal(Some(_)), .. }
            | OutcomeKind::WatchFired { .. }
            | OutcomeKind::CaughtUp { .. }
    )
}

/// The server at which an event happens.
fn server_of(event: &TraceEvent) -> Option<ServerId> {
    match event {
        TraceEvent::Note { server, .. }
        | TraceEvent::ProtocolStep { server, .. }
        | TraceEvent::Serving { server, .. }
        | TraceEvent::Asked { server: Some(server), .. }
        | TraceEvent::Sent { from: Place::Server(server), .. }
        | TraceEvent::Delivered { to: Place::Server(server), .. } => Some(*server),
        _ => None,
    }
}

/// Whether another server or client does the same as in the first event.
fn is_like(first: &TraceEvent, event: &TraceEvent) -> bool {
    use TraceEvent::{Note, ProtocolStep, Session, Started, WatchFired};

    match (first, event) {
        (ProtocolStep { server: a, what: x }, ProtocolStep { server: b, what: y }) => {
            a != b && (x.kind, x.raft, &x.id) == (y.kind, y.raft, &y.id)
        }
        (
            Note { what: ProtocolEvent::SessionExpired { .. }, .. },
            Note { what: ProtocolEvent::SessionExpired { .. }, .. },
        ) => true,
        (Note { server: a, what: x }, Note { server: b, what: y }) => a != b && x == y,
        (WatchFired { client: a, path: x, .. }, WatchFired { client: b, path: y, .. }) => a != b && x == y,
        (Session { client: a, what: x, .. }, Session { client: b, what: y, .. }) => {
            a != b && discriminant(x) == discriminant(y)
        }
        (Started { .. }, Started { .. }) => true,
        _ => false,
    }
}

fn is_intervention(record: &TraceRecord) -> bool {
    use TraceEvent::{Command, Halted, Paused, Resumed, Space, Started, Stopped};

    match record.event {
        Started { .. } => record.at > Instant::ZERO,
        Command { .. } | Stopped { .. } | Halted { .. } | Paused { .. } | Resumed { .. } | Space { .. } => true,
        _ => false,
    }
}

fn failover_step(event: &TraceEvent) -> Option<FailoverStep> {
    Some(match event {
        TraceEvent::Note { server, what } => match what {
            ProtocolEvent::StoodDown { why: StandDown::LeaderGone | StandDown::LeaderSilent }
            | ProtocolEvent::ElectionStarted { .. } => FailoverStep::FirstVotes,
            ProtocolEvent::VoteAdopted { .. } => FailoverStep::BetterVotes,
            ProtocolEvent::QuorumOfVotes { .. } => FailoverStep::Majority,
            ProtocolEvent::Elected { leader, .. } if leader == server => FailoverStep::Elected,
            ProtocolEvent::JoinsLeader { .. } => FailoverStep::Elected,
            ProtocolEvent::EpochProposed { .. } => FailoverStep::NewEpoch,
            ProtocolEvent::SyncPlanned { kind, .. } | ProtocolEvent::SyncsFromDisk { kind, .. } => {
                FailoverStep::Sync(match kind {
                    SyncKind::Diff => Repair::Append,
                    SyncKind::Trunc => Repair::Truncate,
                    SyncKind::Snap => Repair::Replace,
                })
            }
            ProtocolEvent::Established { .. } => FailoverStep::Established,
            _ => return None,
        },
        TraceEvent::Sent { message, .. } => match (message.kind, &message.subject) {
            (MessageKind::AckEpoch, _) => FailoverStep::Promises,
            (MessageKind::Ack, Subject::Zxid(zxid)) if zxid.counter() == 0 => FailoverStep::Stored,
            _ => return None,
        },
        TraceEvent::Delivered { message, .. } if message.kind == MessageKind::UpToDate => FailoverStep::Serving,
        _ => return None,
    })
}

/// The ACK that has led to a commit says how many servers have the write.
fn deciding_ack<'a>(kind: &WaveKind, of_move: &'a [TraceRecord]) -> Option<&'a TraceEvent> {
    let WaveKind::Write(WriteStep::Commit, committed, _) = kind else { return None };
    let mut events = of_move.iter().map(|record| &record.event);
    events.rfind(|event| matches!(note_of(event), Some(ProtocolEvent::Acked { zxid, .. }) if zxid == committed))
}

fn note_of(event: &TraceEvent) -> Option<&ProtocolEvent> {
    if let TraceEvent::Note { what, .. } = event { Some(what) } else { None }
}
