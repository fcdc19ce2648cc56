//! The popover of a znode: its facts, and requests that change or watch it.

use super::focus::use_focus;
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::icons;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::command::ClientId;
use zebu_lab_model::action::{Action, TreeAction};
use zebu_lab_model::forms::request::word;
use zebu_lab_model::forms::znode::child;
use zebu_lab_model::geometry::Point;
use zebu_lab_model::pictures::tree::Details;
use zebu_lab_model::texts::Key;

/// The options of `create`, and the texts for the kinds that they make.
const KINDS: [(&str, Key); 5] = [
    ("", Key::ZnodesKindPersistent),
    ("-e ", Key::ZnodesKindEphemeral),
    ("-s ", Key::ZnodesKindSequential),
    ("-e -s ", Key::ZnodesKindEphemeralSequential),
    ("-c ", Key::ZnodesKindContainer),
];

#[derive(Properties, PartialEq)]
pub(super) struct PopoverProps {
    pub details: Details,
    /// The server whose znode it is.
    pub server: ServerId,
    /// The place of the znode, as shares of the picture.
    pub at: Point,
    /// Who can send a request. Without anyone the popover only informs.
    pub clients: Vec<ClientId>,
    /// The name of a new client.
    pub free: ClientId,
    /// The demo's clients set no watches.
    pub is_real: bool,
    /// Only the enlarged tree can be folded.
    pub can_fold: bool,
    /// What real servers have said about it now. It replaces the facts.
    pub read: Option<Html>,
}

#[component]
pub(super) fn Popover(props: &PopoverProps) -> Html {
    let (lab, dialog, details) = (use_lab(), use_focus(), &props.details);
    let texts = &lab.texts;
    let form = Form {
        lab: lab.clone(),
        path: details.path.clone(),
        free: props.free,
        first_server: (!props.is_real).then_some(props.server),
        client: use_node_ref(),
        value: use_node_ref(),
        name: use_node_ref(),
        kind: use_node_ref(),
        problem: use_state(|| None),
    };

    // Neither the popover nor its field follows the run, so that typing isn't disturbed.
    let at = *use_memo((), |()| props.at);
    let editable = details.editable.clone();
    use_effect_with(form.value.clone(), move |field| {
        field.cast::<HtmlInputElement>().iter().for_each(|field| field.set_value(&editable))
    });

    let choose = |action: TreeAction| lab.send.reform(move |_| action.clone().into());
    html! {
        <div ref={dialog} class={classes!("znode-popover", (at.x > 0.55).then_some("is-left"))} role="dialog" tabindex="-1"
            aria-label={details.path.clone()} style={format!("--x:{:.3};--y:{:.3}", at.x, at.y)}>
            <div class="znode-popover-row">
                <b>{ &details.path }</b>
                <button type="button" class="btn ghost icon-only" aria-label={texts.t(Key::ZnodesClose)} onclick={choose(TreeAction::Open(None))}>{ icons::close() }</button>
            </div>
            if props.read.is_none() {
                <dl>{ for details.facts.iter().map(|(key, fact)| html! { <><dt>{ texts.t(*key) }</dt><dd>{ fact }</dd></> }) }</dl>
                if !details.exists { <p>{ texts.t(if details.is_known { Key::ZnodesAbsent } else { Key::ZnodesNotKnown }) }</p> }
                if props.is_real { <p>{ texts.t(Key::ZnodesOnlyNow) }</p> }
            }
            if !props.clients.is_empty() { { form.view(props) } }
            if details.has_children && props.can_fold {
                <div class="znode-popover-row">
                    { button(texts.t(Key::ZnodesFold), choose(TreeAction::Fold(details.path.clone()))) }
                    { button(texts.t(Key::ZnodesUnfold), choose(TreeAction::Unfold(details.path.clone(), 0))) }
                </div>
            }
            { props.read.clone() }
            if props.clients.is_empty() { <p>{ texts.t(Key::ZnodesReadOnly) }</p> }
        </div>
    }
}

