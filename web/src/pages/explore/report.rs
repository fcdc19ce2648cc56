//! The button, its options and the progress. The simulation runs in short slices between frames.

use super::table::Table;
use crate::browser;
use crate::widgets::context::use_lab;
use gloo_timers::callback::Timeout;
use std::cell::RefCell;
use std::rc::Rc;
use web_sys::HtmlInputElement;
use yew::prelude::*;
use zebu_core::explore::{ExploreError, Options, Scope};
use zebu_core::sim::deployment::Deployment;
use zebu_lab_model::explore::report::jobs::{Jobs, Status};
use zebu_lab_model::explore::report::wording;
use zebu_lab_model::texts::{Key, Texts, deployments};

const SLICE_MS: f64 = 35.0;

/// A hidden page only gets one timer a second.
const HIDDEN_SLICE_MS: f64 = 700.0;

/// The events between two looks at the clock.
const EVENTS_AT_ONCE: u64 = 200;

thread_local! {
    /// It outlives the component, so that the table is still there after a visit to one of its runs.
    static MEMORY: RefCell<Memory> = RefCell::default();
}

#[derive(Default)]
struct Memory {
    jobs: Jobs,
    was_started: bool,
    expanded: Vec<Scope>,
    opened: String,
    /// What to scroll to after the next render.
    destination: Option<&'static str>,
}

#[derive(PartialEq, Properties)]
pub struct ReportsProps {
    pub deployments: Rc<Vec<Deployment>>,
}

/// The reports of one or two valid deployments.
#[component]
pub fn Reports(props: &ReportsProps) -> Html {
    let view = View { texts: use_lab().texts, deployments: props.deployments.clone(), redraw: use_force_update() };
    let html = MEMORY.with_borrow(|memory| view.page(memory));
    use_effect(move || {
        let next_slice = view.after_render();
        move || drop(next_slice)
    });
    html
}

struct View {
    texts: Rc<Texts>,
    deployments: Rc<Vec<Deployment>>,
    redraw: UseForceUpdateHandle,
}

impl View {
    fn after_render(self) -> Option<Timeout> {
        if let Some(selector) = MEMORY.with_borrow_mut(|memory| memory.destination.take()) {
            browser::scroll_to(selector);
        }
        let is_running =
            MEMORY.with_borrow(|memory| matches!(memory.jobs.status(&self.deployments), Status::Running(_)));
        is_running.then(|| Timeout::new(0, move || self.run_slice()))
    }

    fn run_slice(&self) {
        let is_hidden = web_sys::window().and_then(|window| window.document()).is_some_and(|page| page.hidden());
        let end = browser::clock() + if is_hidden { HIDDEN_SLICE_MS } else { SLICE_MS };
        MEMORY.with_borrow_mut(|memory| {
            while memory.jobs.advance(&self.deployments, EVENTS_AT_ONCE) && browser::clock() < end {}
        });
        self.redraw.force_update();
    }

    fn on<E: 'static>(&self, change: impl Fn(&mut Memory, E) + 'static) -> Callback<E> {
        let redraw = self.redraw.clone();
        Callback::from(move |event| {
            MEMORY.with_borrow_mut(|memory| change(memory, event));
            redraw.force_update();
        })
    }

    fn page(&self, memory: &Memory) -> Html {
        let status = memory.jobs.status(&self.deployments);
        let is_running = matches!(status, Status::Running(_));
        html! {
            <section class="report" data-started={memory.was_started.to_string()} aria-label={self.texts.t(Key::ReportName)}>
                <div class="report-controls">
                    { self.button(is_running) }
                    { self.options(memory.jobs.options, is_running) }
                </div>
                { self.result(memory, &status) }
                <p class="quiet small">{ self.texts.t(Key::ReportNotModelled) }</p>
            </section>
        }
    }

    /// One button starts and cancels, so that it keeps the focus.
    fn button(&self, is_running: bool) -> Html {
        let deployments = self.deployments.clone();
        let onclick = self.on(move |memory, event: MouseEvent| {
            if !is_running {
                memory.jobs.start(&deployments);
                memory.was_started = true;
                memory.expanded.clear();
                memory.opened.clear();
                memory.destination = Some(".report");
            } else if event.detail() < 2 {
                // The second half of a double click doesn't cancel.
                memory.jobs.cancel();
            }
        });
        let (class, label) = if is_running { ("btn", Key::ReportCancel) } else { ("btn primary", Key::ReportStart) };
        let disabled = self.deployments.is_empty();
        html! { <button type="button" {class} {disabled} {onclick}>{ self.texts.t(label) }</button> }
    }

    fn options(&self, options: Options, is_running: bool) -> Html {
        let onchange = self.on(|memory, _: Event| memory.jobs.options.pairs ^= true);
        html! {
            <fieldset disabled={is_running}>
                <label>
                    <input type="checkbox" checked={options.pairs} {onchange}/>{ self.texts.t(Key::ReportOptionPairs) }
                </label>
                { self.number(Key::ReportOptionSlowDiskMs, options, |all| &mut all.slow_disk_ms) }
                { self.number(Key::ReportOptionSlowNetworkMs, options, |all| &mut all.slow_network_ms) }
                { self.number(Key::ReportOptionSeeds, options, |all| &mut all.seeds) }
            </fieldset>
        }
    }

    fn number(&self, label: Key, mut options: Options, field: fn(&mut Options) -> &mut u32) -> Html {
        // What is not a positive number becomes 0, which a report refuses with the allowed range.
        let onchange = self.on(move |memory, event: Event| {
            let input: HtmlInputElement = event.target_unchecked_into();
            *field(&mut memory.jobs.options) = input.value_as_number().round() as u32;
        });
        let value = field(&mut options).to_string();
        html! { <label>{ self.texts.t(label) }<input type="number" min="1" {value} {onchange}/></label> }
    }

    fn result(&self, memory: &Memory, status: &Status<'_>) -> Html {
        let texts = &*self.texts;
        match status {
            Status::NotStarted => html! { <p class="quiet">{ texts.t(Key::ReportAbout) }</p> },
            Status::Running(progress) => html! {
                <label class="report-progress">
                    <progress value={progress.done.to_string()} max={progress.total.to_string()}/>
                    { texts.fill(Key::ReportProgress, &[("n", &progress.done), ("all", &progress.total)]) }
                </label>
            },
            Status::Refused(deployment, error) => {
                let mut why = wording::refusal(texts, error);
                if !matches!(error, ExploreError::OutOfRange { .. }) {
                    why = texts
                        .fill(Key::ReportRefused, &[("name", &deployments::name(texts, deployment)), ("why", &why)]);
                }
                html! { <p role="alert" data-tone="bad">{ why }</p> }
            }
            Status::Done(reports) => {
                let expand = &|scope| self.on(move |memory, _| memory.expanded.push(scope));
                let (expanded, opened) = (&memory.expanded, &memory.opened);
                Table { texts, reports, expanded, opened, expand, open: &remember_line }.view()
            }
        }
    }
}

/// Back returns to the line whose run was opened.
fn remember_line(name: String) -> Callback<MouseEvent> {
    Callback::from(move |event: MouseEvent| {
        let is_link = event.target_unchecked_into::<web_sys::Element>().has_attribute("href");
        let leaves_page = is_link && !(event.ctrl_key() || event.meta_key() || event.shift_key());
        MEMORY.with_borrow_mut(|memory| {
            memory.opened.clone_from(&name);
            memory.destination = leaves_page.then_some(".report-line[aria-current]");
        });
    })
}
