//! The options of the picture, and the presenter's notes.

use crate::widgets::Button;
use crate::widgets::context::{Lab, use_lab};
use web_sys::HtmlSelectElement;
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::action::view_options::{Geometry, ViewAction, ViewOptions};

/// Properties of [`Display`].
#[derive(Properties, PartialEq)]
pub struct Props {
    pub options: ViewOptions,
}

/// The options.
#[component]
pub fn Display(Props { options }: &Props) -> Html {
    let Lab { texts: t, send } = use_lab();
    let onchange = move |event: Event| {
        let chosen = event.target_dyn_into::<HtmlSelectElement>().and_then(|list| Geometry::named(&list.value()));
        if let Some(geometry) = chosen {
            send.emit(Action::View(ViewAction::Geometry(geometry)));
        }
    };

    html! {
        <div class="panel-form">
            <label>{ t.t("see.geometry") }
                <select {onchange}>
                    { for Geometry::ALL.iter().map(|geometry| html! {
                        <option value={geometry.name()} selected={*geometry == options.geometry}>{ t.t(text_key(*geometry)) }</option>
                    }) }
                </select>
            </label>
            if !options.moved.is_empty() {
                <Button label={t.t("see.tidy")} action={Action::View(ViewAction::Tidy)}/>
            }
            <Button label={t.t("server.details")} action={Action::View(ViewAction::Details)} pressed={options.details}/>
            <Button label={t.t("see.notes")} action={Action::Notes}/>
        </div>
    }
}

fn text_key(geometry: Geometry) -> &'static str {
    match geometry {
        Geometry::Ring => "see.geometry.ring",
        Geometry::Row => "see.geometry.row",
        Geometry::Centres => "see.geometry.centres",
    }
}
