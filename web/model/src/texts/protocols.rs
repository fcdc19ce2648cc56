//! Texts of the compared protocols.

use crate::texts::messages;
use crate::texts::steps;
use crate::texts::{Caption, Key, Texts, capital};
use zebu_core::collections::order;
use zebu_core::id::ServerId;
use zebu_core::sim::spec::{Protocol, Retry};
use zebu_core::sim::trace::step::ProtocolStep;
use zebu_core::sim::trace::step::{AbortReason, StepValue};
use zebu_core::sim::view::ProtocolView;
use zebu_core::sim::view::protocol::Role;
use zebu_core::sim::view::protocol::{Fact, Stage, StepKind};
use zebu_core::stream::message::MessageKind;

/// The caption of a turn.
pub fn caption(t: &Texts, server: ServerId, note: &ProtocolStep) -> Caption {
    let mut by = note.by.clone();
    order::sort(&mut by);
    let by = t.servers(&by);

    let (key, usual_reason) = note.raft.map_or_else(|| steps::keys(note.kind), steps::raft_keys);
    let values: [(&str, &dyn std::fmt::Display); 4] =
        [("s", &server), ("id", &note.id), ("value", &step_value(t, &note.value)), ("by", &by)];
    let reason = match (note.kind, &note.value) {
        (_, StepValue::Abort(AbortReason::VotedNo)) => Key::ProtocolTurnDecidesAbortNo,
        (_, StepValue::Abort(AbortReason::Timeout)) => Key::ProtocolTurnDecidesAbortTimeout,
        (_, StepValue::Abort(AbortReason::Restart)) => Key::ProtocolTurnDecidesAbortRestart,
        (StepKind::Promises, StepValue::Nothing) if note.raft.is_none() => Key::ProtocolTurnPromisesFirst,
        _ => usual_reason,
    };
    Caption { text: capital(&t.fill(key, &values)), why: capital(&t.fill(reason, &values)) }
}

pub fn step_value(t: &Texts, value: &StepValue) -> String {
    match value {
        // The reason of an abort has a sentence of its own.
        StepValue::Nothing | StepValue::Abort(_) => String::new(),
        StepValue::Write(write) => messages::transaction(t, write),
        StepValue::Accepted { number, value } => format!("({number}, {value})"),
        StepValue::Decision { commits: true } => MessageKind::Commit.to_string(),
        StepValue::Decision { commits: false } => MessageKind::Abort.to_string(),
        StepValue::Last(zxid) => zxid.to_string(),
        StepValue::Removed(entries) => {
            let each = entries.iter().map(|(zxid, write)| format!("{zxid} {}", messages::transaction(t, write)));
            each.collect::<Vec<_>>().join(", ")
        }
    }
}

/// The role of a server, in a word.
pub fn role(t: &Texts, model: &ProtocolView) -> String {
    t.t(role_key(model.role))
}

pub fn role_key(role: Role) -> Key {
    match role {
        Role::Coordinator => Key::ProtocolRoleCoordinator,
        Role::Participant => Key::ProtocolRoleParticipant,
        Role::Proposer => Key::ProtocolRoleProposer,
        Role::Acceptor => Key::ProtocolRoleAcceptor,
        Role::Looking => Key::ProtocolRoleLooking,
        Role::Prospective => Key::ProtocolRoleProspective,
        Role::Leader => Key::ProtocolRoleLeader,
        Role::Follower => Key::ProtocolRoleFollower,
        Role::Candidate => Key::ProtocolRoleCandidate,
    }
}

/// How far it is, in a word or two.
pub fn stage(t: &Texts, model: &ProtocolView) -> String {
    t.t(stage_key(model.stage))
}

pub fn stage_key(stage: Stage) -> Key {
    match stage {
        Stage::Idle => Key::ProtocolStageIdle,
        Stage::Collecting => Key::ProtocolStageCollecting,
        Stage::PreCommitting => Key::ProtocolStagePreCommitting,
        Stage::Prepared => Key::ProtocolStagePrepared,
        Stage::PreCommitted => Key::ProtocolStagePreCommitted,
        Stage::Blocked => Key::ProtocolStageBlocked,
        Stage::Committed => Key::ProtocolStageCommitted,
        Stage::Aborted => Key::ProtocolStageAborted,
        Stage::Preparing => Key::ProtocolStagePreparing,
        Stage::Proposing => Key::ProtocolStageProposing,
        Stage::BackingOff => Key::ProtocolStageBackingOff,
        Stage::HandedOver => Key::ProtocolStageHandedOver,
        Stage::Promised => Key::ProtocolStagePromised,
        Stage::Accepted => Key::ProtocolStageAccepted,
        Stage::Chosen => Key::ProtocolStageChosen,
        Stage::Electing => Key::ProtocolStageElecting,
        Stage::Discovery => Key::ProtocolStageDiscovery,
        Stage::Synchronising => Key::ProtocolStageSynchronising,
        Stage::Broadcast => Key::ProtocolStageBroadcast,
    }
}

