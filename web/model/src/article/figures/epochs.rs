//! The figure in which a replaced leader wakes up.

use super::{THREE, TWO, leaders};
use crate::article::facts::{FigureFacts, Role, Server};
use crate::article::figure::Cue::{self, Do};
use crate::article::figure::{Figure, FigureTopic, MoveKind, Rule};
use crate::article::moves::{A, Move};
use crate::article::turn::FigureTurn;
use crate::article::verdict::{Progress, Sentence};
use crate::texts::Key;

pub(super) const EPOCHS: Figure = Figure {
    name: "epochs",
    goal: Key::FigureEpochsGoal,
    usage: Key::FigureUsePauses,
    rule: Some(Rule::Epochs),
    topic: FigureTopic::Epochs,
    servers: 3,
    clients: &[(A, THREE)],
    preparation: &[Move::Pause(THREE), Move::Wait, Move::Write(A)],
    offers: &[MoveKind::Requests, MoveKind::Pauses],
    progress: |turn| Progress::reached_if(two_prices(turn).or_else(|| is_committed_after_all(turn)).is_some()),
    statements: &[
        &[has_gone_back],
        &[
            two_prices,
            is_committed_after_all,
            has_kept_promise,
            found_no_follower,
            leads,
            is_paused,
            leaders::no_leader,
        ],
        &[is_removed, is_not_sent, still_believes],
    ],
    hint: |turn| Some(hint(turn).unwrap_or(Sentence::new(Key::FigureEpochsHintOrder))),
    show: &[Do(Move::Pause(TWO)), Do(Move::Wake(THREE)), Cue::Rule(false), Do(Move::Pause(TWO)), Do(Move::Wake(THREE))],
};

fn has_gone_back(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let was_later = |server: &&Server| turn.before.server(server.id).is_some_and(|before| before.epoch > server.epoch);
    Some(about(turn.now.servers.iter().find(was_later)?, Key::FigureEpochsGoneBack))
}

/// The harm: a write is committed that a leader of a later epoch has begun without.
fn is_committed_after_all(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    let write = facts.requests.iter().find(|write| facts.is_committed(&write.value) && facts.is_left_out(write))?;
    Some(Sentence::new(Key::FigureEpochsCommitted).with("v", &write.value).with("epoch", &write.zxid?.epoch()))
}

/// The same harm, while the other leader is paused. Without the rule, the two may even have the same epoch.
fn two_prices(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    let price = facts.leader()?.log.iter().rfind(|entry| entry.is_committed)?;
    let is_rival =
        |server: &&Server| server.is_paused && server.role == Role::Leader && server.epoch >= price.zxid.epoch();
    let rival = facts.servers.iter().filter(is_rival).find(|rival| !rival.has(&price.value))?;
    Some(about(rival, Key::FigureEpochsUnknown).with("v", &price.value))
}

fn has_kept_promise(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let old = woken_leader(turn.before, turn.last?)?;
    let leader = turn.now.leader().filter(|_| turn.rule_holds && turn.has_new_leader())?;
    let has_promised = turn.before.server(leader.id)?.epoch > old.epoch;
    has_promised.then(|| Sentence::new(Key::FigureEpochsOutvoted).with("s", &leader.id).with("epoch", &old.epoch))
}

fn found_no_follower(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let old = woken_leader(turn.before, turn.last?)?;
    let leader = turn.now.leader().filter(|_| !turn.has_new_leader())?;
    let follows = turn.now.server(old.id)?.role == Role::Follower(leader.id);
    follows.then(|| about(leader, Key::FigureEpochsIgnored).with("old", &old.id))
}

fn leads(turn: &FigureTurn<'_>) -> Option<Sentence> {
    Some(about(turn.now.leader()?, Key::FigureEpochsLeads))
}

fn is_paused(turn: &FigureTurn<'_>) -> Option<Sentence> {
    Some(about(latest_leader(turn.now).filter(|leader| leader.is_paused)?, Key::FigureEpochsPaused))
}

fn is_removed(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let mut removed = turn.now.servers.iter().flat_map(|server| &server.removed);
    let entry = removed.find(|entry| turn.now.holders(&entry.value).is_empty())?;
    Some(Sentence::new(Key::FigureEpochsRemoved).with("v", &entry.value))
}

fn is_not_sent(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let write = turn.now.last_request(A).filter(|_| turn.now.is_waiting(A) && turn.now.server_of(A).is_none())?;
    Some(Sentence::new(Key::FigureWriteNotSent).with("v", &write.value))
}

fn still_believes(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let old = replaced(turn.now).find(|old| old.is_paused)?;
    Some(Sentence::new(Key::FigureEpochsReplaced).with("old", &old.id))
}

fn hint(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    let old = replaced(facts).next()?;
    if !old.is_paused {
        return turn.suggest(Key::FigureHintWrite, &[Move::Write(A)]);
    }
    // Only the first write waits at an old leader. Once that has been read, there is nothing to commit.
    if old.id != THREE || facts.requests.first()?.zxid.is_some() {
        return None;
    }

    if let Some(successor) = facts.leader() {
        return turn.suggest(Key::FigureEpochsHintSuccessor, &[Move::Pause(successor.id)]);
    }
    if facts.servers.iter().any(|server| !server.is_paused) {
        return Some(turn.suggest(Key::FigureEpochsHintWake, &[Move::Wake(old.id)])?.with("old", &old.id));
    }
    turn.suggest_any(Key::FigureEpochsHintWakeOther, |step| matches!(step, Move::Wake(id) if id != old.id))
}

fn about(server: &Server, key: Key) -> Sentence {
    Sentence::new(key).with("s", &server.id).with("epoch", &server.epoch)
}

/// The leader of the latest epoch, unless it has given up.
fn latest_leader(facts: &FigureFacts) -> Option<&Server> {
    let latest = facts.leaderships.iter().max_by_key(|leadership| leadership.epoch)?;
    facts.server(latest.leader).filter(|server| server.role == Role::Leader && server.epoch == latest.epoch)
}

/// The servers that believe that they lead, although another one has begun a later epoch.
fn replaced(facts: &FigureFacts) -> impl Iterator<Item = &Server> {
    let has_successor = |server: &Server| facts.leaderships.iter().any(|later| later.epoch > server.epoch);
    facts.servers.iter().filter(move |server| server.role == Role::Leader && has_successor(server))
}

/// The replaced leader that this move wakes.
pub(in crate::article) fn woken_leader(before: &FigureFacts, step: Move) -> Option<&Server> {
    replaced(before).find(|old| step == Move::Wake(old.id))
}

/// What that leader does. That is the point of the figure, but is over before the servers rest.
pub(in crate::article) fn remark(woken: &Server, facts: &FigureFacts) -> Option<Sentence> {
    let old = facts.server(woken.id).filter(|old| !old.is_paused && old.epoch == woken.epoch)?;
    let write = old.log.last().filter(|entry| !entry.is_committed);

    let key = match old.role {
        Role::Leader if facts.is_followed(old.id) => Key::FigureEpochsFollowed,
        Role::Leader if write.is_some() => Key::FigureEpochsTries,
        Role::Leader => Key::FigureEpochsCalls,
        Role::Looking(_) => Key::FigureEpochsGivesUp,
        Role::Follower(_) | Role::Stopped => return None,
    };
    Some(Sentence::new(key).with("old", &old.id).with("v", &write.map_or("", |write| &write.value)))
}
