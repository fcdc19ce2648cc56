//! When a run had an established leader, and in which epoch.

use zebu_core::collections::BTreeMap;
use zebu_core::id::{Epoch, ServerId};
use zebu_core::protocol_event::{PhaseName, ProtocolEvent};
use zebu_core::typed::trace::TraceEvent;
use zebu_core::typed::view::protocol::StepKind;
use zebu_core::wire::notification::ServerState;

/// The leaders after each moment at which they changed. One that is cut off may lead beside its successor.
#[derive(Clone, Debug, Default)]
pub struct Leaders(Vec<(u64, BTreeMap<ServerId, Epoch>)>);

impl Leaders {
    pub(super) fn record(&mut self, event: &TraceEvent, moment: u64) {
        let Some((server, epoch)) = change(event) else { return };
        let mut leaders = self.0.last().map(|(_, leaders)| leaders.clone()).unwrap_or_default();

        let before = match epoch {
            Some(epoch) => leaders.insert(server, epoch),
            None => leaders.remove(&server),
        };
        if before != epoch {
            self.0.push((moment, leaders));
        }
    }

    pub(super) fn forget_after(&mut self, moment: u64) {
        self.0.truncate(self.0.partition_point(|(from, _)| *from <= moment));
    }

    /// The newest epoch that has a leader, from each of these moments on.
    pub fn epochs(&self) -> Vec<(u64, Option<Epoch>)> {
        let mut epochs = vec![(0, None)];
        epochs.extend(self.0.iter().map(|(from, leaders)| (*from, leaders.values().max().copied())));
        epochs.dedup_by_key(|(_, epoch)| *epoch);
        epochs
    }
}

/// The server that leads an epoch after this event, or that surely doesn't.
fn change(event: &TraceEvent) -> Option<(ServerId, Option<Epoch>)> {
    match event {
        TraceEvent::Stopped { server, .. } | TraceEvent::Halted { server, .. } => Some((*server, None)),
        TraceEvent::Note { server, what } => match what {
            ProtocolEvent::Established { epoch, .. }
            | ProtocolEvent::Phase { state: ServerState::Leading, phase: PhaseName::Broadcast, epoch } => {
                Some((*server, Some(*epoch)))
            }
            ProtocolEvent::ElectionStarted { .. } | ProtocolEvent::StoodDown { .. } => Some((*server, None)),
            _ => None,
        },
        TraceEvent::ProtocolStep { server, what } => match what.kind {
            StepKind::Established => Some((*server, what.number())),
            StepKind::GivesUp | StepKind::Outbid | StepKind::Prospect | StepKind::FollowsProspect => {
                Some((*server, None))
            }
            _ => None,
        },
        _ => None,
    }
}
