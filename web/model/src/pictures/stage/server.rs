//! A server: a disc with its number, its role and its timer. The role is also an outline, so nothing depends on colour.

use super::StageCanvas;
use super::layout::{CLEARANCE, CROWN};
use super::regions::Regions;
use super::site_plan::ROW;
use crate::action::{Action, Target};
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::follow::Thread;
use crate::follow::rules::RulesTopic;
use crate::geometry::{Area, Point};
use crate::islands::{Island, is_established};
use crate::live::knowledge;
use crate::pictures::colours::{candidate_class, epoch_class};
use crate::pictures::{Scene, log_entries, timer_arc};
use crate::texts::captions::phase_key;
use crate::texts::states::{state_key, state_word};
use crate::texts::{Key, protocols};
use zebu_core::config::MemberKind;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::PhaseName;
use zebu_core::sim::command::Command;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::{DisplayState, Place, ServerView};
use zebu_core::stream::message::Operation;
use zebu_core::wire::notification::Vote;

/// Pixels. The radius of what a finger can hit.
const FINGER: f64 = 18.0;

/// A line of words beside a disc, and its style class.
pub(super) type ServerLine = (String, &'static str);

/// The most lines that a server has to say. It rarely changes, so the servers keep their places.
pub(super) fn line_count(scene: &Scene<'_>, regions: &Regions, has_sites: bool) -> usize {
    let is_sampled =
        |server: &ServerView| server.state != DisplayState::Down && !knowledge::has_details(scene.mirror, server.id);
    if has_sites {
        3 + usize::from(scene.texts.is_weighted)
    } else if scene.view.servers.iter().any(is_sampled) {
        3
    } else {
        let has_state = super::subject(scene).is_some() || !(log_entries::is_zab(scene) || log_entries::is_raft(scene));
        1 + usize::from((shows_values(scene, regions) && has_state) || scene.options.details)
    }
}

/// Without the znodes, each server has its value. The rules of elections and recoveries are not about values.
fn shows_values(scene: &Scene<'_>, regions: &Regions) -> bool {
    let topic = scene.focus.topic(scene.world.spec().protocol, scene.view);
    regions.znodes.is_none() && !(scene.options.follows && matches!(topic, RulesTopic::Election | RulesTopic::Recovery))
}

/// The vote of a server of ZooKeeper's protocol during an election. One that has just lost its leader has none yet.
pub(super) fn vote_of(server: &ServerView) -> Option<Vote> {
    let is_voting = server.state == DisplayState::Looking && !server.paused && !server.ballots.is_empty();
    server.vote.filter(|vote| is_voting && !is_observer(server) && vote.leader != ServerId::NONE)
}

fn candidate(server: &ServerView) -> Option<ServerId> {
    vote_of(server).map(|vote| vote.leader)
}

impl StageCanvas<'_> {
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

    fn server(&mut self, server: &ServerView, island: &Island<'_>, disc: Area) -> Group {
        let supported = candidate(server).filter(|_| island.voters.contains(&server.id));
        let colour = match server.state {
            DisplayState::Looking | DisplayState::Down => supported.map_or("e0", candidate_class),
            DisplayState::Leading | DisplayState::Following | DisplayState::Observing => epoch_class(server.epoch),
        };
        let mut group = Group::new(server.id, "server-place")
            .at(disc.middle())
            .class(colour)
            .class_if(self.scene.highlight.fades_server(server.id), "is-faded");
        let radius = disc.width() / 2.0;

        let lines = self.lines(server, island);
        let mut face = self.face(server, &lines, radius);
        let rows = self.write_lines(&mut face, server, &lines, disc);
        group.add(face);

        if let Some(arc) = timer_arc::draw(server, self.scene.view.at, radius + self.size * 0.28)
            && self.outside(server).is_none()
        {
            group.add(arc);
        }
        if self.has_crown(server) {
            group.add(self.crown(server, disc));
        }
        if self.marks.has_controls && radius >= FINGER {
            group.add(self.power_button(server).at(point(radius * 0.87 + self.size * 0.35, -radius * 0.55)));
        }
        if let Some(row) = rows.first()
            && supported.is_some()
            && self.marks.can_follow
        {
            let label = self.scene.texts.fill(Key::StageFollowVote, &[("id", &server.id)]);
            let mut button = Group::new("vote", "").button(label, Action::Follow(Thread::Vote(server.id)));
            button.rect("touch-area", *row, 0.0);
            group.add(button);
        }
        group
    }

    fn face(&self, server: &ServerView, lines: &[ServerLine], radius: f64) -> Group {
        let is_unknown = knowledge::is_unknown(self.scene.mirror, server.id);
        let acts = self.reaction().map_or(self.marks.spoken == Some(server.id), |reaction| reaction.is_at(server.id));
        let mut face = Group::new(server.id, "server")
            .class(if is_unknown { "unknown" } else { state_word(server.state) })
            .class_if(is_established(server), "is-established")
            .class_if(is_observer(server), "observer")
            .class_if(server.paused, "paused")
            .class_if(self.is_alone(server.id), "is-alone")
            .class_if(self.obstacle.as_ref().is_some_and(|why| why.causes().contains(&server.id)), "is-obstacle")
            .class_if(acts, "spoken")
            .class_if(self.scene.selected == server.id, "selected")
            .button(self.accessible_name(server, &lines[0].0), Action::Menu(Some(Target::Server(server.id))));
        if let Some(side) = self.marks.lit_places.get(&Place::Server(server.id)) {
            face = face.class("lit").class(side.class());
        }

        let centre = Point::default();
        face.circle("touch-area", centre, radius.max(FINGER));
        face.circle("server-halo", centre, radius + self.size * 0.35);
        face.circle("server-frame", centre, radius);
        if server.state == DisplayState::Down && !is_unknown {
            parts::cross(&mut face, "stopped-cross", centre, radius * 0.68);
        }

        let id = server.id.to_string();
        let size = (radius * 1.6 / text::width(&id, 1.0)).min(radius * 0.95).max(self.scene.smallest_type);
        face.text("server-number", centre, size, Anchor::Middle, &text::fit(&id, size, radius * 2.5));
        face
    }

    /// The role, and then what no other part of the stage says.
    fn lines(&self, server: &ServerView, island: &Island<'_>) -> Vec<ServerLine> {
        let t = self.scene.texts;
        if let Some(outside) = self.outside(server) {
            return self.outside_lines(outside);
        }

        let mut lines = vec![(self.role(server, island), "server-role")];
        if let Some(member) = self.deployment.and_then(|deployment| deployment.server(server.id)) {
            lines.extend(self.deployed_lines(server, member));
        } else if let Some(phase) = server.phase
            && self.scene.options.details
        {
            lines.push((t.t(phase_key(phase)), "soft-text"));
        } else if shows_values(self.scene, &self.regions)
            && server.state != DisplayState::Down
            && (self.subject.is_some() || self.epoch_word().is_none())
        {
            let work = self.work(server).map(|work| (work, "server-value"));
            lines.push(work.unwrap_or_else(|| self.value(server, self.small_type(), self.room_for_words())));
        }
        lines
    }

    /// After many reads: how the work was shared.
    fn work(&self, server: &ServerView) -> Option<String> {
        let readers = self.scene.recent.iter().filter_map(|entry| match &*entry.what {
            TraceEvent::Asked { server, request, .. } if request.is(Operation::Get) => *server,
            _ => None,
        });
        if readers.clone().count() < self.scene.view.servers.len() {
            return None;
        }

        let before = self.scene.before?.servers.iter().map(|server| server.logged).max()?;
        let logged = server.log.iter().rev().take_while(|cell| cell.zxid > before);
        let writes = logged.filter(|cell| !cell.transaction.is_session()).count();
        let reads = readers.filter(|reader| *reader == server.id).count();
        let is_whole =
            server.serving && server.log.first().is_some_and(|first| first.zxid <= before || server.snapshot <= before);
        is_whole.then(|| self.scene.texts.fill(Key::ServerWork, &[("reads", &reads), ("writes", &writes)]))
    }

    pub(super) fn room_for_words(&self) -> f64 {
        self.layout.detail.width() * self.size
    }

    /// Writes the lines that have room, and returns their places around the disc's centre.
    fn write_lines(&mut self, face: &mut Group, server: &ServerView, lines: &[ServerLine], disc: Area) -> Vec<Area> {
        let lines = &lines[..lines.len().min(self.layout.lines)];
        let near = disc.height() / 2.0 + self.size * (CLEARANCE + ROW / 2.0);
        let crown = if self.has_crown(server) { CROWN } else { 0.0 };
        let mut y = match self.layout.has_words_above(server.id) {
            true => -near - self.size * (crown + ROW * (lines.len() as f64 - 1.0)),
            false => near,
        };

        let mut rows = Vec::new();
        for (words, class) in lines {
            let room = self.room_for_words();
            let size = (room / text::width(words, 1.0)).min(self.size).max(self.small_type());
            let words = text::fit(words, size, room);
            let width = text::width(&words, size);
            face.text(class, point(0.0, y), size, Anchor::Middle, &words);

            self.taken.area(Area::around(disc.middle().moved(0.0, y), width, size * 1.1));
            rows.push(Area::around(point(0.0, y), width, self.size * ROW));
            y += self.size * ROW;
        }
        rows
    }

    fn has_crown(&self, server: &ServerView) -> bool {
        server.state == DisplayState::Leading && self.epoch_word().is_some()
    }

    fn crown(&mut self, leader: &ServerView, disc: Area) -> Group {
        let is_replaced =
            self.scene.view.servers.iter().any(|other| is_established(other) && other.epoch > leader.epoch);
        let height = disc.height() * 0.25;
        let y = -(disc.height() + height) / 2.0 - 5.0;

        self.taken.area(Area::around(disc.middle().moved(0.0, y), height * 1.5, height));
        parts::crown(height, is_established(leader) && !is_replaced).at(point(0.0, y))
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
            _ if self.has_stepped_aside(server) => t.t(Key::HealthAside),
            (_, Some(protocol)) => protocols::role(t, protocol),
            _ if is_observer(server) => t.t(Key::ServerObserver),
            (DisplayState::Leading, None) => t.t(if is_joining { Key::ServerElected } else { Key::ServerLeader }),
            _ if !island.voters.contains(&server.id) => t.t(Key::ServerNoVoter),
            (DisplayState::Looking, None) => with(Key::ServerVotes, candidate(server)),
            _ if is_joining => with(Key::ServerJoins, server.leader),
            (DisplayState::Following | DisplayState::Observing, None) => with(Key::StateFollows, server.leader),
        }
    }

    /// For a server whose zxids are not known.
    fn short_name(&self, server: &ServerView, state: &str) -> String {
        self.scene.texts.fill(Key::StageServerShortLabel, &[("id", &server.id), ("state", &state)])
    }

    fn accessible_name(&self, server: &ServerView, role: &str) -> String {
        if let Some(outside) = self.outside(server) {
            return self.short_name(server, &outside.label());
        }
        if !knowledge::has_zxids(self.scene.mirror, server.id) {
            return self.short_name(server, role);
        }
        let (t, ServerView { id, epoch, logged, committed, .. }) = (self.scene.texts, server);
        if let Some(protocol) = &server.protocol {
            return protocols::label(t, *id, protocol, role);
        }
        let state = match self.deployment.and_then(|deployment| deployment.server(server.id)) {
            Some(member) => format!("{role}, {}", self.description(member)),
            None if server.state == DisplayState::Down => role.into(),
            None => format!("{role}, {}", self.value(server, 1.0, 100.0).0),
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
        parts::power_button((self.size * 0.6).max(9.0), stops).button(label, Action::Command(command))
    }
}

/// A server that is no member yet has no vote either, but it isn't an observer.
fn is_observer(server: &ServerView) -> bool {
    let is_listed =
        server.details.members.as_ref().is_none_or(|members| members.committed.observers.contains(&server.id));
    server.kind == MemberKind::Observer && is_listed
}
