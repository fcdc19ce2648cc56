//! Three-phase commit: before the decision, PRE-COMMIT tells all participants that everybody has voted YES. So a
//! participant that hears nothing from the coordinator need not wait. It asks the others for their state and finishes
//! the transaction: COMMIT if one of them is pre-committed, or else ABORT. This is correct if silent servers have
//! crashed, but servers may disagree if the silent ones are only cut off.
//!
//! Each participant waits a little longer than the one before, so that only one of them finishes the transaction. If two
//! begin at the same time, the one with the smaller id goes on.
//!
//! A server that has crashed in the meantime takes no part in that, because its state may be out of date. It only asks
//! for the decision. If all have crashed (a total failure), the last one to fail may have decided. The servers don't
//! record which one that was, so they wait until all are back, and then decide by the same rule.

use crate::compare::locks::Waiter;
use crate::compare::machine::{CheckedState, Machine, MachineView, Output, Timer};
use crate::compare::messages::{ModelMessage, RequestId, ThreePhaseMsg as Msg, Write};
use crate::compare::participant::{Cause, Participant, answer};
use crate::sim::trace::step::StepValue;
use crate::sim::view::protocol::{Stage, StepKind};
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::collections::{BTreeMap, BTreeSet};
use zebu_protocol::id::{ServerId, Zxid};

// These timeouts must stay in this order, or the protocol may block: locks before votes, votes and acknowledgements
// before decisions.
/// How long a participant waits for a locked row, milliseconds.
const LOCK_TIMEOUT: u64 = 300;
/// How long the coordinator waits for votes.
const VOTES_TIMEOUT: u64 = 400;
/// How long the coordinator waits for acknowledgements of PRE-COMMIT.
const ACKS_TIMEOUT: u64 = 300;
/// How long the first participant waits for the decision.
const DECISION_TIMEOUT: u64 = 900;
/// How much longer each further participant waits.
const DECISION_TIMEOUT_STEP: u64 = 250;
/// How long to wait for the responses to STATE?.
const STATES_TIMEOUT: u64 = 100;

/// A transaction that this server coordinates.
#[derive(Clone, Debug, Default, Serialize)]
struct ThreePhaseCoordination {
    request_id: Option<RequestId>,
    yes: BTreeSet<ServerId>,
    pre_committing: bool,
    acks: BTreeSet<ServerId>,
}

/// A transaction that this server finishes in place of the coordinator.
#[derive(Clone, Debug, Default, Serialize)]
struct TakeOver {
    /// The servers that have responded, and whether they are pre-committed.
    states: BTreeMap<ServerId, bool>,
    /// Whether PRE-COMMIT was sent to the uncertain servers.
    pre_committing: bool,
}

/// One server.
#[derive(Clone, Debug, Serialize)]
pub(super) struct ThreePhase {
    participant: Participant,
    /// On disk: the transactions for which it knows that everybody has voted YES.
    pre_committed: BTreeSet<Zxid>,
    coordinated: BTreeMap<Zxid, ThreePhaseCoordination>,
    taken_over: BTreeMap<Zxid, TakeOver>,
    /// Transactions that were undecided when it last started. It may only ask about them.
    recovered: BTreeSet<Zxid>,
    /// For these: the restarted servers that have asked too, and whether they are pre-committed.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    returned: BTreeMap<Zxid, BTreeMap<ServerId, bool>>,
}

impl ThreePhase {
    pub fn new(id: ServerId, all: &[ServerId]) -> ThreePhase {
        ThreePhase {
            participant: Participant::new(id, all),
            pre_committed: BTreeSet::new(),
            coordinated: BTreeMap::new(),
            taken_over: BTreeMap::new(),
            recovered: BTreeSet::new(),
            returned: BTreeMap::new(),
        }
    }

    /// The states have arrived: decides by what the remaining servers know.
    fn end(&mut self, id: Zxid, out: &mut Output<'_>) {
        let Some(taken) = self.taken_over.get_mut(&id) else { return };
        let heard: Vec<ServerId> = taken.states.keys().copied().collect();
        let any = taken.states.values().any(|pre| *pre);
        let all = taken.states.values().all(|pre| *pre);
        if any && !all && !taken.pre_committing {
            taken.pre_committing = true;
            let late: Vec<ServerId> = taken.states.iter().filter(|(_, pre)| !**pre).map(|(s, _)| *s).collect();
            out.step(StepKind::PreCommits, id, StepValue::Nothing, &late);
            for to in late {
                out.send(to, ModelMessage::ThreePhase(Msg::PreCommit(id)));
            }
            out.timer(Timer::Collect(id), STATES_TIMEOUT);
            return;
        }
        self.terminate(id, any, &heard, out);
    }

