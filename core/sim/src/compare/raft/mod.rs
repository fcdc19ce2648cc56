//! Raft as in its paper: a server that hears no leader for its election timeout asks for votes in a new term. The leader
//! of a term sends its log to the others with AppendEntries.
//!
//! The paper's further parts (snapshots, changes of the members, empty entries at the beginning of a term) are left out.

mod replication;
mod view;

pub(super) use view::compare_servers;

use crate::compare::machine::{CheckedState, Machine, MachineView, Output, Timer};
use crate::compare::messages::{ModelMessage, RequestId, Write};
use crate::compare::raft::replication::RaftLeadership;
use crate::compare::raft_messages::{Entry, RaftMsg, last};
use crate::sim::initial_state::InitialServer;
use crate::sim::spec::{ElectionTimeout, RaftRule};
use crate::sim::trace::step::StepValue;
use crate::sim::view::protocol::RaftStep;
use alloc::string::String;
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::collections::BTreeSet;
use zebu_protocol::id::{Epoch, ServerId, Zxid};
use zebu_stream::message::ClientResponse;

/// The time between two heartbeats, milliseconds.
pub(super) const HEARTBEAT: u64 = 50;
/// How long a server waits for the commit of its client's request, milliseconds. The paper leaves this to the client.
const REQUEST_TIMEOUT: u64 = 5000;

/// What survives a crash.
#[derive(Clone, Debug, Default, Serialize)]
struct RaftDisk {
    term: Epoch,
    /// Its vote in this term. [`ServerId::NONE`] if it was given before the run began.
    voted_for: Option<ServerId>,
    log: Vec<Entry>,
}

#[derive(Clone, Debug, Serialize)]
enum RaftState {
    Follower,
    /// With the servers that have voted for it.
    Candidate(BTreeSet<ServerId>),
    Leader(RaftLeadership),
}

/// One server.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Raft {
    id: ServerId,
    all: Vec<ServerId>,
    timeouts: ElectionTimeout,
    broken: Option<RaftRule>,
    disk: RaftDisk,
    state: RaftState,
    /// The leader of its term, once it knows it.
    leader: Option<ServerId>,
    /// The number of entries that are committed as far as it knows. All of them are applied.
    commit: usize,
    /// The current election timeout, milliseconds.
    timeout: u64,
    /// So many of its next election timeouts are shorter than those of the others.
    #[serde(skip)]
    short_timeouts: u8,
    /// Requests of this server's clients that wait for a leader, and those that wait for a commit.
    pending: Vec<(RequestId, Write)>,
    own_requests: BTreeSet<RequestId>,
}

impl Raft {
    pub fn new(id: ServerId, all: &[ServerId], timeouts: ElectionTimeout, broken: Option<RaftRule>) -> Raft {
        Raft {
            id,
            all: all.to_vec(),
            timeouts,
            broken,
            disk: RaftDisk::default(),
            state: RaftState::Follower,
            leader: None,
            commit: 0,
            timeout: 0,
            short_timeouts: 0,
            pending: Vec::new(),
            own_requests: BTreeSet::new(),
        }
    }

    /// Each entry of `log` writes its name. No client waits for it.
    pub fn begin_with(&mut self, term: u32, log: Vec<(Zxid, String)>, own: &InitialServer) {
        let entry = |(at, data)| {
            let write = Write { path: "/x".into(), data };
            Entry { at, write, origin: ServerId::NONE, request_id: RequestId(0) }
        };

        let voted_for = own.has_voted.then_some(ServerId::NONE);
        self.disk = RaftDisk { term: Epoch(term.into()), voted_for, log: log.into_iter().map(entry).collect() };
        self.short_timeouts = if own.times_out_first { 2 } else { 0 };
    }

    fn majority(&self) -> usize {
        self.all.len() / 2 + 1
    }

    fn others(&self) -> impl Iterator<Item = ServerId> + use<> {
        let id = self.id;
        self.all.clone().into_iter().filter(move |other| *other != id)
    }

    fn step(&self, step: RaftStep, value: StepValue, by: &[ServerId], out: &mut Output<'_>) {
        out.raft(step, self.disk.term, value, by);
    }

