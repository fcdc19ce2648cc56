//! Zab as in its paper. An oracle names a prospective leader: here the server with the smallest id that can be reached,
//! whatever its history. In the discovery phase that leader gets the best history of a quorum. In the synchronisation
//! phase all servers get it, and in the broadcast phase the leader extends it. (ZooKeeper elects a server that already
//! has the best history, so its discovery phase only agrees on the epoch.)
//!
//! The names are those of the paper: CEPOCH, NEWEPOCH, ACK-E, NEWLEADER, ACK-LD, COMMIT-LD.

use crate::compare::machine::{CheckedState, Machine, MachineView, Output, Timer};
use crate::compare::messages::{ModelMessage, RequestId, Write, ZabMsg as Msg, ZabTxn, last_zxid};
use crate::sim::typed::step::{StepId, StepValue};
use crate::sim::typed::view::{LogCell, ProtocolFigures};
use crate::sim::view::DisplayState;
use crate::sim::view::protocol::{Fact, Role, Stage, StepKind};
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::collections::{BTreeMap, BTreeSet};
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::protocol_event::PhaseName;
use zebu_stream::message::ClientResponse;

/// The time between two heartbeats, milliseconds.
const TICK: u64 = 250;
/// A server that was silent for this many ticks counts as unreachable.
const SILENCE: u32 = 4;
/// How long the oracle waits for heartbeats before it names a leader.
const LISTEN: u64 = 700;
/// The timeout of discovery and synchronisation.
const PHASE: u64 = 2000;

/// What survives a crash.
#[derive(Clone, Debug, Default, Serialize)]
struct Disk {
    /// The last promised epoch (the paper's `f.p`).
    promised: Epoch,
    /// The epoch of the last accepted NEWLEADER (`f.a`).
    current: Epoch,
    history: Vec<ZabTxn>,
}

/// The state of a leader or prospective leader.
#[derive(Clone, Debug, Default, Serialize)]
struct Leadership {
    epoch: Option<Epoch>,
    followers: BTreeMap<ServerId, Epoch>,
    histories: BTreeMap<ServerId, (Epoch, Vec<ZabTxn>)>,
    /// The initial history is chosen.
    fixed: bool,
    /// The followers that get proposals.
    members: BTreeSet<ServerId>,
    /// The last transaction that each server has acknowledged.
    acked: BTreeMap<ServerId, Zxid>,
    established: bool,
    counter: u32,
}

#[derive(Clone, Debug, Serialize)]
enum State {
    Looking,
    Leading(Leadership),
    Following { leader: ServerId, phase: PhaseName },
}

/// One server.
#[derive(Clone, Debug, Serialize)]
pub(super) struct PaperZab {
    id: ServerId,
    all: Vec<ServerId>,
    disk: Disk,
    state: State,
    /// The number of ticks since each other server was heard from.
    ticks_silent: BTreeMap<ServerId, u32>,
    /// The established leader that each other server reports.
    reported_leaders: BTreeMap<ServerId, ServerId>,
    /// Followers that connected before this server knew that it leads.
    early_followers: BTreeMap<ServerId, Epoch>,
    /// The number of delivered transactions.
    delivered: usize,
    /// Requests of this server's clients that are not sent yet, and those without a response.
    pending: Vec<(RequestId, Write)>,
    own_requests: BTreeSet<RequestId>,
}

impl PaperZab {
    pub fn new(id: ServerId, all: &[ServerId]) -> PaperZab {
        PaperZab {
            id,
            all: all.to_vec(),
            disk: Disk::default(),
            state: State::Looking,
            ticks_silent: BTreeMap::new(),
            reported_leaders: BTreeMap::new(),
            early_followers: BTreeMap::new(),
            delivered: 0,
            pending: Vec::new(),
            own_requests: BTreeSet::new(),
        }
    }

    fn quorum(&self) -> usize {
        self.all.len() / 2 + 1
    }

    fn look_for_leader(&mut self, out: &mut Output<'_>) {
        self.state = State::Looking;
        out.timer(Timer::Phase, LISTEN);
    }

    fn give_up(&mut self, out: &mut Output<'_>) {
        out.step(StepKind::GivesUp, StepId::Nothing, StepValue::Nothing, &[]);
        for request_id in core::mem::take(&mut self.own_requests) {
            out.answer(request_id, ClientResponse::LeaderLost);
        }
        self.look_for_leader(out);
    }

