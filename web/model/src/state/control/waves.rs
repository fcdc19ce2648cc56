//! Steps from wave to wave.

use crate::history::playback::headline::told_waves;
use crate::history::playback::step_plan::StepPlan;
use crate::state::State;
use crate::state::notice::Notice;
use crate::texts::Key;

impl State {
    /// A press during the motion completes it, and begins the next. So each press is one wave, however quick they are.
    pub(super) fn next_wave(&mut self) {
        if self.complete_step() && self.passage().is_some_and(|passage| passage.seen.is_some()) {
            return;
        }

        self.stand_still();
        if self.stops_at_memory_limit() {
            return;
        }

        let plan = StepPlan::to_next_wave(self.timeline(), &self.texts, self.player().playhead());
        if plan.is_last {
            self.playback.player.rest();
            self.notify(Notice::new(Key::WaveNothing));
        }
        if plan.moves() > 0 {
            self.playback.player.begin_step(plan);
        }
    }

    pub(super) fn previous_wave(&mut self) {
        self.stand_still();
        let starts = || told_waves(self.timeline(), &self.texts).map(|wave| wave.moment);
        let current = starts().next().unwrap_or(0);
        let Some(previous) = starts().find(|start| *start < current) else { return self.seek(0) };

        self.seek(previous);
        let plan = StepPlan::within_wave(self.timeline(), &self.texts);
        self.playback.player.begin_step(plan);
        self.complete_step();
    }

    /// Returns whether Step was in motion.
    pub(super) fn complete_step(&mut self) -> bool {
        let is_stepping = self.player().is_stepping();
        if is_stepping {
            self.playback.player.complete_step(&mut self.playback.timeline);
            self.refresh();
        }
        is_stepping
    }

    /// Ends playback and the run to a goal, and clears the stage.
    pub(super) fn stand_still(&mut self) {
        if self.goal().is_some() {
            self.stop_run();
        }
        self.pause();
        self.notice = None;
        self.menu = None;
    }
}
