//! The znodes of one server, with a note where others differ. A committed write comes here from that server's log.

mod outline;

use super::regions::TITLE;
use crate::action::{TreeAction, View};
use crate::drawing::parts::EntryState;
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::follow::reaction::Consequence;
use crate::geometry::{Area, Point};
use crate::live::knowledge;
use crate::pictures::colours::epoch_class;
use crate::pictures::islands::is_established;
use crate::pictures::stage::Canvas;
use crate::pictures::tree::names;
use crate::texts::Key;
use outline::Node;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::tree::path;
use zebu_core::typed::view::{DisplayState, ServerView, ZnodeView};

/// In type sizes: the height of a row, of a znode and of the note, the room between two columns and inside a znode.
const ROW: f64 = 2.2;
const HEIGHT: f64 = 1.9;
const NOTE: f64 = 1.25;
const BRANCH: f64 = 1.6;
const PADDING: f64 = 0.5;
/// The most room for a name, and for a value.
const LONGEST: f64 = 9.0;

/// A name and a value, shortened.
struct Words {
    name: String,
    value: String,
}

impl<'a> Canvas<'a> {
    pub(super) fn znodes(&mut self, mut area: Area) -> Group {
        let t = self.scene.texts;
        let size = self.regions.type_size;
        let title = area.take_top(TITLE * size);
        let mut group = Group::new("znodes", "stage-znodes");
        let Some(server) = self.shown_server() else {
            let words = text::fit(&t.t(Key::ZnodesNone), self.side_type(), title.width());
            group.text("soft-text", point(title.left, title.middle().y), self.side_type(), Anchor::Start, &words);
            return group;
        };

        let rows = ((area.height() / size - NOTE) / ROW).max(1.0) as usize;
        let nodes = outline::choose(&server.tree, self.subject, rows);
        let hidden = outline::listed(&server.tree).count().saturating_sub(nodes.len());
        let key = match hidden {
            _ if !self.lists_all_znodes() => Key::StageZnodesSome,
            0 => Key::StageZnodes,
            _ => Key::StageZnodesMore,
        };
        group.add(self.part_title(&t.fill(key, &[("id", &server.id), ("n", &hidden)]), View::Tree, title));

        let used = nodes.iter().map(|node| node.row + 1.0).fold(1.0, f64::max);
        let body = area.take_top(used * ROW * size);
        if let Some(note) = self.difference(server) {
            let at = point(area.left, area.top + NOTE * size / 2.0);
            group.text(
                "znode-difference",
                at,
                self.side_type(),
                Anchor::Start,
                &text::fit(&note, self.side_type(), area.width()),
            );
        }
        if nodes.len() == 1 && nodes[0].znode.data.is_empty() && self.lists_all_znodes() {
            let at = point(body.left + size * 2.2, body.middle().y);
            group.text(
                "soft-text",
                at,
                self.side_type(),
                Anchor::Start,
                &self.value(server, self.side_type(), body.right - at.x).0,
            );
        }
        self.add_tree(&mut group, server, &nodes, body);
        group
    }

    /// The server that was chosen, or that is followed. Otherwise the one that has come furthest, which is the leader.
    fn shown_server(&self) -> Option<&'a ServerView> {
        let chosen = self.scene.options.tree.server.as_ref().map(|(id, _)| *id);
        let applies =
            self.reaction().filter(|reaction| matches!(reaction.change, Consequence::Applies(_) | Consequence::Reads));

