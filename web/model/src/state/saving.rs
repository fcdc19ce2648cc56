//! The run as links and files have it, and the way back.

use crate::history::relocation::relocated;
use crate::history::run_until::{Goal, RunUntil};
use crate::history::timeline::Timeline;
use crate::lessons::scenarios;
use crate::lessons::storyboard::Lesson;
use crate::route::Settings;
use crate::settings::new_world;
use crate::state::State;
use crate::state::time_travel::{PendingRun, Return};
use crate::texts::Key;
use zebu_core::scenario::Setup;
use zebu_core::typed::trace::TraceRecord;
use zebu_scenario_file::saved_run::{Bookmark, Excess, RunError, SavedRun, Script};

impl State {
    /// Everything that makes this run, and where it stands.
    pub fn run(&self) -> SavedRun {
        let (setup, script) = match self.open_lesson() {
            None => (self.setup.clone(), Script::Free),
            Some(open) if open.is_built_in => {
                let setup = Setup::new(self.spec().clone()).in_edition(self.setup.edition());
                (setup, Script::BuiltIn(open.lesson.run.name().into()))
            }
            Some(open) => (self.setup.clone(), Script::File(Box::new(open.lesson.run.clone()))),
        };
        let mut run = SavedRun::new(setup, script, self.timeline.moment(), Some(self.timeline.world().view().digest()));
        run.places = self.view_options.places();

        (run.branches, run.current) = self.timeline.logs();
        if let Some(branch) = run.branches.get_mut(run.current) {
            branch.anchors.entry(run.moment).or_insert_with(|| self.timeline.anchor());
        }

        // A saved run has its branches by index.
        let branches = self.timeline.branches();
        let index = |id: u32| u32::try_from(branches.iter().position(|branch| branch.id == id)?).ok();
        let saved = |mark: &Bookmark| Some(Bookmark { line: index(mark.line)?, ..mark.clone() });
        run.bookmarks = self.time.bookmarks.iter().filter_map(saved).collect();
        run
    }

    /// All records of this branch up to now.
    pub fn records(&self) -> Vec<TraceRecord> {
        let mut driver = self.driver();
        let mut commands = self.timeline.commands().iter().peekable();
        let mut now = 0;
        loop {
            while let Some((_, command)) = commands.next_if(|(at, _)| *at == now) {
                if !driver.repeat(command) {
                    return driver.trace();
                }
            }
            if now >= self.timeline.moment() || driver.advance().is_none() {
                return driver.trace();
            }
            now += 1;
        }
    }

    /// Opens a saved run, perhaps at another moment. If it is damaged, the lesson `scenario` is shown.
    pub(super) fn open_link(&mut self, link: &str, scenario: Option<String>, step: Option<u64>) {
        match SavedRun::from_link(link) {
            Ok(mut run) => {
                // The digest belongs to the saved moment.
                if let Some(step) = step {
                    (run.moment, run.digest) = (step, None);
                }
                self.open_run(run);
            }
            Err(RunError::Version { theirs, scenario: own, seed }) => {
                self.refuse_run(RunError::Version { theirs, scenario: own.or(scenario), seed });
            }
            Err(error) => {
                self.go(scenario.filter(|name| scenarios::find(name).is_some()), &Settings::default(), None, true);
                self.refuse_run(error);
            }
        }
    }

    pub(super) fn open_run(&mut self, mut run: SavedRun) {
        let moved_file = if let Script::File(file) = &run.script { file.relocated() } else { None };
        let has_moved = moved_file.is_some();
        run.script = moved_file.map_or(run.script, |file| Script::File(Box::new(file)));

        let lesson = match &run.script {
            Script::Free => Ok(None),
            Script::File(file) => Lesson::new((**file).clone()).map(Some).map_err(|error| (error.key, error.values)),
            Script::BuiltIn(name) => scenarios::lesson_in(name, run.setup.edition())
                .map(Some)
                .ok_or_else(|| (Key::ErrorScenario, vec![("name", name.clone())])),
        };
        let lesson = match lesson {
            Ok(lesson) => lesson,
            Err((key, values)) => {
                self.begin(run.setup, None);
                return self.notify(key, values);
            }
        };

        let of_lesson = lesson.as_ref().map(|lesson| lesson.run.setup().clone().with_spec(run.setup.spec().clone()));
        self.begin(of_lesson.unwrap_or_else(|| run.setup.clone()), lesson);
        if has_moved {
            self.notify(Key::FileRelocated, Vec::new());
            run.digest = None;
            run = relocated(&run, &self.driver()).unwrap_or(run);
        }
        self.go_to_saved(run);
    }

    fn go_to_saved(&mut self, run: SavedRun) {
        self.view_options.take_places(&run.places);
        self.restart_player(false);
        self.timeline = Timeline::with_branches(self.driver(), run.branches.clone(), run.current);
        if let Some(open) = self.mode.lesson_mut() {
            open.attempt.received_until = self.timeline.end();
        }
        let numbered = |mark: &Bookmark| Bookmark { line: mark.line.saturating_add(1), ..mark.clone() };
        self.time.bookmarks = run.bookmarks.iter().map(numbered).collect();

        let returns_to = self.deployment().map(|_| Return::Moment(run.moment));
        let end = if returns_to.is_some() { self.timeline.end() } else { run.moment };
        let run_until = RunUntil::new(Goal::Moment(end), &self.timeline);
        self.start(PendingRun { run_until, saved: Some(Box::new(run)), returns_to });
    }

    /// At the moment of a saved run. If it looks different now, the protocol has changed, and the anchors decide.
    pub(super) fn check_saved(&mut self, saved: &SavedRun) {
        if saved.digest.is_none_or(|digest| digest == self.timeline.world().view().digest()) {
            return;
        }
        let Some(run) = relocated(saved, &self.driver()) else { return self.notify(Key::ShareDiffers, Vec::new()) };

        self.forget_time();
        self.notify(Key::FileRelocated, Vec::new());
        self.go_to_saved(run);
    }

    /// Reports an error in a link or file. For a run of another version, it opens the closest match.
    pub(super) fn refuse_run(&mut self, error: RunError) {
        match error {
            RunError::Version { theirs, scenario, seed } => {
                let lesson = scenario.and_then(|name| scenarios::lesson(&name));
                let setup =
                    lesson.as_ref().map_or_else(|| Setup::new(new_world()), |lesson| lesson.run.setup().clone());
                self.begin(setup.with_seed(seed.unwrap_or(new_world().seed)), lesson);
                self.pause();
                self.notify(Key::ShareVersion, vec![("theirs", theirs)]);
            }
            RunError::Broken(what) => self.notify(Key::ShareBroken, vec![("what", what)]),
            RunError::TooMuch(Excess::Characters) => self.notify(Key::ShareToomuchCharacters, Vec::new()),
            RunError::TooMuch(Excess::Commands) => self.notify(Key::ShareToomuchCommands, Vec::new()),
            RunError::TooMuch(Excess::Bookmarks) => self.notify(Key::ShareToomuchBookmarks, Vec::new()),
            RunError::TooMuch(Excess::Moments) => self.notify(Key::ShareToomuchMoments, Vec::new()),
        }
    }
}
