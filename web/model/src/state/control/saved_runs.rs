//! Opens saved runs, from links and from files.

use crate::history::relocation::relocated;
use crate::lessons::scenarios;
use crate::route::Settings;
use crate::settings::{free_setup, new_world};
use crate::state::notice::Notice;
use crate::state::{State, saving};
use crate::texts::Key;
use zebu_scenario_file::saved_run::{Excess, RunError, SavedRun, Script};

impl State {
    /// Opens a saved run, perhaps at another moment. If it is damaged, the lesson `scenario` is shown.
    pub(super) fn open_link(&mut self, link: &str, scenario: Option<String>, step: Option<u64>) {
        match SavedRun::from_link(link) {
            Ok(mut run) => {
                // The digest belongs to the saved moment.
                if let Some(step) = step {
                    run.moment = step;
                    run.digest = None;
                }
                self.open_run(run);
            }
            Err(RunError::Version { theirs, scenario: own, seed }) => {
                self.refuse_run(RunError::Version { theirs, scenario: own.or(scenario), seed });
            }
            Err(error) => {
                let lesson = scenario.filter(|name| scenarios::find(name).is_some());
                self.begin_named(lesson, &Settings::default(), None, true);
                self.refuse_run(error);
            }
        }
    }

    /// Opens the file of a saved run.
    pub(super) fn import(&mut self, text: &str) {
        match SavedRun::from_file(text) {
            Ok(run) => {
                self.dialog = None;
                self.open_run(run);
            }
            Err(error) => self.refuse_run(error),
        }
    }

    pub(in crate::state) fn open_run(&mut self, mut run: SavedRun) {
        let moved_file = match &run.script {
            Script::File(file) if run.has_earlier_rules => Some(file.refitted()),
            Script::File(file) => file.relocated(),
            Script::Free | Script::BuiltIn(_) => None,
        };
        let has_changed = run.has_earlier_rules || moved_file.is_some();
        let mut impossible = Vec::new();
        if let Some(file) = moved_file {
            run.script = Script::File(Box::new(file.run));
            impossible = file.impossible;
        }

        let lesson = match saving::lesson_of(&run) {
            Ok(lesson) => lesson,
            Err(notice) => {
                self.begin(run.setup, None);
                return self.notify(notice);
            }
        };

        let of_lesson = lesson.as_ref().map(|lesson| lesson.run.setup().clone().with_spec(run.setup.spec().clone()));
        self.begin(of_lesson.unwrap_or_else(|| run.setup.clone()), lesson);
        if has_changed {
            let why = if run.has_earlier_rules { Key::ShareEarlier } else { Key::FileRelocated };
            run.digest = None;
            if let Some(moved) = relocated(&run, &self.mode.driver(&self.playback.setup)) {
                run = moved.run;
                impossible.extend(moved.impossible);
            }
            self.notify(Notice::of_changed_run(why, &impossible));
        }
        self.go_to_saved(run);
    }

    /// Reports an error in a link or file. For a run of another version, it opens the closest match.
    fn refuse_run(&mut self, error: RunError) {
        match error {
            RunError::Version { theirs, scenario, seed } => {
                let lesson = scenario.and_then(|name| scenarios::lesson(&name));
                let setup =
                    lesson.as_ref().map_or_else(|| free_setup(new_world()), |lesson| lesson.run.setup().clone());
                self.begin(setup.with_seed(seed.unwrap_or(new_world().seed)), lesson);
                self.pause();
                self.notify(Notice::new(Key::ShareVersion).with("theirs", theirs));
            }
            RunError::Broken(what) => self.notify(Notice::new(Key::ShareBroken).with("what", what)),
            RunError::TooMuch(Excess::Characters) => self.notify(Notice::new(Key::ShareToomuchCharacters)),
            RunError::TooMuch(Excess::Commands) => self.notify(Notice::new(Key::ShareToomuchCommands)),
            RunError::TooMuch(Excess::Bookmarks) => self.notify(Notice::new(Key::ShareToomuchBookmarks)),
            RunError::TooMuch(Excess::Moments) => self.notify(Notice::new(Key::ShareToomuchMoments)),
        }
    }
}
