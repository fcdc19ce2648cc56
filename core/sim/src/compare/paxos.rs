//! Paxos for one value: proposers first ask for promises and then for acceptance, with numbers that are never used
//! twice. A value is chosen when a majority of the acceptors have accepted it with the same number.
//!
//! The first servers are proposers, the others acceptors. If two proposers compete, [`Retry`] decides whether they ever
//! finish.

use crate::compare::machine::{CheckedState, Machine, MachineView, Output, Timer};
use crate::compare::messages::{ModelMessage, PaxosMsg as Msg, RequestId, Write};
use crate::sim::initial_state::InitialServer;
use crate::sim::spec::Retry;
use crate::sim::trace::step::{StepId, StepValue};
use crate::sim::view::DisplayState;
use crate::sim::view::protocol::{Fact, Role, Stage, StepKind};
use crate::sim::view::{LogCell, ProtocolFigures};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::collections::{BTreeMap, BTreeSet};
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_stream::message::{ClientResponse, Transaction};

/// How long a proposer waits for a majority, milliseconds.
const MAJORITY_TIMEOUT: u64 = 500;
/// How long a proposer that has handed its value to the leader waits before it proposes itself.
const HAND_OVER_TIMEOUT: u64 = 1500;
/// The longest first wait before a new attempt. It doubles with each attempt, up to six times.
const BACK_OFF: u64 = 60;

/// What survives a crash.
#[derive(Clone, Debug, Default, Serialize)]
struct PaxosDisk {
    /// The last number that a proposer has used.
    number: u64,
    /// The number of its next attempt, if that is given.
    #[serde(skip_serializing_if = "Option::is_none")]
    given: Option<u64>,
    /// The number that an acceptor has promised.
    promised: u64,
    /// The values that an acceptor has accepted. Only the last one counts.
    accepted: Vec<(u64, String)>,
}

/// The current attempt of a proposer.
#[derive(Clone, Debug, Default, Serialize)]
struct Attempt {
    promises: BTreeMap<ServerId, Option<(u64, String)>>,
    /// The proposed value, once a majority has promised.
    proposing: Option<String>,
    accepted: BTreeSet<ServerId>,
    /// Another proposer has used a higher number, so this attempt has failed.
    over: bool,
}

/// One server.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Paxos {
    id: ServerId,
    proposers: Vec<ServerId>,
    acceptors: Vec<ServerId>,
    retry: Retry,
    disk: PaxosDisk,
    /// The value that its client has requested.
    own: Option<String>,
    request_ids: Vec<RequestId>,
    attempt: Option<Attempt>,
    attempts: u32,
    /// The highest number that it has seen.
    seen: u64,
    handed_over: bool,
    chosen: Option<String>,
}

impl Paxos {
    pub fn new(id: ServerId, all: &[ServerId], proposers: u32, retry: Retry) -> Paxos {
        let most = all.len().saturating_sub(1).max(1);
        let (proposers, acceptors) = all.split_at((proposers as usize).clamp(1, most).min(all.len()));
        Paxos {
            id,
            proposers: proposers.to_vec(),
            acceptors: acceptors.to_vec(),
            retry,
            disk: PaxosDisk::default(),
            own: None,
            request_ids: Vec::new(),
            attempt: None,
            attempts: 0,
            seen: 0,
            handed_over: false,
            chosen: None,
        }
    }

    pub fn begin_with(&mut self, promised: u32, own: &InitialServer) {
        let accepted = own.accepted.iter().map(|(number, value)| (u64::from(*number), value.clone())).collect();
        self.disk = PaxosDisk { number: 0, given: own.number.map(u64::from), promised: promised.into(), accepted };
    }

    fn proposes(&self) -> bool {
        self.proposers.contains(&self.id)
    }

    fn majority(&self) -> usize {
        self.acceptors.len() / 2 + 1
    }

