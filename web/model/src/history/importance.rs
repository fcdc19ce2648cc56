//! How much an event matters to a viewer: whether it is listed, how long playback waits for it, and whether the
//! timeline marks it.

use zebu_core::id::ServerId;
use zebu_core::protocol_event::{ProtocolEvent, SyncKind};
use zebu_core::recipe::Event;
use zebu_core::sim::command::Command;
use zebu_core::sim::fault::Fault;
use zebu_core::sim::trace::{SessionChange, TraceEvent};
use zebu_core::sim::view::protocol::StepKind;

/// How important an event is to a viewer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Importance {
    /// Not listed.
    Quiet,
    /// Listed, but playback does not wait for it.
    Small,
    /// A small step: 0.2 s on the screen.
    Step,
    /// An important event: at least 0.6 s on the screen.
    Turn,
    /// Also marked on the timeline.
    Highlight,
}

impl Importance {
    /// The least playback time, in seconds at speed 1.
    pub fn seconds(self) -> f64 {
        match self {
            Importance::Quiet | Importance::Small => 0.0,
            Importance::Step => 0.2,
            Importance::Turn => 0.65,
            Importance::Highlight => 1.2,
        }
    }
}

pub fn importance(event: &TraceEvent) -> Importance {
    match event {
        TraceEvent::Sent { .. } | TraceEvent::Delivered { .. } | TraceEvent::Lost { .. } => Importance::Quiet,
        TraceEvent::Synced { .. } | TraceEvent::Compacted { .. } => Importance::Small,
        TraceEvent::Note { what, server } => note_importance(what, *server),
        TraceEvent::Command { command } => match command {
            // These commands produce another record that is listed.
            Command::Kill { .. }
            | Command::Restart { .. }
            | Command::Pause { .. }
            | Command::Resume { .. }
            | Command::Ask { .. }
            | Command::CloseSession { .. } => Importance::Quiet,
            Command::Partition { .. } | Command::HealAll | Command::Break { .. } => Importance::Highlight,
            Command::PauseClient { .. } | Command::CutClient { .. } => Importance::Highlight,
            Command::Fault(Fault::Random { .. } | Fault::StopRandom) => Importance::Highlight,
            Command::Connect { .. } => Importance::Small,
            _ => Importance::Turn,
        },
        TraceEvent::Recipe { what, .. } => match what {
            Event::Acquired { .. } | Event::Lost(_) | Event::Entered => Importance::Highlight,
            Event::Suspended | Event::Resumed => Importance::Step,
            _ => Importance::Turn,
        },
        TraceEvent::Stopped { .. } | TraceEvent::Halted { .. } | TraceEvent::Violation { .. } => Importance::Highlight,
        TraceEvent::ProtocolStep { what, .. } => step_importance(what.kind),
        TraceEvent::ProtocolViolation { .. } => Importance::Highlight,
        TraceEvent::SnapshotRefused { .. }
        | TraceEvent::Failure { .. }
        | TraceEvent::Stream { .. }
        | TraceEvent::Space { .. } => Importance::Highlight,
        TraceEvent::Started { .. } => Importance::Step,
        TraceEvent::Paused { .. } | TraceEvent::Resumed { .. } => Importance::Highlight,
        TraceEvent::Asked { .. } | TraceEvent::WatchFired { .. } | TraceEvent::Caught { .. } => Importance::Turn,
        TraceEvent::Answered { .. } => Importance::Turn,
        TraceEvent::Session { what, .. } => match what {
            SessionChange::Expired => Importance::Highlight,
            SessionChange::Disconnected => Importance::Step,
            _ => Importance::Turn,
        },
        TraceEvent::Serving { epoch, .. } => {
            if epoch.is_some() {
                Importance::Small
            } else {
                Importance::Step
            }
        }
        // A scenario's checks are for its author. Nothing happens in them.
        TraceEvent::Expected { .. } => Importance::Quiet,
    }
}

