//! Zab as in its paper: Junqueira, Reed and Serafini, "Zab: High-performance broadcast for primary-backup systems",
//! DSN 2011. The messages have the paper's names, and each function names the step that it implements. Step f.1.2 is
//! the follower's second step in phase 1, and l.1.2 is the leader's.
//!
//! An oracle names a prospective leader, whatever its history. Then three phases follow:
//!
//! ```text
//!                      follower                    leader
//! 1. Discovery         f.1.1  ---- CEPOCH ------>  l.1.1   A quorum promises a new epoch,
//!                      f.1.2  <--- NEWEPOCH -----          and the leader takes the best
//!                             ---- ACK-E ------->  l.1.2   history of that quorum.
//!
//! 2. Synchronisation   f.2.1  <--- NEWLEADER ----  l.2.1   A quorum accepts that history.
//!                             ---- ACK-LD ------>  l.2.2   Then it is committed.
//!                      f.2.2  <--- COMMIT-LD ----
//!
//! 3. Broadcast         f.3.2  <--- PROPOSE ------  l.3.1   The leader extends the history.
//!                             ---- ACK --------->  l.3.2
//!                      f.3.3  <--- COMMIT -------
//! ```
//!
//! A follower that comes late goes through the same messages (l.3.3 and l.3.4). The leader counts towards each quorum,
//! and does the follower's steps for itself without messages. If a step sets `out.written`, its messages are only sent
//! once the disk is written.
//!
//! ZooKeeper elects a server that already has the best history, so its discovery phase only agrees on the epoch.

mod view;

use crate::compare::machine::{CheckedState, Machine, MachineView, Output, Timer};
use crate::compare::messages::{ModelMessage, RequestId, Write, ZabMsg as Msg, ZabTxn, last_zxid};
use crate::sim::trace::step::{StepId, StepValue};
use crate::sim::view::protocol::StepKind;
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::collections::{BTreeMap, BTreeSet};
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_protocol::protocol_event::PhaseName;
use zebu_stream::message::ClientResponse;

/// The time between two heartbeats.
const TICK_MS: u64 = 250;
/// A server that was silent for this long counts as unreachable.
const SILENCE_TICKS: u32 = 4;
/// How long the oracle waits for heartbeats before it names a leader.
const LISTEN_MS: u64 = 700;
/// The timeout of discovery and synchronisation.
const PHASE_TIMEOUT_MS: u64 = 2000;

/// One server.
#[derive(Clone, Debug, Serialize)]
pub(super) struct PaperZab {
    id: ServerId,
    /// All servers, this one included.
    all: Vec<ServerId>,
    disk: PaperZabDisk,
    state: PaperZabState,
    /// The number of ticks since each other server was heard from.
    ticks_silent: BTreeMap<ServerId, u32>,
    /// The established leader that each other server reports.
    reported_leaders: BTreeMap<ServerId, ServerId>,
    /// The CEPOCH messages that arrived before this server knew that it leads.
    early_followers: BTreeMap<ServerId, Epoch>,
    /// The number of delivered transactions. They are the beginning of the history.
    delivered: usize,
    /// Requests of this server's clients that wait for an established leader.
    pending: Vec<(RequestId, Write)>,
    /// Requests of this server's clients that are forwarded, and have no response yet.
    own_requests: BTreeSet<RequestId>,
}

/// What survives a crash.
#[derive(Clone, Debug, Default, Serialize)]
struct PaperZabDisk {
    /// The epoch of the last acknowledged NEWEPOCH (the paper's `f.p`).
    promised: Epoch,
    /// The epoch of the last acknowledged NEWLEADER (`f.a`).
    current: Epoch,
    /// The accepted transactions (`h_f`).
    history: Vec<ZabTxn>,
}

#[derive(Clone, Debug, Serialize)]
enum PaperZabState {
    Looking,
    Leading(PaperZabLeadership),
    Following { leader: ServerId, phase: PhaseName },
}

