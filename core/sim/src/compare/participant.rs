//! What two-phase and three-phase commit have in common: the log, the rows with their locks, and the view of a server.
//! How a decision is reached, and what participants without one do, is up to each protocol.

use crate::compare::locks::{Rows, Waiter};
use crate::compare::machine::{CheckedState, MachineView, Output, Timer};
use crate::compare::messages::{ModelMessage, RequestId, Write};
use crate::sim::trace::step::{AbortReason, StepValue};
use crate::sim::view::DisplayState;
use crate::sim::view::protocol::{Fact, Role, Stage, StepKind};
use crate::sim::view::{LogCell, ProtocolFigures};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::collections::{BTreeMap, order};
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_stream::message::ClientResponse;

/// What survives a crash.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Log {
    /// The number of the last transaction that this server began.
    counter: u32,
    /// Transactions that this server coordinates.
    pub begun: BTreeMap<Zxid, Write>,
    /// Transactions that it has voted YES for, in order.
    pub prepared: Vec<(Zxid, Write)>,
    /// Decisions that it has made or received.
    pub decided: BTreeMap<Zxid, bool>,
}

/// What makes a coordinator decide.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    AllVotedYes,
    VotedNo,
    Timeout,
    Restart,
}

impl Cause {
    pub fn commits(self) -> bool {
        self == Cause::AllVotedYes
    }

    /// The value of an abort's step is its reason.
    pub fn report(self, id: Zxid, heard: &[ServerId], out: &mut Output<'_>) {
        let (kind, reason) = match self {
            Cause::AllVotedYes => (StepKind::DecidesCommit, StepValue::Nothing),
            Cause::VotedNo => (StepKind::DecidesAbort, StepValue::Abort(AbortReason::VotedNo)),
            Cause::Timeout => (StepKind::DecidesAbort, StepValue::Abort(AbortReason::Timeout)),
            Cause::Restart => (StepKind::DecidesAbort, StepValue::Abort(AbortReason::Restart)),
        };
        out.step(kind, id, reason, heard);
    }
}

/// One server.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Participant {
    pub id: ServerId,
    pub participants: Vec<ServerId>,
    pub log: Log,
    pub rows: Rows,
    /// The transaction that the view shows.
    pub last: Option<Zxid>,
}

impl Participant {
    /// Server 1 has no rows. All others are participants of every transaction.
    pub fn new(id: ServerId, all: &[ServerId]) -> Participant {
        let participants = all.iter().copied().skip(1).collect();
        Participant { id, participants, log: Log::default(), rows: Rows::default(), last: None }
    }

    pub fn crash(&mut self) {
        self.rows.crash();
        self.last = None;
    }

    pub fn others(&self) -> Vec<ServerId> {
        self.participants.iter().copied().filter(|p| *p != self.id).collect()
    }

    /// The other servers of a transaction: its participants, and its coordinator.
    pub fn peers(&self, id: Zxid) -> Vec<ServerId> {
        let (mut peers, coordinator) = (self.others(), ServerId(id.epoch().0));
        if coordinator != self.id && !peers.contains(&coordinator) {
            peers.push(coordinator);
        }
        peers
    }

    pub fn to_all(&self, msg: &ModelMessage, out: &mut Output<'_>) {
        for to in &self.participants {
            out.send(*to, msg.clone());
        }
    }

    /// The coordinator begins a transaction and waits for the votes. The caller sends the PREPARE messages.
    pub fn begin(&mut self, write: &Write, timeout: u64, out: &mut Output<'_>) -> Zxid {
        self.log.counter += 1;
        let id = Zxid::new(Epoch(self.id.0), self.log.counter);
        self.log.begun.insert(id, write.clone());
        out.written = true;
        self.last = Some(id);
        out.step(StepKind::Begins, id, write.step_value(), &self.participants);
        out.timer(Timer::Votes(id), timeout);
        id
    }

    /// A participant locks the row and votes YES, or waits for the lock. Returns whether it has voted.
    pub fn prepare(&mut self, w: Waiter, yes: ModelMessage, timeout: u64, out: &mut Output<'_>) -> bool {
        if !self.rows.lock(w.id, &w.write.path) {
            out.step(StepKind::WaitsForLock, w.id, w.write.step_value(), &[]);
            out.timer(Timer::Lock(w.id), timeout);
            self.rows.wait(w);
            return false;
        }
        out.stop(Timer::Lock(w.id));
        self.last = Some(w.id);
        out.step(StepKind::VotesYes, w.id, w.write.step_value(), &[]);
        self.log.prepared.push((w.id, w.write));
        out.written = true;
        out.send(w.from, yes);
        true
    }

