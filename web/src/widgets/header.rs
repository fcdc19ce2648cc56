//! The top bar: four places and one menu, the same on every page.

use crate::browser;
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::dialog::Help;
use crate::widgets::setup::Setup;
use crate::widgets::{Button, icons};
use web_sys::HtmlElement;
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
pub struct HeaderProps {
    pub section: Section,
    /// What is shown.
    pub title: String,
    pub is_classroom: bool,
    /// The course covers what is shown.
    #[prop_or_default]
    pub is_over_course: bool,
}

#[component]
pub fn Header(HeaderProps { section, title, is_classroom, is_over_course }: &HeaderProps) -> Html {
    let t = use_lab().texts;
    let open = |dialog| Action::Open(Some(dialog));
    let current = if *is_over_course { Section::Lessons } else { *section };
    let class = |own: &[Section]| if own.contains(&current) { "head-entry is-current" } else { "head-entry" };
    // The entry of the current section must not throw its run away.
    let enter = |own: Section, action| if own == *section { Action::Open(None) } else { action };
    let explore = (*section != Section::Explore).then(|| Callback::from(|_| browser::go(&Route::Explore(Vec::new()))));

    html! {
        <header class="head">
            <Button class="head-home" label="Zebu" title={t.t(Key::HeadHome)} action={Action::Route(String::new())}>
                { icons::mark() }<span>{ "Zebu" }</span>
            </Button>
            <h1 class="crumb">if *is_over_course { { t.t(Key::CourseTitle) } } else { { title } }</h1>
            <nav class="head-entries">
                <Button class={class(&[Section::Lessons, Section::Comparison])} label={t.t(Key::CourseTitle)}
                    action={open(Dialog::Course(Page::Overview))}/>
                <Button class={class(&[Section::Free])} label={t.t(Key::AppFree)} title={t.t(Key::AppFreeTitle)}
                        action={enter(Section::Free, Action::Leave)}/>
                <button type="button" class={classes!("btn", class(&[Section::Explore]))} title={t.t(Key::DesignerTitle)}
                        onclick={explore}>{ t.t(Key::WelcomeExplore) }</button>
                <Button class={class(&[Section::Live, Section::WhatIf])} label={t.t(Key::LiveTitle)} title={t.t(Key::LiveTitleAbout)}
                        action={enter(Section::Live, Action::Live(LiveAction::Open))}/>
            </nav>
            <HeadMenu section={*section} is_classroom={*is_classroom}/>
        </header>
    }
}

#[derive(Properties, PartialEq)]
struct MenuProps {
    section: Section,
    is_classroom: bool,
}

/// Everything that is not a place. It closes after a choice, on Escape, and on a click beside it.
#[component]
fn HeadMenu(&MenuProps { section, is_classroom }: &MenuProps) -> Html {
    let Lab { texts: t, send } = use_lab();
    let (is_open, button) = (use_state(|| false), use_node_ref());
    let (toggle, closer, opener) = (is_open.clone(), is_open.setter(), button.clone());
    let close = Callback::from(move |()| {
        closer.set(false);
        // The chosen entry disappears, and a dialog returns the focus to where it was.
        if let Some(button) = opener.cast::<HtmlElement>() {
            button.focus().unwrap_or_else(|error| browser::log_error(&error));
        }
    });

    let (was_open, on_choice, on_key) = (*is_open, close.clone(), close.clone());
    let send = Callback::from(move |action| {
        was_open.then(|| on_choice.emit(()));
        send.emit(action);
    });
    let onkeydown = move |event: KeyboardEvent| {
        if was_open && event.key() == "Escape" {
            // The page would also leave its view.
            event.stop_propagation();
            on_key.emit(());
        }
    };

    let open = |dialog| Action::Open(Some(dialog));
    let (has_real_data, language) = (matches!(section, Section::Live | Section::WhatIf), t.lang.other());
    let entries = html! {
        <>
            <Button label={t.t(Key::ShareShare)} action={open(Dialog::Share)} disabled={has_real_data || section == Section::Comparison}/>
            <Button label={t.t(Key::HeadSetup)} action={open(Dialog::Setup)} disabled={has_real_data}/>
            <Button label={t.t(Key::ExamTitle)} action={open(Dialog::Exam)}/>
            <Button class="head-classroom" label={t.t(Key::HeadStage)} action={Action::Classroom} pressed={is_classroom}
                    title={format!("{} (s)", t.t(Key::HeadStage))}/>
            <Button label={t.t(Key::LessonsSearch)} action={open(Dialog::Course(Page::Search))}/>
            <button type="button" class="btn" lang={language.tag()} title={t.t(Key::HeadLangLabel)}
                    onclick={browser::texts::switch(language, send.reform(Action::Language))}>{ t.t(Key::HeadLang) }</button>
            <button type="button" class="btn" onclick={|_| browser::appearance::toggle_theme()}>{ t.t(Key::HeadTheme) }</button>
            <Button label={t.t(Key::HeadHelp)} action={open(Dialog::Help)} title={format!("{} (?)", t.t(Key::HeadHelp))}/>
        </>
    };
    html! {
        <div class="head-menu" {onkeydown}>
            <button type="button" class="btn ghost" ref={button} aria-expanded={was_open.to_string()}
                    onclick={move |_| toggle.set(!was_open)}>{ t.t(Key::HeadMenu) }</button>
            <div class="head-menu-veil" hidden={!was_open} onclick={close.reform(|_| ())}></div>
            <div class="head-menu-list" hidden={!was_open}>{ Lab { texts: t.clone(), send }.around(entries) }</div>
        </div>
    }
}

/// The top bar of a page other than the lab. What is chosen in it or in its dialogs opens the lab.
#[component]
pub fn HeaderWithDialogs(props: &HeaderProps) -> Html {
    let Lab { texts, send: page } = use_lab();
    let dialog = use_state(|| None);
    let show = dialog.setter();
    let send = use_callback((), move |action, ()| match action {
        Action::Open(Some(Dialog::Course(page))) => browser::handover::open_course(page),
        Action::Open(Some(Dialog::Exam)) => browser::go(&Route::Exam(Default::default())),
        Action::Open(Some(Dialog::Share)) => page.emit(action),
        Action::Open(dialog) => show.set(dialog),
        Action::Language(_) | Action::Classroom => page.emit(action),
        Action::Route(hash) => browser::go_to_hash(&hash),
        Action::Live(_) => browser::go(&Route::Live),
        action => browser::handover::open_lab_with(action),
    });

    let dialog = match *dialog {
        Some(Dialog::Help) => html! { <Help/> },
        Some(Dialog::Setup) => html! { <Setup spec={new_world()}/> },
        Some(Dialog::Course(_) | Dialog::Exam | Dialog::Share | Dialog::Branches) | None => html! {},
    };
    let close = send.clone();
    let onkeydown = move |event: KeyboardEvent| {
        if event.key() == "Escape" {
            close.emit(Action::Open(None));
        }
    };
    Lab { texts, send }.around(html! { <div {onkeydown}><Header ..props.clone()/>{ dialog }</div> })
}
