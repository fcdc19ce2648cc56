//! The invariants that are checked after every event: the nine of Zab's specification, those of sessions, and the rest.

use crate::widgets::Button;
use crate::widgets::context::use_lab;
use yew::prelude::*;
use zebu_core::sim::check::Rule;
use zebu_core::sim::view::CheckView;
use zebu_lab_model::action::Action;
use zebu_lab_model::texts::Key;
use zebu_lab_model::texts::invariants;

/// The invariants about sessions and responses.
const SESSIONS: [Rule; 4] =
    [Rule::SessionOrder, Rule::EphemeralsFollowSessions, Rule::WatchOnce, Rule::AnswerIsCommitted];

#[derive(Properties, PartialEq)]
pub struct ChecksProps {
    /// Each with the reason if it is broken.
    pub checks: Vec<CheckView>,
    /// A replay that gave another state, in words.
    pub diverged: Option<String>,
    /// The moments at which invariants were violated.
    pub moments: Vec<(Rule, u64)>,
}

#[component]
pub fn Checks(ChecksProps { checks, diverged, moments }: &ChecksProps) -> Html {
    let t = &use_lab().texts;
    let replay = CheckView { name: "replay".into(), broken: diverged.clone() };
    let all: Vec<&CheckView> = checks.iter().chain([&replay]).collect();
    let broken: Vec<&CheckView> = all.iter().copied().filter(|c| c.broken.is_some()).collect();
    let rule = |c: &CheckView| Rule::named(&c.name);
    let (nine, rest): (Vec<&CheckView>, Vec<&CheckView>) =
        all.into_iter().partition(|c| c.name != "replay" && rule(c).is_none_or(|r| r.tla().is_some()));
    let (sessions, rest): (Vec<&CheckView>, Vec<&CheckView>) =
        rest.into_iter().partition(|c| rule(c).is_some_and(|r| SESSIONS.contains(&r)));
    let chip = |c: &CheckView| {
        let known = rule(c);
        let tla = known.and_then(Rule::tla);
        let is_violated = c.broken.is_some();
        let state = if is_violated { t.t(Key::ChecksViolated) } else { t.t(Key::ChecksHolds) };
        let text = invariants::title(t, &c.name);
        // The chip shows the name in the specification, then its meaning.
        let (name, title) = match tla {
            Some(tla) => (tla.to_string(), format!("{text}: {state}")),
            None => (text, state.clone()),
        };
        html! {
            <li class={classes!("chip", if is_violated { "is-broken" } else { "is-ok" })} data-check={c.name.clone()} {title}>
                { name }<span class="sr">{ " " }{ state }</span>
            </li>
        }
    };
    html! {
        <section class="checks" data-testid="checks">
            <h3>{ if broken.is_empty() { t.t(Key::ChecksTitle) } else { t.t(Key::ChecksBroken) } }</h3>
            { for broken.iter().map(|c| {
                let moment = moments.iter().find(|(r, _)| Some(*r) == rule(c)).map(|(_, m)| *m);
                html! {
                    <div class="broken-rule" data-broken={c.name.clone()}>
                        <p><b>{ invariants::title(t, &c.name) }</b>{ ": " }{ c.broken.clone().unwrap_or_default() }</p>
                        if let Some(moment) = moment {
                            <Button label={t.fill(Key::EventsGo, &[("n", &moment)])} action={Action::Seek(moment)}/>
                        }
                    </div>
                }
            }) }
            <ul class="chips" aria-label={t.t(Key::ChecksNine)}>{ for nine.iter().map(|c| chip(c)) }</ul>
            <details>
                <summary>{ t.fill(Key::ChecksSummary, &[("n", &(nine.len() + sessions.len() + rest.len()))]) }</summary>
                <ul class="chips">{ for sessions.iter().chain(&rest).map(|c| chip(c)) }</ul>
            </details>
        </section>
    }
}