    /// The election timeout begins again, with a new random length.
    fn wait_for_leader(&mut self, out: &mut Output<'_>) {
        self.timeout = self.timeouts.draw(out.rng);
        if let Some(left) = self.short_timeouts.checked_sub(1) {
            // Two of them and a round of votes end before any other.
            self.timeout = u64::from(self.timeouts.min / 3).max(1);
            self.short_timeouts = left;
        }
        out.timer(Timer::Election, self.timeout);
    }

    fn start_election(&mut self, out: &mut Output<'_>) {
        let again = matches!(self.state, RaftState::Candidate(_));
        self.disk.term = self.disk.term.next();
        self.disk.voted_for = Some(self.id);
        out.written = true;
        self.state = RaftState::Candidate(BTreeSet::from([self.id]));
        self.leader = None;
        self.abandon_requests(out);
        self.step(if again { RaftStep::SplitVote } else { RaftStep::StartsElection }, StepValue::Nothing, &[], out);
        self.wait_for_leader(out);
        for to in self.others() {
            out.send(to, ModelMessage::Raft(RaftMsg::RequestVote(self.disk.term, last(&self.disk.log))));
        }
        self.count_votes(out);
    }

    fn on_request_vote(&mut self, from: ServerId, term: Epoch, theirs: Zxid, out: &mut Output<'_>) {
        let breaks = |rule| self.broken == Some(rule);
        let free = self.disk.voted_for.is_none_or(|candidate| candidate == from) || breaks(RaftRule::OneVote);
        let complete = theirs >= last(&self.disk.log) || breaks(RaftRule::LogCheck);
        let granted = term == self.disk.term && free && complete;
        if granted {
            self.disk.voted_for = Some(from);
            out.written = true;
            self.step(RaftStep::GrantsVote, StepValue::Nothing, &[from], out);
            self.wait_for_leader(out);
        } else if term == self.disk.term {
            let why = if free { RaftStep::HasNewerLog } else { RaftStep::HasVoted };
            self.step(why, StepValue::Nothing, &[from], out);
        }
        out.send(from, ModelMessage::Raft(RaftMsg::Vote(self.disk.term, granted)));
    }

    fn count_votes(&mut self, out: &mut Output<'_>) {
        let RaftState::Candidate(votes) = &self.state else { return };
        if votes.len() < self.majority() {
            return;
        }
        let by: Vec<ServerId> = votes.iter().copied().collect();
        self.step(RaftStep::Wins, StepValue::Nothing, &by, out);
        out.stop(Timer::Election);
        self.leader = Some(self.id);
        self.state = RaftState::Leader(RaftLeadership::new(self.others(), self.disk.log.len()));
        self.send_heartbeats(out);
        self.submit(out);
    }

    /// A message with a higher term: whatever this server was, it is a follower now.
    fn enter_term(&mut self, term: Epoch, from: ServerId, out: &mut Output<'_>) {
        self.disk.term = term;
        self.disk.voted_for = None;
        out.written = true;
        self.leader = None;
        if !matches!(self.state, RaftState::Follower) {
            self.step(RaftStep::StepsDown, StepValue::Nothing, &[from], out);
            self.follow(out);
        }
    }

    fn follow(&mut self, out: &mut Output<'_>) {
        if matches!(self.state, RaftState::Leader(_)) {
            self.abandon_requests(out);
            out.stop(Timer::Heartbeat);
            self.wait_for_leader(out);
        }
        self.state = RaftState::Follower;
    }

    /// AppendEntries of this term: its sender is the leader.
    fn recognise(&mut self, leader: ServerId, out: &mut Output<'_>) {
        self.follow(out);
        self.wait_for_leader(out);
        if self.leader != Some(leader) {
            self.leader = Some(leader);
            self.abandon_requests(out);
            self.step(RaftStep::FollowsLeader, StepValue::Nothing, &[leader], out);
            self.submit(out);
        }
    }

    /// Nobody will tell this server whether the requests that it has passed on were committed.
    fn abandon_requests(&mut self, out: &mut Output<'_>) {
        for request_id in core::mem::take(&mut self.own_requests) {
            out.stop(Timer::Request(request_id));
            out.answer(request_id, ClientResponse::LeaderLost);
        }
    }

