//! One server's tree with its clients, in the largest type that has room.

use super::activity::ClientActivity;
use super::clients::{ClientsPlace, List, ListedClient, WIDE_COLUMN};
use super::face::ZnodeDetail;
use super::fencing::{self, Rivals};
use super::layout::{Measured, TreeLayout};
use super::painter::Painter;
use super::replicas::Replica;
use super::selection::Selection;
use super::{TreeFacts, captions};
use crate::drawing::{Group, point};
use crate::geometry::{Area, Point};
use zebu_core::collections::order;

/// There are few type sizes, so that the type rarely changes while a run plays. In pixels.
const SIZES: [f64; 7] = [32.0, 28.0, 24.0, 21.0, 18.0, 16.0, 14.0];

/// In a larger type, the root is never left out. In pixels.
const LARGEST_WITHOUT_ROOT: f64 = 21.0;

/// The shares of a panel that the clients take beside the tree, and at most below it.
const CLIENTS_BESIDE: f64 = 0.335;
const CLIENTS_BELOW: f64 = 0.45;

/// The room that is kept to the right of the znodes, so that they stand still while marks come and go. In type sizes.
const FOR_MARKS: f64 = 16.0;

/// The least width and height for the tree, two rivals and their database. In type sizes.
const WITH_DATABASE: (f64, f64) = (24.0, fencing::HEIGHT + 10.0);

/// What a panel has to show.
pub(super) struct TreePanel<'a> {
    facts: &'a TreeFacts<'a>,
    pub replica: Replica<'a>,
    pub selection: Selection,
    /// The number of its clients, also of those that have no room.
    pub members: usize,
    pub clients: List<'a>,
    rivals: Option<Rivals>,
    /// The room of the tree.
    window: Area,
}

/// How the trees of all panels are drawn.
#[derive(Clone, Copy)]
pub(super) struct Fit {
    size: f64,
    /// `None` if only a part has room.
    pub detail: Option<ZnodeDetail>,
}

impl Fit {
    /// The most detail, and then the largest type, with which the trees of all `panels` are whole.
    pub fn best(facts: &TreeFacts<'_>, panels: &[TreePanel<'_>]) -> Fit {
        let sizes = sizes(facts, facts.scene.type_size(22.0, 15.5));
        for detail in [ZnodeDetail::Full, ZnodeDetail::Plain, ZnodeDetail::Brief, ZnodeDetail::Narrow] {
            let measured: Vec<_> = panels.iter().map(|panel| Measured::new(&panel.selection, detail)).collect();
            let is_whole = |size: f64| {
                panels.iter().zip(&measured).all(|(panel, measured)| {
                    let room = (panel.window.width() / size, panel.window.height() / size);
                    measured.whole(room, size > LARGEST_WITHOUT_ROOT).is_some()
                })
            };

            // The names of kinds are not worth a type that is smaller than the heading.
            let mut worthwhile = sizes.iter().filter(|size| detail != ZnodeDetail::Full || **size >= facts.size);
            if let Some(size) = worthwhile.find(|size| is_whole(**size)) {
                return Fit { size: *size, detail: Some(detail) };
            }
        }
        Fit { size: smallest(facts), detail: None }
    }
}

fn smallest(facts: &TreeFacts<'_>) -> f64 {
    facts.scene.type_size(80.0, 34.0)
}

/// The type sizes up to `largest`, in descending order.
fn sizes(facts: &TreeFacts<'_>, largest: f64) -> Vec<f64> {
    let smallest = smallest(facts);
    SIZES.into_iter().filter(|size| *size > smallest && *size <= largest).chain([smallest]).collect()
}

/// The clients beside the tree or below it, and the room that they leave.
fn all_clients<'a>(facts: &TreeFacts<'_>, members: &[ListedClient<'a>], area: Area) -> (List<'a>, Area) {
    let sizes = sizes(facts, facts.scene.type_size(27.0, 19.5));
    if !members.is_empty() && area.width() > area.height() * 1.4 && area.width() > facts.size * 36.0 {
        let room =
            Area { left: area.left + facts.size * 0.5, right: area.left + area.width() * CLIENTS_BESIDE, ..area };
        let clients = List::new(members, room, ClientsPlace::Beside, &sizes);
        let left = room.right + clients.size * 0.5;
        return (clients, Area { left, ..area });
    }

    let room = Area { left: area.left + facts.size * 0.3, top: area.bottom - area.height() * CLIENTS_BELOW, ..area };
    let clients = List::new(members, room, ClientsPlace::Below, &sizes);
    let bottom = if members.is_empty() { area.bottom } else { clients.area.top - clients.size * 0.5 };
    (clients, Area { bottom, ..area })
}

