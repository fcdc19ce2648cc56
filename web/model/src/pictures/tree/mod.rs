//! The znodes as a tree, with the marks of their owners and watchers. It is a [`part`] of the stage. Enlarged, it says
//! more about each znode, and has the clients and the other servers' trees beside it.

mod activity;
mod captions;
mod clients;
mod details;
mod face;
mod fencing;
mod heading;
mod layout;
mod marks;
pub(super) mod names;
mod overview;
mod painter;
mod panel;
pub(super) mod part;
pub(crate) mod recipes;
mod replicas;
mod selection;
pub(super) mod sessions;
pub mod signs;
mod znode;

pub use details::Details;
pub use replicas::differences;
pub use znode::kind_name;

use crate::action::View;
use crate::drawing::{Group, point, text};
use crate::geometry::Area;
use crate::pictures::Scene;
use crate::texts::Key;
use activity::ClientActivity;
use overview::TreeOverview;
use panel::{Fit, TreePanel};
use replicas::Replica;
use zebu_core::collections::order;
use zebu_core::id::ServerId;
use zebu_core::sim::view::ServerView;
use zebu_live::locks;

/// The height of a line of text, in type sizes.
const LINE: f64 = 1.2;

/// Pixels around the picture and between its panels.
const MARGIN: f64 = 8.0;

/// The room for the toolbar in the upper right corner, in pixels. See `static/styles/tree-tools.css`.
const TOOLBAR: (f64, f64) = (152.0, 40.0);

/// The width of the narrowest panel, in type sizes.
const NARROWEST_PANEL: f64 = 9.0;

/// The most znodes that are drawn because some server lags.
const MAX_LAGGING: usize = 10;

pub(super) fn draw(scene: &Scene<'_>) -> Group {
    let mut root = Group::new(View::Tree.name(), "");
    let Some(facts) = TreeFacts::new(scene, TreeScale::Enlarged) else {
        return scene.sentence(View::Tree, &scene.texts.t(Key::ZnodesNone));
    };

    let named = facts.named_servers().into_iter().filter_map(|id| Replica::of(scene, id));
    // Until the chosen server's znodes have been read, the picture stays.
    let named: Vec<_> =
        named.filter(|one| scene.branches.is_none() || one.is_whole || one.branches.is_some()).collect();
    // If only one has room, the one that lags says most: it also shows what it lacks.
    let slowest = named.iter().min_by_key(|replica| replica.server.committed);
    let groups = side_by_side(&facts, &named).unwrap_or_else(|| single(&facts, *slowest.unwrap_or(&facts.newest)));
    groups.into_iter().for_each(|group| root.add(group));
    root
}

/// One large tree with all clients, and a small one for each server.
fn single(facts: &TreeFacts<'_>, replica: Replica<'_>) -> Vec<Group> {
    let servers: Vec<_> = facts.scene.view.servers.iter().filter(|_| facts.scene.shows_replicas).collect();
    let (mut area, side) = facts.areas(!servers.is_empty());
    let is_searching = facts.scene.options.tree.search.is_some();
    if is_searching {
        area.top += TOOLBAR.1;
    }
    let (mut top, body) =
        facts.heading_and_body(area, if !facts.is_wide() || area.width() < facts.size * 36.0 { 2.0 } else { 1.0 });
    if !is_searching {
        top.right = top.right.min(facts.scene.size.0 - MARGIN - TOOLBAR.0);
    }

    let panel = TreePanel::new(facts, replica, &Vec::from_iter(&facts.activities), body);
    let (contents, layout) = panel.draw(Fit::best(facts, std::slice::from_ref(&panel)));
    let heading = heading::draw(facts, &replica, heading::notes(facts, &panel, &layout), top);
    let overview = TreeOverview { facts, selection: &panel.selection, layout: &layout, chosen: replica.server.id };
    vec![card("large", area, heading, contents), overview.draw(&servers, side)]
}

