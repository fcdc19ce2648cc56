//! The space-time diagram: the same run as on the stage, as lanes over time, with the same selection.

use crate::widgets::context::{Lab, use_lab};
use crate::widgets::{Button, Dispatch};
use std::ops::Range;
use std::rc::Rc;
use web_sys::Element;
use yew::prelude::*;
use zebu_core::sim::view::Place;
use zebu_lab_model::action::view_options::{Pick, ViewAction};
use zebu_lab_model::action::{Action, Target};
use zebu_lab_model::pictures::spacetime::{Diagram, Dot, Fate, Lane, MessageEdge};
use zebu_lab_model::texts::captions::caption;
use zebu_lab_model::texts::next_event::place as place_name;
use zebu_lab_model::texts::{Key, Texts, responses};

/// Properties of [`SpaceTime`].
#[derive(Properties, PartialEq)]
pub struct Props {
    /// What to draw.
    pub diagram: Rc<Diagram>,
    /// What is picked.
    pub pick: Option<Pick>,
    /// Acknowledgements that commit.
    pub need: usize,
    /// The width of the picture's box.
    pub width: f64,
}

/// The width of the names of the lanes, in sizes of text.
const NAMES: f64 = 5.8;

/// The diagram. Its picture is only as wide as the box and moves its contents, so an export has what is on the screen.
#[component]
pub fn SpaceTime(props: &Props) -> Html {
    let Props { diagram: d, pick, need, width } = props;
    let Lab { texts: t, send } = &use_lab();
    let (width, names) = (width.floor(), d.text * NAMES);
    let overflow = (names + d.width - width).max(0.0).ceil();

    let scroller = use_node_ref();
    let scroll_to = {
        let scroller = scroller.clone();
        Callback::from(move |left: f64| {
            if let Some(element) = scroller.cast::<Element>() {
                element.set_scroll_left(left as i32);
            }
        })
    };
    let follow = scroll_to.clone();
    use_effect_with(overflow, move |end| follow.emit(*end));

    // Measured from the end, so that a growing diagram shows its newest part at once.
    let from_end = use_state_eq(|| 0.0_f64);
    let scrolled = (overflow - *from_end).max(0.0);
    let onscroll = Callback::from(move |event: Event| {
        if let Some(element) = event.target_dyn_into::<Element>() {
            from_end.set(f64::from(element.scroll_width() - element.client_width() - element.scroll_left()));
        }
    });
    let reveal = |x: f64| {
        let is_hidden = x < scrolled || x > scrolled + width - names;
        is_hidden.then(|| scroll_to.reform(move |_: FocusEvent| x - width / 2.0))
    };

    html! {
        <section class="space-time" data-testid="spacetime" aria-label={t.t(Key::ViewSpaceTime)}>
            <div class="space-time-scroller" ref={scroller} {onscroll} tabindex="0" role="group" aria-label={t.t(Key::ViewSpaceTime)}>
                <div style={format!("width:{:.0}px", width + overflow)}>
                    <svg class="space-time-picture" data-view="space-time" width={format!("{width:.0}")}
                        height={format!("{:.0}", d.height)} viewBox={format!("0 0 {width:.0} {:.0}", d.height)}>
                        <g class={classes!(pick.map(|_| "has-pick"))} transform={format!("translate({:.0} 0)", names - scrolled)}>
                            { background(t, d, width, scrolled) }
                            <g>{ for d.lines.iter().map(|l| line(t, l, *pick, send)) }</g>
                            // Texts last: no line crosses one.
                            <g>{ for d.lines.iter().filter_map(|l| label(t, d, l, scrolled..scrolled + width - names)) }</g>
                            <g>{ for d.dots.iter().map(|event| dot(t, event, *need, *pick, send, reveal(event.at.0))) }</g>
                        </g>
                        { lane_names(t, d, send) }
                    </svg>
                </div>
            </div>
            if let Some(pick) = pick {
                <div class="space-time-footer" role="status">
                    <p data-testid="picked">{ picked(t, d, *pick, *need) }{ " · " }
                        { t.fill(Key::SpaceTimeLit, &[("causes", &d.counted.0), ("effects", &d.counted.1)]) }</p>
                    <Button label={t.t(Key::SpaceTimeGo)} action={Action::Seek(pick.moment)}/>
                    <Button label={t.t(Key::SpaceTimeUnpick)} action={Action::View(ViewAction::Pick(None))}/>
                </div>
            } else {
                <p class="space-time-footer">{ t.t(Key::SpaceTimePickHint) }</p>
            }
        </section>
    }
}

