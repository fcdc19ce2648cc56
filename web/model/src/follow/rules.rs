//! The short lists of rules, and the rule to which each of the core's events belongs.

use super::reaction::Consequence;
use crate::texts::Key;
use crate::texts::Texts;
use zebu_core::sim::spec::Protocol;
use zebu_core::sim::trace::TraceEvent;
use zebu_core::sim::trace::step::ProtocolStep;
use zebu_core::sim::view::protocol::{RaftStep, StepKind};
use zebu_core::sim::view::{DisplayState, WorldView};

/// Every list has so many rules. They are counted from 1.
pub const RULES: usize = 4;

/// What a list of rules is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RulesTopic {
    Write,
    Election,
    Recovery,
    TwoPhaseCommit,
    ThreePhaseCommit,
    Paxos,
    PaperZab,
    Raft,
}

impl RulesTopic {
    /// `None` for ZooKeeper's protocol, which has three lists.
    pub(super) fn of_protocol(protocol: Protocol) -> Option<RulesTopic> {
        match protocol {
            Protocol::ZooKeeper => None,
            Protocol::TwoPhaseCommit => Some(RulesTopic::TwoPhaseCommit),
            Protocol::ThreePhaseCommit => Some(RulesTopic::ThreePhaseCommit),
            Protocol::Paxos { .. } => Some(RulesTopic::Paxos),
            Protocol::PaperZab => Some(RulesTopic::PaperZab),
            Protocol::Raft { .. } => Some(RulesTopic::Raft),
        }
    }

    pub(super) fn of_view(view: &WorldView) -> RulesTopic {
        let leaders = view.servers.iter().filter(|server| server.state == DisplayState::Leading);
        match leaders.map(|leader| leader.serving).max() {
            Some(true) => RulesTopic::Write,
            Some(false) => RulesTopic::Recovery,
            None => RulesTopic::Election,
        }
    }

    /// Its title and its rules.
    fn keys(self) -> (Key, [Key; RULES]) {
        match self {
            RulesTopic::Write => {
                (Key::RulesWrite, [Key::RulesWrite1, Key::RulesWrite2, Key::RulesWrite3, Key::RulesWrite4])
            }
            RulesTopic::Election => (
                Key::RulesElection,
                [Key::RulesElection1, Key::RulesElection2, Key::RulesElection3, Key::RulesElection4],
            ),
            RulesTopic::Recovery => (
                Key::RulesRecovery,
                [Key::RulesRecovery1, Key::RulesRecovery2, Key::RulesRecovery3, Key::RulesRecovery4],
            ),
            RulesTopic::TwoPhaseCommit => {
                (Key::Rules2pc, [Key::Rules2pc1, Key::Rules2pc2, Key::Rules2pc3, Key::Rules2pc4])
            }
            RulesTopic::ThreePhaseCommit => {
                (Key::Rules3pc, [Key::Rules3pc1, Key::Rules3pc2, Key::Rules3pc3, Key::Rules3pc4])
            }
            RulesTopic::Paxos => {
                (Key::RulesPaxos, [Key::RulesPaxos1, Key::RulesPaxos2, Key::RulesPaxos3, Key::RulesPaxos4])
            }
            RulesTopic::PaperZab => (
                Key::RulesPaperZab,
                [Key::RulesPaperZab1, Key::RulesPaperZab2, Key::RulesPaperZab3, Key::RulesPaperZab4],
            ),
            RulesTopic::Raft => (Key::RulesRaft, [Key::RulesRaft1, Key::RulesRaft2, Key::RulesRaft3, Key::RulesRaft4]),
        }
    }

    pub fn title(self, texts: &Texts) -> String {
        texts.t(self.keys().0)
    }

    pub fn rule(self, texts: &Texts, number: usize) -> String {
        texts.t(self.keys().1[number - 1])
    }
}

impl Consequence {
    /// `None` for what isn't a step of ZooKeeper's protocol.
    pub(super) fn topic(&self) -> Option<RulesTopic> {
        self.zookeeper_rule().map(|(topic, _)| topic)
    }

    /// Whether its rule is in this list.
    pub fn is_of(&self, topic: RulesTopic) -> bool {
        self.topic().is_none_or(|own| own == topic)
    }

