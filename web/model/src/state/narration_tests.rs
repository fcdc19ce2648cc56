//! Captions stay long enough to be read.

use crate::action::Action;
use crate::history::importance::{Importance, importance};
use crate::lessons::scenarios;
use crate::state::State;
use crate::texts::Lang;
use crate::texts::glossary::Terminology;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;

const FRAME: f64 = 0.1;
const ROUNDING: f64 = 1e-6;

/// Counted independently of the player.
fn assert_readable(text: &str, seconds: f64) {
    let characters = text.chars().filter(|letter| ('\u{4e00}'..='\u{9fff}').contains(letter)).count();
    let (count, limit) = if characters > 0 { (characters, 300.0) } else { (text.split_whitespace().count(), 200.0) };
    assert!(count as f64 / limit * 60.0 <= seconds + ROUNDING, "{seconds:.1} s for: {text}");
}

fn shown(state: &State) -> String {
    let caption = state.narrator().caption();
    // The second line of a situation, or of an outcome outside of a lesson, is for those who stop to read it.
    let is_optional = !state.is_following() && (state.scenario().is_none() || state.narrator().wave().is_none());
    match state.player().is_playing() {
        true if is_optional => caption.text,
        true => format!("{} {}", caption.text, caption.why),
        false => String::new(),
    }
}

#[derive(Default)]
struct Watched {
    seconds: f64,
    captions: Vec<String>,
    most_important: Option<Importance>,
}

/// Plays until the run pauses, for at most so many seconds, and checks each caption that goes away.
fn watch(state: &mut State, longest: f64) -> Watched {
    let (mut watched, mut text, mut since) = (Watched::default(), shown(state), 0.0);
    while state.player().is_playing() && watched.seconds < longest {
        // A wave that begins with a message is a step too.
        if let Some(wave) = state.narrator().wave() {
            let least = if wave.has_turning_point() { Importance::Highlight } else { Importance::Step };
            watched.most_important = watched.most_important.max(Some(importance(&wave.event).max(least)));
        }
        state.reduce(Action::Frame(FRAME, 600));
        if state.narrator().wave().is_none() {
            state.look();
        }
        watched.seconds += FRAME;

        let next = shown(state);
        // A reaction adds its second sentence to the first.
        if state.is_following() && next.starts_with(&text) {
            text = next;
        } else if next != text {
            assert_readable(&text, watched.seconds - since);
            watched.captions.push(text.to_lowercase());
            text = next;
            since = watched.seconds;
        }
    }
    watched
}

/// Words that a protocol has no use for.
fn foreign_words(terminology: Terminology) -> &'static [&'static str] {
    if terminology == Terminology::AtomicCommit {
        &["leader", "follow", "elect", "epoch", "quorum"]
    } else if terminology == Terminology::Paxos {
        &["follower", "elect", "epoch", "coordinator"]
    } else {
        &[]
    }
}

fn watch_passage(state: &mut State, name: &str) -> f64 {
    let start = state.timeline().moment();
    state.reduce(Action::Play);
    // Messages that are followed one by one each get their time. The limit for the whole lesson holds for them too.
    let watched = watch(state, if state.is_following() { 150.0 } else { 25.0 });
    assert!(!state.player().is_playing(), "{name}: a passage takes too long: {:#?}", watched.captions);

    let played = state.timeline().history().entries().iter().filter(|entry| entry.event > start);
    let decisive = played.map(|entry| entry.importance).max().filter(|most| *most >= Importance::Step);
    // A followed message has a caption of its own.
    assert!(state.is_following() || watched.most_important >= decisive, "{name}: the decisive event has no caption");
    for caption in &watched.captions {
        assert!(!foreign_words(state.texts.terminology).iter().any(|word| caption.contains(word)), "{name}: {caption}");
    }
    watched.seconds
}

fn watch_every_lesson(lang: Lang) {
    for lesson in scenarios::all() {
        let (name, mut seconds) = (lesson.name(), 0.0);
        let mut state = State::at_start_of(name, lang);
        for note in lesson.steps().iter().filter_map(|step| step.note.as_ref()) {
            seconds += watch_passage(&mut state, name);
            assert_eq!(state.passage().unwrap().note(), Some(note), "{name}");
        }
        println!("{name}: {seconds:.0} s");
        assert!(seconds <= 150.0, "{name} plays for {seconds:.0} s");
    }
}

#[test]
fn every_lesson_is_short_and_can_be_read_in_english() {
    watch_every_lesson(Lang::En);
}

#[test]
fn every_lesson_is_short_and_can_be_read_in_chinese() {
    watch_every_lesson(Lang::Zh);
}

#[test]
fn captions_after_a_fault_can_be_read_on_every_screen() {
    let server = ServerId(5);
    for address in ["#/", "#/?", "#/?protocol=raft", "#/s/id-breaks-ties?run=end", "#/s/quorum-lost"] {
        let faults = [Command::Kill { server }, Command::Pause { server }];
        for (lang, fault) in faults.into_iter().flat_map(|fault| [(Lang::En, fault.clone()), (Lang::Zh, fault)]) {
            let mut state = State::new(lang);
            state.reduce(Action::Route(address.into()));
            state.arrive();
            state.reduce(Action::Command(fault));
            state.reduce(Action::Play);
            assert!(!watch(&mut state, 20.0).captions.is_empty(), "{address}");
        }
    }
}

#[test]
fn a_pause_gives_the_reason_and_takes_no_time_from_the_reader() {
    let mut state = State::at_start_of("leader-crash", Lang::En);
    state.reduce(Action::Play);
    watch(&mut state, 0.5);
    state.reduce(Action::Pause);
    assert!(!state.narrator().caption().why.is_empty());

    state.reduce(Action::Play);
    assert!(watch(&mut state, 25.0).captions.len() > 1);
}

#[test]
fn a_lesson_that_plays_by_itself_waits_for_the_reader() {
    for lang in [Lang::En, Lang::Zh] {
        let mut state = State::new(lang);
        state.open_embedded();
        state.arrive();
        while let Some(pause) = state.pause_to_read() {
            let page = state.lesson_text().unwrap();
            let question = page.question.map_or_default(|question| question.for_presenter());
            assert_readable(&format!("{} {question}", page.note), pause.seconds);
            state.finish_passage();
        }
        assert!(state.playback.trace_digest().is_some());
    }
}
