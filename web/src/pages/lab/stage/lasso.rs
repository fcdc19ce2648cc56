//! The lasso: a loop drawn around servers cuts them off from all others, in one command.

use crate::widgets::context::{Lab, use_lab};
use web_sys::Element;
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_lab_model::action::Action;
use zebu_lab_model::forms::lasso::partition;
use zebu_lab_model::geometry::Point;
use zebu_lab_model::texts::Key;

#[derive(Properties, PartialEq)]
pub struct LassoProps {
    /// Where the servers are.
    pub servers: Vec<(ServerId, Point)>,
    pub size: (f64, f64),
}

/// The layer over the stage on which the loop is drawn.
#[component]
pub fn Lasso(props: &LassoProps) -> Html {
    let (LassoProps { servers, size }, Lab { texts: t, send }) = (props, use_lab());
    let ring = use_state(Vec::<Point>::new);
    let drawing = use_state(|| false);
    let sheet = use_node_ref();
    let place = |sheet: &NodeRef, e: &PointerEvent| -> Option<Point> {
        let bounds = sheet.cast::<Element>()?.get_bounding_client_rect();
        Some(Point { x: f64::from(e.client_x()) - bounds.left(), y: f64::from(e.client_y()) - bounds.top() })
    };
    let onpointerdown = {
        let (ring, drawing, sheet) = (ring.clone(), drawing.clone(), sheet.clone());
        Callback::from(move |e: PointerEvent| {
            e.prevent_default();
            ring.set(place(&sheet, &e).into_iter().collect());
            drawing.set(true);
        })
    };
    let onpointermove = {
        let (ring, drawing, sheet) = (ring.clone(), drawing.clone(), sheet.clone());
        Callback::from(move |e: PointerEvent| {
            if *drawing && let Some(at) = place(&sheet, &e) {
                let mut longer = (*ring).clone();
                if longer.len() < 2000 {
                    longer.push(at);
                }
                ring.set(longer);
            }
        })
    };
    let onpointerup = {
        let (ring, drawing, send, servers) = (ring.clone(), drawing.clone(), send.clone(), servers.clone());
        Callback::from(move |_: PointerEvent| {
            drawing.set(false);
            send.emit(Action::Lasso);
            if let Some(command) = partition(&ring, &servers) {
                send.emit(Action::Command(command));
            }
            ring.set(Vec::new());
        })
    };
    let points = ring.iter().map(|p| format!("{:.0},{:.0}", p.x, p.y)).collect::<Vec<_>>().join(" ");
    html! {
        <svg class="lasso" ref={sheet} viewBox={format!("0 0 {:.0} {:.0}", size.0, size.1)} role="img" aria-label={t.t(Key::FaultsLassoHint)}
            {onpointerdown} {onpointermove} {onpointerup}>
            <polygon {points}/>
            <text x={(size.0 / 2.0).to_string()} y={(size.1 - 16.0).to_string()} text-anchor="middle">{ t.t(Key::FaultsLassoHint) }</text>
        </svg>
    }
}
