//! What a lesson says at this moment, in the reader's language.

use crate::action::view_options::ViewOptions;
use crate::course::exercise::{Exercise, ROUNDS};
use crate::history::driver::ScenarioOutcome;
use crate::history::playback::pace::seconds_of_lesson;
use crate::state::following::Following;
use crate::state::navigation::Onward;
use crate::state::playback::Playback;
use crate::state::question::{Answer, Challenge, Question, current_answer, current_challenge, current_question};
use crate::state::reading::Reading;
use crate::texts::{Key, Texts};
use zebu_core::id::ServerId;
use zebu_core::sim::view::{DisplayState, ServerView};

/// What the caption area shows of a scenario.
#[derive(Clone, Debug, PartialEq)]
pub struct ScenarioText {
    pub title: String,
    /// What the lesson is about, or what the last passage has shown. Empty while a passage is played.
    pub note: String,
    /// The passage that is played or comes next, and how many there are.
    pub place: (usize, usize),
    /// An estimate for the rest of the lesson; 0 if there is none.
    pub minutes_left: usize,
    pub is_finished: bool,
    /// Why its own steps have failed.
    pub failure: Option<String>,
    /// How things stand, if the run has left the plan.
    pub interruption: Option<String>,
    pub more: bool,
    /// The lesson to continue with, once this one is over.
    pub next_lesson: Option<Onward>,
    /// What is offered at the end of an exercise.
    pub another_exercise: Option<Exercise>,
    /// Right answers in a server's place, and all questions.
    pub score: (usize, usize),
    pub question: Option<Question>,
    /// The answer to the last one.
    pub answer: Option<Answer>,
    pub hint: Option<String>,
    pub begins: bool,
    /// What a textbook says, and what the code does.
    pub textbook: Option<(String, String)>,
    /// The steps lead to a puzzle.
    pub prepares_puzzle: bool,
    pub challenge: Option<Challenge>,
}

/// What the lesson says at this moment. `goes_on` tells whether it will continue by itself.
pub(super) fn of_lesson(
    reading: Reading<'_>,
    following: &Following,
    options: &ViewOptions,
    t: &Texts,
    onward: Option<Onward>,
    goes_on: bool,
) -> ScenarioText {
    let Reading { lesson, playback, .. } = reading;
    let scenario = lesson.run();
    let passage = reading.passage();
    let begins = passage.is_start();
    let note = match passage.note() {
        Some(note) => t.own(note),
        None if begins && scenario.about().en.is_empty() => t.own(scenario.title()),
        None if begins => t.own(scenario.about()),
        None => String::new(),
    };

    let outcome = if playback.player.is_ending() { None } else { playback.timeline.driver().outcome() };
    let is_interrupted = reading.is_interrupted();
    let is_met = matches!(outcome, Some(ScenarioOutcome::Met { .. }));
    let failure = match outcome {
        Some(ScenarioOutcome::Failed { why }) if !is_interrupted => Some(why.clone()),
        _ => None,
    };

    let question = current_question(reading, options, t);
    let hint = match question {
        Some(_) => Some(Key::LessonHintAnswer),
        None if begins && goes_on => Some(Key::LessonHintSoon),
        None => begins.then_some(Key::LessonHintNext),
    };
    let textbook = passage.seen.and_then(|(_, step)| step.textbook.as_ref());
    let share_left = (passage.count + 1 - passage.number.max(1)) as f64 / passage.count.max(1) as f64;
    let minutes_left = (seconds_of_lesson(scenario) * share_left / 60.0).round() as usize;

    // A challenge only begins where its steps end, and an exercise has several runs.
    let exercise = lesson.exercise();
    let has_more = scenario.challenge().is_some() || exercise.and_then(Exercise::next_round).is_some();
    let is_finished = is_met && !is_interrupted && !has_more;

    ScenarioText {
        title: t.own(scenario.title()),
        note,
        place: exercise.map_or((passage.number, passage.count), |exercise| (exercise.round + 1, ROUNDS)),
        more: outcome.is_none() || is_interrupted,
        another_exercise: exercise.filter(|_| is_finished).map(Exercise::another),
        score: following.score.count(),
        next_lesson: if is_met { onward } else { None },
        is_finished,
        minutes_left: if outcome.is_some() || is_interrupted || exercise.is_some() { 0 } else { minutes_left },
        failure,
        interruption: (is_interrupted && !following.shows_harm()).then(|| situation(playback, t)),
        question,
        answer: current_answer(reading, options, t),
        hint: hint.map(|key| t.t(key)),
        begins,
        textbook: textbook.map(|b| (t.own(&b.says), t.own(&b.does))),
        prepares_puzzle: playback.timeline.driver().referee().is_some() && !is_interrupted,
        challenge: current_challenge(reading, options, t),
    }
}

/// Who leads and who is stopped. Empty during playback, where it could change before it has been read.
fn situation(playback: &Playback, t: &Texts) -> String {
    if playback.player.is_playing() {
        return String::new();
    }

    let servers = |holds: fn(&ServerView) -> bool| -> Vec<ServerId> {
        playback.view.servers.iter().filter(|server| holds(server)).map(|server| server.id).collect()
    };
    let mut sentences = Vec::new();
    // The prologue begins before anybody knows what a leader is.
    if playback.setup.spec().protocol.is_zookeeper() && !t.is_about_seat {
        let leaders = servers(|server| server.state == DisplayState::Leading);
        let key = match leaders.len() {
            0 => Key::InterruptionNoLeader,
            1 => Key::InterruptionLeader,
            _ => Key::InterruptionLeaders,
        };
        sentences.push(t.fill(key, &[("ids", &t.ids(&leaders))]));
    }

    let stopped = servers(|server| server.state == DisplayState::Down);
    if !stopped.is_empty() {
        sentences.push(t.fill(Key::InterruptionStopped, &[("servers", &t.servers(&stopped).trim())]));
    }
    sentences.join(" ")
}