/// The state of a leader or prospective leader, in the order in which the steps fill it.
#[derive(Clone, Debug, Default, Serialize)]
struct PaperZabLeadership {
    /// The new epoch (`e'`), once step l.1.1 has chosen it.
    epoch: Option<Epoch>,
    /// The last promise of each server, from its CEPOCH.
    followers: BTreeMap<ServerId, Epoch>,
    /// The current epoch and the history of each server, from its ACK-E.
    histories: BTreeMap<ServerId, (Epoch, Vec<ZabTxn>)>,
    /// Whether step l.1.2 has chosen the initial history.
    fixed: bool,
    /// The followers to which NEWLEADER was sent. They get the proposals.
    members: BTreeSet<ServerId>,
    /// The last transaction that each server has acknowledged, with ACK-LD or ACK.
    acked: BTreeMap<ServerId, Zxid>,
    /// Whether step l.2.2 has committed the initial history.
    established: bool,
    /// The counter of the last proposed zxid.
    counter: u32,
}

/// The content of an ACK-E.
struct Promise {
    epoch: Epoch,
    /// False if the follower had already promised this epoch.
    is_new: bool,
    /// The follower's `f.a`.
    current: Epoch,
    history: Vec<ZabTxn>,
}

impl Machine for PaperZab {
    fn start(&mut self, out: &mut Output<'_>) {
        self.look_for_leader(out);
        self.send_heartbeats(out);
    }

    fn on_message(&mut self, from: ServerId, message: ModelMessage, out: &mut Output<'_>) {
        let ModelMessage::Zab(msg) = message else { return };
        self.ticks_silent.insert(from, 0);

        match msg {
            Msg::Alive(leader) => self.on_heartbeat(from, leader, out),

            Msg::CEpoch(promised) => self.on_cepoch(from, promised, out),
            Msg::NewEpoch(epoch) => self.on_new_epoch(from, epoch, out),
            Msg::AckEpoch(epoch, is_new, current, history) => {
                self.on_ack_epoch(from, Promise { epoch, is_new, current, history }, out);
            }

            Msg::NewLeader(epoch, history) => self.on_new_leader(from, epoch, history, out),
            Msg::AckLeader(epoch, upto) => self.on_ack_leader(from, epoch, upto, out),
            Msg::CommitLeader(epoch, upto) => self.on_commit_leader(from, epoch, upto, out),

            Msg::Forward(request_id, write) => self.propose(from, request_id, write, out),
            Msg::Propose(txn) => self.on_proposal(from, txn, out),
            Msg::Ack(zxid) => self.on_ack(from, zxid, out),
            Msg::Commit(zxid) => self.on_commit(from, zxid, out),
        }
    }

    fn on_timer(&mut self, timer: Timer, out: &mut Output<'_>) {
        match timer {
            Timer::Tick => self.on_tick(out),
            Timer::Phase => self.on_phase_timeout(out),
            _ => {}
        }
    }

    fn on_request(&mut self, request_id: RequestId, write: Write, out: &mut Output<'_>) {
        self.pending.push((request_id, write));
        self.forward_requests(out);
    }

    fn crash(&mut self) {
        let disk = core::mem::take(&mut self.disk);
        *self = PaperZab { disk, ..PaperZab::new(self.id, &self.all) };
    }

    fn view(&self) -> MachineView {
        view::of(self)
    }

    fn checked_state(&self) -> CheckedState {
        CheckedState::Zab {
            promised: self.disk.promised,
            delivered: self.delivered_txns().iter().map(|txn| (txn.zxid, txn.write.clone())).collect(),
        }
    }
}

/// Phase 1: discovery.
impl PaperZab {
    /// Step f.1.1: the follower tells the prospective leader its last promise.
    fn follow(&mut self, leader: ServerId, out: &mut Output<'_>) {
        out.step(StepKind::FollowsProspect, StepId::Nothing, StepValue::Nothing, &[leader]);
        self.state = PaperZabState::Following { leader, phase: PhaseName::Discovery };
        send(out, leader, Msg::CEpoch(self.disk.promised));
    }

