//! The moves of a puzzle: what a menu can offer, and what a command costs.

use super::facts::runs;
use super::ladder::Puzzle;
use zebu_core::id::ServerId;
use zebu_core::scenario::{AllowedFault, Challenge};
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::WorldView;

/// With its links, because a finger can miss a line, and no line is drawn between two islands.
pub fn of_server(view: &WorldView, server: ServerId) -> Vec<Command> {
    let is_running = view.servers.iter().any(|other| other.id == server && runs(other));
    let power = if is_running { Command::Kill { server } } else { Command::Restart { server } };

    let others = view.servers.iter().filter(|other| other.id != server);
    [power].into_iter().chain(others.map(|other| of_link(view, server, other.id))).collect()
}

pub fn of_link(view: &WorldView, one: ServerId, other: ServerId) -> Command {
    let (from, to) = (one.min(other), one.max(other));
    if is_open(view, from, to) { Command::Cut { from, to, both: true } } else { Command::Heal { from, to, both: true } }
}

pub fn of_client(view: &WorldView, client: ClientId, puzzle: &Puzzle) -> Vec<Command> {
    let Some(known) = view.clients.iter().find(|known| known.id == client && !known.ended) else { return Vec::new() };
    let faults = [
        if known.cut { Command::HealClient { client } } else { Command::CutClient { client } },
        if known.paused { Command::ResumeClient { client } } else { Command::PauseClient { client } },
        Command::KillClient { client },
    ];

    let requests = puzzle.requests.iter().filter(|(sender, _)| *sender == client);
    requests.map(|(_, line)| Command::Ask { client, line: (*line).into(), via: None }).chain(faults).collect()
}

/// The moves that a command makes in this world. A partition costs as much as cutting its links one by one.
pub(super) fn made_by(command: &Command, view: &WorldView, challenge: &Challenge) -> Vec<Command> {
    let Command::Partition { groups } = command else {
        return is_fault(command, challenge).then(|| command.clone()).into_iter().collect();
    };

    let group = |id: ServerId| groups.iter().position(|group| group.contains(&id));
    let links = view.servers.iter().flat_map(|from| view.servers.iter().map(|to| (from.id, to.id)));
    links
        .filter(|&(from, to)| from < to && group(from) != group(to) && is_open(view, from, to))
        .map(|(from, to)| Command::Cut { from, to, both: true })
        .collect()
}

/// A fault belongs to one group, so two different groups both allow only requests and repairs.
fn is_fault(command: &Command, challenge: &Challenge) -> bool {
    let allows = |group| Challenge { allowed: vec![group], ..challenge.clone() }.allows(command);
    !(allows(AllowedFault::Kill) && allows(AllowedFault::Cut))
}

/// In at least one direction.
fn is_open(view: &WorldView, one: ServerId, other: ServerId) -> bool {
    let is_cut = |ends| view.links.iter().any(|link| link.cut && (link.from, link.to) == ends);
    !is_cut((one, other)) || !is_cut((other, one))
}
