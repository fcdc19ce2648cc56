//! What a lesson says between its passages, and the caption of what happens while one is played.

use crate::action::Action;
use crate::components::Button;
use crate::components::context::use_lab;
use crate::components::course::next_lesson::next_lesson;
use crate::components::interruption::{failure_remark, interruption_card, situation};
use crate::components::lesson_focus::{Page, use_lesson_focus};
use crate::components::question::{
    Answer, Challenge, Question, answer_card, challenge_card, current_answer, current_challenge, current_question, own,
    question_card, textbook_card,
};
use crate::components::term::TextWithTerms;
use crate::history::driver::Outcome;
use crate::history::playback::pace::seconds_of_lesson;
use crate::state::{Onward, State};
use crate::texts::Caption as Words;
use crate::texts::Texts;
use yew::prelude::*;

/// A caption of more bytes gets smaller type, to fit its band.
const LONG: usize = 80;

/// What the caption area shows of a scenario.
#[derive(Clone, Debug, PartialEq)]
pub struct ScenarioText {
    /// Its title.
    pub title: String,
    /// What the lesson is about, or what the last passage has shown. Empty while a passage is played.
    pub note: String,
    /// The passage that is played or comes next, and how many there are.
    pub place: (usize, usize),
    /// An estimate for the rest of the lesson; 0 if there is none.
    minutes_left: usize,
    /// Its steps have not yet ended.
    has_steps: bool,
    /// It has ended as planned.
    pub is_finished: bool,
    /// Why its own steps have failed.
    pub failure: Option<String>,
    /// How things stand, if the run has left the plan.
    pub interruption: Option<String>,
    /// It can go on.
    pub more: bool,
    /// The lesson to continue with, once this one is over.
    pub next_lesson: Option<Onward>,
    /// The next question.
    pub question: Option<Question>,
    /// The answer to the last one.
    pub answer: Option<Answer>,
    /// What to do.
    pub hint: Option<String>,
    /// It is at its beginning.
    pub begins: bool,
    /// What a textbook says, and what the code does.
    pub textbook: Option<(String, String)>,
    /// The steps lead to a puzzle.
    pub prepares_puzzle: bool,
    /// A challenge.
    pub challenge: Option<Challenge>,
}

/// Properties of [`Caption`].
#[derive(Properties, PartialEq)]
pub struct Props {
    /// What happened and why.
    pub words: Words,
    /// The scenario's part.
    pub scenario: Option<ScenarioText>,
}

/// The scenario's words at this moment.
pub fn scenario(state: &State) -> Option<ScenarioText> {
    let scenario = state.scenario()?;
    let t = &state.texts;
    let passage = state.passage()?;
    let begins = passage.next.is_some() && passage.seen.is_none();
    let note = match passage.note() {
        Some(note) => own(t, note),
        None if begins && scenario.about.en.is_empty() => own(t, &scenario.title),
        None if begins => own(t, &scenario.about),
        None => String::new(),
    };
    let outcome = state.timeline().driver().outcome().filter(|_| !state.player().is_ending());
    let is_interrupted = state.is_interrupted();
    let is_met = matches!(outcome, Some(Outcome::Met { .. }));
    let failure = match outcome {
        Some(Outcome::Failed { why }) if !is_interrupted => Some(why.clone()),
        _ => None,
    };
    let question = current_question(state);
    let hint = match question {
        Some(_) => Some("lesson.hint.answer"),
        None if begins && state.pause_to_read().is_some() => Some("lesson.hint.soon"),
        None => begins.then_some("lesson.hint.next"),
    };
    let textbook = passage.seen.and_then(|(_, step)| step.textbook.as_ref());
    let share_left = (passage.count + 1 - passage.number.max(1)) as f64 / passage.count.max(1) as f64;
    let minutes_left = (seconds_of_lesson(scenario) * share_left / 60.0).round() as usize;

    Some(ScenarioText {
        title: own(t, &scenario.title),
        note,
        place: (passage.number, passage.count),
        more: outcome.is_none() || is_interrupted,
        next_lesson: state.onward().filter(|_| is_met),
        // A challenge only begins where its steps end.
        is_finished: is_met && !is_interrupted && scenario.challenge.is_none(),
        minutes_left: if outcome.is_some() || is_interrupted { 0 } else { minutes_left },
        has_steps: outcome.is_none(),
        failure,
        interruption: is_interrupted.then(|| situation(state)),
        question,
        answer: current_answer(state),
        hint: hint.map(|key| t.t(key)),
        begins,
        textbook: textbook.map(|b| (own(t, &b.says), own(t, &b.does))),
        prepares_puzzle: state.timeline().driver().referee().is_some() && !is_interrupted,
        challenge: current_challenge(state),
    })
}