    /// The prospective leader begins to collect CEPOCH messages. Its own last promise counts as the first one.
    fn lead(&mut self, reachable: &[ServerId], out: &mut Output<'_>) {
        out.step(StepKind::Prospect, last_zxid(&self.disk.history), StepValue::Nothing, reachable);
        let followers = BTreeMap::from([(self.id, self.disk.promised)]);
        self.state = PaperZabState::Leading(PaperZabLeadership { followers, ..PaperZabLeadership::default() });

        for (from, promised) in core::mem::take(&mut self.early_followers) {
            self.on_cepoch(from, promised, out);
        }
    }

    /// Step l.1.1: with CEPOCH from a quorum, the leader proposes an epoch that is later than all their promises.
    fn on_cepoch(&mut self, from: ServerId, promised: Epoch, out: &mut Output<'_>) {
        let quorum = self.quorum();
        let leadership = match &mut self.state {
            PaperZabState::Leading(leadership) => leadership,
            // The follower's oracle may name this server before its own oracle does. The follower doesn't repeat its
            // CEPOCH until it times out, so the message is kept.
            PaperZabState::Looking => {
                self.early_followers.insert(from, promised);
                return;
            }
            PaperZabState::Following { .. } => return,
        };
        leadership.followers.insert(from, promised);
        // A follower that starts again gets no proposals until it has been sent NEWLEADER again.
        leadership.members.remove(&from);

        // Step l.3.3, first half: a late follower gets the epoch that is already chosen.
        if let Some(epoch) = leadership.epoch {
            send(out, from, Msg::NewEpoch(epoch));
            return;
        }
        if leadership.followers.len() < quorum {
            return;
        }

        let latest_promise = leadership.followers.values().copied().max().unwrap_or_default();
        let epoch = latest_promise.next();
        leadership.epoch = Some(epoch);

        // The leader's own step f.1.2.
        self.disk.promised = epoch;
        out.written = true;
        leadership.histories.insert(self.id, (self.disk.current, self.disk.history.clone()));

        let followers: Vec<ServerId> = leadership.followers.keys().copied().collect();
        out.step(StepKind::NewEpoch, epoch, StepValue::Nothing, &followers);
        send_to_others(out, &followers, &Msg::NewEpoch(epoch));
    }

    /// Step f.1.2: the follower promises to join no earlier epoch, and sends its history.
    fn on_new_epoch(&mut self, from: ServerId, epoch: Epoch, out: &mut Output<'_>) {
        if !self.follows(from) || epoch < self.disk.promised {
            return;
        }

        // The paper only acknowledges a later epoch. But suppose that a follower restarts while its leader stays. It
        // has already promised that leader's epoch, and must still be able to join.
        let is_new = epoch > self.disk.promised;
        if is_new {
            self.disk.promised = epoch;
            out.written = true;
        }

        out.step(StepKind::AcksEpoch, epoch, StepValue::Last(last_zxid(&self.disk.history)), &[from]);
        send(out, from, Msg::AckEpoch(epoch, is_new, self.disk.current, self.disk.history.clone()));
    }

