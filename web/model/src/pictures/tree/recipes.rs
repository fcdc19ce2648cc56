//! What znodes and clients mean in a recipe. Only a client's recipe says what a znode is for, never its name.

use super::replicas::Replica;
use super::{TreeLine, names};
use crate::pictures::Scene;
use crate::texts::Key;
use zebu_core::recipe::{Kind, RecipeView, State};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::ClientView;
use zebu_core::tree::{NodeKind, Tree};

/// The client that owns an ephemeral znode.
pub(super) fn owner(scene: &Scene<'_>, tree: &Tree, path: &str) -> Option<ClientId> {
    let NodeKind::Ephemeral(session) = tree.get(path)?.kind() else { return None };
    names::client_of(scene, session)
}

/// The znode by which a client believes that it holds something.
pub(super) fn held(client: &ClientView) -> Option<String> {
    let recipe = client.recipe.as_ref().filter(|recipe| matches!(recipe.state, State::Holding | State::Unsure))?;
    Some(match recipe.kind {
        Kind::Lock | Kind::Election => recipe.path.clone(),
        Kind::Consumer => names::child(&names::child(&recipe.path, "taken"), recipe.node.as_ref()?),
        _ => names::child(&recipe.path, recipe.node.as_ref()?),
    })
}

/// Whether a client believes that it holds something which the servers have taken away.
pub(super) fn is_mistaken(scene: &Scene<'_>, tree: &Tree, client: &ClientView) -> bool {
    held(client).is_some_and(|path| owner(scene, tree, &path) != Some(client.id))
}

/// For a holder of a lock or of an office: the key of the text for what it believes, and whether that is wrong.
pub(in crate::pictures) fn belief(scene: &Scene<'_>, client: &ClientView) -> Option<(Key, bool)> {
    let recipe = client.recipe.as_ref().filter(|recipe| recipe.token.is_some() && recipe.state == State::Holding)?;
    let is_wrong = Replica::newest(scene).is_some_and(|newest| is_mistaken(scene, newest.tree, client));
    (!client.ended && recipe.kind != Kind::Consumer).then(|| (holding(recipe, is_wrong).1, is_wrong))
}

/// What a znode is for.
pub(super) fn purpose(scene: &Scene<'_>, tree: &Tree, path: &str) -> Option<TreeLine> {
    let mut recipes = scene.view.clients.iter().filter_map(|client| client.recipe.as_ref());
    recipes.find_map(
        |recipe| if recipe.path == path { subject(scene, tree, recipe) } else { item(scene, tree, recipe, path) },
    )
}

fn subject(scene: &Scene<'_>, tree: &Tree, recipe: &RecipeView) -> Option<TreeLine> {
    let state = |class, key| Some(TreeLine::new(class, scene.texts.t(key)));
    let title = |key| Some(TreeLine::new("soft-text", scene.texts.t(key)).minor());
    let (node, is_over) = (tree.get(&recipe.path), matches!(recipe.state, State::Over | State::Failed));
    match recipe.kind {
        Kind::Barrier if node.is_none() => state("good-text", Key::ZnodesBarrierOpen),
        Kind::Lock if node.is_none() => state("soft-text", Key::ZnodesLockFree),
        Kind::QueueLock | Kind::ReadLock | Kind::WriteLock if node?.children().is_empty() => {
            state("soft-text", Key::ZnodesLockFree)
        }
        _ if is_over => None,
        Kind::DoubleBarrier if node?.children().contains("ready") => state("good-text", Key::ZnodesBarrierComplete),
        Kind::Barrier | Kind::DoubleBarrier => state("alarm-text", Key::ZnodesBarrierClosed),
        Kind::QueueLock => title(Key::ZnodesForLockQueue),
        Kind::ReadLock | Kind::WriteLock => title(Key::ZnodesForSharedLock),
        Kind::Member | Kind::Members => title(Key::ZnodesForMembers),
        // The clients' texts or the children say it.
        Kind::Lock
        | Kind::Election
        | Kind::Producer
        | Kind::Consumer
        | Kind::Collector
        | Kind::Assigner
        | Kind::Config
        | Kind::Naming => None,
    }
}

/// Who has taken an element of a queue.
fn item(scene: &Scene<'_>, tree: &Tree, recipe: &RecipeView, path: &str) -> Option<TreeLine> {
    let is_queue = matches!(recipe.kind, Kind::Producer | Kind::Consumer);
    if !is_queue || names::parent(path)? != names::child(&recipe.path, "items") || !tree.exists(path) {
        return None;
    }
    Some(match owner(scene, tree, &names::child(&names::child(&recipe.path, "taken"), names::name(path))) {
        Some(client) => TreeLine::new("good-text", scene.texts.fill(Key::ZnodesItemTaken, &[("id", &client)]))
            .or(client.to_string()),
        None => TreeLine::new("soft-text", scene.texts.t(Key::ZnodesItemFree)),
    })
}

/// Whether a consumer claims an element with this znode. It only copies the element's name, with its number.
pub(super) fn is_claim(scene: &Scene<'_>, path: &str) -> bool {
    let mut recipes = scene.view.clients.iter().filter_map(|client| client.recipe.as_ref());
    recipes.any(|recipe| recipe.kind == Kind::Consumer && names::is_in(path, &names::child(&recipe.path, "taken")))
}

