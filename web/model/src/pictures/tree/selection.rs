//! Chooses the znodes that are worth drawing, the most important first. The work depends little on the size of the tree.

use super::activity::{ClientActivity, Tie};
use super::replicas::{self, Replica};
use super::znode::{Presence, Znode};
use super::{TreeFacts, TreeScale, names, recipes};
use crate::pictures::Scene;
use std::cmp::Reverse;
use zebu_core::collections::{BTreeSet, order};
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::stream::message::Operation;
use zebu_core::tree::{Tree, path};
use zebu_core::wire::client::EventKind;

/// The most znodes that are chosen for one reason, without zoom.
const MAX_COUNT: f64 = 24.0;

/// The most znodes that the stage chooses for one reason, and the most deleted ones that it keeps.
const MAX_IN_PART: usize = 10;
const MAX_GONE: usize = 2;

/// The most znodes that are chosen because they have changed, or differ.
const MAX_CHANGES: usize = 10;

/// The bytes of a value that are searched.
const SEARCHED_BYTES: usize = 256;

/// The znodes that may be drawn.
pub(super) struct Selection {
    /// With all their ancestors, parents before children.
    pub znodes: Vec<Znode>,
    /// Positions in `znodes`, the most important first.
    pub wanted: Vec<usize>,
    /// How many of `wanted` the story is about.
    in_story: usize,
    /// The number of znodes that the search has found.
    pub found: Option<usize>,
    /// Whether a znode has a button for the children that are left out.
    pub can_unfold: bool,
}

impl Selection {
    /// For the enlarged tree, with the marks of `activities`.
    pub fn new(facts: &TreeFacts<'_>, replica: &Replica<'_>, activities: &[&ClientActivity<'_>]) -> Selection {
        let options = &facts.scene.options.tree;
        let most = (MAX_COUNT * options.zoom) as usize;
        let changed = changed(facts, replica);
        let (found, matches) = match replica.branches {
            Some(branches) => {
                let found = branches.excerpt.found.as_ref();
                let paths = found.map(|found| {
                    found.paths.iter().map(String::as_str).filter(|path| replica.tree.exists(path)).collect()
                });
                (paths, found.map(|found| found.matches))
            }
            None => (options.query().map(|query| search(replica.tree, query)), None),
        };
        let paths = match &found {
            Some(found) => found.iter().take(most).map(|path| String::from(*path)).collect(),
            None => interesting(facts, replica, &changed, most),
        };

        let mut selection = Selection::of(facts, replica, activities, &paths, &changed);
        if let Some(found) = found {
            selection.found = Some(matches.unwrap_or(found.len()));
            for znode in &mut selection.znodes {
                znode.is_found = paths.contains(&znode.path);
            }
        }
        selection
    }

    /// For the stage: the subject, the znodes with marks, and then those that were written last.
    pub fn for_part(facts: &TreeFacts<'_>, replica: &Replica<'_>, subject: Option<&str>) -> Selection {
        let gone = gone(facts, replica);
        let mut paths = used(facts, replica, MAX_IN_PART);
        // The last one in the queue of a lock doesn't jump it.
        let is_queued = |path: &str| names::sequence(path).is_some() && paths.iter().any(|used| used == path);
        if let Some(subject) = subject.filter(|path| replica.tree.exists(path) && !is_queued(path)) {
            paths.insert(0, subject.into());
        }
        paths.extend_from_slice(&gone);
        let in_story = paths.len() + 1;

        let mut written: Vec<_> = names::listed(&replica.server.tree).collect();
        order::sort_by_key(&mut written, |znode| Reverse(znode.mzxid));
        paths.extend(written.iter().take(MAX_IN_PART).map(|znode| znode.path.clone()));
        Selection { in_story, ..Selection::of(facts, replica, &Vec::from_iter(&facts.activities), &paths, &gone) }
    }

    /// The root and `paths`, with their ancestors.
    fn of(
        facts: &TreeFacts<'_>,
        replica: &Replica<'_>,
        activities: &[&ClientActivity<'_>],
        paths: &[String],
        changed: &[String],
    ) -> Selection {
        let paths: Vec<&str> = [path::ROOT].into_iter().chain(paths.iter().map(String::as_str)).collect();
        let all: BTreeSet<&str> = paths.iter().flat_map(|wanted| path::with_ancestors(wanted)).collect();
        let mut all: Vec<&str> = all.into_iter().collect();
        order::sort_by(&mut all, |one, other| names::compare(one, other));
        let position = |path: &str| all.binary_search_by(|other| names::compare(other, path)).ok();

        let mut znodes = Vec::new();
        for path in &all {
            let mut znode = Znode::new(facts, replica, path, changed.iter().any(|changed| changed == path));
            znode.parent = names::parent(path).and_then(position);
            znode.add_marks(facts, activities);
            znodes.push(znode);
        }

        limit_news(&mut znodes);

        let wanted: Vec<usize> = paths.iter().filter_map(|path| position(path)).collect();
        Selection {
            znodes,
            in_story: wanted.len(),
            wanted,
            found: None,
            can_unfold: facts.scale == TreeScale::Enlarged,
        }
    }

    /// The first of `wanted`, which the story is about.
    pub fn story(&self) -> &[usize] {
        &self.wanted[..self.in_story.min(self.wanted.len())]
    }
}

/// Only new leaves stand out, and only among old ones. If all stood out, none would.
fn limit_news(znodes: &mut [Znode]) {
    let has_old_leaf = znodes.iter().any(|znode| znode.presence == Presence::Present && znode.children == 0);
    for znode in znodes {
        znode.is_news &= has_old_leaf && znode.children == 0;
    }
}

/// The znodes with this text in their names or values. A text with a slash is looked for in their paths.
fn search<'a>(tree: &'a Tree, query: &str) -> Vec<&'a str> {
    let has_query =
        |text: &[u8]| text.windows(query.len().max(1)).any(|part| part.eq_ignore_ascii_case(query.as_bytes()));
    let found = tree.walk().filter(|(path, node)| {
        let (name, data) =
            (if query.contains('/') { path } else { names::name(path) }, node.data_slice().unwrap_or_default());
        has_query(name.as_bytes()) || has_query(data.get(..SEARCHED_BYTES).unwrap_or(data))
    });
    found.map(|(path, _)| path).collect()
}

