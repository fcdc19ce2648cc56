//! Chooses the page for the address: the lab, Explore, the comparison of six protocols, or a lesson's handout.

use crate::app::App;
use crate::browser;
use crate::editor;
use crate::explore::designer::ExplorePage;
use crate::handout::page::Handout;
use crate::protocol_comparison::page::ComparePage;
use crate::scenarios;
use crate::sharing::{deployments, handout};
use gloo_events::EventListener;
use yew::prelude::*;

/// The address of the comparison.
pub const COMPARE: &str = "/compare";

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

fn is_comparison(hash: &str) -> bool {
    let path = hash.strip_prefix('#').unwrap_or(hash);
    path.split('?').next().is_some_and(|path| path.trim_end_matches('/') == COMPARE)
}

/// Whether the page can't be shown before all scenarios are loaded. The first visit and free mode can.
fn needs_scenarios(hash: &str, query: &str) -> bool {
    let path = hash.trim_start_matches('#').trim_start_matches('/');
    !(path.is_empty() || path.starts_with('?') || hash == crate::live::ADDRESS) || !query.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_first_visit_and_free_mode_need_no_other_scenarios() {
        for hash in ["", "#", "#/", "#/?", "#/?servers=3"] {
            assert!(!needs_scenarios(hash, ""), "{hash}");
        }
        assert!(needs_scenarios("#/s/leader-crash", "") && needs_scenarios("#/compare", ""));
        assert!(needs_scenarios("", "?embed=1&scenario=leader-crash"));
    }

    #[test]
    fn the_comparison_has_an_address_of_its_own() {
        for hash in ["#/compare", "#/compare/", "/compare?x=1"] {
            assert!(is_comparison(hash), "{hash}");
        }
        for hash in ["", "#/", "#/s/compare", "#/compared", "#/?compare"] {
            assert!(!is_comparison(hash), "{hash}");
        }
    }
}
