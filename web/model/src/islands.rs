//! Partitions as places: servers that can reach each other share an island.

use crate::quorum_rule::QuorumRule;
use zebu_core::collections::order;
use zebu_core::config::MemberKind;
use zebu_core::id::{Epoch, ServerId};
use zebu_core::protocol_event::PhaseName;
use zebu_core::sim::islands;
use zebu_core::sim::view::protocol::Role;
use zebu_core::sim::view::{DisplayState, ServerView, WorldView};

/// The servers of each island, in order of id. A stopped server doesn't connect two islands.
pub fn of(view: &WorldView) -> Vec<Vec<ServerId>> {
    let ids = |stopped: bool| {
        let servers = view.servers.iter().filter(|server| (server.state == DisplayState::Down) == stopped);
        servers.map(|server| server.id).collect::<Vec<_>>()
    };
    let mut islands = islands::of(&ids(false), &ids(true), &|a, b| are_linked(view, a, b));

    // The ring runs clockwise, so the highest ids are on its left, and stay there.
    order::sort_by(&mut islands, |a, b| b.last().cmp(&a.last()));
    islands
}

pub fn is_cut(view: &WorldView, from: ServerId, to: ServerId) -> bool {
    view.links.iter().any(|link| link.cut && link.from == from && link.to == to)
}

/// Whether messages pass in at least one direction.
pub(crate) fn are_linked(view: &WorldView, a: ServerId, b: ServerId) -> bool {
    !is_cut(view, a, b) || !is_cut(view, b, a)
}

/// Whether a server leads, and has had a quorum for it.
pub(crate) fn is_established(server: &ServerView) -> bool {
    server.state == DisplayState::Leading && server.phase.is_none_or(|phase| phase == PhaseName::Broadcast)
}

/// In Paxos, only the acceptors make a majority.
pub fn is_voter(server: &ServerView) -> bool {
    server.kind == MemberKind::Participant
        && server.protocol.as_ref().is_none_or(|protocol| protocol.role != Role::Proposer)
}

pub(crate) struct Island<'a> {
    pub servers: Vec<&'a ServerView>,
    /// The one that leads the latest epoch, or tries to.
    pub leader: Option<&'a ServerView>,
    /// The voters of the whole ensemble, as far as this island knows.
    pub voters: Vec<ServerId>,
}

impl<'a> Island<'a> {
    pub fn new(view: &'a WorldView, members: &[ServerId]) -> Island<'a> {
        let servers: Vec<_> = view.servers.iter().filter(|server| members.contains(&server.id)).collect();
        let leader = servers
            .iter()
            .copied()
            .filter(|server| server.state == DisplayState::Leading)
            .max_by_key(|server| (server.epoch, !is_established(server)));
        let configs = servers.iter().filter_map(|server| Some(&server.details.members.as_ref()?.committed));
        let voters = match configs.max_by_key(|config| config.version) {
            Some(config) => config.voters.clone(),
            None => view.servers.iter().filter(|server| is_voter(server)).map(|server| server.id).collect(),
        };
        Island { servers, leader, voters }
    }

    /// The epoch of its established leader.
    pub fn epoch(&self) -> Option<Epoch> {
        self.leader.filter(|leader| is_established(leader)).map(|leader| leader.epoch)
    }

    /// Whether its servers vote, without a leader or beside one that too few of them follow.
    pub fn is_electing(&self, rule: &QuorumRule) -> bool {
        let running = || self.servers.iter().filter(|server| server.state != DisplayState::Down && !server.paused);
        let is_abandoned = |leader: &ServerView| {
            let loyal = running()
                .filter(|server| server.id == leader.id || (server.serving && server.leader == Some(leader.id)));
            let loyal: Vec<ServerId> = loyal.map(|server| server.id).filter(|id| self.voters.contains(id)).collect();
            let is_joined = running().any(|server| !server.serving && server.leader == Some(leader.id));
            leader.paused || (is_established(leader) && !is_joined && !rule.is_met(&loyal, leader.quorum))
        };
        running().any(|server| server.state == DisplayState::Looking) && self.leader.is_none_or(is_abandoned)
    }

    /// Whether a quorum serves clients. A server that joins doesn't interrupt that.
    pub fn is_serving(&self, rule: &QuorumRule) -> bool {
        let mut serving = self.running_voters();
        serving.retain(|id| self.servers.iter().any(|server| server.id == *id && server.serving));
        rule.is_met(&serving, self.voters.len() / 2 + 1)
    }

    pub fn has_quorum(&self, rule: &QuorumRule) -> bool {
        rule.is_met(&self.running_voters(), self.voters.len() / 2 + 1)
    }

    pub fn running_voters(&self) -> Vec<ServerId> {
        let running = self.servers.iter().filter(|server| server.state != DisplayState::Down && !server.paused);
        running.map(|server| server.id).filter(|id| self.voters.contains(id)).collect()
    }
}