fn text(class: Classes, (x, y): (f64, f64), size: f64, anchor: &'static str, content: String) -> Html {
    html! {
        <text {class} x={format!("{x:.1}")} y={format!("{:.1}", y + size * 0.35)} font-size={format!("{size:.1}")}
            text-anchor={anchor}>{ content }</text>
    }
}

/// The time scale, the long waits and the lanes.
fn background(t: &Texts, d: &Diagram, width: f64, scrolled: f64) -> Html {
    // A time that the names half cover would read as another time.
    let is_whole = |x: f64| x - d.text * 2.4 >= scrolled && x + d.text * (2.4 + NAMES) <= scrolled + width;
    let top = d.text * 1.8;
    let rule = |class: &'static str, data: String| html! { <path {class} d={data}/> };
    let mut parts = Vec::new();
    for wait in &d.waits {
        parts.push(rule(
            "space-time-wait",
            format!("M{:.0} {top:.0}V{:.0}H{:.0}V{top:.0}z", wait.left, d.height, wait.right),
        ));
    }
    for (x, at) in d.ticks.iter().filter(|(x, _)| is_whole(*x)) {
        let time = t.fill(Key::TimeS, &[("n", &format!("{:.3}", at.0 as f64 / 1e6))]);
        parts.push(rule("space-time-tick", format!("M{x:.0} {top:.0}V{:.0}", d.height)));
        parts.push(text("space-time-clock".into(), (*x, d.text), d.text, "middle", time));
    }

    for y in d.lanes.iter().map(|lane| lane.y) {
        parts.push(rule("space-time-lane", format!("M0 {y:.0}H{:.0}", d.width.max(width))));
    }
    parts.push(rule("space-time-now", format!("M{:.0} {top:.0}V{:.0}", d.now, d.height)));
    for wait in d.waits.iter().filter(|wait| wait.has_label && is_whole((wait.left + wait.right) / 2.0)) {
        let at = ((wait.left + wait.right) / 2.0, d.text * 2.6);
        parts.push(text("space-time-name".into(), at, d.text, "middle", format!("+{}", t.duration(wait.micros))));
    }
    Html::from_iter(parts)
}

/// The names cover what has scrolled out of the picture.
fn lane_names(t: &Texts, d: &Diagram, send: &Dispatch) -> Html {
    html! {
        <g>
            <path class="space-time-margin" d={format!("M0 0H{:.0}V{:.0}H0z", d.text * NAMES, d.height)}/>
            { text("space-time-clock".into(), (d.text * 0.7, d.text), d.text, "start", t.t(Key::SpaceTimeTime)) }
            { for d.lanes.iter().map(|lane| lane_name(t, d, lane, send)) }
        </g>
    }
}

/// A server's name opens its menu, and is crossed out while the server is stopped.
fn lane_name(t: &Texts, d: &Diagram, lane: &Lane, send: &Dispatch) -> Html {
    let name = text("space-time-name".into(), (d.text * 0.7, lane.y), d.text, "start", place_name(t, lane.place));
    let Place::Server(id) = lane.place else { return name };

    let pressed = send.reform(move |()| Action::Menu(Some(Target::Server(id))));
    let onclick = pressed.reform(|event: MouseEvent| event.stop_propagation());
    let stopped =
        d.stopped.contains(&id).then(|| t.fill(Key::RosterName, &[("id", &id), ("state", &t.t(Key::RosterStopped))]));
    let class = if stopped.is_some() { "alarm-line" } else { "space-time-target" };
    html! {
        <g class="space-time-server" role="button" tabindex="0" aria-label={stopped} {onclick} onkeydown={keys(pressed)}>
            <path {class} d={format!("M{:.0} {:.0}h{:.0}", d.text * 0.4, lane.y, d.text * (NAMES - 1.0))}/>
            { name }
        </g>
    }
}