/// What a client does in its recipe.
pub(super) fn doing(scene: &Scene<'_>, tree: &Tree, client: &ClientView, recipe: &RecipeView) -> Vec<TreeLine> {
    let details = recipe.details.as_deref().filter(|details| !details.is_empty());
    let says = |class, key| TreeLine::new(class, scene.texts.fill(key, &[("what", &details.unwrap_or("–"))]));
    let line = match (recipe.state, recipe.kind) {
        (State::Holding | State::Unsure, _) => {
            let (class, key) = holding(recipe, is_mistaken(scene, tree, client));
            says(class, key)
        }
        (State::Failed, _) => says("alarm-text", Key::ZnodesDoesFailed),
        (State::Over, Kind::Barrier) => says("good-text", Key::ZnodesDoesPassed),
        (State::Over, Kind::DoubleBarrier) => says("good-text", Key::ZnodesDoesLeft),
        (State::Over, _) => number(scene, recipe).unwrap_or_else(|| says("soft-text", Key::ZnodesDoesFinished)),
        (State::Leaving, Kind::DoubleBarrier) => says("bold-text", Key::ZnodesDoesWaitsToLeave),
        (State::Leaving, _) => says("", Key::ZnodesDoesReleases),
        (State::Waiting, Kind::DoubleBarrier) => says("", Key::ZnodesDoesWaitsForOthers),
        (State::Waiting, _) => waiting(scene, tree, recipe),
        (_, Kind::Config) => says("bold-text", Key::ZnodesDoesUses),
        (_, Kind::Members) => says("bold-text", Key::ZnodesDoesSees),
        (_, Kind::Collector) => says("bold-text", Key::ZnodesDoesCollects),
        (_, Kind::Assigner) => says("", Key::ZnodesDoesAssigns),
        (_, Kind::Producer) => says("", Key::ZnodesDoesProduces),
        (State::Away, _) => return Vec::new(),
        (_, Kind::Member) if recipe.node.is_some() => says("", Key::ZnodesDoesMember),
        (State::Trying | State::Watching | State::Idle, _) => says("soft-text", Key::ZnodesDoesTries),
    };

    let token = recipe.token.map(|token| TreeLine::new("", scene.texts.fill(Key::ZnodesToken, &[("zxid", &token)])));
    let has_rival = scene.view.clients.iter().any(|other| is_mistaken(scene, tree, other));
    [line].into_iter().chain(token.filter(|_| has_rival || recipe.kind == Kind::Election)).collect()
}

/// The unique number that a client has got.
pub(super) fn number(scene: &Scene<'_>, recipe: &RecipeView) -> Option<TreeLine> {
    let number = names::sequence(recipe.node.as_deref()?).filter(|_| recipe.kind == Kind::Naming)?;
    Some(TreeLine::new("good-text", scene.texts.fill(Key::ZnodesDoesNumber, &[("n", &number)])))
}

/// Whether a recipe hands out numbers with the znodes of this name.
pub(super) fn is_number(scene: &Scene<'_>, path: &str) -> bool {
    let mut recipes = scene.view.clients.iter().filter_map(|client| client.recipe.as_ref());
    recipes.any(|recipe| recipe.kind == Kind::Naming && path.starts_with(&recipe.path))
}

/// The style and the text for a client that believes that it holds something.
fn holding(recipe: &RecipeView, is_mistaken: bool) -> (&'static str, Key) {
    let (sure, unsure, mistaken) = match recipe.kind {
        Kind::Election => (Key::ZnodesDoesMaster, Key::ZnodesDoesMasterUnsure, Key::ZnodesDoesMasterMistaken),
        Kind::Consumer => (Key::ZnodesDoesWorks, Key::ZnodesDoesWorks, Key::ZnodesDoesWorks),
        Kind::DoubleBarrier => (Key::ZnodesDoesInside, Key::ZnodesDoesInside, Key::ZnodesDoesInside),
        _ => (Key::ZnodesDoesHolds, Key::ZnodesDoesHoldsUnsure, Key::ZnodesDoesHoldsMistaken),
    };
    match (recipe.state, is_mistaken) {
        (State::Unsure, _) => ("bold-text", unsure),
        (_, true) => ("alarm-text", mistaken),
        (_, false) => ("good-text", sure),
    }
}

/// For whom a client waits.
pub(super) fn waiting(scene: &Scene<'_>, tree: &Tree, recipe: &RecipeView) -> TreeLine {
    match predecessor(scene, tree, recipe) {
        Some(other) => TreeLine::new("", scene.texts.fill(Key::ZnodesDoesWaitsFor, &[("id", &other)])),
        None => TreeLine::new("", scene.texts.t(Key::ZnodesDoesWaits)),
    }
}

fn predecessor(scene: &Scene<'_>, tree: &Tree, recipe: &RecipeView) -> Option<ClientId> {
    owner(scene, tree, &recipe.path)
        .or_else(|| owner(scene, tree, &names::child(&recipe.path, recipe.details.as_ref()?)))
}

pub(crate) fn is_lock(kind: Kind) -> bool {
    matches!(kind, Kind::Lock | Kind::QueueLock | Kind::ReadLock | Kind::WriteLock)
}
