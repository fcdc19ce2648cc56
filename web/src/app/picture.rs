//! The picture in the middle of the page, and what opens on top of it.

use super::App;
use crate::browser;
use crate::pages::lab::faults::timed;
use crate::pages::lab::stage::Stage;
use crate::pages::lab::stage::lasso::Lasso;
use crate::pages::lab::stage::menu::Menu;
use crate::pages::lab::stage::spacetime::SpaceTime;
use crate::pages::lab::{puzzle, tree};
use crate::pages::live;
use crate::widgets::picture::{Picture, with_messages};
use std::rc::Rc;
use web_sys::Element;
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::view::Place;
use zebu_lab_model::action::{Action, Target, View};
use zebu_lab_model::drawing::{Drawing, point};
use zebu_lab_model::follow::Thread;
use zebu_lab_model::forms::request::is_running;
use zebu_lab_model::geometry::Point;
use zebu_lab_model::live::knowledge;
use zebu_lab_model::pictures::legend::Legend as LegendModel;
use zebu_lab_model::pictures::spacetime::{Diagram, TEXT};
use zebu_lab_model::pictures::stage::placement::LayoutCache;
use zebu_lab_model::pictures::stage::traffic::DrawnMoment;
use zebu_lab_model::pictures::stage::{Marks, Stage as StageModel, home, seat, subject};
use zebu_lab_model::state::State;
use zebu_lab_model::state::live::Live;

/// From this speed on, as a power of two, nothing has time to glide.
const TOO_FAST: i8 = 3;

/// The still part of the stage, as the viewer wants it to stand.
pub(super) fn stage(state: &State, layout_cache: &mut LayoutCache) -> StageModel {
    if state.view_options.view == View::Seat {
        return seat::stage(&state.scene());
    }

    let mut marks = Marks {
        has_controls: state.live().is_none_or(Live::has_controls),
        can_follow: state.playback.has_events(),
        is_real_time: state.live().is_some_and(Live::is_now),
        is_scripted: state.scenario().is_some() && state.timeline().driver().outcome().is_none()
            || state.playback.referee().is_some_and(|referee| referee.puzzle.is_some()),
        spoken: state.narrator().subject(),
        names_zxid: state.names_zxid(),
        ..Marks::default()
    };
    if let Some(pick) = state.view_options.pick {
        let flow = state.timeline().history().flow();
        let (light, messages) = (flow.light(pick.place, pick.moment), flow.upto(state.timeline().moment()));
        marks.lit_places = light.places().collect();
        marks.lit_messages =
            messages.iter().filter_map(|message| Some((message.id, light.message(message)?))).collect();
    }
    StageModel::new(&state.scene(), marks, layout_cache)
}

impl App {
    pub(super) fn shown_picture(&self) -> Html {
        let s = &self.state;
        let glides = !s.playback.jumped && !self.is_too_fast() && !self.reduced.holds();
        match s.view_options.view {
            View::Stage => html! {
                <Stage stage={self.stage.clone()} clients={s.movable_clients()} {glides} playhead={self.playhead.clone()}
                    is_above_article={s.has_article()}/>
            },
            View::Seat => with_messages(&self.stage, glides, self.playhead.clone()),
            View::Tree => {
                let read = s.znode_details().map(|answer| live::znode::view(&s.texts, &answer));
                tree::view(s, glides, read, live::znode::problem(s))
            }
            View::Health => live::health::view(s, &self.send),
            View::Applications => live::applications::view(s, &self.send),
            View::Incidents => live::incidents::view(s),
            View::SpaceTime
                if s.view().servers.iter().any(|server| knowledge::has_details(s.playback.mirror(), server.id)) =>
            {
                self.spacetime()
            }
            view => html! { <Picture drawing={s.scene().draw(view)} {glides}/> },
        }
    }

    fn is_too_fast(&self) -> bool {
        self.state.player().is_playing() && self.state.player().speed() >= TOO_FAST
    }

    /// Moves the messages of the moment that is drawn.
    pub(super) fn move_playhead(&self) {
        self.playhead
            .set(DrawnMoment { now: self.state.player().playhead().micros(), is_reduced: self.reduced.holds() });
    }

    /// The popover of a znode of the stage. The enlarged tree brings its own.
    pub(super) fn znode_popover(&self) -> Html {
        let s = &self.state;
        if s.view_options.view == View::Tree {
            return Html::default();
        }

        let read = s.znode_details().map(|answer| live::znode::view(&s.texts, &answer));
        tree::popover(s, &self.stage.drawing, read).unwrap_or_default()
    }

