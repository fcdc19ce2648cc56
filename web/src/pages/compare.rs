//! The page that compares six protocols: six stages, one clock, one set of controls, and a table of results.

use crate::browser::frame_loop::FrameLoop;
use crate::browser::tab::Switch;
use crate::browser::{self, SizeWatch, appearance};
use crate::widgets::context::Lab;
use crate::widgets::dialog::Help;
use crate::widgets::header::{HeaderWithDialogs, Section};
use crate::widgets::picture::SharedPlayhead;
use crate::widgets::picture::with_messages;
use crate::widgets::playback::{Controls, play_button};
use crate::widgets::{Dispatch, classroom_overlays};
use gloo_events::EventListener;
use std::rc::Rc;
use std::time::Duration;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::time::Instant;
use zebu_lab_model::action::Parts;
use zebu_lab_model::action::view_options::{ViewAction, ViewOptions};
use zebu_lab_model::action::{Action, Dialog, Highlight};
use zebu_lab_model::compare::{Comparison, Pane, RunStatus};
use zebu_lab_model::pictures::stage::placement::LayoutCache;
use zebu_lab_model::pictures::stage::traffic::DrawnMoment;
use zebu_lab_model::pictures::stage::{Marks, Stage as StageModel};
use zebu_lab_model::pictures::{CLASS_TYPE, SMALL_TYPE, Scene};
use zebu_lab_model::route::Route;
use zebu_lab_model::texts::invariants;
use zebu_lab_model::texts::{Key, Lang, Texts, captions, protocols};

/// The usual size of a pane's stage, and its smallest type, in the stage's own units.
const SIZE: (f64, f64) = (590.0, 340.0);
const TYPE: f64 = 16.0;

/// The slider's places.
const PLACES: f64 = 1000.0;

pub enum ComparePageMsg {
    /// A frame, at this time of the browser in milliseconds.
    Frame(f64),
    /// A button of the lab's that has a meaning here.
    Do(Action),
    /// The clock to a place, 0 to 1.
    Place(f64),
    End,
    /// A pane's scenario alone.
    Alone(&'static str),
    /// In classroom mode, this place shows another pane.
    Choose(usize, usize),
    /// The table of results in place of the panes, or the reverse.
    Results,
    /// The room of each stage, in pixels.
    Resized((f64, f64)),
}

pub struct ComparePage {
    texts: Rc<Texts>,
    /// The texts of each pane, with the terms of its protocol.
    pane_texts: Vec<Rc<Texts>>,
    side: Comparison,
    stages: Vec<StageModel>,
    layouts: Vec<LayoutCache>,
    playhead: SharedPlayhead,
    standings: Vec<RunStatus>,
    frames: FrameLoop,
    is_classroom: bool,
    /// The panes that the classroom mode shows beside each other.
    chosen: [usize; 2],
    shows_results: bool,
    shows_help: bool,
    options: ViewOptions,
    room: (f64, f64),
    stage_boxes: Vec<NodeRef>,
    size_watches: Vec<SizeWatch>,
    send: Dispatch,
    _listeners: [Option<EventListener>; 2],
}

impl Component for ComparePage {
    type Message = ComparePageMsg;
    type Properties = ();

    fn create(ctx: &Context<ComparePage>) -> ComparePage {
        let side = Comparison::new();
        let layouts = side.panes().iter().map(|_| LayoutCache::default()).collect();

        let lang = Lang::from_tag(&browser::language());
        let blocking = side.panes().iter().position(|pane| pane.name == "crash-2pc").unwrap_or(1);
        let mut page = ComparePage {
            texts: Texts::load(lang),
            pane_texts: pane_texts(&side, lang),
            standings: side.panes().iter().map(Pane::status).collect(),
            stage_boxes: side.panes().iter().map(|_| NodeRef::default()).collect(),
            side,
            stages: Vec::new(),
            layouts,
            playhead: SharedPlayhead::default(),
            frames: FrameLoop::start(ctx.link().callback(ComparePageMsg::Frame)),
            is_classroom: Switch::Classroom.is_on(),
            chosen: [0, blocking],
            shows_results: false,
            shows_help: false,
            options: ViewOptions::default(),
            room: SIZE,
            size_watches: Vec::new(),
            send: ctx.link().callback(ComparePageMsg::Do),
            _listeners: [browser::on_key(ctx.link().callback(ComparePageMsg::Do)), browser::follow_pointer("laser")],
        };
        page.picture();
        appearance::begin(lang);
        browser::set_title(&page.texts.t(Key::CompareTitle));
        page
    }

