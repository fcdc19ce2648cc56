//! The strip of phases, with the one that the headline is about, and whose it is.

use super::StageCanvas;
use crate::drawing::glide::AT_ONCE;
use crate::drawing::{Anchor, Group, parts, point, text};
use crate::geometry::{Area, Point};
use crate::history::waves::{FailoverStep, Wave, WaveKind};
use crate::islands::Island;
use crate::texts::{Key, capital};
use zebu_core::id::ServerId;
use zebu_core::protocol_event::{PhaseName, ProtocolEvent};
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::view::protocol::Stage;
use zebu_core::sim::view::{DisplayState, ServerView};

const ZAB: [Key; 4] = [Key::StripElection, Key::StripEpoch, Key::StripSynchronisation, Key::StripBroadcast];
/// In type sizes: the room around a name, and that of the arrow after it.
const PADDING: f64 = 1.1;
const ARROW: f64 = 0.8;
const OWNER_GAP: f64 = 0.6;

/// What the strip shows.
#[derive(Default)]
struct PhaseReading {
    current: Option<Key>,
    /// The side or the servers that are in this phase, unless it is that of the whole ensemble.
    owner: Option<String>,
    /// The phase of a working ensemble, while some servers pass through the others to join it.
    ongoing: Option<Key>,
}

impl StageCanvas<'_> {
    pub(super) fn phases(&self, islands: &[Island<'_>], area: Area) -> Group {
        let t = self.scene.texts;
        let PhaseReading { current, owner, ongoing } = self.reading(islands);

        if self.scene.is_first_screen && current.is_none_or(is_last_phase) {
            return Group::new("phases", "phases");
        }

        let owner_width = owner.as_ref().map_or(0.0, |owner| text::width(owner, 1.0) + OWNER_GAP);
        let mut names: Vec<_> =
            phases_of(self.scene.world.spec().protocol).iter().map(|key| (*key, t.t(*key))).collect();
        let fitting_size = |names: &[(Key, String)]| {
            let needed: f64 = names.iter().map(|(_, name)| text::width(name, 1.0) + PADDING + ARROW).sum();
            (area.width() / (owner_width + needed - ARROW)).min(self.regions.type_size)
        };
        let mut size = fitting_size(&names);
        if size < self.scene.smallest_type {
            let others = names.iter_mut().filter(|(key, _)| ![current, ongoing].contains(&Some(*key)));
            others.for_each(|(_, name)| *name = "·".into());
            size = fitting_size(&names).min(self.side_type()).max(self.scene.smallest_type);
        }

        let mut strip = Group::new("phases", "phases").label(t.t(Key::StripLabel));
        let mut start = point(area.left, area.top + self.regions.type_size);
        if let Some(owner) = owner {
            let mut name = Group::new("owner", "phase-owner").class(AT_ONCE).at(start);
            name.text("bold-text", Point::default(), size, Anchor::Start, &owner);
            strip.add(name);
            start.x += owner_width * size;
        }

        for (index, (key, name)) in names.iter().enumerate() {
            if index > 0 {
                let tip = start.moved(-size * 0.28, 0.0);
                parts::arrowhead(&mut strip, "phase-arrow", tip.moved(-size, 0.0), tip, size * 0.28);
            }

            let width = text::width(name, size) + size * PADDING;
            let mut phase = Group::new(key, "phase")
                .class_if(Some(*key) == current, "is-current")
                .class_if(Some(*key) == ongoing, "is-ongoing")
                .at(start.moved(width / 2.0, 0.0));
            phase.rect("", Area::around(Point::default(), width, size * 1.7), size * 0.85);
            phase.text("", Point::default(), size, Anchor::Middle, name);
            strip.add(phase);
            start.x += width + size * ARROW;
        }
        strip
    }

    /// The phase of the headline's wave, or else that of its side.
    fn reading(&self, islands: &[Island<'_>]) -> PhaseReading {
        let protocol = self.scene.world.spec().protocol;
        let phase_of = |island: &Island<'_>| {
            let shows_joining = self.scene.options.follows || !island.is_serving(&self.rule);
            phase_of_island(protocol, island, island.is_electing(&self.rule), shows_joining)
        };

        let mut by_strength = self.strongest(islands).into_iter().chain(islands);
        let island = self.told_island(islands).or_else(|| by_strength.find(|island| phase_of(island).is_some()));
        let Some(island) = island else { return PhaseReading::default() };

        let of_island = phase_of(island);
        let current = self.told_wave().and_then(|wave| phase_of_wave(protocol, wave)).or(of_island);
        let is_working = of_island.is_some_and(is_last_phase) && island.is_serving(&self.rule);
        if is_working && current != of_island {
            return PhaseReading { current, owner: self.joiners(island), ongoing: of_island };
        }
        PhaseReading { current, owner: self.side_name(island), ongoing: None }
    }

    /// The name of the servers that are on their way into a working ensemble.
    fn joiners(&self, island: &Island<'_>) -> Option<String> {
        let told = self.told_wave()?.server();
        let leader = island.leader?;
        let joins = |server: &ServerView| {
            let is_running = server.state != DisplayState::Down && !server.paused;
            is_running && server.id != leader.id && (!server.serving || Some(server.id) == told)
        };

        let ids: Vec<ServerId> = island.servers.iter().filter(|server| joins(server)).map(|server| server.id).collect();
        if ids.is_empty() {
            return self.side_name(island);
        }
        Some(capital(&self.scene.texts.servers(&ids)))
    }
}

