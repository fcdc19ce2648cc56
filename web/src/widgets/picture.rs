//! Shows a [`Drawing`] as SVG, and moves smoothly from one drawing to the next.

use crate::browser::frame_loop::FrameLoop;
use crate::widgets::context::{Lab, use_lab};
use std::cell::Cell;
use std::rc::Rc;
use wasm_bindgen::JsValue;
use web_sys::{Document, Element};
use yew::prelude::*;
use zebu_lab_model::drawing::overlap;
use zebu_lab_model::drawing::{Anchor, Drawing, Group, Shape, ShapeKind, glide};
use zebu_lab_model::geometry::Point;
use zebu_lab_model::pictures::stage::Stage;
use zebu_lab_model::pictures::stage::traffic::{DrawnMoment, Traffic};

const SVG: Option<&str> = Some("http://www.w3.org/2000/svg");

#[derive(Properties, PartialEq)]
pub struct PictureProps {
    pub drawing: Drawing,
    /// Whether it moves to this drawing. After a jump in time, and with reduced motion, it changes at once.
    #[prop_or_default]
    pub glides: bool,
    /// The messages on top of the drawing.
    #[prop_or_default]
    pub traffic: Option<(Rc<Traffic>, SharedPlayhead)>,
}

/// The page sets it in every frame. So messages move although the page isn't rendered.
pub type SharedPlayhead = Rc<Cell<DrawnMoment>>;

impl PictureProps {
    fn playhead(&self) -> DrawnMoment {
        self.traffic.as_ref().map_or_default(|(_, playhead)| playhead.get())
    }

    fn has_messages(&self) -> bool {
        self.traffic.as_ref().is_some_and(|(traffic, _)| !traffic.is_empty())
    }

    fn target(&self) -> Rc<Group> {
        match &self.traffic {
            Some((traffic, playhead)) => traffic.over(&self.drawing.root, playhead.get()),
            None => self.drawing.root.clone(),
        }
    }
}

pub struct Picture {
    shown: Rc<Group>,
    /// What it moves towards, and the instant of that.
    target: Rc<Group>,
    playhead: DrawnMoment,
    /// Runs only while something can move.
    frames: Option<FrameLoop>,
}

impl Picture {
    fn is_gliding(&self) -> bool {
        !Rc::ptr_eq(&self.shown, &self.target)
    }

    fn advance(&mut self, ctx: &Context<Picture>, glides: bool, seconds: f64) {
        let props = ctx.props();
        let haste = props.traffic.as_ref().map_or(0.0, |(traffic, now)| traffic.haste(self.playhead, now.get()));
        self.playhead = props.playhead();
        self.shown =
            if glides { glide::advance(&self.shown, &self.target, seconds, haste) } else { self.target.clone() };

        if self.is_gliding() || props.has_messages() {
            self.frames.get_or_insert_with(|| FrameLoop::start(ctx.link().callback(|at| at)));
        } else {
            self.frames = None;
        }
    }
}

impl Component for Picture {
    /// A frame, at this time of the browser in milliseconds.
    type Message = f64;
    type Properties = PictureProps;

    fn create(ctx: &Context<Picture>) -> Picture {
        let target = ctx.props().target();
        let mut picture = Picture { shown: target.clone(), target, playhead: ctx.props().playhead(), frames: None };
        picture.advance(ctx, false, 0.0);
        picture
    }

    fn changed(&mut self, ctx: &Context<Picture>, before: &PictureProps) -> bool {
        let PictureProps { drawing, glides, .. } = ctx.props();
        let is_same_picture = drawing.size == before.drawing.size && drawing.root.key == self.shown.key;

        self.target = ctx.props().target();
        self.advance(ctx, *glides && is_same_picture, 0.0);
        true
    }

    fn update(&mut self, ctx: &Context<Picture>, at: f64) -> bool {
        let Some(frames) = &mut self.frames else { return false };
        let seconds = frames.next(at);
        if self.playhead != ctx.props().playhead() {
            self.target = ctx.props().target();
        }

        let moves = self.is_gliding();
        self.advance(ctx, ctx.props().glides, seconds);
        moves
    }

    fn view(&self, ctx: &Context<Picture>) -> Html {
        let (width, height) = ctx.props().drawing.size;
        let root = &overlap::resolve(&self.shown);
        html! {
            <svg class={format!("drawing {}", root.class)} viewBox={format!("0 0 {width:.0} {height:.0}")} role="group"
                aria-label={root.label.clone()} data-view={root.key.clone()} data-moving={self.is_gliding().then_some("true")}>
                { contents(root) }
            </svg>
        }
    }
}

#[derive(Properties)]
struct GroupProps {
    group: Rc<Group>,
}

impl PartialEq for GroupProps {
    fn eq(&self, other: &GroupProps) -> bool {
        Rc::ptr_eq(&self.group, &other.group) || self.group == other.group
    }
}

