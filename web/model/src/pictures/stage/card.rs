//! A server's card. Its role is a word and a kind of outline, so nothing depends on colour.

use super::Canvas;
use super::islands::{Island, is_established};
use super::layout::Detail;
use crate::action::{Action, Target};
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::geometry::{Area, Point};
use crate::live::knowledge;
use crate::pictures::colours::{candidate_class, epoch_class};
use crate::pictures::timer_arc;
use crate::texts::captions::phase_key;
use crate::texts::states::{state_key, state_word};
use crate::texts::{Key, protocols};
use zebu_core::config::MemberKind;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::PhaseName;
use zebu_core::sim::command::Command;
use zebu_core::typed::view::{DisplayState, Place, ServerView};

impl Canvas<'_> {
    pub(super) fn servers(&mut self, islands: &[Island<'_>]) -> Group {
        let mut layer = Group::new("servers", "");
        for server in &self.scene.view.servers {
            let island = islands.iter().find(|island| island.servers.iter().any(|member| member.id == server.id));
            if let Some((island, area)) = island.zip(self.layout.server(server.id)) {
                layer.add(self.server(server, island, area));
            }
        }
        layer
    }

    fn server(&mut self, server: &ServerView, island: &Island<'_>, area: Area) -> Group {
        let has_epoch = !matches!(server.state, DisplayState::Looking | DisplayState::Down);
        let mut group = Group::new(server.id, "server-place")
            .at(area.middle())
            .class(if has_epoch {
                epoch_class(server.epoch)
            } else {
                self.candidate(server).map_or("e0", candidate_class)
            })
            .class_if(self.scene.highlight.fades_server(server.id), "is-faded");
        let frame = Area::around(Point::default(), area.width(), area.height());
        group.add(self.card(server, island, frame));

        if server.state == DisplayState::Leading && self.epoch_word().is_some() {
            let is_replaced =
                self.scene.view.servers.iter().any(|other| is_established(other) && other.epoch > server.epoch);
            let height = self.size * if self.layout.detail >= Detail::Value { 1.15 } else { 0.8 };
            let at = point(0.0, frame.top - height / 2.0 - 3.0);
            group.add(parts::crown(height, is_established(server) && !is_replaced).at(at));
            self.taken.area(Area::around(area.middle().moved(0.0, at.y), height * 1.5, height));
        }
        if self.marks.has_controls && self.layout.detail > Detail::Number {
            let inset = self.size * 0.3;
            group.add(self.power_button(server).at(point(frame.right - inset, frame.top + inset)));
            self.taken.area(Area::around(
                point(area.right - inset, area.top + inset),
                self.size * 1.5,
                self.size * 1.5,
            ));
        }
        let has_room = self.layout.detail > Detail::Number && self.outside(server).is_none();
        if let Some(arc) = timer_arc::draw(server, self.scene.view.at, self.size * 0.55).filter(|_| has_room) {
            group.add(arc.at(point(frame.right - self.size * 0.1, frame.bottom - self.size * 0.1)));
        }
        if let Some(note) = self.note(server, island, area) {
            group.add(note);
        }
        group
    }

    fn card(&self, server: &ServerView, island: &Island<'_>, frame: Area) -> Group {
        let (size, outside) = (self.size, self.outside(server));
        let role = outside.as_ref().map_or_else(|| self.role(server, island), |outside| outside.role.clone());
        let name = match &outside {
            Some(outside) => self.short_name(server, &outside.label()),
            None => self.accessible_name(server, &role),
        };
        let mut card = Group::new(server.id, "server")
            .class(if outside.as_ref().is_some_and(|outside| outside.is_unknown) {
                "unknown"
            } else {
                state_word(server.state)
            })
            .class_if(is_observer(server), "observer")
            .class_if(server.paused, "paused")
            .class_if(self.is_alone(server.id), "is-alone")
            .class_if(self.obstacle.as_ref().is_some_and(|why| why.causes().contains(&server.id)), "is-obstacle")
            .class_if(self.marks.spoken == Some(server.id), "spoken")
            .class_if(self.scene.selected == server.id, "selected")
            .button(name, Action::Menu(Some(Target::Server(server.id))));
        card.rect("server-halo", frame.grown(size * 0.3), size * 0.85);
        card.rect("server-frame", frame, size * 0.6);
        if let Some(side) = self.marks.lit_places.get(&Place::Server(server.id)) {
            card = card.class("lit").class(side.class());
        }

        self.heading(&mut card, server, &role, frame);
        if let Some(outside) = &outside {
            self.outside_rows(&mut card, outside, frame);
            return card;
        }
        if let Some(member) = self.deployment.and_then(|deployment| deployment.server(server.id)) {
            self.describe(&mut card, server, member, frame);
        } else if self.layout.detail >= Detail::Value {
            self.middle_row(&mut card, server, frame);
        }
        if self.layout.detail == Detail::Log {
            let row = Area { top: frame.bottom - size * 1.85, ..frame.grown(-size * 0.42) };
            card.add(self.log(server, row));
        }
        card
    }

    /// Whom a server of ZooKeeper's protocol votes for. One that has just lost its leader still shows its old vote.
    fn candidate(&self, server: &ServerView) -> Option<ServerId> {
        let is_voting = server.state == DisplayState::Looking && !server.paused && !server.ballots.is_empty();
        server.vote.map(|vote| vote.leader).filter(|id| is_voting && *id != ServerId::NONE)
    }

    /// The role. A vote stands on the colour of its candidate.
    fn write_role(&self, card: &mut Group, server: &ServerView, role: &str, at: Point, anchor: Anchor) {
        let size = self.small_type();
        if self.candidate(server).is_some() && !self.is_alone(server.id) {
            let width = text::width(role, size);
            let middle = if anchor == Anchor::Start { at.moved(width / 2.0, 0.0) } else { at };
            card.rect("vote-pill", Area::around(middle, width + size * 0.5, size * 1.45), size * 0.7);
            card.text("server-role vote-text", at, size, anchor, role);
        } else {
            card.text("server-role", at, size, anchor, role);
        }
    }

    /// The id and the role.
    fn heading(&self, card: &mut Group, server: &ServerView, role: &str, frame: Area) {
        let (size, small, id) = (self.size, self.small_type(), server.id.to_string());
        let large = if id.len() <= 2 { size * 1.35 } else { small };
        let id = text::fit(&id, large, size * 2.8);
        let y = frame.top + size * 1.02;

        if self.layout.detail >= Detail::Value {
            let x = frame.left + size * 0.9 + text::width(&id, large);
            card.text("server-number", point(frame.left + size * 0.55, y), large, Anchor::Start, &id);
            self.write_role(
                card,
                server,
                &text::fit(role, small, frame.right - x - size * 0.3),
                point(x, y),
                Anchor::Start,
            );
            return;
        }
        card.text("server-number", point(0.0, y), large, Anchor::Middle, &id);
        if self.layout.detail == Detail::Role {
            self.write_role(
                card,
                server,
                &text::fit(role, small, frame.width()),
                point(0.0, y + size * 1.25),
                Anchor::Middle,
            );
        }
        if server.state == DisplayState::Down && !knowledge::is_unknown(self.scene.mirror, server.id) {
            parts::cross(card, "alarm-line", point(frame.left + size * 0.2, frame.top + size * 0.2), size * 0.45);
        }
    }

    fn middle_row(&self, card: &mut Group, server: &ServerView, frame: Area) {
        let (at, room) = (point(0.0, frame.top + self.size * 2.65), frame.width() - self.size * 0.6);
        if server.state == DisplayState::Down {
            return parts::cross(card, "stopped-cross", at, self.size * 0.6);
        }

        let (value, class) = match server.phase.filter(|_| self.scene.options.details) {
            Some(PhaseName::Broadcast) if self.layout.detail < Detail::Log => {
                (server.committed.to_string(), "server-value")
            }
            Some(phase) => (self.scene.texts.t(phase_key(phase)), "soft-text"),
            None => self.value(server, self.small_type(), room),
        };
        let largest = if class == "soft-text" { self.size } else { self.size * 1.25 };
        let size = (room / text::width(&value, 1.0)).min(largest).max(self.small_type());
        card.text(class, at, size, Anchor::Middle, &text::fit(&value, size, room));
    }

    fn role(&self, server: &ServerView, island: &Island<'_>) -> String {
        let t = self.scene.texts;
        let is_joining = matches!(server.phase, Some(PhaseName::Discovery | PhaseName::Synchronization));
        let with = |key, id: Option<ServerId>| {
            id.map_or_else(|| t.t(state_key(server.state)), |id| t.fill(key, &[("id", &id)]))
        };

        match (server.state, &server.protocol) {
            (DisplayState::Down, _) => t.t(Key::ServerStopped),
            _ if server.paused => t.t(Key::ServerPaused),
            _ if self.is_alone(server.id) => t.t(Key::RosterCutOff),
            (_, Some(protocol)) => protocols::role(t, protocol),
            _ if is_observer(server) => t.t(Key::ServerObserver),
            (DisplayState::Leading, None) => t.t(if is_joining { Key::ServerElected } else { Key::ServerLeader }),
            _ if !island.voters.contains(&server.id) => t.t(Key::ServerNoVoter),
            (DisplayState::Looking, None) => with(Key::ServerVotes, self.candidate(server)),
            _ if is_joining => with(Key::ServerJoins, server.leader),
            (DisplayState::Following | DisplayState::Observing, None) => with(Key::StateFollows, server.leader),
        }
    }

    /// For a server whose zxids are not known.
    fn short_name(&self, server: &ServerView, state: &str) -> String {
        self.scene.texts.fill(Key::StageServerShortLabel, &[("id", &server.id), ("state", &state)])
    }

    fn accessible_name(&self, server: &ServerView, role: &str) -> String {
        if !knowledge::has_zxids(self.scene.mirror, server.id) {
            return self.short_name(server, role);
        }
        let (t, ServerView { id, epoch, logged, committed, .. }) = (self.scene.texts, server);
        if let Some(protocol) = &server.protocol {
            return protocols::label(t, *id, protocol, role);
        }
        let state = match server.state {
            DisplayState::Down => role.into(),
            _ if self.deployment.is_some() => role.into(),
            _ => format!("{role}, {}", self.value(server, 1.0, 100.0).0),
        };
        t.fill(
            Key::StageServerLabel,
            &[("id", id), ("state", &state), ("epoch", epoch), ("logged", logged), ("committed", committed)],
        )
    }

    fn power_button(&self, server: &ServerView) -> Group {
        let (key, command) = match server.state {
            DisplayState::Down => (Key::ServerStart, Command::Restart { server: server.id }),
            _ if server.paused => (Key::CommandResume, Command::Resume { server: server.id }),
            _ => (Key::ServerStop, Command::Kill { server: server.id }),
        };
        let stops = matches!(command, Command::Kill { .. });
        let label = self.scene.texts.fill(key, &[("id", &server.id)]);
        let mut button =
            Group::new("power", "power-button").class_if(!stops, "starts").button(label, Action::Command(command));

        let radius = (self.size * 0.72).max(11.0);
        button.circle("touch-area", Point::default(), radius.max(18.0));
        button.circle("power-face", Point::default(), radius);
        let r = radius * 0.5;
        if stops {
            let (x, y) = (r * 0.7, -r * 0.65);
            button
                .path("power-sign", format!("M{x:.1} {y:.1}A{r:.1} {r:.1} 0 1 1 -{x:.1} {y:.1}M0 0V-{:.1}", r * 1.15));
        } else {
            button.line(
                "power-sign",
                &[(-0.5, -0.8), (0.9, 0.0), (-0.5, 0.8), (-0.5, -0.8)].map(|(x, y)| point(x * r, y * r)),
            );
        }
        button
    }
}

/// A server that is no member yet has no vote either, but it isn't an observer.
fn is_observer(server: &ServerView) -> bool {
    let is_listed =
        server.details.members.as_ref().is_none_or(|members| members.committed.observers.contains(&server.id));
    server.kind == MemberKind::Observer && is_listed
}
