//! The state of the page and every way to change it. No browser in here: the page's behaviour is tested natively.

#[cfg(test)]
mod caption_tests;
pub mod command_input;
mod error_texts;
mod experiment;
#[cfg(test)]
mod experiment_tests;
#[cfg(test)]
mod failure_link_tests;
mod filming;
mod interruption;
mod lesson;
pub mod lesson_text;
pub mod live;
mod lookups;
mod memory_limit;
mod narration;
mod navigation;
mod notice;
mod panels;
pub mod puzzle;
pub mod question;
mod recording;
mod reduce;
mod runs;
mod scene;
#[cfg(test)]
mod settings_tests;
#[cfg(test)]
mod tests;
mod time_travel;
mod timed_faults;
pub mod welcome;
#[cfg(test)]
mod wording_tests;

use crate::action::{Action, Dialog, LiveAction, Target, Theme, TimeAction, View};
use crate::history::importance::importance;
use crate::settings::{free_world, lesson_world, new_world};
use crate::texts::Key;
use lesson::Guide;
pub use lesson::Pause;
pub use navigation::{Onward, Position, Screen};
pub use notice::Notice;
pub use panels::OpenPanels;
pub use welcome::Situation;
use zebu_core::shrink::Search;
use zebu_core::sim::trace::TraceRecord;

use crate::action::view_options::ViewOptions;
use crate::history::branch_diff::Comparison;
use crate::history::driver::{Driver, Outcome};
use crate::history::milestones::Milestone;
use crate::history::playback::commentary::Commentary;
use crate::history::playback::player::Player;
use crate::history::run_until::{Goal, RunUntil};
use crate::history::timeline::Timeline;
use crate::lessons::scenarios;
use crate::lessons::storyboard::{Lesson, Storyboard};
use crate::route as address;
use crate::route::Route;
use crate::sharing::run_text::Bookmark;
use crate::texts::{Lang, Texts};
use std::rc::Rc;
use zebu_core::id::ServerId;
use zebu_core::scenario::{Extras, Scenario};
use zebu_core::sim::command::{ClientId, Command};
use zebu_core::sim::fault::{ActiveFaults, Upcoming};
use zebu_core::sim::label::Labels;
use zebu_core::sim::view::{DisplayState, Flight, WorldView};
use zebu_core::sim::{CommandError, WorldSpec};

/// A run towards a goal, and the digest that is expected at its end.
#[derive(Clone, Debug)]
struct PendingRun {
    run_until: RunUntil,
    digest: Option<u64>,
    /// Where it goes back to from the goal, so that the charts show what lies ahead.
    returns_to: Option<Return>,
}

#[derive(Clone, Copy, Debug)]
enum Return {
    Moment(u64),
    Instant(zebu_core::time::Instant),
}

/// The state of time travel.
#[derive(Default)]
pub struct TimeState {
    pending: Option<PendingRun>,
    scene: scene::SceneMemory,
    /// The milestones at which the last run stopped, and the moment.
    stopped: Option<(u64, Vec<Milestone>)>,
    /// Named moments.
    pub bookmarks: Vec<Bookmark>,
    /// The moment the pointer is over, and the world then.
    pub preview: Option<(u64, Rc<WorldView>)>,
    /// The last comparison of two branches.
    pub comparison: Option<Rc<Comparison>>,
    /// The faults that are still active.
    pub active_faults: Rc<ActiveFaults>,
    /// The next events, while paused.
    pub upcoming: Rc<Vec<Upcoming>>,
}

