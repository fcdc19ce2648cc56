//! The button, its options and the progress. Workers simulate; without them, the page does it between frames.

use super::table::Table;
use super::workers::Workers;
use crate::browser;
use crate::widgets::context::use_lab;
use crate::widgets::forms::value_at;
use crate::widgets::options;
use gloo_timers::callback::Timeout;
use std::cell::RefCell;
use std::rc::Rc;
use web_sys::HtmlInputElement;
use yew::prelude::*;
use zebu_core::explore::{ExploreError, Line, ReportOptions, TrialOutcome};
use zebu_core::sim::deployment::Deployment;
use zebu_lab_model::explore::report::jobs::{Jobs, ReportStatus};
use zebu_lab_model::explore::report::{cells, wording};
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
    /// The button was pressed. That may have ended an edit, so the report waits for the next render.
    is_asked_for: bool,
    workers: Workers,
    /// The page, while it is open.
    view: Option<View>,
    /// How often more lines were asked for.
    expanded: usize,
    opened: String,
    /// What to scroll to after the next render.
    destination: Option<&'static str>,
}

impl Memory {
    fn start(&mut self, deployments: &[Deployment]) {
        self.jobs.start(deployments);
        self.was_started = true;
        self.expanded = 0;
        self.opened.clear();
        self.destination = Some(".report");
    }
}

/// Begins the reports for a listed question, with the options that it assumes.
pub fn answer(deployments: &[Deployment], has_maintenance: bool) {
    let view = MEMORY.with_borrow_mut(|memory| {
        memory.jobs.options = ReportOptions::default();
        memory.jobs.options.maintenance = has_maintenance;
        // Back from a run returns to the table as it was.
        if memory.destination.is_none() || !matches!(memory.jobs.status(deployments), ReportStatus::Done(_)) {
            memory.start(deployments);
        }
        memory.view.clone()
    });
    view.inspect(|view| view.redraw.force_update());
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
        move || {
            drop(next_slice);
            MEMORY.with_borrow_mut(|memory| memory.view = None);
        }
    });
    html
}

fn on_outcome(worker: usize, outcome: Option<TrialOutcome>) {
    let view = MEMORY.with_borrow_mut(|memory| {
        memory.workers.on_done(&mut memory.jobs, worker, outcome);
        let deployments = memory.view.as_ref().map_or_default(|view| &view.deployments[..]);
        memory.workers.feed(&mut memory.jobs, deployments, on_outcome);
        memory.view.clone()
    });
    view.inspect(|view| view.redraw.force_update());
}

#[derive(Clone)]
struct View {
    texts: Rc<Texts>,
    deployments: Rc<Vec<Deployment>>,
    redraw: UseForceUpdateHandle,
}

impl View {
    fn after_render(self) -> Option<Timeout> {
        if MEMORY.with_borrow_mut(|memory| std::mem::take(&mut memory.is_asked_for)) {
            MEMORY.with_borrow_mut(|memory| memory.start(&self.deployments));
            self.redraw.force_update();
            return None;
        }

        if let Some(selector) = MEMORY.with_borrow_mut(|memory| memory.destination.take()) {
            browser::scroll_to(selector);
        }
        let needs_slice = MEMORY.with_borrow_mut(|memory| {
            memory.view = Some(self.clone());
            memory.workers.feed(&mut memory.jobs, &self.deployments, on_outcome);
            memory.workers.have_failed && matches!(memory.jobs.status(&self.deployments), ReportStatus::Running(_))
        });
        needs_slice.then(|| Timeout::new(0, move || self.run_slice()))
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
        let is_running = matches!(status, ReportStatus::Running(_));
        html! {
            <>
                <div class="report-controls">
                    { self.button(is_running) }
                    { self.options(memory.jobs.options, is_running) }
                </div>
                <section class="report" data-started={memory.was_started.to_string()} aria-label={self.texts.t(Key::ReportName)}>
                    { self.result(memory, &status) }
                    <p class="report-notes">{ self.texts.t(Key::ReportNotModelled) }</p>
                </section>
            </>
        }
    }

    /// One button starts and cancels, so that it keeps the focus.
    fn button(&self, is_running: bool) -> Html {
        let onclick = self.on(move |memory, event: MouseEvent| {
            if !is_running {
                memory.is_asked_for = true;
            } else if event.detail() < 2 {
                // The second half of a double click doesn't cancel.
                memory.jobs.cancel();
                memory.workers.stop();
            }
        });
        let (class, label) = if is_running { ("btn", Key::ReportCancel) } else { ("btn primary", Key::ReportStart) };
        let disabled = self.deployments.is_empty();
        html! { <button type="button" {class} {disabled} {onclick}>{ self.texts.t(label) }</button> }
    }

