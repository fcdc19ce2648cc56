//! The figures on when a write counts.

use super::{FIVE, FOUR, ONE, THREE, TWO, leaders};
use crate::article::facts::{FigureFacts, RequestResult, ShownRequest};
use crate::article::figure::Cue::{self, Do};
use crate::article::figure::{Figure, FigureTopic, MoveKind, Rule};
use crate::article::moves::{A, B, Move};
use crate::article::turn::FigureTurn;
use crate::article::verdict::{Progress, Sentence};
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::sim::command::ClientId;

pub(super) const COMMIT: Figure = Figure {
    name: "write",
    goal: Key::FigureCommitGoal,
    usage: Key::FigureUseCablesStops,
    rule: Some(Rule::Majority),
    topic: FigureTopic::Commit,
    servers: 3,
    clients: &[(A, THREE)],
    preparation: &[],
    offers: &[MoveKind::Requests, MoveKind::Cables, MoveKind::Stops, MoveKind::Wait],
    progress: |turn| Progress::reached_if(lost_write(turn.now).is_some()),
    statements: &[
        &[
            new_leader_lacks_it,
            is_only_copy,
            lacks_majority,
            is_unanswered,
            has_not_noticed,
            fate_without_answer,
            is_in_every_majority,
            leaders::leads,
        ],
        &[leaders::no_leader, cannot_reach_leader],
    ],
    hint: |turn| Some(commit_hint(turn).unwrap_or(Sentence::new(Key::FigureCommitHintAgain))),
    show: &[
        Do(Move::Cut(TWO, THREE)),
        Do(Move::Write(A)),
        Do(Move::Cut(ONE, THREE)),
        Do(Move::Write(A)),
        Do(Move::Stop(THREE)),
        Cue::Rule(false),
        Do(Move::Cut(TWO, THREE)),
        Do(Move::Cut(ONE, THREE)),
        Do(Move::Write(A)),
        Do(Move::Stop(THREE)),
    ],
};

fn new_leader_lacks_it(turn: &FigureTurn<'_>) -> Option<Sentence> {
    Some(about(lost_write(turn.now)?, Key::FigureCommitLost))
}

fn is_only_copy(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    let write = facts.confirmed().find(|write| facts.holders(&write.value).len() == 1)?;
    Some(about(write, Key::FigureCommitOnlyCopy).about(facts.holders(&write.value)))
}

fn lacks_majority(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let write = last_write(turn.now, RequestResult::Pending).filter(|_| turn.rule_holds)?;
    let holders = turn.now.holders(&write.value);
    (holders.len() == 1).then(|| about(write, Key::FigureCommitWaits).about(holders))
}

fn is_unanswered(turn: &FigureTurn<'_>) -> Option<Sentence> {
    Some(about(last_write(turn.now, RequestResult::Pending)?, Key::FigureWriteUnanswered))
}

fn has_not_noticed(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let leader = turn.now.leader()?;
    (turn.now.running_beside(leader.id) == [leader.id]).then(|| Sentence::new(Key::FigureCommitUnnoticed))
}

fn fate_without_answer(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let write = last_write(turn.now, RequestResult::Missing)?;
    let key = if turn.now.is_left_out(write) {
        Key::FigureWriteNotCarriedOut
    } else if turn.now.is_committed(&write.value) {
        Key::FigureWriteCommitted
    } else {
        Key::FigureWriteUnknown
    };
    Some(about(write, key))
}

fn is_in_every_majority(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let write = last_write(turn.now, RequestResult::Done)?;
    let holders = turn.now.holders(&write.value);
    (holders.len() >= turn.now.majority()).then(|| about(write, Key::FigureCommitSafe).about(holders))
}

fn cannot_reach_leader(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let (server, _) = leaders::cut_off(turn.now)?;
    Some(Sentence::new(Key::FigureCommitCutOff).with("s", &server))
}

fn commit_hint(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    for write in facts.requests.iter().filter(|write| !facts.is_left_out(write)) {
        if let [holder] = facts.holders(&write.value)[..] {
            return go_on_without(turn, holder);
        }
    }

    let leader = facts.leader().map(|leader| leader.id).filter(|id| facts.server_of(A) == Some(*id))?;
    let write = turn.suggest(Key::FigureCommitHintWrite, &[Move::Write(A)])?;
    if facts.running_beside(leader) == [leader] {
        return Some(write);
    }
    turn.suggest_any(Key::FigureCommitHintCut, |step| matches!(step, Move::Cut(a, b) if a == leader || b == leader))
}

