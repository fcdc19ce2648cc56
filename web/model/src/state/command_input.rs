//! Turns what was typed or pressed into commands and setups. A new client is connected first.

use crate::forms::groups::{self, GroupsError};
use crate::settings::{OBSERVERS, SERVERS, free_setup};
use crate::state::notice::Notice;
use crate::state::playback::Playback;
use crate::texts::{Key, Texts};
use zebu_core::config::MemberKind;
use zebu_core::id::ServerId;
use zebu_core::scenario::Setup;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::{DisplayState, WorldView};
use zebu_core::sim::{CommandError, PublishedBug, WorldSpec};

/// The commands for a request of a client.
pub(super) fn ask(
    view: &WorldView,
    selected: ServerId,
    client: ClientId,
    via: Option<ServerId>,
    line: String,
) -> Vec<Command> {
    if has_client(view, client) {
        return vec![Command::Ask { client, line, via }];
    }

    let server = via.unwrap_or_else(|| server_for_client(view, selected));
    vec![Command::Connect { client, server }, Command::Ask { client, line, via: None }]
}

pub(super) fn run_recipe(
    view: &WorldView,
    selected: ServerId,
    client: ClientId,
    line: String,
) -> Result<Vec<Command>, Notice> {
    // A mistyped recipe must not create a new client.
    line.parse::<zebu_core::recipe::Spec>().map_err(CommandError::Recipe)?;
    Ok(connected(view, selected, client, Command::RunRecipe { client, line }))
}

/// The request goes through the first usable client, or else through a new one.
pub(super) fn change_members(
    playback: &Playback,
    selected: ServerId,
    join: Vec<(ServerId, MemberKind)>,
    leave: Vec<ServerId>,
) -> Result<Vec<Command>, Notice> {
    if join.is_empty() && leave.is_empty() {
        return Err(Notice::new(Key::MembersSame));
    }

    let usable = playback.view.clients.iter().find(|client| !client.ended && !client.paused && !client.cut);
    let client = usable.map_or_else(|| playback.free_client(), |client| client.id);
    Ok(connected(&playback.view, selected, client, Command::Reconfig { client, join, leave }))
}

/// Cuts the network into groups, as typed.
pub(super) fn partition(playback: &Playback, text: &str) -> Result<Vec<Command>, Notice> {
    match groups::parse(text, &playback.servers()) {
        Ok(groups) => Ok(vec![Command::Partition { groups }]),
        Err(GroupsError::NoServer(what)) => Err(Notice::new(Key::ErrorGroups).with("what", what)),
        Err(GroupsError::Twice(id)) => Err(Notice::new(Key::ErrorGroupsTwice).with("id", id)),
        Err(GroupsError::TooFew) => Err(Notice::new(Key::ErrorGroupsFew)),
    }
}

pub(super) fn kill_or_restart(playback: &Playback, server: ServerId) -> Command {
    let is_down = playback.server(server).is_none_or(|shown| shown.state == DisplayState::Down);
    if is_down { Command::Restart { server } } else { Command::Kill { server } }
}

pub(super) fn pause_or_resume(playback: &Playback, server: ServerId) -> Command {
    let is_paused = playback.server(server).is_some_and(|shown| shown.paused);
    if is_paused { Command::Resume { server } } else { Command::Pause { server } }
}

/// The setup that the dialog asks for.
pub(super) fn setup(spec: WorldSpec, bug: Option<PublishedBug>, texts: &Texts) -> Result<Setup, Notice> {
    check_number(texts, Key::SetupServers, spec.servers, SERVERS)?;
    check_number(texts, Key::SetupObservers, spec.observers, (0, OBSERVERS))?;
    if spec.protocol.is_zookeeper() {
        return Ok(free_setup(spec).with_bug(bug));
    }

    // Only ZooKeeper has these.
    Ok(Setup::new(WorldSpec { observers: 0, broken: None, reconfig: false, ..spec }).with_bug(None))
}

fn check_number(texts: &Texts, what: Key, number: u32, (low, high): (u32, u32)) -> Result<(), Notice> {
    if (low..=high).contains(&number) {
        return Ok(());
    }
    Err(Notice::new(Key::ErrorNumber).with("what", texts.t(what)).with("from", low).with("to", high))
}

pub(super) fn has_client(view: &WorldView, id: ClientId) -> bool {
    view.clients.iter().any(|client| client.id == id)
}

/// The command of a client, after the one that connects it if it is new.
fn connected(view: &WorldView, selected: ServerId, client: ClientId, command: Command) -> Vec<Command> {
    if has_client(view, client) {
        return vec![command];
    }
    vec![Command::Connect { client, server: server_for_client(view, selected) }, command]
}

fn server_for_client(view: &WorldView, selected: ServerId) -> ServerId {
    view.servers.iter().find(|server| server.serving).map_or(selected, |server| server.id)
}