    fn options(&self, chosen: ReportOptions, is_running: bool) -> Html {
        let onchange = self.on(|memory, event: Event| {
            let (choice, options) = (value_at(&event), &mut memory.jobs.options);
            (options.maintenance, options.pairs) = (choice == "maintenance", choice == "pairs");
        });
        let choices = [
            ("single", Key::ReportOptionSingle),
            ("maintenance", Key::ReportOptionMaintenance),
            ("pairs", Key::ReportOptionPairs),
        ]
        .map(|(name, key)| (name.into(), self.texts.t(key)));
        let choice = if chosen.pairs {
            "pairs"
        } else if chosen.maintenance {
            "maintenance"
        } else {
            "single"
        };

        let which = choices.iter().find(|(name, _): &&(String, String)| name == choice).map(|(_, text)| text.clone());
        html! {
            <details>
                <summary>{ self.texts.fill(Key::ReportOptions, &[("which", &which.unwrap_or_default())]) }</summary>
                <fieldset disabled={is_running}>
                    <select aria-label={self.texts.t(Key::ReportOptionWhich)} {onchange}>{ options(choices.into(), choice) }</select>
                    { self.number(Key::ReportOptionPauseMs, chosen, |all| &mut all.pause_ms) }
                    { self.number(Key::ReportOptionSlowDiskMs, chosen, |all| &mut all.slow_disk_ms) }
                    { self.number(Key::ReportOptionSlowNetworkMs, chosen, |all| &mut all.slow_network_ms) }
                    { self.number(Key::ReportOptionLossPercent, chosen, |all| &mut all.loss_percent) }
                    { self.number(Key::ReportOptionSeeds, chosen, |all| &mut all.seeds) }
                </fieldset>
            </details>
        }
    }

    fn number(&self, label: Key, mut options: ReportOptions, field: fn(&mut ReportOptions) -> &mut u32) -> Html {
        // What is not a positive number becomes 0, which a report refuses with the allowed range.
        let onchange = self.on(move |memory, event: Event| {
            let input: HtmlInputElement = event.target_unchecked_into();
            *field(&mut memory.jobs.options) = input.value_as_number().round() as u32;
        });
        let value = field(&mut options).to_string();
        html! { <label>{ self.texts.t(label) }<input type="number" min="1" {value} {onchange}/></label> }
    }

    fn result(&self, memory: &Memory, status: &ReportStatus<'_>) -> Html {
        let texts = &*self.texts;
        match status {
            ReportStatus::NotStarted => html! { <p class="quiet">{ texts.t(Key::ReportAbout) }</p> },
            ReportStatus::Running(progress) => html! {
                <>
                    <label class="report-progress">
                        <progress value={progress.done.to_string()} max={progress.total.to_string()}/>
                        { texts.fill(Key::ReportProgress, &[("n", &progress.done), ("all", &progress.total)]) }
                    </label>
                    { self.first_results(&memory.jobs) }
                </>
            },
            ReportStatus::Refused(deployment, error) => {
                let mut why = wording::refusal(texts, error);
                if !matches!(error, ExploreError::OutOfRange { .. }) {
                    why = texts
                        .fill(Key::ReportRefused, &[("name", &deployments::name(texts, deployment)), ("why", &why)]);
                }
                html! { <p role="alert" data-tone="bad">{ why }</p> }
            }
            ReportStatus::Done(reports) => {
                let expand = self.on(|memory, _| memory.expanded += 1);
                let (expanded, opened) = (memory.expanded, &memory.opened);
                Table { texts, reports, expanded, opened, expand, open: &remember_line }.view()
            }
        }
    }

    /// Each failure that has been tried, in the order of the runs, so that no row moves.
    fn first_results(&self, jobs: &Jobs) -> Html {
        let Some((deployment, lines)) = jobs.finished_lines(&self.deployments) else { return Html::default() };
        let row = |line: &Line| {
            let verdict = cells::verdict(&self.texts, deployment, line);
            html! { <li>{ wording::line(&self.texts, line) }<b data-tone={verdict.tone}>{ verdict.text }</b></li> }
        };
        html! {
            <>
                <h3>{ deployments::name(&self.texts, deployment) }{ " · " }{ self.texts.t(Key::ReportColumnWrites) }</h3>
                <ul class="report-first-results">{ for lines.iter().map(row) }</ul>
            </>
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
