//! The page: holds the state, hands pieces of it to the components, and runs the frames.

mod editor;
mod filming;
mod footer;
mod navigation;
mod panels;
mod picture;
pub mod root;
mod tools;
mod update;

use crate::browser::address_bar::AddressBar;
use crate::browser::film::{self, Film};
use crate::browser::frame_loop::FrameLoop;
use crate::browser::presenter::{PresenterTexts, PresenterWindow};
use crate::browser::tab::Switch;
use crate::browser::timers::Timers;
use crate::browser::{self, Media, SizeWatch, appearance};
use crate::pages::exam::Exam;
use crate::pages::lab::branch_diff::BranchDiff;
use crate::pages::lab::caption::{Caption, countdown_line};
use crate::pages::lab::puzzle::band::band;
use crate::pages::lab::share::{FileKind, Share};
use crate::pages::lab::stage_text::{self, StageText};
use crate::pages::lab::timeline::time_travel;
use crate::pages::live::bar::Bar;
use crate::pages::live::requests::{Polled, Requests};
use crate::widgets;
use crate::widgets::context::Lab;
use crate::widgets::dialog::Help;
use crate::widgets::header::{Header, Section};
use crate::widgets::kept::kept;
use crate::widgets::notice::notice;
use crate::widgets::picture::SharedPlayhead;
use crate::widgets::setup::Setup;
use crate::widgets::{Button, Dispatch};
use gloo_events::EventListener;
use std::rc::Rc;
use web_sys::Element;
use yew::prelude::*;
use zebu_lab_model::action::{Action, Dialog, Panel, TimeAction};
use zebu_lab_model::drawing::text;
use zebu_lab_model::frames::budget::FrameBudget;
use zebu_lab_model::frames::schedule::{PagePart, RenderSchedule};
use zebu_lab_model::lessons::progress::ANSWERS;
use zebu_lab_model::lessons::scenarios;
use zebu_lab_model::pictures::stage::Stage as StageModel;
use zebu_lab_model::pictures::stage::placement::LayoutCache;
use zebu_lab_model::route::embed;
use zebu_lab_model::sharing::export;
use zebu_lab_model::state::lesson_text::ScenarioText;
use zebu_lab_model::state::{Mode, Notice, OpenPanels, State};
use zebu_lab_model::texts::{Caption as Words, Key, Lang, deployments, protocols};

pub enum AppMsg {
    Do(Action),
    /// The browser has gone to this address.
    Address(String),
    /// The scenarios that the page loads later are here.
    Scenarios(String),
    /// A frame, at this time of the browser in milliseconds.
    Frame(f64),
    /// A request to the lesson editor.
    Edit(zebu_lab_model::editor::Edit),
    /// What became of a picture of a film.
    Taken(film::Taken),
    /// Steps of real servers have arrived, or have failed to.
    Polled(Polled),
}

/// Milliseconds between two texts of the live region during playback.
const SPEECH: f64 = 2500.0;

/// In type sizes, the widest sentence of the first screen that fits into one line of a laptop.
const LONG_SENTENCE: f64 = 36.0;

pub struct App {
    state: State,
    address: AddressBar,
    /// The other page that closing the course returns to.
    origin: Option<String>,
    /// The lesson whose end is on the stage, once that is stored.
    finished: Option<String>,
    /// The solution of the puzzle on the stage is remembered already.
    has_solved: bool,
    stage: Rc<StageModel>,
    playhead: SharedPlayhead,
    editing: Option<editor::Editing>,
    frames: FrameLoop,
    pace: FrameBudget,
    parts: RenderSchedule<Html>,
    layout_cache: LayoutCache,
    reduced: Media,
    drawing: Option<f64>,
    /// The film that is being made, and whether its next picture is to be taken.
    film: Option<Film>,
    shoot: bool,
    send: Dispatch,
    stage_box: NodeRef,
    /// What the live region says, and since when.
    spoken: (f64, String),
    /// The panel that was just opened, until it is in sight.
    opened: Option<Panel>,
    /// What the surrounding page was last told: the moment, and whether the run plays.
    told: Option<(u64, bool)>,
    /// What the browser's tab was last named after.
    subject: String,
    notes: Option<PresenterWindow>,
    timers: Timers,
    requests: Requests,
    _size: Option<SizeWatch>,
    _listeners: Vec<EventListener>,
}