/// The first clients side by side above the database, and the room that they leave.
fn row_of_clients<'a>(facts: &TreeFacts<'_>, members: &[ListedClient<'a>], area: Area) -> (List<'a>, Area) {
    let count = members.len().min((area.width() / facts.size / WIDE_COLUMN) as usize).clamp(2, 3);
    let width = count as f64 * WIDE_COLUMN;
    let size = (area.width() / width).min(area.height() / 17.0).floor().max(smallest(facts));

    let mut room = Area::around(area.middle(), area.width().min(width * size), area.height());
    room.bottom -= fencing::HEIGHT * size;
    let clients = List::new(members.get(..count).unwrap_or(members), room, ClientsPlace::Row, &[size]);
    let bottom = clients.area.top;
    (clients, Area { bottom, ..area })
}

impl<'a> TreePanel<'a> {
    pub fn new(
        facts: &'a TreeFacts<'a>,
        replica: Replica<'a>,
        activities: &[&'a ClientActivity<'a>],
        area: Area,
    ) -> TreePanel<'a> {
        let mut members: Vec<ListedClient<'a>> = activities
            .iter()
            .map(|activity| ListedClient { activity, lines: captions::lines(facts, activity) })
            .collect();

        let has_room = area.width() >= facts.size * WITH_DATABASE.0 && area.height() >= facts.size * WITH_DATABASE.1;
        let rivals = Rivals::among(facts, activities).filter(|_| has_room);
        let (clients, window) = match &rivals {
            Some(rivals) => {
                order::sort_by_key(&mut members, |member| !rivals.includes(member.activity.client.id));
                row_of_clients(facts, &members, area)
            }
            None => all_clients(facts, &members, area),
        };

        let selection = Selection::new(facts, &replica, activities);
        TreePanel { facts, replica, selection, members: members.len(), clients, rivals, window }
    }

    /// Gives all trees the same height, so that equal znodes stand side by side.
    pub fn align(panels: &mut [TreePanel<'_>]) {
        let bottom = panels.iter().map(|panel| panel.window.bottom).fold(f64::INFINITY, f64::min);
        for panel in panels {
            panel.window.bottom = bottom;
        }
    }

    pub fn draw(&self, fit: Fit) -> (Group, TreeLayout) {
        let scene = &self.facts.scene;
        let zoom = scene.options.tree.zoom;

        // The room grows faster than the type, so zooming in also shows more of a large tree.
        let size = fit.size * zoom.sqrt();
        let room = (self.window.width() * zoom / size, self.window.height() * zoom / size);
        let mut layout = self.layout(room, fit);
        layout.spread(room.1, 1.5);
        let painter = Painter {
            scene,
            replica: &self.replica,
            selection: &self.selection,
            layout: &layout,
            origin: self.origin(&layout, room.0, size),
            size,
            window: self.window,
            source: None,
        };

        let mut group = Group::new("contents", "");
        group.add(painter.draw());
        group.add(self.clients.draw(self.facts, &painter.places()));
        if let Some(rivals) = &self.rivals {
            group.add(rivals.draw(scene.texts, &self.clients));
        }
        (group, layout)
    }

    fn layout(&self, room: (f64, f64), fit: Fit) -> TreeLayout {
        let zoomed =
            [ZnodeDetail::Full, ZnodeDetail::Plain].into_iter().filter(|_| self.facts.scene.options.tree.zoom > 1.0);
        let whole = |detail| Measured::new(&self.selection, detail).whole(room, false);
        if let Some(layout) = zoomed.chain(fit.detail).find_map(whole) {
            return layout;
        }

        let detail = if room.0 > FOR_MARKS * 2.5 { ZnodeDetail::Plain } else { ZnodeDetail::Brief };
        Measured::new(&self.selection, detail).part(room)
    }

    /// Where the upper left corner of the layout is.
    fn origin(&self, layout: &TreeLayout, room: f64, size: f64) -> Point {
        let scene = &self.facts.scene;
        let pan = scene.options.tree.pan;
        let middle = self.window.middle().moved(pan.x * scene.size.0, pan.y * scene.size.1);

        let boxes = layout.placed.iter().map(|placed| placed.frame.right).fold(0.0, f64::max);
        let kept = if self.members > 0 { boxes + FOR_MARKS } else { 0.0 };
        let width = layout.width.max(kept).min(room);
        point(middle.x - width * size / 2.0, middle.y - layout.height * size / 2.0)
    }
}
