//! The cards of chapters, lessons and other places.

use crate::pages::course::thumbnail::Thumbnail;
use crate::widgets::Dispatch;
use yew::prelude::*;
use zebu_lab_model::action::Action;
use zebu_lab_model::course::outline::{Chapter, Path};
use zebu_lab_model::course::page::Page;
use zebu_lab_model::lessons::catalog::{self, Catalog, CatalogEntry};
use zebu_lab_model::lessons::places::Place;
use zebu_lab_model::lessons::progress::{CourseProgress, LessonStatus};
use zebu_lab_model::route::Route;
use zebu_lab_model::texts::{Key, Texts};

/// What the cards are made from.
pub(super) struct Cards<'a> {
    pub texts: &'a Texts,
    pub send: &'a Dispatch,
    pub catalog: &'a Catalog,
    pub progress: &'a CourseProgress,
    /// The lesson on the stage.
    pub current: Option<&'a str>,
}

impl Cards<'_> {
    pub fn go(&self, route: Route) -> Callback<MouseEvent> {
        self.send.reform(move |_| Action::Route(route.to_string()))
    }

    pub fn chapter(&self, number: usize, chapter: &'static Chapter) -> Html {
        let name = chapter.name;
        let is_current = chapter.lessons().any(|lesson| Some(lesson) == self.current);
        html! {
            <li class="course-card" aria-current={is_current.then_some("true")}>
                <button type="button" data-chapter={name} onclick={self.go(Route::course(Page::Chapter(chapter)))}>
                    <Thumbnail lesson={chapter.cover}/>
                    <b>{ format!("{number}. {}", self.texts.t(chapter.main.title)) }</b>
                    { self.totals(&self.catalog.entries(chapter.main.lessons()), Key::CourseMinutes) }
                </button>
            </li>
        }
    }

    pub fn path(&self, path: &'static Path, is_current: bool) -> Html {
        html! {
            <li class="course-card" aria-current={is_current.then_some("true")}>
                <button type="button" data-path={path.name} onclick={self.go(Route::course(Page::Path(path)))}>
                    <b>{ self.texts.t(path.title) }</b>
                    <span class="course-about">{ self.texts.t(path.about) }</span>
                </button>
            </li>
        }
    }

    pub fn place(&self, place: &Place) -> Html {
        html! {
            <li class="course-card">
                <a class="course-place" data-place={place.name} href={place.route.to_string()}>
                    <b>{ self.texts.t(place.title) }</b>
                    <span class="course-about">{ self.texts.t(place.about) }</span>
                </a>
            </li>
        }
    }

    /// Duration and progress.
    pub fn totals(&self, entries: &[&CatalogEntry], duration: Key) -> Html {
        let (done, all) = (self.progress.count_done(entries), entries.len());
        html! {
            <span class={classes!("course-facts", (done == all).then_some("is-done"))}>
                <span>{ self.texts.fill(duration, &[("minutes", &catalog::minutes(entries))]) }</span>
                <span class="course-meter" style={format!("--done:{}%", 100 * done / all.max(1))}></span>
                <span data-testid="progress">
                    { self.texts.fill(Key::CourseProgress, &[("done", &done), ("all", &all)]) }
                </span>
            </span>
        }
    }

    fn duration(&self, minutes: u32) -> String {
        self.texts.fill(Key::CourseMinutes, &[("minutes", &minutes)])
    }

    /// The button to the first of these lessons that isn't done.
    pub fn start(&self, entries: &[&CatalogEntry], path: Option<&Path>) -> Option<Html> {
        let next = self.progress.next(entries)?;
        let is_new = entries.iter().all(|entry| self.progress.status(entry) == LessonStatus::New);
        let label = if is_new { Key::CourseStart } else { Key::CourseContinue };
        Some(html! {
            <button type="button" class="btn primary course-start" onclick={self.go(Route::lesson(next.name, path))}>
                { self.texts.fill(label, &[("title", &self.texts.own(&next.title))]) }
            </button>
        })
    }

    pub fn lessons(&self, entries: &[&CatalogEntry], path: Option<&Path>) -> Html {
        html! { <ol class="course-grid">{ for entries.iter().map(|entry| self.lesson(entry, path)) }</ol> }
    }

    fn lesson(&self, entry: &CatalogEntry, path: Option<&Path>) -> Html {
        let (texts, name) = (self.texts, entry.name);
        let title = texts.own(&entry.title);
        html! {
            <li key={name} class="course-card" aria-current={(self.current == Some(name)).then_some("true")}>
                <button type="button" data-scenario={name} onclick={self.go(Route::lesson(name, path))}>
                    <Thumbnail lesson={name}/>
                    <b>{ &title }</b>
                    <span class="course-about">{ texts.own(&entry.about) }</span>
                    <span class="course-facts">{ self.duration(entry.minutes) }{ self.status(entry) }</span>
                </button>
                <a class="course-handout" href={Route::Handout(name.to_string()).to_string()} target="_blank"
                    aria-label={texts.fill(Key::HandoutOf, &[("title", &title)])}>{ texts.t(Key::HandoutOpen) }</a>
            </li>
        }
    }

    fn status(&self, entry: &CatalogEntry) -> Html {
        let (name, key, class) = match self.progress.status(entry) {
            LessonStatus::New => return html! {},
            LessonStatus::Started => ("started", Key::CourseStatusStarted, None),
            LessonStatus::Done if entry.is_puzzle => ("solved", Key::CourseStatusSolved, Some("is-done")),
            LessonStatus::Done => ("done", Key::CourseStatusDone, Some("is-done")),
        };
        html! { <span {class} data-testid={name}>{ self.texts.t(key) }</span> }
    }
}
