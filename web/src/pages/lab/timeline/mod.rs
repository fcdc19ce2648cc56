//! The timeline: one band with a slider and named moments, and on request a lane for each server.

pub mod time_travel;

use crate::browser::SizeWatch;
use crate::widgets::Dispatch;
use crate::widgets::context::{Lab, use_lab};
use web_sys::{Element, HtmlInputElement};
use yew::prelude::*;
use zebu_lab_model::action::{Action, TimeAction};
use zebu_lab_model::history::leaders::Leadership;
use zebu_lab_model::pictures::bands::{Model, Stretch, WHOLE};
use zebu_lab_model::pictures::colours::epoch_class;
use zebu_lab_model::pictures::timeline::{Label, MomentTone, NamedMoment, Overview, Period};
use zebu_lab_model::texts::{Key, Texts};

/// With more servers than this the lanes are too thin for words.
const THICK: usize = 7;

/// The least and the greatest size of the names, in pixels. Between them, the timeline is so many sizes wide.
const TYPE: (f64, f64) = (12.0, 18.0);
const WIDTH_IN_TYPE: f64 = 72.0;
const CLASSROOM_TYPE: f64 = 18.0;

#[derive(Properties, PartialEq)]
pub struct TimelineBarProps {
    pub overview: Overview,
    /// The moment in words.
    pub position: String,
    pub is_large: bool,
    /// What stands above the band.
    pub children: Html,
}

#[component]
pub fn TimelineBar(TimelineBarProps { overview, position, is_large, children }: &TimelineBarProps) -> Html {
    let Lab { texts, send } = &use_lab();
    let (node, width) = use_width();
    let size = if *is_large { CLASSROOM_TYPE } else { (width / WIDTH_IN_TYPE).floor().clamp(TYPE.0, TYPE.1) };
    let labels = overview.labels(width, size);
    // Other ticks without a name would be taken for those of their neighbours.
    let bookmarks = overview.moments.iter().filter(|named| named.tone == MomentTone::Bookmark);
    let ticks = labels.iter().map(|label| label.of).filter(|named| named.tone != MomentTone::Bookmark).chain(bookmarks);
    let ticks: Html = ticks.map(tick).collect();

    html! {
        <div class="timeline" ref={node} style={format!("font-size:{size}px")}>
            <div class="track" aria-hidden="true">
                <>{ for overview.periods.iter().map(|one| period(one, one.label(texts, width, size))) }</>
                { ticks }
                <i class="knob" style={left(overview.head)}></i>
            </div>
            { slider(texts, send, overview.head, position) }
            <div>{ for labels.into_iter().map(|label| name(texts, send, label)) }</div>
            { children.clone() }
        </div>
    }
}

/// The width of the element that gets this reference.
#[hook]
fn use_width() -> (NodeRef, f64) {
    let (node, width) = (use_node_ref(), use_state_eq(|| 0.0));
    let setter = width.setter();
    use_effect_with(node.clone(), move |node| {
        let resized = Callback::from(move |(width, _)| setter.set(width));
        let watch = node.cast::<Element>().and_then(|element| SizeWatch::new(&element, resized));
        move || drop(watch)
    });
    (node, *width)
}

fn left(share: f64) -> String {
    format!("left:{:.2}%", share * 100.0)
}

fn between(from: f64, to: f64) -> String {
    format!("{};width:{:.2}%", left(from), (to - from) * 100.0)
}

fn period(period: &Period, label: Option<String>) -> Html {
    let class = match period.leadership {
        Leadership::Leader(_, epoch) => epoch_class(epoch),
        Leadership::NoLeader => "no-leader",
        Leadership::Unknown => "e0",
    };
    html! {
        <i class={classes!("period", class)} style={between(period.from, period.to)}>
            if let Some(label) = label { <span>{ label }</span> }
        </i>
    }
}

fn tick(named: &NamedMoment) -> Html {
    html! { <i class={classes!("moment-tick", named.tone.class())} style={left(named.place)}></i> }
}

fn name(texts: &Texts, send: &Dispatch, Label { of, text, left, width, .. }: Label<'_>) -> Html {
    let (moment, title) = (of.moment, texts.fill(Key::MomentGo, &[("name", &of.name)]));
    html! {
        <button type="button" class={classes!("moment-name", of.tone.class())} style={format!("left:{left:.1}px;width:{width:.1}px")}
            aria-label={title.clone()} {title} onclick={send.reform(move |_| Action::Seek(moment))}>{ text }</button>
    }
}

fn slider(texts: &Texts, send: &Dispatch, head: f64, position: &str) -> Html {
    let oninput = send.filter_reform(|event: InputEvent| {
        Some(Action::SeekPlace(event.target_dyn_into::<HtmlInputElement>()?.value_as_number() as f32 / WHOLE))
    });
    // One event can be wider than the slider's own step, which would then never pass it.
    let onkeydown = send.filter_reform(|event: KeyboardEvent| {
        let action = match event.key().as_str() {
            _ if event.shift_key() || event.alt_key() => return None,
            "ArrowRight" | "ArrowUp" => Action::Step,
            "ArrowLeft" | "ArrowDown" => Action::StepBack,
            _ => return None,
        };
        event.prevent_default();
        Some(action)
    });
    // Dragging goes there; hovering only shows a preview.
    let onpointermove = send.filter_reform(|event: PointerEvent| {
        let width = event.target_dyn_into::<Element>()?.client_width();
        let hovers = event.buttons() == 0 && width > 0 && event.pointer_type() == "mouse";
        hovers.then(|| Action::Time(TimeAction::Hover(Some(event.offset_x() as f32 / width as f32))))
    });

    html! {
        <input type="range" class="scrub" min="0" max="1000" step="0.5" value={(head as f32 * WHOLE).to_string()}
            aria-label={texts.t(Key::PlayTimeline)} aria-valuetext={position.to_owned()}
            oninput={move |event| _ = oninput.emit(event)} onpointermove={move |event| _ = onpointermove.emit(event)}
            onkeydown={move |event| _ = onkeydown.emit(event)}
            onpointerleave={send.reform(|_| Action::Time(TimeAction::Hover(None)))}/>
    }
}

/// The phases of each server, on the axis of the timeline.
pub fn lanes(texts: &Texts, model: &Model) -> Html {
    let share = |place: f32| f64::from(place / WHOLE);
    let stretch = |stretch: &Stretch| {
        html! {
            <i class={classes!("band", stretch.class, stretch.colour)} style={between(share(stretch.from), share(stretch.to))}>
                if let Some(word) = stretch.word { <span>{ texts.t(word) }</span> }
            </i>
        }
    };

    html! {
        <div class={classes!("lanes", (model.bands.len() > THICK).then_some("thin"))} style={format!("--lanes:{}", model.bands.len())} aria-hidden="true">
            { for model.bands.iter().map(|(id, stretches)| html! {
                <div class="lane"><b>{ id.to_string() }</b>{ for stretches.iter().map(stretch) }</div>
            }) }
            <i class="head-line" style={left(share(model.head))}></i>
        </div>
    }
}
