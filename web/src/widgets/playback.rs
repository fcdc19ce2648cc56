//! Play, pause, step, speed.

use crate::widgets::context::use_lab;
use crate::widgets::{Button, icons};
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::texts::{Key, Texts};

#[derive(Properties, PartialEq)]
pub struct Props {
    pub playing: bool,
    pub speed: String,
    /// There is something before this moment.
    pub past: bool,
    /// Without the buttons that only make sense for a single run.
    #[prop_or_default]
    pub is_short: bool,
    /// With a button that follows the next message, in place of the one for the next important event.
    #[prop_or_default]
    pub can_follow: bool,
}

#[component]
pub fn Controls(Props { playing, speed, past, is_short, can_follow }: &Props) -> Html {
    let t = &use_lab().texts;
    html! {
        <div class="transport" role="group">
            if !t.is_real && !is_short {
                <Button class="round reset-button" label={t.t(Key::SetupReset)} action={Action::Reset}>{ icons::restart() }</Button>
            }
            <Button class="round" label={t.t(Key::PlayBack)} action={Action::StepBack} disabled={!past}
                title={format!("{} (←)", t.t(Key::PlayBack))}>{ icons::back() }</Button>
            { play_button(t, *playing, "round play-button") }
            <Button class="round" label={t.t(Key::PlayStep)} action={Action::Step}
                title={format!("{} (→)", t.t(Key::PlayStep))}>{ icons::step() }</Button>
            if *can_follow {
                <Button class="round" label={t.t(Key::FollowBegin)} action={Action::NextMessage}
                        title={format!("{} (m)", t.t(Key::FollowBegin))}>{ icons::message() }</Button>
            } else if !is_short {
                <Button class="round" label={t.t(Key::PlayTurn)} action={Action::NextMilestone}
                    title={t.t(Key::PlayTurnTitle)}>{ icons::turn() }</Button>
            }
            <span class="speed">
                <Button class="tiny" label={t.t(Key::PlaySlower)} action={Action::Faster(-1)}
                    title={format!("{} ([)", t.t(Key::PlaySlower))}>{ "−" }</Button>
                <output aria-label={t.fill(Key::PlaySpeed, &[("speed", speed)])}>{ speed }</output>
                <Button class="tiny" label={t.t(Key::PlayFaster)} action={Action::Faster(1)}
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
