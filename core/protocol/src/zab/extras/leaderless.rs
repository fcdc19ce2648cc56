//! Why a server has no leader, as far as the other voters have told it.

use crate::collections::BTreeSet;
use crate::id::{ServerId, Zxid};
use crate::lineage::{Conflict, Lineage, Relation};
use crate::time::Instant;
use crate::wire::notification::ServerState;
use crate::zab::state::peer_info::PeerInfo;
use crate::zab::{Peer, PeerState, Role};
use alloc::vec::Vec;

/// What keeps a server from electing a leader.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NoLeader {
    /// The voters that it reaches and that have their data are no quorum.
    #[non_exhaustive]
    TooFewVoters {
        /// Voters that it doesn't hear, or that don't hear it.
        silent: Vec<ServerId>,
        /// Voters that have lost data or have an empty disk. This server may be one of them.
        without_data: Vec<ServerId>,
        /// Those of them that still have files.
        damaged: Vec<ServerId>,
        /// The longest log among this server and the members that it hears.
        longest_log: ServerId,
    },
    /// It reaches a quorum only with this server, which has a longer log and reaches none. A leader fetches no history.
    LongerLog(ServerId),
    /// It hears this candidate, but can't connect to its quorum port.
    QuorumPort(ServerId),
    /// Another server follows a leader that this one doesn't reach.
    #[non_exhaustive]
    LeaderOutOfReach {
        /// That leader.
        leader: ServerId,
        /// The server that follows it.
        follower: ServerId,
    },
    /// It reaches a quorum, but all of them lack a transaction that this silent server has committed.
    LaterCommits(ServerId),
    /// This voter has transactions that all candidates lack, and its weight is 0.
    WithoutWeight(ServerId),
    /// It waits for its own disk.
    OwnDisk,
    /// The voters have different histories, and none of them has a quorum among those that it hears.
    #[non_exhaustive]
    Histories {
        /// Two voters whose histories differ. This server may be one of them.
        servers: (ServerId, ServerId),
        /// The proof.
        conflict: Conflict,
        /// Voters that it doesn't hear.
        silent: Vec<ServerId>,
        /// Voters that have lost data or have an empty disk.
        without_data: Vec<ServerId>,
    },
    /// It reaches a quorum only with voters whose directories are older than other servers have seen them.
    #[non_exhaustive]
    RolledBack {
        /// Those voters. This server may be one of them.
        behind: Vec<ServerId>,
        /// A server that has seen the first of them further on.
        witness: ServerId,
        /// Voters that it doesn't hear, or that don't hear it.
        silent: Vec<ServerId>,
        /// Voters that have lost data or have an empty disk.
        without_data: Vec<ServerId>,
    },
}

impl Peer {
    /// Why this server has found no leader. `None` if nothing that it has heard explains that.
    pub fn why_no_leader(&self, now: Instant) -> Option<NoLeader> {
        // Transactions that keep arriving keep any disk busy.
        let is_receiving = matches!(&self.role, Role::Learning(learner) if learner.is_receiving());
        if !self.state.is_all_synced() && !is_receiving {
            return Some(NoLeader::OwnDisk);
        }

        // After an election, servers stop sending votes. Their silence then means nothing.
        match &self.role {
            Role::Looking(_) => self
                .different_histories(now)
                .or_else(|| self.leader_out_of_reach(now))
                .or_else(|| self.missing_voters(now)),
            Role::Learning(learner) if learner.connection().is_none() => self.closed_quorum_port(learner.leader(), now),
            Role::Learning(_) | Role::Leading(_) => None,
        }
    }

    /// What a server has said, if it and this one hear each other.
    fn reached(&self, server: ServerId, now: Instant) -> Option<&PeerInfo> {
        self.state.heard(server, now).filter(|info| info.hears_me())
    }

    fn closed_quorum_port(&self, server: ServerId, now: Instant) -> Option<NoLeader> {
        let is_closed = self.reached(server, now).is_some() && self.unreachable.contains(server, now);
        is_closed.then_some(NoLeader::QuorumPort(server))
    }

    fn leader_out_of_reach(&self, now: Instant) -> Option<NoLeader> {
        for (follower, info) in self.state.all_heard(now) {
            let Some(vote) = info.vote else { continue };
            let leader = vote.leader;
            let is_out_of_reach = leader != self.state.config.id && self.reached(leader, now).is_none();
            if info.state == ServerState::Following && is_out_of_reach {
                return Some(NoLeader::LeaderOutOfReach { leader, follower });
            }
        }
        None
    }

    /// Whether the voters have different histories, and none of these has a quorum.
    fn different_histories(&self, now: Instant) -> Option<NoLeader> {
        let histories = Histories { state: &self.state, own: self.state.present_lineage(), now };
        let (heard, silent): (Vec<_>, Vec<_>) =
            self.state.members.voters().into_iter().partition(|voter| histories.of(*voter).is_some());
        let (without_data, usable): (Vec<_>, Vec<_>) =
            heard.iter().copied().partition(|voter| histories.has_lost_data(*voter));

        for voter in &usable {
            if self.state.members.has_quorum(&histories.allies_of(*voter, &usable)) {
                return None;
            }
        }

        for &one in &heard {
            for &other in &heard {
                if let Some(conflict) = histories.conflict(one, other) {
                    return Some(NoLeader::Histories { servers: (one, other), conflict, silent, without_data });
                }
            }
        }
        None
    }