/// A label at the edge of the `visible` part is left out: half a zxid would read as another one.
fn label(t: &Texts, d: &Diagram, message: &MessageEdge, visible: Range<f64>) -> Option<Html> {
    let words = match message.text.split_once(' ') {
        Some((kind, label)) => format!("{kind} {}", responses::label(t, label)),
        None => message.text.clone(),
    };
    // In this font, all Latin letters are equally wide.
    let half = words.chars().map(|letter| if letter.is_ascii() { 0.31 } else { 0.5 }).sum::<f64>() * d.text;
    let at = message.tag.filter(|(x, _)| visible.contains(&(x - half)) && visible.contains(&(x + half)))?;

    let class = classes!("space-time-label", message.fate.class(), message.lit.map(|side| side.class()));
    Some(text(class, at, d.text, "middle", words))
}

/// What is picked, in words.
fn picked(t: &Texts, d: &Diagram, pick: Pick, need: usize) -> String {
    let told = d.dots.iter().find(|dot| dot.pick == pick).and_then(|dot| caption(t, &dot.what, need)).map(|c| c.text);
    let message = d.lines.iter().find(|l| l.pick == pick).map(|l| l.text.clone());
    let what = told.or(message).unwrap_or_default();
    format!("{}: {what}", place_name(t, pick.place))
}

fn choose(send: &Dispatch, pick: Pick, again: bool) -> Callback<()> {
    send.reform(move |()| Action::View(ViewAction::Pick((!again).then_some(pick))))
}

fn keys(pressed: Callback<()>) -> Callback<KeyboardEvent> {
    Callback::from(move |e: KeyboardEvent| {
        if matches!(e.key().as_str(), "Enter" | " ") {
            e.prevent_default();
            e.stop_propagation();
            pressed.emit(());
        }
    })
}

fn line(t: &Texts, l: &MessageEdge, pick: Option<Pick>, send: &Dispatch) -> Html {
    let (dx, dy) = (l.to.0 - l.from.0, l.to.1 - l.from.1);
    let angle = dy.atan2(dx).to_degrees();
    let fate = t.t(match l.fate {
        Fate::Arrived => Key::SpaceTimeFateArrived,
        Fate::Flying => Key::SpaceTimeFateFlying,
        Fate::Held => Key::SpaceTimeFateHeld,
        Fate::Lost => Key::SpaceTimeFateLost,
    });
    let pressed = choose(send, l.pick, pick == Some(l.pick));
    let onclick = pressed.reform(|_: MouseEvent| ());
    let d = format!("M{:.1} {:.1}L{:.1} {:.1}", l.from.0, l.from.1, l.to.0, l.to.1);
    html! {
        <g key={format!("m{}", l.id)} class={classes!("space-time-message", l.colour, l.fate.class(), l.lit.map(|s| s.class()))} {onclick}
            data-fate={l.fate.class()}>
            <title>{ format!("{} · {fate}", l.text) }</title>
            <path class="space-time-target" d={d.clone()}/>
            <path class="space-time-line" {d}/>
            if l.fate == Fate::Arrived {
                <path class="space-time-tip" transform={format!("translate({:.1} {:.1}) rotate({angle:.1})", l.to.0, l.to.1)} d="M-9 -4.5L0 0L-9 4.5z"/>
            }
            if l.fate == Fate::Lost {
                <path class="space-time-line" d={format!("M{:.1} {:.1}l10 10m0 -10l-10 10", l.to.0 - 5.0, l.to.1 - 5.0)}/>
            }
        </g>
    }
}

fn dot(
    t: &Texts,
    dot: &Dot,
    need: usize,
    pick: Option<Pick>,
    send: &Dispatch,
    onfocus: Option<Callback<FocusEvent>>,
) -> Html {
    let text = caption(t, &dot.what, need).map(|c| c.text).unwrap_or_default();
    let pressed = choose(send, dot.pick, pick == Some(dot.pick));
    let onclick = pressed.reform(|_: MouseEvent| ());
    html! {
        <g key={format!("d{:?}", dot.pick)} class={classes!("space-time-event", dot.lit.map(|s| s.class()))}
            role="button" tabindex="0" aria-label={text.clone()} aria-pressed={(pick == Some(dot.pick)).to_string()}
            transform={format!("translate({:.1} {:.1})", dot.at.0, dot.at.1)} {onclick} {onfocus} onkeydown={keys(pressed)}>
            <title>{ text }</title>
            <circle class="space-time-target" r="11"/>
            if dot.highlight { <path class="space-time-dot" d="M0 -8L8 0L0 8L-8 0z"/> } else { <circle class="space-time-dot" r="5"/> }
        </g>
    }
}