    fn send_heartbeats(&mut self, out: &mut Output<'_>) {
        let leader = match &self.state {
            State::Leading(leadership) if leadership.established => Some(self.id),
            State::Following { leader, phase: PhaseName::Broadcast } => Some(*leader),
            _ => None,
        };
        for to in self.all.iter().filter(|s| **s != self.id) {
            out.send(*to, ModelMessage::Zab(Msg::Alive(leader)));
        }
        out.timer(Timer::Tick, TICK);
    }

    /// The reachable servers, this one included.
    fn heard(&self) -> Vec<ServerId> {
        let near = |s: &ServerId| *s == self.id || self.ticks_silent.get(s).is_some_and(|t| *t < SILENCE);
        self.all.iter().copied().filter(near).collect()
    }

    /// The oracle: names an established leader if a server reports one, or else the reachable server with the smallest
    /// id.
    fn choose_leader(&mut self, out: &mut Output<'_>) {
        let heard = self.heard();
        if heard.len() < self.quorum() {
            return self.look_for_leader(out);
        }
        let established = self.reported_leaders.values().copied().find(|leader| heard.contains(leader));
        let Some(leader) = established.or(heard.first().copied()) else { return };
        out.timer(Timer::Phase, PHASE);
        if leader != self.id {
            out.step(StepKind::FollowsProspect, StepId::Nothing, StepValue::Nothing, &[leader]);
            self.state = State::Following { leader, phase: PhaseName::Discovery };
            return out.send(leader, ModelMessage::Zab(Msg::CEpoch(self.disk.promised)));
        }
        out.step(StepKind::Prospect, last_zxid(&self.disk.history), StepValue::Nothing, &heard);
        let followers = BTreeMap::from([(self.id, self.disk.promised)]);
        self.state = State::Leading(Leadership { followers, ..Leadership::default() });
        for (from, promised) in core::mem::take(&mut self.early_followers) {
            self.on_follower(from, promised, out);
        }
    }

    /// CEPOCH: when a quorum has connected, the new epoch is one more than the highest that any of them has promised.
    fn on_follower(&mut self, from: ServerId, promised: Epoch, out: &mut Output<'_>) {
        let quorum = self.quorum();
        let State::Leading(leadership) = &mut self.state else { return };
        leadership.followers.insert(from, promised);
        leadership.members.remove(&from);
        if let Some(epoch) = leadership.epoch {
            return out.send(from, ModelMessage::Zab(Msg::NewEpoch(epoch)));
        }
        if leadership.followers.len() < quorum {
            return;
        }
        let epoch = leadership.followers.values().copied().max().unwrap_or_default().next();
        leadership.epoch = Some(epoch);
        self.disk.promised = epoch;
        out.written = true;
        leadership.histories.insert(self.id, (self.disk.current, self.disk.history.clone()));
        let by: Vec<ServerId> = leadership.followers.keys().copied().collect();
        out.step(StepKind::NewEpoch, epoch, StepValue::Nothing, &by);
        for to in by.into_iter().filter(|s| *s != self.id) {
            out.send(to, ModelMessage::Zab(Msg::NewEpoch(epoch)));
        }
    }

    /// ACK-E: the best history of a quorum becomes the initial one. It is the one with the latest epoch, and among
    /// those the longest.
    fn on_history(
        &mut self,
        from: ServerId,
        epoch: Epoch,
        new: bool,
        current: Epoch,
        h: Vec<ZabTxn>,
        out: &mut Output<'_>,
    ) {
        let quorum = self.quorum();
        let State::Leading(leadership) = &mut self.state else { return };
        if leadership.epoch != Some(epoch) {
            return;
        }
        if leadership.fixed {
            leadership.members.insert(from);
            return out.send(from, ModelMessage::Zab(Msg::NewLeader(epoch, self.disk.history.clone())));
        }
        // An earlier promise may have been made to another leader of this epoch, so it doesn't count.
        if !new {
            return;
        }
        leadership.histories.insert(from, (current, h));
        if leadership.histories.len() < quorum {
            return;
        }
        let best =
            leadership.histories.iter().max_by_key(|(id, (current, h))| (*current, last_zxid(h), **id == self.id));
        let Some((best, history)) = best.map(|(id, (_, h))| (*id, h.clone())) else { return };
        let turn = if best == self.id { StepKind::KeepsHistory } else { StepKind::TakesHistory };
        out.step(turn, epoch, StepValue::Last(last_zxid(&history)), &[best]);
        leadership.fixed = true;
        leadership.acked.insert(self.id, last_zxid(&history));
        leadership.members = leadership.histories.keys().copied().filter(|s| *s != self.id).collect();
        leadership.histories.clear();
        self.disk.history = history;
        self.disk.current = epoch;
        out.written = true;
        for to in &leadership.members {
            out.send(*to, ModelMessage::Zab(Msg::NewLeader(epoch, self.disk.history.clone())));
        }
        out.timer(Timer::Phase, PHASE);
    }

