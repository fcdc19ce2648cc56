//! Clients: who is there, what each waits for, and a line to type.

use crate::pages::lab::panels::recipes::{RecipeForm, RecipeRow, client_list, fault_buttons};
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::forms::{keep, on_submit};
use crate::widgets::{Button, icons};
use web_sys::HtmlInputElement;
use yew::prelude::*;
use zebu_core::id::{ServerId, SessionId};
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::view::ClientView;
use zebu_core::sim::view::TranscriptEntry;
use zebu_lab_model::action::Action;
use zebu_lab_model::texts::messages;
use zebu_lab_model::texts::{Key, Texts, members, responses};

#[derive(Properties, PartialEq)]
pub struct ClientsProps {
    pub clients: Vec<ClientView>,
    pub servers: Vec<ServerId>,
    /// The name of the next new one.
    pub free: ClientId,
    /// What the leader has left of each session: microseconds, and of how many.
    pub left: Vec<(SessionId, u64, u64)>,
    /// Whether they can run recipes, be frozen and be cut off.
    pub recipes: bool,
}

const LINES: usize = 3;

#[component]
pub fn Clients(ClientsProps { clients, servers, free, left, recipes }: &ClientsProps) -> Html {
    let Lab { texts: t, send } = &use_lab();
    let who = use_state(|| None::<u32>);
    let via = use_state(|| None::<i64>);
    let line = use_state(|| String::from("create /a 1"));
    let field = use_node_ref();
    let usable: Vec<&ClientView> = clients.iter().filter(|c| !c.ended).collect();
    // The chosen one; else the first that can be asked; else a new one.
    let chosen = match *who {
        Some(n) if n == free.0 || usable.iter().any(|c| c.id.0 == n) => ClientId(n),
        _ => usable.first().map_or(*free, |c| c.id),
    };
    let (typed_in, through) = (field.clone(), via.map(ServerId));
    let onsubmit = on_submit(send, move || {
        let input = typed_in.cast::<HtmlInputElement>()?;
        input.select();
        Some(Action::Ask { client: chosen, via: through, line: input.value() })
    });

    html! {
        <section class="clients-pane">
            <form class="ask" {onsubmit}>
                { client_list(t, usable.iter().map(|c| c.id), *free, chosen, &who) }
                <label>{ t.t(Key::ClientVia) }
                    <select onchange={keep(&via, |id| id.parse().ok())} aria-label={t.t(Key::ClientVia)}>
                        <option value="" selected={via.is_none()}>{ t.t(Key::ClientViaSame) }</option>
                        { for servers.iter().map(|s| html! {
                            <option value={s.to_string()} selected={*via == Some(s.0)}>{ s.to_string() }</option>
                        }) }
                    </select>
                </label>
                <label class="line">{ t.t(Key::ClientLine) }
                    <input ref={field} type="text" aria-label={t.t(Key::ClientLine)} value={(*line).clone()} oninput={keep(&line, |line| line)} spellcheck="false"
                        autocomplete="off" autocapitalize="off" list="operations" maxlength="400"/>
                </label>
                <datalist id="operations">
                    { for ["create /a 1", "create -e /mine here", "create -s /queue- job", "set /a 2", "get -w /a", "ls /", "stat /a",
                        "delete /a", "sync /", "close"].iter().map(|o| html! { <option value={*o}/> }) }
                </datalist>
                <button type="submit" class="btn primary">{ t.t(Key::ClientSend) }</button>
            </form>
            if *recipes {
                <RecipeForm clients={usable.iter().map(|c| c.id).collect::<Vec<_>>()} free={*free}/>
            }
            if clients.is_empty() {
                <p class="quiet">{ t.t(Key::ClientNone) }</p>
                <p class="quiet mono small">{ t.t(Key::ClientExamples) }</p>
            }
            <ul class="client-list">
                { for clients.iter().rev().map(|c| client(t, c, left, *recipes)) }
            </ul>
        </section>
    }
}

/// A text, folded behind its brief form if it has one.
fn folded(brief: Option<String>, whole: String, show: fn(String) -> Html) -> Html {
    match brief {
        Some(brief) => html! {
            <details class="brief"><summary>{ show(brief) }</summary><p class="mono">{ whole }</p></details>
        },
        None => show(whole),
    }
}

fn exchange(t: &Texts, entry: &TranscriptEntry) -> Html {
    let code = |text| html! { <code>{ text }</code> };
    let answer = |text| html! { <span class="answer">{ text }</span> };

    match entry {
        TranscriptEntry::WatchEvent(event) => {
            html! { <li class="event">{ code(messages::watch_event(t, event)) }</li> }
        }
        TranscriptEntry::Request(request, response) => html! {
            <li class={classes!((entry.has_failed() || entry.is_rolled_back()).then_some("failed"))}>
                { folded(members::brief_request(t, request), request.line.to_string(), code) }
                if let Some(response) = response {
                    { folded(members::brief_response(t, response), responses::whole(t, response), answer) }
                } else {
                    <span class="wait">{ t.t(Key::ClientWaiting) }</span>
                }
            </li>
        },
    }
}

fn client(t: &Texts, c: &ClientView, left: &[(SessionId, u64, u64)], recipes: bool) -> Html {
    let ends = left.iter().find(|(id, ..)| Some(*id) == c.session);
    let state = if c.ended {
        t.t(Key::ClientEnded)
    } else if c.paused {
        t.t(Key::RecipePanelFrozen)
    } else if c.cut {
        t.t(Key::RecipePanelOff)
    } else if c.connected {
        t.t(Key::ClientConnected)
    } else {
        t.t(Key::ClientConnecting)
    };
    let place = match c.server.filter(|_| !c.ended) {
        Some(s) => t.fill(Key::ClientAt, &[("id", &s)]),
        None => t.t(Key::ClientNowhere),
    };
    let skip = c.transcript.len().saturating_sub(LINES);
    html! {
        <li key={c.id.0} class={classes!("client-item", c.ended.then_some("ended"))} data-client={c.id.to_string()}>
            <div class="client-head">
                <b>{ c.id.to_string() }</b>
                <span>{ place }</span>
                <span class={classes!("client-state", (c.connected && !c.paused).then_some("is-ok"))}>{ state }</span>
                if !c.ended {
                    if recipes { { fault_buttons(t, c) } }
                    <Button class="tiny" label={t.fill(Key::ClientClose, &[("id", &c.id)])}
                        action={Action::Command(Command::CloseSession { client: c.id })}>{ icons::close() }</Button>
                    <Button class="tiny" label={t.fill(Key::ClientKill, &[("id", &c.id)])}
                        action={Action::Command(Command::KillClient { client: c.id })}>{ icons::kill() }</Button>
                }
            </div>
            if let Some(session) = c.session {
                <p class="session">
                    { t.session(session) }
                    if let Some((_, left, of)) = ends {
                        <i class="session-left" style={format!("--share:{:.2}", *left as f64 / (*of).max(1) as f64)}
                            title={t.fill(Key::RecipePanelExpires, &[("time", &t.duration(*left))])}></i>
                    }
                </p>
            }
            <RecipeRow client={c.clone()}/>
            <ol class="talk">
                { for c.transcript.iter().skip(skip).map(|entry| exchange(t, entry)) }
            </ol>
        </li>
    }
}
