//! The overview of the course, a chapter, a path, and the results of a search.

use crate::pages::course::cards::Cards;
use crate::widgets::question_list::question_list;
use yew::prelude::*;
use zebu_lab_model::course::outline::{self, CHAPTERS, Chapter, PLAN, Path, Section};
use zebu_lab_model::explore::questions::ExploreQuestion;
use zebu_lab_model::lessons::catalog::CatalogEntry;
use zebu_lab_model::lessons::places::Place;
use zebu_lab_model::lessons::progress::CourseProgress;
use zebu_lab_model::texts::{Key, Texts};

/// What a search has found.
pub(super) struct Found {
    pub places: Vec<Place>,
    pub questions: Vec<&'static ExploreQuestion>,
    pub lessons: Vec<&'static str>,
}

impl Found {
    pub fn count(&self) -> usize {
        self.places.len() + self.questions.len() + self.lessons.len()
    }
}

pub(super) fn overview(cards: &Cards<'_>, chosen: Option<&'static Path>) -> Html {
    html! {
        <>
            <ul class="course-ways">
                { cards.place(&Place::article()) }
                { cards.path(PLAN, chosen == Some(PLAN)) }
                if let Some(button) = resume(cards, chosen) { <li>{ button }</li> }
            </ul>
            <ol class="course-grid">
                { for CHAPTERS.iter().zip(1..).map(|(chapter, number)| cards.chapter(number, chapter)) }
            </ol>
        </>
    }
}

/// The way back to where the student has stopped.
fn resume(cards: &Cards<'_>, chosen: Option<&Path>) -> Option<Html> {
    if let Some(path) = chosen
        && let Some(button) = cards.start(&cards.catalog.entries(path.lessons()), chosen)
    {
        return Some(button);
    }
    // A newcomer gets one beginning, the article.
    if *cards.progress == CourseProgress::default() {
        return None;
    }
    Some(continue_course(cards))
}

fn continue_course(cards: &Cards<'_>) -> Html {
    let start = cards.start(&cards.catalog.entries(outline::main_lessons()), None);
    start.unwrap_or_else(|| html! { <p class="is-done">{ cards.texts.t(Key::CourseComplete) }</p> })
}

pub(super) fn chapter(cards: &Cards<'_>, chapter: &Chapter) -> Html {
    let lessons = cards.catalog.entries(chapter.lessons());
    html! {
        <>
            { introduction(cards, chapter.about, &lessons, None) }
            { cards.lessons(&lessons, None) }
            if chapter.main.title == Key::CoursePartProtocols { { places(cards, &[Place::comparison()]) } }
        </>
    }
}

pub(super) fn path(cards: &Cards<'_>, path: &Path) -> Html {
    let sections = path.sections.iter().zip(1..).map(|(section, number)| {
        let entries = cards.catalog.entries(section.lessons());
        html! {
            <section style={format!("--lessons:{}", entries.len())}>
                { heading(cards.texts, number, section) }
                { cards.lessons(&entries, Some(path)) }
            </section>
        }
    });
    html! {
        <>
            { introduction(cards, path.about, &cards.catalog.entries(path.lessons()), Some(path)) }
            <div class="course-sections">{ for sections }</div>
        </>
    }
}

fn heading(texts: &Texts, number: usize, section: &Section) -> Html {
    html! {
        <h3>
            { format!("{number}. {} ", texts.t(section.title)) }
            if let Some((from, to)) = section.class_minutes {
                <small>{ texts.fill(Key::CourseClassMinutes, &[("from", &from), ("to", &to)]) }</small>
            }
        </h3>
    }
}

fn places(cards: &Cards<'_>, places: &[Place]) -> Html {
    html! { <ul class="course-grid">{ for places.iter().map(|place| cards.place(place)) }</ul> }
}

fn introduction(cards: &Cards<'_>, about: Key, entries: &[&CatalogEntry], path: Option<&Path>) -> Html {
    let start = cards.start(entries, path);
    let duration = if path == Some(PLAN) { Key::CourseMinutesOfPlan } else { Key::CourseMinutes };
    html! {
        <div class="course-introduction">
            <div>
                <p>{ cards.texts.t(if start.is_some() { about } else { Key::CoursePartComplete }) }</p>
                { cards.totals(entries, duration) }
            </div>
            { start.unwrap_or_else(|| continue_course(cards)) }
        </div>
    }
}

pub(super) fn results(cards: &Cards<'_>, found: &Found) -> Html {
    if found.count() == 0 {
        return html! { <p>{ cards.texts.t(Key::CourseNothingFound) }</p> };
    }
    html! {
        <>
            if !found.places.is_empty() { { places(cards, &found.places) } }
            if !found.questions.is_empty() { { question_list(cards.texts, &found.questions) } }
            { cards.lessons(&cards.catalog.entries(found.lessons.iter().copied()), None) }
        </>
    }
}