    /// Passes the requests of this server's clients to the leader, once there is one.
    fn submit(&mut self, out: &mut Output<'_>) {
        let Some(leader) = self.leader else { return };
        for (request_id, write) in core::mem::take(&mut self.pending) {
            self.own_requests.insert(request_id);
            out.send(leader, ModelMessage::Raft(RaftMsg::Request(request_id, write)));
        }
    }

    fn answer(&mut self, request_id: RequestId, at: Zxid, out: &mut Output<'_>) {
        if self.own_requests.remove(&request_id) {
            out.stop(Timer::Request(request_id));
            out.answer(request_id, ClientResponse::Committed(at));
        }
    }

    fn committed(&self) -> &[Entry] {
        self.disk.log.get(..self.commit).unwrap_or_default()
    }
}

impl Machine for Raft {
    fn start(&mut self, out: &mut Output<'_>) {
        // What is committed is not on the disk: the leader will say so.
        self.commit = 0;
        self.wait_for_leader(out);
    }

    fn on_message(&mut self, from: ServerId, message: ModelMessage, out: &mut Output<'_>) {
        let ModelMessage::Raft(msg) = message else { return };
        let term = match msg {
            RaftMsg::RequestVote(term, _) | RaftMsg::Vote(term, _) | RaftMsg::Append(term, ..) => term,
            RaftMsg::Appended(term, ..) | RaftMsg::Rejected(term, ..) => term,
            RaftMsg::Request(..) | RaftMsg::Done(..) => self.disk.term,
        };
        if term > self.disk.term {
            self.enter_term(term, from, out);
        }
        let current = term == self.disk.term;
        match msg {
            RaftMsg::RequestVote(term, theirs) => self.on_request_vote(from, term, theirs, out),
            RaftMsg::Vote(_, granted) => {
                if let RaftState::Candidate(votes) = &mut self.state
                    && current
                    && granted
                {
                    votes.insert(from);
                    self.count_votes(out);
                }
            }
            RaftMsg::Append(_, prev, entries, commit) => {
                // Two servers lead in one term only if a rule is broken on purpose.
                if current && !matches!(self.state, RaftState::Leader(_)) {
                    self.recognise(from, out);
                    self.append(from, prev, entries, commit, out);
                } else if !current {
                    out.send(from, ModelMessage::Raft(RaftMsg::Rejected(self.disk.term, prev.counter() as usize, 0)));
                }
            }
            RaftMsg::Appended(_, upto, _) if current => self.on_appended(from, upto, out),
            RaftMsg::Rejected(_, prev, have) if current => self.on_rejected(from, prev, have, out),
            // Responses to a leader of an earlier term.
            RaftMsg::Appended(..) | RaftMsg::Rejected(..) => {}
            RaftMsg::Request(request_id, write) => self.propose(from, request_id, write, out),
            RaftMsg::Done(request_id, at) => self.answer(request_id, at, out),
        }
    }

    fn on_timer(&mut self, timer: Timer, out: &mut Output<'_>) {
        match timer {
            Timer::Election => self.start_election(out),
            Timer::Heartbeat => self.send_heartbeats(out),
            Timer::Request(request_id) => {
                self.pending.retain(|(pending, _)| *pending != request_id);
                self.own_requests.remove(&request_id);
                out.answer(request_id, ClientResponse::NoMajority);
            }
            _ => {}
        }
    }

    fn on_request(&mut self, request_id: RequestId, write: Write, out: &mut Output<'_>) {
        out.timer(Timer::Request(request_id), REQUEST_TIMEOUT);
        self.pending.push((request_id, write));
        self.submit(out);
    }

    fn crash(&mut self) {
        let disk = core::mem::take(&mut self.disk);
        // Until the next start, the lab shows what was known to be committed.
        let commit = self.commit;
        *self = Raft { disk, commit, ..Raft::new(self.id, &self.all, self.timeouts, self.broken) };
    }

    fn view(&self) -> MachineView {
        self.machine_view()
    }

    fn checked_state(&self) -> CheckedState {
        CheckedState::Raft {
            term: self.disk.term,
            leads: matches!(self.state, RaftState::Leader(_)),
            log: self.disk.log.clone(),
            applied: self.commit,
        }
    }
}
