//! The faults and repairs of a run.

use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;
use zebu_core::sim::trace::{SpaceNotice, TraceEvent};
use zebu_core::sim::view::Place;

/// Like faults or repairs of one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    pub moment: u64,
    pub kind: FaultKind,
    /// The servers and clients that it has hit. A fault of links names none.
    pub places: Vec<Place>,
    /// How many outcomes were before it. Those of its own moment can be its effects, or earlier.
    pub earlier_outcomes: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
    Stopped,
    Started,
    Paused,
    Resumed,
    Cut,
    Split,
    Repaired,
    Disk,
    /// An invariant is violated.
    Violation,
}

/// Oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct Faults(Vec<Fault>);

impl Faults {
    pub(super) fn record(&mut self, event: &TraceEvent, moment: u64, earlier_outcomes: usize) {
        let Some((kind, place)) = self.fault_of(event) else { return };

        // A gesture that makes a partition first cuts or repairs single links.
        if kind == FaultKind::Split {
            self.0.pop_if(|last| last.moment == moment && matches!(last.kind, FaultKind::Cut | FaultKind::Repaired));
        }

        match self.0.last_mut() {
            Some(last) if last.moment == moment && last.kind == kind => {
                last.places.extend(place);
                last.places.dedup();
            }
            _ => self.0.push(Fault { moment, kind, places: Vec::from_iter(place), earlier_outcomes }),
        }
    }

    pub(super) fn forget_after(&mut self, moment: u64) {
        self.0.truncate(self.0.partition_point(|fault| fault.moment <= moment));
    }

    pub(super) fn all(&self) -> &[Fault] {
        &self.0
    }

    fn fault_of(&self, event: &TraceEvent) -> Option<(FaultKind, Option<Place>)> {
        let (kind, server) = match event {
            TraceEvent::Stopped { server, .. } | TraceEvent::Halted { server, .. } => (FaultKind::Stopped, server),
            // A first start is no news.
            TraceEvent::Started { server } if self.has_stopped(*server) => (FaultKind::Started, server),
            TraceEvent::Paused { server } => (FaultKind::Paused, server),
            TraceEvent::Resumed { server } => (FaultKind::Resumed, server),
            TraceEvent::Space { server, what: SpaceNotice::DiskFilled { .. } } => (FaultKind::Disk, server),
            TraceEvent::Violation { .. } | TraceEvent::ProtocolViolation { .. } => {
                return Some((FaultKind::Violation, None));
            }
            TraceEvent::Command { command } => return fault_of_command(command),
            _ => return None,
        };
        Some((kind, Some(Place::Server(*server))))
    }

    fn has_stopped(&self, server: ServerId) -> bool {
        let mut stops = self.0.iter().rev().filter(|fault| fault.kind == FaultKind::Stopped);
        stops.any(|stop| stop.places.contains(&Place::Server(server)))
    }
}

fn fault_of_command(command: &Command) -> Option<(FaultKind, Option<Place>)> {
    Some(match command {
        Command::Partition { .. } => (FaultKind::Split, None),
        Command::Cut { .. } | Command::CutClient { .. } => (FaultKind::Cut, None),
        Command::Heal { .. } | Command::HealAll | Command::HealClient { .. } => (FaultKind::Repaired, None),
        Command::Damage { server, .. } | Command::DiskFail { server } => {
            (FaultKind::Disk, Some(Place::Server(*server)))
        }
        Command::KillClient { client } => (FaultKind::Stopped, Some(Place::Client(*client))),
        Command::PauseClient { client } => (FaultKind::Paused, Some(Place::Client(*client))),
        Command::ResumeClient { client } => (FaultKind::Resumed, Some(Place::Client(*client))),
        _ => return None,
    })
}
