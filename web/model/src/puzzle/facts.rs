//! What the ladder asks about a world.

use zebu_core::id::Epoch;
use zebu_core::recipe;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::protocol::Stage;
use zebu_core::sim::view::{DisplayState, ServerView, WorldView};

pub(super) const A: ClientId = ClientId(0);
pub(super) const B: ClientId = ClientId(1);

pub(super) fn count(view: &WorldView, condition: impl Fn(&ServerView) -> bool) -> usize {
    view.servers.iter().filter(|server| condition(server)).count()
}

pub(super) fn runs(server: &ServerView) -> bool {
    server.state != DisplayState::Down
}

/// How many running servers have this value.
pub(super) fn copies(view: &WorldView, path: &str, data: &str) -> usize {
    count(view, |server| runs(server) && server.tree.iter().any(|znode| znode.path == path && znode.data == data))
}

pub(super) fn has_on_disk(server: &ServerView, path: &str) -> bool {
    let mut stored = server.log.iter().filter(|cell| cell.synced).flat_map(|cell| cell.transaction.parts());
    stored.any(|part| part.path() == Some(path))
}

/// How many running servers of a compared protocol are in this stage.
pub(super) fn in_stage(view: &WorldView, stage: Stage) -> usize {
    count(view, |server| runs(server) && server.protocol.as_ref().is_some_and(|state| state.stage == stage))
}

pub(super) fn has_new_leader(view: &WorldView) -> bool {
    count(view, |server| server.state == DisplayState::Leading && server.serving && server.epoch > Epoch(1)) > 0
}

/// Whether a client was told that this request has succeeded.
pub(super) fn is_confirmed(view: &WorldView, line: &str) -> bool {
    let mut requests = view.clients.iter().flat_map(|client| &client.transcript);
    requests.any(|entry| entry.confirmed().is_some_and(|request| &*request.line == line))
}

pub(super) fn holds_lock(view: &WorldView, id: ClientId) -> bool {
    let client = view.clients.iter().find(|client| client.id == id && !client.ended);
    client.and_then(|client| client.recipe.as_ref()).is_some_and(|lock| lock.state == recipe::State::Holding)
}