    /// The number of the rule that has decided.
    pub fn rule(&self) -> Option<usize> {
        match self {
            Consequence::Other(event) => match &**event {
                TraceEvent::ProtocolStep { what, .. } => Some(rule_of_step(what)),
                _ => None,
            },
            _ => self.zookeeper_rule().map(|(_, number)| number),
        }
    }

    fn zookeeper_rule(&self) -> Option<(RulesTopic, usize)> {
        Some(match self {
            Consequence::Forwards | Consequence::Proposes(_) => (RulesTopic::Write, 1),
            Consequence::Logs { .. } | Consequence::Acknowledges(_) => (RulesTopic::Write, 2),
            Consequence::CountsAck { .. } | Consequence::IgnoresAck => (RulesTopic::Write, 3),
            Consequence::Applies(_) | Consequence::IsAnswered { has_failed: false } | Consequence::Reads => {
                (RulesTopic::Write, 4)
            }

            Consequence::StartsElection(_) => (RulesTopic::Election, 1),
            Consequence::AdoptsVote { .. } | Consequence::KeepsVote { .. } | Consequence::HearsVote => {
                (RulesTopic::Election, 2)
            }
            Consequence::CountsVote { .. } | Consequence::HasMajority(_) => (RulesTopic::Election, 3),
            Consequence::Elects(_) => (RulesTopic::Election, 4),

            Consequence::HearsLastPromise { .. } | Consequence::ChoosesEpoch(_) | Consequence::AsksForPromises => {
                (RulesTopic::Recovery, 1)
            }
            Consequence::StoresEpoch
            | Consequence::RefusesEpoch
            | Consequence::Promises(_)
            | Consequence::HearsPromise => (RulesTopic::Recovery, 2),
            Consequence::PlansSync { .. } | Consequence::BeginsSync(_) | Consequence::GetsMissingWrite(_) => {
                (RulesTopic::Recovery, 3)
            }
            Consequence::StoresHistory
            | Consequence::ConfirmsHistory
            | Consequence::IsEstablished(_)
            | Consequence::HearsConfirmation { .. }
            | Consequence::Serves => (RulesTopic::Recovery, 4),

            Consequence::IsAnswered { has_failed: true } | Consequence::Receives | Consequence::Other(_) => {
                return None;
            }
        })
    }
}

fn rule_of_step(step: &ProtocolStep) -> usize {
    use StepKind as Kind;

    if let Some(step) = step.raft {
        return match step {
            RaftStep::StartsElection | RaftStep::SplitVote => 1,
            RaftStep::GrantsVote | RaftStep::HasVoted | RaftStep::HasNewerLog | RaftStep::Wins => 2,
            RaftStep::StepsDown
            | RaftStep::FollowsLeader
            | RaftStep::Appends
            | RaftStep::Rejects
            | RaftStep::Truncates => 3,
            RaftStep::Commits | RaftStep::HoldsBack | RaftStep::Applies => 4,
        };
    }

    match step.kind {
        // Two-phase and three-phase commit
        Kind::Begins => 1,
        Kind::VotesYes | Kind::VotesNo | Kind::WaitsForLock => 2,
        Kind::DecidesCommit | Kind::DecidesAbort | Kind::PreCommits | Kind::HasPreCommitted => 3,
        Kind::Commits | Kind::Aborts | Kind::PresumesAbort | Kind::ResendsDecision => 3,
        Kind::AsksPeers | Kind::IsBlocked | Kind::Finishes => 4,
        Kind::TakesOver | Kind::SomePreCommitted | Kind::NonePreCommitted => 4,

        // Paxos
        Kind::Prepares | Kind::Outbid | Kind::BacksOff | Kind::HandsOver => 1,
        Kind::Promises | Kind::RefusesPrepare => 2,
        Kind::Adopts | Kind::FreeToPropose => 3,
        Kind::Accepts | Kind::RefusesAccept | Kind::IsChosen | Kind::Learns => 4,

        // Zab as published
        Kind::GivesUp | Kind::Prospect | Kind::FollowsProspect | Kind::NewEpoch | Kind::AcksEpoch => 1,
        Kind::TakesHistory | Kind::KeepsHistory => 2,
        Kind::AcceptsHistory | Kind::Established => 3,
        Kind::ProposesTxn | Kind::Delivers => 4,
    }
}