fn interesting(facts: &TreeFacts<'_>, replica: &Replica<'_>, changed: &[String], most: usize) -> Vec<String> {
    let (scene, tree) = (&facts.scene, replica.tree);
    let options = &scene.options.tree;
    let mut paths: Vec<String> = options.opened.iter().map(|(_, path)| path.clone()).collect();
    // In a part of a tree, a znode that is missing may well exist.
    paths.retain(|path| replica.is_whole || tree.exists(path));
    if let Some((parent, from)) = &options.unfolded {
        // What was read on demand is the page already.
        let (children, from) = (names::children(tree, parent), if replica.branches.is_some() { 0 } else { *from });
        let page = children.iter().cycle().skip(from).take(most.min(children.len()));
        paths.extend(page.map(|name| names::child(parent, name)));
        paths.extend(branch(tree, parent, most));
        paths.extend(tree.exists(parent).then(|| parent.clone()));
    }

    paths.extend(scene.highlight.znodes.iter().filter(|path| tree.exists(path)).cloned());
    paths.extend(used(facts, replica, most));
    paths.extend_from_slice(changed);
    for highlighted in &scene.highlight.znodes {
        paths.extend(branch(tree, highlighted, most));
    }
    paths.extend(branch(tree, path::ROOT, most));

    // The servers' own branch would take room from every lesson.
    if paths.is_empty() && tree.exists(path::ZOOKEEPER) {
        paths.push(path::ZOOKEEPER.into());
    }
    paths.iter().map(|path| outermost_fold(scene, path).unwrap_or(path).into()).collect()
}

