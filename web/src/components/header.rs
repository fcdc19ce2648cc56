//! The head of the page.

use crate::components::{Button, Dispatch, icons};
use crate::state::{Action, Dialog, LiveAction};
use crate::texts::Texts;
use std::rc::Rc;
use yew::prelude::*;

/// Properties of [`view`].
pub struct Props {
    /// Texts.
    pub texts: Rc<Texts>,
    /// The scenario's title; none in free mode.
    pub scenario: Option<String>,
    /// Servers and seed in short.
    pub setup: String,
    /// The simulation has started from real data.
    pub is_what_if: bool,
    /// The run is recorded.
    pub recording: bool,
    /// Only the picture is shown.
    pub stage_mode: bool,
    /// All tools are shown beside a lesson.
    pub tools: bool,
    /// The system wants it dark.
    pub system_is_dark: bool,
    /// Where actions go.
    pub send: Dispatch,
}

/// The head of the page.
pub fn view(props: &Props) -> Html {
    let Props { texts: t, scenario, setup, is_what_if, recording, stage_mode, tools, system_is_dark, send } = props;
    let has_real_data = t.is_real || *is_what_if;
    let is_free = scenario.is_none() && !has_real_data;
    let real_title = has_real_data.then(|| t.t(if t.is_real { "live.title" } else { "live.whatif" }));
    html! {
        <header class="head">
            <h1 class="mark">{ icons::mark() }<span>{ "Zebu" }</span></h1>
            <p class="crumb">
                { match scenario.clone().or(real_title) {
                    Some(title) => html! { <b>{ title }</b> },
                    None => html! { <><b>{ t.t("app.free") }</b><span class="setup-short">{ setup }</span></> },
                } }
            </p>
            <nav class="head-buttons">
                if is_free {
                    <Button class="ghost wide-only" label={t.t("see.record")} action={Action::Record} pressed={*recording}/>
                }
                if !is_free {
                    <Button class="ghost" label={t.t("app.free")} action={Action::Leave} title={t.t("app.free.title")}/>
                }
                if !t.is_real {
                    <Button class="ghost" label={t.t("live.title")} action={Action::Live(LiveAction::Open)} title={t.t("live.title.about")}/>
                }
                <Button class="ghost lessons" label={t.t("head.scenarios")} action={Action::Open(Some(Dialog::Scenarios))}/>
                if scenario.is_some() {
                    <Button class="ghost" label={t.t("head.tools")} action={Action::Tools} pressed={*tools}
                        title={t.t("head.tools.title")}/>
                }
                if !has_real_data {
                    <Button class="ghost tool" label={t.t("head.setup")} action={Action::Open(Some(Dialog::Setup))}/>
                    <Button class="ghost" label={t.t("sh.share")} action={Action::Open(Some(Dialog::Share))}/>
                }
                if !t.is_real {
                    <Button class="ghost tool" label={t.t("setup.reset")} action={Action::Reset}/>
                }
                <Button class="icon-only classroom" label={t.t("head.stage")} action={Action::StageMode}
                    pressed={*stage_mode} title={format!("{} (s)", t.t("head.stage"))}>{ icons::frame() }<span>{ t.t("head.stage") }</span></Button>
                <button type="button" class="btn" lang={t.lang.other().tag()} title={t.t("head.lang.label")}
                    onclick={send.reform({ let lang = t.lang.other(); move |_| Action::Language(lang) })}>{ t.t("head.lang") }</button>
                <Button class="icon-only" label={t.t("head.theme")} action={Action::ToggleTheme(*system_is_dark)}>
                    { icons::theme() }
                </Button>
                <Button class="icon-only" label={t.t("head.help")} action={Action::Open(Some(Dialog::Help))}
                    title={format!("{} (?)", t.t("head.help"))}>{ "?" }</Button>
            </nav>
        </header>
    }
}