    /// ACK-LD: when a quorum has acknowledged, the leader is established and the initial history is committed.
    fn leader_acked(&mut self, from: ServerId, epoch: Epoch, upto: Zxid, out: &mut Output<'_>) {
        let quorum = self.quorum();
        let State::Leading(leadership) = &mut self.state else { return };
        if leadership.epoch != Some(epoch) || !leadership.fixed {
            return;
        }
        leadership.acked.insert(from, upto);
        if leadership.established {
            let committed = self.disk.history.get(..self.delivered).map_or(Zxid::ZERO, last_zxid);
            out.send(from, ModelMessage::Zab(Msg::CommitLeader(epoch, committed)));
            return self.commit(out);
        }
        if leadership.acked.len() < quorum {
            return;
        }
        leadership.established = true;
        let by: Vec<ServerId> = leadership.acked.keys().copied().collect();
        let upto = last_zxid(&self.disk.history);
        out.step(StepKind::Established, epoch, StepValue::Last(upto), &by);
        for to in by.into_iter().filter(|s| *s != self.id) {
            out.send(to, ModelMessage::Zab(Msg::CommitLeader(epoch, upto)));
        }
        self.deliver(upto, out);
        self.submit(out);
    }

    /// Forwards the requests of this server's clients, once there is a leader.
    fn submit(&mut self, out: &mut Output<'_>) {
        let leader = match &self.state {
            State::Leading(leadership) if leadership.established => self.id,
            State::Following { leader, phase: PhaseName::Broadcast } => *leader,
            _ => return,
        };
        for (request_id, write) in core::mem::take(&mut self.pending) {
            self.own_requests.insert(request_id);
            out.send(leader, ModelMessage::Zab(Msg::Forward(request_id, write)));
        }
    }

    fn propose(&mut self, origin: ServerId, request_id: RequestId, write: Write, out: &mut Output<'_>) {
        let State::Leading(leadership) = &mut self.state else { return };
        if !leadership.established {
            return;
        }

        let Some(epoch) = leadership.epoch else { return };
        leadership.counter += 1;
        let txn = ZabTxn { zxid: Zxid::new(epoch, leadership.counter), write, origin, request_id };
        out.step(StepKind::ProposesTxn, txn.zxid, txn.write.step_value(), &[]);
        for to in &leadership.members {
            out.send(*to, ModelMessage::Zab(Msg::Propose(txn.clone())));
        }
        leadership.acked.insert(self.id, txn.zxid);
        self.disk.history.push(txn);
        out.written = true;
    }

    fn acked(&mut self, from: ServerId, zxid: Zxid, out: &mut Output<'_>) {
        if let State::Leading(leadership) = &mut self.state {
            let upto = leadership.acked.entry(from).or_insert(zxid);
            *upto = (*upto).max(zxid);
            self.commit(out);
        }
    }

    /// Commits, in order, the transactions that a quorum has acknowledged.
    fn commit(&mut self, out: &mut Output<'_>) {
        let quorum = self.quorum();
        let State::Leading(leadership) = &self.state else { return };
        let has = |z: Zxid| leadership.acked.values().filter(|upto| **upto >= z).count() >= quorum;
        let open = self.disk.history.get(self.delivered..).unwrap_or_default();
        let ready: Vec<Zxid> = open.iter().map(|t| t.zxid).take_while(|z| has(*z)).collect();
        let members: Vec<ServerId> = leadership.members.iter().copied().collect();
        for zxid in ready {
            for to in &members {
                out.send(*to, ModelMessage::Zab(Msg::Commit(zxid)));
            }
            self.deliver(zxid, out);
        }
    }