/// The state of the page.
pub struct State {
    timeline: Timeline,
    player: Player,
    /// The caption of playback outside of a passage, once it has been shown for a frame.
    commentary: Option<Commentary>,
    /// The picture of the moment.
    pub view: Rc<WorldView>,
    /// The digest of the moment, while paused: it takes too long to compute during playback.
    pub digest: Option<u64>,
    /// Moves were made since the picture was made.
    stale: bool,
    spec: WorldSpec,
    extras: Extras,
    scenario: Option<Scenario>,
    storyboard: Storyboard,
    /// All texts.
    pub texts: Rc<Texts>,
    /// Light or dark.
    pub theme: Theme,
    /// The server that inspector and tree show.
    pub selected: ServerId,
    /// The server, link or message whose menu is open.
    pub menu: Option<Target>,
    /// The open dialog.
    pub dialog: Option<Dialog>,
    /// The place in the course.
    pub navigation: navigation::Navigation,
    /// The attempt at a puzzle.
    pub attempt: puzzle::Attempt,
    /// The open panels.
    pub panels: OpenPanels,
    /// Set on the first screen.
    pub welcome: Option<welcome::Welcome>,
    /// The lab is inside another page.
    pub is_embedded: bool,
    /// Only the picture.
    pub stage_mode: bool,
    /// All tools are shown beside a lesson.
    pub tools: bool,
    /// The current notice.
    pub notice: Option<Notice>,
    /// Width and height of the stage.
    pub size: (f64, f64),
    /// The last change was a jump in time.
    pub jumped: bool,
    /// What was chosen about the picture.
    pub view_options: ViewOptions,
    /// Which passages of the lesson start by themselves.
    guide: Guide,
    /// The answer to the last question was read at this moment, and the next question is shown.
    read: Option<u64>,
    /// The lasso is active.
    pub lasso: bool,
    /// The state of time travel.
    pub time: TimeState,
    /// A search under way.
    search: Option<Search>,
    /// A file to hand over: its name and its text.
    pub file: Option<(String, String)>,
    /// The memory limit of the run, bytes.
    memory_limit: usize,
    /// Messages in transit, as last read.
    in_flight: Vec<Flight>,
    /// Labels of transactions, kept from earlier views.
    labels: Labels,
    /// Somebody drags the slider: seconds since its last move.
    dragging: Option<f64>,
    /// The real servers, while they are shown.
    pub live: Option<live::Live>,
    /// Set if the simulation has started from real data.
    pub what_if: Option<live::WhatIf>,
}

/// The default memory limit of a run, bytes.
const MEMORY_LIMIT: usize = 150_000_000;

/// Seconds after which a slider that is not moved any more stands still.
const STILL: f64 = 0.12;

impl State {
    /// The page as it opens: free mode, playing.
    pub fn new(lang: Lang) -> State {
        let spec = new_world();
        let timeline = Timeline::new(Driver::free(spec.clone()));
        let view = Rc::new(timeline.world().view());
        State {
            timeline,
            player: Player::new(true),
            commentary: None,
            view,
            digest: None,
            stale: false,
            spec,
            extras: Extras::default(),
            scenario: None,
            storyboard: Storyboard::default(),
            texts: Texts::load(lang),
            theme: Theme::System,
            selected: ServerId(1),
            menu: None,
            dialog: None,
            navigation: navigation::Navigation::default(),
            attempt: puzzle::Attempt::default(),
            panels: OpenPanels::default(),
            welcome: None,
            is_embedded: false,
            stage_mode: false,
            tools: false,
            notice: None,
            size: (1152.0, 600.0),
            jumped: true,
            view_options: ViewOptions::default(),
            guide: Guide::Off,
            read: None,
            lasso: false,
            time: TimeState::default(),
            search: None,
            file: None,
            memory_limit: MEMORY_LIMIT,
            in_flight: Vec::new(),
            labels: Labels::default(),
            dragging: None,
            live: None,
            what_if: None,
        }
    }

    /// How many runs a search has tried, while it goes on.
    pub fn searching(&self) -> Option<u32> {
        self.search.as_ref().map(Search::tried)
    }

    /// The run.
    pub fn timeline(&self) -> &Timeline {
        &self.timeline
    }

    /// Playback.
    pub fn player(&self) -> &Player {
        &self.player
    }

    /// What the world is made of.
    pub fn spec(&self) -> &WorldSpec {
        &self.spec
    }

    /// The scenario on the stage.
    pub fn scenario(&self) -> Option<&Scenario> {
        self.scenario.as_ref()
    }

    /// Whether somebody drags the slider of the timeline.
    pub fn is_dragging(&self) -> bool {
        self.dragging.is_some()
    }

    /// The servers' ids.
    pub fn servers(&self) -> Vec<ServerId> {
        self.view.servers.iter().map(|s| s.id).collect()
    }

    /// The first client name that is free.
    pub fn free_client(&self) -> ClientId {
        (0..).map(ClientId).find(|id| self.view.clients.iter().all(|c| c.id != *id)).unwrap_or(ClientId(0))
    }

