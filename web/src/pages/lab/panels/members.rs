//! The current members, and a form to change them.

use crate::widgets::Button;
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::forms::on_submit;
use wasm_bindgen::JsCast;
use web_sys::HtmlSelectElement;
use yew::prelude::*;
use zebu_core::config::MemberKind;
use zebu_core::id::ServerId;
use zebu_core::sim::command::Command;
use zebu_core::sim::view::MembersView;
use zebu_lab_model::action::Action;
use zebu_lab_model::forms::members::{change, config, kind};
use zebu_lab_model::texts::Key;

#[derive(Properties, PartialEq)]
pub struct MembersProps {
    /// All servers, members or not.
    pub servers: Vec<ServerId>,
    /// The configurations as the leader knows them, or else the first server.
    pub members: MembersView,
}

const CHOICES: [(&str, Key, Option<MemberKind>); 3] = [
    ("voter", Key::MembersVoter, Some(MemberKind::Participant)),
    ("observer", Key::MembersObserver, Some(MemberKind::Observer)),
    ("none", Key::MembersNone, None),
];

#[component]
pub fn Members(MembersProps { servers, members }: &MembersProps) -> Html {
    let Lab { texts: t, send } = &use_lab();
    let form = use_node_ref();
    let (fields, ids, now) = (form.clone(), servers.clone(), members.committed.clone());
    let onsubmit = on_submit(send, move || {
        let form = fields.cast::<web_sys::Element>()?;
        let wish = |id: &ServerId| {
            let field = form.query_selector(&format!("[data-member=\"{id}\"]")).ok().flatten()?;
            let value = field.dyn_into::<HtmlSelectElement>().ok()?.value();
            CHOICES.iter().find(|(name, ..)| *name == value).map(|(.., wish)| (*id, *wish))
        };
        let (join, leave) = change(&now, &ids.iter().filter_map(wish).collect::<Vec<_>>());
        Some(Action::Members { join, leave })
    });

    html! {
        <section class="members-pane">
            <p data-testid="members">{ config(t, &members.committed) }</p>
            if let Some(proposed) = &members.proposed {
                <p class="proposed" data-testid="members-proposed">{ t.fill(Key::MembersProposed, &[("what", &config(t, proposed))]) }</p>
            }
            <Button label={t.t(Key::MembersNew)} action={Action::Command(Command::NewServer)}/>
            <details>
                <summary>{ t.t(Key::MembersChange) }</summary>
                <form ref={form} {onsubmit}>
                    { for servers.iter().map(|id| html! {
                        <label key={id.0}>{ t.fill(Key::PlaceServer, &[("id", id)]) }
                            <select data-member={id.to_string()}>
                                { for CHOICES.iter().map(|(name, key, wish)| html! {
                                    <option value={*name} selected={kind(&members.committed, *id) == *wish}>{ t.t(*key) }</option>
                                }) }
                            </select>
                        </label>
                    }) }
                    <button type="submit" class="btn primary">{ t.t(Key::MembersGo) }</button>
                </form>
            </details>
        </section>
    }
}
