//! How the servers are arranged.

use crate::widgets::Button;
use crate::widgets::context::{Lab, use_lab};
use web_sys::HtmlSelectElement;
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::action::view_options::{ViewAction, ViewOptions};
use zebu_lab_model::texts::Key;
use zebu_scenario_file::saved_run::Geometry;

#[derive(Properties, PartialEq)]
pub struct Props {
    pub options: ViewOptions,
}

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
            <label>{ t.t(Key::DisplayGeometry) }
                <select {onchange}>
                    { for Geometry::ALL.iter().map(|geometry| html! {
                        <option value={geometry.name()} selected={*geometry == options.geometry}>{ t.t(text_key(*geometry)) }</option>
                    }) }
                </select>
            </label>
            if !options.moved.is_empty() {
                <Button label={t.t(Key::DisplayTidy)} action={Action::View(ViewAction::Tidy)}/>
            }
        </div>
    }
}

fn text_key(geometry: Geometry) -> Key {
    match geometry {
        Geometry::Ring => Key::DisplayGeometryRing,
        Geometry::Row => Key::DisplayGeometryRow,
        Geometry::Centres => Key::DisplayGeometryCentres,
    }
}
