//! The servers and what lies between them, with the same signs as on the stage.

use super::FigureCanvas;
use crate::article::facts::{Role, Server};
use crate::article::figure::{FigureTopic, MoveKind};
use crate::article::moves::{A, Handle};
use crate::drawing::{Anchor, Group, parts, point};
use crate::geometry::Point;
use crate::pictures::colours::epoch_class;
use crate::texts::Key;
use zebu_core::id::{Epoch, ServerId};

/// The radius of a round button, in type sizes.
pub(super) const KNOB: f64 = 0.8;

impl FigureCanvas<'_> {
    pub(super) fn servers(&self) -> Group {
        let mut layer = Group::new("servers", "");
        for server in &self.subject.facts.servers {
            layer.add(self.server(server));
        }
        layer
    }

    fn server(&self, server: &Server) -> Group {
        let (size, radius) = (self.size, self.places.radius);
        let at = self.places.server(server.id, self.subject.facts);
        let mut group = Group::new(server.id, self.colour(server)).at(at);
        group.add(self.face(server));

        for (row, (class, words)) in self.state(server).into_iter().chain(self.description(server)).enumerate() {
            let mut line = Group::new(row, "outlined-text");
            line.text(class, point(0.0, radius + size * (0.95 + row as f64 * 1.25)), size, Anchor::Middle, &words);
            group.add(line);
        }
        if self.shows_roles() && server.role == Role::Leader {
            let is_followed = self.subject.facts.is_followed(server.id);
            group.add(parts::crown(size, is_followed).at(point(0.0, -radius - size * 0.7)));
        }
        if self.is_offered(Handle::Server(server.id)) {
            group.add(self.server_knob(server).at(point(radius * 0.95, -radius * 0.7)));
        }
        group
    }

    fn shows_roles(&self) -> bool {
        let topic = self.subject.figure.topic;
        !topic.is_about_seat() && !topic.is_about_znodes()
    }

    /// Colours stand for epochs only where these are the topic.
    pub(super) fn epoch_colour(&self, epoch: Epoch) -> &'static str {
        if self.subject.figure.topic == FigureTopic::Epochs { epoch_class(epoch) } else { "e1" }
    }

    fn colour(&self, server: &Server) -> &'static str {
        match server.role {
            Role::Looking(_) if self.subject.figure.topic != FigureTopic::Epochs => "e0",
            Role::Stopped => "e0",
            Role::Looking(_) | Role::Follower(_) | Role::Leader => self.epoch_colour(server.epoch),
        }
    }

    fn face(&self, server: &Server) -> Group {
        let class = match server.role {
            Role::Stopped => "down",
            Role::Looking(_) => "looking",
            Role::Leader if self.shows_roles() => "leading is-established",
            Role::Leader | Role::Follower(_) => "following",
        };
        let radius = self.places.radius;
        let mut face = Group::new("face", class).class_if(server.is_paused, "paused");
        face.circle("server-frame", Point::default(), radius);
        if server.role == Role::Stopped {
            parts::cross(&mut face, "stopped-cross", Point::default(), radius * 0.68);
        }

        if self.subject.figure.topic.is_about_znodes() {
            return self.with_three_dots(face);
        }
        face.text("server-number", Point::default(), radius * 0.95, Anchor::Middle, &server.id.to_string());
        face
    }

    /// The sign of a server that stands for all.
    fn with_three_dots(&self, mut face: Group) -> Group {
        for (x, y) in [(0.45, -0.55), (0.45, 0.55), (-0.55, 0.0)] {
            face.circle("vote-pill", point(x * self.size, y * self.size), self.size * 0.36);
        }
        face
    }

    /// Why a server doesn't work.
    fn state(&self, server: &Server) -> Option<(&'static str, String)> {
        let (texts, figure) = (self.subject.texts, self.subject.figure);
        Some(match (server.role, figure.topic) {
            (Role::Stopped, _) => ("alarm-text", texts.t(Key::ServerStopped)),
            _ if server.is_paused => ("alarm-text", texts.t(Key::ServerPaused)),
            (Role::Leader | Role::Follower(_), _) => return None,
            // These only start.
            (Role::Looking(_), _) if figure.servers < 3 => return None,
            (Role::Looking(Some(id)), FigureTopic::Votes) => {
                ("bold-text", texts.fill(Key::FigureVotesFor, &[("id", &id)]))
            }
            // The title of its side says it.
            (Role::Looking(_), FigureTopic::Partition) => return None,
            (Role::Looking(_), FigureTopic::Seat) => ("soft-text", texts.t(Key::FigureCannotSell)),
            (Role::Looking(_), _) => ("soft-text", texts.t(Key::FigureWithoutLeader)),
        })
    }

    fn description(&self, server: &Server) -> Option<(&'static str, String)> {
        let (texts, figure) = (self.subject.texts, self.subject.figure);
        match figure.topic {
            FigureTopic::Epochs => Some(("epoch-text", texts.fill(Key::FigureEpoch, &[("epoch", &server.epoch)]))),
            topic if topic.is_about_znodes() => Some(("soft-text", texts.t(Key::FigureServers))),
            _ if figure.servers == 1 && server.role != Role::Stopped => Some(("soft-text", texts.t(Key::FigureServer))),
            _ => None,
        }
    }

    fn server_knob(&self, server: &Server) -> Group {
        let radius = self.size * KNOB;
        let offers = self.subject.figure.offers;
        if offers.contains(&MoveKind::Sides) {
            let mut knob = knob(radius);
            for side in [-1.0, 1.0] {
                let tip = point(side * radius * 0.62, 0.0);
                knob.line("power-sign", &[Point::default(), tip]);
                parts::arrowhead(&mut knob, "power-sign", Point::default(), tip, radius * 0.36);
            }
            return knob;
        }

        if offers.contains(&MoveKind::Pauses) && !server.is_paused {
            return pause_knob(radius);
        }
        parts::power_button(radius, server.role != Role::Stopped && !server.is_paused)
    }

    pub(super) fn cables(&self) -> Group {
        let facts = self.subject.facts;
        let mut layer = Group::new("cables", "");
        for (index, a) in facts.servers.iter().enumerate() {
            for b in &facts.servers[index + 1..] {
                layer.groups.extend(self.cable(a, b).map(Into::into));
            }
        }
        if self.subject.figure.topic == FigureTopic::Partition {
            layer.add(self.wall());
        }
        layer
    }

    fn cable(&self, a: &Server, b: &Server) -> Option<Group> {
        let (facts, figure) = (self.subject.facts, self.subject.figure);
        let is_cut = facts.is_cut(a.id, b.id) && figure.offers.contains(&MoveKind::Cables);
        let follows = a.role == Role::Follower(b.id) || b.role == Role::Follower(a.id);

        if figure.topic == FigureTopic::Partition && facts.is_cut(a.id, b.id) {
            return None;
        }

        let mut cable = Group::new(format!("{}-{}", a.id, b.id), "").class_if(is_cut, "is-broken");

        // Among ten cables, or two leaders, those stand out on which a leader is followed.
        let is_faint = !follows && (figure.servers > 3 || figure.topic == FigureTopic::Epochs);
        let class = if is_faint { "soft-line" } else { "seat-cable" };
        cable.line(class, &[a.id, b.id].map(|id| self.places.server(id, facts)));

        let (middle, radius) = (self.middle_of_cable(a.id, b.id), self.size * KNOB);
        if is_cut {
            let mut gap = Group::new("gap", "").at(middle);
            gap.circle("seat-gap", Point::default(), radius);
            parts::cross(&mut gap, "alarm-line", Point::default(), radius * 0.55);
            cable.add(gap);
        } else if self.is_offered(Handle::Cable(a.id, b.id)) && self.subject.flights.is_empty() {
            cable.add(scissors(radius).at(middle));
        }
        Some(cable)
    }

    pub(super) fn middle_of_cable(&self, a: ServerId, b: ServerId) -> Point {
        let [a, b] = [a, b].map(|id| self.places.server(id, self.subject.facts));

        // The connection of a single client crosses the upright cable above its middle.
        let is_crossed = self.subject.figure.clients.len() == 1 && (a.x - b.x).abs() < 1.0;
        a.towards(b, if is_crossed { 0.6 } else { 0.5 })
    }

    fn wall(&self) -> Group {
        let (facts, texts) = (self.subject.facts, self.subject.texts);
        let mut wall = Group::new("wall", "");
        wall.line("partition-line", &self.places.wall());

        for (client, home) in self.subject.figure.clients {
            let count = facts.side_of(*home).len();
            let (key, class) = if count >= facts.majority() {
                (Key::FigureMajority, "good-text")
            } else {
                (Key::FigureMinority, "bold-text")
            };
            let words = texts.fill(key, &[("count", &count), ("all", &facts.servers.len())]);

            let mut title = Group::new(if *client == A { "left" } else { "right" }, "");
            title.text(class, self.places.side_title(*client), self.size, Anchor::Middle, &words);
            wall.add(title);
        }
        wall
    }
}

fn knob(radius: f64) -> Group {
    let mut knob = Group::new("knob", "");
    knob.circle("power-face", Point::default(), radius);
    knob
}

pub(super) fn pause_knob(radius: f64) -> Group {
    let mut knob = knob(radius);
    for x in [-0.25, 0.25] {
        knob.line("power-sign", &[point(x * radius, -radius * 0.42), point(x * radius, radius * 0.42)]);
    }
    knob
}

fn scissors(radius: f64) -> Group {
    let mut knob = knob(radius);
    for side in [-1.0, 1.0] {
        let at = |x: f64, y: f64| point(side * x * radius, y * radius);
        knob.line("power-sign", &[at(0.22, 0.2), at(-0.32, -0.6)]);
        knob.circle("scissors-ring", at(0.32, 0.38), radius * 0.2);
    }
    knob
}
