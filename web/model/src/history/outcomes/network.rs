//! Which servers run, and which of them reach each other.

use crate::islands::{self, Island};
use crate::quorum_rule::QuorumRule;
use zebu_core::id::ServerId;
use zebu_core::sim::view::{DisplayState, ServerView, WorldView};

/// The running servers of one island. Without a partition, there is only one side.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Side {
    pub servers: Vec<ServerId>,
    /// Those of them that vote.
    pub voters: Vec<ServerId>,
    /// The number of voters of the whole ensemble.
    pub all_voters: usize,
    pub has_quorum: bool,
}

impl Side {
    /// All sides on which a server runs.
    pub fn all(view: &WorldView, rule: &QuorumRule) -> Vec<Side> {
        let mut sides = Vec::new();
        for members in islands::of(view) {
            let island = Island::new(view, &members);
            let running = island.servers.iter().filter(|server| is_running(server));
            let servers: Vec<ServerId> = running.map(|server| server.id).collect();
            if servers.is_empty() {
                continue;
            }

            let voters = island.running_voters();
            sides.push(Side { servers, voters, all_voters: island.voters.len(), has_quorum: island.has_quorum(rule) });
        }
        sides
    }
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Network {
    pub sides: Vec<Side>,
    /// Each running server that reaches no quorum directly, with the voters that it does reach, itself included.
    stranded: Vec<(ServerId, Vec<ServerId>)>,
}

impl Network {
    pub fn of(view: &WorldView, rule: &QuorumRule) -> Network {
        let sides = Side::all(view, rule);
        let passes = |a, b| !islands::is_cut(view, a, b) && !islands::is_cut(view, b, a);

        let mut stranded = Vec::new();
        for side in &sides {
            for &server in &side.servers {
                let reached: Vec<ServerId> = side.voters.iter().copied().filter(|to| passes(server, *to)).collect();
                if !rule.is_met(&reached, side.all_voters / 2 + 1) {
                    stranded.push((server, reached));
                }
            }
        }
        Network { sides, stranded }
    }

    /// The voters that this server reaches, if they are too few.
    pub fn minority_around(&self, server: ServerId) -> Option<&[ServerId]> {
        self.stranded.iter().find(|(id, _)| *id == server).map(|(_, reached)| &reached[..])
    }

    /// The sides that have voters, but too few.
    pub fn minorities(&self) -> impl Iterator<Item = &Side> {
        self.sides.iter().filter(|side| !side.has_quorum && !side.voters.is_empty())
    }

    pub fn has_running_voter(&self) -> bool {
        self.sides.iter().any(|side| !side.voters.is_empty())
    }
}

fn is_running(server: &ServerView) -> bool {
    server.state != DisplayState::Down && !server.paused
}
