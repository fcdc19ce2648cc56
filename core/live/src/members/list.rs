//! A list of members that can be edited.

use std::collections::BTreeMap;
use zebu_protocol::config::{Ensemble, Member, MemberKind, TextError};
use zebu_protocol::id::ServerId;

/// The group of all voters, if there are weights but no groups.
pub(super) const ONLY_GROUP: i64 = 0;

/// How a voter counts for a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Vote {
    pub group: i64,
    pub weight: u32,
}

/// The vote of each voter in an ensemble without groups and weights.
const PLAIN: Vote = Vote { group: ONLY_GROUP, weight: 1 };

/// The members, and the votes of those that are voters.
pub(super) struct List {
    members: BTreeMap<ServerId, Member>,
    votes: BTreeMap<ServerId, Vote>,
}

impl List {
    pub fn of(ensemble: &Ensemble) -> List {
        let vote_of = |id| Vote {
            group: ensemble.group(id).unwrap_or(PLAIN.group),
            weight: ensemble.weight(id).unwrap_or(PLAIN.weight),
        };
        List {
            members: ensemble.members().map(|(id, member)| (id, member.clone())).collect(),
            votes: ensemble.voters().map(|id| (id, vote_of(id))).collect(),
        }
    }

    /// Adds an observer, or replaces the line of a member by one of the same kind.
    pub fn set_line(&mut self, id: ServerId, member: Member) {
        self.members.insert(id, member);
    }

    /// Makes a member a voter.
    pub fn set_vote(&mut self, id: ServerId, vote: Vote) {
        if let Some(member) = self.members.get_mut(&id) {
            member.kind = MemberKind::Participant;
            self.votes.insert(id, vote);
        }
    }

    pub fn remove(&mut self, id: ServerId) {
        self.members.remove(&id);
        self.votes.remove(&id);
    }

    /// The ensemble. It has groups and weights only if they say more than "each voter has one vote".
    pub fn ensemble(&self) -> Result<Ensemble, TextError> {
        let mut text = String::new();
        for (id, member) in &self.members {
            text.push_str(&format!("server.{id}={member}\n"));
        }
        if self.votes.values().all(|vote| *vote == PLAIN) {
            return Ensemble::parse(&text);
        }

        let mut groups: BTreeMap<i64, Vec<String>> = BTreeMap::new();
        for (id, vote) in &self.votes {
            groups.entry(vote.group).or_default().push(id.to_string());
            text.push_str(&format!("weight.{id}={}\n", vote.weight));
        }
        for (group, ids) in groups {
            text.push_str(&format!("group.{group}={}\n", ids.join(":")));
        }
        Ensemble::parse(&text)
    }
}