/// A request that the popover offers.
#[derive(Clone, Copy)]
enum Request {
    /// An operation that takes only the path.
    Plain(&'static str),
    /// An operation that also takes the value.
    Write(&'static str),
    CreateChild,
}

/// The fields of the popover.
#[derive(Clone)]
struct Form {
    lab: Lab,
    path: String,
    free: ClientId,
    /// Where that new client connects.
    first_server: Option<ServerId>,
    client: NodeRef,
    value: NodeRef,
    name: NodeRef,
    kind: NodeRef,
    /// The key of the text that says why nothing was sent.
    problem: UseStateHandle<Option<Key>>,
}

impl Form {
    fn view(&self, PopoverProps { details, clients, free, is_real, .. }: &PopoverProps) -> Html {
        let texts = &self.lab.texts;
        let plain =
            |key, operation| button(texts.t(key), self.sender(Request::Plain(operation)).reform(MouseEvent::into));
        let client = |id: &ClientId| {
            (id.0.to_string(), texts.fill(if id == free { Key::ZnodesByNew } else { Key::ZnodesBy }, &[("id", id)]))
        };
        let kinds = KINDS.iter().map(|(options, key)| (String::from(*options), texts.t(*key))).collect();
        let (write, watch) = if details.exists {
            ((Key::ZnodesSet, "set"), "get -w")
        } else {
            ((Key::ZnodesCreate, "create"), "stat -w")
        };
        html! {
            <>
                { self.row(&self.value, Key::ZnodesNewValue, write.0, Request::Write(write.1), Html::default()) }
                if details.exists {
                    { self.row(&self.name, Key::ZnodesChildName, Key::ZnodesCreate, Request::CreateChild, select(&self.kind, texts.t(Key::ZnodesFactKind), kinds)) }
                }
                if let Some(key) = *self.problem { <p role="alert">{ texts.t(key) }</p> }
                if !is_real {
                    <div class="znode-popover-row">
                        { plain(Key::ZnodesDoWatch, watch) }
                        if details.exists { { plain(Key::ZnodesDoWatchChildren, "ls -w") } }
                        { plain(Key::ZnodesDoWatchAlways, "addWatch -m persistent") }
                    </div>
                }
                <div class="znode-popover-row">
                    { plain(Key::ZnodesDoRead, "get") }
                    if details.exists { { plain(Key::ZnodesDoDelete, "delete") } }
                    { select(&self.client, texts.t(Key::ZnodesSender), clients.iter().map(client).collect()) }
                </div>
            </>
        }
    }

    /// A text field with the button that sends it.
    fn row(&self, field: &NodeRef, label: Key, submit: Key, request: Request, between: Html) -> Html {
        let texts = &self.lab.texts;
        html! {
            <form class="znode-popover-row" onsubmit={self.sender(request).reform(SubmitEvent::into)}>
                <input ref={field} type="text" aria-label={texts.t(label)} placeholder={texts.t(label)} maxlength="400"
                    spellcheck="false" autocomplete="off" autocapitalize="off"/>
                { between }
                <button type="submit" class="btn">{ texts.t(submit) }</button>
            </form>
        }
    }

    fn sender(&self, request: Request) -> Callback<Event> {
        let form = self.clone();
        Callback::from(move |event: Event| {
            event.prevent_default();
            match form.action(request) {
                Ok(action) => {
                    form.lab.send.emit(TreeAction::Open(None).into());
                    form.lab.send.emit(action);
                }
                Err(key) => form.problem.set(Some(key)),
            }
        })
    }

    fn action(&self, request: Request) -> Result<Action, Key> {
        let typed = |field: &NodeRef| field.cast::<HtmlInputElement>().map_or_default(|field| field.value());
        let chosen = |list: &NodeRef| list.cast::<HtmlSelectElement>().map_or_default(|list| list.value());
        let line = match request {
            Request::Plain(operation) => format!("{operation} {}", word(&self.path)?),
            Request::Write(operation) => format!("{operation} {} {}", word(&self.path)?, word(&typed(&self.value))?),
            Request::CreateChild => {
                format!("create {}{}", chosen(&self.kind), word(&child(&self.path, typed(&self.name).trim())?)?)
            }
        };
        let client = ClientId(chosen(&self.client).parse().map_err(|_| Key::ZnodesProblemClient)?);
        let via = if client == self.free { self.first_server } else { None };
        Ok(Action::Ask { client, via, line })
    }
}

fn button(label: String, onclick: Callback<MouseEvent>) -> Html {
    html! { <button type="button" class="btn" {onclick}>{ label }</button> }
}

fn select(list: &NodeRef, label: String, options: Vec<(String, String)>) -> Html {
    let option = |(position, (value, name))| html! { <option {value} selected={position == 0}>{ name }</option> };
    html! { <select ref={list} aria-label={label}>{ for options.into_iter().enumerate().map(option) }</select> }
}