/// The holder has to stop first. Otherwise it would pass its write on to a server that returns.
fn go_on_without(turn: &FigureTurn<'_>, holder: ServerId) -> Option<Sentence> {
    if let Some(hint) = turn.suggest(Key::FigureCommitHintStop, &[Move::Stop(holder)]) {
        return Some(hint.with("s", &holder));
    }

    let hint = turn.suggest_any(Key::FigureCommitHintOthers, |step| match step {
        Move::Start(server) => server != holder,
        Move::Repair(a, b) => a != holder && b != holder,
        _ => false,
    });
    Some(hint?.with("s", &holder))
}

pub(super) const DISKS: Figure = Figure {
    name: "disks",
    goal: Key::FigureDisksGoal,
    usage: Key::FigureUseDisks,
    rule: Some(Rule::StoreFirst),
    topic: FigureTopic::Disks,
    servers: 3,
    clients: &[(A, THREE)],
    preparation: &[],
    offers: &[MoveKind::Requests, MoveKind::PowerFailure, MoveKind::Wait],
    progress: |turn| Progress::reached_if(lost_write(turn.now).is_some()),
    statements: &[&[no_disk_had_it, is_only_in_memory, is_unanswered, fate_without_answer, is_stored, are_slow]],
    hint: disks_hint,
    show: &[
        Do(Move::Write(A)),
        Do(Move::Wait),
        Do(Move::Write(A)),
        Do(Move::PowerFailure),
        Cue::Rule(false),
        Do(Move::Write(A)),
        Do(Move::PowerFailure),
    ],
};

fn no_disk_had_it(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let write = lost_write(turn.now)?;
    let was_stored = !disks_with(turn.before, write).is_empty();
    Some(about(write, if was_stored { Key::FigureCommitLost } else { Key::FigureDisksLost }))
}

fn is_only_in_memory(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    let write = facts.last_request(A)?;
    if facts.holders(&write.value).is_empty() || !disks_with(facts, write).is_empty() {
        return None;
    }

    match write.answer {
        RequestResult::Pending if turn.rule_holds => Some(about(write, Key::FigureDisksWaits)),
        RequestResult::Done => Some(about(write, Key::FigureDisksEarly)),
        RequestResult::Pending | RequestResult::Refused | RequestResult::Missing => None,
    }
}

fn is_stored(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let write = last_write(turn.now, RequestResult::Done)?;
    let has_survived = turn.last == Some(Move::PowerFailure) && !disks_with(turn.before, write).is_empty();
    let key = if has_survived { Key::FigureDisksSurvived } else { Key::FigureDisksStored };
    Some(about(write, key).about(disks_with(turn.now, write)))
}

fn are_slow(turn: &FigureTurn<'_>) -> Option<Sentence> {
    turn.now.requests.is_empty().then(|| Sentence::new(Key::FigureDisksStart))
}

fn disks_with(facts: &FigureFacts, write: &ShownRequest) -> Vec<ServerId> {
    facts.ids(&|server| server.log.iter().any(|entry| entry.value == write.value && entry.is_on_disk))
}

fn disks_hint(turn: &FigureTurn<'_>) -> Option<Sentence> {
    if is_only_in_memory(turn).is_some() {
        return turn.suggest(Key::FigureDisksHintPower, &[Move::PowerFailure, Move::Wait]);
    }

    let key = if turn.now.requests.is_empty() { Key::FigureHintWrite } else { Key::FigureDisksHintSooner };
    turn.suggest(key, &[Move::Write(A)])
}

pub(super) const FAILURES: Figure = Figure {
    name: "failures",
    goal: Key::FigureFailuresGoal,
    usage: Key::FigureUseStops,
    rule: None,
    topic: FigureTopic::Failures,
    servers: 5,
    clients: &[(A, FIVE)],
    preparation: &[],
    offers: &[MoveKind::Requests, MoveKind::Stops],
    progress: |turn| {
        let is_just_too_few = turn.now.running().len() + 1 == turn.now.majority();
        Progress::reached_if(is_just_too_few && are_too_few(turn).is_some())
    },
    statements: &[&[are_too_few, are_enough, still_run]],
    hint: failures_hint,
    show: &[
        Do(Move::Stop(ONE)),
        Do(Move::Write(A)),
        Do(Move::Stop(TWO)),
        Do(Move::Write(A)),
        Do(Move::Stop(THREE)),
        Do(Move::Write(A)),
    ],
};

