//! How the middle of the page is looked at: stage or space-time, how the servers stand, the legend.

use crate::components::{Button, Dispatch};
use crate::pictures::View;
use crate::scene::view_options::Geometry;
use crate::scene::view_options::{ViewAction, ViewOptions};
use crate::state::Action;
use crate::texts::Texts;
use web_sys::HtmlSelectElement;
use yew::prelude::*;

/// The switches.
pub fn view(t: &Texts, view_options: &ViewOptions, stage_mode: bool, searching: Option<u32>, send: &Dispatch) -> Html {
    let geometry = {
        let send = send.clone();
        Callback::from(move |e: Event| {
            let chosen = e.target_dyn_into::<HtmlSelectElement>().and_then(|s| Geometry::named(&s.value()));
            if let Some(geometry) = chosen {
                send.emit(Action::View(ViewAction::Geometry(geometry)));
            }
        })
    };
    let centre = |centre: View, name: String| {
        html! {
            <Button class="tiny" label={name} action={Action::View(ViewAction::Show(centre))} pressed={view_options.view == centre}/>
        }
    };
    html! {
        <div class="views" role="group" aria-label={t.t("see.views")}>
            { for View::ALL.map(|view| centre(view, view.title(t))) }
            if view_options.view == View::Servers {
                <select class="tiny" onchange={geometry} aria-label={t.t("see.geometry")}>
                    { for Geometry::ALL.iter().map(|g| html! {
                        <option value={g.name()} selected={*g == view_options.geometry}>{ t.t(geometry_key(*g)) }</option>
                    }) }
                </select>
            }
            if !view_options.moved.is_empty() {
                <Button class="tiny" label={t.t("see.tidy")} action={Action::View(ViewAction::Tidy)}/>
            }
            <Button class="tiny legend-button" label={t.t("see.legend")} action={Action::View(ViewAction::Legend)} pressed={view_options.legend}
                title={format!("{} (l)", t.t("see.legend"))}/>
            <Button class="tiny wide-only notes" label={t.t("see.notes")} action={Action::Notes}/>
            if stage_mode {
                <Button class="tiny exit" label={t.t("see.stage.leave")} action={Action::StageMode} title={format!("{} (s)", t.t("see.stage.leave"))}/>
            }
            if let Some(n) = searching { <p class="searching" role="status">{ t.fill("see.search.running", &[("n", &n)]) }</p> }
        </div>
    }
}

fn geometry_key(g: Geometry) -> &'static str {
    match g {
        Geometry::Ring => "see.geometry.ring",
        Geometry::Row => "see.geometry.row",
        Geometry::Centres => "see.geometry.centres",
    }
}