    fn frame(&mut self, dt: f64, limit: usize) -> bool {
        if self.continue_search() {
            return true;
        }
        if self.live().is_some_and(|live| live.follows) {
            return self.catch_up();
        }
        if self.continue_run(limit) {
            return true;
        }
        if let Some(since) = &mut self.dragging {
            *since += dt;
            if *since > STILL {
                self.dragging = None;
                self.digest = Some(self.timeline.digest());
                return true;
            }
        }
        if self.player.is_playing() && self.stops_at_memory_limit() {
            return true;
        }
        let frame = self.player.frame(&mut self.timeline, &self.texts, dt, limit);
        if frame.rests
            && let Some(live) = self.live()
        {
            if live.connection == live::Connection::Complete {
                self.pause()
            } else {
                self.follow()
            }
            return true;
        }
        self.stale |= frame.moves > 0 || frame.ends_passage;
        if frame.ends_passage {
            self.begin_captions();
            self.refresh();
        } else if frame.moves > 0 {
            self.fly();
        }
        frame.moves > 0 || frame.ends_passage
    }

    /// Brings the picture up to this moment.
    pub fn look(&mut self) {
        if self.stale {
            self.refresh();
        }
    }

    fn refresh(&mut self) {
        self.stale = false;
        self.fly();
        self.view = Rc::new(self.timeline.world().view_with(self.in_flight.clone(), &mut self.labels));
        // Hashing the world takes as long as a seek, so only while paused.
        let moving = self.player.is_playing() || self.dragging.is_some();
        self.digest = if moving { None } else { Some(self.timeline.digest()) };
        self.refresh_time();
        self.refresh_scene();
        if self.shown(self.selected).is_none() {
            self.selected = self.view.servers.first().map_or(ServerId(1), |server| server.id);
        }
    }

    /// Messages in transit at this moment.
    pub fn in_flight(&self) -> &[Flight] {
        &self.in_flight
    }

    fn fly(&mut self) {
        // After a jump, the same number may mean another message.
        let known = if self.jumped { Vec::new() } else { std::mem::take(&mut self.in_flight) };
        self.in_flight = self.timeline.world().flights_from(known);
        self.hide_routine_messages();
    }

    fn play(&mut self) {
        self.player.set_playing(true);
        // Removes what is only shown while paused.
        self.stale = true;
    }

    fn pause(&mut self) {
        if let Some(live) = &mut self.live {
            live.follows = false;
        }
        self.player.set_playing(false);
        self.begin_captions();
        self.stale = true;
    }

    fn seek(&mut self, moment: u64) {
        // Nothing is known about real servers before their first steps.
        let first = self.live().map_or(0, |live| live.capture.borrow().first_moment());
        self.timeline.seek(moment.max(first));
        self.player.jumped(&self.timeline);
        self.jumped = true;
        self.refresh();
    }

    fn shown(&self, id: ServerId) -> Option<(DisplayState, bool)> {
        self.view.servers.iter().find(|s| s.id == id).map(|s| (s.state, s.paused))
    }

    fn begin(&mut self, spec: WorldSpec, lesson: Option<Lesson>) {
        self.begin_with(spec, Extras::default(), lesson);
    }

    /// `extras` are for free mode. A lesson has its own.
    fn begin_with(&mut self, spec: WorldSpec, extras: Extras, lesson: Option<Lesson>) {
        self.extras = lesson.as_ref().map_or(extras, |lesson| lesson.extras.clone());
        self.navigation.begin(lesson.as_ref());
        let (scenario, storyboard) = lesson.map(|lesson| (lesson.scenario, lesson.storyboard)).unzip();
        self.storyboard = storyboard.unwrap_or_default();
        self.leave_welcome();
        let name = |l: &Option<Scenario>| l.as_ref().map(|l| l.name.clone());
        self.view_options.begin(name(&scenario) == name(&self.scenario) && spec == self.spec);
        (self.guide, self.read) = (Guide::Off, None);
        (self.live, self.what_if) = (None, None);
        if matches!(self.view_options.view, View::Applications | View::Incidents) {
            self.view_options.view = View::Servers;
        }
        let speed = self.player.speed();
        self.player = Player::new(scenario.is_none());
        self.player.set_speed(speed);
        self.commentary = None;
        self.spec = spec;
        self.texts = self.texts_in(self.texts.lang);
        self.scenario = scenario;
        self.timeline = Timeline::new(self.driver());
        self.attempt = puzzle::Attempt::default();
        self.search = None;
        self.menu = None;
        self.jumped = true;
        self.notice = None;
        self.forget_time();
        self.refresh();
    }