    pub(super) fn menu(&self) -> Html {
        let s = &self.state;
        let Some(target) = s.menu.filter(|target| self.stage.has_controls || !matches!(target, Target::Client(_)))
        else {
            return html! {};
        };
        let (scene, client) = (s.scene(), s.view().clients.iter().find(|client| Target::Client(client.id) == target));
        let at = self.place_of(target).unwrap_or(point(s.size.0 / 2.0, s.size.1 / 2.0));
        let home = client.map_or_else(|| self.running_server_on_island_at(at), |client| home(&scene, client));
        html! {
            <Menu {target} {at} size={s.size} view={s.view().clone()} active_faults={s.time.active_faults.clone()}
                subject={subject(&scene)} {home} free_client={s.playback.free_client()}
                site={timed::site(s, target)} timed_faults={timed::menu(s, target)}
                movable_clients={s.movable_clients()} messages={self.messages()} puzzle_moves={puzzle::controls::menu(s, target)}/>
        }
    }

    /// A new client connects on the side where it was offered.
    fn running_server_on_island_at(&self, at: Point) -> Option<ServerId> {
        let island = self.stage.layout.islands.iter().find(|island| island.area.holds(at))?;
        island.members.iter().copied().find(|server| is_running(self.state.view(), *server))
    }

    fn place_of(&self, target: Target) -> Option<Point> {
        let middle = |from, to| self.stage.layout.ends(from, to).map(|(from, to)| from.towards(to, 0.5));
        match target {
            Target::Server(id) if self.state.view_options.view == View::SpaceTime => self.diagram().name_of(id),
            Target::Server(id) if self.state.view_options.view == View::Health => {
                browser::middle_in(&format!(".health-cards [data-key='{id}']"), ".stage-box").map(|(x, y)| point(x, y))
            }
            Target::Server(_) | Target::Client(_) | Target::Site(_) => {
                self.shown_drawing().place_of(&Action::Menu(Some(target)))
            }
            Target::Link(a, b) => middle(Place::Server(a), Place::Server(b)),
            Target::Message(id) => self
                .state
                .view()
                .flights
                .iter()
                .find(|flight| flight.id == id)
                .and_then(|flight| middle(flight.from, flight.to)),
        }
    }

    fn shown_drawing(&self) -> Drawing {
        match self.state.view_options.view {
            View::Stage => self.stage.drawing.clone(),
            view => self.state.scene().draw(view),
        }
    }

    /// A click on a message follows it. Another click, or the right button, opens its menu. A click on nothing closes it.
    pub(super) fn on_message(&self, is_right_click: bool) -> Callback<MouseEvent> {
        let s = &self.state;
        let send = self.send.clone();
        let is_simulated = s.live().is_none();
        let is_open = s.menu.is_some() || s.view_options.tree.opened.is_some();
        let followed = s.scene().focus.shown.and_then(|(followed, _)| Some(followed.reaction.message()?.id));

        Callback::from(move |event: MouseEvent| {
            let around = |selector| event.target_dyn_into::<Element>()?.closest(selector).ok()?;
            let message = around(".packet").and_then(|message| message.get_attribute("data-key")?.parse().ok());
            let is_on_nothing =
                || around(".drawing, .stage-surface, .health").is_some() && around(".health .server").is_none();

            match message {
                Some(id) if !is_right_click && followed != message => send.emit(Action::Follow(Thread::Message(id))),
                Some(id) if is_simulated => {
                    event.prevent_default();
                    send.emit(Action::Pause);
                    send.emit(Action::Menu(Some(Target::Message(id))));
                }
                None if is_open && !is_right_click && is_on_nothing() => send.emit(Action::Menu(None)),
                Some(_) | None => {}
            }
        })
    }

    pub(super) fn lasso(&self) -> Html {
        let servers = self.stage.layout.servers.iter().map(|(id, card)| (*id, card.middle())).collect::<Vec<_>>();
        html! { <Lasso {servers} size={self.state.size}/> }
    }

    pub(super) fn legend(&self) -> LegendModel {
        let has_messages = self.state.view_options.view == View::Stage;
        LegendModel::new(&self.shown_drawing(), if has_messages { &self.state.view().flights } else { &[] })
    }

    fn diagram(&self) -> Diagram {
        let s = &self.state;
        let (history, now) = (s.timeline().history(), s.timeline().moment());
        let light = s.view_options.pick.map(|p| history.flow().light(p.place, p.moment));
        let text = match s.size.0 {
            _ if s.layout.is_classroom => 24.0,
            width if width > 1000.0 => TEXT * 1.25,
            _ => TEXT,
        };
        let window = (s.size.1, text);
        Diagram::new(
            &self.state.texts,
            &knowledge::detailed(s.playback.mirror(), s.view()),
            history.flow(),
            history.entries(),
            now,
            window,
            light.as_ref(),
        )
    }

    fn spacetime(&self) -> Html {
        let (s, diagram) = (&self.state, self.diagram());
        html! {
            <SpaceTime diagram={Rc::new(diagram)} width={s.size.0} pick={s.view_options.pick} need={self.need()}/>
        }
    }
}