    fn update(&mut self, _: &Context<ComparePage>, msg: ComparePageMsg) -> bool {
        match msg {
            ComparePageMsg::Frame(at) => {
                let dt = self.frames.next(at);
                let played = self.side.is_playing();
                let changed = self.side.frame(dt);
                if changed {
                    self.picture();
                }
                let is_reduced = browser::media("(prefers-reduced-motion: reduce)");
                self.playhead.set(DrawnMoment { now: self.side.now(), is_reduced });
                return changed || played != self.side.is_playing();
            }
            ComparePageMsg::Do(Action::Language(lang)) => {
                self.texts = Texts::load(lang);
                self.pane_texts = pane_texts(&self.side, lang);
                self.picture();
                appearance::choose_language(lang);
                browser::set_title(&self.texts.t(Key::CompareTitle));
            }
            ComparePageMsg::Do(Action::Classroom) => {
                self.is_classroom = !self.is_classroom;
                Switch::Classroom.set(self.is_classroom);
                self.picture();
            }
            ComparePageMsg::Do(Action::Faster(by)) => self.side.faster(by),
            ComparePageMsg::Do(Action::Toggle | Action::Play | Action::Pause) => {
                self.side.toggle();
                self.shows_results = false;
                self.picture();
            }
            ComparePageMsg::Do(action) => return self.control(&action),
            ComparePageMsg::Results => self.shows_results = !self.shows_results,
            ComparePageMsg::Resized(room) if room == self.room => return false,
            ComparePageMsg::Resized(room) => {
                self.room = room;
                self.picture();
            }
            ComparePageMsg::Place(place) => {
                self.side.seek_place(place);
                self.picture();
            }
            ComparePageMsg::End => {
                self.side.run_to_end();
                self.picture();
            }
            ComparePageMsg::Alone(name) => {
                browser::go(&Route::lesson(name, None));
                return false;
            }
            ComparePageMsg::Choose(place, pane) => self.choose(place, pane),
        }
        true
    }

    fn rendered(&mut self, ctx: &Context<ComparePage>, is_first: bool) {
        if is_first {
            // A hidden pane has no room.
            let resized =
                ctx.link().batch_callback(|room: (f64, f64)| (room.0 > 0.0).then_some(ComparePageMsg::Resized(room)));
            let watch = |stage: &NodeRef| SizeWatch::new(&stage.cast()?, resized.clone());
            self.size_watches = self.stage_boxes.iter().filter_map(watch).collect();
        }
    }

