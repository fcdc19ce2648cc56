//! The question, the answer and the challenge of a lesson at this moment.

use crate::action::view_options::ViewOptions;
use crate::lessons::choices::shuffled;
use crate::state::reading::Reading;
use crate::texts::Texts;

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

pub(super) fn current_question(reading: Reading<'_>, options: &ViewOptions, t: &Texts) -> Option<Question> {
    let scenario = reading.lesson.run();
    let (step, asked) = reading.question()?;
    Some(Question {
        scenario: scenario.name().to_owned(),
        step,
        question: t.own(&asked.question),
        choices: shuffled(asked).into_iter().map(|(index, choice)| (index, t.own(choice))).collect(),
        answer: asked.answer,
        chosen: options.answers.get(&(scenario.name().to_owned(), step)).copied(),
    })
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Grade {
    Right,
    Wrong,
    /// No answer.
    Open,
}

/// The answer to a question: at once for a student who has chosen one, or else after the passage that has shown it.
#[derive(Clone, Debug, PartialEq)]
pub struct Answer {
    pub question: String,
    pub grade: Grade,
    pub answer: String,
    pub because: String,
}

impl Answer {
    pub fn was_given(&self) -> bool {
        self.grade != Grade::Open
    }
}

/// The answer that this passage shows, or the last one has shown. It makes room for the next question.
pub(super) fn current_answer(reading: Reading<'_>, options: &ViewOptions, t: &Texts) -> Option<Answer> {
    let scenario = reading.lesson.run();
    let (step, asked) = reading.answered().or(reading.just_answered())?;
    let grade = match options.answers.get(&(scenario.name().to_owned(), step)) {
        None => Grade::Open,
        Some(chosen) if *chosen == asked.answer => Grade::Right,
        Some(_) => Grade::Wrong,
    };
    let answer = asked.right_choice().map_or_default(|choice| t.own(choice));
    Some(Answer { question: t.own(&asked.question), grade, answer, because: t.own(&asked.because) })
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

/// The challenge of the scenario that is open, unless it is a puzzle.
pub(super) fn current_challenge(reading: Reading<'_>, options: &ViewOptions, t: &Texts) -> Option<Challenge> {
    let challenge = reading.lesson.run().challenge().filter(|challenge| challenge.allowed.is_empty())?;
    let reached = challenge.is_reached(&reading.playback.view);
    let broken = reading.playback.timeline.world().spec().broken.is_some();
    Some(Challenge {
        goal: t.own(&challenge.goal),
        attempts: options.attempts,
        reached,
        broken,
        proof: (options.given_up || reached).then(|| t.own(&challenge.proof)),
    })
}
