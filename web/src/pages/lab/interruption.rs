//! What stands in place of a lesson's words when its run has gone another way.

use crate::widgets::Button;
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::texts::{Key, Texts};

/// The way back to the lesson.
pub(super) fn interruption_card(t: &Texts, situation: &str) -> Html {
    html! {
        <section class="interruption" data-testid="interruption">
            <p><b>{ t.t(Key::InterruptionTitle) }</b><br/>{ situation }</p>
            <div>
                <Button label={t.t(Key::InterruptionBack)} action={Action::BackToLesson}/>
                <span>{ t.t(Key::InterruptionHint) }</span>
            </div>
        </section>
    }
}

/// A scenario file has failed by itself. The reason is for its author, so it is folded away.
pub(super) fn failure_remark(t: &Texts, reason: &str) -> Html {
    html! {
        <details class="outcome is-broken">
            <summary>{ t.t(Key::InterruptionFailed) }</summary>
            { reason }
        </details>
    }
}
