//! The legend: the signs that are in the picture now, and no others.

use crate::widgets::context::use_lab;
use crate::widgets::picture::Picture;
use crate::widgets::{Button, icons};
use std::rc::Rc;
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::action::view_options::ViewAction;
use zebu_lab_model::drawing::parts::{self, EntryState};
use zebu_lab_model::drawing::{Anchor, Drawing, Group, point};
use zebu_lab_model::geometry::{Area, Point};
use zebu_lab_model::pictures::legend::Legend as Model;
use zebu_lab_model::pictures::legend::explanation;
use zebu_lab_model::pictures::tree::signs;
use zebu_lab_model::texts::Key;

#[derive(Properties, PartialEq)]
pub struct LegendProps {
    pub legend: Model,
}

#[component]
pub fn Legend(LegendProps { legend }: &LegendProps) -> Html {
    let t = use_lab().texts;
    html! {
        <section class="legend-box" data-testid="legend" aria-label={t.t(Key::LegendButton)}>
            <div class="legend-head">
                <h2>{ t.t(Key::LegendButton) }</h2>
                <Button class="icon-only tiny" label={t.t(Key::LegendClose)} action={Action::View(ViewAction::Legend)}>{ icons::close() }</Button>
            </div>
            <ul>
                { for legend.signs.iter().map(|(sign, text)| html! {
                    <li key={*sign} data-glyph={*sign}>
                        <span class="legend-sign" aria-hidden="true"><Picture drawing={sample(sign)}/></span>
                        <span>{ t.t(*text) }</span>
                    </li>
                }) }
                { for legend.kinds.iter().map(|kind| {
                    let text = t.t(explanation(*kind));
                    html! { <li key={kind.name()} data-kind={kind.name()}><b>{ kind.name() }</b><span>{ text }</span></li> }
                }) }
            </ul>
        </section>
    }
}

/// The sign itself, small, with the styles that it has in the picture.
fn sample(name: &str) -> Drawing {
    let (middle, ends) = (Point::default(), [point(-22.0, 0.0), point(22.0, 0.0)]);
    let frame = Area::around(middle, 36.0, 20.0);
    let entry = |state, content| parts::entry("", frame, 13.0, state, content);
    let mut sign = Group::new(name, "e1").class(name).at(point(28.0, 14.0));
    match name {
        "island" => {
            sign.line("partition-line", &[point(3.0, -11.0), point(-3.0, -4.0), point(3.0, 4.0), point(-3.0, 11.0)])
        }
        "epoch" => sign.add(entry(EntryState::Committed, "1")),
        "leader" | "hollow-crown" => sign.add(parts::crown(18.0, name == "leader")),
        "follows" | "cut" | "one-way" | "slow" => sign.line("link-line", &ends),
        "proposed" => sign.add(entry(EntryState::Proposed, "A")),
        "committed" => sign.add(entry(EntryState::Committed, "A")),
        "discarded" => sign.add(entry(EntryState::Discarded, "A")),
        "unapplied" => {
            sign.add(entry(EntryState::Proposed, "A"));
            sign.add(parts::tick(frame, 13.0));
        }
        "unwritten" => sign.add(entry(EntryState::Proposed, "A").class("is-waiting")),
        "snapshot" => sign.add(entry(EntryState::InSnapshot, "A")),
        "faded" => sign.add(entry(EntryState::Committed, "A").class("is-faded")),
        "attention" => sign.rect("marker", frame, 5.0),
        "meter" => sign.add(parts::meter("", &[String::new()], 2, 3, 9.0).at(ends[0])),
        "request" => sign.circle("timer-left", middle, 8.0),
        "reply" | "lost" => sign.circle("entry-box", middle, 8.0),
        "heartbeat" => sign.circle("timer-left", middle, 3.5),
        "znode" => sign.rect("znode-box", frame, 3.0),
        "owner" => sign.add(signs::ring(12.0, None)),
        "watch" => sign.add(signs::eye(18.0)),
        "fired" => sign.add(signs::bolt(18.0)),
        "lit" => sign.circle("server-halo", middle, 11.0),
        "client" => {
            sign.circle("client-face", middle, 11.0);
            sign.text("client-name", middle, 13.0, Anchor::Middle, "A");
        }
        _ => sign.circle("server-frame", middle, 11.0),
    }
    if matches!(name, "cut" | "one-way" | "down" | "lost") {
        parts::cross(&mut sign, "alarm-line", middle, 5.0);
    }
    if name == "one-way" {
        parts::arrowhead(&mut sign, "alarm-line", ends[0], point(-10.0, 0.0), 7.0);
    }

    let mut root = Group::new("sign", "");
    root.add(sign);
    Drawing { size: (56.0, 28.0), root: Rc::new(root) }
}
