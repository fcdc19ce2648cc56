//! How the leader's log gets to the others, and when its entries are committed.

use crate::compare::machine::{Output, Timer};
use crate::compare::messages::{ModelMessage, RequestId, Write};
use crate::compare::raft::{HEARTBEAT, Raft, RaftState};
use crate::compare::raft_messages::{Entry, RaftMsg, last};
use crate::sim::spec::RaftRule;
use crate::sim::trace::step::StepValue;
use crate::sim::view::protocol::RaftStep;
use alloc::vec::Vec;
use serde::Serialize;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::id::{ServerId, Zxid};

/// What a leader knows about the log of another server.
#[derive(Clone, Copy, Debug, Serialize)]
pub(super) struct FollowerLog {
    /// The number of entries that it need not be sent (the paper's `nextIndex` − 1).
    sent: usize,
    /// The number of entries that it has for certain (`matchIndex`).
    pub matched: usize,
    /// The leader still looks for the last entry that both have. Until it is found, it sends no entries.
    probing: bool,
}

/// What a server knows as long as it leads.
#[derive(Clone, Debug, Serialize)]
pub(super) struct RaftLeadership {
    pub others: BTreeMap<ServerId, FollowerLog>,
    /// The number of entries that were reported as not committed although a majority has them.
    held_back: usize,
}

impl RaftLeadership {
    pub fn new(others: impl Iterator<Item = ServerId>, sent: usize) -> RaftLeadership {
        let progress = FollowerLog { sent, matched: 0, probing: true };
        RaftLeadership { others: others.map(|id| (id, progress)).collect(), held_back: 0 }
    }

    /// The servers besides the leader that have at least this many entries.
    pub fn having(&self, entries: usize) -> impl Iterator<Item = ServerId> + '_ {
        self.others.iter().filter(move |(_, p)| p.matched >= entries).map(|(id, _)| *id)
    }
}

impl Raft {
    /// The place of the last of `count` entries.
    fn place(&self, count: usize) -> Zxid {
        self.disk.log.get(..count).map_or(Zxid::ZERO, last)
    }

    pub(super) fn send_heartbeats(&mut self, out: &mut Output<'_>) {
        for to in self.others() {
            self.send_entries(to, out);
        }
        out.timer(Timer::Heartbeat, HEARTBEAT);
    }

    /// AppendEntries with everything that this server doesn't have and that isn't on its way.
    fn send_entries(&mut self, to: ServerId, out: &mut Output<'_>) {
        let RaftState::Leader(leadership) = &mut self.state else { return };
        let Some(progress) = leadership.others.get_mut(&to) else { return };
        let sent = progress.sent;
        let entries = if progress.probing { &[] } else { self.disk.log.get(sent..).unwrap_or_default() };
        progress.sent += entries.len();
        let entries = entries.to_vec();
        out.send(to, ModelMessage::Raft(RaftMsg::Append(self.disk.term, self.place(sent), entries, self.commit)));
    }

    pub(super) fn propose(&mut self, origin: ServerId, request_id: RequestId, write: Write, out: &mut Output<'_>) {
        // A request to a server that no longer leads: the sender will notice that too.
        if !matches!(self.state, RaftState::Leader(_)) {
            return;
        }
        let index = u32::try_from(self.disk.log.len() + 1).unwrap_or(u32::MAX);
        let entry = Entry { at: Zxid::new(self.disk.term, index), write, origin, request_id };
        out.raft(RaftStep::Appends, entry.at, entry.write.step_value(), &[]);
        self.disk.log.push(entry);
        out.written = true;
        for to in self.others() {
            self.send_entries(to, out);
        }
        self.commit_entries(out);
    }

    /// At a follower: AppendEntries, with the entry before the new ones.
    pub(super) fn append(
        &mut self,
        leader: ServerId,
        prev: Zxid,
        entries: Vec<Entry>,
        commit: usize,
        out: &mut Output<'_>,
    ) {
        let term = self.disk.term;
        let before = prev.counter() as usize;
        if self.place(before) != prev {
            out.raft(RaftStep::Rejects, prev, StepValue::Nothing, &[leader]);
            return out.send(leader, ModelMessage::Raft(RaftMsg::Rejected(term, before, self.shared_at_most(before))));
        }
        let (new, upto) = (!entries.is_empty(), before + entries.len());
        for (index, entry) in (before..).zip(entries) {
            match self.disk.log.get(index) {
                Some(own) if own.at == entry.at => continue,
                Some(_) => self.truncate(index, leader, out),
                None => {}
            }
            self.disk.log.push(entry);
            out.written = true;
        }
        out.send(leader, ModelMessage::Raft(RaftMsg::Appended(term, upto, new)));
        self.apply(commit.min(upto), out);
    }

