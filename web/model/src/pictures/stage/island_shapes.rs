//! Draws the islands, their titles and the borders between them.

use super::StageCanvas;
use super::layout::{CHANNEL, IslandPlace, TITLE};
use super::news::repairs_links;
use crate::action::{Action, View};
use crate::drawing::glide::AT_ONCE;
use crate::drawing::parts::{self, EntryState};
use crate::drawing::{Anchor, Group, point, text};
use crate::geometry::{Area, Point};
use crate::islands::{self, Island};
use crate::live::knowledge;
use crate::pictures::colours::epoch_class;
use crate::texts::Key;
use zebu_core::id::{Epoch, ServerId};
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::sim::command::Command;
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::DisplayState;
use zebu_core::sim::view::protocol::StepKind;

impl StageCanvas<'_> {
    pub(super) fn islands(&mut self, islands: &[Island<'_>]) -> Group {
        let mut layer = Group::new("islands", "");
        let told = self.told_island(islands).filter(|_| islands.len() > 1);
        for (index, (island, place)) in islands.iter().zip(&self.layout.islands).enumerate() {
            let epoch = self.epoch_of(island).filter(|_| self.epoch_word().is_some());
            let mut group = Group::new(index, "island").class(AT_ONCE).class(epoch.map_or("e0", epoch_class));
            group = group.class_if(told.is_some_and(|told| std::ptr::eq(told, island)), "is-told");
            group.rect("island-ground", place.area, self.size * 1.1);

            self.title(&mut group, island, place);
            if place.has_meter {
                group
                    .add(self.quorum(island, Area { top: place.body.bottom, bottom: place.area.bottom, ..place.body }));
            }
            layer.add(group);
        }

        if islands.len() > 1 {
            layer.add(self.borders());
        }
        layer
    }

    /// The key of the text for an epoch. Paxos and the commit protocols have none.
    pub(super) fn epoch_word(&self) -> Option<Key> {
        match self.scene.world.spec().protocol {
            Protocol::ZooKeeper | Protocol::PaperZab => Some(Key::IslandEpoch),
            Protocol::Raft { .. } => Some(Key::IslandTerm),
            Protocol::TwoPhaseCommit | Protocol::ThreePhaseCommit | Protocol::Paxos { .. } => None,
        }
    }

    /// The first screen has no use for that word until there is a second epoch.
    pub(super) fn shown_epoch_word(&self) -> Option<Key> {
        let has_second = self.scene.view.servers.iter().any(|server| server.epoch > Epoch(1));
        self.epoch_word().filter(|_| has_second || !self.scene.is_first_screen)
    }

    /// The followers of an unknown leader tell its epoch.
    fn epoch_of(&self, island: &Island<'_>) -> Option<Epoch> {
        let told = self.scene.mirror.and_then(|mirror| mirror.known_leader());
        island
            .epoch()
            .or(told.filter(|(id, _)| island.servers.iter().any(|server| server.id == *id)).map(|(_, epoch)| epoch))
    }

    fn unknown_voters(&self, island: &Island<'_>) -> Vec<ServerId> {
        let ids = island.servers.iter().map(|server| server.id);
        ids.filter(|id| island.voters.contains(id) && knowledge::is_unknown(self.scene.mirror, *id)).collect()
    }

    fn is_new(&self, epoch: Epoch) -> bool {
        let establishes = |event: &TraceEvent| match event {
            TraceEvent::Note { what: ProtocolEvent::Established { epoch: new, .. }, .. } => *new == epoch,
            TraceEvent::ProtocolStep { what, .. } => what.kind == StepKind::Established && what.number() == Some(epoch),
            _ => false,
        };
        epoch > Epoch(1) && self.since_last_fault().iter().any(|entry| establishes(&entry.what))
    }

    /// The number of running voters and what it means on the left, the epoch on the right.
    pub(super) fn title(&mut self, group: &mut Group, island: &Island<'_>, place: &IslandPlace) {
        let (t, size) = (self.scene.texts, self.size);
        let start = point(place.area.left + size * 0.7, place.area.top + size * (TITLE / 2.0 + 0.15));
        let all = island.voters.len();
        let count = |key| t.fill(key, &[("n", &island.running_voters().len()), ("all", &all)]);
        let short = count(Key::IslandCount);
        let long = count(if all < self.scene.view.servers.len() { Key::IslandVoters } else { Key::IslandServers });

        let (verdict, class) = self.verdict(island);
        let with_verdict = |count: &String| match &verdict {
            Some(verdict) => t.fill(Key::IslandTitle, &[("count", count), ("verdict", verdict)]),
            None => count.clone(),
        };
        let has_two_lines = place.body.top - place.area.top > size * (TITLE + 1.0);
        let titles = if has_two_lines { [long, short.clone()] } else { [&long, &short].map(with_verdict) };

        let whole = place.area.width() - size * 1.2;
        let mut room = whole;
        if let Some((name, state)) = self.epoch_name(island, room - text::width(&titles[1], size) - size * 1.4) {
            let width = text::width(&name, size) + size;
            let area = Area::around(start.moved(room - width / 2.0, 0.0), width, size * 1.6);
            let key = format!("epoch-{name}-{}", self.layout.islands.len());
            group.add(parts::entry(&key, area, size, state, &name).class("epoch-name").class(AT_ONCE));
            self.taken.area(area);
            room -= width + size * 0.3;
        }

        // A server may stand in the middle of this row.
        let first = text::first_fitting(&[&titles[0], &titles[1], &short], size, room.min(size * 14.0));
        let second = if has_two_lines { verdict.map(|verdict| text::fit(&verdict, size, whole)) } else { None };
        for (row, line) in [first].into_iter().chain(second).enumerate() {
            let at = start.moved(0.0, row as f64 * size * 1.35);
            group.text(class, at, size, Anchor::Start, &line);
            self.taken.area(Area::new(at.x, at.y - size * 0.6, text::width(&line, size), size * 1.2));
        }
    }

    fn names_majority(&self) -> bool {
        !self.scene.is_asking && View::Majorities.suits(self.scene.world.spec().protocol)
    }

    /// Whether its voters are known to be too few, and the picture may say so.
    pub(super) fn lacks_majority(&self, island: &Island<'_>) -> bool {
        let possible = [island.running_voters(), self.unknown_voters(island)].concat();
        self.names_majority() && !self.rule.is_met(&possible, island.voters.len() / 2 + 1)
    }

    /// An operator has told its server that it is the only voter, so it waits for no majority.
    pub(super) fn is_standalone(&self, island: &Island<'_>) -> bool {
        !self.scene.texts.is_weighted && matches!(island.servers[..], [server] if server.quorum == 1)
    }

    /// Whether a partition has ended, and the sides have yet to become one ensemble. A lesson says so for its passage.
    fn is_reuniting(&self, island: &Island<'_>) -> bool {
        let has_healed = island.servers.len() == self.scene.view.servers.len()
            && self.since_last_fault().iter().any(|entry| repairs_links(&entry.what))
            && self.scene.before.is_some_and(|before| islands::of(before).len() > 1);
        let mut running = island.servers.iter().filter(|server| server.state != DisplayState::Down);
        has_healed
            && (self.scene.is_passage || running.any(|server| !server.serving || Some(server.epoch) != island.epoch()))
    }

    /// Whether its voters are enough, if that is worth saying, and the style class of the title.
    fn verdict(&self, island: &Island<'_>) -> (Option<String>, &'static str) {
        let t = self.scene.texts;
        if self.lacks_majority(island) {
            let key = if self.is_standalone(island) { Key::IslandStandalone } else { Key::IslandMinority };
            return (Some(t.t(key)), "island-count alarm-text");
        }

        let running = island.running_voters();
        let unknown = self.unknown_voters(island);
        let verdict = if !unknown.is_empty() {
            Some(t.fill(Key::IslandUnknown, &[("n", &unknown.len())]))
        } else if self.is_reuniting(island) {
            Some(t.t(Key::IslandHealed))
        } else {
            (self.names_majority() && running.len() < island.voters.len()).then(|| t.t(Key::IslandMajority))
        };
        (verdict, "island-count bold-text")
    }

    fn epoch_name(&self, island: &Island<'_>, room: f64) -> Option<(String, EntryState)> {
        let (t, key) = (self.scene.texts, self.shown_epoch_word()?);
        let known = self.epoch_of(island);
        if known.is_none() && island.leader.is_none() && !self.unknown_voters(island).is_empty() {
            return None;
        }

        let epoch = known.or(island.servers.iter().map(|server| server.epoch).max())?;
        let name = t.fill(key, &[("n", &epoch)]);
        let with = |key| t.fill(key, &[("epoch", &name)]);

        let (names, state) = match known {
            Some(epoch) if self.is_new(epoch) => ([with(Key::IslandNewEpoch), name], EntryState::Committed),
            Some(_) => ([name.clone(), name], EntryState::Committed),
            None if island.leader.is_some() => ([t.t(Key::IslandStarting), name], EntryState::Proposed),
            None if self.deployment.is_some() => ([t.t(Key::ChartLeaderless), name], EntryState::Proposed),
            None if epoch == Epoch(0) => ([t.t(Key::IslandNoLeader), name], EntryState::Proposed),
            None if room < self.size * 15.0 => ([name.clone(), name], EntryState::Proposed),
            None => ([with(Key::IslandLastEpoch), name], EntryState::Proposed),
        };
        Some((names.into_iter().find(|name| text::width(name, self.size) <= room)?, state))
    }

    /// Jagged lines between the islands. A click on one ends the partition.
    fn borders(&self) -> Group {
        let mut borders = Group::new("borders", "partition");
        let half = CHANNEL * self.size / 2.0;
        for IslandPlace { area, .. } in self.layout.islands.iter().skip(1) {
            let (from, to) = match area.left > self.layout.area.left + half {
                true => (point(area.left - half, area.top + half), point(area.left - half, area.bottom - half)),
                false => (point(half, area.top - half), point(self.layout.area.right - half, area.top - half)),
            };
            borders.rect("touch-area", Area { left: from.x, top: from.y, right: to.x, bottom: to.y }.grown(half), 0.0);
            borders.line("partition-line", &jagged(from, to, half * 0.45));
        }

        match self.marks.has_controls {
            true => borders.button(self.scene.texts.t(Key::IslandHeal), Action::Command(Command::HealAll)),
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