    /// The row is still locked, so the participant votes NO. Returns the coordinator.
    pub fn give_up(&self, id: Zxid, out: &mut Output<'_>) -> Option<ServerId> {
        let w = self.rows.waiting().iter().find(|w| w.id == id)?;
        out.step(StepKind::VotesNo, id, w.write.step_value(), &[]);
        Some(w.from)
    }

    /// Writes the decision and releases the lock. Returns the transactions that can lock their rows now.
    pub fn record_decision(&mut self, id: Zxid, commit: bool, out: &mut Output<'_>) -> Vec<Waiter> {
        self.log.decided.insert(id, commit);
        out.written = true;
        self.last = Some(id);
        out.stop(Timer::Decision(id));
        out.stop(Timer::Lock(id));
        if let Some((_, write)) = self.log.prepared.iter().find(|(p, _)| *p == id) {
            out.step(if commit { StepKind::Commits } else { StepKind::Aborts }, id, write.step_value(), &[]);
            if commit {
                self.rows.apply(id, write);
            }
        }
        self.rows.free(id)
    }

    pub fn decision(&self, id: Zxid) -> Option<bool> {
        self.log.decided.get(&id).copied()
    }

    pub fn has_voted(&self, id: Zxid) -> bool {
        self.log.prepared.iter().any(|(p, _)| *p == id)
    }

    /// Transactions that it has voted for, without a decision.
    pub fn open(&self) -> Vec<(Zxid, Write)> {
        self.log.prepared.iter().filter(|(id, _)| !self.log.decided.contains_key(id)).cloned().collect()
    }

    /// The decision about the transaction that the view shows.
    pub fn ended(&self) -> Option<(Stage, Zxid)> {
        let id = self.last?;
        Some((if self.decision(id)? { Stage::Committed } else { Stage::Aborted }, id))
    }

    pub fn checked_state(&self) -> CheckedState {
        CheckedState::Commit {
            voted: self.log.prepared.iter().map(|(id, _)| *id).collect(),
            decided: self.log.decided.iter().map(|(id, commit)| (*id, *commit)).collect(),
        }
    }

    /// `coordinates` says whether a participant is also a coordinator at the moment.
    pub fn view(
        &self,
        coordinates: bool,
        stage: Stage,
        about: Option<Zxid>,
        outstanding: Vec<(Zxid, Vec<ServerId>)>,
    ) -> MachineView {
        let coordinator = coordinates || !self.participants.contains(&self.id);
        let mut log: Vec<LogCell> = self
            .log
            .prepared
            .iter()
            .map(|(id, write)| LogCell {
                zxid: *id,
                transaction: Arc::new(write.transaction()),
                synced: true,
                acked: true,
                committed: self.decision(*id) == Some(true),
            })
            .collect();
        order::sort_by_key(&mut log, |cell| cell.zxid);
        let mut facts = Vec::new();
        if let Some(id) = about {
            facts.push((Fact::Transaction, id.to_string()));
        }
        let list = |items: Vec<String>| items.join(", ");
        let locks: Vec<String> = self.rows.locks().map(|(path, id)| format!("{path} ({id})")).collect();
        if !locks.is_empty() {
            facts.push((Fact::Locks, list(locks)));
        }
        let waiting: Vec<String> = self.rows.waiting().iter().map(|w| format!("{} {}", w.id, w.write)).collect();
        if !waiting.is_empty() {
            facts.push((Fact::Waiting, list(waiting)));
        }
        MachineView {
            state: if coordinator { DisplayState::Leading } else { DisplayState::Following },
            role: if coordinator { Role::Coordinator } else { Role::Participant },
            stage,
            about: about.map_or_default(|id| id.to_string()),
            badge: Some((Fact::Transaction, about.map_or_else(|| "–".into(), |id| id.to_string()))),
            beside: facts.iter().rev().find(|(f, _)| matches!(f, Fact::Locks | Fact::Waiting)).cloned(),
            figures: ProtocolFigures {
                transaction: about,
                locked_rows: self.rows.locks().map(|(path, _)| path.to_string()).collect(),
                waiting: self.rows.waiting().iter().map(|waiting| waiting.id).collect(),
                ..ProtocolFigures::default()
            },
            crown: coordinator,
            facts,
            phase: None,
            epoch: Epoch(about.map_or(0, |id| id.epoch().0)),
            promised: Epoch(0),
            leader: None,
            serving: true,
            void: log.iter().map(|c| c.zxid).filter(|id| self.decision(*id) == Some(false)).collect(),
            log,
            outstanding,
            quorum: self.participants.len(),
            rows: self.rows.all(),
            clock: None,
        }
    }
}

/// Sends the decision to the client.
pub(super) fn answer(request_id: RequestId, id: Zxid, commit: bool, out: &mut Output<'_>) {
    out.answer(request_id, if commit { ClientResponse::Committed(id) } else { ClientResponse::Aborted(id) });
}