impl Component for App {
    type Message = AppMsg;
    type Properties = ();

    fn create(ctx: &Context<App>) -> App {
        let query = embed::parse(&browser::search());
        let mut state = State::new(Lang::from_tag(query.lang.as_ref().unwrap_or(&browser::language())));
        appearance::begin(state.texts.lang);
        state.view_options.take_answers(&browser::stored(ANSWERS).unwrap_or_default());
        state.layout.panels = OpenPanels::from_text(&browser::stored("zebu-panels").unwrap_or_default());
        state.layout.is_embedded = query.embed;
        let editing = editor::Editing::open(ctx, &mut state);
        if editing.is_none() {
            state.layout.is_classroom = Switch::Classroom.is_on() && !query.embed;
            state.reduce(Action::Route(query.route(browser::hash())));
        }
        let address = navigation::take_over(&mut state);
        let send: Dispatch = ctx.link().callback(AppMsg::Do);
        if Switch::Notes.is_on() && !query.embed {
            send.emit(Action::Notes);
        }
        let around = query.embed.then(|| browser::on_message(message_handler(ctx))).flatten();
        let laser = browser::follow_pointer("laser");
        let scenarios = browser::on_scenarios(ctx.link().callback(AppMsg::Scenarios));
        let listeners = [
            browser::on_hash(ctx.link().callback(AppMsg::Address)),
            browser::on_key(send.clone()),
            around,
            laser,
            scenarios,
        ];
        let mut layout_cache = LayoutCache::default();
        App {
            stage: Rc::new(picture::stage(&state, &mut layout_cache)),
            layout_cache,
            address,
            origin: browser::handover::origin(),
            finished: None,
            has_solved: false,
            parts: RenderSchedule::default(),
            reduced: Media::of("(prefers-reduced-motion: reduce)"),
            spoken: (0.0, String::new()),
            notes: None,
            editing,
            timers: Timers::default(),
            requests: Requests::new(send.clone(), ctx.link().callback(AppMsg::Polled)),
            playhead: SharedPlayhead::default(),
            frames: FrameLoop::start(ctx.link().callback(AppMsg::Frame)),
            pace: FrameBudget::default(),
            drawing: None,
            film: None,
            shoot: false,
            stage_box: NodeRef::default(),
            opened: None,
            told: None,
            subject: String::new(),
            _size: None,
            _listeners: listeners.into_iter().flatten().collect(),
            send,
            state,
        }
    }

    fn update(&mut self, ctx: &Context<App>, msg: AppMsg) -> bool {
        let is_changed = match msg {
            AppMsg::Address(hash) => self.follow_address(ctx, hash),
            AppMsg::Do(Action::Open(None)) if self.origin.is_some() => self.return_to_origin(),
            AppMsg::Scenarios(lines) => {
                scenarios::add(&lines);
                true
            }
            AppMsg::Polled(polled) => self.polled(polled),
            AppMsg::Edit(edit) => self.edit(edit),
            AppMsg::Frame(at) => self.frame(at),
            AppMsg::Taken(taken) => {
                self.taken(taken);
                true
            }
            AppMsg::Do(action) => {
                let is_changed = self.act(ctx, action);
                self.keep_focus();
                is_changed
            }
        };

        self.remember_place();
        is_changed
    }

    fn rendered(&mut self, ctx: &Context<App>, first: bool) {
        self.notify_parent();
        self.show_title();
        browser::article::show(self.state.has_article());
        self.timers.follow(&self.state, &self.send);
        self.shoot();
        self.move_editor_focus();
        if let Some(panel) = self.opened.take() {
            browser::scroll_to(&format!("[data-panel={}]", panel.name()));
        }
        if let Some(begun) = self.drawing.take() {
            self.pace.drew(browser::clock() - begun);
        }
        if first && let Some(element) = self.stage_box.cast::<Element>() {
            let resized = ctx.link().callback(|(w, h)| AppMsg::Do(Action::Resize(w, h)));
            self._size = SizeWatch::new(&element, resized);
        }
    }

