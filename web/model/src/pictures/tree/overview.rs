//! The small trees of the servers. They have the form of the large one, so that a difference stands out.

use super::layout::{PlacedZnode, TreeLayout};
use super::replicas::Replica;
use super::selection::Selection;
use super::{TreeFacts, TreeLine};
use crate::action::TreeAction;
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::geometry::Area;
use crate::live::knowledge;
use crate::pictures::colours::epoch_class;
use crate::texts::Key;
use crate::texts::states::state_key;
use zebu_core::id::ServerId;
use zebu_core::sim::view::ServerView;
use zebu_core::stream::Presence;

pub(super) struct TreeOverview<'a> {
    pub facts: &'a TreeFacts<'a>,
    pub selection: &'a Selection,
    pub layout: &'a TreeLayout,
    /// The server whose tree is large.
    pub chosen: ServerId,
}

impl TreeOverview<'_> {
    /// A card for each server, in a column or in a row.
    pub fn draw(&self, servers: &[&ServerView], area: Area) -> Group {
        let (count, size) = (servers.len() as f64, self.facts.size);
        let gap = size * if count > 5.0 { 0.2 } else { 0.45 };
        let mut group = Group::new("servers", "");
        for (position, server) in servers.iter().enumerate() {
            let card = if self.facts.is_wide() {
                let step = ((area.height() + gap) / count).min(size * 10.0);
                Area::new(area.left, area.top + position as f64 * step, area.width(), step - gap)
            } else {
                let step = (area.width() + gap) / count;
                Area::new(area.left + position as f64 * step, area.top, step - gap, area.height())
            };
            group.add(self.card(server, card));
        }
        group
    }

    fn card(&self, server: &ServerView, area: Area) -> Group {
        let (scene, size) = (&self.facts.scene, self.facts.size);
        let replica = Replica::of(scene, server.id);
        let presence = knowledge::presence(scene.mirror, server.id);
        let is_down = replica.is_none() && matches!(presence, Presence::Streamed | Presence::Down);
        let status = match (&replica, presence) {
            (Some(replica), _) if replica.is_whole || scene.world.leader() == Some(server.id) => {
                replica.status(scene, &self.facts.newest)
            }
            _ if is_down => TreeLine::new("alarm-text", scene.texts.t(Key::ZnodesDown)),
            (_, Presence::Unknown(_)) => TreeLine::new("soft-text", scene.texts.t(Key::ServerUnknown)),
            _ => TreeLine::new("soft-text", scene.texts.t(state_key(server.state))),
        };
        let label = scene.texts.fill(Key::ZnodesChoose, &[("id", &server.id), ("status", &status.text)]);
        let newest = &self.facts.newest;
        let lags =
            replica.is_some_and(|own| own.is_whole && newest.is_whole && own.tree.digest() != newest.tree.digest());
        let mut card = Group::new(server.id, "tree-server")
            .class(epoch_class(server.epoch))
            .class_if(server.id == self.chosen, "is-chosen")
            .class_if(lags, "is-lagging")
            .button(label, TreeAction::Server(server.id).into());
        card.rect("plain-box", area, size * 0.5);

        let below = Area { top: area.top + size * 1.3, ..area }.grown(-size * 0.35);
        let has_tree = below.height() >= size * 1.2;
        let (id, y) = (server.id.to_string(), if has_tree { area.top + size * 0.9 } else { area.middle().y });
        let room = area.width() - text::width(&id, size) - size * 1.3;
        if room >= size * 3.4 {
            card.text("bold-text", point(area.left + size * 0.5, y), size, Anchor::Start, &id);
            card.text(status.class, point(area.right - size * 0.5, y), size, Anchor::End, &status.fit(size, room));
        } else {
            card.text(
                status.class,
                point(area.middle().x, y),
                size,
                Anchor::Middle,
                &text::fit(&id, size, area.width()),
            );
            if is_down && !has_tree {
                parts::cross(&mut card, "znode-strike", area.middle(), size * 0.8);
            }
        }

        match replica {
            _ if !has_tree => {}
            Some(replica) if replica.is_whole => self.add_tree(&mut card, &replica, below),
            _ if is_down => parts::cross(&mut card, "alarm-line", below.middle(), size * 0.5),
            // A small tree would lack the znodes that are not known.
            _ => {
                let count = scene.mirror.and_then(|mirror| knowledge::znode_count(mirror, server.id));
                let words =
                    count.map_or_else(|| "?".into(), |count| scene.texts.fill(Key::LiveFigureZnodes, &[("n", &count)]));
                let words = text::first_fitting(&[&words, &count.unwrap_or_default().to_string()], size, below.width());
                card.text("soft-text", below.middle(), size, Anchor::Middle, &words);
            }
        }
        card
    }

    /// A znode that the server lacks is a ring, and one that differs is a square.
    fn add_tree(&self, card: &mut Group, replica: &Replica<'_>, area: Area) {
        let TreeLayout { placed, height, .. } = self.layout;
        let columns = placed.iter().map(|one| one.column + 1).max().unwrap_or(1);
        let leaves = placed.iter().filter(|one| one.is_leaf).count().max(1);
        let step = area.width() / columns as f64;
        let radius = (self.facts.size * 0.3).min(step * 0.33).min(area.height() / leaves as f64 * 0.4).max(1.5);
        let place = |one: &PlacedZnode| {
            point(
                area.left + (one.column as f64 + 0.5) * step,
                area.top + one.frame.middle().y / height * area.height(),
            )
        };

        // Children come first, so that their edges lie behind their parents.
        for one in placed.iter().rev() {
            let (path, at) = (&self.selection.znodes[one.index].path, place(one));
            let mut dot = Group::new(path, "");
            if let Some(parent) = one.above.and_then(|above| placed.get(above)) {
                dot.line("soft-line", &[place(parent), at]);
            }
            match (replica.tree.exists(path), replica.differs(&self.facts.newest, path)) {
                (true, false) => dot.circle("tree-dot", at, radius),
                (true, true) => dot.rect("tree-dot is-different", Area::around(at, radius * 2.6, radius * 2.6), 0.0),
                (false, true) => dot.circle("tree-dot is-missing", at, radius * 1.2),
                (false, false) => continue,
            }
            card.add(dot);
        }
    }
}