    /// Starts an attempt with a new number, higher than all known ones.
    fn prepare(&mut self, out: &mut Output<'_>) {
        let step = self.proposers.len() as u64;
        let rank = self.proposers.iter().position(|p| *p == self.id).unwrap_or(0) as u64 + 1;
        let above = self.seen.max(self.disk.number);
        let next = if above < rank { rank } else { above + 1 + (rank + step - (above + 1) % step) % step };
        self.disk.number = self.disk.given.take().unwrap_or(next);
        // Numbers are reserved on disk in advance, so none is used twice, and the proposer needn't wait for the disk.
        self.attempt = Some(Attempt::default());
        self.attempts += 1;
        self.handed_over = false;
        let n = self.disk.number;
        out.step(StepKind::Prepares, n, StepValue::Nothing, &self.acceptors);
        for to in &self.acceptors {
            out.send(*to, ModelMessage::Paxos(Msg::Prepare(n)));
        }
        out.timer(Timer::Majority, MAJORITY_TIMEOUT);
    }

    /// After a majority of promises, the proposer must propose the accepted value with the highest number. Only if
    /// no value was accepted may it propose its own.
    fn promised(&mut self, from: ServerId, accepted: Option<(u64, String)>, out: &mut Output<'_>) {
        let majority = self.majority();
        let n = self.disk.number;
        let Some(attempt) = self.attempt.as_mut().filter(|a| a.proposing.is_none() && !a.over) else { return };
        attempt.promises.insert(from, accepted);
        if attempt.promises.len() < majority {
            return;
        }
        let by: Vec<ServerId> = attempt.promises.keys().copied().collect();
        let highest = attempt.promises.values().flatten().max_by_key(|(k, _)| *k).cloned();
        let own = self.own.clone().unwrap_or_default();
        let value = match highest {
            Some((_, value)) => {
                let turn = if value == own { StepKind::FreeToPropose } else { StepKind::Adopts };
                out.step(turn, n, step_value(&value), &by);
                value
            }
            None => {
                out.step(StepKind::FreeToPropose, n, step_value(&own), &by);
                own
            }
        };
        attempt.proposing = Some(value.clone());
        for to in &self.acceptors {
            out.send(*to, ModelMessage::Paxos(Msg::Accept(n, value.clone())));
        }
        out.timer(Timer::Majority, MAJORITY_TIMEOUT);
    }

    fn accepted(&mut self, from: ServerId, out: &mut Output<'_>) {
        let majority = self.majority();
        let Some(attempt) = self.attempt.as_mut() else { return };
        attempt.accepted.insert(from);
        if attempt.accepted.len() != majority {
            return;
        }

        let Some(value) = attempt.proposing.clone() else { return };
        if self.chosen.is_some() {
            return;
        }
        let by: Vec<ServerId> = attempt.accepted.iter().copied().collect();
        out.step(StepKind::IsChosen, self.disk.number, step_value(&value), &by);
        for to in self.proposers.iter().chain(&self.acceptors).filter(|s| **s != self.id) {
            out.send(*to, ModelMessage::Paxos(Msg::Chosen(value.clone())));
        }
        self.chosen(value, out);
    }

    fn learn(&mut self, value: String, out: &mut Output<'_>) {
        if self.chosen.is_none() {
            out.step(StepKind::Learns, StepId::Nothing, step_value(&value), &[]);
            self.chosen(value, out);
        }
    }

    fn chosen(&mut self, value: String, out: &mut Output<'_>) {
        for request_id in core::mem::take(&mut self.request_ids) {
            out.answer(request_id, ClientResponse::Chosen(value.clone()));
        }
        self.chosen = Some(value);
        self.handed_over = false;
        out.stop(Timer::Majority);
        out.stop(Timer::Retry);
    }

    fn overruled(&mut self, promised: u64, out: &mut Output<'_>) {
        let Some(attempt) = self.attempt.as_mut().filter(|a| !a.over) else { return };
        if self.chosen.is_some() {
            return;
        }
        attempt.over = true;
        out.stop(Timer::Majority);
        match self.retry {
            Retry::AtOnce => {
                out.step(StepKind::Outbid, promised, StepValue::Nothing, &[]);
                self.prepare(out);
            }
            Retry::BackOff | Retry::Leader => {
                out.step(StepKind::BacksOff, promised, StepValue::Nothing, &[]);
                let longest = BACK_OFF << self.attempts.min(6);
                let wait = out.rng.between(longest / 4, longest);
                out.timer(Timer::Retry, wait);
            }
        }
    }

