//! The server beside which a client is drawn.

use super::LOOK_BACK;
use crate::islands;
use crate::pictures::Scene;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command, Operation};
use zebu_core::sim::trace::{SessionChange, TraceEvent};
use zebu_core::sim::view::ClientView;

/// A client without a connection tries one server after the other. It stays where it was until one accepts it, but
/// is never drawn on the wrong side of a wall that holds it.
pub fn home(scene: &Scene<'_>, client: &ClientView) -> Option<ServerId> {
    if client.connected {
        return client.server;
    }

    let possible =
        held_on(scene, client).unwrap_or_else(|| scene.view.servers.iter().map(|server| server.id).collect());
    last_server(scene, client.id).filter(|server| possible.contains(server)).or(possible.first().copied())
}

/// The island that a client can't leave by itself.
fn held_on(scene: &Scene<'_>, client: &ClientView) -> Option<Vec<ServerId>> {
    let reaches_all = scene.mirror.is_some() || scene.world.simulation().is_some_and(|world| !world.clients_stay());
    if reaches_all {
        return None;
    }

    let tried = client.server?;
    islands::of(scene.view).into_iter().find(|island| island.contains(&tried))
}

/// The server that it has last used, or was sent to.
fn last_server(scene: &Scene<'_>, id: ClientId) -> Option<ServerId> {
    scene.events.iter().rev().take(LOOK_BACK).find_map(|entry| match &*entry.what {
        TraceEvent::Session { client, what: SessionChange::Resumed { server }, .. }
        | TraceEvent::Asked { client, server: Some(server), .. }
        | TraceEvent::Command { command: Command::Connect { client, server } }
        | TraceEvent::Command { command: Command::Operate { server, what: Operation::TakeClient(client) } } => {
            (*client == id).then_some(*server)
        }
        _ => None,
    })
}
