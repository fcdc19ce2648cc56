//! The question, the answer and the challenge of a lesson at this moment.

use crate::lessons::choices::shuffled;
use crate::state::State;

/// A question before a passage.
#[derive(Clone, Debug, PartialEq)]
pub struct Question {
    pub scenario: String,
    pub step: usize,
    pub question: String,
    /// As they are shown, each with its index in the file.
    pub choices: Vec<(usize, String)>,
    pub answer: usize,
    pub chosen: Option<usize>,
}

impl Question {
    /// The question and its choices with the right one marked, for the presenter.
    pub fn for_presenter(&self) -> String {
        let marked = |(index, choice): &(usize, String)| {
            if *index == self.answer { format!("✓ {choice}") } else { choice.clone() }
        };
        format!("{} {}", self.question, self.choices.iter().map(marked).collect::<Vec<_>>().join(" · "))
    }

    /// What tells it from other questions, in any language.
    pub fn key(&self) -> (String, usize) {
        (self.scenario.clone(), self.step)
    }
}

pub fn current_question(state: &State) -> Option<Question> {
    let scenario = state.scenario()?;
    let (step, asked) = state.question()?;
    let t = &state.texts;
    Some(Question {
        scenario: scenario.name().to_owned(),
        step,
        question: t.own(&asked.question),
        choices: shuffled(asked).into_iter().map(|(index, choice)| (index, t.own(choice))).collect(),
        answer: asked.answer,
        chosen: state.view_options.answers.get(&(scenario.name().to_owned(), step)).copied(),
    })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    Right,
    Wrong,
    /// No answer.
    Open,
}

/// The answer to a question, after the passage that has shown it.
#[derive(Clone, Debug, PartialEq)]
pub struct Answer {
    pub question: String,
    pub verdict: Verdict,
    pub answer: String,
    pub because: String,
}

impl Answer {
    pub fn was_given(&self) -> bool {
        self.verdict != Verdict::Open
    }
}

/// The answer that the last passage has shown. It makes room for the next question.
pub fn current_answer(state: &State) -> Option<Answer> {
    let (step, asked) = state.passage()?.answered().filter(|_| state.question().is_none())?;
    let (scenario, t) = (state.scenario()?, &state.texts);
    let verdict = match state.view_options.answers.get(&(scenario.name().to_owned(), step)) {
        None => Verdict::Open,
        Some(chosen) if *chosen == asked.answer => Verdict::Right,
        Some(_) => Verdict::Wrong,
    };
    let answer = asked.choices.get(asked.answer).map(|choice| t.own(choice)).unwrap_or_default();
    Some(Answer { question: t.own(&asked.question), verdict, answer, because: t.own(&asked.because) })
}

/// A challenge as it stands.
#[derive(Clone, Debug, PartialEq)]
pub struct Challenge {
    pub goal: String,
    pub attempts: u32,
    pub reached: bool,
    pub broken: bool,
    pub proof: Option<String>,
}

/// The challenge of the scenario on the stage, unless it is a puzzle.
pub fn current_challenge(state: &State) -> Option<Challenge> {
    let challenge = state.scenario()?.challenge().filter(|challenge| challenge.allowed.is_empty())?;
    let reached = challenge.is_reached(&(*state.view).clone().into());
    let broken = state.timeline().world().spec().broken.is_some();
    Some(Challenge {
        goal: state.texts.own(&challenge.goal),
        attempts: state.view_options.attempts,
        reached,
        broken,
        proof: (state.view_options.given_up || reached).then(|| state.texts.own(&challenge.proof)),
    })
}
