//! The list of scenarios.

use crate::action::{Action, Dialog};
use crate::browser::{self, progress};
use crate::components::Dispatch;
use crate::components::context::{Lab, use_lab};
use crate::components::dialogs::Frame;
use crate::components::dialogs::lesson_search::{Entry, Found};
use crate::components::question::own;
use crate::scenarios;
use crate::sharing::handout;
use crate::texts::Texts;
use web_sys::HtmlInputElement;
use yew::prelude::*;

/// Properties of [`Scenarios`].
#[derive(Properties, PartialEq)]
pub struct Props {
    /// All scenarios are loaded. They may still be on their way.
    pub complete: bool,
    /// The one on the stage.
    pub current: Option<String>,
}

/// The list of scenarios.
#[component]
pub fn Scenarios(props: &Props) -> Html {
    let Props { complete, current } = props;
    let Lab { texts: t, send } = &use_lab();
    let (wanted, solved) = (use_state(String::new), use_state(progress::solved));
    let lessons = use_memo(*complete, |_| {
        let read =
            |names: &[&str]| names.iter().filter_map(|name| scenarios::find(name)).map(Entry::new).collect::<Vec<_>>();
        scenarios::GROUPS.iter().map(|(group, names)| (*group, read(names))).collect::<Vec<_>>()
    });
    let found: Vec<(&str, Vec<(&Entry, Found)>)> = lessons
        .iter()
        .map(|(group, entries)| {
            let found = entries.iter().filter_map(|entry| Some((entry, entry.find(&wanted, t.lang)?)));
            (*group, found.collect())
        })
        .filter(|(_, found): &(_, Vec<_>)| !found.is_empty())
        .collect();
    let count: usize = found.iter().map(|(_, found)| found.len()).sum();
    let search = {
        let wanted = wanted.clone();
        Callback::from(move |e: InputEvent| {
            if let Some(field) = e.target_dyn_into::<HtmlInputElement>() {
                wanted.set(field.value());
            }
        })
    };
    let forget = {
        let solved = solved.clone();
        Callback::from(move |_: MouseEvent| {
            progress::forget();
            solved.set(progress::solved());
        })
    };
    let searches = !wanted.trim().is_empty();
    let leave = send.reform(|_: MouseEvent| Action::Leave);
    let close = send.reform(|_: MouseEvent| Action::Open(None::<Dialog>));
    let free = Callback::from(move |e: MouseEvent| {
        leave.emit(e.clone());
        close.emit(e);
    });
    let to_compare = send.reform(|_: MouseEvent| Action::Open(None::<Dialog>));
    let onchange = {
        let send = send.clone();
        Callback::from(move |e: Event| {
            if let Some(field) = e.target_dyn_into::<HtmlInputElement>() {
                browser::read_file(&field, send.reform(Action::OpenFile));
            }
        })
    };
    html! {
        <Frame title={t.t("scenario.list")}>
            <div class="lesson-search">
                <input type="search" value={(*wanted).clone()} oninput={search} placeholder={t.t("lessons.search")}
                    aria-label={t.t("lessons.search")} autocomplete="off" spellcheck="false"/>
                <span role="status" class="quiet">{ if searches { t.fill("lessons.found", &[("n", &count)]) } else { String::new() } }</span>
                <label class="open-file">{ t.t("see.file.open") }<input type="file" accept=".json,application/json" {onchange}/></label>
            </div>
            if !searches {
                <ol class="scenario-list first">
                    <li><button type="button" class={classes!("scenario", current.is_none().then_some("current"))} onclick={free}>
                        <b>{ t.t("scenario.free") }</b>
                    </button></li>
                    <li><a class="scenario" href="#/compare" onclick={to_compare}>
                        <b>{ t.t("side.open") }</b><span>{ t.t("side.open.why") }</span>
                    </a></li>
                </ol>
            }
            <div class="chapters">
                { for found.iter().map(|(group, found)| html! {
                    <section key={*group}>
                        <h3>{ t.t(&format!("lk.chapter.{group}")) }</h3>
                        if *group == scenarios::EXERCISES && !solved.is_empty() {
                            <p class="quiet small">
                                { t.fill("exercise.solved.count", &[("n", &solved.len())]) }{ " " }
                                <button type="button" class="btn tiny" onclick={forget.clone()}>{ t.t("exercise.forget") }</button>
                            </p>
                        }
                        <ol class="scenario-list">
                            { for found.iter().map(|(entry, place)| {
                                let name = &entry.scenario.name;
                                lesson(t, entry, place, current.as_ref() == Some(name), solved.contains(name), send)
                            }) }
                        </ol>
                    </section>
                }) }
            </div>
        </Frame>
    }
}

/// A lesson of the list, with what was found in it, and its handout.
fn lesson(t: &Texts, entry: &Entry, found: &Found, is_current: bool, is_solved: bool, send: &Dispatch) -> Html {
    let scenario = &entry.scenario;
    let go = send.reform({
        let name = scenario.name.clone();
        move |_: MouseEvent| Action::Scenario(name.clone())
    });
    let handout = t.fill("handout.of", &[("title", &own(t, &scenario.title))]);
    html! {
        <li key={scenario.name.clone()} class="with-handout">
            <button type="button" class={classes!("scenario", is_current.then_some("current"))} onclick={go} data-scenario={scenario.name.clone()}>
                <b>{ own(t, &scenario.title) }</b>
                if is_solved { <em class="solved" data-testid="solved">{ t.t("exercise.solved") }</em> }
                <span>{ match found {
                    Found::Lesson => own(t, &scenario.about),
                    Found::Note(note) => format!("… {note}"),
                } }</span>
            </button>
            <a class="btn ghost small" href={handout::address(&scenario.name)} target="_blank" aria-label={handout}>{ t.t("handout.open") }</a>
        </li>
    }
}
