//! Pan and zoom by mouse, fingers and keys.

use crate::browser;
use crate::widgets::Dispatch;
use crate::widgets::context::{Lab, use_lab};
use web_sys::Element;
use yew::prelude::*;
use zebu_lab_model::action::{Action, TreeAction};
use zebu_lab_model::drawing::point;
use zebu_lab_model::geometry::Point;

/// The factor of one key or button.
pub(super) const ZOOM_STEP: f64 = 1.6;

/// The share of the picture by which one key pans.
const PAN_STEP: f64 = 0.1;

/// Pixels that a pointer may move during a click.
const CLICK_DISTANCE: f64 = 8.0;

#[derive(Properties, PartialEq)]
pub(super) struct GesturesProps {
    pub is_zoomed: bool,
    pub children: Html,
}

#[component]
pub(super) fn Gestures(GesturesProps { is_zoomed, children }: &GesturesProps) -> Html {
    let Lab { send, .. } = use_lab();
    let (surface, pointers) = (use_node_ref(), use_mut_ref(Pointers::default));
    let on_pointer = {
        let surface = surface.clone();
        handler(&send, move |event: PointerEvent| pointers.borrow_mut().follow(&event, &surface.cast()?))
    };
    let onwheel = {
        let surface = surface.clone();
        handler(&send, move |event: WheelEvent| wheel(&event, &surface.cast()?))
    };

    html! {
        <div ref={surface} class={classes!("tree-surface", is_zoomed.then_some("is-zoomed"))} tabindex="-1" {onwheel}
            onpointerdown={&on_pointer} onpointermove={&on_pointer} onpointerup={&on_pointer} onpointercancel={&on_pointer}
            onclick={send.reform(|_| Action::Menu(None))} onkeydown={on_key(&send, *is_zoomed)}>
            { children.clone() }
        </div>
    }
}

/// Sends the action that an event means, if it means one.
pub(super) fn handler<E>(send: &Dispatch, meaning: impl Fn(E) -> Option<TreeAction> + 'static) -> Callback<E> {
    let send = send.clone();
    Callback::from(move |event| {
        if let Some(action) = meaning(event) {
            send.emit(action.into());
        }
    })
}

/// The pointers that are down, each with its last place.
#[derive(Default)]
struct Pointers(Vec<(i32, Point)>);

impl Pointers {
    fn follow(&mut self, event: &PointerEvent, surface: &Element) -> Option<TreeAction> {
        let id = event.pointer_id();
        match event.type_().as_str() {
            "pointermove" if event.buttons() == 1 => return self.drag(event, surface),
            "pointerdown" if event.is_primary() => self.0 = vec![(id, place(event))],
            "pointerdown" => self.0.push((id, place(event))),
            _ => self.0.retain(|(other, _)| *other != id),
        }
        None
    }

    fn drag(&mut self, event: &PointerEvent, surface: &Element) -> Option<TreeAction> {
        let (id, to) = (event.pointer_id(), place(event));
        let second = self.0.iter().find(|(other, _)| *other != id).map(|(_, at)| *at);
        let (_, last) = self.0.iter_mut().find(|(other, _)| *other == id)?;
        if !surface.has_pointer_capture(id) {
            if last.distance(to) < CLICK_DISTANCE {
                return None;
            }
            // The browser reports the first move of a stroke before it takes that stroke for scrolling.
            if second.is_none() && scrolls_article(event, *last) {
                return None;
            }
            // Then the end of the drag is no click on a znode.
            surface.set_pointer_capture(id).unwrap_or_else(|error| browser::log_error(&error));
        }

        let from = std::mem::replace(last, to);
        Some(match second {
            Some(fixed) => {
                TreeAction::Zoom(to.distance(fixed).max(1.0) / from.distance(fixed).max(1.0), share(fixed, surface))
            }
            None => {
                let (from, to) = (share(from, surface), share(to, surface));
                TreeAction::Pan(to.moved(-from.x, -from.y))
            }
        })
    }
}

/// Whether a finger or a pen goes up or down from `start`, on a page with the article.
fn scrolls_article(event: &PointerEvent, start: Point) -> bool {
    let way = place(event).moved(-start.x, -start.y);
    event.pointer_type() != "mouse" && way.y.abs() >= way.x.abs() && browser::article::is_shown()
}

fn wheel(event: &WheelEvent, surface: &Element) -> Option<TreeAction> {
    // The wheel scrolls the article, or the page around an embed. A pinch on a touchpad comes with Ctrl.
    let window = web_sys::window()?;
    let is_embedded = window.parent().ok()?.is_some_and(|parent| parent != window);
    if !event.ctrl_key() && (is_embedded || browser::article::is_shown()) {
        return None;
    }
    event.prevent_default();

    let pixels = event.delta_y() * if event.delta_mode() == WheelEvent::DOM_DELTA_PIXEL { 1.0 } else { 30.0 };
    Some(TreeAction::Zoom(1.0 - (pixels / 200.0).clamp(-0.25, 0.2), share(place(event), surface)))
}

/// Handles keys while the focus is in the tree. The arrows belong to playback until the tree is zoomed.
pub(super) fn on_key(send: &Dispatch, is_zoomed: bool) -> Callback<KeyboardEvent> {
    handler(send, move |event: KeyboardEvent| {
        let action = match event.key().as_str() {
            _ if event.ctrl_key() || event.meta_key() || event.alt_key() => return None,
            "+" | "=" => TreeAction::Zoom(ZOOM_STEP, Point::default()),
            "-" => TreeAction::Zoom(1.0 / ZOOM_STEP, Point::default()),
            "0" => TreeAction::Reset,
            "ArrowLeft" if is_zoomed => TreeAction::Pan(point(PAN_STEP, 0.0)),
            "ArrowRight" if is_zoomed => TreeAction::Pan(point(-PAN_STEP, 0.0)),
            "ArrowUp" if is_zoomed => TreeAction::Pan(point(0.0, PAN_STEP)),
            "ArrowDown" if is_zoomed => TreeAction::Pan(point(0.0, -PAN_STEP)),
            _ => return None,
        };
        event.prevent_default();
        event.stop_propagation();

        // A znode that leaves the picture would take the focus with it.
        if let Some(surface) =
            event.target_dyn_into::<Element>().and_then(|target| target.closest(".tree-surface").ok()?)
        {
            super::focus::focus(&surface);
        }
        Some(action)
    })
}

fn place(event: &MouseEvent) -> Point {
    point(event.client_x().into(), event.client_y().into())
}

/// A place in the window as shares of the surface, from its middle.
fn share(at: Point, surface: &Element) -> Point {
    let area = surface.get_bounding_client_rect();
    point((at.x - area.left()) / area.width().max(1.0) - 0.5, (at.y - area.top()) / area.height().max(1.0) - 0.5)
}
