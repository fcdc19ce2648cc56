//! The form in a client's menu. It is filled in already, so that one more click writes, reads or watches a value.

use crate::pages::lab::stage::client_actions;
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::forms::value_at;
use std::rc::Rc;
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::command::ClientId;
use zebu_core::sim::view::WorldView;
use zebu_lab_model::action::Action;
use zebu_lab_model::forms::client_menu::{usual_path, watch};
use zebu_lab_model::forms::request::{is_running, next_value, read, write};
use zebu_lab_model::islands;
use zebu_lab_model::texts::{Key, Texts};

#[derive(Properties, PartialEq)]
pub struct WriteFormProps {
    pub client: ClientId,
    /// The znode whose value the servers show.
    pub subject: Option<String>,
    /// The server beside which the client is drawn.
    pub home: Option<ServerId>,
    pub view: Rc<WorldView>,
}

#[component]
pub fn WriteForm(WriteFormProps { client, subject, home, view }: &WriteFormProps) -> Html {
    let lab = use_lab();
    let Lab { texts: t, send } = &lab;
    // On real servers, the znode that was written last belongs to somebody's application.
    let path = use_state(|| if t.is_real { "/x".into() } else { usual_path(view, subject.as_deref()) });
    let offered = use_state(|| (*path).clone());
    let value = use_state(|| next_value(view, &path));

    // In some runs a client reaches every server. During a partition it should first ask on the side where it stands.
    let server = use_state(|| home.filter(|home| is_running(view, *home) && islands::of(view).len() > 1));

    let (client, via) = (*client, *server);
    let problem = use_state(|| None);
    let ask = |line: Result<String, Key>| {
        let (send, problem) = (send.clone(), problem.setter());
        Callback::from(move |event: Event| {
            event.prevent_default();
            match line.clone() {
                Ok(line) => {
                    send.emit(Action::Menu(None));
                    send.emit(Action::Ask { client, via, line });
                }
                Err(key) => problem.set(Some(key)),
            }
        })
    };
    let field = |label: String, text: &UseStateHandle<String>| {
        let setter = text.setter();
        let oninput = move |event: InputEvent| setter.set(value_at(&event));
        html! {
            <label>{ label }<input type="text" value={(**text).clone()} {oninput} maxlength="180" spellcheck="false" autocapitalize="off"/></label>
        }
    };
    let button = |label: Key, line: Result<String, Key>| {
        let onclick = ask(line).reform(|event: MouseEvent| event.into());
        html! { <button type="button" class="btn" {onclick}>{ t.t(label) }</button> }
    };

    let is_zookeeper = view.servers.iter().all(|server| server.protocol.is_none());
    let has_sessions = is_zookeeper && !t.is_real && !t.is_about_seat;
    html! {
        <form class="write-form" onsubmit={ask(write(view, &path, &value)).reform(|event: SubmitEvent| event.into())}>
            { field(t.t(Key::RequestPath), &path) }
            { field(t.t(Key::RequestValue), &value) }
            { server_field(t, view, &server) }
            <button type="submit" class="btn primary">{ t.t(Key::RequestWrite) }</button>
            if is_zookeeper { { button(Key::RequestRead, read(&path)) } }
            if has_sessions {
                { button(Key::RequestWatch, watch(view, &path)) }
                { client_actions::with_session(&lab, view, client, via, (*path != *offered).then_some(path.as_str())) }
            }
            if let Some(key) = *problem { <p role="alert">{ t.t(key) }</p> }
        </form>
    }
}

fn server_field(t: &Texts, view: &WorldView, chosen: &UseStateHandle<Option<ServerId>>) -> Html {
    let setter = chosen.setter();
    let onchange = move |event: Event| setter.set(value_at(&event).parse().ok().map(ServerId));
    let option = |id: ServerId| html! { <option selected={**chosen == Some(id)}>{ id.to_string() }</option> };
    html! {
        <label class="write-server">{ t.t(Key::RequestServer) }
            <select {onchange}>
                <option selected={chosen.is_none()}>{ t.t(Key::ClientViaSame) }</option>
                { for view.servers.iter().map(|server| option(server.id)) }
            </select>
        </label>
    }
}
