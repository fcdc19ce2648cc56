//! What a lesson says between its passages, and the caption of what happens while one is played.

use super::your_turn::{score, turn_card};
use crate::pages::lab::interruption::{failure_remark, interruption_card};
use crate::pages::lab::lesson_focus::{LessonButtons, use_lesson_focus};
use crate::pages::lab::next_lesson::way_on;
use crate::pages::lab::question::{answer_card, challenge_card, question_card, textbook_card};
use crate::widgets::Button;
use crate::widgets::context::use_lab;
use crate::widgets::term::TextWithTerms;
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::history::playback::countdown::Countdown;
use zebu_lab_model::state::following::your_turn::{Turn, TurnState};
use zebu_lab_model::state::lesson_text::ScenarioText;
use zebu_lab_model::state::question::Question;
use zebu_lab_model::texts::{Caption as Words, Key, Texts};

/// A caption of more bytes gets smaller type, to fit its band.
const LONG: usize = 80;

#[derive(Properties, PartialEq)]
pub struct CaptionProps {
    /// What happened and why.
    pub words: Words,
    pub countdown: Option<Countdown>,
    /// The scenario's part.
    pub scenario: Option<ScenarioText>,
    /// The student's decision in a server's place.
    pub turn: Option<Turn>,
}

/// The caption area. Its height is constant, so that the picture keeps its size.
#[component]
pub fn Caption(CaptionProps { words, countdown, scenario, turn }: &CaptionProps) -> Html {
    let t = &use_lab().texts;
    let is_long = words.text.len() > LONG || words.why.len() > 2 * LONG;
    let is_over = scenario.as_ref().is_some_and(|scenario| !scenario.more);
    let decision = turn.as_ref().filter(|turn| matches!(turn.state, TurnState::Open(_)));
    let onfocusin = use_lesson_focus((scenario.is_some() || turn.is_some()).then(|| LessonButtons {
        question: scenario.as_ref().and_then(|scenario| scenario.question.as_ref().map(Question::key)),
        decision: decision.map(|turn| turn.moment),
        is_interrupted: scenario.as_ref().is_some_and(|scenario| scenario.interruption.is_some()),
        is_over,
    }));

    // Between the passages of a lesson, its own words say enough.
    let is_silent = scenario.as_ref().is_none_or(|scenario| scenario.note.is_empty());
    html! {
        <section class={classes!("caption", is_over.then_some("is-over"))} tabindex="-1" {onfocusin}>
            <div class="caption-words">
                if is_silent {
                    <div class={classes!("happened", is_long.then_some("is-long"))}>
                        <p class="say" data-testid="caption"><TextWithTerms text={words.text.clone()}/></p>
                        <div class="second-line">
                            if let Some(countdown) = countdown { { countdown_line(countdown) } }
                            <p class="why" data-testid="why"><TextWithTerms text={words.why.clone()}/></p>
                        </div>
                    </div>
                }
                if let Some(scenario) = scenario { { lesson_words(t, scenario) } }
            </div>
            if let Some(turn) = turn.as_ref().filter(|_| is_silent) {
                { turn_card(t, turn) }
            } else if let Some(scenario) = scenario {
                if let Some(situation) = &scenario.interruption { { interruption_card(t, situation) } }
                if let Some(answer) = &scenario.answer { { answer_card(t, answer) } }
                if let Some(question) = &scenario.question { { question_card(t, question) } }
                if let Some(exercise) = scenario.another_exercise {
                    <Button class="another-exercise" label={t.t(Key::TurnAnother)} action={Action::Exercise(exercise)}/>
                }
                if let Some(challenge) = &scenario.challenge { { challenge_card(t, challenge) } }
            }
        </section>
    }
}

/// A ring that runs out, and what happens then.
pub fn countdown_line(countdown: &Countdown) -> Html {
    html! {
        <p class="countdown" role="timer" data-testid="countdown" style={format!("--left:{:.3}", countdown.share)}>
            { &countdown.words }
        </p>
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
                if scenario.is_finished { <p class={classes!("outcome", "is-ok", (scenario.score.1 > 0).then_some("is-score"))}>{ ending(t, scenario) }</p> }
                if let Some(reason) = &scenario.failure { { failure_remark(t, reason) } }
                if let Some(hint) = &scenario.hint { <p class="lesson-hint" data-testid="hint">{ hint }</p> }
                if let Some((says, does)) = &scenario.textbook { { textbook_card(t, says, does) } }
            </div>
        </>
    }
}

fn ending(t: &Texts, scenario: &ScenarioText) -> String {
    if scenario.score.1 > 0 { score(t, scenario.score) } else { t.t(Key::ScenarioDone) }
}

/// The way through a lesson. Next is last, so that it never moves, and at the end it leads to the next lesson.
pub fn steps(t: &Texts, scenario: &ScenarioText) -> Html {
    let (class, (label, action)) = match scenario.next_lesson.filter(|_| !scenario.more) {
        Some(onward) => (classes!("primary", "next-lesson"), way_on(t, onward)),
        None => (classes!("primary"), (t.t(Key::ScenarioNext), Action::NextScenarioStep)),
    };
    let title = format!("{label} (PgDn)");

    html! {
        <>
            if scenario.prepares_puzzle {
                <Button class="to-the-end" label={t.t(Key::PuzzleStart)} action={Action::RunToEnd}/>
            }
            <Button label={t.t(Key::ScenarioPrev)} action={Action::PreviousScenarioStep} title={format!("{} (PgUp)", t.t(Key::ScenarioPrev))}/>
            <Button {class} {label} {action} {title} disabled={!scenario.more && scenario.next_lesson.is_none()}/>
        </>
    }
}

/// `4 / 9 · about 2 min left`.
pub fn progress(t: &Texts, scenario: &ScenarioText) -> Html {
    let (n, all) = scenario.place;
    let place = t.fill(Key::ScenarioOf, &[("n", &n), ("all", &all)]);
    let minutes = scenario.minutes_left;
    html! {
        <span class="lesson-progress" data-testid="chapter" style={format!("--done:{n};--all:{all}")}>
            { place } if minutes > 0 { <span>{ " · " }{ t.fill(Key::LessonMinutesLeft, &[("n", &minutes)]) }</span> }
        </span>
    }
}