    /// How many entries this log can share with the leader's, which has another entry with index `before`: the paper
    /// lets the leader skip all entries of the term that contradicts it.
    fn shared_at_most(&self, before: usize) -> usize {
        let log = &self.disk.log;
        match log.get(before.saturating_sub(1)) {
            None => log.len(),
            Some(own) => log.partition_point(|entry| entry.at.epoch() < own.at.epoch()),
        }
    }

    /// Removes an entry that contradicts the leader's log, and all after it.
    fn truncate(&mut self, index: usize, leader: ServerId, out: &mut Output<'_>) {
        let gone: Vec<_> = self.disk.log.drain(index..).map(|entry| (entry.at, entry.write.transaction())).collect();
        self.step(RaftStep::Truncates, StepValue::Removed(gone), &[leader], out);
    }

    pub(super) fn on_appended(&mut self, from: ServerId, upto: usize, out: &mut Output<'_>) {
        let RaftState::Leader(leadership) = &mut self.state else { return };
        let Some(progress) = leadership.others.get_mut(&from) else { return };
        progress.matched = progress.matched.max(upto);
        if progress.probing {
            progress.probing = false;
            progress.sent = progress.matched;
            if progress.sent < self.disk.log.len() {
                self.send_entries(from, out);
            }
        }
        self.commit_entries(out);
    }

    pub(super) fn on_rejected(&mut self, from: ServerId, prev: usize, have: usize, out: &mut Output<'_>) {
        let RaftState::Leader(leadership) = &mut self.state else { return };
        let Some(progress) = leadership.others.get_mut(&from) else { return };
        // Several heartbeats can be rejected for the same reason. One answer is enough.
        if progress.probing && progress.sent != prev {
            return;
        }
        progress.probing = true;
        progress.sent = have.min(prev.saturating_sub(1)).max(progress.matched);
        self.send_entries(from, out);
    }

    /// Commits what a majority has. Only entries of the current term are counted. Those before them are committed with
    /// them.
    fn commit_entries(&mut self, out: &mut Output<'_>) {
        let RaftState::Leader(leadership) = &mut self.state else { return };
        let majority = self.all.len() / 2 + 1;
        let has_majority = |count: usize| leadership.having(count).count() + 1 >= majority;
        let Some(count) = (self.commit + 1..=self.disk.log.len()).rev().find(|count| has_majority(*count)) else {
            return;
        };
        let has = |id: &ServerId| *id == self.id || leadership.having(count).any(|other| other == *id);
        let by: Vec<ServerId> = self.all.iter().copied().filter(has).collect();
        let Some(entry) = self.disk.log.get(count - 1) else { return };
        let (at, write) = (entry.at, entry.write.step_value());
        if at.epoch() != self.disk.term && self.broken != Some(RaftRule::OwnTerm) {
            if leadership.held_back < count {
                leadership.held_back = count;
                out.raft(RaftStep::HoldsBack, at, write, &by);
            }
            return;
        }
        out.raft(RaftStep::Commits, at, write, &by);
        let first = self.commit;
        self.apply(count, out);
        let done: Vec<(ServerId, RequestId, Zxid)> =
            self.committed().iter().skip(first).map(|e| (e.origin, e.request_id, e.at)).collect();
        for (origin, request_id, at) in
            done.into_iter().filter(|(origin, ..)| ![self.id, ServerId::NONE].contains(origin))
        {
            out.send(origin, ModelMessage::Raft(RaftMsg::Done(request_id, at)));
        }
    }

    fn apply(&mut self, commit: usize, out: &mut Output<'_>) {
        while self.commit < commit {
            let Some(entry) = self.disk.log.get(self.commit) else { return };
            let (request_id, at) = (entry.request_id, entry.at);
            self.commit += 1;
            out.raft(RaftStep::Applies, at, entry.write.step_value(), &[]);
            self.answer(request_id, at, out);
        }
    }
}
