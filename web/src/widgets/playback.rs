//! Play, pause, step, speed.

use crate::widgets::context::use_lab;
use crate::widgets::{Button, icons};
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::texts::{Key, Texts};

#[derive(Properties, PartialEq)]
pub struct ControlsProps {
    pub speed: String,
    /// There is something before this moment.
    pub past: bool,
    /// What stands between the buttons for single events.
    pub children: Html,
}

#[component]
pub fn Controls(ControlsProps { speed, past, children }: &ControlsProps) -> Html {
    let t = &use_lab().texts;
    html! {
        <div class="steppers">
            <span>
                <Button label={t.t(Key::PlayEventBack)} action={Action::StepBack} disabled={!past}
                    title={format!("{} (←)", t.t(Key::PlayEventBack))}>{ icons::back() }</Button>
                { children.clone() }
                <Button label={t.t(Key::PlayEventForward)} action={Action::Step}
                    title={format!("{} (→)", t.t(Key::PlayEventForward))}>{ icons::step() }</Button>
            </span>
            <span class="speed">
                <Button label={t.t(Key::PlaySlower)} action={Action::Faster(-1)}
                    title={format!("{} ([)", t.t(Key::PlaySlower))}>{ "−" }</Button>
                <output aria-label={t.fill(Key::PlaySpeed, &[("speed", speed)])}>{ speed }</output>
                <Button label={t.t(Key::PlayFaster)} action={Action::Faster(1)}
                    title={format!("{} (])", t.t(Key::PlayFaster))}>{ "+" }</Button>
            </span>
        </div>
    }
}

pub fn play_button(texts: &Texts, is_playing: bool, class: &'static str) -> Html {
    let (label, action, icon) = if is_playing {
        (texts.t(Key::PlayPause), Action::Pause, icons::pause())
    } else {
        (texts.t(Key::PlayPlay), Action::Play, icons::play())
    };
    let title = format!("{label} (␣)");
    html! { <Button {class} {label} {action} {title}>{ icon }</Button> }
}