/// The inspector's rows.
pub fn rows(t: &Texts, model: &ProtocolView) -> Vec<(Key, String)> {
    let about = format!("{} {}", stage(t, model), model.about);
    let mut rows = vec![(Key::ProtocolRole, role(t, model)), (Key::ProtocolState, about.trim_end().to_string())];
    rows.extend(model.facts.iter().map(|(fact, value)| (fact_key(*fact), value.clone())));
    rows
}

/// A fact and its value.
pub fn fact(t: &Texts, (fact, value): &(Fact, String)) -> String {
    format!("{} {value}", t.t(fact_key(*fact)))
}

pub fn fact_key(fact: Fact) -> Key {
    match fact {
        Fact::Transaction => Key::ProtocolFactTransaction,
        Fact::Locks => Key::ProtocolFactLocks,
        Fact::Waiting => Key::ProtocolFactWaiting,
        Fact::Number => Key::ProtocolFactNumber,
        Fact::Promised => Key::ProtocolFactPromised,
        Fact::Accepted => Key::ProtocolFactAccepted,
        Fact::Chosen => Key::ProtocolFactChosen,
        Fact::OwnValue => Key::ProtocolFactOwnValue,
        Fact::Heard => Key::ProtocolFactHeard,
        Fact::Attempts => Key::ProtocolFactAttempts,
        Fact::PromisedEpoch => Key::ProtocolFactPromisedEpoch,
        Fact::CurrentEpoch => Key::ProtocolFactCurrentEpoch,
        Fact::Term => Key::ProtocolFactTerm,
        Fact::VotedFor => Key::ProtocolFactVotedFor,
        Fact::Votes => Key::ProtocolFactVotes,
        Fact::LastEntry => Key::ProtocolFactLastEntry,
        Fact::CommitIndex => Key::ProtocolFactCommitIndex,
        Fact::ElectionTimeout => Key::ProtocolFactElectionTimeout,
    }
}

/// A server for a screen reader.
pub fn label(t: &Texts, id: ServerId, model: &ProtocolView, role: &str) -> String {
    let stage = stage(t, model);
    t.fill(Key::ProtocolStageLabel, &[("id", &id), ("role", &role), ("stage", &stage), ("about", &model.about)])
}

/// The protocols that can be chosen, with their names in an address.
pub const PROTOCOLS: [(&str, Protocol); 8] = [
    ("zookeeper", Protocol::ZooKeeper),
    ("two-phase-commit", Protocol::TwoPhaseCommit),
    ("three-phase-commit", Protocol::ThreePhaseCommit),
    ("paxos", Protocol::Paxos { proposers: 2, retry: Retry::BackOff }),
    ("paxos-duel", Protocol::Paxos { proposers: 2, retry: Retry::AtOnce }),
    ("paxos-leader", Protocol::Paxos { proposers: 2, retry: Retry::Leader }),
    ("paper-zab", Protocol::PaperZab),
    ("raft", Protocol::RAFT),
];

/// A protocol's name in an address.
pub fn protocol_key(protocol: Protocol) -> &'static str {
    let known = PROTOCOLS.iter().find(|(_, p)| *p == protocol).map(|(name, _)| *name);
    // With other options it is still the same protocol.
    known.unwrap_or(if let Protocol::Raft { .. } = protocol { "raft" } else { "paxos" })
}

pub fn protocol(t: &Texts, protocol: Protocol) -> String {
    t.t(match protocol {
        Protocol::ZooKeeper => Key::ProtocolNameZookeeper,
        Protocol::TwoPhaseCommit => Key::ProtocolNameTwoPhaseCommit,
        Protocol::ThreePhaseCommit => Key::ProtocolNameThreePhaseCommit,
        Protocol::Paxos { proposers: 2, retry: Retry::AtOnce } => Key::ProtocolNamePaxosDuel,
        Protocol::Paxos { proposers: 2, retry: Retry::Leader } => Key::ProtocolNamePaxosLeader,
        Protocol::Paxos { .. } => Key::ProtocolNamePaxos,
        Protocol::PaperZab => Key::ProtocolNamePaperZab,
        Protocol::Raft { .. } => Key::ProtocolNameRaft,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;
    use zebu_core::sim::view::protocol::RaftStep;

    /// The names are made of parts, so that only a run through all of them shows a gap.

    #[test]
    fn a_step_of_raft_has_its_own_caption() {
        let t = Texts::load(Lang::En);
        let mut note = ProtocolStep::new(StepKind::Promises, 3.into());
        note.raft = Some(RaftStep::GrantsVote);
        note.by = vec![ServerId(2)];
        assert_eq!(caption(&t, ServerId(1), &note).text, "Server 1 votes for server 2 in term 3.");
        assert_eq!(note.number(), Some(zebu_core::id::Epoch(3)));
        note.raft = None;
        assert_eq!(caption(&t, ServerId(1), &note).text, "Acceptor 1 promises number 3.");
    }
}
