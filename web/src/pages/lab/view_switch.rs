//! The choice of the picture.

use crate::widgets::Button;
use yew::prelude::*;
use zebu_lab_model::action::view_options::ViewAction;
use zebu_lab_model::action::{Action, View};
use zebu_lab_model::state::State;
use zebu_lab_model::texts::Key;

pub fn all_views(state: &State) -> Html {
    buttons(state, "view-list", offered(state))
}

/// What operators need stays one click away.
pub fn live_pages(state: &State) -> Html {
    let mut views = offered(state);
    views.retain(|view| !view.needs_stream());
    buttons(state, "view-buttons", views)
}

/// Without events, real servers have no views of the protocol.
fn offered(state: &State) -> Vec<View> {
    let shown = state.view_options.view;
    let usual: &[View] = if state.live().is_some() { &View::LIVE } else { &View::ALL };
    let seat = (state.mode.has_seat() || shown == View::Seat).then_some(View::Seat);

    let has_subject =
        |view: View| view.suits(state.spec().protocol) && (state.playback.has_events() || view.is_for_operators());
    seat.into_iter().chain(usual.iter().copied()).filter(|view| has_subject(*view) || *view == shown).collect()
}

fn buttons(state: &State, class: &'static str, views: Vec<View>) -> Html {
    let button = |view: View| {
        html! {
            <Button class={classes!(format!("shows-{}", view.name()))} label={view.title(&state.texts)}
                action={Action::View(ViewAction::Show(view))} pressed={view == state.view_options.view}/>
        }
    };
    html! { <div {class} role="group" aria-label={state.texts.t(Key::ViewSwitch)}>{ for views.into_iter().map(button) }</div> }
}
