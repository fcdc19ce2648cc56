//! The page's part of the live mode: the requests, and the bar above the stage.

use super::{App, Msg};
use crate::action::{Action, LiveAction, Panel};
use crate::browser;
use crate::components::Button;
use crate::live::assumptions;
use crate::sharing::deployments;
use crate::state::live::{Connection, Live, WhatIf};
use crate::texts::Texts;
use gloo_timers::callback::Timeout;
use web_sys::HtmlInputElement;
use yew::prelude::*;
use zebu_core::sim::origin::Assumption;
use zebu_core::stream::Mirror;

/// Milliseconds between a failed request and the next one.
const RETRY_MS: u32 = 1000;

impl App {
    /// Sends the commands that wait, and asks for more steps unless a request is under way.
    pub(super) fn exchange(&mut self, ctx: &Context<App>) {
        let Some(live) = &mut self.state.live else { return };
        if let Some(deployment) = live.to_explore.take() {
            return browser::go(&deployments::link(&[deployment]));
        }

        for command in live.commands.drain(..) {
            let refused =
                self.send.filter_reform(|result: Result<_, _>| Some(Action::Live(LiveAction::Refused(result.err()?))));
            match serde_json::to_string(&command) {
                Ok(json) => browser::live::request(
                    "live/command",
                    Some(&json),
                    Callback::from(move |result| _ = refused.emit(result)),
                ),
                Err(error) => _ = refused.emit(Err(error.to_string())),
            }
        }
        let Some(from) = live.wanted().filter(|_| !self.is_polling) else { return };
        self.is_polling = true;
        let done = ctx.link().callback(move |result| Msg::Polled(from, result));
        let ask = move || browser::live::request(&format!("live/events?from={from}"), None, done);
        if matches!(live.connection, Connection::Lost(_)) {
            Timeout::new(RETRY_MS, ask).forget();
        } else {
            ask();
        }
    }

    /// Takes the response to a request for the steps from a position. Returns whether the page has to be drawn.
    pub(super) fn polled(&mut self, from: u64, result: Result<Vec<u8>, String>) -> bool {
        self.is_polling = false;
        let is_wanted = self.state.live.as_ref().and_then(Live::wanted) == Some(from);
        let changed =
            is_wanted && self.state.reduce(Action::Live(result.map_or_else(LiveAction::Failed, LiveAction::Received)));
        if changed {
            self.parts.all();
            self.picture();
        }
        changed
    }

