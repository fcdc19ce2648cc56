//! The page that compares six protocols: six stages, one clock, one set of controls, and a table of results.

use crate::action::view_options::ViewOptions;
use crate::action::{Action, Highlight};
use crate::browser;
use crate::browser::frame_loop::FrameLoop;
use crate::browser::message_painter::Painter;
use crate::components::context::Lab;
use crate::components::header::{HeaderWithDialogs, Section};
use crate::components::stage::with_messages;
use crate::components::{Button, Dispatch, icons};
use crate::pictures::Scene;
use crate::pictures::packets::Motion;
use crate::pictures::servers::layout::LayoutCache;
use crate::pictures::servers::{Marks, Stage as StageModel};
use crate::protocol_comparison::{Comparison, Pane, RunStatus};
use crate::texts::captions;
use crate::texts::protocols;
use crate::texts::{Lang, Texts};
use std::rc::Rc;
use std::time::Duration;
use web_sys::{HtmlInputElement, HtmlSelectElement};
use yew::prelude::*;
use zebu_core::id::ServerId;
use zebu_core::time::Instant;

/// A pane's stage, in its own units: about so large it is on a screen, so that every letter has its own size there.
const SIZE: (f64, f64) = (590.0, 340.0);

/// Its height in classroom mode, which has only one row of panes.
const CLASS_HEIGHT: f64 = 440.0;

/// The slider's places.
const PLACES: f64 = 1000.0;

/// A message to the page component.
pub enum Msg {
    /// A frame, at this time of the browser in milliseconds.
    Frame(f64),
    /// A button of the lab's that has a meaning here.
    Do(Action),
    /// The clock to a place, 0 to 1.
    Place(f64),
    /// To the end at once.
    End,
    /// A pane's scenario alone.
    Alone(&'static str),
    /// In classroom mode, this place shows another pane.
    Choose(usize, usize),
}

/// The page.
pub struct ComparePage {
    texts: Rc<Texts>,
    side: Comparison,
    stages: Vec<StageModel>,
    layouts: Vec<LayoutCache>,
    painters: Vec<Painter>,
    standings: Vec<RunStatus>,
    frames: FrameLoop,
    stage_mode: bool,
    /// The panes that the classroom mode shows beside each other. The last one is the table of results.
    chosen: [usize; 2],
    send: Dispatch,
}

impl Component for ComparePage {
    type Message = Msg;
    type Properties = ();

    fn create(ctx: &Context<ComparePage>) -> ComparePage {
        let side = Comparison::new();
        let layouts = side.panes().iter().map(|_| LayoutCache::default()).collect();
        let painters = side.panes().iter().map(|_| Painter::new(NodeRef::default())).collect();
        let lang = Lang::from_tag(&browser::stored("zebu-language").unwrap_or_else(browser::language));
        let blocking = side.panes().iter().position(|pane| pane.name == "crash-2pc").unwrap_or(1);
        let mut page = ComparePage {
            texts: Texts::load(lang),
            standings: side.panes().iter().map(Pane::status).collect(),
            side,
            stages: Vec::new(),
            layouts,
            painters,
            frames: FrameLoop::start(ctx.link().callback(Msg::Frame)),
            stage_mode: false,
            chosen: [0, blocking],
            send: ctx.link().callback(Msg::Do),
        };
        page.picture(true);
        browser::remove_loading();
        browser::set_root("lang", Some(page.texts.lang.tag()));
        browser::set_title(&page.texts.t("side.title"));
        if let Some(theme) = browser::stored("zebu-theme").filter(|t| t == "light" || t == "dark") {
            browser::set_root("data-theme", Some(&theme));
        }
        page
    }