    fn view(&self, ctx: &Context<ComparePage>) -> Html {
        let t = &self.texts;
        Lab { texts: t.clone(), send: self.send.clone() }.around(html! {
            <div class="side" data-mode={if self.is_classroom { "stage" } else { "all" }}>
                <HeaderWithDialogs section={Section::Comparison} title={t.t(Key::CompareTitle)} is_classroom={self.is_classroom}/>
                <main class="side-main">
                    <p class="side-lead">{ t.t(Key::CompareLead) }</p>
                    <div class="side-panes" hidden={self.shows_results}>
                        { for self.side.panes().iter().enumerate().map(|(i, pane)| self.pane(ctx, i, pane)) }
                    </div>
                    { self.table() }
                </main>
                { self.foot(ctx) }
                if self.shows_help { <Help/> }
                { classroom_overlays(t, &self.options, &self.send) }
            </div>
        })
    }
}

fn pane_texts(side: &Comparison, lang: Lang) -> Vec<Rc<Texts>> {
    side.panes().iter().map(|pane| Texts::about(lang, pane.protocol)).collect()
}

/// The still part of a pane.
fn stage(pane: &Pane, texts: &Texts, size: (f64, f64), cache: &mut LayoutCache) -> StageModel {
    let (world, events) = (pane.timeline().world(), pane.timeline().history().entries());
    let scene = Scene {
        is_first_screen: false,
        world,
        view: &world.view(),
        mirror: None,
        branches: None,
        events: &events[..events.partition_point(|entry| entry.event <= pane.timeline().moment())],
        recent: &[],
        before: None,
        outcomes: pane.timeline().history().outcomes().upto(pane.timeline().moment()),
        recent_outcomes: &[],
        wave: None,
        side: None,
        highlight: &Highlight::default(),
        options: &ViewOptions { parts: Parts::NONE, ..ViewOptions::default() },
        is_passage: false,
        is_asking: false,
        shows_replicas: false,
        focus: Default::default(),
        selected: ServerId::NONE,
        texts,
        size,
        smallest_type: TYPE,
    };
    StageModel::new(&scene, Marks::default(), cache)
}

impl ComparePage {
    /// Carries out the action of a key or a button; whether it has a meaning for six runs at once.
    fn control(&mut self, action: &Action) -> bool {
        match *action {
            Action::Step | Action::NextWave => _ = self.side.step(),
            Action::StepBack | Action::PreviousWave => _ = self.side.step_back(),

            // A presenter's remote goes from the start to the end, and then to the results.
            Action::Forward | Action::NextScenarioStep if self.side.place() >= 1.0 => self.shows_results = true,
            Action::Forward | Action::NextScenarioStep if self.side.is_playing() => _ = self.side.run_to_end(),
            Action::Forward | Action::NextScenarioStep => self.side.toggle(),
            Action::Backward | Action::PreviousScenarioStep if self.shows_results => self.shows_results = false,
            Action::Backward | Action::PreviousScenarioStep => _ = self.side.seek_place(0.0),

            Action::Select(ServerId(digit)) => self.choose(1, digit as usize - 1),
            Action::Open(dialog) => self.shows_help = dialog == Some(Dialog::Help),
            Action::Black => self.options.choose(ViewAction::Black),
            Action::View(ViewAction::Laser) => self.options.choose(ViewAction::Laser),
            _ => return false,
        }
        self.picture();
        true
    }

    fn choose(&mut self, place: usize, pane: usize) {
        if let Some(shown) = self.chosen.iter().position(|chosen| *chosen == pane) {
            self.chosen.swap(shown, place);
        } else if pane < self.side.panes().len() {
            self.chosen[place] = pane;
        }
    }

    /// A stage grows with its room. In a small room it says less, so that its type stays legible.
    fn stage_size(&self) -> (f64, f64) {
        let (width, height) = self.room;
        let smallest = if self.is_classroom && width > 450.0 { CLASS_TYPE } else { SMALL_TYPE };
        let scale = (width / SIZE.0).min(height / SIZE.1).max(smallest / TYPE);
        ((width / scale).max(320.0), (height / scale).max(240.0))
    }

    /// The result at the end, and the last event in a pause. Nobody can read six captions while they change.
    fn caption(&self, index: usize, pane: &Pane) -> Option<String> {
        let (t, status) = (self.pane_texts.get(index)?, self.standings.get(index)?);
        if self.side.place() >= 1.0 {
            let outcome = &status.outcome;
            return Some(t.t(match outcome.answer {
                _ if outcome.broken.is_some() => Key::CompareSummaryInconsistent,
                Some((_, false)) => Key::CompareSummaryAnswered,
                Some((_, true)) if outcome.waiting.is_empty() => Key::CompareSummaryRefused,
                Some((_, true)) | None => Key::CompareSummaryWaiting,
            }));
        }

        let timeline = pane.timeline();
        let entry = timeline.history().caption_at(timeline.moment()).filter(|_| !self.side.is_playing())?;
        let need = timeline.world().view().servers.first()?.quorum;
        Some(captions::caption(t, &entry.what, need)?.text)
    }

