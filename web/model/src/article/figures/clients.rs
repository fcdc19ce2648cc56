//! The figures on watches, sessions and locks.

use super::ONE;
use crate::article::facts::{Claim, Client, FigureFacts, Save, Server};
use crate::article::figure::Cue::{self, Do};
use crate::article::figure::{Figure, FigureTopic, MoveKind, Rule};
use crate::article::happening::Happening;
use crate::article::moves::{A, B, Move};
use crate::article::turn::FigureTurn;
use crate::article::verdict::{Progress, Sentence};
use crate::texts::Key;
use zebu_core::sim::command::ClientId;

pub(super) const WATCH: Figure = Figure {
    name: "watch",
    goal: Key::FigureWatchGoal,
    usage: Key::FigureUseWatch,
    rule: None,
    topic: FigureTopic::Watch,
    servers: 1,
    clients: &[(A, ONE), (B, ONE)],
    preparation: &[Move::Read(A)],
    offers: &[MoveKind::Requests],
    progress: |turn| Progress::reached_if(has_skipped(turn).is_some()),
    statements: &[&[has_skipped, has_left_watch, has_fired, hears_nothing]],
    hint: watch_hint,
    show: &[Do(Move::Write(B)), Do(Move::Write(B)), Do(Move::Read(A))],
};

/// While A's watch is there, nothing has changed since its last read.
fn has_skipped(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    if !facts.is_watched {
        return None;
    }

    let was_read = |value: &str| facts.requests.iter().any(|request| request.is_read && request.value == value);
    let skipped = facts.confirmed().find(|write| !was_read(&write.value))?;
    Some(about_price(facts, Key::FigureWatchSkipped).with("skipped", &skipped.value))
}

fn has_left_watch(turn: &FigureTurn<'_>) -> Option<Sentence> {
    turn.now.is_watched.then(|| about_price(turn.now, Key::FigureWatchSet))
}

fn has_fired(turn: &FigureTurn<'_>) -> Option<Sentence> {
    (turn.before.is_watched && !turn.now.is_watched).then(|| Sentence::new(Key::FigureWatchFired))
}

fn hears_nothing(turn: &FigureTurn<'_>) -> Option<Sentence> {
    (!turn.before.is_watched && !turn.now.is_watched).then(|| about_price(turn.now, Key::FigureWatchSilent))
}

fn about_price(facts: &FigureFacts, key: Key) -> Sentence {
    Sentence::new(key).with("v", &facts.server(ONE).and_then(Server::value).unwrap_or_default())
}

fn watch_hint(turn: &FigureTurn<'_>) -> Option<Sentence> {
    if turn.now.is_watched {
        turn.suggest(Key::FigureWatchHintWrite, &[Move::Write(B)])
    } else if has_fired(turn).is_some() {
        turn.suggest(Key::FigureWatchHintChoice, &[Move::Write(B), Move::Read(A)])
    } else {
        turn.suggest(Key::FigureWatchHintRead, &[Move::Read(A)])
    }
}

pub(super) const LOCK: Figure = Figure {
    name: "lock",
    goal: Key::FigureLockGoal,
    usage: Key::FigureUseCrashes,
    rule: None,
    topic: FigureTopic::Lock,
    servers: 1,
    clients: &[(A, ONE), (B, ONE)],
    preparation: &[],
    offers: &[MoveKind::Requests, MoveKind::Crashes, MoveKind::Wait],
    progress: |turn| Progress::reached_if(is_inherited(turn).is_some()),
    statements: &[&[is_orphaned, is_inherited, has_expired, is_awaited, is_held, is_free]],
    hint: lock_hint,
    show: &[
        Do(Move::Lock(A)),
        Do(Move::Lock(B)),
        Do(Move::Release(A)),
        Do(Move::Lock(A)),
        Do(Move::Crash(B)),
        Do(Move::Wait),
    ],
};

fn is_orphaned(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let owner = owner(turn.now).filter(|owner| owner.has_crashed)?;
    Some(Sentence::new(Key::FigureLockOrphaned).with("owner", &owner.id))
}

fn is_inherited(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let [.., Happening::Locked(earlier), Happening::Locked(heir)] = uses_of_lock(turn)[..] else { return None };
    let is_owner = turn.now.lock_owner == Some(heir);
    is_owner.then(|| Sentence::new(Key::FigureLockInherited).with("owner", &heir).with("c", &earlier))
}

/// If its last owner has not deleted the znode, the end of its session has.
fn has_expired(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let [.., Happening::Locked(client)] = uses_of_lock(turn)[..] else { return None };
    turn.now.lock_owner.is_none().then(|| Sentence::new(Key::FigureLockExpired).with("c", &client))
}

fn is_awaited(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let (owner, other) = (owner(turn.now)?, waiting(turn.now)?);
    Some(Sentence::new(Key::FigureLockWaits).with("owner", &owner.id).with("c", &other.id))
}

fn is_held(turn: &FigureTurn<'_>) -> Option<Sentence> {
    Some(Sentence::new(Key::FigureLockHeld).with("owner", &owner(turn.now)?.id))
}

fn is_free(turn: &FigureTurn<'_>) -> Option<Sentence> {
    turn.now.lock_owner.is_none().then(|| Sentence::new(Key::FigureLockFree))
}

fn uses_of_lock(turn: &FigureTurn<'_>) -> Vec<Happening> {
    let is_use = |happening: &Happening| matches!(happening, Happening::Locked(_) | Happening::Unlocked(_));
    turn.history.iter().copied().filter(is_use).collect()
}

