//! The choice of the picture.

use crate::widgets::Button;
use crate::widgets::context::{Lab, use_lab};
use web_sys::HtmlSelectElement;
use yew::prelude::*;
use zebu_core::sim::spec::Protocol;
use zebu_lab_model::action::view_options::ViewAction;
use zebu_lab_model::action::{Action, View};
use zebu_lab_model::texts::Key;

/// The views that have a button in a simulation.
const FIRST: [View; 3] = [View::Stage, View::Tree, View::Logs];

#[derive(Properties, PartialEq)]
pub struct Props {
    pub shown: View,
    pub protocol: Protocol,
    /// The lesson uses [`View::Seat`].
    pub has_seat: bool,
    /// Without events, real servers have no views of the protocol.
    pub has_events: bool,
}

/// The first views as buttons, where the style sheet finds room for them, and all as a list.
#[component]
pub fn ViewSwitch(&Props { shown, protocol, has_seat, has_events }: &Props) -> Html {
    let Lab { texts, send } = use_lab();
    let usual: &[View] = if texts.is_real { &View::LIVE } else { &View::ALL };
    let offered = move || has_seat.then_some(View::Seat).into_iter().chain(usual.iter().copied());
    let has_subject = |view: &View| view.suits(protocol) && (has_events || view.is_for_operators());
    let views = || offered().filter(|view| has_subject(view) || *view == shown);
    let has_button = |view: &View| if texts.is_real { view.is_for_operators() } else { FIRST.contains(view) };
    let show = |view| Action::View(ViewAction::Show(view));

    // Once somebody has chosen from a list, browsers ignore the attribute `selected`.
    let list = use_node_ref();
    let node = list.clone();
    use_effect(move || {
        if let Some(list) = node.cast::<HtmlSelectElement>() {
            list.set_value(shown.name());
        }
    });
    let onchange = move |event: Event| {
        let name = event.target_dyn_into::<HtmlSelectElement>().map(|list| list.value());
        if let Some(view) = offered().find(|view| Some(view.name()) == name.as_deref()) {
            send.emit(show(view));
        }
    };

    html! {
        <>
            <div class="view-buttons" role="group" aria-label={texts.t(Key::ViewSwitch)}>
                { for views().filter(has_button).map(|view| html! { <Button label={view.title(&texts)} action={show(view)} pressed={view == shown}/> }) }
            </div>
            <label class={classes!("view-more", (!has_button(&shown)).then_some("is-chosen"), views().all(|view| has_button(&view)).then_some("is-spare"))}>
                <span aria-hidden="true">{ texts.t(Key::ViewMore) }</span>
                <select class="view-list" ref={list} aria-label={texts.t(Key::ViewSwitch)} {onchange}>
                    { for views().map(|view| html! { <option value={view.name()}>{ view.title(&texts) }</option> }) }
                </select>
            </label>
        </>
    }
}
