//! What a lesson says at this moment, in the reader's language.

use crate::course::exercise::Exercise;
use crate::history::driver::ScenarioOutcome;
use crate::history::playback::pace::seconds_of_lesson;
use crate::state::question::{Answer, Challenge, Question, current_answer, current_challenge, current_question};
use crate::state::{Onward, State};
use crate::texts::Key;
use zebu_core::id::ServerId;
use zebu_core::typed::view::{DisplayState, ServerView};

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
    /// Its steps have not yet ended.
    pub has_steps: bool,
    pub is_finished: bool,
    /// Why its own steps have failed.
    pub failure: Option<String>,
    /// How things stand, if the run has left the plan.
    pub interruption: Option<String>,
    pub more: bool,
    /// The lesson to continue with, once this one is over.
    pub next_lesson: Option<Onward>,
    /// The exercise to go on with, once it is over.
    pub next_exercise: Option<Exercise>,
    pub is_exercise: bool,
    /// Right answers in a server's place, and all answers.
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

/// The scenario's words at this moment.
pub fn scenario(state: &State) -> Option<ScenarioText> {
    let scenario = state.scenario()?;
    let t = &state.texts;
    let passage = state.passage()?;
    let begins = passage.next.is_some() && passage.seen.is_none();
    let note = match passage.note() {
        Some(note) => t.own(note),
        None if begins && scenario.about().en.is_empty() => t.own(scenario.title()),
        None if begins => t.own(scenario.about()),
        None => String::new(),
    };
    let outcome = state.timeline().driver().outcome().filter(|_| !state.player().is_ending());
    let is_interrupted = state.is_interrupted();
    let is_met = matches!(outcome, Some(ScenarioOutcome::Met { .. }));
    let failure = match outcome {
        Some(ScenarioOutcome::Failed { why }) if !is_interrupted => Some(why.clone()),
        _ => None,
    };
    let question = current_question(state);
    let hint = match question {
        Some(_) => Some(Key::LessonHintAnswer),
        None if begins && state.pause_to_read().is_some() => Some(Key::LessonHintSoon),
        None => begins.then_some(Key::LessonHintNext),
    };
    let textbook = passage.seen.and_then(|(_, step)| step.textbook.as_ref());
    let share_left = (passage.count + 1 - passage.number.max(1)) as f64 / passage.count.max(1) as f64;
    let minutes_left = (seconds_of_lesson(scenario) * share_left / 60.0).round() as usize;

    Some(ScenarioText {
        title: t.own(scenario.title()),
        note,
        place: (passage.number, passage.count),
        more: outcome.is_none() || is_interrupted,
        next_exercise: state.next_exercise().filter(|_| is_met && !is_interrupted),
        is_exercise: state.exercise().is_some(),
        score: state.score(),
        next_lesson: state.onward().filter(|_| is_met),
        // A challenge only begins where its steps end.
        is_finished: is_met && !is_interrupted && scenario.challenge().is_none(),
        minutes_left: if outcome.is_some() || is_interrupted { 0 } else { minutes_left },
        has_steps: outcome.is_none(),
        failure,
        interruption: (is_interrupted && !state.shows_harm()).then(|| situation(state)),
        question,
        answer: current_answer(state),
        hint: hint.map(|key| t.t(key)),
        begins,
        textbook: textbook.map(|b| (t.own(&b.says), t.own(&b.does))),
        prepares_puzzle: state.timeline().driver().referee().is_some() && !is_interrupted,
        challenge: current_challenge(state),
    })
}

/// Who leads and who is stopped. Empty during playback, where it could change before it has been read.
pub fn situation(state: &State) -> String {
    if state.player().is_playing() {
        return String::new();
    }

    let t = &state.texts;
    let servers = |holds: fn(&ServerView) -> bool| -> Vec<ServerId> {
        state.view.servers.iter().filter(|server| holds(server)).map(|server| server.id).collect()
    };
    let mut sentences = Vec::new();
    // The prologue begins before anybody knows what a leader is.
    if state.spec().protocol.is_zookeeper() && !t.is_about_seat {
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
