//! The menu of a server, site, client, link or message in a picture.

use crate::pages::lab::faults::{LinkForm, message_list, message_menu, message_name};
use crate::pages::lab::stage::client_actions;
use crate::pages::lab::stage::write_form::WriteForm;
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::{Button, icons, power};
use std::rc::Rc;
use wasm_bindgen::JsCast;
use web_sys::{Element, HtmlElement, SvgElement};
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command, DiskDamage};
use zebu_core::sim::deployment::Location;
use zebu_core::sim::fault::ActiveFaults;
use zebu_core::sim::view::{ClientView, DisplayState, Flight, Place, ServerView, WorldView};
use zebu_lab_model::action::{Action, Panel, Target, TreeAction};
use zebu_lab_model::geometry::Point;
use zebu_lab_model::pictures::stage::gestures::moves::{self, MovableClient, Offer};
use zebu_lab_model::texts::{Key, Texts, capital, failures};

/// The width of a menu, as in its style sheet, and its distance from the middle of its target.
const WIDTH: f64 = 280.0;
const DISTANCE: f64 = 60.0;

#[derive(Properties, PartialEq)]
pub struct StageMenuProps {
    pub target: Target,
    /// Where that is on the stage.
    pub at: Point,
    pub size: (f64, f64),
    pub view: Rc<WorldView>,
    /// What was done to links and messages.
    pub active_faults: Rc<ActiveFaults>,
    /// The znode whose value the servers show.
    pub subject: Option<String>,
    /// For a client: the server beside which it is drawn.
    pub home: Option<ServerId>,
    pub movable_clients: Vec<MovableClient>,
    /// The messages in transit that can be chosen.
    pub messages: Vec<Flight>,
    /// The name that a new client gets.
    pub free_client: ClientId,
    /// The target, if it is a site.
    pub site: Option<Location>,
    pub timed_faults: Html,
    /// What a puzzle offers in place of the usual content.
    pub puzzle_moves: Option<Html>,
}

#[component]
pub fn Menu(props: &StageMenuProps) -> Html {
    let StageMenuProps { target, at, size, view, active_faults, .. } = props;
    let (lab, node) = (use_lab(), use_node_ref());

    // The menu of a message goes with it, and has to give the focus back then.
    let is_gone = matches!(target, Target::Message(id) if view.flights.iter().all(|flight| flight.id != *id));
    use_effect_with((*target, is_gone, node.clone()), |(.., menu)| take_focus(menu));

    let t = &lab.texts;
    let inside = match target {
        Target::Server(id) => match view.servers.iter().find(|s| s.id == *id) {
            Some(server) => {
                let moves = move_buttons(&lab, moves::of_server(view, *id, t));
                html! { <>{ server_menu(t, server) }{ moves }{ new_client(t, server, props.free_client) }</> }
            }
            None => return html! {},
        },
        Target::Site(_) => html! {},
        Target::Client(id) => client_menu(&lab, *id, props),
        Target::Link(a, b) => html! {
            <>
                { link_menu(t, view, *a, *b) }
                { messages_at(t, &[Place::Server(*a), Place::Server(*b)], props) }
                if !t.is_real { { link_numbers(view, active_faults, *a, *b) } }
            </>
        },
        Target::Message(id) => match view.flights.iter().find(|f| f.id == *id) {
            Some(flight) => message_menu(t, flight, active_faults.held.contains(id)),
            None => return html! {},
        },
    };
    html! {
        <div class="menu" role="group" style={position(*at, *size)} ref={node} aria-label={title(t, props)}>
            <p class="menu-title">
                { title(t, props) }
                <Button class="icon-only tiny ghost" label={t.t(Key::CommandClose)} action={Action::Menu(None)}>{ icons::close() }</Button>
            </p>
            { props.puzzle_moves.clone().unwrap_or(inside) }
            { props.timed_faults.clone() }
        </div>
    }
}

/// Beside its target, and within the picture however high the menu is.
fn position(at: Point, (width, height): (f64, f64)) -> String {
    let left = if at.x < width / 2.0 { at.x + DISTANCE } else { at.x - DISTANCE - WIDTH };
    let (left, share) = (left.min(width - WIDTH).max(0.0), (at.y / height * 100.0).clamp(0.0, 100.0));
    format!("left:{left:.0}px;top:{share:.1}%;translate:0 -{share:.1}%")
}

/// Moves the focus into the menu, and returns what moves it back. Focus is only a help, so a refusal changes nothing.
fn take_focus(menu: &NodeRef) -> impl FnOnce() + use<> {
    let focus = |element: Option<Element>| {
        let Some(element) = element else { return };
        element.dyn_ref::<HtmlElement>().map(HtmlElement::focus);
        element.dyn_ref::<SvgElement>().map(SvgElement::focus);
    };
    let menu = menu.cast::<Element>();
    let opener = menu.as_ref().and_then(|menu| menu.owner_document()?.active_element());
    // After a click, Space should still pause the run instead of opening the menu again.
    let opener = opener.filter(|opener| opener.matches(":focus-visible") == Ok(true));
    focus(menu.and_then(|menu| menu.query_selector(":not(.menu-title) > button, .timed-form select").ok()?));
    move || focus(opener)
}