    fn place(&self, number: u64) -> Zxid {
        let step = self.proposers.len() as u64;
        let proposer = u32::try_from((number + step - 1) % step + 1).unwrap_or(0);
        Zxid::new(Epoch(i64::try_from(number).unwrap_or(0)), proposer)
    }
}

impl Machine for Paxos {
    fn on_message(&mut self, from: ServerId, message: ModelMessage, out: &mut Output<'_>) {
        let ModelMessage::Paxos(msg) = message else { return };
        match msg {
            Msg::Prepare(n) => {
                if n <= self.disk.promised {
                    out.step(StepKind::RefusesPrepare, n, StepValue::Nothing, &[from]);
                    return out.send(from, ModelMessage::Paxos(Msg::Refuse(n, self.disk.promised)));
                }
                self.disk.promised = n;
                out.written = true;
                let last = self.disk.accepted.last().cloned();
                let carried =
                    last.clone().map_or(StepValue::Nothing, |(number, value)| StepValue::Accepted { number, value });
                out.step(StepKind::Promises, n, carried, &[from]);
                out.send(from, ModelMessage::Paxos(Msg::Promise(n, last)));
            }
            Msg::Accept(n, value) => {
                if n < self.disk.promised {
                    out.step(StepKind::RefusesAccept, n, step_value(&value), &[from]);
                    return out.send(from, ModelMessage::Paxos(Msg::Refuse(n, self.disk.promised)));
                }
                self.disk.promised = n;
                if self.disk.accepted.last().is_none_or(|(last, _)| *last != n) {
                    self.disk.accepted.push((n, value.clone()));
                    out.written = true;
                    out.step(StepKind::Accepts, n, step_value(&value), &[from]);
                }
                out.send(from, ModelMessage::Paxos(Msg::Accepted(n)));
            }
            Msg::Promise(n, accepted) if n == self.disk.number => self.promised(from, accepted, out),
            Msg::Accepted(n) if n == self.disk.number => self.accepted(from, out),
            Msg::Refuse(n, promised) => {
                self.seen = self.seen.max(promised);
                if n == self.disk.number {
                    self.overruled(promised, out);
                }
            }
            Msg::Promise(..) | Msg::Accepted(_) => {}
            Msg::Chosen(value) => self.learn(value, out),
            Msg::HandOver(value) => match &self.chosen {
                Some(value) => out.send(from, ModelMessage::Paxos(Msg::Chosen(value.clone()))),
                None if self.own.is_none() => {
                    self.own = Some(value);
                    self.prepare(out);
                }
                None => {}
            },
        }
    }

    fn on_timer(&mut self, timer: Timer, out: &mut Output<'_>) {
        if matches!(timer, Timer::Retry | Timer::Majority) && self.chosen.is_none() && self.own.is_some() {
            self.prepare(out);
        }
    }

    fn on_request(&mut self, request_id: RequestId, write: Write, out: &mut Output<'_>) {
        if let Some(value) = &self.chosen {
            return out.answer(request_id, ClientResponse::Chosen(value.clone()));
        }
        if !self.proposes() {
            return out.answer(request_id, ClientResponse::NoProposer);
        }
        self.request_ids.push(request_id);
        if self.own.is_some() {
            return;
        }
        let leader = self.proposers.first().copied().filter(|l| *l != self.id && self.retry == Retry::Leader);
        self.own = Some(write.data.clone());
        match leader {
            Some(leader) => {
                self.handed_over = true;
                out.step(StepKind::HandsOver, StepId::Nothing, step_value(&write.data), &[leader]);
                out.send(leader, ModelMessage::Paxos(Msg::HandOver(write.data)));
                out.timer(Timer::Retry, HAND_OVER_TIMEOUT);
            }
            None => self.prepare(out),
        }
    }

