//! The sentence of a situation, and the line about what is still open in it.

use crate::history::outcomes::{Outcome, OutcomeKind, Write};
use crate::history::playback::outcome_captions::{content, name, on_side, side_name};
use crate::history::situation::{Situation, Standing};
use crate::islands::is_established;
use crate::texts::{Caption, Key, Texts, capital, responses};
use crate::world::World;
use zebu_core::id::ServerId;
use zebu_core::recipe::{Kind, State};
use zebu_core::sim::view::{LogCell, ServerView, WorldView};

/// How many outcomes back a waiting write is looked for.
const LOOK_BACK: usize = 64;

pub fn caption(t: &Texts, situation: &Situation) -> Caption {
    let Some(side) = &situation.side else { return sentence(t.t(Key::SituationAllStopped)) };
    let is_split = !situation.other_sides.is_empty();
    let here = |text: String| if is_split { on_side(t, &side.servers, &text) } else { text };

    match &situation.standing {
        Standing::NoMajority => {
            let key = if is_split { Key::SituationNoSide } else { Key::SituationNoMajority };
            Caption {
                text: t.fill(key, &[("n", &side.voters.len()), ("all", &side.all_voters)]),
                why: t.fill(Key::OutcomeNoMajorityWhy, &[("need", &(side.all_voters / 2 + 1))]),
            }
        }
        Standing::LeaderLost => sentence(t.t(Key::SituationLeaderLost)),
        Standing::Electing { is_first } => Caption {
            text: here(t.t(if *is_first { Key::SituationElectingFirst } else { Key::SituationElecting })),
            why: t.t(Key::SituationElectingWhy),
        },
        Standing::Recovering(leader) => sentence(here(t.fill(Key::SituationRecovering, &[("s", leader)]))),
        Standing::CatchingUp { leader, servers } => sentence(capital(&t.fill(
            Key::SituationCatchingUp,
            &[("servers", &t.servers(servers)), ("n", &servers.len()), ("s", leader)],
        ))),

        Standing::Working { .. } if is_split => {
            let others: Vec<String> = situation.other_sides.iter().map(|other| side_name(&other.servers)).collect();
            let others = others.join(&t.t(Key::ListComma));
            let count = situation.other_sides.len();
            sentence(
                t.fill(Key::SituationSplit, &[("side", &side_name(&side.servers)), ("others", &others), ("n", &count)]),
            )
        }
        Standing::Working { leader, voters } if voters.len() < side.all_voters => Caption {
            text: t.fill(Key::SituationReduced, &[("s", leader), ("n", &voters.len()), ("all", &side.all_voters)]),
            why: unlinked(t, &side.voters, voters).unwrap_or_else(|| t.t(Key::SituationReducedWhy)),
        },
        Standing::Working { .. } if side.servers.len() == 1 => sentence(t.t(Key::SituationAlone)),
        Standing::Working { .. } => {
            sentence(t.fill(Key::SituationHealthy, &[("count", &number(t, side.servers.len()))]))
        }
    }
}

/// The line about the running voters that don't work with the leader, if there are any.
fn unlinked(t: &Texts, running: &[ServerId], working: &[ServerId]) -> Option<String> {
    let servers: Vec<ServerId> = running.iter().copied().filter(|id| !working.contains(id)).collect();
    if servers.is_empty() {
        return None;
    }
    Some(capital(&t.fill(Key::SituationUnlinked, &[("servers", &t.servers(&servers)), ("n", &servers.len())])))
}

/// The line about who holds an exclusive lock, if anybody does.
pub fn lock(t: &Texts, view: &WorldView) -> Option<String> {
    let users = || {
        let living = view.clients.iter().filter(|client| !client.ended);
        let recipes = living.filter_map(|client| Some((client.id, client.recipe.as_ref()?)));
        recipes.filter(|(_, recipe)| matches!(recipe.kind, Kind::Lock | Kind::QueueLock))
    };
    let (holder, held) = users().find(|(_, recipe)| recipe.state == State::Holding)?;
    let others = || users().filter(|(id, recipe)| *id != holder && recipe.path == held.path);

    if let Some((rival, _)) = others().find(|(_, recipe)| recipe.state == State::Holding) {
        return Some(t.fill(Key::SituationLockTwice, &[("a", &holder), ("b", &rival)]));
    }
    let waiting = others().filter(|(_, recipe)| recipe.state == State::Waiting).count();
    let key = if waiting == 0 { Key::SituationLock } else { Key::SituationLockQueue };
    Some(t.fill(key, &[("c", &holder), ("n", &waiting)]))
}