    /// Step l.1.2: with ACK-E from a quorum, the leader chooses the initial history of its epoch.
    fn on_ack_epoch(&mut self, from: ServerId, promise: Promise, out: &mut Output<'_>) {
        let quorum = self.quorum();
        let PaperZabState::Leading(leadership) = &mut self.state else { return };
        let epoch = promise.epoch;
        if leadership.epoch != Some(epoch) {
            return;
        }

        // Step l.3.3, second half: a late follower gets the initial history and all proposals since. It gets further
        // proposals at once. If they waited for its ACK-LD (l.3.4), it would miss those that are made in between.
        if leadership.fixed {
            leadership.members.insert(from);
            send(out, from, Msg::NewLeader(epoch, self.disk.history.clone()));
            return;
        }

        // Suppose that two prospective leaders have chosen the same epoch. If a server's promise counted for both of
        // them, both could get a quorum. So only its first promise of an epoch counts.
        if !promise.is_new {
            return;
        }
        leadership.histories.insert(from, (promise.current, promise.history));
        if leadership.histories.len() < quorum {
            return;
        }

        // A committed transaction is on a quorum, and any two quorums share a server. So the best history has it.
        // The current epoch counts before the last zxid: a history of an earlier epoch may end with proposals that a
        // later leader has left out. Among equal histories, the leader keeps its own.
        let best = leadership
            .histories
            .iter()
            .max_by_key(|(server, (current, history))| (*current, last_zxid(history), **server == self.id));
        let Some((&owner, (_, history))) = best else { return };
        let history = history.clone();
        leadership.fixed = true;

        let kind = if owner == self.id { StepKind::KeepsHistory } else { StepKind::TakesHistory };
        out.step(kind, epoch, StepValue::Last(last_zxid(&history)), &[owner]);
        self.propose_initial_history(epoch, history, out);
    }
}

/// Phase 2: synchronisation.
impl PaperZab {
    /// Step l.2.1: the leader proposes the initial history to the followers that have promised its epoch.
    fn propose_initial_history(&mut self, epoch: Epoch, history: Vec<ZabTxn>, out: &mut Output<'_>) {
        let PaperZabState::Leading(leadership) = &mut self.state else { return };
        leadership.members = leadership.histories.keys().copied().filter(|server| *server != self.id).collect();
        leadership.histories.clear();

        // The leader's own step f.2.1.
        self.disk.current = epoch;
        self.disk.history = history;
        out.written = true;
        leadership.acked.insert(self.id, last_zxid(&self.disk.history));

        for follower in &leadership.members {
            send(out, *follower, Msg::NewLeader(epoch, self.disk.history.clone()));
        }
        out.timer(Timer::Phase, PHASE_TIMEOUT_MS);
    }

    /// Step f.2.1: the follower replaces its history by the leader's.
    fn on_new_leader(&mut self, from: ServerId, epoch: Epoch, history: Vec<ZabTxn>, out: &mut Output<'_>) {
        // Suppose that this server has promised a later epoch in the meantime. The leader of that epoch relies on the
        // history that it got in the ACK-E, so no earlier leader may change it.
        if !self.follows(from) || epoch != self.disk.promised {
            return;
        }
        if self.disk.history != history {
            out.step(StepKind::AcceptsHistory, epoch, StepValue::Last(last_zxid(&history)), &[from]);
        }

        // Both are written atomically. If a crash left the new epoch with the old history, step l.1.2 could prefer
        // that history, although it lacks committed transactions.
        self.disk.current = epoch;
        self.disk.history = history;
        out.written = true;

        self.state = PaperZabState::Following { leader: from, phase: PhaseName::Synchronization };
        send(out, from, Msg::AckLeader(epoch, last_zxid(&self.disk.history)));
    }

    /// Step l.2.2: with ACK-LD from a quorum, the leader is established, and commits the initial history.
    fn on_ack_leader(&mut self, from: ServerId, epoch: Epoch, upto: Zxid, out: &mut Output<'_>) {
        let quorum = self.quorum();
        let PaperZabState::Leading(leadership) = &mut self.state else { return };
        if leadership.epoch != Some(epoch) || !leadership.fixed {
            return;
        }
        leadership.acked.insert(from, upto);

        // Step l.3.4: a late follower learns how much of its new history is committed. That history may end with
        // proposals that still need a quorum, and the ACK-LD counts for them too.
        if leadership.established {
            send(out, from, Msg::CommitLeader(epoch, last_zxid(self.delivered_txns())));
            self.commit_acknowledged(out);
            return;
        }
        if leadership.acked.len() < quorum {
            return;
        }

        leadership.established = true;
        let followers: Vec<ServerId> = leadership.acked.keys().copied().collect();
        let committed = last_zxid(&self.disk.history);
        out.step(StepKind::Established, epoch, StepValue::Last(committed), &followers);
        send_to_others(out, &followers, &Msg::CommitLeader(epoch, committed));

        // The leader's own step f.2.2, and then step f.3.1: it is ready for requests.
        self.deliver(committed, out);
        self.forward_requests(out);
    }

