//! The znodes of one server, with a note where others differ. A committed write comes here from that server's log.

use super::regions::{NOTE, TITLE};
use crate::action::View;
use crate::drawing::{Anchor, Group, point, text};
use crate::follow::reaction::Consequence;
use crate::geometry::Area;
use crate::islands::is_established;
use crate::live::knowledge;
use crate::pictures::stage::StageCanvas;
use crate::pictures::tree::names;
use crate::pictures::tree::part::{Drawn, TreePart};
use crate::texts::Key;
use zebu_core::id::{ServerId, Zxid};
use zebu_core::sim::view::{DisplayState, ServerView, ZnodeView};
use zebu_core::tree::path;

impl<'a> StageCanvas<'a> {
    pub(super) fn znodes(&mut self, mut area: Area) -> Group {
        let t = self.scene.texts;
        let size = self.regions.type_size;
        let title = area.take_top(TITLE * size);
        let body = Area { bottom: area.bottom - NOTE * size, ..area };
        let mut group = Group::new("znodes", "stage-znodes");

        let shown = self.shown_server().and_then(|server| Some((server, self.tree(server.id, body)?)));
        let Some((server, tree)) = shown else {
            let words = text::fit(&t.t(Key::ZnodesNone), self.side_type(), title.width());
            group.text("soft-text", point(title.left, title.middle().y), self.side_type(), Anchor::Start, &words);
            return group;
        };

        let hidden = names::listed(&server.tree).count().saturating_sub(tree.shown);
        let key = match hidden {
            _ if !self.lists_all_znodes() => Key::StageZnodesSome,
            0 if self.scene.is_first_screen => Key::StageData,
            0 => Key::StageZnodes,
            _ => Key::StageZnodesMore,
        };
        group.add(self.part_title(&t.fill(key, &[("id", &server.id), ("n", &hidden)]), View::Tree, title));

        if let Some(note) = self.difference(server) {
            let at = point(area.left, tree.area.bottom.min(body.bottom) + NOTE * size / 2.0);
            let note = text::fit(&note, self.side_type(), area.width());
            group.text("znode-difference", at, self.side_type(), Anchor::Start, &note);
        }

        let is_empty = tree.places.len() == 1 && names::listed(&server.tree).all(|znode| znode.data.is_empty());
        if is_empty && self.lists_all_znodes() {
            let at = point(tree.area.right + size * 0.8, tree.area.middle().y);
            let (words, _) = self.value(server, self.side_type(), body.right - at.x);
            group.text("soft-text", at, self.side_type(), Anchor::Start, &words);
        }

        group.add(tree.group);
        self.znode_places = tree.places;
        group
    }

    fn tree(&self, server: ServerId, area: Area) -> Option<Drawn> {
        let entry_place = |zxid| self.entry_places.get(&(server, zxid)).copied();
        let mut part = TreePart { server, subject: self.subject, area, size: self.regions.type_size, source: None };
        if !self.is_under_load() {
            part.source = Some(&entry_place);
        }
        part.draw(self.scene)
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

    /// What other running servers have instead.
    fn difference(&self, shown: &ServerView) -> Option<String> {
        let t = self.scene.texts;
        if self.is_under_load() || !self.lists_all_znodes() {
            return None;
        }

        let differs =
            |other: &&ServerView| !names::listed(&other.tree).map(state).eq(names::listed(&shown.tree).map(state));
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

/// What has to be equal in two copies of a znode.
fn state(znode: &ZnodeView) -> (&str, &str, Zxid) {
    (&znode.path, &znode.data, znode.mzxid)
}