    fn crash(&mut self) {
        self.own = None;
        self.request_ids.clear();
        self.attempt = None;
        self.attempts = 0;
        self.seen = 0;
        self.handed_over = false;
        self.chosen = None;
    }

    fn view(&self) -> MachineView {
        let proposes = self.proposes();
        let last = self.disk.accepted.last();
        let is_chosen = |value: &String| self.chosen.as_ref() == Some(value);
        let log: Vec<LogCell> = self
            .disk
            .accepted
            .iter()
            .map(|(n, value)| LogCell {
                zxid: self.place(*n),
                transaction: Arc::new(Transaction::Value(value.clone())),
                synced: true,
                acked: true,
                committed: is_chosen(value),
            })
            .collect();
        let working = self.attempt.as_ref().filter(|a| !a.over);
        let number = if proposes { self.disk.number } else { self.disk.promised };
        let (stage, about) = match (&self.chosen, working, last) {
            (Some(value), ..) => (Stage::Chosen, value.clone()),
            (None, Some(a), _) => match &a.proposing {
                Some(value) => (Stage::Proposing, format!("{number} {value}")),
                None => (Stage::Preparing, number.to_string()),
            },
            (None, None, _) if self.attempt.is_some() => (Stage::BackingOff, number.to_string()),
            (None, None, _) if self.handed_over => (Stage::HandedOver, self.own.clone().unwrap_or_default()),
            (None, None, Some((n, value))) if self.disk.promised == *n => (Stage::Accepted, format!("{n} {value}")),
            (None, None, _) if self.disk.promised > 0 => (Stage::Promised, number.to_string()),
            _ => (Stage::Idle, String::new()),
        };
        let mut facts = Vec::new();
        if proposes {
            facts.extend((self.disk.number > 0).then(|| (Fact::Number, self.disk.number.to_string())));
            facts.extend(self.own.clone().map(|v| (Fact::OwnValue, v)));
            facts.extend((self.attempts > 0).then(|| (Fact::Attempts, self.attempts.to_string())));
        } else {
            facts.extend((self.disk.promised > 0).then(|| (Fact::Promised, self.disk.promised.to_string())));
            facts.extend(last.map(|(n, v)| (Fact::Accepted, format!("({n}, {v})"))));
        }
        facts.extend(self.chosen.clone().map(|v| (Fact::Chosen, v)));
        let heard = working.map(|a| match a.proposing {
            Some(_) => a.accepted.iter().copied().collect(),
            None => a.promises.keys().copied().collect(),
        });
        let superseded = self.disk.accepted.len().saturating_sub(1);
        let void = self.disk.accepted.iter().take(superseded).filter(|(_, v)| !is_chosen(v));
        MachineView {
            state: if proposes { DisplayState::Leading } else { DisplayState::Following },
            role: if proposes { Role::Proposer } else { Role::Acceptor },
            stage,
            about,
            badge: Some((if proposes { Fact::Number } else { Fact::Promised }, number.to_string())),
            beside: facts.iter().rev().find(|(f, _)| matches!(f, Fact::Accepted | Fact::OwnValue)).cloned(),
            figures: ProtocolFigures::default(),
            crown: false,
            facts,
            phase: None,
            epoch: Epoch(i64::try_from(number).unwrap_or(0)),
            promised: Epoch(i64::try_from(self.disk.promised).unwrap_or(0)),
            leader: None,
            serving: true,
            void: void.map(|(n, _)| self.place(*n)).collect(),
            log,
            outstanding: heard.map(|by| (self.place(number), by)).into_iter().collect(),
            quorum: self.majority(),
            rows: self.chosen.iter().map(|v| (String::from("/"), v.clone(), Zxid::ZERO)).collect(),
            clock: None,
        }
    }

    fn checked_state(&self) -> CheckedState {
        CheckedState::Paxos {
            promised: self.disk.promised,
            accepted: self.disk.accepted.last().cloned(),
            chosen: self.chosen.clone(),
        }
    }
}

fn step_value(value: &str) -> StepValue {
    StepValue::Write(Transaction::Value(value.into()))
}
