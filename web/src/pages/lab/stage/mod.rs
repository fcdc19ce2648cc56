//! The stage and its gestures.

mod client_actions;
pub mod lasso;
pub mod legend;
pub mod menu;
pub mod spacetime;
mod write_form;

use crate::widgets::context::{Lab, use_lab};
use crate::widgets::picture::SharedPlayhead;
use crate::widgets::picture::{Picture, with_messages};
use gloo_events::{EventListener, EventListenerOptions};
use std::cell::RefCell;
use std::rc::Rc;
use web_sys::Element;
use yew::prelude::*;
use zebu_lab_model::drawing::point;
use zebu_lab_model::geometry::Point;
use zebu_lab_model::pictures::stage::Stage as Model;
use zebu_lab_model::pictures::stage::gestures::Gesture;
use zebu_lab_model::pictures::stage::gestures::moves::MovableClient;

#[derive(Properties, PartialEq)]
pub struct StageProps {
    pub stage: Rc<Model>,
    pub clients: Vec<MovableClient>,
    /// As for a [`Picture`].
    pub glides: bool,
    pub playhead: SharedPlayhead,
    /// A finger or a pen only taps and scrolls. Any stroke of theirs may be meant for the page.
    pub is_above_article: bool,
}

#[component]
pub fn Stage(StageProps { stage, clients, glides, playhead, is_above_article }: &StageProps) -> Html {
    let Lab { texts, send } = use_lab();
    let (surface, redraw) = (use_node_ref(), use_force_update());
    let gesture = use_mut_ref(|| None::<Gesture>);
    let preview =
        gesture.borrow().as_ref().filter(|gesture| gesture.has_moved()).map(|gesture| gesture.preview(stage, &texts));

    use_no_scrolling(&surface, gesture.clone(), *is_above_article);

    let on_pointer = {
        let (clients, is_above_article) = (clients.clone(), *is_above_article);
        let (stage, surface) = (stage.clone(), surface.clone());
        Callback::from(move |event: PointerEvent| {
            let Some(surface) = surface.cast::<Element>() else { return };
            let (before, at) = (gesture.take(), position(&event, &surface, stage.layout.size));
            let was_shown = before.as_ref().is_some_and(Gesture::has_moved);
            let after = match (event.type_().as_str(), before) {
                _ if is_above_article && event.pointer_type() != "mouse" => None,
                ("pointerdown", _) if event.is_primary() && event.button() == 0 => Gesture::begin(&stage, &clients, at),
                ("pointermove", Some(mut gesture)) if event.buttons() != 0 => {
                    gesture.extend(at);
                    Some(gesture)
                }
                ("pointerup", Some(gesture)) => {
                    gesture.actions(&stage).into_iter().for_each(|action| send.emit(action));
                    None
                }
                // A second finger, for example, cancels it.
                _ => None,
            };

            let is_shown = after.as_ref().is_some_and(Gesture::has_moved);
            if is_shown && !was_shown {
                // The release is then no click on what lies below. If the browser refuses, a menu may open.
                surface.set_pointer_capture(event.pointer_id()).ok();
            }
            gesture.replace(after);
            if is_shown || was_shown {
                redraw.force_update();
            }
        })
    };
    html! {
        <div class="stage-surface" ref={surface} onpointerdown={&on_pointer} onpointermove={&on_pointer}
            onpointerup={&on_pointer} onpointercancel={&on_pointer}>
            { with_messages(stage, *glides, playhead.clone()) }
            if let Some(drawing) = preview { <Picture {drawing}/> }
        </div>
    }
}

/// A finger scrolls the page, unless it makes a gesture. Yew's listeners for touches are passive, and can't prevent it.
#[hook]
fn use_no_scrolling(surface: &NodeRef, gesture: Rc<RefCell<Option<Gesture>>>, is_above_article: bool) {
    use_effect_with((surface.clone(), is_above_article), move |(surface, is_above_article)| {
        let hold_page = move |event: &Event| {
            if gesture.borrow().is_some() && event.cancelable() {
                event.prevent_default();
            }
        };

        let options = EventListenerOptions::enable_prevent_default();
        // With such a listener the browser doesn't scroll until the program has finished its frame.
        let surface = if *is_above_article { None } else { surface.get() };
        let listener = surface.map(|node| EventListener::new_with_options(&node, "touchmove", options, hold_page));
        move || drop(listener)
    });
}

/// Where the pointer is in a drawing of this size, which is centred and may be scaled down.
fn position(event: &PointerEvent, surface: &Element, (width, height): (f64, f64)) -> Point {
    let bounds = surface.get_bounding_client_rect();
    let scale = (bounds.width() / width).min(bounds.height() / height).max(0.01);
    let x = f64::from(event.client_x()) - bounds.left() - bounds.width() / 2.0;
    let y = f64::from(event.client_y()) - bounds.top() - bounds.height() / 2.0;
    point(width / 2.0 + x / scale, height / 2.0 + y / scale)
}
