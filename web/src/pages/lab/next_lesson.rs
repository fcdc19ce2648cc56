//! The button at the end of a lesson.

use crate::widgets::Button;
use yew::prelude::*;
use zebu_lab_model::action::{Action, Dialog};
use zebu_lab_model::state::Onward;
use zebu_lab_model::texts::{Key, Texts};

pub fn next_lesson(texts: &Texts, onward: Onward) -> Html {
    let (label, action) = match onward {
        Onward::Lesson(name) => (Key::ScenarioAfter, Action::Scenario(name.into())),
        Onward::Course(page) => (Key::CourseFinish, Action::Open(Some(Dialog::Course(page)))),
    };
    html! { <Button class="next-lesson" label={texts.t(label)} {action}/> }
}
