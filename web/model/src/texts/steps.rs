//! For each step of a compared protocol, the keys of its caption and of its reason.

use crate::texts::Key;
use zebu_core::sim::view::protocol::{RaftStep, StepKind};

pub(super) fn keys(step: StepKind) -> (Key, Key) {
    match step {
        StepKind::Begins => (Key::ProtocolTurnBegins, Key::ProtocolTurnBeginsWhy),
        StepKind::VotesYes => (Key::ProtocolTurnVotesYes, Key::ProtocolTurnVotesYesWhy),
        StepKind::VotesNo => (Key::ProtocolTurnVotesNo, Key::ProtocolTurnVotesNoWhy),
        StepKind::WaitsForLock => (Key::ProtocolTurnWaitsForLock, Key::ProtocolTurnWaitsForLockWhy),
        StepKind::DecidesCommit => (Key::ProtocolTurnDecidesCommit, Key::ProtocolTurnDecidesCommitWhy),
        StepKind::DecidesAbort => (Key::ProtocolTurnDecidesAbort, Key::ProtocolTurnDecidesAbortWhy),
        StepKind::PreCommits => (Key::ProtocolTurnPreCommits, Key::ProtocolTurnPreCommitsWhy),
        StepKind::HasPreCommitted => (Key::ProtocolTurnHasPreCommitted, Key::ProtocolTurnHasPreCommittedWhy),
        StepKind::Commits => (Key::ProtocolTurnCommits, Key::ProtocolTurnCommitsWhy),
        StepKind::Aborts => (Key::ProtocolTurnAborts, Key::ProtocolTurnAbortsWhy),
        StepKind::AsksPeers => (Key::ProtocolTurnAsksPeers, Key::ProtocolTurnAsksPeersWhy),
        StepKind::IsBlocked => (Key::ProtocolTurnIsBlocked, Key::ProtocolTurnIsBlockedWhy),
        StepKind::Finishes => (Key::ProtocolTurnFinishes, Key::ProtocolTurnFinishesWhy),
        StepKind::PresumesAbort => (Key::ProtocolTurnPresumesAbort, Key::ProtocolTurnPresumesAbortWhy),
        StepKind::ResendsDecision => (Key::ProtocolTurnResendsDecision, Key::ProtocolTurnResendsDecisionWhy),
        StepKind::TakesOver => (Key::ProtocolTurnTakesOver, Key::ProtocolTurnTakesOverWhy),
        StepKind::SomePreCommitted => (Key::ProtocolTurnSomePreCommitted, Key::ProtocolTurnSomePreCommittedWhy),
        StepKind::NonePreCommitted => (Key::ProtocolTurnNonePreCommitted, Key::ProtocolTurnNonePreCommittedWhy),
        StepKind::Prepares => (Key::ProtocolTurnPrepares, Key::ProtocolTurnPreparesWhy),
        StepKind::Promises => (Key::ProtocolTurnPromises, Key::ProtocolTurnPromisesWhy),
        StepKind::RefusesPrepare => (Key::ProtocolTurnRefusesPrepare, Key::ProtocolTurnRefusesPrepareWhy),
        StepKind::Adopts => (Key::ProtocolTurnAdopts, Key::ProtocolTurnAdoptsWhy),
        StepKind::FreeToPropose => (Key::ProtocolTurnFreeToPropose, Key::ProtocolTurnFreeToProposeWhy),
        StepKind::Accepts => (Key::ProtocolTurnAccepts, Key::ProtocolTurnAcceptsWhy),
        StepKind::RefusesAccept => (Key::ProtocolTurnRefusesAccept, Key::ProtocolTurnRefusesAcceptWhy),
        StepKind::IsChosen => (Key::ProtocolTurnIsChosen, Key::ProtocolTurnIsChosenWhy),
        StepKind::Learns => (Key::ProtocolTurnLearns, Key::ProtocolTurnLearnsWhy),
        StepKind::Outbid => (Key::ProtocolTurnOutbid, Key::ProtocolTurnOutbidWhy),
        StepKind::BacksOff => (Key::ProtocolTurnBacksOff, Key::ProtocolTurnBacksOffWhy),
        StepKind::HandsOver => (Key::ProtocolTurnHandsOver, Key::ProtocolTurnHandsOverWhy),
        StepKind::Prospect => (Key::ProtocolTurnProspect, Key::ProtocolTurnProspectWhy),
        StepKind::FollowsProspect => (Key::ProtocolTurnFollowsProspect, Key::ProtocolTurnFollowsProspectWhy),
        StepKind::NewEpoch => (Key::ProtocolTurnNewEpoch, Key::ProtocolTurnNewEpochWhy),
        StepKind::AcksEpoch => (Key::ProtocolTurnAcksEpoch, Key::ProtocolTurnAcksEpochWhy),
        StepKind::TakesHistory => (Key::ProtocolTurnTakesHistory, Key::ProtocolTurnTakesHistoryWhy),
        StepKind::KeepsHistory => (Key::ProtocolTurnKeepsHistory, Key::ProtocolTurnKeepsHistoryWhy),
        StepKind::AcceptsHistory => (Key::ProtocolTurnAcceptsHistory, Key::ProtocolTurnAcceptsHistoryWhy),
        StepKind::Established => (Key::ProtocolTurnEstablished, Key::ProtocolTurnEstablishedWhy),
        StepKind::Delivers => (Key::ProtocolTurnDelivers, Key::ProtocolTurnDeliversWhy),
        StepKind::ProposesTxn => (Key::ProtocolTurnProposesTxn, Key::ProtocolTurnProposesTxnWhy),
        StepKind::GivesUp => (Key::ProtocolTurnGivesUp, Key::ProtocolTurnGivesUpWhy),
    }
}

pub(super) fn raft_keys(step: RaftStep) -> (Key, Key) {
    match step {
        RaftStep::StartsElection => (Key::ProtocolRaftStartsElection, Key::ProtocolRaftStartsElectionWhy),
        RaftStep::SplitVote => (Key::ProtocolRaftSplitVote, Key::ProtocolRaftSplitVoteWhy),
        RaftStep::GrantsVote => (Key::ProtocolRaftGrantsVote, Key::ProtocolRaftGrantsVoteWhy),
        RaftStep::HasVoted => (Key::ProtocolRaftHasVoted, Key::ProtocolRaftHasVotedWhy),
        RaftStep::HasNewerLog => (Key::ProtocolRaftHasNewerLog, Key::ProtocolRaftHasNewerLogWhy),
        RaftStep::Wins => (Key::ProtocolRaftWins, Key::ProtocolRaftWinsWhy),
        RaftStep::StepsDown => (Key::ProtocolRaftStepsDown, Key::ProtocolRaftStepsDownWhy),
        RaftStep::FollowsLeader => (Key::ProtocolRaftFollowsLeader, Key::ProtocolRaftFollowsLeaderWhy),
        RaftStep::Appends => (Key::ProtocolRaftAppends, Key::ProtocolRaftAppendsWhy),
        RaftStep::Rejects => (Key::ProtocolRaftRejects, Key::ProtocolRaftRejectsWhy),
        RaftStep::Truncates => (Key::ProtocolRaftTruncates, Key::ProtocolRaftTruncatesWhy),
        RaftStep::Commits => (Key::ProtocolRaftCommits, Key::ProtocolRaftCommitsWhy),
        RaftStep::HoldsBack => (Key::ProtocolRaftHoldsBack, Key::ProtocolRaftHoldsBackWhy),
        RaftStep::Applies => (Key::ProtocolRaftApplies, Key::ProtocolRaftAppliesWhy),
    }
}
