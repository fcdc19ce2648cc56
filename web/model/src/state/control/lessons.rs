//! Turns the pages of a lesson, and passes actions to a puzzle.

use crate::action::{Dialog, PuzzleAction};
use crate::history::run_until::Goal;
use crate::puzzle::ladder::SolutionStep;
use crate::route::Settings;
use crate::state::State;
use crate::state::lesson::Guide;
use crate::state::navigation::Onward;
use crate::state::puzzle::{self, Help};
use crate::state::reading::{NextPage, Reading};
use zebu_core::scenario::Setup;

impl State {
    pub(super) fn next_scenario_step(&mut self) {
        let Some(reading) = self.reading() else { return };
        match reading.next_page() {
            NextPage::Stay => {}
            NextPage::Move(effect) => self.apply([effect]),
            NextPage::ShowQuestion => self.mode.set_read(Some(self.playback.timeline.moment())),
            NextPage::StartPassage => self.start_passage(None),
            NextPage::Leave => self.go_onward(),
        }
    }

    /// Where a presenter's remote leads back to from the start of a lesson. An embed stays with its subject.
    pub(super) fn lesson_before(&self) -> Option<&'static str> {
        let is_at_start = self.passage()?.is_start() && !self.layout.is_embedded;
        self.navigation.previous_lesson(&self.mode).filter(|_| is_at_start)
    }

    /// It opens at its end, as the slide before does.
    pub(super) fn open_lesson_before(&mut self) {
        let settings = Settings { run_to_end: true, ..Settings::default() };
        self.begin_named(self.lesson_before().map(String::from), &settings, None, true);
    }

    pub(super) fn previous_scenario_step(&mut self) {
        if self.reading().is_some_and(Reading::is_interrupted) {
            self.back_to_lesson();
        } else {
            self.rewind_passage();
        }
    }

    /// To the start of this passage; from there, to the one before. The first one begins after its preparation.
    fn rewind_passage(&mut self) {
        self.pause();
        self.mode.set_read(None);

        let now = self.playback.timeline.moment();
        match self.playback.timeline.scenario_steps().iter().copied().rfind(|start| (1..now).contains(start)) {
            Some(start) => self.seek(start),
            None => {
                self.seek(0);
                self.lead_in();
            }
        }
    }

    /// Goes to the start of the passage that was interrupted. What the user did stays on its own branch.
    pub(super) fn back_to_lesson(&mut self) {
        let Some(open) = self.mode.lesson() else { return };
        if !open.is_interrupted(&self.playback) {
            return;
        }
        if open.fails_in_another_world(&self.playback) {
            return self.begin_lesson(open.lesson.clone());
        }

        self.stop_run();
        self.menu = None;
        self.notice = None;
        self.lasso = false;

        self.playback.timeline.undo_from(0);
        self.seek(self.playback.timeline.moment());
        if self.passage().is_some_and(|passage| passage.next.is_none() && passage.seen.is_none()) {
            self.previous_scenario_step();
        }
    }

    /// Goes on from the end of a lesson. An embed stays with its subject, and an open challenge stays.
    pub(super) fn go_onward(&mut self) {
        let Some(onward) = self.navigation.onward(&self.mode) else { return };
        let is_open = self.mode.has_challenge() && !self.playback.is_solved();
        if is_open || self.layout.is_embedded && !matches!(onward, Onward::Exercise(_)) {
            return;
        }
        self.go_to(onward);
    }

    /// What follows a puzzle of the course, once it is the student's turn. An embed stays with its subject.
    pub(super) fn after_puzzle(&self) -> Option<Onward> {
        if !self.is_students_turn() || self.layout.is_embedded {
            return None;
        }
        self.navigation.onward(&self.mode)
    }

    fn is_students_turn(&self) -> bool {
        // A challenge that allows every fault has no referee. Its turn begins after its last page.
        let is_read = self.reading().is_some_and(|reading| matches!(reading.next_page(), NextPage::Leave));
        self.playback.referee().is_some() || self.mode.has_challenge() && is_read
    }

    /// A presenter's remote can't solve a puzzle, so it goes on without a solution.
    pub(super) fn leave_puzzle(&mut self) {
        if let Some(onward) = self.after_puzzle() {
            self.go_to(onward);
        }
    }

    fn go_to(&mut self, onward: Onward) {
        self.mode.set_guide(Guide::Off);
        match onward {
            Onward::Exercise(exercise) => self.begin_exercise(exercise),
            Onward::Lesson(name) | Onward::Chapter(name) => self.choose_scenario(name.into()),
            Onward::Course(page) => self.set_dialog(Some(Dialog::Course(page))),
        }
    }

    pub(super) fn reduce_puzzle(&mut self, action: PuzzleAction) {
        match action {
            PuzzleAction::Hint => {
                if let Some(attempt) = self.mode.attempt_mut() {
                    attempt.ask_for_hint();
                }
            }
            PuzzleAction::TryAgain => self.begin_attempt(self.playback.setup.clone()),
            PuzzleAction::ShowSolution => self.show_solution(),
            PuzzleAction::Replay => self.replay_attempt(),
        }
    }

    /// The first page of a puzzle invites a move, which would spoil the steps that prepare it. So those come first.
    pub(super) fn begin_turn(&mut self) {
        if puzzle::is_being_prepared(&self.playback.timeline) {
            self.run_to_end();
            self.arrive();
        }
    }

    /// Goes to the next event with a caption, or to the verdict.
    pub(super) fn next_event(&mut self) {
        self.menu = None;
        self.until(Goal::Caption);
    }

    fn begin_attempt(&mut self, setup: Setup) {
        let next = self.mode.attempt().again();
        self.begin(setup, self.mode.lesson_to_repeat());
        if let Some(attempt) = self.mode.attempt_mut() {
            *attempt = next;
        }
        self.run_to_end();
    }

    fn show_solution(&mut self) {
        let puzzle = self.playback.referee().and_then(|referee| referee.puzzle);
        // The solution is known for the file's own seed and settings.
        if let Some((puzzle, setup)) = puzzle.zip(self.scenario().map(|scenario| scenario.setup().clone())) {
            self.begin_attempt(setup);
            self.arrive();
            for step in puzzle.solution {
                self.take_step(*step);
            }

            if let Some(attempt) = self.mode.attempt_mut() {
                attempt.is_demonstration = true;
            }
            self.replay_attempt();
            // Some solutions are over before their description can be read.
            self.pause();
        }

        if let Some(attempt) = self.mode.attempt_mut() {
            attempt.help = Help::Solution;
        }
    }

    fn take_step(&mut self, step: SolutionStep) {
        if let Some(command) = step.command() {
            self.command(command);
        }
        while puzzle::is_waiting(step, &self.playback) {
            self.next_event();
            self.arrive();
        }
    }

    fn replay_attempt(&mut self) {
        if let Some(attempt) = self.mode.attempt_mut() {
            let effects = attempt.replay(&self.playback);
            self.apply(effects);
        }
    }
}
