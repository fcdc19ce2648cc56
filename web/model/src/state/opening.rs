//! Begins runs: from an address, a lesson or a setup.

use crate::action::{Action, Dialog, LiveAction, View};
use crate::course::outline::Path;
use crate::history::driver::Driver;
use crate::history::playback::player::Player;
use crate::history::run_until::Goal;
use crate::history::timeline::Timeline;
use crate::lessons::scenarios;
use crate::lessons::storyboard::Lesson;
use crate::route::{Route, RouteError, RunAddress, Settings, Source};
use crate::settings::{free_world, lesson_world, new_world};
use crate::state::lesson::{Guide, OpenLesson};
use crate::state::{MEMORY_LIMIT, Mode, State};
use crate::texts::Key;
use zebu_core::scenario::{Run, Setup};
use zebu_core::sim::WorldSpec;

impl State {
    /// Shows what an address asks for. The course covers the current run, and leaves it as it is.
    pub(super) fn navigate(&mut self, hash: &str) {
        self.dialog = None;
        match Route::parse(hash) {
            Ok(Route::Course(page, search)) => {
                (self.dialog, self.notice, self.navigation.query) = (Some(Dialog::Course(page)), None, search);
                return;
            }
            Ok(Route::Exam(form)) => {
                (self.dialog, self.notice, self.navigation.exam) = (Some(Dialog::Exam), None, form);
                return;
            }
            Ok(Route::Run(address)) => return self.open_address(*address),

            Ok(Route::Welcome) if self.is_embedded => self.open(),
            Ok(Route::Welcome) => self.open_welcome(),
            Ok(Route::Live) => _ = self.reduce(Action::Live(LiveAction::Open)),
            Ok(Route::Unsaved) => {
                self.open_welcome();
                self.notify(Key::CourseUnsaved, Vec::new());
            }
            Err(RouteError::Part(what)) => {
                self.begin_free();
                self.notify(Key::ErrorLink, vec![("what", what)]);
            }

            // Another page takes the place of this one.
            Ok(Route::Editor | Route::Compare | Route::Handout(_) | Route::Explore(_))
            | Err(RouteError::Explore(_)) => {}
        }
        self.navigation.path = None;
    }

    fn open_address(&mut self, RunAddress { source, step, paused, question, follows, you, path }: RunAddress) {
        match source {
            Source::Free(settings) => self.go(None, &settings, step, paused),
            Source::Lesson(name, settings) => self.go(Some(name), &settings, step, paused),
            Source::Saved { link, scenario } => self.open_link(&link, scenario, step),
            Source::Experiment(experiment, edition) => self.begin_experiment(experiment, edition, step, paused),
            Source::Exercise(exercise) => {
                self.begin_exercise(exercise);
                if let Some(step) = step { self.until(Goal::Moment(step)) } else { self.lead_in() }
            }
        }

        if follows || you.is_some() {
            self.follow_as(you);
        }

        self.navigation.path = path.as_deref().and_then(Path::named);
        if let Some(unknown) = path.filter(|_| self.navigation.path.is_none()) {
            self.notify(Key::CourseUnknownPath, vec![("name", unknown.chars().take(40).collect())]);
        }
        if question {
            // The run may still be on its way to the moment.
            let moment = if let Some(Goal::Moment(moment)) = self.goal() { *moment } else { self.timeline.moment() };
            self.set_read(Some(moment));
        }
    }

    /// Begins the lesson with this name, or free mode, and goes to a moment of it.
    pub(super) fn go(&mut self, lesson: Option<String>, settings: &Settings, step: Option<u64>, paused: bool) {
        let Settings { servers, observers, protocol, seed, edition, run_to_end, memory } = *settings;
        let (usual, lesson) = match lesson.map(|name| scenarios::lesson_in(&name, edition).ok_or(name)) {
            None => {
                let usual = free_world(edition, protocol);
                let (servers, observers) = (servers.unwrap_or(usual.servers), observers.unwrap_or(0));
                (Setup::new(WorldSpec { servers, observers, ..usual }).in_edition(edition), None)
            }
            Some(Ok(lesson)) => {
                (lesson.run.setup().clone().with_spec(lesson_world(edition, &lesson.run)), Some(lesson))
            }
            Some(Err(name)) => {
                self.begin_free();
                return self.notify(Key::ErrorScenario, vec![("name", name)]);
            }
        };
        let seed = seed.unwrap_or(usual.spec().seed);
        self.begin(usual.with_seed(seed), lesson);
        self.memory_limit = memory.map_or(MEMORY_LIMIT, |mb| mb as usize * 1_000_000);

        if paused {
            self.pause();
        }
        if run_to_end {
            self.run_to_end();
        }
        if let Some(step) = step {
            self.until(Goal::Moment(step));
        } else if !run_to_end {
            self.lead_in();
            self.set_guide(if paused { Guide::Off } else { Guide::First });
        }
    }

    pub(super) fn begin_free(&mut self) {
        self.begin(Setup::new(new_world()), None);
    }

    /// Begins a lesson with its own setup, close to its first passage.
    pub(super) fn begin_lesson(&mut self, lesson: Lesson) {
        self.begin(lesson.run.setup().clone(), Some(lesson));
        self.lead_in();
    }

    /// Begins a run at time 0, and forgets everything about the last one.
    pub(super) fn begin(&mut self, setup: Setup, lesson: Option<Lesson>) {
        let name = lesson.as_ref().map(|lesson| lesson.run.name());
        self.view_options.begin(name == self.scenario().map(Run::name) && setup.spec() == self.spec());
        if self.view_options.view.is_page() {
            self.view_options.view = View::Servers;
        }

        self.restart_player(lesson.is_none());
        self.setup = setup;
        self.mode = lesson.map_or(Mode::Free, |lesson| Mode::Lesson(Box::new(OpenLesson::new(lesson))));
        self.texts = self.texts_in(self.texts.lang);
        self.timeline = Timeline::new(self.driver());

        (self.commentary, self.search, self.menu, self.notice) = (None, None, None, None);
        self.jumped = true;
        self.forget_time();
        self.refresh();
    }

    /// Only the speed stays.
    pub(super) fn restart_player(&mut self, plays: bool) {
        let speed = self.player.speed();
        self.player = Player::new(plays);
        self.player.set_speed(speed);
    }

    /// The run at its beginning.
    pub(super) fn driver(&self) -> Driver {
        let Some(run) = self.scenario() else { return Driver::of(&self.setup) };
        Driver::playing(run.clone().with_setup(|_| self.setup.clone())).judged_by(self.new_referee())
    }

    /// Free mode doesn't open on stopped servers when it plays: they have started already.
    pub(super) fn start_servers(&mut self) {
        if self.scenario().is_none() && self.live().is_none() && self.player.is_playing() && self.timeline.moment() == 0
        {
            while self.timeline.world().next_event_time().is_some_and(|at| at.0 == 0) && self.timeline.step().is_some()
            {
            }
            self.start_load();
            self.seek(self.timeline.moment());
        }
    }
}
