//! The controls of following, and the student's decisions in a server's place.

use crate::widgets::context::{Lab, use_lab};
use crate::widgets::forms::value_of;
use crate::widgets::{Button, options};
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_lab_model::action::Action;
use zebu_lab_model::action::view_options::ViewAction;
use zebu_lab_model::state::following::your_turn::{Turn, TurnState};
use zebu_lab_model::texts::{Key, Texts};

/// The question, with its choices or with the verdict.
pub fn turn_card(t: &Texts, Turn { question, state, .. }: &Turn) -> Html {
    let (verdict, words) = match state {
        TurnState::Open(choices) => {
            return html! {
                <section class="predict turn" data-testid="turn" aria-label={t.t(Key::TurnTitle)} tabindex="-1" aria-describedby="question">
                    <p class="question" id="question">{ question }</p>
                    <div class="choices">
                        { for choices.iter().map(|(choice, label)| html! { <Button class="choice" label={label.clone()} action={Action::Decide(*choice)}/> }) }
                    </div>
                </section>
            };
        }
        TurnState::Right(choice) => ("right", t.fill(Key::TurnRight, &[("choice", choice)])),
        TurnState::Revealed(choice) => ("open", t.fill(Key::TurnRevealed, &[("choice", choice)])),
        TurnState::Wrong(why_not) => ("wrong", format!("{} {why_not}", t.t(Key::LessonQuestionWrong))),
        TurnState::Harmful { why_not, is_over: true } => ("wrong", format!("{why_not} {}", t.t(Key::TurnAgain))),
        TurnState::Harmful { is_over: false, .. } => ("wrong", t.t(Key::TurnHarmful)),
    };
    html! {
        <section class="predict told turn" data-testid="turn" aria-label={t.t(Key::LessonAnswer)}>
            <p class="asked">{ question }</p>
            <p class="verdict" data-verdict={verdict} role="status">{ words }</p>
        </section>
    }
}

#[derive(Properties, PartialEq)]
pub struct PlaceListProps {
    pub servers: Vec<ServerId>,
    pub you: Option<ServerId>,
}

/// The choice of the server whose place the student takes.
#[component]
pub fn PlaceList(PlaceListProps { servers, you }: &PlaceListProps) -> Html {
    let Lab { texts, send } = use_lab();
    let list = use_node_ref();
    let chosen = list.clone();
    let onchange = move |_| {
        send.emit(Action::View(ViewAction::TakePlace(value_of(&chosen).parse().ok().map(ServerId))));
        send.emit(Action::View(ViewAction::Following(true)));
    };

    let places = servers.iter().map(|id| (id.to_string(), texts.fill(Key::TurnBe, &[("id", id)])));
    let entries = [(String::new(), texts.t(if you.is_some() { Key::TurnWatch } else { Key::TurnChoose }))]
        .into_iter()
        .chain(places);
    html! {
        <select class="place-list" ref={list} aria-label={texts.t(Key::TurnTitle)} {onchange}>
            { options(entries.collect(), &you.map_or_default(|id| id.to_string())) }
        </select>
    }
}

/// Empty before the first answer.
pub fn score(t: &Texts, (right, all): (usize, usize)) -> String {
    if all == 0 { String::new() } else { t.fill(Key::TurnScore, &[("right", &right), ("all", &all)]) }
}
