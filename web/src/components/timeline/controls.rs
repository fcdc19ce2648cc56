//! Play, pause, step, speed.

use crate::components::{Button, Dispatch, icons};
use crate::state::Action;
use crate::texts::Texts;
use std::rc::Rc;
use yew::prelude::*;

/// Properties of [`view`].
pub struct Props {
    /// Texts.
    pub texts: Rc<Texts>,
    /// It plays.
    pub playing: bool,
    /// The speed as text.
    pub speed: String,
    /// There is something before this moment.
    pub past: bool,
    /// Where actions go.
    pub send: Dispatch,
}

/// The playback controls.
pub fn view(props: &Props) -> Html {
    let Props { texts: t, playing, speed, past, send } = props;
    html! {
        <div class="transport" role="group">
            <Button class="round" label={t.t("play.back")} action={Action::StepBack} disabled={!past}
                title={format!("{} (←)", t.t("play.back"))}>{ icons::back() }</Button>
            if *playing {
                <Button class="round primary" label={t.t("play.pause")} action={Action::Pause}
                    title={format!("{} (␣)", t.t("play.pause"))}>{ icons::pause() }</Button>
            } else {
                <Button class="round primary" label={t.t("play.play")} action={Action::Play}
                    title={format!("{} (␣)", t.t("play.play"))}>{ icons::play() }</Button>
            }
            <Button class="round" label={t.t("play.step")} action={Action::Step}
                title={format!("{} (→)", t.t("play.step"))}>{ icons::step() }</Button>
            <Button class="round" label={t.t("play.turn")} action={Action::NextMilestone}
                title={t.t("play.turn.title")}>{ icons::turn() }</Button>
            <span class="speed">
                <Button class="tiny" label={t.t("play.slower")} action={Action::Faster(-1)}
                    title={format!("{} ([)", t.t("play.slower"))}>{ "−" }</Button>
                <output aria-label={t.fill("play.speed", &[("speed", speed)])}>{ speed }</output>
                <Button class="tiny" label={t.t("play.faster")} action={Action::Faster(1)}
                    title={format!("{} (])", t.t("play.faster"))}>{ "+" }</Button>
            </span>
        </div>
    }
}
