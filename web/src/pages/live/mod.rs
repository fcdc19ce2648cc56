//! What only Live has: the views of health, applications and incidents, and the facts of real servers and znodes.

pub mod applications;
pub mod bar;
pub mod health;
pub mod incidents;
pub mod requests;
pub mod server;
mod value;
pub mod znode;

use yew::prelude::*;
use zebu_lab_model::live::wording as live;
use zebu_lab_model::texts::{Key, Texts};
use zebu_live::client::Client;

/// A sentence about what isn't known.
fn gap(words: String) -> Html {
    html! { <p class="live-gap">{ words }</p> }
}

/// A sentence that says that there is nothing, or that it is being read.
fn remark(words: String) -> Html {
    html! { <p class="quiet">{ words }</p> }
}

/// A list of names and values. Each name is the key of a text.
fn facts(t: &Texts, rows: Vec<(Key, String)>) -> Html {
    let row =
        |(key, value): (Key, String)| html! { <><dt>{ t.t(key) }</dt><dd data-fact={key.name()}>{ value }</dd></> };
    html! { <dl class="facts">{ rows.into_iter().map(row).collect::<Html>() }</dl> }
}

/// A client's address, with its session in small type.
fn client(t: &Texts, client: &Client) -> Html {
    let (name, more) = live::client(t, client);
    html! { <span class="live-client"><b>{ name }</b>{ " " }<small>{ more }</small></span> }
}

fn list(class: &'static str, items: Vec<Html>) -> Html {
    html! { <ul {class}>{ items }</ul> }
}

fn heading(words: String) -> Html {
    html! { <h3>{ words }</h3> }
}