    /// Step f.2.2: the follower delivers the initial history.
    fn on_commit_leader(&mut self, from: ServerId, epoch: Epoch, upto: Zxid, out: &mut Output<'_>) {
        if !self.has_history_of(from, epoch) {
            return;
        }
        self.state = PaperZabState::Following { leader: from, phase: PhaseName::Broadcast };
        self.deliver(upto, out);
        self.forward_requests(out);
    }
}

/// Phase 3: broadcast.
impl PaperZab {
    /// Sends the requests of this server's clients to the established leader, which may be this server.
    fn forward_requests(&mut self, out: &mut Output<'_>) {
        let Some(leader) = self.established_leader() else { return };
        for (request_id, write) in core::mem::take(&mut self.pending) {
            self.own_requests.insert(request_id);
            send(out, leader, Msg::Forward(request_id, write));
        }
    }

    /// Step l.3.1: the leader gives a write the next zxid, and proposes it. It doesn't wait for earlier proposals.
    fn propose(&mut self, origin: ServerId, request_id: RequestId, write: Write, out: &mut Output<'_>) {
        let PaperZabState::Leading(leadership) = &mut self.state else { return };
        if !leadership.established {
            return;
        }
        let Some(epoch) = leadership.epoch else { return };

        leadership.counter += 1;
        let txn = ZabTxn { zxid: Zxid::new(epoch, leadership.counter), write, origin, request_id };
        out.step(StepKind::ProposesTxn, txn.zxid, txn.write.step_value(), &[]);
        for follower in &leadership.members {
            send(out, *follower, Msg::Propose(txn.clone()));
        }

        // The leader's own step f.3.2.
        leadership.acked.insert(self.id, txn.zxid);
        self.disk.history.push(txn);
        out.written = true;
    }

    /// Step f.3.2: the follower appends a proposal to its history, and acknowledges it.
    fn on_proposal(&mut self, from: ServerId, txn: ZabTxn, out: &mut Output<'_>) {
        let zxid = txn.zxid;
        if !self.has_history_of(from, zxid.epoch()) {
            return;
        }

        let last = last_zxid(&self.disk.history);
        if zxid.follows(last) {
            self.disk.history.push(txn);
            out.written = true;
            send(out, from, Msg::Ack(zxid));
        } else if zxid > last {
            // An earlier proposal was lost on a cut link. A history must have no gap, so the follower joins again.
            self.give_up(out);
        }
    }

    /// The leader counts an ACK. Histories have no gaps, so it also stands for all earlier proposals.
    fn on_ack(&mut self, from: ServerId, zxid: Zxid, out: &mut Output<'_>) {
        let PaperZabState::Leading(leadership) = &mut self.state else { return };

        // Suppose that this server has led an earlier epoch, and an ACK for that one arrives late. It must not count like an
        // ACK-LD: its sender doesn't have the new history.
        if leadership.epoch != Some(zxid.epoch()) {
            return;
        }

        let upto = leadership.acked.entry(from).or_insert(zxid);
        *upto = zxid.max(*upto);
        self.commit_acknowledged(out);
    }

    /// Step l.3.2: the leader commits, in order, the proposals that a quorum has acknowledged.
    fn commit_acknowledged(&mut self, out: &mut Output<'_>) {
        let PaperZabState::Leading(leadership) = &self.state else { return };
        let acknowledged: Vec<Zxid> = self
            .undelivered_txns()
            .iter()
            .map(|txn| txn.zxid)
            .take_while(|zxid| leadership.servers_with(*zxid).count() >= self.quorum())
            .collect();
        let followers: Vec<ServerId> = leadership.members.iter().copied().collect();

        for zxid in acknowledged {
            send_to_others(out, &followers, &Msg::Commit(zxid));
            // The leader's own step f.3.3.
            self.deliver(zxid, out);
        }
    }