    fn deliver(&mut self, upto: Zxid, out: &mut Output<'_>) {
        while let Some(txn) = self.disk.history.get(self.delivered).filter(|t| t.zxid <= upto) {
            self.delivered += 1;
            out.step(StepKind::Delivers, txn.zxid, txn.write.step_value(), &[]);
            if txn.origin == self.id && self.own_requests.remove(&txn.request_id) {
                out.answer(txn.request_id, ClientResponse::Committed(txn.zxid));
            }
        }
    }

    fn committed(&self) -> &[ZabTxn] {
        self.disk.history.get(..self.delivered).unwrap_or_default()
    }
}

impl Machine for PaperZab {
    fn start(&mut self, out: &mut Output<'_>) {
        self.look_for_leader(out);
        self.send_heartbeats(out);
    }

    fn on_message(&mut self, from: ServerId, message: ModelMessage, out: &mut Output<'_>) {
        let ModelMessage::Zab(msg) = message else { return };
        self.ticks_silent.insert(from, 0);
        let follows = matches!(&self.state, State::Following { leader, .. } if *leader == from);
        let synchronised = follows && !matches!(&self.state, State::Following { phase: PhaseName::Discovery, .. });
        match msg {
            Msg::Alive(Some(leader)) => {
                self.reported_leaders.insert(from, leader);
            }
            Msg::Alive(None) => {
                self.reported_leaders.remove(&from);
                // It has restarted, and no longer leads.
                if matches!(&self.state, State::Following { leader, phase: PhaseName::Broadcast } if *leader == from) {
                    self.give_up(out);
                }
            }
            Msg::CEpoch(promised) => match &self.state {
                State::Leading(_) => self.on_follower(from, promised, out),
                State::Looking => {
                    self.early_followers.insert(from, promised);
                }
                State::Following { .. } => {}
            },
            Msg::NewEpoch(epoch) if follows && epoch >= self.disk.promised => {
                let new = epoch > self.disk.promised;
                self.disk.promised = epoch;
                out.written |= new;
                out.step(StepKind::AcksEpoch, epoch, StepValue::Last(last_zxid(&self.disk.history)), &[from]);
                let history = self.disk.history.clone();
                out.send(from, ModelMessage::Zab(Msg::AckEpoch(epoch, new, self.disk.current, history)));
            }
            Msg::AckEpoch(epoch, new, current, history) => self.on_history(from, epoch, new, current, history, out),
            Msg::NewLeader(epoch, history) if follows && epoch == self.disk.promised => {
                if self.disk.history != history {
                    out.step(StepKind::AcceptsHistory, epoch, StepValue::Last(last_zxid(&history)), &[from]);
                }
                self.disk.current = epoch;
                self.disk.history = history;
                out.written = true;
                self.state = State::Following { leader: from, phase: PhaseName::Synchronization };
                out.send(from, ModelMessage::Zab(Msg::AckLeader(epoch, last_zxid(&self.disk.history))));
            }
            Msg::AckLeader(epoch, upto) => self.leader_acked(from, epoch, upto, out),
            Msg::CommitLeader(epoch, upto) if synchronised && epoch == self.disk.current => {
                self.state = State::Following { leader: from, phase: PhaseName::Broadcast };
                self.deliver(upto, out);
                self.submit(out);
            }
            Msg::Propose(txn) if synchronised && txn.zxid.epoch() == self.disk.current => {
                let (zxid, end) = (txn.zxid, last_zxid(&self.disk.history));
                if zxid.follows(end) {
                    self.disk.history.push(txn);
                    out.written = true;
                    out.send(from, ModelMessage::Zab(Msg::Ack(zxid)));
                } else if zxid > end {
                    // A proposal was lost on a cut link: join again.
                    self.give_up(out);
                }
            }
            Msg::Ack(zxid) => self.acked(from, zxid, out),
            Msg::Commit(zxid) if synchronised && zxid.epoch() == self.disk.current => self.deliver(zxid, out),
            Msg::Forward(request_id, write) => self.propose(from, request_id, write, out),
            // From a server that this one doesn't follow, or no longer.
            Msg::NewEpoch(_) | Msg::NewLeader(..) | Msg::CommitLeader(..) | Msg::Propose(_) | Msg::Commit(_) => {}
        }
    }

