//! Partitions as places: servers that can reach each other share an island.

use super::Canvas;
use super::layout::{CHANNEL, IslandPlace, TITLE};
use crate::drawing::parts::{self, EntryState};
use crate::drawing::{Anchor, Group, point, text};
use crate::pictures::View;
use crate::scene::epoch_class;
use crate::scene::space::{Area, Point};
use crate::state::Action;
use zebu_core::collections::order;
use zebu_core::config::MemberKind;
use zebu_core::id::{Epoch, ServerId};
use zebu_core::protocol_event::{PhaseName, ProtocolEvent};
use zebu_core::sim::command::Command;
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::protocol::{Role, StepKind};
use zebu_core::sim::view::{DisplayState, ServerView, WorldView};

/// The servers of each island, in order of id. A stopped server doesn't connect two islands.
pub fn of(view: &WorldView) -> Vec<Vec<ServerId>> {
    let ids = |stopped: bool| {
        view.servers
            .iter()
            .filter(move |server| (server.state == DisplayState::Down) == stopped)
            .map(|server| server.id)
    };
    let mut islands = connected(&ids(false).collect::<Vec<_>>(), &|a, b| are_linked(view, a, b));
    for stopped in ids(true) {
        match islands.iter_mut().find(|island| island.iter().any(|other| are_linked(view, stopped, *other))) {
            Some(island) => island.insert(island.partition_point(|other| *other < stopped), stopped),
            None => islands.push(vec![stopped]),
        }
    }

    // The ring runs clockwise, so the highest ids are on its left, and stay there.
    order::sort_by(&mut islands, |a, b| b.last().cmp(&a.last()));
    islands
}

/// The groups of servers that are linked, directly or through others.
pub(super) fn connected(servers: &[ServerId], are_linked: &dyn Fn(ServerId, ServerId) -> bool) -> Vec<Vec<ServerId>> {
    let mut groups: Vec<Vec<ServerId>> = Vec::new();
    for server in servers {
        let reached = groups.extract_if(.., |group| group.iter().any(|other| are_linked(*other, *server)));
        let mut group: Vec<ServerId> = reached.flatten().chain([*server]).collect();
        order::sort_by_key(&mut group, |id| *id);
        groups.push(group);
    }
    groups
}

pub fn is_cut(view: &WorldView, from: ServerId, to: ServerId) -> bool {
    view.links.iter().any(|link| link.cut && link.from == from && link.to == to)
}

/// Whether messages pass in at least one direction.
pub(super) fn are_linked(view: &WorldView, a: ServerId, b: ServerId) -> bool {
    !is_cut(view, a, b) || !is_cut(view, b, a)
}

/// Whether a server leads, and has had a quorum for it.
pub(super) fn is_established(server: &ServerView) -> bool {
    server.state == DisplayState::Leading && server.phase.is_none_or(|phase| phase == PhaseName::Broadcast)
}

/// In Paxos, only the acceptors make a majority.
pub fn is_voter(server: &ServerView) -> bool {
    server.kind == MemberKind::Participant
        && server.protocol.as_ref().is_none_or(|protocol| protocol.role != Role::Proposer)
}

/// The servers of one island.
pub(super) struct Island<'a> {
    pub servers: Vec<&'a ServerView>,
    /// The one that leads the latest epoch, or tries to.
    pub leader: Option<&'a ServerView>,
    /// The voters of the whole ensemble, as far as this island knows.
    pub voters: Vec<ServerId>,
}

impl<'a> Island<'a> {
    pub fn new(view: &'a WorldView, members: &[ServerId]) -> Island<'a> {
        let servers: Vec<_> = view.servers.iter().filter(|server| members.contains(&server.id)).collect();
        let leader = servers
            .iter()
            .copied()
            .filter(|server| server.state == DisplayState::Leading)
            .max_by_key(|server| server.epoch);
        let configs = servers.iter().filter_map(|server| Some(&server.details.members.as_ref()?.committed));
        let voters = match configs.max_by_key(|config| config.version) {
            Some(config) => config.voters.clone(),
            None => view.servers.iter().filter(|server| is_voter(server)).map(|server| server.id).collect(),
        };
        Island { servers, leader, voters }
    }

    /// The epoch of its established leader.
    pub fn epoch(&self) -> Option<Epoch> {
        self.leader.filter(|leader| is_established(leader)).map(|leader| leader.epoch)
    }

    fn running_voters(&self) -> usize {
        let running = self.servers.iter().filter(|server| server.state != DisplayState::Down && !server.paused);
        running.filter(|server| self.voters.contains(&server.id)).count()
    }
}

impl Canvas<'_> {
    pub(super) fn islands(&mut self, islands: &[Island<'_>]) -> Group {
        let mut layer = Group::new("islands", "");
        for (index, (island, place)) in islands.iter().zip(&self.layout.islands).enumerate() {
            let epoch = island.epoch().filter(|_| self.epoch_word().is_some());
            let mut group = Group::new(index, "island").class(epoch.map_or("e0", epoch_class));
            group.rect("island-ground", place.area, self.size * 1.1);

            if let Some(epoch) = epoch.filter(|epoch| self.is_new(*epoch)) {
                let mut outline = Group::new(format!("new-{epoch}"), "new-epoch");
                outline.rect("", place.area, self.size * 1.1);
                group.add(outline);
            }
            self.title(&mut group, island, place);
            if place.has_meter {
                group.add(self.quorum(island, place));
            }
            layer.add(group);
        }

        if islands.len() > 1 {
            layer.add(self.borders());
        }
        layer
    }

    /// The key of the text for an epoch. Paxos and the commit protocols have none.
    pub(super) fn epoch_word(&self) -> Option<&'static str> {
        match self.scene.world.spec().protocol {
            Protocol::ZooKeeper | Protocol::PaperZab => Some("island.epoch"),
            Protocol::Raft { .. } => Some("island.term"),
            Protocol::TwoPhaseCommit | Protocol::ThreePhaseCommit | Protocol::Paxos { .. } => None,
        }
    }

