//! Texts of the compared protocols.

use crate::texts::{Caption, Key, Texts, capital};
use zebu_core::collections::order;
use zebu_core::id::ServerId;
use zebu_core::sim::spec::{Protocol, Retry};
use zebu_core::sim::view::ProtocolView;
use zebu_core::sim::view::protocol::{Fact, ProtocolStep, Stage, StepKind};

/// The caption of a turn.
pub fn caption(t: &Texts, server: ServerId, note: &ProtocolStep) -> Caption {
    let mut by = note.by.clone();
    order::sort(&mut by);
    let by = t.servers(&by);

    let (key, id) = match note.raft() {
        Some((step, about)) => (format!("protocol.raft.{}", step.name()), about),
        None => (format!("protocol.turn.{}", note.kind.name()), &*note.id),
    };
    let values: [(&str, &dyn std::fmt::Display); 4] =
        [("s", &server), ("id", &id), ("value", &note.value), ("by", &by)];
    let reason = match (note.kind, note.value.as_str()) {
        (StepKind::DecidesAbort, "after a NO") => "no",
        (StepKind::DecidesAbort, "after a timeout") => "timeout",
        (StepKind::DecidesAbort, "after a restart") => "restart",
        (StepKind::Promises, "") if note.raft().is_none() => "first",
        _ => "why",
    };
    Caption {
        text: capital(&t.fill_named(&key, &values)),
        why: capital(&t.fill_named(&format!("{key}.{reason}"), &values)),
    }
}

/// The role of a server, in a word.
pub fn role(t: &Texts, model: &ProtocolView) -> String {
    t.named(&format!("protocol.role.{}", model.role.name()))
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

/// The protocols that can be chosen, with the ends of their texts' keys.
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

/// The end of the key of a protocol's name, which is also its name in an address.
pub fn protocol_key(protocol: Protocol) -> &'static str {
    let known = PROTOCOLS.iter().find(|(_, p)| *p == protocol).map(|(name, _)| *name);
    // With other options it is still the same protocol.
    known.unwrap_or(if let Protocol::Raft { .. } = protocol { "raft" } else { "paxos" })
}

pub fn protocol(t: &Texts, protocol: Protocol) -> String {
    t.named(&format!("protocol.name.{}", protocol_key(protocol)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::texts::Lang;
    use zebu_core::sim::view::protocol::{RaftStep, Role};

    /// The names are made of parts, so that only a run through all of them shows a gap.
    #[test]
    fn every_role_stage_fact_and_turn_has_words_in_both_languages() {
        let mut keys: Vec<String> = Vec::new();
        keys.extend(Role::ALL.iter().map(|r| format!("protocol.role.{}", r.name())));
        keys.extend(Stage::ALL.iter().map(|s| stage_key(*s).to_string()));
        keys.extend(Fact::ALL.iter().map(|f| format!("protocol.fact.{}", f.name())));
        keys.extend(
            StepKind::ALL
                .iter()
                .flat_map(|t| [format!("protocol.turn.{}", t.name()), format!("protocol.turn.{}.why", t.name())]),
        );
        keys.extend(
            RaftStep::ALL
                .iter()
                .flat_map(|s| [format!("protocol.raft.{}", s.name()), format!("protocol.raft.{}.why", s.name())]),
        );
        keys.extend(PROTOCOLS.iter().map(|(name, _)| format!("protocol.name.{name}")));
        for lang in [Lang::En, Lang::Zh] {
            let t = Texts::load(lang);
            let missing: Vec<&String> = keys.iter().filter(|k| !t.has(k)).collect();
            assert!(missing.is_empty(), "{lang:?}: {missing:?}");
        }
    }

    #[test]
    fn a_step_of_raft_has_its_own_caption() {
        let t = Texts::load(Lang::En);
        let note = ProtocolStep::of_raft(RaftStep::GrantsVote, 3, String::new(), vec![ServerId(2)]);
        assert_eq!(caption(&t, ServerId(1), &note).text, "Server 1 votes for server 2 in term 3.");
        assert_eq!(note.number(), Some(zebu_core::id::Epoch(3)));
        let other = ProtocolStep { kind: StepKind::Promises, id: "3".into(), value: String::new(), by: Vec::new() };
        assert_eq!(caption(&t, ServerId(1), &other).text, "Acceptor 1 promises number 3.");
    }
}
