//! Tries all short sequences of moves in each figure, and many long ones. They go on after the goal.

use super::witness::Witness;
use super::{allowed, hints, random_move, settings, truth};
use crate::article::attempt::Attempt;
use crate::article::figure::{Figure, FigureTopic};
use crate::article::moves::Move;
use crate::article::simulation::Shot;
use crate::article::verdict::Sentence;
use crate::article::{FigureRun, Progress, figures};
use crate::texts::{Key, Lang, Texts};
use std::collections::BTreeSet;
use zebu_core::rng::Rng;
use zebu_core::time::Instant;

/// The longest sequence of which all are tried. Figures with fewer than five buttons get two more moves.
const LENGTH: usize = 4;

const SEEDS: u64 = 60;
const LONG: usize = 30;

/// The figures whose goal can't be reached, besides those whose rule is on.
const IMPOSSIBLE: [&str; 2] = ["majority", "election"];

/// An attempt, with somebody who watches it.
#[derive(Clone)]
struct Trial {
    attempt: Attempt,
    witness: Witness,
    /// Whether the witness has seen the goal at any time.
    was_reached: bool,
    /// What the film of the last move has pointed out, and when.
    remarks: Vec<(Instant, Sentence)>,
}

impl Trial {
    fn new(figure: &'static Figure, rule_holds: bool) -> Trial {
        let attempt = Attempt::new(figure, rule_holds).unwrap();
        Trial { witness: Witness::new(&attempt.simulation), attempt, was_reached: false, remarks: Vec::new() }
    }

    fn play(&mut self, step: Move) {
        let Attempt { figure, rule_holds, .. } = self.attempt;
        let woken = figures::woken_leader(self.attempt.facts(), step).cloned();
        let shots = self.attempt.play(step).unwrap_or_else(|why| panic!("{}: {:?}: {why}", figure.name, self.moves()));

        let remark = |shot: &Shot| Some((shot.at, figures::remark(woken.as_ref()?, &shot.facts)?));
        self.remarks = shots.iter().filter_map(remark).collect();
        self.remarks.dedup_by(|later, earlier| later.1 == earlier.1);
        self.witness.follow(&self.attempt.simulation, step);
        self.was_reached |= truth::is_reached(figure.name, &self.witness, rule_holds);
    }

    fn moves(&self) -> Vec<Move> {
        self.witness.moves.iter().map(|(step, _)| *step).collect()
    }

    fn faults(&self) -> Vec<String> {
        let Attempt { verdict, rule_holds, .. } = &self.attempt;
        let untrue = verdict.sentences.iter().filter(|sentence| !truth::holds(sentence, &self.witness, *rule_holds));
        let remarks = self.remarks.iter().filter(|(at, remark)| !truth::remark_holds(remark, *at, &self.witness));

        let untrue = untrue.chain(remarks.map(|(_, remark)| remark));
        let mut faults: Vec<String> = untrue.map(|sentence| format!("{:?} is false", sentence.key)).collect();
        faults.extend(self.other_faults().into_iter().filter(|(is_there, _)| *is_there).map(|(_, fault)| fault.into()));
        faults
    }