/// Trees of equal size, each with its server's clients. `None` unless there are several and all have room.
fn side_by_side(facts: &TreeFacts<'_>, replicas: &[Replica<'_>]) -> Option<Vec<Group>> {
    let (scene, first) = (&facts.scene, replicas.first()?.server.id);
    let is_large = |id: &ServerId| replicas.iter().any(|replica| replica.server.id == *id);
    let others: Vec<_> = scene.view.servers.iter().filter(|server| !is_large(&server.id)).collect();
    let (mut whole, side) = facts.areas(!others.is_empty());
    if others.is_empty() || !facts.is_wide() {
        whole.top += TOOLBAR.1;
    }
    let step = (whole.width() + MARGIN) / replicas.len() as f64;
    if replicas.len() < 2 || step < facts.size * NARROWEST_PANEL || scene.options.tree.search.is_some() {
        return None;
    }

    let home = |activity: &ClientActivity<'_>| activity.client.server.filter(is_large).unwrap_or(first);
    let area =
        |position: usize| Area::new(whole.left + position as f64 * step, whole.top, step - MARGIN, whole.height());
    let rows = if step < facts.size * 15.0 { 2.0 } else { 1.0 };
    let mut panels = Vec::new();
    for (position, replica) in replicas.iter().enumerate() {
        let own: Vec<_> = facts.activities.iter().filter(|activity| home(activity) == replica.server.id).collect();
        panels.push(TreePanel::new(facts, *replica, &own, facts.heading_and_body(area(position), rows).1));
    }

    TreePanel::align(&mut panels);
    let fit = Fit::best(facts, &panels);
    if fit.detail.is_none() || panels.iter().any(|panel| panel.clients.count() < panel.members) {
        return None;
    }

    let mut groups = Vec::new();
    for (position, panel) in panels.iter().enumerate() {
        let (top, _) = facts.heading_and_body(area(position), rows);
        let (contents, layout) = panel.draw(fit);
        let heading = heading::draw(facts, &panel.replica, vec![panel.replica.status(scene, &facts.newest)], top);
        groups.push(card(&panel.replica.server.id.to_string(), area(position), heading, contents));
        if position + 1 == panels.len() {
            let overview = TreeOverview { facts, selection: &panel.selection, layout: &layout, chosen: first };
            groups.push(overview.draw(&others, side));
        }
    }
    Some(groups)
}

fn card(key: &str, area: Area, heading: Group, contents: Group) -> Group {
    let mut card = Group::new(key, "tree-card");
    card.rect("plain-box", area, 14.0);
    card.add(heading);
    card.add(contents);
    card
}

fn held(scene: &Scene<'_>, replica: &Replica<'_>) -> Vec<String> {
    let reported = scene.mirror.and_then(|mirror| mirror.server(replica.server.id));
    match replica.branches {
        Some(branches) => branches.excerpt.held.clone(),
        None if reported.is_some_and(|server| server.has_all_ephemerals()) => locks::held(locks::in_tree(replica.tree)),
        None => Vec::new(),
    }
}

fn contains(outer: Area, inner: Area) -> bool {
    outer.holds(point(inner.left, inner.top)) && outer.holds(point(inner.right, inner.bottom))
}

/// How much room the tree has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TreeScale {
    /// On the stage, whose other parts show the requests and how the servers differ.
    Part,
    Enlarged,
}

/// What all parts of the picture need to know.
struct TreeFacts<'a> {
    scene: Scene<'a>,
    scale: TreeScale,
    newest: Replica<'a>,
    /// The clients, the most important first.
    activities: Vec<ClientActivity<'a>>,
    /// Znodes in which some server differs from the newest.
    lagging: Vec<&'a str>,
    /// The znodes of real applications that hold a lock or lead.
    held: Vec<String>,
    /// The type size of headings.
    size: f64,
}