    /// Step f.3.3: the follower delivers a committed transaction, after all earlier ones.
    fn on_commit(&mut self, from: ServerId, zxid: Zxid, out: &mut Output<'_>) {
        if self.has_history_of(from, zxid.epoch()) {
            self.deliver(zxid, out);
        }
    }

    /// Delivers the history up to `upto` (the paper's `abdeliver`), and responds to this server's clients.
    fn deliver(&mut self, upto: Zxid, out: &mut Output<'_>) {
        while let Some(txn) = self.disk.history.get(self.delivered)
            && txn.zxid <= upto
        {
            self.delivered += 1;
            out.step(StepKind::Delivers, txn.zxid, txn.write.step_value(), &[]);

            if txn.origin == self.id {
                let client_waits = self.own_requests.remove(&txn.request_id);
                if client_waits {
                    out.answer(txn.request_id, ClientResponse::Committed(txn.zxid));
                }
            }
        }
    }
}

/// The leader oracle, and the detection of failures. They only serve progress: the three phases stay safe if the
/// oracle names two leaders at once.
impl PaperZab {
    fn look_for_leader(&mut self, out: &mut Output<'_>) {
        self.state = PaperZabState::Looking;
        out.timer(Timer::Phase, LISTEN_MS);
    }

    fn on_phase_timeout(&mut self, out: &mut Output<'_>) {
        if matches!(self.state, PaperZabState::Looking) {
            self.choose_leader(out);
        } else if self.established_leader().is_none() {
            // Discovery or synchronisation has taken too long.
            self.give_up(out);
        }
    }

    /// The oracle: names the reachable server with the smallest id, unless there is an established leader.
    fn choose_leader(&mut self, out: &mut Output<'_>) {
        let reachable = self.reachable();
        if reachable.len() < self.quorum() {
            self.look_for_leader(out);
            return;
        }

        // Suppose that the server with the smallest id comes back while another one leads. Nobody would follow it, so
        // it must join that leader.
        let established = self.reported_leaders.values().find(|leader| reachable.contains(leader));
        let Some(&leader) = established.or(reachable.first()) else { return };

        out.timer(Timer::Phase, PHASE_TIMEOUT_MS);
        if leader == self.id {
            self.lead(&reachable, out);
        } else {
            self.follow(leader, out);
        }
    }

    fn on_tick(&mut self, out: &mut Output<'_>) {
        for ticks in self.ticks_silent.values_mut() {
            *ticks += 1;
        }
        let reachable = self.reachable();
        self.reported_leaders.retain(|reporter, _| reachable.contains(reporter));

        if self.has_lost_contact(&reachable) {
            self.give_up(out);
        }
        self.send_heartbeats(out);
    }

    /// Whether a follower has lost its leader, or a leader its quorum.
    fn has_lost_contact(&self, reachable: &[ServerId]) -> bool {
        match &self.state {
            PaperZabState::Looking => false,
            PaperZabState::Following { leader, .. } => !reachable.contains(leader),
            PaperZabState::Leading(leadership) if leadership.established => {
                let supporters = reachable.iter().filter(|id| **id == self.id || leadership.members.contains(id));
                supporters.count() < self.quorum()
            }
            PaperZabState::Leading(_) => reachable.len() < self.quorum(),
        }
    }

    fn send_heartbeats(&self, out: &mut Output<'_>) {
        send_to_others(out, &self.all, &Msg::Alive(self.established_leader()));
        out.timer(Timer::Tick, TICK_MS);
    }

    fn on_heartbeat(&mut self, from: ServerId, reported_leader: Option<ServerId>, out: &mut Output<'_>) {
        if let Some(leader) = reported_leader {
            self.reported_leaders.insert(from, leader);
            return;
        }
        self.reported_leaders.remove(&from);

        // Suppose that the leader restarts so quickly that it never counts as unreachable. Then its followers only
        // learn from this heartbeat that it doesn't lead.
        if self.follows(from) && self.established_leader().is_some() {
            self.give_up(out);
        }
    }

