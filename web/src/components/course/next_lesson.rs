//! The button at the end of a lesson.

use crate::action::{Action, Dialog};
use crate::components::Button;
use crate::state::Onward;
use crate::texts::Texts;
use yew::prelude::*;

pub fn next_lesson(texts: &Texts, onward: Onward) -> Html {
    let (label, action) = match onward {
        Onward::Lesson(name) => ("scenario.after", Action::Scenario(name.into())),
        Onward::Course(page) => ("course.finish", Action::Open(Some(Dialog::Course(page)))),
    };
    html! { <Button class="next-lesson" label={texts.t(label)} {action}/> }
}
