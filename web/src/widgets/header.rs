//! The top bar. It has the same entries on every page.

use crate::browser;
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::dialog::Help;
use crate::widgets::setup::Setup;
use crate::widgets::{Button, icons};
use yew::prelude::*;
use zebu_lab_model::action::{Action, Dialog, LiveAction};
use zebu_lab_model::course::page::Page;
use zebu_lab_model::route::Route;
use zebu_lab_model::settings::new_world;
use zebu_lab_model::texts::Key;

/// The part of the lab that a page belongs to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Section {
    Welcome,
    Lessons,
    Comparison,
    Explore,
    Free,
    Live,
    WhatIf,
}

/// Properties of [`Header`] and [`HeaderWithDialogs`].
#[derive(Properties, Clone, PartialEq)]
pub struct Props {
    pub section: Section,
    /// What is shown.
    pub title: String,
    pub is_classroom: bool,
}

#[component]
pub fn Header(Props { section, title, is_classroom }: &Props) -> Html {
    let Lab { texts: t, send } = use_lab();
    let open = |dialog| Action::Open(Some(dialog));
    let class = |own: &[Section]| if own.contains(section) { "head-entry is-current" } else { "head-entry" };
    // The entry of the current section must not throw its run away.
    let enter = |own: Section, action| if own == *section { Action::Open(None) } else { action };
    let has_real_data = matches!(section, Section::Live | Section::WhatIf);
    let explore = (*section != Section::Explore).then(|| Callback::from(|_| browser::go(&Route::Explore(Vec::new()))));
    let language = t.lang.other();

    html! {
        <header class="head">
            <Button class="head-home" label="Zebu" title={t.t(Key::HeadHome)} action={Action::Route(String::new())}>
                { icons::mark() }<span>{ "Zebu" }</span>
            </Button>
            <h1 class="crumb">{ title }</h1>
            <nav class="head-entries">
                <Button class={class(&[Section::Lessons, Section::Comparison])} label={t.t(Key::CourseTitle)}
                    action={open(Dialog::Course(Page::Overview))}/>
                <button type="button" class={classes!("btn", class(&[Section::Explore]))} title={t.t(Key::DesignerTitle)}
                    onclick={explore}>{ t.t(Key::WelcomeExplore) }</button>
                <Button class={class(&[Section::Free])} label={t.t(Key::AppFree)} title={t.t(Key::AppFreeTitle)}
                    action={enter(Section::Free, Action::Leave)}/>
                <Button class={class(&[Section::Live, Section::WhatIf])} label={t.t(Key::LiveTitle)} title={t.t(Key::LiveTitleAbout)}
                    action={enter(Section::Live, Action::Live(LiveAction::Open))}/>
                <Button class="head-entry" label={t.t(Key::HeadSetup)} action={open(Dialog::Setup)} disabled={has_real_data}/>
                <Button class="head-entry" label={t.t(Key::ShareShare)} action={open(Dialog::Share)}
                    disabled={has_real_data || *section == Section::Comparison}/>
                <Button class="head-entry head-search" label={t.t(Key::HeadScenarios)} title={t.t(Key::CourseSearch)}
                    action={open(Dialog::Course(Page::Search))}>{ icons::search() }</Button>
            </nav>
            <Button class="ghost head-classroom" label={t.t(Key::HeadStage)} action={Action::StageMode} pressed={*is_classroom}
                title={format!("{} (s)", t.t(Key::HeadStage))}>{ icons::frame() }<span>{ t.t(Key::HeadStage) }</span></Button>
            <button type="button" class="btn ghost" lang={language.tag()} title={t.t(Key::HeadLangLabel)}
                onclick={send.reform(move |_| Action::Language(language))}>{ t.t(Key::HeadLang) }</button>
            { super::theme_button(&t) }
            <Button class="ghost icon-only" label={t.t(Key::HeadHelp)} action={open(Dialog::Help)}
                title={format!("{} (?)", t.t(Key::HeadHelp))}>{ "?" }</Button>
        </header>
    }
}

/// The top bar of a page other than the lab. What is chosen in it or in its dialogs opens the lab.
#[component]
pub fn HeaderWithDialogs(props: &Props) -> Html {
    let Lab { texts, send: page } = use_lab();
    let dialog = use_state(|| None);
    let show = dialog.setter();
    let send = use_callback((), move |action, ()| match action {
        Action::Open(Some(Dialog::Course(page))) => browser::handover::open_course(page),
        Action::Open(Some(Dialog::Share)) => page.emit(action),
        Action::Open(dialog) => show.set(dialog),
        Action::Language(_) | Action::StageMode => page.emit(action),
        Action::Route(hash) => browser::go_to_hash(&hash),
        Action::Live(_) => browser::go(&Route::Live),
        action => browser::handover::open_lab_with(action),
    });

    let dialog = match *dialog {
        Some(Dialog::Help) => html! { <Help/> },
        Some(Dialog::Setup) => html! { <Setup spec={new_world()}/> },
        Some(Dialog::Course(_) | Dialog::Share | Dialog::Branches) | None => html! {},
    };
    let close = send.clone();
    let onkeydown = move |event: KeyboardEvent| {
        if event.key() == "Escape" {
            close.emit(Action::Open(None));
        }
    };
    Lab { texts, send }.around(html! { <div {onkeydown}><Header ..props.clone()/>{ dialog }</div> })
}
