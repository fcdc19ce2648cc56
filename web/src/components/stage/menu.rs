//! The menu of a server, link or message on the stage.

use crate::components::faults::{LinkForm, message_menu, message_name};
use crate::components::{Button, Dispatch, power};
use crate::scene::space::Point;
use crate::state::{Action, Target};
use crate::texts::Texts;
use std::rc::Rc;
use web_sys::HtmlElement;
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{Command, DiskDamage};
use zebu_core::sim::fault::ActiveFaults;
use zebu_core::sim::view::{DisplayState, ServerView, WorldView};

/// Properties of [`Menu`].
#[derive(Properties, PartialEq)]
pub struct Props {
    /// Texts.
    pub texts: Rc<Texts>,
    /// Of what.
    pub target: Target,
    /// Where that is on the stage.
    pub at: Point,
    /// Size of the stage.
    pub size: (f64, f64),
    /// The picture.
    pub view: Rc<WorldView>,
    /// What was done to links and messages.
    pub active_faults: Rc<ActiveFaults>,
    /// Where actions go.
    pub send: Dispatch,
}

/// The menu.
#[component]
pub fn Menu(props: &Props) -> Html {
    let Props { texts: t, target, at, size, view, active_faults, send } = props;
    let node = use_node_ref();
    {
        let node = node.clone();
        use_effect_with(*target, move |_| {
            let first = node.cast::<HtmlElement>().and_then(|e| e.query_selector("button").ok().flatten());
            if let Some(button) = first.and_then(|b| wasm_bindgen::JsCast::dyn_into::<HtmlElement>(b).ok()) {
                // Focus is a help, not a condition: a refusal changes nothing.
                let _ = button.focus();
            }
        });
    }
    let inside = match target {
        Target::Server(id) => match view.servers.iter().find(|s| s.id == *id) {
            Some(server) => server_menu(t, server),
            None => return html! {},
        },
        Target::Client(_) => html! {},
        Target::Link(a, b) => html! {
            <>
                { link_menu(t, view, *a, *b) }
                if !t.is_real { { link_numbers(view, active_faults, *a, *b) } }
            </>
        },
        Target::Message(id) => match view.flights.iter().find(|f| f.id == *id) {
            Some(flight) => message_menu(t, flight, active_faults.held.contains(id)),
            None => return html! {},
        },
    };
    let left = at.x.clamp(110.0, (size.0 - 110.0).max(110.0));
    let below = at.y < size.1 * 0.55;
    // A long menu stays on the stage, and scrolls where that is lower than the menu.
    let height = match target {
        // A server that is down offers ways to damage its disk.
        Target::Server(id) if view.servers.iter().any(|s| s.id == *id && s.state == DisplayState::Down) => 250.0,
        Target::Server(_) | Target::Client(_) => 0.0,
        Target::Link(..) => 400.0,
        Target::Message(_) => 320.0,
    };
    let style = if height > 0.0 {
        let top = (at.y + 26.0).min(size.1 - height - 8.0).max(8.0);
        format!("left:{left:.0}px;top:{top:.0}px;max-height:{:.0}px", (size.1 - top - 8.0).max(120.0))
    } else if below {
        format!("left:{left:.0}px;top:{:.0}px", at.y + 26.0)
    } else {
        format!("left:{left:.0}px;bottom:{:.0}px", size.1 - at.y + 26.0)
    };
    html! {
        <div class="menu" role="group" {style} ref={node} aria-label={title(t, view, *target)}>
            <p class="menu-title">{ title(t, view, *target) }</p>
            { inside }
        </div>
    }
}

fn title(t: &Texts, view: &WorldView, target: Target) -> String {
    match target {
        Target::Server(id) => t.fill("tab.inspect", &[("id", &id)]),
        Target::Client(id) => id.to_string(),
        Target::Link(a, b) => format!("{a}–{b}"),
        Target::Message(id) => view.flights.iter().find(|f| f.id == id).map(message_name).unwrap_or_default(),
    }
}

fn server_menu(t: &Texts, s: &ServerView) -> Html {
    html! {
        <>
            { power(t, s.id, s.state, s.paused, true) }
            if s.state != DisplayState::Down {
                <Button label={t.fill("do.select", &[("id", &s.id)])} action={Action::Select(s.id)}/>
            } else if !t.is_real {
                { damage(t, s.id, "do.damage.snapshot", DiskDamage::NewestSnapshot) }
                { damage(t, s.id, "do.damage.log", DiskDamage::MiddleOfLog) }
                { damage(t, s.id, "do.damage.all", DiskDamage::Everything) }
            }
        </>
    }
}

fn damage(t: &Texts, server: ServerId, key: &str, what: DiskDamage) -> Html {
    let action = Action::Command(Command::Damage { server, what });
    html! { <Button label={t.fill(key, &[("id", &server)])} {action}/> }
}

fn link_numbers(view: &WorldView, active_faults: &ActiveFaults, a: ServerId, b: ServerId) -> Html {
    let delay = view.links.iter().find(|l| l.from == a && l.to == b).map_or(0, |l| l.delay_ms);
    let noise = active_faults.links.iter().find(|l| l.from == a && l.to == b);
    let now = noise.map_or([delay, 0, 0, 0], |l| [delay, l.jitter_ms, l.loss_percent, l.copy_percent]);
    html! { <LinkForm ends={(a, b)} {now}/> }
}

fn link_menu(t: &Texts, view: &WorldView, a: ServerId, b: ServerId) -> Html {
    let cut = |from: ServerId, to: ServerId| view.links.iter().any(|l| l.from == from && l.to == to && l.cut);
    let one = |from: ServerId, to: ServerId| {
        let (key, command) = if cut(from, to) {
            ("do.heal.one", Command::Heal { from, to, both: false })
        } else {
            ("do.cut.one", Command::Cut { from, to, both: false })
        };
        html! { <Button label={t.fill(key, &[("a", &from), ("b", &to)])} action={Action::Command(command)}/> }
    };
    let (key, command) = if cut(a, b) && cut(b, a) {
        ("do.heal", Command::Heal { from: a, to: b, both: true })
    } else {
        ("do.cut", Command::Cut { from: a, to: b, both: true })
    };
    html! {
        <>
            <Button label={t.fill(key, &[("a", &a), ("b", &b)])} action={Action::Command(command)}/>
            { one(a, b) }
            { one(b, a) }
            if !t.is_real {
                <Button label={t.fill("do.reset", &[("a", &a), ("b", &b)])} action={Action::Command(Command::Reset { a, b })}/>
            }
        </>
    }
}