        self.servers_with_trees().max_by_key(|server| {
            let is_followed = applies.is_some_and(|reaction| reaction.is_at(server.id));
            let leads = is_established(server).then_some(server.epoch);
            (is_followed, Some(server.id) == chosen, leads, server.committed)
        })
    }

    fn servers_with_trees(&self) -> impl Iterator<Item = &'a ServerView> {
        let scene = self.scene;
        scene
            .view
            .servers
            .iter()
            .filter(|server| server.state != DisplayState::Down && knowledge::has_details(scene.mirror, server.id))
    }

    fn add_tree(&mut self, group: &mut Group, server: &ServerView, nodes: &[Node<'_>], area: Area) {
        let size = self.regions.type_size;
        let placed = place(nodes, area, size);

        let mut values = Group::new("values", "");
        for (node, (words, frame)) in nodes.iter().zip(&placed) {
            let path = &node.znode.path;
            if let Some(parent) = node.parent {
                let is_child = names::parent(path) == Some(&nodes[parent].znode.path);
                group.add(branch(path, placed[parent].1, *frame, is_child));
            }

            let source = if self.is_under_load() {
                None
            } else {
                self.entry_places.get(&(server.id, node.znode.mzxid)).copied()
            };
            let znode = self.znode(server.id, node.znode, words, *frame);
            if words.value.is_empty() {
                group.add(znode.coming_from(source));
            } else {
                group.add(znode);
                values.add(self.value_token(node.znode, &words.value, *frame).coming_from(source));
            }
            self.znode_places.insert(path.clone(), point(frame.left, frame.middle().y));
        }
        group.add(values);
    }

    fn znode(&self, server: ServerId, znode: &ZnodeView, words: &Words, frame: Area) -> Group {
        let size = self.regions.type_size;
        let label = if znode.data.is_empty() { znode.path.clone() } else { format!("{} = {}", znode.path, znode.data) };
        let mut group = Group::new(&znode.path, "stage-znode")
            .at(frame.middle())
            .class_if(znode.owner.is_some(), "is-ephemeral")
            .button(
                self.scene.texts.fill(Key::StageZnode, &[("znode", &label)]),
                TreeAction::Open(Some((server, znode.path.clone()))).into(),
            );

        group.rect("plain-box", Area::around(Point::default(), frame.width(), frame.height()), size * 0.45);
        group.text("bold-text", point(size * PADDING - frame.width() / 2.0, 0.0), size, Anchor::Start, &words.name);
        group
    }

    /// It looks like the entry that has written it.
    fn value_token(&self, znode: &ZnodeView, value: &str, frame: Area) -> Group {
        let size = self.regions.type_size;
        let width = value_width(value) * size;
        let area = Area::around(point(frame.right - size * 0.25 - width / 2.0, frame.middle().y), width, size * 1.35);
        let key = if self.is_under_load() { znode.path.clone() } else { format!("{}-{}", znode.path, znode.mzxid) };

        parts::entry(&key, area, size, EntryState::Committed, value)
            .class("znode-token")
            .class(epoch_class(znode.mzxid.epoch()))
    }

    /// What other running servers have instead.
    fn difference(&self, shown: &ServerView) -> Option<String> {
        let t = self.scene.texts;
        if self.is_under_load() || !self.lists_all_znodes() {
            return None;
        }

        let differs =
            |other: &&ServerView| !outline::listed(&other.tree).map(state).eq(outline::listed(&shown.tree).map(state));
        // A server that has restarted applies its log only when it has a leader. It has lost nothing.
        let has_applied = |other: &&ServerView| other.serving || other.committed > other.snapshot;
        let others: Vec<_> = self.servers_with_trees().filter(has_applied).filter(differs).collect();
        let path = self.subject.unwrap_or(path::ROOT);
        let value_at =
            |server: &ServerView| server.tree.iter().find(|znode| znode.path == path).map(|znode| znode.data.clone());

        let value = value_at(others.first()?);
        let key = match &value {
            _ if value == value_at(shown) || others.iter().any(|other| value_at(other) != value) => {
                Key::StageOthersDiffer
            }
            Some(_) => Key::StageOthersHave,
            None => Key::StageOthersLack,
        };

        let ids: Vec<ServerId> = others.iter().map(|other| other.id).collect();
        let servers = if ids.len() > 4 { t.fill(Key::StageOthers, &[("n", &ids.len())]) } else { t.servers(&ids) };
        Some(t.fill(key, &[("servers", &servers), ("path", &path), ("value", &value.unwrap_or_default())]))
    }
}

impl Words {
    /// `room` is in type sizes.
    fn new(znode: &ZnodeView, room: f64) -> Words {
        Words { name: names::shortened(names::name(&znode.path), room), value: text::fit_ends(&znode.data, room) }
    }

    /// In type sizes.
    fn width(&self) -> f64 {
        let value = if self.value.is_empty() { 0.0 } else { value_width(&self.value) + 0.25 };
        text::width(&self.name, 1.0) + PADDING * 2.0 + value
    }
}

/// What has to be equal in two copies of a znode.
fn state(znode: &ZnodeView) -> (&str, &str, Zxid) {
    (&znode.path, &znode.data, znode.mzxid)
}

fn value_width(value: &str) -> f64 {
    (text::width(value, 1.0) + 0.8).max(1.8)
}

/// Shortens the words until all columns have room. In the end, only the leaves keep their values.
fn place(nodes: &[Node<'_>], area: Area, size: f64) -> Vec<(Words, Area)> {
    let mut room = LONGEST;
    loop {
        let mut placed: Vec<(Words, Area)> = Vec::new();
        for (index, node) in nodes.iter().enumerate() {
            let mut words = Words::new(node.znode, room);
            if room < LONGEST / 2.0 && nodes.iter().any(|child| child.parent == Some(index)) {
                words.value.clear();
            }

            let left = node.parent.map_or(area.left, |parent| placed[parent].1.right + BRANCH * size);
            let frame = Area::new(
                left,
                area.top + (node.row * ROW + (ROW - HEIGHT) / 2.0) * size,
                words.width() * size,
                HEIGHT * size,
            );
            placed.push((words, frame));
        }

        if room <= 2.0 || placed.iter().all(|(_, frame)| frame.right <= area.right) {
            return placed;
        }
        room -= 1.0;
    }
}

/// It is dashed where znodes between its ends are left out.
fn branch(path: &str, parent: Area, child: Area, is_direct: bool) -> Group {
    let from = point(parent.right, parent.middle().y);
    let to = point(child.left, child.middle().y);
    let middle = f64::midpoint(from.x, to.x);

    let mut branch = Group::new(format!("to-{path}"), "");
    let class = if is_direct { "znode-branch" } else { "znode-branch dashed-line" };
    branch.curve(class, [from, point(middle, from.y), point(middle, to.y), to]);
    branch
}
