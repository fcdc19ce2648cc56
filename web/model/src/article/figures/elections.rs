//! The figures on what a new leader inherits.

use super::{ONE, THREE, TWO, leaders};
use crate::article::facts::FigureFacts;
use crate::article::figure::Cue::{self, Do};
use crate::article::figure::{Figure, FigureTopic, MoveKind};
use crate::article::happening::Happening;
use crate::article::moves::{A, Move};
use crate::article::turn::FigureTurn;
use crate::article::verdict::{Progress, Sentence};
use crate::texts::Key;
use zebu_core::protocol_event::{SyncKind, VoteCriterion};

/// The first write of a preparation, which one server misses.
const MISSED: &str = "20";

/// The second one, which only the old leader has.
const UNKNOWN: &str = "30";

pub(super) const ELECTION: Figure = Figure {
    name: "election",
    goal: Key::FigureElectionGoal,
    usage: Key::FigureUseStops,
    rule: None,
    topic: FigureTopic::Votes,
    servers: 3,
    clients: &[(A, THREE)],
    preparation: &[Move::Stop(TWO), Move::Write(A)],
    offers: &[MoveKind::Stops],
    progress: election_progress,
    statements: &[
        &[has_won, has_joined, leads_without_two, votes_alone, leaders::no_leader, all_have_it, leaders::leads],
        &[has_got_it_from_winner],
    ],
    hint: election_hint,
    show: &[
        Do(Move::Stop(THREE)),
        Do(Move::Stop(ONE)),
        Do(Move::Start(TWO)),
        Do(Move::Start(ONE)),
        Do(Move::Start(THREE)),
        Do(Move::Stop(ONE)),
    ],
};

fn election_progress(turn: &FigureTurn<'_>) -> Progress {
    if turn.now.leaderships.iter().skip(1).any(|later| !later.has(MISSED)) {
        Progress::Reached
    } else if !is_two_behind(turn.now) || votes_alone(turn).is_some() {
        Progress::Prevented
    } else {
        Progress::Open
    }
}

fn is_two_behind(facts: &FigureFacts) -> bool {
    !facts.holders(MISSED).contains(&TWO)
}

/// The reason is that of the vote itself. The figure shows neither epochs nor the entries of sessions.
fn has_won(turn: &FigureTurn<'_>) -> Option<Sentence> {
    if !turn.has_new_leader() {
        return None;
    }

    let winner = turn.now.leader()?.id;
    let (loser, criterion) = turn.news.iter().find_map(|happening| match *happening {
        Happening::Yielded { server, to, by } if to == winner => Some((server, by)),
        _ => None,
    })?;

    let key = match criterion {
        VoteCriterion::Epoch => Key::FigureElectionLater,
        VoteCriterion::Zxid if turn.has_received(loser, MISSED) => Key::FigureElectionNewer,
        VoteCriterion::Zxid => return None,
        VoteCriterion::ServerId => Key::FigureElectionTie,
    };
    Some(Sentence::new(key).with("s", &winner).with("other", &loser))
}

fn has_got_it_from_winner(turn: &FigureTurn<'_>) -> Option<Sentence> {
    (turn.has_new_leader() && turn.has_received(TWO, MISSED)).then(|| about_missed(Key::FigureElectionGot))
}

fn has_joined(turn: &FigureTurn<'_>) -> Option<Sentence> {
    (!turn.has_new_leader() && turn.has_received(TWO, MISSED)).then(|| about_missed(Key::FigureElectionJoined))
}

fn leads_without_two(turn: &FigureTurn<'_>) -> Option<Sentence> {
    if !is_two_behind(turn.now) {
        return None;
    }

    let leader = turn.now.leader()?;
    Some(about_missed(Key::FigureElectionBehind).with("s", &leader.id))
}

fn votes_alone(turn: &FigureTurn<'_>) -> Option<Sentence> {
    (turn.now.running() == [TWO]).then(|| Sentence::new(Key::FigureElectionAlone))
}

fn all_have_it(turn: &FigureTurn<'_>) -> Option<Sentence> {
    turn.now.servers.iter().all(|server| server.has(MISSED)).then(|| about_missed(Key::FigureElectionAll))
}

fn about_missed(key: Key) -> Sentence {
    Sentence::new(key).with("v", &MISSED)
}