    fn destroy(&mut self, _: &Context<App>) {
        browser::article::show(false);
    }

    fn view(&self, _: &Context<App>) -> Html {
        let s = &self.state;
        let t = &s.texts;
        let scenario = s.lesson_text();
        let mode = match scenario {
            _ if s.layout.is_classroom => "stage",
            None if s.mode.welcome().is_some() => "welcome",
            Some(_) => "lesson",
            None => "all",
        };
        let centre = if s.is_following() { "one-message" } else { s.view_options.view.name() };
        let has_drawer = s.view_options.legend || !s.shown_panels().is_empty();
        let has_turns = s.is_following() && s.view_options.you.is_some();

        Lab { texts: t.clone(), send: self.send.clone() }.around(html! {
            <div class={classes!("app", scenario.is_some().then_some("has-lesson"), has_drawer.then_some("has-drawer"), has_turns.then_some("has-turns"))} data-mode={mode} data-centre={centre} data-embed={s.layout.is_embedded.to_string()}
                data-selected={s.selected.to_string()} data-live={self.live().kind()} data-editor={self.editor_page().map(|page| page.layout())}>
                { self.editor_page().map_or_else(|| self.header(scenario.as_ref()), |page| page.view()) }
                // Its buttons come before the many of the picture, for the keyboard.
                // An `if` keeps its place in the list, so `main` stays the element whose size is watched.
                if s.mode.welcome().is_some() { { self.welcome_footer() } }
                <main class="centre">
                    { self.live().view() }
                    if s.mode.welcome().is_some() {
                        { self.welcome_sentence() }
                    } else if let Some(referee) = s.playback.referee() {
                        { band(s, referee) }
                    } else {
                        <Caption words={self.current_caption()} countdown={s.narrator().countdown()} scenario={scenario.clone()} turn={s.turn()}/>
                    }
                    <div class={classes!("stage-box", s.menu.map(|_| "has-menu"))} ref={self.stage_box.clone()} onclick={self.on_message(false)} oncontextmenu={self.on_message(true)}>
                        { self.shown_picture() }
                        { self.menu() }
                        { self.znode_popover() }
                        { self.notice() }
                        { self.travel() }
                        { self.film_bar() }
                        if s.lasso { { self.lasso() } }
                    </div>
                </main>
                if s.mode.welcome().is_none() { { self.footer(scenario) } }
                { kept(self.parts.show(PagePart::Drawer, || html! { <>{ self.tools() }{ self.drawer() }</> })) }
                <StageText rows={stage_text::rows(s.view(), s.playback.mirror())} digest={s.playback.digest} events={s.view().events} time={s.view().at.0} trace={s.playback.trace_digest()}/>
                <p class="sr" role="status" aria-live="polite" data-testid="live">{ &self.spoken.1 }</p>
                <ContextProvider<Option<Notice>> context={s.notice.clone()}>
                    { self.dialog() }
                </ContextProvider<Option<Notice>>>
                { widgets::classroom_overlays(t, &s.view_options, &self.send) }
            </div>
        })
    }
}