fn outermost_fold<'a>(scene: &Scene<'a>, path: &str) -> Option<&'a str> {
    let folds = scene.options.tree.folded.iter().filter(|folded| names::is_in(path, folded));
    folds.map(String::as_str).min_by_key(|folded| folded.len())
}

/// The znodes that clients hold, own, watch or request.
fn used(facts: &TreeFacts<'_>, replica: &Replica<'_>, most: usize) -> Vec<String> {
    let mut paths: Vec<&str> = Vec::new();
    for activity in &facts.activities {
        let owned = activity.client.session.into_iter().flat_map(|session| replica.tree.ephemerals_of(session));
        paths.extend(owned.take(4).map(|path| &**path));

        let ties = activity
            .ties
            .iter()
            .filter(|(path, tie)| replica.tree.exists(path) || replica.is_whole && *tie != Tie::Requests);
        paths.extend(ties.map(|(path, _)| path.as_str()));
    }
    order::sort_by(&mut paths, |one, other| names::compare(one, other));
    paths.dedup();

    let held = facts.scene.view.clients.iter().filter_map(recipes::held);
    held.chain(paths.into_iter().map(String::from)).take(most).collect()
}

/// The znodes that were just created, changed or deleted, or that differ between servers.
fn changed(facts: &TreeFacts<'_>, replica: &Replica<'_>) -> Vec<String> {
    if !replica.is_whole {
        return Vec::new();
    }
    let mut paths = replica.differences(&facts.newest, MAX_CHANGES);
    paths.extend(&facts.lagging);
    if let Some(before) = facts.before(replica) {
        paths.extend(replicas::unequal(&before.tree, &replica.server.tree).into_iter().take(MAX_CHANGES));
    }

    // A znode that came and went in the meantime is known only from the events.
    paths.extend(deleted(&facts.scene).take(MAX_CHANGES));
    paths.into_iter().map(String::from).collect()
}

/// The znodes that have just gone with their session, or by a deletion.
fn gone(facts: &TreeFacts<'_>, replica: &Replica<'_>) -> Vec<String> {
    let Some(before) = facts.before(replica) else { return Vec::new() };
    let owned = before.tree.iter().filter(|znode| znode.owner.is_some()).map(|znode| znode.path.as_str());

    let mut paths: Vec<String> = Vec::new();
    for path in owned.chain(deleted(&facts.scene)).filter(|path| !replica.tree.exists(path)) {
        if paths.len() < MAX_GONE && paths.iter().all(|other| other != path) {
            paths.push(path.into());
        }
    }
    paths
}

/// The znodes whose deletion a recent event tells, newest first.
fn deleted<'a>(scene: &Scene<'a>) -> impl Iterator<Item = &'a str> + use<'a> {
    scene.recent.iter().rev().filter_map(|entry| match &*entry.what {
        TraceEvent::WatchFired { kind: EventKind::Deleted, path, .. }
        | TraceEvent::Note { what: ProtocolEvent::ContainerRemoved { path }, .. } => Some(path.as_str()),
        TraceEvent::Answered { request, error: None, .. } if request.is(Operation::Delete) => names::path_in(request),
        _ => None,
    })
}

/// Znodes below `root`. Parents take turns, so that one with many children doesn't hide the others.
fn branch(tree: &Tree, root: &str, most: usize) -> Vec<String> {
    let mut parents = vec![(root.to_string(), names::children(tree, root).into_iter())];
    let mut paths = Vec::new();
    while paths.len() < most && !parents.is_empty() {
        let start = paths.len();
        for (parent, children) in &mut parents {
            paths
                .extend(children.take(3).map(|name| names::child(parent, name)).filter(|path| path != path::ZOOKEEPER));
        }
        paths.truncate(most);

        parents.extend(paths.iter().skip(start).map(|path| (path.clone(), names::children(tree, path).into_iter())));
        parents.retain(|(_, children)| children.len() > 0);
    }
    paths
}