    fn update(&mut self, _: &Context<ComparePage>, msg: Msg) -> bool {
        match msg {
            Msg::Frame(at) => {
                let dt = self.frames.next(at);
                let played = self.side.is_playing();
                let changed = self.side.frame(dt);
                if changed {
                    self.picture(false);
                }
                let reduced = browser::media("(prefers-reduced-motion: reduce)");
                let motion = if reduced { Motion::Reduced } else { Motion::Full };
                for painter in &mut self.painters {
                    painter.frame(self.side.now(), dt, motion);
                }
                return changed || played != self.side.is_playing();
            }
            Msg::Do(Action::Language(lang)) => {
                self.texts = Texts::load(lang);
                self.picture(true);
                browser::set_root("lang", Some(lang.tag()));
                browser::set_title(&self.texts.t("side.title"));
                browser::store("zebu-language", lang.tag());
            }
            Msg::Do(Action::StageMode) => {
                self.stage_mode = !self.stage_mode;
                self.picture(true);
            }
            Msg::Do(Action::ToggleTheme(_)) => {
                let dark = browser::media("(prefers-color-scheme: dark)");
                let theme = match browser::stored("zebu-theme").as_deref() {
                    Some("dark") => "light",
                    Some("light") => "dark",
                    _ if dark => "light",
                    _ => "dark",
                };
                browser::set_root("data-theme", Some(theme));
                browser::store("zebu-theme", theme);
            }
            Msg::Do(Action::Faster(by)) => self.side.faster(by),
            Msg::Do(Action::Toggle) => {
                self.side.toggle();
                self.picture(true);
            }
            Msg::Do(Action::Step) => {
                self.side.step();
                self.picture(true);
            }
            Msg::Do(Action::StepBack) => {
                self.side.step_back();
                self.picture(true);
            }
            // Nothing else has a meaning for six runs at once.
            Msg::Do(_) => return false,
            Msg::Place(place) => {
                self.side.seek_place(place);
                self.picture(true);
            }
            Msg::End => {
                self.side.run_to_end();
                self.picture(true);
            }
            Msg::Alone(name) => {
                browser::go(&format!("#/s/{name}"));
                return false;
            }
            Msg::Choose(place, pane) => {
                if self.chosen.contains(&pane) {
                    self.chosen.reverse();
                } else if let Some(chosen) = self.chosen.get_mut(place) {
                    *chosen = pane;
                }
            }
        }
        true
    }

    fn view(&self, ctx: &Context<ComparePage>) -> Html {
        let t = &self.texts;
        Lab { texts: t.clone(), send: self.send.clone() }.around(html! {
            <div class="side" data-mode={if self.stage_mode { "stage" } else { "all" }}>
                <HeaderWithDialogs section={Section::Comparison} title={t.t("side.title")} is_classroom={self.stage_mode}/>
                <main class="side-main">
                    <p class="side-lead">{ t.t("side.lead") }</p>
                    <div class="side-panes">
                        { for self.side.panes().iter().enumerate().map(|(i, pane)| self.pane(ctx, i, pane)) }
                        { self.table(ctx) }
                    </div>
                </main>
                { self.foot(ctx) }
            </div>
        })
    }
}

/// The still part of a pane.
fn stage(pane: &Pane, texts: &Texts, large: bool, cache: &mut LayoutCache) -> StageModel {
    let (world, events) = (pane.timeline().world(), pane.timeline().history().entries());
    let scene = Scene {
        world,
        view: &world.view(),
        mirror: None,
        events: &events[..events.partition_point(|entry| entry.event <= pane.timeline().moment())],
        recent: &[],
        before: None,
        highlight: &Highlight::default(),
        options: &ViewOptions::default(),
        selected: ServerId::NONE,
        texts,
        size: (SIZE.0, if large { CLASS_HEIGHT } else { SIZE.1 }),
        smallest_type: 16.0,
    };
    StageModel::new(&scene, Marks::default(), cache)
}

impl ComparePage {
    fn picture(&mut self, jumped: bool) {
        self.standings = self.side.panes().iter().map(Pane::status).collect();
        let panes = self.side.panes().iter().zip(&mut self.layouts);
        self.stages = panes.map(|(pane, cache)| stage(pane, &self.texts, self.stage_mode, cache)).collect();
        for ((pane, stage), painter) in self.side.panes().iter().zip(&self.stages).zip(&mut self.painters) {
            let world = pane.timeline().world();
            painter.update(&world.flights(), world.now(), stage, jumped);
        }
    }