impl App {
    fn live(&self) -> Bar<'_> {
        Bar { state: &self.state, send: &self.send }
    }

    /// Returns whether the page has to be drawn.
    fn polled(&mut self, polled: Polled) -> bool {
        let is_changed = self.requests.receive(polled, &self.state).is_some_and(|action| self.state.reduce(action));
        if is_changed {
            self.parts.all();
            self.picture();
        }
        is_changed
    }

    /// Makes the picture of the moment.
    fn picture(&mut self) {
        self.state.look();
        let stage = picture::stage(&self.state, &mut self.layout_cache);
        self.update_live_region();
        if let Some(notes) = self.notes.take() {
            self.notes = notes.show(&self.presenter_texts()).then_some(notes);
            if self.notes.is_none() {
                Switch::Notes.set(false);
            }
        }
        if *self.stage != stage {
            self.stage = Rc::new(stage);
        }
        self.move_playhead();
    }

    /// The live region says what happened, but never faster than it can be spoken.
    fn update_live_region(&mut self) {
        let now = browser::clock();
        if now - self.spoken.0 >= SPEECH || !self.state.player().is_playing() {
            let words = self.current_caption();
            let note = self.state.lesson_text().map_or_default(|l| l.note);
            let change = if self.state.is_following() { words.why.as_str() } else { "" };
            let text = format!("{note} {} {change}", words.text);
            if text != self.spoken.1 {
                self.spoken = (now, text);
            }
        }
    }

    fn presenter_texts(&self) -> PresenterTexts {
        let t = &self.state.texts;
        let (words, scenario) = (self.current_caption(), self.state.lesson_text());
        let l = scenario.as_ref();
        let place = l.map_or_default(|l| t.fill(Key::ScenarioOf, &[("n", &l.place.0), ("all", &l.place.1)]));
        let title = l.map_or_else(|| t.t(Key::AppFree), |l| format!("{} · {place}", l.title));
        let then = self.state.next_note().unwrap_or_default();
        vec![
            ("title", title),
            ("note", l.map_or_default(|l| l.note.clone())),
            ("happened", words.text),
            ("why", words.why),
            ("ask", l.and_then(|l| l.question.as_ref()).map_or_default(|a| a.for_presenter())),
            ("textbook", l.and_then(|l| l.textbook.as_ref()).map_or_default(|(s, d)| format!("{s} — {d}"))),
            ("next", if then.is_empty() { then } else { format!("→ {then}") }),
            ("time", self.simulated_time()),
        ]
    }

    fn welcome_sentence(&self) -> Html {
        let Words { text, why } = self.current_caption();
        let is_long = text::width(&text, 1.0) > LONG_SENTENCE;
        html! {
            <div class="welcome-sentence">
                <p class={is_long.then_some("is-long")} data-testid="welcome">{ self.state.texts.unbroken(&text) }</p>
                if let Some(countdown) = self.state.narrator().countdown() {
                    { countdown_line(&countdown) }
                } else {
                    <p class="why" data-testid="why">{ why }</p>
                }
            </div>
        }
    }

    fn header(&self, scenario: Option<&ScenarioText>) -> Html {
        let (state, t) = (&self.state, &self.state.texts);
        let (section, title) = match &state.mode {
            Mode::Lesson(_) => (Section::Lessons, scenario.map_or_default(|scenario| scenario.title.clone())),
            Mode::Welcome(_) => (Section::Welcome, t.t(Key::WelcomeTitle)),
            Mode::Live(_) => (Section::Live, t.t(Key::WelcomeReal)),
            Mode::WhatIf(_) => (Section::WhatIf, t.t(Key::LiveWhatif)),
            Mode::Free => (Section::Free, self.setup_text()),
        };
        let is_over_course = matches!(state.dialog, Some(Dialog::Course(_)));
        html! { <Header {section} {title} is_classroom={state.layout.is_classroom} {is_over_course}/> }
    }

    fn setup_text(&self) -> String {
        let spec = self.state.spec();
        let t = &self.state.texts;
        if let Some(deployment) = self.state.playback.deployment() {
            return format!("{} · {} {}", deployments::name(t, deployment), t.t(Key::SetupSeed), spec.seed);
        }

        let mut text = format!("{} {} · {} {}", t.t(Key::SetupServers), spec.servers, t.t(Key::SetupSeed), spec.seed);
        if !spec.protocol.is_zookeeper() {
            text = format!("{} · {text}", protocols::protocol(t, spec.protocol));
        }
        if spec.observers > 0 {
            text = format!("{text} · {} {}", t.t(Key::SetupObservers), spec.observers);
        }
        text
    }

    /// An open dialog would cover the notice, and shows it itself.
    fn notice(&self) -> Html {
        let shown = self.state.notice.as_ref().filter(|_| self.state.dialog.is_none());
        shown.map_or_default(|shown| notice(&self.state.texts, shown))
    }

    fn dialog(&self) -> Html {
        let s = &self.state;
        match s.dialog {
            None => html! {},
            Some(Dialog::Help) => html! { <Help/> },
            Some(Dialog::Share) => self.share(),
            Some(Dialog::Branches) => self.compared(),
            Some(Dialog::Setup) => {
                let bug = s.timeline().world().simulation().and_then(|world| world.bug());
                html! { <Setup spec={s.spec().clone()} {bug}/> }
            }
            Some(Dialog::Exam) => html! { <Exam form={s.navigation.exam.clone()}/> },
            Some(Dialog::Course(page)) => self.course(page),
        }
    }

    fn compared(&self) -> Html {
        let s = &self.state;
        let Some(found) = &s.time.comparison else { return html! {} };
        let lines = s.timeline().branches();
        let named = |id: u32| lines.iter().find(|l| l.id == id).map(|l| time_travel::branch_name(&s.texts, l));
        let names = [0, 1].map(|i| named(found.sides[i].branch).unwrap_or_default());
        html! { <BranchDiff found={found.clone()} {names} need={self.need()}/> }
    }

    fn share(&self) -> Html {
        let s = &self.state;
        let run = s.run();
        let (saved, short) = s.location().addresses_to_share(&run);
        let file = {
            let (run, records) = (run.clone(), s.records());
            Callback::from(move |kind: FileKind| match kind {
                FileKind::Json => ("zebu-run.json".to_string(), export::json(&run, &records)),
                FileKind::ShiViz => ("zebu-shiviz.log".to_string(), export::shiviz(&records)),
                FileKind::Mermaid => ("zebu.mmd".to_string(), export::mermaid(&records)),
            })
        };
        html! {
            <Share {saved} {short} is_exercise={s.is_exercise()}
                scenario={s.scenario().map(|run| run.name().to_owned())} {file}/>
        }
    }

    /// The notice while the run goes to a goal.
    fn travel(&self) -> Html {
        let (s, t) = (&self.state, &self.state.texts);
        if s.goal().is_none() {
            return html! {};
        }
        html! {
            <div class="notice travel" role="status" data-testid="travel">
                <p>{ t.fill(Key::TimeTravelTravel, &[("n", &s.time.ahead().unwrap_or(s.timeline()).moment())]) }</p>
                <Button label={t.t(Key::TimeTravelTravelStop)} action={Action::Time(TimeAction::Stop)}/>
            </div>
        }
    }

    fn show_title(&mut self) {
        let subject = if self.editing.is_some() { self.state.texts.t(Key::EditorTitle) } else { self.state.subject() };
        if subject != self.subject {
            browser::set_title(&subject);
            self.subject = subject;
        }
    }

    /// Tells the surrounding page the current moment.
    fn notify_parent(&mut self) {
        let now = (self.state.timeline().moment(), self.state.player().is_playing());
        if self.state.layout.is_embedded && self.told != Some(now) {
            self.told = Some(now);
            let json = format!("{{\"zebu\":\"moment\",\"moment\":{},\"playing\":{}}}", now.0, now.1);
            browser::notify_parent(&json);
        }
    }

    fn need(&self) -> usize {
        self.state.view().servers.first().map_or(1, |s| s.quorum)
    }

    /// The sentence and the reason of this moment.
    fn current_caption(&self) -> Words {
        if let Some(caption) = self.draft_caption() {
            return Words { text: caption.into(), why: String::new() };
        }
        self.state.narrator().caption()
    }
}

/// What the page around may ask for.
fn message_handler(ctx: &Context<App>) -> Callback<String> {
    let link = ctx.link().clone();
    Callback::from(move |text: String| {
        if let Some(action) = zebu_lab_model::action::embed::action(&text) {
            link.send_message(AppMsg::Do(action));
        }
    })
}
