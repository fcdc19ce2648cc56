//! The invariants of all protocols. Views and scenario files know them by their stable names.

use crate::texts::{Key, Texts};
use zebu_core::sim::check::Rule;

/// What an invariant demands.
pub fn title(texts: &Texts, name: &str) -> String {
    title_key(name).map_or_else(|| name.into(), |key| texts.t(key))
}

fn title_key(name: &str) -> Option<Key> {
    Some(match name {
        "replay" => Key::CheckReplay,
        "replay.broken" => Key::CheckReplayBroken,
        "atomicity" => Key::CheckAtomicity,
        "decisions-stay" => Key::CheckDecisionsStay,
        "commit-needs-all-votes" => Key::CheckCommitNeedsAllVotes,
        "one-value-chosen" => Key::CheckOneValueChosen,
        "chosen-was-proposed" => Key::CheckChosenWasProposed,
        "promises-hold" => Key::CheckPromisesHold,
        "election-safety" => Key::CheckElectionSafety,
        "leader-append-only" => Key::CheckLeaderAppendOnly,
        "log-matching" => Key::CheckLogMatching,
        "leader-completeness" => Key::CheckLeaderCompleteness,
        "state-machine-safety" => Key::CheckStateMachineSafety,
        _ => rule_key(Rule::named(name)?),
    })
}

fn rule_key(rule: Rule) -> Key {
    match rule {
        Rule::OneLeaderPerEpoch => Key::CheckOneLeaderPerEpoch,
        Rule::OneCandidatePerEpoch => Key::CheckOneCandidatePerEpoch,
        Rule::EpochsOnlyGrow => Key::CheckEpochsOnlyGrow,
        Rule::Agreement => Key::CheckAgreement,
        Rule::TotalOrder => Key::CheckTotalOrder,
        Rule::PrefixConsistency => Key::CheckPrefixConsistency,
        Rule::Integrity => Key::CheckIntegrity,
        Rule::PrimaryOrder => Key::CheckPrimaryOrder,
        Rule::LocalPrimaryOrder => Key::CheckLocalPrimaryOrder,
        Rule::GlobalPrimaryOrder => Key::CheckGlobalPrimaryOrder,
        Rule::LeaderIsComplete => Key::CheckLeaderIsComplete,
        Rule::DurableBeforeAck => Key::CheckDurableBeforeAck,
        Rule::QuorumBeforeCommit => Key::CheckQuorumBeforeCommit,
        Rule::CommittedStays => Key::CheckCommittedStays,
        Rule::AnswerIsCommitted => Key::CheckAnswerIsCommitted,
        Rule::SameStateAtSameZxid => Key::CheckSameStateAtSameZxid,
        Rule::SessionOrder => Key::CheckSessionOrder,
        Rule::EphemeralsFollowSessions => Key::CheckEphemeralsFollowSessions,
        Rule::WatchOnce => Key::CheckWatchOnce,
        Rule::Progress => Key::CheckProgress,
        Rule::NoHalt => Key::CheckNoHalt,
        Rule::CodecRoundTrip => Key::CheckCodecRoundTrip,
        Rule::AnswersAreRight => Key::CheckAnswersAreRight,
        Rule::WatchesTellAll => Key::CheckWatchesTellAll,
        Rule::RealTimeOrder => Key::CheckRealTimeOrder,
        Rule::SessionsLiveOn => Key::CheckSessionsLiveOn,
        Rule::ObjectsHold => Key::CheckObjectsHold,
        Rule::SessionsEnd => Key::CheckSessionsEnd,
        Rule::WaitingEnds => Key::CheckWaitingEnds,
        Rule::SpaceIsBounded => Key::CheckSpaceIsBounded,
        Rule::ForeignStaysOut => Key::CheckForeignStaysOut,
        Rule::WriteOnce => Key::CheckWriteOnce,
        Rule::HoldEnds => Key::CheckHoldEnds,
    }
}

/// What its violation means, for those that lessons violate.
pub(super) fn violation_key(name: &str) -> Option<Key> {
    Some(match name {
        "atomicity" => Key::ViolatedAtomicity,
        "leader-completeness" => Key::ViolatedLeaderCompleteness,
        "state-machine-safety" => Key::ViolatedStateMachineSafety,
        "quorum-before-commit" => Key::ViolatedQuorumBeforeCommit,
        "leader-is-complete" => Key::ViolatedLeaderIsComplete,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::protocols::PROTOCOLS;
    use zebu_core::compare::AnyWorld;
    use zebu_core::sim::WorldSpec;

    #[test]
    fn every_invariant_of_every_protocol_has_a_title() {
        for (_, protocol) in PROTOCOLS {
            for check in AnyWorld::new(WorldSpec { protocol, ..WorldSpec::default() }).view().checks {
                assert!(title_key(&check.name).is_some(), "{}", check.name);
            }
        }
    }
}