fn election_hint(turn: &FigureTurn<'_>) -> Option<Sentence> {
    if has_joined(turn).is_some() {
        return Some(Sentence::new(Key::FigureElectionHintFirst));
    }
    if !is_two_behind(turn.now) {
        return Some(Sentence::new(Key::FigureHintImpossibleAgain));
    }
    if let Some(leader) = turn.now.leader() {
        return turn.suggest(Key::FigureElectionHintStop, &[Move::Stop(leader.id)]);
    }

    turn.suggest(Key::FigureElectionHintStart, &[Move::Start(TWO)])
        .or_else(|| turn.suggest_any(Key::FigureElectionHintSecond, |step| matches!(step, Move::Start(_))))
}

pub(super) const CATCHING_UP: Figure = Figure {
    name: "catching-up",
    goal: Key::FigureRecoveryGoal,
    usage: Key::FigureUseStarts,
    rule: None,
    topic: FigureTopic::Recovery,
    servers: 3,
    clients: &[(A, THREE)],
    preparation: &[
        Move::Stop(ONE),
        Move::Write(A),
        Move::Cut(TWO, THREE),
        Move::Write(A),
        Move::Stop(THREE),
        Move::Stop(TWO),
        Move::Repair(TWO, THREE),
    ],
    offers: &[MoveKind::Requests, MoveKind::Stops],
    progress: |turn| Progress::reached_if(turn.now.holders(UNKNOWN).is_empty()),
    statements: &[&[
        is_removed,
        has_survived,
        has_sent_missed,
        has_caught_up,
        knows_nothing,
        all_are_stopped,
        leaders::leads,
        leaders::no_leader,
    ]],
    hint: catching_up_hint,
    show: &[
        Do(Move::Start(THREE)),
        Do(Move::Start(TWO)),
        Cue::Again,
        Do(Move::Start(ONE)),
        Do(Move::Start(TWO)),
        Do(Move::Write(A)),
        Do(Move::Start(THREE)),
        Cue::Again,
        Do(Move::Start(ONE)),
        Do(Move::Start(TWO)),
        Do(Move::Start(THREE)),
    ],
};

fn is_removed(turn: &FigureTurn<'_>) -> Option<Sentence> {
    if !turn.now.holders(UNKNOWN).is_empty() || turn.before.holders(UNKNOWN).is_empty() {
        return None;
    }

    let key = turn.news.iter().find_map(|happening| match *happening {
        Happening::Synchronised { server: THREE, by: SyncKind::Snap } => Some(Key::FigureRecoverySnapshot),
        Happening::Synchronised { server: THREE, by: SyncKind::Trunc } => Some(Key::FigureRecoveryRemoved),
        _ => None,
    })?;
    Some(about_unknown(key))
}

fn has_survived(turn: &FigureTurn<'_>) -> Option<Sentence> {
    (is_inherited(turn.now) && !is_inherited(turn.before)).then(|| about_unknown(Key::FigureRecoverySurvived))
}

fn is_inherited(facts: &FigureFacts) -> bool {
    facts.leaderships.iter().any(|leadership| leadership.has(UNKNOWN))
}

fn has_caught_up(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let Some(Move::Start(server)) = turn.last.filter(|_| !turn.has_new_leader()) else { return None };
    let has_leader = turn.now.working().contains(&server);
    has_leader.then(|| Sentence::new(Key::FigureRecoveryCaughtUp).with("s", &server))
}

fn has_sent_missed(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let leader = turn.now.leader().filter(|_| turn.has_received(ONE, MISSED))?;
    Some(Sentence::new(Key::FigureRecoverySent).with("s", &leader.id))
}

fn knows_nothing(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let leader = turn.now.leader().filter(|leader| !leader.has(UNKNOWN))?;
    Some(about_unknown(Key::FigureRecoveryWithout).with("s", &leader.id))
}

fn all_are_stopped(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    let is_as_at_first = !facts.holders(MISSED).contains(&ONE) && facts.holders(UNKNOWN) == [THREE];
    (facts.running().is_empty() && is_as_at_first).then(|| about_unknown(Key::FigureRecoveryStart))
}

fn about_unknown(key: Key) -> Sentence {
    Sentence::new(key).with("v", &UNKNOWN)
}

fn catching_up_hint(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    if is_inherited(facts) {
        return Some(Sentence::new(Key::FigureRecoveryHintAgain));
    }
    if facts.leader().is_some() {
        return turn.suggest(Key::FigureRecoveryHintOld, &[Move::Start(THREE)]);
    }

    let key = if facts.running().is_empty() { Key::FigureRecoveryHintStart } else { Key::FigureRecoveryHintSecond };
    turn.suggest_any(key, |step| matches!(step, Move::Start(_)))
}
