//! What a finger or the mouse does on the stage: a stroke cuts the links that it crosses, and a server is dragged out of
//! its island, into another one, or to another place.

#[cfg(test)]
mod tests;

use super::Stage;
use crate::action::Action;
use crate::action::view_options::ViewAction;
use crate::drawing::{Anchor, Drawing, Group, parts, point, text};
use crate::geometry::{Area, Point};
use crate::texts::{Key, Texts};
use std::rc::Rc;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;
use zebu_core::sim::islands;

/// Pixels. A shorter movement is a click or a tap.
const SHORTEST: f64 = 12.0;

const MAX_LENGTH: usize = 1_000;

/// A movement with a pressed pointer.
#[derive(Clone, Debug, PartialEq)]
pub struct Gesture {
    /// The server on which it began.
    server: Option<ServerId>,
    /// Never empty.
    points: Vec<Point>,
}

/// What happens to a server that is dropped.
enum Landing<'a> {
    Moves,
    Leaves,
    Joins(&'a [ServerId]),
}

impl Gesture {
    pub fn begin(stage: &Stage, at: Point) -> Gesture {
        let server = stage.layout.servers.iter().rfind(|(_, card)| card.holds(at)).map(|(id, _)| *id);
        Gesture { server, points: vec![at] }
    }

    pub fn extend(&mut self, to: Point) {
        if self.has_moved() || self.end().distance(to) >= SHORTEST {
            self.points.truncate(MAX_LENGTH);
            self.points.push(to);
        }
    }

    pub fn has_moved(&self) -> bool {
        self.points.len() > 1
    }

    fn end(&self) -> Point {
        self.points.last().copied().unwrap_or_default()
    }

    /// What happens if the pointer is released now.
    pub fn actions(&self, stage: &Stage) -> Vec<Action> {
        let all: Vec<ServerId> = stage.layout.servers.iter().map(|(id, _)| *id).collect();
        let commands = match self.server.map(|server| (server, self.landing(stage, server))) {
            _ if !self.has_moved() => Vec::new(),
            None => self.cuts(stage, &all),
            Some((server, Landing::Leaves)) => move_to(server, &[], &all),
            Some((server, Landing::Joins(others))) => move_to(server, others, &all),
            Some((_, Landing::Moves)) if stage.layout.islands.len() > 1 => Vec::new(),
            Some((server, Landing::Moves)) => {
                let (at, (width, height)) = (self.end(), stage.layout.size);
                return vec![Action::View(ViewAction::Move(server, (at.x / width, at.y / height)))];
            }
        };
        commands.into_iter().map(Action::Command).collect()
    }

