//! The timeline: a band for each server, highlights, and a slider over all of it.

pub mod time_travel;

use crate::widgets::context::{Lab, use_lab};
use web_sys::HtmlInputElement;
use yew::prelude::*;
use zebu_lab_model::action::{Action, TimeAction};
use zebu_lab_model::pictures::bands::{Model, WHOLE};
use zebu_lab_model::texts::Key;

/// With more servers than this the bands are too thin for words.
const THICK: usize = 7;

#[derive(Properties, PartialEq)]
pub struct Props {
    pub model: Model,
    pub now: u64,
    /// The last one played.
    pub frontier: u64,
    /// Simulated time as text.
    pub time: String,
    /// The picture of the moment under the pointer.
    pub preview: Html,
}

#[component]
pub fn TimelineBar(Props { model, now, frontier, time, preview }: &Props) -> Html {
    let Lab { texts: t, send } = &use_lab();
    let hover = {
        let send = send.clone();
        Callback::from(move |e: PointerEvent| {
            // Dragging goes there; hovering only shows a preview.
            let width = e.target_dyn_into::<HtmlInputElement>().map_or(0, |i| i.client_width());
            if e.buttons() == 0 && width > 0 && e.pointer_type() == "mouse" {
                send.emit(Action::Time(TimeAction::Hover(Some(e.offset_x() as f32 / width as f32))));
            }
        })
    };
    let leave = send.reform(|_: PointerEvent| Action::Time(TimeAction::Hover(None)));
    let slide = {
        let send = send.clone();
        Callback::from(move |e: InputEvent| {
            if let Some(place) = e.target_dyn_into::<HtmlInputElement>().map(|i| i.value_as_number()) {
                send.emit(Action::SeekPlace(place as f32 / WHOLE));
            }
        })
    };
    html! {
        <div class="timeline">
            <div class={classes!("bands", (model.bands.len() > THICK).then_some("thin"))} style={format!("--lanes:{}", model.bands.len())} onpointerleave={leave}>
                <div class="lanes" aria-hidden="true">
                    { for model.bands.iter().map(|(id, stretches)| html! {
                        <div key={id.0} class="lane"><b>{ id.to_string() }</b>
                            { for stretches.iter().map(|s| html! {
                                <i class={classes!("band", s.class, s.colour)} style={format!("left:{:.2}%;width:{:.2}%", s.from / 10.0, (s.to - s.from) / 10.0)}>
                                    if let Some(word) = s.word { <span>{ t.t(word) }</span> }
                                </i>
                            }) }
                        </div>
                    }) }
                </div>
                <svg viewBox="0 0 1000 100" preserveAspectRatio="none" aria-hidden="true">
                    { for model.marks.iter().map(|x| html! { <path class="landmark" d={format!("M{x} 0V100")} vector-effect="non-scaling-stroke"/> }) }
                    { for model.bookmarks.iter().map(|x| html! { <path class="bookmark" d={format!("M{x} 0V100")} vector-effect="non-scaling-stroke"/> }) }
                    <path class="head-line" d={format!("M{0} 0V100", model.head)} vector-effect="non-scaling-stroke"/>
                </svg>
                <input type="range" class="scrub" min="0" max="1000" step="0.5" value={model.head.to_string()} oninput={slide} onpointermove={hover}
                    aria-label={t.t(Key::PlayTimeline)}
                    aria-valuetext={t.fill(Key::PlayTimelineValue, &[("n", now), ("all", frontier), ("time", time)])}/>
                { preview.clone() }
            </div>
        </div>
    }
}
