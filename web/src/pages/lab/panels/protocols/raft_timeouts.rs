//! Sliders for the election timeouts of Raft. Every change starts a new run, which has an address of its own.

use crate::browser;
use crate::widgets::Dispatch;
use crate::widgets::context::{Lab, use_lab};
use web_sys::HtmlInputElement;
use yew::prelude::*;
use zebu_core::sim::spec::{ElectionTimeout, Protocol};
use zebu_core::sim::view::RaftOptions;
use zebu_lab_model::action::Action;
use zebu_lab_model::forms::raft_timeouts::effect;
use zebu_lab_model::route::{RunAddress, Settings, Source, TIMEOUT};
use zebu_lab_model::texts::Key;

#[derive(Properties, PartialEq)]
pub struct RaftTimeoutsProps {
    /// The options of this run.
    pub options: RaftOptions,
    pub servers: usize,
}

/// Two sliders, and what to expect of their values.
#[component]
pub fn RaftTimeouts(RaftTimeoutsProps { options, servers }: &RaftTimeoutsProps) -> Html {
    let Lab { texts: t, send } = &use_lab();
    // While a slider moves, its run has not begun yet.
    let moving = use_state(|| None::<ElectionTimeout>);
    let shown = moving.unwrap_or(options.timeout_ms);
    let slider = |key: Key, value: u32, with: fn(ElectionTimeout, u32) -> ElectionTimeout| {
        let input = {
            let moving = moving.clone();
            Callback::from(move |e: InputEvent| moving.set(value_of(e.target_dyn_into()).map(|ms| with(shown, ms))))
        };
        let change = {
            let (moving, options, servers, send) = (moving.clone(), *options, *servers, send.clone());
            Callback::from(move |e: Event| {
                let Some(ms) = value_of(e.target_dyn_into()) else { return };
                moving.set(None);
                begin(RaftOptions { timeout_ms: with(shown, ms), ..options }, servers, &send);
            })
        };
        let text = t.fill(Key::RaftTimeoutsValue, &[("n", &value)]);
        html! {
            <label>
                <span>{ t.t(key) }</span>
                <input type="range" min={TIMEOUT.0.to_string()} max={TIMEOUT.1.to_string()} step="10" value={value.to_string()}
                    oninput={input} onchange={change} aria-valuetext={text.clone()}/>
                <output class="mono">{ text }</output>
            </label>
        }
    };
    html! {
        <fieldset class="raft-timeouts" data-testid="raft-timeouts">
            <legend title={t.t(Key::RaftTimeoutsHint)}>{ t.t(Key::RaftTimeouts) }</legend>
            { slider(Key::RaftTimeoutsShortest, shown.min, |now, min| ElectionTimeout { min, max: now.max.max(min) }) }
            { slider(Key::RaftTimeoutsLongest, shown.max, |now, max| ElectionTimeout { min: now.min.min(max), max }) }
            <p class="quiet small">{ t.t(effect(shown)) }</p>
        </fieldset>
    }
}

fn value_of(slider: Option<HtmlInputElement>) -> Option<u32> {
    slider?.value().parse().ok()
}

fn begin(RaftOptions { seed, timeout_ms }: RaftOptions, servers: usize, send: &Dispatch) {
    let (servers, protocol) = (u32::try_from(servers).ok(), Protocol::Raft { timeout_ms, broken: None });
    let route = RunAddress::new(Source::Free(Settings { servers, protocol, seed: Some(seed), ..Settings::default() }));

    // The page notices only an address that changes. This one can be there already, from before the last run.
    if browser::hash() == route.to_string() {
        send.emit(Action::Route(route.to_string()));
    } else {
        browser::go(&route.into());
    }
}
