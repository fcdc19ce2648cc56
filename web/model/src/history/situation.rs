//! The situation of an ensemble at one moment: whether it has a majority and a leader, and who is left out.

use crate::history::outcomes::Side;
use crate::islands::{self, Island, is_established};
use crate::quorum_rule::QuorumRule;
use crate::world::World;
use zebu_core::id::{Epoch, ServerId};
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::view::{DisplayState, ServerView, WorldView};
use zebu_core::stream::{Mirror, Presence};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Situation {
    pub standing: Standing,
    /// The side with a quorum, or else the largest. `None` if no server runs.
    pub side: Option<Side>,
    pub other_sides: Vec<Side>,
}

/// How far the strongest side is from taking writes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Standing {
    NoMajority,
    /// A majority still waits for a leader that it can't reach.
    LeaderLost,
    Electing {
        is_first: bool,
    },
    /// This server is elected, and not yet established.
    Recovering(ServerId),
    /// These servers reach the leader, but have yet to join it or to get what they have missed.
    CatchingUp {
        leader: ServerId,
        servers: Vec<ServerId>,
    },
    /// The leader works with these voters, itself included.
    Working {
        leader: ServerId,
        voters: Vec<ServerId>,
    },
}

impl Situation {
    /// `None` if the protocol has no leader, if an invariant is violated, or if too little is known of real servers.
    pub fn of(world: &dyn World, view: &WorldView, mirror: Option<&Mirror>) -> Option<Situation> {
        let has_elections =
            matches!(world.spec().protocol, Protocol::ZooKeeper | Protocol::PaperZab | Protocol::Raft { .. });
        if !has_elections || world.violated().is_some() || mirror.is_some_and(has_unseen_server) {
            return None;
        }

        let rule = QuorumRule(world.weighted_members());
        let mut sides = Side::all(view, &rule);
        let strongest = (0..sides.len()).max_by_key(|index| (sides[*index].has_quorum, sides[*index].voters.len()));
        let side = strongest.map(|index| sides.remove(index));

        let standing = match &side {
            Some(side) if side.has_quorum => Standing::of(view, side, &rule),
            // A real server that has stopped reporting may still run.
            _ if mirror.is_some() && view.servers.iter().any(|server| server.serving) => return None,
            Some(_) | None => Standing::NoMajority,
        };
        Some(Situation { standing, side, other_sides: sides })
    }

    /// A server of the side that it is about.
    pub fn server(&self) -> Option<ServerId> {
        match self.standing {
            Standing::Recovering(leader) | Standing::CatchingUp { leader, .. } | Standing::Working { leader, .. } => {
                Some(leader)
            }
            Standing::NoMajority | Standing::LeaderLost | Standing::Electing { .. } => {
                self.side.as_ref()?.servers.first().copied()
            }
        }
    }
}

impl Standing {
    fn of(view: &WorldView, side: &Side, rule: &QuorumRule) -> Standing {
        let island = Island::new(view, &side.servers);
        // A server that is cut off from the leader votes too, but alone that is no election.
        let voting = island.servers.iter().filter(|server| server.state == DisplayState::Looking);
        let voting: Vec<ServerId> = voting.map(|server| server.id).collect();
        let still_leads = island.leader.is_some_and(|leader| is_established(leader) && !leader.paused);
        if island.is_electing(rule) && (!still_leads || rule.is_met(&voting, side.all_voters / 2 + 1)) {
            return Standing::Electing { is_first: view.servers.iter().all(|server| server.current == Epoch(0)) };
        }

        let Some(leader) = island.leader else { return Standing::LeaderLost };
        if !is_established(leader) {
            return Standing::Recovering(leader.id);
        }

        let reaches = |id: ServerId| !islands::is_cut(view, leader.id, id) && !islands::is_cut(view, id, leader.id);
        let voters: Vec<ServerId> = side.voters.iter().copied().filter(|id| reaches(*id)).collect();
        if !rule.is_met(&voters, side.all_voters / 2 + 1) {
            return Standing::LeaderLost;
        }

        let behind = island.servers.iter().filter(|server| reaches(server.id) && is_behind(server, leader));
        let servers: Vec<ServerId> = behind.map(|server| server.id).collect();
        if servers.is_empty() {
            Standing::Working { leader: leader.id, voters }
        } else {
            Standing::CatchingUp { leader: leader.id, servers }
        }
    }
}

fn is_behind(server: &ServerView, leader: &ServerView) -> bool {
    let has_joined = server.epoch == leader.epoch && (server.serving || server.protocol.is_some());
    // An observer hears of each write only after its commit.
    let has_missed_writes = server.state != DisplayState::Observing && server.logged < leader.committed;
    !has_joined || has_missed_writes
}

fn has_unseen_server(mirror: &Mirror) -> bool {
    mirror.servers.iter().any(|server| !matches!(mirror.presence(server.id), Presence::Streamed | Presence::Down))
}
