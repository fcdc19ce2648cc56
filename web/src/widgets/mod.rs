//! The components of the page. They show the state and never change it.

pub mod chart;
pub mod context;
pub mod copy_field;
pub mod dialog;
pub mod embedding;
pub mod forms;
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

use crate::browser::appearance;
use yew::prelude::*;
use zebu_core::sim::command::Command;
use zebu_core::sim::view::DisplayState;
use zebu_lab_model::action::Action;
use zebu_lab_model::action::view_options::ViewOptions;
use zebu_lab_model::texts::{Key, Texts};

/// Sends an action to the page.
pub type Dispatch = Callback<Action>;

#[derive(Properties, PartialEq)]
pub struct ButtonProps {
    /// Its accessible name.
    pub label: AttrValue,
    pub action: Action,
    #[prop_or_default]
    pub class: Classes,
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

/// The large pointer and the black screen, if they are switched on.
pub fn classroom_overlays(texts: &Texts, options: &ViewOptions, send: &Dispatch) -> Html {
    html! {
        <>
            if options.laser { <div id="laser" aria-hidden="true"></div> }
            if options.black {
                <button type="button" class="black" aria-label={texts.t(Key::ClassroomBlackBack)} onclick={send.reform(|_| Action::Black)}></button>
            }
        </>
    }
}

/// The button that changes between light and dark.
pub fn theme_button(texts: &Texts) -> Html {
    html! {
        <button type="button" class="btn ghost icon-only" aria-label={texts.t(Key::HeadTheme)} title={texts.t(Key::HeadTheme)}
            onclick={|_| appearance::toggle_theme()}>{ icons::theme() }</button>
    }
}

/// The two buttons of a server: stop or restart, and pause or resume.
pub fn power(t: &Texts, server: zebu_core::id::ServerId, state: DisplayState, paused: bool) -> Html {
    let down = state == DisplayState::Down;
    let button = |command, [label, short]: [Key; 2], icon: Html, disabled: bool| {
        html! {
            <Button class="power" label={t.fill(label, &[("id", &server)])} action={Action::Command(command)} {disabled}>
                { icon }<span>{ t.t(short) }</span>
            </Button>
        }
    };

    let kill = if down {
        button(Command::Restart { server }, [Key::CommandRestart, Key::CommandRestartShort], icons::restart(), false)
    } else {
        button(Command::Kill { server }, [Key::CommandKill, Key::CommandKillShort], icons::kill(), false)
    };
    let freeze = if paused {
        button(Command::Resume { server }, [Key::CommandResume, Key::CommandResumeShort], icons::play(), false)
    } else {
        button(Command::Pause { server }, [Key::CommandPause, Key::CommandPauseShort], icons::pause(), down)
    };
    html! { <>{ kill }{ freeze }</> }
}
