//! Shows what an address asks for.

use crate::action::{Dialog, LiveAction};
use crate::course::outline::Path;
use crate::history::run_until::Goal;
use crate::route::{Route, RouteError, RunAddress, Settings, Source};
use crate::state::State;
use crate::state::notice::Notice;
use crate::texts::Key;

/// The most characters of an unknown path that a notice repeats.
const QUOTED_PATH: usize = 40;

impl State {
    /// Shows what an address asks for. The course covers the current run, and leaves it as it is.
    pub(super) fn navigate(&mut self, hash: &str) {
        self.dialog = None;
        match Route::parse(hash) {
            Ok(Route::Course(page, search)) => {
                self.dialog = Some(Dialog::Course(page));
                self.notice = None;
                self.navigation.query = search;
                return;
            }
            Ok(Route::Exam(form)) => {
                self.dialog = Some(Dialog::Exam);
                self.notice = None;
                self.navigation.exam = form;
                return;
            }
            Ok(Route::Run(address)) => return self.open_address(*address),

            Ok(Route::Welcome | Route::Article(_)) if self.layout.is_embedded => self.open_embedded(),
            Ok(Route::Welcome) => self.open_welcome(),
            Ok(Route::Article(_)) => {
                // The classroom has no article.
                self.layout.is_classroom = false;
                if self.mode.welcome().is_none() {
                    self.open_welcome();
                }
            }
            Ok(Route::Live) => _ = self.reduce_live(LiveAction::Open),
            Ok(Route::Unsaved) => {
                self.open_welcome();
                self.notify(Notice::new(Key::CourseUnsaved));
            }
            Err(RouteError::Part(what)) => {
                self.begin_free();
                self.notify(Notice::new(Key::ErrorLink).with("what", what));
            }

            // Another page takes the place of this one.
            Ok(Route::Editor | Route::Compare | Route::Handout(_) | Route::Explore(_))
            | Err(RouteError::Explore(_)) => {}
        }
        self.navigation.path = None;
    }

    fn open_address(&mut self, address: RunAddress) {
        let is_any_run = address.is_any_free_run() && !self.layout.is_embedded;
        let RunAddress { source, step, paused, question, follows, you, path, has_earlier_rules } = address;
        match source {
            Source::Free(settings) => {
                let is_ready = settings.is_ready || is_any_run;
                self.begin_named(None, &Settings { is_ready, ..settings }, step, paused);
            }
            Source::Lesson(name, settings) => self.begin_named(Some(name), &settings, step, paused),
            Source::Saved { link, scenario } => self.open_link(&link, scenario, step),
            Source::Experiment(experiment) => self.begin_experiment(experiment, step, paused),
            Source::Exercise(exercise) => {
                self.begin_exercise(exercise);
                // Only earlier versions wrote a step, and their exercises were other runs.
                if step.is_some() {
                    self.notify(Notice::new(Key::ShareDiffers));
                }
            }
        }

        if has_earlier_rules && self.spec().protocol.is_zookeeper() {
            self.notify(Notice::new(Key::ShareEarlier));
        }
        if follows || you.is_some() {
            self.follow_as(you);
        }

        self.navigation.path = path.as_deref().and_then(Path::named);
        if let Some(name) = path
            && self.navigation.path.is_none()
        {
            let name: String = name.chars().take(QUOTED_PATH).collect();
            self.notify(Notice::new(Key::CourseUnknownPath).with("name", name));
        }

        if question {
            // The run may still be on its way to the moment.
            let moment =
                if let Some(Goal::Moment(moment)) = self.goal() { *moment } else { self.playback.timeline.moment() };
            self.mode.set_read(Some(moment));
        }
    }
}