    /// What the page shows, for its style sheet.
    pub(super) fn live_kind(&self) -> Option<&'static str> {
        match &self.state.live {
            None => self.state.what_if.as_ref().map(|_| "what-if"),
            Some(live) if live.capture.borrow().steps.is_empty() => Some("empty"),
            Some(live) if live.has_controls() => Some("demo"),
            Some(_) => Some("watch"),
        }
    }

    fn live_button(&self, class: &'static str, key: &str, action: LiveAction) -> Html {
        let t = &self.state.texts;
        html! { <Button {class} label={t.t(key)} title={t.t(&format!("{key}.title"))} action={Action::Live(action)}/> }
    }

    /// The bar above the stage. Without steps, it explains how to get some.
    pub(super) fn live_bar(&self) -> Html {
        let parts = match (&self.state.live, &self.state.what_if) {
            (Some(live), _) => self.live_parts(live),
            (None, Some(what_if)) => self.what_if_parts(what_if),
            (None, None) => return html! {},
        };
        html! { <div class="live-bar" data-testid="live-bar">{ parts }</div> }
    }

    fn what_if_parts(&self, what_if: &WhatIf) -> Vec<Html> {
        let t = &self.state.texts;
        let mut parts =
            vec![line("live-state", t.t("live.simulated")), line("live-about", t.t("live.simulated.about"))];
        let label = t.fill("assumed.count", &[("n", &what_if.assumptions.len())]);
        parts.push(html! { <Button class="ghost" {label} action={Action::Show(Panel::Checks)}/> });
        parts.extend(what_if.before.as_ref().map(|_| self.live_button("", "live.return", LiveAction::Open)));
        if what_if.assumptions.contains(&Assumption::WrongQuorum) {
            parts.push(line("live-warning", t.t("assumed.wrong-quorum")));
        }
        parts
    }

    /// What a simulation of real servers assumes and has measured.
    pub(super) fn assumptions(&self) -> Html {
        let (Some(what_if), Some(deployment)) = (&self.state.what_if, self.state.deployment()) else { return html! {} };
        let (t, all) = (&self.state.texts, &what_if.assumptions);
        let item = |assumption| html! { <li>{ assumptions::describe(t, assumption, deployment) }</li> };
        html! {
            <section class="live-assumptions" data-testid="assumptions">
                <h3>{ t.t("assumed.title") }</h3>
                <ul>{ for all.iter().map(item) }</ul>
                { line("quiet", assumptions::measured(t, all, deployment).join(" ")) }
            </section>
        }
    }

    fn live_parts(&self, live: &Live) -> Vec<Html> {
        let (t, capture) = (&self.state.texts, live.capture.borrow());
        let mut parts = Vec::new();
        match self.state.mirror().filter(|_| !capture.steps.is_empty()) {
            Some(mirror) => {
                let time = browser::live::time_of_day(
                    capture.header.began_ms.wrapping_add_unsigned(self.state.view.at.millis()),
                );
                let is_now = live.follows && live.connection == Connection::Open;
                parts.push(if is_now {
                    line("live-state now", t.t("live.now"))
                } else {
                    line("live-state", time + " UTC")
                });
                parts.push(if live.follows || live.connection == Connection::Complete {
                    self.live_button("", "live.replay", LiveAction::Replay)
                } else {
                    self.live_button("primary", "live.follow", LiveAction::Follow)
                });
                parts.push(self.live_button("", "live.whatif", LiveAction::WhatIf));
                parts.push(self.live_button("", "live.explore", LiveAction::Explore));
                parts.push(self.save_button(live));
                parts.push(self.open_button());
                parts.push(line("live-figures", figures(t, mirror, live.has_controls())));
            }
            None if live.connection == Connection::Unavailable => {
                parts.push(line("live-state", t.t("live.none")));
                for (key, command) in [
                    ("live.none.demo", "zebu demo"),
                    ("live.none.servers", "zebu lab -s HOST:8080,…"),
                    ("live.none.recording", "zebu lab --recording DIR"),
                ] {
                    parts.extend([line("quiet", t.t(key)), line("mono", command.into())]);
                }
                parts.extend([line("quiet", t.t("live.none.file")), self.open_button()]);
            }
            None if live.connection == Connection::Complete => {
                parts.extend([line("live-state", t.t("live.empty")), self.open_button()])
            }
            None => parts.push(line("live-state", t.t("live.waiting"))),
        }
        // The stage, which has the notices, is hidden.
        if let Some(notice) = self.state.notice.as_ref().filter(|_| capture.steps.is_empty()) {
            parts.push(line("live-warning", notice.text(t)));
        }
        if let Connection::Lost(why) = &live.connection {
            parts.push(line("live-warning", format!("{} {why}", t.t("live.lost"))));
        }
        parts.extend(capture.flaw.map(|key| line("live-warning", t.t(key))));
        for warning in capture.header.warnings.iter().take(9) {
            parts.push(line("live-warning", warning.clone()));
        }
        parts
    }

    fn save_button(&self, live: &Live) -> Html {
        let (capture, at, send) = (live.capture.clone(), self.state.view.at, self.send.clone());
        let onclick = move |_| {
            let file = capture.borrow().file(at);
            if let Err(why) = browser::live::save_file("capture.zebu", &file) {
                send.emit(Action::Live(LiveAction::Refused(why)));
            }
        };
        let t = &self.state.texts;
        html! { <button type="button" class="btn ghost" title={t.t("live.save.title")} {onclick}>{ t.t("live.save") }</button> }
    }

    fn open_button(&self) -> Html {
        let open = self.send.reform(|bytes| Action::Live(LiveAction::OpenFile(bytes)));
        let onchange = move |event: Event| {
            if let Some(input) = event.target_dyn_into::<HtmlInputElement>() {
                browser::live::read_file(&input, open.clone());
            }
        };
        html! { <label class="btn ghost">{ self.state.texts.t("live.open") }<input class="sr" type="file" {onchange}/></label> }
    }
}

fn line(class: &'static str, text: String) -> Html {
    html! { <p {class}>{ text }</p> }
}

/// The leader's rate and latencies. Before the first write, the demo shows a hint instead.
fn figures(t: &Texts, mirror: &Mirror, has_controls: bool) -> String {
    let Some((leader, status)) = mirror.leader() else { return t.t("live.leaderless") };
    let traffic = &leader.traffic;
    if has_controls && traffic.commit_us.is_none() {
        return t.t("live.hint");
    }
    let time = |micros: Option<u64>| micros.map_or_else(|| "–".into(), |micros| t.duration(micros));
    let all = leader.summary.as_ref().map_or(0, |(_, summary)| summary.znodes);
    let shown = leader.tree.len();
    let znodes = t.fill(if shown < all { "live.znodes.part" } else { "live.znodes" }, &[("n", &shown), ("all", &all)]);
    let (commit, sync) = (time(traffic.commit_us), time(traffic.sync_us));
    t.fill(
        "live.figures",
        &[
            ("rate", &traffic.commits),
            ("commit", &commit),
            ("sync", &sync),
            ("sessions", &status.sessions),
            ("znodes", &znodes),
        ],
    )
}
