//! The bar above the stage, and what a simulation of real servers assumes.

use super::{no_news, shown_ms};
use crate::browser;
use crate::widgets::{Button, Dispatch};
use yew::prelude::*;
use zebu_core::sim::origin::Assumption;
use zebu_lab_model::action::view_options::ViewAction;
use zebu_lab_model::action::{Action, LiveAction, Panel, View};
use zebu_lab_model::live::health::HealthTone;
use zebu_lab_model::live::{assumptions, health, incidents, wording as words};
use zebu_lab_model::state::State;
use zebu_lab_model::state::live::{Connection, Live};
use zebu_lab_model::state::what_if::WhatIf;
use zebu_lab_model::texts::Key;
use zebu_live::incidents::Latest;

const MAX_FILE_BYTES: usize = 200_000_000;

/// The most incidents among the highlights.
const LISTED_INCIDENTS: usize = 10;

/// Draws what Live adds to the lab's page.
pub struct Bar<'a> {
    pub state: &'a State,
    pub send: &'a Dispatch,
}

impl Bar<'_> {
    /// What the page shows, for its style sheet.
    pub fn kind(&self) -> Option<&'static str> {
        match self.state.live() {
            None => self.state.mode.what_if().map(|_| "what-if"),
            // No server has told its id, so there is only the health of the given addresses.
            Some(live) if live.capture.borrow().steps.is_empty() && self.state.health().is_some() => Some("unplaced"),
            Some(live) if live.capture.borrow().steps.is_empty() => Some("empty"),
            Some(live) if live.has_controls() => Some("demo"),
            Some(_) => Some("watch"),
        }
    }

    fn button(&self, class: &'static str, (label, title): (Key, Key), action: LiveAction) -> Html {
        let t = &self.state.texts;
        html! { <Button {class} label={t.t(label)} title={t.t(title)} action={Action::Live(action)}/> }
    }

    /// The bar above the stage. Without steps, it explains how to get some.
    pub fn view(&self) -> Html {
        let parts = match (self.state.live(), self.state.mode.what_if()) {
            (Some(live), _) => self.live_parts(live),
            (None, Some(what_if)) => self.what_if_parts(what_if),
            (None, None) => return html! {},
        };
        // A phone has the buttons below the view, except in the past, where one of them leads back.
        let has_stage = matches!(self.kind(), Some("demo" | "watch"));
        let is_split = has_stage && self.state.live().is_some_and(|live| !is_behind(live));
        let class = classes!("live-bar", is_split.then_some("is-split"));
        html! { <div {class} data-testid="live-bar">{ parts }</div> }
    }

    fn what_if_parts(&self, what_if: &WhatIf) -> Vec<Html> {
        let t = &self.state.texts;
        let mut parts =
            vec![line("live-state", t.t(Key::LiveSimulated)), line("live-about", t.t(Key::LiveSimulatedAbout))];
        let label = t.fill(Key::AssumedCount, &[("n", &what_if.assumptions.len())]);
        parts.push(html! { <Button class="ghost" {label} action={Action::Show(Panel::Checks)}/> });
        parts.extend(
            what_if.before.as_ref().map(|_| self.button("", (Key::LiveReturn, Key::LiveReturnTitle), LiveAction::Open)),
        );
        if what_if.assumptions.contains(&Assumption::WrongQuorum) {
            parts.push(line("live-warning", t.t(Key::AssumedWrongQuorum)));
        }
        parts
    }

    /// What a simulation of real servers assumes and has measured.
    pub fn assumptions(&self) -> Html {
        let (Some(what_if), Some(deployment)) = (self.state.mode.what_if(), self.state.playback.deployment()) else {
            return html! {};
        };
        let (t, all) = (&self.state.texts, &what_if.assumptions);
        let item = |assumption| html! { <li>{ assumptions::describe(t, assumption, deployment) }</li> };
        html! {
            <section class="live-assumptions" data-testid="assumptions">
                <h3>{ t.t(Key::AssumedTitle) }</h3>
                <ul>{ for all.iter().map(item) }</ul>
                { line("quiet", assumptions::measured(t, all, deployment).join(" ")) }
            </section>
        }
    }

    fn live_parts(&self, live: &Live) -> Vec<Html> {
        let (t, capture) = (&self.state.texts, live.capture.borrow());
        let mut parts = Vec::new();
        match self.state.playback.mirror().filter(|_| !capture.steps.is_empty()) {
            Some(mirror) => {
                let time = browser::live::time_of_day(shown_ms(self.state));
                parts.push(if live.is_now() || live.is_stale() {
                    self.present()
                } else {
                    line("live-state", time + " UTC")
                });
                let mut extras = self.buttons(live);
                if !live.is_stale() {
                    extras.push(line("live-figures", words::figures(t, mirror, live.has_controls())));
                }
                parts.push(html! { <div class="live-extras">{ extras }</div> });
                parts.extend(self.last_incident(live));
                parts.extend(live.is_part().then(|| line("live-part", t.t(Key::LivePart))));
            }
            None if matches!(live.connection, Connection::Offline | Connection::Unavailable) => {
                parts.push(line("live-state", t.t(Key::LiveNone)));
                for (key, command) in [
                    (Key::LiveNoneDemo, "zebu demo"),
                    (Key::LiveNoneServers, "zebu lab -s HOST:8080"),
                    (Key::LiveNoneRecording, "zebu lab --recording DIR"),
                ] {
                    parts.extend([line("quiet", t.t(key)), line("mono", command.into())]);
                }
                parts.extend([line("quiet", t.t(Key::LiveNoneFile)), self.open_button()]);
            }
            None if live.connection == Connection::Complete => {
                parts.extend([line("live-state", t.t(Key::LiveEmpty)), self.open_button()])
            }
            None if live.connection == Connection::Coming => {
                parts.extend([line("live-state", t.t(Key::LiveComing)), line("quiet", t.t(Key::LiveComingHelp))]);
            }
            None if live.connection == Connection::Overdue => {
                parts.extend([line("live-state", t.t(Key::LiveOverdue)), line("quiet", t.t(Key::LiveOverdueHelp))]);
            }
            None if self.state.health().is_some() => parts.push(self.present()),
            None => parts.push(line("live-state", t.t(Key::LiveWaiting))),
        }
        // The page is still open from an earlier demo.
        if live.connection == Connection::Coming && !capture.steps.is_empty() {
            parts.push(line("live-warning", t.t(Key::LiveComing)));
        }
        // The stage, which has the notices, is hidden.
        if let Some(notice) = self.state.notice.as_ref().filter(|_| capture.steps.is_empty()) {
            parts.push(line("live-warning", notice.text(t)));
        }
        if let Connection::Lost(why) = &live.connection {
            parts.push(line("live-warning", format!("{} {why}", t.t(Key::LiveLost))));
        }
        parts.extend(capture.flaw.map(|key| line("live-warning", t.t(key))));
        for warning in capture.header.warnings.iter().take(9) {
            parts.push(line("live-warning", warning.clone()));
        }
        parts
    }

    /// The view of health has the headline itself.
    fn present(&self) -> Html {
        let t = &self.state.texts;
        let stale = no_news(self.state).map(|words| (HealthTone::Unknown, words));
        let headline = stale.or_else(|| Some(health::headline(t, self.state.health()?)));
        match headline.filter(|_| self.state.view_options.view != View::Health) {
            Some((tone, words)) => html! { <p class="live-state" data-tone={tone.name()}>{ words }</p> },
            None => line("live-state is-now", t.t(Key::LiveNow)),
        }
    }

    /// A replay and a simulation belong to the views of the protocol. Samples have too little for them.
    fn buttons(&self, live: &Live) -> Vec<Html> {
        let can_teach = self.state.playback.has_events() && !self.state.view_options.view.is_for_operators();
        let is_behind = is_behind(live);
        let buttons = [
            (is_behind, "primary", (Key::LiveFollow, Key::LiveFollowTitle), LiveAction::Follow),
            (!is_behind && can_teach, "", (Key::LiveReplay, Key::LiveReplayTitle), LiveAction::Replay),
            (live.is_opened_file, "", (Key::LiveClose, Key::LiveCloseTitle), LiveAction::Open),
            (can_teach, "", (Key::LiveWhatif, Key::LiveWhatifTitle), LiveAction::WhatIf),
            (true, "", (Key::LiveExplore, Key::LiveExploreTitle), LiveAction::Explore),
        ];
        let offered = buttons.into_iter().filter(|(is_offered, ..)| *is_offered);
        let offered = offered.map(|(_, class, key, action)| self.button(class, key, action));
        offered.chain([self.save_button(live), self.open_button()]).collect()
    }

    fn last_incident(&self, live: &Live) -> Option<Html> {
        let (t, chronicle) = (&self.state.texts, live.lookups.incidents.as_ref()?.as_ref().ok()?);
        let (key, at_ms, what) = match chronicle.latest()? {
            Latest::Incident(one) => (Key::LiveLastIncident, one.from_ms, incidents::title(t, one)),
            Latest::RoleChange(one) => (Key::LiveLastChange, one.since_ms, incidents::role_change(t, one)),
        };
        let label = t.fill(key, &[("time", &browser::live::date_and_time(at_ms)), ("what", &what)]);
        Some(html! { <Button class="live-incident" {label} action={Action::View(ViewAction::Show(View::Incidents))}/> })
    }

    /// The incidents whose events the page doesn't have, newest first.
    pub fn earlier_incidents(&self) -> Vec<String> {
        let Some(live) = self.state.live() else { return Vec::new() };
        let Some(Ok(chronicle)) = &live.lookups.incidents else { return Vec::new() };

        let (t, kept) = (&self.state.texts, live.kept_ms());
        let earlier =
            chronicle.incidents.iter().filter(|incident| incident.from_ms < kept.start).take(LISTED_INCIDENTS);
        earlier
            .map(|one| format!("{} · {}", browser::live::date_and_time(one.from_ms), incidents::title(t, one)))
            .collect()
    }

    fn save_button(&self, live: &Live) -> Html {
        let (file, at, send) = (live.file(), self.state.view().at, self.send.clone());
        let onclick = move |_| {
            if let Err(why) = browser::files::save("capture.zebu", &file(at), "application/octet-stream") {
                send.emit(Action::Live(LiveAction::Refused(why)));
            }
        };
        let t = &self.state.texts;
        html! { <button type="button" class="btn ghost" title={t.t(Key::LiveSaveTitle)} {onclick}>{ t.t(Key::LiveSave) }</button> }
    }

    fn open_button(&self) -> Html {
        let open = self.send.reform(|bytes: Vec<u8>| {
            // The beginning of a larger file would pass for a whole one.
            Action::Live(LiveAction::OpenFile(if bytes.len() > MAX_FILE_BYTES { Vec::new() } else { bytes }))
        });
        let onchange = move |event: Event| browser::files::read_one(&event, MAX_FILE_BYTES, &open);
        html! { <label class="btn ghost">{ self.state.texts.t(Key::LiveOpen) }<input class="sr" type="file" {onchange}/></label> }
    }
}

/// Whether the page shows a past moment of servers that go on.
fn is_behind(live: &Live) -> bool {
    !live.follows && !live.is_complete()
}

fn line(class: &'static str, text: String) -> Html {
    html! { <p {class}>{ text }</p> }
}