/// A component of its own, so that a group that has not changed costs nothing.
#[component]
fn GroupElement(GroupProps { group }: &GroupProps) -> Html {
    let Lab { send, .. } = use_lab();
    let press = group.action.clone().map(|action| {
        send.reform(move |event: Event| {
            event.prevent_default();
            event.stop_propagation();
            action.clone()
        })
    });
    let onclick = press.as_ref().map(|press| press.reform(|event: MouseEvent| event.into()));
    let onkeydown = press.map(|press| {
        Callback::from(move |event: KeyboardEvent| {
            if matches!(event.key().as_str(), "Enter" | " ") {
                press.emit(event.into());
            }
        })
    });

    let role = group.label.as_ref().map(|_| if group.action.is_some() { "button" } else { "group" });
    let transform = (group.at != Point::default()).then(|| format!("translate({})", coordinates(&[group.at])));
    let style = (group.opacity < 1.0).then(|| format!("opacity:{:.2}", group.opacity));
    html! {
        <g class={group.class.clone()} data-key={group.key.clone()} {transform} {style} {role} aria-label={accessible_name(group)}
            tabindex={(role == Some("button")).then_some("0")} {onclick} {onkeydown}>
            if let Some(label) = &group.label { { " " }<title>{ label }</title> }
            { contents(group) }
        </g>
    }
}

/// Screen readers don't look into a button, and voice control goes by what is written on it. So its name has its words.
fn accessible_name(group: &Group) -> Option<String> {
    let mut name = group.label.clone()?;
    if group.action.is_some() {
        append_words(group, &mut name);
    }
    Some(name)
}

fn append_words(group: &Group, name: &mut String) {
    for shape in &group.shapes {
        if let ShapeKind::Text { text, .. } = &shape.kind
            && text != name
        {
            name.extend([", ", text]);
        }
    }
    for inner in &group.groups {
        if let Some(label) = &inner.label {
            name.extend([", ", label]);
        }
        append_words(inner, name);
    }
}

fn contents(group: &Group) -> Html {
    let shapes: Html = group.shapes.iter().map(shape).collect();
    let inner = |group: &Rc<Group>| html! { <GroupElement key={group.key.as_str()} group={group.clone()}/> };
    let groups: Html = group.groups.iter().map(inner).collect();
    Html::from_iter([shapes, groups])
}

fn shape(Shape { class, kind }: &Shape) -> Html {
    let class = *class;
    let path = |data: String| html! { <path {class} d={data}/> };
    match kind {
        ShapeKind::Rect { area, radius } => html! {
            <rect {class} x={number(area.left)} y={number(area.top)} width={number(area.width().max(0.0))}
                height={number(area.height().max(0.0))} rx={number(radius.max(0.0))}/>
        },
        ShapeKind::Circle { at, radius } => {
            html! { <circle {class} cx={number(at.x)} cy={number(at.y)} r={number(radius.max(0.0))}/> }
        }
        ShapeKind::Line(points) => path(format!("M{}", coordinates(points))),
        ShapeKind::Curve([from, rest @ ..]) => path(format!("M{}C{}", coordinates(&[*from]), coordinates(rest))),
        ShapeKind::Path(data) => path(data.clone()),
        ShapeKind::Text { at, size, anchor, text } => {
            let anchor = match anchor {
                Anchor::Start => "start",
                Anchor::Middle => "middle",
                Anchor::End => "end",
            };
            // The space is not drawn. It keeps the words of a group apart.
            html! {
                <>{ " " }<text {class} x={number(at.x)} y={number(at.y + size * 0.36)} font-size={number(*size)} text-anchor={anchor}>{ text }</text></>
            }
        }
    }
}

fn number(value: f64) -> String {
    format!("{value:.1}")
}

fn coordinates(points: &[Point]) -> String {
    points.iter().map(|at| format!("{:.1} {:.1}", at.x, at.y)).collect::<Vec<_>>().join(" ")
}

/// A stage without gestures.
pub fn with_messages(stage: &Stage, glides: bool, playhead: SharedPlayhead) -> Html {
    html! { <Picture drawing={stage.drawing.clone()} {glides} traffic={(stage.traffic.clone(), playhead)}/> }
}

/// The same SVG without controls or movement, for those who can't wait until Yew renders.
pub fn element(document: &Document, drawing: &Drawing) -> Result<Element, JsValue> {
    let svg = document.create_element_ns(SVG, "svg")?;
    svg.set_attribute("class", &format!("drawing {}", drawing.root.class))?;
    svg.set_attribute("viewBox", &format!("0 0 {:.0} {:.0}", drawing.size.0, drawing.size.1))?;

    append_contents(document, &svg, &drawing.root)?;
    Ok(svg)
}

fn append_contents(document: &Document, parent: &Element, group: &Group) -> Result<(), JsValue> {
    for own in &group.shapes {
        append_html(document, parent, &shape(own))?;
    }

    for inner in &group.groups {
        let element = document.create_element_ns(SVG, "g")?;
        element.set_attribute("class", &inner.class)?;
        element.set_attribute("transform", &format!("translate({})", coordinates(&[inner.at])))?;
        if inner.opacity < 1.0 {
            element.set_attribute("style", &format!("opacity:{:.2}", inner.opacity))?;
        }

        append_contents(document, &element, inner)?;
        parent.append_with_node_1(&element)?;
    }
    Ok(())
}

/// A shape consists of tags and texts.
fn append_html(document: &Document, parent: &Element, html: &Html) -> Result<(), JsValue> {
    match html {
        Html::VText(text) => parent.append_with_str_1(&text.text),
        Html::VList(list) => list.iter().try_for_each(|inner| append_html(document, parent, inner)),
        Html::VTag(tag) => {
            let element = document.create_element_ns(SVG, tag.tag())?;
            tag.attributes.iter().try_for_each(|(name, value)| element.set_attribute(name, value))?;
            tag.children().into_iter().try_for_each(|inner| append_html(document, &element, inner))?;
            parent.append_with_node_1(&element)
        }
        _ => Err("a shape has a component".into()),
    }
}
