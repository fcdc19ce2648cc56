//! A message to the viewer, on the picture or in the open dialog.

use crate::action::{Action, Dialog};
use crate::components::{Button, icons};
use crate::course::page::Page;
use crate::state::Notice;
use crate::texts::Texts;
use yew::prelude::*;

pub fn notice(texts: &Texts, notice: &Notice) -> Html {
    html! {
        <div class="notice" role="alert" data-testid="notice">
            <p>{ notice.text(texts) }</p>
            if notice.offers_lessons() {
                <Button class="small" label={texts.t("course.title")}
                    action={Action::Open(Some(Dialog::Course(Page::Overview)))}/>
            }
            <Button class="icon-only" label={texts.t("do.close")} action={Action::Dismiss}>{ icons::close() }</Button>
        </div>
    }
}