    /// Whether the voters that this server reaches are too few, or lack something that another server has.
    fn missing_voters(&self, now: Instant) -> Option<NoLeader> {
        let state = &self.state;
        let me = state.config.id;
        let log_end = |voter: ServerId| self.log_end_of(voter, now);

        let (reached, silent): (Vec<_>, Vec<_>) =
            state.members.voters().into_iter().partition(|voter| *voter == me || self.reached(*voter, now).is_some());
        let (usable, without_data): (BTreeSet<_>, BTreeSet<_>) =
            reached.iter().partition(|voter| self.has_data(**voter, now));
        let longest_log = reached.iter().copied().max_by_key(|voter| log_end(*voter)).unwrap_or(me);

        if !state.members.has_quorum(&usable) {
            let longest_log = match self.longest_observer_log(now) {
                Some((end, observer)) if end > log_end(longest_log) => observer,
                Some(_) | None => longest_log,
            };
            return Some(NoLeader::TooFewVoters {
                silent,
                damaged: without_data.iter().copied().filter(|voter| log_end(*voter) > Zxid::ZERO).collect(),
                without_data: without_data.into_iter().collect(),
                longest_log,
            });
        }

        if let Some(witness) = usable.iter().find_map(|voter| state.witness_against(*voter))
            && !state.members.has_quorum(&state.without_rolled_back(&usable))
        {
            let behind = usable.into_iter().filter(|voter| state.is_rolled_back(*voter)).collect();
            let without_data = without_data.into_iter().collect();
            return Some(NoLeader::RolledBack { behind, witness, silent, without_data });
        }

        if let Some(closed) = usable.iter().find_map(|voter| self.closed_quorum_port(*voter, now)) {
            return Some(closed);
        }
        if let Some(server) = state.voter_with_commits_after(log_end(longest_log))
            && silent.contains(&server)
        {
            return Some(NoLeader::LaterCommits(server));
        }

        let mut candidates = usable.iter().filter(|voter| state.members.may_lead(**voter));
        if !state.members.may_lead(longest_log) && candidates.all(|voter| log_end(*voter) < log_end(longest_log)) {
            return Some(NoLeader::WithoutWeight(longest_log));
        }

        let followers = usable.into_iter().filter(|voter| log_end(*voter) <= log_end(me)).collect();
        let is_cut_off = self.reached(longest_log, now).is_some_and(|info| info.has_quorum() == Some(false));
        if state.is_voter() && self.has_data(me, now) && is_cut_off && !state.members.has_quorum(&followers) {
            return Some(NoLeader::LongerLog(longest_log));
        }
        None
    }

    /// Whether `voter` has its data. It is this server, or one that it reaches.
    fn has_data(&self, voter: ServerId, now: Instant) -> bool {
        match self.reached(voter, now) {
            // Apache's server shows its epoch only while it votes for itself.
            Some(info) => info.lineage.current.is_some() || info.contact.is_none(),
            None => self.state.has_complete_history(),
        }
    }

    /// Where the log of `voter` ends. It is this server, or one that it reaches.
    fn log_end_of(&self, voter: ServerId, now: Instant) -> Zxid {
        if let Some(info) = self.reached(voter, now) {
            return info.lineage.last;
        }
        self.state.present_lineage().last
    }

    /// An observer may have more than all voters.
    fn longest_observer_log(&self, now: Instant) -> Option<(Zxid, ServerId)> {
        let state = &self.state;
        let own = state.present_lineage();
        let heard = state.all_heard(now).map(|(id, info)| (id, &info.lineage));

        heard
            .chain([(state.config.id, &own)])
            .filter(|(id, _)| state.members.member(*id).is_some() && !state.members.is_voter(*id))
            .filter(|(_, lineage)| !state.is_unrelated_to_voters(lineage))
            .map(|(id, lineage)| (lineage.last, id))
            .max()
    }
}

/// The lineages of this server, and of those that it has heard lately.
struct Histories<'a> {
    state: &'a PeerState,
    own: Lineage,
    now: Instant,
}

impl Histories<'_> {
    fn of(&self, server: ServerId) -> Option<&Lineage> {
        if server == self.state.config.id {
            return Some(&self.own);
        }
        let info = self.state.peers.get(&server)?;
        if info.is_recent(&self.state.config, self.now) { Some(&info.lineage) } else { None }
    }

    fn has_lost_data(&self, server: ServerId) -> bool {
        // Apache's server has no id for its disk, and shows its epoch only while it votes for itself.
        self.of(server).is_some_and(|lineage| lineage.current.is_none() && lineage.has_disk_id())
    }

    fn conflict(&self, one: ServerId, other: ServerId) -> Option<Conflict> {
        // Of its own conflicts, this server knows more than the lineages show.
        if one == self.state.config.id {
            return self.state.peers.get(&other)?.conflict();
        }
        if other == self.state.config.id {
            return self.state.peers.get(&one)?.conflict();
        }

        match self.of(one)?.relation_to(self.of(other)?) {
            Relation::Foreign(conflict) => Some(conflict),
            Relation::Shared | Relation::Unknown => None,
        }
    }

    /// `server`, and those of `voters` that could have the same history as it.
    fn allies_of(&self, server: ServerId, voters: &[ServerId]) -> BTreeSet<ServerId> {
        let mut allies = BTreeSet::from([server]);
        for &other in voters {
            // A server that is behind may fit two histories. That doesn't make one quorum of them.
            if allies.iter().all(|ally| self.conflict(*ally, other).is_none()) {
                allies.insert(other);
            }
        }
        allies
    }
}
