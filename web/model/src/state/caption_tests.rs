//! Checks what the lab says in all lessons. With `--nocapture`, the tests print it for proofreading.

use crate::action::{Action, View};
use crate::course::outline;
use crate::drawing::check;
use crate::lessons::scenarios;
use crate::pictures::Scene;
use crate::state::State;
use crate::texts::glossary::{self, Terminology};
use crate::texts::{Lang, Texts, captions};
use std::collections::BTreeSet;

/// Names, commands and znodes of recipes that Chinese texts use too.
const UNTRANSLATED: &str = "zxid czxid znode ZooKeeper Zab Paxos Raft Master AppendEntries initLimit syncLimit \
    create set get stat delete sync multi reconfig close ls check zookeeper ready status items taken";

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_ascii_alphanumeric()).filter(|word| !word.is_empty())
}

/// The captions of all events so far, and their reasons.
fn captions_of(state: &State, t: &Texts) -> Vec<String> {
    let events = state
        .scene()
        .events
        .iter()
        .map(|entry| captions::caption(t, &entry.what, state.view().servers[0].quorum).unwrap());
    events.chain([captions::before_all(t)]).flat_map(|caption| [caption.text, caption.why]).collect()
}

/// Captions, the texts of all pictures after each passage, and the explanations of terms.
fn everything_said(name: &str, languages: [&Texts; 2]) -> [BTreeSet<String>; 2] {
    let mut state = State::at_start_of(name, Lang::En);
    let mut said = [BTreeSet::new(), BTreeSet::new()];
    while state.finish_passage() {
        for (texts, said) in languages.into_iter().zip(&mut said) {
            let scene = Scene { texts, size: (1920.0, 760.0), ..state.scene() };
            let views =
                View::ALL.into_iter().filter(|view| *view != View::SpaceTime && view.suits(state.spec().protocol));
            said.extend(views.flat_map(|view| check::texts(&scene.draw(view))).map(|placed| placed.text));
        }
    }

    for (t, said) in languages.into_iter().zip(&mut said) {
        said.extend(captions_of(&state, t));
        // Zab's explanations are the usual ones, so only other protocols can get wrong ones.
        let terms: BTreeSet<_> = said
            .iter()
            .filter(|_| t.terminology != Terminology::Zab)
            .flat_map(|text| glossary::parts(t.lang, text))
            .filter_map(|part| part.term)
            .collect();
        said.extend(terms.into_iter().filter_map(|term| glossary::explanation(t, term)));
    }
    said
}

fn has_wrong_number(text: &str) -> bool {
    let words: Vec<&str> = text.split([' ', ',', '(']).map(|word| word.trim_end_matches(['.', ':'])).collect();
    let plurals = ["bytes", "children", "servers", "clients", "votes", "ACKs", "transactions", "entries", "changes"];
    let is_plural = |pair: &[&str]| pair[0] == "1" && plurals.contains(&pair[1]) && !text.contains("erver 1 ");
    let exceeds = |three: &[&str]| matches!((three[0].parse::<u32>(), three[1], three[2].parse()), (Ok(part), "of", Ok(all)) if part > all);
    words.windows(2).any(is_plural)
        || words.windows(3).any(exceeds)
        || words.contains(&"0.0")
        || text.contains(&i64::MIN.to_string())
}

fn has_foreign_term(terminology: Terminology, text: &str) -> bool {
    let foreign: &[&str] = match terminology {
        Terminology::Zab => &["coordinator", "acceptor"],
        Terminology::Raft => &["epoch", "zxid", "znode", "proposal", "broadcast", "transaction"],
        Terminology::Paxos => &["epoch", "zxid", "znode", "follower", "commit", "vote"],
        Terminology::AtomicCommit => &["epoch", "zxid", "znode", "follower", "leader", "quorum", "majority"],
    };
    foreign.iter().any(|term| text.contains(term))
}

/// Whether a word is English that the lesson's clients didn't type. Paths, files and shortened names don't count.
fn has_english(text: &str, typed: &str) -> bool {
    let prose = text.split(' ').filter(|part| !part.contains(['/', '-', '.', '…', ':']));
    let is_word = |word: &&str| word.len() > 1 && word.chars().skip(1).all(|letter| letter.is_ascii_lowercase());
    prose.flat_map(words).filter(is_word).any(|word| !UNTRANSLATED.contains(word) && !typed.contains(word))
}