    fn pane(&self, ctx: &Context<ComparePage>, index: usize, pane: &Pane) -> Html {
        let t = &self.texts;
        let (Some(stage), Some(painter)) = (self.stages.get(index), self.painters.get(index)) else {
            return html! {};
        };
        let name = pane.name;
        let alone = ctx.link().callback(move |_: MouseEvent| Msg::Alone(name));
        // Whatever is pressed on a small stage: the run alone has all the buttons.
        let open = ctx.link().batch_callback(move |a| matches!(a, Action::Menu(Some(_))).then_some(Msg::Alone(name)));
        let words = pane.timeline().history().caption_at(pane.timeline().moment());
        let need = pane.timeline().world().spec().servers as usize / 2 + 1;
        let words = words.and_then(|e| captions::caption(t, &e.what, need)).map(|c| c.text).unwrap_or_default();
        let result =
            self.standings.get(index).filter(|_| self.side.place() >= 1.0).map(|status| match result_name(status) {
                "refused" if !status.outcome.waiting.is_empty() => "waiting",
                name => name,
            });
        let words = result.map_or(words, |name| t.t(&format!("side.summary.{name}")));
        let broken = self.standings.get(index).is_some_and(|s| s.outcome.broken.is_some());
        html! {
            <section key={name} class={classes!("side-pane", broken.then_some("ill"))} data-pane={name}
                aria-label={protocols::protocol(t, pane.protocol)} hidden={self.is_hidden(index)} style={self.order(index)}>
                <div class="side-title">
                    { self.title(ctx, index, protocols::protocol(t, pane.protocol)) }
                    <button type="button" class="btn ghost tiny" onclick={alone}>{ t.t("side.alone") }</button>
                </div>
                <div class="side-stage">
                    { Lab { texts: t.clone(), send: open }.around(with_messages(stage, false, painter.root())) }
                </div>
                <p class="side-words">{ words }</p>
            </section>
        }
    }

    /// Whether the classroom mode shows other panes.
    fn is_hidden(&self, index: usize) -> bool {
        self.stage_mode && !self.chosen.contains(&index)
    }

    fn order(&self, index: usize) -> Option<String> {
        let place = self.chosen.iter().position(|chosen| *chosen == index)?;
        self.stage_mode.then(|| format!("order: {place}"))
    }

    /// The title of a pane. In classroom mode, it changes what is shown in this place.
    fn title(&self, ctx: &Context<ComparePage>, index: usize, name: String) -> Html {
        let place = self.chosen.iter().position(|chosen| *chosen == index).filter(|_| self.stage_mode);
        let Some(place) = place else { return html! { <h2>{ name }</h2> } };
        let t = &self.texts;
        let names = self.side.panes().iter().map(|pane| protocols::protocol(t, pane.protocol));
        let onchange = ctx.link().batch_callback(move |e: Event| {
            let chosen = e.target_dyn_into::<HtmlSelectElement>()?.value().parse().ok()?;
            Some(Msg::Choose(place, chosen))
        });
        html! {
            <select class="side-choice" aria-label={t.t("side.choose")} {onchange}>
                { for names.chain([t.t("side.result")]).enumerate().map(|(i, name)| html! {
                    <option value={i.to_string()} selected={i == index}>{ name }</option>
                }) }
            </select>
        }
    }

