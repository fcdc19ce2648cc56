//! The buttons of a client's menu that need no input.

use crate::widgets::context::Lab;
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::{ClientView, WorldView};
use zebu_lab_model::action::Action;
use zebu_lab_model::forms::client_menu::{self, LockOffer};
use zebu_lab_model::texts::Key;

/// An ephemeral znode and the lock. `via` is the server to which a new client connects, and `typed` is the path,
/// if the user has changed it.
pub fn with_session(lab: &Lab, view: &WorldView, client: ClientId, via: Option<ServerId>, typed: Option<&str>) -> Html {
    let t = &lab.texts;
    let known = view.clients.iter().find(|known| known.id == client);
    let ephemeral = Action::Ask { client, via, line: client_menu::ephemeral(view, client, typed) };

    let lock = LockOffer::of(view, known).map(|offer| {
        let label = t.t(offer.label());
        let actions = match offer {
            LockOffer::Take(line) => {
                let connection = via.filter(|_| known.is_none()).map(|server| Command::Connect { client, server });
                connection.map(Action::Command).into_iter().chain(client_menu::take_lock(view, client, line)).collect()
            }
            LockOffer::Release | LockOffer::StopWaiting => {
                vec![Action::Command(Command::ControlRecipe { client, line: "stop".into() })]
            }
        };
        button(lab, label, actions)
    });
    html! { <>{ button(lab, t.t(Key::RequestEphemeral), vec![ephemeral]) }{ lock }</> }
}

/// The menu of a client that has stopped, or whose session has ended.
pub fn after_end(lab: &Lab, view: &WorldView, client: &ClientView, home: Option<ServerId>) -> Html {
    let t = &lab.texts;
    match client_menu::restart(view, client, home) {
        _ if t.is_real => html! { <p>{ t.t(Key::ClientEnded) }</p> },
        Some(command) => html! {
            <>
                <p>{ t.t(Key::ClientEnded) }</p>
                { button(lab, t.fill(Key::RequestRestart, &[("id", &client.id)]), vec![Action::Command(command)]) }
            </>
        },
        None => html! { <p class="menu-why">{ t.t(Key::EventKillclientWhy) }</p> },
    }
}

/// It closes the menu, which would cover what happens next.
fn button(Lab { send, .. }: &Lab, label: String, actions: Vec<Action>) -> Html {
    let send = send.clone();
    let onclick = move |_| {
        send.emit(Action::Menu(None));
        for action in &actions {
            send.emit(action.clone());
        }
    };
    html! { <button type="button" class="btn" {onclick}>{ label }</button> }
}