#[test]
fn every_lesson_speaks_its_language_and_its_protocol() {
    let mut faults = Vec::new();
    for lesson in scenarios::all() {
        let name = lesson.name();
        let commands =
            lesson.steps().iter().filter(|step| matches!(step.what, zebu_core::scenario::RunAction::Press(_)));
        let typed: String = commands.map(|step| step.what.to_string()).collect();
        let [en, zh] = [Lang::En, Lang::Zh].map(|lang| Texts::about(lang, lesson.setup().spec().protocol));
        let [english, chinese] = everything_said(name, [&en, &zh]);
        english.iter().chain(&chinese).for_each(|text| println!("{name}: {text}"));

        let wrong = english.iter().filter(|text| has_wrong_number(text) || has_foreign_term(en.terminology, text));
        let untranslated = chinese.iter().filter(|text| has_english(text, &typed));
        let raw = english.union(&chinese).filter(|text| text.contains('{') || has_key(text));
        faults.extend(wrong.chain(untranslated).chain(raw).map(|text| format!("{name}: {text}")));
    }
    assert!(faults.is_empty(), "{faults:#?}");
}

#[test]
fn an_abort_names_its_reason() {
    let reasons = ["A participant voted NO", "Not all votes arrived", "After its restart"];
    for (name, expected) in
        [("2pc-commit-and-abort", 0), ("3pc-commit-and-abort", 0), ("crash-3pc", 1), ("2pc-blocks", 2)]
    {
        let mut state = State::at_start_of(name, Lang::En);
        while state.finish_passage() {}

        let said = captions_of(&state, &state.texts).concat();
        assert_eq!(reasons.into_iter().filter(|reason| said.contains(reason)).collect::<Vec<_>>(), [reasons[expected]]);
    }
}

#[test]
fn the_logs_discard_nothing_that_can_still_win() {
    for name in ["raft-earlier-term", "raft-counts-earlier-term", "paxos-adopts", "crash-2pc"] {
        let mut state = State::at_start_of(name, Lang::En);
        while state.finish_passage() {
            let drawn = format!("{:?}", Scene { recent: &[], before: None, ..state.scene() }.draw(View::Logs));
            assert!(!drawn.contains("· discarded"), "{name}");
        }
    }
}

#[test]
fn the_stage_draws_no_conclusion_while_a_question_is_open() {
    for (name, answer) in [
        ("raft-replication", "of 3 needed"),
        ("raft-leader-in-minority", "no majority"),
        ("old-leader-truncated", "no majority"),
    ] {
        let mut state = State::at_start_of(name, Lang::En);
        while state.question().is_none() && state.finish_passage() {}

        let tells = |scene: Scene<'_>| {
            check::words(&Scene { size: (1920.0, 760.0), ..scene }.draw(View::Stage)).contains(answer)
        };
        assert!(!tells(state.scene()), "{name}");
        assert!(tells(Scene { is_asking: false, ..state.scene() }), "{name}");
    }
}

#[test]
fn an_observer_casts_no_vote() {
    let state = State::at_start_of("observers", Lang::En);
    let said = captions_of(&state, &state.texts);
    let own: Vec<_> = said.iter().filter(|text| text.starts_with("Server 4 ")).collect();
    assert!(!own.is_empty() && own.iter().all(|text| !text.contains("votes")), "{own:?}");
}

/// A missing text is shown as its key.
fn has_key(text: &str) -> bool {
    let goes_on = |rest: &str| rest.starts_with(char::is_alphabetic);
    ["event.", "protocol.", "check."].iter().any(|group| text.split(group).skip(1).any(goes_on))
}

#[test]
fn every_lesson_speaks_while_it_plays() {
    let mut blank = BTreeSet::new();
    for name in outline::all_lessons() {
        let mut state = State::at_start_of(name, Lang::En);
        let mut silent_frames = 0;
        while state.timeline().driver().outcome().is_none() {
            let action = if state.player().is_playing() { Action::Frame(0.1, 600) } else { Action::Play };
            state.reduce(action);
            state.look();

            let is_silent = state.player().is_playing() && state.narrator().caption().text.is_empty();
            silent_frames = if is_silent { silent_frames + 1 } else { 0 };
            blank.extend((silent_frames > 8).then_some(name));
        }
    }
    assert!(blank.is_empty(), "{blank:?}");
}