/// The line about what a change of leader has kept. The simulator checks that after every event.
pub fn nothing_is_lost(t: &Texts, world: &dyn World, outcomes: &[Outcome]) -> Option<String> {
    let mut kinds = outcomes.iter().map(|outcome| &outcome.kind);
    let elections = kinds.clone().filter(|kind| matches!(kind, OutcomeKind::Elected { .. })).take(2).count();
    let is_checked = world.simulation().is_some() && world.violated().is_none();
    let is_whole = is_checked && !kinds.any(|kind| matches!(kind, OutcomeKind::Discarded { is_lost: true, .. }));
    (elections > 1 && is_whole).then(|| t.t(Key::SituationNothingLost))
}

fn sentence(text: String) -> Caption {
    Caption { text, why: String::new() }
}

/// A digit could be taken for a server.
fn number(t: &Texts, count: usize) -> String {
    let words = t.t(Key::SituationNumbers);
    words.split(',').nth(count).map_or_else(|| count.to_string(), String::from)
}

/// The line about a write or request whose outcome is still to come.
pub fn open_question(t: &Texts, view: &WorldView, outcomes: &[Outcome]) -> Option<String> {
    if let Some(line) = left_behind(t, view) {
        return Some(line);
    }
    if let Some(write) = undecided(outcomes) {
        return Some(t.fill(Key::SituationUndecided, &[("write", &name(t, write))]));
    }

    let mut stranded = view.clients.iter().filter(|client| !client.connected && !client.ended);
    let (client, request) = stranded.find_map(|client| Some((client, client.waiting.as_ref()?)))?;
    let has_expired = outcomes.iter().rev().take(LOOK_BACK).any(
        |outcome| matches!(outcome.kind, OutcomeKind::SessionExpired { session, .. } if Some(session) == client.session),
    );
    let key = if has_expired { Key::SituationUnsentExpired } else { Key::SituationUnsent };
    Some(t.fill(key, &[("c", &client.id), ("line", &responses::request(t, request))]))
}

/// A write of an earlier epoch that the leader lacks, and that some logs still have.
fn left_behind(t: &Texts, view: &WorldView) -> Option<String> {
    // The logs of the other protocols have no zxids, and those of real servers have gaps.
    let leaders = view.servers.iter().filter(|server| is_established(server) && server.protocol.is_none());
    let leader = leaders.max_by_key(|leader| leader.epoch).filter(|_| !t.is_real)?;

    let has = |server: &ServerView, cell: &LogCell| server.log.iter().any(|own| own.zxid == cell.zxid);
    let is_left_behind = |cell: &&LogCell| {
        let would_be_listed = leader.log.first().is_some_and(|first| first.zxid < cell.zxid);
        let is_write = !cell.transaction.is_session() && !cell.transaction.is_refusal();
        is_write && cell.zxid.epoch() < leader.epoch && would_be_listed && !has(leader, cell)
    };
    let outdated = view.servers.iter().filter(|server| server.current < leader.epoch);
    let cell = outdated.filter_map(|server| server.log.iter().rfind(is_left_behind)).next()?;

    let holders: Vec<ServerId> =
        view.servers.iter().filter(|server| has(server, cell)).map(|server| server.id).collect();
    let write = content(t, &cell.transaction);
    Some(t.fill(
        Key::SituationLeftBehind,
        &[("servers", &t.servers(&holders)), ("n", &holders.len()), ("write", &write), ("s", &leader.id)],
    ))
}

/// The newest write that has waited, unless it has been committed since, or a new leader has decided it.
fn undecided(outcomes: &[Outcome]) -> Option<&Write> {
    let mut committed = Vec::new();
    for outcome in outcomes.iter().rev().take(LOOK_BACK) {
        match &outcome.kind {
            OutcomeKind::Elected { .. } => return None,
            OutcomeKind::Committed { write, .. } | OutcomeKind::Discarded { write, .. } => committed.push(write.zxid),
            OutcomeKind::Waits { write, .. } if !committed.contains(&write.zxid) => return Some(write),
            _ => {}
        }
    }
    None
}
