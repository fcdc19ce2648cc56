//! The overview of the course, a chapter, a path, and the results of a search.

use crate::pages::course::cards::Cards;
use crate::widgets::question_list::question_list;
use yew::prelude::*;
use zebu_lab_model::course::outline::{self, CHAPTERS, Chapter, PATHS, Path};
use zebu_lab_model::explore::questions::Question;
use zebu_lab_model::lessons::catalog::Entry;
use zebu_lab_model::texts::Key;

pub(super) fn overview(cards: &Cards<'_>, chosen: Option<&'static Path>) -> Html {
    let on_path = chosen.and_then(|path| cards.start(&cards.catalog.entries(path.lessons()), chosen));
    html! {
        <>
            <ul class="course-paths">
                <li>{ on_path.unwrap_or_else(|| continue_course(cards)) }</li>
                { for PATHS.iter().map(|path| cards.path(path, chosen == Some(path))) }
            </ul>
            <ol class="course-grid">
                { for CHAPTERS.iter().zip(1..).map(|(chapter, number)| cards.chapter(number, chapter)) }
            </ol>
        </>
    }
}

fn continue_course(cards: &Cards<'_>) -> Html {
    let start = cards.start(&cards.catalog.entries(outline::main_lessons()), None);
    start.unwrap_or_else(|| html! { <p class="is-done">{ cards.texts.t(Key::CourseComplete) }</p> })
}

pub(super) fn chapter(cards: &Cards<'_>, chapter: &Chapter) -> Html {
    let lessons = cards.catalog.entries(chapter.lessons());
    html! { <>{ introduction(cards, chapter.about, &lessons, None) }{ cards.lessons(&lessons, None) }</> }
}

pub(super) fn path(cards: &Cards<'_>, path: &Path) -> Html {
    let sections = path.sections.iter().zip(1..).map(|(section, number)| {
        let entries = cards.catalog.entries(section.lessons());
        html! {
            <section style={format!("--lessons:{}", entries.len())}>
                <h3>{ format!("{number}. {}", cards.texts.t(section.title)) }</h3>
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

fn introduction(cards: &Cards<'_>, about: Key, entries: &[&Entry], path: Option<&Path>) -> Html {
    let start = cards.start(entries, path);
    html! {
        <div class="course-introduction">
            <div>
                <p>{ cards.texts.t(if start.is_some() { about } else { Key::CoursePartComplete }) }</p>
                { cards.totals(entries) }
            </div>
            { start.unwrap_or_else(|| continue_course(cards)) }
        </div>
    }
}

pub(super) fn results(cards: &Cards<'_>, lessons: &[&'static str], questions: &[&Question]) -> Html {
    if lessons.is_empty() && questions.is_empty() {
        return html! { <p>{ cards.texts.t(Key::CourseNothingFound) }</p> };
    }
    html! {
        <>
            if !questions.is_empty() { { question_list(cards.texts, questions) } }
            { cards.lessons(&cards.catalog.entries(lessons.iter().copied()), None) }
        </>
    }
}
