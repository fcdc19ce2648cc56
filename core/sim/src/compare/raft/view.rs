//! How the lab shows a server of Raft.

use crate::compare::machine::{MachineView, Timer};
use crate::compare::raft::{HEARTBEAT, Raft, RaftState};
use crate::compare::raft_messages::last;
use crate::sim::view::DisplayState;
use crate::sim::view::protocol::{Fact, Role, Stage};
use crate::sim::view::{LogCell, ProtocolFigures, ServerView};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::time::Duration;
use zebu_protocol::collections::BTreeMap;
use zebu_protocol::id::{ServerId, Zxid};
use zebu_protocol::protocol_event::PhaseName;

/// What no server of Raft knows alone: that another one leads in a later term, and that an entry lost its place to a
/// committed one.
pub(in crate::compare) fn compare_servers(servers: &mut [ServerView]) {
    let leading = servers.iter().filter(|s| s.state == DisplayState::Leading);
    let newest = leading.map(|s| s.epoch).max();
    let committed = servers.iter().map(|s| s.log.iter().filter(|c| c.committed)).max_by_key(|log| log.clone().count());
    let committed: Vec<Zxid> = committed.into_iter().flatten().map(|c| c.zxid).collect();
    for server in servers {
        let Some(protocol) = &mut server.protocol else { continue };
        protocol.crown &= newest == Some(server.epoch);
        let places = server.log.iter().map(|cell| cell.zxid);
        protocol.void = places.zip(&committed).filter(|(own, at)| own != *at).map(|(own, _)| own).collect();
    }
}

impl Raft {
    pub(super) fn machine_view(&self) -> MachineView {
        let (state, role) = match &self.state {
            RaftState::Follower => (DisplayState::Following, Role::Follower),
            RaftState::Candidate(_) => (DisplayState::Looking, Role::Candidate),
            RaftState::Leader(_) => (DisplayState::Leading, Role::Leader),
        };
        let electing = self.leader.is_none();
        let cell = |(index, entry): (usize, &super::Entry)| LogCell {
            zxid: entry.at,
            transaction: Arc::new(entry.write.transaction()),
            synced: true,
            acked: true,
            committed: index < self.commit,
        };
        let mut rows: BTreeMap<&str, (&str, Zxid)> = BTreeMap::new();
        for entry in self.committed() {
            rows.insert(&entry.write.path, (&entry.write.data, entry.at));
        }
        MachineView {
            state,
            role,
            stage: if electing { Stage::Electing } else { Stage::Broadcast },
            about: String::new(),
            facts: self.facts(),
            figures: self.figures(),
            badge: Some((Fact::Term, self.disk.term.to_string())),
            beside: Some(match &self.state {
                RaftState::Candidate(votes) => (Fact::Votes, self.share(votes.len())),
                _ if electing => (Fact::VotedFor, self.voted_for()),
                _ => (Fact::CommitIndex, self.committed_upto()),
            }),
            crown: state == DisplayState::Leading,
            phase: Some(if electing { PhaseName::Election } else { PhaseName::Broadcast }),
            epoch: self.disk.term,
            promised: self.disk.term,
            leader: self.leader,
            serving: !electing,
            log: self.disk.log.iter().enumerate().map(cell).collect(),
            void: Vec::new(),
            outstanding: self.outstanding(),
            quorum: self.majority(),
            rows: rows.into_iter().map(|(path, (data, at))| (path.into(), data.into(), at)).collect(),
            // The timeout of a server that hears its leader begins again with each heartbeat.
            clock: (!matches!(self.state, RaftState::Leader(_))).then(|| {
                (Timer::Election, Duration::from_millis(self.timeout), Duration::from_millis(HEARTBEAT * 3 / 2))
            }),
        }
    }

    fn figures(&self) -> ProtocolFigures {
        let timeout = Duration::from_millis(self.timeout);
        let (votes, election_timeout) = match &self.state {
            RaftState::Follower => (None, Some(timeout)),
            RaftState::Candidate(votes) => (Some(votes.len()), Some(timeout)),
            RaftState::Leader(_) => (None, None),
        };
        ProtocolFigures { votes, election_timeout, ..ProtocolFigures::default() }
    }

    fn share(&self, have: usize) -> String {
        format!("{have}/{}", self.majority())
    }

    fn voted_for(&self) -> String {
        match self.disk.voted_for {
            None => "–".into(),
            Some(ServerId::NONE) => "?".into(),
            Some(candidate) => candidate.to_string(),
        }
    }

    fn committed_upto(&self) -> String {
        last(self.committed()).to_string()
    }

    fn facts(&self) -> Vec<(Fact, String)> {
        let mut facts = Vec::from([(Fact::Term, self.disk.term.to_string()), (Fact::VotedFor, self.voted_for())]);
        if let RaftState::Candidate(votes) = &self.state {
            facts.push((Fact::Votes, self.share(votes.len())));
        }
        facts.push((Fact::LastEntry, last(&self.disk.log).to_string()));
        facts.push((Fact::CommitIndex, self.committed_upto()));
        if !matches!(self.state, RaftState::Leader(_)) {
            facts.push((Fact::ElectionTimeout, format!("{} ms", self.timeout)));
        }
        facts
    }

    /// The leader's entries that aren't committed, with the servers that have them.
    fn outstanding(&self) -> Vec<(Zxid, Vec<ServerId>)> {
        let RaftState::Leader(leadership) = &self.state else { return Vec::new() };
        let open = self.disk.log.iter().enumerate().skip(self.commit);
        let having = |count: usize| core::iter::once(self.id).chain(leadership.having(count)).collect();
        open.map(|(index, entry)| (entry.at, having(index + 1))).collect()
    }
}