    fn picture(&mut self) {
        self.standings = self.side.panes().iter().map(Pane::status).collect();
        let size = self.stage_size();
        let panes = self.side.panes().iter().zip(&self.pane_texts).zip(&mut self.layouts);
        self.stages = panes.map(|((pane, texts), cache)| stage(pane, texts, size, cache)).collect();
    }

    fn pane(&self, ctx: &Context<ComparePage>, index: usize, pane: &Pane) -> Html {
        let t = &self.texts;
        let Some(stage) = self.stages.get(index) else {
            return html! {};
        };
        let name = pane.name;
        let alone = ctx.link().callback(move |_: MouseEvent| ComparePageMsg::Alone(name));
        // Whatever is pressed on a small stage: the run alone has all the buttons.
        let open = ctx
            .link()
            .batch_callback(move |a| matches!(a, Action::Menu(Some(_))).then_some(ComparePageMsg::Alone(name)));
        let broken = self.standings.get(index).is_some_and(|s| s.outcome.broken.is_some());
        html! {
            <section key={name} class={classes!("side-pane", broken.then_some("is-broken"))} data-pane={name}
                aria-label={protocols::protocol(t, pane.protocol)} hidden={self.is_hidden(index)} style={self.order(index)}>
                <div class="side-title">
                    { self.title(ctx, index, protocols::protocol(t, pane.protocol)) }
                    <button type="button" class="btn ghost tiny" onclick={alone}>{ t.t(Key::CompareAlone) }</button>
                </div>
                <div class="side-stage" ref={self.stage_boxes.get(index).cloned().unwrap_or_default()}>
                    { Lab { texts: t.clone(), send: open }.around(with_messages(stage, false, self.playhead.clone())) }
                </div>
                <p class="side-words">{ self.caption(index, pane) }</p>
            </section>
        }
    }

    /// Whether the classroom mode shows other panes.
    fn is_hidden(&self, index: usize) -> bool {
        self.is_classroom && !self.chosen.contains(&index)
    }

    fn order(&self, index: usize) -> Option<String> {
        let place = self.chosen.iter().position(|chosen| *chosen == index)?;
        self.is_classroom.then(|| format!("order: {place}"))
    }

    /// The title of a pane. In classroom mode, it changes what is shown in this place.
    fn title(&self, ctx: &Context<ComparePage>, index: usize, name: String) -> Html {
        let place = self.chosen.iter().position(|chosen| *chosen == index).filter(|_| self.is_classroom);
        let Some(place) = place else { return html! { <h2>{ name }</h2> } };
        let t = &self.texts;
        let names = self.side.panes().iter().map(|pane| protocols::protocol(t, pane.protocol));
        let onchange = ctx.link().batch_callback(move |e: Event| {
            let chosen = e.target_dyn_into::<HtmlSelectElement>()?.value().parse().ok()?;
            Some(ComparePageMsg::Choose(place, chosen))
        });
        html! {
            <select key={place} class="side-choice" aria-label={t.t(Key::CompareChoose)} {onchange}>
                { for names.enumerate().map(|(i, name)| html! {
                    <option value={i.to_string()} selected={i == index}>{ name }</option>
                }) }
            </select>
        }
    }

    fn table(&self) -> Html {
        let t = &self.texts;
        let column = |key: Key| html! { <th scope="col">{ t.t(key) }</th> };
        html! {
            <section class="side-result" aria-label={t.t(Key::CompareResult)} hidden={!self.shows_results}>
                <div class="side-scroll" tabindex="0" role="group" aria-label={t.t(Key::CompareResult)}>
                <table data-testid="outcomes">
                    <thead><tr>
                        { column(Key::ProtocolName) }{ column(Key::CompareAnswered) }{ column(Key::CompareWaiting) }
                        { column(Key::CompareValues) }{ column(Key::CompareAgree) }
                        <th scope="col" title={t.t(Key::CompareMessagesWhy)}>{ t.t(Key::CompareMessages) }</th>
                        <th scope="col" title={t.t(Key::CompareLatencyWhy)}>{ t.t(Key::CompareLatency) }</th>
                    </tr></thead>
                    <tbody>
                        { for self.side.panes().iter().zip(&self.standings).map(|(p, s)| row(t, p, s)) }
                    </tbody>
                </table>
                </div>
            </section>
        }
    }