    /// Stops leading or following. The next leader may still commit the forwarded requests.
    fn give_up(&mut self, out: &mut Output<'_>) {
        out.step(StepKind::GivesUp, StepId::Nothing, StepValue::Nothing, &[]);
        for request_id in core::mem::take(&mut self.own_requests) {
            out.answer(request_id, ClientResponse::LeaderLost);
        }
        self.look_for_leader(out);
    }

    /// The servers that were heard from recently, and this one.
    fn reachable(&self) -> Vec<ServerId> {
        self.all.iter().copied().filter(|server| *server == self.id || self.hears(*server)).collect()
    }

    fn hears(&self, server: ServerId) -> bool {
        self.ticks_silent.get(&server).is_some_and(|ticks| *ticks < SILENCE_TICKS)
    }
}

impl PaperZab {
    pub fn new(id: ServerId, all: &[ServerId]) -> PaperZab {
        PaperZab {
            id,
            all: all.to_vec(),
            disk: PaperZabDisk::default(),
            state: PaperZabState::Looking,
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

    fn follows(&self, server: ServerId) -> bool {
        matches!(self.state, PaperZabState::Following { leader, .. } if leader == server)
    }

    /// Whether this server follows `server`, and has accepted its NEWLEADER for this epoch.
    fn has_history_of(&self, server: ServerId, epoch: Epoch) -> bool {
        let PaperZabState::Following { leader, phase } = self.state else { return false };
        leader == server && phase != PhaseName::Discovery && epoch == self.disk.current
    }

    /// The leader, if this server is in the broadcast phase.
    fn established_leader(&self) -> Option<ServerId> {
        match &self.state {
            PaperZabState::Leading(leadership) if leadership.established => Some(self.id),
            PaperZabState::Following { leader, phase: PhaseName::Broadcast } => Some(*leader),
            _ => None,
        }
    }

    fn delivered_txns(&self) -> &[ZabTxn] {
        self.disk.history.get(..self.delivered).unwrap_or_default()
    }

    fn undelivered_txns(&self) -> &[ZabTxn] {
        self.disk.history.get(self.delivered..).unwrap_or_default()
    }
}

impl PaperZabLeadership {
    /// The servers that have acknowledged this transaction.
    fn servers_with(&self, zxid: Zxid) -> impl Iterator<Item = ServerId> {
        self.acked.iter().filter(move |(_, upto)| **upto >= zxid).map(|(server, _)| *server)
    }
}

fn send(out: &mut Output<'_>, to: ServerId, msg: Msg) {
    out.send(to, ModelMessage::Zab(msg));
}

fn send_to_others(out: &mut Output<'_>, servers: &[ServerId], msg: &Msg) {
    for &server in servers {
        if server != out.me {
            send(out, server, msg.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use zebu_protocol::rng::Rng;

    #[test]
    fn a_late_ack_of_an_earlier_epoch_does_not_help_to_establish_a_leader() {
        let all: Vec<ServerId> = (1..=5).map(ServerId).collect();
        let mut rng = Rng::new(1);
        let out = &mut Output::new(all[0], &mut rng);
        let mut leader = PaperZab::new(all[0], &all);
        leader.disk.promised = Epoch(1);

        leader.lead(&all, out);
        for &follower in &all[1..3] {
            leader.on_cepoch(follower, Epoch(1), out);
        }
        for &follower in &all[1..3] {
            let promise = Promise { epoch: Epoch(2), is_new: true, current: Epoch(1), history: Vec::new() };
            leader.on_ack_epoch(follower, promise, out);
        }

        leader.on_ack(all[4], Zxid::new(Epoch(1), 1), out);
        leader.on_ack_leader(all[1], Epoch(2), Zxid::ZERO, out);
        assert_eq!(leader.established_leader(), None);

        leader.on_ack_leader(all[2], Epoch(2), Zxid::ZERO, out);
        assert_eq!(leader.established_leader(), Some(all[0]));
    }
}
