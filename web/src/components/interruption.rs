//! What stands in place of a lesson's words when its run has gone another way.

use crate::action::Action;
use crate::components::Button;
use crate::state::State;
use crate::texts::Texts;
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::sim::view::{DisplayState, ServerView};

/// Who leads and who is stopped. Empty during playback, where it could change before it has been read.
pub(super) fn situation(state: &State) -> String {
    if state.player().is_playing() {
        return String::new();
    }

    let t = &state.texts;
    let servers = |holds: fn(&ServerView) -> bool| -> Vec<ServerId> {
        state.view.servers.iter().filter(|server| holds(server)).map(|server| server.id).collect()
    };
    let mut sentences = Vec::new();
    // The prologue begins before anybody knows what a leader is.
    if state.spec().protocol.is_zookeeper() && !t.is_about_seat {
        let leaders = servers(|server| server.state == DisplayState::Leading);
        let key = match leaders.len() {
            0 => "interruption.no-leader",
            1 => "interruption.leader",
            _ => "interruption.leaders",
        };
        sentences.push(t.fill(key, &[("ids", &t.ids(&leaders))]));
    }

    let stopped = servers(|server| server.state == DisplayState::Down);
    if !stopped.is_empty() {
        sentences.push(t.fill("interruption.stopped", &[("servers", &t.servers(&stopped).trim())]));
    }
    sentences.join(" ")
}

/// The way back to the lesson.
pub(super) fn interruption_card(t: &Texts, situation: &str) -> Html {
    html! {
        <section class="interruption" data-testid="interruption">
            <p><b>{ t.t("interruption.title") }</b><br/>{ situation }</p>
            <div>
                <Button label={t.t("interruption.back")} action={Action::BackToLesson}/>
                <span>{ t.t("interruption.hint") }</span>
            </div>
        </section>
    }
}

/// A scenario file has failed by itself. The reason is for its author, so it is folded away.
pub(super) fn failure_remark(t: &Texts, reason: &str) -> Html {
    html! {
        <details class="outcome ill">
            <summary>{ t.t("interruption.failed") }</summary>
            { reason }
        </details>
    }
}
