//! Draws a layout: branches, znodes, values and marks. The stage and the enlarged view differ only in what they pass in.

use super::face::Face;
use super::layout::{PlacedZnode, TreeLayout};
use super::replicas::Replica;
use super::selection::Selection;
use super::znode::Znode;
use super::{contains, names};
use crate::action::TreeAction;
use crate::drawing::{Anchor, Group, point};
use crate::geometry::{Area, Point};
use crate::pictures::Scene;
use crate::texts::Key;
use zebu_core::collections::BTreeMap;
use zebu_core::id::Zxid;
use zebu_core::tree::path;

/// The radius of the dot for a znode outside the window, in pixels.
const OUTSIDE: f64 = 5.0;

pub(super) struct Painter<'a> {
    pub scene: &'a Scene<'a>,
    pub replica: &'a Replica<'a>,
    pub selection: &'a Selection,
    pub layout: &'a TreeLayout,
    /// Where the upper left corner of the layout is.
    pub origin: Point,
    pub size: f64,
    /// Nothing is drawn outside it.
    pub window: Area,
    /// The place of the log entry from which a write comes. Without this, values change in their places.
    pub source: Option<&'a dyn Fn(Zxid) -> Option<Point>>,
}

impl Painter<'_> {
    pub fn draw(&self) -> Group {
        let [mut branches, mut znodes, mut values, mut marks] =
            ["branches", "znodes", "values", "marks"].map(|key| Group::new(key, ""));

        for placed in &self.layout.placed {
            let znode = self.znode(placed);
            let faded = |group: Group| group.class_if(self.fades(znode), "is-faded");
            branches.add(faded(self.branch(placed)));
            if !self.is_visible(self.frame(placed)) {
                continue;
            }

            let face = Face::new(znode, self.layout.detail);
            let open = TreeAction::Open(Some((self.replica.server.id, znode.path.clone())));
            let label = self.scene.texts.fill(Key::StageZnode, &[("znode", &znode.label(self.scene.texts))]);
            let drawn = faded(face.draw(self.frame(placed), self.size, placed.prefix)).button(label, open.into());
            let source = self.source.zip(znode.written).and_then(|(source, zxid)| source(zxid));
            match self.token(&face, placed) {
                Some(token) => {
                    znodes.add(drawn);
                    values.add(faded(token).coming_from(source));
                }
                None => znodes.add(drawn.coming_from(source)),
            }

            znodes.groups.extend(self.more(placed).map(Into::into));
            if !face.notes.is_empty() || !face.marks.is_empty() {
                marks.add(faded(self.notes_and_marks(&face, placed)));
            }
        }

        let mut tree = Group::new("tree", "");
        for layer in [branches, znodes, values, marks] {
            tree.add(layer);
        }
        tree
    }

    /// The middle of the left edge of each znode.
    pub fn places(&self) -> BTreeMap<String, Point> {
        let place = |placed| (self.znode(placed).path.clone(), self.window.nearest(self.left_end(placed)));
        self.layout.placed.iter().map(place).collect()
    }

    fn znode(&self, placed: &PlacedZnode) -> &Znode {
        &self.selection.znodes[placed.index]
    }

    fn frame(&self, placed: &PlacedZnode) -> Area {
        self.scaled(self.origin, placed.frame)
    }

    fn left_end(&self, placed: &PlacedZnode) -> Point {
        let frame = self.frame(placed);
        point(frame.left, frame.middle().y)
    }

    fn scaled(&self, origin: Point, area: Area) -> Area {
        let size = self.size;
        Area::new(origin.x + area.left * size, origin.y + area.top * size, area.width() * size, area.height() * size)
    }

    fn is_visible(&self, area: Area) -> bool {
        contains(self.window.grown(1.0), area)
    }

    fn fades(&self, znode: &Znode) -> bool {
        self.selection.found.is_none() && self.scene.highlight.fades_znode(&znode.path)
    }

    /// The line from the parent. It ends in a dot at the edge of the window if the znode is outside.
    fn branch(&self, child: &PlacedZnode) -> Group {
        let mut branch = Group::new(&self.znode(child).path, "");
        let to = self.window.nearest(self.left_end(child));
        let is_visible = self.is_visible(self.frame(child));
        if !is_visible {
            branch.circle("tree-dot", to, OUTSIDE);
        }

        let Some(parent) = child.above.map(|above| &self.layout.placed[above]) else { return branch };
        if !is_visible && !self.is_visible(self.frame(parent)) {
            return branch;
        }

        // It bends only after what stands below the parent.
        let along = |width: f64| self.window.nearest(self.left_end(parent).moved(width * self.size, 0.0));
        let (from, bend) = (along(parent.frame.width()), along(parent.beside.right));
        let middle = f64::midpoint(bend.x, to.x);
        branch.curve("znode-branch", [bend, point(middle, bend.y), point(middle, to.y), to]);
        if bend != from {
            branch.line("znode-branch", &[from, bend]);
        }
        branch
    }

    fn token(&self, face: &Face<'_>, placed: &PlacedZnode) -> Option<Group> {
        let znode = self.znode(placed);
        let zxid = znode.written?;
        // Only a token with a new key travels.
        let key = if self.source.is_some() { format!("{}-{zxid}", znode.path) } else { znode.path.clone() };
        face.token(&key, zxid, self.frame(placed), self.size)
    }

    fn notes_and_marks(&self, face: &Face<'_>, placed: &PlacedZnode) -> Group {
        let origin = self.left_end(placed);
        let mut group = Group::new(&self.znode(placed).path, "znode-marks").at(origin);
        let start = |area: &Area| point(area.left * self.size, area.middle().y * self.size);

        for ((class, note), area) in face.notes.iter().zip(&placed.beside.notes) {
            if self.is_visible(self.scaled(origin, *area)) {
                group.text(class, start(area), self.size, Anchor::Start, note);
            }
        }
        for (mark, area) in face.marks.iter().zip(&placed.beside.marks) {
            if self.is_visible(self.scaled(origin, *area)) {
                let hangs = area.top > 0.0 && area.left < 0.1;
                group.add(mark.draw(self.size, hangs, self.scene.highlight).at(start(area)));
            }
        }
        group
    }

    /// The button for the children that are not drawn.
    fn more(&self, placed: &PlacedZnode) -> Option<Group> {
        let area = self.scaled(self.left_end(placed), placed.beside.more?);
        if !self.is_visible(area) {
            return None;
        }

        let path = &self.znode(placed).path;
        let label = self.scene.texts.fill(Key::ZnodesMore, &[("n", &placed.hidden), ("path", path)]);
        let unfold = TreeAction::Unfold(path.clone(), self.next_hidden(path));
        let mut more = Group::new(format!("more {path}"), "tree-more").at(area.middle()).button(label, unfold.into());
        more.rect("", Area::around(Point::default(), area.width(), area.height()), area.height() / 2.0);
        more.text("bold-text", Point::default(), self.size, Anchor::Middle, &format!("+{}", placed.hidden));
        Some(more)
    }

    /// The position of the next child that isn't drawn, so that repeated clicks go through all of them.
    fn next_hidden(&self, parent: &str) -> usize {
        let unfolded = self.scene.options.tree.unfolded.as_ref().filter(|(path, _)| path == parent);
        let children = names::children(self.replica.tree, parent);
        let is_hidden = |child: String| {
            child != path::ZOOKEEPER && self.layout.placed.iter().all(|placed| self.znode(placed).path != child)
        };

        if let Some(read) = self.replica.branches.and_then(|branches| branches.znode(parent)) {
            let drawn = children.iter().take_while(|name| !is_hidden(names::child(parent, name))).count();
            let next = unfolded.map_or(0, |(_, from)| from + drawn);
            return if next < read.stat.num_children.unsigned_abs() as usize { next } else { 0 };
        }
        let mut following =
            children.iter().enumerate().cycle().skip(unfolded.map_or(0, |(_, from)| *from)).take(children.len());
        following.find(|(_, name)| is_hidden(names::child(parent, name))).map_or(0, |(position, _)| position)
    }
}
