//! A hint can be followed. The moves that follow it are taken from its words, and not from what has chosen it.

use super::{allowed, settings};
use crate::article::attempt::Attempt;
use crate::article::figure::Figure;
use crate::article::moves::{A, B, Move};
use crate::article::{FIGURES, Progress};
use crate::texts::Key;
use zebu_core::id::ServerId;

const ONE: ServerId = ServerId(1);
const TWO: ServerId = ServerId(2);
const THREE: ServerId = ServerId(3);

/// Hints lead to the goal, or to a new start, within so many moves.
const MAX_HINTS: usize = 12;

/// The allowed moves that do what the hint says. `None` if it only says to start again, or to read on.
pub(super) fn followers(attempt: &Attempt) -> Option<Vec<Move>> {
    let (hint, facts) = (&attempt.verdict.hint, attempt.facts());
    let named = || ServerId(hint.values[0].1.parse().unwrap());
    let leader = || facts.leader().unwrap().id;
    let can = |step| attempt.allows(step);

    let follows: &dyn Fn(Move) -> bool = match hint.key {
        Key::FigureHintReadOn
        | Key::FigureHintRuleOn
        | Key::FigureHintRuleOff
        | Key::FigureHintAgain
        | Key::FigureHintFull
        | Key::FigureHintImpossible
        | Key::FigureHintImpossibleAgain
        | Key::FigureTwoHintCutFirst
        | Key::FigureCommitHintAgain
        | Key::FigureElectionHintFirst
        | Key::FigureEpochsHintOrder
        | Key::FigureRecoveryHintAgain
        | Key::FigureRecoveryHintOther
        | Key::FigureLockHintAgain
        | Key::FigureFencingHintAgain => return None,

        Key::FigureOneHintBuy | Key::FigureOneHintAsk | Key::FigureHintOtherCustomer => {
            &|step| matches!(step, Move::Buy(_))
        }
        Key::FigureMajorityHint => &|step| step == Move::Buy(A) && can(Move::Buy(B)),
        Key::FigureOneHintStop => &|step| step == Move::Stop(ONE),
        Key::FigureTwoHintStart => &|step| step == Move::Cut(ONE, TWO),

        Key::FigureHintWrite | Key::FigureCommitHintWrite | Key::FigureDisksHintSooner | Key::FigureFailuresHintTry => {
            &|step| step == Move::Write(A)
        }
        Key::FigureCommitHintCut => {
            &|step| matches!(step, Move::Cut(a, b) if a == leader() || b == leader()) && can(Move::Write(A))
        }
        Key::FigureCommitHintStop => &|step| step == Move::Stop(named()),
        Key::FigureCommitHintOthers => &|step| match step {
            Move::Start(server) => server != named() && can(Move::Start(named())),
            Move::Repair(a, b) => a != named() && b != named() && can(Move::Start(named())),
            _ => false,
        },
        Key::FigureDisksHintPower => &|step| step == Move::PowerFailure && can(Move::Wait),
        Key::FigureFailuresHintStop => &|step| matches!(step, Move::Stop(_)) && can(Move::Write(A)),
        Key::FigureFailuresHintFewer
        | Key::FigureElectionHintSecond
        | Key::FigureRecoveryHintStart
        | Key::FigureRecoveryHintSecond => &|step| matches!(step, Move::Start(_)),

        Key::FigureElectionHintStop | Key::FigureEpochsHintSuccessor => {
            &|step| step == Move::Stop(leader()) || step == Move::Pause(leader())
        }
        Key::FigureElectionHintStart => &|step| step == Move::Start(TWO),
        Key::FigureEpochsHintWake => &|step| step == Move::Wake(named()),
        Key::FigureEpochsHintWakeOther => &|step| matches!(step, Move::Wake(_)),
        Key::FigurePartitionHintMove => &|step| matches!(step, Move::Cross(server) if facts.is_cut(ONE, server)),
        Key::FigureRecoveryHintOld => &|step| step == Move::Start(THREE),

        Key::FigurePartitionHintWrite | Key::FigureWatchHintWrite => &|step| step == Move::Write(B),
        Key::FigureWatchHintChoice => &|step| step == Move::Write(B) && can(Move::Read(A)),
        Key::FigureWatchHintRead => &|step| step == Move::Read(A),
        Key::FigureHintWait => &|step| step == Move::Wait,
        Key::FigureLockHintAsk | Key::FigureLockHintOther => &|step| matches!(step, Move::Lock(_)),
        Key::FigureLockHintCrash => &|step| Some(step) == facts.lock_owner.map(Move::Crash),
        Key::FigureFencingHintPause => &|step| step == Move::PauseClient(A),
        Key::FigureFencingHintB => &|step| step == Move::Save(B),
        Key::FigureFencingHintWake => &|step| step == Move::WakeClient(A),
        Key::FigureFencingHintA => &|step| step == Move::Save(A),
        other => panic!("nobody knows how to follow {other:?}"),
    };
    Some(allowed(attempt).into_iter().filter(|step| follows(*step)).collect())
}

