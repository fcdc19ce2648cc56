//! Two-phase commit: PREPARE and votes, then the decision. A coordinator without a decision in its log aborts
//! ("presumed abort"). Participants that hear nothing ask each other, and are blocked if none of them knows the
//! decision.
//!
//! Server 1 has no rows. All others are participants of every transaction. The server that a client is connected to
//! coordinates.

use crate::compare::locks::Waiter;
use crate::compare::machine::{CheckedState, Machine, MachineView, Output, Timer};
use crate::compare::messages::{ModelMessage, RequestId, TwoPhaseMsg as Msg, Write};
use crate::compare::participant::{Cause, Participant, answer};
use crate::sim::trace::step::StepValue;
use crate::sim::view::protocol::{Stage, StepKind};
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::collections::{BTreeMap, BTreeSet};
use zebu_protocol::id::{ServerId, Zxid};

/// How long the coordinator waits for votes, milliseconds.
const VOTES_TIMEOUT: u64 = 3000;
/// How long a participant waits for a locked row before it votes NO.
const LOCK_TIMEOUT: u64 = 2000;
/// How long a participant waits for the decision before it asks, and between two questions.
const DECISION_TIMEOUT: u64 = 600;
/// After so many questions, a coordinator that it reaches would have decided.
const QUESTIONS_UNTIL_BLOCKED: u32 = 3;

/// A transaction that this server coordinates, until all participants have acknowledged the decision.
#[derive(Clone, Debug, Default, Serialize)]
struct TwoPhaseCoordination {
    request_id: Option<RequestId>,
    yes: BTreeSet<ServerId>,
    done: BTreeSet<ServerId>,
    /// The decision was sent.
    sent: bool,
}

/// One server.
#[derive(Clone, Debug, Serialize)]
pub(super) struct TwoPhase {
    participant: Participant,
    coordinated: BTreeMap<Zxid, TwoPhaseCoordination>,
    /// The servers that have responded UNCERTAIN.
    uncertain: BTreeMap<Zxid, BTreeSet<ServerId>>,
    /// How often it has asked for the decision. Only the steps that it reports depend on that.
    #[serde(skip)]
    questions: BTreeMap<Zxid, u32>,
}

impl TwoPhase {
    pub fn new(id: ServerId, all: &[ServerId]) -> TwoPhase {
        TwoPhase {
            participant: Participant::new(id, all),
            coordinated: BTreeMap::new(),
            uncertain: BTreeMap::new(),
            questions: BTreeMap::new(),
        }
    }

    /// Locks the row and votes, or waits for the lock.
    fn prepare(&mut self, w: Waiter, out: &mut Output<'_>) {
        let id = w.id;
        self.participant.last.get_or_insert(id);
        if self.participant.prepare(w, ModelMessage::TwoPhase(Msg::Vote(id, true)), LOCK_TIMEOUT, out) {
            out.timer(Timer::Decision(id), DECISION_TIMEOUT);
        }
    }

    /// The coordinator counts the votes.
    fn vote(&mut self, from: ServerId, id: Zxid, yes: bool, out: &mut Output<'_>) {
        let Some(coordination) = self.coordinated.get_mut(&id) else { return };
        if !yes {
            return self.decide(id, Cause::VotedNo, out);
        }
        coordination.yes.insert(from);
        if coordination.yes.len() == self.participant.participants.len() {
            self.decide(id, Cause::AllVotedYes, out);
        }
    }

    /// The coordinator writes its decision and then sends it.
    fn decide(&mut self, id: Zxid, cause: Cause, out: &mut Output<'_>) {
        let commit = cause.commits();
        let Some(coordination) = self.coordinated.get_mut(&id) else { return };
        if coordination.sent || self.participant.decision(id).is_some_and(|before| before != commit) {
            return;
        }
        coordination.sent = true;
        let yes: Vec<ServerId> = coordination.yes.iter().copied().collect();
        cause.report(id, &yes, out);
        if let Some(request_id) = coordination.request_id.take() {
            answer(request_id, id, commit, out);
        }
        out.stop(Timer::Votes(id));
        self.decided(id, commit, out);
        self.send_decision(id, commit, out);
    }

