//! The commands that bring a server or a client to another side. Dragging and the menus give the same ones.

use crate::islands;
use crate::pictures::Scene;
use crate::pictures::stage::home;
use crate::texts::{Key, Texts};
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command, Operation};
use zebu_core::sim::view::{DisplayState, WorldView};

/// A client that can be moved to another server.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct MovableClient {
    pub id: ClientId,
    /// The server beside which it stands.
    pub(super) home: ServerId,
}

/// A move as a menu offers it.
pub struct Offer {
    pub label: String,
    pub commands: Vec<Command>,
}

impl MovableClient {
    /// Those that are awake. Real clients choose their servers, and those of a deployment belong to a site.
    pub(crate) fn all(scene: &Scene<'_>) -> Vec<MovableClient> {
        if scene.mirror.is_some() || scene.world.simulation().is_some_and(|world| world.deployment().is_some()) {
            return Vec::new();
        }

        let awake = scene.view.clients.iter().filter(|client| !client.ended && !client.paused);
        awake.filter_map(|client| Some(MovableClient { id: client.id, home: home(scene, client)? })).collect()
    }
}

/// To each other island, and away from its own.
pub fn of_server(view: &WorldView, server: ServerId, texts: &Texts) -> Vec<Offer> {
    let all: Vec<ServerId> = view.servers.iter().map(|server| server.id).collect();
    let offer = |island: Vec<ServerId>| {
        if island.contains(&server) {
            Offer { label: texts.t(Key::ServerIsolate), commands: move_server(server, &[], &all) }
        } else {
            Offer { label: label(&island, texts), commands: move_server(server, &island, &all) }
        }
    };
    islands::of(view).into_iter().filter(|island| *island != [server]).map(offer).collect()
}

/// To each other island, and there to the server that is most likely to answer.
pub fn of_client(view: &WorldView, client: MovableClient, texts: &Texts) -> Vec<Offer> {
    let offer = |island: Vec<ServerId>| {
        let members = view.servers.iter().filter(|server| island.contains(&server.id));
        let best = members.max_by_key(|server| {
            (server.state != DisplayState::Down && !server.paused, server.state == DisplayState::Leading)
        })?;
        Some(Offer { label: label(&island, texts), commands: vec![move_client(client.id, best.id)] })
    };
    islands::of(view).into_iter().filter(|island| !island.contains(&client.home)).filter_map(offer).collect()
}

pub(super) fn label(destination: &[ServerId], texts: &Texts) -> String {
    texts.fill(Key::GestureJoin, &[("servers", &texts.servers(destination))])
}

/// The commands after which a server reaches these others, and nobody else.
pub(super) fn move_server(server: ServerId, others: &[ServerId], all: &[ServerId]) -> Vec<Command> {
    let (group, rest): (Vec<_>, Vec<_>) = all.iter().partition(|id| **id == server || others.contains(id));
    let partition = (!rest.is_empty()).then(|| Command::Partition { groups: vec![group, rest] });
    let repairs = others.iter().map(|other| Command::Heal { from: server, to: *other, both: true });
    repairs.chain(partition).collect()
}

pub(super) fn move_client(client: ClientId, server: ServerId) -> Command {
    Command::Operate { server, what: Operation::TakeClient(client) }
}