fn phases_of(protocol: Protocol) -> &'static [Key] {
    match protocol {
        Protocol::ZooKeeper | Protocol::PaperZab => &ZAB,
        Protocol::Raft { .. } => &[Key::StripElection, Key::StripReplication],
        Protocol::TwoPhaseCommit => &[Key::StripVoting, Key::StripDecision],
        Protocol::ThreePhaseCommit => &[Key::StripVoting, Key::StripPreCommit, Key::StripDecision],
        Protocol::Paxos { .. } => &[Key::StripPromise, Key::StripAccept, Key::StripLearn],
    }
}

/// Whether it is the one in which a leader takes writes.
fn is_last_phase(phase: Key) -> bool {
    [Key::StripBroadcast, Key::StripReplication].contains(&phase)
}

/// `None` for a fault or an event of a client, which can happen in any phase.
fn phase_of_wave(protocol: Protocol, wave: &Wave) -> Option<Key> {
    use FailoverStep::{
        BetterVotes, Elected, Established, FirstVotes, Majority, NewEpoch, Promises, Serving, Stored, Sync,
    };

    let phase = match (&wave.kind, &*wave.event) {
        (WaveKind::Failover(FirstVotes | BetterVotes | Majority | Elected), _) => Key::StripElection,
        (WaveKind::Failover(NewEpoch | Promises), _) => Key::StripEpoch,
        (WaveKind::Failover(Sync(_) | Stored), _) => Key::StripSynchronisation,
        (WaveKind::Failover(Established | Serving) | WaveKind::Write(..), _) => Key::StripBroadcast,
        (WaveKind::Other, TraceEvent::ProtocolStep { what, .. }) => phase_of_stage(protocol, what.kind.stage()?)?,
        (
            WaveKind::Other,
            TraceEvent::Note { what: ProtocolEvent::Syncing { .. } | ProtocolEvent::Truncated { .. }, .. },
        ) => Key::StripSynchronisation,
        (WaveKind::Other | WaveKind::Intervention, _) => return None,
    };
    phases_of(protocol).contains(&phase).then_some(phase)
}

/// That of its leader, or of a server that joins it. Without a leader, that of the server that is furthest behind.
fn phase_of_island(protocol: Protocol, island: &Island<'_>, is_electing: bool, shows_joining: bool) -> Option<Key> {
    let running = island.servers.iter().filter(|server| server.state != DisplayState::Down && !server.paused);
    let phases: Vec<Key> = running.filter_map(|server| phase_of_server(protocol, server)).collect();

    let is_joined = phases.contains(&Key::StripEpoch) || phases.contains(&Key::StripSynchronisation);
    match island
        .leader
        .filter(|leader| !leader.paused && !is_electing)
        .and_then(|leader| phase_of_server(protocol, leader))
    {
        Some(Key::StripBroadcast) if is_joined && shows_joining => Some(Key::StripSynchronisation),
        Some(phase) => Some(phase),
        // Followers that have not yet missed their leader are in no phase of the ensemble.
        None => phases_of(protocol).iter().copied().find(|phase| phases.contains(phase) && !is_last_phase(*phase)),
    }
}

fn phase_of_server(protocol: Protocol, server: &ServerView) -> Option<Key> {
    let Some(own) = &server.protocol else {
        return Some(match server.phase? {
            PhaseName::Election => Key::StripElection,
            PhaseName::Discovery => Key::StripEpoch,
            PhaseName::Synchronization => Key::StripSynchronisation,
            PhaseName::Broadcast => Key::StripBroadcast,
        });
    };
    phase_of_stage(protocol, own.stage)
}

fn phase_of_stage(protocol: Protocol, stage: Stage) -> Option<Key> {
    Some(match stage {
        Stage::Idle | Stage::BackingOff | Stage::HandedOver => return None,
        Stage::Collecting | Stage::Prepared | Stage::Blocked => Key::StripVoting,
        Stage::PreCommitting | Stage::PreCommitted => Key::StripPreCommit,
        Stage::Committed | Stage::Aborted => Key::StripDecision,
        Stage::Preparing | Stage::Promised => Key::StripPromise,
        Stage::Proposing | Stage::Accepted => Key::StripAccept,
        Stage::Chosen => Key::StripLearn,
        Stage::Electing => Key::StripElection,
        Stage::Discovery => Key::StripEpoch,
        Stage::Synchronising => Key::StripSynchronisation,
        Stage::Broadcast if matches!(protocol, Protocol::Raft { .. }) => Key::StripReplication,
        Stage::Broadcast => Key::StripBroadcast,
    })
}
