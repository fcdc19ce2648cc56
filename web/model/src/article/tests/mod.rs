//! The figures as a reader meets them: in the article, with "Show me", and in free mode.

mod hints;
mod pictures;
mod sequences;
mod show;
mod truth;
mod witness;

use super::attempt::Attempt;
use super::figure::{Cue, Figure};
use super::moves::{A, Move};
use super::{FIGURES, FigureRun, Progress};
use crate::route::Route;
use crate::state::State;
use crate::texts::{Lang, Texts};
use crate::world::World;
use zebu_core::id::ServerId;
use zebu_core::rng::Rng;
use zebu_core::sim::view::WorldView;

const ENGLISH: &str = include_str!(concat!(env!("ZEBU_STATIC"), "/article/en.md"));
const CHINESE: &str = include_str!(concat!(env!("ZEBU_STATIC"), "/article/zh.md"));

/// Each figure, and those with a rule also without it.
fn settings() -> impl Iterator<Item = (&'static Figure, bool)> {
    FIGURES.iter().flat_map(|figure| {
        [true, false].into_iter().take(1 + usize::from(figure.rule.is_some())).map(move |holds| (figure, holds))
    })
}

fn run(figure: &'static Figure, rule_holds: bool, lang: Lang) -> FigureRun {
    let mut run = FigureRun::new(figure, Texts::load(lang)).unwrap();
    run.start_again(rule_holds).unwrap();
    run
}

fn allowed(attempt: &Attempt) -> Vec<Move> {
    attempt.moves().into_iter().filter(|step| attempt.allows(*step)).collect()
}

fn random_move(attempt: &Attempt, rng: &mut Rng) -> Option<Move> {
    let moves = allowed(attempt);
    (!moves.is_empty()).then(|| moves[rng.below(moves.len() as u64) as usize])
}

fn follow(run: &mut FigureRun, cue: Cue) {
    match cue {
        Cue::Do(step) => {
            assert!(run.attempt.allows(step), "{}: {step:?}", run.attempt.figure.name);
            run.press(step).unwrap();
        }
        Cue::Rule(holds) => run.start_again(holds).unwrap(),
        Cue::Again => run.start_again(run.rule_holds()).unwrap(),
    }
}

#[test]
fn the_text_has_each_figure_and_its_links_open() {
    for text in [ENGLISH, CHINESE] {
        let addresses = || text.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0));
        let figures = addresses().filter_map(|address| address.strip_prefix("#/article/figure-"));
        assert!(figures.eq(FIGURES.iter().map(|figure| figure.name)));

        for address in addresses().filter(|address| !address.starts_with("https://")) {
            assert!(Route::parse(address).is_ok() && State::at(address).notice_text().is_empty(), "{address}");
        }
    }
}

#[test]
fn no_figure_offers_more_than_three_kinds_of_action_besides_waiting() {
    for figure in &FIGURES {
        assert!(figure.offers.len() - usize::from(figure.offers_to_wait()) <= 3, "{}", figure.name);
        assert!(allowed(&Attempt::new(figure, true).unwrap()).len() > 1, "{} begins without a choice", figure.name);
    }
}

#[test]
fn the_moves_that_do_harm_without_a_rule_do_none_with_it() {
    let with_rules: Vec<_> = FIGURES.iter().filter(|figure| figure.rule.is_some()).collect();
    assert_eq!(with_rules.len(), 4);

    for figure in with_rules {
        let harm = figure.show.rsplit(|cue| *cue == Cue::Rule(false)).next().unwrap();
        assert!(harm.len() <= 5, "{}", figure.name);

        for (rule_holds, progress) in [(false, Progress::Reached), (true, Progress::Prevented)] {
            let mut run = run(figure, rule_holds, Lang::En);
            harm.iter().for_each(|cue| follow(&mut run, *cue));
            run.stop();
            assert_eq!(run.progress(), progress, "{}: {:?}", figure.name, run.caption());
        }
    }
}

#[test]
fn a_reader_who_has_tried_both_ways_is_told_to_read_on() {
    for figure in FIGURES.iter().filter(|figure| figure.rule.is_some()) {
        let run = FigureRun::at_end_of_show(figure, Texts::load(Lang::En)).unwrap();
        assert!(run.caption().why.contains("Read on"), "{}: {:?}", figure.name, run.caption());
    }
}

#[test]
fn a_move_that_is_interrupted_is_seen_to_end_first() {
    let mut run = run(&FIGURES[0], true, Lang::En);
    run.press(Move::Buy(A)).unwrap();
    run.frame(0.2).unwrap();
    run.press(Move::Stop(ServerId(1))).unwrap();

    let mut frames = Vec::new();
    while run.is_moving() {
        frames.push(pictures::words(&run, pictures::LAPTOP));
        run.frame(0.05).unwrap();
    }
    let sale = frames.iter().find(|frame| frame.contains("sold to A")).unwrap();
    assert!(!frames[0].contains("sold") && !sale.contains("stopped"), "{frames:#?}");
}

#[test]
fn a_reader_who_does_not_wait_gets_the_same() {
    for figure in &FIGURES {
        let mut hurried = run(figure, true, Lang::En);
        for cue in figure.show {
            follow(&mut hurried, *cue);
            hurried.frame(0.1).unwrap();
        }
        hurried.stop();

        let patient = FigureRun::at_end_of_show(figure, Texts::load(Lang::En)).unwrap();
        assert_eq!((hurried.caption(), hurried.attempt.facts()), (patient.caption(), patient.attempt.facts()));
    }
}

#[test]
fn each_state_of_a_show_opens_in_free_mode_with_the_same_servers() {
    let servers = |view: &WorldView| -> Vec<_> {
        view.servers.iter().map(|own| (own.state, own.logged, own.committed, own.tree_digest)).collect()
    };

    for figure in &FIGURES {
        let mut run = run(figure, true, Lang::En);
        for cue in figure.show {
            follow(&mut run, *cue);
            let free = State::at(&run.in_free_mode().unwrap().to_string());
            assert!(
                free.scenario().is_none() && free.notice_text().is_empty(),
                "{}: {}",
                figure.name,
                free.notice_text()
            );
            assert_eq!(
                servers(free.view()),
                servers(&World::view(&run.attempt.simulation.world)),
                "{}: {cue:?}",
                figure.name
            );
        }
    }
}