fn note_importance(note: &ProtocolEvent, at: ServerId) -> Importance {
    match note {
        ProtocolEvent::Recovered { .. } | ProtocolEvent::Phase { .. } | ProtocolEvent::RoundJoined { .. } => {
            Importance::Small
        }
        ProtocolEvent::IntegrityLost { .. } | ProtocolEvent::IntegrityRestored { .. } => Importance::Highlight,
        ProtocolEvent::ElectionStarted { .. }
        | ProtocolEvent::VoteAdopted { .. }
        | ProtocolEvent::CandidateGivenUp { .. }
        | ProtocolEvent::QuorumOfVotes { .. } => Importance::Step,
        ProtocolEvent::Elected { leader, .. } if *leader == at => Importance::Highlight,
        ProtocolEvent::Elected { .. } | ProtocolEvent::JoinsLeader { .. } => Importance::Step,
        ProtocolEvent::EpochProposed { .. } | ProtocolEvent::EpochAgreed { .. } => Importance::Turn,
        ProtocolEvent::EpochAccepted { .. } | ProtocolEvent::Syncing { .. } => Importance::Step,
        ProtocolEvent::SyncPlanned { kind: SyncKind::Diff, .. } => Importance::Step,
        ProtocolEvent::SyncPlanned { .. } | ProtocolEvent::SyncsFromDisk { .. } | ProtocolEvent::Truncated { .. } => {
            Importance::Turn
        }
        ProtocolEvent::Established { .. } => Importance::Highlight,
        ProtocolEvent::Proposed { .. } => Importance::Turn,
        ProtocolEvent::Acked { have, need, .. } if have == need => Importance::Turn,
        ProtocolEvent::Acked { .. } => Importance::Step,
        ProtocolEvent::Committed { .. } => Importance::Step,
        ProtocolEvent::StoodDown { .. } => Importance::Highlight,
        ProtocolEvent::SessionExpired { .. } => Importance::Highlight,
        ProtocolEvent::ContainerRemoved { .. }
        | ProtocolEvent::QuotaExceeded { .. }
        | ProtocolEvent::DigestMismatchExplained { .. } => Importance::Step,
        ProtocolEvent::ConfigProposed { .. } | ProtocolEvent::ConfigActivated { .. } => Importance::Turn,
        ProtocolEvent::ConfigRejected { .. } | ProtocolEvent::ClientsHeld { .. } => Importance::Step,
        ProtocolEvent::ClientsKept { .. } | ProtocolEvent::ClientsNotKept { .. } => Importance::Turn,
        ProtocolEvent::LeadershipTransferred { .. } => Importance::Highlight,
        ProtocolEvent::SessionOpened { .. } | ProtocolEvent::SessionClosed { .. } => Importance::Small,
    }
}

fn step_importance(step: StepKind) -> Importance {
    match step {
        StepKind::DecidesCommit
        | StepKind::DecidesAbort
        | StepKind::IsBlocked
        | StepKind::TakesOver
        | StepKind::IsChosen => Importance::Highlight,
        StepKind::SomePreCommitted
        | StepKind::NonePreCommitted
        | StepKind::PresumesAbort
        | StepKind::ResendsDecision => Importance::Highlight,
        StepKind::Established | StepKind::GivesUp | StepKind::Adopts | StepKind::Prospect | StepKind::TakesHistory => {
            Importance::Highlight
        }
        StepKind::Begins
        | StepKind::PreCommits
        | StepKind::WaitsForLock
        | StepKind::VotesNo
        | StepKind::Finishes
        | StepKind::AsksPeers => Importance::Turn,
        StepKind::Prepares | StepKind::FreeToPropose | StepKind::Outbid | StepKind::BacksOff | StepKind::HandsOver => {
            Importance::Turn
        }
        StepKind::NewEpoch | StepKind::KeepsHistory | StepKind::AcceptsHistory | StepKind::ProposesTxn => {
            Importance::Turn
        }
        StepKind::VotesYes | StepKind::HasPreCommitted | StepKind::Commits | StepKind::Aborts | StepKind::Promises => {
            Importance::Step
        }
        StepKind::RefusesPrepare | StepKind::RefusesAccept | StepKind::Accepts | StepKind::Learns => Importance::Step,
        StepKind::FollowsProspect | StepKind::AcksEpoch | StepKind::Delivers => Importance::Step,
    }
}
