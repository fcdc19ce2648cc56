//! Begins runs: from a setup, a lesson, an exam or an experiment.

use crate::action::View;
use crate::course::exercise::Exercise;
use crate::follow::round::Round;
use crate::history::preparation;
use crate::history::run_until::Goal;
use crate::lessons::scenario_file::{self, FileError};
use crate::lessons::scenarios;
use crate::lessons::storyboard::Lesson;
use crate::route::Settings;
use crate::settings::{free_setup, new_world};
use crate::sharing::links::planned_faults;
use crate::state::following::your_turn::Score;
use crate::state::lesson::{self, EMBEDDED, Guide, OpenLesson};
use crate::state::memory_limit::MemoryLimit;
use crate::state::mode::Mode;
use crate::state::notice::Notice;
use crate::state::{State, command_input, experiment, saving};
use crate::texts::{Key, Texts, deployments};
use zebu_core::explore::ExperimentSpec;
use zebu_core::id::ServerId;
use zebu_core::scenario::{Run, Setup};
use zebu_core::sim::command::Command;
use zebu_core::sim::{PublishedBug, WorldSpec};

impl State {
    /// Begins a run at time 0, and forgets everything about the last one.
    pub(super) fn begin(&mut self, setup: Setup, lesson: Option<Lesson>) {
        let name = lesson.as_ref().map(|lesson| lesson.run.name());
        self.view_options.begin(name == self.scenario().map(Run::name) && setup.spec() == self.spec());
        if self.view_options.view.is_page() {
            self.view_options.view = View::Stage;
        }

        let plays = lesson.is_none();
        self.mode = lesson.map_or(Mode::Free, |lesson| Mode::Lesson(Box::new(OpenLesson::new(lesson))));
        self.texts = self.mode.texts(&setup, self.texts.lang);
        let driver = self.mode.driver(&setup);
        self.playback.begin(setup, driver, plays);

        self.search = None;
        self.menu = None;
        self.notice = None;
        self.forget_time();
        self.refresh();
    }

    pub(super) fn begin_free(&mut self) {
        self.begin_new_ensemble(free_setup(new_world()));
    }

    /// An embedded lab begins empty, because the page around it may count its events.
    fn begin_new_ensemble(&mut self, setup: Setup) {
        self.begin(setup, None);
        if !self.layout.is_embedded {
            self.prepare();
        }

        // With a broken rule, the first write can violate an invariant. That one is for the user to make.
        if self.playback.timeline.world().violated().is_some() {
            self.begin(self.playback.setup.clone(), None);
        }
    }

    /// Gives free mode its leader, clients and znodes. The other protocols have no znodes, and begin at time 0.
    fn prepare(&mut self) {
        if self.scenario().is_none() && self.spec().protocol.is_zookeeper() {
            preparation::play(&mut self.playback.timeline);
            self.end_preparation();
        }
    }

    /// Shows the run as it stands. All commands so far count as its preparation.
    pub(super) fn end_preparation(&mut self) {
        self.playback.preparation = self.playback.timeline.commands().to_vec();
        self.seek(self.playback.timeline.moment());
        self.playback.player.rest();
    }

    /// Begins a lesson with its own setup, close to its first passage.
    pub(super) fn begin_lesson(&mut self, lesson: Lesson) {
        self.begin(lesson.run.setup().clone(), Some(lesson));
        self.lead_in();
    }

    pub(super) fn lead_in(&mut self) {
        let effect = lesson::lead_in(&mut self.playback);
        self.apply(effect);
    }

    pub(super) fn run_to_end(&mut self) {
        if self.playback.timeline.driver().scenario().is_some() {
            self.until(Goal::End);
        }
    }

    /// Free mode doesn't open on stopped servers when it plays: they have started already.
    pub(super) fn start_servers(&mut self) {
        if self.scenario().is_none()
            && self.live().is_none()
            && self.playback.player.is_playing()
            && self.playback.timeline.moment() == 0
        {
            self.playback.start_servers();
            self.playback.start_load();
            self.seek(self.playback.timeline.moment());
        }
    }

    /// Begins the lesson with this name, or free mode, and goes to a moment of it.
    pub(super) fn begin_named(&mut self, name: Option<String>, settings: &Settings, step: Option<u64>, paused: bool) {
        match saving::beginning(name.as_deref(), settings) {
            Ok((setup, lesson)) => self.begin(setup, lesson),
            Err(notice) => {
                self.begin_free();
                return self.notify(notice);
            }
        }
        self.playback.memory_limit = settings.memory.map_or_default(|mb| MemoryLimit { megabytes: mb as usize });

        if settings.is_ready {
            self.prepare();
        }
        if paused {
            self.pause();
        }
        if settings.run_to_end {
            self.run_to_end();
        }
        if let Some(step) = step {
            // The moment may lie within the preparation.
            if step < self.playback.timeline.moment() {
                self.seek(step);
            }
            self.until(Goal::Moment(step));
        } else if !settings.run_to_end {
            self.lead_in();
            self.mode.set_guide(if paused { Guide::Off } else { Guide::First });
        }
    }

