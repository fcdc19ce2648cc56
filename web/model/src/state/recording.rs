//! Hands a run to the lesson editor, and shows its recordings.

use crate::history::driver::Driver;
use crate::history::timeline::Timeline;
use crate::state::State;
use crate::texts::Key;
use zebu_core::scenario::{Player, Run, RunAction, RunStep};

/// The last moment that can be edited. Each command replays the recording, and the page waits for that.
pub const MAX_EDITED_MOMENT: u64 = 30_000;

impl State {
    /// Shows a script like a run of free mode, paused at the moment `end`.
    pub(crate) fn load_recording(&mut self, script: Player, end: u64) {
        self.begin(script.run().setup().clone(), None);
        self.pause();
        self.replace_recording(script, end);
    }

    /// Like [`State::load_recording`], but playback and the choices about the picture stay as they are.
    pub(crate) fn replace_recording(&mut self, script: Player, end: u64) {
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

    /// The run up to now as a scenario file without words. A run that is too long for the editor is refused.
    pub fn recorded(&mut self) -> Option<String> {
        let (now, commands) = (self.timeline.moment(), self.timeline.commands());
        // In a file, each step is a move too.
        if now + 2 * commands.len() as u64 + 2 > MAX_EDITED_MOMENT {
            self.notify(Key::EditorRefusedLongFile, Vec::new());
            return None;
        }

        let (mut steps, mut last) = (Vec::new(), 0);
        for (at, action) in commands.iter().map(|(at, action)| (*at, Some(action.clone()))).chain([(now, None)]) {
            let events = u32::try_from(at - std::mem::replace(&mut last, at)).ok().filter(|events| *events > 0);
            steps.extend(events.map(RunAction::Events).into_iter().chain(action).map(RunStep::from));
        }
        Some(zebu_scenario_file::write(&Run::new(self.setup.clone()).with_steps(steps)).to_string())
    }
}