    /// Decides without the coordinator, by whether one of the servers `heard` is pre-committed.
    fn terminate(&mut self, id: Zxid, commit: bool, heard: &[ServerId], out: &mut Output<'_>) {
        let finding = if commit { StepKind::SomePreCommitted } else { StepKind::NonePreCommitted };
        out.step(finding, id, StepValue::Nothing, heard);

        self.decided(id, commit, out);
        for to in self.participant.peers(id) {
            out.send(to, ModelMessage::ThreePhase(Msg::Decision(id, commit)));
        }
    }

    /// Another restarted server asks for the decision. Once all have asked, nobody has decided before its crash.
    ///
    /// A restarted server ignores PRE-COMMIT. So these states are final, and each server that has them all comes to the
    /// same decision.
    fn has_returned(&mut self, from: ServerId, id: Zxid, is_pre_committed: bool, out: &mut Output<'_>) {
        let states = self.returned.entry(id).or_default();
        states.insert(self.participant.id, self.pre_committed.contains(&id));
        states.insert(from, is_pre_committed);

        if self.participant.peers(id).iter().all(|peer| states.contains_key(peer)) {
            let heard: Vec<ServerId> = states.keys().copied().collect();
            let commit = states.values().any(|pre| *pre);
            self.terminate(id, commit, &heard, out);
        }
    }

    /// A restarted server asks until it knows the decision.
    fn ask(&self, id: Zxid, out: &mut Output<'_>) {
        let asked = self.participant.peers(id);
        out.step(StepKind::AsksPeers, id, StepValue::Nothing, &asked);
        for to in asked {
            out.send(to, ModelMessage::ThreePhase(Msg::Ask(id, self.pre_committed.contains(&id))));
        }
        out.timer(Timer::Decision(id), DECISION_TIMEOUT);
    }

    /// The coordinator is silent: asks the other participants for their states.
    fn take_over(&mut self, id: Zxid, out: &mut Output<'_>) {
        out.step(StepKind::TakesOver, id, StepValue::Nothing, &[]);
        self.participant.last = Some(id);
        let states = BTreeMap::from([(self.participant.id, self.pre_committed.contains(&id))]);
        self.taken_over.insert(id, TakeOver { states, pre_committing: false });

        for to in self.participant.others() {
            out.send(to, ModelMessage::ThreePhase(Msg::AskState(id)));
        }
        out.timer(Timer::Collect(id), STATES_TIMEOUT);
    }

    fn prepare(&mut self, w: Waiter, out: &mut Output<'_>) {
        let id = w.id;
        if self.participant.prepare(w, ModelMessage::ThreePhase(Msg::Vote(id, true)), LOCK_TIMEOUT, out) {
            self.wait_for_decision(id, out);
        }
    }

    fn vote(&mut self, from: ServerId, id: Zxid, yes: bool, out: &mut Output<'_>) {
        let Some(coordination) = self.coordinated.get_mut(&id) else { return };
        if !yes {
            return self.decide(id, Cause::VotedNo, out);
        }
        coordination.yes.insert(from);
        if coordination.yes.len() == self.participant.participants.len() && !coordination.pre_committing {
            coordination.pre_committing = true;
            out.stop(Timer::Votes(id));
            out.timer(Timer::Acks(id), ACKS_TIMEOUT);
            out.step(StepKind::PreCommits, id, StepValue::Nothing, &self.participant.participants);
            self.participant.to_all(&ModelMessage::ThreePhase(Msg::PreCommit(id)), out);
        }
    }

    /// A participant is pre-committed. The coordinator, or the server in its place, counts it.
    fn pre_committed(&mut self, from: ServerId, id: Zxid, out: &mut Output<'_>) {
        if let Some(taken) = self.taken_over.get_mut(&id) {
            taken.states.insert(from, true);
        }
        let Some(coordination) = self.coordinated.get_mut(&id) else { return };
        coordination.acks.insert(from);
        if coordination.acks.len() == self.participant.participants.len() {
            self.decide(id, Cause::AllVotedYes, out);
        }
    }