    fn table(&self, ctx: &Context<ComparePage>) -> Html {
        let t = &self.texts;
        let index = self.side.panes().len();
        let column = |key: &str| html! { <th scope="col">{ t.t(key) }</th> };
        html! {
            <section class="side-result" aria-label={t.t("side.result")} hidden={self.is_hidden(index)} style={self.order(index)}>
                { self.title(ctx, index, t.t("side.result")) }
                <div class="side-scroll" tabindex="0" role="group" aria-label={t.t("side.result")}>
                <table data-testid="outcomes">
                    <thead><tr>
                        { column("cmp.protocol") }{ column("side.answered") }{ column("side.waiting") }
                        { column("side.values") }{ column("side.agree") }
                        <th scope="col" title={t.t("side.messages.why")}>{ t.t("side.messages") }</th>
                        <th scope="col" title={t.t("side.latency.why")}>{ t.t("side.latency") }</th>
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
        let speed = crate::history::playback::player::speed_text(self.side.speed());
        let time = t.fill("time.s", &[("n", &format!("{:.3}", self.side.now() / 1e6))]);
        let value = (self.side.place() * PLACES).round();
        let oninput = ctx.link().batch_callback(|e: InputEvent| {
            let place = e.target_dyn_into::<HtmlInputElement>()?.value_as_number();
            Some(Msg::Place(place / PLACES))
        });
        let end = ctx.link().callback(|_: MouseEvent| Msg::End);
        html! {
            <footer class="side-foot">
                <div class="transport" role="group">
                    <Button class="round" label={t.t("play.back")} action={Action::StepBack}>{ icons::back() }</Button>
                    <Button class="round primary" label={t.t(if playing { "play.pause" } else { "play.play" })} action={Action::Toggle}>
                        { if playing { icons::pause() } else { icons::play() } }
                    </Button>
                    <Button class="round" label={t.t("play.step")} action={Action::Step}>{ icons::step() }</Button>
                    <span class="speed">
                        <Button class="tiny" label={t.t("play.slower")} action={Action::Faster(-1)}>{ "−" }</Button>
                        <output aria-label={t.fill("play.speed", &[("speed", &speed)])}>{ &speed }</output>
                        <Button class="tiny" label={t.t("play.faster")} action={Action::Faster(1)}>{ "+" }</Button>
                    </span>
                </div>
                <input type="range" min="0" max={PLACES.to_string()} value={value.to_string()} {oninput}
                    aria-label={t.t("play.timeline")} aria-valuetext={time.clone()}/>
                <p class="mono" data-testid="side-time">{ time }</p>
                <button type="button" class="btn" onclick={end}>{ t.t("side.end") }</button>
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

/// The results of one protocol.
fn row(t: &Texts, pane: &Pane, status: &RunStatus) -> Html {
    let RunStatus { outcome, crashed, answered } = status;
    let after = |at: Instant| crashed.map(|c| t.duration(at.0.saturating_sub(c.0)));
    // Of what ZooKeeper says about a znode the version is enough here.
    let brief = outcome.answer.as_ref().map(|(text, failed)| (text.split(", ").next().unwrap_or(text), *failed));
    let answer = match (brief, answered.and_then(after)) {
        (None, _) => t.t(if crashed.is_some() { "side.answered.not" } else { "side.answered.yet" }),
        (Some((text, true)), Some(time)) => t.fill("side.answered.no", &[("answer", &text), ("time", &time)]),
        (Some((text, _)), Some(time)) => t.fill("side.answered.yes", &[("answer", &text), ("time", &time)]),
        (Some((text, _)), None) => text.into(),
    };
    let refused = outcome.answer.as_ref().is_some_and(|(_, failed)| *failed);
    let waiting = if outcome.waiting.is_empty() { t.t("side.waiting.nobody") } else { t.ids(&outcome.waiting) };
    // Servers that have the same stand together.
    let mut values: Vec<(String, Vec<ServerId>)> = Vec::new();
    for (server, value) in &outcome.values {
        let value = value.clone().unwrap_or_else(|| "–".into());
        match values.iter_mut().find(|(v, _)| *v == value) {
            Some((_, servers)) => servers.push(*server),
            None => values.push((value, vec![*server])),
        }
    }
    let values: Vec<String> = values.iter().map(|(v, s)| format!("{v}: {}", t.ids(s))).collect();
    let (agree, why) = match &outcome.broken {
        Some((rule, why)) => (format!("✗ {}", t.t(&format!("check.{rule}"))), why.clone()),
        None => (format!("✓ {}", t.t("side.agree.yes")), String::new()),
    };
    let state = result_name(status);
    html! {
        <tr key={pane.name} data-outcome={pane.name} data-state={state}>
            <th scope="row">{ protocols::protocol(t, pane.protocol) }</th>
            <td data-field="answer" class={classes!(refused.then_some("bad"))}>{ answer }</td>
            <td data-field="waiting">{ waiting }</td>
            <td data-field="values" class="mono">{ values.join(" · ") }</td>
            <td data-field="agree" class={classes!(outcome.broken.is_some().then_some("bad"))} title={why}>{ agree }</td>
            <td data-field="messages">{ pane.cost.map_or_else(|| "–".into(), |cost| cost.messages.to_string()) }</td>
            <td data-field="latency">{ pane.cost.map_or_else(|| "–".into(), |cost| t.duration(micros(cost.latency))) }</td>
        </tr>
    }
}

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}