    pub(super) fn choose_scenario(&mut self, name: String) {
        self.dialog = None;
        self.begin_named(Some(name), &Settings::default(), None, false);
    }

    /// Starts the lesson that an embed without options plays by itself.
    pub(in crate::state) fn open_embedded(&mut self) {
        let Some(lesson) = scenarios::lesson(EMBEDDED) else { return self.begin_free() };
        self.begin_lesson(lesson);
        self.mode.set_guide(Guide::All);
    }

    /// Begins a round of an exercise. The score goes on from its earlier rounds.
    pub(super) fn begin_exercise(&mut self, exercise: Exercise) {
        let round = Round::of(exercise).and_then(|Round { run, you }| Some((Lesson::new(run).ok()?, you)));
        let Some((lesson, you)) = round else {
            return self.notify(Notice::new(Key::ErrorScenario).with("name", exercise.subject.lesson()));
        };

        let goes_on = exercise.round > 0 && self.mode.exercise().map(Exercise::start) == Some(exercise.start());
        let score = if goes_on { std::mem::take(&mut self.following.score) } else { Score::default() };
        self.begin(lesson.run.setup().clone(), Some(lesson));
        self.following.score = score;
        if let Some(open) = self.mode.lesson_mut() {
            open.exercise = Some((exercise, you));
        }
        self.lead_in();
    }

    pub(super) fn open_file(&mut self, text: &str) {
        match scenario_file::open(text) {
            Ok((lesson, file)) => {
                self.dialog = None;
                self.begin_lesson(lesson);
                if let Some(what) = scenario_file::warnings(&file, &self.texts) {
                    self.notify(Notice::new(Key::FileWarning).with("what", what));
                }
            }
            Err(FileError::Show(error)) => self.notify(error.into()),
            Err(error) => self.notify(Notice::new(Key::FileRefused).with("what", error.describe(&self.texts))),
        }
    }

    pub(super) fn set_up(&mut self, spec: WorldSpec, bug: Option<PublishedBug>) {
        match command_input::setup(spec, bug, &self.texts) {
            Ok(setup) => {
                self.dialog = None;
                self.begin_new_ensemble(setup);
            }
            Err(notice) => self.notify(notice),
        }
    }

    /// Begins the same run again.
    pub(super) fn reset(&mut self) {
        if let Some(exercise) = self.mode.exercise() {
            return self.begin_exercise(exercise.start());
        }

        let planned = planned_faults(self.playback.timeline.commands());
        let started = self.playback.started_at_first();
        let was_prepared = !self.playback.preparation.is_empty();
        self.begin(self.playback.setup.clone(), self.mode.lesson_to_repeat());

        if was_prepared {
            self.prepare();
        }
        if self.scenario().is_none() && self.playback.setup.initial_state().is_some() {
            self.start_with_disks(&started);
        }
        if self.scenario().is_none() && self.playback.deployment().is_some() {
            self.plan(planned);
        }
        self.lead_in();
    }

    /// The servers have started, and nothing has happened yet. So links can be cut before the first message.
    pub(super) fn begin_exam(&mut self) {
        let Ok(situation) = self.navigation.exam.read() else { return };
        self.dialog = None;
        self.begin(situation.setup(None), None);
        self.start_with_disks(&situation.running);
        self.show_view(if situation.is_paxos() { View::Stage } else { View::Logs });

        if let Some(warning) = situation.warning(&Texts::about(self.texts.lang, self.spec().protocol)) {
            self.notify(Notice::new(Key::ExamWarning).with("warning", warning));
        }
    }

    fn start_with_disks(&mut self, servers: &[ServerId]) {
        self.pause();
        for server in servers {
            self.command(Command::Restart { server: *server });
        }
    }

    pub(super) fn begin_experiment(&mut self, experiment: ExperimentSpec, step: Option<u64>, paused: bool) {
        match experiment.clone().into_run() {
            Ok(run) => self.begin(run.setup().clone(), None),
            Err(error) => {
                self.begin_free();
                return self.notify(
                    Notice::new(Key::TimedRefusedDeployment).with("why", deployments::refusal(&self.texts, &error)),
                );
            }
        }

        if self.plan(experiment.faults.clone())
            && let Some(pending) = experiment::run_ahead(&experiment, step, &self.playback.timeline)
        {
            self.start(pending);
        }
        if paused {
            self.start_servers();
            self.pause();
        }
    }
}
