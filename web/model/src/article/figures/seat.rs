//! The figures in which servers sell a seat. They use no term.

use super::{ONE, THREE, TWO, leaders};
use crate::article::facts::{FigureFacts, RequestResult, ShownRequest};
use crate::article::figure::Cue::Do;
use crate::article::figure::{Figure, FigureTopic, MoveKind};
use crate::article::moves::{A, B, Move};
use crate::article::turn::FigureTurn;
use crate::article::verdict::{Progress, Sentence};
use crate::texts::Key;

pub(super) const ONE_SERVER: Figure = Figure {
    name: "one-server",
    goal: Key::FigureOneGoal,
    usage: Key::FigureUseStops,
    rule: None,
    topic: FigureTopic::Seat,
    servers: 1,
    clients: &[(A, ONE), (B, ONE)],
    preparation: &[],
    offers: &[MoveKind::Requests, MoveKind::Stops],
    progress: |turn| Progress::reached_if(gets_no_answer(turn).is_some()),
    statements: &[&[gets_no_answer, has_broken_down, came_too_late, has_ticket, is_free]],
    hint: one_server_hint,
    show: &[Do(Move::Buy(A)), Do(Move::Buy(B)), Do(Move::Stop(ONE)), Do(Move::Buy(B))],
};

fn gets_no_answer(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let request = last_with(turn.now, RequestResult::Pending).filter(|_| turn.now.running().is_empty())?;
    Some(Sentence::new(Key::FigureOneNoAnswer).with("c", &request.client))
}

fn has_broken_down(turn: &FigureTurn<'_>) -> Option<Sentence> {
    turn.now.running().is_empty().then(|| Sentence::new(Key::FigureOneStopped))
}

fn came_too_late(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let request = last_with(turn.now, RequestResult::Refused)?;
    Some(about_sale(turn.now, Key::FigureOneRefused)?.with("c", &request.client))
}

fn has_ticket(turn: &FigureTurn<'_>) -> Option<Sentence> {
    about_sale(turn.now, Key::FigureOneSold)
}

fn is_free(turn: &FigureTurn<'_>) -> Option<Sentence> {
    is_unsold(turn.now).then(|| Sentence::new(Key::FigureSeatFree))
}

fn one_server_hint(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let facts = turn.now;
    if facts.running().is_empty() {
        return turn.suggest_any(Key::FigureOneHintAsk, is_purchase);
    }
    if last_with(facts, RequestResult::Refused).is_some() {
        return turn.suggest(Key::FigureOneHintStop, &[Move::Stop(ONE)]);
    }
    next_customer(turn)
}

pub(super) const TWO_COPIES: Figure = Figure {
    name: "two-copies",
    goal: Key::FigureSeatGoal,
    usage: Key::FigureUseCable,
    rule: None,
    topic: FigureTopic::Copies,
    servers: 2,
    clients: &[(A, ONE), (B, TWO)],
    preparation: &[],
    offers: &[MoveKind::Requests, MoveKind::Cables],
    progress: |turn| progress_of_sale(turn, is_copied(turn)),
    statements: &[&[is_sold_twice, is_copied, is_unknown_to_other, carry_on_alone, is_free], &[is_refused]],
    hint: two_copies_hint,
    show: &[Do(Move::Cut(ONE, TWO)), Do(Move::Buy(A)), Do(Move::Buy(B))],
};

fn is_sold_twice(turn: &FigureTurn<'_>) -> Option<Sentence> {
    (turn.now.confirmed().count() > 1).then(|| Sentence::new(Key::FigureSeatTwice))
}

fn is_copied(turn: &FigureTurn<'_>) -> Option<Sentence> {
    about_sale(turn.now, Key::FigureTwoCopied).filter(|sale| sale.servers.len() == 2)
}

fn is_unknown_to_other(turn: &FigureTurn<'_>) -> Option<Sentence> {
    about_sale(turn.now, Key::FigureTwoUnknown).filter(|sale| sale.servers.len() == 1)
}

fn carry_on_alone(turn: &FigureTurn<'_>) -> Option<Sentence> {
    turn.now.is_cut(ONE, TWO).then(|| Sentence::new(Key::FigureTwoAlone))
}

fn is_refused(turn: &FigureTurn<'_>) -> Option<Sentence> {
    Some(Sentence::new(Key::FigureTwoRefused).with("c", &last_with(turn.now, RequestResult::Refused)?.client))
}

fn two_copies_hint(turn: &FigureTurn<'_>) -> Option<Sentence> {
    if is_copied(turn).is_some() {
        return Some(Sentence::new(Key::FigureTwoHintCutFirst));
    }
    turn.suggest(Key::FigureTwoHintStart, &[Move::Cut(ONE, TWO)]).or_else(|| next_customer(turn))
}