    fn send_decision(&mut self, id: Zxid, commit: bool, out: &mut Output<'_>) {
        for to in self.participant.others() {
            out.send(to, ModelMessage::TwoPhase(Msg::Decision(id, commit)));
        }
        if self.participant.participants.contains(&self.participant.id) {
            out.send(self.participant.id, ModelMessage::TwoPhase(Msg::Done(id)));
        }
    }

    /// A participant receives the decision.
    fn on_decision(&mut self, from: ServerId, id: Zxid, commit: bool, out: &mut Output<'_>) {
        if self.participant.decision(id).is_some() {
            return;
        }
        // A coordinator that is a participant has asked like the others. Its client still waits.
        if !commit && self.coordinated.contains_key(&id) {
            return self.decide(id, Cause::VotedNo, out);
        }
        if from.0 != id.epoch().0 {
            out.step(StepKind::Finishes, id, StepValue::Decision { commits: commit }, &[from]);
        }
        self.decided(id, commit, out);
    }

    /// Writes the decision and releases the lock for the next transaction.
    fn decided(&mut self, id: Zxid, commit: bool, out: &mut Output<'_>) {
        if self.participant.decision(id).is_some() {
            return;
        }
        self.uncertain.remove(&id);
        self.questions.remove(&id);
        for next in self.participant.record_decision(id, commit, out) {
            self.prepare(next, out);
        }
    }

    /// Asks for the decision. If some participant doesn't respond, only the time shows that it is blocked.
    fn ask(&mut self, id: Zxid, out: &mut Output<'_>) {
        let (asked, earlier) = (self.participant.peers(id), self.questions.get(&id).copied().unwrap_or(0));
        if earlier == 0 {
            out.step(StepKind::AsksPeers, id, StepValue::Nothing, &asked);
        } else if earlier == QUESTIONS_UNTIL_BLOCKED && !self.is_blocked(id) {
            let by: Vec<ServerId> = self.uncertain.get(&id).into_iter().flatten().copied().collect();
            out.step(StepKind::IsBlocked, id, StepValue::Nothing, &by);
        }

        self.questions.insert(id, earlier.saturating_add(1));
        for to in asked {
            out.send(to, ModelMessage::TwoPhase(Msg::Ask(id)));
        }
        out.timer(Timer::Decision(id), DECISION_TIMEOUT * 2);
    }

    fn is_blocked(&self, id: Zxid) -> bool {
        self.uncertain.get(&id).is_some_and(|known| known.len() + 1 == self.participant.participants.len())
    }
}

impl Machine for TwoPhase {
    /// Recovery: aborts transactions that it began without a decision, sends decisions again, and asks about
    /// transactions that it has voted for.
    fn start(&mut self, out: &mut Output<'_>) {
        for (id, write) in self.participant.open() {
            self.participant.rows.lock(id, &write.path);
            self.participant.last = Some(id);
            out.timer(Timer::Decision(id), 1);
        }
        for id in self.participant.log.begun.keys().copied().collect::<Vec<_>>() {
            self.participant.last = Some(id);
            self.coordinated.insert(id, TwoPhaseCoordination::default());
            match self.participant.decision(id) {
                Some(commit) => {
                    out.step(StepKind::ResendsDecision, id, StepValue::Decision { commits: commit }, &[]);
                    self.send_decision(id, commit, out);
                }
                None => {
                    out.step(StepKind::PresumesAbort, id, StepValue::Nothing, &[]);
                    self.decide(id, Cause::Restart, out);
                }
            }
        }
    }