fn client_menu(lab: &Lab, client: ClientId, props: &StageMenuProps) -> Html {
    let StageMenuProps { view, subject, home, movable_clients, .. } = props;
    let t = &lab.texts;
    let known = view.clients.iter().find(|known| known.id == client);
    if let Some(ended) = known.filter(|known| known.ended) {
        return client_actions::after_end(lab, view, ended, *home);
    }

    let movable = movable_clients.iter().find(|movable| movable.id == client);
    let is_simulated_zookeeper = !t.is_real && view.servers.iter().all(|server| server.protocol.is_none());
    html! {
        <>
            <WriteForm key={client.0} {client} subject={subject.clone()} home={*home} view={view.clone()}/>
            if let Some(movable) = movable { { move_buttons(lab, moves::of_client(view, *movable, t)) } }
            { messages_at(t, &[Place::Client(client)], props) }
            if let Some(known) = known {
                if is_simulated_zookeeper { { client_faults(t, known) } }
                <Button label={t.fill(Key::ClientKill, &[("id", &client)])} action={Action::Command(Command::KillClient { client })}/>
            }
        </>
    }
}

/// A server that doesn't serve yet turns the client away, and it tries again.
fn new_client(t: &Texts, server: &ServerView, client: ClientId) -> Html {
    let action = Action::Command(Command::Connect { client, server: server.id });
    let is_running = server.state != DisplayState::Down && !server.paused;
    html! { if is_running && !t.is_real { <Button label={t.t(Key::ServerNewClient)} {action}/> } }
}

fn client_faults(t: &Texts, known: &ClientView) -> Html {
    let client = known.id;
    let faults = [
        if known.paused {
            (Key::RecipePanelThaw, Command::ResumeClient { client })
        } else {
            (Key::RecipePanelFreeze, Command::PauseClient { client })
        },
        if known.cut {
            (Key::RecipePanelHeal, Command::HealClient { client })
        } else {
            (Key::RecipePanelCut, Command::CutClient { client })
        },
    ];
    let button =
        |(key, command)| html! { <Button label={t.fill(key, &[("id", &client)])} action={Action::Command(command)}/> };
    faults.into_iter().map(button).collect()
}

/// The messages that have all these ends. In the picture, the keyboard can't reach them, and a finger may miss.
fn messages_at(t: &Texts, ends: &[Place], StageMenuProps { messages, active_faults, .. }: &StageMenuProps) -> Html {
    let has_ends = |flight: &&Flight| ends.iter().all(|end| [flight.from, flight.to].contains(end));
    let messages: Vec<Flight> = messages.iter().filter(has_ends).cloned().collect();
    html! { if !t.is_real && !messages.is_empty() { { message_list(t, &messages, active_faults) } } }
}

/// What dragging does, for the keyboard.
fn move_buttons(Lab { send, .. }: &Lab, offers: Vec<Offer>) -> Html {
    let button = |Offer { label, commands }| {
        let send = send.clone();
        let onclick = move |_| {
            commands.iter().for_each(|command| send.emit(Action::Command(command.clone())));
            send.emit(Action::Menu(None));
        };
        html! { <button type="button" class="btn move-server" {onclick}>{ label }</button> }
    };
    offers.into_iter().map(button).collect()
}

fn title(t: &Texts, StageMenuProps { view, target, site, .. }: &StageMenuProps) -> String {
    match *target {
        Target::Site(_) => site.as_ref().map_or_default(|site| capital(&failures::location(t, site))),
        Target::Server(id) => t.fill(Key::InspectorTitle, &[("id", &id)]),
        Target::Client(id) => t.fill(Key::RequestClient, &[("id", &id)]),
        Target::Link(a, b) => format!("{a}–{b}"),
        Target::Message(id) => {
            view.flights.iter().find(|f| f.id == id).map_or_default(|flight| message_name(t, flight))
        }
    }
}

fn server_menu(t: &Texts, s: &ServerView) -> Html {
    html! {
        <>
            <div class="menu-row">{ power(t, s.id, s.state, s.paused) }</div>
            if s.state != DisplayState::Down && s.protocol.is_none() {
                <Button label={t.t(Key::ServerShowZnodes)} action={Action::from(TreeAction::Server(s.id))}/>
            }
            <Button label={t.fill(Key::CommandSelect, &[("id", &s.id)])} action={Action::Show(Panel::Server)}/>
            if s.state == DisplayState::Down && !t.is_real {
                { damage(t, s.id, Key::CommandDamageSnapshot, DiskDamage::NewestSnapshot) }
                { damage(t, s.id, Key::CommandDamageLog, DiskDamage::MiddleOfLog) }
                { damage(t, s.id, Key::CommandDamageAll, DiskDamage::Everything) }
            }
        </>
    }
}

fn damage(t: &Texts, server: ServerId, key: Key, what: DiskDamage) -> Html {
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
            (Key::CommandHealOne, Command::Heal { from, to, both: false })
        } else {
            (Key::CommandCutOne, Command::Cut { from, to, both: false })
        };
        html! { <Button label={t.fill(key, &[("a", &from), ("b", &to)])} action={Action::Command(command)}/> }
    };
    let (key, command) = if cut(a, b) && cut(b, a) {
        (Key::CommandHeal, Command::Heal { from: a, to: b, both: true })
    } else {
        (Key::CommandCut, Command::Cut { from: a, to: b, both: true })
    };
    html! {
        <>
            <Button label={t.fill(key, &[("a", &a), ("b", &b)])} action={Action::Command(command)}/>
            { one(a, b) }
            { one(b, a) }
            if !t.is_real {
                <Button label={t.fill(Key::CommandReset, &[("a", &a), ("b", &b)])} action={Action::Command(Command::Reset { a, b })}/>
            }
        </>
    }
}