    /// The coordinator decides.
    fn decide(&mut self, id: Zxid, cause: Cause, out: &mut Output<'_>) {
        let commit = cause.commits();
        let Some(coordination) = self.coordinated.get(&id).filter(|_| self.participant.decision(id).is_none()) else {
            return;
        };
        let heard: Vec<ServerId> =
            if commit { &coordination.acks } else { &coordination.yes }.iter().copied().collect();
        cause.report(id, &heard, out);
        self.decided(id, commit, out);
    }

    /// Writes the decision. The coordinator sends it to its client and to all participants, also if another server has
    /// made it.
    fn decided(&mut self, id: Zxid, commit: bool, out: &mut Output<'_>) {
        if self.participant.decision(id).is_some() {
            return;
        }
        self.taken_over.remove(&id);
        self.recovered.remove(&id);
        self.returned.remove(&id);
        if let Some(coordination) = self.coordinated.remove(&id) {
            if let Some(request_id) = coordination.request_id {
                answer(request_id, id, commit, out);
            }
            for to in self.participant.others() {
                out.send(to, ModelMessage::ThreePhase(Msg::Decision(id, commit)));
            }
        }
        for timer in [Timer::Collect(id), Timer::Votes(id), Timer::Acks(id)] {
            out.stop(timer);
        }
        for next in self.participant.record_decision(id, commit, out) {
            self.prepare(next, out);
        }
    }

    /// Waits for the decision, longer than the participant before.
    fn wait_for_decision(&self, id: Zxid, out: &mut Output<'_>) {
        if !self.recovered.contains(&id) && !self.taken_over.contains_key(&id) {
            let rank = self.participant.participants.iter().position(|p| *p == self.participant.id).unwrap_or(0) as u64;
            out.timer(Timer::Decision(id), DECISION_TIMEOUT + rank * DECISION_TIMEOUT_STEP);
        }
    }
}

impl Machine for ThreePhase {
    /// Recovery: aborts the transactions that lack its own vote, and asks about the other undecided ones.
    fn start(&mut self, out: &mut Output<'_>) {
        for (id, write) in self.participant.open() {
            self.participant.rows.lock(id, &write.path);
            self.recovered.insert(id);
        }

        let begun = self.participant.log.begun.keys().filter(|id| self.participant.decision(**id).is_none());
        for id in begun.copied().collect::<Vec<_>>() {
            if self.participant.participants.contains(&self.participant.id) && !self.participant.has_voted(id) {
                Cause::Restart.report(id, &[], out);
                self.decided(id, false, out);
            } else {
                self.recovered.insert(id);
            }
        }

        self.participant.last = self.recovered.iter().next_back().copied().or(self.participant.last);
        for id in &self.recovered {
            out.timer(Timer::Decision(*id), 1);
        }
    }

    fn on_message(&mut self, from: ServerId, message: ModelMessage, out: &mut Output<'_>) {
        let ModelMessage::ThreePhase(msg) = message else { return };
        let id = match msg {
            Msg::Prepare(id, _) | Msg::Vote(id, _) | Msg::PreCommit(id) | Msg::PreCommitted(id) => id,
            Msg::Decision(id, _) | Msg::AskState(id) | Msg::State(id, _) | Msg::Ask(id, _) => id,
        };
        let reply = |m: Msg, out: &mut Output<'_>| out.send(from, ModelMessage::ThreePhase(m));
        if let Some(commit) = self.participant.decision(id) {
            match msg {
                Msg::Prepare(..) => reply(Msg::Vote(id, false), out),
                Msg::Ask(..) | Msg::AskState(_) | Msg::PreCommit(_) => reply(Msg::Decision(id, commit), out),
                _ => {}
            }
            return;
        }
        match msg {
            Msg::Prepare(_, write) => {
                if !self.participant.has_voted(id) {
                    self.prepare(Waiter { id, from, write }, out);
                }
            }
            Msg::Vote(_, yes) => self.vote(from, id, yes, out),
            Msg::PreCommit(_) if self.participant.has_voted(id) && !self.recovered.contains(&id) => {
                if self.pre_committed.insert(id) {
                    self.participant.last = Some(id);
                    out.written = true;
                    out.step(StepKind::HasPreCommitted, id, StepValue::Nothing, &[]);
                }
                reply(Msg::PreCommitted(id), out);
                self.wait_for_decision(id, out);
            }
            Msg::PreCommit(_) => {}
            Msg::PreCommitted(_) => self.pre_committed(from, id, out),
            Msg::Decision(_, commit) => {
                if from.0 != id.epoch().0 {
                    out.step(StepKind::Finishes, id, StepValue::Decision { commits: commit }, &[from]);
                }
                self.decided(id, commit, out);
            }
            Msg::AskState(_) if self.participant.has_voted(id) => {
                // Two servers that go on may hear different states, and decide differently.
                if from < self.participant.id && self.taken_over.remove(&id).is_some() {
                    out.stop(Timer::Collect(id));
                }
                if !self.recovered.contains(&id) {
                    reply(Msg::State(id, self.pre_committed.contains(&id)), out);
                    self.wait_for_decision(id, out);
                }
            }
            Msg::Ask(_, pre) if self.recovered.contains(&id) => self.has_returned(from, id, pre, out),
            Msg::Ask(..) if self.participant.has_voted(id) || self.participant.log.begun.contains_key(&id) => {}
            Msg::AskState(_) if self.participant.log.begun.contains_key(&id) => {}
            // It has not voted, so it may abort alone.
            Msg::AskState(_) | Msg::Ask(..) => {
                self.decided(id, false, out);
                reply(Msg::Decision(id, false), out);
            }
            Msg::State(_, pre) => {
                if let Some(taken) = self.taken_over.get_mut(&id) {
                    taken.states.insert(from, pre);
                }
            }
        }
    }

