//! Records a run as a scenario file, and shows the recordings of the lesson editor.

use crate::history::driver::Driver;
use crate::history::timeline::Timeline;
use crate::lessons::scenario_file;
use crate::state::State;
use crate::texts::{Key, Lang, Texts};
use zebu_core::scenario::{Player, Text};

impl State {
    /// Shows a script like a run of free mode, paused at the moment `end`.
    pub(crate) fn load_recording(&mut self, script: Player, end: u64) {
        self.begin(script.scenario().world.clone(), None);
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

    pub(super) fn record(&mut self) {
        if self.scenario.is_some() {
            return self.notify(Key::RecordFree, Vec::new());
        }
        let now = self.timeline.moment();
        let Some(from) = self.view_options.recording.take() else {
            self.view_options.recording = Some(now);
            return;
        };
        let both = |key: Key| {
            let text = |lang| Texts::load(lang).t(key);
            Text { en: text(Lang::En), zh: text(Lang::Zh) }
        };
        let (commands, mut extras) = (self.timeline.commands(), self.extras.clone());
        let (title, note) = (both(Key::RecordTitle), both(Key::RecordNote));
        let scenario = scenario_file::scenario(&self.spec, &mut extras, commands, from, now, title, note);
        match scenario_file::to_json(&scenario, &extras).and_then(|json| serde_json::to_string_pretty(&json)) {
            Ok(text) => self.file = Some(("my-run.json".into(), text)),
            Err(e) => self.notify(Key::RecordFailed, vec![("what", e.to_string())]),
        }
    }
}
