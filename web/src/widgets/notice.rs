//! A message to the viewer, on the picture or in the open dialog.

use crate::widgets::{Button, icons};
use yew::prelude::*;
use zebu_lab_model::action::{Action, Dialog};
use zebu_lab_model::course::page::Page;
use zebu_lab_model::state::Notice;
use zebu_lab_model::texts::{Key, Texts};

pub fn notice(texts: &Texts, notice: &Notice) -> Html {
    html! {
        <div class="notice" role="alert" data-testid="notice">
            <p>{ notice.text(texts) }</p>
            if notice.offers_lessons() {
                <Button class="small" label={texts.t(Key::CourseTitle)}
                    action={Action::Open(Some(Dialog::Course(Page::Overview)))}/>
            }
            <Button class="icon-only" label={texts.t(Key::CommandClose)} action={Action::Dismiss}>{ icons::close() }</Button>
        </div>
    }
}