    fn on_timer(&mut self, timer: Timer, out: &mut Output<'_>) {
        match timer {
            Timer::Votes(id) if self.coordinated.get(&id).is_some_and(|c| !c.pre_committing) => {
                self.decide(id, Cause::Timeout, out);
            }
            // Participants that haven't acknowledged count as crashed. They will ask when they are back.
            Timer::Acks(id) if self.coordinated.contains_key(&id) => self.decide(id, Cause::AllVotedYes, out),
            Timer::Lock(id) => {
                if let Some(coordinator) = self.participant.give_up(id, out) {
                    self.decided(id, false, out);
                    out.send(coordinator, ModelMessage::ThreePhase(Msg::Vote(id, false)));
                }
            }
            Timer::Decision(id) if self.recovered.contains(&id) => self.ask(id, out),
            Timer::Decision(id) if self.participant.decision(id).is_none() => self.take_over(id, out),
            Timer::Collect(id) if self.participant.decision(id).is_none() => self.end(id, out),
            _ => {}
        }
    }

    fn on_request(&mut self, request_id: RequestId, write: Write, out: &mut Output<'_>) {
        let id = self.participant.begin(&write, VOTES_TIMEOUT, out);
        self.coordinated
            .insert(id, ThreePhaseCoordination { request_id: Some(request_id), ..ThreePhaseCoordination::default() });
        self.participant.to_all(&ModelMessage::ThreePhase(Msg::Prepare(id, write)), out);
    }

    fn crash(&mut self) {
        self.participant.crash();
        self.coordinated.clear();
        self.taken_over.clear();
        self.recovered.clear();
        self.returned.clear();
    }

    fn view(&self) -> MachineView {
        let coordination = self.coordinated.iter().next();
        let open = self.participant.open();
        let (stage, about) = match (open.first(), coordination) {
            (Some((id, _)), _) if self.recovered.contains(id) => (Stage::Blocked, Some(*id)),
            (Some((id, _)), _) if self.pre_committed.contains(id) => (Stage::PreCommitted, Some(*id)),
            (Some((id, _)), _) => (Stage::Prepared, Some(*id)),
            (None, Some((id, c))) if c.pre_committing => (Stage::PreCommitting, Some(*id)),
            (None, Some((id, _))) => (Stage::Collecting, Some(*id)),
            (None, None) => match self.participant.ended() {
                Some((stage, id)) => (stage, Some(id)),
                None if !self.recovered.is_empty() => (Stage::Blocked, self.participant.last),
                None => (Stage::Idle, None),
            },
        };
        let heard = coordination.map(|(id, c)| (*id, if c.pre_committing { &c.acks } else { &c.yes }));
        let taken = self.taken_over.iter().next().map(|(id, t)| (*id, t.states.keys().copied().collect()));
        let outstanding = heard.map(|(id, by)| (id, by.iter().copied().collect())).or(taken).into_iter().collect();
        self.participant.view(coordination.is_some() || !self.taken_over.is_empty(), stage, about, outstanding)
    }

    fn checked_state(&self) -> CheckedState {
        self.participant.checked_state()
    }
}
