//! The course, which covers the lab: its search field, one of its pages, and a last row of tools.

use crate::browser::{self, progress};
use crate::pages::course::cards::Cards;
use crate::pages::course::pages::{self, Found};
use crate::widgets::context::{Lab, use_lab};
use crate::widgets::dialog::Frame;
use web_sys::HtmlInputElement;
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::course::outline::Path;
use zebu_lab_model::course::page::Page;
use zebu_lab_model::explore::questions;
use zebu_lab_model::lessons::catalog::Catalog;
use zebu_lab_model::lessons::places;
use zebu_lab_model::lessons::progress::CourseProgress;
use zebu_lab_model::lessons::search::Index;
use zebu_lab_model::route::Route;
use zebu_lab_model::texts::Key;

thread_local! {
    /// Both are read at their first use, which has to be after all lessons are loaded.
    static CATALOG: Catalog = Catalog::read();
    static INDEX: Index = Index::read();
}

#[derive(Properties, PartialEq)]
pub struct CourseProps {
    pub page: Page,
    pub query: String,
    /// The lesson on the stage, and the path that has led to it.
    pub current: Option<String>,
    pub path: Option<&'static Path>,
}

/// The course. All lessons have to be loaded.
#[component]
pub fn Course(CourseProps { page, query, current, path }: &CourseProps) -> Html {
    let Lab { texts, send } = &use_lab();
    let current = current.as_deref();
    let progress = use_state(progress::load);

    let cleared = progress.setter();
    let forget = send.reform(move |_| {
        progress::forget();
        cleared.set(CourseProgress::default());
        Action::ForgetAnswers
    });

    let found = search(query);
    let count = found.as_ref().map(Found::count);
    let title = if found.is_none() { page.title() } else { Key::CourseTitle };
    CATALOG.with(|catalog| {
        let cards = &Cards { texts, send, catalog, progress: &progress, current };
        let content = match (&found, page) {
            (Some(found), _) => pages::results(cards, found),
            (None, Page::Overview | Page::Search) => pages::overview(cards, *path),
            (None, Page::Chapter(chapter)) => pages::chapter(cards, chapter),
            (None, Page::Path(path)) => pages::path(cards, path),
        };
        html! {
            <Frame class="course" title={texts.t(title)}
                tools={search_bar(cards, *page, query, count)}>
                <div class="course-page">{ content }</div>
                { tools(cards, forget) }
            </Frame>
        }
    })
}

fn search(query: &str) -> Option<Found> {
    if query.trim().is_empty() {
        return None;
    }
    let lessons = INDEX.with(|index| index.find(query));
    Some(Found { places: places::find(query), questions: questions::find(query), lessons })
}

fn search_bar(cards: &Cards<'_>, page: Page, query: &str, found: Option<usize>) -> Html {
    let texts = cards.texts;
    let language = texts.lang.other();
    let send = cards.send.clone();
    let oninput = move |event: InputEvent| {
        if let Some(field) = event.target_dyn_into::<HtmlInputElement>() {
            send.emit(Action::SearchLessons(field.value()));
        }
    };
    html! {
        <div class="lesson-search">
            <span role="status" class="quiet">
                { found.map_or_default(|count| texts.fill(Key::LessonsFound, &[("n", &count)])) }
            </span>
            <input type="search" value={query.to_string()} {oninput} placeholder={texts.t(Key::LessonsSearch)}
                aria-label={texts.t(Key::LessonsSearch)} autocomplete="off" spellcheck="false" maxlength="200"
                data-takes-focus={(page == Page::Search).then_some("true")}/>
            if matches!(page, Page::Chapter(_) | Page::Path(_)) {
                <button type="button" class="btn" onclick={cards.go(Route::course(Page::Overview))}>
                    { texts.t(Key::CourseOverview) }
                </button>
            } else {
                <button type="button" class="btn" lang={language.tag()} title={texts.t(Key::HeadLangLabel)}
                    onclick={browser::texts::switch(language, cards.send.reform(Action::Language))}>{ texts.t(Key::HeadLang) }</button>
            }
        </div>
    }
}

fn tools(cards: &Cards<'_>, forget: Callback<MouseEvent>) -> Html {
    let texts = cards.texts;
    let open = cards.send.reform(Action::OpenFile);
    let onchange = move |event: Event| browser::files::read_text(&event, &open);
    html! {
        <div class="course-tools">
            <p>{ texts.t(Key::CourseRest) }</p>
            <label class="btn ghost open-file">
                { texts.t(Key::CourseOpenFile) }<input type="file" accept=".json,application/json" {onchange}/>
            </label>
            if *cards.progress != CourseProgress::default() {
                <details>
                    <summary class="btn ghost">{ texts.t(Key::CourseForget) }</summary>
                    <button type="button" class="btn" onclick={forget}>{ texts.t(Key::CourseForgetConfirm) }</button>
                </details>
            }
        </div>
    }
}