/// The caption area. Its height is constant, so that the picture keeps its size.
#[component]
pub fn Caption(props: &Props) -> Html {
    let Props { words, scenario } = props;
    let t = &use_lab().texts;
    let is_long = words.text.len() > LONG || words.why.len() > 2 * LONG;
    let is_over = scenario.as_ref().is_some_and(|scenario| !scenario.more);
    let onfocusin = use_lesson_focus(scenario.as_ref().map(|scenario| Page {
        question: scenario.question.as_ref().map(Question::key),
        is_interrupted: scenario.interruption.is_some(),
        is_over,
    }));

    html! {
        <section class={classes!("caption", is_over.then_some("is-over"))} tabindex="-1" {onfocusin}>
            <div class="caption-words">
                // Between the passages of a lesson, its own words say enough.
                if scenario.as_ref().is_none_or(|scenario| scenario.note.is_empty()) {
                    <div class={classes!("happened", is_long.then_some("is-long"))}>
                        <p class="say" data-testid="caption"><TextWithTerms text={words.text.clone()}/></p>
                        <p class="why" data-testid="why"><TextWithTerms text={words.why.clone()}/></p>
                    </div>
                }
                if let Some(scenario) = scenario { { lesson_words(t, scenario) } }
            </div>
            if let Some(scenario) = scenario {
                if let Some(situation) = &scenario.interruption { { interruption_card(t, situation) } }
                if let Some(answer) = &scenario.answer { { answer_card(t, answer) } }
                if let Some(question) = &scenario.question { { question_card(t, question) } }
                if let Some(challenge) = &scenario.challenge { { challenge_card(t, challenge) } }
            }
        </section>
    }
}

fn lesson_words(t: &Texts, scenario: &ScenarioText) -> Html {
    html! {
        <>
            if scenario.begins { <p class="lesson-title">{ &scenario.title }</p> }
            if !scenario.note.is_empty() {
                <p class="say" data-testid="note"><TextWithTerms text={scenario.note.clone()}/></p>
            }
            <div class="lesson-remarks">
                if scenario.is_finished { <p class="outcome well">{ t.t("scenario.done") }</p> }
                if let Some(reason) = &scenario.failure { { failure_remark(t, reason) } }
                if let Some(hint) = &scenario.hint { <p class="lesson-hint" data-testid="hint">{ hint }</p> }
                if let Some((says, does)) = &scenario.textbook { { textbook_card(t, says, does) } }
            </div>
        </>
    }
}

/// Properties of [`Steps`].
#[derive(Properties, PartialEq)]
pub struct StepsProps {
    pub scenario: ScenarioText,
}

/// The way through a lesson. Next is last, so that it never moves.
#[component]
pub fn Steps(StepsProps { scenario }: &StepsProps) -> Html {
    let t = &use_lab().texts;
    html! {
        <div class="next-row">
            <span class="lesson-progress" data-testid="chapter">{ of(t, scenario) }</span>
            if let Some(onward) = scenario.next_lesson {
                { next_lesson(t, onward) }
            } else if scenario.prepares_puzzle {
                <Button class="to-the-end" label={t.t("puzzle.start")} action={Action::RunToEnd}/>
            } else {
                <Button class="ghost to-the-end" label={t.t("scenario.end")} action={Action::RunToEnd}
                    disabled={!scenario.has_steps}/>
            }
            <Button label={t.t("scenario.prev")} action={Action::PreviousScenarioStep} title={format!("{} (PgUp)", t.t("scenario.prev"))}/>
            <Button class="primary" label={t.t("scenario.next")} action={Action::NextScenarioStep} disabled={!scenario.more}
                title={format!("{} (PgDn)", t.t("scenario.next"))}/>
        </div>
    }
}

/// `4 / 9 · about 2 min left`.
fn of(t: &Texts, scenario: &ScenarioText) -> Html {
    let (n, all) = scenario.place;
    let place = t.fill("scenario.of", &[("n", &n), ("all", &all)]);
    let minutes = scenario.minutes_left;
    html! {
        <>{ place } if minutes > 0 { <span>{ " · " }{ t.fill("see.left", &[("n", &minutes)]) }</span> }</>
    }
}