impl<'a> TreeFacts<'a> {
    /// `None` if no server runs.
    fn new(scene: &Scene<'a>, scale: TreeScale) -> Option<TreeFacts<'a>> {
        let newest = Replica::newest(scene)?;
        let mut activities = ClientActivity::all(scene, &newest, scale);
        order::sort_by_key(&mut activities, |ClientActivity { client, ties, .. }| {
            (scene.highlight.fades_client(client.id), recipes::held(client).is_none(), ties.is_empty(), client.ended)
        });

        let slowest = Replica::all(scene).into_iter().min_by_key(|replica| replica.server.committed)?;
        let lagging = match scale {
            TreeScale::Part => Vec::new(),
            TreeScale::Enlarged => slowest.differences(&newest, MAX_LAGGING),
        };
        Some(TreeFacts {
            scene: *scene,
            scale,
            newest,
            activities,
            lagging,
            held: held(scene, &newest),
            size: scene.type_size(68.0, 28.0),
        })
    }

    /// The servers that the viewer or the lesson wants to see.
    fn named_servers(&self) -> Vec<ServerId> {
        let chosen = self.scene.options.tree.server.as_ref().filter(|(_, highlight)| highlight == self.scene.highlight);
        let named = chosen.map_or(&self.scene.highlight.servers[..], |(server, _)| std::slice::from_ref(server));
        let position = |id: &ServerId| named.iter().position(|other| other == id);

        let mut known: Vec<_> =
            self.scene.view.servers.iter().map(|server| server.id).filter(|id| named.contains(id)).collect();
        order::sort_by_key(&mut known, position);
        known
    }

    /// A server before the recent events, if its tree was known.
    fn before(&self, replica: &Replica<'_>) -> Option<&'a ServerView> {
        let server = self.scene.before?.servers.iter().find(|server| server.id == replica.server.id)?;
        // A server that has restarted applies its log only when it has a leader. It has deleted nothing.
        let has_gone_on = replica.server.committed >= server.committed;
        (replica.is_whole && !server.tree.is_empty() && has_gone_on).then_some(server)
    }

    /// Whether the small trees stand beside the large one, and not below it.
    fn is_wide(&self) -> bool {
        self.scene.size.0 > self.scene.size.1 * 1.2 && self.scene.size.0 >= 560.0
    }

    /// The room for the large trees, and for the small ones.
    fn areas(&self, has_small_trees: bool) -> (Area, Area) {
        let all = Area::new(0.0, 0.0, self.scene.size.0, self.scene.size.1).grown(-MARGIN);
        if !has_small_trees {
            return (all, all);
        }
        if self.is_wide() {
            let left = all.right - TOOLBAR.0.max(self.size * 8.4);
            return (Area { right: left - MARGIN, ..all }, Area { left, top: all.top + TOOLBAR.1, ..all });
        }
        let top = all.bottom - self.size * if all.height() > self.size * 34.0 { 5.0 } else { 2.4 };
        (Area { bottom: top - MARGIN, ..all }, Area { top, ..all })
    }

    fn heading_and_body(&self, card: Area, rows: f64) -> (Area, Area) {
        let inside = card.grown(-self.size * 0.4);
        let border = inside.top + self.size * (rows * LINE + 0.3);
        (Area { left: inside.left + self.size * 0.3, bottom: border, ..inside }, Area { top: border, ..inside })
    }
}

/// A line of text with its style.
#[derive(Clone, Debug, PartialEq)]
struct TreeLine {
    class: &'static str,
    text: String,
    /// Replaces the text where that has no room.
    short: Option<String>,
    /// It is left out first.
    is_minor: bool,
}

impl TreeLine {
    fn new(class: &'static str, text: String) -> TreeLine {
        TreeLine { class, text, short: None, is_minor: false }
    }

    fn or(self, short: String) -> TreeLine {
        TreeLine { short: Some(short), ..self }
    }

    fn minor(self) -> TreeLine {
        TreeLine { is_minor: true, ..self }
    }

    fn fit(&self, size: f64, room: f64) -> String {
        text::first_fitting(&[&self.text, self.short.as_ref().unwrap_or(&self.text)], size, room)
    }
}

#[cfg(test)]
mod tests;
