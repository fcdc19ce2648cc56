//! What several figures say about who leads. Either `leads` or `no_leader` is always true.

use crate::article::facts::{FigureFacts, Role, Server};
use crate::article::turn::FigureTurn;
use crate::article::verdict::Sentence;
use crate::texts::Key;
use zebu_core::id::ServerId;

pub(super) fn leads(turn: &FigureTurn<'_>) -> Option<Sentence> {
    Some(Sentence::new(Key::FigureLeads).with("s", &turn.now.leader()?.id))
}

pub(super) fn no_leader(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    if facts.leader().is_some() {
        return None;
    }

    let has_majority = facts.servers.iter().any(|server| reaches_majority(facts, server));
    Some(Sentence::new(if has_majority { Key::FigureNoLeaderYet } else { Key::FigureNoLeader }))
}

fn reaches_majority(facts: &FigureFacts, server: &Server) -> bool {
    let is_awake = |server: &Server| server.role != Role::Stopped && !server.is_paused;
    let reached = facts.ids(&|other| is_awake(other) && !facts.is_cut(server.id, other.id));
    is_awake(server) && reached.len() >= facts.majority()
}

/// A running server without a cable to the leader, and that leader.
pub(super) fn cut_off(facts: &FigureFacts) -> Option<(ServerId, ServerId)> {
    let leader = facts.leader()?.id;
    let is_cut_off = |server: &&Server| matches!(server.role, Role::Looking(_)) && facts.is_cut(server.id, leader);
    Some((facts.servers.iter().find(is_cut_off)?.id, leader))
}
