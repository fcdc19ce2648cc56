//! The beginning of free mode: an election, two clients and a few znodes, made with ordinary commands.
//!
//! Addresses with `ready` count its events, so its commands and their moments must not change.

use crate::history::timeline::Timeline;
use zebu_core::config::MemberKind;
use zebu_core::id::ServerId;
use zebu_core::scenario::RunAction;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::WorldView;

/// The znode that is written last, and so the one that a client's menu offers first.
pub const PRICE: &str = "/price";

/// The parent of ephemeral znodes.
pub const WORKERS: &str = "/workers";

const CLIENTS: [ClientId; 2] = [ClientId(0), ClientId(1)];

/// Each with its client. A value of one digit could be taken for the number of a server.
const REQUESTS: [(ClientId, &str); 3] =
    [(CLIENTS[0], "create /orders 42"), (CLIENTS[1], "create /workers"), (CLIENTS[0], "create /price 10")];

/// More events than the first election or a write takes.
const MAX_EVENTS: usize = 5_000;

/// Plays the preparation in a run that stands at its beginning.
pub fn play(timeline: &mut Timeline) {
    let Some(homes) = settle(timeline).then(|| homes(timeline)).flatten() else { return };
    let connections = CLIENTS.into_iter().zip(homes).map(|(client, server)| Command::Connect { client, server });

    for command in connections.chain(requests()) {
        // With a broken rule the servers may never come to rest. The run then goes on from there.
        if timeline.command(command).is_err() || !settle(timeline) {
            return;
        }
    }
}

/// Runs until all servers serve, no client waits, and only heartbeats are left. False if that doesn't happen.
pub fn settle(timeline: &mut Timeline) -> bool {
    for _ in 0..MAX_EVENTS {
        timeline.step();
        if timeline.world().leader().is_some() && !timeline.is_busy() && is_settled(&timeline.world().view()) {
            return true;
        }
    }
    false
}

/// The preparation with which these commands begin, if they do. A saved run has no other trace of it.
pub fn at_start_of(commands: &[(u64, RunAction)]) -> Option<&[(u64, RunAction)]> {
    let start = commands.get(..CLIENTS.len() + REQUESTS.len())?;
    let (connections, others) = start.split_at(CLIENTS.len());

    let connects = connections.iter().all(|(_, action)| matches!(action, RunAction::Give(Command::Connect { .. })));
    let asks = others.iter().map(|(_, action)| action.clone()).eq(requests().map(RunAction::Give));
    (connects && asks).then_some(start)
}

fn requests() -> impl Iterator<Item = Command> {
    REQUESTS.into_iter().map(|(client, line)| Command::Ask { client, line: line.into(), via: None })
}

fn is_settled(view: &WorldView) -> bool {
    let are_served = view.clients.iter().all(|client| client.connected && client.waiting.is_none());
    are_served && view.servers.iter().all(|server| server.serving)
}

/// The leader, and the voter opposite to it. A split that cuts off the leader and its neighbours then separates them.
fn homes(timeline: &Timeline) -> Option<[ServerId; 2]> {
    let leader = timeline.world().leader()?;
    let servers = timeline.world().view().servers;
    let voters: Vec<ServerId> =
        servers.iter().filter(|server| server.kind == MemberKind::Participant).map(|server| server.id).collect();

    let place = voters.iter().position(|id| *id == leader)?;
    Some([leader, voters[(place + voters.len() / 2) % voters.len()]])
}