pub(super) const MAJORITY: Figure = Figure {
    name: "majority",
    goal: Key::FigureSeatGoal,
    usage: Key::FigureUseCablesStops,
    rule: None,
    topic: FigureTopic::Seat,
    servers: 3,
    clients: &[(A, ONE), (B, TWO)],
    preparation: &[],
    offers: &[MoveKind::Requests, MoveKind::Cables, MoveKind::Stops],
    progress: |turn| progress_of_sale(turn, is_written_down(turn).and(obstacle(turn))),
    statements: &[&[is_sold_twice, is_written_down], &[obstacle, who_may_sell], &[lacks_cable]],
    hint: majority_hint,
    show: &[
        Do(Move::Cut(ONE, TWO)),
        Do(Move::Cut(TWO, THREE)),
        Do(Move::Buy(B)),
        Do(Move::Buy(A)),
        Do(Move::Repair(TWO, THREE)),
    ],
};

fn is_written_down(turn: &FigureTurn<'_>) -> Option<Sentence> {
    about_sale(turn.now, Key::FigureMajoritySold)
}

/// Why a customer who has tried has no ticket.
fn obstacle(turn: &FigureTurn<'_>) -> Option<Sentence> {
    has_to_wait(turn).or_else(|| is_refused_by_any_two(turn))
}

fn has_to_wait(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let request =
        last_with(turn.now, RequestResult::Pending).filter(|last| turn.now.server_of(last.client).is_none())?;
    Some(Sentence::new(Key::FigureMajorityWaits).with("c", &request.client))
}

fn is_refused_by_any_two(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let sale = turn.now.confirmed().next()?;
    let request = last_with(turn.now, RequestResult::Refused).filter(|_| turn.now.holders(&sale.value).len() >= 2)?;
    Some(Sentence::new(Key::FigureMajorityRefused).with("c", &request.client))
}

fn who_may_sell(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let (facts, working) = (turn.now, turn.now.working());
    let key = match (working.len(), facts.cuts.len()) {
        _ if !is_unsold(facts) => return None,
        (0, _) => Key::FigureMajorityNone,
        (2, _) => Key::FigureMajoritySome,
        (3, 0) => Key::FigureMajorityAll,
        (3, 1) => Key::FigureMajorityDetour,
        _ => Key::FigureSeatFree,
    };
    Some(Sentence::new(key).about(working))
}

/// The figure has no crown yet, so its cables look alike.
fn lacks_cable(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let (server, leader) = leaders::cut_off(turn.now).filter(|_| turn.now.cuts.len() == 1)?;
    Some(Sentence::new(Key::FigureMajorityCable).with("other", &server).with("s", &leader))
}

fn majority_hint(turn: &FigureTurn<'_>) -> Option<Sentence> {
    if obstacle(turn).is_some() {
        return Some(Sentence::new(Key::FigureHintImpossible));
    }
    turn.suggest(Key::FigureMajorityHint, &[Move::Buy(A), Move::Buy(B)]).or_else(|| next_customer(turn))
}

fn progress_of_sale(turn: &FigureTurn<'_>, obstacle: Option<Sentence>) -> Progress {
    match (is_sold_twice(turn), obstacle) {
        (Some(_), _) => Progress::Reached,
        (None, Some(_)) => Progress::Prevented,
        (None, None) => Progress::Open,
    }
}

fn next_customer(turn: &FigureTurn<'_>) -> Option<Sentence> {
    let key = if is_unsold(turn.now) { Key::FigureOneHintBuy } else { Key::FigureHintOtherCustomer };
    turn.suggest_any(key, is_purchase)
}

fn is_purchase(step: Move) -> bool {
    matches!(step, Move::Buy(_))
}

fn is_unsold(facts: &FigureFacts) -> bool {
    facts.requests.iter().all(|request| facts.holders(&request.value).is_empty())
}

/// Names the customer with a ticket, and the servers that know of it.
fn about_sale(facts: &FigureFacts, key: Key) -> Option<Sentence> {
    let sale = facts.confirmed().next()?;
    Some(Sentence::new(key).with("owner", &sale.client).about(facts.holders(&sale.value)))
}

/// The last request of a customer, if it has this answer.
fn last_with(facts: &FigureFacts, answer: RequestResult) -> Option<&ShownRequest> {
    let mut last = facts.clients.iter().filter_map(|client| facts.last_request(client.id));
    last.find(|request| request.answer == answer)
}
