//! The eight important events of the protocol at which “Next important event” stops.

use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::protocol_event::ProtocolEvent;
use zebu_core::typed::trace::{TraceEvent, TraceRecord};

/// An important event of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Milestone {
    VoteChanged,
    LeaderDecided,
    /// A quorum has promised the epoch.
    EpochAgreed,
    /// A leader sends a learner the missing transactions.
    SyncSent,
    Proposal,
    QuorumOfAcks,
    Commit,
    /// A learner has applied it.
    Applied,
}

impl Milestone {
    /// All of them, in the protocol's order.
    pub const ALL: [Milestone; 8] = [
        Milestone::VoteChanged,
        Milestone::LeaderDecided,
        Milestone::EpochAgreed,
        Milestone::SyncSent,
        Milestone::Proposal,
        Milestone::QuorumOfAcks,
        Milestone::Commit,
        Milestone::Applied,
    ];

    pub fn text_key(self) -> Key {
        match self {
            Milestone::VoteChanged => Key::TimeTravelTurnVote,
            Milestone::LeaderDecided => Key::TimeTravelTurnLeader,
            Milestone::EpochAgreed => Key::TimeTravelTurnEpoch,
            Milestone::SyncSent => Key::TimeTravelTurnSync,
            Milestone::Proposal => Key::TimeTravelTurnProposal,
            Milestone::QuorumOfAcks => Key::TimeTravelTurnAcks,
            Milestone::Commit => Key::TimeTravelTurnCommit,
            Milestone::Applied => Key::TimeTravelTurnApplied,
        }
    }
}

/// The milestones among the records of one event, in order; `leader` is the leader at that moment.
pub fn milestones(records: &[TraceRecord], leader: Option<ServerId>) -> Vec<Milestone> {
    // With weights or groups, the number of ACKs doesn't tell whether they are a quorum.
    let commits = records
        .iter()
        .any(|record| matches!(record.event, TraceEvent::Note { what: ProtocolEvent::Committed { .. }, .. }));
    let of = |record: &TraceRecord| match &record.event {
        TraceEvent::Note { server, what } => match what {
            ProtocolEvent::VoteAdopted { .. } | ProtocolEvent::CandidateGivenUp { .. } => Some(Milestone::VoteChanged),
            ProtocolEvent::Elected { .. } | ProtocolEvent::JoinsLeader { .. } => Some(Milestone::LeaderDecided),
            ProtocolEvent::EpochAgreed { .. } => Some(Milestone::EpochAgreed),
            ProtocolEvent::SyncPlanned { .. } | ProtocolEvent::SyncsFromDisk { .. } => Some(Milestone::SyncSent),
            ProtocolEvent::Proposed { .. } => Some(Milestone::Proposal),
            ProtocolEvent::Acked { have, need, .. } if have >= need && commits => Some(Milestone::QuorumOfAcks),
            ProtocolEvent::Committed { .. } if Some(*server) == leader => Some(Milestone::Commit),
            ProtocolEvent::Committed { .. } => Some(Milestone::Applied),
            _ => None,
        },
        _ => None,
    };
    records.iter().filter_map(of).collect()
}
