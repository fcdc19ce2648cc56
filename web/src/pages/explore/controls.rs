//! The buttons and fields of one deployment.

use super::drag::Drag;
use super::message::ExploreMessage;
use crate::browser::files;
use crate::widgets::forms::value_at;
use crate::widgets::{icons, options};
use yew::prelude::*;
use zebu_core::sim::deployment::Deployment;
use zebu_lab_model::explore::designer::edit::DeploymentEdit;
use zebu_lab_model::explore::designer::field::DeploymentField;
use zebu_lab_model::texts::{Key, Texts, deployments};
use zebu_scenario_file::import::{MAX_SIZE, Remark};

/// What the page knows about a deployment beside its address.
#[derive(Default)]
pub(super) struct CardState {
    /// The position of the server whose settings are open.
    pub selected: Option<usize>,
    pub drag: Option<Drag>,
    /// The last press was a drag, so the click that ends it selects nothing.
    pub has_dragged: bool,
    /// About the file that it was read from.
    pub remarks: Vec<Remark>,
}

/// Makes controls that show a deployment and send changes.
pub(super) struct DeploymentControls<'a> {
    pub texts: &'a Texts,
    pub deployment: &'a Deployment,
    pub state: &'a CardState,
    pub send: Callback<ExploreMessage>,
}

impl DeploymentControls<'_> {
    pub fn on<E: 'static>(&self, message: ExploreMessage) -> Callback<E> {
        self.send.reform(move |_| message.clone())
    }

    pub fn on_drop(&self) -> Callback<DragEvent> {
        let done = self.send.reform(ExploreMessage::ReadFiles);
        Callback::from(move |event: DragEvent| files::read_dropped(&event, MAX_SIZE, done.clone()))
    }

    pub fn button(&self, class: &'static str, label: String, message: ExploreMessage) -> Html {
        html! { <button type="button" {class} onclick={self.on(message)}>{ label }</button> }
    }

    pub fn close_button(&self, label: String, message: ExploreMessage) -> Html {
        html! {
            <button type="button" class="btn ghost icon-only" aria-label={label.clone()} title={label}
                onclick={self.on(message)}>{ icons::close() }</button>
        }
    }

    /// A field whose name only screen readers and the pointer get.
    pub fn input(&self, label: String, field: DeploymentField) -> Html {
        let value = match field {
            DeploymentField::Name => deployments::name(self.texts, self.deployment),
            _ => field.get(self.deployment),
        };
        html! {
            <input type="text" aria-label={label.clone()} title={label} {value} autocomplete="off" spellcheck="false"
                data-assumed={field.is_assumed(self.deployment).to_string()} onchange={self.on_change(field)}/>
        }
    }

    /// A field below the name of its setting.
    pub fn setting(&self, field: DeploymentField) -> Html {
        let label = field.label(self.texts);
        self.labelled(field, self.input(label, field))
    }

    /// A list of values with their names, below the name of its setting.
    pub fn choice(&self, field: DeploymentField, entries: Vec<(String, String)>) -> Html {
        let label = field.label(self.texts);
        let entries = options(entries, &field.get(self.deployment));
        let list = html! { <select aria-label={label} onchange={self.on_change(field)}>{ entries }</select> };
        self.labelled(field, list)
    }

    /// The word that marks a value that real servers didn't tell. It is empty for other values.
    pub fn assumed(&self, field: DeploymentField) -> Html {
        if !field.is_assumed(self.deployment) {
            return Html::default();
        }
        words("design-assumed", self.texts.t(Key::DesignerAssumed))
    }

    fn labelled(&self, field: DeploymentField, control: Html) -> Html {
        html! { <label class="design-field">{ field.label(self.texts) }{ self.assumed(field) }{ control }</label> }
    }

    fn on_change(&self, field: DeploymentField) -> Callback<Event> {
        self.send.reform(move |event| ExploreMessage::Edit(DeploymentEdit::Set(field, value_at(&event))))
    }
}

/// A `div`. Each element in `html!` adds to the size of the program, so plain ones share this code.
pub(super) fn block(class: &'static str, children: Vec<Html>) -> Html {
    html! { <div {class}>{ for children }</div> }
}

pub(super) fn words(class: &'static str, text: String) -> Html {
    html! { <span {class}>{ text }</span> }
}
