//! Drives the lab without frames: for the lesson editor, handouts, thumbnails and tests.

use crate::action::Action;
use crate::history::driver::Driver;
use crate::history::run_until::Goal;
use crate::history::timeline::Timeline;
use crate::state::{RecordedRun, State, saving};
use crate::texts::Lang;
use zebu_core::scenario::Player;

impl State {
    /// A lesson before its first passage, for those who go through it with [`State::finish_passage`].
    pub(crate) fn at_start_of(name: &str, lang: Lang) -> State {
        let mut state = State::new(lang);
        state.reduce(Action::Scenario(name.into()));
        state.arrive();
        state
    }

    /// Goes to the end of the next passage at once. False if there is none.
    pub(crate) fn finish_passage(&mut self) -> bool {
        let start = self.playback.timeline.moment();
        if self.scenario().is_some() && self.playback.timeline.driver().outcome().is_none() {
            self.until(Goal::ScenarioStep);
            self.arrive();
        }
        self.playback.timeline.moment() > start
    }

    /// Shows a script like a run of free mode, paused at the moment `end`.
    pub(crate) fn load_recording(&mut self, script: Player, end: u64) {
        self.begin(script.run().setup().clone(), None);
        self.pause();
        self.replace_recording(script, end);
    }

    /// Like [`State::load_recording`], but playback and the choices about the picture stay as they are.
    pub(crate) fn replace_recording(&mut self, script: Player, end: u64) {
        self.playback.timeline = Timeline::new(Driver::recording(script));
        self.forget_time();
        while self.playback.timeline.moment() < end && self.playback.timeline.step().is_some() {}
        self.seek(end);
    }

    /// Opens a scenario file at its first passage, without waiting for frames.
    pub(crate) fn open_file_at_once(&mut self, text: &str) {
        self.open_file(text);
        self.arrive();
    }

    /// The run up to now as a file for the editor. If it is too long, a notice says so.
    pub fn recorded(&mut self) -> Option<RecordedRun> {
        match saving::recording(&self.playback) {
            Ok(run) => Some(run),
            Err(notice) => {
                self.notify(notice);
                None
            }
        }
    }
}

#[cfg(test)]
impl State {
    /// Opens a lesson at its first passage, without waiting for frames.
    pub(crate) fn open_lesson_at_once(&mut self, lesson: crate::lessons::storyboard::Lesson) {
        self.begin_lesson(lesson);
        self.arrive();
    }

    /// The page after this action, once it has reached its moment.
    pub(crate) fn after(action: Action) -> State {
        let mut state = State::new(Lang::En);
        state.act(action);
        state
    }

    pub(crate) fn at(address: &str) -> State {
        State::after(Action::Route(address.into()))
    }

    /// Like [`State::reduce`], without waiting for frames.
    pub(crate) fn act(&mut self, action: Action) {
        self.reduce(action);
        self.arrive();
    }

    pub(crate) fn notice_text(&self) -> String {
        self.notice.as_ref().map_or_default(|notice| notice.text(&self.texts))
    }
}
