//! What the lesson editor does with the run.

use crate::history::driver::Driver;
use crate::history::timeline::Timeline;
use crate::state::State;
use zebu_core::scenario::Scenario;

impl State {
    /// Shows a script like a run of free mode, paused at the moment `end`.
    pub(crate) fn load_recording(&mut self, script: Scenario, end: u64) {
        self.begin(script.world.clone(), None);
        self.pause();
        self.replace_recording(script, end);
    }

    /// Like [`State::load_recording`], but playback and the choices about the picture stay as they are.
    pub(crate) fn replace_recording(&mut self, script: Scenario, end: u64) {
        self.timeline = Timeline::new(Driver::recording(script));
        self.forget_time();
        while self.timeline.moment() < end && self.timeline.step().is_some() {}
        self.seek(end);
    }

    /// Opens a scenario file at its first passage, without waiting for frames.
    pub(crate) fn open_file_at_once(&mut self, text: &str) {
        self.open_file(text);
        self.arrive();
    }
}