    fn on_timer(&mut self, timer: Timer, out: &mut Output<'_>) {
        match timer {
            Timer::Tick => {
                for ticks in self.ticks_silent.values_mut() {
                    *ticks += 1;
                }
                let heard = self.heard();
                self.reported_leaders.retain(|who, _| heard.contains(who));
                let lost = match &self.state {
                    State::Looking => false,
                    State::Following { leader, .. } => !heard.contains(leader),
                    State::Leading(r) if r.established => {
                        heard.iter().filter(|s| r.members.contains(s) || **s == self.id).count() < self.quorum()
                    }
                    State::Leading(_) => heard.len() < self.quorum(),
                };
                if lost {
                    self.give_up(out);
                }
                self.send_heartbeats(out);
            }
            Timer::Phase => match &self.state {
                State::Looking => self.choose_leader(out),
                State::Leading(r) if r.established => {}
                State::Following { phase: PhaseName::Broadcast, .. } => {}
                _ => self.give_up(out),
            },
            _ => {}
        }
    }

    fn on_request(&mut self, request_id: RequestId, write: Write, out: &mut Output<'_>) {
        self.pending.push((request_id, write));
        self.submit(out);
    }

    fn crash(&mut self) {
        let disk = core::mem::take(&mut self.disk);
        *self = PaperZab { disk, ..PaperZab::new(self.id, &self.all) };
    }

    fn view(&self) -> MachineView {
        let (state, role, phase, leader, serving) = match &self.state {
            State::Looking => (DisplayState::Looking, Role::Looking, PhaseName::Election, None, false),
            State::Leading(r) if r.established => {
                (DisplayState::Leading, Role::Leader, PhaseName::Broadcast, Some(self.id), true)
            }
            State::Leading(r) => {
                let phase = if r.fixed { PhaseName::Synchronization } else { PhaseName::Discovery };
                (DisplayState::Leading, Role::Prospective, phase, Some(self.id), false)
            }
            State::Following { leader, phase } => {
                (DisplayState::Following, Role::Follower, *phase, Some(*leader), *phase == PhaseName::Broadcast)
            }
        };
        let stage = match phase {
            PhaseName::Election => Stage::Electing,
            PhaseName::Discovery => Stage::Discovery,
            PhaseName::Synchronization => Stage::Synchronising,
            PhaseName::Broadcast => Stage::Broadcast,
        };
        let epoch = match &self.state {
            State::Leading(r) => r.epoch.unwrap_or(self.disk.current),
            _ => self.disk.current,
        };
        let log: Vec<LogCell> = self
            .disk
            .history
            .iter()
            .enumerate()
            .map(|(i, t)| LogCell {
                zxid: t.zxid,
                transaction: Arc::new(t.write.transaction()),
                synced: true,
                acked: true,
                committed: i < self.delivered,
            })
            .collect();
        let mut outstanding = Vec::new();
        if let State::Leading(r) = &self.state
            && r.established
        {
            for t in self.disk.history.get(self.delivered..).unwrap_or_default() {
                let by = r.acked.iter().filter(|(_, upto)| **upto >= t.zxid).map(|(s, _)| *s).collect();
                outstanding.push((t.zxid, by));
            }
        }
        let mut rows: BTreeMap<String, (String, Zxid)> = BTreeMap::new();
        for t in self.committed() {
            rows.insert(t.write.path.clone(), (t.write.data.clone(), t.zxid));
        }
        let facts = [(Fact::PromisedEpoch, self.disk.promised), (Fact::CurrentEpoch, self.disk.current)];
        MachineView {
            state,
            role,
            stage,
            about: String::new(),
            facts: facts.into_iter().map(|(fact, e)| (fact, e.to_string())).collect(),
            badge: None,
            beside: None,
            figures: ProtocolFigures::default(),
            crown: state == DisplayState::Leading,
            phase: Some(phase),
            epoch,
            promised: self.disk.promised,
            leader,
            serving,
            log,
            void: Vec::new(),
            outstanding,
            quorum: self.quorum(),
            rows: rows.into_iter().map(|(path, (data, z))| (path, data, z)).collect(),
            clock: None,
        }
    }

    fn checked_state(&self) -> CheckedState {
        CheckedState::Zab {
            promised: self.disk.promised,
            delivered: self.committed().iter().map(|t| (t.zxid, t.write.clone())).collect(),
        }
    }
}