fn owner(facts: &FigureFacts) -> Option<&Client> {
    facts.client(facts.lock_owner?)
}

fn waiting(facts: &FigureFacts) -> Option<&Client> {
    facts.clients.iter().find(|client| client.claim == Claim::Waits && !client.has_crashed)
}

fn lock_hint(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    let survivors = facts.clients.iter().filter(|client| !client.has_crashed).count();
    let asks = |step| matches!(step, Move::Lock(_));

    match owner(facts) {
        _ if survivors == 0 => None,
        None if survivors == 2 || has_expired(turn).is_some() => turn.suggest_any(Key::FigureLockHintAsk, asks),
        Some(owner) if owner.has_crashed => turn.suggest(Key::FigureHintWait, &[Move::Wait]),
        Some(owner) if waiting(facts).is_some() => turn.suggest(Key::FigureLockHintCrash, &[Move::Crash(owner.id)]),
        Some(_) if survivors == 2 => turn.suggest_any(Key::FigureLockHintOther, asks),
        Some(_) | None => Some(Sentence::new(Key::FigureLockHintAgain)),
    }
}

pub(super) const FENCING: Figure = Figure {
    name: "paused-owner",
    goal: Key::FigureFencingGoal,
    usage: Key::FigureUseClientPause,
    rule: Some(Rule::FencingToken),
    topic: FigureTopic::Fencing,
    servers: 1,
    clients: &[(A, ONE), (B, ONE)],
    preparation: &[Move::Lock(A), Move::Lock(B)],
    offers: &[MoveKind::Requests, MoveKind::ClientPause, MoveKind::Wait],
    progress: |turn| Progress::reached_if(has_overwritten(turn).is_some()),
    statements: &[&[
        has_overwritten,
        is_refused,
        is_let_through,
        has_higher_token,
        has_learned,
        has_lost_lock,
        has_lock,
    ]],
    hint: |turn| Some(fencing_hint(turn).unwrap_or(Sentence::new(Key::FigureFencingHintAgain))),
    show: &[
        Do(Move::PauseClient(A)),
        Do(Move::Wait),
        Do(Move::Save(B)),
        Do(Move::WakeClient(A)),
        Do(Move::Save(A)),
        Cue::Rule(false),
        Do(Move::PauseClient(A)),
        Do(Move::Wait),
        Do(Move::Save(B)),
        Do(Move::WakeClient(A)),
        Do(Move::Save(A)),
    ],
};

fn has_overwritten(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let plan = &turn.now.plan;
    (plan.current()?.client == A && has_saved(turn.now, B)).then(|| Sentence::new(Key::FigureFencingOverwritten))
}

fn is_refused(turn: &FigureTurn<'_>) -> Option<Sentence> {
    (!new_save(turn, A)?.is_accepted).then(|| Sentence::new(Key::FigureFencingRefused))
}

fn is_let_through(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let is_late = new_save(turn, A)?.is_accepted && turn.now.lock_owner != Some(A) && !has_saved(turn.now, B);
    is_late.then(|| Sentence::new(Key::FigureFencingUnnoticed))
}

fn has_higher_token(turn: &FigureTurn<'_>) -> Option<Sentence> {
    new_save(turn, B).map(|_| Sentence::new(Key::FigureFencingSaved))
}

fn has_learned(turn: &FigureTurn<'_>) -> Option<Sentence> {
    believer(turn.now).is_none().then(|| Sentence::new(Key::FigureFencingLearned))
}

fn has_lost_lock(turn: &FigureTurn<'_>) -> Option<Sentence> {
    if turn.now.lock_owner != Some(B) {
        return None;
    }

    let client = believer(turn.now)?;
    Some(Sentence::new(if client.is_paused { Key::FigureFencingBoth } else { Key::FigureFencingAwake }))
}

fn has_lock(turn: &FigureTurn<'_>) -> Option<Sentence> {
    if turn.now.lock_owner != Some(A) {
        return None;
    }

    let client = believer(turn.now)?;
    Some(Sentence::new(if client.is_paused { Key::FigureFencingPaused } else { Key::FigureFencingHolds }))
}

/// A, for as long as it believes that it has the lock.
fn believer(facts: &FigureFacts) -> Option<&Client> {
    facts.client(A).filter(|client| matches!(client.claim, Claim::Holds(_)))
}

fn has_saved(facts: &FigureFacts, client: ClientId) -> bool {
    facts.plan.saves.iter().any(|save| save.client == client)
}

/// What a client has sent to the seating plan in this turn.
fn new_save<'a>(turn: &FigureTurn<'a>, client: ClientId) -> Option<&'a Save> {
    if turn.last != Some(Move::Save(client)) {
        return None;
    }

    turn.now.plan.saves.last()
}

fn fencing_hint(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    let is_paused = believer(facts)?.is_paused;
    let (key, step) = match facts.lock_owner {
        Some(A) if is_paused => (Key::FigureHintWait, Move::Wait),
        Some(A) => (Key::FigureFencingHintPause, Move::PauseClient(A)),
        _ if !has_saved(facts, B) => (Key::FigureFencingHintB, Move::Save(B)),
        _ if is_paused => (Key::FigureFencingHintWake, Move::WakeClient(A)),
        _ => (Key::FigureFencingHintA, Move::Save(A)),
    };
    turn.suggest(key, &[step])
}