    /// Free mode doesn't open on stopped servers when it plays: they have started already.
    fn start_servers(&mut self) {
        if self.scenario.is_none() && self.live.is_none() && self.player.is_playing() && self.timeline.moment() == 0 {
            while self.timeline.world().next_event_time().is_some_and(|at| at.0 == 0) && self.timeline.step().is_some()
            {
            }
            self.start_load();
            self.seek(self.timeline.moment());
        }
    }

    fn route(&mut self, hash: &str) {
        // An address that asks for nothing, not even for free mode (`#/?`).
        if matches!(hash, "" | "#" | "#/" | "/") {
            return if self.is_embedded { self.open() } else { self.open_welcome() };
        }
        if hash == crate::live::ADDRESS {
            self.reduce(Action::Live(LiveAction::Open));
            return;
        }
        if hash.starts_with(crate::sharing::experiment::PREFIX) {
            return self.open_experiment(hash);
        }
        let saved = match address::saved_run(hash) {
            Some(Ok(saved)) => return self.open_link(&saved),
            Some(Err(what)) => Err(what),
            None => address::parse(hash),
        };
        match saved {
            Ok(route) => self.go(route),
            Err(what) => {
                self.begin(new_world(), None);
                self.notify(Key::ErrorLink, vec![("what", what)]);
            }
        }
    }

    fn go(&mut self, route: Route) {
        let settings = route.settings;
        match route.scenario {
            None => {
                let usual = free_world(settings.edition, settings.protocol);
                let spec = WorldSpec {
                    servers: settings.servers.unwrap_or(usual.servers),
                    observers: settings.observers.unwrap_or(0),
                    seed: settings.seed.unwrap_or(usual.seed),
                    ..usual
                };
                self.begin_with(spec, Extras::default().in_edition(settings.edition), None);
            }
            Some(name) => match scenarios::lesson_in(&name, settings.edition) {
                Some(lesson) => {
                    let usual = lesson_world(settings.edition, &lesson.scenario);
                    self.begin(WorldSpec { seed: settings.seed.unwrap_or(usual.seed), ..usual }, Some(lesson));
                }
                None => {
                    self.begin(new_world(), None);
                    self.notify(Key::ErrorScenario, vec![("name", name)]);
                    return;
                }
            },
        }
        self.memory_limit = settings.memory.map_or(MEMORY_LIMIT, |mb| mb * 1_000_000);
        if settings.paused {
            self.pause();
        }
        if settings.run_to_end {
            self.run_to_end();
        }
        match settings.step {
            Some(step) => {
                self.pause();
                self.until(Goal::Moment(step));
            }
            None if settings.run_to_end => {}
            None => {
                self.lead_in();
                self.guide = if settings.paused { Guide::Off } else { Guide::First };
            }
        }
    }

    fn check_number(&mut self, what: Key, n: u32, (low, high): (u32, u32)) -> bool {
        let fine = (low..=high).contains(&n);
        if !fine {
            let what = self.texts.t(what);
            self.notify(Key::ErrorNumber, vec![("what", what), ("from", low.to_string()), ("to", high.to_string())]);
        }
        fine
    }

    fn command(&mut self, command: Command) -> bool {
        self.notice = None;
        if self.live().is_some() {
            self.command_real_servers(command);
            return false;
        }
        if self.forbids(&command) {
            return false;
        }
        match self.timeline.command(command) {
            Ok(records) => {
                self.intervened(&records);
                true
            }
            Err(e) => {
                self.refuse(&e);
                false
            }
        }
    }

    fn intervened(&mut self, records: &[TraceRecord]) {
        self.attempt.received_until = self.attempt.received_until.min(self.timeline.moment());
        let held = records.iter().map(|record| importance(&record.event).seconds()).fold(0.0, f64::max);
        self.player.disturbed(&self.timeline, held);

        self.commentary = None;
        self.stale = true;
        if !self.player.is_playing() {
            self.refresh();
        }
    }

    fn refuse(&mut self, error: &CommandError) {
        self.notify(error_texts::text_key(error.code()), vec![("what", error.to_string())]);
    }

    /// The digest of the scenario's trace, once it has been played to its end.
    pub fn trace_digest(&self) -> Option<u64> {
        match self.timeline.driver().outcome() {
            Some(Outcome::Met { trace_digest }) => Some(*trace_digest),
            _ => None,
        }
    }
}
