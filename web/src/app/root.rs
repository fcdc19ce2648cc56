//! Chooses the page for the address: the lab, Explore, the comparison of six protocols, or a lesson's handout.

use crate::app::App;
use crate::browser;
use crate::pages::compare::ComparePage;
use crate::pages::explore::ExplorePage;
use crate::pages::handout::Handout;
use gloo_events::EventListener;
use yew::prelude::*;
use zebu_lab_model::editor;
use zebu_lab_model::lessons::scenarios;
use zebu_lab_model::route::{deployments, handout, is_comparison, needs_scenarios};

/// Starts the lab in the page that loaded it.
pub fn start() {
    if let Err(why) = browser::digest_check::offer() {
        browser::log_error(&why);
    }
    yew::Renderer::<Root>::new().render();
}

/// The page.
#[component]
pub fn Root() -> Html {
    let hash = use_state(browser::hash);
    let is_complete = use_state(scenarios::are_complete);
    {
        let (hash, is_complete) = (hash.clone(), is_complete.clone());
        use_effect_with((), move |()| {
            let listeners: [Option<EventListener>; 2] = [
                browser::on_hash(Callback::from(move |changed: String| hash.set(changed))),
                browser::on_scenarios(Callback::from(move |lines: String| {
                    scenarios::add(&lines);
                    is_complete.set(true);
                })),
            ];
            move || drop(listeners)
        });
    }
    if deployments::is_asked(&hash) {
        html! { <ExplorePage hash={(*hash).clone()}/> }
    } else if !*is_complete && needs_scenarios(&hash, &browser::search()) {
        html! {}
    } else if is_comparison(&hash) {
        html! { <ComparePage/> }
    } else if let Some(name) = handout::asked(&hash) {
        html! { <Handout key={name} name={name.to_string()}/> }
    } else {
        // The editor and the lab share no run.
        html! { <App key={if editor::is_asked(&hash) { "editor" } else { "lab" }}/> }
    }
}