    fn landing<'a>(&self, stage: &'a Stage, server: ServerId) -> Landing<'a> {
        let (layout, at) = (&stage.layout, self.end());
        let Some(home) = layout.island_of(server).filter(|_| stage.has_controls) else { return Landing::Moves };
        let inside = Area::new(0.0, 0.0, layout.size.0, layout.size.1).grown(-layout.type_size).nearest(at);
        if let Some(other) = layout.islands.iter().find(|island| *island != home && island.area.holds(inside)) {
            return Landing::Joins(&other.members);
        }

        // It stays while it is among the cards of its island.
        let cards: Vec<Area> = home.members.iter().filter_map(|id| layout.server(*id)).collect();
        let is_among = cards.iter().any(|card| {
            let reach = Area::around(at, card.width(), card.height()).grown(layout.type_size * 0.5);
            cards.iter().chain([&home.body]).any(|other| reach.is_crossed(card.middle(), other.middle()))
        });
        if is_among || cards.len() == 1 { Landing::Moves } else { Landing::Leaves }
    }

    /// The links whose ends the stroke separates, and where it crosses them.
    fn crossed(&self, stage: &Stage) -> Vec<((ServerId, ServerId), Point)> {
        let crossing = |link: &(ServerId, ServerId)| {
            let (a, b) = (stage.layout.server(link.0)?.middle(), stage.layout.server(link.1)?.middle());
            let mut crossings = self.points.windows(2).filter_map(|step| intersection((step[0], step[1]), (a, b)));
            let first = crossings.next()?;
            crossings.count().is_multiple_of(2).then_some((*link, first))
        };
        stage.open_links.iter().filter(|_| stage.has_controls).filter_map(crossing).collect()
    }

    /// A stroke that splits an island is one partition, so that it has one caption and one undo.
    fn cuts(&self, stage: &Stage, servers: &[ServerId]) -> Vec<Command> {
        let mut crossed: Vec<_> = self.crossed(stage).into_iter().map(|(link, _)| link).collect();
        let groups = islands::connected(servers, &|a, b| {
            let link = (a.min(b), a.max(b));
            stage.open_links.contains(&link) && !crossed.contains(&link)
        });

        crossed.retain(|(a, b)| groups.iter().any(|group| group.contains(a) && group.contains(b)));
        let before = islands::connected(servers, &|a, b| stage.open_links.contains(&(a.min(b), a.max(b))));
        let partition = (groups.len() > before.len()).then_some(Command::Partition { groups });
        crossed.into_iter().map(|(from, to)| Command::Cut { from, to, both: true }).chain(partition).collect()
    }

    /// Shows what will happen.
    pub fn preview(&self, stage: &Stage, t: &Texts) -> Drawing {
        let mut root = Group::new("gesture", "gesture");
        match self.server {
            Some(server) => self.draw_dragged(&mut root, stage, server, t),
            None if stage.has_controls => {
                root.line("gesture-stroke", &self.points);
                for (_, at) in self.crossed(stage) {
                    parts::cross(&mut root, "link-cross", at, stage.layout.type_size * 0.5);
                }
            }
            None => {}
        }
        Drawing { size: stage.layout.size, root: Rc::new(root) }
    }

    fn draw_dragged(&self, root: &mut Group, stage: &Stage, server: ServerId, t: &Texts) {
        let (size, (width, height)) = (stage.layout.type_size, stage.layout.size);
        let Some(card) = stage.layout.server(server) else { return };
        let (class, words) = match self.landing(stage, server) {
            Landing::Moves if stage.has_controls => ("dragged-card", t.t(Key::GestureMove)),
            Landing::Moves => ("dragged-card", String::new()),
            Landing::Leaves => ("dragged-card leaves", t.fill(Key::GestureLeave, &[("id", &server)])),
            Landing::Joins(others) => ("dragged-card", t.fill(Key::GestureJoin, &[("servers", &t.servers(others))])),
        };
        root.rect(class, Area::around(self.end(), card.width(), card.height()), size * 0.6);
        root.text("server-number", self.end(), size * 1.6, Anchor::Middle, &server.to_string());

        // Above the card, where no finger covers it.
        let room = Area::around(
            point(width / 2.0, height / 2.0),
            width - text::width(&words, size) - size,
            height - size * 2.0,
        );
        let at = room.nearest(self.end().moved(0.0, -card.height() / 2.0 - size));
        root.text("bold-text outlined-text", at, size, Anchor::Middle, &words);
    }
}

/// The commands after which a server reaches these others, and nobody else.
pub fn move_to(server: ServerId, others: &[ServerId], all: &[ServerId]) -> Vec<Command> {
    let (group, rest): (Vec<_>, Vec<_>) = all.iter().partition(|id| **id == server || others.contains(id));
    let partition = (!rest.is_empty()).then(|| Command::Partition { groups: vec![group, rest] });
    let repairs = others.iter().map(|other| Command::Heal { from: server, to: *other, both: true });
    repairs.chain(partition).collect()
}

fn intersection(step: (Point, Point), link: (Point, Point)) -> Option<Point> {
    let side = |(a, b): (Point, Point), at: Point| (b.x - a.x) * (at.y - a.y) - (b.y - a.y) * (at.x - a.x);
    let separates = |line, (a, b): (Point, Point)| (side(line, a) > 0.0) != (side(line, b) > 0.0);
    let (before, after) = (side(link, step.0), side(link, step.1));
    (separates(link, step) && separates(step, link)).then(|| step.0.towards(step.1, before / (before - after)))
}
