//! What znodes and clients mean in a recipe. Only a client's recipe says what a znode is for, never its name.

use super::replicas::Replica;
use super::{Line, activity, names};
use crate::pictures::Scene;
use zebu_core::recipe::{Kind, RecipeView, State};
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::ClientView;
use zebu_core::tree::{NodeKind, Tree};

/// The client that owns an ephemeral znode.
pub(super) fn owner(scene: &Scene<'_>, tree: &Tree, path: &str) -> Option<ClientId> {
    let NodeKind::Ephemeral(session) = tree.get(path)?.kind() else { return None };
    activity::client_of(scene, session)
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
pub(in crate::pictures) fn belief(scene: &Scene<'_>, client: &ClientView) -> Option<(&'static str, bool)> {
    let recipe = client.recipe.as_ref().filter(|recipe| recipe.token.is_some() && recipe.state == State::Holding)?;
    let is_wrong = Replica::newest(scene).is_some_and(|newest| is_mistaken(scene, newest.tree, client));
    (!client.ended && recipe.kind != Kind::Consumer).then(|| (holding(recipe, is_wrong).1, is_wrong))
}

/// What a znode is for.
pub(super) fn purpose(scene: &Scene<'_>, tree: &Tree, path: &str) -> Option<Line> {
    let mut recipes = scene.view.clients.iter().filter_map(|client| client.recipe.as_ref());
    recipes.find_map(
        |recipe| if recipe.path == path { subject(scene, tree, recipe) } else { item(scene, tree, recipe, path) },
    )
}

fn subject(scene: &Scene<'_>, tree: &Tree, recipe: &RecipeView) -> Option<Line> {
    let state = |class, key| Some(Line::new(class, scene.texts.t(key)));
    let title = |key| Some(Line::new("soft-text", scene.texts.t(key)).minor());
    let (node, is_over) = (tree.get(&recipe.path), matches!(recipe.state, State::Over | State::Failed));
    match recipe.kind {
        Kind::Barrier if node.is_none() => state("good-text", "znodes.barrier.open"),
        Kind::Lock if node.is_none() => state("soft-text", "znodes.lock.free"),
        Kind::QueueLock | Kind::ReadLock | Kind::WriteLock if node?.children().is_empty() => {
            state("soft-text", "znodes.lock.free")
        }
        _ if is_over => None,
        Kind::DoubleBarrier if node?.children().contains("ready") => state("good-text", "znodes.barrier.complete"),
        Kind::Barrier | Kind::DoubleBarrier => state("alarm-text", "znodes.barrier.closed"),
        Kind::QueueLock => title("znodes.for.lock-queue"),
        Kind::ReadLock | Kind::WriteLock => title("znodes.for.shared-lock"),
        Kind::Member | Kind::Members => title("znodes.for.members"),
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
fn item(scene: &Scene<'_>, tree: &Tree, recipe: &RecipeView, path: &str) -> Option<Line> {
    let is_queue = matches!(recipe.kind, Kind::Producer | Kind::Consumer);
    if !is_queue || names::parent(path)? != names::child(&recipe.path, "items") || !tree.exists(path) {
        return None;
    }
    Some(match owner(scene, tree, &names::child(&names::child(&recipe.path, "taken"), names::name(path))) {
        Some(client) => {
            Line::new("good-text", scene.texts.fill("znodes.item.taken", &[("id", &client)])).or(client.to_string())
        }
        None => Line::new("soft-text", scene.texts.t("znodes.item.free")),
    })
}

/// What a client does in its recipe.
pub(super) fn doing(scene: &Scene<'_>, tree: &Tree, client: &ClientView, recipe: &RecipeView) -> Vec<Line> {
    let details = recipe.details.as_deref().filter(|details| !details.is_empty());
    let says = |class, key| Line::new(class, scene.texts.fill(key, &[("what", &details.unwrap_or("–"))]));
    let line = match (recipe.state, recipe.kind) {
        (State::Holding | State::Unsure, _) => {
            let (class, key) = holding(recipe, is_mistaken(scene, tree, client));
            says(class, key)
        }
        (State::Failed, _) => says("alarm-text", "znodes.does.failed"),
        (State::Over, Kind::Barrier) => says("good-text", "znodes.does.passed"),
        (State::Over, Kind::DoubleBarrier) => says("good-text", "znodes.does.left"),
        (State::Over, _) => {
            match recipe.node.as_deref().and_then(names::sequence).filter(|_| recipe.kind == Kind::Naming) {
                Some(number) => Line::new("good-text", scene.texts.fill("znodes.does.number", &[("n", &number)])),
                None => says("soft-text", "znodes.does.finished"),
            }
        }
        (State::Leaving, Kind::DoubleBarrier) => says("bold-text", "znodes.does.waits-to-leave"),
        (State::Leaving, _) => says("", "znodes.does.releases"),
        (State::Waiting, Kind::DoubleBarrier) => says("", "znodes.does.waits-for-others"),
        (State::Waiting, _) => match predecessor(scene, tree, recipe) {
            Some(other) => Line::new("", scene.texts.fill("znodes.does.waits-for", &[("id", &other)])),
            None => says("", "znodes.does.waits"),
        },
        (_, Kind::Config) => says("bold-text", "znodes.does.uses"),
        (_, Kind::Members) => says("bold-text", "znodes.does.sees"),
        (_, Kind::Collector) => says("bold-text", "znodes.does.collects"),
        (_, Kind::Assigner) => says("", "znodes.does.assigns"),
        (_, Kind::Producer) => says("", "znodes.does.produces"),
        (State::Away, _) => return Vec::new(),
        (_, Kind::Member) if recipe.node.is_some() => says("", "znodes.does.member"),
        (State::Trying | State::Watching | State::Idle, _) => says("soft-text", "znodes.does.tries"),
    };

    let token = recipe.token.map(|token| Line::new("", scene.texts.fill("znodes.token", &[("zxid", &token)])));
    let has_rival = scene.view.clients.iter().any(|other| is_mistaken(scene, tree, other));
    [line].into_iter().chain(token.filter(|_| has_rival || recipe.kind == Kind::Election)).collect()
}

/// The style and the text for a client that believes that it holds something.
fn holding(recipe: &RecipeView, is_mistaken: bool) -> (&'static str, &'static str) {
    let (sure, unsure, mistaken) = match recipe.kind {
        Kind::Election => ("znodes.does.master", "znodes.does.master.unsure", "znodes.does.master.mistaken"),
        Kind::Consumer => ("znodes.does.works", "znodes.does.works", "znodes.does.works"),
        Kind::DoubleBarrier => ("znodes.does.inside", "znodes.does.inside", "znodes.does.inside"),
        _ => ("znodes.does.holds", "znodes.does.holds.unsure", "znodes.does.holds.mistaken"),
    };
    match (recipe.state, is_mistaken) {
        (State::Unsure, _) => ("tree-news-text", unsure),
        (_, true) => ("alarm-text", mistaken),
        (_, false) => ("good-text", sure),
    }
}

fn predecessor(scene: &Scene<'_>, tree: &Tree, recipe: &RecipeView) -> Option<ClientId> {
    owner(scene, tree, &recipe.path)
        .or_else(|| owner(scene, tree, &names::child(&recipe.path, recipe.details.as_ref()?)))
}