fn are_too_few(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let (write, running) = (last_write(turn.now, RequestResult::Pending)?, turn.now.running());
    (running.len() < turn.now.majority()).then(|| about(write, Key::FigureFailuresWaits).about(running))
}

fn are_enough(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let (write, running) = (last_write(turn.now, RequestResult::Done)?, turn.now.running());
    let is_new = !turn.before.is_committed(&write.value) && running.len() >= turn.now.majority();
    is_new.then(|| about(write, Key::FigureFailuresCommitted).about(running))
}

fn still_run(turn: &FigureTurn<'_>) -> Option<Sentence> {
    Some(Sentence::new(Key::FigureFailuresRunning).about(turn.now.running()))
}

fn failures_hint(turn: &FigureTurn<'_>) -> Option<Sentence> {
    if are_too_few(turn).is_some() {
        return turn.suggest_any(Key::FigureFailuresHintFewer, |step| matches!(step, Move::Start(_)));
    }

    let key = if matches!(turn.last, Some(Move::Stop(_))) || turn.now.running().len() < turn.now.majority() {
        Key::FigureFailuresHintTry
    } else {
        Key::FigureFailuresHintStop
    };
    turn.suggest(key, &[Move::Write(A)])
}

pub(super) const PARTITION: Figure = Figure {
    // Released links have this name.
    name: "partition-1",
    goal: Key::FigurePartitionGoal,
    usage: Key::FigureUseSides,
    rule: None,
    topic: FigureTopic::Partition,
    servers: 5,
    clients: &[(A, FIVE), (B, ONE)],
    preparation: &[Move::Cross(ONE), Move::Wait],
    offers: &[MoveKind::Requests, MoveKind::Sides],
    progress: |turn| {
        let is_committed = turn.now.confirmed().any(|write| write.client == B);
        Progress::reached_if(is_committed && turn.now.is_waiting(A))
    },
    statements: &[&[|turn| Some(side(turn.now, A, FIVE))], &[|turn| Some(side(turn.now, B, ONE))]],
    hint: partition_hint,
    show: &[Do(Move::Write(A)), Do(Move::Write(B)), Do(Move::Cross(TWO)), Do(Move::Cross(FOUR)), Do(Move::Write(A))],
};

fn side(facts: &FigureFacts, client: ClientId, home: ServerId) -> Sentence {
    let servers = facts.side_of(home);
    let is_majority = servers.len() >= facts.majority();
    let sentence = match facts.last_request(client) {
        Some(write) if write.answer == RequestResult::Done && is_majority => {
            about(write, Key::FigurePartitionCommitted)
        }
        Some(write) if write.answer == RequestResult::Pending && !is_majority => {
            about(write, Key::FigurePartitionWaits)
        }
        _ if is_majority => Sentence::new(Key::FigurePartitionMajority).with("c", &client),
        _ => Sentence::new(Key::FigurePartitionMinority).with("c", &client),
    };
    sentence.about(servers)
}

fn partition_hint(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    let far_side = facts.side_of(ONE);
    if far_side.len() < facts.majority() {
        return turn.suggest_any(
            Key::FigurePartitionHintMove,
            |step| matches!(step, Move::Cross(id) if !far_side.contains(&id)),
        );
    }
    if facts.is_waiting(A) {
        return turn.suggest(Key::FigurePartitionHintWrite, &[Move::Write(B)]);
    }
    turn.suggest(Key::FigureHintWrite, &[Move::Write(A)])
}

/// A write whose client was told that it is done, and that a later leader has begun without.
fn lost_write(facts: &FigureFacts) -> Option<&ShownRequest> {
    facts.confirmed().find(|write| facts.is_left_out(write))
}

/// A's last write, if it has this answer.
fn last_write(facts: &FigureFacts, answer: RequestResult) -> Option<&ShownRequest> {
    facts.last_request(A).filter(|write| write.answer == answer)
}

fn about(write: &ShownRequest, key: Key) -> Sentence {
    Sentence::new(key).with("c", &write.client).with("v", &write.value)
}
