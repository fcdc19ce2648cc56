//! Questions, challenges and textbook comparisons of a scenario.

use crate::action::Action;
use crate::action::view_options::ViewAction;
use crate::choices::shuffled;
use crate::components::Button;
use crate::components::term::TextWithTerms;
use crate::state::State;
use crate::texts::{Lang, Texts};
use yew::prelude::*;
use zebu_core::config::BrokenRule;
use zebu_core::scenario::Text;
use zebu_core::sim::command::Command;

/// A text of a scenario in the reader's language.
pub fn own(t: &Texts, text: &Text) -> String {
    match t.lang {
        Lang::En => text.en.clone(),
        Lang::Zh => text.zh.clone(),
    }
}

/// A question before a passage.
#[derive(Clone, Debug, PartialEq)]
pub struct Question {
    scenario: String,
    step: usize,
    question: String,
    /// As they are shown, each with its index in the file.
    choices: Vec<(usize, String)>,
    answer: usize,
    chosen: Option<usize>,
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
    pub(super) fn key(&self) -> (String, usize) {
        (self.scenario.clone(), self.step)
    }
}

/// The question that is asked now.
pub fn current_question(state: &State) -> Option<Question> {
    let scenario = state.scenario()?;
    let (step, asked) = state.question()?;
    let t = &state.texts;
    Some(Question {
        scenario: scenario.name.clone(),
        step,
        question: own(t, &asked.question),
        choices: shuffled(asked).into_iter().map(|(index, choice)| (index, own(t, choice))).collect(),
        answer: asked.answer,
        chosen: state.view_options.answers.get(&(scenario.name.clone(), step)).copied(),
    })
}

/// Whether somebody was right.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The right answer.
    Right,
    /// Another answer.
    Wrong,
    /// No answer.
    Open,
}

/// The answer to a question, after the passage that has shown it.
#[derive(Clone, Debug, PartialEq)]
pub struct Answer {
    /// Whether the viewer was right.
    pub verdict: Verdict,
    answer: String,
    because: String,
}

impl Answer {
    pub(super) fn was_given(&self) -> bool {
        self.verdict != Verdict::Open
    }
}

/// The answer that the last passage has shown. It makes room for the next question.
pub fn current_answer(state: &State) -> Option<Answer> {
    let (step, asked) = state.passage()?.answered().filter(|_| state.question().is_none())?;
    let (scenario, t) = (state.scenario()?, &state.texts);
    let verdict = match state.view_options.answers.get(&(scenario.name.clone(), step)) {
        None => Verdict::Open,
        Some(chosen) if *chosen == asked.answer => Verdict::Right,
        Some(_) => Verdict::Wrong,
    };
    let answer = asked.choices.get(asked.answer).map(|choice| own(t, choice)).unwrap_or_default();
    Some(Answer { verdict, answer, because: own(t, &asked.because) })
}

/// The question as a card. An answer starts the passage.
pub fn question_card(t: &Texts, question: &Question) -> Html {
    html! {
        <section class="predict" data-testid="predict" aria-label={t.t("see.predict")} tabindex="-1"
            aria-describedby="question">
            <p class="question" id="question">{ &question.question }</p>
            <div class="choices">
                { for question.choices.iter().map(|(i, choice)| {
                    let action = Action::View(ViewAction::Answer(question.scenario.clone(), question.step, *i));
                    html! {
                        <Button class="choice" label={choice.clone()} {action} pressed={question.chosen == Some(*i)}/>
                    }
                }) }
            </div>
        </section>
    }
}

/// The answer as a card.
pub fn answer_card(t: &Texts, answer: &Answer) -> Html {
    let (verdict, text) = match answer.verdict {
        Verdict::Right => ("right", t.t("see.predict.right")),
        Verdict::Wrong => ("wrong", t.t("see.predict.wrong")),
        Verdict::Open => ("open", String::new()),
    };
    html! {
        <section class="predict told" data-testid="predict" aria-label={t.t("lesson.answer")}>
            <p class="question">{ text }{ " " }{ t.fill("lesson.answer.is", &[("answer", &answer.answer)]) }</p>
            <p class="verdict" data-verdict={verdict}><TextWithTerms text={answer.because.clone()}/></p>
        </section>
    }
}

/// What the textbook says and what the code does.
pub fn textbook_card(t: &Texts, says: &str, does: &str) -> Html {
    html! {
        <details class="textbook" data-testid="textbook">
            <summary>{ t.t("see.textbook") }</summary>
            <dl>
                <dt>{ t.t("see.textbook.says") }</dt><dd>{ says }</dd>
                <dt>{ t.t("see.textbook.does") }</dt><dd><TextWithTerms text={does.to_string()}/></dd>
            </dl>
        </details>
    }
}

/// A challenge as it stands.
#[derive(Clone, Debug, PartialEq)]
pub struct Challenge {
    goal: String,
    attempts: u32,
    reached: bool,
    broken: bool,
    proof: Option<String>,
}

/// The challenge of the scenario on the stage, unless it is a puzzle.
pub fn current_challenge(state: &State) -> Option<Challenge> {
    let challenge = state.scenario()?.challenge.as_ref().filter(|challenge| challenge.allowed.is_empty())?;
    let reached = challenge.is_reached(&state.view);
    let broken = state.timeline().world().spec().broken.is_some();
    Some(Challenge {
        goal: own(&state.texts, &challenge.goal),
        attempts: state.view_options.attempts,
        reached,
        broken,
        proof: (state.view_options.given_up || reached).then(|| own(&state.texts, &challenge.proof)),
    })
}

/// The challenge as a card.
pub fn challenge_card(t: &Texts, challenge: &Challenge) -> Html {
    let rule = if challenge.broken { None } else { Some(BrokenRule::CommitWithoutQuorum) };
    let switch = if challenge.broken { t.t("see.challenge.mend") } else { t.t("see.challenge.break") };
    let status = if challenge.reached { t.t("see.challenge.reached") } else { t.t("see.challenge.not") };
    html! {
        <section class={classes!("challenge", challenge.reached.then_some("reached"))} data-testid="challenge">
            <h2>{ t.t("see.challenge") }</h2>
            <p>{ &challenge.goal }</p>
            <p class="state" data-reached={challenge.reached.to_string()}>
                { t.fill("see.challenge.attempt", &[("n", &challenge.attempts)]) }{ " · " }
                { status }
            </p>
            if let Some(proof) = &challenge.proof { <p class="proof"><TextWithTerms text={proof.clone()}/></p> }
            <div class="choices">
                <Button label={t.t("see.challenge.again")} action={Action::Reset}/>
                <Button label={t.t("see.search")} action={Action::Search(Some(BrokenRule::CommitWithoutQuorum), None)}/>
                <Button label={switch} action={Action::Command(Command::Break { rule })}/>
                if challenge.proof.is_none() {
                    <Button label={t.t("see.challenge.giveup")} action={Action::View(ViewAction::GiveUp)}/>
                }
            </div>
        </section>
    }
}