    fn foot(&self, ctx: &Context<ComparePage>) -> Html {
        let t = &self.texts;
        let playing = self.side.is_playing();
        let speed = zebu_lab_model::history::playback::player::speed_text(self.side.speed());
        let time = t.fill(Key::TimeS, &[("n", &format!("{:.3}", self.side.now() / 1e6))]);
        let value = (self.side.place() * PLACES).round();
        let oninput = ctx.link().batch_callback(|e: InputEvent| {
            let place = e.target_dyn_into::<HtmlInputElement>()?.value_as_number();
            Some(ComparePageMsg::Place(place / PLACES))
        });
        let end = ctx.link().callback(|_: MouseEvent| ComparePageMsg::End);
        html! {
            <footer class="side-foot">
                <Controls {speed} past={self.side.place() > 0.0}>{ play_button(&self.texts, playing, "round primary play-button") }</Controls>
                <input type="range" min="0" max={PLACES.to_string()} value={value.to_string()} {oninput}
                    aria-label={t.t(Key::PlayTimeline)} aria-valuetext={time.clone()}/>
                <p class="mono" data-testid="side-time">{ time }</p>
                <button type="button" class="btn" onclick={end}>{ t.t(Key::CompareEnd) }</button>
                <button type="button" class="btn" aria-pressed={self.shows_results.to_string()}
                    onclick={ctx.link().callback(|_| ComparePageMsg::Results)}>{ t.t(Key::CompareResult) }</button>
            </footer>
        }
    }
}

/// How a run has ended so far, as a part of text keys and as an attribute.
fn result_name(RunStatus { outcome, .. }: &RunStatus) -> &'static str {
    match (&outcome.answer, outcome.broken.is_some()) {
        (_, true) => "inconsistent",
        (Some((_, false)), _) => "answered",
        (Some((_, true)), _) => "refused",
        (None, _) => "waiting",
    }
}

fn row(t: &Texts, pane: &Pane, status: &RunStatus) -> Html {
    let RunStatus { outcome, crashed, answered, chosen, .. } = status;
    let after = |at: Instant| crashed.map(|c| t.duration(at.0.saturating_sub(c.0)));
    let refused = outcome.answer.as_ref().is_some_and(|(_, failed)| *failed);
    let answer = match (&outcome.answer, answered.and_then(after)) {
        (Some(_), Some(time)) => {
            let chosen = chosen.as_deref();
            let key = if refused {
                Key::CompareAnsweredNo
            } else {
                chosen.map_or(Key::CompareAnsweredYes, |_| Key::CompareAnsweredChosen)
            };
            t.fill(key, &[("value", &chosen.unwrap_or_default()), ("time", &time)])
        }
        _ => t.t(if crashed.is_some() { Key::CompareAnsweredNot } else { Key::CompareAnsweredYet }),
    };
    let waiting = if outcome.waiting.is_empty() { t.t(Key::CompareWaitingNobody) } else { t.servers(&outcome.waiting) };

    let violation =
        outcome.broken.as_ref().map(|(rule, _)| t.fill(Key::BarViolated, &[("rule", &invariants::title(t, rule))]));
    let state = result_name(status);
    html! {
        <tr key={pane.name} data-outcome={pane.name} data-state={state}>
            <th scope="row">{ protocols::protocol(t, pane.protocol) }</th>
            <td data-field="answer" class={classes!(refused.then_some("bad"))}>{ answer }</td>
            <td data-field="waiting">{ waiting }</td>
            <td data-field="values">{ status.data(t) }</td>
            <td data-field="agree" class={classes!(outcome.broken.is_some().then_some("bad"))} title={violation}>{ status.consistency(t) }</td>
            <td data-field="messages">{ pane.cost.map_or_else(|| "–".into(), |cost| cost.messages.to_string()) }</td>
            <td data-field="latency">{ pane.cost.map_or_else(|| "–".into(), |cost| t.duration(micros(cost.latency))) }</td>
        </tr>
    }
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}