/// Follows the hints until one says to start again or to read on. Returns the moves if there is no such end.
fn follow_hints(attempt: &mut Attempt) -> Result<(), Vec<Move>> {
    let mut moves = Vec::new();
    while let Some(steps) = followers(attempt) {
        let step = *steps.first().filter(|_| moves.len() < MAX_HINTS).ok_or_else(|| moves.clone())?;
        attempt.play(step).unwrap();
        moves.push(step);
    }
    Ok(())
}

#[test]
fn the_hints_alone_lead_to_the_goal_or_to_what_prevents_it() {
    for (figure, rule_holds) in settings() {
        let mut attempt = Attempt::new(figure, rule_holds).unwrap();
        assert_eq!(follow_hints(&mut attempt), Ok(()), "{}", figure.name);
        assert_ne!(attempt.verdict.progress, Progress::Open, "{}: {:?}", figure.name, attempt.verdict);
    }
}

#[test]
fn after_any_two_moves_the_hints_do_not_go_round_in_a_circle() {
    fn try_all(attempt: &Attempt, moves: &[Move]) {
        let result = follow_hints(&mut attempt.clone());
        assert_eq!(result, Ok(()), "{} with rule {} after {moves:?}", attempt.figure.name, attempt.rule_holds);

        for step in allowed(attempt).into_iter().filter(|_| moves.len() < 2) {
            let mut next = attempt.clone();
            next.play(step).unwrap();
            try_all(&next, &[moves, &[step]].concat());
        }
    }
    settings().for_each(|(figure, rule_holds)| try_all(&Attempt::new(figure, rule_holds).unwrap(), &[]));
}

#[test]
fn the_rule_has_prevented_only_what_happens_without_it() {
    let figure = |name| FIGURES.iter().find(|figure| figure.name == name).unwrap();
    let progress = |figure: &'static Figure, rule_holds, moves: &[Move]| {
        let mut attempt = Attempt::new(figure, rule_holds).unwrap();
        for step in moves {
            attempt.play(*step).unwrap();
        }
        attempt.verdict.progress
    };

    let harmless = [Move::Stop(THREE), Move::Cut(ONE, TWO), Move::Write(A), Move::Wait];
    assert_eq!([true, false].map(|holds| progress(figure("write"), holds, &harmless)), [Progress::Open; 2]);

    let [pause_one, pause_two] = [ONE, TWO].map(Move::Pause);
    for harmful in [&[pause_one, Move::Wake(THREE)][..], &[pause_one, pause_two, Move::Wake(ONE), Move::Wake(THREE)]] {
        let ends = [true, false].map(|holds| progress(figure("epochs"), holds, harmful));
        assert_eq!(ends, [Progress::Prevented, Progress::Reached], "{harmful:?}");
    }
}
