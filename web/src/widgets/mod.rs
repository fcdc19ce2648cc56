//! The components of the page. They show the state and never change it.

pub mod chart;
pub mod context;
pub mod copy_field;
pub mod dialog;
pub mod embedding;
pub mod header;
pub mod icons;
pub mod kept;
pub mod notice;
pub mod picture;
pub mod playback;
pub mod qr_code;
pub mod question_list;
pub mod setup;
pub mod term;

use yew::prelude::*;
use zebu_core::sim::command::Command;
use zebu_core::sim::view::DisplayState;
use zebu_lab_model::action::Action;
use zebu_lab_model::texts::{Key, Texts};

/// Sends an action to the page.
pub type Dispatch = Callback<Action>;

/// Properties of [`Button`].
#[derive(Properties, PartialEq)]
pub struct ButtonProps {
    /// Its accessible name.
    pub label: AttrValue,
    /// What it does.
    pub action: Action,
    /// Style class.
    #[prop_or_default]
    pub class: Classes,
    /// Can't be pressed now.
    #[prop_or_default]
    pub disabled: bool,
    /// What it shows; its name, if nothing else.
    #[prop_or_default]
    pub children: Html,
    /// A hint with the key, for the pointer.
    #[prop_or_default]
    pub title: Option<AttrValue>,
    /// For a button that is on or off.
    #[prop_or_default]
    pub pressed: Option<bool>,
}

/// A button that sends an action.
#[component]
pub fn Button(props: &ButtonProps) -> Html {
    let send = context::use_lab().send;
    let onclick = {
        let action = props.action.clone();
        Callback::from(move |e: MouseEvent| {
            e.stop_propagation();
            send.emit(action.clone());
        })
    };
    let inside = if props.children == Html::default() {
        html! { &props.label }
    } else {
        props.children.clone()
    };
    let title = props.title.clone().unwrap_or_else(|| props.label.clone());
    html! {
        <button type="button" class={classes!("btn", props.class.clone())} aria-label={props.label.clone()} {title}
            disabled={props.disabled} aria-pressed={props.pressed.map(|p| if p { "true" } else { "false" })} {onclick}>
            { inside }
        </button>
    }
}

/// The entries of a list to choose from, each with its value.
pub fn options(entries: Vec<(String, String)>, chosen: &str) -> Html {
    let option = |(value, name): (String, String)| {
        let selected = value == chosen;
        // Once somebody has chosen from a list, browsers heed `selected` only on a new entry.
        html! { <option key={format!("{value} {selected}")} value={value.clone()} {selected}>{ name }</option> }
    };
    entries.into_iter().map(option).collect()
}

/// Kill or restart, pause or resume: the two buttons of a server, with words or with signs only.
pub fn power(t: &Texts, server: zebu_core::id::ServerId, state: DisplayState, paused: bool, words: bool) -> Html {
    let down = state == DisplayState::Down;
    let face = |icon: Html, text: String| {
        if words {
            html! { <>{ icon }<span>{ text }</span></> }
        } else {
            icon
        }
    };
    let kill = if down {
        html! {
            <Button class="power" label={t.fill(Key::CommandRestart, &[("id", &server)])}
                action={Action::Command(Command::Restart { server })}>
                { face(icons::restart(), t.t(Key::CommandRestartShort)) }
            </Button>
        }
    } else {
        html! {
            <Button class="power" label={t.fill(Key::CommandKill, &[("id", &server)])}
                action={Action::Command(Command::Kill { server })}>
                { face(icons::kill(), t.t(Key::CommandKillShort)) }
            </Button>
        }
    };
    let freeze = if paused {
        html! {
            <Button class="power" label={t.fill(Key::CommandResume, &[("id", &server)])}
                action={Action::Command(Command::Resume { server })}>
                { face(icons::play(), t.t(Key::CommandResumeShort)) }
            </Button>
        }
    } else {
        html! {
            <Button class="power" label={t.fill(Key::CommandPause, &[("id", &server)])} disabled={down}
                action={Action::Command(Command::Pause { server })}>
                { face(icons::pause(), t.t(Key::CommandPauseShort)) }
            </Button>
        }
    };
    html! { <>{ kill }{ freeze }</> }
}
