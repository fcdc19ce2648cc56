//! What a client's menu does with one click: watch, create an ephemeral znode, take a lock and release it.

use crate::action::Action;
use crate::forms::request::{absolute, newest, word};
use crate::history::preparation::WORKERS;
use crate::pictures::tree::recipes::is_lock;
use crate::texts::Key;
use crate::texts::recipes::is_running;
use zebu_core::id::ServerId;
use zebu_core::recipe::{Kind, RecipeView, State};
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::{ClientView, DisplayState, TranscriptEntry, WorldView};
use zebu_live::znodes::is_within;

/// The lock that clients take, unless the run has another.
const LOCK: &str = "/locks";

/// The znode that the menu offers in a run without data.
const FIRST_PATH: &str = "/x";

/// What a client can do about the lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LockOffer {
    /// With the line of its recipe.
    Take(String),
    Release,
    StopWaiting,
}

/// The znode that the form begins with: the subject of the picture, unless that belongs to a client or a recipe.
pub fn usual_path(view: &WorldView, subject: Option<&str>) -> String {
    if let Some(subject) = subject.filter(|subject| is_shared(view, subject)) {
        return subject.into();
    }

    let znodes = view.servers.iter().flat_map(|server| &server.tree);
    let with_values = znodes.filter(|znode| !znode.data.is_empty() && is_shared(view, &znode.path));
    with_values.max_by_key(|znode| znode.mzxid).map_or(FIRST_PATH, |znode| &znode.path).into()
}

fn is_shared(view: &WorldView, znode: &str) -> bool {
    let is_ephemeral = newest(view, znode).is_some_and(|znode| znode.owner.is_some());
    let mut reserved = locks(view).map(|lock| lock.path.as_str()).chain([WORKERS, LOCK, "/zookeeper"]);
    !is_ephemeral && !reserved.any(|parent| is_within(znode, parent))
}

/// Watches the value of a znode. Of a mere parent it watches the children, and of a missing znode the creation.
pub fn watch(view: &WorldView, path: &str) -> Result<String, Key> {
    let path = absolute(path);
    let has_children = || {
        let mut znodes = view.servers.iter().flat_map(|server| &server.tree);
        znodes.any(|znode| znode.path != path && is_within(&znode.path, &path))
    };

    let operation = match newest(view, &path) {
        _ if path == "/" => "ls",
        None => "stat",
        Some(znode) if znode.data.is_empty() && (path == WORKERS || has_children()) => "ls",
        Some(_) => "get",
    };
    Ok(format!("{operation} -w {}", word(&path)?))
}

/// Creates an ephemeral znode. Unless a free path was typed, it is named after the client: `/workers/a`, and then
/// `/workers/a2`.
pub fn ephemeral(view: &WorldView, client: ClientId, typed: Option<&str>) -> String {
    let free = typed.map(absolute).filter(|path| path != "/" && !is_taken(view, path));
    if let Some(path) = free.and_then(|path| word(&path).ok()) {
        return format!("create -e {path}");
    }

    let parent = if newest(view, WORKERS).is_some_and(|znode| znode.owner.is_none()) { WORKERS } else { "" };
    let first = format!("{parent}/{}", client.to_string().to_ascii_lowercase());

    let mut path = first.clone();
    let mut number = 1;
    while is_taken(view, &path) {
        number += 1;
        path = format!("{first}{number}");
    }
    format!("create -e {path}")
}

/// Whether a znode exists, or is on its way.
fn is_taken(view: &WorldView, path: &str) -> bool {
    let entries = view.clients.iter().filter(|client| !client.ended).flat_map(|client| &client.transcript);
    let mut pending = entries.filter(|entry| entry.is_pending()).filter_map(TranscriptEntry::request);
    newest(view, path).is_some() || pending.any(|request| request.path() == Some(path))
}

impl LockOffer {
    /// `None` while the client runs another recipe. A new client has no view yet.
    pub fn of(view: &WorldView, client: Option<&ClientView>) -> Option<LockOffer> {
        let own = client.and_then(|client| client.recipe.as_ref()).filter(|recipe| is_running(recipe));
        let Some(own) = own else {
            // All clients queue for the same lock.
            let (kind, path) = locks(view).next().map_or((Kind::QueueLock, LOCK), |lock| (lock.kind, &lock.path));
            return Some(LockOffer::Take(format!("{kind} {path}")));
        };

        let holds = matches!(own.state, State::Holding | State::Unsure | State::Leaving);
        is_lock(own.kind).then_some(if holds { LockOffer::Release } else { LockOffer::StopWaiting })
    }

    pub fn label(&self) -> Key {
        match self {
            LockOffer::Take(_) => Key::RequestLockTake,
            LockOffer::Release => Key::RequestLockRelease,
            LockOffer::StopWaiting => Key::RequestLockStopWaiting,
        }
    }
}

/// Starts the recipe of [`LockOffer::Take`]. A recipe finds a missing parent only by a refusal, which every log would
/// show, so the parent of the usual lock is created first.
pub fn take_lock(view: &WorldView, client: ClientId, line: String) -> Vec<Action> {
    if line != format!("{} {LOCK}", Kind::QueueLock) || is_taken(view, LOCK) {
        return vec![Action::RunRecipe { client, line }];
    }

    // The request connects a new client.
    let parent = Action::Ask { client, via: None, line: format!("create {LOCK}") };
    vec![parent, Action::Command(Command::RunRecipe { client, line })]
}

/// The recipes of the exclusive locks that clients use or have used.
fn locks(view: &WorldView) -> impl Iterator<Item = &RecipeView> {
    let recipes = view.clients.iter().filter_map(|client| client.recipe.as_ref());
    recipes.filter(|recipe| is_lock(recipe.kind) && recipe.kind != Kind::ReadLock)
}

/// Starts a client that has ended again, with a new session. `None` while its old session lasts, whose znodes would
/// seem to belong to the new one.
pub fn restart(view: &WorldView, client: &ClientView, home: Option<ServerId>) -> Option<Command> {
    let running = view.servers.iter().filter(|server| server.state != DisplayState::Down);
    let newest = running.clone().max_by_key(|server| server.committed)?;
    if newest.sessions.iter().any(|session| Some(session.id) == client.session) {
        return None;
    }

    let server = running.map(|server| server.id).find(|id| Some(*id) == home).unwrap_or(newest.id);
    Some(Command::Connect { client: client.id, server })
}