    fn is_new(&self, epoch: Epoch) -> bool {
        let establishes = |event: &TraceEvent| match event {
            TraceEvent::Note { what: ProtocolEvent::Established { epoch: new, .. }, .. } => *new == epoch,
            TraceEvent::ProtocolStep { what, .. } => what.kind == StepKind::Established && what.number() == Some(epoch),
            _ => false,
        };
        epoch > Epoch(1) && self.scene.recent.iter().any(|entry| establishes(&entry.what))
    }

    /// The number of running voters on the left, the epoch on the right.
    fn title(&mut self, group: &mut Group, island: &Island<'_>, place: &IslandPlace) {
        let (t, size) = (self.scene.texts, self.size);
        let start = point(place.area.left + size * 0.8, place.area.top + size * (TITLE / 2.0 + 0.15));
        let (running, all) = (island.running_voters(), island.voters.len());
        let count = |key| t.fill(key, &[("n", &running), ("all", &all)]);
        let short = count("island.count");

        let mut room = place.area.width() - size * 1.4;
        if let Some((name, state)) = self.epoch_name(island, room - text::width(&short, size) - size * 1.4) {
            let width = text::width(&name, size) + size;
            let area = Area::around(start.moved(room - width / 2.0, 0.0), width, size * 1.6);
            group.add(parts::entry(&name, area, size, state, &name).class("epoch-name"));
            self.taken.area(area);
            room -= width + size * 0.3;
        }

        let needs_majority = View::Majorities.suits(self.scene.world.spec().protocol);
        let is_minority = needs_majority && running * 2 <= all;
        let has_healed = self.layout.islands.len() == 1 && self.scene.before.is_some_and(|before| of(before).len() > 1);
        let verdict = match is_minority {
            true => t.t("island.minority"),
            false if has_healed => t.t("island.healed"),
            false if needs_majority && running < all => t.t("island.majority"),
            false => String::new(),
        };
        let long = count(if all < self.scene.view.servers.len() { "island.voters" } else { "island.servers" });
        let title = text::first_fitting(&[&(long + &verdict), &(short.clone() + &verdict), &short], size, room);
        group.text(
            if is_minority { "island-count alarm-text" } else { "island-count bold-text" },
            start,
            size,
            Anchor::Start,
            &title,
        );
        self.taken.area(Area::new(start.x, start.y - size * 0.6, text::width(&title, size), size * 1.2));
    }

    fn epoch_name(&self, island: &Island<'_>, room: f64) -> Option<(String, EntryState)> {
        let (t, key) = (self.scene.texts, self.epoch_word()?);
        let epoch = island.epoch().or(island.servers.iter().map(|server| server.epoch).max())?;
        let name = t.fill(key, &[("n", &epoch)]);
        let with = |key| t.fill(key, &[("epoch", &name)]);

        let (names, state) = match island.epoch() {
            Some(epoch) if self.is_new(epoch) => ([with("island.new-epoch"), name], EntryState::Committed),
            Some(_) => ([name.clone(), name], EntryState::Committed),
            None if island.leader.is_some() => ([t.t("island.starting"), name], EntryState::Proposed),
            None if epoch == Epoch(0) => ([t.t("island.no-leader"), name], EntryState::Proposed),
            None if room < self.size * 18.5 => ([name.clone(), name], EntryState::Proposed),
            None => ([with("island.last-epoch"), name], EntryState::Proposed),
        };
        Some((names.into_iter().find(|name| text::width(name, self.size) <= room)?, state))
    }

    /// Jagged lines between the islands. A click on one ends the partition.
    fn borders(&self) -> Group {
        let mut borders = Group::new("borders", "partition");
        let half = CHANNEL * self.size / 2.0;
        for IslandPlace { area, .. } in self.layout.islands.iter().skip(1) {
            let (from, to) = match area.left > half {
                true => (point(area.left - half, area.top + half), point(area.left - half, area.bottom - half)),
                false => (point(half, area.top - half), point(self.layout.size.0 - half, area.top - half)),
            };
            borders.rect("touch-area", Area { left: from.x, top: from.y, right: to.x, bottom: to.y }.grown(half), 0.0);
            borders.line("partition-line", &jagged(from, to, half * 0.45));
        }

        match self.marks.has_controls {
            true => borders.button(self.scene.texts.t("island.heal"), Action::Command(Command::HealAll)),
            false => borders,
        }
    }
}

fn jagged(from: Point, to: Point, swing: f64) -> Vec<Point> {
    let corners = (0..=12).map(|index| {
        let (at, aside) = (from.towards(to, f64::from(index) / 12.0), if index % 2 == 0 { swing } else { -swing });
        if from.x == to.x { at.moved(aside, 0.0) } else { at.moved(0.0, aside) }
    });
    corners.collect()
}
