//! The picture in the middle of the page, and what opens on top of it.

use super::App;
use crate::components::picture::Picture;
use crate::components::stage::Stage;
use crate::components::stage::lasso::Lasso;
use crate::components::stage::menu::Menu;
use crate::components::stage::spacetime::SpaceTime;
use crate::pictures::View;
use crate::scene::layout::LayoutCache;
use crate::scene::legend::Legend as LegendModel;
use crate::scene::spacetime::{Diagram, TEXT};
use crate::scene::stage::Stage as StageModel;
use crate::state::{Action, State, Target};
use crate::texts::captions;
use std::rc::Rc;
use web_sys::Element;
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::view::DisplayState;

/// From this speed on, as a power of two, the text on messages can't be read.
const TOO_FAST: i8 = 3;

/// The still part of the stage, as the viewer wants it to stand.
pub(super) fn stage(state: &State, layout_cache: &mut LayoutCache) -> StageModel {
    let view = &state.view;
    let ids: Vec<ServerId> = view.servers.iter().map(|s| s.id).collect();
    let leader = view.servers.iter().filter(|s| s.state == DisplayState::Leading).max_by_key(|s| s.epoch).map(|s| s.id);
    // Of a lesson, too, the picture is most of the page, and the table of logs may be hidden.
    let lesson = state.scenario().is_some() && !state.tools && state.size.0 >= 680.0 && state.size.1 >= 400.0;
    let layout = layout_cache.placed(
        &ids,
        state.size,
        state.stage_mode || lesson,
        state.view_options.geometry,
        leader,
        &state.view_options.moved,
    );
    let said = state.caption_entry().and_then(|e| captions::subject(&e.what));
    let stage = StageModel::with_unsteady_links(view, layout, &state.time.active_faults.links);
    // The selected server is only marked where the tools that show it are.
    let selected = (!state.stage_mode && !lesson).then_some(state.selected);
    let stage = stage.spoken(said).with_halos(said.into_iter().chain(selected));
    let stage = match state.mirror() {
        Some(mirror) => stage.with_traffic(mirror),
        None => stage,
    };
    match state.view_options.pick {
        Some(pick) => {
            let flow = state.timeline().history().flow();
            stage.lit(&flow.light(pick.place, pick.moment), flow.upto(state.timeline().moment()))
        }
        None => stage,
    }
}

impl App {
    pub(super) fn shown_picture(&self) -> Html {
        let s = &self.state;
        let glides = !s.jumped && !self.reduced.holds();
        match s.view_options.view {
            View::Servers => html! {
                <Stage texts={s.texts.clone()} stage={self.stage.clone()} selected={s.selected} send={self.send.clone()} packets={self.painter.root()}/>
            },
            View::SpaceTime => self.spacetime(),
            view => html! { <Picture drawing={s.scene().draw(view)} {glides}/> },
        }
    }

    /// Tells the painter what is under way.
    pub(super) fn update_messages(&mut self, jumped: bool) {
        let player = self.state.player();
        self.painter.set_too_fast(player.is_playing() && player.speed() >= TOO_FAST);
        let now = self.state.timeline().world().now();
        self.painter.update(self.state.in_flight(), now, &self.stage, jumped);
    }

    pub(super) fn menu(&self) -> Html {
        let Some(target) = self.state.menu else { return html! {} };
        let layout = &self.stage.layout;
        let at = match target {
            Target::Server(id) => layout.server(id),
            Target::Link(a, b) => layout.server(a).zip(layout.server(b)).map(|(a, b)| a.towards(b, 0.5)),
            Target::Client(id) => self.stage.client(id),
            Target::Message(id) => {
                let flight = self.state.view.flights.iter().find(|f| f.id == id);
                flight.and_then(|f| self.stage.ends(f)).map(|(a, b)| a.towards(b, 0.5))
            }
        };
        let Some(at) = at else { return html! {} };
        html! {
            <Menu texts={self.state.texts.clone()} {target} {at} size={self.state.size} view={self.state.view.clone()}
                active_faults={self.state.time.active_faults.clone()} send={self.send.clone()}/>
        }
    }

    /// Where a click on a message leads: right clicks always to its menu, plain ones too.
    pub(super) fn on_message(&self, menu: bool) -> Callback<MouseEvent> {
        if self.state.live.is_some() {
            return Callback::noop();
        }
        let send = self.send.clone();
        Callback::from(move |e: MouseEvent| {
            let id = e
                .target_dyn_into::<Element>()
                .and_then(|el| el.closest("[data-message]").ok().flatten())
                .and_then(|el| el.get_attribute("data-message")?.parse().ok());
            if let Some(id) = id {
                e.stop_propagation();
                if menu {
                    e.prevent_default();
                }
                send.emit(Action::Pause);
                send.emit(Action::Menu(Some(Target::Message(id))));
            }
        })
    }

    pub(super) fn lasso(&self) -> Html {
        let servers = self.stage.servers.iter().map(|server| (server.id, server.at)).collect::<Vec<_>>();
        html! { <Lasso texts={self.state.texts.clone()} {servers} size={self.state.size} send={self.send.clone()}/> }
    }

    pub(super) fn legend(&self) -> LegendModel {
        let view = &self.state.view;
        LegendModel::new(&self.stage, &view.flights, &self.ledger(), self.tree_model().as_deref())
    }

    pub(super) fn spacetime(&self) -> Html {
        let s = &self.state;
        let (history, now) = (s.timeline().history(), s.timeline().moment());
        let light = s.view_options.pick.map(|p| history.flow().light(p.place, p.moment));
        let text = match s.size.0 {
            _ if s.stage_mode => 24.0,
            width if width > 1000.0 => TEXT * 1.25,
            _ => TEXT,
        };
        let window = (s.size.1 - 92.0, text);
        let diagram = Diagram::new(&s.view, history.flow(), history.entries(), now, window, light.as_ref());
        html! {
            <SpaceTime texts={s.texts.clone()} diagram={Rc::new(diagram)} pick={s.view_options.pick} need={self.need()} send={self.send.clone()}/>
        }
    }
}