    fn on_message(&mut self, from: ServerId, message: ModelMessage, out: &mut Output<'_>) {
        let ModelMessage::TwoPhase(msg) = message else { return };
        let mut reply = |m: Msg| out.send(from, ModelMessage::TwoPhase(m));
        match msg {
            Msg::Prepare(id, write) => match self.participant.decision(id) {
                Some(_) => reply(Msg::Vote(id, false)),
                None if self.participant.has_voted(id) => reply(Msg::Vote(id, true)),
                None => self.prepare(Waiter { id, from, write }, out),
            },
            Msg::Vote(id, yes) => self.vote(from, id, yes, out),
            Msg::Decision(id, commit) => {
                self.on_decision(from, id, commit, out);
                if from.0 == id.epoch().0 {
                    out.send(from, ModelMessage::TwoPhase(Msg::Done(id)));
                }
            }
            Msg::Done(id) => {
                if let Some(coordination) = self.coordinated.get_mut(&id) {
                    coordination.done.insert(from);
                    if coordination.done.len() == self.participant.participants.len() {
                        self.coordinated.remove(&id);
                        self.participant.log.begun.remove(&id);
                    }
                }
            }
            Msg::Ask(id) => match self.participant.decision(id) {
                Some(commit) => reply(Msg::Decision(id, commit)),
                None if self.participant.has_voted(id) => reply(Msg::Uncertain(id)),
                // A coordinator that still collects votes will send the decision.
                None if self.participant.log.begun.contains_key(&id) => {}
                // It has not voted: it may decide alone, and votes NO should it be asked.
                None => {
                    self.decided(id, false, out);
                    out.send(from, ModelMessage::TwoPhase(Msg::Decision(id, false)));
                }
            },
            Msg::Uncertain(id) => {
                // A coordinator is never blocked: it can abort.
                if self.participant.decision(id).is_some() || self.coordinated.contains_key(&id) {
                    return;
                }
                let known = self.uncertain.entry(id).or_default();
                let news = known.insert(from);
                if news && known.len() + 1 == self.participant.participants.len() {
                    self.participant.last = Some(id);
                    let by: Vec<ServerId> = known.iter().copied().collect();
                    out.step(StepKind::IsBlocked, id, StepValue::Nothing, &by);
                }
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, out: &mut Output<'_>) {
        match timer {
            Timer::Votes(id) if self.participant.decision(id).is_none() => self.decide(id, Cause::Timeout, out),
            Timer::Lock(id) => {
                if let Some(coordinator) = self.participant.give_up(id, out) {
                    self.decided(id, false, out);
                    out.send(coordinator, ModelMessage::TwoPhase(Msg::Vote(id, false)));
                }
            }
            Timer::Decision(id) if self.participant.decision(id).is_none() => self.ask(id, out),
            _ => {}
        }
    }

    fn on_request(&mut self, request_id: RequestId, write: Write, out: &mut Output<'_>) {
        let id = self.participant.begin(&write, VOTES_TIMEOUT, out);
        self.coordinated
            .insert(id, TwoPhaseCoordination { request_id: Some(request_id), ..TwoPhaseCoordination::default() });
        self.participant.to_all(&ModelMessage::TwoPhase(Msg::Prepare(id, write)), out);
    }

    fn crash(&mut self) {
        self.participant.crash();
        self.coordinated.clear();
        self.uncertain.clear();
        self.questions.clear();
    }

    fn view(&self) -> MachineView {
        let open = self.participant.open();
        let collecting =
            self.participant.log.begun.keys().find(|id| self.participant.decision(**id).is_none()).copied();
        let (stage, about) = if let Some((id, _)) = open.iter().find(|(id, _)| self.is_blocked(*id)) {
            (Stage::Blocked, Some(*id))
        } else if let Some((id, _)) = open.first() {
            (Stage::Prepared, Some(*id))
        } else if let Some(id) = collecting {
            (Stage::Collecting, Some(id))
        } else {
            self.participant.ended().map_or((Stage::Idle, None), |(stage, id)| (stage, Some(id)))
        };
        let heard = about.and_then(|id| Some((id, self.coordinated.get(&id)?)));
        let outstanding = heard.map(|(id, c)| (id, c.yes.iter().copied().collect())).into_iter().collect();
        self.participant.view(collecting.is_some(), stage, about, outstanding)
    }

    fn checked_state(&self) -> CheckedState {
        self.participant.checked_state()
    }
}
