//! The tree as a part of the stage: the znodes that the story is about, with their owners and watches.

use super::face::{HEIGHT, ZnodeDetail};
use super::layout::{Measured, TreeLayout};
use super::painter::Painter;
use super::replicas::Replica;
use super::selection::Selection;
use super::{TreeFacts, TreeScale, activity, names};
use crate::drawing::{Group, point};
use crate::geometry::{Area, Point};
use crate::pictures::Scene;
use zebu_core::collections::BTreeMap;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::trace::TraceEvent;

/// The height of a row with the room around it, in type sizes.
pub(in crate::pictures) const ROW: f64 = HEIGHT + 0.3;

/// The share of its type size to which the tree shrinks before it says less.
const SMALLER: f64 = 0.84;

/// What the stage asks for.
pub(in crate::pictures) struct TreePart<'a> {
    pub server: ServerId,
    /// The znode that matters most.
    pub subject: Option<&'a str>,
    pub area: Area,
    pub size: f64,
    /// The place of the log entry from which a write comes. Without this, values change in their places.
    pub source: Option<&'a dyn Fn(Zxid) -> Option<Point>>,
}

pub(in crate::pictures) struct Drawn {
    pub group: Group,
    /// The middle of the left edge of each znode.
    pub places: BTreeMap<String, Point>,
    /// How many of the server's znodes have room.
    pub shown: usize,
    /// What it takes of the area.
    pub area: Area,
}

impl TreePart<'_> {
    /// `None` if the server's tree is not known.
    pub fn draw(&self, scene: &Scene<'_>) -> Option<Drawn> {
        // What was read on demand belongs to the enlarged view, and may be older than the logs.
        let scene = &Scene { branches: None, ..*scene };
        let facts = TreeFacts::new(scene, TreeScale::Part)?;
        let replica = Replica::of(scene, self.server)?;
        let selection = Selection::for_part(&facts, &replica, self.subject);

        let (mut layout, size) = self.fit(&selection, scene.smallest_type);
        layout.spread(self.area.height() / size, 1.15);
        let origin = point(self.area.left, self.area.top);
        let painter = Painter {
            scene,
            replica: &replica,
            selection: &selection,
            layout: &layout,
            origin,
            size,
            window: self.area,
            source: self.source,
        };

        Some(Drawn {
            group: painter.draw(),
            places: painter.places(),
            shown: layout.placed.iter().filter(|placed| selection.znodes[placed.index].exists()).count(),
            area: Area::new(origin.x, origin.y, layout.width * size, layout.height * size),
        })
    }

    /// The layout and its type size. Words at the znodes of the story matter more than further znodes.
    fn fit(&self, selection: &Selection, smallest: f64) -> (TreeLayout, f64) {
        let sizes = [self.size, (self.size * SMALLER).floor().max(smallest)];
        let room = |size: f64| (self.area.width() / size, self.area.height() / size);

        let plain = Measured::new(selection, ZnodeDetail::Plain);
        for size in sizes {
            if let Some(layout) = plain.whole(room(size), true) {
                return (layout, size);
            }
        }
        if let Some(size) = sizes.into_iter().find(|size| plain.has_room_for_story(room(*size))) {
            return (plain.part(room(size)), size);
        }

        let [_, size] = sizes;
        let brief = Measured::new(selection, ZnodeDetail::Brief);
        let narrow = Measured::new(selection, ZnodeDetail::Narrow);
        if !brief.has_room_for_story(room(size)) && narrow.has_room_for_story(room(size)) {
            return (narrow.part(room(size)), size);
        }
        (brief.part(room(size)), size)
    }
}

/// The rows that the largest tree of any server would fill.
pub(in crate::pictures) fn rows(scene: &Scene<'_>) -> usize {
    let Some(largest) = scene.view.servers.iter().max_by_key(|server| server.tree.len()) else { return 0 };
    let mut znodes = names::listed(&largest.tree).peekable();
    let mut leaves = 0;
    // In path order, children follow their parent.
    while let Some(znode) = znodes.next() {
        if znodes.peek().is_none_or(|next| names::parent(&next.path) != Some(&znode.path)) {
            leaves += 1;
        }
    }
    // The marks of a lock often take a second line.
    leaves + usize::from(names::listed(&largest.tree).any(|znode| znode.owner.is_some()))
}

/// Whether a znode has an owner or a watch, or has just had one.
pub(in crate::pictures) fn has_marks(scene: &Scene<'_>) -> bool {
    let servers = scene.view.servers.iter().chain(scene.before.iter().flat_map(|before| &before.servers));
    let mut znodes = servers.flat_map(|server| names::listed(&server.tree));
    znodes.any(|znode| znode.owner.is_some() || znode.watches > 0)
        || activity::has_watches(scene)
        || scene.recent.iter().any(|entry| matches!(&*entry.what, TraceEvent::WatchFired { .. }))
}
