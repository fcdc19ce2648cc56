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
use zebu_core::sim::command::ClientId;
use zebu_lab_model::action::{TreeAction, View};
use zebu_lab_model::drawing::point;
use zebu_lab_model::pictures::tree::Details;
use zebu_lab_model::state::State;

/// The whole view. `read` and `problem` are what real servers say about the open znode and about the tree.
pub fn view(state: &State, glides: bool, read: Option<Html>, problem: Option<Html>) -> Html {
    let (scene, options) = (state.scene(), &state.view_options.tree);
    let drawing = scene.draw(View::Tree);
    let popover = Details::opened(&scene).map(|details| {
        let at = drawing.place_of(&TreeAction::Open(options.opened.clone()).into());
        let at = at.map_or(point(0.5, 0.5), |at| point(at.x / drawing.size.0, at.y / drawing.size.1));
        let (key, is_real) = (details.path.clone(), state.live().is_some());
        html! { <Popover {key} {details} {at} clients={senders(state)} free={state.playback.free_client()} {is_real} {read}/> }
    });

    html! {
        <div class="tree-view">
            <Gestures is_zoomed={options.zoom > 1.0}>
                <Picture {drawing} {glides}/>
            </Gestures>
            <Toolbar search={options.search.clone()} zoom={options.zoom}/>
            { problem }
            if let Some(popover) = popover { { popover } }
        </div>
    }
}

/// The clients that can send a request, the best choice first. There are none if real servers take no commands.
fn senders(state: &State) -> Vec<ClientId> {
    if state.live().is_some_and(|live| !live.has_controls()) {
        return Vec::new();
    }
    let awake = |is_busy: bool| {
        let clients = state.view().clients.iter().filter(|client| !client.ended && !client.paused);
        clients.filter(move |client| (client.recipe.is_some() || client.cut) == is_busy).map(|client| client.id)
    };
    awake(false).chain([state.playback.free_client()]).chain(awake(true)).collect()
}