    fn other_faults(&self) -> [(bool, &'static str); 8] {
        let Attempt { figure, rule_holds, verdict, simulation, .. } = &self.attempt;
        let is_possible = is_possible(figure, *rule_holds);
        let is_called_impossible =
            [Key::FigureHintImpossible, Key::FigureHintImpossibleAgain].contains(&verdict.hint.key);
        let credits_rule = verdict.hint.key == Key::FigureHintRuleOff
            || figure.rule.is_some() && verdict.progress == Progress::Prevented;
        // Two standalone servers are no ensemble, so its invariants say nothing of them.
        let keeps_rules = *rule_holds && figure.topic != FigureTopic::Copies;

        let mut servers = self.witness.view.servers.iter().zip(&self.attempt.facts().servers);
        let shows_other_price = servers.any(|(server, shown)| {
            server.serving && truth::price(server).is_some_and(|price| shown.value() != Some(price))
        });
        [
            (verdict.sentences.is_empty(), "the caption is blank"),
            (
                self.was_reached != (verdict.progress == Progress::Reached),
                if self.was_reached { "the goal is not recognised" } else { "the goal is not reached" },
            ),
            (self.was_reached && !is_possible, "an impossible goal is reached"),
            (is_possible && is_called_impossible, "a possible goal is called impossible"),
            (credits_rule && !self.does_harm_without_rule(), "it ends the same without the rule"),
            (hints::followers(&self.attempt).is_some_and(|moves| moves.is_empty()), "the hint can't be followed"),
            (keeps_rules && simulation.world.violated().is_some(), "an invariant is violated"),
            (shows_other_price, "a log doesn't end with its server's price"),
        ]
    }

    /// Does what the hint asks for: it switches the rule off, and tries the same again.
    fn does_harm_without_rule(&self) -> bool {
        let mut other = Trial::new(self.attempt.figure, false);
        for step in self.moves() {
            if other.attempt.allows(step) {
                other.play(step);
            } else if step != Move::Wait {
                break;
            }
        }
        self.attempt.rule_holds && other.was_reached
    }
}

#[derive(Default)]
struct Findings {
    is_reached: bool,
    /// One for each kind.
    faults: Vec<String>,
    kinds: BTreeSet<String>,
}

impl Findings {
    fn check(&mut self, trial: &Trial) {
        let Attempt { figure, rule_holds, verdict, .. } = &trial.attempt;
        self.is_reached |= trial.was_reached;

        for fault in trial.faults().into_iter().filter(|fault| self.kinds.insert(fault.clone())) {
            let (moves, said) = (trial.moves(), verdict.text(&Texts::load(Lang::En)));
            self.faults.push(format!("{} with rule {rule_holds}: {fault} after {moves:?}: {said}", figure.name));
        }
    }

    fn try_all(&mut self, trial: &Trial, length: usize) {
        self.check(trial);
        for step in allowed(&trial.attempt).into_iter().filter(|_| length > 0) {
            let mut next = trial.clone();
            next.play(step);
            self.try_all(&next, length - 1);
        }
    }
}

fn is_possible(figure: &Figure, rule_holds: bool) -> bool {
    !(IMPOSSIBLE.contains(&figure.name) || figure.rule.is_some() && rule_holds)
}

#[test]
fn all_short_sequences_have_true_sentences_and_reach_only_possible_goals() {
    let mut faults = Vec::new();
    for (figure, rule_holds) in settings() {
        let start = Trial::new(figure, rule_holds);
        let length = if start.attempt.moves().len() < 5 { LENGTH + 2 } else { LENGTH };

        let mut findings = Findings::default();
        findings.try_all(&start, length);
        assert_eq!(findings.is_reached, is_possible(figure, rule_holds), "{}: {:#?}", figure.name, findings.faults);
        faults.extend(findings.faults);
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn long_sequences_have_true_sentences() {
    let mut faults = Vec::new();
    for (figure, rule_holds) in settings() {
        let (start, mut findings) = (Trial::new(figure, rule_holds), Findings::default());
        for seed in 0..SEEDS {
            let (mut rng, mut trial) = (Rng::new(seed), start.clone());
            for _ in 0..LONG {
                let Some(step) = random_move(&trial.attempt, &mut rng) else { break };
                trial.play(step);
                findings.check(&trial);
            }
        }
        faults.extend(findings.faults);
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn a_figure_starts_again_as_it_began() {
    for (figure, rule_holds) in settings() {
        let mut run: FigureRun = super::run(figure, rule_holds, Lang::En);
        let start = (run.caption(), run.attempt.facts().clone());

        let mut rng = Rng::new(1);
        for _ in 0..LENGTH {
            random_move(&run.attempt, &mut rng).into_iter().for_each(|step| run.press(step).unwrap());
        }
        run.start_again(rule_holds).unwrap();
        assert_eq!((run.caption(), run.attempt.facts().clone()), start);
    }
}
