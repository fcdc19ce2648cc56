//! The student's turn in a puzzle: moves, hints, new attempts, and replays.

#[cfg(test)]
mod tests;

use crate::action::{PuzzleAction, Target};
use crate::history::run_until::Goal;
use crate::puzzle::ladder::{Puzzle, SolutionStep};
use crate::puzzle::moves;
use crate::puzzle::referee::{Referee, Refusal, Verdict};
use crate::state::State;
use crate::texts::Key;
use crate::texts::puzzles::fault_names;
use zebu_core::scenario::Setup;
use zebu_core::sim::command::Command;

/// What the page knows about an attempt besides its run.
#[derive(Clone, Copy, Default)]
pub struct Attempt {
    /// How often a hint was asked for.
    pub hints: usize,
    pub help: Help,
    /// The run is the known solution.
    pub is_demonstration: bool,
    /// The run came from a link or a file up to this moment.
    pub(super) received_until: u64,
}

/// What the student has asked to see beside the captions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Help {
    #[default]
    Nothing,
    Hint,
    Solution,
    Moves,
}

impl State {
    pub fn attempt(&self) -> Attempt {
        self.open_lesson().map(|open| open.attempt).unwrap_or_default()
    }

    pub(super) fn change_attempt(&mut self, change: impl FnOnce(&mut Attempt)) {
        if let Some(open) = self.mode.lesson_mut() {
            change(&mut open.attempt);
        }
    }

    /// The referee of the puzzle on the stage, once it is the student's turn.
    pub fn referee(&self) -> Option<&Referee> {
        self.timeline.driver().referee().filter(|referee| referee.start.is_some() && !self.player.is_ending())
    }

    /// The name of the puzzle, if it was solved here. Watching a solution doesn't count.
    pub fn solved_puzzle(&self) -> Option<&str> {
        let Verdict::Solved(moment) = self.referee()?.verdict else { return None };
        self.course_lesson().filter(|_| !self.attempt().is_demonstration && moment > self.attempt().received_until)
    }

    pub(super) fn is_solved(&self) -> bool {
        self.referee().is_some_and(|referee| matches!(referee.verdict, Verdict::Solved(_)))
    }

    /// What a menu has in a built-in puzzle.
    pub fn offered_moves(&self, target: Target) -> Option<Vec<Command>> {
        let referee = self.referee()?;
        let puzzle = referee.puzzle?;
        let mut commands = match target {
            Target::Server(server) => moves::of_server(&self.view, server),
            Target::Link(one, other) => vec![moves::of_link(&self.view, one, other)],
            Target::Client(client) => moves::of_client(&self.view, client, puzzle),
            Target::Message(_) | Target::Site(_) => Vec::new(),
        };
        commands.retain(|command| referee.refusal(command).is_none());
        Some(commands)
    }

    pub(super) fn new_referee(&self) -> Option<Referee> {
        Referee::new(self.scenario()?.challenge()?, self.course_lesson().and_then(Puzzle::named))
    }

    /// Refuses a command that the puzzle doesn't allow; whether it did.
    pub(super) fn forbids(&mut self, command: &Command) -> bool {
        let Some(referee) = self.timeline.driver().referee() else { return false };
        let faults = fault_names(&self.texts, &referee.challenge.allowed);
        match referee.refusal(command) {
            _ if self.attempt().is_demonstration => self.notify(Key::PuzzleForbiddenWatching, Vec::new()),
            Some(Refusal::Fault) => self.notify(Key::ExerciseForbidden, vec![("faults", faults)]),
            Some(Refusal::Request) if referee.start.is_some() => self.notify(Key::PuzzleForbiddenRequest, Vec::new()),
            Some(Refusal::Request) | None => return false,
        }
        true
    }

    /// Time stands still while the student chooses moves, so no puzzle needs quick hands.
    pub(super) fn wait_for_moves(&mut self) {
        if self.referee().is_some() {
            self.pause();
        }
    }

    pub(super) fn reduce_puzzle(&mut self, action: PuzzleAction) {
        match action {
            PuzzleAction::Hint => {
                self.change_attempt(|attempt| (attempt.hints, attempt.help) = (attempt.hints + 1, Help::Hint))
            }
            PuzzleAction::TryAgain => self.begin_attempt(self.setup.clone()),
            PuzzleAction::ShowSolution => self.show_solution(),
            PuzzleAction::Replay => self.replay_attempt(),
        }
    }

    /// Goes to the next event with a caption, or to the verdict.
    pub(super) fn next_event(&mut self) {
        self.menu = None;
        self.until(Goal::Caption);
    }

    fn begin_attempt(&mut self, setup: Setup) {
        let hints = self.attempt().hints;
        self.begin(setup, self.lesson());
        let help = if hints > 0 { Help::Hint } else { Help::Nothing };
        self.change_attempt(|attempt| (attempt.hints, attempt.help) = (hints, help));
        self.run_to_end();
    }

    fn show_solution(&mut self) {
        let puzzle = self.referee().and_then(|referee| referee.puzzle);
        // The solution is known for the file's own seed and settings.
        if let Some((puzzle, setup)) = puzzle.zip(self.scenario().map(|scenario| scenario.setup().clone())) {
            self.begin_attempt(setup);
            self.arrive();
            puzzle.solution.iter().for_each(|step| self.take_step(*step));

            self.change_attempt(|attempt| attempt.is_demonstration = true);
            self.replay_attempt();
            // Some solutions are over before their description can be read.
            self.pause();
        }
        self.change_attempt(|attempt| attempt.help = Help::Solution);
    }

    fn take_step(&mut self, step: SolutionStep) {
        if let Some(command) = step.command() {
            self.command(command);
        }
        while matches!(step, SolutionStep::Until(holds) if !holds(&self.view))
            && self.timeline.driver().verdict() == Some(Verdict::Open)
        {
            self.next_event();
            self.arrive();
        }
    }

    fn replay_attempt(&mut self) {
        let Some(start) = self.referee().and_then(|referee| referee.start) else { return };
        self.change_attempt(|attempt| {
            attempt.help = if attempt.is_demonstration { Help::Solution } else { Help::Moves }
        });

        self.pause();
        self.seek(start);
        self.play();
    }
}
