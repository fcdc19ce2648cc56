//! The first view of real servers: one headline, and one card for each server.

use super::{gap, incidents, list, no_news, remark};
use crate::widgets::{Button, Dispatch};
use yew::prelude::*;
use zebu_core::stream::Mirror;
use zebu_lab_model::action::{Action, LiveAction, Panel, Target};
use zebu_lab_model::live::health::{self, Card, HealthTone};
use zebu_lab_model::live::wording as live;
use zebu_lab_model::state::State;
use zebu_lab_model::state::live::Live;
use zebu_lab_model::texts::{Key, Texts};
use zebu_live::health::Answer;

pub fn view(state: &State, send: &Dispatch) -> Html {
    let (t, nothing) = (&state.texts, Mirror::default());
    let mirror = state.playback.mirror().unwrap_or(&nothing);
    let mut cards = match state.health() {
        Some(health) => health::cards(t, health, mirror),
        None => health::recorded_cards(t, mirror, state.view()),
    };
    let is_stale = state.live().is_some_and(Live::is_stale);
    if is_stale {
        for card in &mut cards {
            card.tone = HealthTone::Unknown;
        }
    }

    let unchecked = state.health().map_or_default(|health| health::unchecked(t, health));
    let card = |one| card(t, one, state.mode.takes_commands(), send);
    html! {
        <div class={classes!("live-page", "health", is_stale.then_some("is-stale"))} data-testid="health">
            { headline(state) }
            { super::hosts::alert(state) }
            { list("health-cards", cards.into_iter().map(card).collect()) }
            { for unchecked.into_iter().map(gap) }
            { incidents::recent(state, send) }
        </div>
    }
}

fn headline(state: &State) -> Html {
    if let Some(words) = no_news(state) {
        return html! { <h2 class="health-headline" data-tone="unknown">{ words }</h2> };
    }

    let (t, Some(live)) = (&state.texts, state.live().filter(|live| live.is_now())) else {
        return remark(state.texts.t(Key::HealthOnlyNow));
    };
    let health = match (state.health(), &live.lookups.health) {
        (Some(health), _) => health,
        (None, Some(Err(why))) => return gap(live::unknown(t, why)),
        (None, _) => return html! { <h2 class="health-headline" data-tone="unknown">{ t.t(Key::HealthChecking) }</h2> },
    };

    let (tone, words) = health::headline(t, health);
    let label = t.t(if live.lookups.is_probing { Key::HealthChecking } else { Key::HealthProbe });
    html! {
        <>
            <h2 class="health-headline" data-tone={tone.name()}>{ words }</h2>
            if health.needs_probe() {
                <p class="health-probe">
                    <Button {label} action={Action::Live(LiveAction::Probe)}/>
                    <span class="quiet">{ t.t(Key::HealthProbeAbout) }</span>
                </p>
            }
        </>
    }
}

/// A click opens the demo's controls, or else the server's panel.
fn card(t: &Texts, card: Card, has_controls: bool, send: &Dispatch) -> Html {
    let (name, key, host) = match card.id {
        Some(id) => (t.fill(Key::DesignerServer, &[("id", &id)]), id.to_string(), card.host),
        None => (card.host.clone().unwrap_or_default(), card.host.unwrap_or_default(), None),
    };
    let (id, send) = (card.id, send.clone());
    let onclick = move |_| {
        let Some(id) = id else { return };
        send.emit(Action::Menu(Some(Target::Server(id))));
        if !has_controls {
            send.emit(Action::Show(Panel::Server));
        }
    };
    let figure = |(key, value, stands_out): (Key, Option<String>, bool)| {
        let value = value.unwrap_or_else(|| "–".into());
        html! { <div class={classes!(stands_out.then_some("stands-out"))}><dt>{ t.t(key) }</dt><dd>{ value }</dd></div> }
    };

    html! {
        <li key={key.clone()} class={classes!("server", card.leads.then_some("is-leader"))} data-key={key.clone()} data-tone={card.tone.name()} {onclick}>
            <h3>
                <button type="button">{ name }</button>
                <span class="health-role">{ card.role }</span>
            </h3>
            <p class="health-host">{ host }</p>
            <dl>{ for card.figures.into_iter().map(figure) }</dl>
            { for card.remarks.into_iter().map(|words| html! { <p class="health-remark">{ words }</p> }) }
            if let Some(verdict) = &card.can_stop {
                <p class="health-stop" data-answer={verdict.answer().name()}>{ t.t(stop_key(verdict.answer())) }</p>
            }
        </li>
    }
}

fn stop_key(answer: Answer) -> Key {
    match answer {
        Answer::Yes => Key::HealthStopYes,
        Answer::No => Key::HealthStopNo,
        Answer::Unknown => Key::HealthStopUnknown,
    }
}
