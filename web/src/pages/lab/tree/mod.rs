//! The picture of the znodes, with its toolbar, its gestures and the popover of a znode.

mod focus;
mod gestures;
mod popover;
mod toolbar;

use crate::widgets::picture::Picture;
use gestures::Gestures;
use popover::Popover;
use toolbar::Toolbar;
use yew::prelude::*;
use zebu_lab_model::action::{TreeAction, View};
use zebu_lab_model::drawing::{Drawing, point};
use zebu_lab_model::forms::znode::senders;
use zebu_lab_model::pictures::tree::Details;
use zebu_lab_model::state::State;

/// The whole view. `read` and `problem` are what real servers say about the open znode and about the tree.
pub fn view(state: &State, glides: bool, read: Option<Html>, problem: Option<Html>) -> Html {
    let (scene, options) = (state.scene(), &state.view_options.tree);
    let drawing = scene.draw(View::Tree);
    let popover = popover(state, &drawing, read).unwrap_or_default();

    html! {
        <div class="tree-view">
            <Gestures is_zoomed={options.zoom > 1.0}>
                <Picture {drawing} {glides}/>
            </Gestures>
            <Toolbar search={options.search.clone()} zoom={options.zoom}/>
            { problem }
            { popover }
        </div>
    }
}

/// The popover of the open znode, beside its place in `drawing`.
pub fn popover(state: &State, drawing: &Drawing, read: Option<Html>) -> Option<Html> {
    let (server, key) = state.view_options.tree.opened.clone()?;
    let details = Details::opened(&state.scene())?;

    let at = drawing.place_of(&TreeAction::Open(Some((server, key.clone()))).into());
    let at = at.map_or(point(0.5, 0.5), |at| point(at.x / drawing.size.0, at.y / drawing.size.1));

    let free = state.playback.free_client();
    let takes_requests = state.live().is_none_or(|live| live.has_controls());
    let clients = if takes_requests { senders(state.view(), server, free) } else { Vec::new() };

    let is_real = state.live().is_some();
    let can_fold = state.view_options.view == View::Tree;
    Some(html! { <Popover {key} {details} {server} {at} {clients} {free} {is_real} {can_fold} {read}/> })
}
